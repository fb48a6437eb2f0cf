"""Compute the value of each verification test from the metrics of a pipeline.

The tests and their names follow the LSST package cp_verify (technical note DMTN-101), but the statistics differ: a mean
is compared with its own standard error; noise also has a lower limit, to find dead amplifiers; the expected noise of a
flat includes the read noise; and scatter is relative to the mean. The functions are pure. The limits are data; see
`payloads.verification.thresholds`.
"""

import math
import statistics
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from payloads.combine.sampling import PAIR_ROW_STEP
from payloads.measured import Metric, get_number
from payloads.verification.models import Subject, VerificationScope
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.base.runtime.numbers import clamp
from rapid.definitions.camera.models import Amp, Box

if TYPE_CHECKING:
    from payloads.isr import overscan_noise
else:
    overscan_noise = lazy_module("payloads.isr.overscan_noise")  # so that scheduling code need not load numpy

OVERSCAN_NOISE_UNCERTAINTY = 0.25
"""Fractional uncertainty of the noise that subtracting the overscan adds.

The median of a few integer pixel values scatters more than the formula for continuous Gaussian noise predicts.
"""


CORNER_PX = 200
"""Side of the measured readout corner [px], as in the LSST package cp_verify; half the amp if that is smaller."""

MIN_WORKING_NOISE_RATIO = 0.8
"""Lowest ratio of a working amplifier's read noise to its nominal one. Less noise indicates a dead amplifier."""

OFFSET_DRIFT_E = 3.0
"""Typical drift of the offset within a night for a camera without overscan [electron]."""

BIAS_STRUCTURE_E = 1.5
"""Typical level that remains of the bias after the overscan is subtracted [electron]."""

OFFSET_SLOPE_E = 20.0
"""Typical difference of the offset between the two halves of a sensor [electron]."""

HARMFUL_OFFSET_SIGMA = 1.5
"""Offset that is harmful, in units of a pixel's noise. It nearly doubles the error of an unlit pixel."""

HARMFUL_NOISE_RISE = 0.5
"""Relative rise of the noise that is a fault. It more than doubles the variance."""

HARMFUL_FLAT_PATTERN = 0.03
"""Relative rms by which a flat must differ from its master to be a fault. Dust and another lamp cause less."""

ELECTRONICS_TESTS = {
    "bias": frozenset({"READ_NOISE", "NOISE", "CR_NOISE", "INPUT_SCATTER"}),
    "dark": frozenset({"READ_NOISE", "NOISE", "INPUT_SCATTER"}),
    "flat": frozenset({"READ_NOISE", "NOISE", "GAIN"}),
    "ptc": frozenset({"GAIN", "NOISE"}),
}
"""Tests against the gain and read noise in the camera's definition. If these are guesses, the tests only warn.

Nobody has then confirmed how noisy the camera is. The overscan does not tell, because it lacks the spurious charge and the
bad columns of the image area.
"""


@dataclass(frozen=True)
class Statistic:
    """The value of a test.

    Attributes
    ----------
    value
        The value, or None if it could not be measured. ``note`` then gives the reason.
    error
        Standard error of the value, if it is known.
    is_in_standard_errors
        Whether the limits are in standard errors, so that the value is divided by its error.
    harm
        The size of the deviation, relative to one that harms images or shows a new fault; None if the limits alone tell.
    """

    value: float | None = None
    error: float | None = None
    is_in_standard_errors: bool = False
    note: str = ""
    harm: float | None = None


@dataclass(frozen=True)
class AmpInputs:
    """The metrics of one amplifier, with the metadata that the tests need.

    Attributes
    ----------
    metrics
        Metrics of the amp from `payloads.calib_stats.payload`; for a new calib, also the metrics of its build.
    level_e
        Median of all amps' levels in the detector [electron]; None if unknown.
    n_inputs
        Number of exposures in the calib if this exposure is one of them; otherwise 0.
    lacks_bias
        Whether no master bias was subtracted.
    """

    metrics: Mapping[str, Metric]
    amp: Amp
    subject: Subject
    kind: str
    dark_time_s: float | None = None
    level_e: float | None = None
    n_inputs: int = 0
    lacks_bias: bool = False

    def number(self, name: str) -> float | None:
        """Return a metric if it is a finite number."""
        return get_number(self.metrics, name)


@dataclass(frozen=True)
class DetectorInputs:
    """The metrics of one detector."""

    metrics: Mapping[str, Metric]
    metrics_by_amp: Mapping[str, Mapping[str, Metric]]
    kind: str


