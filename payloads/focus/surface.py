"""Fit the surface of best focus to a sweep: the best focus of each part of the field, and their tilt and curvature.

The squared size of the stars at the site i in the exposure t is S_t + c_i + k² (z_t - z0 - d_i)². The seeing S_t is the
same everywhere, and c_i holds the aberrations of the site. Differences between sites therefore change linearly with the
position z_t of the focuser, with the slope -2 k² d_i. Fitting these slopes, instead of one curve for each site, keeps a
change of the seeing out of the offsets d_i, even if cloud hides some sites in some exposures.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.focus.sweep import MIN_SWEEP_POINTS, FocusFit, fit_focus_sweep
from payloads.quality.psf_regions import MIN_SAMPLES, PsfSample
from payloads.quantiles import robust_scatter
from rapid.errors import PayloadError

Array = NDArray[np.float64]

N_ITERATIONS = 3
"""Number of fits, each with the weights, outliers and positions of the stars that follow from the one before."""

CLIP_SIGMA = 5.0
"""Distance of an outlier from the fit, in robust standard deviations."""

MIN_SIZE_ERROR = 0.003
"""Relative error of a mean size that no number of stars reduces."""

MODEL_ERROR = 0.03
"""Relative error of the offsets, because blurs do not add exactly in quadrature."""

MAX_CONDITION = 1e3
"""Condition number from which the sites do not determine a surface, as if they lie on a line."""


@dataclass(frozen=True)
class FocusSite:
    """The best focus of a region or a CCD, relative to an arbitrary zero."""

    detector: int
    region: int | None
    x_mm: float
    y_mm: float
    offset: float
    error: float


@dataclass(frozen=True)
class SurfaceFit:
    """The surface ``centre + tilt_x x + tilt_y y + curvature (x² + y²)``, with x and y in mm, in the focuser's unit.

    Attributes
    ----------
    terms : ndarray of shape (3,) or (4,)
        In that order. Too few sites give no curvature.
    covariance
        That of the terms, without the ``scale_error``.
    scale_error
        The relative error that all offsets, and so tilt and curvature, have in common.
    n_dof
        The degrees of freedom on which the covariance rests.
    curve
        The curve of the whole field, to whose best focus the offsets refer.
    """

    sites: tuple[FocusSite, ...]
    terms: Array
    covariance: Array
    scale_error: float
    n_dof: int
    curve: FocusFit


def _make_basis(x_mm: Array, y_mm: Array) -> Array:
    return np.stack((np.ones_like(x_mm), x_mm, y_mm, x_mm**2 + y_mm**2), axis=-1)


def _tabulate(exposures: Sequence[Sequence[PsfSample]]) -> tuple[list[tuple[int, int | None]], Array]:
    """Return the sites, and their x, y, squared size and its relative error, shape (4, n_exposures, n_sites)."""
    sites = list(dict.fromkeys((sample.detector, sample.region) for samples in exposures for sample in samples))
    columns = {site: column for column, site in enumerate(sites)}
    table = np.full((4, len(exposures), len(sites)), np.nan)
    for row, samples in enumerate(exposures):
        for sample in samples:
            error = math.hypot(sample.error, 2.0 * MIN_SIZE_ERROR)
            values = sample.x_mm, sample.y_mm, sample.size_arcsec**2, error
            table[:, row, columns[sample.detector, sample.region]] = values
    return sites, table


def _fit_slopes(z: Array, squares: Array, weights: Array) -> tuple[Array, Array, Array, Array]:
    """Fit a level for each exposure, and a line in ``z`` for each site. The lines have the mean 0.

    Returns
    -------
    levels : ndarray of shape (n_exposures,)
    slopes, slope_errors : ndarray of shape (n_sites,)
    model : ndarray of shape (n_exposures, n_sites)
    """
    powers = np.stack((np.ones_like(z), z), axis=-1)
    inverses = np.linalg.inv(np.einsum("ti,ta,tb->iab", weights, powers, powers))

    # The lines are eliminated from the normal equations, which leaves as many as there are exposures.
    projections = np.einsum("iab,tb,ti->iat", inverses, powers, weights)
    hats = np.einsum("si,sa,iat->ist", weights, powers, projections)
    normal = np.diag(weights.sum(axis=1)) - hats.sum(axis=0)
    right = (weights * squares).sum(axis=1) - np.einsum("ist,ti->s", hats, squares)
    levels = np.linalg.lstsq(normal, right, rcond=1e-10)[0]

    lines = np.einsum("iat,ti->ia", projections, squares - levels[:, None])
    mean_line = np.average(lines, axis=0, weights=1.0 / inverses[:, 1, 1])
    model = levels[:, None] + powers @ lines.T
    return levels + powers @ mean_line, lines[:, 1] - mean_line[1], np.sqrt(inverses[:, 1, 1]), model


def _fit_terms(basis: Array, offsets: Array, errors: Array) -> tuple[Array, Array, int]:
    """Return the terms of the surface, their covariance and its degrees of freedom.

    CCDs lie at different heights, so the scatter that the errors do not explain is added to them.
    """
    for n_terms in (4, 3):
        design = basis[:, :n_terms]
        norms = np.linalg.norm(design, axis=0)
        n_dof = len(offsets) - n_terms
        if n_dof < n_terms - 2 or not norms.all() or np.linalg.cond(design / norms) > MAX_CONDITION:
            continue

        variances = errors**2
        for _ in range(2 * N_ITERATIONS):
            covariance = np.linalg.inv(design.T @ (design / variances[:, None]))
            terms = covariance @ design.T @ (offsets / variances)
            chi2 = float(np.sum((offsets - design @ terms) ** 2 / variances)) / n_dof
            variances = np.maximum(variances + (chi2 - 1.0) / np.mean(1.0 / variances), errors**2)
        return terms, np.asarray(covariance * max(chi2, 1.0), dtype=np.float64), n_dof
    raise PayloadError("the stars do not cover enough of the field for a tilt")


def _select_determined(z: Array, is_used: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return the samples of those sites that have enough different positions of the focuser."""
    n_positions = sum(is_used[z == position].any(axis=0).astype(int) for position in np.unique(z))
    is_used = is_used & (n_positions >= MIN_SWEEP_POINTS)
    if np.count_nonzero(is_used.any(axis=0)) < MIN_SAMPLES:
        raise PayloadError("the stars do not cover enough of the field for a tilt")
    return is_used


