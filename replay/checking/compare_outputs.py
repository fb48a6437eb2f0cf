"""Compare what has left the system in two nights, cell by cell. No column needs to be known."""

import operator
import re
from collections import defaultdict
from collections.abc import Collection, Iterator
from decimal import Decimal
from itertools import takewhile

from rapid.board.requests.models import PROMPT
from rapid.stores.results.models import Scalar
from replay.checking.findings import Finding, FindingKind
from replay.checking.sentences import contradicts
from replay.checking.tolerances import Tolerance, Tolerances
from replay.recording.models import ALERTS, SELECTION, OutputTable, Recording

KIND_BY_DESTINATION = {ALERTS: FindingKind.ALERT, SELECTION: FindingKind.SELECTION}

SENTENCE_COLUMN = re.compile(r"(.*_)?(note|reason|text)|cause|action|advice", re.IGNORECASE)
"""The columns in which even a single word is a sentence."""

IDENTIFIER_COLUMN = re.compile(r"(.*[_ ])?id|exposure|visit|day_obs|seq_num|detector(_number)?")
"""The columns with numbers that are names, and so have no tolerance."""

N_QUOTED_WORDS = 6

MIN_ROUNDED_DIGITS = 3
"""A number with at least this many digits may have been rounded the other way."""


def compare_outputs(expected: Recording, actual: Recording, tolerances: Tolerances) -> Iterator[Finding]:
    """Yield the differences. A new table or column is none, but a new alert, row, cell or colour is."""
    recorded = {table.key: table for table in expected.outputs}
    replayed = {table.key: table for table in actual.outputs}
    known_columns: dict[tuple[str, str], set[str]] = defaultdict(set)
    for table in expected.outputs:
        known_columns[table.destination, table.name].update(table.columns)
    skipped = find_skipped_exposures(expected, actual, tolerances)
    first_skipped = min(skipped, default=None)
    other_choices = find_other_choices(expected, actual)

    for key, table in (replayed | recorded).items():
        columns = known_columns[table.destination, table.name]
        if table.exposure in skipped or not (columns or table.destination == ALERTS):
            continue
        if table.destination == SELECTION and table.exposure in other_choices:
            continue
        has_history = table.exposure is None or table.destination == ALERTS
        if has_history and first_skipped is not None and (table.exposure or first_skipped) >= first_skipped:
            continue

        empty = OutputTable(destination=table.destination, name=table.name, exposure=table.exposure, rows=())
        kind = KIND_BY_DESTINATION.get(table.destination, FindingKind.OUTPUT)
        title = f"{table.destination} {table.name}" if kind is FindingKind.OUTPUT else table.name
        differences = _compare_table(recorded.get(key, empty), replayed.get(key, empty), columns, tolerances)
        for row, topic, message in differences:
            where = f"{table.exposure or ''} {title} {row}".strip()
            yield Finding(kind, where, message, topic=topic, source=table.destination)


def find_other_choices(expected: Recording, actual: Recording) -> set[int]:
    """Return the exposures whose CCDs were selected in another situation, which the speed of a night can explain."""
    replayed = {(one.exposure, one.pipeline): one.control for one in actual.summaries if one.run == PROMPT}
    exposures = set()
    for summary in expected.summaries:
        now = replayed.get((summary.exposure, summary.pipeline))
        if summary.run != PROMPT or now is None:
            continue
        changed = {name for name in summary.control | now if summary.control.get(name) != now.get(name)}
        # The phase of a pattern follows the number of exposures that the head has seen.
        if changed & {"pattern", "shed_to"} or changed >= {"phase", "visit"}:
            exposures.add(summary.exposure)
    return exposures


