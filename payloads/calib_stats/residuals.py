"""Measure the residuals of a bias, dark or flat after correction with the certified calib, for its verification.

The long-term trends of a camera are measured on exposures without that correction. This module applies it separately
to check whether the calib still fits the camera, without running ISR a second time.
"""

import math

import numpy as np
from numpy.typing import NDArray

from payloads.calib_pixels import CalibPixels
from payloads.calib_stats.illumination import measure_illumination
from payloads.calib_stats.kernels import MIN_GOOD_PIXELS, NO_MASK, measure_region, sum_moments
from payloads.combine.kernels import N_SIGMA
from payloads.isr.calib_rows import CalibRows, make_calib_rows, read_calib_row
from payloads.isr.colours import make_grey
from payloads.isr.corrections import BIAS_SCATTER_KEY
from payloads.isr.gains import find_gain_change, find_gains_for_flat, find_measured_gains
from payloads.kernel import kernel
from payloads.mask import CR, NOT_FOR_STATISTICS
from payloads.measured import as_finite_float
from payloads.plugin import CalibPlane, Frame, Metric
from payloads.verification.measures import find_readout_corner
from rapid.definitions.camera.models import Amp
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError

ROW_STEP = 16
"""Step between the rows that are used for the level of a flat."""

STRIP_ROWS = 64
"""Number of rows that are processed together, so that temporary arrays stay small."""

RESIDUAL_METRICS = (
    "read_noise_expected_e",
    "read_noise_source",
    "amp_corner_e",
    "residual_mean_e",
    "residual_stdev_e",
    "residual_n_px",
    "residual_calib_variance_e2",
    "cr_noise_e",
)
"""Metrics added for each amp."""


def residual_image(frame: Frame) -> NDArray[np.float32] | None:
    """Return the image corrected with the certified calib of the same kind, as if the exposure were not one of its inputs.

    Returns
    -------
    residual : ndarray of shape (height, width), float32, the frame's unit
        For a bias, minus the bias; for a dark, minus the dark current for its time; for a flat, divided by the flat.
        The frame's own image if it was already corrected; None without a calib, or if the calib has no other exposure.

    Raises
    ------
    PayloadError
        Raised if the calib has another size than the detector.
    """
    residual = _apply_certified_calib(frame)
    calib = frame.calibs.get(frame.info.image_type.value)
    variance = None if calib is None else calib.variance_pixels
    if residual is None or calib is None or variance is None or not _is_input_of_calib(frame, calib):
        return residual
    n = len(calib.inputs)
    if n < 2:
        return None
    # The calib contains 1 / n of this exposure's noise and faults, so subtracting it has removed that part. It is
    # restored here, except in outlying pixels, which the build clipped and which are therefore not in the calib.
    level = float(np.nanmedian(residual[::ROW_STEP])) if frame.info.image_type is ImageType.FLAT else 0.0
    restored = residual.copy() if residual is frame.image else residual
    for first in range(0, len(restored), STRIP_ROWS):
        rows = slice(first, first + STRIP_ROWS)
        deviation = restored[rows] - np.float32(level)
        is_in_calib = np.abs(deviation) <= N_SIGMA * _calib_to_electrons(frame, level) * np.sqrt(n * variance[rows])
        restored[rows] += np.where(is_in_calib, deviation / np.float32(n - 1), np.float32(0))
    return restored


def _is_input_of_calib(frame: Frame, calib: CalibPlane) -> bool:
    return frame.info.exposure_id in calib.inputs


def _calib_to_electrons(frame: Frame, level: float) -> float:
    """Return the factor from the calib's unit to electrons in the image."""
    if frame.info.image_type is ImageType.DARK:
        return frame.info.dark_time_s or frame.info.exposure_time_s or 0.0
    return level if frame.info.image_type is ImageType.FLAT else 1.0


def _apply_certified_calib(frame: Frame) -> NDArray[np.float32] | None:
    kind = frame.info.image_type.value
    if frame.image is None or kind in frame.applied:
        return frame.image
    if frame.unit != "electron" or kind not in {"bias", "dark", "flat"}:
        return None
    calib = frame.calibs.get(kind)
    if calib is None:
        return None
    if calib.pixels.shape != frame.image.shape:
        raise PayloadError(
            f"{kind} {calib.calib_id} has {calib.pixels.shape[::-1]} px, the image {frame.image.shape[::-1]}",
            calib_id=calib.calib_id,
        )
    frame.calib_ids[kind] = calib.calib_id
    factor = (frame.info.dark_time_s or frame.info.exposure_time_s) if kind == "dark" else 1.0
    if not factor:
        return None

    amps = frame.detector.amps
    gains = find_measured_gains(amps, frame.calibs.get("ptc"))
    out = None if frame.needs_variance else frame.variance
    if kind != "flat":
        return apply_calib(
            frame.image, calib.pixels, factor=factor * find_gain_change(amps, calib, gains), is_flat=False, out=out
        )
    residual = apply_calib(frame.image, calib.pixels, factor=1.0, is_flat=True, out=out)
    for amp, ratio in zip(amps, find_gains_for_flat(amps, calib, gains) / gains, strict=True):
        if ratio != 1.0:
            residual[amp.trimmed.slices] *= np.float32(ratio)
    return residual


