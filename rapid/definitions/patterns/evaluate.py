"""Evaluate a pattern expression (a CCD selection) for one camera.

A pattern may have several *phases*: sets of detectors that consecutive exposures use in turn. Every node of the syntax
tree evaluates to a *cycle*: its detectors in phase 0, 1, ... until they repeat. Cycles of different lengths are combined
phase by phase, over the least common multiple of their lengths.
"""

from collections.abc import Callable, Mapping
from math import lcm

from rapid.base.text.known_names import find_closest
from rapid.definitions.patterns.catalogue import BUILT_INS, ArgumentError, get_built_in
from rapid.definitions.patterns.errors import PatternError
from rapid.definitions.patterns.layout import FocalPlaneLayout
from rapid.definitions.patterns.parser import parse
from rapid.definitions.patterns.shapes import Cycle
from rapid.definitions.patterns.tree import (
    BuiltInCall,
    Complement,
    DetectorRange,
    FixedPhase,
    NameNode,
    Node,
    Operator,
    SetOperation,
)

MAX_NESTING_DEPTH = 150
"""Maximum depth of nested nodes, including saved patterns. Each level takes two of Python's thousand stack frames."""

_SET_OPERATIONS: Mapping[Operator, Callable[[frozenset[int], frozenset[int]], frozenset[int]]] = {
    Operator.UNION: frozenset.union,
    Operator.LISTING: frozenset.union,
    Operator.EXCLUSIVE: frozenset.symmetric_difference,
    Operator.INTERSECTION: frozenset.intersection,
    Operator.DIFFERENCE: frozenset.difference,
}


