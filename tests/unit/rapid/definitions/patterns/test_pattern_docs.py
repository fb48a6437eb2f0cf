"""The manual's description of patterns agrees with the code."""

import sys

import pytest

from rapid.cli import main
from rapid.definitions.patterns import list_patterns
from tests.support.paths import ROOT

PAGE = (ROOT / "docs/reference/control.md").read_text()


@pytest.mark.parametrize("built_in", list_patterns(), ids=lambda built_in: built_in.name)
def test_every_pattern_is_on_the_page(built_in):
    table = PAGE.split("## Names")[1].split("## Expressions")[0]
    assert f"`{built_in.name}" in table


def test_the_message_on_the_page_is_that_of_the_program(monkeypatch, capsys):
    expression = "ccd_checkerboard & e2w"
    shown = PAGE.split(f"$ rapid patterns '{expression}'\n")[1].split("```")[0]
    monkeypatch.setattr("sys.argv", ["rapid", "patterns", expression, "--camera", "LSSTCam"])
    monkeypatch.setattr("sys.stdout", sys.stdout)  # restored afterwards, because the program replaces it
    with pytest.raises(SystemExit):
        main()
    assert capsys.readouterr().err == shown


def test_the_example_in_python_runs():
    example = PAGE.split("```python\n")[1].split("```")[0]
    names: dict[str, object] = {}
    exec(example, names)  # noqa: S102 - the page's own example
    phases = names["pattern"].phases(names["camera"], named={"mine": "R22,R33"})
    assert f"# {phases}" in example
