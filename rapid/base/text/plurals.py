"""Write counts with their nouns."""

from collections.abc import Sized


def pluralize(things: int | Sized, noun: str) -> str:
    """Return a count, or the size of a collection, with its noun. The noun's plural must end in a plain "s".

    Examples
    --------
    >>> pluralize(1, "raw"), pluralize(0, "raw"), pluralize(9, "affected result")
    ('1 raw', '0 raws', '9 affected results')
    >>> pluralize(["R22_S11", "R22_S12"], "detector")
    '2 detectors'
    """
    count = len(things) if isinstance(things, Sized) else things
    return f"{count} {noun}{'' if count == 1 else 's'}"
