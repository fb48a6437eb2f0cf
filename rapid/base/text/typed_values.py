"""Find values that a validator would accept, but not with the meaning that their author had in mind.

pydantic reads ``false`` as 0, ``1.000`` as 1 and ``a*, b*`` as one pattern. These checks run before it, on everything that
a person has typed. They go by the field's type where it is known, and by the unit at the end of its name.
"""

import re
from collections.abc import Iterator, Mapping
from functools import cache
from itertools import pairwise
from pathlib import Path
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, NamedTuple, Union, get_args, get_origin

import yaml
from pydantic import BaseModel, SecretStr

Location = tuple[str | int, ...]

_GROUPED_NUMBER = re.compile(r"[-+]?[1-9]\d{0,2}\.\d{3}")
"""A number with three decimals, or with a point between its thousands."""
_BOUNDS = frozenset({"min", "max", "limit", "low", "high"})
"""Keys whose unit is that of the quantity which they bound."""
_NAME_OF_NUMBER = re.compile(r".*_(s|ms|days|m|mm|px|e|adu|mb|deg|arcsec|mag|sigma|fraction)")
_USUALLY_THOUSANDS = re.compile(r".*(saturation|elevation_m|focal_length).*")
_OFTEN_THOUSANDS = re.compile(r"(?!.*(noise|exposure)).*_(s|ms|e|adu|mb)(_(median|mean|min|max))?")
_MAX_ELEVATION_M = 9000


class Misreading(NamedTuple):
    """A value that would be misread: where it is, and what to write instead. The reason never quotes a secret."""

    location: Location
    reason: str

    @property
    def field(self) -> str:
        """The location with dots between its parts."""
        return ".".join(map(str, self.location))[:200]


class _Slot(NamedTuple):
    """What is known about the place of a value: its possible types, the name of its quantity, and its default."""

    types: tuple[Any, ...]
    name: str = ""
    default: Any = None


def find_misreading(annotation: Any, value: Any, node: yaml.Node | None = None) -> Misreading | None:
    """Return the first value in a document that would be misread; None if there is none.

    Parameters
    ----------
    annotation
        The model or type of the document; `typing.Any` if it is not known.
    node
        The YAML from which the document was made. It shows how its numbers were written.

    Examples
    --------
    >>> find_misreading(dict[str, int], {"workers": True}).reason
    'true is not a number; write a number, or leave it out'
    """
    return next(_walk(_Slot(_list_types(annotation)), value, node, ()), None)


def _list_types(annotation: Any) -> tuple[Any, ...]:
    """Return the members of a union, without their metadata. Literals are replaced by their types."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Annotated:
        return _list_types(arguments[0])
    if origin in {Union, UnionType}:
        return tuple(member for argument in arguments for member in _list_types(argument))
    if origin is Literal:
        return tuple(map(type, arguments))
    return () if annotation is NoneType else (annotation,)


@cache
def _list_slots(model: type[BaseModel]) -> dict[str, _Slot]:
    """Return the slots of a model's fields, by their keys."""
    return {
        field.alias or name: _Slot(_list_types(field.annotation), name, field.default)
        for name, field in model.model_fields.items()
    }


def _find_entry_slot(slot: _Slot, key: str, mapping: Mapping[Any, Any]) -> _Slot:
    candidates = []
    for member in slot.types:
        if get_origin(member) in {dict, Mapping}:
            candidates.append(_Slot(_list_types(get_args(member)[1]), key))
        elif isinstance(member, type) and issubclass(member, BaseModel) and key in _list_slots(member):
            candidates.append(_list_slots(member)[key])
    types = tuple(member for candidate in candidates for member in candidate.types) or (Any,)
    name = candidates[0].name if candidates else key
    if key in {*_BOUNDS, "when", "until"}:
        name = str(mapping.get("formula") or mapping.get("metric") or slot.name)
    return _Slot(types, name, candidates[0].default if candidates else None)


def _list_item_types(slot: _Slot) -> tuple[Any, ...]:
    sequences = (member for member in slot.types if get_origin(member) in {list, tuple, set, frozenset})
    items = (item for sequence in sequences for item in get_args(sequence) if item is not Ellipsis)
    return tuple(member for item in items for member in _list_types(item))


