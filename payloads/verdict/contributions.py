"""The inputs and results of `payloads.verdict.image_quality`: PSF shapes, auxiliary data and FWHM contributions."""

import math
from dataclasses import dataclass

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quality.area_grid import Array

MONITOR_ERROR = 0.15
"""Relative error of a seeing monitor, which looks along another line of sight than the telescope."""
ATMOSPHERIC_MOTION_ARCSEC = 0.2
"""FWHM that atmospheric image motion adds in large telescopes [arcsec]."""


@dataclass(frozen=True)
class FieldShapes:
    """Shapes of stars over the field, one entry per detector, along the focal plane's axes.

    Attributes
    ----------
    x_deg, y_deg
        Field angles of the detectors' centres.
    fwhm_arcsec, e1, e2, kurtosis, coma_x, coma_y, trefoil_x, trefoil_y
        Medians of a detector's stars from payload ``quality``; NaN if not measured.
    n_stars
        Number of stars in the medians.
    """

    x_deg: Array
    y_deg: Array
    fwhm_arcsec: Array
    e1: Array
    e2: Array
    kurtosis: Array
    coma_x: Array
    coma_y: Array
    trefoil_x: Array
    trefoil_y: Array
    n_stars: Array


@dataclass(frozen=True)
class GuideStarBlur:
    """The contribution of a guide star's motion to the FWHM [arcsec]: a steady drift, and jitter about it."""

    drift_fwhm_arcsec: float
    shake_fwhm_arcsec: float

    @classmethod
    def from_jitter(cls, *, motion_fwhm_arcsec: float, jitter_arcsec: float) -> "GuideStarBlur":
        """Split the total motion into drift and jitter, given the standard deviation about a straight line.

        The atmosphere alone moves a star slightly; that is part of the seeing.
        """
        jitter_fwhm_squared = SIGMA_TO_FWHM**2 * jitter_arcsec**2 / 2
        drift = math.sqrt(max(motion_fwhm_arcsec**2 - jitter_fwhm_squared, 0.0))
        return cls(drift, math.sqrt(max(jitter_fwhm_squared - ATMOSPHERIC_MOTION_ARCSEC**2, 0.0)))


@dataclass(frozen=True)
class AuxiliaryMeasurements:
    """Auxiliary measurements from sources other than the images; None if unknown.

    Attributes
    ----------
    monitor_arcsec
        Seeing from a monitor, converted to this exposure's airmass and band.
    focus_um, focus_error_um
        Offset from donuts or wavefronts, positive beyond focus.
    mount_fwhm_arcsec
        Contribution of the mount's motion to the FWHM, from its encoders.
    guide_star
        Motion of the guide stars.
    """

    monitor_arcsec: float | None = None
    focus_um: float | None = None
    focus_error_um: float | None = None
    mount_fwhm_arcsec: float | None = None
    guide_star: GuideStarBlur | None = None


@dataclass(frozen=True)
class FwhmContribution:
    """The contribution of one cause to the FWHM, in quadrature [arcsec]."""

    fwhm_arcsec: float
    error_arcsec: float


@dataclass(frozen=True)
class FwhmContributions:
    """The separated contributions to an exposure's FWHM.

    Attributes
    ----------
    total_arcsec
        Median FWHM over the field.
    atmosphere, focus, tilt, aberrations, motion
        Contribution of each cause.
    focus_um, focus_error_um
        Offset, positive beyond focus; only its size is valid if ``is_side_known`` is false.
    elongation, elongation_error
        Ellipticity of the mean star: (a^2 - b^2) / (a^2 + b^2).
    kurtosis
        Kurtosis of the mean star; below 2.1, the atmosphere is not the only cause.
    chi2, n_dof
        Goodness of the fit, and its degrees of freedom.
    """

    total_arcsec: float
    atmosphere: FwhmContribution
    focus: FwhmContribution
    tilt: FwhmContribution
    aberrations: FwhmContribution
    motion: FwhmContribution
    focus_um: float
    focus_error_um: float
    is_side_known: bool
    elongation: float
    elongation_error: float
    kurtosis: float
    chi2: float
    n_dof: int
