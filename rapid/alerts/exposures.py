"""The newest exposures as alert rules see them, and the check whether the next one is late."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import cached_property
from typing import Any

from payloads.measured import get_number
from payloads.night.sun import NAUTICAL_TWILIGHT_DEG, sun_altitude_deg
from payloads.verdict.verdict import Action, Judgement
from rapid.alerts.blind_spots import GRADE, find_blind_spots
from rapid.alerts.cause_groups import find_group, find_main_group, names_dead_amps
from rapid.alerts.rhythm import (
    MIN_PAUSE_S,
    RHYTHM_WINDOW,
    AnnouncedVisit,
    ExposureTiming,
    find_cadence_s,
    find_overdue_time,
)
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.mappings import get_text
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp, find_newest_exposure
from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_day_obs
from rapid.definitions.exposure.purpose import find_purpose
from rapid.definitions.exposure.simulated_clock import list_clock_readings, to_night_time
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import as_utc, tai_to_utc
from rapid.stores.alerts.models import MAX_READINGS, Alert, Order, Reading
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

MAX_TIME_WITHOUT_IMAGE = timedelta(hours=12)

MAX_GAP_AT_DATE_CHANGE = timedelta(hours=1)
"""Live exposures of another observing day that are this recent belong to tonight: a wrong clock has changed the date."""

TWILIGHT_HOURS = 2
"""Number of hours after dawn within which an exposure still belongs to the night, so that no further one is expected."""

UNCONFIRMED_NOTE = " The master of this series is used only if the sky or a second series confirms it."

MAX_EXPOSURES_AHEAD = 5
"""Number of the newest exposures whose steps after the verdict are still expected. A step may also have been removed."""

MAX_HISTORY_PAGES = 5
"""Maximum number of pages of summaries that a starting head reads to find an on-sky exposure before the calibrations."""

MAX_LIVE_DELAY = timedelta(minutes=10)
"""Time from an exposure to its summary up to which its clock can be compared with that of an acknowledgement."""


@dataclass(frozen=True)
class AlertExposure:
    """The values of an exposure from all its pipelines.

    Attributes
    ----------
    taken_at, summarised_at
        The end of the exposure, and the time of its summary. They are far apart in a replay. The end is that of the
        header, unless the camera's clock is known to be wrong.
    stamp
        The head's record of its arrival, if there is one.
    is_master
        Whether these are the values of a master calib that was built from this exposure and those before it.
    verdict_text, actions
        Its verdict without the actions, and those actions.
    merge_priority
        Whether it has a verdict, and its number of detectors. If several pipelines report the same metric, the value
        with the highest priority is used.
    is_current
        False for old data that is only processed now. Its alerts notify nobody.
    cause_group, cause_groups
        The group of its main cause (see `find_main_group`), and the title of its first cause in each group.
    is_in_sweep
        Whether its verdict has recognised it as a part of a focus sweep.
    examined_detectors
        The detectors on which a dead amplifier would have been detected.
    blind_spots
        As from `find_blind_spots`.
    stages
        The stages that have run for it, such as its afterburner.
    is_revised
        Whether an observer or another limit has changed its verdict.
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
    stamp: ArrivalStamp | None = None
    actions: tuple[Action, ...] = ()
    is_current: bool = True
    is_provisional: bool = False
    cause_group: str | None = ""
    cause_groups: dict[str, str] = field(default_factory=dict)
    is_in_sweep: bool = False
    dead_amps: frozenset[str] = frozenset()
    examined_detectors: frozenset[int] = frozenset()
    blind_spots: dict[str, str] = field(default_factory=dict)
    stages: frozenset[str] = frozenset()
    is_revised: bool = False

    @classmethod
    def from_summary(cls, summary: ExposureSummary) -> "AlertExposure":
        """Return the values that one pipeline's summary gives for an exposure."""
        verdict, summarised_at = summary.verdict, as_utc(summary.gathered_at or utc_now())
        grade = verdict.judgement.value if verdict and verdict.judgement is not Judgement.CANNOT_TELL else None
        is_provisional = verdict is not None and verdict.is_provisional
        if is_provisional and grade == Judgement.GOOD:
            grade = None  # a provisional Good must not resolve an alert about missing CCDs
        if has_no_results(summary) and not summary.is_build:
            grade = None  # no image was measured, and the files may not be meant for this camera
        causes = verdict.causes if verdict else ()
        dead_amps = frozenset(name for cause in causes if names_dead_amps(cause) for name in cause.components)
        can_detect_dead_amps = (
            summary.is_sky and not is_provisional and (dead_amps or grade in {Judgement.GOOD, Judgement.USABLE})
        )
        finished_detectors = (
            detector for detector, status in summary.detectors.items() if status.state is DetectorState.FINISHED
        )
        stamp = ArrivalStamp.from_info(summary.info)
        header_end = tai_to_utc(summary.metadata.end or summary.metadata.begin)
        return cls(
            exposure_id=summary.exposure,
            image_type=summary.image_type,
            is_sky=summary.is_sky,
            is_master=summary.is_build,
            taken_at=stamp.observed_at if stamp else header_end or summarised_at,
            stamp=stamp,
            summarised_at=summarised_at,
            verdict_text=verdict.description if verdict else "",
            actions=_list_actions(summary),
            merge_priority=(verdict is not None, summary.n_expected),
            values={**summary.info, **summary.metrics, "verdict": grade},
            is_provisional=is_provisional,
            cause_group=find_main_group(verdict) if verdict else "",
            cause_groups={find_group(cause.kind, cause.variant): cause.title for cause in causes[::-1]},
            is_in_sweep=verdict is not None and verdict.is_in_sweep,
            dead_amps=dead_amps,
            blind_spots=find_blind_spots(summary),
            stages=frozenset(summary.provenance.code if summary.provenance else ()),
            examined_detectors=frozenset(finished_detectors if can_detect_dead_amps else ()),
        )

    @property
    def clock_epoch(self) -> int:
        """The epoch of the camera's clock; see `ArrivalStamp`."""
        return self.stamp.clock_epoch if self.stamp else 0

    @property
    def exposed_at(self) -> datetime | None:
        """The time at which it began by our clock. That is unknown in a replay or an archive."""
        if abs(self.summarised_at - self.taken_at) > MAX_LIVE_DELAY:
            return None
        return self.taken_at - timedelta(seconds=StoredMetadata(self.values).exposure_time_s or 0.0)

    @property
    def orders(self) -> list[Order]:
        """Its actions, with `exposed_at`."""
        return [Order(**dict(action), exposed_at=self.exposed_at) for action in self.actions]

    @property
    def is_defocused(self) -> bool:
        """Whether it is out of focus on purpose."""
        return self.is_in_sweep or self.purpose is Purpose.FOCUS

    @cached_property
    def purpose(self) -> Purpose:
        """What it is for."""
        return find_purpose(self.image_type, self.values)

    @cached_property
    def failed_amps(self) -> frozenset[str]:
        """The amplifiers that have failed the verification of a calibration, if they explain all of its failures."""
        failures = get_text(self.values, "verify_failures").split(", ")
        places = {tuple(failure.split()[:-1]) for failure in failures}
        amps = {place for place in places if len(place) == 2 and place[1] != "DET"}
        detectors = {(detector, "DET") for detector, _ in amps}
        return frozenset(map(" ".join, amps)) if places <= amps | detectors else frozenset()

    @property
    def duration_s(self) -> float:
        """The exposure time in seconds; 0 if it is unknown."""
        return get_number(self.values, "exposure_time_s") or 0.0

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
        header_start = None if self.stamp else tai_to_utc(self.values.get("begin"))
        start = header_start or self.taken_at - timedelta(seconds=min(self.duration_s, 86_400.0))
        time_spans = ((start, self.taken_at), (self.summarised_at, self.summarised_at))
        return any(
            alert.begun_at <= span_end and span_start <= (alert.resolved_at or utc_now())
            for span_start, span_end in time_spans
        )


