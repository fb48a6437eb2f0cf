"""Payload ``isr``: calibrate one detector with the available calibs, and record the applied corrections.

It never fails because of a missing calib, and does without one that makes a sky image worse
(`payloads.isr.calib_review`). It uses calibs of the kinds bias, dark, flat, defects, crosstalk, linearity and
ptc. If the configuration selects them, it also uses crosstalk_quadratic, serial_cti and brighter_fatter
(`payloads.isr.optional`). Some calibs are tables:

* crosstalk: ``{target amp: {source amp: fraction}}``
* crosstalk_quadratic: ``{target amp: {source amp: fraction per electron}}``
* linearity: ``{amp: {level [electron]: correction to subtract [electron]}}``
* ptc (photon transfer curve): ``{amp: {gain, read_noise [electron], turnoff_electron}}``
"""

from collections.abc import Mapping
from functools import partial
from typing import Any, ClassVar

import numpy as np
from numpy.typing import NDArray

from payloads.calib_pixels import CalibPixels
from payloads.isr.amp_metrics import measure_amps
from payloads.isr.assemble import detector_variant_for_raw
from payloads.isr.calib_review import CalibReview
from payloads.isr.colour_filters import names_colour_filters, shows_colour_filters
from payloads.isr.colours import COLOUR_STEP, equalise_colour_levels
from payloads.isr.config import IsrConfig
from payloads.isr.corrections import IsrInputsBuilder
from payloads.isr.cosmic_rays import find_cosmic_rays
from payloads.isr.decoded import buffers, decode_raw
from payloads.isr.fused import calibrate_stack
from payloads.isr.inputs import (
    IsrInputs,
    IsrPlanes,
    make_amp_layout,
)
from payloads.isr.masters import read_master
from payloads.isr.optional import apply_optional_steps
from payloads.isr.statistics import measure_region
from payloads.isr.steps import run_steps
from payloads.isr.strips import full_frame_reason, restrict_inputs_to_strips
from payloads.plugin import Calibs, Frame, NoCalibs
from payloads.raw.guider import measure_stamps
from payloads.raw.planes import count_planes
from payloads.raw.segments import UndecodedSegments
from payloads.row_strips import RowStrips
from rapid.definitions.camera.models import Amp, Box
from rapid.definitions.exposure.masters import BIAS_ALREADY_SUBTRACTED
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError
from rapid.image_files.fits_header import FitsStructure, scan

__all__ = ["Isr", "IsrConfig"]

COUNT_METRICS = ("n_saturated", "n_suspect", "n_bad", "n_cosmic_rays", "n_cosmic_ray_px")
"""Metrics that are counts, and so scale with the number of rows."""

ZERO_ROW_STEP = 15
"""Step between the rows of a bias in which zeros are counted. It is odd, so that all colours count."""


