"""The built-in patterns (named CCD selections), with their aliases and arguments.

A pattern may have several *phases*: sets of CCDs that consecutive exposures use in turn. The canonical name is that in
the Rubin Observatory's own Rapid Analysis, if it has the pattern. Case, ``-``, ``_`` and spaces within a name are ignored,
so ``5_ON_A_DIE``, as the observatory's web display RubinTV writes it, is ``5-on-a-die``. Other names are aliases.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache

from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.patterns import shapes
from rapid.definitions.patterns.layout import FocalPlaneLayout
from rapid.definitions.patterns.shapes import Cycle

MAX_ARMS = 8
MAX_TURNS = 4
DEFAULT_RINGS = 3


class ArgumentError(ValueError):
    """An argument of a pattern cannot be used with this camera; the text has the reason."""


@dataclass(frozen=True)
class Parameter:
    """An argument of a pattern, in parentheses.

    Attributes
    ----------
    kind
        The type of the argument: ``whole`` (an integer), ``number`` (an integer or a decimal number) or ``name``.
    required
        Whether it must be given.
    """

    name: str
    kind: str
    description: str
    required: bool = False


@dataclass(frozen=True)
class BuiltIn:
    """A built-in pattern.

    Attributes
    ----------
    name
        The canonical name, which `str` of a pattern writes.
    description
        One line.
    make
        Function that returns the detectors of each phase, given the camera's layout and the arguments as written. It
        raises `ArgumentError` for an argument that does not suit the camera.
    parameters
        Its arguments, in order.
    many
        Whether the last parameter may be repeated.
    """

    name: str
    description: str
    make: Callable[[FocalPlaneLayout, tuple[str, ...]], Cycle]
    aliases: tuple[str, ...] = ()
    parameters: tuple[Parameter, ...] = ()
    many: bool = False

    @property
    def usage(self) -> str:
        """The name with its arguments: ``spiral(arms,turns)``."""
        if not self.parameters:
            return self.name
        names = ",".join(parameter.name for parameter in self.parameters)
        return f"{self.name}({names}{',...' if self.many else ''})"

    @property
    def needs_arguments(self) -> bool:
        """Whether the pattern has required arguments."""
        return any(parameter.required for parameter in self.parameters)


def _without_arguments(
    make: Callable[[FocalPlaneLayout], Cycle],
) -> Callable[[FocalPlaneLayout, tuple[str, ...]], Cycle]:
    return lambda layout, _: make(layout)


def _select_by_purpose(purpose: DetectorPurpose) -> Callable[[FocalPlaneLayout, tuple[str, ...]], Cycle]:
    return lambda layout, _: (layout.with_purpose(purpose),)


def _select_by_vendor(name: str) -> Callable[[FocalPlaneLayout, tuple[str, ...]], Cycle]:
    return lambda layout, _: (layout.ids_by_vendor.get(name.upper(), frozenset()),)


def _parse_in_range(text: str, name: str, minimum: int, maximum: int) -> int:
    value = int(text)
    if not minimum <= value <= maximum:
        raise ArgumentError(f"{name} must be from {minimum} to {maximum}, not {value}")
    return value


def _with_width(make: Callable[[FocalPlaneLayout, int], Cycle]) -> Callable[[FocalPlaneLayout, tuple[str, ...]], Cycle]:
    def select_detectors(layout: FocalPlaneLayout, arguments: tuple[str, ...]) -> Cycle:
        maximum = max(layout.detectors.n_rows, layout.detectors.n_columns)
        return make(layout, _parse_in_range(arguments[0], "width", 1, maximum) if arguments else 1)

    return select_detectors


def _rings(layout: FocalPlaneLayout, arguments: tuple[str, ...]) -> Cycle:
    maximum = shapes.max_rings(layout)
    return shapes.rings(
        layout, _parse_in_range(arguments[0], "n", 1, maximum) if arguments else min(DEFAULT_RINGS, maximum)
    )


def _spiral(layout: FocalPlaneLayout, arguments: tuple[str, ...]) -> Cycle:
    arms = _parse_in_range(arguments[0], "arms", 1, MAX_ARMS) if arguments else 2
    turns = _parse_in_range(arguments[1], "turns", 1, MAX_TURNS) if len(arguments) > 1 else 1
    return shapes.spiral(layout, arms, turns)


def _unvignetted(layout: FocalPlaneLayout, arguments: tuple[str, ...]) -> Cycle:
    radius_deg = float(arguments[0]) if arguments else layout.camera.unvignetted_radius_deg
    if radius_deg is None:
        raise ArgumentError(f"{layout.camera.name} does not say where vignetting begins; write unvignetted(RADIUS_DEG)")
    if not 0 < radius_deg <= 90:
        raise ArgumentError(f"radius_deg must be above 0 and at most 90, not {radius_deg:g}")
    return shapes.unvignetted(layout, radius_deg)


def _select_by_group_name(
    kind: str, groups: Callable[[FocalPlaneLayout], dict[str, frozenset[int]]]
) -> Callable[..., Cycle]:
    def select_detectors(layout: FocalPlaneLayout, arguments: tuple[str, ...]) -> Cycle:
        ids_by_name = groups(layout)
        for name in arguments:
            if name.upper() not in ids_by_name:
                raise ArgumentError(
                    f"{layout.camera.name} has no {kind} {name} ({kind}s: {', '.join(sorted(ids_by_name))})"
                )
        return (frozenset().union(*(ids_by_name[name.upper()] for name in arguments)),)

    return select_detectors


_WIDTH_PARAMETER = Parameter("width", "whole", "width in detectors, 1 by default")

BUILT_INS = (
    BuiltIn(
        "all",
        "every science detector",
        lambda layout, _: (layout.science,),
        ("science", "all_science", "imaging", "all_imaging"),
    ),
    BuiltIn(
        "everything",
        "every detector, including guiders and wavefront sensors",
        lambda layout, _: (frozenset(layout.camera.by_id),),
        ("all_detectors",),
    ),
    BuiltIn(
        "raft_checkerboard",
        "every second raft; can alternate with the others",
        _without_arguments(shapes.raft_checkerboard),
    ),
    BuiltIn(
        "ccd_checkerboard",
        "every second detector; can alternate with the others",
        _without_arguments(shapes.ccd_checkerboard),
        ("checkerboard", "detector_checkerboard"),
    ),
    BuiltIn(
        "5-on-a-die",
        "five rafts arranged like the five on a die (five detectors if the camera has few rafts)",
        _without_arguments(shapes.five_on_a_die),
        ("five_on_a_die",),
    ),
    BuiltIn("minimal", "middle row, middle column and both diagonals", _without_arguments(shapes.star), ("star",)),
    BuiltIn(
        "ultra-minimal",
        "both diagonals, an X",
        _without_arguments(shapes.both_diagonals),
        ("diagonals", "diagonal_cross"),
    ),
    BuiltIn("diagonal", "from the lower left to the upper right", _without_arguments(shapes.diagonal), ("diagonal1",)),
    BuiltIn(
        "diagonal2", "from the upper left to the lower right", _without_arguments(shapes.diagonal2), ("antidiagonal",)
    ),
    BuiltIn("horizontal", "the middle row", _with_width(shapes.horizontal), parameters=(_WIDTH_PARAMETER,)),
    BuiltIn("vertical", "the middle column", _with_width(shapes.vertical), parameters=(_WIDTH_PARAMETER,)),
    BuiltIn("cross", "middle row and middle column", _with_width(shapes.cross), ("cardinals",), (_WIDTH_PARAMETER,)),
    BuiltIn(
        "crosses", "a cross in each raft; can alternate with the rafts' corners", _without_arguments(shapes.crosses)
    ),
    BuiltIn(
        "rings",
        f"n rings around the centre, {DEFAULT_RINGS} by default; can alternate with the gaps",
        _rings,
        ("ring",),
        (Parameter("n", "whole", "number of rings"),),
    ),
    BuiltIn(
        "spiral",
        "spiral arms, by default 2 arms of 1 turn each; can alternate with the gaps",
        _spiral,
        ("spirals",),
        (
            Parameter("arms", "whole", f"number of arms, 1 to {MAX_ARMS}"),
            Parameter("turns", "whole", f"turns of each arm, 1 to {MAX_TURNS}"),
        ),
    ),
    BuiltIn(
        "unvignetted",
        "science detectors that lie entirely within the unvignetted field",
        _unvignetted,
        ("all_unvignetted",),
        (Parameter("radius_deg", "number", "field radius [deg]; by default that of the camera's definition"),),
    ),
    BuiltIn("e2v", "science detectors made by e2v", _select_by_vendor("E2V")),
    BuiltIn("itl", "science detectors made by ITL", _select_by_vendor("ITL")),
    BuiltIn(
        "full_focal_plane_guiders",
        "lower left four detectors of each raft, which are the guiders in full-focal-plane guiding",
        _without_arguments(shapes.full_focal_plane_guiders),
        ("full_focal_plane_guider_mode",),
    ),
    BuiltIn(
        "wavefront",
        "wavefront sensors",
        _select_by_purpose(DetectorPurpose.WAVEFRONT),
        ("cwfs", "wavefronts", "wavefront_sensors"),
    ),
    BuiltIn("guiders", "guide sensors", _select_by_purpose(DetectorPurpose.GUIDER), ("guider",)),
    BuiltIn(
        "usdf_testing",
        "the middle raft and the next one on the diagonal, a small set for tests",
        _without_arguments(shapes.middle_and_next_raft),
    ),
    BuiltIn(
        "raft",
        "every detector of a raft; the raft's name alone means the same",
        _select_by_group_name("raft", lambda layout: dict(layout.ids_by_raft)),
        ("rafts",),
        (Parameter("RAFT", "name", "name of the raft", required=True),),
        many=True,
    ),
    BuiltIn(
        "slot",
        "the detectors in the same slot of every raft",
        _select_by_group_name("slot", lambda layout: dict(layout.ids_by_slot)),
        ("slots",),
        (Parameter("SLOT", "name", "name of the slot, as S11", required=True),),
        many=True,
    ),
    BuiltIn(
        "vendor",
        "science detectors of a vendor; the vendor's name alone means the same",
        _select_by_group_name("vendor", lambda layout: dict(layout.ids_by_vendor)),
        ("vendors",),
        (Parameter("VENDOR", "name", "name of the vendor", required=True),),
        many=True,
    ),
)


def normalise_name(name: str) -> str:
    """Return a name in lower case, without dashes, underscores and spaces.

    Examples
    --------
    >>> normalise_name("Ultra-Minimal")
    'ultraminimal'
    """
    return re.sub(r"[-_\s]", "", name).lower()


@cache
def _by_normalised_name() -> dict[str, BuiltIn]:
    return {normalise_name(name): built_in for built_in in BUILT_INS for name in (built_in.name, *built_in.aliases)}


def find_built_in(name: str) -> BuiltIn | None:
    """Return the built-in pattern of a name in any spelling."""
    return _by_normalised_name().get(normalise_name(name))


def get_built_in(name: str) -> BuiltIn:
    """Return the built-in pattern of a name that the lexer has recognised."""
    return _by_normalised_name()[normalise_name(name)]


def list_name_words() -> list[list[str]]:
    """Return every name and alias of the built-in patterns, split into words: ``["ultra", "minimal"]``."""
    return [re.split(r"[-_]", name) for built_in in BUILT_INS for name in (built_in.name, *built_in.aliases)]
