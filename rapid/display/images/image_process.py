"""The child process that makes full-resolution images: ``python -m rapid.display.images.image_process``.

Workers do not store calibrated images, because writing 200 MB for each of 189 detectors would take longer than measuring
them. When a user zooms in, the raw file is read and calibrated again, which takes less than a second. The process reads one
task per line of JSON, writes one response per task, and exits when its input is closed.
"""

from rapid.base.runtime.process_start import begin_startup

if __name__ == "__main__":
    begin_startup()

import sys
import time
from functools import partial
from pathlib import Path

import cv2
import numba
import numpy as np
import structlog
from numpy.typing import NDArray

from payloads.focal_plane.mosaic import BINNING
from payloads.focal_plane.stretch import choose_stretch
from payloads.gaussian import MAD_TO_SIGMA
from payloads.isr.assemble import bin_image
from payloads.isr.colours import with_sky_colour
from payloads.kernel import watch_compilations
from payloads.mask import MASK_PLANES
from payloads.plugin import Frame, Payload
from rapid.base.runtime.line_process import serve_lines
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.models import Pipeline, Step
from rapid.definitions.pipeline.store import load_pipeline
from rapid.display.images.calibrated import calibrate
from rapid.display.images.fits_cards import describe_frame
from rapid.display.images.models import (
    AMP_METRIC_NAMES,
    MASK_FILE,
    PIXELS_FILE,
    VARIANCE_FILE,
    VIEWER_MASK_PLANES,
    ImageResponse,
    ImageTask,
    MissingRawError,
    ProcessingStage,
)
from rapid.display.images.raw_counts import read_raw_image, read_segment_areas
from rapid.errors import PayloadError, RapidError
from rapid.outside.arrival.source import open_raw
from rapid.stores.calibs.flat_levels import find_flat_scale
from rapid.stores.calibs.store import CalibCache, CalibStore, FrameCalibs
from rapid.stores.results.store import ResultsStore, open_results
from rapid.worker.run import PipelineRunner, RawInput, make_frame

NICENESS = 5
"""Niceness of the process, so that the processing of new exposures has priority."""
MAX_LOADED_CALIBS = 8
"""Number of calibs that stay memory-mapped, enough for one detector."""
TEMPLATE_CACHE_MB = 64.0
MASK_ROWS_PER_STRIP = 256
"""Number of mask rows converted at a time. Allocating memory for all rows would take longer than the conversion."""
SKIPPED_ISR_STEPS = {
    ProcessingStage.OVERSCAN: ("crosstalk", "linearity", "bias", "dark", "flat", "interpolate"),
    ProcessingStage.BIAS: ("dark", "flat", "interpolate"),
    ProcessingStage.DARK: ("flat", "interpolate"),
}
"""For each intermediate processing stage, the steps of instrument signature removal (ISR) that are switched off."""


