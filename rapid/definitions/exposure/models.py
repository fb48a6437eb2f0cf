"""The validated metadata of an exposure, with units.

A header translator (`rapid.definitions.exposure.translate`) makes an `ExposureInfo` from the headers of one raw.
Values that a header does not give are `None`, never 0 or NaN.
"""

from collections.abc import Mapping
from datetime import datetime
from enum import StrEnum
from itertools import dropwhile
from typing import Any

from pydantic import Field

from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.camera.readout import Optics
from rapid.definitions.exposure.ids import N_SEQ_NUMS, make_exposure_id
from rapid.definitions.exposure.purpose import find_purpose
from rapid.documents import FiniteFrozenModel, FrozenModel

__all__ = ["ExposureInfo", "ImageType", "RawWcs", "make_exposure_id"]


class ImageType(StrEnum):
    """The type of an exposure, as its header names it."""

    BIAS = "bias"
    DARK = "dark"
    FLAT = "flat"
    SCIENCE = "science"
    ACQ = "acq"  # target acquisition
    FOCUS = "focus"
    CWFS = "cwfs"  # curvature wavefront sensing, with defocused stars
    ENGTEST = "engtest"  # engineering test
    STUTTERED = "stuttered"  # the charge is shifted in steps during the exposure
    SPOT = "spot"  # artificial spots of light
    UNKNOWN = "unknown"

    @property
    def is_calibration(self) -> bool:
        """Whether it is a calibration exposure: bias, dark or flat."""
        return self in {ImageType.BIAS, ImageType.DARK, ImageType.FLAT}

    @property
    def is_sky(self) -> bool:
        """Whether it is an image of the sky: no calibration and no laser spots. An unknown type counts as sky."""
        return not self.is_calibration and self is not ImageType.SPOT


_SKY_TYPES = frozenset(kind.value for kind in ImageType if kind.is_sky)


def is_on_sky(image_type: str, info: Mapping[str, Any]) -> bool:
    """Return whether an exposure shows the sky: its type does, and no header says that the dome was closed.

    A test counts only if its header says that the dome was open.

    Examples
    --------
    >>> is_on_sky("science", {}), is_on_sky("spot", {}), is_on_sky("engtest", {"can_see_sky": False})
    (True, False, False)
    """
    if image_type not in _SKY_TYPES:
        return False
    if (can_see_sky := info.get("can_see_sky")) is not None:
        return can_see_sky is not False
    return find_purpose(image_type, info) is not Purpose.TEST


def may_be_on_sky(image_type: str, info: Mapping[str, Any]) -> bool:
    """Return whether an exposure is meant to show the sky. Its pixels then decide, whatever its header says of the dome."""
    if is_on_sky(image_type, info):
        return True
    return image_type in _SKY_TYPES and find_purpose(image_type, info) is not Purpose.TEST


class RawWcs(FiniteFrozenModel):
    """The sky positions that the WCS in a raw's header gives."""

    boresight_deg: tuple[float, float] = Field(
        description="Right ascension and declination of the focal plane's origin."
    )
    points: tuple[tuple[float, float, float, float], ...] = Field(
        description="A grid over the trimmed detector: x and y [px], right ascension and declination [deg]."
    )


_DETECTOR_FIELDS = {"detector", "detector_name", "is_guider", "detector_serial"}

DETECTOR_VALUES = frozenset(
    {"detector", "detector_name", "detector_serial", "wcs", "sensor_temperature_c", "dark_time_s"}
)
"""The fields of `ExposureInfo` that may differ from one detector of an exposure to the next."""


