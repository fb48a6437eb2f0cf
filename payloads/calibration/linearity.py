"""Payload ``build_linearity``: measure the non-linearity of every amp, from flats with known exposure times."""

from dataclasses import dataclass
from itertools import pairwise
from typing import ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.calibration.ptc import TABLE_IMAGE
from payloads.calibration.sequence import calibrate_each, load_input_exposures
from payloads.combine.inputs import ValidityConfig, refuse_input
from payloads.gaussian import MAD_TO_SIGMA
from payloads.isr.linearity import correct, make_linearity_splines
from payloads.isr.payload import Isr, IsrConfig
from payloads.isr.statistics import clipped_statistics
from payloads.mask import CR, NOT_FOR_STATISTICS
from payloads.plugin import Frame
from payloads.quantiles import median
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError

MIN_LEVELS = 4
MAX_NODES = 24
"""Maximum number of nodes of a curve. Further levels are averaged, so that the spline does not follow the lamp's
noise.
"""
LEVEL_TOLERANCE = 0.02
"""Levels with a smaller fractional difference become one node."""
MIN_LEVEL_FRACTION = 0.02
"""Fraction of the brightest level below which deviations in percent come from the lamp rather than from the amp."""


class LinearityConfig(ValidityConfig):
    """Selection and calibration of the exposures."""

    min_levels: int = Field(default=MIN_LEVELS, ge=3, description="Minimum number of distinct exposure times.")
    max_level_fraction: float = Field(
        default=0.9, gt=0, le=1, description="Fraction of the saturation level up to which levels are fitted."
    )
    crosstalk: bool = Field(default=True, description="Correct crosstalk if there is a calib.")


@dataclass(frozen=True)
class LinearityCurve:
    """One amp's non-linearity.

    Attributes
    ----------
    rate : float
        Flux [electron/s], measured at faint levels.
    levels, corrections : ndarray of shape (n_nodes,), float64, electron
        Correction to subtract at each measured level.
    residual_percent
        Maximum deviation after correction, in percent of the signal, among the exposures not used for the nodes.
    """

    rate: float
    levels: NDArray[np.float64]
    corrections: NDArray[np.float64]
    residual_percent: float | None


