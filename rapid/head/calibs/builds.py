"""Enqueue the builds of calibs when their calibration sequences are complete. Only the leading head does this."""

import asyncio
import math
import time
from collections.abc import Iterable
from datetime import UTC, datetime

import structlog

from rapid.board.requests.models import PROMPT
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.head.calibs.build_inputs import find_late_calibs, find_sequence_inputs
from rapid.head.calibs.decide import SEQUENCE_TYPES, CalibSequence, choose_builds
from rapid.head.calibs.late_calibs import LateCalibReprocessor, select_earlier_nights
from rapid.head.calibs.planner import BuildPlanner, make_build_key
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.job_queue.commands import MAX_RECENT
from rapid.job_queue.event_feed import EVENT_READ_TIMEOUT_S
from rapid.job_queue.models import BatchKey, BatchState, Event, EventKind, JobQueueStatus
from rapid.stores.exclusions.rule_store import RuleStore
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.results.models import UNSETTLED, DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

CALIBRATION_PIPELINES = frozenset({"bias", "dark", "flat"})

REPROCESSING_INTERVAL_S = 4.0
"""Interval between the steps in which exposures are processed again with a late calib [s]."""

MISSING_RAWS_TIMEOUT_MS = 120_000
"""Timeout for an exposure's missing raws, counted from its last result [ms]. It equals the default gather deadline."""


