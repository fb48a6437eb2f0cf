"""The grades of an exposure, and the quantities that can have a requirement."""

from collections.abc import Iterable
from enum import StrEnum

MAX_USABLE_MISS_FACTOR = 1.1
"""Maximum factor by which a usable exposure may miss a configured limit."""


class Judgement(StrEnum):
    """The grade of an exposure. The value is stored, and is what scripts compare."""

    GOOD = "good"
    """All requirements are met."""

    USABLE = "usable"
    """A requirement is missed by a small margin."""

    BAD = "bad"
    """A requirement is missed by a large margin, or the exposure has failed."""

    CANNOT_TELL = "cannot_tell"
    """A quantity that the grade depends on was not measured."""

    @property
    def word(self) -> str:
        """The grade as it is shown to users.

        Examples
        --------
        >>> Judgement.CANNOT_TELL.word
        'Cannot tell'
        """
        return self.value.replace("_", " ").capitalize()

    @property
    def is_miss(self) -> bool:
        """Whether the grade means that a requirement is not met: Usable or Bad."""
        return self in {Judgement.USABLE, Judgement.BAD}


KEPT_GRADES = frozenset({Judgement.GOOD, Judgement.USABLE})
"""The grades of the exposures that are worth keeping."""

SEVERITY = (Judgement.GOOD, Judgement.USABLE, Judgement.CANNOT_TELL, Judgement.BAD)
"""The grades from best to worst. An exposure that cannot be measured may be worse than usable."""


def find_worst(grades: Iterable[Judgement | None]) -> Judgement | None:
    """Return the worst of some grades; None if there is none."""
    return max(filter(None, grades), key=SEVERITY.index, default=None)


class LimitedQuantity(StrEnum):
    """The measured quantities on which a limit (a requirement) can be set.

    ``IMAGE_QUALITY`` is the FWHM at the zenith, ``SKY`` the sky background, and ``USABLE`` the usable area.
    """

    IMAGE_QUALITY = "image_quality"
    ELLIPTICITY = "ellipticity"
    TRANSPARENCY = "transparency"
    SKY = "sky"
    USABLE = "usable"
    EFFECTIVE_TIME = "effective_time"

    @property
    def label(self) -> str:
        """The name of the quantity as it is shown to users."""
        return _DESCRIPTIONS[self][0]

    @property
    def unit(self) -> str:
        """The unit of the quantity, for display."""
        return _DESCRIPTIONS[self][1]

    @property
    def meaning(self) -> str:
        """An explanation of the quantity for observers."""
        return _DESCRIPTIONS[self][2]

    @property
    def is_upper(self) -> bool:
        """Whether its limit is a maximum."""
        return self in {LimitedQuantity.IMAGE_QUALITY, LimitedQuantity.ELLIPTICITY, LimitedQuantity.SKY}

    @property
    def is_fraction(self) -> bool:
        """Whether its values are between 0 and 1."""
        return self not in {LimitedQuantity.IMAGE_QUALITY, LimitedQuantity.SKY}

    def check_limit(self, limit: float) -> float:
        """Return the limit unchanged if it is valid for this quantity.

        Raises
        ------
        ValueError
            Raised for a limit above 1 on a fraction, which is probably a percentage.

        Examples
        --------
        >>> LimitedQuantity.USABLE.check_limit(95)
        Traceback (most recent call last):
        ValueError: must be a fraction up to 1, not 95
        """
        if self.is_fraction and limit > 1.0:
            raise ValueError(f"must be a fraction up to 1, not {limit:g}")
        return limit


class Factor(StrEnum):
    """The kinds of loss of effective exposure time.

    For faint stars, that time is proportional to transparency² × core fraction² × area / (FWHM² × variance). ``CORE`` is
    the loss to tails and secondary images, ``SKY`` that to a brighter background, and ``NOISE`` that to further variance.
    """

    TRANSPARENCY = "transparency"
    BLUR = "blur"
    CORE = "core"
    SKY = "sky"
    NOISE = "noise"
    AREA = "area"

    @property
    def limited_by(self) -> LimitedQuantity | None:
        """The quantity whose limit judges this loss alone, if a user has set one."""
        return _LIMITS_OF_FACTORS.get(self)


_LIMITS_OF_FACTORS = {
    Factor.TRANSPARENCY: LimitedQuantity.TRANSPARENCY,
    Factor.BLUR: LimitedQuantity.IMAGE_QUALITY,
    Factor.SKY: LimitedQuantity.SKY,
    Factor.AREA: LimitedQuantity.USABLE,
}
_DESCRIPTIONS = {
    LimitedQuantity.IMAGE_QUALITY: (
        "FWHM at the zenith",
        "″",
        "The FWHM of stars, converted to the zenith and 500 nm so that one limit applies to all exposures.",
    ),
    LimitedQuantity.ELLIPTICITY: (
        "Ellipticity",
        "",
        "The elongation of stars, (a² − b²) / (a² + b²). Zero means round.",
    ),
    LimitedQuantity.TRANSPARENCY: (
        "Transparency",
        "",
        "The flux of stars as a fraction of their flux under a clear sky.",
    ),
    LimitedQuantity.SKY: ("Sky background", "×", "The sky background relative to a dark sky."),
    LimitedQuantity.USABLE: ("Usable area", "", "The fraction of the field that was read out and has usable data."),
    LimitedQuantity.EFFECTIVE_TIME: (
        "Effective exposure time",
        "",
        "The fraction of the exposure time that would reach the same depth under the usual conditions.",
    ),
}