def _list_actions(summary: ExposureSummary) -> tuple[Action, ...]:
    """Return the actions of a summary's verdict. That of a verification depends on the test that has failed."""
    actions = summary.verdict.actions if summary.verdict else ()
    if test := summary.metrics.get("verify_cause"):
        return tuple(action.model_copy(update={"names": (test,)}) for action in actions)
    return actions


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


def _list_blind_streak(exposures: list[AlertExposure], name: str) -> list[tuple[AlertExposure, str]]:
    """Return the last exposures that have a blind spot, with its description, newest first. Unfinished ones are skipped."""
    streak = []
    pipeline, _, step = name.partition(" ")
    stages = next(exposure.stages for exposure in reversed(exposures) if exposure.blind_spots.get(name))
    for n_newer, exposure in enumerate(reversed(exposures)):
        may_yet_fail = step and not stages <= exposure.stages and n_newer < MAX_EXPOSURES_AHEAD
        if description := exposure.blind_spots.get(name):
            streak.append((exposure, description))
        elif pipeline in exposure.blind_spots and not may_yet_fail:
            break
    return streak


def _is_same_night(exposure: AlertExposure, newest: AlertExposure) -> bool:
    if exposure_id_to_day_obs(exposure.exposure_id) == exposure_id_to_day_obs(newest.exposure_id):
        return True
    is_live = exposure.stamp is not None and not exposure.stamp.is_archival
    return is_live and timedelta(0) <= newest.taken_at - exposure.taken_at <= MAX_GAP_AT_DATE_CHANGE


