"""The features of an exposure: all numbers that its verdict depends on.

One record is stored for each exposure of the sky, so that a night can be judged again without its pixels. A record holds
measurements only. It never depends on a limit or on the verdict of another exposure.
"""

import math
from datetime import datetime
from enum import StrEnum
from operator import not_
from typing import NamedTuple

from pydantic import BaseModel, ConfigDict, Field

from payloads.gaussian import MIN_SKY_TO_NOISE
from rapid.definitions.camera.purposes import Purpose
from rapid.documents import DEFERS_BUILD

CATALOGUE_SYSTEM = 0
"""The value of `Photometry.system` for fluxes that were measured against the reference catalogue."""

IDS_PER_EPOCH = 10**15
"""A number above every exposure id."""

DEFOCUSED_TYPES = frozenset({"focus", "cwfs"})
"""Image types that are out of focus on purpose: focus sweeps and curvature wavefront sensing."""

MAX_STARLIGHT_TO_SCATTER = 2.5
"""Maximum level of unresolved stars, relative to the scatter that they add. It grows with the width of the stars."""

SIMILAR_TIME_RATIO = 2.0
"""Maximum ratio of two exposure times that count as similar."""

MIN_OTHER_FILTER_MAG = 0.3
"""Step in flux from which exposures can have had another filter or length than is known. A smaller one misses no limit."""

SAME_FIELD_FRACTION = 0.4
"""Maximum offset between exposures of one field, as a fraction of its shorter side. Panels of a mosaic have more."""

MAX_SATURATED_ROWS = 0.02
"""Maximum fraction of a first order's rows with a saturated pixel."""

MAX_ASYMMETRY = 0.055
"""Maximum `Psf.asymmetry` of ordinary stars. LSSTCam's have up to 0.04, and those that people reject 0.07 to 0.2."""


class StoredRecord(BaseModel):
    """A stored record. It ignores unknown fields, so that a later release can add some."""

    model_config = ConfigDict(frozen=True, extra="ignore", allow_inf_nan=False, defer_build=DEFERS_BUILD)


class Estimate(StoredRecord):
    """A measured value with its standard deviation."""

    value: float
    error: float = 0.0


def round_estimate(value: float, error: float) -> Estimate:
    """Return an estimate with the four decimals that are stored."""
    return Estimate(value=round(value, 4), error=round(error, 4))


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


class SpectrumFeatures(StoredRecord):
    """The first order of the brightest slitless spectrum."""

    across_px: float | None = Field(default=None, description="Position of the trace; None if there is none.")
    along_px: float | None = Field(default=None, description="Position of the zeroth order along the dispersion.")
    rate_e_s: Estimate | None = Field(default=None, description="Rate per row in the brightest part.")
    saturated_fraction: float = 0.0
    length_px: float = 0.0
    is_cut_off: bool = Field(default=False, description="Whether much of it is beyond an edge of the CCD.")

    @property
    def is_found(self) -> bool:
        """Whether the image has a trace."""
        return self.across_px is not None

    @property
    def is_saturated(self) -> bool:
        """Whether more of it is saturated than a star or a hot pixel on the trace explains."""
        return self.saturated_fraction > MAX_SATURATED_ROWS

    def measure_distance_px(self, other: "SpectrumFeatures") -> float:
        """Return the distance to another spectrum, along the axes on which both have a position."""
        pairs = (self.across_px, other.across_px), (self.along_px, other.along_px)
        return math.hypot(*(own - theirs for own, theirs in pairs if own is not None and theirs is not None))


class FadedStars(StoredRecord):
    """The stars that are fainter or wider than in an earlier exposure, while the others are not."""

    loss: Estimate = Field(
        description="Mean fraction of the effective exposure time that the compared stars have lost."
    )
    n_faded: int
    n_compared: int


class Photometry(StoredRecord):
    """The flux of the stars, corrected for the extinction of a clear sky."""

    system: int = Field(description="The flux reference: `CATALOGUE_SYSTEM`, or the id of the field's first exposure.")
    dimming_mag: Estimate = Field(description="Relative to the predicted zero point, or to that first exposure.")
    clear_sky_mag: float = Field(
        default=0.0,
        exclude_if=not_,
        description="What the airmass has taken off `dimming_mag` since the first exposure.",
    )
    best_region_mag: float = Field(default=0.0, description="Dimming of the best region, relative to `dimming_mag`.")
    range_mag: tuple[float, float] = Field(
        default=(0.0, 0.0), description="10th and 90th percentile of the CCDs' dimming, relative to their median."
    )
    same_as_filter: str | None = Field(default=None, description="Another filter that gave exactly the same fluxes.")
    faded: FadedStars | None = Field(default=None, description="None without an earlier exposure of the field.")


