"""A *pattern* is an expression that selects the CCDs to process, such as ``raft_checkerboard`` or ``all - R22``.

A pattern may have several *phases*: sets of CCDs that consecutive exposures use in turn. The functions are pure: they take
cameras and expressions, and return sets of detector numbers. `rapid.board.control` stores the current pattern and those
that operators have saved by name. The head process, which enqueues jobs, evaluates the pattern once for each exposure.
"""

from rapid.definitions.patterns.catalogue import BuiltIn
from rapid.definitions.patterns.errors import PatternError
from rapid.definitions.patterns.listing import describe_patterns, list_patterns
from rapid.definitions.patterns.pattern import Pattern, check_saved_name, format_pattern, parse_pattern
from rapid.definitions.patterns.phases import HeaderFlag, VisitMode, choose_phase, is_guaranteed, is_truthy

__all__ = [
    "BuiltIn",
    "HeaderFlag",
    "Pattern",
    "PatternError",
    "VisitMode",
    "check_saved_name",
    "choose_phase",
    "describe_patterns",
    "format_pattern",
    "is_guaranteed",
    "is_truthy",
    "list_patterns",
    "parse_pattern",
]
