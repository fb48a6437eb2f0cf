"""The readout mode of a camera: binning, window, gain, offset and speed, and the optics in front of it."""

import math
import re

from pydantic import Field, PositiveFloat, PositiveInt

from rapid.documents import FiniteFrozenModel

GAIN_TOLERANCE = 0.02
"""Relative difference below which two gains count as the same setting.

Some observatories write a measured gain into the header, which varies slightly from exposure to exposure.
"""

FOCAL_LENGTH_TOLERANCE = 0.1
"""Relative tolerance of the focal length. Plate solvers write a slightly different value into each file."""

NOMINAL_FOCAL_LENGTH_TOLERANCE = 0.25
"""The tolerance between a solved and an unsolved file.

The files that cannot be solved, which are often the bad ones, keep the value that the user has entered.
"""

PIXEL_SIZE_TOLERANCE = 0.02
"""Relative tolerance of the size of a pixel, which programs round differently."""

ARCSEC_PER_RADIAN = 206_264.806

_OPTICS_NAME = re.compile(r"(?:^|,)(?:focal([\d.]+)mm|scale([\d.]+))$")

_GEOMETRY_NAME_PATTERNS = {
    "binning": r"bin(\d+)x(\d+)",
    "size": r"(\d+)x(\d+)",
    "origin": r"at(\d+)x(\d+)",
    "section": r"data(\d+)-(\d+)x(\d+)-(\d+)",
}


class Optics(FiniteFrozenModel):
    """What a header says about the telescope. It shows a change of telescope, even if its value is not the true one."""

    focal_length_mm: PositiveFloat | None = Field(default=None, description="Focal length in the header.")
    pixel_um: PositiveFloat | None = Field(
        default=None, description="Size of a pixel as binned, in a header with a focal length."
    )
    pixel_arcsec: PositiveFloat | None = Field(
        default=None, description="Pixel scale in a header without a focal length."
    )
    is_solved: bool = Field(
        default=False, description="Whether the header has a WCS, so that the value may be measured."
    )

    @classmethod
    def from_mode_name(cls, name: str) -> "Optics | None":
        """Return the optics in the name of a readout mode; None if they are those of the camera's definition."""
        match = _OPTICS_NAME.search(name)
        return match and cls.model_validate({"focal_length_mm": match[1], "pixel_arcsec": match[2]})

    @classmethod
    def from_plate_scale(cls, arcsec_per_mm: float) -> "Optics | None":
        """Return the focal length from which a plate scale was computed; None if the scale has another origin.

        An inferred definition has seven digits of the scale, so it gives the header's round focal length back. A scale
        that was measured or typed does not.

        Examples
        --------
        >>> Optics.from_plate_scale(257.831).name, Optics.from_plate_scale(257.8)
        ('focal800mm', None)
        """
        focal_length_mm = round(ARCSEC_PER_RADIAN / arcsec_per_mm, 1) if arcsec_per_mm > 0 else 0.0
        is_exact = focal_length_mm and float(f"{ARCSEC_PER_RADIAN / focal_length_mm:.7g}") == arcsec_per_mm
        return cls(focal_length_mm=focal_length_mm) if is_exact else None

    @property
    def scale_arcsec(self) -> float | None:
        """The pixel scale that follows from the header; None if it has a focal length but no size of a pixel."""
        if self.focal_length_mm and self.pixel_um:
            return ARCSEC_PER_RADIAN * self.pixel_um / 1000 / self.focal_length_mm
        return self.pixel_arcsec

    def find_scale_ratio(self, default: "Optics") -> float:
        """Return the pixel scale with these optics as a multiple of that with the default ones; 1 if it is unknown."""
        if self.focal_length_mm and default.focal_length_mm:
            return default.focal_length_mm / self.focal_length_mm
        return self.scale_arcsec / default.scale_arcsec if self.scale_arcsec and default.scale_arcsec else 1.0

    def difference_from(self, default: "Optics", *, is_rebinned: bool) -> "Optics | None":
        """Return the optics that name an exposure's readout mode; None if they are the default ones."""
        if is_rebinned:  # The size or scale of a pixel may or may not include the binning, so it says nothing.
            return self if self.has_other_focal_length(default) else None
        if self.pixel_um and default.pixel_um and abs(self.pixel_um / default.pixel_um - 1) > PIXEL_SIZE_TOLERANCE:
            return Optics(pixel_arcsec=self.scale_arcsec)  # another sensor, whose driver gives it the same name
        return self if self.differs_from(default) else None

    def has_other_focal_length(self, default: "Optics") -> bool:
        """Return whether both have a focal length, and the two differ. Unlike a scale, it does not depend on the binning."""
        return bool(self.focal_length_mm and default.focal_length_mm) and self.differs_from(default)

    def differs_from(self, default: "Optics") -> bool:
        """Return whether these are other optics than the default ones."""
        tolerance = FOCAL_LENGTH_TOLERANCE if self.is_solved == default.is_solved else NOMINAL_FOCAL_LENGTH_TOLERANCE
        return not math.isclose(self.find_scale_ratio(default), 1.0, rel_tol=tolerance)

    @property
    def description(self) -> str:
        """The value with its quantity and unit, for messages."""
        if self.focal_length_mm:
            return f"a focal length of {self.focal_length_mm:.0f} mm"
        return f"a pixel scale of {self.pixel_arcsec or 0.0:.3g} arcsec"

    @property
    def name(self) -> str:
        """A name with the value rounded to within 2.5 %, so that a plate solver's results have the same name."""
        value = self.focal_length_mm or self.pixel_arcsec or 1.0
        step = 10.0 ** math.floor(math.log10(value / 20))
        rounded = f"{round(value / step) * step:.7f}".rstrip("0").rstrip(".")
        return f"focal{rounded}mm" if self.focal_length_mm else f"scale{rounded}"


def remove_optics(name: str) -> str:
    """Return the name of a readout mode without the optics, on which biases and darks do not depend.

    Examples
    --------
    >>> remove_optics("gain200,focal400mm"), remove_optics("scale1.2")
    ('gain200', '')
    """
    return _OPTICS_NAME.sub("", name)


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
    optics: Optics | None = Field(default=None, description="The telescope, as the headers describe it.")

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
        if self.optics and default.optics:
            changed["optics"] = self.optics.difference_from(default.optics, is_rebinned="binning" in changed)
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
            self.optics and self.optics.name,
        )
        return ",".join(part for part in parts if part)