class BackgroundStructure(StoredRecord):
    """How uneven the background is between the areas of the field, from targets, vignetting, shadows or stray light."""

    floor_e: float = Field(description="Lower quartile of the areas' levels.")
    excess_e: float = Field(description="Mean excess of the areas' levels above `floor_e`.")
    ceiling_e: float = Field(description="Upper quartile of the areas' levels.")
    deficit: float = Field(description="Mean shortfall of the areas' levels below `ceiling_e`, as a fraction of it.")
    dark_fraction: float = Field(default=0.0, description="Fraction of the areas that a shadow would make unusable.")


class Background(StoredRecord):
    """The sky background."""

    level_e: float = Field(description="Median level per pixel. Without a bias it includes the bias level.")
    noise_e: float | None = None
    is_level_known: bool = Field(
        default=True, exclude_if=bool, description="False if another program has subtracted the sky, or nearly all."
    )
    crowding: float | None = Field(
        default=None, exclude_if=not_, description="The variance relative to that from pixel to pixel, if it is larger."
    )
    dark_level_e: float | None = Field(default=None, description="Level of a dark sky in this exposure time, if known.")
    moon_ratio: float | None = Field(default=None, description="Predicted level with the moon, relative to a dark sky.")
    moon_altitude_deg: float | None = None
    sun_altitude_deg: float | None = None
    gradient: Estimate | None = Field(default=None, description="Change across a mosaic, as a fraction of the level.")
    structure: BackgroundStructure | None = None

    @property
    def shows_sky(self) -> bool:
        """Whether the level is high enough that its relative changes are those of the sky, and not of the bias."""
        return self.is_level_known and self.level_e > MIN_SKY_TO_NOISE * max(self.noise_e or 0.0, 1.0)

    @property
    def sky_e(self) -> float:
        """The level, or if that is unknown the most that the noise allows."""
        return self.level_e if self.is_level_known else (self.noise_e or 0.0) ** 2

    @property
    def level_without_stars_e(self) -> float:
        """The level without that part of its excess over the predicted sky which unresolved stars can give."""
        if not (self.crowding and self.noise_e and self.dark_level_e):
            return self.sky_e
        starlight_e = MAX_STARLIGHT_TO_SCATTER * self.noise_e * math.sqrt(1.0 - 1.0 / self.crowding)
        predicted_e = self.dark_level_e * (self.moon_ratio or 1.0)
        return min(self.sky_e, max(self.sky_e - starlight_e, predicted_e))

    @property
    def includes_offset(self) -> bool:
        """Whether the variance is below that of the level's photons: the level includes the bias, or the gain is wrong."""
        return self.noise_e is not None and self.noise_e**2 < 0.8 * self.level_e


class RegionKind(StrEnum):
    """The ways in which a part of the field can be worse than its best part.

    ``EMPTY`` has no signal. In a ``SHADOW``, stars and sky are both fainter; if ``DIMMED``, only the stars are. ``GLOW`` is
    extra background light. In a ``STARLESS`` region, known stars are missing.
    """

    SATURATED = "saturated"
    EMPTY = "empty"
    SHADOW = "shadow"
    STREAK = "streak"
    GLOW = "glow"
    BLURRED = "blurred"
    DIMMED = "dimmed"
    STARLESS = "starless"


class Region(StoredRecord):
    """A part of the field that is worse than the best part."""

    loss: Estimate = Field(description="Fraction of the whole field's effective exposure time that is lost here.")
    extent: float = Field(description="Fraction of the field that it covers.")
    unusable: float = Field(description="Fraction of the field that it makes unusable.")
    place: str = Field(default="", description='For display: "on the left".')
    star_loss: float = Field(
        default=0.0, description="The part of `loss` from stars that are fainter, wider or missing."
    )
    is_central: bool = False
    detectors: tuple[str, ...] = ()


