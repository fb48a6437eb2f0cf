"""Separate the contributions to an exposure's FWHM, with errors: seeing, defocus, tilt, aberrations and motion.

One model of the whole field is fitted to all measurements. These differences separate the causes:

* motion of the telescope elongates all stars in the same direction;
* defocus widens them, flattens their profile, and elongates them along or across the radius, according to the design's
own astigmatism; this also gives the side of focus;
* a tilt has the same effect, but stronger on one side of the field; coma makes them asymmetric;
* the atmosphere does none of these. A seeing monitor limits its contribution, and donuts of wavefront sensors give the
focus directly.

Contributions that cannot be separated get a large error and are not reported as causes.
"""

import math
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quantiles import median
from payloads.verdict import optics
from payloads.verdict.contributions import (
    MONITOR_ERROR,
    AuxiliaryMeasurements,
    FieldShapes,
    FwhmContribution,
    FwhmContributions,
)
from payloads.verdict.star_moments import star_moments

Array = NDArray[np.float64]

SEEING, FOCUS, TILT_X, TILT_Y, MOTION_X, MOTION_Y, TURBULENCE, ZERNIKES = *range(7), slice(7, 15)
LINEAR_ASTIGMATISM_1, LINEAR_ASTIGMATISM_2 = 15, 16
"""Indices of the fit parameters. ``ZERNIKES`` are the Zernike coefficients of astigmatism and all later terms of
`optics.TERMS`, constant over the field. The last two are the astigmatism of a shifted or tilted camera, which grows
linearly from the centre of the field.
"""
TREFOIL = 11
N_PARAMETERS = 17
EVEN_TERMS = [FOCUS, TILT_X, TILT_Y, 7, 8, 13, 14, LINEAR_ASTIGMATISM_1, LINEAR_ASTIGMATISM_2]
"""The terms of the wavefront that are symmetric about the pupil's centre, such as astigmatism and spherical aberration.

If all of them change sign, a star looks the same, apart from the design's own aberrations.
"""
PARAMETER_SCALES = np.array([0.2, 40.0, 20.0, 20.0, 0.3, 0.3, 0.5, *[0.3] * 8, 0.1, 0.1])
"""Typical scales of the parameters, for numerical derivatives: log seeing, um, um/deg, arcsec, turbulence, um, um/deg."""
PRIOR_WIDTHS = np.array([0.6, 100.0, 40.0, 40.0, 1.0, 1.0, 0.5, *[1.0] * 6, 0.3, 0.3, 0.1, 0.1])
"""Plausible size of each parameter, used as prior where nothing was measured."""
MIRROR_TREFOIL = -0.104
"""Next-order trefoil in the shape of a bent mirror, as a fraction of its trefoil."""
MIRROR_ASTIGMATISM = 0.093
"""Astigmatism per degree from the axis that accompanies a mirror's trefoil, as a fraction of that trefoil.

It arises because the light of each star falls on another part of M3. The value is from batoid's prescription.
"""
UPPER_BOUNDS = np.full(N_PARAMETERS, np.inf)
UPPER_BOUNDS[[SEEING, TURBULENCE]] = math.log(20.0), 1.5
LOWER_BOUNDS = np.full(N_PARAMETERS, -np.inf)
LOWER_BOUNDS[[SEEING, TURBULENCE]] = math.log(0.1), -0.5
DEFAULT_TURBULENCE = 0.5
"""Default turbulence parameter, halfway between the Kolmogorov and von Karman profiles."""
DEFAULT_SEEING_ARCSEC = 0.75
SEEING_WIDTH2 = 1.14
"""Squared ratio of the FWHM from moments to the profile FWHM, for seeing alone."""
SCATTER_FLOORS = np.array([0.02, 0.015, 0.015, 0.01, 0.002, 0.002, 0.004, 0.004])
"""Atmospheric scatter between detectors in 30 s, in the order of `_Problem.predict`; relative for the squared width."""
FIELD_STRUCTURE = np.array([0.06, 0.045, 0.045, 0.01, 0.006, 0.006, 0.006, 0.006])
"""Scatter over the field that a real telescope has beyond this model, from its static aberrations and the air.

It is smooth, so more detectors do not average it out. It does not make a fit suspect, but does widen its errors.
"""
STAR_SCATTER = np.array([0.04, 0.03, 0.03, 0.05, 0.01, 0.01, 0.02, 0.02])
"""Scatter of single stars."""
MODEL_ERROR = 0.03
"""Model error of the higher moments, as a fraction of the change in kurtosis that the telescope's blur causes."""
FOCUS_STARTS_UM = (20.0, 50.0, 85.0, 130.0)
"""Initial focus offsets on either side of focus. The fit starts from the one nearest to the data."""
TREFOIL_STARTS, N_TREFOIL_ANGLES = (0.8, 1.6), 12
"""Initial trefoil amplitudes [um per arcsec of FWHM] and number of angles. Strong trefoil looks round, like defocus."""
ZERNIKE_START_UM = 0.05
"""Initial value of the other wavefront terms, because some have no derivative at zero."""
MAX_STEPS, MAX_DAMPING = 25, 1e6
MIN_AREA_FRACTION = 0.04
"""Minimum fraction of the PSF's area at which a cause is tested against the other causes."""
MAX_RELATIVE_ERROR = 1 / 3
"""Relative error above which a cause is not significant."""
N_WIDTH_ITERATIONS = 5
"""Number of iterations after which the predicted FWHM has converged."""
CHI2_TOLERANCE, CHI2_RELATIVE_TOLERANCE = 0.1, 0.01
"""Absolute and relative improvement in chi2 below which the fit ends."""
MAX_CELLS = 25
"""Maximum number of cells of the field in which detectors are averaged. More cells would not improve these terms."""
MIN_SIDE_CHI2 = 12.0
"""Minimum difference in chi2 between the two sides of focus. With less, the side is unknown."""


