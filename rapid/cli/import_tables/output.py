"""Print the outcome of `rapid import` as text."""

from collections import Counter
from collections.abc import Mapping, Sequence
from textwrap import shorten
from typing import TYPE_CHECKING

from payloads.verdict.grades import MAX_USABLE_MISS_FACTOR, Judgement, LimitedQuantity
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize

if TYPE_CHECKING:
    from payloads.verdict.requirements import Requirement
    from rapid.alerts.past import TrialAlert
    from rapid.system.importing.account import RowCount
    from rapid.system.importing.report import Agreement, ImportReport, NightImport

MAX_LISTED = 20
"""Maximum number of alerts, and of rejected visits, that are listed. The JSON has all."""


def describe_limit(entry: "Requirement", limit: float) -> str:
    """Return a line that says where Usable and Bad begin under a site's limit."""
    from rapid.definitions.metrics import describe

    name = entry.require
    title, unit = (name.label, name.unit) if isinstance(name, LimitedQuantity) else (name, describe(name).symbol)
    side, factor = ("above", MAX_USABLE_MISS_FACTOR) if entry.is_upper else ("below", 1 / MAX_USABLE_MISS_FACTOR)
    bad_limit = limit * factor if entry.bad_limit is None else entry.bad_limit
    usable, bad = (f"{level:.3g} {unit}".strip() for level in (limit, bad_limit))
    scope = ", ".join((*entry.cameras, *entry.bands, *entry.image_types, *entry.programs, *entry.targets))
    subject = f"{title} ({scope})" if scope else title
    hint = ", as it has no bad_limit" if entry.bad_limit is None else ""
    return one_line(f"Your limit: {subject} is Usable {side} {usable}, and Bad {side} {bad}{hint}.")


def describe_night(night: "NightImport") -> str:
    """Return one line about an imported night."""
    grades = ", ".join(f"{count} {Judgement(grade).word}" for grade, count in night.grades.items() if count)
    parts = (
        pluralize(night.n_visits, "visit") + (f" ({grades})" if grades else ""),
        f"{night.n_with_action} with an action",
        pluralize(sum(map(len, night.alerts.values())), "alert"),
        f"{night.n_replaced} imported before" if night.n_replaced else "",
        f"{night.n_processed_here} left out as processed here" if night.n_processed_here else "",
    )
    return f"{night.camera} {night.day_obs}: {', '.join(filter(None, parts))}"


def print_report(report: "ImportReport") -> None:
    """Print the totals, the alerts that would have fired, and the agreement with the rejected visits."""
    visits = pluralize(sum(night.n_visits for night in report.nights), "visit")
    total = f"{visits} of {pluralize(report.nights, 'night')}"
    print(f"Imported {total}." if report.is_stored else f"Judged {total}. Nothing was stored.")
    if report.is_stored:
        print("These are the grades at the time. The night report judges with hindsight, which can change some.")
    alerts = [(rule, alert) for night in report.nights for rule, calls in night.alerts.items() for alert in calls]
    by_rule = _list_counts(Counter(rule for rule, _ in alerts))
    print(f"\n{pluralize(alerts, 'alert')} would have fired{f': {by_rule}' if alerts else '.'}")
    _print_some([_describe_alert(alert) for _, alert in sorted(alerts, key=lambda pair: pair[1].at)])
    if report.agreement is not None:
        _print_agreement(report.agreement)


def print_rows(rows: "Sequence[RowCount]", unused_columns: Mapping[str, Sequence[str]]) -> None:
    """Print what has become of the rows, why some were not used, and the columns that were not."""
    totals = Counter[str]()
    for count in rows:
        totals[count.outcome.value] += count.n_rows
    print(f"{pluralize(totals.total(), 'row')}: {', '.join(f'{n} {outcome}' for outcome, n in totals.most_common())}")
    _print_some(
        [
            f"{count.table}, {count.places[0]}{f' and {count.n_rows - 1} more' * (count.n_rows > 1)}: "
            f"{count.outcome}, because {count.reason}"
            for count in rows
            if count.outcome in {"skipped", "refused"}
        ]
    )
    if unused_columns:
        print("Columns that were not used; --column QUANTITY=COLUMN adds one:")
        _print_some([f"{table}: {shorten(', '.join(names), 300)}" for table, names in unused_columns.items()])


def _describe_alert(alert: "TrialAlert") -> str:
    end = "the last visit" if alert.resolved_at is None else f"{alert.resolved_at:%H:%M:%S}"
    return f"{alert.at:%Y-%m-%d %H:%M:%S} UTC until {end}: {alert.text}"


def _print_agreement(agreement: "Agreement") -> None:
    print(f"\n{'':9}{'Visits':>7}" + "".join(f"{grade.word:>16}" for grade in Judgement))
    later = {"Later": agreement.after_list} if any(agreement.after_list.values()) else {}
    for title, counts in {"Rejected": agreement.rejected, "Kept": agreement.kept, **later}.items():
        total = sum(counts.values())
        cells = (f"{counts[grade]} ({100 * counts[grade] / max(total, 1):.0f} %)" for grade in Judgement)
        print(f"{title:9}{total:>7}" + "".join(f"{cell:>16}" for cell in cells))
    if later:
        print("Later visits are of nights after the list's last entry. They count as neither rejected nor kept.")
    print(f"Kept visits with an action: {agreement.n_kept_with_action}")
    if agreement.kept_bad_by_requirement:
        print(f"Limits for which kept visits are Bad: {_list_counts(agreement.kept_bad_by_requirement)}")
    if agreement.n_not_imported:
        print(f"Entries of the list that were not imported: {agreement.n_not_imported}")
    if missed := [visit for visit in agreement.visits if visit.grade != "bad"]:
        print("Rejected, but not Bad:")
        _print_some([f"{visit.exposure_id} ({visit.comment or 'no comment'}): {visit.verdict}" for visit in missed])


def _list_counts(counts: Mapping[str, int]) -> str:
    return ", ".join(f"{one_line(name)} {count}" for name, count in Counter(counts).most_common())


def _print_some(lines: list[str]) -> None:
    for line in lines[:MAX_LISTED]:
        print(f"  {one_line(line)}")
    if len(lines) > MAX_LISTED:
        print(f"  and {len(lines) - MAX_LISTED} more; --json lists all")
