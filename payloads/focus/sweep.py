"""Find the best focus from a sweep, which measures the FWHM at several focus positions.

Defocus adds to the seeing in quadrature, FWHM^2(z) = F0^2 + k^2 (z - z0)^2. This is a polynomial in z, so a linear fit
gives best focus with its error. A parabola through FWHM itself would be wrong: if focus is not at the centre of the
sweep, its minimum is several micrometres off.
"""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import ArrayLike, NDArray

from rapid.errors import PayloadError

MIN_SWEEP_POINTS = 3
"""The number of parameters of the curve."""
MIN_POINTS_WITH_SCATTER = 4
"""A curve through three points is exact; their scatter can be measured from four points on."""
ASSUMED_SCATTER = 0.05
"""Assumed fractional scatter of the FWHM if it cannot be measured; seeing changes between exposures."""
MIN_POINTS_FOR_REJECTION = 6
"""Minimum number of points for rejecting outliers. With fewer, an outlier cannot be told from real curvature."""
N_REWEIGHTS = 4
"""Number of fits with weights from the previous curve; they converge after two or three."""
REJECT_SIGMA = 5.0
"""Points farther than this from the curve through the others are outliers."""
MAX_REJECTED_FRACTION = 0.25
MIN_CURVATURE_SIGMA = 2.0
"""The curve must bend upwards by this many standard errors; otherwise there is no significant minimum."""
MIN_CURVATURE = 1e-6
"""Minimum rise of FWHM^2 from the middle to the end of the sweep, as a fraction. It guards against rounding errors."""
N_ASSUMED_DOF = 2
"""Weight of `ASSUMED_SCATTER` beside the measured scatter, in degrees of freedom. A few points often line up by chance."""
MIN_RISE_SIGMA = 2.0
"""The minimum is bracketed if the FWHM rises on both sides of it by this many times the scatter."""
FLAT_BOTTOM_DEPTHS = 0.14
"""Distance from best focus within which the FWHM grows by less than 1 %, in depths of focus.

Aberrations make real curves lopsided, so that different measures of the stars' size disagree by about that much.
"""


@dataclass(frozen=True)
class FocusFit:
    """The curve through a focus sweep.

    Attributes
    ----------
    best_focus_mm, best_focus_error_mm
        Position of the minimum FWHM, and its standard error.
    best_fwhm_arcsec, best_fwhm_error_arcsec
        FWHM at best focus; None if the fitted curve is below zero there (the sweep is too wide or too noisy).
    slope_arcsec_per_mm
        Growth of the FWHM far from focus, k.
    fractional_scatter
        Scatter of the points used about the curve, as a fraction of the FWHM; None if there are only three.
    coefficients : (float, float, float)
        For FWHM^2 = a z^2 + b z + c, with z in mm from ``origin_mm`` [arcsec^2 mm^-2, arcsec^2 mm^-1, arcsec^2].
    used : ndarray of shape (n,), bool
        Points that were used; the others are outliers or not finite.
    is_outside_sweep
        Best focus is outside the measured positions: its direction is reliable, its value is not.
    is_error_assumed
        The errors follow from `ASSUMED_SCATTER`, because three points do not give the scatter.
    is_bracketed
        The FWHM was measured to rise significantly on both sides of best focus. Otherwise it must not be advised.
    total_error_mm
        The uncertainty to report. It allows for a scatter that is underestimated and for a curve that is lopsided.
    depth_mm
        The depth of focus: the distance from best focus at which the FWHM has grown by a factor of √2.
    slope_error_fraction
        The relative error of the slope k, with an allowance for a scatter that is underestimated.
    """

    best_focus_mm: float
    best_focus_error_mm: float
    best_fwhm_arcsec: float | None
    best_fwhm_error_arcsec: float | None
    slope_arcsec_per_mm: float
    fractional_scatter: float | None
    origin_mm: float
    coefficients: tuple[float, float, float]
    used: NDArray[np.bool_]
    is_outside_sweep: bool
    is_error_assumed: bool = False
    is_bracketed: bool = False
    total_error_mm: float = 0.0
    depth_mm: float = 0.0
    slope_error_fraction: float = 0.0

    def fwhm_at(self, z_mm: ArrayLike) -> NDArray[np.float64]:
        """Return the curve [arcsec]; 0 where it is below zero."""
        z = np.asarray(z_mm, dtype=np.float64) - self.origin_mm
        a, b, c = self.coefficients
        return np.sqrt(np.maximum(a * z**2 + b * z + c, 0.0))


