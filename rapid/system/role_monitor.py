"""Publish how the work of one process advances: in Redis, in its log and at its health endpoints."""

import asyncio
import contextlib
from collections.abc import Sequence

import structlog

from rapid.base.runtime.progress import Progress, Stage, StageReport, list_progress, list_reports
from rapid.base.runtime.reply_timeout import reply_timeout
from rapid.base.runtime.store_probe import StoreProbe
from rapid.board.health.findings import MIN_FAILING_S, Finding, is_fault, list_findings
from rapid.board.health.reports import REPORT_TTL_S, check_writes, put_reports
from rapid.errors import Store, StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.connection import AsyncConnection
from rapid.job_queue.redis_errors import is_not_permitted

log = structlog.get_logger()

REPORT_INTERVAL_S = REPORT_TTL_S / 4

DIAGNOSIS_AFTER_S = 2.5
"""Duration of an attempt from which the role's stores are probed, because a store that hangs gives no error."""

REDIS_TIMEOUT_S = 1.8
"""Timeout for Redis [s]. It is a little shorter than the timeout of ``/readyz``, so that its response can name the cause."""

STAGES_BY_ROLE = {"head": Stage.LISTING, "ingest": Stage.LISTING, "worker": Stage.JOBS, "gather": Stage.SUMMARIES}


class RoleMonitor:
    """Follows the records of progress of this process.

    Attributes
    ----------
    probes
        The probes of the stores that the role uses. They run only while an attempt lasts, or while they fail.
    """

    def __init__(self, job_queue: AsyncJobQueue, *, role: str, process: str) -> None:
        self.probes: Sequence[StoreProbe] = ()
        self._prefix, self._process = job_queue.prefix, process
        self._connection = AsyncConnection(job_queue.connection.url, outage_s=0.0)  # It must not hide errors.
        self._diagnosis = Progress(STAGES_BY_ROLE.get(role, Stage.BACKGROUND))

    async def check(self) -> None:
        """Raise `StoreError`, naming the failing stores, if Redis or a store of this role fails."""
        findings = list_findings(None, list_reports())
        reasons = {finding.source: finding.cause for finding in findings if finding.source in set(Store)}
        try:
            async with reply_timeout(REDIS_TIMEOUT_S):
                await self._connection.run(check_writes(self._prefix))
        except TimeoutError:
            reasons[Store.REDIS] = "no response in time"
        except StoreError as error:
            reasons |= {} if is_not_permitted(error) else {Store.REDIS: error.message}
        if reasons:
            raise StoreError("; ".join(f"{name}: {reason}" for name, reason in reasons.items()))

    async def run(self) -> None:
        """Report until cancelled. Nothing is sent to Redis while the work advances."""
        was_reporting = False
        logged: list[Finding] = []
        try:
            while True:
                await asyncio.sleep(REPORT_INTERVAL_S)
                self._diagnose()
                reports = [report for report in list_reports() if is_fault(report)]
                logged = _log_new_findings(reports, logged)
                if reports or was_reporting:
                    await self._put(reports)
                was_reporting = bool(reports)
        finally:
            self._diagnosis.close()
            await self._connection.close()

    def _diagnose(self) -> None:
        is_waiting = any(progress.measure_running_s() > DIAGNOSIS_AFTER_S for progress in list_progress())
        for probe in self.probes:
            if failure := probe.failure:
                self._diagnosis.fail(failure, probe.name, source=probe.name, waited_s=MIN_FAILING_S)
            else:
                self._diagnosis.succeed(probe.name)
            if is_waiting or failure:
                probe.start()

    async def _put(self, reports: Sequence[StageReport]) -> None:
        # Readers notice an outage of Redis themselves.
        with contextlib.suppress(StoreError, TimeoutError):
            async with reply_timeout(REDIS_TIMEOUT_S):
                await self._connection.run(put_reports(self._prefix, self._process, reports))


def _log_new_findings(reports: Sequence[StageReport], logged: Sequence[Finding]) -> list[Finding]:
    findings = list_findings(None, reports)
    for finding in findings:
        if not any(finding.source == earlier.source for earlier in logged):
            log.error("work does not advance", stage=finding.stage, source=finding.source, reason=finding.cause)
    return findings
