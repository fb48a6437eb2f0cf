"""Prometheus metrics of a head."""

from prometheus_client import CollectorRegistry, Counter, Histogram

from rapid.errors import RawError


def _list_codes(error: type[RawError]) -> list[str]:
    return [error.code, *(code for subclass in error.__subclasses__() for code in _list_codes(subclass))]


class HeadMetrics:
    """Counters and histograms of one head."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self.arrivals = Counter("rapid_arrivals", "Raws that arrived and could be read", registry=registry)
        self.quarantined = Counter("rapid_raws_quarantined", "Raws that were quarantined", ["code"], registry=registry)
        for code in _list_codes(RawError):  # Prometheus counts no increase before the first value of a series.
            self.quarantined.labels(code=code)
        self.dispatch_seconds = Histogram(
            "rapid_arrival_to_dispatch_seconds",
            "Time from the arrival of a raw until its job is enqueued",
            buckets=(0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5),
            registry=registry,
        )
