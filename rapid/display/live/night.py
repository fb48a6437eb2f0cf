"""The current night in memory, built from the job queue's events and the summaries in the results store.

This module uses no clock and no I/O. `rapid.display.live.follower` updates the night, and the routes read it. An older
version of a summary never replaces a newer one, and applying an event twice has no effect.
"""

import heapq
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from typing import Any

from rapid.coordination.verdicts.decide import Situation
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import get_clock_epoch
from rapid.definitions.exposure.detector_files import extract_file_name
from rapid.definitions.exposure.ids import N_SEQ_NUMS, chronological_key, exposure_id_to_day_obs
from rapid.definitions.exposure.times import as_utc, last_night
from rapid.display.headline import AvailableRoles, Headline, make_empty_headline
from rapid.display.live.exposure_state import NO_PIPELINE, LiveExposure
from rapid.display.live.metric_catalogue import add_derived_metrics
from rapid.display.live.table_rows import make_row
from rapid.display.models import ExposureRow, ExposureView, LiveDetectorStatus
from rapid.errors import NOT_A_RAW_CODES, WrongCameraError
from rapid.judging.hindsight import Hindsight
from rapid.stores.nightlog.night import compact_summary
from rapid.stores.results.models import (
    DetectorResult,
    DetectorState,
    DetectorStatus,
    ExposureSummary,
    QuarantineRecord,
    Scalar,
)

MAX_CADENCE_SAMPLES, MIN_CADENCE_SAMPLES = 11, 4
"""Maximum and minimum number of recent intervals between exposures from which the cadence is estimated."""

MIN_DROP_AT_COUNTER_WRAP = 5000
"""Minimum drop of the sequence number that is taken as a wrap-around of the camera's counter.

Counters wrap at 9999 or later, and no night has this many exposures.
"""

MIN_EXPOSURES_OF_A_CAMERA = 3
"""Number of files from which a camera counts as being in use. Fewer may be test frames."""

MAX_NIGHT_DURATION = timedelta(hours=12)

PLACES_PER_EPOCH = 1_000_000
"""Step of the sort key from one epoch of the camera's clock to the next. It exceeds all differences within a night."""

MAX_EXPOSURES_WITH_DETECTOR_DATA = 48
"""Number of exposures whose per-detector data stay in memory. Older ones are read from the store."""


def order_in_night(exposure_id: int) -> tuple[int, int]:
    """Return a key that sorts a night's exposures by sequence number, whichever camera controller took them, then by id."""
    return chronological_key(exposure_id), exposure_id


def ms_to_datetime(at_ms: int) -> datetime:
    """Convert milliseconds since the Unix epoch to a datetime in UTC."""
    return datetime.fromtimestamp(at_ms / 1000, tz=UTC)


