"""Measure Zernikes by fitting a forward model of the image to the pixels of donuts.

The forward model is in `payloads.focus.donut_model`.
In a single donut, some terms are hard to separate (Z4 and Z11 with the blur, Z5 and Z13, ...). An intra- and an
extra-focal donut have the same aberrations but not the same ambiguities, so their joint fit is better.

Stamps binned 2 x 2 are undersampled in seeing below 0.65 arcsec, which raises ``chi2_per_dof`` and the errors.

All Zernikes here are deviations from those of the perfect telescope, in the camera's axes as in batoid.
"""

import contextlib
import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.focus.donut_model import (
    DESIGN_FRACTION,
    FWHM,
    LENS_SHADOW,
    N_OWN_PARAMETERS,
    N_PARAMETERS,
    ZERNIKES,
    DonutModel,
    make_parameters,
)
from payloads.focus.joint_documents import (
    NOLL_INDICES as NOLL_INDICES,  # re-exported for code that imports it from this module
)
from payloads.focus.optics import zernikes_to_fwhm
from rapid.errors import PayloadError

CHI2_TOLERANCE = 3e-4
"""Relative change of chi-squared at which the fit stops. The next step would change the terms by far less than their errors."""
MAX_EVALUATIONS = 30
"""Number of trial steps after which a fit counts as not converged. Most fits take fewer than eight."""
INITIAL_DAMPING, MAX_FINAL_DAMPING = 1e-6, 0.1
"""Levenberg-Marquardt damping of the first step, and the most with which a small step still shows a minimum."""
FWHM_RANGE_ARCSEC = (0.2, 4.0)
PRIOR_SIGMAS = {LENS_SHADOW: 1.0, DESIGN_FRACTION: 0.25} | dict.fromkeys(range(ZERNIKES.stop, N_PARAMETERS), 0.003)
"""Widths of the priors on the pupil, around the telescope as built, and on the guard terms.

They decide only if the donuts cannot. A single donut near the axis cannot tell a narrower pupil from Z11 and Z22, and a
faint one would pass the noise of the guard terms on to the others.
"""
RESIDUAL_PATCH_PX = 50.0
"""Typical area of a patch that the model cannot explain, as from scintillation. Its pixels do not average out."""
MAX_CHANGE_PER_PIXEL, MAX_CHANGE_OF_SIGNAL = 0.5, 0.004
"""Decrease of chi-squared up to which a Jacobian is used again: per pixel, and as a fraction of that without any model."""


@dataclass(frozen=True)
class DonutStamp:
    """The cut-out image of one donut for the fit.

    Attributes
    ----------
    image : ndarray of shape (n, n), float64, electron
        Background subtracted, with the donut near the middle; n is odd. In the camera's axes, indexed ``[y, x]``.
    sky_variance
        Variance of a pixel without the star [electron^2].
    pixel_m
        Side of a pixel, binned or not.
    pixel_arcsec
        Side of a pixel on the sky.
    defocus_mm
        Displacement of the detector in the camera, positive beyond focus.
    camera_mm
        Displacement of the whole camera, positive beyond focus.
    thx_rad, thy_rad
        Field angle along the camera's axes.
    """

    image: NDArray[np.float64]
    sky_variance: float
    pixel_m: float
    pixel_arcsec: float
    defocus_mm: float
    thx_rad: float
    thy_rad: float
    camera_mm: float = 0.0


@dataclass(frozen=True)
class WavefrontFit:
    """A fitted wavefront.

    Attributes
    ----------
    zernikes_um, errors_um : ndarray of shape (23,), float64
        Z4 to Z26 minus those of the perfect telescope, and their standard errors from photon noise alone.
    fwhm_arcsec
        Atmospheric blur of each donut.
    chi2_per_dof
        Well above 1 if the model is incomplete: a neighbour, a gradient, a wrong mask.
    aberration_fwhm_arcsec
        FWHM that the aberrations add to the seeing in quadrature.
    converged
        Whether the fit converged.
    models : ndarrays of the stamps' shapes, electron
        The fitted donuts, one for each stamp.
    """

    zernikes_um: NDArray[np.float64]
    errors_um: NDArray[np.float64]
    fwhm_arcsec: tuple[float, ...]
    chi2_per_dof: float
    aberration_fwhm_arcsec: float
    converged: bool
    models: tuple[NDArray[np.float64], ...] = ()


def bin_stamp(image: NDArray[np.float64], factor: int) -> NDArray[np.float64]:
    """Sum blocks of pixels, so that each side has an odd number of blocks.

    Surplus rows and columns are cut off evenly on both sides.
    """
    n = image.shape[0] // factor
    n -= 1 - n % 2
    n_trimmed = (image.shape[0] - n * factor) // 2
    trimmed = image[n_trimmed : n_trimmed + n * factor, n_trimmed : n_trimmed + n * factor]
    summed: NDArray[np.float64] = trimmed.reshape(n, factor, n, factor).sum(axis=(1, 3))
    return summed