def fit_linear_signal(times_s: NDArray[np.float64], measured: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return the signal of each exposure for a linear amp [electron]: rate times exposure time.

    The rate is that of faint light: a polynomial is fitted to the measured rate against level (a line with fewer than six
    levels, otherwise a parabola), and evaluated at level zero. Outliers beyond five standard deviations are removed once.

    Parameters
    ----------
    times_s, measured : ndarray of shape (n_exposures,), float64
    """
    rate = measured / times_s
    scale = float(measured.max())
    degree = 1 if len(np.unique(np.round(times_s, 6))) < 6 else 2
    # The photon noise of the mean is negligible. The lamp varies by about 0.1 %, and the bias by about 3 electrons.
    weights = 1.0 / np.hypot(1e-3, 3.0 / measured) / rate
    coefficients = np.polyfit(measured / scale, rate, degree, w=weights)
    deviations = np.abs(np.polyval(coefficients, measured / scale) - rate) * weights
    keep = deviations <= 5.0 * max(median(deviations) * MAD_TO_SIGMA, 0.1)
    if np.count_nonzero(keep) > degree + 2:
        coefficients = np.polyfit(measured[keep] / scale, rate[keep], degree, w=weights[keep])
    return np.asarray(times_s * np.polyval(coefficients, 0.0))


def _make_nodes(
    measured: NDArray[np.float64], deviations: NDArray[np.float64]
) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return mean level and deviation of groups of exposures with nearly the same level, in ascending order."""
    order = np.argsort(measured)
    groups: list[list[int]] = []
    for index in order:
        if groups and measured[index] - measured[groups[-1][0]] < LEVEL_TOLERANCE * measured[index]:
            groups[-1].append(int(index))
        else:
            groups.append([int(index)])
    while len(groups) > MAX_NODES:
        nearest = int(np.argmin([measured[b[0]] - measured[a[-1]] for a, b in pairwise(groups)]))
        groups[nearest : nearest + 2] = [groups[nearest] + groups[nearest + 1]]
    levels = np.array([measured[group].mean() for group in groups])
    return levels, np.array([np.median(deviations[group]) for group in groups])


def fit_curves(times_s: NDArray[np.float64], measured: NDArray[np.float64]) -> list[LinearityCurve | None]:
    """Return every amp's curve.

    Parameters
    ----------
    times_s : ndarray of shape (n_exposures,), float64
    measured : ndarray of shape (n_amps, n_exposures), float64, electron
        Mean levels; NaN for missing ones.

    Returns
    -------
    curves
        None for an amp with too few levels.

    Notes
    -----
    All amps see the same lamp. So the median deviation of an exposure from the amps' smooth curves is attributed to
    flicker of the lamp, and removed. A smooth deviation that is common to all amps counts as non-linearity, and is kept.
    """
    n_amps = len(measured)
    linear_signal = np.full_like(measured, np.nan)
    for amp in range(n_amps):
        good = np.isfinite(measured[amp]) & (measured[amp] > 0)
        if len(np.unique(np.round(times_s[good], 6))) >= MIN_LEVELS:
            linear_signal[amp, good] = fit_linear_signal(times_s[good], measured[amp, good])
    flicker = _estimate_flicker(times_s, measured, linear_signal)
    curves: list[LinearityCurve | None] = []
    for amp in range(n_amps):
        good = np.isfinite(linear_signal[amp])
        if not good.any():
            curves.append(None)
            continue
        levels, expected = measured[amp, good], linear_signal[amp, good] * (1.0 + flicker[good])
        rate = float(linear_signal[amp, good][0] / times_s[good][0])
        nodes, corrections = _make_nodes(levels, levels - expected)
        curves.append(LinearityCurve(rate, nodes, corrections, _measure_residual(times_s[good], levels, expected)))
    return curves


def _estimate_flicker(
    times_s: NDArray[np.float64], measured: NDArray[np.float64], linear_signal: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Return the fractional excess of light in each exposure, relative to its exposure time."""
    deviation_from_trend = np.full_like(measured, np.nan)
    for amp in range(len(measured)):
        good = np.isfinite(linear_signal[amp])
        if np.count_nonzero(good) < 2 * MIN_LEVELS:
            continue
        deviations = measured[amp, good] / linear_signal[amp, good] - 1.0
        smooth = np.polyval(np.polyfit(times_s[good] / times_s.max(), deviations, 3), times_s[good] / times_s.max())
        deviation_from_trend[amp, good] = deviations - smooth
    flicker = np.zeros(measured.shape[1])
    has_estimate = np.count_nonzero(np.isfinite(deviation_from_trend), axis=0) >= 2
    if has_estimate.any():
        flicker[has_estimate] = np.nanmedian(deviation_from_trend[:, has_estimate], axis=0)
    return flicker


def _measure_residual(
    times_s: NDArray[np.float64], levels: NDArray[np.float64], expected: NDArray[np.float64]
) -> float | None:
    """Return the largest deviation [percent] of every second exposure, after a correction from the others."""
    order = np.argsort(times_s, kind="stable")
    fitted, tested = order[::2], order[1::2]
    if len(fitted) < MIN_LEVELS or len(tested) < MIN_LEVELS:
        return None
    nodes, corrections = _make_nodes(levels[fitted], (levels - expected)[fitted])
    bright = tested[(levels[tested] > MIN_LEVEL_FRACTION * levels.max()) & (levels[tested] <= nodes[-1])]
    if not len(bright):
        return None
    curve = make_linearity_splines(
        {"amp": {repr(float(x)): float(y) for x, y in zip(nodes, corrections, strict=True)}}, ("amp",)
    )
    corrected = correct(levels[None, None, bright].astype(np.float32), curve)[0, 0]
    return float(100.0 * np.max(np.abs(corrected / expected[bright] - 1.0)))


class BuildLinearity:
    """Measures the non-linearity curves of all amps, in electrons according to the certified gains.

    The calib is a table ``{amp: {level: correction}}``, both in electron, as `payloads.isr.linearity` reads it. Writes per
    amp ``correction_max_percent``, ``residual_max_percent`` and ``rate_electron_per_s``. Exposure times come from the
    headers, so a late shutter or a drifting lamp looks like non-linearity.
    """

    name: ClassVar[str] = "build_linearity"
    version: ClassVar[str] = "1"
    Config = LinearityConfig

    def __init__(self, config: LinearityConfig) -> None:
        self.config = config
        self._isr = Isr(
            IsrConfig(crosstalk=config.crosstalk, linearity=False, flat=False, interpolate=False, cosmic_rays=False)
        )

    def run(self, frame: Frame) -> None:
        """Fit ``frame.inputs``.

        Raises
        ------
        PayloadError
            Raised if there are too few levels, or if an exposure has no exposure time.
        """
        frame.valid_from = self.config.valid_from
        inputs = load_input_exposures(
            frame, calib_name="a linearity", image_types={ImageType.FLAT}, min_count=self.config.min_levels
        )
        times = []
        for input_exposure in inputs:
            if not input_exposure.info.exposure_time_s:
                raise refuse_input(input_exposure.info, "has no exposure time")
            times.append(input_exposure.info.exposure_time_s)
        if len({input_exposure.info.physical_filter for input_exposure in inputs}) > 1:
            raise PayloadError("the flats are in several filters: their fluxes cannot be compared")
        n_levels = len(set(np.round(times, 6)))
        if n_levels < self.config.min_levels:
            raise PayloadError(
                f"{pluralize(n_levels, 'exposure time')}; {self.config.min_levels} are needed", n_levels=n_levels
            )
        levels_by_exposure = [self._measure_levels(exposure) for exposure in calibrate_each(frame, self._isr, inputs)]
        names = [amp.name for amp in frame.detector.amps]
        measured = np.array([[amp_levels.get(name, np.nan) for amp_levels in levels_by_exposure] for name in names])
        curves = fit_curves(np.array(times), measured)
        frame.image, frame.variance, frame.mask, frame.unit = TABLE_IMAGE, None, None, "electron"
        frame.applied.append("fit_linearity")
        frame.amps, frame.calib_table = {}, {}
        for name, curve in zip(names, curves, strict=True):
            if curve is None:
                frame.amps[name] = {
                    "correction_max_percent": None, "residual_max_percent": None, "rate_electron_per_s": None
                }  # fmt: skip
                continue
            bright = curve.levels > MIN_LEVEL_FRACTION * curve.levels.max()
            frame.amps[name] = {
                "correction_max_percent": float(100 * np.max(np.abs(curve.corrections / curve.levels)[bright])),
                "residual_max_percent": curve.residual_percent,
                "rate_electron_per_s": curve.rate,
            }
            frame.calib_table[name] = {
                f"{level:.7g}": float(value) for level, value in zip(curve.levels, curve.corrections, strict=True)
            }
        frame.metrics.update({"n_inputs": len(inputs), "n_levels": n_levels, "n_amps_fitted": len(frame.calib_table)})
        frame.tables["ramp"] = {
            "exposure": [input_exposure.info.exposure_id for input_exposure in inputs],
            "exposure_time_s": times,
            **{f"level_{name}_electron": list(map(float, row)) for name, row in zip(names, measured, strict=True)},
        }

    def _measure_levels(self, exposure: Frame) -> dict[str, float]:
        """Return the mean level of every amp that is not saturated [electron]."""
        levels: dict[str, float] = {}
        if exposure.image is None or exposure.mask is None:
            return levels
        for amp in exposure.detector.amps:
            gain = exposure.amps[amp.name].get("gain_electron_per_adu")
            values = exposure.image[amp.trimmed.slices]
            good = (exposure.mask[amp.trimmed.slices] & (NOT_FOR_STATISTICS | CR)) == 0
            if not isinstance(gain, int | float) or np.count_nonzero(good) < good.size // 2:
                continue
            level = clipped_statistics(values[good])
            if level is not None and 0 < level[1] <= self.config.max_level_fraction * amp.saturation * gain:
                levels[amp.name] = level[1]
        return levels
