"""The handover of a night: what the next observer needs to know."""

import contextlib
from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from itertools import groupby
from operator import attrgetter
from statistics import median

from pydantic import Field

from payloads.measured import as_finite_float
from payloads.night.exposures import begin_utc, measured_transparency
from payloads.night.models import ReportModel
from payloads.verdict.grades import Judgement
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.names import short_name_exposure
from rapid.definitions.exposure.simulated_clock import ClockReading, list_clock_readings, to_night_time
from rapid.errors import StoreError
from rapid.stores.alerts.models import Alert, Resolution, Severity
from rapid.stores.alerts.night_state import NightState, NightStateChange, NightStateStore
from rapid.stores.alerts.store import AlertStore, start_of_observing_day
from rapid.stores.exclusions.models import Exclusion
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.nightlog.models import LogEntry
from rapid.stores.nightlog.night import (
    load_compact_exposure_summaries,
    name_entries,
    select_main_pipeline_summaries,
)
from rapid.stores.nightlog.opinions import decide_grades, read_opinions
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

MAX_EXCLUSIONS = 1000
SHIFT_LENGTH = timedelta(hours=12)

MAX_EARLIER_NIGHTS = 3
"""Number of earlier nights with exposures that are searched for problems and notes. Some may have only calibrations."""


_UNSOLVED_RESOLUTIONS = frozenset({Resolution.NOT_OBSERVING, Resolution.EXPIRED})


class Measurement(ReportModel):
    """A value of one exposure."""

    exposure_id: int
    seq_num: int
    short_name: str = ""
    at: datetime | None = Field(description="Start of the exposure, UTC.")
    value: float


class PatternPeriod(ReportModel):
    """Consecutive exposures that were processed with the same CCD selection pattern (the subset of CCDs to process)."""

    pattern: str
    first: int = Field(description="Sequence number of the first exposure.")
    last: int = Field(description="Sequence number of the last exposure.")
    first_name: str = ""
    last_name: str = ""


class Handover(ReportModel):
    """The state in which a night leaves the telescope and the camera."""

    n_detectors: int = Field(default=0, description="Number of CCDs of the camera.")
    n_imported: int = Field(default=0, description="Number of the exposures that were imported without pixels.")
    open_alerts: list[Alert] = Field(default_factory=list)
    unsolved_alerts: list[Alert] = Field(
        default_factory=list, description="Alerts that have closed only because observing has stopped."
    )
    earlier_alerts: list[Alert] = Field(
        default_factory=list, description="The unsolved alerts of earlier nights, until an exposure is Good."
    )
    observer_grades: dict[int, Judgement] = Field(
        default_factory=dict, description="The observers' grades of the exposures that alerts quote, by exposure id."
    )
    exclusions: list[Exclusion] = Field(
        default_factory=list, description="The exclusions that applied during the night."
    )
    patterns: list[PatternPeriod] = Field(default_factory=list, description="In order of time.")
    focus_position_mm: Measurement | None = Field(default=None, description="The last focus position in a header.")
    focus_offset_um: Measurement | None = Field(default=None, description="The last measured distance from focus.")
    best_focus_mm: Measurement | None = Field(default=None, description="The result of the last focus sweep.")
    focuser_unit: str = Field(default="mm", description="The unit in which the camera's headers give the focus.")
    focuser_unit_mm: float = Field(default=1.0, description="The size of that unit in millimetres.")
    transparency: Measurement | None = Field(default=None, description="The last measurement.")
    median_transparency: float | None = None
    min_transparency: Measurement | None = None
    notes: list[LogEntry] = Field(default_factory=list, description="Entries of the night log that have a text.")
    earlier_notes: list[LogEntry] = Field(
        default_factory=list, description="Those of earlier nights, back to the last night with exposures of the sky."
    )
    stops: list[NightStateChange] = Field(
        default_factory=list, description="The pauses and the end of the night, if a reason was given."
    )
    earlier_stops: dict[int, list[NightStateChange]] = Field(
        default_factory=dict, description="Those of the same earlier nights as the notes, by night."
    )
    clock_readings: list[ClockReading] = Field(default_factory=list, exclude=True)

    def format_time(self, time: datetime, pattern: str = "%H:%M") -> str:
        """Return the time of an alert or a change on the clock of the exposures, which differs in a simulated night."""
        return to_night_time(time, self.clock_readings).strftime(pattern)