def apply_calib(
    image: NDArray[np.float32],
    calib: CalibPixels,
    *,
    factor: float,
    is_flat: bool,
    out: NDArray[np.float32] | None = None,
) -> NDArray[np.float32]:
    """Return an image divided by a flat, with NaN where that is not positive, or minus a multiple of another calib."""
    corrected = np.empty(image.shape, dtype=np.float32) if out is None else out
    rows = make_calib_rows(calib, neutral=0.0, row_width=image.shape[1])
    _apply_calib(image, rows, np.float32(factor), is_flat, corrected)
    return corrected


@kernel(allocates=False, error_model="numpy")
def _apply_calib(
    image: NDArray[np.float32],
    calib: CalibRows,
    factor: np.float32,
    is_flat: bool,
    corrected: NDArray[np.float32],
) -> None:
    """Divide an image by a flat, giving NaN where it is not positive, or subtract a multiple of another calib."""
    values = calib.row
    for y in range(image.shape[0]):
        read_calib_row(calib, y, 0, image.shape[1])
        row, target = image[y], corrected[y]
        if is_flat:
            for x in range(row.shape[0]):
                ratio = row[x] / values[x]
                target[x] = ratio if values[x] > np.float32(0) else np.float32(np.nan)
        else:
            for x in range(row.shape[0]):
                target[x] = row[x] - factor * values[x]


def _remove_colours(frame: Frame, residual: NDArray[np.float32] | None) -> NDArray[np.float32] | None:
    """Return a colour sensor's residual with one level in all colours; for a flat also with the noise of that level.

    Behind a narrow filter, one colour can get twenty times the light of another. Dividing by the master flat then
    magnifies the noise of the faint colour.
    """
    if residual is None or not frame.has_colour_filters:
        return residual
    residual = make_grey(residual)
    calib = frame.calibs.get("flat") if frame.info.image_type is ImageType.FLAT else None
    if calib is None:
        return residual
    level = np.float32(np.nanmedian(residual[::ROW_STEP]))
    for y, row in enumerate(residual):  # Whole planes for the intermediate results would double the worker's memory.
        row[:] = level + (row - level) * np.sqrt(np.maximum(calib.pixels[y], 0))
    return residual


def _readout_corner(amp: Amp) -> tuple[int, int, int, int]:
    """Return the box of the pixels that are read first."""
    corner = find_readout_corner(amp)
    return corner.x0, corner.y0, corner.x1, corner.y1


def _calib_variance(frame: Frame, amp: Amp, level: float) -> float | None:
    """Return the variance that the calib adds to a pixel of an amp [electron squared]; None if unknown."""
    calib = frame.calibs.get(frame.info.image_type.value)
    calib_variance = None if calib is None else calib.variance_pixels
    if calib is None or calib_variance is None or frame.image is None or calib_variance.shape != frame.image.shape:
        return None
    variance = calib_variance.measure_median(*amp.trimmed.slices) * _calib_to_electrons(frame, level) ** 2
    if _is_input_of_calib(frame, calib):
        variance *= len(calib.inputs) / (len(calib.inputs) - 1)  # the variance of the mean of the other inputs
    bias = frame.calibs.get("bias")
    if bias is not None and bias.inputs and calib.bias_inputs and (bias_variance := _bias_variance(frame, amp)):
        # The master bias's noise cancels if the dark was built with the same bias from darks of this length. It cancels
        # partly if the lengths differ, or if two biases share inputs.
        input_time_s = calib.table.get(amp.name, {}).get("input_harmonic_time_s")
        scale = _calib_to_electrons(frame, level) / input_time_s if input_time_s else 1.0
        n_common = len(set(bias.inputs) & set(calib.bias_inputs))
        variance += bias_variance * (
            1.0 + (scale**2 * len(bias.inputs) - 2 * scale * n_common) / len(calib.bias_inputs)
        )
    return variance if math.isfinite(variance) else None


def _bias_variance(frame: Frame, amp: Amp) -> float | None:
    """Return the variance of a pixel of the master bias that was subtracted [electron squared]; None if unknown."""
    bias = frame.calibs.get("bias") if "bias" in frame.applied else None
    if bias is None or bias.variance_pixels is None:
        return None
    return as_finite_float(bias.variance_pixels.measure_median(*amp.trimmed.slices))


def describe_usual_noise(bias: CalibPlane | None, amp: Amp) -> dict[str, Metric]:
    """Return the metric of the read noise that an amplifier had in the exposures of the master bias, if that is known."""
    row = bias.table.get(amp.name, {}) if bias else {}
    noise_e = row.get("expected_scatter_electron" if amp.has_overscan else BIAS_SCATTER_KEY)
    return {"read_noise_usual_e": noise_e} if noise_e else {}


