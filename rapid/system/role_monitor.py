"""Check one process, and exchange the outcome with the others. It also goes to the log and to the health endpoints."""

import asyncio
import contextlib
import time
from collections.abc import Callable, Mapping, Sequence

import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.numbers import clamp
from rapid.base.runtime.progress import Stage, StageReport, list_reports
from rapid.base.runtime.reply_timeout import reply_timeout
from rapid.base.runtime.store_probe import StoreProbe
from rapid.base.runtime.threads import start_in_thread
from rapid.base.text.name_lists import join_reasons
from rapid.coordination.health.findings import MIN_FAILING_S, HealthFinding, is_fault, list_findings
from rapid.coordination.health.oddities import list_failures
from rapid.coordination.health.reports import (
    LAST_PUBLISHER,
    ProcessReport,
    check_writes,
    delete_reports,
    put_report,
    read_reports,
)
from rapid.coordination.health.self_check import SelfCheck
from rapid.errors import Store, StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.connection import AsyncConnection
from rapid.job_queue.leadership import read_leader
from rapid.job_queue.redis_errors import is_not_permitted
from rapid.job_queue.redis_operation import RedisOperation
from rapid.system.store_probes import FolderProbe

log = structlog.get_logger()

MIN_INTERVAL_S, MAX_INTERVAL_S = 2.5, 10.0
REPORTS_PER_S = 20.0
"""The interval between two reports of a process, and the rate of all reports from which it grows."""

N_REPORTS_PER_PROBE = 2
"""Number of reports between two calls of a probe, while no process reports a failure of its store."""

ANSWER_TIMEOUT_S = 0.5
"""Time for which a report waits for the probes and the definitions. Later answers go into the next one."""

LAST_PUBLISHER_TTL_S = 12 * 3600
"""Time for which a publisher is expected after its last report."""

REDIS_TIMEOUT_S = 1.8
"""Timeout for Redis [s]. It is a little shorter than the timeout of ``/readyz``, so that its response can name the cause."""

HEAD_STAGES = frozenset({Stage.LEADING, Stage.LISTING, Stage.ENQUEUING})


