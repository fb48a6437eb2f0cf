"""A pattern selects the CCDs to process. It may have several *phases*: sets that consecutive exposures use in turn."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from rapid.definitions.camera.models import Camera
from rapid.definitions.patterns.catalogue import find_built_in
from rapid.definitions.patterns.errors import PatternError
from rapid.definitions.patterns.evaluate import PatternEvaluator
from rapid.definitions.patterns.layout import get_layout
from rapid.definitions.patterns.parser import parse
from rapid.definitions.patterns.shapes import Cycle
from rapid.definitions.patterns.tree import Complement, FixedPhase, NameNode, Node, SetOperation

SAVED_PATTERN_NAME = re.compile(r"[a-z][a-z0-9_]{0,63}", re.ASCII)


@dataclass(frozen=True)
class Pattern:
    """A parsed expression, which can be used for any camera.

    ``str`` returns its canonical text. Two patterns are equal if their syntax trees are equal, also if the texts differ.

    Attributes
    ----------
    part
        The root of its syntax tree.
    text
        The original text; errors name a position in it.
    """

    part: Node
    text: str = field(compare=False)

    def __str__(self) -> str:
        return str(self.part)

    def detectors(
        self,
        camera: Camera,
        phase: int = 0,
        named: Mapping[str, str] | None = None,
        exclude: Collection[int] = frozenset(),
    ) -> frozenset[int]:
        """Return the numbers of the detectors to process.

        Parameters
        ----------
        phase
            Number of the phase, from 0. After the last phase, the first one follows again.
        named
            The expressions of the saved patterns, by name.
        exclude
            Detectors to remove from the result. It is not an error if this removes all of them.

        Raises
        ------
        PatternError
            Raised for unknown names, for saved patterns that contain themselves, and if the pattern selects no
            detector in this phase.
        ValueError
            Raised for a negative phase.
        """
        if phase < 0:
            raise ValueError(f"phase {phase} is negative")
        cycle = self.cycle(camera, named)
        selected = cycle[phase % len(cycle)]
        if not selected:
            truncated_text = str(self) if len(str(self)) <= 80 else f"{str(self)[:80]}..."
            phase_text = f" in phase {phase % len(cycle)}" if len(cycle) > 1 else ""
            raise PatternError(f"{truncated_text} selects no detector of {camera.name}{phase_text}", self.text)
        return selected - frozenset(exclude)

    def phases(self, camera: Camera, named: Mapping[str, str] | None = None) -> int:
        """Return the number of different phases; 1 if the detectors never change.

        Raises
        ------
        PatternError
            Raised as by `detectors`, except for a phase without detectors.
        """
        return len(self.cycle(camera, named))

    def cycle(self, camera: Camera, named: Mapping[str, str] | None = None) -> Cycle:
        """Return the detectors of every phase in order; a set may be empty.

        Raises
        ------
        PatternError
            Raised as by `phases`.
        """
        return PatternEvaluator(get_layout(camera), named or {}).cycle(self.part, self.text)

    @property
    def words(self) -> frozenset[str]:
        """Names in it other than built-in patterns, in lower case: rafts, detectors, vendors, saved patterns."""
        names: set[str] = set()
        remaining = [self.part]
        while remaining:
            match remaining.pop():
                case NameNode(text=text):
                    names.add(text.lower())
                case Complement(operand=node) | FixedPhase(operand=node):
                    remaining.append(node)
                case SetOperation(operands=nodes):
                    remaining += nodes
                case _:
                    pass
        return frozenset(names)


def parse_pattern(text: str) -> Pattern:
    """Read a pattern expression; `rapid.definitions.patterns.parser` describes the syntax.

    Raises
    ------
    PatternError
        Raised, with the column and a line that points at it, for an expression that is not valid.

    Examples
    --------
    >>> str(parse_pattern("(CCD_CHECKERBOARD & e2v) | R22_S11, 0..4"))
    'ccd_checkerboard & e2v | R22_S11,0-4'
    """
    if not isinstance(text, str):
        raise PatternError(f"a pattern is text, not {type(text).__name__}", "")
    return Pattern(parse(text), text)


def check_saved_name(name: str, camera: Camera | None = None) -> None:
    """Check that a pattern may be saved under a name.

    Parameters
    ----------
    camera
        The camera. Names of its rafts, detectors and vendors are refused.

    Raises
    ------
    PatternError
        Raised if the name is not valid, or already has a meaning.
    """
    if not SAVED_PATTERN_NAME.fullmatch(name):
        raise PatternError(
            "a name has 1 to 64 lower-case letters, digits and underscores, and starts with a letter", name
        )
    built_in = find_built_in(name)
    if built_in is not None:
        raise PatternError(f"{name} is the name of the built-in pattern {built_in.name}", name)
    if camera is not None:
        layout, key = get_layout(camera), name.upper()
        for kind, names in (
            ("raft", layout.ids_by_raft),
            ("detector", layout.id_by_name),
            ("vendor", layout.ids_by_vendor),
        ):
            if key in names:
                raise PatternError(f"{name} is the name of a {kind} of {camera.name}", name)


def format_pattern(ids: Collection[int], camera: Camera) -> Pattern:
    """Return a short pattern that selects exactly these detectors, with complete rafts written by name.

    Raises
    ------
    PatternError
        Raised for no detector at all, or one that the camera does not have.
    """
    missing = sorted(set(ids) - camera.by_id.keys())
    if missing or not ids:
        reason = f"{camera.name} has no detector {missing[0]}" if missing else "no detector is chosen"
        raise PatternError(reason, ",".join(map(str, missing)))
    layout = get_layout(camera)
    if camera.by_id.keys() <= set(ids):
        return parse_pattern("all" if layout.science == camera.by_id.keys() else "everything")
    spelling_by_upper_name = {raft.upper(): raft for raft in (detector.raft for detector in camera.detectors)}
    remaining, items = set(ids), []
    if layout.science <= remaining:
        items.append("all")
        remaining -= layout.science
    for raft, members in layout.ids_by_raft.items():
        # A raft with the name of a built-in pattern is written as a list of its detectors.
        if members <= remaining and len(members) > 1 and find_built_in(raft) is None:
            items.append(spelling_by_upper_name[raft])
            remaining -= members
    items += [str(first) if first == last else f"{first}-{last}" for first, last in find_consecutive_ranges(remaining)]
    return parse_pattern(",".join(items))


def find_consecutive_ranges(ids: Collection[int]) -> list[tuple[int, int]]:
    """Return the first and last number of each range of consecutive numbers, ascending.

    Examples
    --------
    >>> find_consecutive_ranges({7, 1, 2, 3})
    [(1, 3), (7, 7)]
    """
    ranges: list[tuple[int, int]] = []
    for number in sorted(ids):
        if ranges and number == ranges[-1][1] + 1:
            ranges[-1] = (ranges[-1][0], number)
        else:
            ranges.append((number, number))
    return ranges