def _overscans(amp: Amp) -> list[tuple[Box, int, int]]:
    """Return each overscan with its number of used pixels per line, and its number of lines."""
    overscans = []
    if amp.serial_overscan is not None:
        overscans.append((amp.serial_overscan, amp.serial_overscan.width, amp.trimmed.height))
    if amp.parallel_overscan is not None:
        overscans.append((amp.parallel_overscan, amp.parallel_overscan.height, amp.trimmed.width))
    return [(box, overscan_noise.n_used_pixels(size), n_lines) for box, size, n_lines in overscans]


def mean_error(amp: Amp, stdev: float, n_px: float) -> float:
    """Return the standard error of an amp's mean level.

    The noise of the pixels averages out over their number, the noise of the overscan levels over the number of rows or
    columns. The largest part comes from the few rows of the parallel overscan: errors of their levels are common to all
    columns. On an LSSTCam amp this part is 0.03 of the read noise, three times all others together.
    """
    overscans = _overscans(amp)
    variance = 1.0 / max(n_px, 1.0)
    variance += sum(overscan_noise.median_variance_ratio(n_pixels) / n_lines for _, n_pixels, n_lines in overscans)
    if amp.serial_overscan is not None and amp.parallel_overscan is not None:
        variance += math.prod(overscan_noise.median_variance_ratio(n_pixels) for _, n_pixels, _ in overscans)
    return stdev * math.sqrt(variance)


def _variance_after_subtraction(inputs: AmpInputs, variance: float) -> float:
    """Return the variance of a pixel after the subtraction of a calib.

    If the exposure is one of the calib's inputs, their noise is correlated and partly cancels. Otherwise the variance
    of the calib is added.
    """
    if inputs.n_inputs > 1:
        # Darks are scaled to this one's length, and so are their noise and that of the master bias in them.
        scale = inputs.number("input_scale_mean") or 1.0
        squared_scale = inputs.number("input_scale_mean_square") or 1.0
        bias_variance = (1.0 - scale) ** 2 * (inputs.number("residual_bias_variance_e2") or 0.0)
        return variance * (1.0 + (squared_scale - 2.0) / inputs.n_inputs) + bias_variance
    magnification = inputs.number("residual_flat_factor") or 1.0
    return variance + (inputs.number("residual_calib_variance_e2") or 0.0) * magnification**2


def _has_certified_noise(inputs: AmpInputs) -> bool:
    return inputs.metrics.get("read_noise_source") == "ptc"


def _expected_read_noise(inputs: AmpInputs) -> float | None:
    """Return the expected read noise [electron]: the certified value, else the measured one, else the nominal one.

    Without certified gains, it is the larger of the last two, because the camera definition may be out of date. A
    guessed nominal value is ignored if there is a measurement.
    """
    expected, measured = inputs.number("read_noise_expected_e"), _measured_noise(inputs)
    if expected is not None and _has_certified_noise(inputs):
        return expected
    if inputs.metrics.get("read_noise_source") == "bias" and inputs.number("input_scatter_electron") is None:
        return expected  # the scatter of a single bias would also include the noise of the subtracted master bias
    if measured is not None and (inputs.amp.is_guess or not inputs.amp.has_overscan):
        return measured
    candidates = [value for value in (measured, expected, inputs.amp.read_noise) if value is not None]
    return max(candidates, default=None)


def _measured_noise(inputs: AmpInputs) -> float | None:
    """Return the measured read noise [electron].

    It is measured in the overscan. Without an overscan, it is the scatter between biases, or within a single bias.
    """
    if inputs.amp.has_overscan:
        return inputs.number("read_noise_electron")
    if inputs.kind != "bias":
        is_from_bias = inputs.metrics.get("read_noise_source") == "bias"
        return inputs.number("read_noise_expected_e") if is_from_bias else None
    names = ("input_scatter_electron", "residual_stdev_e", "stdev_e")
    return next((value for name in names if (value := inputs.number(name)) is not None), None)


def _includes_fixed_pattern(inputs: AmpInputs) -> bool:
    """Return whether the measured read noise is only an upper limit, because no master bias has removed the pattern."""
    if inputs.amp.has_overscan or inputs.kind != "bias":
        return False
    return all(inputs.number(name) is None for name in ("input_scatter_electron", "residual_stdev_e"))


_NO_CALIB_NOTE = "there is no certified calib to subtract"