@dataclass(frozen=True)
class _Cells:
    """Averages over cells of the field, with errors.

    Attributes
    ----------
    x, y, width2 : ndarray of shape (n_cells,)
        Position in the field [deg], and the trace of the second moments as a squared full width [arcsec^2].
    values, errors : ndarray of shape (n_cells, 8)
        In the order of `_Problem.predict`.
    """

    x: Array
    y: Array
    width2: Array
    values: Array
    errors: Array


def _find_median(values: Array) -> float:
    measured = values[np.isfinite(values)]
    return median(measured)


def _average_cells(shapes: FieldShapes) -> _Cells | None:
    """Average neighbouring detectors; None if no detector has a width."""
    is_measured = np.isfinite(shapes.fwhm_arcsec) & np.isfinite(shapes.e1) & np.isfinite(shapes.e2)
    if not is_measured.any():
        return None
    x, y = shapes.x_deg[is_measured], shapes.y_deg[is_measured]
    # For many detectors, cells have the size of an LSSTCam raft: 0.7 degrees to a side.
    cell = np.round(x / 0.7) * 100 + np.round(y / 0.7) if len(x) > MAX_CELLS else np.arange(len(x))
    e1, e2, fwhm = shapes.e1[is_measured], shapes.e2[is_measured], shapes.fwhm_arcsec[is_measured]
    width2 = fwhm**2 / np.sqrt(np.maximum(1.0 - e1**2 - e2**2, 0.05))
    higher_moments = (shapes.kurtosis, shapes.coma_x, shapes.coma_y, shapes.trefoil_x, shapes.trefoil_y)
    table = np.column_stack(
        (x, y, width2, np.zeros(len(x)), e1, e2, *(moment[is_measured] for moment in higher_moments))
    )
    n_stars = np.fmax(shapes.n_stars[is_measured], 1.0)
    groups = [cell == label for label in np.unique(cell)]
    centres = np.array([table[members, :2].mean(axis=0) for members in groups])
    medians = np.array([[_find_median(column) for column in table[members, 2:].T] for members in groups])
    n = np.array([[n_stars[members].sum(), min(np.count_nonzero(members), 4)] for members in groups])
    errors = np.hypot(STAR_SCATTER / np.sqrt(n[:, :1]), SCATTER_FLOORS / np.sqrt(n[:, 1:]))
    kurtosis_change = np.nan_to_num(np.abs(optics.SEEING_KURTOSIS - medians[:, 4]))
    errors[:, 3:] = np.hypot(errors[:, 3:], MODEL_ERROR * kurtosis_change[:, None])
    return _Cells(centres[:, 0], centres[:, 1], medians[:, 0], medians[:, 1:], errors)


