"""The features that say how an exposure was taken."""

import math
from datetime import datetime
from operator import not_
from typing import NamedTuple

from pydantic import Field

from payloads.verdict.features.groups.record import StoredRecord
from rapid.definitions.camera.purposes import Purpose

DEFOCUSED_TYPES = frozenset({"focus", "cwfs"})
"""Image types that are out of focus on purpose: focus sweeps and curvature wavefront sensing."""

SIMILAR_TIME_RATIO = 2.0
"""Maximum ratio of two exposure times that count as similar."""

SAME_FIELD_FRACTION = 0.4
"""Maximum offset between exposures of one field, as a fraction of its shorter side. Panels of a mosaic have more."""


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
