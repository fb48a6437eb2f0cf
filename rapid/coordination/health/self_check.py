"""The outcome of one process's own checks, and whether it should therefore leave its work to others."""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass

from rapid.base.runtime.clock import CLOCK
from rapid.base.runtime.progress import describe_failure
from rapid.coordination.health.oddities import find_reason_to_step_back
from rapid.coordination.health.reports import DependencyCheck, ProcessReport
from rapid.definitions.pipeline.code import Code

MAX_FAILURE_GAP_S = 900.0
"""Time after which a failure that has not been repeated is forgotten."""


@dataclass
class _Series:
    error: str
    first_s: float
    last_s: float


class SelfCheck:
    """What a process knows about its own fitness. `rapid.system.role_monitor` exchanges it with the other processes.

    Attributes
    ----------
    definitions
        The version or checksum of each thing that decides its results.
    code
        The code of each stage that it runs, with which stored results are compared.
    fault
        Why it should step back; empty if it is sound, or if no other process could do better. A worker has none,
        because the leading head judges the workers.
    changed
        Is set when ``fault`` changes. The role clears it.
    exchange
        Checks the process and compares it with the others; None without a monitor.
    """

    def __init__(self, process: str = "", role: str = "", host: str = "") -> None:
        self.process, self.role, self.host = process, role, host or os.uname().nodename
        self.definitions: Mapping[str, str] = {}
        self.code: Mapping[str, Code] = {}
        self.fault = ""
        self.changed = asyncio.Event()
        self.exchange: Callable[[], Awaitable[None]] | None = None
        self._series: dict[str, _Series] = {}
        self._others: Sequence[ProcessReport] = ()
        self._leader = ""

    def record(self, name: str, error: str = "", *, age_s: float = 0.0) -> None:
        """Record that something has worked or failed, ``age_s`` ago."""
        at_s, earlier = time.monotonic() - age_s, self._series.get(name)
        is_continued = earlier is not None and bool(earlier.error) == bool(error)
        first_s = earlier.first_s if earlier and is_continued else at_s
        self._series[name] = _Series(describe_failure(error), first_s, at_s)
        if error or not is_continued:
            self._decide()

    def forget_all(self) -> None:
        """Remove the checks of the role's start."""
        self._series.clear()

    def compare(self, reports: Sequence[ProcessReport], leader: str) -> None:
        """Take note of the reports of all processes."""
        self._others = [report for report in reports if report.process != self.process]
        self._leader = leader
        self._decide()

    async def refresh(self) -> None:
        """Compare this process with the others now. Call this before it takes its first work."""
        if self.exchange is not None:
            await self.exchange()

    async def wait_until_sound(self) -> None:
        """Wait until the process should take work."""
        while self.fault:
            self.changed.clear()
            await self.changed.wait()

    def make_report(self) -> ProcessReport:
        """Return the present report."""
        now_s, checks = time.monotonic(), {}
        for name, series in self._series.items():
            error = series.error if now_s - series.last_s < MAX_FAILURE_GAP_S else ""
            checks[name] = DependencyCheck(
                error=error, first_s=round(now_s - series.first_s, 1), last_s=round(now_s - series.last_s, 1)
            )
        return ProcessReport(
            process=self.process,
            role=self.role,
            host=self.host,
            checks=checks,
            clock_error_s=-CLOCK.offset_s,
            definitions=dict(self.definitions),
            code=dict(self.code),
        )

    def _decide(self) -> None:
        if self.role == "worker":
            return
        fault = find_reason_to_step_back(self.make_report(), self._others, self._leader)
        if bool(fault) != bool(self.fault):
            self.changed.set()
        self.fault = fault
