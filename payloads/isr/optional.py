"""Optional steps after the main ISR pass: deferred charge, brighter-fatter, cosmic rays, and bias level stability.

The first two need the charge as it was in the silicon. The flat and dark corrections are therefore undone before them
and applied again afterwards, as in lsst.ip.isr. This costs extra passes over the image only if these steps are
selected. All steps work in place.
"""

from collections.abc import Container

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.array_pool import ArrayPool
from payloads.isr.assemble import bin_image
from payloads.isr.brighter_fatter import BrighterFatterConfig, correct_brighter_fatter
from payloads.isr.cosmic_rays import CosmicRayConfig, find_cosmic_rays
from payloads.isr.cti import correct_serial_cti, cti_parameters
from payloads.isr.edge_bleeds import count_flooded_rows
from payloads.isr.fused import readonly
from payloads.isr.inputs import IsrInputs, IsrPlanes
from payloads.isr.stability import correlate_levels, drop_shifts_from_drift, find_bias_shifts
from payloads.kernel import kernel
from payloads.plugin import Frame, PayloadConfig
from payloads.quantiles import median
from rapid.definitions.exposure.models import ImageType


class OptionalSteps(PayloadConfig):
    """Selection and settings of the optional ISR steps; part of the configuration of payload ``isr``."""

    serial_cti: bool = Field(default=False, description="Correct deferred charge with the calib serial_cti.")
    brighter_fatter: bool = Field(
        default=False, description="Correct the brighter-fatter effect with the kernel in the calib brighter_fatter."
    )
    brighter_fatter_limits: BrighterFatterConfig = BrighterFatterConfig()
    cosmic_rays: bool = Field(default=True, description="Flag cosmic rays (plane CR).")
    cosmic_ray_search: CosmicRayConfig = CosmicRayConfig()


@kernel
def _undo_dark_and_flat(
    image: NDArray[np.float32], flat: NDArray[np.float32], dark: NDArray[np.float32], dark_scale: np.float32
) -> None:
    """Undo flat and dark: multiply, then add. Arguments of shape (0, 0) are left out."""
    for y in range(image.shape[0]):
        for x in range(image.shape[1]):
            if flat.shape[0] > 0 and flat[y, x] > np.float32(0):
                image[y, x] *= flat[y, x]
            if dark.shape[0] > 0 and np.isfinite(dark[y, x]):
                image[y, x] += dark[y, x] * dark_scale


@kernel
def _apply_dark_and_flat(
    image: NDArray[np.float32], flat: NDArray[np.float32], dark: NDArray[np.float32], dark_scale: np.float32
) -> None:
    """Subtract dark, divide by flat."""
    for y in range(image.shape[0]):
        for x in range(image.shape[1]):
            if dark.shape[0] > 0 and np.isfinite(dark[y, x]):
                image[y, x] -= dark[y, x] * dark_scale
            if flat.shape[0] > 0 and flat[y, x] > np.float32(0):
                image[y, x] /= flat[y, x]


def _measure_stability(frame: Frame, inputs: IsrInputs, planes: IsrPlanes, excluded_amps: Container[str]) -> None:
    """Add each amp's bias shifts and its strongest correlation with another amp; None without overscan."""
    layout = inputs.layout
    has_levels = inputs.serial_overscan and layout.serial_columns is not None
    levels = planes.serial_levels[:, layout.data.y0 : layout.data.y1]
    correlation = np.full((len(layout.names), len(layout.names)), np.nan)
    if has_levels:
        correlation = np.abs(correlate_levels(levels))
        np.fill_diagonal(correlation, np.nan)
        is_excluded = np.array([name in excluded_amps for name in layout.names])
        correlation[is_excluded] = correlation[:, is_excluded] = np.nan
    n_shifts = 0
    shifts_by_amp = find_bias_shifts(levels) if has_levels else []
    if frame.strips is not None:
        shifts_by_amp = [drop_shifts_from_drift(shifts, frame.strips.strip_height) for shifts in shifts_by_amp]
    elif any(shifts_by_amp) and frame.info.image_type is not ImageType.FLAT:
        n_flooded = count_flooded_rows(planes.image, planes.mask, frame.detector.amps)
        shifts_by_amp = [[shift for shift in shifts if shift.row > n_flooded] for shifts in shifts_by_amp]
    for index, name in enumerate(layout.names):
        is_measured = has_levels and name not in excluded_amps
        shifts = shifts_by_amp[index] if is_measured else []
        n_shifts += len(shifts)
        largest_shift = max(shifts, key=lambda shift: abs(shift.size_adu), default=None)
        finite_correlations = correlation[index][np.isfinite(correlation[index])]
        frame.amps.setdefault(name, {}).update(
            n_bias_shifts=len(shifts) if is_measured else None,
            bias_shift_adu=largest_shift.size_adu if largest_shift else None,
            level_correlation_max=float(finite_correlations.max()) if len(finite_correlations) else None,
        )
    finite_correlations = correlation[np.isfinite(correlation)]
    frame.metrics["n_bias_shifts"] = n_shifts if has_levels else None
    frame.metrics["level_correlation_max"] = float(finite_correlations.max()) if len(finite_correlations) else None


