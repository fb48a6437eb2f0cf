"""Prometheus metrics of the job queue, which are read from Redis at each scrape."""

from collections import Counter
from collections.abc import Iterator
from typing import Self

from prometheus_client import REGISTRY
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from rapid.board.dispatch.board import AsyncJobQueue
from rapid.board.dispatch.models import JobQueueStatus
from rapid.errors import RapidError


class QueueMetrics(Collector):
    """A Prometheus collector with the gauges and counters of the job queue, as of the last `refresh`.

    It is served within a `with` block.
    """

    def __init__(self, job_queue: AsyncJobQueue) -> None:
        self._job_queue = job_queue
        self._status: JobQueueStatus | None = None

    def __enter__(self) -> Self:
        REGISTRY.register(self)
        return self

    def __exit__(self, *_: object) -> None:
        REGISTRY.unregister(self)

    async def refresh(self) -> None:
        """Read the job queue. If Redis does not respond, ``rapid_board_up`` becomes 0."""
        try:
            self._status = await self._job_queue.status()
        except RapidError:
            self._status = None

    def collect(self) -> Iterator[Metric]:
        """Yield the metric families."""
        status = self._status
        yield GaugeMetricFamily("rapid_board_up", "Whether Redis responds", value=float(status is not None))
        if status is None:
            return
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
        totals = CounterMetricFamily(
            "rapid_board_events", "Events in the job queue since its creation", labels=["event"]
        )
        for event, total in sorted(status.counters.items()):
            totals.add_metric([event], total)
        yield totals