class PatternEvaluator:
    """Evaluates one expression for one camera.

    Parameters
    ----------
    layout
        Layout of the camera.
    saved_patterns
        The expressions of the saved patterns, by name.
    """

    def __init__(self, layout: FocalPlaneLayout, saved_patterns: Mapping[str, str]) -> None:
        self._layout = layout
        self._saved_patterns = saved_patterns
        self._saved_cycles: dict[str, Cycle] = {}
        self._built_in_cycles: dict[BuiltInCall, Cycle] = {}
        self._saved_stack: list[str] = []
        self._depth = 0

    def cycle(self, node: Node, text: str) -> Cycle:
        """Return the detectors of each phase.

        Raises
        ------
        PatternError
            Raised for a name, raft or detector that the camera does not have, an argument that does not suit it, a
            phase that the pattern does not have, and saved patterns that are malformed or contain themselves.
        """
        self._depth += 1
        if self._depth > MAX_NESTING_DEPTH:
            raise PatternError("patterns are nested too deeply", text, node.column)
        node_cycle = self._evaluate(node, text)
        self._depth -= 1
        return _reduce_to_period(node_cycle)

    def _evaluate(self, node: Node, text: str) -> Cycle:
        match node:
            case DetectorRange():
                return self._evaluate_ids(node, text)
            case NameNode():
                return self._evaluate_name(node, text)
            case BuiltInCall():
                return self._evaluate_call(node, text)
            case FixedPhase():
                return self._evaluate_phase(node, text)
            case Complement():
                return tuple(self._layout.science - phase for phase in self.cycle(node.operand, text))
            case SetOperation():
                first, *others = (self.cycle(operand, text) for operand in node.operands)
                for other in others:
                    first = _join_cycles(first, other, _SET_OPERATIONS[node.operator])
                return first

    def _evaluate_ids(self, node: DetectorRange, text: str) -> Cycle:
        detectors = self._layout.camera.by_id
        # Stop at the first unknown detector, because the range may be very long.
        for detector_id in range(node.first, node.last + 1):
            if detector_id not in detectors:
                raise PatternError(
                    f"{self._layout.camera.name} has no detector {detector_id} (numbers {min(detectors)} to {max(detectors)})",
                    text,
                    node.column,
                )
        return (frozenset(range(node.first, node.last + 1)),)

    def _evaluate_name(self, node: NameNode, text: str) -> Cycle:
        layout, name = self._layout, node.text.upper()
        if name in layout.ids_by_raft:
            return (layout.ids_by_raft[name],)
        if name in layout.id_by_name:
            return (frozenset({layout.id_by_name[name]}),)
        if name in layout.ids_by_vendor:
            return (layout.ids_by_vendor[name],)
        if node.text.lower() in self._saved_patterns:
            return self._evaluate_saved(node.text.lower(), node, text)
        # Accept a detector's name without its underscore, as all commands do: r22s11 is R22_S11. This comes last, so that
        # a saved pattern with such a name takes precedence.
        by_compact_name = {
            detector_name.replace("_", ""): number for detector_name, number in layout.id_by_name.items()
        }
        if name.replace("_", "") in by_compact_name:
            return (frozenset({by_compact_name[name.replace("_", "")]}),)
        if len(by_slot := layout.ids_by_slot.get(name, frozenset())) == 1:
            return (by_slot,)
        raise PatternError(self._describe_unknown(node.text), text, node.column)

    def _describe_unknown(self, unknown_name: str) -> str:
        camera = self._layout.camera.name
        if len(unknown_name) > 64:
            return f"{camera} has no raft, detector or pattern with a name of {len(unknown_name)} characters"
        spelling_by_upper_name = {
            name.upper(): name for built_in in BUILT_INS for name in (built_in.name, *built_in.aliases)
        }
        spelling_by_upper_name |= {name.upper(): name for name in (*self._layout.ids_by_raft, *self._saved_patterns)}
        spelling_by_upper_name |= {detector.name.upper(): detector.name for detector in self._layout.camera.detectors}
        closest = find_closest(unknown_name, spelling_by_upper_name.values())
        hint = f"; did you mean {closest}?" if closest else "; `rapid patterns` lists the valid names"
        return f"{camera} has no raft, detector or pattern {unknown_name!r}{hint}"

    def _evaluate_saved(self, name: str, node: NameNode, text: str) -> Cycle:
        if name in self._saved_cycles:
            return self._saved_cycles[name]
        if name in self._saved_stack:
            loop = " -> ".join([*self._saved_stack[self._saved_stack.index(name) :], name])
            raise PatternError(f"saved patterns refer to each other in a cycle: {loop}", text, node.column)
        saved_expression = self._saved_patterns[name]
        self._saved_stack.append(name)
        try:
            self._saved_cycles[name] = self.cycle(parse(saved_expression), saved_expression)
        except PatternError as error:
            if self._saved_stack[-1] != name:  # Name only the innermost saved pattern, which has the mistake.
                raise
            raise PatternError(f"in the saved pattern {name}: {error.reason}", error.text, error.column) from error
        self._saved_stack.pop()
        return self._saved_cycles[name]

    def _evaluate_call(self, node: BuiltInCall, text: str) -> Cycle:
        built_in = get_built_in(node.name)
        try:
            if node not in self._built_in_cycles:  # a long expression may name the same one hundreds of times
                self._built_in_cycles[node] = built_in.make(self._layout, node.arguments)
            return self._built_in_cycles[node]
        except ArgumentError as error:
            raise PatternError(f"{built_in.name}: {error}", text, node.column) from error

    def _evaluate_phase(self, node: FixedPhase, text: str) -> Cycle:
        cycle = self.cycle(node.operand, text)
        if node.number >= len(cycle):
            name, camera = str(node.operand), self._layout.camera.name
            truncated_name = name if len(name) <= 60 else f"{name[:60]}..."
            available_phases = f"the phases 0 to {len(cycle) - 1}" if len(cycle) > 1 else "phase 0 only"
            raise PatternError(
                f"{truncated_name} has {available_phases} in {camera}, not {node.number}", text, node.column
            )
        return (cycle[node.number],)


def _join_cycles(a: Cycle, b: Cycle, join: Callable[[frozenset[int], frozenset[int]], frozenset[int]]) -> Cycle:
    return tuple(join(a[phase % len(a)], b[phase % len(b)]) for phase in range(lcm(len(a), len(b))))


def _reduce_to_period(cycle: Cycle) -> Cycle:
    """Return the shortest leading part of a cycle that gives the whole cycle when it is repeated."""
    n_phases = len(cycle)
    return next(
        cycle[:period]
        for period in range(1, n_phases + 1)
        if n_phases % period == 0 and cycle == cycle[:period] * (n_phases // period)
    )
