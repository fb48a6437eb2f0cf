"""Give an afterburner the other frames that its pipeline needs.

Pixels are too large to keep for every exposure. So any worker calibrates them again from the raw, with the calibs of the stored
result, and only when a payload asks for the frame.
"""

import contextlib
import json
from dataclasses import dataclass, field

from payloads.plugin import Frame, ProductFile
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.store import load_pipeline
from rapid.errors import NotFoundError, PayloadError
from rapid.stores.calibs.store import CalibStore, PinnedCalibs
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.afterburner import without_afterburner, without_step_metrics
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.worker.raw_reader import RawReader, read_known_raw
from rapid.worker.run import PipelineRunner, run_payloads

OMITTED_PRODUCTS = frozenset({"binned", "calibrated", "provenance"})
"""The products that a frame has in another form."""


@dataclass(frozen=True)
class FrameLoader:
    """Makes the frames of stored results. It has payloads of its own, because those of the job keep its image in their buffers."""

    raws: RawReader
    products: ProductsStore
    results: ResultsStore
    calibs: CalibStore
    _runner: PipelineRunner = field(
        default_factory=lambda: PipelineRunner(needs_all_rows=True, computes_checksums=False), init=False
    )

    def load(self, result: DetectorResult, camera: Camera) -> Frame:
        """Return a frame as the first step of its pipeline has left it, with all that the other steps have stored."""
        frame = self._calibrate(result, camera)
        result = without_step_metrics(without_afterburner(result))  # These may not exist yet.
        frame.metrics, frame.amps = dict(result.metrics), {amp: dict(values) for amp, values in result.amps.items()}
        for kind, key in result.products.items():
            if kind not in OMITTED_PRODUCTS:
                with contextlib.suppress(NotFoundError):  # It has expired.
                    self._add_product(frame, kind, key)
        return frame

    def _calibrate(self, result: DetectorResult, camera: Camera) -> Frame:
        locator = self.raws.make_locator(camera)
        known = locator.describe_job(result.exposure, result.pipeline, result.detector, result.provenance.raw)
        if (raw := read_known_raw(locator, known)) is None:
            raise PayloadError(
                f"it needs the raw of exposure {result.exposure} and {result.detector_name}, which is gone"
            )

        pipeline = load_pipeline(result.pipeline)
        calibs = PinnedCalibs(self.calibs, self.results, camera.name, result.provenance.calibs)
        first_step = pipeline.model_copy(update={"steps": pipeline.steps[:1]})
        prepared = self._runner.prepare(raw, pipeline=first_step, camera=camera, calibs=calibs)
        frame = prepared.frame
        frame.excluded_amps = dict.fromkeys(result.provenance.excluded_amps, "excluded")
        run_payloads(frame, prepared.payloads, needs_variance=True)
        for name in ("image", "mask", "variance", "binned"):  # The next frame would overwrite them.
            if (pixels := getattr(frame, name)) is not None:
                setattr(frame, name, pixels.copy())
        return frame

    def _add_product(self, frame: Frame, kind: str, key: str) -> None:
        data, extension = self.products.get(key), key.rpartition(".")[2]
        frame.files[kind] = ProductFile(data, extension, "application/octet-stream")
        if extension == "json":
            with contextlib.suppress(ValueError):  # It is a payload's own file, and no table.
                frame.tables[kind] = json.loads(data)
