"""Prometheus metrics of the job queue, which are read from Redis at each scrape."""

from collections import Counter
from collections.abc import Iterator
from typing import Self

from prometheus_client import REGISTRY
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from rapid.coordination.health.findings import FindingKind
from rapid.coordination.health.reader import HealthReader, HealthReading
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import JobQueueStatus

REDIS_TIMEOUT_S = 1.8
"""Timeout for Redis [s], which is shorter than that of a scrape."""


class QueueMetrics(Collector):
    """A Prometheus collector with the gauges and counters of the job queue, as of the last `refresh`.

    It is served within an ``async with`` block.
    """

    def __init__(self, job_queue: AsyncJobQueue) -> None:
        self._reader = HealthReader(job_queue.connection.url, job_queue.instrument)
        self._health = HealthReading((), None, "not read yet")

    async def __aenter__(self) -> Self:
        REGISTRY.register(self)
        return self

    async def __aexit__(self, *_: object) -> None:
        REGISTRY.unregister(self)
        await self._reader.close()

    async def refresh(self) -> None:
        """Read the job queue. If Redis does not respond or refuses writes, ``rapid_board_up`` becomes 0."""
        self._health = await self._reader.read(timeout_s=REDIS_TIMEOUT_S)

    def collect(self) -> Iterator[Metric]:
        """Yield the metric families."""
        health = self._health
        yield GaugeMetricFamily("rapid_board_up", "Whether Redis works", value=float(not health.redis_error))
        findings = GaugeMetricFamily(
            "rapid_finding_wait_seconds", "Time for which a fault has held up work", labels=["kind", "stage", "source"]
        )
        for finding in health.findings:
            findings.add_metric([finding.kind, finding.stage, finding.source], finding.waited_s)
        yield findings

        odd = GaugeMetricFamily(
            "rapid_odd_process", "A process that differs from the others", labels=["process", "host", "check"]
        )
        for finding in health.findings:
            if finding.kind is FindingKind.ODD_PROCESS:
                odd.add_metric([finding.source, finding.host, finding.stage], 1)
        yield odd
        if health.state is not None:
            yield from _describe_queue(health.state.status)


def _describe_queue(status: JobQueueStatus) -> Iterator[Metric]:
    queue_depth = GaugeMetricFamily("rapid_queue_jobs", "Queued jobs", labels=["pool", "class"])
    idle = GaugeMetricFamily("rapid_workers_waiting", "Idle workers", labels=["pool"])
    for queue in status.queues:
        queue_depth.add_metric([queue.pool, "current"], queue.current)
        queue_depth.add_metric([queue.pool, "backlog"], queue.backlog)
        idle.add_metric([queue.pool], queue.parked)  # workers that wait for a job
    yield queue_depth
    yield idle
    heartbeat_age = GaugeMetricFamily(
        "rapid_worker_heartbeat_age_seconds", "Time since the last heartbeat of a worker", labels=["worker"]
    )
    for worker in status.workers:
        heartbeat_age.add_metric([worker.worker_id], (status.now_ms - worker.seen_ms) / 1000)
    yield heartbeat_age
    workers = GaugeMetricFamily("rapid_workers", "Workers by state", labels=["state"])
    for state, number in sorted(Counter(worker.state for worker in status.workers).items()):
        workers.add_metric([state], number)
    yield workers
    for name, text, value in (
        ("rapid_jobs_running", "Leased jobs", status.running),
        ("rapid_jobs_delayed", "Jobs waiting for a retry", status.delayed),
        ("rapid_gathers_due", "Waiting and future gathers", status.gathers_due),
        ("rapid_gathers_running", "Leased gathers", status.gathers_running),
        ("rapid_dead_letters", "Failed jobs and gathers", status.dead_letters),
        ("rapid_board_has_leader", "Whether a head is the leader", float(bool(status.leader))),
    ):
        yield GaugeMetricFamily(name, text, value=float(value))
    totals = CounterMetricFamily("rapid_board_events", "Events in the job queue since its creation", labels=["event"])
    for event, total in sorted(status.counters.items()):
        totals.add_metric([event], total)
    yield totals
