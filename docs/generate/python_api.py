"""Describe the public Python modules, which the table in ``docs/python.md`` lists, by the names in their ``__all__``.

Docstrings are split into numpydoc's sections and shown as text. They need not be valid reStructuredText.
"""

import ast
import dataclasses
import enum
import functools
import inspect
import itertools
import re
import textwrap
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

from pydantic import BaseModel

from docs.generate.markdown import format_block, format_code, format_paragraphs, format_table, format_text, join_blocks

PAGE = Path(__file__).parents[1] / "python.md"
PACKAGES = ("rapid", "payloads", "replay")
LIST_SECTIONS = {"Parameters", "Other Parameters", "Attributes", "Returns", "Yields", "Raises"}
"""The sections of a docstring that consist of names with indented descriptions."""

_SECTION = re.compile(r"^(\w[\w ]*)\n-{3,}\n", re.MULTILINE)
_MODULE_PREFIX = re.compile(r"\b(?:[a-z_]\w*\.)+(?=\w)")


def render() -> str:
    """Return a section for each public module."""
    return join_blocks(block for name in list_public_modules() for block in _describe_module(name))


@functools.cache
def list_public_modules() -> dict[str, str]:
    """Return the modules in the page's table, each with its purpose. ``.models`` is a sibling of the module before it."""
    modules, package = {}, ""
    for cell, purpose in re.findall(r"^\| (`.*?) \| (.*)", PAGE.read_text(encoding="utf-8"), re.MULTILINE):
        for name in re.findall(r"`(.+?)`", cell):
            module = package + name if name.startswith(".") else name
            modules[module], package = purpose, module.rpartition(".")[0]
    return modules


def _describe_module(name: str) -> Iterator[str]:
    module = import_module(name)
    yield f"## {format_text(name)}"
    yield f"```{{py:module}} {name}\n```"
    yield from _format_docstring(module.__doc__)
    constants = _read_attribute_docstrings(module)
    for member_name in module.__all__:
        member = getattr(module, member_name)
        if inspect.isclass(member):
            yield _describe_class(member_name, member)
        elif inspect.isfunction(inspect.unwrap(member)):
            yield _make_directive(
                "function", member_name + _format_signature(member), _format_docstring(member.__doc__)
            )
        else:
            yield _make_directive("data", member_name, _format_docstring(constants.get(member_name)))


def _read_attribute_docstrings(module: ModuleType) -> dict[str, str]:
    """Return the strings that follow assignments, by the assigned name."""
    body = ast.parse(inspect.getsource(module)).body
    docstrings = {}
    for statement, following in itertools.pairwise(body):
        match statement, following:
            case (ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)), ast.Expr(ast.Constant(str(text)))):
                docstrings[name] = text
    return docstrings


def _describe_class(name: str, cls: type) -> str:
    blocks = [*_format_docstring(cls.__doc__), _format_fields(cls)]
    members: dict[str, Any] = {}
    for base in reversed(cls.__mro__):
        # Methods of an internal base class are described nowhere else.
        if base is cls or (base.__module__.split(".")[0] in PACKAGES and base.__module__ not in list_public_modules()):
            members |= vars(base)
    for member_name, member in members.items():
        if member_name.startswith(("_", "model_")):
            continue
        if isinstance(member, property | functools.cached_property):
            blocks.append(_make_directive("property", member_name, _format_docstring(member.__doc__)))
        elif inspect.isfunction(member) or isinstance(member, classmethod | staticmethod):
            method = getattr(cls, member_name)
            signature = _format_signature(method)
            blocks.append(_make_directive("method", member_name + signature, _format_docstring(inspect.getdoc(method))))
    has_constructor = inspect.isfunction(vars(cls).get("__init__")) and not getattr(cls, "_is_protocol", False)
    has_fields = issubclass(cls, BaseModel | enum.Enum) or dataclasses.is_dataclass(cls)
    signature = _format_signature(cls.__init__).partition(" -> ")[0] if has_constructor and not has_fields else ""
    return _make_directive("exception" if issubclass(cls, Exception) else "class", name + signature, blocks, depth=2)


def _format_fields(cls: type) -> str:
    if issubclass(cls, enum.Enum):
        return format_table(("Member", "Value"), ((format_code(item.name), format_code(item.value)) for item in cls))
    if issubclass(cls, BaseModel):
        rows = (
            (format_code(name), format_code(_format_type(field.annotation)), format_text(field.description))
            for name, field in cls.model_fields.items()
        )
        return format_table(("Field", "Type", "Description"), rows)
    if dataclasses.is_dataclass(cls):
        fields = (field for field in dataclasses.fields(cls) if not field.name.startswith("_"))
        return format_table(
            ("Field", "Type"), ((format_code(field.name), format_code(_format_type(field.type))) for field in fields)
        )
    return ""


def _format_type(annotation: Any) -> str:
    text = annotation if isinstance(annotation, str) else inspect.formatannotation(annotation)
    if "Annotated[" in text:  # The validators in it would fill the page.
        return "…"
    return _MODULE_PREFIX.sub("", text)


def _format_signature(function: Any) -> str:
    signature = inspect.signature(function)
    parameter_texts = []
    for parameter in signature.parameters.values():
        if parameter.name == "self":
            continue
        if parameter.kind is parameter.KEYWORD_ONLY and not any(
            parameter_text.startswith("*") for parameter_text in parameter_texts
        ):
            parameter_texts.append("*")
        parameter_text = {parameter.VAR_POSITIONAL: "*", parameter.VAR_KEYWORD: "**"}.get(
            parameter.kind, ""
        ) + parameter.name
        if parameter.annotation is not parameter.empty:
            parameter_text += ": " + _format_type(parameter.annotation).replace("…", "...")
        if parameter.default is not parameter.empty:
            is_literal = type(parameter.default) in (bool, int, float, str, type(None)) or parameter.default == ()
            parameter_text += f" = {parameter.default!r}" if is_literal else " = ..."
        parameter_texts.append(parameter_text)
    returned = "" if signature.return_annotation is signature.empty else _format_type(signature.return_annotation)
    return f"({', '.join(parameter_texts)})" + (f" -> {returned}" if returned else "")


def _format_docstring(docstring: str | None) -> Iterator[str]:
    introduction, *sections = _SECTION.split(inspect.cleandoc(docstring or ""))
    yield from format_paragraphs(introduction)
    for heading, text in zip(sections[::2], sections[1::2], strict=True):
        yield f"**{heading}**"
        if heading in LIST_SECTIONS:
            entries = re.findall(r"^(\S.*)((?:\n+ .*)*)", text, re.MULTILINE)
            yield "\n".join(f"* {format_code(term)} {format_text(description)}" for term, description in entries)
        elif heading == "Examples":
            yield format_block(textwrap.dedent(text).strip())
        else:
            yield from format_paragraphs(text)


def _make_directive(kind: str, signature: str, blocks: Any, *, depth: int = 1) -> str:
    fence = ":" * (3 + depth)
    return f"{fence}{{py:{kind}}} {signature}\n\n{join_blocks(blocks)}{fence}"
