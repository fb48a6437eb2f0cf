"""Response models for the Focus page. Focus positions are in mm or µm, and wavefronts in µm. Positive is extra-focal."""

from datetime import datetime

from pydantic import Field

from payloads.focus.surface_models import FocusSurface
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.focus import FocusAdvice


class SweepPoint(NoExtraFieldsModel):
    """One exposure of a focus sweep."""

    exposure_id: int
    seq_num: int
    short_name: str = ""
    begin: datetime | None = Field(default=None, description="Start of the exposure, TAI.")
    z_mm: float | None = Field(default=None, description="FOCUSZ; None if missing in the header.")
    fwhm_arcsec: float | None = Field(default=None, description="Median over the detectors.")
    fwhm_scatter_arcsec: float | None = Field(default=None, description="Scatter over the detectors.")
    e1: float | None = None
    e2: float | None = None
    n_finished: int = Field(description="Number of detectors that have been processed.")
    n_expected: int = Field(description="Number of detectors that are to be processed.")
    is_used: bool = Field(default=False, description="Whether the fit uses it; False for outliers.")


class Astigmatism(NoExtraFieldsModel):
    """The change of the PSF ellipticity through focus; see `payloads.focus.astigmatism`."""

    slope_arcsec2_per_mm: list[float] = Field(
        description="d(Ixx - Iyy)/dz and d(2 Ixy)/dz, which correspond to Z6 and Z5."
    )
    slope_error_arcsec2_per_mm: list[float]
    zero_mm: list[float | None] = Field(
        description="Focus position at which each component is zero; None if it does not change with focus."
    )


class FocusSweep(NoExtraFieldsModel):
    """A focus sweep: its points, and the best focus fitted to them."""

    group_id: str
    physical_filter: str | None = None
    object_name: str | None = None
    points: list[SweepPoint] = Field(description="Points in order of time.")
    best_focus_mm: float | None = None
    best_focus_error_mm: float | None = None
    best_fwhm_arcsec: float | None = None
    is_outside_sweep: bool = Field(
        default=False, description="The minimum is not bracketed, so only the direction of best focus is reliable."
    )
    note: str | None = Field(
        default=None, description="Why there is no best focus, or how its uncertainty was estimated."
    )
    curve: list[tuple[float, float]] = Field(
        default_factory=list, description="The fitted curve, as (focus in mm, FWHM in arcsec)."
    )
    astigmatism: Astigmatism | None = None
    surface: FocusSurface | None = Field(default=None, description="None if stars cover too little of the field.")
    plot: str | None = Field(default=None, description="Key of the plot under /products/.")


class DefocusedExposure(NoExtraFieldsModel):
    """One exposure of a donut pair, on the intra- or extra-focal side."""

    exposure_id: int
    seq_num: int
    short_name: str = ""
    begin: datetime | None = None
    z_mm: float | None = None
    diameter_px: float | None = Field(default=None, description="Median over donuts and detectors.")
    defocus_residual_um: float | None = Field(default=None, description="Measured minus commanded defocus.")
    defocus_residual_scatter_um: float | None = None
    n_donuts: float | None = Field(default=None, description="Median number of donuts per detector.")
    n_finished: int = Field(description="Number of detectors that have been processed.")
    n_expected: int = Field(description="Number of detectors that are to be processed.")


class DonutPair(NoExtraFieldsModel):
    """A pair of exposures on both sides of focus."""

    group_id: str
    physical_filter: str | None = None
    sides: list[DefocusedExposure]
    focus_offset_um: float | None = Field(
        default=None, description="Focus offset derived from the two donut diameters."
    )
    is_complete: bool = Field(description="Whether both sides are measured.")


