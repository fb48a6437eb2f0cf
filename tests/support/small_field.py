"""The whole field of LSSTCam, sampled by a few small CCDs. The real payloads measure an exposure in about a second.

The camera differs from LSSTCam only in the size and number of its CCDs, so LSSTCam's field positions, optics and clear-sky
values still apply.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache, cached_property
from pathlib import Path

import numpy as np

from payloads.isr.payload import Isr, IsrConfig
from payloads.quality.payload import ImageQuality, QualityConfig
from rapid.definitions.camera.models import Amp, Box, Camera, Detector
from rapid.definitions.camera.store import load_camera
from rapid.worker.run import RawInput, make_frame
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import PlannedExposure
from replay.simulated.reference_catalogue import write_reference_catalogue
from replay.simulated.render import Renderer, StarTruth
from replay.simulated.truth import vignetting_coefficients

DATA_WIDTH, DATA_HEIGHT = 56, 224
PRESCAN, OVERSCAN = 3, 20
CLEAR_ZERO_POINT = 28.185
"""Zero point of a clear exposure on the axis; some light is in the wings of the stars."""
CENTRAL_SLOTS = ("S11",)
EDGE_SLOTS = {"R01": "S00", "R03": "S02", "R41": "S20", "R43": "S22"}
"""CCDs at the edge of the field, by raft."""


def _copy_with(model, **changes):
    """Return a changed copy. `model_copy` would keep the cached properties of the original."""
    return type(model)(**{name: getattr(model, name) for name in type(model).model_fields} | changes)


def _small_amp(amp: Amp, n_rows: int) -> Amp:
    column, row = amp.trimmed.x0 // amp.trimmed.width, amp.trimmed.y0 // amp.trimmed.height
    return amp.model_copy(
        update={
            "raw_width": PRESCAN + DATA_WIDTH + OVERSCAN,
            "raw_height": n_rows + OVERSCAN,
            "data": Box(x0=PRESCAN, y0=0, width=DATA_WIDTH, height=n_rows),
            "serial_overscan": Box(x0=PRESCAN + DATA_WIDTH, y0=0, width=OVERSCAN, height=n_rows),
            "parallel_overscan": Box(x0=PRESCAN, y0=n_rows, width=DATA_WIDTH, height=OVERSCAN),
            "trimmed": Box(x0=column * DATA_WIDTH, y0=row * n_rows, width=DATA_WIDTH, height=n_rows),
        }
    )


def _small_detector(detector: Detector, amp_rows: int) -> Detector:
    amps = tuple(_small_amp(amp, amp_rows) for amp in detector.amps)
    width, height = (max(getattr(amp.trimmed, end) for amp in amps) for end in ("x1", "y1"))
    return _copy_with(detector, amps=amps, width=width, height=height)


@cache
def small_lsstcam(amp_rows: int = DATA_HEIGHT) -> Camera:
    """Return LSSTCam with 25 small CCDs: the middle of each raft, and four at the corners of the field."""
    camera = load_camera("LSSTCam")
    chosen = [
        _small_detector(detector, amp_rows)
        for detector in camera.detectors
        if detector.id in camera.science_ids
        and (detector.slot in CENTRAL_SLOTS or EDGE_SLOTS.get(detector.raft) == detector.slot)
    ]
    return _copy_with(camera, detectors=tuple(chosen), variants={}, witness_detector=94)


Change = Callable[[np.ndarray, StarTruth | None, Detector], np.ndarray]


@dataclass(frozen=True)
class DetectorMeasurements:
    """The measurements of the payloads on one CCD."""

    detector: int
    metrics: dict
    amps: dict
    areas: dict = field(default_factory=dict)


@dataclass
class SmallField:
    """Takes exposures of one field with known stars, and measures them.

    Parameters
    ----------
    folder
        The folder in which reference catalogues are written.
    """

    folder: Path
    seed: int = 1
    isr: IsrConfig = field(default_factory=IsrConfig)
    amp_rows: int = DATA_HEIGHT
    _catalogues: dict = field(default_factory=dict)

    @cached_property
    def camera(self) -> Camera:
        return small_lsstcam(self.amp_rows)

    @cached_property
    def renderer(self) -> Renderer:
        return Renderer(self.camera, self.seed)

    def quality_of(self, exposure: PlannedExposure) -> ImageQuality:
        """Return the payload, with a reference catalogue of the field that the header names."""
        # A site measures its clear sky with its own CCDs, and no flat corrects their vignetting here.
        a, b = vignetting_coefficients(self.camera)
        r2 = np.median([d.x_mm**2 + d.y_mm**2 for d in self.camera.detectors if d.id in exposure.detectors])
        clear_mag = round(CLEAR_ZERO_POINT + 2.5 * float(np.log10(1.0 - a * r2 - b * r2**2)), 2)
        band, extinction_mag = "r", 0.0
        if scene := exposure.scene:  # the site knows its bands and their extinction, but not its present throughput
            band, extinction_mag = exposure.physical_filter[0], scene.extinction_mag_per_airmass
            clear_mag = round(clear_mag + scene.band_offset_mag, 2)
        key = exposure.field_seed, exposure.stars_per_detector, clear_mag, band, exposure.as_built is None
        if key not in self._catalogues:
            directory = self.folder / f"field{len(self._catalogues)}"
            whole_field = exposure.model_copy(update={"detectors": tuple(self.camera.by_id)})
            write_reference_catalogue(directory, [whole_field], self.camera)
            values = self.folder / f"clear{len(self._catalogues)}.yaml"
            values.write_text(
                "entries:\n  - {cameras: [LSSTCam], valid_from: 2020-01-01, source: simulated,\n"
                f"     bands: {{{band}: {{zero_point_mag: {clear_mag}, extinction_mag: {extinction_mag}}}}}}}\n"
            )
            # The telescope as built is compared with the packaged values.
            config = QualityConfig(
                reference_catalogue=directory, reference_values=None if exposure.as_built else values
            )
            self._catalogues[key] = ImageQuality(config)
        return self._catalogues[key]

    def measure(
        self,
        exposure: PlannedExposure,
        *,
        change: Change | None = None,
        has_catalogue: bool = True,
        header: PlannedExposure | None = None,
        camera: Camera | None = None,
    ) -> list[DetectorMeasurements]:
        """Take an exposure and return the measurements of each CCD that was read out.

        Parameters
        ----------
        change
            Changes the counts of a CCD before they are written; it is given the counts, the stars and the detector.
        header
            The exposure as its headers describe it, if they are wrong.
        camera
            The camera as the payloads know it, if it has only some of the CCDs: they store more stars of each.
        """
        measurements = []
        quality = self.quality_of(exposure) if has_catalogue else self._without_catalogue
        for number in exposure.detectors:
            detector = self.camera.by_id[number]
            stack, stars = self.renderer.render(exposure, detector)
            if change is not None:
                stack = change(stack, stars, detector)
            raw = raw_bytes(primary_header(header or exposure, self.camera, detector), stack, detector, compress=False)
            measurements.append(self.measure_raw(RawInput(exposure.obs_id, raw), quality, camera or self.camera))
        return measurements

    def measure_raw(self, raw: RawInput, quality: ImageQuality, camera: Camera) -> DetectorMeasurements:
        """Run ISR and the image quality payload on one raw, and return the measurements."""
        frame, info = make_frame(raw, camera=camera)
        self._isr.run(frame)
        quality.run(frame)
        return DetectorMeasurements(info.detector, dict(frame.metrics), frame.amps, frame.areas)

    @cached_property
    def _without_catalogue(self) -> ImageQuality:
        return ImageQuality(QualityConfig())

    @cached_property
    def _isr(self) -> Isr:
        return Isr(self.isr)
