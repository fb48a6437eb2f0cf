"""Prometheus metrics of the display: number of connected browsers, and availability of Redis and the stores."""

from collections.abc import Iterator

from fastapi import APIRouter, Response
from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from rapid.display.live.reader import EventReader


class DisplayMetrics(Collector):
    """Collects the metrics on request. Each display has its own registry, because a process may serve several."""

    def __init__(self, reader: EventReader) -> None:
        self._reader = reader

    def collect(self) -> Iterator[Metric]:
        """Yield the current metric families."""
        yield GaugeMetricFamily(
            "rapid_display_viewers", "Number of connected browsers", value=float(self._reader.broadcaster.n_browsers)
        )
        backend_up = GaugeMetricFamily(
            "rapid_display_source_up", "Whether a data source is available", labels=["source"]
        )
        for backend in self._reader.backend_health:
            backend_up.add_metric([backend.name], float(backend.is_up))
        yield backend_up
        n_exposures = float(len(self._reader.night.exposures))
        yield GaugeMetricFamily(
            "rapid_display_exposures", "Number of exposures in the current night", value=n_exposures
        )


def metrics_routes(reader: EventReader) -> APIRouter:
    """Return the route of ``/metrics``."""
    registry = CollectorRegistry()
    registry.register(DisplayMetrics(reader))
    router = APIRouter()

    @router.get("/metrics", tags=["system"], summary="Prometheus metrics", response_class=Response)
    async def metrics() -> Response:
        """Return the metrics in Prometheus' text format."""
        return Response(generate_latest(registry), media_type=CONTENT_TYPE_LATEST)

    return router
