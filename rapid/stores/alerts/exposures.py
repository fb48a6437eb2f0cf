"""The newest exposures as alert rules see them, and the check whether the next one is late."""

from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from statistics import median
from typing import Any

from payloads.measured import number_of
from payloads.night.sun import NAUTICAL_DEG, sun_altitude_deg
from payloads.verdict.verdict import Judgement
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.times import as_utc, chronological_key, exposure_id_to_day_obs, last_night, tai_to_utc
from rapid.definitions.pipeline.models import is_calib_build_pipeline
from rapid.stores.alerts.cause_groups import find_group, find_main_group, names_dead_amps
from rapid.stores.alerts.models import N_READINGS, Alert, Reading
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

MIN_TIME_WITHOUT_IMAGE = timedelta(minutes=3)
"""Minimum time without an image before one counts as late. A slew or a filter change takes two minutes."""

MAX_TIME_WITHOUT_IMAGE = timedelta(hours=12)

N_CADENCE_INTERVALS = 9
"""Number of intervals between exposures whose median is the cadence."""

TWILIGHT_H = 2
"""Images within this time after dawn are the last of their night [h]."""

MAX_HISTORY_PAGES = 5
"""Maximum number of queries with which a new head looks past calibrations for an exposure of the sky."""


@dataclass(frozen=True)
class AlertExposure:
    """The values of an exposure from all its pipelines.

    Attributes
    ----------
    taken_at, known_at
        Its end by its header, and the time of its summary. They are far apart in a replay.
    is_master
        Whether these are the values of a calib that was built from this exposure and those before it.
    weight
        Its priority if several pipelines have the same value: the one with a verdict and the most detectors wins.
    is_current
        False for old data, which notifies nobody.
    cause_group, cause_groups
        The group of its main cause (see `find_main_group`), and the groups of all its causes.
    examined
        The detectors on which a dead amplifier would have been detected.
    """

    exposure_id: int
    image_type: str
    is_sky: bool
    is_master: bool
    taken_at: datetime
    known_at: datetime
    verdict_text: str
    weight: tuple[bool, int]
    values: dict[str, Any] = field(repr=False)
    is_current: bool = True
    is_provisional: bool = False
    cause_group: str | None = ""
    cause_groups: frozenset[str] = frozenset()
    dead_amps: frozenset[str] = frozenset()
    examined: frozenset[int] = frozenset()

    @classmethod
    def from_summary(cls, summary: ExposureSummary) -> "AlertExposure":
        """Return the values of one pipeline."""
        verdict, known_at = summary.verdict, as_utc(summary.gathered_at or datetime.now(UTC))
        grade = verdict.judgement.value if verdict and verdict.judgement is not Judgement.CANNOT_TELL else None
        is_provisional = verdict is not None and verdict.is_provisional
        if is_provisional and grade == Judgement.GOOD:
            grade = None  # a provisional Good must not resolve an alert about missing CCDs
        if has_no_results(summary) and not is_calib_build_pipeline(summary.pipeline):
            grade = None  # no image was measured, and the files may not be meant for this camera
        causes = verdict.causes if verdict else ()
        dead_amps = frozenset(name for cause in causes if names_dead_amps(cause) for name in cause.components)
        shows_amps = (
            summary.is_sky and not is_provisional and (dead_amps or grade in {Judgement.GOOD, Judgement.USABLE})
        )
        finished = (number for number, status in summary.detectors.items() if status.state is DetectorState.FINISHED)
        return cls(
            exposure_id=summary.exposure,
            image_type=summary.image_type,
            is_sky=summary.is_sky,
            is_master=is_calib_build_pipeline(summary.pipeline),
            taken_at=tai_to_utc(summary.metadata.end or summary.metadata.begin) or known_at,
            known_at=known_at,
            verdict_text=verdict.text if verdict else "",
            weight=(verdict is not None, summary.n_expected),
            values={**summary.info, **summary.metrics, "verdict": grade},
            is_provisional=is_provisional,
            cause_group=find_main_group(verdict) if verdict else "",
            cause_groups=frozenset(find_group(cause.kind.value) for cause in causes),
            dead_amps=dead_amps,
            examined=frozenset(finished if shows_amps else ()),
        )

    @property
    def is_defocused(self) -> bool:
        """Whether it is out of focus on purpose."""
        return self.image_type in {ImageType.FOCUS, ImageType.CWFS}

    @property
    def duration_s(self) -> float:
        """The exposure time in seconds; 0 if it is unknown."""
        return number_of(self.values.get("exposure_time_s")) or 0.0

    def find_grade(self, group: str) -> str | None:
        """Return the exposure's grade with regard to one group of causes; None if it says nothing about that group."""
        grade: str | None = self.values["verdict"]
        if grade in {None, Judgement.GOOD} or self.cause_group == group:
            return grade
        if self.is_provisional or self.cause_group == "":
            return None
        if self.cause_group is None:
            return Judgement.GOOD.value  # only dead amplifiers spoil it
        # A Usable exposure without a cause in this group shows that the group is fine. A Bad one does not, because one
        # problem can hide another: behind thick cloud, there are no stars to show a tracking error.
        return Judgement.GOOD.value if grade == Judgement.USABLE and group not in self.cause_groups else None

    def is_affected_by(self, alert: Alert) -> bool:
        """Return whether an alert lists this exposure, or was firing while it was taken or processed."""
        problem = alert.trouble
        if self.exposure_id in problem.exposures:
            return True
        if alert.over_at and problem.exposures and self.exposure_id > max(problem.exposures):
            return False  # it is the good exposure that ended the alert
        start = tai_to_utc(self.values.get("begin")) or self.taken_at
        spans = ((start, self.taken_at), (self.known_at, self.known_at))
        return any(alert.begun_at <= last and first <= (alert.over_at or datetime.now(UTC)) for first, last in spans)