class Isr:
    """Payload ``isr``: make a calibrated image with mask, variance and per-amp metrics from raw bytes."""

    name: ClassVar[str] = "isr"
    version: ClassVar[str] = "2"
    accepts_strips: ClassVar[bool] = True
    Config = IsrConfig

    def __init__(self, config: IsrConfig) -> None:
        self.config = config
        self._inputs_builder = IsrInputsBuilder(config)

    def warm_up(self) -> None:
        """Load or compile the kernels with a tiny detector, before the first image arrives.

        It has no overscan, because many cameras never need those kernels.
        """
        stack = np.zeros((1, 8, 16), dtype=np.int32)
        amp = Amp(
            name="C00", hdu=1, raw_width=16, raw_height=8, data=Box(x0=0, y0=0, width=8, height=4),
            serial_overscan=None, parallel_overscan=None,
            flip_x=False, flip_y=False, trimmed=Box(x0=0, y0=0, width=8, height=4), gain=1.0, read_noise=1.0, saturation=1e5,
        )  # fmt: skip
        layout = make_amp_layout((amp,), height=4, width=8)
        ones = np.ones(1, dtype=np.float32)
        planes = calibrate_stack(stack, IsrInputs(layout, ones, ones, ones, ones, ones))
        find_cosmic_rays(planes.image, planes.variance, planes.mask, pixel_scale_arcsec=0.2)
        measure_region(planes.image, planes.mask, (slice(0, 4), slice(0, 4)), row_step=1)

    def run(self, frame: Frame) -> None:
        """Fill the frame's image, mask, variance, binned image and metrics.

        Raises
        ------
        PayloadError
            Raised if the frame has no raw, or a calib has another size than the detector.
        CorruptRawError
            Raised, naming the segment, if the raw does not fit the camera.
        """
        if frame.raw is None:
            raise PayloadError("the frame holds no raw to calibrate")
        structure = scan(frame.raw)
        if frame.info.is_guider:
            measure_stamps(structure, frame)
            return
        if frame.info.is_master:
            self._calibrate_master(frame, structure)
            return
        frame.detector = detector_variant_for_raw(structure, frame)
        segments = UndecodedSegments(structure, frame.detector)
        frame.metrics.update(count_planes(structure))
        offered_calibs = frame.calibs
        inputs, planes = self._calibrate(frame, segments)
        self._finish(frame, inputs, planes, self._inputs_builder.find_excluded_amps(frame))
        if frame.strips is not None:
            frame.calibrate_again = partial(self._run_with, offered_calibs)
            self._extrapolate_from_strips(frame, frame.strips, planes)

    def _run_with(self, calibs: Calibs, frame: Frame) -> None:
        """Run again with the calibs that were offered at first, so that any refusal is recorded again."""
        frame.calibs, frame.calib_ids = calibs, {}
        self.run(frame)

    def _make_inputs(self, frame: Frame, *, segments: UndecodedSegments, earlier_steps: list[str]) -> IsrInputs:
        """Return the corrections for the frame's present calibs and strips, and record them in it."""
        frame.applied, frame.calib_ids = list(earlier_steps), {}
        inputs = self._inputs_builder.make_inputs(frame, segments, self._inputs_builder.find_excluded_amps(frame))
        if frame.strips is not None:
            return restrict_inputs_to_strips(inputs, frame.strips)
        for calib in (inputs.bias, inputs.dark, inputs.flat):
            if isinstance(calib, CalibPixels):
                calib.expect_all_rows()
        return inputs

    def _calibrate(self, frame: Frame, segments: UndecodedSegments) -> tuple[IsrInputs, IsrPlanes]:
        """Decode a raw and apply those of the frame's calibs that improve it. Return the corrections and their result."""
        # Release an image that this frame may still have from an earlier run.
        frame.image = frame.mask = frame.variance = frame.blocks = None
        frame.strips = self._choose_strips(frame)
        make_inputs = partial(self._make_inputs, segments=segments, earlier_steps=frame.applied)

        decoded = decode_raw(segments, make_inputs(frame), frame)

        _inspect_counts(frame, decoded.counts)

        inputs = decoded.inputs
        if self.config.gain:
            inputs = CalibReview(frame, make_inputs, decoded.read_counts).run(inputs)

        return decoded.calibrate(inputs, frame)

    def _calibrate_master(self, frame: Frame, structure: FitsStructure) -> None:
        """Apply the corrections that the program which made a master has left out."""
        master, calibs = read_master(structure, frame), frame.calibs
        if master.is_calibrated:
            frame.calibs = NoCalibs()
            frame.applied.append(BIAS_ALREADY_SUBTRACTED)
        inputs = self._inputs_builder.make_master_inputs(frame, master.amps)
        frame.calibs = calibs
        planes = run_steps(master.segments, inputs)
        _decide_colour_filters(frame, planes.image)
        self._finish(frame, inputs, planes, {})
        frame.metrics["is_imported"] = 1

    def _finish(self, frame: Frame, inputs: IsrInputs, planes: IsrPlanes, excluded: Mapping[str, str]) -> None:
        """Apply the optional steps, and put the planes and their metrics into the frame."""
        frame.unit = "electron" if self.config.gain else "ADU"
        if frame.has_colour_filters and not frame.info.image_type.is_calibration:
            frame.sky_colour = equalise_colour_levels(planes.image)  # The means of the blocks stay the same.
            frame.applied.append(COLOUR_STEP)
        apply_optional_steps(frame, inputs, planes, self.config, buffers.scratch, excluded=excluded)
        frame.image, frame.mask, frame.variance = planes.image, planes.mask, planes.variance
        frame.binned = planes.binned
        if frame.info.image_type.is_sky and not inputs.is_level_known:
            frame.metrics["is_sky_level_unknown"] = True
        measure_amps(frame, inputs, planes, excluded)
        frame.blocks = planes.block_means

    def _choose_strips(self, frame: Frame) -> RowStrips | None:
        """Return the strips of rows to calibrate in order to save time; None for all rows.

        Only sky images use strips, because calibs need the whole image.
        """
        if frame.needs_all_rows or not frame.info.image_type.is_sky:
            return None
        return RowStrips.of(frame.detector, self.config.row_fraction)

    def _extrapolate_from_strips(self, frame: Frame, strips: RowStrips, planes: IsrPlanes) -> None:
        """Scale the results from the strips to the whole detector; calibrate all rows if the strips do not suffice."""
        frame.binned = strips.spread_binned(planes.binned)
        frame.metrics["measured_fraction"] = round(strips.fraction, 3)
        for metrics in (frame.metrics, *frame.amps.values()):
            strips.scale_counts(metrics, COUNT_METRICS)
        if reason := full_frame_reason(frame, strips, planes):
            frame.use_all_rows()
            frame.metrics["all_rows_note"] = reason


def _inspect_counts(frame: Frame, counts: NDArray[Any]) -> None:
    """Record what the calibs would hide: colour filters, and the pixels of a bias that the converter has cut off."""
    _decide_colour_filters(frame, counts)
    if frame.info.image_type is ImageType.BIAS:
        frame.metrics["zero_px_fraction"] = float(np.mean(counts[::ZERO_ROW_STEP] == 0))


def _decide_colour_filters(frame: Frame, counts: NDArray[Any]) -> None:
    # Colour sensors are stored as one amplifier. The pattern of several would change its phase from one to the next.
    may_show_pattern = len(frame.detector.amps) == 1
    frame.has_colour_filters = names_colour_filters(frame.header) or (may_show_pattern and shows_colour_filters(counts))
