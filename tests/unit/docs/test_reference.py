"""The generated reference is current, and all files agree on the version."""

import difflib
import inspect
import re
import tomllib
from importlib import import_module

import pytest
import yaml
from docs.generate import COMMAND, REFERENCE, SECTIONS, render_page
from docs.generate.markdown import format_table, format_text
from docs.generate.python_api import INTERNAL_MEMBERS, LISTED_MEMBERS, PACKAGES, list_public_modules

import rapid
from rapid.alerts.site_file import load_alerts
from tests.support.paths import ROOT

pytestmark = pytest.mark.slow("generates the manual's reference from the whole code")

EXPECTED_TEXT_BY_SECTION = {
    "alert_rules": "## `full_disk`",
    "causes": "## `clouds`",
    "commands": "### rapid calib build",
    "files": "| `time_limit_s` | `120.0` |",
    "metrics": "| `psf_fwhm_arcsec` |",
    "monitoring": "| `rapid_queue_jobs` | gauge |",
    "python_api": "### `load_camera`",
    "redis_keys": "`gathers` (zset)",
    "routes": "### `POST /api/requests`",
    "settings": "| `RAPID_REDIS_URL` |",
}


@pytest.mark.parametrize("name", SECTIONS)
def test_a_generated_page_is_current(name):
    current, stored = render_page(name), (REFERENCE / SECTIONS[name]).read_text(encoding="utf-8")
    assert EXPECTED_TEXT_BY_SECTION[name] in current
    assert not re.search(rf"{re.escape(str(ROOT))}/| at 0x", current), "A default depends on the machine."
    if current != stored:
        changes = list(difflib.unified_diff(stored.splitlines(), current.splitlines(), lineterm="", n=0))[2:20]
        pytest.fail(
            "\n".join([f"docs/reference/{SECTIONS[name]} is out of date. Run `{COMMAND}`.", *changes]), pytrace=False
        )


def list_methods(cls):
    """Yield each public method or property that a class has from this project, with the class that defines it."""
    for base in cls.__mro__:
        if base.__module__.split(".")[0] in PACKAGES:
            annotations = inspect.get_annotations(base)  # In Python 3.14, this can add to the class's attributes.
            for name, member in list(vars(base).items()):  # A deferred model builds itself when it is asked.
                is_field = name in annotations or inspect.ismemberdescriptor(member)
                if hasattr(member, "__get__") and not (is_field or name.startswith(("_", "model_"))):
                    yield base.__name__, name


def test_the_python_reference_has_every_public_method():
    page = (REFERENCE / SECTIONS["python_api"]).read_text(encoding="utf-8")
    modules = map(import_module, list_public_modules())
    members = [(name, getattr(module, name)) for module in modules for name in module.__all__]
    is_described = {
        f"{name}.{method}": f"#### `{name}.{method}`" in page or f"#### `{owner}.{method}`" in page
        for name, cls in members
        if inspect.isclass(cls)
        for owner, method in list_methods(cls)
        if method not in INTERNAL_MEMBERS and owner not in LISTED_MEMBERS and name not in LISTED_MEMBERS
    }
    assert is_described["Request.wait"]
    assert [name for name, is_there in is_described.items() if not is_there] == []


def test_a_help_text_is_not_read_as_markup():
    text = format_text("Use ``a|b`` or *.fits,\n    not <file> [s], _a_b_ or [c](d).")
    assert text == r"Use `a|b` or \*.fits, not \<file> [s], \_a_b\_ or [c\](d)."
    assert format_table(["Text"], [[text]]).splitlines()[-1].startswith(r"| Use `a\|b` or \*.fits")


def test_every_key_of_a_file_is_described():
    assert re.findall(r"^\| (`\w+`) \|.*\|  \|$", (REFERENCE / "files.md").read_text(), re.MULTILINE) == []


def test_every_packaged_alert_rule_says_when_it_fires():
    assert [rule.name for rule in load_alerts(None).alerts if not rule.description] == []


def test_all_files_name_the_same_version():
    versions = {
        "pyproject.toml": {tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]},
        "CITATION.cff": {yaml.safe_load((ROOT / "CITATION.cff").read_text())["version"]},
        "CHANGELOG.md": {re.search(r"^## (\d\S+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[1]},
    }
    for path in (ROOT / "README.md", *(ROOT / "docs").rglob("*.md"), *(ROOT / "k8s").rglob("*")):
        text = path.read_text(encoding="utf-8") if path.is_file() and path.suffix != ".pyc" else ""
        if tags := re.findall(r"(?:/rapid:|rapid_analysis-|rapid-analysis/rapid\S*\s+newTag: )(\d+\.\d+\.\d+)", text):
            versions[str(path.relative_to(ROOT))] = set(tags)
    assert {name: tags for name, tags in versions.items() if tags != {rapid.__version__}} == {}