class LiveNight:
    """All exposures of one night.

    Parameters
    ----------
    detector_names
        Detector names by number.
    day_obs
        The night; `None` for that of the first exposure.
    camera
        The camera's definition, needed for the direction of the zenith and for the CCDs that were not read out.
    """

    def __init__(
        self, detector_names: Mapping[int, str], *, day_obs: int | None = None, camera: Camera | None = None
    ) -> None:
        self._detector_names = detector_names
        self._camera = camera
        self.day_obs = day_obs
        """The shown night; None before the first exposure."""
        self.available_roles: AvailableRoles | None = None
        """The roles that are running; None if unknown, or for a past night."""
        self.now = datetime(9000, 1, 1, tzinfo=UTC)
        """The current time in UTC. An exposure dated later than tomorrow does not start a new night."""
        self.exposures: dict[int, LiveExposure] = {}
        self.hindsight = Hindsight()
        """The verdicts that rows show in place of the stored ones."""
        self.situation = Situation()
        """What else the current verdicts of the rows depend on."""
        self.change_counts: dict[tuple[int, str], int] = {}
        """The change counter that each summary in memory has at least, by exposure and pipeline."""
        self._unassigned_raw: QuarantineRecord | None = None
        """The newest quarantined file that cannot be assigned to an exposure."""
        self._ids_with_detector_data: set[int] = set()
        self._highest_numbered_id: int | None = None
        self._cached_rows: dict[int, tuple[AvailableRoles | None, ExposureRow]] = {}
        self._newest_first: tuple[int, ...] = ()
        self._clock_epoch = 0
        """The latest epoch of the camera's clock."""
        self.has_gone_back = False
        """Whether a clock that was set back has led to an earlier night, whose stored exposures are missing here."""
        self._median_interval_s: float | None = None
        self._is_interval_cached = False

    # -- Updates -----------------------------------------------------------------------------------

    def put_exposure(
        self,
        exposure_id: int,
        pipeline: str,
        *,
        image_type: str,
        info: Mapping[str, Any],
        detectors: Mapping[int, DetectorStatus],
        metrics: Mapping[int, Mapping[str, Scalar]],
        at: datetime | None,
        control: Mapping[str, Any] | None = None,
    ) -> list[LiveDetectorStatus]:
        """Record the state of all detectors of one pipeline on an exposure, and return the statuses that changed.

        A finished detector stays finished, because this state may be older than an event that was already applied.
        Detectors that are no longer expected are removed if they are still waiting for their raws.
        """
        clock_epoch = self._clock_epoch if pipeline == NO_PIPELINE else get_clock_epoch(info)
        if not self._select_night(exposure_id, get_clock_epoch(info)):
            return []
        live_exposure = self._register_update(exposure_id, at, clock_epoch)
        batch = live_exposure.batch(pipeline)
        batch.image_type = image_type
        batch.info.update(info)
        batch.set_control(control or {})
        for unexpected_detector in [
            detector_id
            for detector_id, detector_status in batch.detector_statuses.items()
            if detector_id not in detectors and detector_status.state is DetectorState.WAITING
        ]:
            del batch.detector_statuses[unexpected_detector]
        changed_statuses = []
        for detector, status in detectors.items():
            previous = batch.detector_statuses.get(detector)
            if previous is not None and previous.state in {DetectorState.FINISHED, status.state}:
                if not previous.metrics and (detector_metrics := metrics.get(detector)):
                    previous.metrics = add_derived_metrics(detector_metrics)
                    changed_statuses.append(previous)
                continue
            detector_status = self._make_detector_status(detector, pipeline, status.state, status.reason)
            detector_status.metrics = add_derived_metrics(metrics.get(detector, {}))
            batch.detector_statuses[detector] = detector_status
            changed_statuses.append(detector_status)
        self._evict_old_detector_data(exposure_id)
        return changed_statuses

    def put_quarantined(self, raws: Iterable[QuarantineRecord]) -> dict[int, list[LiveDetectorStatus]]:
        """Add the exposures whose raws are all quarantined (unusable); return the changed statuses by exposure id."""
        changed: dict[int, list[LiveDetectorStatus]] = {}
        self._unassigned_raw = None
        of_other_cameras: list[QuarantineRecord] = []
        for raw in raws:
            if raw.code in NOT_A_RAW_CODES and self.exposures:
                # Files of other cameras are reported only where they suggest a wrong camera setting.
                if raw.code == WrongCameraError.code:
                    of_other_cameras.append(raw)
                continue
            if raw.exposure is None or raw.detector is None:
                self._unassigned_raw = self._unassigned_raw or raw
                continue
            live_exposure = self.exposures.get(raw.exposure)
            if live_exposure is not None and NO_PIPELINE not in live_exposure.batches:
                continue
            detector_statuses = self.put_exposure(
                raw.exposure,
                NO_PIPELINE,
                image_type="unknown",
                info={},
                detectors={raw.detector: DetectorStatus(state=DetectorState.QUARANTINED, reason=raw.reason)},
                metrics={},
                at=as_utc(raw.quarantined_at),
            )
            changed[raw.exposure] = changed.get(raw.exposure, []) + detector_statuses
        if self._unassigned_raw is None and self._suggests_wrong_camera(of_other_cameras):
            self._unassigned_raw = of_other_cameras[0]
        return {
            exposure_id: detector_statuses for exposure_id, detector_statuses in changed.items() if detector_statuses
        }

    def _suggests_wrong_camera(self, raws: list[QuarantineRecord]) -> bool:
        """Whether several files of another camera came after a stray first file, or long after the last exposure."""
        newest = self.exposures.get(self.newest or 0)
        if len(raws) < MIN_EXPOSURES_OF_A_CAMERA or newest is None or newest.first_seen is None:
            return False
        is_night_over = as_utc(raws[0].quarantined_at) - as_utc(newest.first_seen) > MAX_NIGHT_DURATION
        return is_night_over or len(self.exposures) < MIN_EXPOSURES_OF_A_CAMERA

    def put_detector(
        self,
        exposure_id: int,
        pipeline: str,
        detector: int,
        state: DetectorState,
        *,
        reason: str | None = None,
        metrics: Mapping[str, Scalar] | None = None,
        at: datetime | None,
    ) -> LiveDetectorStatus | None:
        """Record a detector's new state; return its status, or `None` if nothing changed."""
        if not self._select_night(exposure_id):
            return None
        live_exposure = self._register_update(exposure_id, at)
        batch = live_exposure.batch(pipeline)
        if batch.summary is not None and not batch.detector_statuses:
            # The detector statuses were evicted from memory. Restore them from the summary, because otherwise this
            # one late detector would look like the whole exposure.
            for detector_id, status in batch.summary.detectors.items():
                batch.detector_statuses[detector_id] = self._make_detector_status(
                    detector_id, pipeline, status.state, status.reason
                )
        previous = batch.detector_statuses.get(detector)
        if previous is not None and previous.state is DetectorState.FINISHED and state is not DetectorState.FINISHED:
            return None  # A finished detector never changes its state.
        detector_status = self._make_detector_status(detector, pipeline, state, reason)
        if metrics:
            detector_status.metrics = add_derived_metrics(metrics)
        elif previous is not None:
            detector_status.metrics = previous.metrics
        batch.detector_statuses[detector] = detector_status
        self._evict_old_detector_data(exposure_id)
        return detector_status

    def put_results(self, results: Iterable[DetectorResult]) -> None:
        """Record the stored results of some detectors."""
        for result in results:
            state = DetectorState.FINISHED
            self.put_detector(
                result.exposure, result.pipeline, result.detector, state, metrics=result.metrics, at=result.finished_at
            )

    def put_summary(self, summary: ExposureSummary, *, at: datetime | None = None) -> list[LiveDetectorStatus] | None:
        """Record a summary; return the changed detector statuses, or `None` if it is not newer."""
        clock_epoch = get_clock_epoch(summary.info)
        if not self._select_night(summary.exposure, clock_epoch):
            return None
        event_time = at or summary.gathered_at
        live_exposure = self._register_update(summary.exposure, event_time, clock_epoch)
        batch = live_exposure.batch(summary.pipeline)
        if batch.summary is not None and batch.summary.version == summary.version:
            added_products = summary.products.keys() - batch.summary.products.keys()
            is_judged_again = (summary.verdict, summary.metrics) != (batch.summary.verdict, batch.summary.metrics)
            if not added_products and not is_judged_again and summary.n_afterburned == batch.summary.n_afterburned:
                return None
            # The version is the same, but later pipelines ("afterburners"), the plots or a new verdict have changed it.
            batch.summary = compact_summary(summary)
            return []
        if batch.has_outlived(summary):
            return None
        batch.set_control(summary.control)
        batch.summary = compact_summary(summary)
        batch.image_type = summary.image_type
        batch.info.update(summary.info)
        changed_statuses = []
        if self._keeps_detector_data(summary.exposure):
            for detector, status in summary.detectors.items():
                previous = batch.detector_statuses.get(detector)
                if previous is not None and previous.state in {DetectorState.FINISHED, status.state}:
                    continue  # If it finished after this summary, the next version will include it.
                detector_status = self._make_detector_status(detector, summary.pipeline, status.state, status.reason)
                detector_status.metrics = previous.metrics if previous is not None else {}
                batch.detector_statuses[detector] = detector_status
                changed_statuses.append(detector_status)
        self._evict_old_detector_data(summary.exposure)
        return changed_statuses

    def put_hindsight(self, hindsight: Hindsight) -> set[int]:
        """Record new verdicts with hindsight; return the exposures whose grade or sentences change."""
        earlier, self.hindsight = self.hindsight, hindsight
        if earlier is hindsight:
            return set()
        self._cached_rows.clear()
        pairs = ((earlier.revise_one(summary), hindsight.revise_one(summary)) for summary in self.summaries)
        return {
            old.exposure for old, new in pairs if old.verdict and new.verdict and old.verdict.text != new.verdict.text
        }

    def put_situation(self, situation: Situation) -> set[int]:
        """Record a new situation; return the exposures whose current verdict it may change."""
        earlier, self.situation = self.situation, situation
        changed: set[int | None] = set()
        if earlier.opinions is not situation.opinions:
            graded = earlier.opinions.keys() | situation.opinions.keys()
            changed |= {one for one in graded if earlier.opinions.get(one) != situation.opinions.get(one)}
        if (earlier.newest, earlier.alerts, earlier.focus) != (situation.newest, situation.alerts, situation.focus):
            changed |= {earlier.newest.exposure_id, situation.newest.exposure_id}
            changed |= set(earlier.newest.later_ids).symmetric_difference(situation.newest.later_ids)

        shown = {exposure_id for exposure_id in changed if exposure_id is not None and exposure_id in self.exposures}
        for exposure_id in shown:
            self._cached_rows.pop(exposure_id, None)
        return shown

    # -- Queries -----------------------------------------------------------------------------------

    @property
    def summaries(self) -> list[ExposureSummary]:
        """The stored summary of every exposure and pipeline."""
        batches = (batch for live_exposure in self.exposures.values() for batch in live_exposure.batches.values())
        return [batch.summary for batch in batches if batch.summary is not None]

    @property
    def newest(self) -> int | None:
        """Id of the newest exposure, or `None` in an empty night."""
        return next(iter(self._sort_exposures()), None)

    @property
    def median_interval_s(self) -> float | None:
        """Median time between the last exposures [s]; None if there are too few."""
        if not self._is_interval_cached:  # Cached, because each message to the browsers includes the cadence.
            arrival_times = (
                live_exposure.first_seen
                for live_exposure in self.exposures.values()
                if live_exposure.first_seen is not None
            )
            newest_times = heapq.nlargest(MAX_CADENCE_SAMPLES + 1, arrival_times)
            intervals = sorted((later - earlier).total_seconds() for later, earlier in pairwise(newest_times))
            self._median_interval_s = intervals[len(intervals) // 2] if len(intervals) >= MIN_CADENCE_SAMPLES else None
            self._is_interval_cached = True
        return self._median_interval_s

    @property
    def headline(self) -> Headline:
        """The headline of the newest exposure or of an empty night."""
        return (
            self.row(newest).headline
            if (newest := self.newest) is not None
            else make_empty_headline(self.available_roles)
        )

    @property
    def processing_problem(self) -> str | None:
        """Why the next image would not be processed, or why the newest file was not; otherwise None."""
        if self.available_roles and self.available_roles.problem:
            return f"{self.available_roles.problem} {self.available_roles.advice}"
        raw, newest = self._unassigned_raw, self.exposures.get(self.newest or 0)
        if raw is None or (newest and newest.first_seen and newest.first_seen > as_utc(raw.quarantined_at)):
            return None
        return f"{extract_file_name(raw.uri)} {'is not processed' if raw.code in NOT_A_RAW_CODES else 'cannot be read'}: {raw.reason}"

    def rows(self) -> list[ExposureRow]:
        """Return every exposure as a row, newest first."""
        return [self.row(exposure_id) for exposure_id in self.newest_first()]

    def newest_first(self) -> list[int]:
        """Return the ids of all exposures."""
        return list(self._sort_exposures())

    def row(self, exposure_id: int) -> ExposureRow:
        """Return one exposure as a row of the night.

        Raises
        ------
        KeyError
            Raised for an exposure of another night.
        """
        live_exposure = self.exposures[exposure_id]
        return make_row(
            live_exposure,
            self._detector_names,
            self._camera,
            available_roles=self.available_roles,
            time_order=self._sort_key(exposure_id)[0],
            hindsight=self.hindsight,
            situation=self.situation,
        )

    def get_cached_row(self, exposure_id: int) -> ExposureRow:
        """Return one exposure as a row. The rows of older exposures are cached until they change."""
        roles, row = self._cached_rows.get(exposure_id, (None, None))
        # The field `place` is the row's sort key, which changes when a counter wrap is detected.
        if row is None or roles != self.available_roles or row.place != self._sort_key(exposure_id)[0]:
            row = self.row(exposure_id)
            if exposure_id not in self._ids_with_detector_data:
                self._cached_rows[exposure_id] = self.available_roles, row
        return row

    def view(self, exposure_id: int) -> ExposureView:
        """Return all data of one exposure; raises `KeyError` for an exposure of another night."""
        live_exposure = self.exposures[exposure_id]
        main_batch = live_exposure.main_batch
        detector_statuses: dict[int, LiveDetectorStatus] = {}
        for batch in sorted(
            live_exposure.batches.values(), key=lambda batch: (batch is not main_batch, batch.is_calib_build)
        ):
            if batch.is_calib_build and batch is not main_batch:
                continue
            for detector, detector_status in batch.detector_statuses.items():
                detector_statuses.setdefault(detector, detector_status)
        if exposure_id in self.hindsight.unit_factors:
            detector_statuses = {
                detector: status.model_copy(update={"metrics": self.hindsight.convert(exposure_id, status.metrics)})
                for detector, status in detector_statuses.items()
            }
        products: dict[str, str] = {}
        for batch in (
            *(other_batch for other_batch in live_exposure.batches.values() if other_batch is not main_batch),
            main_batch,
        ):
            products.update(batch.summary.products if batch.summary is not None else {})
        return ExposureView(
            row=self.row(exposure_id),
            info=main_batch.info,
            products=products,
            detectors=[detector_statuses[detector] for detector in sorted(detector_statuses)],
            summaries=[batch.summary for batch in live_exposure.batches.values() if batch.summary is not None],
        )

    # -- Helpers -----------------------------------------------------------------------------------

    def _select_night(self, exposure_id: int, clock_epoch: int = 0) -> bool:
        """Switch to the exposure's night if that is newer, and return whether the exposure belongs to the shown night."""
        day_obs = exposure_id_to_day_obs(exposure_id)
        is_later_night = self.day_obs is None or last_night((day_obs, self.day_obs), now=self.now) != self.day_obs
        is_newer = is_later_night if clock_epoch == self._clock_epoch else clock_epoch > self._clock_epoch
        self._clock_epoch = max(self._clock_epoch, clock_epoch)
        if day_obs != self.day_obs and (is_newer or self.day_obs is None):
            self.has_gone_back = not is_later_night
            self.day_obs = day_obs
            self.exposures.clear()  # a new night has begun; the store keeps the old one
            self._ids_with_detector_data.clear()
            self._cached_rows.clear()
            self._highest_numbered_id = None
            self._is_interval_cached = False
        return day_obs == self.day_obs

    def _sort_exposures(self) -> tuple[int, ...]:
        if len(self._newest_first) != len(self.exposures):  # Cached, because every page requests the newest ones.
            self._newest_first = tuple(sorted(self.exposures, key=self._sort_key, reverse=True))
        return self._newest_first

    def _sort_key(self, exposure_id: int) -> tuple[int, int]:
        """Return a key that sorts by time: the sequence number, corrected for a clock or a counter that was set back."""
        sequence_key, tiebreaker = order_in_night(exposure_id)
        clock_epoch = self.exposures[exposure_id].clock_epoch if exposure_id in self.exposures else 0
        if clock_epoch:
            return sequence_key + PLACES_PER_EPOCH * clock_epoch, tiebreaker
        if (
            self._highest_numbered_id is None
            or chronological_key(self._highest_numbered_id) - sequence_key < MIN_DROP_AT_COUNTER_WRAP
        ):
            return sequence_key, tiebreaker
        begin_times = [
            self.exposures[other_id].main_batch.info.get("begin") if other_id in self.exposures else None
            for other_id in (self._highest_numbered_id, exposure_id)
        ]
        is_after_wrap = None not in begin_times and str(begin_times[0]) < str(begin_times[1])
        return sequence_key + N_SEQ_NUMS * is_after_wrap, tiebreaker

    def _keeps_detector_data(self, exposure_id: int) -> bool:
        n_newer = sum(
            1 for other_id in self._ids_with_detector_data if self._sort_key(other_id) > self._sort_key(exposure_id)
        )
        return n_newer < MAX_EXPOSURES_WITH_DETECTOR_DATA

    def _evict_old_detector_data(self, exposure_id: int) -> None:
        """Keep the detector statuses of this exposure in memory, and evict those of the oldest beyond the limit."""
        self._ids_with_detector_data.add(exposure_id)
        while len(self._ids_with_detector_data) > MAX_EXPOSURES_WITH_DETECTOR_DATA:
            oldest = min(self._ids_with_detector_data, key=self._sort_key)
            self._ids_with_detector_data.discard(oldest)
            for batch in self.exposures[oldest].batches.values():
                if batch.summary is not None:
                    batch.detector_statuses, batch.provisional_verdict = {}, None

    def _register_update(self, exposure_id: int, at: datetime | None, clock_epoch: int = 0) -> LiveExposure:
        live_exposure = self.exposures.setdefault(exposure_id, LiveExposure(exposure_id))
        live_exposure.clock_epoch = clock_epoch or live_exposure.clock_epoch
        self._newest_first = ()
        self._cached_rows.pop(exposure_id, None)
        self._highest_numbered_id = max(self._highest_numbered_id or exposure_id, exposure_id, key=chronological_key)
        if at is not None:
            if live_exposure.first_seen is None or at < live_exposure.first_seen:
                live_exposure.first_seen = at
                self._is_interval_cached = False
            live_exposure.updated = max(live_exposure.updated or at, at)
        return live_exposure

    def _make_detector_status(
        self, detector: int, pipeline: str, state: DetectorState, reason: str | None
    ) -> LiveDetectorStatus:
        name = self._detector_names.get(detector, f"detector {detector}")
        return LiveDetectorStatus(detector=detector, name=name, state=state, reason=reason, pipeline=pipeline)
