"""The meaning of header keys in a camera's raws: the part ``headers`` of its definition.

`rapid.definitions.exposure.common_keys` reads raws with it. Rubin's own cameras have translators that know their headers; they use
the preset ``rubin``, which maps nothing.
"""

from typing import Any, Literal

from pydantic import Field, field_validator, model_validator

from rapid.documents import FixedDocument

IMAGE_TYPES = ("bias", "dark", "flat", "science", "acq", "focus", "cwfs", "engtest", "stuttered", "spot", "unknown")
"""Values of `rapid.definitions.exposure.models.ImageType`, which this package must not import."""


class HeaderKey(FixedDocument):
    """Header keys with one fact. In YAML, one key or a list of keys is enough."""

    keys: tuple[str, ...] = Field(min_length=1, description="Keys in order of preference.")

    @model_validator(mode="before")
    @classmethod
    def _from_keys_alone(cls, given: Any) -> Any:
        if isinstance(given, str):
            return {"keys": (given,)}
        if isinstance(given, list | tuple):
            return {"keys": given}
        if isinstance(given, dict) and isinstance(given.get("keys"), str):
            return {**given, "keys": (given["keys"],)}
        return given


class WordKey(HeaderKey):
    """Header keys whose values need translation."""

    values: dict[str, str] = Field(
        default_factory=dict, description="Meaning of each value, compared without case; other values stay as they are."
    )

    def meaning(self, word: str) -> str:
        """Return the meaning of a header value."""
        return {key.strip().lower(): value for key, value in self.values.items()}.get(word.strip().lower(), word)


class ImageTypeKey(WordKey):
    """Header keys with the image type."""

    @field_validator("values")
    @classmethod
    def _are_image_types(cls, values: dict[str, str]) -> dict[str, str]:
        for word, image_type in values.items():
            if image_type not in IMAGE_TYPES:
                raise ValueError(f"{word}: {image_type!r} is not one of {', '.join(IMAGE_TYPES)}")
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
    """Header keys with electron/ADU, for cameras whose gain can be set."""

    nominal: float = Field(gt=0, description="Their value at which the definition's gain holds.")


UNKNOWN_STEP_UM = 1.0
"""Size that fits and plots assume for a focuser's step if none is given [um]."""


class FocusKey(HeaderKey):
    """Header keys with the position of the focuser."""

    unit: Literal["mm", "um", "step"] = "mm"
    step_um: float | None = Field(default=None, gt=0, description="Size of a focuser's step [um], for the unit `step`.")

    @property
    def unit_name(self) -> str:
        """The unit as it is shown."""
        return {"mm": "mm", "um": "µm", "step": "steps"}[self.unit]

    @property
    def unit_mm(self) -> float:
        """Size of the unit [mm]."""
        return {"mm": 1.0, "um": 1e-3, "step": 1e-3 * (self.step_um or UNKNOWN_STEP_UM)}[self.unit]


class HeaderKeys(FixedDocument):
    """Header keys of a camera's raws. Fields given here have precedence over the preset."""

    preset: Literal["fits", "maxim", "nina", "ascom", "decam", "rubin"] = Field(
        default="fits",
        description="Writer of the files: any program that follows FITS conventions, MaxIm DL, N.I.N.A., others that "
        "use ASCOM, the Dark Energy Camera, or the observatory.",
    )
    detector: WordKey | None = Field(
        default=None, description="Number or name of the detector, for files with unknown names or several detectors."
    )
    image_type: ImageTypeKey | None = None
    begin: TimeKey | None = None
    time: HeaderKey | None = Field(default=None, description="Time of day beside a date that has none.")
    time_scale: Literal["UTC", "TAI"] | None = Field(
        default=None, description="Time scale of the dates if the header has no TIMESYS; default UTC, for Rubin TAI."
    )
    day_obs: TimeKey | None = Field(default=None, description="Date of the evening on which the night started.")
    seq_num: HeaderKey | None = Field(default=None, description="Number of the exposure within its night.")
    number_by: Literal["header", "time"] | None = Field(
        default=None,
        description="If neither header nor name has a number: 'time' counts the seconds of the observing day, and takes "
        "the next free number in a faster series. So do the presets maxim, nina and ascom: their programs write no number.",
    )
    skip_stacks: bool = Field(
        default=False, description="Whether stacks (NCOMBINE or STACKCNT above 1) and master calibrations are skipped."
    )
    physical_filter: WordKey | None = None
    filter_wheels: HeaderKey | None = Field(
        default=None, description="A key for each filter wheel, in place of `physical_filter`; open slots are left out."
    )
    exposure_time_s: HeaderKey | None = None
    object_name: HeaderKey | None = None
    focus: FocusKey | None = Field(default=None, description="Position of the focuser, for focus sweeps.")
    gain: GainKey | None = None
    ra: AngleKey | None = None
    dec: HeaderKey | None = None

    @model_validator(mode="after")
    def _pointing_is_a_pair(self) -> "HeaderKeys":
        if len(self.ra.keys if self.ra else ()) != len(self.dec.keys if self.dec else ()):
            raise ValueError("ra and dec need the same number of keys")
        return self

    @property
    def is_numbered_by_time(self) -> bool:
        """Whether the time replaces a missing sequence number."""
        return (self.number_by or ("time" if self.preset in {"maxim", "nina", "ascom"} else "header")) == "time"
