"""Give one fault one open alarm, although it changes several metrics, in biases, darks, flats and their masters."""

from collections.abc import Collection, Iterator

from payloads.trend.alarms import GRADUAL_KINDS, MATCH_TOLERANCE_DAYS
from payloads.trend.findings import Kind
from payloads.trend.models import Alarm, AlarmState, Scope
from rapid.base.runtime.iterables import group_by
from rapid.definitions.exposure.ids import day_obs_to_date

LEADING_METRICS = (
    *("overscan_level_adu", "gain_electron_per_adu", "gain_pair_electron_per_adu", "read_noise_electron"),
    *("dark_current_e_per_s", "n_hot_px", "flat_level_e", "mean_e", "stdev_e"),
)
"""The metrics that are nearest to a cause, and so describe a fault best. Each can change those after it."""

_LOSSES = frozenset({Kind.DEAD, Kind.MISSING})


def relate_alarms(alarms: Collection[Alarm]) -> Iterator[Alarm]:
    """Yield the alarms whose state changes, so that of those with one place and date only the first stays open.

    An alarm that was raised earlier, or is acknowledged, keeps its role. If it ends, a related one takes its place.
    """
    current = (alarm for alarm in alarms if alarm.state is not AlarmState.OVER)
    for group in group_by(current, lambda alarm: alarm.target if alarm.detector is None else alarm.detector).values():
        leaders: list[Alarm] = []
        for alarm in sorted(group, key=_rank):
            leader = next((other for other in leaders if _has_same_cause(other, alarm)), None)
            if leader is None or alarm.state is AlarmState.ACKNOWLEDGED:
                leaders.append(alarm)
                if alarm.state is AlarmState.RELATED:
                    yield alarm.model_copy(update={"state": AlarmState.OPEN, "related_to": None})
            elif (alarm.state, alarm.related_to) != (AlarmState.RELATED, leader.id):
                yield alarm.model_copy(update={"state": AlarmState.RELATED, "related_to": leader.id})


def _rank(alarm: Alarm) -> tuple[float, ...]:
    order = LEADING_METRICS.index(alarm.metric) if alarm.metric in LEADING_METRICS else len(LEADING_METRICS)
    return (
        alarm.kind is Kind.OUTLIER,
        alarm.state is not AlarmState.ACKNOWLEDGED,
        alarm.state is AlarmState.RELATED,
        alarm.raised_at.timestamp(),
        alarm.kind is not Kind.DEAD,
        alarm.scope is Scope.AMP and not alarm.amp,
        order,
        alarm.pipeline != alarm.image_type,
        alarm.image_type != "bias",
        -alarm.significance,
    )


def _has_same_cause(leader: Alarm, alarm: Alarm) -> bool:
    if leader.series == alarm.series or (leader.amp and alarm.amp and leader.amp != alarm.amp):
        return False
    if leader.amp and alarm.scope is Scope.DETECTOR:
        return False

    days_apart = abs(day_obs_to_date(leader.onset_day) - day_obs_to_date(alarm.onset_day)).days
    if leader.kind is Kind.OUTLIER or alarm.kind in _LOSSES:
        return days_apart == 0 or (leader.kind in _LOSSES and days_apart <= MATCH_TOLERANCE_DAYS)
    tolerance_days = max(MATCH_TOLERANCE_DAYS, 3.0 * leader.onset_error_days, 3.0 * alarm.onset_error_days)
    # A faint echo of a drift is dated later, as a drift or as a step in its middle.
    is_echo = leader.kind in GRADUAL_KINDS and alarm.kind in {*GRADUAL_KINDS, Kind.CHANGE}
    return days_apart <= (3.0 * tolerance_days if is_echo else tolerance_days)
