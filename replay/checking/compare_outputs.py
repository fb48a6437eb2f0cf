"""Compare what has left the system in two nights, cell by cell. No column needs to be known."""

import math
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Set
from dataclasses import replace
from decimal import Decimal

from rapid.base.runtime.mappings import select_keys
from rapid.base.text.plurals import pluralize
from rapid.stores.results.models import Scalar
from replay.checking.findings import CheckFinding, CheckFindingKind, describe_change
from replay.checking.other_choices import find_other_choices
from replay.checking.sentences import quote_difference, texts_agree
from replay.checking.tolerances import AllowedDifference, Tolerances
from replay.recording.models import ALERTS, SELECTION, OutputTable, Recording

KIND_BY_DESTINATION = {ALERTS: CheckFindingKind.ALERT, SELECTION: CheckFindingKind.SELECTION}

IDENTIFIER_COLUMN = re.compile(r"(.*[_ ])?id|exposure|visit|day_obs|seq_num|detector(_number)?")
"""The columns with numbers that are names, and so have no tolerance."""

MIN_ROUNDED_DIGITS = 3
"""A number with at least this many digits may have been rounded the other way."""


def compare_outputs(
    expected: Recording, actual: Recording, tolerances: Tolerances, skipped: Set[int] = frozenset()
) -> Iterator[CheckFinding]:
    """Yield the differences outside the skipped exposures. A new table or column is none, but a new row or cell is."""
    recorded = {table.key: table for table in expected.outputs}
    replayed = {table.key: table for table in actual.outputs}
    known_columns: dict[tuple[str, str], set[str]] = defaultdict(set)
    for table in expected.outputs:
        known_columns[table.destination, table.name].update(table.columns)
    first_skipped = min(skipped, default=None)
    expired = {summary.exposure for summary in expected.summaries if summary.has_expired_details}
    other_choices = find_other_choices(expected, actual)

    undelivered = _find_undelivered(expected, actual, skipped)
    for destination, exposures in undelivered.items():
        message = f"{pluralize(exposures, 'exposure')} did not arrive during the night"
        yield CheckFinding(
            CheckFindingKind.UNDELIVERED, f"{min(exposures)} {destination}", message, math.inf, source=destination
        )

    for key, table in (replayed | recorded).items():
        if table.destination in undelivered and table.exposure in {None, *undelivered[table.destination]}:
            continue
        columns = known_columns[table.destination, table.name]
        if table.exposure in skipped or not (columns or table.destination == ALERTS):
            continue
        if table.destination == SELECTION and (table.exposure in other_choices or key not in recorded):
            continue
        has_history = table.exposure is None or table.destination == ALERTS
        if has_history and first_skipped is not None and (table.exposure or first_skipped) >= first_skipped:
            continue

        empty = OutputTable(destination=table.destination, name=table.name, exposure=table.exposure, rows=())
        kind = KIND_BY_DESTINATION.get(table.destination, CheckFindingKind.OUTPUT)
        title = f"{table.destination} {table.name}" if kind is CheckFindingKind.OUTPUT else table.name
        is_partial = kind is CheckFindingKind.OUTPUT and bool(
            expired if table.exposure is None else table.exposure in expired
        )
        differences = _compare_table(
            recorded.get(key, empty), replayed.get(key, empty), columns, tolerances, is_partial=is_partial
        )
        for finding in differences:
            where = f"{table.exposure or ''} {title} {finding.where}".strip()
            yield replace(finding, kind=kind, where=where, source=table.destination)


def _find_undelivered(expected: Recording, actual: Recording, skipped: Set[int]) -> dict[str, set[int]]:
    """Return by destination the exposures of which nothing has arrived. Skipped ones count if no other has arrived."""
    arrived = {(table.destination, table.exposure) for table in actual.outputs}
    reached = {destination for destination, _ in arrived}

    undelivered: dict[str, set[int]] = {}
    for table in expected.outputs:
        is_excused = table.exposure in skipped and table.destination in reached
        is_result = table.destination not in KIND_BY_DESTINATION
        if table.exposure and is_result and not is_excused and (table.destination, table.exposure) not in arrived:
            undelivered.setdefault(table.destination, set()).add(table.exposure)
    return undelivered


