"""Simulate full-size raws of LSSTCam for the benchmarks, with the renderer of `replay`."""

import os
from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np

from rapid.definitions.camera.models import Detector
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorResult
from replay.simulated.fits_writer import header, raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import NightPlan, PlannedExposure
from replay.simulated.render import Renderer

CAMERA_NAME = os.environ.get("BENCH_CAMERA", "LSSTCam")
"""The camera. ``BENCH_CAMERA=TestCam205`` gives small CCDs, for a quick check that a benchmark works."""
DAY_OBS = 20261120
FILTER = "r_57"
NOISE = 0.005
"""Relative scatter of the metrics, and scatter of the stars' magnitudes."""


def make_science_block(n: int) -> dict[str, Any]:
    """Return a block of science exposures of 30 s in r."""
    return {"kind": "science", "n": n, "physical_filter": FILTER, "seeing_arcsec": 0.8}


def make_calibration_blocks(n_biases: int, n_darks: int, n_flats: int) -> list[dict[str, Any]]:
    """Return the blocks of an afternoon's calibration."""
    return [
        {"kind": "bias", "n": n_biases},
        {"kind": "dark", "n": n_darks, "exposure_time_s": 30.0},
        {"kind": "flat", "n": n_flats, "physical_filter": FILTER},
    ]


def plan_exposures(
    blocks: Iterable[Mapping[str, Any]], *, stars_per_detector: int = 2000, n_detectors: int = 189
) -> list[PlannedExposure]:
    """Return the exposures of some blocks, for science CCDs that are spread over the focal plane."""
    numbers = sorted(load_camera(CAMERA_NAME).science_ids)
    n_detectors = min(n_detectors, len(numbers))
    plan = {
        "camera": CAMERA_NAME,
        "day_obs": DAY_OBS,
        "stars_per_detector": stars_per_detector,
        "detectors": [numbers[index * len(numbers) // n_detectors] for index in range(n_detectors)],
        "blocks": list(blocks),
    }
    return NightPlan.model_validate(plan).exposures()


def make_sky_raw(detector_id: int = 94, *, stars_per_detector: int = 2000) -> bytes:
    """Return the raw of one CCD, which has 16 Rice-compressed amplifiers."""
    return render_sky(detector_id, stars_per_detector=stars_per_detector)[0]


def render_sky(detector_id: int, *, stars_per_detector: int):
    """Return the raw of one CCD, and the true values of its stars."""
    (exposure,) = plan_exposures([make_science_block(1)], stars_per_detector=stars_per_detector)
    camera = load_camera(CAMERA_NAME)
    detector = camera.by_id[detector_id]
    stack, stars = Renderer(camera, 1).render(exposure, detector)
    return raw_bytes(primary_header(exposure, camera, detector), stack, detector), stars


def add_noise(result: DetectorResult, rng: np.random.Generator) -> dict[str, object]:
    """Return a result's metrics and areas with noise. The verdict would reject an exact repetition as a readout failure."""
    metrics = {
        name: value * rng.normal(1.0, NOISE) if isinstance(value, float) and value != 1.0 else value
        for name, value in result.metrics.items()
    }
    magnitudes = {
        name: [value and round(rng.normal(value, NOISE), 3) for value in result.areas[name]]
        for name in result.areas.keys() & {"star_mag", "star_core_mag"}
    }
    return {"metrics": metrics, "areas": result.areas | magnitudes}


class SharedPixelRaws:
    """Makes the raws of many CCDs from the rendered pixels of a few. Every raw has its own primary header.

    Parameters
    ----------
    n_distinct
        Number of CCDs to render, divided between the vendors. Each vendor has at least one.
    repeats_pixels
        Whether all exposures get the pixels of the first one.

    Attributes
    ----------
    pixel_donors
        For each detector id, the detector whose pixels it gets. A donor gets its own, so its calibs fit all that it serves.
    """

    def __init__(self, detector_ids: Iterable[int], n_distinct: int, *, repeats_pixels: bool = False) -> None:
        self._repeats_pixels = repeats_pixels
        self.camera = load_camera(CAMERA_NAME)
        self._renderer = Renderer(self.camera, 1)
        detectors = [self.camera.by_id[number] for number in detector_ids]
        self.pixel_donors: dict[int, Detector] = {}
        for vendor in {detector.vendor for detector in detectors}:
            group = [detector for detector in detectors if detector.vendor == vendor]
            n = max(1, round(n_distinct * len(group) / len(detectors)))
            rendered = group[:: max(1, len(group) // n)][:n]
            self.pixel_donors |= {detector.id: rendered[index % len(rendered)] for index, detector in enumerate(group)}
            self.pixel_donors |= {donor.id: donor for donor in rendered}
        self._exposure_id = 0
        self._extensions: dict[int, bytes] = {}

    def make_raw(self, exposure: PlannedExposure, detector_id: int) -> bytes:
        """Return one CCD's raw. Rendered pixels are cached for the most recent exposure."""
        if exposure.exposure_id != self._exposure_id and not self._repeats_pixels:
            self._exposure_id, self._extensions = exposure.exposure_id, {}
        donor = self.pixel_donors[detector_id]
        if donor.id not in self._extensions:
            stack, _ = self._renderer.render(exposure, donor)
            self._extensions[donor.id] = raw_bytes({}, stack, donor)[len(_write_primary({})) :]
        keys = primary_header(exposure, self.camera, self.camera.by_id[detector_id])
        return _write_primary(keys) + self._extensions[donor.id]


def _write_primary(keys) -> bytes:
    mandatory = (
        ("SIMPLE", True, "conforms to FITS standard"),
        ("BITPIX", 8, ""),
        ("NAXIS", 0, ""),
        ("EXTEND", True, ""),
    )
    return header((*mandatory, *((key, value, "") for key, value in keys.items())))
