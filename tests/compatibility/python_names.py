"""List the public names of Python modules: functions, constants, and classes with their members."""

import contextlib
import dis
import enum
import functools
import inspect
import pkgutil
import re
from collections.abc import Callable, Iterator
from types import ModuleType
from typing import Any, get_args, get_type_hints

PACKAGES = ("rapid", "payloads", "replay")
SUPPLIED = ("Span",)
"""Protocols that the project implements and users only call. A new member breaks no user's code; a lost one does."""
PARTS_DEPTH = 2
"""Number of attributes through which a public class leads to others, as in ``CalibRecord.admission.standing``."""


def list_documented_modules(page: str) -> Iterator[str]:
    """Yield the modules in the table of ``docs/python.md``; ``.models`` is a sibling of the module before it."""
    for cell in re.findall(r"^\| (`.*?) \|", page, re.MULTILINE):
        package = ""
        for name in re.findall(r"`(.+?)`", cell):
            module = package + name if name.startswith(".") else name
            package = module.rpartition(".")[0]
            yield module


def describe_module(module: ModuleType) -> Iterator[str]:
    """Yield the lines of everything that a module declares in ``__all__``."""
    for name in module.__all__:
        yield from describe(module, name)


def can_be_reached(name: str) -> bool:
    """Return whether a dotted name exists, as a module or within one."""
    try:
        pkgutil.resolve_name(name)
    except (ImportError, AttributeError):
        return False
    return True


def is_public(name: str) -> bool:
    """Return whether a name is public."""
    return not name.startswith("_")


def describe(module: ModuleType, name: str) -> Iterator[str]:
    """Yield the lines of one name of a module; none if it is not there. Former keywords give a second signature."""
    if not hasattr(module, name):
        return
    value = getattr(module, name)
    if inspect.isclass(value):
        yield from describe_class(name, value)
        yield from describe_parts(name, value, depth=PARTS_DEPTH)
    elif callable(value):
        arguments = arguments_of(value)
        yield f"{name}{arguments}"
        if current_names := getattr(value, "former_keywords", None):
            former_names = {current: former for former, current in current_names.items()}
            yield name + re.sub(r"\w+", lambda word: former_names.get(word[0], word[0]), arguments)
    else:
        yield name


def describe_class(name: str, kind: type) -> Iterator[str]:
    """Yield the lines of a class: its constructor, attributes and methods."""
    is_protocol = getattr(kind, "_is_protocol", False)
    yield name if is_protocol or issubclass(kind, enum.Enum) else f"{name}{arguments_of(kind)}"
    attributes = set()
    duties = set(getattr(kind, "__abstractmethods__", ()))
    for base in filter(is_ours, kind.__mro__):
        members = list_members(base)
        if is_protocol:
            duties |= members
        for member in members:
            value = getattr(kind, member, None)
            if callable(value) and not inspect.isclass(value) and not isinstance(value, enum.Enum):
                yield f"{name}.{member}{arguments_of(value)}"
            else:
                attributes.add(member)
        attributes |= set_in_init(base)
    if attributes:
        yield f"{name} has {' '.join(sorted(attributes))}"
    if duties and name not in SUPPLIED:
        yield f"{name} needs {' '.join(sorted(duties))}"


def describe_parts(path: str, kind: type, *, depth: int) -> Iterator[str]:
    """Yield the members of the classes that attributes lead to. They are listed by path, so the classes may be renamed."""
    for attribute, annotation in sorted(read_attribute_types(kind).items()):
        for part in find_own_classes(annotation):
            members = {name for base in part.__mro__ if is_ours(base) for name in list_members(base)}
            if members:
                yield f"{path}.{attribute} has {' '.join(sorted(members))}"
            if depth > 1:
                yield from describe_parts(f"{path}.{attribute}", part, depth=depth - 1)


def is_ours(kind: type) -> bool:
    """Return whether a class is one of this project."""
    return kind.__module__.split(".")[0] in PACKAGES


def list_members(kind: type) -> set[str]:
    """Return the public members that a class defines itself."""
    return {member for member in [*vars(kind), *inspect.get_annotations(kind)] if is_public(member)}


def read_attribute_types(kind: type) -> dict[str, Any]:
    """Return the annotation of each public field and property, unless it names a class that only type checkers import."""
    annotations = {name: field.annotation for name, field in getattr(kind, "model_fields", {}).items()}
    for base in filter(is_ours, kind.__mro__):
        with contextlib.suppress(NameError):
            annotations = inspect.get_annotations(base, eval_str=True) | annotations
        for name, member in vars(base).items():
            if isinstance(member, property | functools.cached_property):
                with contextlib.suppress(NameError):
                    getter = member.fget if isinstance(member, property) else member.func
                    annotations.setdefault(name, get_type_hints(getter).get("return"))
    return {name: annotation for name, annotation in annotations.items() if is_public(name)}


def find_own_classes(annotation: Any) -> list[type]:
    """Return the project's classes in an annotation such as ``tuple[Cause, ...] | None``."""
    if inspect.isclass(annotation) and is_ours(annotation):
        return [annotation]
    return [kind for argument in get_args(annotation) for kind in find_own_classes(argument)]


def set_in_init(kind: type) -> set[str]:
    """Return the public attributes that the constructor sets."""
    code = getattr(kind.__dict__.get("__init__"), "__code__", None)
    stored = {step.argval for step in dis.get_instructions(code) if step.opname == "STORE_ATTR"} if code else set()
    return {name for name in stored if is_public(name)}


def arguments_of(function: Callable[..., Any]) -> str:
    """Return the parameters of a function or constructor, in brackets."""
    try:
        parameters = list(inspect.signature(function).parameters.values())
    except (TypeError, ValueError):  # written in C
        return "(...)"
    words = []
    by_name = False
    for place, one in enumerate(parameters):
        if one.kind in {one.VAR_POSITIONAL, one.VAR_KEYWORD}:
            words.append("...")
        elif (place == 0 and one.name in {"self", "cls"}) or not is_public(one.name):
            continue
        else:
            if one.kind is one.KEYWORD_ONLY and not by_name:
                words.append("*")
                by_name = True
            words.append(one.name if one.default is one.empty else f"{one.name}=")
    return f"({', '.join(dict.fromkeys(words))})"
