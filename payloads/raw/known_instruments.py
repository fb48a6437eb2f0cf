"""Presets for instruments of other observatories and manufacturers, with the values that their headers lack."""

import re
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from pydantic import Field

from rapid.documents import FrozenModel

PRESETS_FILE = Path(__file__).parent / "data" / "instruments.yaml"


class InstrumentPreset(FrozenModel):
    """The preset of an instrument. Values that it leaves out come from the headers."""

    name: str = Field(default="", description="Regular expression for INSTRUME, without regard to case.")
    telescope: str = Field(default=".*", description="Regular expression for TELESCOP.")
    pixel_um: float | None = Field(default=None, description="Size of an unbinned pixel.")
    pixel_arcsec: float | None = Field(default=None, description="Size of an unbinned pixel on the sky.")
    f_ratio: float | None = Field(default=None, description="Focal ratio at the detector.")
    latitude_deg: float | None = None
    longitude_deg: float | None = None
    elevation_m: float | None = None
    full_adu: float | None = Field(default=None, description="Saturation level [ADU].")
    lit_section: str | None = Field(
        default=None,
        description="Illuminated section of the unbinned CCD, for raws that give a readout window (DETWIN1) but no DATASEC.",
    )
    shifts_counts: bool = Field(
        default=False,
        description="Whether 12-bit or 14-bit counts are scaled to 16 bits, while EGAIN refers to unscaled counts.",
    )
    headers: dict[str, Any] = Field(
        default_factory=dict, description="Entries for `headers` in the camera's definition."
    )


@cache
def _load_instruments() -> tuple[InstrumentPreset, ...]:
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)  # the former is ten times as fast
    presets = yaml.load(PRESETS_FILE.read_text(encoding="utf-8"), loader)  # noqa: S506 - both loaders are safe
    return tuple(map(InstrumentPreset.model_validate, presets))


def find_instrument(instrument: str, telescope: str = "") -> InstrumentPreset | None:
    """Return the preset of an instrument by its INSTRUME and TELESCOP; None if there is none.

    Examples
    --------
    >>> find_instrument("fa15").pixel_arcsec, find_instrument("GMOS-S").pixel_um, find_instrument("SmallCam")
    (0.389, 15.0, None)
    """
    for preset in _load_instruments():
        pairs = ((preset.name, instrument), (preset.telescope, telescope))
        if all(re.fullmatch(pattern, text.strip(), re.IGNORECASE) for pattern, text in pairs):
            return preset
    return None
