"""Enqueue the builds of calibs when their calibration sequences are complete, and again when they change. Only the leading head does this."""

import asyncio
import math
import time
from collections.abc import Iterable

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.mappings import drop_keys
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.head.calibs.decide import SEQUENCE_TYPES, CalibSequence, choose_builds
from rapid.head.calibs.outdated_masters import NightSequences, OutdatedMasters
from rapid.head.calibs.planner import INPUTS_KEY, LIMITED_KEY, BuildNeed, BuildPlanner, make_build_key
from rapid.head.due.attempts import ACTIVE_STATES
from rapid.head.due.nights import MAX_NIGHTS, select_earlier_nights
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.job_queue.commands import MAX_RECENT
from rapid.job_queue.event_feed import EVENT_READ_TIMEOUT_S
from rapid.job_queue.models import WITHDRAWN_KEY, BatchKey, BatchState, Event, EventKind, JobQueueStatus
from rapid.job_queue.redo import remove_outdated_batch
from rapid.stores.calibs.affected.store import ProvenanceStore
from rapid.stores.exclusions.rule_store import RuleStore
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.results.models import UNSETTLED, DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

CALIBRATION_PIPELINES = frozenset({"bias", "dark", "flat"})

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
        self._requested: set[tuple[str, str]] = set()
        """The kinds and signatures of the builds whose place a requested one has taken."""
        self._outdated_masters = OutdatedMasters(context.results, context.camera)

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the site builds calibs automatically."""
        return settings.build_calibs

    async def prepare(self) -> None:
        """Hold back the late calibs until the due builds are known."""
        self._context.builds.are_pending = True

    async def run(self) -> None:
        """Enqueue the builds that are due, now and after every summary that may complete a sequence."""
        async with self._job_queue.feed.follow(_changes_results) as follower:
            nights = await asyncio.to_thread(self._results.nights, self._camera.name)
            if nights:
                await self._enqueue_due_builds(nights[0][0])
            if not self._camera.has_calibration_groups:  # The nights of an observatory's mosaic take long to read.
                self._next_check_s |= {day_obs: 0.0 for day_obs, _ in nights[1:MAX_NIGHTS]}
            await self._check_users_of_lost_calibs()
            while True:
                self._context.builds.are_pending = not all(map(math.isinf, self._next_check_s.values()))
                await self._handle_summaries(await follower.read(self._next_check_delay_s()))

    async def _handle_summaries(self, events: list[Event]) -> None:
        days_to_check = {
            _get_day_obs(event)
            for event in events
            if event.data.get("image_type") in SEQUENCE_TYPES or event.data.get(WITHDRAWN_KEY)
        }
        # Any exposure can end a sequence of unknown length.
        days_to_check |= {day for day in map(_get_day_obs, events) if day in self._days_with_open_sequence}
        if build_days := [
            _get_day_obs(event) for event in events if self._camera.apply_late_calibs and _is_build_event(event)
        ]:
            # The builds of other nights may be waiting for this calib, or may have had to do without it.
            days_to_check |= {day for day in self._next_check_s if day > min(build_days)}
            if any(_is_build_event(event) and event.data.get("image_type") != "flat" for event in events):
                days = await asyncio.to_thread(self._results.list_days, self._camera.name)
                days_to_check |= set(select_earlier_nights(days, min(build_days)))
        for day_obs in sorted(
            days_to_check | {day for day, at_s in self._next_check_s.items() if at_s < time.monotonic()}
        ):
            self._context.builds.are_pending = True
            await self._enqueue_due_builds(day_obs)

    async def _check_users_of_lost_calibs(self) -> None:
        """Schedule the builds that rest on masters which have lost their series."""
        batches = await asyncio.to_thread(
            ProvenanceStore(self._results.engine).list_outdated_batches, self._camera.name
        )
        keys = [BatchKey(exposure_id=batch.exposure, pipeline=batch.pipeline) for batch in batches]
        self._next_check_s |= {exposure_id_to_day_obs(key.exposure_id): 0.0 for key in keys if key.is_build}

    def _next_check_delay_s(self) -> float:
        """Return the time until a night must be checked again [s]."""
        next_check_s = min(self._next_check_s.values(), default=math.inf)
        return min(EVENT_READ_TIMEOUT_S, max(0.1, next_check_s - time.monotonic()))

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
        now = utc_now()
        sequences = await asyncio.to_thread(
            self._planner.find_sequences, summaries, now=now, timed_out_exposures=timed_out_exposures
        )
        needs = {sequence.key: await asyncio.to_thread(self._planner.find_need, sequence) for sequence in sequences}
        is_finished_by_build: dict[tuple[str, int], bool] = {}
        for need in needs.values():
            key = make_build_key(need.sequence)
            is_finished = key not in awaited_keys and await self._check_build(need, summary_by_key.get(key), status)
            if is_finished is not None:
                is_finished_by_build[need.sequence.key] = is_finished
        exposures_without_summary = find_exposures_without_summary(
            day_obs, await self._job_queue.recent(MAX_RECENT), summaries
        )
        exposures_without_summary |= {key.exposure_id for key in awaited_keys if not key.is_build}
        due = choose_builds(sequences, is_finished_by_build, exposures_without_summary=exposures_without_summary)

        # Masters are withdrawn before any build can use them. The check is then repeated, because more may be due.
        finished = [sequence for sequence in sequences if is_finished_by_build.get(sequence.key)]
        is_settled = len(finished) == len(sequences) and not exposures_without_summary
        night = NightSequences(day_obs, summaries, sequences, finished, is_settled=is_settled)
        if await asyncio.to_thread(self._outdated_masters.withdraw, night):
            await self._check_users_of_lost_calibs()
            self._next_check_s[day_obs] = 0.0
            return

        was_enqueued = [await self._enqueue_build(needs[sequence.key]) for sequence in due]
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

    async def _check_build(
        self, need: BuildNeed, summary: ExposureSummary | None, status: JobQueueStatus
    ) -> bool | None:
        """Return whether a sequence's build has finished; None if it is due."""
        if summary and need.is_met_by(await asyncio.to_thread(self._planner.read_control, summary)):
            return True
        if state := await self._job_queue.state(make_build_key(need.sequence)):
            is_summarised = (
                summary is not None and summary.control == state.control and summary.version == state.version
            )
            is_running = state.gathering or any(one.state in ACTIVE_STATES for one in state.detectors.values())
            if (is_running or not is_summarised) and expects_more_results(state, status):
                return False
            if need.is_met_by(state.control):
                return True
        return True if need.sequence.is_complete and await self._is_built_on_request(need.sequence) else None

    async def _is_built_on_request(self, sequence: CalibSequence) -> bool:
        key = sequence.kind, sequence.signature
        if key not in self._requested and await asyncio.to_thread(self._planner.is_built_on_request, sequence):
            self._requested.add(key)
        return key in self._requested

    async def _enqueue_build(self, need: BuildNeed) -> bool:
        """Enqueue a build if it can be made, in place of any earlier one; return whether it was enqueued."""
        sequence = need.sequence
        await apply_exclusion_rules(self._results, self._camera.name, sequence.exposure_ids)
        batch = await asyncio.to_thread(self._planner.plan_build, sequence)
        if batch is None:
            return False  # `rapid calib list` gives the reason

        stored, kept = await self._batches.load_stored(batch.key), set[int]()
        control = await asyncio.to_thread(self._planner.read_control, stored.summary) if stored.summary else {}
        if control.get(INPUTS_KEY) == sequence.signature:
            kept = stored.results.keys() - need.late_calibs.keys() - need.list_freed_detectors(control)
        version = await self._job_queue.execute(remove_outdated_batch, batch.key, n_kept=len(kept))
        limited = sorted(sequence.limited_detectors)
        repetition = {
            "raws": drop_keys(batch.raws, kept),
            "finished": stored.select_metrics(kept),
            "version": max(version, stored.version),
            "control": need.control | ({LIMITED_KEY: limited} if limited else {}),
        }
        batch = batch.model_copy(update=repetition)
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
    exclusions = await asyncio.to_thread(lambda: RuleStore(results.engine).apply(camera, exposure_ids, now=utc_now()))
    for exclusion in exclusions:
        log.warning("excluded from builds", what=exclusion.name, reason=exclusion.description)


def _changes_results(event: Event) -> bool:
    return event.kind is EventKind.SUMMARY_READY or bool(event.data.get(WITHDRAWN_KEY))


def _is_build_event(event: Event) -> bool:
    return event.batch_id is not None and BatchKey.parse(event.batch_id).is_build


def _get_day_obs(event: Event) -> int:
    return int(event.data.get("day_obs") or (exposure_id_to_day_obs(event.exposure_id) if event.exposure_id else 0))
