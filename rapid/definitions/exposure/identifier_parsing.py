"""Parse observing days, exposure ids and detectors in all the notations that users write.

A day is ``20261120`` or ``2026-11-20``; exposures are an id, or a range whose end may omit the digits that both share
(``2026112000012-15``, ``2026112000012..15``); a detector is ``23``, ``023``, ``R22_S11`` or ``r22s11``, several are
``90,91``, ``90..92`` or the raft ``R22``. Other text raises `ValueError` with the nearest valid name.
"""

import re
from datetime import date
from typing import TYPE_CHECKING

from rapid.base.text.known_names import find_closest
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.ids import N_SEQ_NUMS, exposure_id_for, exposure_id_to_day_obs

if TYPE_CHECKING:
    from rapid.definitions.camera.models import Camera, Detector

_DAY = re.compile(r"(\d{4})-?(\d{2})-?(\d{2})")
_RANGE = re.compile(r"(\d{1,19})\s*(?:-|\.\.)\s*(?:\.\.\.)?(\d{1,19})")
_DAY_RANGE = re.compile(r"(\d{4}-?\d\d-?\d\d)\s*(?:-|\.\.)\s*(?:\.\.\.)?(\d{4}-?\d\d-?\d\d|\d\d)")
_NUMBER_RANGE = re.compile(r"(\d{1,6})\s*(?:\.\.|-)\s*(\d{1,6})")

EXPOSURE_NAME = re.compile(r"[A-Z]{2}_([A-Z])_(\d{8})_(\d{5,6})(?!\d)(?:[_.][\w.]*)?", re.ASCII)
"""The name of an exposure or of one of its raws, such as MC_O_20261120_000012."""

ID_DIGITS = 13
"""Digits of an exposure id: eight for the day, five for the number within the night."""

TEST_STAND_ID_DIGITS = 15
"""Digits of the exposure ids that test stands used at first: the date and time to a tenth of a second."""


def parse_day(value: int | str) -> int:
    """Return an observing day as a number.

    Examples
    --------
    >>> parse_day("2026-11-20"), parse_day(20261120)
    (20261120, 20261120)
    """
    text = str(value).strip()
    match = _DAY.fullmatch(text) if text.isascii() else None
    try:
        if match is None:
            raise ValueError
        date(*(int(part) for part in match.groups()))
    except ValueError:
        raise ValueError(f"{text[:40]} is not an observing day: write 20261120 or 2026-11-20") from None
    return int("".join(match.groups()))


def parse_days(text: str) -> tuple[int, int]:
    """Return the first and the last day of a range, or a single day twice.

    Examples
    --------
    >>> parse_days("2026-11-20..2026-11-24") == parse_days("20261120-24") == (20261120, 20261124)
    True
    """
    match = _DAY_RANGE.fullmatch(text.strip()) if text.isascii() else None
    if match is None:
        return parse_day(text), parse_day(text)
    first, last = parse_day(match[1]), match[2]
    return first, parse_day(f"{first // 100}{last}" if len(last) == 2 else last)


def check_exposure_id(exposure_id: int) -> int:
    """Return an exposure id unchanged if it is a valid date followed by a sequence number; otherwise raise ValueError.

    Examples
    --------
    >>> check_exposure_id(2026112000012)
    2026112000012
    """
    n_digits = len(str(exposure_id))
    try:
        if n_digits not in {ID_DIGITS, TEST_STAND_ID_DIGITS}:
            raise ValueError
        parse_day(exposure_id_to_day_obs(exposure_id) if n_digits == ID_DIGITS else str(exposure_id)[:8])
    except ValueError:
        reason = (
            f"it has {pluralize(n_digits, 'digit')}, not {ID_DIGITS}"
            if n_digits != ID_DIGITS
            else "its day is not valid"
        )
        raise ValueError(f"{exposure_id} is not an exposure id: {reason} (e.g. 2026112000012)") from None
    return exposure_id


def parse_exposure_name(text: str) -> int | None:
    """Return the id of an exposure that is named as the observatory names it; None for other text.

    Examples
    --------
    >>> parse_exposure_name("CC_O_20260614_000001"), parse_exposure_name("CC_S_20240321_000720_R22_S11.fits")
    (2026061400001, 7024032100720)
    """
    match = EXPOSURE_NAME.fullmatch(text.strip())
    if match is None or int(match[3]) >= N_SEQ_NUMS:
        return None
    return exposure_id_for(match[1], int(match[2]), int(match[3]))