def _read_exclusions(
    store: ExclusionStore, camera: Camera, day_obs: int, exposures: Sequence[ExposureSummary], *, now: datetime
) -> list[Exclusion]:
    """Return the exclusions that applied at some time of a night, oldest first.

    A replayed night is processed long after its date. Exclusions that were made while it was processed, or shortly
    after, count for it as long as they are in force.
    """
    start = start_of_observing_day(camera, day_obs)
    end = start + timedelta(days=1)
    processed_until = (
        max(
            (exposure_summary.gathered_at for exposure_summary in exposures if exposure_summary.gathered_at),
            default=start,
        )
        + SHIFT_LENGTH
    )
    return [
        exclusion
        for exclusion in store.history(camera.name, limit=MAX_EXCLUSIONS)[::-1]
        if not exclusion.is_undone
        and (exclusion.valid_to is None or exclusion.valid_to > start)
        and (exclusion.valid_from < end or (exclusion.covers(now) and exclusion.created_at < processed_until))
    ]


def _read_stops(
    store: NightStateStore, camera: Camera, day_obs: int, exposures: Sequence[ExposureSummary]
) -> list[NightStateChange]:
    """Return the pauses and the end of a night that have a reason, oldest first."""
    start = start_of_observing_day(camera, day_obs)
    readings = list_clock_readings(summary.info for summary in exposures)
    changes = store.of_night(camera.name, start, readings)
    return [change for change in changes if change.reason and change.state is not NightState.OBSERVING]


def _list_earlier_nights(results: ResultsStore, camera: str, day_obs: int) -> list[int]:
    """Return the nights back to the last one that has observed the sky, newest first."""
    nights = [night for night in results.list_days(camera) if night < day_obs][:MAX_EARLIER_NIGHTS]
    for index, night in enumerate(nights):
        with contextlib.suppress(StoreError):  # A damaged night fails alone, and its notes are still shown.
            if any(summary.is_sky for summary in iter_summaries(results, camera, day_obs=night, page=20)):
                return nights[: index + 1]
    return nights


def _read_earlier_stops(
    results: ResultsStore, camera: Camera, nights: Sequence[int]
) -> dict[int, list[NightStateChange]]:
    store, stops = NightStateStore(results.engine), {}
    for night in nights:
        # The last exposures relate the clock of a simulated night to that of the computer.
        last_exposures = []
        with contextlib.suppress(StoreError):  # As above; a real night needs none of them.
            last_exposures = results.summaries(camera.name, day_obs=night, limit=20)[::-1]
        if of_night := _read_stops(store, camera, night, last_exposures):
            stops[night] = of_night
    return stops


def _read_quoted_grades(results: ResultsStore, camera: str, alerts: Sequence[Alert]) -> dict[int, Judgement]:
    """Return the observers' grades of the exposures that some alerts quote."""
    quoted = {alert.problem.exposure_id for alert in alerts if alert.problem.exposure_id}
    grades: dict[int, Judgement] = {}
    for day_obs in set(map(exposure_id_to_day_obs, quoted)):
        grades |= decide_grades(read_opinions(results, camera, day_obs), {})[0]
    return {exposure_id: grades[exposure_id] for exposure_id in quoted & grades.keys()}