def fit_focus_surface(positions: Sequence[float], exposures: Sequence[Sequence[PsfSample]]) -> SurfaceFit:
    """Fit the surface of best focus.

    Parameters
    ----------
    positions
        The position of the focuser in each exposure.
    exposures
        The PSF over the field in each exposure.

    Raises
    ------
    PayloadError
        Raised if too few sites have stars, or if the sweep has no bracketed minimum.
    """
    sites, table = _tabulate(exposures)
    z_all = np.asarray(positions, dtype=np.float64)
    is_used = _select_determined(z_all, np.asarray(np.isfinite(table).all(axis=0)))
    rows, columns = np.asarray(is_used.any(axis=1)), np.asarray(is_used.any(axis=0))
    sites = [site for site, is_kept in zip(sites, columns, strict=True) if is_kept]
    is_used = is_used[rows][:, columns]
    x, y, measured, errors = np.where(is_used, table[:, rows][:, :, columns], 1.0)

    focus = z_all[rows]
    z = (focus - focus.mean()) / np.ptp(focus)
    site_x, site_y = (np.average(values, axis=0, weights=is_used / errors**2) for values in (x, y))
    site_basis, basis = _make_basis(site_x, site_y), _make_basis(x, y)

    squares = measured
    model = np.broadcast_to(np.nanmedian(np.where(is_used, measured, np.nan), axis=1)[:, None], measured.shape)
    floor = np.min(measured[is_used])
    for iteration in range(N_ITERATIONS):
        weights = is_used / (errors * np.maximum(model, floor)) ** 2
        levels, slopes, slope_errors, model = _fit_slopes(z, squares, weights)
        curve = fit_focus_sweep(focus, np.sqrt(np.maximum(levels, 0.0)))
        if not curve.is_bracketed:
            raise PayloadError("the minimum is not bracketed")

        pulls = (squares - model) * np.sqrt(weights)
        n_free = int(is_used.sum()) - len(z) - 2 * len(sites) + 2
        inflation = max(math.sqrt(float(np.sum(pulls**2)) / max(n_free, 1)), 0.5 if n_free > len(sites) else 1.0)
        k2 = curve.slope_arcsec_per_mm**2
        offsets, offset_errors = np.array([-slopes, inflation * slope_errors]) / (2.0 * k2 * np.ptp(focus))
        terms, covariance, n_dof = _fit_terms(site_basis, offsets, offset_errors)

        # The stars of a site differ between the exposures, so their sizes are moved to one position.
        defocus = focus[:, None] - curve.best_focus_mm
        at_stars, at_sites = (defocus - one[..., : len(terms)] @ terms for one in (basis, site_basis))
        squares = measured - k2 * (at_stars**2 - at_sites**2)
        if iteration:
            is_used = _drop_outliers(is_used, pulls)

    return SurfaceFit(
        sites=tuple(
            FocusSite(*site, *map(float, values))
            for site, *values in zip(sites, site_x, site_y, offsets, offset_errors, strict=True)
        ),
        terms=terms,
        covariance=covariance,
        scale_error=math.hypot(2.0 * curve.slope_error_fraction, MODEL_ERROR),
        n_dof=n_dof,
        curve=curve,
    )


def _drop_outliers(is_used: NDArray[np.bool_], pulls: Array) -> NDArray[np.bool_]:
    """Leave out the worst sample of each site if it is an outlier, and if the site and the exposure can spare it."""
    sizes = np.abs(pulls)
    is_outlier = (sizes > CLIP_SIGMA * max(robust_scatter(pulls[is_used]), 1.0)) & (sizes == sizes.max(axis=0))
    is_outlier &= is_used.sum(axis=0) > 2 * MIN_SWEEP_POINTS
    is_outlier &= (is_used & ~is_outlier).any(axis=1)[:, None]
    return np.asarray(is_used & ~is_outlier)
