"""Parse the cards of a FITS header. XISF files have the same keywords, and the same limits on their values."""

import re
from collections.abc import Iterable
from functools import lru_cache
from typing import Any

from rapid.errors import CorruptRawError

MAX_TEXT_LENGTH = 100_000
"""Maximum length of a text with CONTINUE cards.

Appending each card copies the whole text, so without a limit a damaged header could take minutes to read.
"""

MAX_PIXELS = 250_000_000
"""Maximum number of pixels in one plane of an image. Sony's IMX811 has 247 million."""

INTEGRATED_IMAGES_KEY, DARK_IN_HISTORY_KEY = "NINTEGRA", "DARKHIST"
"""The keys under which we keep what the history says: the number of images in a stack, and that a dark was subtracted."""

_INTEGRATED_IMAGES = re.compile(rb" *ImageIntegration\.numberOfImages: *(\d{1,9})")
_DARK_SUBTRACTION = re.compile(rb" *(Auto |Adaptive )?Dark Subtraction( with Hot Pixel Removal)?\s*$", re.IGNORECASE)
_NUMBER = re.compile(rb"[+-]?(\d+\.?\d*|\.\d+)([EeDd][+-]?\d+)?$")
_INTEGER = re.compile(rb"[+-]?\d+$")


def check_image_size(width: int, height: int) -> None:
    """Raise `CorruptRawError` if an image has more than `MAX_PIXELS` in a plane."""
    if width * height > MAX_PIXELS:
        raise CorruptRawError(f"an image of {width} x {height} pixels is too large; the limit is {MAX_PIXELS:,} pixels")


def _decode_text(data: bytes) -> str:
    """Return the text of a header, with control characters replaced: databases and terminals refuse them.

    The standard allows only ASCII, but programs write the names of filters and targets as their users have typed them,
    in UTF-8 or in the Latin-1 of Windows.
    """
    try:
        text = data.decode()
    except UnicodeDecodeError:
        text = data.decode("cp1252", errors="replace")
    return (
        text
        if text.isprintable()
        else "".join(character if character.isprintable() else "\ufffd" for character in text)
    )


def _parse_string(text: bytes) -> tuple[str, bool]:
    """Return the quoted string that a value field starts with, and whether the quotes are closed."""
    end, chunks, start = 1, [], 1
    while True:
        end = text.find(b"'", end)
        if end < 0:
            return _decode_text(text[start:]).rstrip(), False
        if text[end + 1 : end + 2] != b"'":
            chunks.append(text[start:end])
            return _decode_text(b"".join(chunks)).rstrip(), True
        chunks.append(text[start : end + 1])
        end += 2
        start = end


def parse_value(text: bytes) -> Any:
    """Return the value of a card's value field; None if it is undefined or unreadable."""
    text = text.strip()
    if text[:1] == b"'":
        return _parse_string(text)[0]
    token = text.split(b"/", 1)[0].strip()
    if not token:
        return None
    if token in {b"T", b"F"}:
        return token == b"T"
    if _INTEGER.match(token):
        return int(token) if len(token) < 4000 else None
    if _NUMBER.match(token):
        number = float(token.replace(b"D", b"E").replace(b"d", b"e"))
        return number if number - number == 0 else None
    return _decode_text(token)


# Cached, because the HDUs of a raw, and the raws of an exposure, repeat most of their cards.
@lru_cache(maxsize=8192)
def parse_card(card: bytes) -> tuple[str | None, Any]:
    """Return the key and value of a card; the key is None for comments, ``CONTINUE`` and ``END``."""
    if card[:8] == b"HIERARCH":
        name, equals, rest = card[9:].partition(b"=")
        return (_decode_text(name.strip()), parse_value(rest)) if equals else (None, None)
    if card[8:10] == b"= " and card[:8] != b"CONTINUE":
        return _decode_text(card[:8].rstrip()), parse_value(card[10:])
    return None, None


def parse_history(line: bytes) -> dict[str, int | bool]:
    """Return the key that stands for a line of the history, as PixInsight or SBIG's CCDOps write it; usually none."""
    if match := _INTEGRATED_IMAGES.match(line):
        return {INTEGRATED_IMAGES_KEY: int(match[1])}
    return {DARK_IN_HISTORY_KEY: True} if _DARK_SUBTRACTION.match(line) else {}


def parse_cards(cards: Iterable[bytes]) -> dict[str, Any]:
    """Return the keys and values of the cards before ``END``."""
    header: dict[str, Any] = {}
    last_key: str | None = None
    for card in cards:
        key, value = parse_card(card)
        if key in header:
            last_key = None
        elif key is not None:
            header[key], last_key = value, key
        elif is_end(card):
            break
        elif card[:8] == b"HISTORY ":
            header |= parse_history(card[8:])
        elif card[:8] == b"CONTINUE" and last_key is not None:
            continuation, previous = card[8:].strip(), header[last_key]
            if (
                continuation[:1] == b"'"
                and isinstance(previous, str)
                and previous.endswith("&")
                and len(previous) < MAX_TEXT_LENGTH
            ):
                header[last_key] = previous.removesuffix("&") + _parse_string(continuation)[0]
    return header


def is_end(card: bytes) -> bool:
    """Return whether a card ends its header."""
    return card.rstrip() == b"END"
