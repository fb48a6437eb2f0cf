"""Enqueue builds of calibs when the afternoon's sequences are complete. This is a task of the leading head."""

import asyncio
import math
import time
from collections.abc import Iterable
from datetime import UTC, datetime

import structlog

from rapid.board.dispatch.commands import MAX_RECENT
from rapid.board.dispatch.event_feed import WAIT_S
from rapid.board.dispatch.models import BatchKey, BatchState, BoardStatus, Event, EventKind
from rapid.board.dispatch.redo import RedoSkipped
from rapid.board.requests.models import PROMPT
from rapid.definitions.pipeline.models import is_calib_build_pipeline
from rapid.head.calibs.build_inputs import find_build_inputs, find_late_calibs
from rapid.head.calibs.decide import SEQUENCE_TYPES, CalibGroup, choose_builds
from rapid.head.calibs.late_calibs import LateCalibs
from rapid.head.calibs.planner import BuildPlanner, make_build_key
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.stores.exclusions.rule_store import RuleStore
from rapid.stores.results.models import UNSETTLED, DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

CALIBRATION_PIPELINES = frozenset({"bias", "dark", "flat"})

UNGROUPED_INTERVAL_S = 4.0
"""Interval between checks of a sequence without a GROUPID [s]. It is polled because no event marks its end."""

MISSING_RAWS_TIMEOUT_MS = 120_000
"""Timeout for an exposure's missing raws, counted from its last result [ms]. It equals the default gather deadline."""


