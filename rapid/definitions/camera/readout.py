"""The readout mode of a camera: binning, window, gain, offset and speed."""

import math
import re

from pydantic import Field, PositiveInt

from rapid.documents import FiniteDocument

GAIN_TOLERANCE = 0.02
"""Relative difference below which two gains are one setting: some observatories write a measured gain."""


class Readout(FiniteDocument):
    """The settings with which a camera was read out. A setting that is not known is None, and equals any other."""

    binning: tuple[PositiveInt, PositiveInt] | None = Field(default=None, description="Binning in x and y.")
    size: tuple[PositiveInt, PositiveInt] | None = Field(default=None, description="Columns and rows of the image.")
    origin: tuple[int, int] | None = Field(default=None, description="First column and row of the window, as binned.")
    gain: float | None = Field(default=None, description="Gain setting, in the camera's own unit.")
    offset: float | None = Field(default=None, description="Offset setting, in the camera's own unit.")
    speed: str | None = Field(default=None, description="Name of the readout speed or mode.")

    def differences_from(self, default: "Readout") -> "Readout":
        """Return only the settings that differ from those of a camera's default mode."""
        changed = {
            name: value
            for name, value in self
            if value is not None and getattr(default, name) is not None and value != getattr(default, name)
        }
        if self.gain and default.gain and math.isclose(self.gain, default.gain, rel_tol=GAIN_TOLERANCE):
            changed.pop("gain", None)
        return Readout(**changed)

    @property
    def name(self) -> str:
        """A short and stable name of the known settings.

        Examples
        --------
        >>> Readout(binning=(2, 2), size=(350, 250), gain=200).name, Readout().name
        ('bin2x2,350x250,gain200', '')
        """
        parts = (
            self.binning and f"bin{self.binning[0]}x{self.binning[1]}",
            self.size and f"{self.size[0]}x{self.size[1]}",
            self.origin and f"at{self.origin[0]}x{self.origin[1]}",
            self.gain is not None and f"gain{self.gain:.3g}",
            self.offset is not None and f"offset{self.offset:g}",
            self.speed and re.sub(r"[^a-z0-9.]+", "-", self.speed.lower())[:24],
        )
        return ",".join(part for part in parts if part)
