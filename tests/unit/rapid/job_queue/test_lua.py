"""The Lua is checked like the Python: by a linter, and by a count of the arguments of every call."""

import ast as python_ast
import shutil
import subprocess
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from luaparser import ast, astnodes

from rapid.job_queue.library import read_modules

ROOT = Path(__file__).resolve().parents[4]
Signature = tuple[int, float]
"""The least and the greatest number of arguments."""


@cache
def parse_modules() -> dict[str, list[astnodes.Node]]:
    return {name: list(ast.walk(ast.parse(source))) for name, source in read_modules().items()}


def name_function(node: astnodes.Node) -> str:
    if isinstance(node, astnodes.Index):
        return f"{name_function(node.value)}.{name_function(node.idx)}"
    return node.id if isinstance(node, astnodes.Name) else ""


def read_signature(parameters: list[astnodes.Node]) -> Signature:
    names = [parameter.id for parameter in parameters if isinstance(parameter, astnodes.Name)]
    n_required = sum(not name.endswith("_or_nil") for name in names)
    return n_required, len(names) if len(names) == len(parameters) else float("inf")


def list_definitions(nodes: list[astnodes.Node]) -> dict[str, Signature]:
    functions = (node for node in nodes if isinstance(node, astnodes.Function | astnodes.LocalFunction))
    return {name_function(node.name): read_signature(node.args) for node in functions}


def list_wrong_calls(modules: dict[str, list[astnodes.Node]]) -> Iterator[str]:
    shared = {name: one for nodes in modules.values() for name, one in list_definitions(nodes).items() if "." in name}
    for module, nodes in modules.items():
        signatures = shared | list_definitions(nodes)
        for call in (node for node in nodes if isinstance(node, astnodes.Call)):
            name = name_function(call.func)
            if name[:1].isupper() and name not in signatures:
                yield f"{module}: {name} does not exist"
            least, greatest = signatures.get(name, (0, float("inf")))
            last = call.args[-1] if call.args else None
            may_expand = isinstance(last, astnodes.Varargs | astnodes.Dots) or (
                isinstance(last, astnodes.Call) and name_function(last.func) in {"unpack", "Base.split_job"}
            )
            if len(call.args) > greatest or (len(call.args) < least and not may_expand):
                yield f"{module}: {name} gets {len(call.args)} arguments"


def test_every_call_in_the_lua_has_the_arguments_of_its_function():
    assert list(list_wrong_calls(parse_modules())) == []


def test_an_outdated_call_is_found():
    nodes = list(ast.walk(ast.parse("local function end_lease(c, job, why_or_nil) end\nend_lease(c)\nend_lease(c, 1)")))
    assert list(list_wrong_calls({"leases": nodes})) == ["leases: end_lease gets 1 arguments"]


def test_every_call_from_python_has_the_arguments_of_its_function():
    registered = {
        node.args[0].raw: read_signature(node.args[-1].args[1:])
        for nodes in parse_modules().values()
        for node in nodes
        if isinstance(node, astnodes.Call) and name_function(node.func).lower().startswith("register")
        if isinstance(node.args[0], astnodes.String)
    }

    n_checked = 0
    for path in (ROOT / "rapid").rglob("*.py"):
        source = path.read_text()
        for node in (
            python_ast.walk(python_ast.parse(source)) if "fcall(" in source or "call_function(" in source else ()
        ):
            caller = python_ast.unparse(node.func) if isinstance(node, python_ast.Call) else ""
            if caller in {"self._fcall", "call_function"} and isinstance(node.args[0], python_ast.Constant):
                arguments = node.args[1 if caller == "self._fcall" else 2 :]
                n_fixed = sum(not isinstance(argument, python_ast.Starred) for argument in arguments)
                least, greatest = registered[node.args[0].value]
                assert n_fixed <= greatest, f"{path.name}:{node.lineno}"
                assert n_fixed >= least or n_fixed < len(arguments), f"{path.name}:{node.lineno}"
                n_checked += 1
    assert n_checked > 30


@pytest.mark.skipif(not shutil.which("luacheck"), reason="luacheck is not installed (Debian's lua-check)")
def test_luacheck_finds_nothing():
    command = ["luacheck", "--quiet", "--no-color", "rapid/job_queue/lua"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode == 0, result.stdout
