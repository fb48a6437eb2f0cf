"""Compare the alarms of a search for changes in a metric with those of earlier searches.

An alarm stands for one change. When a later search measures the same change more precisely, it updates the alarm. It
never raises a second one, and never reopens an acknowledged one.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence

from payloads.trend.findings import Kind
from payloads.trend.models import Alarm, AlarmState
from rapid.definitions.exposure.ids import day_obs_to_date

MATCH_TOLERANCE_DAYS = 4.0
"""Changes of one amplifier, detector or camera within this many days count as the same change."""

GRADUAL_KINDS = frozenset({Kind.DRIFT, Kind.GROWTH})
LEVEL_CHANGE_KINDS = GRADUAL_KINDS | {Kind.STEP, Kind.CHANGE, Kind.DEAD}

MAX_ONSET_SHIFT_DAYS = 60
"""Maximum shift of an onset date. A slow drift is first detected as a step near its midpoint; weeks later, its start is
dated much earlier.
"""


def compare_alarms(
    stored: Iterable[Alarm], detected: Sequence[Alarm], *, window_first_day: int, outliers_from: int
) -> Iterator[Alarm]:
    """Yield the alarms to store: existing ones with their id and updated values, and new ones without an id.

    Parameters
    ----------
    stored
        All stored alarms of the series.
    detected
        The alarms of the current search.
    window_first_day
        First day of the search window. Alarms for earlier changes are not modified.
    outliers_from
        First day that was searched for outliers.
    """
    unmatched = {alarm.id: alarm for alarm in stored}
    # Assign the closest matches first. A remaining alarm may still be a stored change with a revised kind or date.
    for alarm, is_same in _pair_with_match_predicates(detected, unmatched, window_first_day):
        matches = [candidate for candidate in unmatched.values() if is_same(candidate, alarm)]
        if matches:
            match = min(matches, key=lambda candidate: abs(candidate.onset_day - alarm.onset_day))
            del unmatched[match.id]
            yield _update_alarm(match, alarm, window_first_day)
        else:
            yield alarm
    for alarm in unmatched.values():
        first_searched_day = outliers_from if alarm.kind is Kind.OUTLIER else window_first_day
        if alarm.state is not AlarmState.OVER and alarm.onset_day >= first_searched_day:
            yield alarm.model_copy(
                update={"state": AlarmState.OVER, "over_reason": "the measurements no longer show the change"}
            )


def _is_same_change(stored: Alarm, detected: Alarm) -> bool:
    if stored.scope != detected.scope or stored.target != detected.target:
        return False
    if (stored.kind is Kind.MISSING) != (detected.kind is Kind.MISSING):
        return False
    days_apart = abs(day_obs_to_date(stored.onset_day) - day_obs_to_date(detected.onset_day)).days
    # The onset of a drift is uncertain at first and is revised by later searches, so allow for its error.
    tolerance_days = max(MATCH_TOLERANCE_DAYS, 3.0 * stored.onset_error_days, 3.0 * detected.onset_error_days)
    if Kind.OUTLIER in {stored.kind, detected.kind} and stored.kind != detected.kind:
        return days_apart <= MATCH_TOLERANCE_DAYS
    if stored.kind is Kind.OUTLIER:
        return stored.exposure == detected.exposure or (stored.state is AlarmState.OPEN and days_apart <= 1)
    return days_apart <= tolerance_days


def _pair_with_match_predicates(
    detected: Sequence[Alarm], unmatched: dict[int, Alarm], window_first_day: int
) -> Iterator[tuple[Alarm, Callable[[Alarm, Alarm], bool]]]:
    """Yield each detected alarm with the strictest predicate that matches it to an unmatched stored alarm."""
    pending = list(detected)
    predicates: tuple[Callable[[Alarm, Alarm], bool], ...] = (
        lambda stored, alarm: stored.exposure == alarm.exposure and _is_same_change(stored, alarm),
        _is_same_change,
        lambda stored, alarm: _is_continuation(stored, alarm, window_first_day),
        _is_redated,
    )
    for predicate in predicates:
        still_unmatched = []
        for alarm in pending:
            if any(predicate(stored, alarm) for stored in unmatched.values()):
                yield alarm, predicate
            else:
                still_unmatched.append(alarm)
        pending = still_unmatched
    yield from ((alarm, _is_same_change) for alarm in pending)


def _is_redated(stored: Alarm, detected: Alarm) -> bool:
    """Return whether two alarms may be one change: a drift first seen as a step, or an onset revised by later data."""
    if stored.scope != detected.scope or stored.target != detected.target or stored.state is AlarmState.OVER:
        return False
    if stored.kind not in LEVEL_CHANGE_KINDS or detected.kind not in LEVEL_CHANGE_KINDS:
        return False
    if ((stored.size or stored.relative or 0.0) > 0.0) != ((detected.size or detected.relative or 0.0) > 0.0):
        return False
    days_apart = abs(day_obs_to_date(stored.onset_day) - day_obs_to_date(detected.onset_day)).days
    return days_apart <= MAX_ONSET_SHIFT_DAYS


def _is_continuation(stored: Alarm, detected: Alarm, window_first_day: int) -> bool:
    """Return whether a change at the start of the search window continues one that began before the window."""
    return (
        stored.target == detected.target
        and stored.scope == detected.scope
        and stored.kind in GRADUAL_KINDS
        and detected.kind in GRADUAL_KINDS
        and stored.onset_day <= window_first_day
        and (day_obs_to_date(detected.onset_day) - day_obs_to_date(window_first_day)).days <= MATCH_TOLERANCE_DAYS * 5
    )


def _update_alarm(stored: Alarm, detected: Alarm, window_first_day: int) -> Alarm:
    """Return the stored alarm, updated with the latest measurement of the same change."""
    if stored.onset_day < window_first_day:
        return stored  # the earlier search covered the whole change, and this one does not
    preserved_fields = ("id", "raised_day", "raised_at", "acknowledged_by", "acknowledged_at", "acknowledge_reason")
    changes = {name: getattr(stored, name) for name in preserved_fields}
    if stored.acknowledged_at and detected.state is AlarmState.OPEN:
        changes["state"] = AlarmState.ACKNOWLEDGED
    elif stored.state is AlarmState.RELATED and detected.state is AlarmState.OPEN:
        changes |= {"state": stored.state, "related_to": stored.related_to}
    updated = detected.model_copy(update=changes)
    if stored.kind is Kind.OUTLIER and detected.kind is Kind.OUTLIER and stored.exposure is not None:
        earlier_alarm = stored if stored.onset_day <= detected.onset_day else detected
        updated = updated.model_copy(update={"exposure": earlier_alarm.exposure, "onset_day": earlier_alarm.onset_day})
    unchanged = updated.model_dump(exclude={"updated_at"}) == stored.model_dump(exclude={"updated_at"})
    return stored if unchanged else updated
