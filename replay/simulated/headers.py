"""Store the primary headers of a night as text, without repetition.

Most keys of a raw are constant for the night, for a detector, or for an exposure. Each key is therefore stored at one
of four levels (night, detector, exposure or raw), so that a night of 200 000 raws takes a few kilobytes per exposure. In
string values, the placeholders ``{obs_id}`` and ``{detector}`` stand for the names of the exposure and the detector.
"""

import re
from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TypeVar

from rapid.errors import ConfigurationError
from replay.simulated.fits_writer import CardValue, card_text

OBS_ID_PLACEHOLDER, DETECTOR_PLACEHOLDER = "{obs_id}", "{detector}"

STRUCTURAL_KEYS = frozenset(
    {"SIMPLE", "BITPIX", "NAXIS", "EXTEND", "COMMENT", "HISTORY", "", "CHECKSUM", "DATASUM", "CONTINUE", "END"}
)
"""Structural keys and comments, which are not stored because they say nothing about the exposure."""

_SECTION = re.compile(r"\[(night|detector|exposure|raw)((?: [A-Za-z0-9_]+)*)\]")
_LINE = re.compile(r"(?P<key>[^=]{1,64}?)\s*=\s?(?P<value>.*)")
_INTEGER = re.compile(r"[+-]?\d+$")

HeaderValues = dict[str, CardValue]
Name = TypeVar("Name", bound=Hashable)


@dataclass(frozen=True)
class SimulatedHeader:
    """The header of one raw."""

    exposure: int
    obs_id: str
    detector: str
    header: Mapping[str, CardValue]


@dataclass
class NightHeaders:
    """Headers of all raws of a night.

    Attributes
    ----------
    order
        Keys in the order of the files.
    detectors, exposures, raws
        Header values by detector name, by exposure id, and by both.
    """

    order: list[str] = field(default_factory=list)
    night: HeaderValues = field(default_factory=dict)
    detectors: dict[str, HeaderValues] = field(default_factory=dict)
    exposures: dict[int, HeaderValues] = field(default_factory=dict)
    raws: dict[tuple[int, str], HeaderValues] = field(default_factory=dict)

    @classmethod
    def from_raws(cls, raws: Iterable[SimulatedHeader]) -> "NightHeaders":
        """Collect the headers of a night, storing each key at the most general level at which it is constant."""
        all_raws = list(raws)
        order: dict[str, None] = {}
        for raw in all_raws:
            order.update(dict.fromkeys(key for key in raw.header if _is_stored_key(key)))
        headers = cls(order=list(order))
        templated = [
            {key: _insert_placeholders(raw, raw.header[key]) for key in order if key in raw.header} for raw in all_raws
        ]
        for key in order:
            headers._store_key(key, all_raws, [cards.get(key, _ABSENT) for cards in templated])
        return headers

    def _store_key(self, key: str, raws: list[SimulatedHeader], values: "list[CardValue | _Absent]") -> None:
        """Store a key at the most general level at which its value is constant."""
        first = values[0]
        if not isinstance(first, _Absent) and all(_is_same_card(value, first) for value in values):
            self.night[key] = first
            return
        by_detector = _group_values([raw.detector for raw in raws], values)
        by_exposure = _group_values([raw.exposure for raw in raws], values)
        if by_exposure is not None:
            for exposure, value in by_exposure.items():
                if not isinstance(value, _Absent):
                    self.exposures.setdefault(exposure, {})[key] = value
        elif by_detector is not None:
            for detector, value in by_detector.items():
                if not isinstance(value, _Absent):
                    self.detectors.setdefault(detector, {})[key] = value
        else:
            for raw, value in zip(raws, values, strict=True):
                if not isinstance(value, _Absent):
                    self.raws.setdefault((raw.exposure, raw.detector), {})[key] = value

    def has(self, exposure: int, detector: str) -> bool:
        """Return whether header values are recorded for a raw or its exposure.

        If no values are stored per exposure, as for a night with one exposure, the night's values count.
        """
        n_exposures = len(self.exposures) or len({number for number, _ in self.raws})
        return exposure in self.exposures or (exposure, detector) in self.raws or (not n_exposures and bool(self.night))

    def get_header(self, exposure: int, obs_id: str, detector: str) -> HeaderValues:
        """Return the header of a raw. For one that was not recorded, return the values of its exposure and detector."""
        levels = (
            self.night,
            self.detectors.get(detector, {}),
            self.exposures.get(exposure, {}),
            self.raws.get((exposure, detector), {}),
        )
        cards: HeaderValues = {key: value for level in levels for key, value in level.items()}
        ordered = {key: cards[key] for key in self.order if key in cards} | cards
        return {
            key: value.replace(OBS_ID_PLACEHOLDER, obs_id).replace(DETECTOR_PLACEHOLDER, detector)
            if isinstance(value, str)
            else value
            for key, value in ordered.items()
        }

    def to_text(self) -> str:
        """Return the headers as text."""
        sections = [
            ("night", self.night),
            *((f"detector {detector}", cards) for detector, cards in sorted(self.detectors.items())),
            *((f"exposure {exposure}", cards) for exposure, cards in sorted(self.exposures.items())),
            *((f"raw {exposure} {detector}", cards) for (exposure, detector), cards in sorted(self.raws.items())),
        ]
        return "".join(
            f"{line}\n" for name, cards in sections for line in (f"[{name}]", *map(_format_card, cards.items()))
        )

    @classmethod
    def from_text(cls, text: str, order: Iterable[str] = ()) -> "NightHeaders":
        """Parse the text that `to_text` writes.

        Raises
        ------
        ConfigurationError
            Raised, naming the line, if the text is malformed.
        """
        headers = cls(order=list(order))
        cards: HeaderValues = headers.night
        for line_number, line in enumerate(text.splitlines(), start=1):
            if not line.strip() or line.startswith("#"):
                continue
            if section := _SECTION.fullmatch(line.strip()):
                cards = headers._open_section(section[1], section[2].split(), line_number)
                continue
            match = _LINE.fullmatch(line)
            if match is None:
                raise ConfigurationError("headers.txt", f"line {line_number} is not a header card: {line[:60]!r}")
            cards[match["key"].removeprefix("HIERARCH ")] = _read_value(match["value"], line_number)
        return headers

    def _open_section(self, level: str, names: list[str], line_number: int) -> HeaderValues:
        try:
            if level == "night" and not names:
                return self.night
            if level == "detector":
                (detector,) = names
                return self.detectors.setdefault(detector, {})
            if level == "exposure":
                (exposure,) = names
                return self.exposures.setdefault(int(exposure), {})
            exposure, detector = names
            return self.raws.setdefault((int(exposure), detector), {})
        except ValueError as error:
            raise ConfigurationError("headers.txt", f"line {line_number}: [{level} {' '.join(names)}]") from error


