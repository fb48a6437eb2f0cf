"""Describe the public Python modules, which the table in ``docs/python.md`` lists, by the names in their ``__all__``.

Docstrings are split into numpydoc's sections and shown as text. They need not be valid reStructuredText. Types
are taken from the source, because each version of Python prints them differently.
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
from typing import Any, get_origin

from pydantic import BaseModel

from docs.generate.markdown import format_block, format_code, format_paragraphs, format_table, format_text, join_blocks

PAGE = Path(__file__).parents[1] / "python.md"
PACKAGES = ("rapid", "payloads", "replay")
LIST_SECTIONS = {"Parameters", "Other Parameters", "Attributes", "Returns", "Yields", "Raises"}
"""The sections of a docstring that consist of names with indented descriptions."""

LISTED_MEMBERS = {
    "ResultsStore": {
        "close",
        "nights",
        "exposures_of_night",
        "summaries",
        "summary_versions",
        "latest_summary",
        "results",
        "results_of",
        "read_metric",
        "calibs",
        "calib",
        "calib_events",
        "failures",
        "quarantined",
    },
    "TrendStore": {"update", "keys", "metrics", "history", "series_values"},
    "Receiver": {"send", "send_report", "secrets"},
    "Pipeline": set(),
    "Verdict": {"text", "word", "description", "main_cause", "actions", "unchecked", "is_provisional"},
    "ExposureSummary": {"finished", "not_arrived", "is_build", "is_in_progress", "is_sky", "purpose", "metadata"},
    "CalibRecord": {"status", "is_valid_at"},
}
"""The methods and properties that users call, for the classes whose other members serve the roles."""

INTERNAL_MEMBERS = {"to_stored", "job_kind", "is_look_up", "is_anonymous_guider", "list_exposure_values"}
"""Members of any other class that serve only the roles."""

MAX_LINE_LENGTH = 100

FunctionNode = ast.FunctionDef | ast.AsyncFunctionDef

_SECTION = re.compile(r"^(\w[\w ]*)\n-{3,}\n", re.MULTILINE)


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
    yield from _format_docstring(module.__doc__)
    constants = _read_attribute_docstrings(name)
    rows = []
    sections: list[str] = []
    for member_name in module.__all__:
        member = getattr(module, member_name)
        match _find_definition(member):
            case ast.ClassDef():
                sections += _describe_class(member_name, member)
            case ast.FunctionDef() | ast.AsyncFunctionDef() as node:
                sections += [
                    f"### `{member_name}`",
                    format_block(_format_signature(member_name, member, node), "python"),
                ]
                sections += _format_docstring(ast.get_docstring(node))
            case _:
                rows.append((format_code(member_name), format_text(constants.get(member_name))))
    yield format_table(("Constant or type", "Description"), rows)
    yield from sections


@functools.cache
def _parse_module(name: str) -> ast.Module:
    return ast.parse(inspect.getsource(import_module(name)))


def _find_definition(member: Any) -> ast.ClassDef | FunctionNode | None:
    """Return the statement that defines a class or a function of the project."""
    is_definition = get_origin(member) is None and (
        inspect.isclass(member) or inspect.isfunction(inspect.unwrap(member))
    )
    if not is_definition or member.__module__.split(".")[0] not in PACKAGES:
        return None
    definitions = {
        node.name: node
        for node in _parse_module(member.__module__).body
        if isinstance(node, ast.ClassDef | FunctionNode)
    }
    return definitions.get(member.__name__)


def _read_attribute_docstrings(module: str) -> dict[str, str]:
    """Return the strings that follow assignments, by the assigned name."""
    docstrings = {}
    for statement, following in itertools.pairwise(_parse_module(module).body):
        match statement, following:
            case (ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)), ast.Expr(ast.Constant(str(text)))):
                docstrings[name] = text
    return docstrings


def _describe_class(name: str, cls: type) -> Iterator[str]:
    nodes = {base: node for base in reversed(cls.__mro__) if (node := _find_definition(base))}
    annotations: dict[str, ast.expr] = {}
    methods: dict[str, FunctionNode] = {}
    docstrings: dict[str, str] = {}
    for base, node in nodes.items():
        for statement in node.body:
            match statement:
                case ast.AnnAssign(ast.Name(field), annotation):
                    annotations[field] = annotation
                case ast.FunctionDef(method) | ast.AsyncFunctionDef(method):
                    docstrings[method] = ast.get_docstring(statement) or docstrings.get(method, "")
                    # Methods of an internal base class are described nowhere else.
                    if base is cls or not _is_public(base):
                        methods[method] = statement
    yield f"### `{name}`"
    if "__init__" in methods and not getattr(cls, "_is_protocol", False):
        yield format_block("class " + _format_signature(name, cls.__init__, methods["__init__"]), "python")
    yield from _format_docstring(ast.get_docstring(nodes[cls]))
    yield _format_fields(cls, annotations)
    if unknown := LISTED_MEMBERS.get(name, set()) - methods.keys():
        raise LookupError(f"{name} has no members {sorted(unknown)}")
    for method, node in methods.items():
        if (
            method.startswith(("_", "model_"))
            or method in INTERNAL_MEMBERS
            or method not in LISTED_MEMBERS.get(name, methods)
        ):
            continue
        member = inspect.getattr_static(cls, method)
        yield f"#### `{name}.{method}`"
        if not isinstance(member, property | functools.cached_property):
            yield format_block(_format_signature(method, getattr(cls, method), node), "python")
        yield from _format_docstring(docstrings[method])


def _is_public(cls: type) -> bool:
    return cls.__module__ in list_public_modules() and cls.__name__ in import_module(cls.__module__).__all__


def _format_fields(cls: type, annotations: dict[str, ast.expr]) -> str:
    if issubclass(cls, enum.Enum):
        return format_table(("Member", "Value"), ((format_code(item.name), format_code(item.value)) for item in cls))
    types = {name: format_code(_format_type(annotation)) for name, annotation in annotations.items()}
    if issubclass(cls, BaseModel):
        rows = (
            (format_code(name), types[name], format_text(one.description)) for name, one in cls.model_fields.items()
        )
        return format_table(("Field", "Type", "Description"), rows)
    if dataclasses.is_dataclass(cls):
        names = (field.name for field in dataclasses.fields(cls) if not field.name.startswith("_"))
        return format_table(("Field", "Type"), ((format_code(name), types[name]) for name in names))
    return ""


def _format_type(annotation: ast.expr) -> str:
    match annotation:
        case ast.Constant(str(text)):
            return text
        case ast.Subscript(ast.Name("Annotated"), ast.Tuple([first, *_])):  # The validators would fill the page.
            return _format_type(first)
    return ast.unparse(annotation)


def _format_signature(name: str, function: Any, node: FunctionNode) -> str:
    annotations = {one.arg: one.annotation for one in ast.walk(node.args) if isinstance(one, ast.arg)}
    texts: list[str] = []
    for parameter in inspect.signature(function).parameters.values():
        if parameter.name == "self":
            continue
        if parameter.kind is parameter.KEYWORD_ONLY and not any(text.startswith("*") for text in texts):
            texts.append("*")
        text = {parameter.VAR_POSITIONAL: "*", parameter.VAR_KEYWORD: "**"}.get(parameter.kind, "") + parameter.name
        if annotation := annotations.get(parameter.name):
            text += f": {_format_type(annotation)}"
        if parameter.default is not parameter.empty:
            is_literal = type(parameter.default) in (bool, int, float, str, type(None)) or parameter.default == ()
            text += f" = {parameter.default!r}" if is_literal else " = ..."
        texts.append(text)
    start = f"async {name}" if isinstance(node, ast.AsyncFunctionDef) else name
    end = f" -> {_format_type(node.returns)}" if node.returns and node.name != "__init__" else ""
    line = f"{start}({', '.join(texts)}){end}"
    return (
        line if len(line) <= MAX_LINE_LENGTH else "\n".join([f"{start}(", *(f"    {one}," for one in texts), f"){end}"])
    )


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
