"""The kinds of calibration product ("calib"), such as master bias or flat. All parts of the system read this list.

The list is Python and not YAML, because ``rapid --help`` and the scripting client need it and load no YAML parser.
"""

from dataclasses import KW_ONLY, dataclass
from typing import Literal


@dataclass(frozen=True)
class CalibKind:
    """A kind of calibration product.

    The pipeline ``build_NAME`` builds it, with the payload ``build_NAME`` if there is one, or else as a clipped mean.

    Attributes
    ----------
    image_types, min_inputs
        The image types and the minimum number of the exposures that it is built from.
    sequence
        The calibration sequence after which it is built automatically. A ``ramp`` is pairs of flats at several levels.
    needs
        The kinds that must be built before it. If it is built as a clipped mean, any bias, dark or flat in this
        list is first applied to its input exposures.
    affects
        The image types of the calibration exposures whose measured metrics change when this calib is replaced.
    is_per_filter, needs_one_filter
        Whether each filter has its own calib, and whether all inputs must have the same filter.
    is_table_of_curves
        Whether it is a table with a fitted curve for each amplifier; excluded amplifiers then have no row.
    can_be_deferred
        Whether its build may be deferred until the backlog is processed. The previous night's calib is good enough
        to be used in the meantime.
    """

    name: str
    description: str
    _: KW_ONLY
    image_types: tuple[str, ...]
    min_inputs: int = 2
    sequence: Literal["bias", "dark", "flat", "spot", "ramp", "darks_and_flats"] | None = None
    needs: tuple[str, ...] = ()
    affects: tuple[str, ...] = ("flat",)
    is_per_filter: bool = False
    needs_one_filter: bool = False
    is_table_of_curves: bool = False
    can_be_deferred: bool = False
    time_limit_s: float = 600.0


_KINDS = (
    CalibKind(
        "bias",
        "Combine bias exposures into a calib.",
        image_types=("bias",),
        sequence="bias",
        affects=("bias", "dark", "flat"),
    ),
    CalibKind(
        "dark",
        "Combine dark exposures into a calib.",
        image_types=("dark",),
        sequence="dark",
        needs=("bias",),
        affects=("dark", "flat"),
    ),
    CalibKind(
        "flat",
        "Combine flat exposures of one filter into a calib.",
        image_types=("flat",),
        sequence="flat",
        needs=("bias", "dark", "linearity", "ptc", "crosstalk"),
        is_per_filter=True,
        needs_one_filter=True,
    ),
    CalibKind(
        "ptc",
        "Fit gains, read noise, a00 and turn-off to pairs of flats at many signal levels.",
        image_types=("flat",),
        min_inputs=8,
        sequence="ramp",
        needs=("bias", "dark", "linearity"),
        time_limit_s=900.0,
    ),
    CalibKind(
        "linearity",
        "Fit every amp's non-linearity to flats of known exposure times.",
        image_types=("flat",),
        min_inputs=4,
        sequence="ramp",
        needs=("bias", "dark"),
        affects=("bias", "flat"),
        needs_one_filter=True,
        is_table_of_curves=True,
        time_limit_s=900.0,
    ),
    CalibKind(
        "crosstalk",
        "Measure the crosstalk between amplifiers, from spots or other bright sources.",
        image_types=("spot", "flat", "science", "engtest", "acq"),
        min_inputs=1,
        sequence="spot",
        needs=("bias", "dark", "linearity", "ptc"),
        affects=("bias", "flat"),
        is_table_of_curves=True,
    ),
    CalibKind(
        "defects",
        "Find bad pixels and columns in darks and flats.",
        image_types=("dark", "flat"),
        sequence="darks_and_flats",
        needs=("bias", "dark", "flat"),
        affects=("bias", "dark", "flat"),
        can_be_deferred=True,
        time_limit_s=900.0,
    ),
)

CALIB_KINDS = {kind.name: kind for kind in _KINDS}

GAINS = CalibKind("gains", "Measured like a calib, but only reported and never applied.", image_types=("flat",))
"""The gains of a pair of flats. They are computed like a calib, but never applied, so they are not in `CALIB_KINDS`."""


def calib_kind(name: str) -> CalibKind:
    """Return a kind by name. A kind that only a site's pipeline or store defines gets the default properties."""
    return GAINS if name == GAINS.name else CALIB_KINDS.get(name) or CalibKind(name, "", image_types=())


def kinds_built_after(sequence: str) -> list[str]:
    """Return the kinds that are built automatically after a calibration sequence, fewest prerequisites first.

    Examples
    --------
    >>> kinds_built_after("ramp")
    ['linearity', 'ptc']
    """
    return [kind.name for kind in sorted(_KINDS, key=lambda kind: len(kind.needs)) if kind.sequence == sequence]
