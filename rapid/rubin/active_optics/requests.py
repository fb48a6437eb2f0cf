"""Answer the requests of the active optics (MTAOS) for which the processing gives no tables in time.

MTAOS never reads the answer to a request. It only polls the Butler repository, and gives up after 75 s. So a request that
is refused, or whose head, raws, workers or gather are missing, is answered there too, with tables that have no values.
The active publisher writes them. While there is none, the gathers do. A full-array pair is not answered in this
way, because MTAOS uses the CCDs that are ready at its timeout, if there are enough.
"""

import asyncio
import contextlib
from collections.abc import Callable
from functools import partial

import structlog

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.threads import in_thread
from rapid.coordination.publishing.store import has_active_publisher
from rapid.coordination.requests.models import RequestSpec, RequestState
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.camera.models import Camera
from rapid.errors import BadRequestError, RapidError
from rapid.job_queue.client import AsyncJobQueue
from rapid.rubin.active_optics.destination import ActiveOpticsDestination, list_corners
from rapid.rubin.ocps.pushed import ACTIVE_OPTICS_LIST, PushedList, read_pushed, read_unread

log = structlog.get_logger()

ANSWER_DEADLINE_S = 60.0
"""Age of a request at which its missing tables are written [s]. It leaves time for the writes and for a poll of MTAOS."""

MAX_REQUEST_AGE_S = 300.0
"""Age of a request after which nobody waits for it [s]. It is the longest default timeout of MTAOS."""

POLL_INTERVAL_S = 1.0
"""Time between two readings of the requests [s]. No event announces a push that no head collects."""


def find_awaited_visit(spec: RequestSpec | None) -> int | None:
    """Return the visit whose corners a pushed request is waiting for; None for any other request."""
    if spec is None or not spec.select.exposures or spec.label != PushedList(ACTIVE_OPTICS_LIST).label:
        return None
    visit = spec.select.exposures[-1]
    return visit if isinstance(visit, int) else None


class RequestDeadlines:
    """Follows the requests for wavefronts, and completes their tables when they are refused or overdue.

    Parameters
    ----------
    may_send
        Whether this process is the active publisher. If it is None, the process stands in while no publisher is active.
    """

    def __init__(
        self,
        destination: ActiveOpticsDestination,
        job_queue: AsyncJobQueue,
        camera: Camera,
        *,
        may_send: Callable[[], bool] | None,
        deadline_s: float = ANSWER_DEADLINE_S,
    ) -> None:
        self._destination, self._job_queue, self._camera = destination, job_queue, camera
        self._requests = AsyncRequestQueue(job_queue.connection, camera.name)
        self._may_send = may_send
        self._deadline_ms = round(1000 * deadline_s)
        self._due_ms: dict[int, int] = {}
        """When the tables of each visit are due. It is kept, because a head that returns dates a request by when it collects it."""
        self._answered: set[int] = set()
        self._are_lists_readable = True

    async def run(self) -> None:
        """Answer requests until cancelled."""
        outage = Outage("the requests of the active optics cannot be read", errors=RapidError)
        while True:
            async with outage:
                await self.answer_due()
                await asyncio.sleep(POLL_INTERVAL_S)

    async def answer_due(self) -> None:
        """Complete the tables of the requests that are due."""
        now_ms = await self._job_queue.now_ms()
        # In this order, a push that a head collects meanwhile is seen twice rather than not at all.
        unread = [(visit, now_ms + self._deadline_ms) for visit in await self._list_unread()]
        due_ms: dict[int, int] = {}
        for visit, at_ms in (*unread, *await self._list_recorded(now_ms)):
            due_ms[visit] = min(at_ms, due_ms.get(visit, at_ms), self._due_ms.get(visit, at_ms))
        self._due_ms = due_ms
        self._answered &= due_ms.keys()
        pending = [visit for visit in due_ms if visit not in self._answered]
        if not pending or not await self._is_responsible():
            return
        # Opening the repository takes seconds, for which there is no time after the deadline.
        await self._try(partial(self._destination.prepare, self._camera.name))
        for visit in pending:
            complete = partial(self._destination.complete, self._camera.name, visit, list_corners(self._camera))
            if due_ms[visit] <= now_ms and await self._try(complete, exposure_id=visit):
                self._answered.add(visit)

    async def _is_responsible(self) -> bool:
        return self._may_send() if self._may_send else not await self._job_queue.execute(has_active_publisher)

    async def _list_unread(self) -> list[int]:
        """Return the visits of the pushes that no head has read. Lists that cannot be read do not stop the other answers."""
        keys_by_kind = {ACTIVE_OPTICS_LIST: PushedList(ACTIVE_OPTICS_LIST).key(self._camera.name)}
        try:
            unread = await self._job_queue.execute(read_unread, keys_by_kind)
        except RapidError as error:
            if self._are_lists_readable:
                log.warning("the lists of the active optics cannot be read", error=error.message)
            self._are_lists_readable = False
            return []
        self._are_lists_readable = True
        visits = []
        for kind, value in unread:
            with contextlib.suppress(BadRequestError):  # it names no visit
                visits.append(find_awaited_visit(read_pushed(kind, value)))
        return list(filter(None, visits))

    async def _list_recorded(self, now_ms: int) -> list[tuple[int, int]]:
        """Return the visits of the recent requests that a head has accepted or refused, and when they are due [ms]."""
        return [
            (visit, record.created_ms + (0 if record.state is RequestState.REFUSED else self._deadline_ms))
            for record in (*await self._requests.recent(), *await self._requests.recent(refused=True))
            if record.source == "ocs" and now_ms - record.created_ms <= 1000 * MAX_REQUEST_AGE_S
            if (visit := find_awaited_visit(record.spec))
        ]

    async def _try(self, write: Callable[[], None], **facts: int) -> bool:
        try:
            await in_thread(write)
        except Exception as error:  # noqa: BLE001 - the Butler's errors have no common class, and must not end the role
            log.warning("missing wavefront tables cannot be written", error=str(error)[:300], **facts)
            return False
        return True
