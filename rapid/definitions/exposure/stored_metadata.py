"""Typed access to the exposure metadata that is stored with jobs and results, in their field ``info``.

That mapping is an `ExposureInfo` as JSON, in which any field may be missing. It stays a mapping, so that a document is
written back as it was read. A value that is missing or has another type reads as None.
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from rapid.definitions.camera.readout import Optics
from rapid.definitions.exposure.times import as_datetime

T = TypeVar("T")


def _as_text(value: object) -> str | None:
    return value if isinstance(value, str) else None


def _as_integer(value: object) -> int | None:
    return value if isinstance(value, int) and not isinstance(value, bool) else None


def _as_float(value: object) -> float | None:
    return (
        float(value)
        if isinstance(value, int | float) and not isinstance(value, bool) and math.isfinite(value)
        else None
    )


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


class _LazyField(Generic[T]):
    """A descriptor that converts the key of its own name only on access, because most callers need just one field."""

    def __init__(self, read: Callable[[object], T | None]) -> None:
        self._read = read

    def __set_name__(self, _owner: type, name: str) -> None:
        self._name = name

    def __get__(self, metadata: "StoredMetadata | None", _owner: type) -> T | None:
        return None if metadata is None else self._read(metadata.info.get(self._name))


class StoredMetadata:
    """The stored metadata of an exposure, as attributes with the names, units and types of `ExposureInfo`.

    Examples
    --------
    >>> metadata = StoredMetadata({"begin": "2026-11-21T03:00:00", "exposure_time_s": 30, "airmass": "n/a"})
    >>> metadata.begin.hour, metadata.exposure_time_s, metadata.airmass, metadata.band
    (3, 30.0, None, None)
    """

    def __init__(self, info: Mapping[str, Any]) -> None:
        self.info = info

    day_obs = _LazyField(_as_integer)
    seq_num = _LazyField(_as_integer)
    image_type = _LazyField(_as_text)
    reason = _LazyField(_as_text)
    program = _LazyField(_as_text)
    object_name = _LazyField(_as_text)
    group_id = _LazyField(_as_text)
    group_index = _LazyField(_as_integer)
    group_size = _LazyField(_as_integer)
    n_stacked = _LazyField(_as_integer)
    begin = _LazyField(as_datetime)
    end = _LazyField(as_datetime)
    exposure_time_s = _LazyField(_as_float)
    dark_time_s = _LazyField(_as_float)
    physical_filter = _LazyField(_as_text)
    band = _LazyField(_as_text)
    ra_deg = _LazyField(_as_float)
    dec_deg = _LazyField(_as_float)
    azimuth_deg = _LazyField(_as_float)
    elevation_deg = _LazyField(_as_float)
    rotator_angle_deg = _LazyField(_as_float)
    airmass = _LazyField(_as_float)
    focus_z_mm = _LazyField(_as_float)
    seeing_arcsec = _LazyField(_as_float)
    pixel_scale_arcsec = _LazyField(_as_float)
    sensor_temperature_c = _LazyField(_as_float)
    dark_temperature_c = _LazyField(_as_float)
    row_order = _LazyField(_as_text)
    rotator_position_deg = _LazyField(_as_float)
    telescope = _LazyField(_as_text)
    optics = _LazyField(_as_optics)

    @property
    def is_group_unfinished(self) -> bool:
        """Whether the header says that more exposures of its group will follow."""
        return 0 < (self.group_index or 0) < (self.group_size or 0)

    @property
    def header_conflicts(self) -> tuple[HeaderConflict, ...]:
        """The contradictions that were found in the header."""
        stored = self.info.get("header_conflicts")
        pairs = stored.items() if isinstance(stored, Mapping) else ()
        return tuple(HeaderConflict(str(code), message) for code, message in pairs if isinstance(message, str))

    @property
    def file_name(self) -> str | None:
        """File name of the raw, without its folder. If each detector has its own file, ``*`` stands for the detector."""
        return _as_text(self.info.get("file_name"))

    @property
    def single_file_name(self) -> str | None:
        """The name by which users know the exposure if it is a single file; None if it has several, or if it is unknown."""
        return None if "*" in (self.file_name or "*") else self.file_name

    @property
    def is_undated(self) -> bool:
        """Whether a header was read, and has no usable start time."""
        return "begin" in self.info and self.begin is None

    @property
    def readout_mode(self) -> str:
        """The readout mode (binning, window, gain and offset), such as ``bin2x2``; empty for the camera's default mode."""
        return _as_text(self.info.get("readout_mode")) or ""

    @property
    def is_deliberately_defocused(self) -> bool:
        """Whether the header declares that the observer has requested a defocus."""
        return self.info.get("is_deliberately_defocused") is True

    @property
    def is_master(self) -> bool:
        """Whether it is a master calibration made by another program."""
        return self.info.get("is_master") is True

    @property
    def applied_calibs(self) -> tuple[str, ...]:
        """The kinds of calib that it no longer needs."""
        kinds = self.info.get("applied_calibs")
        return tuple(map(str, kinds)) if isinstance(kinds, list | tuple) else ()

    @property
    def is_moving_target(self) -> bool:
        """Whether the header declares non-sidereal tracking."""
        return self.info.get("is_moving_target") is True
