"""Compute the motion of the mount during an exposure from its encoder readings."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import SIGMA_TO_FWHM
from rapid.base.runtime.numbers import wrap_to_180_deg

ARCSEC_PER_DEG = 3600.0
POLYNOMIAL_DEGREE = 4
"""Degree of the polynomial that replaces an unknown commanded path, as in the Rubin package ``summit_utils``."""


@dataclass(frozen=True)
class AxisMotion:
    """The tracking error of an axis.

    Attributes
    ----------
    rms_arcsec
        Scatter of the error about its mean, because a constant offset moves no star.
    peak_arcsec
        Maximum deviation of the error from its mean.
    n_samples
        Number of samples.
    """

    rms_arcsec: float
    peak_arcsec: float
    n_samples: int


@dataclass(frozen=True)
class MountMotion:
    """The effect of the axes' errors on an image.

    Attributes
    ----------
    image_rms_arcsec
        RMS distance of a star from its mean position, averaged over the field.
    fwhm_arcsec
        Full width of a Gaussian with the mean variance of both directions. The motion adds it to the image in quadrature.
    azimuth_image_arcsec, rotator_image_arcsec
        RMS image motion that each of these axes causes. That of the elevation equals its tracking error.
    """

    azimuth: AxisMotion
    elevation: AxisMotion
    rotator: AxisMotion | None
    image_rms_arcsec: float
    fwhm_arcsec: float
    azimuth_image_arcsec: float
    rotator_image_arcsec: float


def axis_motion(
    time_s: NDArray[np.float64], actual_deg: NDArray[np.float64], demand_deg: NDArray[np.float64] | None = None
) -> AxisMotion:
    """Return the scatter and peak of an axis's `tracking_error`."""
    error = tracking_error(time_s, actual_deg, demand_deg)
    return AxisMotion(float(np.sqrt((error**2).mean())), float(np.abs(error).max()), len(error))


def tracking_error(
    time_s: NDArray[np.float64], actual_deg: NDArray[np.float64], demand_deg: NDArray[np.float64] | None = None
) -> NDArray[np.float64]:
    """Return the error of one axis at each sample, without its mean [arcsec].

    Parameters
    ----------
    time_s, actual_deg : ndarray of shape (n,), float64
        Samples within the exposure, at least ``POLYNOMIAL_DEGREE + 2``.
    demand_deg : ndarray of shape (n,), float64
        The commanded position at the same times. Without it, a fitted polynomial of degree 4 is used instead. The
        polynomial absorbs slow tracking errors, so the result is then only the jitter.

    Raises
    ------
    ValueError
        Raised for too few samples, or ones that are not finite.
    """
    if len(time_s) < POLYNOMIAL_DEGREE + 2:
        raise ValueError(f"{len(time_s)} samples are too few")
    # The azimuth wraps by 360 degrees at north.
    actual = np.rad2deg(np.unwrap(np.deg2rad(actual_deg)))
    if demand_deg is not None:
        error = wrap_to_180_deg(actual_deg - demand_deg)
    else:
        error = actual - np.polynomial.Polynomial.fit(time_s, actual, POLYNOMIAL_DEGREE)(time_s)
    if not np.isfinite(error).all():
        raise ValueError("a sample is not finite")
    return np.asarray((error - error.mean()) * ARCSEC_PER_DEG)


def interpolate_demand(
    time_s: NDArray[np.float64], demand_time_s: NDArray[np.float64], demand_deg: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Interpolate the demanded position to the times of the measured one [deg]; NaN outside the demand's time range.

    Position and demand in one telemetry row may be sampled 50 ms apart. A tracking axis moves up to 2 arcsec in that time.

    Examples
    --------
    >>> interpolate_demand(np.array([0.0, 1.5]), np.array([1.0, 2.0]), np.array([359.0, 1.0]))
    array([ nan, 360.])
    """
    times_s, first_indices = np.unique(demand_time_s, return_index=True)
    path_deg = np.unwrap(demand_deg[first_indices], period=360.0)
    return np.asarray(np.interp(time_s, times_s, path_deg, left=np.nan, right=np.nan))


def mount_motion(
    azimuth: AxisMotion,
    elevation: AxisMotion,
    rotator: AxisMotion | None,
    *,
    elevation_deg: float,
    field_radius_deg: float = 1.75,
    hexapods_arcsec: float = 0.0,
) -> MountMotion:
    """Return the effect of the axes' errors on an image.

    Parameters
    ----------
    elevation_deg
        Mean elevation; an error in azimuth is smaller on the sky by its cosine.
    field_radius_deg
        Radius of the field. A rotation moves a star by the angle times its distance from the axis. The mean square of this
        distance over a round field is half the radius squared.
    hexapods_arcsec
        RMS image motion that the hexapods cause.
    """
    from_azimuth = azimuth.rms_arcsec * float(np.cos(np.deg2rad(elevation_deg)))
    from_rotator = 0.0
    if rotator is not None:
        from_rotator = rotator.rms_arcsec * float(np.deg2rad(field_radius_deg)) / float(np.sqrt(2.0))
    total = float(np.sqrt(from_azimuth**2 + elevation.rms_arcsec**2 + from_rotator**2 + hexapods_arcsec**2))
    return MountMotion(
        azimuth, elevation, rotator, total, SIGMA_TO_FWHM * total / float(np.sqrt(2.0)), from_azimuth, from_rotator
    )
