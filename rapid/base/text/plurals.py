"""Write counts with their nouns."""


def pluralize(count: int, noun: str) -> str:
    """Return a count with its noun in the singular or the plural. The noun's plural must end in a plain "s".

    Examples
    --------
    >>> pluralize(1, "raw"), pluralize(0, "raw"), pluralize(9, "affected result")
    ('1 raw', '0 raws', '9 affected results')
    """
    return f"{count} {noun}{'' if count == 1 else 's'}"
