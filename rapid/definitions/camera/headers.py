"""The ``headers`` section of a camera definition, which says which header keys hold which metadata.

`rapid.definitions.exposure.common_keys` applies it to raws. The Rubin Observatory's cameras have their own header
translators, and use the preset ``rubin``, which leaves all keys as they are.
"""

import re
from typing import Any, Literal

from pydantic import Field, field_validator, model_validator

from rapid.documents import FrozenModel

IMAGE_TYPES = ("bias", "dark", "flat", "science", "acq", "focus", "cwfs", "engtest", "stuttered", "spot", "unknown")
"""Values of `rapid.definitions.exposure.models.ImageType`, repeated here because that package imports this one."""


class HeaderKey(FrozenModel):
    """The header keys that may hold one value. In YAML, it may be written as a single key or a list of keys."""

    keys: tuple[str, ...] = Field(min_length=1, description="Keys in order of preference.")

    @model_validator(mode="before")
    @classmethod
    def _accept_short_form(cls, value: Any) -> Any:
        if isinstance(value, str):
            return {"keys": (value,)}
        if isinstance(value, list | tuple):
            return {"keys": value}
        if isinstance(value, dict) and isinstance(value.get("keys"), str):
            return {**value, "keys": (value["keys"],)}
        return value


class MappedKey(HeaderKey):
    """Header keys whose values need translation."""

    values: dict[str, str] = Field(
        default_factory=dict, description="Meaning of each value, compared without case; other values stay as they are."
    )

    def meaning(self, text: str) -> str:
        """Return what ``values`` maps a header value to; an unlisted value is returned unchanged."""
        return {key.strip().lower(): value for key, value in self.values.items()}.get(text.strip().lower(), text)


FILTER_PLACEHOLDER = "{filter}"


class FilterKey(MappedKey):
    """Header keys with the filter, or the place of its name in the path of the file."""

    keys: tuple[str, ...] = Field(default=(), description="Keys in order of preference.")
    file_name: str | None = Field(
        default=None,
        description="A part of the file's name or folders around the filter, such as `_{filter}_*.fit` or `/{filter}/lights/`, "
        "for raws without the keys. `*` stands for any text within a name.",
    )

    @model_validator(mode="after")
    def _check_source(self) -> "FilterKey":
        if not self.keys and self.file_name is None:
            raise ValueError(f"give the keys of the filter, or a file_name such as '/{FILTER_PLACEHOLDER}/lights/'")
        if self.file_name is not None and self.file_name.count(FILTER_PLACEHOLDER) != 1:
            raise ValueError(f"file_name must have {FILTER_PLACEHOLDER} once, as in '/{FILTER_PLACEHOLDER}/lights/'")
        return self

    def read_path(self, path: str) -> str | None:
        """Return the filter at the last place in a path that matches; None if there is none.

        Examples
        --------
        >>> path = "/raws/M 27/L-eXtreme/Light_Duo_0012.fit"
        >>> [FilterKey(file_name=name).read_path(path) for name in ("/{filter}/*.fit", "light_{filter}_", "flat_{filter}")]
        ['L-eXtreme', 'Duo', None]
        """
        if self.file_name is None:
            return None
        before, after = (
            "[^/]*?".join(map(re.escape, part.split("*"))) for part in self.file_name.split(FILTER_PLACEHOLDER)
        )
        # At an open end of the pattern, the name reaches to the next underscore, dot or folder.
        start, end = before or r"(?<![^_/])", after or r"(?![^_./])"
        match = re.match(f".*{start}([^/]+?){end}", path, re.IGNORECASE | re.DOTALL)
        return None if match is None else self.meaning(match[1])


class ImageTypeKey(MappedKey):
    """Header keys with the image type."""

    @field_validator("values")
    @classmethod
    def _check_image_types(cls, values: dict[str, str]) -> dict[str, str]:
        for text, image_type in values.items():
            if image_type not in IMAGE_TYPES:
                raise ValueError(f"{text}: {image_type!r} is not one of {', '.join(IMAGE_TYPES)}")
        return values


class TimeKey(HeaderKey):
    """Header keys with a date, with or without its time."""

    format: str | None = Field(
        default=None, description="For Python's strptime, e.g. '%d/%m/%Y %H:%M:%S'; ISO 8601 or MJD if not given."
    )


class AngleKey(HeaderKey):
    """Header keys with a right ascension."""

    unit: Literal["degree", "hour"] | None = Field(
        default=None, description="If not given, 12:34:56 and 12 34 56 are hours, and a number is degrees."
    )


class GainKey(HeaderKey):
    """Header keys with the gain in electron/ADU, for cameras whose gain can be set."""

    nominal: float = Field(gt=0, description="The header value at which the definition's gain applies.")


UNKNOWN_STEP_UM = 1.0
"""Size of a focuser step that focus fits and plots assume if the definition gives none [um]."""


POSITION_PLACEHOLDER = "{position}"


