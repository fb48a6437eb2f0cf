"""Print the outcome of `rapid import` as text."""

from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING

from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize

if TYPE_CHECKING:
    from rapid.system.importing.report import Agreement, ImportReport, NightOutcome

GRADE_WORDS = {"good": "Good", "usable": "Usable", "bad": "Bad", "cannot_tell": "Cannot tell"}
MAX_LISTED = 20
"""Maximum number of alerts, and of rejected visits, that are listed. The JSON has all."""


def describe_night(night: "NightOutcome") -> str:
    """Return one line about an imported night."""
    grades = ", ".join(f"{count} {GRADE_WORDS[grade]}" for grade, count in night.grades.items() if count)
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
    total = f"{visits} of {pluralize(len(report.nights), 'night')}"
    print(f"Imported {total}." if report.is_stored else f"Judged {total}. Nothing was stored.")
    alerts = [(rule, alert) for night in report.nights for rule, calls in night.alerts.items() for alert in calls]
    by_rule = _list_counts(Counter(rule for rule, _ in alerts))
    print(f"\n{pluralize(len(alerts), 'alert')} would have fired{f': {by_rule}' if alerts else '.'}")
    _print_some([f"{a.at:%Y-%m-%d %H:%M:%S} UTC  {a.text}" for _, a in sorted(alerts, key=lambda pair: pair[1].at)])
    if report.agreement is not None:
        _print_agreement(report.agreement)


def _print_agreement(agreement: "Agreement") -> None:
    print(f"\n{'':9}{'Visits':>7}" + "".join(f"{word:>16}" for word in GRADE_WORDS.values()))
    for title, counts in (("Rejected", agreement.rejected), ("Kept", agreement.kept)):
        total = sum(counts.values())
        cells = (f"{counts[grade]} ({100 * counts[grade] / max(total, 1):.0f} %)" for grade in GRADE_WORDS)
        print(f"{title:9}{total:>7}" + "".join(f"{cell:>16}" for cell in cells))
    print(f"Kept visits with an action: {agreement.n_kept_with_action}")
    if agreement.kept_bad_by_requirement:
        print(f"Limits for which kept visits are Bad: {_list_counts(agreement.kept_bad_by_requirement)}")
    if agreement.n_kept_after_list:
        print(
            f"Kept visits of nights after the list's last entry, which it may not cover: {agreement.n_kept_after_list}"
        )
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