class CalibBuilder(LeaderService):
    """Enqueues builds of calibs while its head is the leader."""

    name = "calibs"

    def __init__(self, context: LeaderContext) -> None:
        super().__init__(context)
        self._planner = BuildPlanner(context.results, context.camera, context.registry)
        self._next_check_s: dict[int, float] = {}  # by day_obs, on the monotonic clock
        self._days_with_open_sequence: set[int] = set()
        self._rebuilt: set[tuple[str, int, frozenset[str]]] = set()
        """Builds that were repeated because an input calib came late, as (kind, last exposure id, late calib ids)."""
        self._requested: set[tuple[str, int]] = set()
        """Builds whose place a requested one has taken."""
        self._late_calib_reprocessor = LateCalibReprocessor(context.batches, context.registry)

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the site builds calibs automatically."""
        return settings.build_calibs

    async def run(self) -> None:
        """Enqueue the builds that are due, now and after every summary that may complete a sequence."""
        async with self._job_queue.feed.follow(lambda event: event.kind is EventKind.SUMMARY_READY) as follower:
            nights = await asyncio.to_thread(self._results.nights, self._camera.name)
            if nights:
                await self._enqueue_due_builds(nights[0][0])
            if nights and self._camera.apply_late_calibs:
                self._late_calib_reprocessor.check_from(nights[:2][-1][0])
            while True:
                await self._handle_summaries(await follower.read(self._next_check_delay_s()))

    async def _handle_summaries(self, events: list[Event]) -> None:
        days_to_check = {_get_day_obs(event) for event in events if event.data.get("image_type") in SEQUENCE_TYPES}
        # Any exposure can end a sequence of unknown length.
        days_to_check |= {day for day in map(_get_day_obs, events) if day in self._days_with_open_sequence}
        if build_days := [
            _get_day_obs(event) for event in events if self._camera.apply_late_calibs and _is_build_event(event)
        ]:
            # The builds of other nights may be waiting for this calib, or may have had to do without it.
            days_to_check |= {day for day in self._next_check_s if day > min(build_days)}
            if any(_is_build_event(event) and event.data.get("image_type") != "flat" for event in events):
                nights = await asyncio.to_thread(self._results.nights, self._camera.name)
                days_to_check |= set(select_earlier_nights(nights, min(build_days)))
        for day_obs in sorted(
            days_to_check | {day for day, at_s in self._next_check_s.items() if at_s < time.monotonic()}
        ):
            await self._enqueue_due_builds(day_obs)
        if self._camera.apply_late_calibs:
            self._late_calib_reprocessor.record_events(events)
            # Wait until no build is pending, so that an image is reprocessed once and not after each of the bias,
            # dark and flat builds.
            if all(map(math.isinf, self._next_check_s.values())):
                await self._late_calib_reprocessor.advance()

    def _next_check_delay_s(self) -> float:
        """Return the time until a night must be checked again [s]."""
        max_wait_s = REPROCESSING_INTERVAL_S if self._late_calib_reprocessor.has_more_work else EVENT_READ_TIMEOUT_S
        return min(max_wait_s, max(0.1, min(self._next_check_s.values(), default=math.inf) - time.monotonic()))

    async def _enqueue_due_builds(self, day_obs: int) -> None:
        summaries = await asyncio.to_thread(
            load_compact_exposure_summaries, self._results, self._camera.name, day_obs, run=PROMPT
        )
        summary_by_key = {
            BatchKey(run=PROMPT, exposure_id=summary.exposure, pipeline=summary.pipeline): summary
            for summary in summaries
        }
        incomplete_keys = [
            key
            for key, summary in summary_by_key.items()
            if summary.image_type in SEQUENCE_TYPES
            and any(detector.state in UNSETTLED for detector in summary.detectors.values())
        ]
        status = await self._job_queue.status()
        states = {key: state for key in incomplete_keys if (state := await self._job_queue.state(key)) is not None}
        awaited_keys = {key for key, state in states.items() if expects_more_results(state, status)}
        timed_out_exposures = {key.exposure_id for key in states.keys() - awaited_keys}
        now = datetime.now(UTC)
        sequences = await asyncio.to_thread(
            self._planner.find_sequences, summaries, now=now, timed_out_exposures=timed_out_exposures
        )
        is_finished_by_build: dict[tuple[str, int], bool] = {}
        for sequence in sequences:
            key = make_build_key(sequence)
            if key in summary_by_key:
                is_finished_by_build[sequence.key] = key not in awaited_keys
            elif (build_state := await self._job_queue.state(key)) is not None:
                is_finished_by_build[sequence.key] = not expects_more_results(build_state, status)
            elif sequence.is_complete and await self._is_built_on_request(sequence):
                is_finished_by_build[sequence.key] = True
        exposures_without_summary = find_exposures_without_summary(
            day_obs, await self._job_queue.recent(MAX_RECENT), summaries
        )
        exposures_without_summary |= {key.exposure_id for key in awaited_keys if not key.is_build}
        was_enqueued = [
            await self._enqueue_build(sequence)
            for sequence in choose_builds(
                sequences, is_finished_by_build, exposures_without_summary=exposures_without_summary
            )
        ]
        was_enqueued += [
            await self._rebuild_with_late_calibs(sequence)
            for sequence in sequences
            if is_finished_by_build.get(sequence.key)
        ]
        # Keep polling while anything is pending, because the timeout for missing raws expires without an event.
        is_night_done = not exposures_without_summary and all(is_finished_by_build.values()) and not any(was_enqueued)
        waits_s = [
            (sequence.ends_at - now).total_seconds()
            for sequence in sequences
            if sequence.ends_at and sequence.ends_at > now
        ]
        self._days_with_open_sequence.discard(day_obs)
        if waits_s:
            self._days_with_open_sequence.add(day_obs)
        if not is_night_done:
            waits_s.append(EVENT_READ_TIMEOUT_S)
        self._next_check_s[day_obs] = time.monotonic() + min(waits_s, default=math.inf)

    async def _is_built_on_request(self, sequence: CalibSequence) -> bool:
        if sequence.key not in self._requested and await asyncio.to_thread(self._planner.is_built_on_request, sequence):
            self._requested.add(sequence.key)
        return sequence.key in self._requested

    async def _rebuild_with_late_calibs(self, sequence: CalibSequence) -> bool:
        """Repeat a build if a calib that it needs was created only afterwards; return whether a repeat was needed."""
        key = make_build_key(sequence)
        late_calibs_by_detector = await asyncio.to_thread(find_late_calibs, self._results, self._camera, key)
        late_ids = frozenset(calib for calibs in late_calibs_by_detector.values() for calib in calibs)
        if not late_calibs_by_detector or (*sequence.key, late_ids) in self._rebuilt:
            return False
        inputs = await asyncio.to_thread(find_sequence_inputs, self._results, self._camera, sequence)
        raws = {detector: uri for detector, uri in inputs.raws.items() if detector in late_calibs_by_detector}
        if raws and not await self._batches.repeat(key, raws, self._context.registry):
            return True  # the gather's summary event will trigger this check again
        self._rebuilt.add((*sequence.key, late_ids))
        log.info(
            "rebuilding a calib, because its input calibs were created after it",
            kind=sequence.kind,
            calibs=sorted(late_ids)[:10],
        )
        return True

    async def _enqueue_build(self, sequence: CalibSequence) -> bool:
        """Enqueue a build if it can be made; return whether it was enqueued."""
        await apply_exclusion_rules(self._results, self._camera.name, sequence.exposure_ids)
        batch = await asyncio.to_thread(self._planner.plan_build, sequence)
        if batch is None:
            return False  # `rapid calib list` gives the reason
        await self._batches.enqueue(batch)
        log.info(
            "calib build enqueued", kind=sequence.kind, n_inputs=len(sequence.exposure_ids), n_detectors=len(batch.raws)
        )
        for detector, reason in batch.excluded.items():
            log.info("no calib can be built for a detector", kind=sequence.kind, detector=detector, reason=reason)
        return True


def expects_more_results(state: BatchState, status: JobQueueStatus) -> bool:
    """Return whether a batch with a partial summary may soon have more results."""
    if status.now_ms < (state.last_result_ms or state.posted_ms) + MISSING_RAWS_TIMEOUT_MS:
        return True
    # If the pool's queues are empty, a job in the state QUEUED is waiting to retry a raw that cannot be read. That may
    # never succeed, so such jobs are not waited for.
    is_queued = any(queue.pool == state.pool and queue.current + queue.backlog for queue in status.queues)
    active_states = {DetectorState.RUNNING, DetectorState.QUEUED} if is_queued else {DetectorState.RUNNING}
    return any(detector.state in active_states for detector in state.detectors.values())


def find_exposures_without_summary(
    day_obs: int, recent: Iterable[BatchKey], summaries: Iterable[ExposureSummary]
) -> set[int]:
    """Return the ids of a night's calibration exposures that were enqueued but have no summary yet.

    Batches of other nights are ignored. Their summaries are not in ``summaries``, so they would delay the builds as long
    as the job queue remembers them.
    """
    gathered = {(summary.exposure, summary.pipeline) for summary in summaries}
    return {
        key.exposure_id
        for key in recent
        if exposure_id_to_day_obs(key.exposure_id) == day_obs
        and key.run == PROMPT
        and key.pipeline in CALIBRATION_PIPELINES
        and (key.exposure_id, key.pipeline) not in gathered
    }


async def apply_exclusion_rules(results: ResultsStore, camera: str, exposure_ids: tuple[int, ...]) -> None:
    """Before a build, apply the site's rules that exclude calibration exposures with bad metrics."""
    exclusions = await asyncio.to_thread(
        lambda: RuleStore(results.engine).apply(camera, exposure_ids, now=datetime.now(UTC))
    )
    for exclusion in exclusions:
        log.warning("excluded from builds", what=exclusion.name, reason=exclusion.description)


def _is_build_event(event: Event) -> bool:
    return event.batch_id is not None and BatchKey.parse(event.batch_id).is_build


def _get_day_obs(event: Event) -> int:
    return int(event.data.get("day_obs") or (exposure_id_to_day_obs(event.exposure_id) if event.exposure_id else 0))
