"""Measure Zernikes by fitting a forward model of the image to the pixels of donuts.

The forward model is in `payloads.focus.donut_model`.
In a single donut, some terms are hard to separate (Z4 and Z11 with the blur, Z5 and Z13, ...). An intra- and an
extra-focal donut have the same aberrations but not the same ambiguities, so their joint fit is better.

Stamps binned 2 x 2 are undersampled in seeing below 0.65 arcsec, which raises ``chi2_per_dof`` and the errors.

All Zernikes here are deviations from those of the perfect telescope, in the camera's axes as in batoid.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.focus.donut_model import DonutModel
from payloads.focus.joint_documents import (
    NOLL_INDICES as NOLL_INDICES,  # re-exported for code that imports it from this module
)
from payloads.focus.optics import donut_factory, intrinsic_zernikes_m, zernikes_to_fwhm
from rapid.errors import PayloadError

CHI2_TOLERANCE = 1e-3
"""Relative change of chi-squared at which the fit stops. The next step would change the terms by far less than their errors."""
ZERNIKE_UNIT_M = 1e-7
"""Unit of Zernikes in the fit, a tenth of a micrometre, so that they are of the same order as the other parameters."""
STAMP_M_PER_RING, MIN_RINGS = 140e-6, 14
"""Stamp width [m] per ring of the pupil model, and the minimum number of rings.