def _walk(slot: _Slot, value: Any, node: yaml.Node | None, location: Location) -> Iterator[Misreading]:
    if isinstance(value, Mapping):
        nodes = {str(key.value): item for key, item in node.value} if isinstance(node, yaml.MappingNode) else {}
        for key, item in value.items():
            yield from _walk(_find_entry_slot(slot, str(key), value), item, nodes.get(str(key)), (*location, str(key)))
    elif isinstance(value, list):
        item_slot = _Slot(_list_item_types(slot) or (Any,), slot.name)
        item_nodes = node.value if isinstance(node, yaml.SequenceNode) else [None] * len(value)
        if float in item_slot.types and _has_decimal_commas(item_nodes):
            yield Misreading(location, "seems to have decimal commas; write numbers with a point, as in [0.5, 1.5]")
        for index, (item, item_node) in enumerate(zip(value, item_nodes, strict=False)):
            yield from _walk(item_slot, item, item_node, (*location, index))
    else:
        spelling = node.value if isinstance(node, yaml.ScalarNode) else value if isinstance(value, str) else None
        key = location[-1] if location else ""
        reason = (
            (_check_boolean(slot, value, key) if isinstance(value, bool) else None)
            or (_check_text(slot, value, key) if isinstance(value, str) else None)
            or (_check_spelling(slot, value, spelling) if spelling else None)
        )
        if reason:
            yield Misreading(location, reason)


def _has_decimal_commas(nodes: list[Any]) -> bool:
    """Whether the items of a list are whole numbers in pairs, with a space after every second comma: [0,5, 1,5]."""
    if len(nodes) < 4 or len(nodes) % 2 or not all(isinstance(node, yaml.ScalarNode) for node in nodes):
        return False
    gaps = [second.start_mark.index - first.end_mark.index for first, second in pairwise(nodes)]
    is_whole = all(node.value.lstrip("+-").isdecimal() for node in nodes)
    return is_whole and set(gaps[::2]) == {1} and 1 not in gaps[1::2]


def _check_boolean(slot: _Slot, value: bool, key: str | int) -> str | None:
    if slot.types == (Any,):
        is_number = key in _BOUNDS or _NAME_OF_NUMBER.fullmatch(str(key)) is not None
    else:
        is_number = bool not in slot.types and (int in slot.types or float in slot.types)
    return f"{str(value).lower()} is not a number; write a number, or leave it out" if is_number else None


def _check_spelling(slot: _Slot, value: Any, spelling: str) -> str | None:
    is_text = any(member in slot.types for member in (str, SecretStr, Path)) and not {int, float} & {*slot.types}
    if is_text:
        return "would be read as a number; put it in quotes" if type(value) is int and str(value) != spelling else None
    if not _GROUPED_NUMBER.fullmatch(spelling.strip()) or (isinstance(value, str) and slot.types == (Any,)):
        return None
    thousands = int(spelling.replace(".", ""))
    is_large = _USUALLY_THOUSANDS.fullmatch(slot.name) or (type(slot.default) in {int, float} and slot.default >= 1000)
    if slot.name == "elevation_m":
        is_large = thousands <= _MAX_ELEVATION_M
    # Nobody pads a time or a count with zeros, so there a final 0 is the sign of a thousands separator.
    is_padded = spelling.endswith("0") and _OFTEN_THOUSANDS.fullmatch(slot.name)
    is_whole = int in slot.types and float not in slot.types
    if not (is_large or is_padded or is_whole):
        return None
    small = f"{float(spelling):g}"
    alternative = (
        "" if is_whole and "." in small else f", or {small if small != spelling else f'{small}0'} if you mean that"
    )
    return f"{spelling} is ambiguous; write {thousands} without a thousands separator{alternative}"


def _check_text(slot: _Slot, text: str, key: str | int) -> str | None:
    """Refuse a list that is written as one text. A single text may stand for a list, so the validator would accept it."""
    is_list = str in _list_item_types(slot)
    if not (is_list or key == "like" or (isinstance(key, int) and str in slot.types)):
        return None
    if re.fullmatch(r"[-+\d\s.,;]*", text):
        return None  # A number with a comma is reported as such.
    parts = [part.strip() for part in re.split(r"[,;]", text) if part.strip()]
    words = re.split(r"[,;|\s]+", text.strip())
    are_patterns = len(words) > 1 and all(re.search(r"[*?]", word) for word in words)
    has_pattern = len(parts) > 1 and any(re.search(r"[*?]", part) for part in parts)
    if not (are_patterns or has_pattern or (is_list and len(parts) > 1)):
        return None
    items = [f'"{part}"' for part in (words if are_patterns else parts)]
    suggestion = ", ".join(f"{{like: {item}}}" if key == "like" else item for item in items)[:200]
    single = "" if are_patterns or has_pattern else ", or put the text in brackets and quotes if it is one name"
    return f"{text[:60]!r} is one text and not a list; write [{suggestion}]{single}"
