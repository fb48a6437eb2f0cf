"""The readout mode of a camera: binning, window, gain, offset and speed."""

import math
import re

from pydantic import Field, PositiveInt

from rapid.documents import FiniteFrozenModel

GAIN_TOLERANCE = 0.02
"""Relative difference below which two gains count as the same setting.

Some observatories write a measured gain into the header, which varies slightly from exposure to exposure.
"""

_GEOMETRY_NAME_PATTERNS = {
    "binning": r"bin(\d+)x(\d+)",
    "size": r"(\d+)x(\d+)",
    "origin": r"at(\d+)x(\d+)",
    "section": r"data(\d+)-(\d+)x(\d+)-(\d+)",
}


class Readout(FiniteFrozenModel):
    """The settings with which a camera was read out. An unknown setting is None, and matches any value."""

    binning: tuple[PositiveInt, PositiveInt] | None = Field(default=None, description="Binning in x and y.")
    size: tuple[PositiveInt, PositiveInt] | None = Field(default=None, description="Columns and rows of the image.")
    origin: tuple[int, int] | None = Field(default=None, description="First column and row of the window, as binned.")
    section: tuple[PositiveInt, PositiveInt, PositiveInt, PositiveInt] | None = Field(
        default=None, description="First and last column and row of the imaging pixels (DATASEC), from 1."
    )
    gain: float | None = Field(default=None, description="Gain setting, in the camera's own unit.")
    offset: float | None = Field(default=None, description="Offset setting, in the camera's own unit.")
    speed: str | None = Field(default=None, description="Name of the readout speed or mode.")
    temperature_c: float | None = Field(default=None, description="Temperature to which the sensor is cooled.")

    @classmethod
    def geometry_from_name(cls, name: str) -> "Readout":
        """Return the binning, size, origin and section that are encoded in the `name` of a readout mode.

        Examples
        --------
        >>> Readout.geometry_from_name("bin2x2,350x250,gain200") == Readout(binning=(2, 2), size=(350, 250))
        True
        """
        matches = {
            field: re.search(rf"(?:^|,){pattern}(?:,|$)", name) for field, pattern in _GEOMETRY_NAME_PATTERNS.items()
        }
        return cls.model_validate({field: tuple(map(int, match.groups())) for field, match in matches.items() if match})

    def differences_from(self, default: "Readout") -> "Readout":
        """Return only the settings that differ from those of a camera's default mode."""
        changed = {
            name: value
            for name, value in self
            if value is not None and getattr(default, name) is not None and value != getattr(default, name)
        }
        if self.gain and default.gain and math.isclose(self.gain, default.gain, rel_tol=GAIN_TOLERANCE):
            changed.pop("gain", None)
        if self.section is not None and self.section == default.section:
            if "binning" in changed:
                changed["section"] = self.section
            else:
                changed.pop("size", None)  # only the overscan differs
        return Readout(**changed)

    @property
    def name(self) -> str:
        """A short and stable name of the known settings, without the temperature.

        Examples
        --------
        >>> Readout(binning=(2, 2), size=(350, 250), gain=200).name, Readout().name
        ('bin2x2,350x250,gain200', '')
        """
        parts = (
            self.binning and f"bin{self.binning[0]}x{self.binning[1]}",
            self.size and f"{self.size[0]}x{self.size[1]}",
            self.origin and f"at{self.origin[0]}x{self.origin[1]}",
            self.section and "data{}-{}x{}-{}".format(*self.section),
            self.gain is not None and f"gain{self.gain:.3g}",
            self.offset is not None and f"offset{self.offset:g}",
            self.speed and "speed-" + re.sub(r"[^a-z0-9.]+", "-", self.speed.lower())[:24],
        )
        return ",".join(part for part in parts if part)