class RoleMonitor:
    """Probes the stores of this process, and reports on them and on its operations."""

    def __init__(self, job_queue: AsyncJobQueue, *, role: str, process: str, host: str = "") -> None:
        self.self_check = SelfCheck(process, role, host)
        self.self_check.exchange = self.report
        self._prefix = job_queue.prefix
        self._connection = AsyncConnection(job_queue.connection.url, outage_s=0.0)  # It must not hide errors.
        self._probes: Sequence[StoreProbe] = ()
        self._describe: Callable[[], Mapping[str, str]] | None = None
        self._description: asyncio.Future[Mapping[str, str]] | None = None
        self._reports: Sequence[ProcessReport] = ()
        self._leader = ""
        self._has_started = False
        self._logged: list[HealthFinding] = []
        self._lock, self._is_due = asyncio.Lock(), asyncio.Event()

    def attach(self, probes: Sequence[StoreProbe], describe: Callable[[], Mapping[str, str]] | None = None) -> None:
        """Record that the role has started with some stores. ``describe`` returns its present definitions."""
        self._probes, self._describe, self._has_started = probes, describe, True
        self.self_check.forget_all()
        if self.self_check.role == "head":
            self.self_check.record(Stage.LEADING)
        self._is_due.set()

    async def check(self) -> None:
        """Raise `StoreError`, naming the failing stores, if Redis or a store of this role fails."""
        findings = list_findings(None, self._list_faults())
        reasons = {finding.source: finding.cause for finding in findings if finding.source in set(Store)}
        try:
            async with reply_timeout(REDIS_TIMEOUT_S):
                await self._connection.run(check_writes(self._prefix))
        except TimeoutError:
            reasons[Store.REDIS] = "no response in time"
        except StoreError as error:
            reasons |= {} if is_not_permitted(error) else {Store.REDIS: error.message}
        if reasons:
            raise StoreError(join_reasons(reasons))

    async def run(self) -> None:
        """Report until cancelled."""
        n_reports = 0
        try:
            while True:
                await wait_for_event(self._is_due, self._interval_s)
                await self.report(probes_all=self._is_due.is_set() or not n_reports % N_REPORTS_PER_PROBE)
                n_reports += 1
        finally:
            await self._send(delete_reports(self._prefix, self.self_check.process), timeout_s=ANSWER_TIMEOUT_S)
            await self._connection.close()

    async def report(self, *, probes_all: bool = True) -> None:
        """Read the other processes' reports, check this process, and report on it."""
        async with self._lock:
            self._is_due.clear()
            await self._send(self._read())

            doubted = {name for _, name, _ in list_failures(self._reports)}
            probes = [probe for probe in self._probes if probes_all or probe.name in doubted or probe.failure]
            await asyncio.gather(self._renew_definitions(), *(probe.check(wait_s=ANSWER_TIMEOUT_S) for probe in probes))
            self._record_probes()
            self._record_stages(list_reports())
            self.self_check.compare(self._reports, self._leader)

            self._log_new_findings()
            await self._send(self._write())

    @property
    def _interval_s(self) -> float:
        return clamp(len(self._reports) / REPORTS_PER_S, MIN_INTERVAL_S, MAX_INTERVAL_S)

    async def _send(self, operation: RedisOperation[None], *, timeout_s: float = REDIS_TIMEOUT_S) -> None:
        with contextlib.suppress(StoreError, TimeoutError):  # Readers notice an outage of Redis themselves.
            async with reply_timeout(timeout_s):
                await self._connection.run(operation)

    def _read(self) -> RedisOperation[None]:
        self._reports = ()  # Without Redis, no other process can be relied on.
        self._reports = yield from read_reports(self._prefix, deletes_expired=self.self_check.role == "head")
        self._leader = yield from read_leader(self._prefix)

        others = [report for report in self._reports if report.process != self.self_check.process]
        for probe in self._probes:
            if isinstance(probe, FolderProbe):
                # Only a head is a witness to the folders that roles write, because an odd one fills its own copy.
                trusted = [report for report in others if probe.name == Store.RAWS or report.role == "head"]
                is_checked = probe.name == Store.RAWS or self.self_check.role != "head"
                probe.expected = {
                    report.witnesses[probe.key] for report in trusted if is_checked and probe.key in report.witnesses
                }

    def _write(self) -> RedisOperation[None]:
        report = self.self_check.make_report()
        report.stages = [stage for stage in list_reports() if is_fault(stage)]
        report.ttl_s = round(4 * self._interval_s)
        folders = [probe for probe in self._probes if isinstance(probe, FolderProbe)]
        report.witnesses = {probe.key: probe.witness for probe in folders if probe.witness}
        yield from put_report(self._prefix, report)

        if report.role == "publish":
            mark = ProcessReport(process=LAST_PUBLISHER, role=LAST_PUBLISHER, ttl_s=LAST_PUBLISHER_TTL_S)
            yield from put_report(self._prefix, mark)

    async def _renew_definitions(self) -> None:
        if self._describe is None:
            return
        if self._description is None or self._description.done():
            self._description = asyncio.wrap_future(start_in_thread(self._describe))
            self._description.add_done_callback(self._take_definitions)
        await asyncio.wait([self._description], timeout=ANSWER_TIMEOUT_S)

    def _take_definitions(self, description: asyncio.Future[Mapping[str, str]]) -> None:
        if not description.cancelled():
            self.self_check.definitions = description.result()

    def _record_probes(self) -> None:
        for name in {probe.name for probe in self._probes}:
            probes = [probe for probe in self._probes if probe.name == name]
            answers_s = [probe.answered_s for probe in probes if probe.answered_s is not None]
            if failure := next(filter(None, (probe.failure for probe in probes)), None):
                self.self_check.record(name, failure)
            elif len(answers_s) == len(probes):
                self.self_check.record(name, age_s=time.monotonic() - min(answers_s))

    def _record_stages(self, stages: Sequence[StageReport]) -> None:
        """Record whether the role has started, and whether a leading head can do its work."""
        if self._has_started:
            self.self_check.record(Stage.START)
        for stage in stages:
            if stage.stage == Stage.START and stage.error and not self._has_started:
                self.self_check.record(stage.source or Stage.START, stage.error)

        if self.self_check.role == "head" and self._has_started:
            troubles = [stage for stage in stages if stage.stage in HEAD_STAGES and stage.source != Store.REDIS]
            if fault := next(filter(is_fault, troubles), None):
                self.self_check.record(Stage.LEADING, fault.error or f"its {fault.stage} hangs")
            elif self._leader == self.self_check.process and not any(stage.error for stage in troubles):
                self.self_check.record(Stage.LEADING)

    def _list_faults(self) -> list[StageReport]:
        stores = [
            StageReport(Stage.BACKGROUND, MIN_FAILING_S, probe.name, probe.failure)
            for probe in self._probes
            if probe.failure
        ]
        return [
            *stores,
            *(stage for stage in list_reports() if stage.stage != Stage.BACKGROUND or stage.source == Store.RESULTS),
        ]

    def _log_new_findings(self) -> None:
        findings = list_findings(None, self._list_faults())
        for finding in findings:
            if not any(finding.source == earlier.source for earlier in self._logged):
                log.error("work does not advance", stage=finding.stage, source=finding.source, reason=finding.cause)
        self._logged = findings
