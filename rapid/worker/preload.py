"""Load the data for upcoming visits, which the telescope announces before it exposes, while the worker is idle.

The worker's child process loads a detector's calibration files and the tiles of the reference catalogue around it. It
does so in small steps and only while the worker is idle, so that a new job waits for one step at most. If an
announcement expires or is canceled, the loaded data are released.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable, Collection
from dataclasses import dataclass

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.coordination.next_visit import store
from rapid.coordination.next_visit.models import NextVisit
from rapid.definitions.camera.models import Camera
from rapid.errors import RapidError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import WorkerSpec
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs
from rapid.worker.messages import Preload
from rapid.worker.process import PayloadChild

log = structlog.get_logger()

MERGE_INTERVAL_S = 0.25
"""Announcements within this interval are merged, because a visit may be announced once for each detector [s]."""
MAX_MERGE_READS = 20
"""Maximum number of further reads for merging announcements. Then they are processed, even if more follow."""
MAX_PRELOADED_DETECTORS = 16
"""Maximum number of detectors that a worker prepares for one visit. Each takes 0.11 GB of the page cache."""


def choose_preload_detectors(
    detectors: list[int],
    *,
    last_worker: dict[int, str],
    workers: list[str],
    worker_id: str,
    selected: Collection[int] | None = None,
    limit: int = MAX_PRELOADED_DETECTORS,
) -> list[int]:
    """Return the detectors that a worker preloads: those that it processed last, then its share of the unassigned ones.

    A detector is unassigned if the worker that processed it last is no longer alive.

    Parameters
    ----------
    detectors
        All detectors of the camera. Shares are computed from all, so that a later announcement does not move detectors
        between workers.
    last_worker
        The id of the worker that last processed each detector.
    selected
        Detectors to prepare; all if None.

    Examples
    --------
    >>> choose_preload_detectors([1, 2, 3, 4], last_worker={3: "a", 4: "b"}, workers=["a", "b"], worker_id="a")
    [3, 1]
    """
    assigned = [detector_id for detector_id in detectors if last_worker.get(detector_id) == worker_id]
    live_workers = sorted({*workers, worker_id})
    unassigned = [detector_id for detector_id in detectors if last_worker.get(detector_id) not in live_workers]
    chosen_detectors = assigned + unassigned[live_workers.index(worker_id) :: len(live_workers)]
    return [detector_id for detector_id in chosen_detectors if selected is None or detector_id in selected][:limit]


@dataclass(frozen=True)
class _PreparedVisit:
    """A visit whose preparation has started.

    Attributes
    ----------
    expires_at_s
        The time at which its announcement expires, on the monotonic clock.
    """

    visit: NextVisit
    expires_at_s: float
    detectors: frozenset[int]


class Preloader:
    """Reads the announcements of upcoming visits, and has one worker's child process preload their data.

    Parameters
    ----------
    is_idle
        Set while the worker waits for a job.
    child
        Returns the worker's child process, if it has one.
    """

    def __init__(
        self,
        spec: WorkerSpec,
        camera: Camera,
        job_queue: AsyncJobQueue,
        *,
        is_idle: asyncio.Event,
        child: Callable[[], PayloadChild | None],
    ) -> None:
        self._worker_spec = spec
        self._camera = camera
        self._job_queue = job_queue
        self._is_idle = is_idle
        self._get_child = child
        self._pending_preloads: deque[Preload] = deque()
        self._prepared_visits: dict[str, _PreparedVisit] = {}

    async def run(self) -> None:
        """Follow announcements until cancelled."""
        outage = Outage("cannot read the announcements of upcoming visits", errors=RapidError)
        while True:
            async with outage:
                last_entry_id = await self._job_queue.execute(store.last_update_id)
                for visit, _ in reversed(await self._job_queue.execute(store.get_announced)):
                    await self._schedule_preloads(visit)
                while True:
                    updates = await self._read_updates(
                        last_entry_id, wait_s=0.001 if self._pending_preloads else store.BLOCK_S
                    )
                    outage.record_success()
                    if updates:
                        last_entry_id = updates[-1].entry_id
                        await self._apply_updates(updates)
                    await self._release_expired_visits()
                    if self._pending_preloads:
                        preload = self._pending_preloads.popleft()
                        if await self._run_preload_step(preload):
                            self._pending_preloads.appendleft(preload.model_copy(update={"step": preload.step + 1}))

    async def _read_updates(self, last_entry_id: str, *, wait_s: float) -> list[store.VisitUpdate]:
        """Return the updates after a stream entry. If a visit is announced per detector, wait briefly for further ones."""
        updates = await self._job_queue.execute(store.follow, last_entry_id, timeout_s=wait_s)
        for _ in range(MAX_MERGE_READS):
            if not any(update.visit is not None and update.visit.detectors is not None for update in updates):
                break
            later_updates = await self._job_queue.execute(
                store.follow, updates[-1].entry_id, timeout_s=MERGE_INTERVAL_S
            )
            if not later_updates:
                break
            updates += later_updates
        return updates

    async def _apply_updates(self, updates: list[store.VisitUpdate]) -> None:
        announced: dict[str, NextVisit] = {}
        for update in updates:
            if update.visit is None:
                announced.pop(update.group_id, None)
                await self._release(update.group_id)
            else:
                announced[update.group_id] = update.visit.merge_detectors(announced.get(update.group_id))
        for visit in announced.values():
            await self._schedule_preloads(visit)

    async def _schedule_preloads(self, visit: NextVisit) -> None:
        prepared = self._prepared_visits.get(visit.group_id)
        previous_visit = prepared.visit if prepared is not None else None
        if previous_visit is not None and previous_visit.identity_json != visit.identity_json:
            await self._release(visit.group_id)  # announced again with changes
            previous_visit = None
        visit = visit.merge_detectors(previous_visit)
        prepared_detectors = prepared.detectors if prepared is not None and previous_visit is not None else frozenset()
        assigned = [
            detector_id for detector_id in await self._choose_detectors(visit) if detector_id not in prepared_detectors
        ]
        expires_at_s = time.monotonic() + visit.remaining_validity_s(now_s=utc_now().timestamp())
        self._prepared_visits[visit.group_id] = _PreparedVisit(
            visit, expires_at_s, prepared_detectors | frozenset(assigned)
        )
        for detector_id in assigned:
            self._pending_preloads.append(_make_preload(visit, self._camera.name, detector_id))
        log.info("preparing an announced visit", group_id=visit.group_id, n_detectors=len(assigned))

    async def _run_preload_step(self, preload: Preload) -> bool:
        """Let the child do one step once the worker is idle; return whether another step follows."""
        await self._is_idle.wait()
        child = self._get_child()
        if child is None:
            return False
        # Shield the request: if it were cancelled, its unread reply would be mistaken for the reply to the next job.
        return await asyncio.shield(child.preload(preload))

    async def _choose_detectors(self, visit: NextVisit) -> list[int]:
        """Return the detectors that this worker prepares."""
        pinned_detectors = frozenset(self._worker_spec.pinned or ())
        detector_ids = [detector.id for detector in self._camera.detectors]
        selected = frozenset(detector_ids if visit.detectors is None else visit.detectors)
        if pinned_detectors:
            chosen = [detector_id for detector_id in detector_ids if detector_id in selected & pinned_detectors]
            return chosen[:MAX_PRELOADED_DETECTORS]
        last_worker: dict[int, str] = {}
        for pool in self._worker_spec.pools:
            last_worker |= await self._job_queue.execute(_get_last_workers, pool)
        workers = [
            state.worker_id
            for state in await self._job_queue.workers()
            if not state.pinned and set(state.pools.replace(",", " ").split()) & set(self._worker_spec.pools)
        ]
        return choose_preload_detectors(
            detector_ids,
            last_worker=last_worker,
            workers=workers,
            worker_id=self._worker_spec.worker_id,
            selected=selected,
        )

    async def _release_expired_visits(self) -> None:
        now_s = time.monotonic()
        for group_id in [
            group_id for group_id, prepared in self._prepared_visits.items() if prepared.expires_at_s < now_s
        ]:
            await self._release(group_id)

    async def _release(self, group_id: str) -> None:
        self._pending_preloads = deque(preload for preload in self._pending_preloads if preload.group_id != group_id)
        if self._prepared_visits.pop(group_id, None) is not None:
            await self._run_preload_step(Preload(group_id=group_id, is_release=True))


def _get_last_workers(prefix: str, pool: str) -> RedisOperation[dict[int, str]]:
    reply = yield Command(("HGETALL", f"{prefix}affinity:{pool}"))
    return {int(detector_id): worker.decode() for detector_id, worker in decode_pairs(reply).items()}


def _make_preload(visit: NextVisit, camera: str, detector: int) -> Preload:
    return Preload(
        group_id=visit.group_id,
        camera=camera,
        detector=detector,
        filters=visit.physical_filters,
        begin=visit.begin,
        pointing_deg=visit.pointing_deg,
        angle_deg=visit.sky_angle_deg,
    )
