"""The clients of the job queue, which holds the state that all processes share in Redis.

`JobQueue` is blocking and `AsyncJobQueue` is for asyncio. Both have the methods of `rapid.job_queue.commands`. Each method
either makes one atomic change on the server in one round trip, or waits on a list that the server pushes to.
`rapid.job_queue.keys` lists the keys, and the Lua files in this folder make the changes.

The job queue guarantees that no job is lost, that a job's result counts only once, that the newest exposure goes first,
and that the jobs of a dead worker are reassigned. If Redis loses its data, the head enqueues
all detectors without a stored result again.

Any method may raise `StoreError` if the server is unavailable for ``outage_s``, `BadRecordError` for a value that cannot
be stored, `LeaseLostError` if another process holds the caller's lease, and `RefusedError` if the change is not allowed.
"""

from collections.abc import Callable
from typing import Any, Concatenate, ParamSpec, TypeVar

from rapid.base.runtime.outage import Outage
from rapid.job_queue.commands import JobQueueCommands
from rapid.job_queue.connection import AsyncConnection, BlockingConnection
from rapid.job_queue.event_feed import EventFeed
from rapid.job_queue.operation import AsyncSession, BlockingSession
from rapid.job_queue.redis_operation import RedisOperation
from rapid.job_queue.settings import BACKLOG_AGE_MS, GATHER_LEASE_MS, GRACE_MS, IDLE_WAIT_S, LEASE_MS

__all__ = ["BACKLOG_AGE_MS", "GATHER_LEASE_MS", "GRACE_MS", "LEASE_MS", "AsyncJobQueue", "JobQueue"]

RUN_TIMERS_TIMEOUT_S = 60.0
"""Duration of one call of ``run_timers`` in the endless loop."""

P = ParamSpec("P")
T = TypeVar("T")


class JobQueue(JobQueueCommands, BlockingSession):
    """The blocking client of the job queue, for the command line, replay and tests. It is thread-safe.

    Parameters
    ----------
    url, instrument, **settings
        See `rapid.job_queue.settings.JobQueueSettings`.

    Examples
    --------
    >>> job_queue = JobQueue("redis://localhost:6379", "LSSTCam")  # doctest: +SKIP
    >>> job = job_queue.claim(WorkerSpec(worker_id="w1"), timeout_s=60)  # doctest: +SKIP
    >>> job = job_queue.complete(job, {"sky_level_adu": 812.0}, claim_next=True)  # doctest: +SKIP
    """

    def __init__(self, url: str, instrument: str, **settings: Any) -> None:
        JobQueueCommands.__init__(self, url, instrument, **settings)
        BlockingSession.__init__(self, BlockingConnection(url, outage_s=self._outage_s))

    def load_lua_functions(self) -> None:
        """Load this release's Lua functions into the server. Other methods also do this when necessary."""
        self._connection.load_library()

    def execute(
        self, operation: Callable[Concatenate[str, P], RedisOperation[T]], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Run an operation of another module, passing the key prefix first: ``job_queue.execute(read_worker_stats)``."""
        return self._connection.run(operation(self.prefix, *args, **kwargs))


class AsyncJobQueue(JobQueueCommands, AsyncSession):
    """The asyncio client of the job queue, with the same methods as `JobQueue`.

    A call may be cancelled at any time. If a cancelled claim had already leased jobs, the worker's next claim gets them.
    """

    idle_wait_s = IDLE_WAIT_S

    def __init__(self, url: str, instrument: str, **settings: Any) -> None:
        JobQueueCommands.__init__(self, url, instrument, **settings)
        AsyncSession.__init__(self, AsyncConnection(url, outage_s=self._outage_s))
        self.feed = EventFeed(self)

    async def load_lua_functions(self) -> None:
        """Load this release's Lua functions into the server. Other methods also do this when necessary."""
        await self._connection.load_library()

    async def execute(
        self, operation: Callable[Concatenate[str, P], RedisOperation[T]], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """See `JobQueue.execute`."""
        return await self._connection.run(operation(self.prefix, *args, **kwargs))

    async def run_timers_forever(self) -> None:
        """Run timers when they are due, until cancelled; continue after an outage of the server."""
        outage = Outage("the job queue's timers cannot run")
        while True:
            async with outage:
                await self.run_timers(timeout_s=RUN_TIMERS_TIMEOUT_S)