class ElectronicsFeatures(StoredRecord):
    """The state of the detectors and their amplifiers."""

    n_expected: int = Field(description="Number of science CCDs that the exposure should have.")
    n_results: int
    n_pending: int = 0
    n_deferred: int = Field(
        default=0, exclude_if=not_, description="Number of CCDs left for the backlog. The measured ones stand for them."
    )
    missing: tuple[str, ...] = ()
    missing_reason: str = Field(default="", description="`not_read`, `not_arrived` or `not_processed`.")
    n_amplifiers: int = 0
    is_nominal_guessed: bool = Field(
        default=False, description="Whether the nominal gains and read noises are guesses."
    )
    dead: tuple[str, ...] = ()
    noisy: tuple[str, ...] = ()
    unstable: tuple[str, ...] = ()
    off_gain: tuple[str, ...] = Field(default=(), exclude_if=not_)
    unsound: dict[str, str] = Field(
        default={},
        exclude_if=not_,
        description="The fault of each CCD that is left out: `amplifiers`, `repeated`, `shifted` or `foreign`.",
    )
    fingerprints: str = Field(default="", exclude_if=not_, description="A word for the pixels of each CCD of a mosaic.")
    has_swapped_parts: bool = Field(default=False, description="Whether two parts of an image have changed places.")
    silent_fraction: float = Field(default=0.0, description="Fraction of the amplifiers that show no read noise.")
    saturated_fraction: float = Field(
        default=0.0, description="Median over the CCDs of the fraction of saturated pixels."
    )

    @property
    def has_details(self) -> bool:
        """Whether any detector has a result, is awaited or is missing. An imported visit may have only medians."""
        return bool(self.n_results or self.n_pending or self.missing)

    @property
    def faulty(self) -> tuple[str, ...]:
        """The amplifiers with any fault."""
        return self.dead + self.noisy + self.unstable + self.off_gain

    @property
    def n_measured(self) -> int:
        """The number of CCDs on which the sky was measured."""
        return self.n_results - len(self.unsound) or self.n_results

    @property
    def wrong_pixels(self) -> dict[str, str]:
        """The faults of the CCDs that work, but do not show their part of the sky."""
        return {name: fault for name, fault in self.unsound.items() if fault != "amplifiers"}


class Units(NamedTuple):
    """The unbinned pixel scale and the gain of a readout mode, which a user may correct later. None if unknown."""

    pixel_arcsec: float | None = None
    gain: float | None = None
    readout_mode: str = ""


