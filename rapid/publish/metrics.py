"""Prometheus metrics of the publish role."""

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

BUCKETS_S = (0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30, 60, 300, 1800)


class PublishMetrics:
    """Counters and histograms of one publish role.

    Parameters
    ----------
    registry
        The Prometheus registry. The default is a private one that is not served.
    """

    def __init__(self, registry: CollectorRegistry | None = None) -> None:
        registry, labels = registry or CollectorRegistry(), ["destination"]
        self._up = Gauge("rapid_publish_up", "Whether a destination accepts data", labels, registry=registry)
        self._sent = Counter("rapid_published", "Objects or rows sent", labels, registry=registry)
        self._bytes = Counter("rapid_published_bytes", "Bytes sent", labels, registry=registry)
        self._seconds = Histogram(
            "rapid_publish_seconds", "Time to build and send one message", labels, buckets=BUCKETS_S, registry=registry
        )
        self.failures = Counter("rapid_publish_failures", "Attempts that failed", labels, registry=registry)
        self.dead = Counter("rapid_publish_dead", "Messages that failed permanently", labels, registry=registry)
        self.left_out = Counter(
            "rapid_publish_left_out",
            "Messages dropped from a full outbox, to be queued again",
            labels,
            registry=registry,
        )
        self.waiting = Gauge("rapid_publish_waiting", "Messages waiting to be sent", labels, registry=registry)
        self.missing = Gauge(
            "rapid_publish_missing", "Results not yet delivered to the destination", labels, registry=registry
        )
        self.behind = Histogram(
            "rapid_publish_behind_seconds",
            "Time from a summary to its row and images in the bucket",
            buckets=BUCKETS_S,
            registry=registry,
        )
        self.unreadable = Counter(
            "rapid_publish_unreadable", "Invalid events or rows that were skipped", registry=registry
        )
        self.calib_import_failures = Counter(
            "rapid_calib_import_failures", "Queries for a Butler's certified calibs that failed", registry=registry
        )

    def sent(self, destination: str, n_bytes: int, seconds: float) -> None:
        """Count a sent message."""
        self._sent.labels(destination=destination).inc()
        self._bytes.labels(destination=destination).inc(n_bytes)
        self._seconds.labels(destination=destination).observe(seconds)

    def is_up(self, destination: str, *, up: bool) -> None:
        """Set the gauge that shows whether a destination is available."""
        self._up.labels(destination=destination).set(float(up))
