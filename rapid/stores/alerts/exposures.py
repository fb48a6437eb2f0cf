"""The newest exposures as alert rules see them, and the check whether the next one is late."""

from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from statistics import median
from typing import Any

from payloads.measured import as_finite_float
from payloads.night.sun import NAUTICAL_TWILIGHT_DEG, sun_altitude_deg
from payloads.verdict.verdict import Judgement
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.times import as_utc, chronological_key, exposure_id_to_day_obs, last_night, tai_to_utc
from rapid.definitions.pipeline.models import is_calib_build_pipeline
from rapid.stores.alerts.cause_groups import find_group, find_main_group, names_dead_amps
from rapid.stores.alerts.models import MAX_READINGS, Alert, Reading
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

MIN_TIME_WITHOUT_IMAGE = timedelta(minutes=3)
"""Minimum time without an image before one counts as late. A slew or a filter change takes two minutes."""

MAX_TIME_WITHOUT_IMAGE = timedelta(hours=12)

N_CADENCE_INTERVALS = 9
"""Number of intervals between exposures whose median is the cadence."""

TWILIGHT_HOURS = 2
"""Number of hours after dawn within which an exposure still belongs to the night, so that no further one is expected."""

MAX_HISTORY_PAGES = 5
"""Maximum number of pages of summaries that a starting head reads to find an on-sky exposure before the calibrations."""


@dataclass(frozen=True)
class AlertExposure:
    """The values of an exposure from all its pipelines.

    Attributes
    ----------
    taken_at, summarised_at
        The end of the exposure according to its header, and the time of its summary. They are far apart in a replay.
    is_master
        Whether these are the values of a master calib that was built from this exposure and those before it.
    merge_priority
        Whether it has a verdict, and its number of detectors. If several pipelines report the same metric, the value
        with the highest priority is used.
    is_current
        False for an exposure that arrived long after it was taken. Its alerts notify nobody.
    cause_group, cause_groups
        The group of its main cause (see `find_main_group`), and the groups of all its causes.
    examined_detectors
        The detectors on which a dead amplifier would have been detected.
    """

    exposure_id: int
    image_type: str
    is_sky: bool
    is_master: bool
    taken_at: datetime
    summarised_at: datetime
    verdict_text: str
    merge_priority: tuple[bool, int]
    values: dict[str, Any] = field(repr=False)
    is_current: bool = True
    is_provisional: bool = False
    cause_group: str | None = ""
    cause_groups: frozenset[str] = frozenset()
    dead_amps: frozenset[str] = frozenset()
    examined_detectors: frozenset[int] = frozenset()

    @classmethod
    def from_summary(cls, summary: ExposureSummary) -> "AlertExposure":
        """Return the values that one pipeline's summary gives for an exposure."""
        verdict, summarised_at = summary.verdict, as_utc(summary.gathered_at or datetime.now(UTC))
        grade = verdict.judgement.value if verdict and verdict.judgement is not Judgement.CANNOT_TELL else None
        is_provisional = verdict is not None and verdict.is_provisional
        if is_provisional and grade == Judgement.GOOD:
            grade = None  # a provisional Good must not resolve an alert about missing CCDs
        if has_no_results(summary) and not is_calib_build_pipeline(summary.pipeline):
            grade = None  # no image was measured, and the files may not be meant for this camera
        causes = verdict.causes if verdict else ()
        dead_amps = frozenset(name for cause in causes if names_dead_amps(cause) for name in cause.components)
        can_detect_dead_amps = (
            summary.is_sky and not is_provisional and (dead_amps or grade in {Judgement.GOOD, Judgement.USABLE})
        )
        finished_detectors = (
            detector for detector, status in summary.detectors.items() if status.state is DetectorState.FINISHED
        )
        return cls(
            exposure_id=summary.exposure,
            image_type=summary.image_type,
            is_sky=summary.is_sky,
            is_master=is_calib_build_pipeline(summary.pipeline),
            taken_at=tai_to_utc(summary.metadata.end or summary.metadata.begin) or summarised_at,
            summarised_at=summarised_at,
            verdict_text=verdict.text if verdict else "",
            merge_priority=(verdict is not None, summary.n_expected),
            values={**summary.info, **summary.metrics, "verdict": grade},
            is_provisional=is_provisional,
            cause_group=find_main_group(verdict) if verdict else "",
            cause_groups=frozenset(find_group(cause.kind.value) for cause in causes),
            dead_amps=dead_amps,
            examined_detectors=frozenset(finished_detectors if can_detect_dead_amps else ()),
        )

    @property
    def is_defocused(self) -> bool:
        """Whether it is out of focus on purpose."""
        return self.image_type in {ImageType.FOCUS, ImageType.CWFS}

    @property
    def duration_s(self) -> float:
        """The exposure time in seconds; 0 if it is unknown."""
        return as_finite_float(self.values.get("exposure_time_s")) or 0.0

    def find_grade(self, group: str) -> str | None:
        """Return the exposure's grade with regard to one group of causes; None if it gives no evidence on that group."""
        grade: str | None = self.values["verdict"]
        if grade in {None, Judgement.GOOD} or self.cause_group == group:
            return grade
        if self.is_provisional or self.cause_group == "":  # an empty string means that the cause is unknown
            return None
        if self.cause_group is None:
            return Judgement.GOOD.value  # only dead amplifiers spoil it
        # A Usable exposure without a cause in this group shows that the group is fine. A Bad one does not, because one
        # problem can hide another: behind thick cloud, there are no stars to show a tracking error.
        return Judgement.GOOD.value if grade == Judgement.USABLE and group not in self.cause_groups else None

    def is_affected_by(self, alert: Alert) -> bool:
        """Return whether an alert lists this exposure, or was firing while it was taken or processed."""
        problem = alert.problem
        if self.exposure_id in problem.exposures:
            return True
        if alert.resolved_at and problem.exposures and self.exposure_id > max(problem.exposures):
            return False  # it is the good exposure that ended the alert
        start = tai_to_utc(self.values.get("begin")) or self.taken_at
        time_spans = ((start, self.taken_at), (self.summarised_at, self.summarised_at))
        return any(
            alert.begun_at <= span_end and span_start <= (alert.resolved_at or datetime.now(UTC))
            for span_start, span_end in time_spans
        )