class ExposureSetup(StoredRecord):
    """How the exposure was taken, according to its header and the camera definition."""

    camera: str
    image_type: str = "science"
    begin: datetime | None = Field(default=None, description="UTC.")
    exposure_time_s: float | None = None
    physical_filter: str = ""
    band: str | None = None
    wavelength_nm: float | None = None
    readout_mode: str = ""
    program: str | None = None
    target: str | None = None
    is_moving_target: bool = False
    is_deliberately_defocused: bool = False
    ra_deg: float | None = None
    dec_deg: float | None = None
    airmass: float | None = None
    is_airmass_from_clock: bool = Field(
        default=False, exclude_if=not_, description="Whether no value in the header confirms it."
    )
    zenith_factor: float = Field(default=1.0, description="Converts the FWHM to the zenith and 500 nm.")
    monitor_arcsec: float | None = Field(
        default=None, description="FWHM from the seeing monitor, at this airmass and band."
    )
    focus_position_mm: float | None = None
    focuser_unit: tuple[str, float] | None = Field(
        default=None, exclude_if=lambda unit: unit is None, description="Name and size [mm] of the focuser's unit."
    )
    temperature_key: str | None = Field(default=None, exclude_if=not_, description="The sensor of `temperature_c`.")
    temperature_c: float | None = Field(
        default=None, exclude_if=lambda value: value is None, description="Of the air or the focuser."
    )
    pixel_arcsec: float
    unbinned_pixel_arcsec: float | None = Field(default=None, description="The scale in the camera definition.")
    gain: float | None = Field(default=None, description="Median gain that was applied [electron/ADU].")
    is_gain_of_camera: bool = Field(
        default=False, description="Whether the gain refers to all CCDs. In old records, it is of the processed ones."
    )
    assumed_scale: float | None = Field(
        default=None, exclude_if=not_, description="Factor from the file's values to counts."
    )
    n_planes: float | None = Field(default=None, exclude_if=not_, description="Number of planes of a cube.")
    n_measured_planes: float | None = Field(default=None, exclude_if=not_, description="Those that were compared.")
    has_pixel_scale: bool = Field(default=True, description="If false, all sizes in arcsec are really in pixels.")
    field_arcsec: float = Field(description="The shorter side of the field.")
    has_hexapod: bool = False
    corrections: tuple[str, ...] | None = Field(default=None, description="Kinds of calibs applied; None if unknown.")
    calib_problem: str | None = Field(default=None, description="A sentence on a calib that made the image worse.")
    limits: dict[str, float] = Field(default={}, description="Limits from the header or the request.")
    header_conflicts: dict[str, str] = Field(default={}, description="Message of each contradiction, by its code.")
    purpose: Purpose = Field(default=Purpose.SCIENCE, exclude_if=lambda purpose: purpose is Purpose.SCIENCE)
    is_said_closed: bool = Field(
        default=False, exclude_if=lambda is_closed: not is_closed, description="The dome or the shutter, by the header."
    )
    sweep_group: str | None = Field(default=None, exclude_if=not_, description="The GROUPID of a focus sweep.")
    is_sweep_unfinished: bool = Field(
        default=False, exclude_if=lambda is_set: not is_set, description="The header announces further exposures of it."
    )

    @property
    def is_defocused(self) -> bool:
        """Whether it is out of focus on purpose. Older records have only their image type."""
        return self.purpose is Purpose.FOCUS or self.image_type in DEFOCUSED_TYPES

    @property
    def is_routine(self) -> bool:
        """Whether usual values may be learned from it."""
        is_unusual = self.is_defocused or self.is_said_closed or "filter" in self.header_conflicts
        return self.purpose.is_routine and not is_unusual

    @property
    def size_unit(self) -> str:
        """The unit of all sizes on the sky, for display."""
        return "″" if self.has_pixel_scale else "px"

    @property
    def size_factor(self) -> float:
        """The factor that converts a size to `size_unit`. Without a pixel scale, that is a pixel of this binning."""
        return 1.0 if self.has_pixel_scale else 1.0 / self.pixel_arcsec

    @property
    def configuration(self) -> tuple[str, str]:
        """The filter and the readout mode, which select the baselines."""
        return self.physical_filter, self.readout_mode

    @property
    def units(self) -> "Units":
        """The pixel scale and the gain with which the exposure was measured."""
        pixel_arcsec = self.unbinned_pixel_arcsec or (None if self.readout_mode else self.pixel_arcsec)
        return Units(pixel_arcsec, self.gain, self.readout_mode)

    def has_similar_exposure_time(self, other: "ExposureSetup") -> bool:
        """Return whether another exposure was about equally long."""
        time_s, other_time_s = self.exposure_time_s or 0.0, other.exposure_time_s or 0.0
        return max(time_s, other_time_s) <= SIMILAR_TIME_RATIO * min(time_s, other_time_s)

    def has_same_pointing(self, other: "ExposureSetup") -> bool:
        """Return whether another exposure overlaps this one well; without coordinates, whether it has the same target."""
        ra_deg, dec_deg, other_ra_deg, other_dec_deg = self.ra_deg, self.dec_deg, other.ra_deg, other.dec_deg
        if ra_deg is None or dec_deg is None or other_ra_deg is None or other_dec_deg is None:
            return ra_deg is None and other_ra_deg is None and self.target == other.target
        tolerance_deg = self.pointing_tolerance_deg
        if not -tolerance_deg <= dec_deg - other_dec_deg <= tolerance_deg:
            return False
        if -tolerance_deg <= ra_deg - other_ra_deg <= tolerance_deg:
            return True
        return abs(math.remainder(ra_deg - other_ra_deg, 360.0)) * math.cos(math.radians(dec_deg)) <= tolerance_deg

    @property
    def pointing_tolerance_deg(self) -> float:
        """The maximum offset between exposures of one field."""
        return SAME_FIELD_FRACTION * self.field_arcsec / 3600.0


class Vignetting(StrEnum):
    """How much of the beam the dome blocks."""

    PARTIAL = "partial"
    FULL = "full"


class ActiveOptics(StrEnum):
    """The state of the loop that corrects the optics. It is also open after an ``ERROR``."""

    CLOSED = "closed"
    OPEN = "open"
    ERROR = "error"


