"""The settings of the payload ``quality``."""

from pathlib import Path

from pydantic import Field

from payloads.astrometry.butler_catalogue import ButlerCatalogueConfig
from payloads.focus.donut import DonutSettings
from payloads.plugin import PayloadConfig
from payloads.quality.mode import MeasurementMode


class QualityConfig(PayloadConfig):
    """Settings for measuring image quality."""

    mode: MeasurementMode | None = Field(
        default=None, description="Kind of measurement; None: chosen by the image type and by what the image shows."
    )
    n_max_stars: int = Field(
        default=200, ge=5, description="Number of brightest candidates whose moments are measured."
    )
    min_snr: float = Field(default=50.0, gt=0, description="Minimum S/N of a PSF star; lowered if too few are found.")
    min_psf_stars: int = Field(
        default=5, ge=3, description="Number of PSF stars below which fainter ones are used too."
    )
    min_stars_sane: int = Field(
        default=20, ge=0, description="Number of star-like sources below which star_count_ok is false."
    )
    detection_sigma: float = Field(default=5.0, gt=0, description="Detection threshold in units of the sky noise.")
    bin_factor: int | None = Field(default=None, ge=1, le=16, description="Binning for sky and detection [px].")
    aperture_fwhm: float = Field(default=2.0, gt=0, description="Radius of the flux aperture, in FWHM.")
    reference_catalogue: Path | ButlerCatalogueConfig | None = Field(
        default=None,
        description="Directory of a reference catalogue, or its place in a Butler; needed for zero points.",
    )
    reference_values: Path | None = Field(
        default=None, description="Clear-sky zero points and extinctions (YAML); default: those of the package."
    )
    max_pointing_error_arcsec: float = Field(
        default=60.0, gt=0, le=600, description="Maximum error of the header's pointing."
    )
    use_astrometry_net: bool = Field(
        default=True, description="Whether astrometry.net, if it is installed, solves images that match no catalogue."
    )
    donut: DonutSettings = Field(default=DonutSettings(), description="Used when stars are donuts.")