def _measure_centroid(stamp: DonutStamp) -> tuple[float, float]:
    """Return the centroid relative to the centre of the stamp, in pixels."""
    signal = np.where(stamp.image > 3.0 * math.sqrt(stamp.sky_variance), stamp.image, 0.0)
    if signal.sum() <= 0.0:
        raise PayloadError("the donut has no light above the noise")
    offsets_px = np.arange(len(signal)) - (len(signal) - 1) / 2.0
    return (
        float((signal.sum(axis=0) * offsets_px).sum() / signal.sum()),
        float((signal.sum(axis=1) * offsets_px).sum() / signal.sum()),
    )


class _StampFit:
    """One donut's part in a fit, whose vector has the own parameters of each donut, and then the shared ones."""

    def __init__(self, stamp: DonutStamp, *, camera: str, band: str, index: int, n_stamps: int) -> None:
        size_px = stamp.image.shape[0]
        if stamp.image.shape != (size_px, size_px) or size_px % 2 == 0:
            raise ValueError("a donut stamp must be square, with an odd number of pixels on each side")
        if not np.isfinite(stamp.image).all():
            raise ValueError("a donut stamp must have finite pixels")
        self.stamp = stamp
        self.indices = np.r_[
            N_OWN_PARAMETERS * index + np.arange(N_OWN_PARAMETERS),
            N_OWN_PARAMETERS * n_stamps + np.arange(N_PARAMETERS - N_OWN_PARAMETERS),
        ]
        self._model = DonutModel(
            camera,
            band=band,
            defocus_mm=stamp.defocus_mm,
            camera_mm=stamp.camera_mm,
            thx_rad=stamp.thx_rad,
            thy_rad=stamp.thy_rad,
            size_px=size_px,
            pixel_m=stamp.pixel_m,
        )
        # The photon noise is taken from the data, so that the weights are fixed. The bias is one electron per pixel.
        self._inverse_noise = (stamp.sky_variance + np.maximum(stamp.image, 0.0)) ** -0.5

    def choose_start(self, seeing_arcsec: float) -> NDArray[np.float64]:
        """Return the lower bounds, start values and upper bounds of the own parameters, of shape (3, 6)."""
        stamp = self.stamp
        (x, y), max_offset_px = _measure_centroid(stamp), 0.25 * len(stamp.image)
        flux = max(float(stamp.image.sum()), 1.0)
        narrowest_px, widest_px = np.array(FWHM_RANGE_ARCSEC) / stamp.pixel_arcsec
        return np.array(
            [
                [0.1 * flux, narrowest_px, -np.inf, x - max_offset_px, y - max_offset_px, -np.inf],
                [flux, seeing_arcsec / stamp.pixel_arcsec, 0.0, x, y, 0.0],
                [10.0 * flux, widest_px, np.inf, x + max_offset_px, y + max_offset_px, np.inf],
            ]
        )

    def draw(self, parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        return self._model.draw(parameters[self.indices])

    def normalise_residuals(self, model: NDArray[np.float64] | float) -> NDArray[np.float64]:
        return np.ravel((self.stamp.image - model) * self._inverse_noise)

    def differentiate(self, parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        """Return the model's derivatives in units of the noise, of shape (n_pixels, n_parameters)."""
        derivatives = self._model.differentiate(parameters[self.indices])
        derivatives *= self._inverse_noise.astype(np.float32)[..., None]
        return derivatives.reshape(-1, N_PARAMETERS).astype(np.float64)


def _minimise_chi2(
    donuts: list[_StampFit], lower: NDArray[np.float64], start: NDArray[np.float64], upper: NDArray[np.float64]
) -> tuple[NDArray[np.float64], NDArray[np.float64], bool]:
    """Return the best parameters, their variances, and whether the Levenberg-Marquardt iteration has converged.

    It solves the normal equations, to which each donut adds a small block. SciPy's solvers instead decompose the whole
    Jacobian, which takes longer than to compute it.
    """
    base_prior = np.zeros(len(start))
    for k, sigma in PRIOR_SIGMAS.items():
        base_prior[[donut.indices[k] for donut in donuts]] = sigma**-2

    def evaluate(parameters: NDArray[np.float64]) -> tuple[list[NDArray[np.float64]], float]:
        residuals = [donut.normalise_residuals(donut.draw(parameters)) for donut in donuts]
        return residuals, float(sum(values @ values for values in residuals))

    parameters, damping, has_converged = np.clip(start, lower, upper), INITIAL_DAMPING, False
    residuals, chi2 = evaluate(parameters)
    n_pixels, chi2_at_jacobians = sum(len(values) for values in residuals), math.inf
    signal = sum(float((donut.normalise_residuals(0.0) ** 2).sum()) for donut in donuts) - n_pixels
    max_change = max(min(MAX_CHANGE_PER_PIXEL * n_pixels, MAX_CHANGE_OF_SIGNAL * signal), 0.0)
    for _ in range(MAX_EVALUATIONS):
        if chi2_at_jacobians - chi2 > max_change:
            jacobians, chi2_at_jacobians = [donut.differentiate(parameters) for donut in donuts], chi2
            information = np.zeros((len(start), len(start)))
            for donut, jacobian in zip(donuts, jacobians, strict=True):
                information[np.ix_(donut.indices, donut.indices)] += jacobian.T @ jacobian
        # What the model cannot explain counts as noise, against which the priors weigh more.
        prior = base_prior * (1.0 + RESIDUAL_PATCH_PX * max(chi2 / n_pixels - 1.0, 0.0))
        curvature, descent = information + np.diag(prior), -prior * parameters
        for donut, jacobian, values in zip(donuts, jacobians, residuals, strict=True):
            descent[donut.indices] += values @ jacobian
        # A parameter that presses against its bound is held, so that the steps of the others do not count on it.
        is_free = np.where(descent > 0.0, parameters < upper, parameters > lower)
        damped = curvature + damping * np.diag(np.diag(curvature))
        step = np.zeros(len(start))
        step[is_free] = np.linalg.solve(damped[np.ix_(is_free, is_free)], descent[is_free])
        trial = np.clip(parameters + step, lower, upper)
        trial_residuals, trial_chi2 = evaluate(trial)
        gain = chi2 - trial_chi2 + float(prior @ (parameters**2 - trial**2))
        has_converged = damping <= MAX_FINAL_DAMPING and abs(gain) < CHI2_TOLERANCE * max(chi2, n_pixels)
        if gain > 0.0:
            parameters, residuals, chi2, damping = trial, trial_residuals, trial_chi2, 0.1 * damping
        elif chi2 != chi2_at_jacobians:
            chi2_at_jacobians = math.inf  # the step may have failed because they are out of date
        else:
            damping = 30.0 * max(damping, INITIAL_DAMPING)
        if has_converged:
            break
    return parameters, np.diag(np.linalg.inv(curvature)), has_converged


def fit_wavefront(
    stamps: Sequence[DonutStamp],
    *,
    camera: str = "LSSTCam",
    band: str = "r",
    seeing_arcsec: float = 0.9,
    start_um: NDArray[np.float64] | None = None,
) -> WavefrontFit:
    """Fit one wavefront to one donut, or jointly to several that share it.

    Parameters
    ----------
    stamps
        One donut; or an intra- and an extra-focal one near each other in the field.
    seeing_arcsec
        Start value for the blur.
    start_um : ndarray of shape (23,), float64, or None
        Start values for Z4 to Z26; default: zero.

    Raises
    ------
    PayloadError
        Raised if danish or batoid is missing, for a camera or band without optics, or for a stamp without light.
    ValueError
        Raised if there is no stamp, or one is not square with an odd side or has a pixel that is not finite.
    """
    if not stamps:
        raise ValueError("a wavefront fit needs a donut")
    donuts = [
        _StampFit(stamp, camera=camera, band=band, index=index, n_stamps=len(stamps))
        for index, stamp in enumerate(stamps)
    ]
    shared = np.outer([-np.inf, 0.0, np.inf], np.ones(N_PARAMETERS - N_OWN_PARAMETERS))
    shared[:, DESIGN_FRACTION - N_OWN_PARAMETERS] = 0.0, 0.0, 1.0
    lower, start, upper = np.hstack([*(donut.choose_start(seeing_arcsec) for donut in donuts), shared])
    zernike_indices = donuts[0].indices[ZERNIKES]
    if start_um is not None:
        start[zernike_indices] = start_um
    parameters, variances, has_converged = _minimise_chi2(donuts, lower, start, upper)
    models = tuple(donut.draw(parameters) for donut in donuts)
    chi2 = sum(
        float(((stamp.image - model) ** 2 / (stamp.sky_variance + np.maximum(model, 0.0))).sum())
        for stamp, model in zip(stamps, models, strict=True)
    )
    return WavefrontFit(
        zernikes_um=parameters[zernike_indices],
        errors_um=np.sqrt(variances[zernike_indices]),
        fwhm_arcsec=tuple(float(parameters[donut.indices[FWHM]]) * donut.stamp.pixel_arcsec for donut in donuts),
        chi2_per_dof=chi2 / (sum(model.size for model in models) - len(parameters)),
        aberration_fwhm_arcsec=zernikes_to_fwhm(NOLL_INDICES, parameters[zernike_indices]),
        converged=has_converged,
        models=models,
    )


def warm_up_fit() -> None:
    """Fit a donut of LSSTCam's corners, so that the first real fit finds the packages and the kernels loaded."""
    with contextlib.suppress(PayloadError):  # a real fit will report that a package is missing
        site = {"defocus_mm": 1.5, "thx_rad": 0.02, "thy_rad": 0.02, "pixel_m": 20e-6}
        image = DonutModel("LSSTCam", band="r", size_px=91, **site).draw(make_parameters(1e6, 2.0, []))
        fit_wavefront([DonutStamp(image, sky_variance=1e3, pixel_arcsec=0.4, **site)])