class TelescopeState(StoredRecord):
    """What the header and the telemetry say about the telescope during the exposure. A value that they lack is None."""

    vignetting: Vignetting | None = Field(default=None, description="The most at any time; None also without any.")
    is_vignetted_throughout: bool = False
    active_optics: ActiveOptics | None = Field(default=None, description="The state at the start of the exposure.")
    azimuth_rms_arcsec: float | None = Field(default=None, description="Image motion from the axis's tracking error.")
    elevation_rms_arcsec: float | None = None
    rotator_rms_arcsec: float | None = Field(default=None, description="The same, averaged over the field.")
    camera_hexapod_travel_arcsec: float | None = Field(
        default=None, description="Distance by which the hexapod moved the image, whether commanded or not."
    )
    m2_hexapod_travel_arcsec: float | None = None
    hexapod_focus_travel_um: float | None = Field(default=None, description="Largest travel of a hexapod in z.")


class Features(StoredRecord):
    """The features of one exposure of the sky. A group that was not measured is None."""

    exposure_id: int = 0
    clock_epoch: int = Field(
        default=0, exclude_if=lambda epoch: not epoch, description="It grows whenever the camera's clock is set back."
    )
    day_obs: int = 0
    setup: ExposureSetup
    electronics: ElectronicsFeatures
    is_spectrum: bool = Field(default=False, description="Whether it is a spectrum or an arc, and not a star field.")
    spectrum: SpectrumFeatures | None = Field(default=None, exclude_if=not_)
    sources: SourceFeatures | None = None
    psf: Psf | None = None
    photometry: Photometry | None = None
    no_photometry_reason: str = ""
    background: Background | None = None
    regions: dict[RegionKind, Region] = {}
    telescope: TelescopeState | None = Field(default=None, exclude_if=lambda state: state is None)

    @property
    def position(self) -> int:
        """A number by which exposures sort in the order of their arrival, also after the clock was set back."""
        return self.clock_epoch * IDS_PER_EPOCH + self.exposure_id

    @property
    def has_wrong_filter(self) -> bool:
        """Whether the fluxes are those of another filter than the header names."""
        return self.photometry is not None and self.photometry.same_as_filter is not None

    @property
    def has_tied_photometry(self) -> bool:
        """Whether the fluxes are relative to the catalogue or to an earlier exposure, and do not start a new system."""
        return self.photometry is not None and self.photometry.system != (self.exposure_id or -1)

    def is_as_deep_in_field(self, other: "Features") -> bool:
        """Return whether this exposure must show the stars of another: in the same field and filter, and about as long."""
        setup, other_setup = self.setup, other.setup
        is_deep = 2.0 * (setup.exposure_time_s or 0.0) >= (other_setup.exposure_time_s or 0.0)
        return is_deep and setup.configuration == other_setup.configuration and setup.has_same_pointing(other_setup)

    @property
    def has_certain_stars(self) -> bool:
        """Whether the pixels prove that light of the sky has arrived."""
        return self.psf is not None and not self.has_doubtful_psf

    @property
    def has_doubtful_psf(self) -> bool:
        """Whether the PSF is that of one or two sources, or of possible hits, which are not known stars."""
        if self.psf is None or (self.sources and self.sources.is_recognised):
            return False
        return self.psf.may_be_hits or not self.psf.is_certain

    @property
    def may_show_only_hits(self) -> bool:
        """Whether the stars may be cosmic rays, and neither a catalogue nor an earlier exposure confirms them."""
        return self.psf is not None and self.psf.may_be_hits and self.has_doubtful_psf

    @property
    def star_loss(self) -> float:
        """The strongest evidence that stars are doubled, faded, or degraded in a part of the field, from 0 to 1.

        Such an exposure is a poor reference.
        """
        from_motion = max(self.sources.double_fraction, self.sources.displaced_fraction) if self.sources else 0.0
        return max(self.uneven_star_loss, from_motion)

    @property
    def uneven_star_loss(self) -> float:
        """The `star_loss` without the trails and doubles that all stars share."""
        kinds = (RegionKind.BLURRED, RegionKind.DIMMED, RegionKind.STARLESS)
        faded = self.photometry.faded if self.photometry else None
        in_regions = sum(self.regions[kind].loss.value for kind in kinds if kind in self.regions)
        return max(in_regions, faded.loss.value if faded else 0.0)
