"""Prometheus metrics of the gather role."""

from prometheus_client import CollectorRegistry, Counter, Histogram

from rapid.stores.results.models import ExposureSummary

BUCKETS_S = (0.1, 0.5, 1, 2, 3, 5, 8, 12, 20, 34, 60, 120, 300, 600)


class GatherMetrics:
    """Counters and histograms of one gather process, which combines the detectors' results into summaries."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self.arrival_seconds = Histogram(
            "rapid_arrival_to_gather_seconds",
            "Time from an exposure's first raw to its first summary",
            ["pipeline"],
            buckets=BUCKETS_S,
            registry=registry,
        )
        self.gather_seconds = Histogram(
            "rapid_gather_run_seconds",
            "Time from when a summary is due until it is stored",
            ["pipeline", "reason"],
            buckets=BUCKETS_S,
            registry=registry,
        )
        self.verdicts = Counter(
            "rapid_exposures_judged",
            "Exposures by the verdict of their first summary, and its main cause",
            ["image_type", "judgement", "cause"],
            registry=registry,
        )
        self.failures = Counter("rapid_gathers_failed", "Gathers that failed", ["pipeline"], registry=registry)
        self.leases_lost = Counter(
            "rapid_gather_leases_lost", "Gathers taken over by another process", registry=registry
        )

    def observe(self, summary: ExposureSummary, *, arrival_s: float, due_s: float) -> None:
        """Record a summary, with the times since its first raw arrived (``arrival_s``) and since it was due (``due_s``)."""
        if summary.version == 1:
            self.arrival_seconds.labels(pipeline=summary.pipeline).observe(max(arrival_s, 0.0))
            if (verdict := summary.verdict) is not None:
                labels = {"image_type": summary.image_type, "judgement": verdict.judgement.value}
                self.verdicts.labels(**labels, cause=verdict.main_cause or "").inc()
        self.gather_seconds.labels(pipeline=summary.pipeline, reason=summary.reason.value).observe(max(due_s, 0.0))