@dataclass(frozen=True)
class _Solution:
    coefficients: NDArray[np.float64]
    covariance: NDArray[np.float64]
    chi2: float


def _solve(z: NDArray[np.float64], fwhm: NDArray[np.float64]) -> _Solution:
    """Fit FWHM^2 = a z^2 + b z + c, z scaled to about 1.

    The error of FWHM^2 is 2 FWHM sigma, with the FWHM of the *curve*. With the FWHM of the points, low points would get
    more weight and bias the curve. Sigma is the same fraction of every FWHM.
    """
    terms = np.column_stack((z**2, z, np.ones_like(z)))
    curve: NDArray[np.float64] = fwhm
    coefficients: NDArray[np.float64] = np.zeros(3)
    sigma = np.ones_like(fwhm)
    for _ in range(N_REWEIGHTS):
        sigma = 2.0 * curve * curve
        coefficients = np.asarray(
            np.linalg.lstsq(terms / sigma[:, None], fwhm**2 / sigma, rcond=None)[0], dtype=np.float64
        )
        # This minimum limits the weight of points where the curve is close to zero.
        curve = np.sqrt(np.maximum(terms @ coefficients, (0.5 * fwhm.min()) ** 2))
    weighted = terms / sigma[:, None]
    try:
        covariance = np.asarray(np.linalg.inv(weighted.T @ weighted), dtype=np.float64)
    except np.linalg.LinAlgError as singular:
        raise PayloadError("the sweep's positions do not determine a curve") from singular
    chi2 = float((((fwhm**2 - terms @ coefficients) / sigma) ** 2).sum())
    return _Solution(coefficients, covariance, chi2)


def _find_worst_outlier(z: NDArray[np.float64], fwhm: NDArray[np.float64], used: NDArray[np.bool_]) -> int | None:
    """Return the index of the worst outlier from a leave-one-out fit; None if no point deviates by `REJECT_SIGMA`."""
    worst, worst_deviation_sigma = None, REJECT_SIGMA
    for k in np.flatnonzero(used):
        others = used.copy()
        others[k] = False
        fit = _solve(z[others], fwhm[others])
        n_dof = int(np.count_nonzero(others)) - 3
        reduced_chi2 = fit.chi2 / n_dof
        terms = np.array([z[k] ** 2, z[k], 1.0])
        expected_fwhm_squared = float(terms @ fit.coefficients)
        expected_fwhm = math.sqrt(max(expected_fwhm_squared, (0.5 * float(fwhm[others].min())) ** 2))
        point_error = 2.0 * expected_fwhm * expected_fwhm
        variance = (point_error**2 + float(terms @ fit.covariance @ terms)) * reduced_chi2
        # Assume at least 1 % noise of the FWHM, so that tiny deviations from a perfect curve are not outliers.
        deviation_sigma = abs(fwhm[k] ** 2 - expected_fwhm_squared) / math.sqrt(
            variance + (0.02 * expected_fwhm**2) ** 2
        )
        if deviation_sigma > worst_deviation_sigma:
            worst, worst_deviation_sigma = int(k), deviation_sigma
    return worst