class CalibBuilder(LeaderService):
    """Enqueues builds of calibs while its head is the leader."""

    name = "calibs"

    def __init__(self, context: LeaderContext) -> None:
        self._camera = context.camera
        self._board = context.board
        self._results = context.results
        self._planner = BuildPlanner(context.results, context.camera, context.registry)
        self._batches = context.batches
        self._next_check_s: dict[int, float] = {}  # by night, on the monotonic clock
        self._rebuilt: set[tuple[str, int, frozenset[str]]] = set()
        """Builds that were repeated for calibs that came late: kind, last exposure, and these calibs."""
        self._late = LateCalibs(context.batches, context.registry)

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the site builds calibs automatically."""
        return settings.build_calibs

    async def run(self) -> None:
        """Post the builds that are due, now and after every summary that may complete a sequence."""
        async with self._board.feed.follow(lambda event: event.kind is EventKind.SUMMARY_READY) as follower:
            nights = await asyncio.to_thread(self._results.nights, self._camera.name)
            if nights:
                await self._build(nights[0][0])
            if nights and self._planner.has_ungrouped_exposures:
                self._late.check_from(nights[:2][-1][0])
            while True:
                await self._handle_summaries(await follower.read(self._wait_s()))

    async def _handle_summaries(self, events: list[Event]) -> None:
        days = {_get_day_obs(event) for event in events if event.data.get("image_type") in SEQUENCE_TYPES}
        if built := [
            _get_day_obs(event) for event in events if self._planner.has_ungrouped_exposures and _is_build_event(event)
        ]:
            # Newer nights are processed first, so their builds may be waiting for this calib of an older night.
            days |= {day for day in self._next_check_s if day > min(built)}
        for day_obs in sorted(days | {day for day, at_s in self._next_check_s.items() if at_s < time.monotonic()}):
            await self._build(day_obs)
        if self._planner.has_ungrouped_exposures:
            self._late.note(events)
            # Wait until no build is pending, so that an image is reprocessed once and not after each of the bias,
            # dark and flat builds.
            if all(map(math.isinf, self._next_check_s.values())):
                await self._late.advance()

    def _wait_s(self) -> float:
        """Return the time until a night must be checked again [s]."""
        max_wait_s = UNGROUPED_INTERVAL_S if self._late.has_more else WAIT_S
        return min(max_wait_s, max(0.1, min(self._next_check_s.values(), default=math.inf) - time.monotonic()))

    async def _build(self, day_obs: int) -> None:
        summaries = await asyncio.to_thread(
            self._results.summaries, self._camera.name, day_obs=day_obs, limit=None, run=PROMPT
        )
        gathered = {
            BatchKey(run=PROMPT, exposure_id=summary.exposure, pipeline=summary.pipeline): summary
            for summary in summaries
        }
        incomplete_keys = [
            key
            for key, summary in gathered.items()
            if summary.image_type in SEQUENCE_TYPES
            and any(detector.state in UNSETTLED for detector in summary.detectors.values())
        ]
        status = await self._board.status()
        states = {key: state for key in incomplete_keys if (state := await self._board.state(key)) is not None}
        awaited = {key for key, state in states.items() if expects_more_results(state, status)}
        given_up = {key.exposure_id for key in states.keys() - awaited}
        groups = await asyncio.to_thread(self._planner.find_groups, summaries, now=datetime.now(UTC), given_up=given_up)
        built: dict[tuple[str, int], bool] = {}
        for group in groups:
            key = make_build_key(group)
            if key in gathered or await self._board.state(key) is not None:
                built[group.key] = key in gathered and key not in awaited
        ungathered = find_ungathered(day_obs, await self._board.recent(MAX_RECENT), summaries)
        ungathered |= {key.exposure_id for key in awaited if not is_calib_build_pipeline(key.pipeline)}
        posted = [await self._post_build(group) for group in choose_builds(groups, built, ungathered=ungathered)]
        posted += [await self._build_again(group) for group in groups if built.get(group.key)]
        # Keep polling while anything is pending, because the timeout for missing raws expires without an event.
        is_night_done = not ungathered and all(built.values()) and not any(posted)
        has_open_sequence = any(group.since is not None and not group.is_whole for group in groups)
        wait_s = UNGROUPED_INTERVAL_S if has_open_sequence else math.inf if is_night_done else WAIT_S
        self._next_check_s[day_obs] = time.monotonic() + wait_s

    async def _build_again(self, group: CalibGroup) -> bool:
        """Repeat a build if a calib that it needs was created only afterwards; return whether a repeat was needed."""
        key = make_build_key(group)
        late = await asyncio.to_thread(find_late_calibs, self._results, self._camera, key)
        late_ids = frozenset(calib for calibs in late.values() for calib in calibs)
        if not late or (*group.key, late_ids) in self._rebuilt:
            return False
        inputs = await asyncio.to_thread(find_build_inputs, self._results, self._camera, group.kind, group.members)
        raws = {detector: uri for detector, uri in inputs.raws.items() if detector in late}
        if await self._batches.redo(key, raws) is RedoSkipped.GATHERING:
            return True  # the gather's summary event will trigger this check again
        self._rebuilt.add((*group.key, late_ids))
        log.info("calib is built again, with calibs that came late", kind=group.kind, calibs=sorted(late_ids)[:10])
        return True

    async def _post_build(self, group: CalibGroup) -> bool:
        """Post a build if it can be made; return whether it was posted."""
        await apply_rules(self._results, self._camera.name, group.members)
        batch = await asyncio.to_thread(self._planner.plan_build, group)
        if batch is None:
            return False  # `rapid calib list` gives the reason
        await self._batches.post(batch)
        log.info("calib build posted", kind=group.kind, n_inputs=len(group.members), n_detectors=len(batch.raws))
        for detector, reason in batch.excluded.items():
            log.info("no calib of a detector", kind=group.kind, detector=detector, reason=reason)
        return True


def expects_more_results(state: BatchState, status: BoardStatus) -> bool:
    """Return whether a batch with a partial summary may soon have more results."""
    if status.now_ms < (state.last_result_ms or state.posted_ms) + MISSING_RAWS_TIMEOUT_MS:
        return True
    # If the pool's queues are empty, a job in the state QUEUED is waiting to retry a raw that cannot be read. That may
    # never succeed, so such jobs are not waited for.
    is_queued = any(queue.pool == state.pool and queue.current + queue.backlog for queue in status.queues)
    active_states = {DetectorState.RUNNING, DetectorState.QUEUED} if is_queued else {DetectorState.RUNNING}
    return any(detector.state in active_states for detector in state.detectors.values())


def find_ungathered(day_obs: int, recent: Iterable[BatchKey], summaries: Iterable[ExposureSummary]) -> set[int]:
    """Return the posted calibration exposures of a night without a summary.

    Batches of other nights are ignored. Their summaries are not in ``summaries``, so they would delay the builds as long
    as the job queue remembers them.
    """
    gathered = {(summary.exposure, summary.pipeline) for summary in summaries}
    return {
        key.exposure_id
        for key in recent
        if key.exposure_id // 100_000 == day_obs
        and key.run == PROMPT
        and key.pipeline in CALIBRATION_PIPELINES
        and (key.exposure_id, key.pipeline) not in gathered
    }


async def apply_rules(results: ResultsStore, camera: str, members: tuple[int, ...]) -> None:
    """Apply the rules that exclude exposures by their metrics, before a build."""
    exclusions = await asyncio.to_thread(
        lambda: RuleStore(results.engine).apply(camera, members, now=datetime.now(UTC))
    )
    for exclusion in exclusions:
        log.warning("excluded from builds", what=exclusion.name, reason=exclusion.description)


def _is_build_event(event: Event) -> bool:
    return event.batch_id is not None and is_calib_build_pipeline(BatchKey.parse(event.batch_id).pipeline)


def _get_day_obs(event: Event) -> int:
    return int(event.data.get("day_obs") or (event.exposure_id or 0) // 100_000)