def has_no_results(summary: ExposureSummary) -> bool:
    """Return whether no detector of a summary has a result, and at least one has ended without one."""
    return not summary.n_finished and any(status.state.is_without_result for status in summary.detectors.values())


def read_history(results: ResultsStore, camera: str, *, before: int | None = None) -> list[AlertExposure]:
    """Return the exposures with the highest ids, reading past a long run of calibrations to the last ones of the sky."""
    exposures: list[AlertExposure] = []
    for _ in range(MAX_HISTORY_PAGES):
        page = [AlertExposure.from_summary(row) for row in results.summaries(camera, limit=N_READINGS, before=before)]
        exposures += page
        if len(page) < N_READINGS or any(exposure.examined for exposure in page):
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
            (by_id.get(exposure.exposure_id, exposure), exposure), key=lambda candidate: candidate.weight
        )
        first_seen = by_id.get(exposure.exposure_id, exposure)  # reprocessing does not make an exposure new
        by_id[exposure.exposure_id] = replace(
            higher_priority,
            values=lower_priority.values | higher_priority.values,
            known_at=first_seen.known_at,
            is_current=first_seen.is_current,
        )
        night = last_night(map(exposure_id_to_day_obs, by_id), now=now)
        tonight = (other for other in by_id.values() if exposure_id_to_day_obs(other.exposure_id) == night)
        self.tonight = sorted(tonight, key=lambda other: (other.taken_at, chronological_key(other.exposure_id)))[
            -N_READINGS:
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
                    weight=(True, other.weight[1] + 1),
                )

    def day_obs(self, now: datetime) -> int:
        """Return the night that is being observed or replayed."""
        is_running = bool(self.tonight) and now - self.tonight[-1].known_at < timedelta(hours=1)
        return exposure_id_to_day_obs(self.tonight[-1].exposure_id) if is_running else self._camera.day_obs_at(now)

    def missed_cadences(self, now: datetime, *, arrived_at: datetime | None = None) -> Reading:
        """Return the number of cadences since the last image; 0 while none is expected.

        Parameters
        ----------
        arrived_at
            Arrival of the newest raw, which may have no summary.
        """
        if len(self.tonight) < 2 or not self.tonight[-1].is_current:
            return Reading(at=now, value=0)
        newest = self.tonight[-1]
        last_at = arrived_at or newest.known_at
        time_since_image = now - last_at
        if not MIN_TIME_WITHOUT_IMAGE <= time_since_image < MAX_TIME_WITHOUT_IMAGE or not self._expects_more(
            newest, now - newest.known_at
        ):
            return Reading(at=now, value=0)
        intervals_s = [
            (b.taken_at - a.taken_at).total_seconds() for a, b in pairwise(self.tonight[-N_CADENCE_INTERVALS - 1 :])
        ]
        cadence_s = max(median(intervals_s), newest.duration_s, 1.0)
        return Reading(at=now, value=int(time_since_image.total_seconds() / cadence_s), detail=f"{last_at:%H:%M} UTC")

    def _expects_more(self, newest: AlertExposure, age: timedelta) -> bool:
        """Whether images should follow: within a sequence, and otherwise until dawn, but not after calibrations by day."""
        if 0 < (newest.values.get("group_index") or 0) < (newest.values.get("group_size") or 0):
            return True
        if not (self._camera.latitude_deg or self._camera.longitude_deg):
            return newest.is_sky  # the site is unknown
        # Use the time in the exposure's header and not the clock, so that a replayed night ends at its own dawn.
        hours = range(-TWILIGHT_H, int(age / timedelta(hours=1)) + 1)
        was_dark = any(self._is_dark(newest.taken_at + timedelta(hours=n)) for n in hours)
        has_dawned = was_dark and not self._is_dark(newest.taken_at + age)
        return (newest.is_sky or self._is_dark(newest.taken_at)) and not has_dawned

    def _is_dark(self, moment: datetime) -> bool:
        site = {"latitude_deg": self._camera.latitude_deg, "longitude_deg": self._camera.longitude_deg}
        return sun_altitude_deg(moment, **site) < NAUTICAL_DEG
