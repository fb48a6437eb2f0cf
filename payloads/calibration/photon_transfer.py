"""Photon transfer: gain, read noise and brighter-fatter coefficients from the photon noise.

These are pure functions of arrays, called by `payloads.calibration.ptc`.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.isr.statistics import clipped_statistics
from payloads.kernel import kernel

N_SIGMA = 5.0
"""Clipping threshold for pixels, and for points of the fit, in standard deviations."""
MIN_PIXELS = 1000
"""Minimum number of good pixels for a point."""
MAX_LEVEL_DIFFERENCE = 0.05
"""Maximum fractional difference between the levels of a pair of flats."""

TURNOFF_DROP_FRACTION = 0.03
"""Fractional drop of the variance that marks the turn-off, where charge spills over and evens out the pixels."""

MAX_PARTLY_SATURATED = 3
"""Number of the brightest pairs that are tested for saturation in a part of the amplifier."""

N_FREE_PARAMETERS = 2
"""The gain and a00 let a robust fit pass through this number of pairs, which then say nothing about the scatter."""

MIN_POINTS = 3
MODEL_ERROR = 1e-3
"""Fractional error of a variance from the imperfect model with three parameters."""


@dataclass(frozen=True)
class PairPoint:
    """One point of the photon transfer curve: the statistics of one pair of flats in one amp.

    Attributes
    ----------
    mean_adu, variance_adu2
        Level, and variance of one exposure's pixels.
    covariance_adu2 : ndarray of shape (n_lags, n_lags), float64
        ``[rows apart, columns apart]``, of one exposure; the first is the variance.
    """

    mean_adu: float
    variance_adu2: float
    n_pixels: int
    covariance_adu2: NDArray[np.float64]


@kernel
def covariances(difference: NDArray[np.floating], good: NDArray[np.bool_], n_lags: int) -> NDArray[np.float64]:
    """Return the mean product of good pixels for each lag in rows and columns; lags to the left and right are averaged."""
    height, width = difference.shape
    covariance = np.zeros((n_lags, n_lags))
    for j in range(n_lags):
        for i in range(n_lags):
            total = 0.0
            n = 0
            for y in range(height - j):
                for x in range(width - i):
                    if good[y, x] and good[y + j, x + i]:
                        total += difference[y, x] * difference[y + j, x + i]
                        n += 1
                    if i > 0 and j > 0 and good[y, x + i] and good[y + j, x]:
                        total += difference[y, x + i] * difference[y + j, x]
                        n += 1
            covariance[j, i] = total / max(n, 1)
    return covariance


def measure_pair(
    first: NDArray[np.float32], second: NDArray[np.float32], good: NDArray[np.bool_], *, n_lags: int = 3
) -> PairPoint | None:
    """Return level, variance and covariances of two flats with the same illumination.

    Parameters
    ----------
    first, second : ndarray of shape (height, width), float32, ADU
        One amp. Not modified.
    good : ndarray of the same shape, bool
        Pixels to use.
    n_lags
        Number of distances in rows and columns, including 0.

    Returns
    -------
    point
        None if too few pixels are good, or the levels differ by more than 5 %.

    Notes
    -----
    As in lsst.cp.pipe: both exposures are scaled to their mean level, so that drift of the lamp does not count as
    noise. The result is half the variance of their difference, clipped at five sigma. Structure of illumination and
    pixels cancels.
    """
    if np.count_nonzero(good) < MIN_PIXELS:
        return None
    levels = [clipped_statistics(plane[good]) for plane in (first, second)]
    if levels[0] is None or levels[1] is None:
        return None
    first_level, second_level = levels[0][1], levels[1][1]
    mean = 0.5 * (first_level + second_level)
    if mean <= 0 or abs(first_level - second_level) > MAX_LEVEL_DIFFERENCE * mean:
        return None
    difference = (np.float64(second_level) * first - np.float64(first_level) * second) / mean
    statistics = clipped_statistics(difference[good].astype(np.float32))
    if statistics is None:
        return None
    centre, stdev = statistics[1], statistics[2]
    for _ in range(3):
        used = good & (np.abs(difference - centre) <= N_SIGMA * stdev)
        if np.count_nonzero(used) < MIN_PIXELS:
            return None
        values = difference[used]
        centre, stdev = float(values.mean()), float(values.std(ddof=1))
        if stdev <= 0:
            break  # a dead amp has no noise; keep the point and leave it to the fit
    difference -= centre
    covariance = 0.5 * covariances(difference, used, n_lags)
    return PairPoint(mean, 0.5 * stdev**2, int(np.count_nonzero(used)), covariance)


@dataclass(frozen=True)
class PhotonTransfer:
    """The photon transfer fit of one amplifier.

    Attributes
    ----------
    gain
        electron/ADU.
    a00, a10, a01
        Change of a pixel's area by its own charge, and by that of its neighbour in the row and in the column
        [1/electron].
    noise_electron
        From the fit; includes all noise that does not depend on light.
    turnoff_electron
        Level up to which the variance grows with the signal; None if no pair was brighter.
    brightest_electron
        Level of the brightest pair used.
    used : ndarray of shape (n_points,), bool
        Points in the fit, in the order they were given.
    """

    gain: float
    gain_error: float
    a00: float
    a00_error: float
    a10: float
    a01: float
    noise_electron: float
    turnoff_electron: float | None
    brightest_electron: float
    chi2_per_dof: float
    used: NDArray[np.bool_]


def model_variance(mean_adu: NDArray[np.float64], gain: float, a00: float, noise_adu2: float) -> NDArray[np.float64]:
    """Return the variance at a level [ADU squared].

    Notes
    -----
    Source: equation 16 of Astier et al. 2019 (A&A 629, A36): ``(exp(2 a00 mu g) - 1) / (2 g^2 a00) + n / g^2``; for
    a00 = 0 that is ``mu / g``.
    """
    exponent = 2.0 * a00 * mean_adu * gain
    with np.errstate(divide="ignore", invalid="ignore"):
        factor = np.where(exponent != 0.0, np.expm1(exponent) / exponent, 1.0)
    return np.asarray(mean_adu / gain * factor + noise_adu2)


def _below_turnoff(mean: NDArray[np.float64], variance: NDArray[np.float64]) -> tuple[NDArray[np.bool_], bool]:
    """Return the points below the turn-off, and whether there is a turn-off."""
    order = np.argsort(mean)
    keep = np.ones(len(mean), dtype=bool)
    max_variance = -np.inf
    for rank, index in enumerate(order):
        remaining = variance[order[rank:]]
        # A single low pair is an outlier of the fit; if all following pairs are low, it is the turn-off.
        if max_variance > 0 and (remaining < (1.0 - TURNOFF_DROP_FRACTION) * max_variance).all():
            keep[order[rank:]] = False
            return keep, True
        max_variance = max(max_variance, float(variance[index]))
    return keep, False


def _are_below_curve(fit: Any, residuals: Callable[[NDArray[np.float64]], NDArray[np.float64]], n_points: int) -> bool:
    """Return whether points that are not in a fit all lie significantly below its extrapolation.

    Parameters
    ----------
    residuals
        For the fit's parameters, returns an array that begins with the normalised residuals of these points.
    """
    from scipy.optimize import approx_fprime

    slopes = np.atleast_2d(approx_fprime(fit.x, residuals))
    curve_variance = np.diag(slopes @ np.linalg.pinv(fit.jac.T @ fit.jac) @ slopes.T)
    chi2_per_dof = np.sum(np.square(fit.fun)) / max(len(fit.fun) - len(fit.x), 1)
    error = np.sqrt((1.0 + curve_variance) * max(chi2_per_dof, 1.0))
    is_below = residuals(fit.x) < -N_SIGMA * error
    return bool(is_below[:n_points].all())


def fit_photon_transfer(
    points: list[PairPoint], *, read_noise_adu: float | None = None, gain_guess: float = 1.0
) -> PhotonTransfer | None:
    """Fit one amp's pairs.

    Parameters
    ----------
    points
        In any order.
    read_noise_adu
        Read noise from the overscan, which constrains the variance at zero signal. If None, it is only fitted.
    gain_guess
        Initial value for the fit [electron/ADU].

    Returns
    -------
    fit
        None if fewer than three pairs are left, or if the fit does not converge.
    """
    from scipy.optimize import least_squares

    mean = np.array([point.mean_adu for point in points])
    variance = np.array([point.variance_adu2 for point in points])
    n_pixels = np.array([point.n_pixels for point in points], dtype=np.float64)
    if len(points) < MIN_POINTS:
        return None
    keep, has_turnoff = _below_turnoff(mean, variance)
    noise_guess = read_noise_adu**2 if read_noise_adu else 25.0
    a00_scale = 1e-6

    def residuals(parameters: NDArray[np.float64], is_used: NDArray[np.bool_]) -> NDArray[np.float64]:
        gain, a00, noise = np.exp(parameters[0]), parameters[1] * a00_scale, parameters[2] * noise_guess
        expected = model_variance(mean[is_used], gain, a00, noise)
        # Use the error of the expected variance. The error of the measured one would favour pairs that are low by
        # chance.
        error = np.abs(expected) * np.sqrt(2.0 / n_pixels[is_used] + MODEL_ERROR**2) + 1e-12
        normalised = (variance[is_used] - expected) / error
        if read_noise_adu:
            # The overscan's noise is only a prior (5 % in variance): it is inexact, and misses a part of the read noise.
            normalised = np.append(normalised, (noise - noise_guess) / (0.05 * noise_guess))
        return np.asarray(normalised)

    def fit_points(is_used: NDArray[np.bool_], loss: Literal["linear", "soft_l1"] = "linear") -> Any:
        start = np.array([np.log(gain_guess), 0.0, 1.0])
        return least_squares(residuals, start, args=(is_used,), x_scale=(0.01, 1.0, 0.1), loss=loss, max_nfev=200)

    # A vignetted amplifier saturates only in part, so its variance still grows. Such pairs would bend the whole curve
    # instead of standing out, and are therefore compared with the curve of the fainter ones.
    for n_suspects in range(min(MAX_PARTLY_SATURATED, int(keep.sum()) - MIN_POINTS - 1), 0, -1):
        suspects = np.zeros_like(keep)
        suspects[np.argsort(np.where(keep, mean, -np.inf))[-n_suspects:]] = True
        fainter = keep & ~suspects
        if _are_below_curve(fit_points(fainter), partial(residuals, is_used=suspects), n_suspects):
            keep, has_turnoff = fainter, True
            break

    if np.count_nonzero(keep) < MIN_POINTS:
        return None

    # Among a few pairs, an odd one pulls a least-squares curve so far that it does not stand out.
    robust_fit = fit_points(keep, loss="soft_l1")
    deviations = np.abs(residuals(robust_fit.x, keep))[: np.count_nonzero(keep)]
    scatter = MAD_TO_SIGMA * float(np.median(np.sort(deviations)[N_FREE_PARAMETERS:]))
    keep[np.flatnonzero(keep)] = deviations <= N_SIGMA * max(scatter, 1.0)

    fit = fit_points(keep)
    if not fit.success or not np.isfinite(fit.x).all():
        return None
    gain, a00 = float(np.exp(fit.x[0])), float(fit.x[1] * a00_scale)
    n_data = np.count_nonzero(keep) + (1 if read_noise_adu else 0)
    chi2 = float(np.sum(np.square(fit.fun))) / float(max(int(n_data) - 3, 1))
    try:
        jacobian = np.asarray(fit.jac, dtype=np.float64)
        covariance = np.linalg.inv(jacobian.T @ jacobian)
    except np.linalg.LinAlgError:
        return None
    # To second order C_ij = a_ij mu^2 (1 + 4/3 a00 mu g): charge that has moved once moves again.
    model_term = mean[keep] ** 2 * (1.0 + 4.0 / 3.0 * a00 * mean[keep] * gain)
    weights = n_pixels[keep] / np.maximum(variance[keep], 1e-9) ** 2
    kept = [point for point, is_kept in zip(points, keep, strict=True) if is_kept]
    a10, a01 = (
        float(np.sum(weights * model_term * [point.covariance_adu2[lag] for point in kept]))
        / float(np.sum(weights * model_term**2))
        for lag in ((0, 1), (1, 0))
    )
    brightest = float(mean[keep].max()) * gain
    scale = max(1.0, chi2) ** 0.5
    return PhotonTransfer(
        gain=gain,
        gain_error=gain * float(np.sqrt(covariance[0, 0])) * scale,
        a00=a00,
        a00_error=float(np.sqrt(covariance[1, 1])) * a00_scale * scale,
        a10=a10,
        a01=a01,
        noise_electron=float(np.sqrt(max(fit.x[2] * noise_guess, 0.0))) * gain,
        turnoff_electron=brightest if has_turnoff else None,
        brightest_electron=brightest,
        chi2_per_dof=chi2,
        used=keep,
    )
