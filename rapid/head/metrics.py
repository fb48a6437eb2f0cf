"""Prometheus metrics of a head."""

from prometheus_client import CollectorRegistry, Counter, Histogram


class HeadMetrics:
    """Counters and histograms of one head."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self.arrivals = Counter("rapid_arrivals", "Raws that arrived and could be read", registry=registry)
        self.quarantined = Counter("rapid_raws_quarantined", "Raws that were quarantined", ["code"], registry=registry)
        self.dispatch_seconds = Histogram(
            "rapid_arrival_to_dispatch_seconds",
            "Time from the arrival of a raw until its job is enqueued",
            buckets=(0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5),
            registry=registry,
        )