def fit_focus_sweep(z_mm: ArrayLike, fwhm_arcsec: ArrayLike) -> FocusFit:
    """Fit best focus.

    All sizes get the same fractional error. The errors of the result follow from the scatter about the curve, or from
    `ASSUMED_SCATTER` if there are only three points.

    Parameters
    ----------
    z_mm : array_like of shape (n,)
        Focus positions.
    fwhm_arcsec : array_like of shape (n,)
        The FWHM at each position, or any other width that adds in quadrature. NaN marks a missing one.

    Returns
    -------
    fit

    Raises
    ------
    PayloadError
        Raised if there are fewer than three good points or positions, or the curve does not bend upwards.
    ValueError
        Raised if the lengths differ.
    """
    z_all = np.atleast_1d(np.asarray(z_mm, dtype=np.float64))
    fwhm_all = np.atleast_1d(np.asarray(fwhm_arcsec, dtype=np.float64))
    if z_all.shape != fwhm_all.shape:
        raise ValueError("positions and sizes of a sweep must have the same length")
    used = np.isfinite(z_all) & np.isfinite(fwhm_all) & (np.nan_to_num(fwhm_all) > 0.0)
    n = int(np.count_nonzero(used))
    if n < MIN_SWEEP_POINTS:
        raise PayloadError(f"a focus sweep needs {MIN_SWEEP_POINTS} measured images, not {n}", n_points=n)
    if len(np.unique(z_all[used])) < 3:
        raise PayloadError("a focus sweep needs three different positions", n_points=n)
    origin = float(z_all[used].mean())
    half_range_mm = float(np.ptp(z_all[used])) / 2.0
    z = np.where(used, (z_all - origin) / half_range_mm, 0.0)
    fwhm = np.where(used, fwhm_all, 1.0)
    n_rejectable = int(MAX_REJECTED_FRACTION * n) if n >= MIN_POINTS_FOR_REJECTION else 0
    for _ in range(n_rejectable):
        worst = _find_worst_outlier(z, fwhm, used)
        if worst is None:
            break
        used[worst] = False
    solution = _solve(z[used], fwhm[used])
    n_dof = int(np.count_nonzero(used)) - 3
    covariance = solution.covariance * (solution.chi2 / n_dof if n_dof else ASSUMED_SCATTER**2)
    a, b, c = (float(value) for value in solution.coefficients)
    if a <= MIN_CURVATURE * abs(c) or a < MIN_CURVATURE_SIGMA * math.sqrt(covariance[0, 0]):
        raise PayloadError("the FWHM does not pass through a minimum, so there is no best focus", curvature=a)
    z0 = -b / (2.0 * a)
    z0_gradient = np.array([b / (2.0 * a**2), -1.0 / (2.0 * a), 0.0])
    f0_squared = c - b**2 / (4.0 * a)
    f0_gradient = np.array([(b / (2.0 * a)) ** 2, -b / (2.0 * a), 1.0])
    best_fwhm = math.sqrt(f0_squared) if f0_squared > 0.0 else None
    terms = np.column_stack((z[used] ** 2, z[used], np.ones(n_dof + 3)))
    curve = np.sqrt(np.maximum(terms @ solution.coefficients, (0.5 * float(fwhm[used].min())) ** 2))
    scatter = math.sqrt(float(((fwhm[used] / curve - 1.0) ** 2).sum()) / n_dof) if n_dof else None
    positions = z_all[used]
    best = origin + z0 * half_range_mm
    error_mm = math.sqrt(float(z0_gradient @ covariance @ z0_gradient)) * half_range_mm
    likely_scatter = math.sqrt(
        (n_dof * (scatter or 0.0) ** 2 + N_ASSUMED_DOF * ASSUMED_SCATTER**2) / (n_dof + N_ASSUMED_DOF)
    )
    error_per_scatter_mm = math.sqrt(float(z0_gradient @ solution.covariance @ z0_gradient)) * half_range_mm
    likely_error_mm = max(error_mm, likely_scatter * error_per_scatter_mm)
    smallest = float(fwhm[used].min())
    depth_mm = max(best_fwhm or 0.0, 0.5 * smallest) / math.sqrt(a) * half_range_mm
    is_higher = fwhm[used] >= smallest * (1.0 + MIN_RISE_SIGMA * likely_scatter)
    sharpest = positions[np.argmin(fwhm[used])]
    return FocusFit(
        best_focus_mm=best,
        best_focus_error_mm=error_mm,
        is_bracketed=bool(
            (is_higher & (positions < min(best, sharpest))).any()
            and (is_higher & (positions > max(best, sharpest))).any()
        ),
        total_error_mm=math.hypot(likely_error_mm, FLAT_BOTTOM_DEPTHS * depth_mm),
        depth_mm=depth_mm,
        slope_error_fraction=max(likely_scatter, scatter or 0.0) * math.sqrt(solution.covariance[0, 0]) / (2.0 * a),
        best_fwhm_arcsec=best_fwhm,
        best_fwhm_error_arcsec=None
        if best_fwhm is None
        else math.sqrt(float(f0_gradient @ covariance @ f0_gradient)) / (2.0 * best_fwhm),
        slope_arcsec_per_mm=math.sqrt(a) / half_range_mm,
        fractional_scatter=scatter,
        origin_mm=origin,
        coefficients=(a / half_range_mm**2, b / half_range_mm, c),
        used=used,
        is_outside_sweep=not float(positions.min()) <= best <= float(positions.max()),
        is_error_assumed=n_dof == 0,
    )
