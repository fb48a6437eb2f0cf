"""Write FITS headers quickly. A general-purpose writer takes milliseconds for a header of twenty cards."""

import re
from collections.abc import Iterable

BLOCK_BYTES = 2880
"""Size of a FITS block in bytes."""
CARD_BYTES = 80
"""Size of a header card in bytes."""
NUMBER_WIDTH = 20
"""Width in which a number is right-aligned, unless a long key leaves less room."""
_STANDARD_KEY = re.compile(r"[A-Z0-9_-]{0,8}")
CardValue = str | int | float | bool | None
Cards = Iterable[tuple[str, CardValue, str]]
"""Header cards as key, value and comment."""


def card_text(key: str, value: CardValue, comment: str = "") -> str:
    """Return a header card of any length as readable text."""
    name = f"{key:<8}" if _STANDARD_KEY.fullmatch(key) else f"HIERARCH {key}"
    width = min(NUMBER_WIDTH, max(CARD_BYTES - len(name) - 2, 0))
    if value is None:
        text = f"{name}= "
    elif isinstance(value, bool):
        text = f"{name}= {'T' if value else 'F':>{width}}"
    elif isinstance(value, int):
        text = f"{name}= {value:>{width}d}"
    elif isinstance(value, float):
        number = repr(float(value)).replace("e", "E")
        text = f"{name}= {number:>{width}}"
    else:
        quoted = value.replace("'", "''")
        text = f"{name}= '{quoted:<8}'"
    if comment and len(text) + 3 + len(comment) <= CARD_BYTES:
        text += f" / {comment}"
    return text


def card(key: str, value: CardValue, comment: str = "") -> str:
    """Return one 80-character header card.

    Examples
    --------
    >>> card("SEQNUM", 12).rstrip()
    'SEQNUM  =                   12'
    """
    text = card_text(key, value, comment)
    if len(text) > CARD_BYTES:
        raise ValueError(f"header card too long: {text}")
    return f"{text:<80}"


def format_cards(key: str, value: CardValue, comment: str = "") -> str:
    """Return one card, or several with ``CONTINUE`` for a long text (FITS standard, section 4.2.1.2)."""
    if not isinstance(value, str) or len(card_text(key, value)) <= CARD_BYTES:
        return card(key, value, comment)
    name = card_text(key, "")[: -len("'        '")]
    card_texts, rest, max_chunk_length = [], value, CARD_BYTES - len(name) - 3
    while True:
        chunk = rest[:max_chunk_length]
        # A card must not end inside a character of UTF-8, whose further bytes are 0x80 to 0xBF.
        while len(chunk.replace("'", "''")) > max_chunk_length or (
            len(chunk) > 1 and "\x80" <= rest[len(chunk) : len(chunk) + 1] <= "\xbf"
        ):
            chunk = chunk[:-1]
        rest = rest[len(chunk) :]
        quoted = chunk.replace("'", "''")
        card_texts.append(f"{name}'{quoted}{'&' if rest else ''}'")
        if not rest:
            return "".join(f"{text:<80}" for text in card_texts)
        name, max_chunk_length = "CONTINUE  ", CARD_BYTES - 10 - 3


def header(cards: Cards, *, encoding: str = "ascii") -> bytes:
    """Return a header: its cards, END, and blanks to a whole block. The standard allows only ASCII."""
    # Cards are measured in bytes, so each byte of a text stands in as one character.
    text = "".join(
        format_cards(
            key, value.encode(encoding, "replace").decode("latin-1") if isinstance(value, str) else value, note
        )
        for key, value, note in cards
    )
    text += f"{'END':<80}"
    return text.ljust(-(-len(text) // BLOCK_BYTES) * BLOCK_BYTES).encode(
        "ascii" if encoding == "ascii" else "latin-1", "replace"
    )
