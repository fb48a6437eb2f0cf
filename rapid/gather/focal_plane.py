"""The interface between focal-plane steps, which combine the results of an exposure's detectors, and the framework.

A step is a class with a ``name``, a ``version``, a pydantic ``Config`` and a ``run`` that reads from, and adds to, a
`FocalPlane`. Packages register theirs in the entry-point group ``rapid.gather_steps``, and pipelines list them under ``gather``.
"""

import json
from collections import defaultdict
from collections.abc import Mapping
from datetime import timedelta
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from pydantic import Field

from rapid.base.text.known_names import suggest_names
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.metric_values import convert_metrics
from rapid.documents import FrozenModel
from rapid.errors import PayloadError
from rapid.gather.additions import add_product
from rapid.outside.telemetry.point_files import TELEMETRY_SUFFIX, compress_lines
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.afterburner import without_step_metrics
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore

if TYPE_CHECKING:
    import numpy as np
    from matplotlib.figure import Figure
    from numpy.typing import NDArray

__all__ = ["FocalPlane", "StepSite"]

PICTURE_DPI = 110


class StepSite(FrozenModel):
    """The settings of a site that focal-plane steps need. A step's optional method ``start`` gets them."""

    results: str = Field(repr=False, description="Location of the results store.")
    products: str = Field(repr=False, description="Location of the products store.")
    camera: str
    is_live: bool = Field(default=True, description="False if the exposures are all there at the start.")
    telemetry: dict[str, Any] = Field(default_factory=dict, repr=False)
    seeing_monitor: str = Field(default="", repr=False)
    thresholds: Path | None = None
    wavefront_budget_s: float = 120.0
    wavefront_pairs: int = 3
    adapter_settings: dict[str, Any] = Field(
        default_factory=dict, repr=False, description="The settings of all adapters by name, except their passwords."
    )


class FocalPlane:
    """One exposure in a focal-plane step, with what the step adds.

    Attributes
    ----------
    summary
        The exposure's summary. It has the verdict only in a step that runs after it.
    detector_metrics
        A step enters values here by the detector's number and the metric's name. They join that detector's result, and
        their median and scatter join the summary.
    pictures
        A step enters matplotlib figures here by name. They appear on the exposure's page.
    results_store, products_store
        The stores, for reading other exposures or writing other files.
    """

    def __init__(
        self, summary: ExposureSummary, results_store: ResultsStore, products_store: ProductsStore, site: StepSite
    ) -> None:
        self.summary, self.results_store, self.products_store = summary, results_store, products_store
        self.detector_metrics: defaultdict[int, dict[str, Any]] = defaultdict(dict)
        self.pictures: dict[str, Figure] = {}
        self._site = site
        self._telemetry_lines: list[str] = []

    @cached_property
    def camera(self) -> Camera:
        """The camera, in the exposure's readout mode."""
        return camera_in_mode(load_camera(self.summary.camera), self.summary.metadata.readout_mode)

    @cached_property
    def results(self) -> list[DetectorResult]:
        """The results of the finished detectors, by detector number."""
        finished = self.summary.finished
        return [result for result in self.results_store.results_of(self.summary) if result.detector in finished]

    def read_table(self, result: DetectorResult, name: str) -> dict[str, list[Any]]:
        """Return the columns of a table that a payload has stored, such as ``stars``."""
        if name not in result.products:
            raise PayloadError(f"{result.detector_name} has no table {name}{suggest_names(name, result.products)}")
        table: dict[str, list[Any]] = json.loads(self.products_store.get(result.products[name]))
        return table

    def telemetry(
        self, measurement: str, field: str, /, *, margin_s: float = 0.0, **where: Any
    ) -> "tuple[NDArray[np.float64], NDArray[np.float64]]":
        """Return the times since the start of the exposure [s] and the values of a series.

        Parameters
        ----------
        margin_s
            Time before and after the exposure that is included, for a series with few samples.
        **where
            Selects samples by tags or other fields.
        """
        from rapid.outside.telemetry.reader import open_telemetry  # Few steps need it.

        metadata, margin = self.summary.metadata, timedelta(seconds=margin_s)
        if metadata.begin is None:
            raise PayloadError("the exposure has no start time, and so no telemetry")
        end = metadata.begin + timedelta(seconds=metadata.exposure_time_s or 0.0)
        reader = open_telemetry(self._site.telemetry)
        reader.copied_lines = self._telemetry_lines
        time_s, values = reader.samples(measurement, [field], metadata.begin - margin, end + margin, where=where)
        return time_s - margin_s, values

    def store_additions(self, step_name: str, returned: object) -> None:
        """Store what a step has added and returned. The framework calls this."""
        if isinstance(returned, Mapping):
            self.summary.metrics |= convert_metrics(returned)
        values = {detector: convert_metrics(metrics) for detector, metrics in self.detector_metrics.items() if metrics}
        self._check_detector_metrics(values)

        if self._telemetry_lines:
            copy = compress_lines(self._telemetry_lines)
            add_product(self.summary, self.products_store, step_name + TELEMETRY_SUFFIX, "gz", copy)
        if self.pictures:
            from payloads.figures import encode_figure

            for name, figure in self.pictures.items():
                add_product(self.summary, self.products_store, name, "png", encode_figure(figure, dpi=PICTURE_DPI))
        if values:
            from payloads.focal_plane.statistics import focal_plane_metrics

            self.results_store.put_step_metrics(self.summary, values)
            self.summary.metrics |= focal_plane_metrics(values)

    def _check_detector_metrics(self, values: Mapping[int, Mapping[str, object]]) -> None:
        by_number = {result.detector: result for result in self.results} if values else {}
        for detector, metrics in values.items():
            if detector not in by_number:
                raise PayloadError(f"detector_metrics: {detector!r} is not the number of a detector with a result")
            if taken := sorted(metrics.keys() & without_step_metrics(by_number[detector]).metrics.keys()):
                raise PayloadError(f"detector_metrics: a payload has already measured {taken[0]}")