def apply_optional_steps(
    frame: Frame,
    inputs: IsrInputs,
    planes: IsrPlanes,
    steps: OptionalSteps,
    workspace: ArrayPool,
    *,
    excluded: Container[str] = (),
) -> None:
    """Apply the selected steps whose calibs exist; record them in ``applied``, ``calib_ids`` and the metrics.

    Parameters
    ----------
    frame
        Provides camera, unit and calibs; its planes are not used.
    inputs
        Inputs of the main ISR pass (`payloads.isr.fused`).
    planes
        The result of that pass, changed in place. The binned image is updated too.
    excluded
        Excluded amps, which are not measured.

    Raises
    ------
    PayloadError
        Raised for a calib with invalid values.
    """
    _measure_stability(frame, inputs, planes, excluded)
    is_in_electrons = frame.unit == "electron"
    brighter_fatter_calib = frame.calibs.get("brighter_fatter") if steps.brighter_fatter and is_in_electrons else None
    serial_cti_calib = frame.calibs.get("serial_cti") if steps.serial_cti and is_in_electrons else None
    layout = inputs.layout
    moves_charge = brighter_fatter_calib is not None or serial_cti_calib is not None
    if moves_charge:
        strip_inputs = inputs.with_calibs_cut_to_strips()
        flat = readonly(strip_inputs.flat, np.float32, 2)
        dark = readonly(strip_inputs.dark, np.float32, 2)
        dark_scale = np.float32(inputs.dark_scale)
        _undo_dark_and_flat(planes.image, flat, dark, dark_scale)
        if serial_cti_calib is not None:
            parameters = cti_parameters(serial_cti_calib.table, layout.names)
            correct_serial_cti(planes.image, layout.placements, layout.data, parameters)
            frame.calib_ids["serial_cti"] = serial_cti_calib.calib_id
            frame.applied.append("serial_cti")
        if brighter_fatter_calib is not None:
            correction = correct_brighter_fatter(
                planes.image,
                brighter_fatter_calib.image,
                config=steps.brighter_fatter_limits,
                workspace=workspace,
            )
            if not correction.has_diverged:
                frame.calib_ids["brighter_fatter"] = brighter_fatter_calib.calib_id
                frame.applied.append("brighter_fatter")
            frame.metrics["brighter_fatter_iterations"] = correction.n_iterations
            frame.metrics["brighter_fatter_converged"] = correction.has_converged
        _apply_dark_and_flat(planes.image, flat, dark, dark_scale)
        planes.block_means = None
    if steps.cosmic_rays:
        rays = find_cosmic_rays(
            planes.image,
            planes.variance,
            planes.mask,
            pixel_scale_arcsec=frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm,
            variance_per_unit=median(1.0 / inputs.electrons_per_unit),
            config=steps.cosmic_ray_search,
            may_have_stars=frame.info.image_type not in {ImageType.BIAS, ImageType.DARK},
        )
        if planes.block_means is not None:
            planes.block_means.flag_pixels(rays.pixels_yx)
        if not rays.has_too_many_hits:
            frame.applied.append("cosmic_rays")
        frame.metrics["n_cosmic_rays"] = None if rays.has_too_many_hits else rays.n_rays
        frame.metrics["n_cosmic_ray_px"] = None if rays.has_too_many_hits else rays.n_pixels
    if moves_charge or (steps.cosmic_rays and steps.cosmic_ray_search.repair):
        planes.binned[...] = bin_image(planes.image, 8)