class NewestExposures:
    """The newest exposures of the newest night.

    Attributes
    ----------
    tonight
        The exposures, in the order in which they were taken. Their ids need not ascend: the numbering may restart.
    """

    def __init__(self, camera: Camera) -> None:
        self._camera = camera
        self.tonight: list[AlertExposure] = []
        self._timings: dict[int, ExposureTiming] = {}
        """The exposures that make the rhythm, by id. At a fast cadence they are more than those in ``tonight``."""

    def is_new(self, exposure_id: int) -> bool:
        """Whether an exposure has no summary yet."""
        return all(other.exposure_id != exposure_id for other in self.tonight)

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
            blind_spots=first_seen.blind_spots | exposure.blind_spots,
            summarised_at=first_seen.summarised_at,
            is_current=first_seen.is_current,
        )
        newest_id = find_newest_exposure(((other.clock_epoch, other.exposure_id) for other in by_id.values()), now=now)
        newest = by_id[newest_id or exposure.exposure_id]
        self.tonight = sorted(
            (other for other in by_id.values() if _is_same_night(other, newest)),
            key=lambda other: (other.clock_epoch, other.taken_at, chronological_key(other.exposure_id)),
        )[-MAX_READINGS:]
        self._update_timings()

    def _update_timings(self) -> None:
        for exposure in self.tonight:
            if exposure.exposure_id not in self._timings:
                self._timings[exposure.exposure_id] = ExposureTiming.from_info(
                    exposure.values, ended_at=exposure.taken_at, is_sky=exposure.is_sky
                )
        newest_at, ids = self.tonight[-1].taken_at, {exposure.exposure_id for exposure in self.tonight}
        self._timings = {
            exposure_id: timing
            for exposure_id, timing in self._timings.items()
            if exposure_id in ids or timedelta(0) <= newest_at - timing.ended_at <= RHYTHM_WINDOW
        }

    def _add_master(self, master: AlertExposure) -> None:
        """Give the last input exposure of a master calib the news that the master is rejected or unconfirmed.

        If an exposure of that image type is Bad already, the rules know of the problem, and no second one is added.
        """
        is_rejected = master.values["verdict"] == Judgement.BAD
        n_unconfirmed = master.values.get("n_unconfirmed_calibs")
        index = next((i for i, other in enumerate(self.tonight) if other.exposure_id == master.exposure_id), None)
        if index is None or self.tonight[index].is_sky:
            return
        last = self.tonight[index]
        failed_types = {other.image_type for other in self.tonight if other.values["verdict"] == Judgement.BAD}

        actions = master.actions
        if is_rejected and master.image_type not in failed_types:
            values: dict[str, Any] = {"verdict": Judgement.BAD.value}
            text = f"The master of its sequence was rejected. {master.verdict_text}"
        elif n_unconfirmed and last.values["verdict"] == Judgement.BAD:
            values = {}
            actions = last.actions
            text = f"{last.verdict_text.removesuffix(UNCONFIRMED_NOTE)}{UNCONFIRMED_NOTE}"
        elif n_unconfirmed and not is_rejected:
            values = {"n_unconfirmed_calibs": n_unconfirmed}
            text = master.verdict_text.partition(". ")[2]  # without the grade
        else:
            return
        priority = True, last.merge_priority[1] + 1
        self.tonight[index] = replace(
            last, values=last.values | values, verdict_text=text, actions=actions, merge_priority=priority
        )

    def count_blind_exposures(self, now: datetime, *, of_grade: bool) -> Reading:
        """Return the number of the newest science exposures in a row that have no grade, or else that lack the same step."""
        science = [exposure for exposure in self.tonight if exposure.is_sky and exposure.purpose.is_routine]
        names = {name for exposure in science for name, text in exposure.blind_spots.items() if text}
        streaks = [_list_blind_streak(science, name) for name in sorted(names) if (name == GRADE) == of_grade]
        longest = max(streaks, key=len, default=[])
        if not longest or not longest[0][0].is_current:
            return Reading(at=now, value=0)
        newest, description = longest[0]
        return Reading(at=newest.summarised_at, value=len(longest), exposure_id=newest.exposure_id, detail=description)

    def day_obs(self, now: datetime) -> int:
        """Return the night that is being observed or replayed."""
        is_running = bool(self.tonight) and now - self.tonight[-1].summarised_at < timedelta(hours=1)
        return exposure_id_to_day_obs(self.tonight[-1].exposure_id) if is_running else self._camera.day_obs_at(now)

    def cadences_since_last_image(
        self, now: datetime, *, arrived_at: datetime | None = None, visits: Iterable[AnnouncedVisit] = ()
    ) -> Reading:
        """Return the time since the last image in units of the usual interval between exposures.

        The value is 0 until the next image is overdue, and at least 2 from then on. It is also 0 if none is expected.

        Parameters
        ----------
        arrived_at
            Arrival of the newest raw, which may have no summary.
        """
        if len(self.tonight) < 2 or not self.tonight[-1].is_current:
            return Reading(at=now, value=0)
        newest = self.tonight[-1]
        last_at = max(arrived_at or newest.summarised_at, newest.summarised_at)
        if not timedelta(seconds=MIN_PAUSE_S) <= now - last_at < MAX_TIME_WITHOUT_IMAGE:
            return Reading(at=now, value=0)
        timings = sorted(self._timings.values(), key=lambda timing: timing.ended_at)
        is_overdue = now >= find_overdue_time(timings, arrived_at=last_at, visits=visits)
        if not is_overdue or not self._is_next_image_expected(newest, now - newest.summarised_at):
            return Reading(at=now, value=0)
        n_cadences = max(int((now - last_at).total_seconds() / find_cadence_s(timings)), 2)
        shown_at = to_night_time(last_at, list_clock_readings([newest.values]))
        return Reading(at=now, value=n_cadences, detail=f"{shown_at:%H:%M} UTC")

    def _is_next_image_expected(self, newest: AlertExposure, age: timedelta) -> bool:
        """Return whether another image is expected: in an unfinished sequence, or else at night or on sky until dawn."""
        if StoredMetadata(newest.values).is_group_unfinished:
            return True
        if not (self._camera.latitude_deg or self._camera.longitude_deg):
            return newest.is_sky  # the site is unknown
        # Use the exposure's own time and not the clock, so that a replayed night ends at its own dawn.
        hour_offsets = range(-TWILIGHT_HOURS, int(age / timedelta(hours=1)) + 1)
        was_dark = any(self._is_dark(newest.taken_at + timedelta(hours=hour)) for hour in hour_offsets)
        has_dawned = was_dark and not self._is_dark(newest.taken_at + age)
        is_observing = newest.is_sky and newest.purpose is not Purpose.ENGINEERING  # A checkout by day has long pauses.
        return (is_observing or self._is_dark(newest.taken_at)) and not has_dawned

    def _is_dark(self, moment: datetime) -> bool:
        site = {"latitude_deg": self._camera.latitude_deg, "longitude_deg": self._camera.longitude_deg}
        return sun_altitude_deg(moment, **site) < NAUTICAL_TWILIGHT_DEG
