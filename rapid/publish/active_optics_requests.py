"""Answer the requests of the active optics (MTAOS) for which the processing gives no tables in time.

MTAOS never reads the answer to a request. It only polls the Butler repository, and gives up after 75 s. So a request that
is refused, or whose raws, workers or gather are missing, is answered there too, with tables that have no values.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

import structlog

from rapid.base.runtime.outage import Outage
from rapid.board.dispatch.board import AsyncJobQueue
from rapid.board.dispatch.models import EventKind
from rapid.board.requests.models import Combine, RequestRecord, RequestState
from rapid.board.requests.pushed import ACTIVE_OPTICS_LIST
from rapid.board.requests.store import AsyncRequestQueue
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.publish.active_optics import ActiveOptics, list_corners
from rapid.publish.threads import in_thread

log = structlog.get_logger()

ANSWER_DEADLINE_S = 60.0
"""Age of a request at which its missing tables are written [s]. It leaves time for the writes and for a poll of MTAOS."""

MAX_REQUEST_AGE_S = 300.0
"""Age of a request after which nobody waits for it [s]. It is the longest default timeout of MTAOS."""

RETRY_S = 2.0
"""Delay before tables that could not be written are tried again [s]."""

IDLE_S = 60.0
"""Maximum time between two readings of the requests [s]."""


@dataclass(frozen=True)
class AwaitedTables:
    """The tables that MTAOS polls for after a request."""

    visit: int
    detectors: tuple[int, ...]


def find_awaited_tables(record: RequestRecord, camera: Camera) -> AwaitedTables | None:
    """Return the tables that a request is waiting for; None if it is not a request for a wavefront."""
    spec = record.spec
    if record.source != "ocs" or spec is None or not spec.select.exposures:
        return None
    if spec.label == f"{ACTIVE_OPTICS_LIST} from the OCS":
        detectors = tuple(list_corners(camera))
    elif spec.combine is Combine.DONUT_PAIR:
        detectors = tuple(item.id for item in camera.detectors if item.purpose is DetectorPurpose.SCIENCE)
    else:
        return None
    # A pair is pushed as "intra,extra", and its tables belong to the extra-focal exposure.
    visit = spec.select.exposures[-1]
    return AwaitedTables(visit, detectors) if isinstance(visit, int) else None


class RequestDeadlines:
    """Follows the requests for wavefronts, and completes their tables when they are refused or overdue.

    Parameters
    ----------
    may_send
        Whether this process is the active publisher.
    """

    def __init__(
        self,
        destination: ActiveOptics,
        job_queue: AsyncJobQueue,
        camera: Camera,
        *,
        may_send: Callable[[], bool],
        deadline_s: float = ANSWER_DEADLINE_S,
    ) -> None:
        self._destination, self._job_queue, self._camera = destination, job_queue, camera
        self._requests = AsyncRequestQueue(job_queue.connection, camera.name)
        self._may_send = may_send
        self._deadline_s = deadline_s
        self._answered: set[str] = set()

    async def run(self) -> None:
        """Answer requests until cancelled."""
        outage = Outage("the requests of the active optics cannot be read")
        while True:
            async with outage:
                last_event_id = await self._job_queue.last_event_id()
                await self._wait_for_request(last_event_id, await self.answer_due())

    async def answer_due(self) -> float:
        """Complete the tables of the requests that are due; return the time until the next one is [s]."""
        records = [*await self._requests.recent(), *await self._requests.recent(refused=True)]
        now_ms = await self._job_queue.now_ms()
        self._answered &= {record.request_id for record in records}
        next_s = IDLE_S
        for record in records:
            age_s, awaited = (now_ms - record.created_ms) / 1000, find_awaited_tables(record, self._camera)
            if awaited is None or record.request_id in self._answered or age_s > MAX_REQUEST_AGE_S:
                continue
            if record.state is not RequestState.REFUSED and age_s < self._deadline_s:
                next_s = min(next_s, self._deadline_s - age_s)
            elif self._may_send() and await self._complete(awaited):
                self._answered.add(record.request_id)
            else:
                next_s = min(next_s, RETRY_S)
        return next_s

    async def _complete(self, awaited: AwaitedTables) -> bool:
        try:
            await in_thread(lambda: self._destination.complete(self._camera.name, awaited.visit, awaited.detectors))
        except Exception as error:  # noqa: BLE001 - the Butler's errors have no common class, and must not end the role
            log.warning("missing wavefront tables cannot be written", exposure_id=awaited.visit, error=str(error)[:300])
            return False
        return True

    async def _wait_for_request(self, last_event_id: str, timeout_s: float) -> None:
        loop = asyncio.get_running_loop()
        end_s = loop.time() + timeout_s
        while (remaining_s := end_s - loop.time()) > 0:
            events = await self._job_queue.events(last_event_id, timeout_s=remaining_s)
            if not events or any(event.kind is EventKind.REQUEST_CHANGED for event in events):
                return
            last_event_id = events[-1].event_id