class _Absent:
    """Marks a key that a header does not have."""


_ABSENT = _Absent()


def _is_stored_key(key: str) -> bool:
    return key not in STRUCTURAL_KEYS and not any(ord(letter) < 32 or letter in "=[]" for letter in key)


def _is_same_card(first: object, other: object) -> bool:
    """Return whether two values give the same card. 1, 1.0 and True are all different."""
    return type(first) is type(other) and first == other


def _group_values(
    names: Sequence[Name], values: "Sequence[CardValue | _Absent]"
) -> "dict[Name, CardValue | _Absent] | None":
    """Return the value for each name, or None if any name has several different values."""
    by_name: dict[Name, CardValue | _Absent] = {}
    for name, value in zip(names, values, strict=True):
        if not _is_same_card(by_name.setdefault(name, value), value):
            return None
    return by_name


def _insert_placeholders(raw: SimulatedHeader, value: CardValue) -> CardValue:
    if not isinstance(value, str):
        return value
    text = value.encode("ascii", "replace").decode().rstrip()  # FITS ignores blanks at the end
    return text.replace(raw.obs_id, OBS_ID_PLACEHOLDER).replace(raw.detector, DETECTOR_PLACEHOLDER)


def _format_card(item: tuple[str, CardValue]) -> str:
    return card_text(*item).rstrip()


def _read_value(text: str, line_number: int) -> CardValue:
    text = text.strip()
    if not text:
        return None
    if text.startswith("'"):
        if len(text) < 2 or not text.endswith("'"):
            raise ConfigurationError("headers.txt", f"line {line_number}: a string has no closing quote")
        return text[1:-1].replace("''", "'").rstrip()
    if text in {"T", "F"}:
        return text == "T"
    if _INTEGER.fullmatch(text):
        return int(text)
    try:
        return float(text.replace("D", "E"))
    except ValueError as error:
        raise ConfigurationError("headers.txt", f"line {line_number}: {text[:40]!r} is not a value") from error