def read_handover(
    results: ResultsStore,
    camera: Camera,
    day_obs: int,
    *,
    summaries: Sequence[ExposureSummary],
    alerts: Sequence[Alert],
    now: datetime,
) -> Handover:
    """Return the handover of a night.

    Parameters
    ----------
    summaries
        The summaries of all pipelines, because the wavefront metrics come from a pipeline of their own.
    """
    exposures = select_main_pipeline_summaries(summaries)
    earlier_alerts = _read_earlier_unsolved(results, camera, day_obs, exposures)
    index_by_exposure = {summary.exposure: index for index, summary in enumerate(exposures)}
    sorted_summaries = sorted(
        (exposure_summary for exposure_summary in summaries if exposure_summary.exposure in index_by_exposure),
        key=lambda summary: index_by_exposure[summary.exposure],
    )
    sky_exposures = [summary for summary in exposures if summary.is_sky]
    transparencies = _measurements(sky_exposures, measured_transparency)
    focuser = camera.headers.focus
    unit_mm = focuser.unit_mm if focuser else 1.0
    # If the size of a focuser's step is unknown, a sweep gives only the position in steps.
    bracketed = [summary for summary in sorted_summaries if not summary.metrics.get("best_focus_outside_sweep")]
    best_focus_steps = _last_metric(bracketed, "best_focus_position")
    best_focus = best_focus_steps and best_focus_steps.model_copy(update={"value": best_focus_steps.value * unit_mm})
    night_log, earlier_nights = NightLog(results.engine), _list_earlier_nights(results, camera.name, day_obs)
    notes = [entry for entry in night_log.entries(camera.name, day_obs=day_obs) if entry.text]
    earlier_notes = night_log.list_notes(camera.name, first_night=min(earlier_nights, default=0), before=day_obs)
    return Handover(
        n_detectors=len(camera.detectors),
        n_imported=sum(summary.imported_from is not None for summary in exposures),
        open_alerts=[alert.as_shown() for alert in alerts if alert.is_open],
        unsolved_alerts=list_unsolved(alerts, exposures),
        earlier_alerts=earlier_alerts,
        observer_grades=_read_quoted_grades(results, camera.name, [*alerts, *earlier_alerts]),
        clock_readings=list_clock_readings(summary.info for summary in exposures),
        exclusions=_read_exclusions(ExclusionStore(results.engine), camera, day_obs, exposures, now=now),
        stops=_read_stops(NightStateStore(results.engine), camera, day_obs, exposures),
        patterns=_list_pattern_periods(exposures),
        focus_position_mm=_last(_measurements(sky_exposures, lambda summary: summary.metadata.focus_z_mm)),
        focus_offset_um=_last_metric(sorted_summaries, "wavefront_focus_offset_um", "star_focus_offset_um"),
        best_focus_mm=_last_metric(bracketed, "best_focus_mm") or best_focus,
        focuser_unit=focuser.unit_name if focuser else "mm",
        focuser_unit_mm=unit_mm,
        transparency=_last(transparencies),
        median_transparency=median(measurement.value for measurement in transparencies) if transparencies else None,
        min_transparency=min(transparencies, key=lambda measurement: measurement.value, default=None),
        notes=name_entries(results, notes),
        earlier_notes=name_entries(results, earlier_notes),
        earlier_stops=_read_earlier_stops(results, camera, earlier_nights),
    )


def is_good_sky(summary: ExposureSummary) -> bool:
    """Return whether an exposure of the sky is Good, which shows that earlier problems are solved."""
    return summary.is_sky and summary.verdict is not None and summary.verdict.counted_grade is Judgement.GOOD


def list_unsolved(alerts: Sequence[Alert], exposures: Sequence[ExposureSummary]) -> list[Alert]:
    """Return the alerts that a pause or the end of the night has closed, unless a Good exposure has followed."""
    last_by_key = {alert.problem.key: alert for alert in sorted(alerts, key=attrgetter("id"))}

    # For each exposure of the sky since the last Good one, the problem may still exist.
    since_good = set()
    for summary in reversed(exposures):
        if is_good_sky(summary):
            break
        if summary.is_sky:
            since_good.add(summary.exposure)

    return [
        alert
        for alert in last_by_key.values()
        if alert.resolution in _UNSOLVED_RESOLUTIONS
        and alert.problem.severity is not Severity.NONE
        and alert.problem.exposure_id in since_good
    ]