@dataclass(frozen=True)
class _Minimum:
    """Best parameters near a starting point, and the normal matrix there."""

    parameters: Array
    chi2: float
    normal: Array


class _Problem:
    """The least-squares problem of one exposure: its data, and priors that include the auxiliary measurements."""

    def __init__(
        self, cells: _Cells, auxiliary: AuxiliaryMeasurements, telescope: optics.Telescope, pixel_arcsec: float
    ) -> None:
        self.cells, self.telescope = cells, telescope
        self.pixel_variance = pixel_arcsec**2 / 12.0
        self.whitening = optics.whitening_matrix(cells.width2, cells.values[:, 1], cells.values[:, 2])
        self.prior_mean = np.zeros(N_PARAMETERS)
        self.prior_sigma = PRIOR_WIDTHS.copy()
        self.prior_mean[TURBULENCE] = DEFAULT_TURBULENCE
        self.prior_mean[SEEING] = math.log(auxiliary.monitor_arcsec or DEFAULT_SEEING_ARCSEC)
        if auxiliary.monitor_arcsec:
            self.prior_sigma[SEEING] = MONITOR_ERROR
        if auxiliary.focus_um is not None:
            self.prior_mean[FOCUS], self.prior_sigma[FOCUS] = (
                auxiliary.focus_um,
                max(auxiliary.focus_error_um or 0.0, 3.0),
            )
        self.is_measured = np.isfinite(cells.values)

        self._design_shifts = telescope.design[:, None] @ telescope.slopes
        self._shifts_per_parameter = self._compute_zernikes(np.eye(N_PARAMETERS)).swapaxes(0, 1) @ telescope.slopes

    def _compute_zernikes(self, parameters: Array) -> Array:
        """Return what is added to the design's wavefront, of shape (n_sets, n_cells, n_terms). It must be linear."""
        cells = self.cells
        defocus = parameters[:, FOCUS, None] + parameters[:, [TILT_X, TILT_Y]] @ np.array([cells.x, cells.y])
        zernikes = self.telescope.camera_shift * defocus[:, :, None]
        zernikes[:, :, 1 : 1 + ZERNIKES.stop - ZERNIKES.start] += parameters[:, None, ZERNIKES]
        linear_1, linear_2, sine, cosine = (
            parameters[:, index, None] for index in (LINEAR_ASTIGMATISM_1, LINEAR_ASTIGMATISM_2, TREFOIL, TREFOIL + 1)
        )
        zernikes[:, :, -2], zernikes[:, :, -1] = MIRROR_TREFOIL * cosine, MIRROR_TREFOIL * sine
        sine, cosine = MIRROR_ASTIGMATISM * sine, MIRROR_ASTIGMATISM * cosine
        zernikes[:, :, 1] += (linear_2 - sine) * cells.x + (linear_1 + cosine) * cells.y
        zernikes[:, :, 2] += (linear_1 - cosine) * cells.x - (linear_2 + sine) * cells.y
        return np.asarray(zernikes)

    def predict(self, parameters: Array, whitening: Array | None = None) -> Array:
        """Return the predicted measurements, of shape (n_sets, n_cells, 8): log size, e1, e2, kurtosis, coma, trefoil.

        The size and all higher moments are in units of the measured star, or of another ``whitening`` matrix.
        """
        cells, telescope = self.cells, self.telescope
        x, y = (parameters[:, index] / SIGMA_TO_FWHM for index in (MOTION_X, MOTION_Y))
        moments = star_moments(
            self._design_shifts + parameters @ self._shifts_per_parameter,
            telescope.light,
            seeing_arcsec=np.exp(parameters[:, SEEING]),
            outer_scale=parameters[:, TURBULENCE],
            blur=np.column_stack([x * x + self.pixel_variance, y * y + self.pixel_variance, x * y]),
            whitening=self.whitening if whitening is None else whitening,
        )
        e1, e2 = moments.e1 + cells.values[:, 1], moments.e2 + cells.values[:, 2]
        third_moments = (moments.coma_x, moments.coma_y, moments.trefoil_x, moments.trefoil_y)
        return np.stack((np.log(moments.size), e1, e2, moments.kurtosis, *third_moments), axis=-1)

    def predict_psf_areas(self, parameters: Array) -> Array:
        """Return the squared widths of the expected stars, mean over the field, of shape (n_sets,) [arcsec^2]."""
        width2 = np.repeat(self.cells.width2[None], len(parameters), axis=0)
        e1, e2 = np.zeros_like(width2), np.zeros_like(width2)
        for _ in range(N_WIDTH_ITERATIONS):
            predicted = self.predict(parameters, optics.whitening_matrix(width2, e1, e2))
            width2 = width2 * np.exp(predicted[:, :, 0])
            e1, e2 = (e + predicted[:, :, k] - self.cells.values[:, k] for k, e in ((1, e1), (2, e2)))
            ellipticity_excess = np.maximum(np.hypot(e1, e2) / 0.9, 1.0)
            e1, e2 = e1 / ellipticity_excess, e2 / ellipticity_excess
        return np.asarray((width2 * np.sqrt(1.0 - e1**2 - e2**2)).mean(axis=1))

    def residuals(self, parameters: Array) -> Array:
        """Return residuals in standard deviations, of shape (n_sets, n_data + N_PARAMETERS)."""
        data = (self.predict(parameters) - self.cells.values)[:, self.is_measured] / self.cells.errors[self.is_measured]
        return np.concatenate((data, (parameters - self.prior_mean) / self.prior_sigma), axis=1)

    def measure_misfit(self, parameters: Array) -> float:
        """Return the chi-squared of a fit if the `FIELD_STRUCTURE` of a real telescope counts as noise."""
        errors = self.cells.errors
        weights = (errors / np.hypot(errors, FIELD_STRUCTURE))[self.is_measured]
        residuals = self.residuals(parameters[None])[0] * np.concatenate((weights, np.ones(N_PARAMETERS)))
        return float(residuals @ residuals)

    def solve(self, start: Array, fixed_at_zero: tuple[int, ...] = ()) -> _Minimum:
        """Return the minimum near a starting point, by the Levenberg-Marquardt method.

        Parameters
        ----------
        fixed_at_zero
            Indices of the parameters that are held at zero.
        """
        start, free = start.copy(), np.ones(N_PARAMETERS, dtype=bool)
        start[list(fixed_at_zero)], free[list(fixed_at_zero)] = 0.0, False
        residuals, damping = self.residuals(start[None])[0], 1e-2
        chi2, normal = float(residuals @ residuals), np.eye(N_PARAMETERS)
        step = 1e-3 * PARAMETER_SCALES
        for _ in range(MAX_STEPS):
            jacobian = (self.residuals(start + np.diag(step)) - residuals) / step[:, None] * free[:, None]
            normal = jacobian @ jacobian.T + np.diag(~free / PRIOR_WIDTHS**2)
            improvement = 0.0
            while damping < MAX_DAMPING:
                damped = normal + damping * np.diag(np.diag(normal))
                trial = start - np.linalg.solve(damped, jacobian @ residuals)
                trial = np.clip(trial, LOWER_BOUNDS, UPPER_BOUNDS)
                trial_residuals = self.residuals(trial[None])[0]
                improvement = chi2 - float(trial_residuals @ trial_residuals)
                if improvement > -CHI2_TOLERANCE:
                    break
                damping *= 8.0
            if improvement > 0.0:
                start, residuals, chi2 = trial, trial_residuals, chi2 - improvement
            if improvement < max(CHI2_TOLERANCE, CHI2_RELATIVE_TOLERANCE * chi2):
                break
            damping *= 0.1
        return _Minimum(start, chi2, normal)


