"""A simulated night of a single-CCD camera. Its stars are placed with astropy's WCS, independently of our geometry."""

from pathlib import Path

import numpy as np
from astropy.modeling.models import Sersic2D
from astropy.wcs import WCS

from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import NightPlan
from tests.support.difference.sky_scene import build
from tests.support.display.real_exposure import RealExposure
from tests.support.display.stage import Stage
from tests.support.truth import observatory

DETECTOR, HEIGHT, WIDTH = 94, 1000, 1024
BIAS, FLAT, BEFORE, FIELD, NO_ANGLE = range(2026112000001, 2026112000006)
SLIT, STAR, GALAXY, SATURATED, CLUSTER = (400, 300), (510.3, 513.6), (760, 720), (250, 700), (740, 270)
"""Pixels in exposure FIELD. The star is on the corner of four tiles."""
CAMERA = observatory.CAMERA.replace("x_mm: 60.0, y_mm: 40.0", "x_mm: 0.0, y_mm: 0.0").replace("TruthCam", "OneCcd")
CAMERA += f"aim_point: {{name: slit, detector: 94, x: {SLIT[0]}, y: {SLIT[1]}}}\n"
POINTINGS = {BEFORE: (60.003, -30.002, 5.0), FIELD: (60.0, -30.0, 30.0), NO_ANGLE: (60.0, -30.0, 30.0)}
HEADER_ERROR_DEG = {BEFORE: 0.001, FIELD: 0.0, NO_ANGLE: 0.0}
GAIN, BIAS_ADU, SKY_E, FULL_E = 1.5, 20_000, 900.0, 135_000.0


def make_true_wcs(exposure_id: int) -> WCS:
    """Return the true WCS: +y has the rotator's position angle, +x is 90 degrees further east."""
    ra, dec, angle = POINTINGS[exposure_id]
    cos, sin = np.cos(np.radians(angle)), np.sin(np.radians(angle))
    wcs = WCS(naxis=2)
    wcs.wcs.ctype, wcs.wcs.crval = ["RA---TAN", "DEC--TAN"], [ra, dec]
    wcs.wcs.crpix = [(WIDTH + 1) / 2, (HEIGHT + 1) / 2]
    wcs.wcs.cd = np.array([[cos, sin], [-sin, cos]]) * 0.2 / 3600
    return wcs


def pixel_in(exposure_id: int, x, y):
    """Return where a pixel of exposure FIELD is in another one."""
    return make_true_wcs(exposure_id).wcs_world2pix(*make_true_wcs(FIELD).wcs_pix2world(x, y, 0), 0)


def simulate_image(exposure_id: int) -> np.ndarray:
    v, u = np.mgrid[:HEIGHT, :WIDTH]
    if exposure_id not in POINTINGS:
        dust = 0.04 * np.exp(-(((np.hypot(u - 300, v - 600) - 60) / 15) ** 2))
        return (exposure_id == FLAT) * 30_000 * (1 - dust - 2e-7 * ((u - 500) ** 2 + (v - 500) ** 2))
    rng = np.random.default_rng(37)
    positions = np.vstack((rng.uniform(-100, 1100, (170, 2)), rng.normal(CLUSTER, 45, (400, 2))))
    stars = [(*position, 10 ** rng.uniform(2, 4.3)) for position in positions if np.hypot(*(position - STAR)) > 50]
    light = SKY_E + Sersic2D(500, 22, 1.5, *pixel_in(exposure_id, *GALAXY), 0.5, np.radians(POINTINGS[exposure_id][2]))(
        u, v
    )
    for *position, peak in [*stars, (*STAR, 30_000), (*SATURATED, 3e6)]:
        x, y = pixel_in(exposure_id, *position)
        near = tuple(slice(max(int(at) - 45, 0), max(int(at) + 45, 0)) for at in (y, x))
        light[near] += peak * (1 + ((u[near] - x) ** 2 + (v[near] - y) ** 2) / 4.5**2) ** -3.5
    for column in np.flatnonzero(light.max(axis=0) > FULL_E):
        row, half = light[:, column].argmax(), int(np.maximum(light[:, column] - FULL_E, 0).sum() / FULL_E / 2)
        light[row - half : row + half, column] = FULL_E  # the surplus bleeds along the column
    return np.minimum(light, FULL_E)


class ViewerNight:
    """A bias, a flat, and three exposures of one field; the first of them is also the template."""

    def __init__(self, stage: Stage, folder: Path) -> None:
        self.stage = stage
        self.counts, self.frames = {}, {}
        blocks = [{"kind": "bias", "n": 1}, {"kind": "flat", "n": 1, "physical_filter": "r_57"}]
        blocks.append({"kind": "science", "n": 3, "physical_filter": "r_57"})
        plan = NightPlan.model_validate({"camera": stage.camera.name, "day_obs": 20261120, "blocks": blocks})
        for planned, pipeline in zip(plan.exposures(), ("bias", "flat", *["quicklook"] * 3), strict=True):
            path = folder / f"{planned.obs_id}_R22_S11.fits"
            path.write_bytes(self._take(planned))
            exposure = RealExposure(stage, folder, raws=[path], pipeline=pipeline)
            exposure.post()
            exposure.process()
            exposure.gather()
            raw = RawInput(uri=str(path), data=path.read_bytes())
            self.frames[planned.exposure_id] = PipelineRunner().run(raw, camera=stage.camera).frame
        build(folder / "templates", [self.frames[BEFORE]], min_exposures=1)
        self.settings = exposure.settings.model_copy(update={"templates": folder / "templates"})

    def _take(self, planned) -> bytes:
        exposure_id, detector = planned.exposure_id, self.stage.camera.by_id[DETECTOR]
        rng, first = np.random.default_rng(exposure_id), detector.amps[0]
        signal = rng.poisson(simulate_image(exposure_id)) / GAIN
        stack = rng.normal(BIAS_ADU, 5.5 / GAIN, (len(detector.amps), first.raw_height, first.raw_width))
        self.counts[exposure_id] = np.empty(signal.shape)
        for n, (segment, amp) in enumerate(zip(stack, detector.amps, strict=True)):
            segment[...] += 15 * n
            data = segment[amp.data.slices][:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1]
            data += signal[amp.trimmed.slices]
            self.counts[exposure_id][amp.trimmed.slices] = np.rint(data)
        rotation_header = {}
        if exposure_id in POINTINGS:
            ra, dec, rotation_header["ROTPA"] = POINTINGS[exposure_id]
            planned = planned.model_copy(update={"ra_deg": ra, "dec_deg": dec + HEADER_ERROR_DEG[exposure_id]})
        header = primary_header(planned, self.stage.camera, detector) | rotation_header
        if exposure_id == NO_ANGLE:
            del header["ROTPA"]
        return raw_bytes(header, np.rint(stack).astype(np.int32), detector)