class FocusKey(HeaderKey):
    """Header keys with the position of the focuser, or the place of that position in the file name."""

    keys: tuple[str, ...] = Field(default=(), description="Keys in order of preference.")
    file_name: str | None = Field(
        default=None,
        description="A part of the file name around the position, such as `_F{position}_`, for raws without the keys. "
        "`*` stands for any text.",
    )
    temperature: HeaderKey | None = Field(
        default=None,
        description="Temperature that the focus follows [°C]; by default `AIRTEMP`, `FOCTEMP` or the like.",
    )
    unit: Literal["mm", "um", "step"] = "mm"
    step_um: float | None = Field(default=None, gt=0, description="Size of a focuser's step [um], for the unit `step`.")

    @model_validator(mode="after")
    def _check_source(self) -> "FocusKey":
        if not self.keys and self.file_name is None:
            raise ValueError("give the keys of the position, or a file_name such as 'focus_{position}'")
        if self.file_name is not None and self.file_name.count(POSITION_PLACEHOLDER) != 1:
            raise ValueError(f"file_name must have {POSITION_PLACEHOLDER} once, as in 'focus_{POSITION_PLACEHOLDER}'")
        return self

    def read_file_name(self, file_name: str) -> float | None:
        """Return the position in a file name; None if the name does not match.

        Examples
        --------
        >>> key = FocusKey(file_name="m*_{position}.fit")
        >>> [key.read_file_name(name) for name in ("M13_R_570.FITS", "m13_-1.25.fit", "bias_3.fit")]
        [570.0, -1.25, None]
        """
        if self.file_name is None:
            return None
        before, after = (
            ".*?".join(map(re.escape, part.split("*"))) for part in self.file_name.split(POSITION_PLACEHOLDER)
        )
        # A hyphen after a letter or a digit separates words, and is no minus sign.
        number = r"((?<![^\W_])[-+])?(?<!\d)(\d+(?:\.\d+)?)(?!\d)"
        match = re.search(f"{before}{number}{after}", file_name, re.IGNORECASE)
        return None if match is None else float((match[1] or "") + match[2])

    @property
    def unit_name(self) -> str:
        """The unit as it is shown."""
        return {"mm": "mm", "um": "µm", "step": "steps"}[self.unit]

    @property
    def unit_mm(self) -> float:
        """Size of the unit [mm]."""
        return {"mm": 1.0, "um": 1e-3, "step": 1e-3 * (self.step_um or UNKNOWN_STEP_UM)}[self.unit]


class HeaderKeys(FrozenModel):
    """Header keys of a camera's raws. Fields given here have precedence over the preset."""

    preset: Literal["fits", "maxim", "nina", "ascom", "decam", "rubin"] = Field(
        default="fits",
        description="The program that writes the files: any that follows FITS conventions, MaxIm DL, N.I.N.A., another "
        "ASCOM program, the Dark Energy Camera, or the Rubin Observatory.",
    )
    detector: MappedKey | None = Field(
        default=None, description="Number or name of the detector, for files with unknown names or several detectors."
    )
    image_type: ImageTypeKey | None = None
    begin: TimeKey | None = None
    time: HeaderKey | None = Field(default=None, description="Time of day, if the date key has no time.")
    time_scale: Literal["UTC", "TAI"] | None = Field(
        default=None, description="Time scale of the dates if the header has no TIMESYS; default UTC, for Rubin TAI."
    )
    day_obs: TimeKey | None = Field(default=None, description="Date of the evening on which the night started.")
    seq_num: HeaderKey | None = Field(default=None, description="Number of the exposure within its night.")
    number_by: Literal["header", "counter", "time"] | None = Field(
        default=None,
        description="Source of the sequence number. With 'time', a raw without one gets the second of the observing day, "
        "or the next free number in a faster series. This is the default for the presets maxim, nina and ascom. "
        "With 'counter', `seq_num` may restart, so a number that repeats is another exposure and no retake.",
    )
    skip_stacks: bool = Field(
        default=False,
        description="Whether NCOMBINE above 1 alone marks a stack of another program, which is skipped beside its "
        "sub-frames, or a master. It is false for a camera that combines its own raws.",
    )
    physical_filter: FilterKey | None = None
    filter_wheels: HeaderKey | None = Field(
        default=None, description="A key for each filter wheel, in place of `physical_filter`; open slots are left out."
    )
    exposure_time_s: HeaderKey | None = None
    object_name: HeaderKey | None = None
    focus: FocusKey | None = Field(default=None, description="Position of the focuser, for focus sweeps and advice.")
    defocus: HeaderKey | None = Field(
        default=None, description="A defocus that the observer has requested, as an offset in any unit or as a flag."
    )
    gain: GainKey | None = None
    ra: AngleKey | None = None
    dec: HeaderKey | None = None

    @model_validator(mode="after")
    def _check_pointing_keys(self) -> "HeaderKeys":
        if len(self.ra.keys if self.ra else ()) != len(self.dec.keys if self.dec else ()):
            raise ValueError("ra and dec need the same number of keys")
        return self

    @property
    def is_numbered_by_time(self) -> bool:
        """Whether a raw without a sequence number gets one from its start time."""
        return (self.number_by or ("time" if self.preset in {"maxim", "nina", "ascom"} else "header")) == "time"