def find_skipped_exposures(expected: Recording, actual: Recording, tolerances: Tolerances) -> set[int]:
    """Return the exposures whose outputs depend on the speed of the night, or on results that are not compared."""
    skipped = {summary.exposure for summary in expected.summaries if summary.not_repeatable}
    recorded = {(summary.exposure, summary.pipeline): summary.n_expected for summary in expected.summaries}
    for summary in (*expected.summaries, *actual.summaries):
        is_other_pipeline = tolerances.pipelines and summary.pipeline not in tolerances.pipelines
        is_extra = summary.n_expected > recorded.get((summary.exposure, summary.pipeline), 0)
        if summary.is_outdated or is_other_pipeline or (is_extra and tolerances.extra):
            skipped.add(summary.exposure)
    return skipped


def _compare_table(
    recorded: OutputTable, replayed: OutputTable, known_columns: Collection[str], tolerances: Tolerances
) -> Iterator[tuple[str, str, str]]:
    """Yield the row, the topic and the description of each difference."""
    then, now = recorded.read_rows(), replayed.read_rows()
    if recorded.all_rows != replayed.all_rows:
        yield "", "rows", f"{replayed.all_rows or len(now)} instead of {recorded.all_rows or len(then)}"
        return

    for row in sorted(then.keys() ^ now.keys()):
        change = "is missing" if row in then else "is new"
        text = (then | now)[row].get("text")
        yield row, change, f'{change}: "{text}"' if text else change
    if then.keys() - now.keys() and now.keys() - then.keys() and recorded.destination != ALERTS:
        return  # If the rows have moved, their cells would only repeat that.

    for row in sorted(then.keys() & now.keys()):
        for column in then[row] | now[row]:
            old, new = then[row].get(column), now[row].get(column)
            # RubinTV's column _NAME has the colours of the column NAME.
            is_known = column in known_columns or column.removeprefix("_") in known_columns
            if is_known and not _agree(column.rpartition("/")[2], old, new, tolerances):
                label = re.sub("^_", "colour of ", column)
                yield row, label, f"{label}: {_quote(new, old)} instead of {_quote(old, new)}"


def _quote(value: Scalar, other: Scalar) -> str:
    """Return a value for a message. Of a long text, only the words around its first difference are shown."""
    if value is None:
        return "nothing"
    words = str(value).split()
    if len(words) <= N_QUOTED_WORDS:
        return repr(value)

    n_same = len(list(takewhile(bool, map(operator.eq, words, str(other).split()))))
    start = max(n_same - N_QUOTED_WORDS // 2, 0)
    return repr(f"…{' '.join(words[start : start + N_QUOTED_WORDS])}…")


def _agree(name: str, old: Scalar, new: Scalar, tolerances: Tolerances) -> bool:
    if old == new or (tolerance := tolerances.for_output(name)) is None:
        return True
    if isinstance(old, str) and isinstance(new, str):
        return _texts_agree(name, old, new, tolerance)
    if not isinstance(old, int | float) or not isinstance(new, int | float):
        return name.endswith("_note")  # As among the metrics, a note may come and go.
    if isinstance(old, bool) or isinstance(new, bool) or IDENTIFIER_COLUMN.fullmatch(name):
        return False
    return tolerance.covers(old, new) or _differ_by_rounding(old, new)


def _differ_by_rounding(old: float, new: float) -> bool:
    longer = max((Decimal(str(value)).normalize().as_tuple() for value in (old, new)), key=lambda one: len(one.digits))
    is_rounded = isinstance(old, float) and len(longer.digits) >= MIN_ROUNDED_DIGITS
    return is_rounded and abs(new - old) <= 1.001 * 10.0 ** int(longer.exponent)


def _texts_agree(name: str, old: str, new: str, tolerance: Tolerance) -> bool:
    # In "Good (cloud not checked)", the grade is a value, and only the remark may be reworded.
    values = {re.sub(r" \(.*\)$", "()", text) for text in (old, new)}
    are_sentences = SENTENCE_COLUMN.fullmatch(name) or all(len(value.split()) >= 3 for value in values)
    may_be_reworded = bool(old and new and (are_sentences or len(values) == 1))
    return may_be_reworded and not contradicts(old, new, tolerance.covers)