def has_no_results(summary: ExposureSummary) -> bool:
    """Return whether no detector of a summary has a result, and at least one has ended without one."""
    return not summary.n_finished and any(status.state.is_without_result for status in summary.detectors.values())


def read_history(results: ResultsStore, camera: str, *, before: int | None = None) -> list[AlertExposure]:
    """Return the newest exposures, going back past any calibrations to one that shows the state of the amplifiers."""
    exposures: list[AlertExposure] = []
    for _ in range(MAX_HISTORY_PAGES):
        page = [AlertExposure.from_summary(row) for row in results.summaries(camera, limit=MAX_READINGS, before=before)]
        exposures += page
        if len(page) < MAX_READINGS or any(exposure.examined_detectors for exposure in page):
            break
        before = page[-1].exposure_id
    return exposures


class RecentExposures:
    """The newest exposures of the newest night.

    Attributes
    ----------
    tonight
        The exposures, in the order in which they were taken. Their ids need not ascend: the numbering may restart.
    """

    def __init__(self, camera: Camera) -> None:
        self._camera = camera
        self.tonight: list[AlertExposure] = []

    def is_new(self, exposure_id: int) -> bool:
        """Whether an exposure has no summary yet, and is not of a past night."""
        night = exposure_id_to_day_obs(exposure_id)
        return all(
            other.exposure_id != exposure_id and exposure_id_to_day_obs(other.exposure_id) <= night
            for other in self.tonight
        )

    def add(self, exposure: AlertExposure, *, now: datetime) -> None:
        """Add an exposure, or further values of it."""
        if exposure.is_master:
            self._add_master(exposure)
            return
        by_id = {other.exposure_id: other for other in self.tonight}
        lower_priority, higher_priority = sorted(
            (by_id.get(exposure.exposure_id, exposure), exposure), key=lambda candidate: candidate.merge_priority
        )
        first_seen = by_id.get(exposure.exposure_id, exposure)  # reprocessing does not make an exposure new
        by_id[exposure.exposure_id] = replace(
            higher_priority,
            values=lower_priority.values | higher_priority.values,
            summarised_at=first_seen.summarised_at,
            is_current=first_seen.is_current,
        )
        night = last_night(map(exposure_id_to_day_obs, by_id), now=now)
        tonight = (other for other in by_id.values() if exposure_id_to_day_obs(other.exposure_id) == night)
        self.tonight = sorted(tonight, key=lambda other: (other.taken_at, chronological_key(other.exposure_id)))[
            -MAX_READINGS:
        ]

    def _add_master(self, master: AlertExposure) -> None:
        """Grade the last input exposure of a rejected master calib as Bad.

        Nothing changes if an exposure of that image type is Bad already, because the rules then know of the problem.
        """
        failed_types = {other.image_type for other in self.tonight if other.values["verdict"] == Judgement.BAD}
        if master.values["verdict"] != Judgement.BAD or master.image_type in failed_types:
            return
        for index, other in enumerate(self.tonight):
            if other.exposure_id == master.exposure_id and not other.is_sky:
                self.tonight[index] = replace(
                    other,
                    values=other.values | {"verdict": Judgement.BAD.value},
                    verdict_text=f"The master of its sequence was rejected. {master.verdict_text}",
                    merge_priority=(True, other.merge_priority[1] + 1),
                )

    def day_obs(self, now: datetime) -> int:
        """Return the night that is being observed or replayed."""
        is_running = bool(self.tonight) and now - self.tonight[-1].summarised_at < timedelta(hours=1)
        return exposure_id_to_day_obs(self.tonight[-1].exposure_id) if is_running else self._camera.day_obs_at(now)

    def cadences_since_last_image(self, now: datetime, *, arrived_at: datetime | None = None) -> Reading:
        """Return the time since the last image in units of the usual interval between exposures; 0 if none is expected.

        Parameters
        ----------
        arrived_at
            Arrival of the newest raw, which may have no summary.
        """
        if len(self.tonight) < 2 or not self.tonight[-1].is_current:
            return Reading(at=now, value=0)
        newest = self.tonight[-1]
        last_at = arrived_at or newest.summarised_at
        time_since_image = now - last_at
        if not MIN_TIME_WITHOUT_IMAGE <= time_since_image < MAX_TIME_WITHOUT_IMAGE or not self._is_next_image_expected(
            newest, now - newest.summarised_at
        ):
            return Reading(at=now, value=0)
        intervals_s = [
            (later.taken_at - earlier.taken_at).total_seconds()
            for earlier, later in pairwise(self.tonight[-N_CADENCE_INTERVALS - 1 :])
        ]
        cadence_s = max(median(intervals_s), newest.duration_s, 1.0)
        return Reading(at=now, value=int(time_since_image.total_seconds() / cadence_s), detail=f"{last_at:%H:%M} UTC")

    def _is_next_image_expected(self, newest: AlertExposure, age: timedelta) -> bool:
        """Return whether another image is expected: in an unfinished sequence, or else at night or on sky until dawn."""
        if 0 < (newest.values.get("group_index") or 0) < (newest.values.get("group_size") or 0):
            return True
        if not (self._camera.latitude_deg or self._camera.longitude_deg):
            return newest.is_sky  # the site is unknown
        # Use the time in the exposure's header and not the clock, so that a replayed night ends at its own dawn.
        hour_offsets = range(-TWILIGHT_HOURS, int(age / timedelta(hours=1)) + 1)
        was_dark = any(self._is_dark(newest.taken_at + timedelta(hours=hour)) for hour in hour_offsets)
        has_dawned = was_dark and not self._is_dark(newest.taken_at + age)
        return (newest.is_sky or self._is_dark(newest.taken_at)) and not has_dawned

    def _is_dark(self, moment: datetime) -> bool:
        site = {"latitude_deg": self._camera.latitude_deg, "longitude_deg": self._camera.longitude_deg}
        return sun_altitude_deg(moment, **site) < NAUTICAL_TWILIGHT_DEG
