"""Prometheus metrics of the ingest role."""

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

BUCKETS_S = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300)


class IngestMetrics:
    """Counters and histograms of one ingest process.

    Parameters
    ----------
    registry
        Registry for the metrics; by default they are not exported.
    """

    def __init__(self, registry: CollectorRegistry | None = None) -> None:
        self.files = Counter("rapid_ingest_files", "Files finished, by outcome", ["fate"], registry=registry)
        self.retries = Counter("rapid_ingest_retries", "Failed attempts that are retried", ["why"], registry=registry)
        self.seconds = Histogram(
            "rapid_ingest_seconds", "Time from a raw's arrival to its event", buckets=BUCKETS_S, registry=registry
        )
        self.batch_seconds = Histogram(
            "rapid_ingest_batch_seconds", "Time to ingest one batch", buckets=BUCKETS_S, registry=registry
        )
        self.waiting = Gauge("rapid_ingest_waiting", "Files waiting in this process", registry=registry)
        self.queued = Gauge(
            "rapid_ingest_queued", "Files on the Redis lists that no process has taken", registry=registry
        )
        self.failed_files = Gauge(
            "rapid_ingest_set_aside", "Failed files, which a person must check", registry=registry
        )
        self.is_up = Gauge("rapid_ingest_up", "Whether the repository responds", registry=registry)
