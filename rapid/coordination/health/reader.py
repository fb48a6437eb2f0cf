"""Read the findings. Whoever reads them learns at first hand whether Redis works, and so needs no other process for that."""

import math
import time
from collections.abc import Sequence
from dataclasses import dataclass

from rapid.base.runtime.progress import Stage, StageProgress, StageReport, list_reports
from rapid.base.runtime.reply_timeout import reply_timeout
from rapid.coordination.health.findings import (
    DEFAULT_LASTING_S,
    MAX_UNDECIDED_S,
    MIN_FAILING_S,
    FindingKind,
    HealthFinding,
    WorkState,
    list_findings,
)
from rapid.coordination.health.reports import check_writes, read_reports
from rapid.coordination.health.waits import measure_waits
from rapid.coordination.publishing.store import get_status, has_active_publisher
from rapid.errors import Store, StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.connection import AsyncConnection
from rapid.job_queue.keys import prefix
from rapid.job_queue.library import call_function
from rapid.job_queue.redis_errors import is_not_permitted
from rapid.job_queue.redis_operation import RedisOperation
from rapid.job_queue.replies import decode_status
from rapid.job_queue.work import read_snapshot

REDIS_TIMEOUT_S = 5.0
MAX_READING_GAP_S = 30.0
"""Time without a reading after which earlier failures no longer count, as after the computer was suspended."""


@dataclass(frozen=True)
class HealthReading:
    """The findings, and the state of Redis unless it cannot be read.

    Attributes
    ----------
    is_settled
        Whether Redis and the results store have worked for so long that the work which waited for them, or for the
        start of the system, should have gone on.
    is_recovering
        Whether Redis has only just come back, so that the reports of processes may still tell of its outage.
    """

    findings: Sequence[HealthFinding]
    state: WorkState | None
    redis_error: str = ""
    is_settled: bool = False
    is_recovering: bool = False


def read_work(prefix: str) -> RedisOperation[WorkState]:
    """Return the state of the work."""
    work = yield from read_snapshot(prefix)
    return WorkState(
        status=decode_status((yield call_function("status", prefix))),
        waits=measure_waits(work),
        odd_workers=work.odd_workers,
        server_ms=work.server_ms,
        processes=(yield from read_reports(prefix)),
        publishing=(yield from get_status(prefix)),
        has_publisher=(yield from has_active_publisher(prefix)),
    )


def read_findings(job_queue: JobQueue, known_reports: Sequence[StageReport] = ()) -> list[HealthFinding]:
    """Return the findings for a command. Raises `StoreError` if Redis cannot even be read."""
    state, own_reports = job_queue.execute(read_work), list(known_reports)
    try:
        job_queue.execute(check_writes)
    except StoreError as error:
        if not is_not_permitted(error):
            own_reports.append(StageReport(Stage.ENQUEUING, MIN_FAILING_S, Store.REDIS, error.message))
    return list_findings(state, own_reports)


class HealthReader:
    """Reads the findings for a role. Its own connection does not retry, so that an error of Redis is known at once."""

    def __init__(self, url: str, camera: str) -> None:
        self.connection = AsyncConnection(url, outage_s=0.0)
        self._prefix = prefix(camera)
        self._redis = StageProgress(Stage.ENQUEUING, silence_s=MAX_READING_GAP_S)
        self._head_seen_s = self._outage_seen_s = time.monotonic()
        self._redis_failed_s = -math.inf

    async def close(self) -> None:
        """Close the connection."""
        await self.connection.close()

    async def read(self, *, timeout_s: float = REDIS_TIMEOUT_S) -> HealthReading:
        """Return the present health. It raises no error."""
        state, redis_error = None, ""
        self._redis.begin()
        try:
            async with reply_timeout(timeout_s):
                state = await self.connection.run(read_work(self._prefix))
                await self.connection.run(check_writes(self._prefix))
        except TimeoutError:
            redis_error = "Redis: no answer in time"
        except StoreError as error:
            redis_error = "" if state and is_not_permitted(error) else error.message
        finally:
            if redis_error:
                self._redis.fail(redis_error, source=Store.REDIS)
                self._redis_failed_s = time.monotonic()
            else:
                self._redis.succeed()

        if state is None or state.status.leader or redis_error:
            self._head_seen_s = time.monotonic()
        own_reports = list_reports()
        findings = list_findings(state, own_reports, without_head_s=time.monotonic() - self._head_seen_s)

        if redis_error or any(
            finding.kind is FindingKind.SHARED_STORE and not finding.is_stored_wait for finding in findings
        ):
            self._outage_seen_s = time.monotonic()

        now_s = time.monotonic()
        return HealthReading(
            findings,
            state,
            redis_error,
            is_settled=now_s - self._outage_seen_s >= DEFAULT_LASTING_S,
            is_recovering=not redis_error and now_s - self._redis_failed_s < MAX_UNDECIDED_S,
        )
