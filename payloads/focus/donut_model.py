"""The model image of a donut, and its derivatives with respect to the parameters of the wavefront fit.

The package ``danish`` divides the illuminated pupil into small triangles. Each becomes a ray, which the gradient of the
wavefront sends to a point in the image. The rays are spread with a quadratic spline, which models the sizes of the
triangles and pixels, and blurred with a Kolmogorov profile. The derivatives follow from the slope of the spline,
without finite differences.
"""

from functools import lru_cache
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from payloads.focus.joint_documents import NOLL_INDICES
from payloads.focus.optics import FOCAL_LENGTH_M, R_INNER_M, R_OUTER_M
from rapid.base.runtime.lazy_modules import lazy_module

if TYPE_CHECKING:
    import galsim
    import scipy
else:  # Every worker loads this module, but few fit wavefronts.
    galsim, scipy = lazy_module("galsim"), lazy_module("scipy")

KOLMOGOROV_FWHM = 0.975863
"""FWHM of a Kolmogorov profile in units of lambda / r0, as in GalSim."""
MAX_GRADIENT_DEGREE = 5
"""Maximum polynomial degree of the gradients of Z2 to Z28."""
PADDING_FRACTION = 0.2
"""Margin added to a stamp for the FFT, so that the wings of the blur hardly wrap around."""
TILT_NOLL_INDICES = [2, 3]
"""Noll indices of the terms that move the image along x and y."""

_POWERS = np.array([(x, y) for x in range(MAX_GRADIENT_DEGREE + 1) for y in range(MAX_GRADIENT_DEGREE + 1 - x)]).T


class DonutModel:
    """A donut at one field angle, as a function of flux, position, blur and aberrations.

    The parameter vector has the flux in electrons, the offsets x and y and the blur's FWHM in pixels, and Z4 to Z26 in
    metres.

    Parameters
    ----------
    factory
        The result of `payloads.focus.optics.donut_factory`.
    intrinsic_m
        Z0 to Z28 of the perfect telescope with the commanded defocus.
    size_px
        Side of the image, which is odd.
    """

    def __init__(
        self, factory: Any, intrinsic_m: tuple[float, ...], *, thx_rad: float, thy_rad: float, size_px: int
    ) -> None:
        self._intrinsic_m, self._size_px = np.array(intrinsic_m), size_px
        self._padded_size_px = padded_size_px = scipy.fft.next_fast_len(
            round((1.0 + PADDING_FRACTION) * size_px) + 6, real=True
        )
        self._margin_px = (padded_size_px - size_px) // 2

        corners_m = factory.pupil_triangles(thx_rad, thy_rad)
        first_edges, second_edges = corners_m[:, 1] - corners_m[:, 0], corners_m[:, 2] - corners_m[:, 0]
        areas = np.abs(first_edges[:, 0] * second_edges[:, 1] - first_edges[:, 1] * second_edges[:, 0])
        self._flux_fractions = (areas / areas.sum()).astype(np.float32)
        self._monomials = _monomials(*(corners_m[:, 0] + (first_edges + second_edges) / 3.0).T)
        # Displacement in x and y per metre of each term, as a polynomial: shape (2, n_monomials, n_terms).
        self._shifts_px = _gradient_coefficients(len(intrinsic_m) - 1) * (-FOCAL_LENGTH_M / factory.pixel_scale)
        self._tilt_m_per_px = 1.0 / self._shifts_px[0, 0, TILT_NOLL_INDICES[0]]
        fitted = np.concatenate(
            [self._shifts_px[..., TILT_NOLL_INDICES] * self._tilt_m_per_px, self._shifts_px[..., NOLL_INDICES]], axis=2
        )
        self._fitted_shifts_px = (self._monomials @ fitted).astype(np.float32)

        frequency_y, frequency_x = np.fft.fftfreq(padded_size_px)[:, None], np.fft.rfftfreq(padded_size_px)
        self._blur_exponent = -3.44194 * (np.hypot(frequency_x, frequency_y) / KOLMOGOROV_FWHM) ** (5 / 3)

    def draw(self, parameters: NDArray[np.float64]) -> NDArray[np.float64]:
        """Return the model image in electrons, indexed ``[y, x]``."""
        flux, _, _, fwhm_px = parameters[:4]
        pixels, (offset_x, offset_y) = self._trace(parameters)
        weights = _spline(offset_y)[:, None] * (_spline(offset_x) * self._flux_fractions)
        unblurred = np.bincount(pixels.ravel(), weights.ravel(), self._padded_size_px**2).reshape(
            self._padded_size_px, self._padded_size_px
        )
        return np.asarray(flux * self._convolve(unblurred.astype(np.float64, copy=False), self._blur_transfer(fwhm_px)))

    def differentiate(self, parameters: NDArray[np.float64]) -> NDArray[np.float32]:
        """Return the derivatives of `draw`, of shape (n_parameters, size_px, size_px)."""
        flux, _, _, fwhm_px = parameters[:4]
        pixels, offsets = self._trace(parameters)
        offset_x, offset_y = offsets.astype(np.float32)
        weight_x, weight_y = _spline(offset_x), _spline(offset_y)
        rows, starts = pixels.T.ravel(), np.arange(0, pixels.size + 1, len(pixels), dtype=np.int32)

        def make_ray_to_pixel_matrix(along_y: NDArray[np.floating], along_x: NDArray[np.floating]) -> Any:
            """Return the sparse matrix from rays to pixels."""
            values = (along_y[:, None] * (along_x * self._flux_fractions)).reshape(len(pixels), -1)
            return scipy.sparse.csc_array((values.T.ravel(), rows, starts), (self._padded_size_px**2, pixels.shape[1]))

        unblurred = (make_ray_to_pixel_matrix(weight_y, weight_x) @ np.ones(pixels.shape[1], np.float32)).reshape(
            self._padded_size_px, self._padded_size_px
        )
        unblurred_derivatives = make_ray_to_pixel_matrix(weight_y, _spline_slope(offset_x)) @ self._fitted_shifts_px[0]
        unblurred_derivatives += make_ray_to_pixel_matrix(_spline_slope(offset_y), weight_x) @ self._fitted_shifts_px[1]
        transfer = self._blur_transfer(fwhm_px)
        flux_derivative = self._convolve(unblurred, transfer)
        fwhm_derivative = self._convolve(
            unblurred, flux * transfer * self._blur_exponent * (5 / 3) * fwhm_px ** (2 / 3)
        )
        term_derivatives = self._convolve(
            unblurred_derivatives.T.reshape(-1, self._padded_size_px, self._padded_size_px),
            (flux * transfer).astype(np.float32),
        )
        return np.concatenate(
            [flux_derivative[None], term_derivatives[:2], fwhm_derivative[None], term_derivatives[2:]], dtype=np.float32
        )

    def _trace(self, parameters: NDArray[np.float64]) -> tuple[NDArray[np.int32], NDArray[np.float64]]:
        """Return where the rays land on the padded image.

        Returns
        -------
        pixels : ndarray of shape (9, n_rays)
            Flat indices of the 3 x 3 pixels around each ray.
        offsets : ndarray of shape (2, n_rays)
            Position of each ray in x and y, relative to the centre of its pixel.
        """
        zernikes_m = self._intrinsic_m.copy()
        zernikes_m[TILT_NOLL_INDICES] += parameters[1:3] * self._tilt_m_per_px
        zernikes_m[list(NOLL_INDICES)] += parameters[4:]
        centre_px = self._margin_px + (self._size_px - 1) / 2
        # Rays that miss even the margin are put on its edge, far from the stamp.
        positions_px = np.clip(
            (self._shifts_px @ zernikes_m) @ self._monomials.T + centre_px, 1.0, self._padded_size_px - 2.0
        )
        nearest = np.rint(positions_px).astype(np.int32)
        steps = np.array(
            [row * self._padded_size_px + column for row in (-1, 0, 1) for column in (-1, 0, 1)], dtype=np.int32
        )
        return steps[:, None] + (nearest[1] * self._padded_size_px + nearest[0]), positions_px - nearest

    def _blur_transfer(self, fwhm_px: float) -> NDArray[np.float64]:
        """Return the Fourier transform of the Kolmogorov profile."""
        return np.asarray(np.exp(self._blur_exponent * fwhm_px ** (5 / 3)))

    def _convolve(self, images: NDArray[np.floating], transfer: NDArray[np.floating]) -> NDArray[np.floating]:
        """Convolve padded images, and cut the stamp out of them."""
        stamp = slice(self._margin_px, self._margin_px + self._size_px)
        return np.asarray(scipy.fft.irfft2(scipy.fft.rfft2(images) * transfer, images.shape[-2:])[..., stamp, stamp])


