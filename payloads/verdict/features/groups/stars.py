"""The features of the stars' shapes: the PSF, the contributions to its width, and the sources that are not points."""

import math
from enum import StrEnum
from operator import not_

from pydantic import Field

from payloads.verdict.features.groups.record import Estimate, StoredRecord

MAX_ASYMMETRY = 0.055
"""Maximum `Psf.asymmetry` of ordinary stars. LSSTCam's have up to 0.04, and those that people reject 0.07 to 0.2."""


class MotionSource(StrEnum):
    """What telemetry says about the motion of the image."""

    UNKNOWN = "unknown"
    DRIFT = "drift"
    SHAKE = "shake"


class FocusOffset(StoredRecord):
    """The distance from best focus."""

    um: Estimate = Field(description="Positive beyond focus.")
    is_side_known: bool = Field(description="If false, only the size of the offset is valid.")
    is_reliable: bool = Field(description="Whether it is accurate enough for a correction.")
    is_from_donuts: bool = False


class BlurBudget(StoredRecord):
    """The contributions to the FWHM [arcsec], which add in quadrature. One that was not detected is None."""

    total: float
    remainder: Estimate = Field(description="The FWHM without the other contributions: seeing and unknown blurs.")
    motion: Estimate | None = None
    motion_source: MotionSource = MotionSource.UNKNOWN
    is_fitted: bool = Field(default=False, description="Whether the optics were fitted, which needs their design.")
    focus: Estimate | None = None
    tilt: Estimate | None = None
    aberrations: Estimate | None = None
    focus_offset: FocusOffset | None = None
    is_fit_suspect: bool = Field(default=False, description="Whether the fit is poor, or some CCDs show trails.")
    uneven_loss: float = Field(
        default=0.0,
        exclude_if=not_,
        description="Without a fit: the fraction of the typical star's area that the best part of the field is free of.",
    )
    shared_ellipticity: float | None = Field(
        default=None,
        exclude_if=lambda ellipticity: ellipticity is None,
        description="The ellipticity that the whole field shares, if the elongation is uneven.",
    )

    @property
    def undiagnosed_fwhm(self) -> float:
        """The FWHM without the detected contributions. Unlike `remainder`, it keeps insignificant fitted contributions."""
        blurs = (self.motion, self.focus, self.tilt, self.aberrations)
        rest2 = self.total**2 - sum(blur.value**2 for blur in blurs if blur is not None)
        return max(math.sqrt(max(rest2, 0.0)), min(self.remainder.value, self.total))

    def fraction(self, contribution: Estimate | None) -> float:
        """Return the fraction of the PSF's area that a contribution accounts for."""
        if contribution is None:
            return 0.0
        # The contribution of a tilt is a mean over the field, which can exceed the FWHM of the median star.
        return (contribution.value / max(self.total, math.hypot(contribution.value, self.remainder.value))) ** 2


class Psf(StoredRecord):
    """The median PSF of the field."""

    fwhm_arcsec: Estimate
    fwhm_px: float
    is_certain: bool = Field(default=True, description="False for one or two stars, which may be galaxies or blends.")
    may_be_hits: bool = Field(
        default=False, exclude_if=not_, description="Whether the pixels alone cannot tell the stars from cosmic rays."
    )
    ellipticity: Estimate | None = None
    kurtosis: Estimate | None = Field(default=None, description="2 for a Gaussian, less for a flat top.")
    half_flux_radius_arcsec: float | None = None
    halo: Estimate | None = Field(default=None, description="Flux around bright stars, relative to their cores.")
    budget: BlurBudget | None = Field(default=None, description="None until all CCDs are processed.")
    asymmetry: Estimate | None = Field(
        default=None, description="Size of the third moments, which seeing leaves at 0; None for unknown optics."
    )

    @property
    def is_lopsided(self) -> bool:
        """Whether the stars are clearly brighter on one side, or triangular."""
        return self.asymmetry is not None and self.asymmetry.value > MAX_ASYMMETRY + self.asymmetry.error


class Arcs(StoredRecord):
    """The arcs into which a rotation of the field has drawn the stars."""

    angle_deg: float
    length_arcsec: float = Field(description="At the edge of the field.")
    loss: float = Field(description="Fraction of the typical star's area that they account for.")


class SourceFeatures(StoredRecord):
    """The detected sources, including those that have no measurable PSF."""

    n_sources: int = Field(description="Number of all detections on all CCDs.")
    n_stars: int = Field(description="Number of stars with a measured PSF on all CCDs.")
    n_star_like: int = Field(default=0, description="Number of star-like sources, which grows with the depth.")
    n_known: int = Field(default=0, description="Number of stars that the catalogue or the reference exposure has.")
    ring_fraction: float = Field(default=0.0, description="Fraction of the bright sources that are rings or discs.")
    ring_diameter_arcsec: float | None = None
    trail_fraction: float = Field(default=0.0, description="Fraction of the bright sources that are parallel trails.")
    trail_length_arcsec: float | None = None
    n_untrailed: int = Field(default=0, exclude_if=not_, description="Number of round sources among the trails.")
    brightest_px: tuple[tuple[int, int], ...] = Field(
        default=(),
        exclude_if=not_,
        description="The pixels of the brightest stars, if they are as narrow as warm pixels.",
    )
    double_fraction: float = Field(default=0.0, description="Fraction of the bright sources that appear twice.")
    double_distance_arcsec: float | None = None
    displaced_fraction: float = Field(
        default=0.0, description="Fraction of the starlight in tails or secondary images."
    )
    displaced_distance_arcsec: float | None = None
    arcs: Arcs | None = None
    outliers: tuple[str, ...] = Field(
        default=(), exclude_if=not_, description="The CCDs that alone show rings, trails, tails or double images."
    )
    extended_fraction: float = Field(
        default=0.0, exclude_if=not_, description="Fraction of the field in diffuse light."
    )
    is_blank: bool = Field(default=False, description="Whether a long exposure shows no source and no target at all.")
    is_recognised: bool | None = Field(
        default=None, description="Whether the stars match the known ones; None if that could not be tested."
    )
    pointing_offset_arcsec: float | None = None