class ExposureInfo(FrozenModel):
    """The metadata of one exposure, and the detector whose raw it was read from."""

    camera: str = Field(description="Name of the camera definition, e.g. LSSTCam.")
    exposure_id: int = Field(
        gt=0,
        description="day_obs * 100000 + seq_num, with the controller's offset (`controller_offset`) added to day_obs.",
    )
    obs_id: str = Field(description="The observatory's name of the exposure, e.g. MC_O_20251115_000226.")
    controller: str = Field(pattern=r"^[A-Z]$", description="Camera controller: O, C, H, P, Q or S.")
    day_obs: int = Field(ge=19900101, le=99991231, description="Observing day, YYYYMMDD at UTC-12 h, as in the obs id.")
    seq_num: int = Field(ge=0, lt=N_SEQ_NUMS)
    detector: int = Field(ge=0)
    detector_name: str
    is_guider: bool = Field(
        default=False, description="Whether it is a guider file, with postage stamps instead of amplifiers."
    )
    image_type: ImageType
    reason: str | None = None
    program: str | None = None
    object_name: str | None = None
    group_id: str | None = None
    group_index: int | None = Field(default=None, description="CURINDEX: position in its group, from 1.")
    group_size: int | None = Field(default=None, description="MAXINDEX: exposures in its group.")
    begin: datetime | None = Field(default=None, description="Start of the exposure, TAI.")
    end: datetime | None = Field(default=None, description="End of the exposure, TAI.")
    exposure_time_s: float | None = Field(default=None, ge=0)
    requested_time_s: float | None = Field(default=None, ge=0, description="EXPTIME: the requested exposure time.")
    dark_time_s: float | None = Field(default=None, ge=0)
    physical_filter: str | None = None
    band: str | None = None
    ra_deg: float | None = Field(default=None, ge=0, le=360)
    dec_deg: float | None = Field(default=None, ge=-90, le=90)
    azimuth_deg: float | None = None
    elevation_deg: float | None = None
    rotator_angle_deg: float | None = Field(default=None, description="ROTPA: sky position angle of the camera.")
    rotator_frame: str | None = Field(default=None, description="ROTCOORD: what the angle refers to, e.g. sky.")
    wcs: RawWcs | None = Field(default=None, exclude=True, repr=False, description="Of this detector; never stored.")
    airmass: float | None = Field(default=None, ge=1)
    focus_z_mm: float | None = None
    can_see_sky: bool | None = None
    seeing_arcsec: float | None = Field(default=None, description="Seeing monitor's value in the header.")
    requirements: dict[str, float] | None = Field(
        default=None,
        description="Limits that the header asks for, by the names of `payloads.verdict.requirements.LimitedQuantity`.",
    )
    temperature_c: float | None = None
    pressure_pa: float | None = None
    humidity_percent: float | None = None
    detector_serial: str | None = None
    simulated: bool = False
    # This field and all later ones are in `_OPTIONAL_FIELDS`.
    header_conflicts: dict[str, str] = Field(
        default_factory=dict, description="A message for each contradiction in the header, by a stable code."
    )
    is_deliberately_defocused: bool = Field(default=False, description="Whether the header declares a defocus.")
    is_moving_target: bool = Field(default=False, description="Whether the header declares non-sidereal tracking.")
    readout_mode: str = Field(
        default="", description="Name of the settings that differ from the camera's default mode, e.g. bin2x2,350x250."
    )
    pixel_scale_arcsec: float | None = Field(
        default=None, gt=0, description="Size of a pixel on the sky, if binning makes it differ from the camera's."
    )
    sensor_temperature_c: float | None = None
    dark_temperature_c: float | None = Field(
        default=None, description="Temperature by which its darks are chosen, if it differs from the camera's default."
    )
    annotation: str | None = Field(default=None, description="OBSANNOT: a note of the observing script.")
    vignetting: str | None = Field(
        default=None,
        description="VIGN_MIN: the least vignetting by the dome, such as PARTIALLY; None if there is none.",
    )
    max_vignetting: str | None = Field(
        default=None, description="VIGNETTE: the most vignetting by the dome; None if there is none."
    )
    row_order: str | None = Field(default=None, description="ROWORDER: top-down or bottom-up.")
    rotator_position_deg: float | None = Field(
        default=None, description="Position that the rotator reports, by which flats are chosen. Its zero is arbitrary."
    )
    is_master: bool = Field(default=False, description="Whether it is a master calibration made by another program.")
    n_stacked: int | None = Field(
        default=None, description="For a stack of the sky: the number of exposures in it, or 1 if that is unknown."
    )
    assumption: str | None = Field(default=None, description="What was guessed about the file, and how to correct it.")
    telescope: str | None = Field(default=None, description="TELESCOP: the name of the telescope, or of its mount.")
    optics: Optics | None = Field(default=None, description="The focal length or the pixel scale in the header.")
    declared_purpose: Purpose | None = Field(
        default=None, description="The purpose that the camera's definition gives it."
    )
    applied_calibs: tuple[str, ...] = Field(
        default=(), description="The kinds of calib that it no longer needs, according to CALSTAT or a similar key."
    )
    temperature_key: str | None = Field(default=None, description="For a focuser: the key of `temperature_c`.")
    is_airmass_from_clock: bool = Field(
        default=False,
        description="Whether `airmass` was computed from the time, and no value of the header confirms it.",
    )
    other_pointings_deg: tuple[tuple[float, float], ...] = Field(
        default=(), exclude=True, description="Other positions in the header, in case the first is stale; never stored."
    )

    @property
    def purpose(self) -> Purpose:
        """What the exposure is for."""
        return find_purpose(self.image_type.value, vars(self))

    @property
    def is_anonymous_guider(self) -> bool:
        """Whether it is a guider file whose header lacks the type or the start of its exposure."""
        return self.is_guider and (self.begin is None or self.image_type is ImageType.UNKNOWN)

    @property
    def lacks_telescope(self) -> bool:
        """Whether the header has none of the telescope's positions."""
        return self.ra_deg is None and self.elevation_deg is None

    def list_exposure_values(self) -> list[object]:
        """Return the values that all raws of an exposure have in common, if their headers agree."""
        return [value for name, value in vars(self).items() if name not in DETECTOR_VALUES]

    def to_stored(self) -> dict[str, Any]:
        """Return the exposure's metadata as it is stored with results (``info``): JSON, without the detector's fields."""
        required_fields = self.model_dump(mode="json", exclude=_DETECTOR_FIELDS | _OPTIONAL_FIELDS)
        return required_fields | self.model_dump(mode="json", include=_OPTIONAL_FIELDS, exclude_defaults=True)


_OPTIONAL_FIELDS = set(dropwhile(lambda name: name != "header_conflicts", ExposureInfo.model_fields))
"""Fields of `ExposureInfo` that are stored only if they differ from their default."""
