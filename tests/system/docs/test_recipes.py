"""The recipes of CONTRIBUTING.md work when a contributor follows them in a copy of the source."""

import re
import shutil
import subprocess
import sys

import pytest

from tests.support.paths import ROOT

RECIPES = ("Add a verdict cause", "Add an alert channel", "Add a payload")
STEP = re.compile(r"^\*\*\d\. .*?`([\w/]+\.(?:py|toml))`.*?```\w+\n(.*?)```", re.DOTALL | re.MULTILINE)
"""A numbered step, with the first file that it names and its code."""

INSERT_BEFORE = {
    "payloads/verdict/causes.py": "    # fmt: on\n",
    "rapid/alerts/receivers.py": '    "webhook": ',
    "pyproject.toml": 'assemble = "',
}


def read_steps(recipe: str) -> list[tuple[str, str]]:
    text = (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8")
    return STEP.findall(text.split(f"### {recipe}\n")[1].split("\n### ")[0])


@pytest.mark.slow("copies the source, and imports it in another pytest")
def test_each_recipe_changes_two_files_and_its_test_passes(tmp_path):
    for name in ("rapid", "payloads", "replay", "tests"):
        shutil.copytree(ROOT / name, tmp_path / name, ignore=shutil.ignore_patterns("*.fits*", "*.sqlite"))
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    tests = ["tests/unit/payloads/verdict/test_causes.py"]
    for recipe in RECIPES:
        steps = read_steps(recipe)
        assert [name.startswith("tests/") for name, _ in steps] == [False, False, True], recipe
        tests.append(steps[-1][0])
        for name, code in steps:
            path = tmp_path / name
            text = path.read_text(encoding="utf-8") if path.exists() else ""
            position = text.index(INSERT_BEFORE[name]) if name in INSERT_BEFORE else len(text)
            path.write_text(text[:position] + code + text[position:], encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-q", "--noconftest", "-p", "no:cacheprovider", *tests]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=240)
    assert result.returncode == 0, result.stdout + result.stderr
