"""The syntax tree of a pattern expression (a CCD selection), and its conversion to text.

``str`` of a node is text that parses to an equal node. `column` is the position of a node in the original text; it is
ignored when nodes are compared.
"""

from dataclasses import dataclass, field
from enum import Enum
from typing import TypeAlias


class Operator(Enum):
    """The operators of a `SetOperation`, with their symbols as values, from lowest to highest precedence."""

    UNION = "|"
    EXCLUSIVE = "^"
    INTERSECTION = "&"
    DIFFERENCE = "-"
    LISTING = ","


_PRECEDENCE = {operator: index for index, operator in enumerate(Operator)}
_COMPLEMENT_PRECEDENCE = _PRECEDENCE[Operator.DIFFERENCE] + 0.5  # ~1,2 is ~(1,2)
_PHASE_PRECEDENCE = _PRECEDENCE[Operator.LISTING] + 1
_ATOM_PRECEDENCE = _PHASE_PRECEDENCE + 1


@dataclass(frozen=True)
class DetectorRange:
    """Detectors by number, `first` to `last`, both included."""

    first: int
    last: int
    column: int = field(default=1, compare=False)

    @property
    def is_single(self) -> bool:
        """Whether it is one detector."""
        return self.first == self.last

    def __str__(self) -> str:
        return str(self.first) if self.is_single else f"{self.first}-{self.last}"


@dataclass(frozen=True)
class NameNode:
    """The name of a raft, detector, vendor or saved pattern; the camera and the saved names decide which."""

    text: str
    column: int = field(default=1, compare=False)

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True)
class BuiltInCall:
    """A built-in pattern by its canonical name, with arguments if it has any."""

    name: str
    arguments: tuple[str, ...] = ()
    column: int = field(default=1, compare=False)

    def __str__(self) -> str:
        return f"{self.name}({','.join(self.arguments)})" if self.arguments else self.name


@dataclass(frozen=True)
class FixedPhase:
    """One fixed phase of a pattern: every exposure uses this set of detectors, instead of all sets in turn."""

    operand: "Node"
    number: int
    column: int = field(default=1, compare=False)

    def __str__(self) -> str:
        return f"{_parenthesise(self.operand, _ATOM_PRECEDENCE)}[{self.number}]"


@dataclass(frozen=True)
class Complement:
    """All science detectors that are not in a pattern."""

    operand: "Node"
    column: int = field(default=1, compare=False)

    def __str__(self) -> str:
        return f"~{_parenthesise(self.operand, _COMPLEMENT_PRECEDENCE)}"


@dataclass(frozen=True)
class SetOperation:
    """Two or more operands of the same operator, from left to right.

    It is not a binary tree, so that a chain of a thousand unions is one node instead of a thousand levels.
    """

    operator: Operator
    operands: tuple["Node", ...]
    column: int = field(default=1, compare=False)

    def __str__(self) -> str:
        separator = "," if self.operator is Operator.LISTING else f" {self.operator.value} "
        min_precedence = _PRECEDENCE[self.operator] + 0.25
        texts = [_parenthesise(operand, min_precedence) for operand in self.operands]
        match self.operator, self.operands:
            case Operator.DIFFERENCE, [DetectorRange(is_single=True), DetectorRange(is_single=True), *_]:
                # Without parentheses the first two would look like a range.
                texts[0] = f"({texts[0]})"
        return separator.join(texts)


Node: TypeAlias = DetectorRange | NameNode | BuiltInCall | FixedPhase | Complement | SetOperation


def _precedence(node: Node) -> float:
    match node:
        case SetOperation():
            return _PRECEDENCE[node.operator]
        case Complement():
            return _COMPLEMENT_PRECEDENCE
        case FixedPhase():
            return _PHASE_PRECEDENCE
        case _:
            return _ATOM_PRECEDENCE


def _parenthesise(node: Node, min_precedence: float) -> str:
    return str(node) if _precedence(node) >= min_precedence else f"({node})"
