"""A *pattern* is an expression that selects the CCDs to process, such as ``raft_checkerboard`` or ``all - R22``.

A pattern may have several *phases*: sets of CCDs that consecutive exposures use in turn. The functions are pure: they take
cameras and expressions, and return sets of detector numbers. `rapid.coordination.control` stores the current pattern and those
that operators have saved by name. The head process, which enqueues jobs, evaluates the pattern once for each exposure.
"""

from rapid.definitions.patterns.catalogue import BuiltIn as BuiltIn
from rapid.definitions.patterns.errors import PatternError
from rapid.definitions.patterns.listing import describe_patterns as describe_patterns
from rapid.definitions.patterns.listing import list_patterns as list_patterns
from rapid.definitions.patterns.pattern import Pattern, parse_pattern
from rapid.definitions.patterns.pattern import check_saved_name as check_saved_name
from rapid.definitions.patterns.pattern import format_pattern as format_pattern
from rapid.definitions.patterns.phases import HeaderFlag as HeaderFlag
from rapid.definitions.patterns.phases import VisitMode as VisitMode
from rapid.definitions.patterns.phases import choose_phase as choose_phase
from rapid.definitions.patterns.phases import is_guaranteed as is_guaranteed
from rapid.definitions.patterns.phases import is_truthy as is_truthy

__all__ = ["Pattern", "PatternError", "parse_pattern"]