class ImageMaker:
    """Makes images. Calibs and payloads stay in memory from one image to the next."""

    def __init__(self) -> None:
        self._stores: dict[tuple[str, str], tuple[CalibCache, ResultsStore]] = {}
        self._pipeline: Pipeline | None = None
        self._runner = PipelineRunner()

    def read_frame(self, task: ImageTask) -> tuple[Frame, RawInput]:
        """Read the raw of a task, and raise a `RapidError` if it is gone or cannot be read."""
        camera = load_camera(task.camera)
        if task.raw_uri is None:
            raise MissingRawError
        raw = RawInput(uri=task.raw_uri, data=open_raw(task.raw_uri))
        return make_frame(raw, camera=camera)[0], raw

    def make_image(self, task: ImageTask, opened: tuple[Frame, RawInput] | None = None) -> ImageResponse:
        """Make one image and write it to its target. The result of `read_frame` may be passed as ``opened``.

        Raises
        ------
        RapidError
            Raised if the raw is gone or cannot be read, or the pipeline makes no image.
        """
        start = time.perf_counter()
        frame, raw = opened or self.read_frame(task)
        exposure_info = frame.info
        if not task.has_pixels:
            segments = read_segment_areas(frame)
            _write_image_files(task.target, np.empty((0, 0), np.float32), None)
            return ImageResponse(segments=segments)
        calib_cache, results = self._open_stores(task)
        calib_cache.refresh()
        frame.needs_all_rows = True
        frame.calibs = FrameCalibs(calib_cache, exposure_info)
        if task.correction.is_raw:
            pixels, segments = read_raw_image(frame, has_overscans=task.correction is ProcessingStage.UNTRIMMED)
        else:
            pixels, segments = self._process_to_stage(frame, task), []
        if task.is_for_file and task.correction.has_own_sky and frame.sky_colour is not None:
            frame = with_sky_colour(frame)
            pixels = frame.assembled("isr")
        _write_image_files(task.target, pixels, frame.mask)
        if task.has_variance:
            variance = np.full_like(pixels, np.nan) if frame.variance is None else frame.variance
            np.save(task.target / VARIANCE_FILE, variance)
        is_raw_replaced = task.raw_sha256 is not None and raw.sha256 != task.raw_sha256
        sample = pixels[:: max(pixels.shape[0] // 256, 1), :: max(pixels.shape[1] // 256, 1)]
        finite_sample = sample[np.isfinite(sample)]
        median = float(np.median(finite_sample)) if finite_sample.size else 0.0
        flat_scale = find_flat_scale(frame, results) if task.correction is ProcessingStage.POST_ISR else None
        cards = describe_frame(
            frame, flat_scale=flat_scale, is_trimmed=task.correction is not ProcessingStage.UNTRIMMED
        )
        unit = task.flux_unit or frame.unit.replace("electron", "e⁻")
        return ImageResponse(
            unit=unit,
            applied=list(frame.applied),
            calibs=dict(frame.calib_ids),
            notes=["the raw has been compressed or its header edited since it was measured"] if is_raw_replaced else [],
            cards=cards | {"BUNIT": unit.replace("e⁻", "electron"), "PICTURE": task.correction.value},
            amps={amp: {name: levels.get(name) for name in AMP_METRIC_NAMES} for amp, levels in frame.amps.items()},
            segments=segments,
            has_variance=task.has_variance,
            stretch=choose_stretch([sample], is_sky_image=not exposure_info.image_type.is_calibration),
            median=median,
            noise=MAD_TO_SIGMA * float(np.median(np.abs(finite_sample - median))) if finite_sample.size else 0.0,
            took_s=round(time.perf_counter() - start, 4),
        )

    def prepare(self) -> ImageResponse:
        """Load the payloads of the quick-look pipeline, and compile the numba kernels of its first one, ISR."""
        isr_payload = self._get_payloads(load_pipeline("quicklook"))[0]
        getattr(isr_payload, "warm_up", lambda: None)()
        return ImageResponse()

    def _process_to_stage(self, frame: Frame, task: ImageTask) -> NDArray[np.float32]:
        is_template = task.correction in {ProcessingStage.TEMPLATE, ProcessingStage.CALIBRATED_TEMPLATE}
        for payload in self._get_payloads(_choose_pipeline(task)):
            payload.run(frame)
            if frame.image is not None and (not is_template or "stars" in frame.tables):
                break  # The remaining payloads only measure the image.
        if frame.image is None:
            raise PayloadError(f"pipeline {task.pipeline} makes no image of a detector", pipeline=task.pipeline)
        pixels = np.asarray(frame.image, np.float32)
        binned_image = bin_image(pixels, BINNING) if frame.binned is None else frame.binned
        if is_template:
            _draw_template(frame, task, out=pixels)
            frame.mask = None
            # Subtracting a negated sky adds the exposure's sky to the template, so that one stretch suits both images.
            pixels = calibrate(pixels, -binned_image)
        return calibrate(pixels, binned_image, factor=task.flux_factor) if task.correction.is_calibrated else pixels

    def _open_stores(self, task: ImageTask) -> tuple[CalibCache, ResultsStore]:
        key = (task.results_url, str(task.calibs_path))
        if key not in self._stores:
            results = open_results(task.results_url)
            cache = CalibCache(CalibStore(task.calibs_path, results), results, max_loaded=MAX_LOADED_CALIBS)
            self._stores[key] = cache, results
        return self._stores[key]

    def _get_payloads(self, pipeline: Pipeline) -> list[Payload]:
        """Return a pipeline's payloads. Only those of one pipeline are kept, because they hold full-size arrays."""
        if pipeline != self._pipeline:
            self._pipeline, self._runner = pipeline, PipelineRunner()
        return self._runner.get_payloads(pipeline)


def _choose_pipeline(task: ImageTask) -> Pipeline:
    if task.correction not in SKIPPED_ISR_STEPS:
        return load_pipeline(task.pipeline)
    step = Step(payload="isr", config=dict.fromkeys(SKIPPED_ISR_STEPS[task.correction], False))
    return Pipeline(name=task.correction.value, version="1", description="A partly corrected image.", steps=(step,))


def _draw_template(frame: Frame, task: ImageTask, *, out: NDArray[np.float32]) -> None:
    from payloads.difference.payload import DifferenceConfig, SubtractTemplate  # slow to load, and rarely needed

    step_config = next((step.config for step in load_pipeline(task.pipeline).steps if step.payload == "difference"), {})
    config = DifferenceConfig.model_validate(
        {"templates": task.templates, **step_config, "cache_mb": TEMPLATE_CACHE_MB}
    )
    SubtractTemplate(config).draw(frame, out=out)


def _write_image_files(folder: Path, pixels: NDArray[np.float32], mask: NDArray[np.int32] | None) -> None:
    folder.mkdir(parents=True)
    np.save(folder / PIXELS_FILE, np.ascontiguousarray(pixels))
    packed_mask = np.lib.format.open_memmap(folder / MASK_FILE, "w+", np.uint8, pixels.shape)
    if mask is None:
        return  # The sparse file already reads as zeros.
    with (folder / MASK_FILE).open("r+b") as file:
        file.seek(packed_mask.offset)
        for start in range(0, len(mask), MASK_ROWS_PER_STRIP):
            file.write(_pack_mask_planes(mask[start : start + MASK_ROWS_PER_STRIP]))


def _pack_mask_planes(mask: NDArray[np.int32]) -> bytes:
    packed_mask = np.zeros(mask.shape, np.uint8)
    is_set = mask != 0
    bits = mask[is_set]
    packed_mask[is_set] = sum(
        (bits & (1 << MASK_PLANES[name]) != 0) * np.uint8(1 << bit) for bit, name in enumerate(VIEWER_MASK_PLANES)
    )
    return packed_mask.tobytes()


def handle_request(maker: ImageMaker, line: str) -> str:
    """Run the task in a line of JSON and return the response as JSON. An empty line only loads the payloads."""
    try:
        response = maker.make_image(ImageTask.model_validate_json(line)) if line.strip() else maker.prepare()
    except RapidError as error:
        response = ImageResponse(error={**error.to_dict()})
    except Exception as error:  # noqa: BLE001 - the error is reported, and the next task still runs
        response = ImageResponse(error={"code": "develop_failed", "message": f"{type(error).__name__}: {error}"[:2000]})
    return response.model_dump_json()


def main() -> None:
    """Run tasks from the parent process until it closes the input."""
    structlog.configure(logger_factory=structlog.PrintLoggerFactory(sys.stderr))
    cv2.setNumThreads(1)
    numba.set_num_threads(1)
    serve_lines(partial(handle_request, ImageMaker()), niceness=NICENESS, delays=watch_compilations)


if __name__ == "__main__":
    main()
