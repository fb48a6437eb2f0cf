"""Compute the checksums of the FITS standard (its appendix J). Astropy can do so only for an HDU that it holds whole."""

from collections.abc import Iterable

import numpy as np

BLANK_CHECKSUM = "0" * 16
"""The value of ``CHECKSUM`` while the header is summed."""

_ALL_ONES = 0xFFFFFFFF


def sum_words(chunks: Iterable[bytes], start: int = 0) -> int:
    """Return the ones' complement sum of the 32-bit words in some bytes."""
    total = start + sum(int(np.frombuffer(chunk, ">u4").sum(dtype=np.uint64)) for chunk in chunks)
    return total and (total - 1) % _ALL_ONES + 1


def encode_checksum(total: int) -> str:
    """Return the value of ``CHECKSUM`` for an HDU that has some sum with `BLANK_CHECKSUM`.

    Examples
    --------
    >>> encode_checksum(868229149)
    'hcHjjc9ghcEghc9g'
    """
    characters = [""] * 16
    for index, byte in enumerate((_ALL_ONES - total).to_bytes(4)):
        quarter, remainder = divmod(byte, 4)
        for place, pair_sum in ((index, remainder), (index + 8, 0)):
            first, second = ord("0") + quarter + pair_sum, ord("0") + quarter
            while not (chr(first) + chr(second)).isalnum():  # The standard avoids punctuation.
                first, second = first + 1, second - 1
            characters[place], characters[place + 4] = chr(first), chr(second)
    return "".join([characters[-1], *characters[:-1]])
