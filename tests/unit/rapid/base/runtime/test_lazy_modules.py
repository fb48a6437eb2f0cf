"""A lazy module is imported when one of its attributes is first used."""

import sys

import pytest

from rapid.base.runtime.lazy_modules import lazy_module

MODULE_NAME = "wsgiref.headers"  # part of the standard library, and imported by nothing else


def test_a_module_is_loaded_at_its_first_use() -> None:
    sys.modules.pop(MODULE_NAME, None)
    headers = lazy_module(MODULE_NAME)
    assert MODULE_NAME not in sys.modules
    assert headers.Headers([("a", "b")])["a"] == "b"
    assert sys.modules[MODULE_NAME].Headers is headers.Headers


def test_an_unknown_attribute_raises_an_error() -> None:
    with pytest.raises(AttributeError, match="nothing_of_the_kind"):
        _ = lazy_module(MODULE_NAME).nothing_of_the_kind