def _residual_mean(inputs: AmpInputs) -> Statistic:
    mean, stdev, n_px = (inputs.number(name) for name in ("residual_mean_e", "residual_stdev_e", "residual_n_px"))
    if mean is None or stdev is None or n_px is None:
        return Statistic(note=_NO_CALIB_NOTE)
    # The measured scatter already includes that of the calib's pixels and overscan levels.
    return Statistic(
        mean, mean_error(inputs.amp, stdev, n_px), is_in_standard_errors=True, harm=_find_offset_harm(mean, stdev)
    )


def _find_offset_harm(offset_e: float, noise_e: float) -> float | None:
    return abs(offset_e) / (HARMFUL_OFFSET_SIGMA * noise_e) if noise_e > 0 else None


def _corner_offset(inputs: AmpInputs) -> Statistic:
    offset = inputs.number("amp_corner_e")
    if offset is None:
        return Statistic(note="too few good pixels in the corner")
    stdev = inputs.number("residual_stdev_e") or inputs.number("stdev_e")
    if stdev is None:
        return Statistic(offset)
    corner = find_readout_corner(inputs.amp)
    error = mean_error(inputs.amp.model_copy(update={"trimmed": corner}), stdev, corner.width * corner.height)
    has_master = inputs.number("residual_stdev_e") is not None
    return Statistic(offset, error, harm=_find_offset_harm(offset, stdev) if has_master else 0.0)