def _read_earlier_unsolved(
    results: ResultsStore, camera: Camera, day_obs: int, exposures: list[ExposureSummary]
) -> list[Alert]:
    """Return the alerts that earlier nights have left unsolved. No night before the last Good exposure is read."""
    nights = [night for night in results.list_days(camera.name) if night < day_obs][:MAX_EARLIER_NIGHTS]
    alerts = [alert for night in nights for alert in AlertStore(results.engine).of_night(camera, night)]
    for night in nights if any(alert.resolution in _UNSOLVED_RESOLUTIONS for alert in alerts) else ():
        if not any(map(is_good_sky, exposures)):
            with contextlib.suppress(StoreError):  # A damaged night fails alone.
                summaries = load_compact_exposure_summaries(results, camera.name, night, run="prompt")
                exposures = select_main_pipeline_summaries(summaries) + exposures
    return list_unsolved(alerts, exposures)


def read_unsolved(results: ResultsStore, camera: Camera) -> list[Alert]:
    """Return the serious alerts of the last nights that have closed only because observing has stopped."""
    store, nights = AlertStore(results.engine), results.list_days(camera.name)
    alerts: list[Alert] = []
    exposures: list[ExposureSummary] = []
    for day_obs in nights[: MAX_EARLIER_NIGHTS + 1]:
        alerts += store.of_night(camera, day_obs)
    serious = [alert for alert in alerts if alert.problem.severity.rank >= Severity.SERIOUS.rank]
    if not any(alert.resolution in _UNSOLVED_RESOLUTIONS for alert in serious):
        return []

    for day_obs in nights[: MAX_EARLIER_NIGHTS + 1]:
        if not any(map(is_good_sky, exposures)):
            summaries = load_compact_exposure_summaries(results, camera.name, day_obs, run="prompt")
            exposures = select_main_pipeline_summaries(summaries) + exposures
    return [alert for alert in list_unsolved(alerts, exposures) if alert in serious]


def _measurements(
    summaries: Sequence[ExposureSummary], read: Callable[[ExposureSummary], float | None]
) -> list[Measurement]:
    return [
        Measurement(
            exposure_id=summary.exposure,
            seq_num=summary.seq_num,
            short_name=_name(summary),
            at=begin_utc(summary),
            value=value,
        )
        for summary in summaries
        if (value := read(summary)) is not None
    ]


def _name(summary: ExposureSummary) -> str:
    return short_name_exposure(summary.exposure, summary.info)


def _last(measurements: Sequence[Measurement]) -> Measurement | None:
    return measurements[-1] if measurements else None


def _last_metric(summaries: Sequence[ExposureSummary], *names: str) -> Measurement | None:
    """Return the last value of any of some metrics. Within an exposure, the first name has precedence."""
    values = {
        summary.exposure: value
        for name in reversed(names)
        for summary in summaries
        if (value := as_finite_float(summary.metrics.get(name))) is not None
    }
    return _last(_measurements(summaries, lambda summary: values.get(summary.exposure)))


def _list_pattern_periods(exposures: Sequence[ExposureSummary]) -> list[PatternPeriod]:
    summaries_with_pattern = (summary for summary in exposures if summary.decisions.pattern)
    periods = [
        (pattern, list(group))
        for pattern, group in groupby(
            summaries_with_pattern, lambda exposure_summary: str(exposure_summary.decisions.pattern)
        )
    ]
    return [
        PatternPeriod(
            pattern=pattern,
            first=group[0].seq_num,
            last=group[-1].seq_num,
            first_name=_name(group[0]),
            last_name=_name(group[-1]),
        )
        for pattern, group in periods
    ]
