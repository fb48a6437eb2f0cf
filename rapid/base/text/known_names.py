"""Match a name that a user typed against the known names, or suggest the closest one."""

import difflib
from collections.abc import Collection, Iterable

MIN_LENGTH_FOR_TYPO_CHECK = 6
"""Minimum length of a name in which typos are detected. Shorter names often differ by one letter on purpose."""


def find_closest(name: str, known_names: Iterable[str], *, cutoff: float = 0.6) -> str | None:
    """Return the most similar known name, ignoring case; None if no similarity reaches ``cutoff`` (0 to 1)."""
    by_lowercase = {candidate.lower(): candidate for candidate in known_names}
    matches = difflib.get_close_matches(name.lower()[:64], by_lowercase, n=1, cutoff=cutoff)
    return by_lowercase[matches[0]] if matches else None


def suggest_names(name: str, known_names: Collection[str]) -> str:
    """Return a suffix for an error message that suggests the closest known name, or lists all of them.

    Examples
    --------
    >>> suggest_names("scince", ["bias", "science"])
    '; did you mean science?'
    """
    if closest := find_closest(name, known_names):
        return f"; did you mean {closest}?"
    return f" (known: {', '.join(known_names)})" if known_names else ""


def resolve_name(name: str, known_names: Collection[str], *, what: str) -> str:
    """Return the canonical spelling of a name, ignoring case. ``what`` is the kind of name, for the error message.

    Raises
    ------
    ValueError
        Raised for an unknown name. The message suggests the closest one.

    Examples
    --------
    >>> resolve_name("Bias", ["bias", "science"], what="image type")
    'bias'
    """
    stripped_name = name.strip()
    if stripped_name in known_names:
        return stripped_name
    matches = [candidate for candidate in known_names if candidate.lower() == stripped_name.lower()]
    if len(matches) != 1:
        raise ValueError(f"no {what} {stripped_name[:64]!r}{suggest_names(stripped_name, known_names)}")
    return matches[0]


def find_misspelled(
    name: str, known_names: Collection[str], *, min_letters: int = MIN_LENGTH_FOR_TYPO_CHECK
) -> str | None:
    """Return the known name that differs from an unknown one by a single mistyped letter, or None.

    Use this where unknown names may be valid, such as the metrics of a plugin: ``psf_e3`` is not a typo of ``psf_e2``.

    Examples
    --------
    >>> find_misspelled("psf_fwhm_arcsc", ["psf_fwhm_arcsec"]), find_misspelled("psf_fwhm_2", ["psf_fwhm_1"])
    ('psf_fwhm_arcsec', None)
    """
    if name in known_names or len(name) < min_letters:
        return None
    return next(
        (candidate for candidate in sorted(known_names) if _is_single_typo(name.lower(), candidate.lower())), None
    )


def _is_single_typo(name: str, other: str) -> bool:
    """Return whether two names differ by one omitted, added, replaced or transposed letter."""
    if abs(len(name) - len(other)) > 1:
        return False
    n_common = next(
        (index for index, (a, b) in enumerate(zip(name, other, strict=False)) if a != b), min(map(len, (name, other)))
    )
    a, b = name[n_common:], other[n_common:]  # what remains after the common prefix
    if not (a[:1] + b[:1]).isalpha():
        return not a and not b  # they differ only in case
    return a[1:] == b[1:] or a[1:] == b or a == b[1:] or (a[:2] == b[1::-1] and a[2:] == b[2:])