def add_residuals(
    frame: Frame, metrics_by_amp: dict[str, dict[str, Metric]], *, clip_sigma: float, n_iterations: int
) -> None:
    """Add the metrics for verification to every amp, which must have its ``mean_e`` already.

    ``residual_mean_e``, ``residual_stdev_e`` and ``residual_n_px`` (clipped), ``residual_calib_variance_e2`` (what the calib
    itself adds to a pixel's variance), ``cr_noise_e`` (scatter of all pixels but
    cosmic rays and bad ones, not clipped), ``amp_corner_e``, and ``read_noise_expected_e`` with ``read_noise_source``:
    ptc, bias (for cameras without overscan) or camera, and ``read_noise_usual_e`` from the master bias. A flat of an amplifier with an uncertain gain also gets
    ``residual_gain_ratio``: the gain that was measured in the inputs of the master flat, over the gain in use. A dark
    gets ``residual_bias_variance_e2``, and a flat the metrics of `payloads.calib_stats.illumination.measure_illumination`.
    """
    if frame.image is None:
        return
    residual = _remove_colours(frame, residual_image(frame))
    mask = frame.mask
    ptc, bias = frame.calibs.get("ptc"), frame.calibs.get("bias")
    for amp in frame.detector.amps:
        amp_metrics = metrics_by_amp.setdefault(amp.name, {})
        if frame.amps.get(amp.name, {}).get("excluded"):
            amp_metrics |= dict.fromkeys(RESIDUAL_METRICS)
            continue
        ptc_noise = ptc.table.get(amp.name, {}).get("read_noise") if ptc else None
        if ptc_noise is not None and math.isfinite(ptc_noise) and ptc_noise > 0:
            amp_metrics |= {"read_noise_expected_e": float(ptc_noise), "read_noise_source": "ptc"}
        elif (
            not amp.has_overscan
            and bias is not None
            and (scatter := bias.table.get(amp.name, {}).get(BIAS_SCATTER_KEY))
        ):
            amp_metrics |= {"read_noise_expected_e": float(scatter), "read_noise_source": "bias"}
        else:
            amp_metrics |= {"read_noise_expected_e": amp.read_noise, "read_noise_source": "camera"}
        amp_metrics |= describe_usual_noise(bias, amp)
        gain = 1.0 if frame.unit == "electron" else amp.gain
        corner = measure_region(
            frame.image if residual is None else residual,
            mask,
            _readout_corner(amp),
            clip_sigma=clip_sigma,
            n_iterations=n_iterations,
        )
        # Without an overscan or a master bias, the corner's mean includes the offset of the analogue-to-digital converter.
        is_offset_removed = (
            amp.has_overscan or "bias" in (*frame.applied, *frame.info.applied_calibs) or residual is not None
        )
        amp_metrics["amp_corner_e"] = corner.mean * gain if corner and is_offset_removed else None
        amp_metrics |= dict.fromkeys(
            name for name in RESIDUAL_METRICS if name.startswith("residual_") or name == "cr_noise_e"
        )
        box = (amp.trimmed.x0, amp.trimmed.y0, amp.trimmed.x1, amp.trimmed.y1)
        if residual is None:
            if corner and is_offset_removed and frame.info.image_type is ImageType.DARK:
                # No dark was subtracted. The amp's mean is subtracted instead, so that dark current is not taken for a glow.
                mean_e = as_finite_float(amp_metrics.get("mean_e"))
                amp_metrics["amp_corner_e"] = None if mean_e is None else corner.mean * gain - mean_e
            continue
        flat = frame.calibs.get("flat") if frame.info.image_type is ImageType.FLAT else None
        if flat is not None and (amp.is_guess or not amp.has_overscan):
            amp_metrics["residual_gain_ratio"] = as_finite_float(flat.table.get(amp.name, {}).get("gain_pair_ratio"))
        statistics = measure_region(residual, mask, box, clip_sigma=clip_sigma, n_iterations=n_iterations)
        amp_metrics["residual_mean_e"] = statistics.mean * gain if statistics else None
        amp_metrics["residual_stdev_e"] = statistics.stdev * gain if statistics else None
        amp_metrics["residual_n_px"] = statistics.n_used if statistics else 0
        amp_metrics["residual_calib_variance_e2"] = _calib_variance(frame, amp, statistics.mean if statistics else 0.0)
        if frame.info.image_type is ImageType.DARK:
            amp_metrics["residual_bias_variance_e2"] = _bias_variance(frame, amp)
        if flat is not None and statistics is not None and not frame.has_colour_filters:
            amp_metrics |= measure_illumination(residual, flat.pixels, amp, statistics)
        if statistics is not None:
            float_max = float(np.finfo(np.float32).max)
            mask_bits = NO_MASK if mask is None else mask
            n, total, squares = sum_moments(
                residual, mask_bits, NOT_FOR_STATISTICS | CR, box, -float_max, float_max, statistics.mean
            )
            if n >= MIN_GOOD_PIXELS:
                amp_metrics["cr_noise_e"] = math.sqrt(max(squares - total * total / n, 0.0) / (n - 1)) * gain
