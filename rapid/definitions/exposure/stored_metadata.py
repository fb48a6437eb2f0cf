"""Typed access to the exposure metadata that is stored with jobs and results, in their field ``info``.

That mapping is an `ExposureInfo` as JSON, in which any field may be missing.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from rapid.definitions.camera.readout import Optics
from rapid.definitions.exposure.stored_fields import (
    StoredField,
    StoredFields,
    as_flag,
    as_float,
    as_integer,
    as_mapping,
    as_text,
)
from rapid.definitions.exposure.times import as_datetime


def _as_optics(value: object) -> Optics | None:
    try:
        return Optics.model_validate(value) if value else None
    except ValueError:
        return None


@dataclass(frozen=True)
class HeaderConflict:
    """A contradiction between the values of a header, or between them and the sky.

    Attributes
    ----------
    code
        Stable name of the kind of contradiction: ``airmass``, ``altitude``, ``early_date``, ``site_longitude``,
        ``site_radians``, ``time_or_site``, ``detectors``, ``dome``, ``exposure_time``, ``filter``, ``image_type``,
        ``pointing`` or ``sky_angle``.
    message
        One sentence with the values, and with the one that is used.
    """

    code: str
    message: str


class StoredMetadata(StoredFields):
    """The stored metadata of an exposure, as attributes with the names, units and types of `ExposureInfo`.

    Examples
    --------
    >>> metadata = StoredMetadata({"begin": "2026-11-21T03:00:00", "exposure_time_s": 30, "airmass": "n/a"})
    >>> metadata.begin.hour, metadata.exposure_time_s, metadata.airmass, metadata.band
    (3, 30.0, None, None)
    """

    day_obs = StoredField(as_integer)
    seq_num = StoredField(as_integer)
    image_type = StoredField(as_text)
    reason = StoredField(as_text)
    program = StoredField(as_text)
    object_name = StoredField(as_text)
    group_id = StoredField(as_text)
    group_index = StoredField(as_integer)
    group_size = StoredField(as_integer)
    n_stacked = StoredField(as_integer)
    begin = StoredField(as_datetime)
    end = StoredField(as_datetime)
    exposure_time_s = StoredField(as_float)
    dark_time_s = StoredField(as_float)
    physical_filter = StoredField(as_text)
    band = StoredField(as_text)
    ra_deg = StoredField(as_float)
    dec_deg = StoredField(as_float)
    azimuth_deg = StoredField(as_float)
    elevation_deg = StoredField(as_float)
    rotator_angle_deg = StoredField(as_float)
    airmass = StoredField(as_float)
    focus_z_mm = StoredField(as_float)
    seeing_arcsec = StoredField(as_float)
    pixel_scale_arcsec = StoredField(as_float)
    sensor_temperature_c = StoredField(as_float)
    dark_temperature_c = StoredField(as_float)
    row_order = StoredField(as_text)
    rotator_position_deg = StoredField(as_float)
    telescope = StoredField(as_text)
    optics = StoredField(_as_optics)
    temperature_key = StoredField(as_text)
    is_airmass_from_clock = StoredField(as_flag)
    requirements = StoredField(as_mapping)
    assumption = StoredField(as_text)

    # These are added when the exposure is enqueued or imported.
    posted_after_s = StoredField(as_float)
    """Time from the arrival of its first raw until it was enqueued."""
    excluded_amps = StoredField(as_mapping)
    """The names of the excluded amplifiers, by the name of their detector."""
    imported_from = StoredField(as_text)

    @property
    def begin_text(self) -> str | None:
        """The start as it is stored, in ISO format (TAI)."""
        return as_text(self.stored.get("begin"))

    @property
    def is_dome_said_closed(self) -> bool:
        """Whether the header says that the telescope could not see the sky."""
        return self.stored.get("can_see_sky") is False

    @property
    def is_group_unfinished(self) -> bool:
        """Whether the header says that more exposures of its group will follow."""
        return 0 < (self.group_index or 0) < (self.group_size or 0)

    @property
    def header_conflicts(self) -> tuple[HeaderConflict, ...]:
        """The contradictions that were found in the header."""
        stored = self.stored.get("header_conflicts")
        pairs = stored.items() if isinstance(stored, Mapping) else ()
        return tuple(HeaderConflict(str(code), message) for code, message in pairs if isinstance(message, str))

    @property
    def file_name(self) -> str | None:
        """File name of the raw, without its folder. If each detector has its own file, ``*`` stands for the detector."""
        return as_text(self.stored.get("file_name"))

    @property
    def single_file_name(self) -> str | None:
        """The name by which users know the exposure if it is a single file; None if it has several, or if it is unknown."""
        return None if "*" in (self.file_name or "*") else self.file_name

    @property
    def is_undated(self) -> bool:
        """Whether a header was read, and has no usable start time."""
        return "begin" in self.stored and self.begin is None

    @property
    def readout_mode(self) -> str:
        """The readout mode (binning, window, gain and offset), such as ``bin2x2``; empty for the camera's default mode."""
        return as_text(self.stored.get("readout_mode")) or ""

    @property
    def is_deliberately_defocused(self) -> bool:
        """Whether the header declares that the observer has requested a defocus."""
        return self.stored.get("is_deliberately_defocused") is True

    @property
    def is_master(self) -> bool:
        """Whether it is a master calibration made by another program."""
        return self.stored.get("is_master") is True

    @property
    def applied_calibs(self) -> tuple[str, ...]:
        """The kinds of calib that it no longer needs."""
        kinds = self.stored.get("applied_calibs")
        return tuple(map(str, kinds)) if isinstance(kinds, list | tuple) else ()

    @property
    def is_moving_target(self) -> bool:
        """Whether the header declares non-sidereal tracking."""
        return self.stored.get("is_moving_target") is True