def find_skipped_exposures(expected: Recording, actual: Recording, tolerances: Tolerances) -> set[int]:
    """Return the exposures whose outputs depend on the speed of the night, or on results that are not compared."""
    skipped = set()
    recorded = {(summary.exposure, summary.pipeline): summary.n_expected for summary in expected.summaries}
    for summary in (*expected.summaries, *actual.summaries):
        is_other_pipeline = tolerances.pipelines and summary.pipeline not in tolerances.pipelines
        is_extra = summary.n_expected > recorded.get((summary.exposure, summary.pipeline), 0)
        if summary.is_outdated or is_other_pipeline or (is_extra and tolerances.extra):
            skipped.add(summary.exposure)
    return skipped


def _compare_table(
    recorded: OutputTable,
    replayed: OutputTable,
    known_columns: Collection[str],
    tolerances: Tolerances,
    *,
    is_partial: bool,
) -> Iterator[CheckFinding]:
    """Yield the differences, each with its row as its place. Of a partial recording, only what it has is compared."""
    then, now = recorded.read_rows(), replayed.read_rows()
    if is_partial:
        if replayed.all_rows:
            then = select_keys(then, now)
        now = {
            row: {name: value for name, value in cells.items() if then[row].get(name) is not None}
            for row, cells in now.items()
            if row in then
        }
    elif recorded.all_rows != replayed.all_rows:
        message = f"{replayed.all_rows or len(now)} instead of {recorded.all_rows or len(then)}"
        yield CheckFinding(CheckFindingKind.OUTPUT, "", message, math.inf, topic="rows")
        return

    for row in sorted(then.keys() ^ now.keys()):
        change = "is missing" if row in then else "is new"
        text = (then | now)[row].get("text")
        yield CheckFinding(
            CheckFindingKind.OUTPUT,
            row,
            f'{change}: "{text}"' if text else change,
            math.inf,
            topic=f"{recorded.destination} row {change}",
        )
    if then.keys() - now.keys() and now.keys() - then.keys() and recorded.destination != ALERTS:
        return  # If the rows have moved, their cells would only repeat that.

    for row in sorted(then.keys() & now.keys()):
        for column in then[row] | now[row]:
            old, new = then[row].get(column), now[row].get(column)
            # RubinTV's column _NAME has the colours of the column NAME.
            is_known = column in known_columns or column.removeprefix("_") in known_columns
            if is_known and not _agree(column.rpartition("/")[2], old, new, tolerances):
                label = re.sub("^_", "colour of ", column)
                message = f"{label}: {quote_difference(old, new)}"
                excess = _measure_excess(old, new, tolerances.default)
                yield CheckFinding(
                    CheckFindingKind.OUTPUT, row, message, excess, label, change=describe_change(old, new)
                )


def _measure_excess(old: Scalar, new: Scalar, tolerance: AllowedDifference) -> float:
    if isinstance(old, int | float) and isinstance(new, int | float):
        return tolerance.excess(old, new)
    return math.inf


def _agree(name: str, old: Scalar, new: Scalar, tolerances: Tolerances) -> bool:
    if old == new or (tolerance := tolerances.for_output(name)) is None:
        return True
    if isinstance(old, str) and isinstance(new, str):
        return texts_agree(name, old, new, tolerance.covers)
    if not isinstance(old, int | float) or not isinstance(new, int | float):
        return name.endswith("_note")  # As among the metrics, a note may come and go.
    if isinstance(old, bool) or isinstance(new, bool) or IDENTIFIER_COLUMN.fullmatch(name):
        return False
    return tolerance.covers(old, new) or _differ_by_rounding(old, new)


def _differ_by_rounding(old: float, new: float) -> bool:
    longer = max((Decimal(str(value)).normalize().as_tuple() for value in (old, new)), key=lambda one: len(one.digits))
    is_rounded = isinstance(old, float) and len(longer.digits) >= MIN_ROUNDED_DIGITS
    return is_rounded and abs(new - old) <= 1.001 * 10.0 ** int(longer.exponent)