def parse_range(text: str) -> tuple[int, int] | None:
    """Return first and last number of a range; None for other text. The end may have only its last digits.

    Examples
    --------
    >>> parse_range("2026112000012-15") == parse_range("2026112000012..2026112000015") == parse_range("2026112000012-...15")
    True
    """
    match = _RANGE.fullmatch(text.strip()) if text.isascii() else None
    if match is None:
        return None
    first, last = match.groups()
    is_end_abbreviated = len(first) == ID_DIGITS and len(last) < 6
    return int(first), int(first[: -len(last)] + last if is_end_abbreviated else last)


def parse_exposures(text: str) -> tuple[int, int]:
    """Return the first and the last exposure of an id or a range.

    Examples
    --------
    >>> parse_exposures("2026112000012"), parse_exposures("2026112000012-15")
    ((2026112000012, 2026112000012), (2026112000012, 2026112000015))
    """
    stripped = str(parse_exposure_name(text) or text).strip()
    is_id = stripped.isascii() and stripped.isdigit() and len(stripped) < 20
    id_range = (int(stripped), int(stripped)) if is_id else parse_range(stripped)
    if id_range is None:
        raise ValueError(f"{stripped[:40]!r} is not an exposure id or range (e.g. 2026112000012-15)")
    first, last = (check_exposure_id(exposure_id) for exposure_id in id_range)
    if last < first:
        raise ValueError(f"{stripped}: the last exposure is before the first")
    return first, last


def find_detectors(text: int | str, camera: "Camera") -> "list[Detector]":
    """Return the detectors named in a text, each once, in the same order."""
    detectors: dict[int, Detector] = {}
    for item in str(text).split(","):
        range_match = _NUMBER_RANGE.fullmatch(item.strip()) if item.isascii() else None
        if range_match is None:
            detectors.update({detector.id: detector for detector in _find_by_name_or_number(item.strip(), camera)})
            continue
        first, last = (int(part) for part in range_match.groups())
        for number in (first, last):
            _find_by_name_or_number(str(number), camera)
        if last < first:
            raise ValueError(f"{item.strip()}: the last detector is before the first")
        detectors.update({detector.id: detector for detector in camera.detectors if first <= detector.id <= last})
    return list(detectors.values())


def matches_detector_name(text: int | str, detector: "Detector") -> bool:
    """Whether a text names a detector of its camera, alone or among others.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> detector = load_camera("LSSTCam").by_id[94]
    >>> [matches_detector_name(text, detector) for text in ("R22_S11", "r22s11", "094", "90..95", "R22", "R21")]
    [True, True, True, True, True, False]
    """
    for item in str(text).split(","):
        range_match = _NUMBER_RANGE.fullmatch(item.strip()) if item.isascii() else None
        if range_match is not None and int(range_match[1]) <= detector.id <= int(range_match[2]):
            return True
        normalised = _normalise(item)
        if normalised in {_normalise(detector.name), detector.raft.upper()} or (
            normalised.isdigit() and int(normalised) == detector.id
        ):
            return True
    return False


def find_detector(text: int | str, camera: "Camera") -> "Detector":
    """Return the single detector named in a text."""
    detectors = find_detectors(text, camera)
    if len(detectors) != 1:
        raise ValueError(f"{camera.name} has no single detector {str(text)[:40]!r}: it names {len(detectors)}")
    return detectors[0]


def _normalise(name: str) -> str:
    return re.sub(r"[\s_-]", "", name).upper()


def _find_by_name_or_number(item: str, camera: "Camera") -> "list[Detector]":
    normalised = _normalise(item)
    # In a camera with one raft, a detector may have the name of another camera's raft: prefer the detector.
    exact = [detector for detector in camera.detectors if _normalise(detector.name) == normalised]
    if not exact and item.isascii() and item.isdigit() and len(item) < 7 and int(item) in camera.by_id:
        exact = [camera.by_id[int(item)]]
    detectors = exact or [detector for detector in camera.detectors if detector.raft.upper() == normalised]
    if detectors:
        return detectors
    if len(by_slot := [detector for detector in camera.detectors if _normalise(detector.slot) == normalised]) == 1:
        return by_slot
    names = [name for detector in camera.detectors for name in (detector.name, detector.raft)]
    closest = None if item.lstrip("-").isdigit() else find_closest(item, names)
    hint = f"did you mean {closest}?" if closest else f"numbers {min(camera.by_id)} to {max(camera.by_id)}"
    raise ValueError(f"{camera.name} has no detector {item[:64]!r} ({hint})")