def find_readout_corner(amp: Amp) -> Box:
    """Return the box of the pixels that are read first."""
    box = amp.trimmed
    width, height = min(CORNER_PX, box.width // 2), min(CORNER_PX, box.height // 2)
    x0 = box.x1 - width if amp.flip_x else box.x0
    y0 = box.y1 - height if amp.flip_y else box.y0
    return Box(x0=x0, y0=y0, width=width, height=height)


def _gain_ratio(inputs: AmpInputs) -> float:
    """Return the gain measured in pairs of flats over the gain in use; 1 if the latter is trusted.

    With a wrong gain, photon noise is wrong by the root of this ratio, although the flat is not affected. Where the test
    GAIN tolerates a wrong gain, the test NOISE must therefore not fail for it.
    """
    is_uncertain = inputs.amp.is_guess or not inputs.amp.has_overscan
    ratio = inputs.number("gain_pair_ratio") or inputs.number("residual_gain_ratio")
    return ratio if is_uncertain and ratio is not None and ratio > 0 else 1.0


def _excess_noise(inputs: AmpInputs) -> Statistic:
    stdev, mean, n_px = (inputs.number(name) for name in ("residual_stdev_e", "residual_mean_e", "residual_n_px"))
    read_noise = _expected_read_noise(inputs)
    if stdev is None or mean is None or n_px is None:
        return Statistic(note=_NO_CALIB_NOTE)
    if read_noise is None or read_noise <= 0:
        return Statistic(note="the read noise is not known")
    signal_e = 0.0
    if inputs.kind == "flat":
        # Flat-fielding magnifies the noise where the light is vignetted.
        magnification = inputs.number("residual_flat_factor") or 1.0
        signal_e = max(mean, 0.0) * magnification / _gain_ratio(inputs) + (magnification**2 - 1.0) * read_noise**2
        stdev = math.sqrt(max(stdev**2 - (inputs.number("residual_gradient_variance_e2") or 0.0), 0.0))
    elif inputs.kind == "dark":
        # Add the noise of the subtracted dark current.
        signal_e = max(inputs.number("mean_e") or 0.0, 0.0)
    factor = overscan_noise.overscan_variance_factor(inputs.amp)
    expected = math.sqrt(_variance_after_subtraction(inputs, read_noise**2 * factor + signal_e))
    if stdev < expected and (measured := inputs.number("read_noise_electron")) and not _has_certified_noise(inputs):
        # An amplifier may be quieter than its nominal value, so only a deficit that its overscan does not share counts.
        lowest_noise = clamp(measured, MIN_WORKING_NOISE_RATIO * read_noise, read_noise)
        expected = max(stdev, math.sqrt(_variance_after_subtraction(inputs, lowest_noise**2 * factor + signal_e)))
    # The noise added by a short overscan is known to about 25 %, which is treated as three standard errors.
    error = 1.0 / math.sqrt(2.0 * n_px) + OVERSCAN_NOISE_UNCERTAINTY / 3.0 * (math.sqrt(factor) - 1.0)
    if inputs.amp.has_overscan and (inputs.amp.is_guess or inputs.amp.serial_overscan is None):
        # The read noise is then estimated from the overscan alone, so the sampling error of that estimate is added.
        error += read_noise**2 / (read_noise**2 + signal_e) / math.sqrt(_n_read_noise_pixels(inputs.amp))
    excess = stdev / expected - 1.0
    harm = abs(excess) / HARMFUL_NOISE_RISE
    if inputs.kind == "flat" and excess > 0 and mean > 0:
        harm = math.sqrt(stdev**2 - expected**2) / mean / HARMFUL_FLAT_PATTERN
    return Statistic(excess, error, harm=harm)


def _cosmic_ray_noise(inputs: AmpInputs) -> Statistic:
    stdev, stdev_without_cr = inputs.number("residual_stdev_e"), inputs.number("cr_noise_e")
    if stdev is None or stdev_without_cr is None or stdev_without_cr <= 0:
        return Statistic(note=_NO_CALIB_NOTE)
    return Statistic((stdev - stdev_without_cr) / stdev_without_cr)


def _read_noise_ratio(inputs: AmpInputs) -> Statistic:
    measured = _measured_noise(inputs)
    if measured is None:
        return Statistic(note="there is no overscan")
    if inputs.amp.read_noise <= 0:
        return Statistic(note="the camera's definition has no nominal value")
    ratio = measured / inputs.amp.read_noise
    error = ratio / math.sqrt(2.0 * _n_read_noise_pixels(inputs.amp))
    # An amplifier that has always been noisy is no news. Nor is one that differs from an outdated nominal value.
    usual = inputs.number("read_noise_usual_e")
    harm = abs(measured / usual - 1.0) / HARMFUL_NOISE_RISE if usual else None
    if ratio > 1.0 and _includes_fixed_pattern(inputs):
        harm = 0.0
    return Statistic(ratio, error, harm=harm)


def _read_noise_consistent(inputs: AmpInputs) -> Statistic:
    measured, expected = _measured_noise(inputs), inputs.number("read_noise_expected_e")
    if measured is None:
        return Statistic(note="there is no overscan")
    if not _has_certified_noise(inputs) or not expected:
        return Statistic(note="there are no certified gains and read noises")
    return Statistic(measured / expected - 1.0, 1.0 / math.sqrt(2.0 * _n_read_noise_pixels(inputs.amp)))


def _n_read_noise_pixels(amp: Amp) -> int:
    """Return the number of pixels used to measure the read noise: those of the first overscan, or of the image."""
    return next(
        (n_pixels * n_lines for _, n_pixels, n_lines in _overscans(amp)), amp.trimmed.width * amp.trimmed.height
    )


def _metric(name: str, note: str = "not measured") -> Callable[[AmpInputs | DetectorInputs], Statistic]:
    def measure(inputs: AmpInputs | DetectorInputs) -> Statistic:
        value = get_number(inputs.metrics, name)
        return Statistic(value) if value is not None else Statistic(note=note)

    return measure


def _pair_gain(inputs: AmpInputs) -> Statistic:
    value = inputs.number("gain_pair_ratio")
    if value is None:
        return Statistic(note="there are no pairs of flats")
    n_px = inputs.amp.trimmed.width * inputs.amp.trimmed.height / PAIR_ROW_STEP
    return Statistic(value - 1.0, value * math.sqrt(2.0 / n_px))


def _difference_from_nominal(name: str, nominal: str, error: str = "") -> Callable[["AmpInputs"], Statistic]:
    """Return a function that gives a metric's fractional difference from its nominal value in the camera definition."""

    def measure(inputs: AmpInputs) -> Statistic:
        value, expected = inputs.number(name), float(getattr(inputs.amp, nominal))
        if value is None or expected <= 0:
            return Statistic(note="the fit has no value" if value is None else "the camera's definition has no value")
        uncertainty = inputs.number(error)
        return Statistic(value / expected - 1.0, uncertainty / expected if uncertainty is not None else None)

    return measure


def _fraction_of_pixels(name: str) -> Callable[["AmpInputs"], Statistic]:
    def measure(inputs: AmpInputs) -> Statistic:
        value = inputs.number(name)
        if value is None:
            return Statistic(note="not measured")
        return Statistic(value / (inputs.amp.trimmed.width * inputs.amp.trimmed.height))

    return measure


MIN_EXPOSURES_FOR_SCATTER = 5
"""Minimum number of exposures for the INPUT_SCATTER test. Fewer do not give a reliable scatter between exposures.
"""


def _input_scatter(inputs: AmpInputs) -> Statistic:
    if inputs.n_inputs < MIN_EXPOSURES_FOR_SCATTER:
        return Statistic(note="too few exposures")
    for unit in ("electron", "electron_per_s", "ratio"):
        scatter, expected = inputs.number(f"input_scatter_{unit}"), inputs.number(f"expected_scatter_{unit}")
        if scatter is not None and expected:
            # The subtracted overscan levels of rows and columns add to the scatter between exposures. This matters in
            # biases and darks, and is negligible beside the photon noise of a flat.
            factor = 1.0 if unit == "ratio" else overscan_noise.overscan_variance_factor(inputs.amp)
            return Statistic(scatter / (expected * math.sqrt(factor)) - 1.0)
    return Statistic(note="too few exposures")


def _dark_current(inputs: AmpInputs) -> Statistic:
    name = "calib_mean_electron_per_s" if inputs.subject is Subject.MASTER else "dark_current_e_per_s"
    value = inputs.number(name)
    if value is None:
        return Statistic(note="there is no dark time")
    time_s = max(inputs.dark_time_s or 1.0, 0.1)
    if not inputs.amp.has_overscan:  # The level drifts between the biases and the darks.
        return Statistic(value, OFFSET_DRIFT_E / time_s)

    error_e = mean_error(inputs.amp, inputs.number("stdev_e") or 0.0, inputs.number("n_used_px") or math.inf)
    if inputs.lacks_bias:
        error_e = math.hypot(error_e, BIAS_STRUCTURE_E)
    return Statistic(value, error_e / time_s or None)


def _level_relative_to_detector(inputs: AmpInputs) -> Statistic:
    mean = inputs.number("residual_mean_e")
    if mean is None:
        return Statistic(note=_NO_CALIB_NOTE)
    if not inputs.level_e or inputs.level_e <= 0:
        return Statistic(note="there is no light")
    return Statistic(mean / inputs.level_e - 1.0)


_EVERY_IMAGE_MEASURES: dict[str, Callable[[AmpInputs], Statistic]] = {
    "NOISE": _excess_noise,
    "READ_NOISE": _read_noise_ratio,
    "READ_NOISE_CONSISTENT": _read_noise_consistent,
    "INPUT_SCATTER": _input_scatter,
    "PIXELS": _fraction_of_pixels("n_pixels_without_input"),
}

_UNLIT_IMAGE_MEASURES: dict[str, Callable[[AmpInputs], Statistic]] = {
    **_EVERY_IMAGE_MEASURES,
    "MEAN": _residual_mean,
    "CR_NOISE": _cosmic_ray_noise,
    "AMP_CORNER": _corner_offset,
    "BIAS_SHIFTS": _metric("n_bias_shifts"),
}

AMP_MEASURES: dict[str, dict[str, Callable[[AmpInputs], Statistic]]] = {
    "bias": {**_UNLIT_IMAGE_MEASURES, "LEVEL": _metric("calib_mean_electron")},
    "dark": {**_UNLIT_IMAGE_MEASURES, "DARK_CURRENT": _dark_current, "HOT_PIXELS": _fraction_of_pixels("n_hot_px")},
    "flat": {
        **_EVERY_IMAGE_MEASURES,
        "RATIO": _level_relative_to_detector,
        "LEVEL": _metric("mean_e"),
        "SATURATED": _fraction_of_pixels("n_saturated"),
        "GAIN": _pair_gain,
    },
    "ptc": {
        "GAIN": _difference_from_nominal("gain", "gain", "gain_error"),
        "NOISE": _difference_from_nominal("read_noise", "read_noise"),
        "TURNOFF": _metric("turnoff_electron", "the fit has no value"),
        "A00": _metric("a00_per_electron", "the fit has no value"),
        "CHI2": _metric("chi2_per_dof", "the fit has no value"),
    },
    "linearity": {
        "RESIDUAL": _metric("residual_max_percent", "there are no flats of increasing level to fit"),
        "CORRECTION": _metric("correction_max_percent", "there are no flats of increasing level to fit"),
    },
    "crosstalk": {
        "RESIDUAL": _metric("n_residual", "no other amp had bright pixels at the matching positions"),
        "COEFFICIENT": _metric("coefficient_max", "no other amp had bright pixels at the matching positions"),
    },
    "defects": {
        "FRACTION": _metric("defect_fraction"),
        "OUTLIERS": _metric("unmasked_outlier_fraction"),
    },
}


def _amp_level_scatter(inputs: DetectorInputs) -> Statistic:
    means = [
        mean
        for amp_metrics in inputs.metrics_by_amp.values()
        if (mean := get_number(amp_metrics, "residual_mean_e")) is not None
    ]
    average = statistics.fmean(means) if means else 0.0
    if len(means) < 2 or average <= 0:
        return Statistic(note="fewer than two amps have light" if means else _NO_CALIB_NOTE)
    return Statistic(statistics.pstdev(means) / average)


def _input_level_scatter(inputs: DetectorInputs) -> Statistic:
    scatter = get_number(inputs.metrics, "input_level_scatter_electron")
    if scatter is None:
        return Statistic(note="not measured")
    if inputs.kind != "flat":
        return Statistic(scatter)
    mean = get_number(inputs.metrics, "input_level_mean_electron")
    return Statistic(scatter / mean) if mean and mean > 0 else Statistic(note="there is no light")


def _uneven_light(inputs: DetectorInputs) -> Statistic:
    value, time_s = (get_number(inputs.metrics, name) for name in ("uneven_light_e_per_s", "input_time_s"))
    if value is None or not time_s:
        return Statistic(note="not measured")
    # In a short dark, a slope of the offset would otherwise look like much light.
    return Statistic(value, (OFFSET_SLOPE_E if inputs.metrics.get("includes_bias") else OFFSET_DRIFT_E) / time_s)


def is_applicable(test: str, kind: str, metrics: Mapping[str, Metric]) -> bool:
    """Return whether a test has a meaning for the exposure or calib with these metrics."""
    if test in _METRIC_BY_OPTIONAL_TEST:
        return _METRIC_BY_OPTIONAL_TEST[test] in metrics
    if test in {"DARK_CURRENT", "NOISE"} and metrics.get("includes_bias"):
        return False  # the dark current, which gives the expected noise, cannot be told from the offset
    return not metrics.get("is_imported") or test == "PIXELS" or (kind, test) == ("bias", "LEVEL")


_METRIC_BY_OPTIONAL_TEST = {
    "LIGHT": "uneven_light_e_per_s",
    "PATCH": "lit_patch_sigma",
    "STARS": "n_stars_in_flat",
    "ZEROS": "zero_px_fraction",
}
"""The tests whose metrics a stored build may lack."""

_BUILD_MEASURES = {"LEVELS": _input_level_scatter, "CLIPPED": _metric("n_clipped_fraction")}

DETECTOR_MEASURES: dict[str, dict[str, Callable[[DetectorInputs], Statistic]]] = {
    "bias": {**_BUILD_MEASURES, "ZEROS": _metric("zero_px_fraction")},
    "dark": {**_BUILD_MEASURES, "LIGHT": _uneven_light, "PATCH": _metric("lit_patch_sigma")},
    "flat": {**_BUILD_MEASURES, "SCATTER": _amp_level_scatter, "STARS": _metric("n_stars_in_flat")},
    "ptc": {"N_PAIRS": _metric("n_pairs")},
    "linearity": {"N_LEVELS": _metric("n_levels")},
    "crosstalk": {},
    "defects": {"FRACTION": _metric("defect_fraction"), "BAD_COLUMNS": _metric("n_bad_columns")},
}


def _exposure_scatter(levels_e: Mapping[str, float]) -> Statistic:
    levels = list(levels_e.values())
    average = statistics.fmean(levels) if levels else 0.0
    if len(levels) < 2 or average <= 0:
        return Statistic(note="fewer than two detectors have light")
    return Statistic(statistics.pstdev(levels) / average)


EXPOSURE_MEASURES: dict[str, dict[str, Callable[[Mapping[str, float]], Statistic]]] = {
    "flat": {"SCATTER": _exposure_scatter}
}


def known_tests(kind: str, scope: VerificationScope) -> frozenset[str]:
    """Return the names of the tests of a kind, for amps, detectors or exposures."""
    if scope is VerificationScope.AMP:
        return frozenset(AMP_MEASURES.get(kind, {}))
    if scope is VerificationScope.DETECTOR:
        return frozenset(DETECTOR_MEASURES.get(kind, {}))
    return frozenset(EXPOSURE_MEASURES.get(kind, {}))
