"""Parse YAML without its surprising implicit types, and refuse ambiguous or unboundedly large documents."""

import re
from collections.abc import Sequence
from typing import Any

import yaml

from rapid.base.text.former_keys import list_spellings
from rapid.base.text.pasted_text import normalize_text, strip_quotes
from rapid.base.text.yaml_slips import find_slips

MAX_DEPTH = 64
"""Maximum nesting depth of a YAML file. The packaged files have at most eight levels."""

DEPTH_CHECK_THRESHOLD = 10_000
"""Number of lists and mappings above which the depth is checked in a separate pass, which doubles the parse time."""

_COLLECTION_OPENERS = ("[", "{", "- ", "-\t", "? ", "?\t")

MAX_EXPANDED_VALUES = 1_000_000
"""Maximum number of values after aliases are expanded. A few hundred characters can expand to billions."""

LIMIT_KEYS = frozenset({"limit", "low", "high"})
"""Keys of numeric limits, which null disables. An empty value is refused, because it was probably forgotten."""

_INT, _FLOAT = "tag:yaml.org,2002:int", "tag:yaml.org,2002:float"
_BOOL = "tag:yaml.org,2002:bool"


class AmbiguousYamlError(yaml.MarkedYAMLError):
    """The text is valid YAML, but probably does not mean what its author intended."""


class _Loader(yaml.CSafeLoader):
    """Safe YAML without repeated keys, in which 023, 12:30 and ON stay as written, not 19, 750 and true."""

    yaml_implicit_resolvers = {  # noqa: RUF012 - the base class does not declare it as a ClassVar
        first: [(tag, pattern) for tag, pattern in resolvers if tag not in {_BOOL, _INT, _FLOAT}]
        for first, resolvers in yaml.SafeLoader.yaml_implicit_resolvers.items()
    }

    def construct_scalar(self, node: Any) -> Any:
        scalar = super().construct_scalar(node)
        return strip_quotes(scalar) if not node.style and isinstance(scalar, str) else scalar

    def construct_object(self, node: Any, deep: bool = False) -> Any:
        try:
            if node.tag == _INT and len(node.value) > 250:
                raise ValueError("the number is too large")  # it could not be converted to a float or printed
            return super().construct_object(node, deep)
        except (ValueError, LookupError, AttributeError, TypeError, OverflowError) as error:
            reason = str(error) if type(error) is ValueError else f"the value does not fit its tag {node.tag}"
            raise yaml.constructor.ConstructorError(None, None, reason, node.start_mark) from None


_Loader.add_implicit_resolver(_BOOL, re.compile(r"(true|True|TRUE|false|False|FALSE)$"), list("tTfF"))
_Loader.add_implicit_resolver(
    _INT, re.compile(r"[-+]?(0|[1-9][0-9_]*|0x[0-9a-fA-F_]+|0b[01_]+)$"), list("-+0123456789")
)
_Loader.add_implicit_resolver(
    _FLOAT,
    re.compile(r"[-+]?([0-9][0-9_]*\.[0-9_]*|\.[0-9][0-9_]*)([eE][-+][0-9]+)?$|[-+]?\.(inf|Inf|INF)$|\.(nan|NaN|NAN)$"),
    list("-+0123456789."),
)


def _check_depth(text: str) -> None:
    """Refuse excessive nesting before the loader recurses into it, because libyaml does not limit its stack."""
    depth = 0
    for event in yaml.parse(text, Loader=yaml.CSafeLoader):
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
            if depth > MAX_DEPTH:
                raise AmbiguousYamlError(problem=f"has more than {MAX_DEPTH} levels", problem_mark=event.start_mark)  # type: ignore[arg-type]  # libyaml's own marks
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1


def _check_nodes(root: yaml.Node, lines: list[str]) -> None:
    """Refuse slips of typing, repeated keys and too many levels or values, before building any object."""
    n_values_by_node_id: dict[int, int] = {}

    def count_values(node: yaml.Node, depth: int) -> int:
        if id(node) in n_values_by_node_id:
            return n_values_by_node_id[id(node)]
        if depth > MAX_DEPTH:
            raise AmbiguousYamlError(problem=f"has more than {MAX_DEPTH} levels", problem_mark=node.start_mark)
        n_values_by_node_id[id(node)] = MAX_EXPANDED_VALUES  # in case the node contains an alias of itself
        children: list[yaml.Node] = []
        if isinstance(node, yaml.MappingNode):
            if slip := next(find_slips(node, lines), None):
                raise AmbiguousYamlError(problem=slip[1], problem_mark=slip[0].start_mark)
            seen: set[str] = set()
            for key, value in node.value:
                name = str(key.value)
                if name in seen and name != "<<":
                    raise AmbiguousYamlError(problem=f"{name} is given twice", problem_mark=key.start_mark)
                if name in LIMIT_KEYS and isinstance(value, yaml.ScalarNode) and not value.value and not value.style:
                    problem = f"{name} has no value; write a number, or null for no limit"
                    raise AmbiguousYamlError(problem=problem, problem_mark=key.start_mark)
                seen.add(name)
                children += (key, value)
        elif isinstance(node, yaml.SequenceNode):
            children = node.value
        size = 1 + sum(count_values(child, depth + 1) for child in children)
        if size > MAX_EXPANDED_VALUES:
            raise AmbiguousYamlError(problem="its aliases expand without end", problem_mark=node.start_mark)
        n_values_by_node_id[id(node)] = size
        return size

    count_values(root, 0)


def parse_yaml(text: str) -> Any:
    """Return the document of a YAML text, read by the same rules as files.

    Raises
    ------
    yaml.YAMLError
        Raised if the text is not YAML, or has a repeated key; the error has the position.

    Examples
    --------
    >>> parse_yaml("[023, 23, 0.5, 2026-11-20]")[:3]
    ['023', 23, 0.5]
    """
    return compose_yaml(text)[0]


def compose_yaml(text: str) -> tuple[Any, yaml.Node | None]:
    """Return the document of a YAML text as `parse_yaml` does, and its nodes, which have the spellings and lines."""
    text = normalize_text(text)
    try:
        if sum(map(text.count, _COLLECTION_OPENERS)) > DEPTH_CHECK_THRESHOLD:
            _check_depth(text)
        loader = _Loader(text)
        if (root := loader.get_single_node()) is None:
            return None, None
        _check_nodes(root, re.split("\r\n|[\n\r\x85\u2028\u2029]", text))
        return loader.construct_document(root), root
    except (ValueError, RecursionError) as error:
        raise yaml.YAMLError(str(error)) from error


def find_node_line(node: yaml.Node | None, location: Sequence[int | str]) -> int | None:
    """Return the line of a field, or that of the nearest field above it; None if it is unknown."""
    line = None
    for part in location:
        if isinstance(node, yaml.MappingNode):
            entries = {str(key.value): (key, value) for key, value in node.value}
            entry = next((entries[name] for name in list_spellings(str(part)) if name in entries), None)
            if entry is None:
                break
            line, node = entry[0].start_mark.line + 1, entry[1]
        elif isinstance(node, yaml.SequenceNode) and isinstance(part, int) and part < len(node.value):
            node = node.value[part]
            line = node.start_mark.line + 1
        else:
            break
    return line
