"""List the public names of Python modules: functions, constants, and classes with their members."""

import dis
import enum
import inspect
import pkgutil
import re
from collections.abc import Callable, Iterator
from types import ModuleType
from typing import Any

PACKAGES = ("rapid", "payloads", "replay")
SUPPLIED = ("Span",)
"""Protocols that the project implements and users only call. A new member breaks no user's code; a lost one does."""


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
    ours = [base for base in kind.__mro__ if base.__module__.split(".")[0] in PACKAGES]
    for base in ours:
        members = {member for member in [*vars(base), *inspect.get_annotations(base)] if is_public(member)}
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