def _spline(offset_px: NDArray[np.floating]) -> NDArray[np.floating]:
    """Return the weights of the previous, the nearest and the next pixel, of shape (3, n_rays)."""
    return np.stack([0.5 * (0.5 - offset_px) ** 2, 0.75 - offset_px**2, 0.5 * (0.5 + offset_px) ** 2])


def _spline_slope(offset_px: NDArray[np.floating]) -> NDArray[np.floating]:
    """Return the derivative of `_spline`."""
    return np.stack([offset_px - 0.5, -2.0 * offset_px, offset_px + 0.5])


def _monomials(u_m: NDArray[np.float64], v_m: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return the monomials of pupil coordinates, of shape (n_points, n_monomials)."""
    u_powers, v_powers = (np.polynomial.polynomial.polyvander(axis, MAX_GRADIENT_DEGREE) for axis in (u_m, v_m))
    return np.asarray(u_powers[:, _POWERS[0]] * v_powers[:, _POWERS[1]])


@lru_cache(maxsize=1)
def _gradient_coefficients(j_max: int) -> NDArray[np.float64]:
    """Return the gradients of Z0 to ``j_max`` as sums of `_monomials`, of shape (2, n_monomials, j_max + 1).

    GalSim evaluates them term by term, which takes longer than a whole step of the fit.
    """
    u_m, v_m = np.mgrid[-R_OUTER_M:R_OUTER_M:9j, -R_OUTER_M:R_OUTER_M:9j].reshape(2, -1)
    gradients = galsim.zernike.zernikeGradBases(j_max, u_m, v_m, R_outer=R_OUTER_M, R_inner=R_INNER_M)
    return np.asarray(np.linalg.pinv(_monomials(u_m, v_m)) @ gradients.transpose(0, 2, 1))
