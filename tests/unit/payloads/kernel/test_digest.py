"""The digest of a kernel changes exactly when its machine code could change."""

import importlib
import sys

import pytest

from payloads.kernel.digest import compute_digest

CALLEE = '''
"""A module."""
from enum import IntEnum
from payloads.kernel import kernel

SCALE = 2.0

class Plane(IntEnum):
    BAD = 1

@kernel
def double(value):
    """Return it twice."""
    return value * SCALE
'''
CALLER = """
import numpy as np
import callee_module
from callee_module import Plane, double
from payloads.kernel import kernel

TABLE = np.arange(3)
OFFSET = 1

@kernel
def use(values, factor=3):
    return double(values[0]) + OFFSET + TABLE[1] + factor + Plane.BAD

@kernel
def use_by_module(values):
    return callee_module.double(values[0])
"""


@pytest.fixture
def digests(tmp_path, monkeypatch):
    """Write the two modules, with the given replacements, and return the digests of their callers."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def digests(callee=("", ""), caller=("", "")):
        (tmp_path / "callee_module.py").write_text(CALLEE.replace(*callee) if callee[0] else CALLEE)
        (tmp_path / "caller_module.py").write_text(CALLER.replace(*caller) if caller[0] else CALLER)
        for name in ("callee_module", "caller_module"):
            sys.modules.pop(name, None)
        importlib.invalidate_caches()
        module = importlib.import_module("caller_module")
        return [compute_digest(caller) for caller in (module.use, module.use_by_module)]

    yield digests
    for name in ("callee_module", "caller_module"):
        sys.modules.pop(name, None)


@pytest.mark.parametrize(
    ("callee", "caller"),
    [
        pytest.param(("Return it twice.", "Return the double."), ("", ""), id="another docstring"),
        pytest.param(('"""A module."""', "\n\n# A comment\n"), ("", ""), id="moved down, with a comment"),
        pytest.param(("", ""), ("OFFSET = 1", "OFFSET = 1\nUNUSED = 5"), id="a constant that no kernel names"),
    ],
)
def test_a_change_without_effect_keeps_the_same_digest(digests, callee, caller):
    assert digests(callee, caller) == digests()


@pytest.mark.parametrize(
    ("callee", "caller", "n_changed"),
    [
        pytest.param(
            ("value * SCALE", "value / SCALE"), ("", ""), 2, id="the body of a kernel called in another module"
        ),
        pytest.param(("SCALE = 2.0", "SCALE = 2.5"), ("", ""), 2, id="a constant in another module"),
        pytest.param(("SCALE = 2.0", "SCALE = 2"), ("", ""), 2, id="the type of a constant"),
        pytest.param(("@kernel", "@kernel(fastmath=True)"), ("", ""), 2, id="an option of a kernel that is called"),
        pytest.param(("BAD = 1", "BAD = 2"), ("", ""), 1, id="a member of an enumeration"),
        pytest.param(("", ""), ("arange(3)", "arange(4)"), 1, id="an array"),
        pytest.param(("", ""), ("factor=3", "factor=4"), 1, id="the default of an argument"),
    ],
)
def test_a_change_of_the_code_changes_the_digest(digests, callee, caller, n_changed):
    before, after = digests(), digests(callee, caller)
    assert [old != new for old, new in zip(before, after, strict=True)] == [True, n_changed == 2]


def test_the_operators_of_a_numba_type_count_although_no_kernel_names_them(digests):
    numba_type = "from numba import types\nclass Pair(types.Type): ...\ndef add_pairs(): return {}\nSCALE = Pair"
    first, second = (digests(("SCALE = 2.0", numba_type.format(body))) for body in (1, 2))
    assert [old != new for old, new in zip(first, second, strict=True)] == [True, True]


def test_a_constant_of_an_unknown_type_is_refused():
    constant = object()

    def use():
        return constant

    with pytest.raises(TypeError, match="constant of type object"):
        compute_digest(use)