CONTRIBUTIONS = (
    (FOCUS,),
    (TILT_X, TILT_Y),
    (*range(ZERNIKES.start, ZERNIKES.stop), LINEAR_ASTIGMATISM_1, LINEAR_ASTIGMATISM_2),
    (MOTION_X, MOTION_Y),
)
"""Parameters of focus, tilt, aberrations and motion."""


def _compute_contributions(parameters: Array, error: Array, problem: _Problem) -> list[FwhmContribution]:
    """Return the contributions of the atmosphere and of each of `CONTRIBUTIONS`.

    A contribution is the decrease of the PSF's area if the cause is removed from the model. Its error is propagated by
    changing each parameter by its standard error.
    """
    reduced_models = np.repeat(parameters[None], len(CONTRIBUTIONS) + 2, axis=0)
    for row, indices in enumerate(CONTRIBUTIONS):
        reduced_models[np.array([[1], [row + 2]]), list(indices)] = 0.0
    total, seeing, *remaining = problem.predict_psf_areas(reduced_models)
    perturbed = parameters + np.concatenate((np.zeros((1, len(parameters))), np.diag(error), -np.diag(error)))
    size = np.exp(problem.predict(perturbed)[:, :, 0]).mean(axis=1) * total
    up, down = size[1 : 1 + N_PARAMETERS], size[1 + N_PARAMETERS :]
    spread = np.hypot((up - down) / 2, (up + down) / 2 - size[0])
    added_areas = [seeing, *np.maximum(total - np.array(remaining), 0.0)]
    errors = [spread[SEEING], *(float(np.linalg.norm(spread[list(indices)])) for indices in CONTRIBUTIONS)]
    return [
        FwhmContribution(
            math.sqrt(value),
            float(variance_error) / (2 * math.sqrt(value))
            if value > variance_error
            else math.sqrt(float(variance_error)),
        )
        for value, variance_error in zip(map(float, added_areas), errors, strict=True)
    ]