Neighbouring rays then land about 20 um (0.4 arcsec) apart, and the seeing smooths over this spacing.
"""
FWHM_RANGE_ARCSEC = (0.2, 4.0)
N_DONUT_PARAMETERS = 4
"""Number of parameters that are not shared between donuts: flux, x, y and FWHM."""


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


def _make_model(stamp: DonutStamp, camera: str, band: str) -> DonutModel:
    size_px = stamp.image.shape[0]
    if stamp.image.shape != (size_px, size_px) or size_px % 2 == 0:
        raise ValueError("a donut stamp must be square, with an odd number of pixels on each side")
    angles = {"thx_rad": stamp.thx_rad, "thy_rad": stamp.thy_rad}
    intrinsic_m = intrinsic_zernikes_m(
        camera, band=band, defocus_mm=stamp.defocus_mm, camera_mm=stamp.camera_mm, **angles
    )
    n_rings = max(math.ceil(size_px * stamp.pixel_m / STAMP_M_PER_RING), MIN_RINGS)
    factory = donut_factory(camera, pixel_m=stamp.pixel_m, n_rings=n_rings)
    return DonutModel(factory, intrinsic_m, size_px=size_px, **angles)


def _measure_centroid(stamp: DonutStamp) -> tuple[float, float]:
    """Return the centroid relative to the centre of the stamp, in arcseconds."""
    signal = np.where(stamp.image > 3.0 * math.sqrt(stamp.sky_variance), stamp.image, 0.0)
    if signal.sum() <= 0.0:
        raise PayloadError("the donut has no light above the noise")
    offsets_px = np.arange(len(signal)) - (len(signal) - 1) / 2.0
    return (
        float((signal.sum(axis=0) * offsets_px).sum() / signal.sum()) * stamp.pixel_arcsec,
        float((signal.sum(axis=1) * offsets_px).sum() / signal.sum()) * stamp.pixel_arcsec,
    )


class _Residuals:
    """The normalised residuals of one donut, as a function of the parameters of the whole fit.

    The fit's fluxes are relative to the sum of the stamp, its positions and FWHMs are in arcseconds, and its Zernikes
    are in units of `ZERNIKE_UNIT_M`, so that all parameters are of order 1.
    """

    def __init__(self, stamp: DonutStamp, model: DonutModel, *, index: int, n_stamps: int) -> None:
        self._stamp, self._model = stamp, model
        self._parameter_indices = np.r_[
            N_DONUT_PARAMETERS * index + np.arange(N_DONUT_PARAMETERS),
            N_DONUT_PARAMETERS * n_stamps + np.arange(len(NOLL_INDICES)),
        ]
        flux = max(float(stamp.image.sum()), 1.0)
        self._parameter_units = np.array([flux, *[1.0 / stamp.pixel_arcsec] * 3, *[ZERNIKE_UNIT_M] * len(NOLL_INDICES)])
        self._last_model: tuple[NDArray[np.float64], NDArray[np.float64]] | None = None

    def draw_model(self, parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        """Return the model image. The last one is cached, because a fit evaluates and differentiates the same point."""
        if self._last_model is None or not np.array_equal(self._last_model[0], parameters):
            self._last_model = (
                parameters.copy(),
                self._model.draw(parameters[self._parameter_indices] * self._parameter_units),
            )
        return self._last_model[1]

    def evaluate(self, parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        model = self.draw_model(parameters)
        return np.ravel((self._stamp.image - model) / np.sqrt(self._stamp.sky_variance + np.maximum(model, 0.0)))

    def differentiate(self, parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        """Return the derivatives of `evaluate`, of shape (n_parameters, n_pixels)."""
        model = self.draw_model(parameters)
        variance = self._stamp.sky_variance + np.maximum(model, 0.0)
        # The second term is there because the variance includes the photon noise of the model.
        residual_derivative = -(variance + 0.5 * (self._stamp.image - model) * (model > 0.0)) / (
            variance * np.sqrt(variance)
        )
        derivatives = (
            self._model.differentiate(parameters[self._parameter_indices] * self._parameter_units) * residual_derivative
        )
        jacobian = np.zeros((len(parameters), model.size))
        jacobian[self._parameter_indices] = (
            derivatives.reshape(len(self._parameter_units), -1) * self._parameter_units[:, None]
        )
        return jacobian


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
        Raised if there is no stamp, or one is not square with an odd side.
    """
    if not stamps:
        raise ValueError("a wavefront fit needs a donut")
    donuts = [
        _Residuals(stamp, _make_model(stamp, camera, band), index=index, n_stamps=len(stamps))
        for index, stamp in enumerate(stamps)
    ]
    n_unshared = N_DONUT_PARAMETERS * len(stamps)
    start: list[float] = []
    lower_bounds: list[float] = []
    upper_bounds: list[float] = []
    for stamp in stamps:
        x, y = _measure_centroid(stamp)
        max_offset = 0.25 * len(stamp.image) * stamp.pixel_arcsec
        start += [1.0, x, y, seeing_arcsec]
        lower_bounds += [0.1, x - max_offset, y - max_offset, FWHM_RANGE_ARCSEC[0]]
        upper_bounds += [10.0, x + max_offset, y + max_offset, FWHM_RANGE_ARCSEC[1]]
    start += [0.0] * len(NOLL_INDICES) if start_um is None else [float(z) * 1e-6 / ZERNIKE_UNIT_M for z in start_um]
    lower_bounds += [-np.inf] * len(NOLL_INDICES)
    upper_bounds += [np.inf] * len(NOLL_INDICES)

    def compute_residuals(parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        return np.concatenate([donut.evaluate(parameters) for donut in donuts])

    def jacobian(parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        return np.concatenate([donut.differentiate(parameters) for donut in donuts], axis=1).T

    from scipy.optimize import least_squares  # imported late: every worker loads this module, but few fit wavefronts

    fit = least_squares(
        compute_residuals,
        start,
        jac=jacobian,
        bounds=(lower_bounds, upper_bounds),
        ftol=CHI2_TOLERANCE,
        xtol=1e-4,
        gtol=1e-4,
        max_nfev=30,
    )
    derivatives = np.asarray(fit.jac, dtype=np.float64)
    covariance = np.linalg.pinv(derivatives.T @ derivatives)
    n_dof = len(fit.fun) - len(fit.x)
    zernikes_um = fit.x[n_unshared:] * ZERNIKE_UNIT_M * 1e6
    return WavefrontFit(
        zernikes_um=zernikes_um,
        errors_um=np.sqrt(np.diag(covariance)[n_unshared:]) * ZERNIKE_UNIT_M * 1e6,
        fwhm_arcsec=tuple(float(fit.x[N_DONUT_PARAMETERS * k + 3]) for k in range(len(stamps))),
        chi2_per_dof=float(2.0 * fit.cost / n_dof),
        aberration_fwhm_arcsec=zernikes_to_fwhm(NOLL_INDICES, zernikes_um),
        converged=bool(fit.status > 0),
        models=tuple(donut.draw_model(fit.x) for donut in donuts),
    )
