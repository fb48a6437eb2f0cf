"""Add the mount's motion to summaries once the telemetry is available. Processing does not wait for this.

The publish role treats this as one more destination of results. Each new version of a summary gets the values again.
"""

import threading
import time
from collections.abc import Callable
from datetime import datetime
from functools import lru_cache

import structlog

from payloads.mount.metrics import IMAGE_MOTION_METRIC, TIMEBASE_METRIC, add_fwhm_share, get_time_span
from rapid.base.text.plurals import pluralize
from rapid.outside.telemetry.influx import TelemetryError, read_mount
from rapid.outside.telemetry.models import TelemetryConfig
from rapid.outside.telemetry.point_files import TELEMETRY_SUFFIX, compress_lines
from rapid.outside.telemetry.reader import make_reader
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.stores.products.naming import summary_key
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.due_schema import DueWork
from rapid.stores.results.models import DetectorResult, ExposureSummary, Scalar
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

MOUNT_PLOT_PRODUCT = "mount_plot"
"""Name of the summary's product with the plot."""

CACHE_SIZE = 200
"""Number of exposures whose values and plots are cached, because a summary may get a new version within an hour."""

CONTENT_TYPES = {"png": "image/png", "gz": "application/gzip"}

SummaryCallback = Callable[[ExposureSummary], None]
_Files = dict[str, tuple[str, bytes]]
"""The extension and the content of each product, by name."""


class MountMotionDestination(ResultsDestination):
    """Reads the mount's telemetry for each exposure of the sky and adds its motion to the summary.

    Parameters
    ----------
    notify
        Called with each extended summary, to notify the displays.
    products
        The store for the plot and for the copy of the telemetry; without it, there are none.
    """

    name = "mount_motion"

    def __init__(
        self,
        config: TelemetryConfig,
        results: ResultsStore,
        notify: SummaryCallback,
        *,
        products: ProductsStore | None = None,
    ) -> None:
        self.outbox = {"n_parallel": 2, "pause_s": config.retry_s, "pause_max_s": config.retry_s}
        self._config = config
        self._readers = threading.local()
        self._measure = lru_cache(CACHE_SIZE)(self._measure_and_draw)
        self._products = products
        self._telemetry_timeout_s = config.give_up_s
        self._results = results
        self._notify = notify
        self._first_query_s: dict[str, float] = {}
        """Time of the first query for each waiting summary."""

        self._n_timeouts = 0

    @property
    def notes(self) -> list[str]:
        """Messages about missing telemetry that the status shows."""
        return [f"{pluralize(self._n_timeouts, 'exposure')} without telemetry"] if self._n_timeouts else []

    def _measure_and_draw(self, name: str, begin: datetime, end: datetime) -> tuple[dict[str, Scalar], _Files]:
        if not hasattr(self._readers, "reader"):
            self._readers.reader = make_reader(self._config)
        reader = self._readers.reader
        reader.copied_lines = []
        record = read_mount(reader, self._config, begin, end)
        files = {f"mount{TELEMETRY_SUFFIX}": ("gz", compress_lines(reader.copied_lines))}
        if self._products is None or record.metrics[IMAGE_MOTION_METRIC] is None:
            return record.metrics, files
        from payloads.mount.plot import plot_mount  # matplotlib would delay the role's start

        title = f"{name}: image motion {record.metrics[IMAGE_MOTION_METRIC]:.3f}″ rms"
        if TIMEBASE_METRIC in record.metrics:
            title += ", unreliable because of timebase errors"
        return record.metrics, files | {
            MOUNT_PLOT_PRODUCT: ("png", plot_mount(record.axes, record.hexapods, title=title))
        }

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:  # noqa: ARG002 - required by the interface
        """Return the summary if the telescope tracked during its exposure and it lacks the mount's motion."""
        if IMAGE_MOTION_METRIC in summary.metrics or get_time_span(summary) is None:
            return None
        return summary.model_dump_json().encode()

    def send(self, parcel: OutboxMessage, data: bytes) -> None:
        """Add the motion to the summary that `payload` has returned."""
        self.add_motion(ExposureSummary.model_validate_json(data), parcel.key)

    def add_motion(self, summary: ExposureSummary, key: str) -> None:
        """Add the motion to a summary, whose attempts share a key. After the timeout, store it as unmeasured.

        Raises
        ------
        DeferredError
            Raised if the telemetry is not there yet.
        """
        span = get_time_span(summary)
        first_query_s = self._first_query_s.setdefault(key, time.monotonic())
        metrics: dict[str, Scalar] = {IMAGE_MOTION_METRIC: None}  # displays then show that the value is missing
        files: _Files = {}
        products = {}
        try:
            if span is not None:
                metrics, files = self._measure(f"{summary.camera} {summary.day_obs} {summary.seq_num}", *span)
        except TelemetryError as error:
            if time.monotonic() - first_query_s < self._telemetry_timeout_s:
                raise DeferredError(error.message) from error
            self._n_timeouts += 1
            log.warning(
                "no mount telemetry arrived before the timeout", exposure_id=summary.exposure, error=error.message
            )
        if self._products is not None:
            for kind, (extension, content) in files.items():
                products[kind] = summary_key(summary, kind=kind, extension=extension)
                self._products.put(products[kind], content, content_type=CONTENT_TYPES[extension])
        updated_summary = self._results.add_to_summary(
            summary, metrics=add_fwhm_share(metrics, summary), products=products, due=DueWork.VERDICTS
        )
        if updated_summary is not None:
            self._notify(updated_summary)
        del self._first_query_s[key]