def separate_contributions(
    shapes: FieldShapes,
    *,
    camera: str,
    band: str | None,
    pixel_arcsec: float,
    auxiliary: AuxiliaryMeasurements | None = None,
) -> FwhmContributions | None:
    """Separate the contributions to the image quality.

    Parameters
    ----------
    camera, band
        Select the telescope's own aberrations, if known.

    Returns
    -------
    FwhmContributions or None
        None if no detector has measured stars.
    """
    cells = _average_cells(shapes)
    if cells is None:
        return None
    auxiliary = auxiliary or AuxiliaryMeasurements()
    problem = _Problem(cells, auxiliary, optics.Telescope.at_field_angles(camera, band, cells.x, cells.y), pixel_arcsec)
    mean_star = np.array([_find_median(column) for column in cells.values.T])
    mean_star[0] = np.median(cells.width2)
    return _summarise_best_fit(
        _fit_from_several_starts(problem, mean_star, auxiliary), problem, mean_star=mean_star, auxiliary=auxiliary
    )


def _fit_from_several_starts(problem: _Problem, mean_star: Array, auxiliary: AuxiliaryMeasurements) -> list[_Minimum]:
    """Return the best fits with the camera on either side of focus, and with trefoil.

    Parameters
    ----------
    mean_star
        Measurements of the mean star; the first is its squared width.
    """
    width2 = float(mean_star[0])
    motion = math.sqrt(2 * math.hypot(mean_star[1], mean_star[2]) * width2)
    angle = math.atan2(mean_star[2], mean_star[1]) / 2
    start = problem.prior_mean.copy()
    start[SEEING] = math.log(max(0.85 * math.sqrt(width2), 0.2))
    start[ZERNIKES] = ZERNIKE_START_UM
    start[[MOTION_X, MOTION_Y]] = max(motion, 0.05) * math.cos(angle), max(motion, 0.05) * math.sin(angle)
    size, phase = np.meshgrid(TREFOIL_STARTS, np.arange(N_TREFOIL_ANGLES) * 2 * math.pi / N_TREFOIL_ANGLES)
    intrafocal, extrafocal, trefoil = (
        np.repeat(start[None], n, axis=0) for n in (len(FOCUS_STARTS_UM), len(FOCUS_STARTS_UM), size.size)
    )
    if auxiliary.focus_um is None:
        intrafocal[:, FOCUS], extrafocal[:, FOCUS] = -np.array(FOCUS_STARTS_UM), FOCUS_STARTS_UM
    trefoil[:, TREFOIL] = math.sqrt(width2) * (size * np.sin(phase)).ravel()
    trefoil[:, TREFOIL + 1] = math.sqrt(width2) * (size * np.cos(phase)).ravel()
    trials = np.concatenate((intrafocal, extrafocal, trefoil))
    # The telescope's blur is subtracted from the seeing, so that the total stays equal to the measured FWHM.
    excess = (np.exp(problem.predict(trials)[:, :, 0]).mean(axis=1) - 1.0) * width2
    seeing2 = np.exp(2 * trials[:, SEEING]) - excess / SEEING_WIDTH2
    trials[:, SEEING] = np.log(np.maximum(seeing2, 0.1 * width2)) / 2
    chi2 = (problem.residuals(trials) ** 2).sum(axis=1)
    groups = np.split(np.arange(len(trials)), (len(intrafocal), len(intrafocal) + len(extrafocal)))
    minima = [problem.solve(trials[group[np.argmin(chi2[group])]]) for group in groups]
    if auxiliary.focus_um is not None:
        return minima

    # A fit can stall far from its minimum, and would then rule out its side. The twin of the best fit starts near it.
    twin = min(minima, key=lambda minimum: minimum.chi2).parameters.copy()
    twin[EVEN_TERMS] *= -1.0
    return [*minima, problem.solve(twin)]


