"""Decide which detectors of a pattern (a CCD selection) each exposure uses, and which exposures use all detectors.

A pattern may have several *phases*: sets of detectors that consecutive exposures use in turn. The functions are pure. The
caller counts the exposures, and calls them once for each.
"""

from collections.abc import Collection, Mapping
from enum import StrEnum

from pydantic import Field

from rapid.definitions.exposure.models import ExposureInfo
from rapid.documents import FrozenModel


class VisitMode(StrEnum):
    """How the phase of a pattern advances from one exposure to the next.

    Case makes no difference, and ``-`` or a blank counts as ``_``. Names of other systems are accepted
    (RubinTV's is ``ALTERNATING_IN_TWOS``).
    """

    CONSTANT = "constant"
    """Always phase 0."""

    ALTERNATING = "alternating"
    """The next phase with every exposure."""

    ALTERNATING_BY_TWOS = "alternating_by_twos"
    """The next phase with every second exposure, so that both exposures of a pair see the same detectors."""

    @classmethod
    def _missing_(cls, value: object) -> "VisitMode | None":
        if not isinstance(value, str):
            return None
        normalised = "_".join(value.strip().lower().replace("-", "_").replace(" ", "_").split("_"))
        return cls(_ALIASES[normalised]) if normalised in _ALIASES else None


_ALIASES = {mode.value: mode.value for mode in VisitMode} | {
    "alternating_phase": "alternating",
    "alternating_in_twos": "alternating_by_twos",
    "alternating_twos": "alternating_by_twos",
    "by_twos": "alternating_by_twos",
    "in_twos": "alternating_by_twos",
}


def choose_phase(mode: VisitMode, counter: int, n_phases: int = 2) -> int:
    """Return the phase of an exposure's pattern.

    Parameters
    ----------
    counter
        Number of earlier exposures; the caller counts each exposure once.
    n_phases
        Number of phases of the pattern, `Pattern.phases`.

    Raises
    ------
    ValueError
        Raised for a negative counter, or fewer phases than one.

    Examples
    --------
    >>> [choose_phase(VisitMode.ALTERNATING, counter) for counter in range(5)]
    [0, 1, 0, 1, 0]
    >>> [choose_phase(VisitMode.ALTERNATING_BY_TWOS, counter) for counter in range(5)]
    [0, 0, 1, 1, 0]
    """
    if counter < 0 or n_phases < 1:
        raise ValueError(f"counter {counter} must not be negative, nor n_phases {n_phases} below 1")
    match mode:
        case VisitMode.CONSTANT:
            return 0
        case VisitMode.ALTERNATING:
            return counter % n_phases
        case VisitMode.ALTERNATING_BY_TWOS:
            return counter // 2 % n_phases


class HeaderFlag(FrozenModel):
    """The header card that makes an exposure guaranteed, which means that all its detectors are processed."""

    key: str = Field(default="RAPIDALL", pattern=r"^[A-Z0-9_-]{1,8}$", description="Header key.")
    value: str | None = Field(
        default=None, max_length=68, description="Required value, in any case; by default any true value."
    )

    def is_set(self, header: Mapping[str, object]) -> bool:
        """Whether a header has the card with the required value."""
        value = header.get(self.key)
        if self.value is None:
            return is_truthy(value)
        return value is not None and _normalise(value) == _normalise(self.value)


_TRUE_WORDS = {"t", "true", "y", "yes", "on", "1"}


def is_truthy(value: object) -> bool:
    """Whether a header's value means yes: a FITS true, a number other than 0, or a word such as ``yes``.

    Examples
    --------
    >>> [is_truthy(value) for value in (True, "T", 1, "no", 0, None, "")]
    [True, True, True, False, False, False, False]
    """
    if isinstance(value, bool | int | float):
        return bool(value) and value == value  # NaN does not mean yes
    return isinstance(value, str) and _normalise(value) in _TRUE_WORDS


def is_guaranteed(info: ExposureInfo, ids: Collection[int], header_flag: object = None) -> bool:
    """Whether an exposure is *guaranteed*: processed on every detector, regardless of the CCD selection and the load.

    Parameters
    ----------
    ids
        Ids of the exposures that operators or requests have declared guaranteed.
    header_flag
        The header's value for `HeaderFlag.key`, or `None` without such a card. If the flag requires a particular value,
        pass the result of `HeaderFlag.is_set` instead.
    """
    return info.exposure_id in ids or is_truthy(header_flag)


def _normalise(value: object) -> str:
    if isinstance(value, bool):
        return "t" if value else "f"  # as FITS writes it
    return str(value).strip().lower()