class FieldPositionWavefront(NoExtraFieldsModel):
    """The wavefront at one field position."""

    name: str = Field(description="Name of the wavefront sensor in a corner of the field, or of the detector.")
    x_deg: float
    y_deg: float
    zernikes_um: list[float]
    errors_um: list[float]
    n_pairs: int
    chi2_per_dof: float | None = None
    blur_arcsec: float | None = Field(default=None, description="Fitted atmospheric blur (FWHM).")
    aberration_fwhm_arcsec: float | None = Field(
        default=None, description="Contribution of the aberrations to the FWHM, in quadrature."
    )


class WavefrontView(NoExtraFieldsModel):
    """The wavefront fitted to all field positions of an exposure, or of an intra- and extra-focal pair of exposures."""

    exposure_id: int
    partner_id: int | None = Field(
        default=None, description="The exposure on the other side of focus, if there is one."
    )
    seq_num: int
    short_name: str = ""
    pipeline: str
    version: int
    begin: datetime | None = None
    physical_filter: str | None = None
    focus_offset_um: float | None = None
    focus_offset_error_um: float | None = None
    aberration_fwhm_arcsec: float | None = Field(
        default=None, description="Contribution of the field-averaged wavefront to the FWHM."
    )
    n_pairs: int | None = Field(default=None, description="Number of intra/extra donut pairs that were fitted.")
    n_pairs_possible: int | None = None
    n_sites: int | None = Field(default=None, description="Number of field positions (corners or detectors).")
    noll: list[int] = Field(description="Noll indices of the Zernikes, in order.")
    zernikes_um: list[float | None] = Field(description="Zernikes of the global fit at the centre of the field.")
    errors_um: list[float | None]
    note: str | None = Field(default=None, description="Donut pairs that could not be fitted, with the reason.")
    report: str | None = Field(default=None, description="Key of the full report under /products/.")
    plots: dict[str, str] = Field(default_factory=dict, description="Keys of the plots, by kind.")


class WavefrontDetail(WavefrontView):
    """A wavefront with its values at each field position."""

    sites: list[FieldPositionWavefront] = Field(description="The wavefront at each field position.")
    field_terms_um: list[list[float]] = Field(
        default_factory=list, description="Global fit: one row per term over the field, one column per Zernike."
    )
    field_errors_um: list[list[float]] = Field(default_factory=list)


class FocusMeasurement(NoExtraFieldsModel):
    """A focus measurement of the night, from any method."""

    exposure_id: int
    seq_num: int
    short_name: str = ""
    begin: datetime | None = None
    kind: str = Field(description="sweep, pair or wavefront.")
    focus_offset_um: float = Field(description="Offset of the best focus from the commanded position.")
    error_um: float | None = None


class FocuserExposure(NoExtraFieldsModel):
    """An exposure with its position of the focuser, in the focuser's unit."""

    exposure_id: int
    short_name: str
    position: float
    fwhm_arcsec: float = Field(description="For rings without a FWHM, its equivalent from their diameter.")
    temperature_c: float | None
    physical_filter: str
    is_in_sweep: bool


class InFocusPosition(NoExtraFieldsModel):
    """A position that was in focus, in the focuser's unit."""

    exposure_id: int
    position: float
    error: float | None = Field(description="None if it is that of a sharp exposure, and not the result of a sweep.")
    temperature_c: float | None
    physical_filter: str


class FocuserView(NoExtraFieldsModel):
    """The focuser during a night, and the advice after its last exposure."""

    advice: FocusAdvice
    exposures: list[FocuserExposure] = Field(description="Oldest first.")
    in_focus: list[InFocusPosition]


class FocusNight(NoExtraFieldsModel):
    """Focus and wavefront of a night, newest first."""

    day_obs: int
    sweeps: list[FocusSweep]
    pairs: list[DonutPair]
    wavefronts: list[WavefrontView]
    history: list[FocusMeasurement] = Field(description="All focus measurements, oldest first.")
    focuser: FocuserView | None = Field(default=None, description="None for a hexapod, or without any position.")
    note: str | None = Field(default=None, description="Why a camera without a hexapod has no `focuser`.")