def _summarise_best_fit(
    minima: list[_Minimum], problem: _Problem, *, mean_star: Array, auxiliary: AuxiliaryMeasurements
) -> FwhmContributions:
    best = min(minima, key=lambda minimum: minimum.chi2)
    parameters, covariance = best.parameters, np.linalg.inv(best.normal)
    n_data = int(np.count_nonzero(problem.is_measured))
    # Increase the errors if the model does not fit well.
    reduced_chi2 = max(1.0, best.chi2 / max(n_data - N_PARAMETERS, 1))
    covariance *= reduced_chi2
    error = np.sqrt(np.diag(covariance))
    contributions = _compute_contributions(parameters, error, problem)
    for index, indices in enumerate(CONTRIBUTIONS, start=1):
        # Several causes can explain the same PSF. A cause is significant only if the fit is worse without it.
        if contributions[index].fwhm_arcsec ** 2 > MIN_AREA_FRACTION * float(mean_star[0]):
            delta_chi2 = problem.solve(parameters, fixed_at_zero=indices).chi2 - best.chi2
            relative_error = 1.0 / math.sqrt(max(delta_chi2, 0.01))
            min_error = relative_error * contributions[index].fwhm_arcsec
            contributions[index] = replace(
                contributions[index], error_arcsec=max(contributions[index].error_arcsec, min_error)
            )
            if relative_error > MAX_RELATIVE_ERROR:
                error[list(indices)] = np.maximum(
                    error[list(indices)], relative_error * np.abs(parameters[list(indices)])
                )
    if auxiliary.focus_um is not None:
        is_side_known = abs(auxiliary.focus_um) > 3 * (auxiliary.focus_error_um or 0.0)
    else:
        opposite_side_chi2 = (
            minimum.chi2 for minimum in minima if minimum.parameters[FOCUS] * parameters[FOCUS] <= 0.0
        )
        is_side_known = min(opposite_side_chi2, default=math.inf) - best.chi2 > MIN_SIDE_CHI2 * reduced_chi2
    weight = 1.0 / problem.cells.errors**2
    mean_error = 1.0 / np.sqrt(np.nansum(np.where(problem.is_measured, weight, 0.0), axis=0).clip(1e-9))
    roundness = np.sqrt(np.maximum(1.0 - (problem.cells.values[:, 1:3] ** 2).sum(axis=1), 0.05))
    total = math.sqrt(median(problem.cells.width2 * roundness))
    return FwhmContributions(
        total_arcsec=total,
        atmosphere=contributions[0],
        focus=contributions[1],
        tilt=contributions[2],
        aberrations=contributions[3],
        motion=contributions[4],
        focus_um=float(parameters[FOCUS]),
        focus_error_um=float(error[FOCUS]),
        is_side_known=is_side_known,
        elongation=math.hypot(float(mean_star[1]), float(mean_star[2])),
        elongation_error=float(mean_error[1]),
        kurtosis=float(mean_star[3]),
        chi2=problem.measure_misfit(parameters),
        n_dof=n_data - N_PARAMETERS,
    )
