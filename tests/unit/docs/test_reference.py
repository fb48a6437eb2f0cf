"""The generated reference covers the code, and all files agree on the version."""

import re
import tomllib
from importlib import import_module

import pytest
import yaml
from docs.generate import SECTIONS
from docs.generate.markdown import format_table, format_text

import rapid
from rapid.stores.alerts.site_file import load_alerts
from tests.support.paths import ROOT

pytestmark = pytest.mark.slow("generates the manual's reference from the whole code")

EXPECTED_TEXT_BY_SECTION = {
    "alert_rules": "## `full_disk`",
    "causes": "## `clouds`",
    "commands": "### rapid calib build",
    "metrics": "| `psf_fwhm_arcsec` |",
    "monitoring": "| `rapid_queue_jobs` | gauge |",
    "python_api": "{py:function} load_camera(",
    "redis_keys": "`gathers` (zset)",
    "routes": "### `POST /api/requests`",
    "settings": "| `RAPID_REDIS_URL` |",
}


@pytest.mark.parametrize("name", SECTIONS)
def test_a_list_is_generated_and_one_page_shows_it(name):
    assert EXPECTED_TEXT_BY_SECTION[name] in import_module(f"docs.generate.{name}").render()
    pages = [page for page in (ROOT / "docs").rglob("*.md") if f"<!-- generated: {name} -->" in page.read_text()]
    assert len(pages) == 1


def test_a_help_text_is_not_read_as_markup():
    text = format_text("Use ``a|b`` or *.fits,\n    not <file> [s].")
    assert text == r"Use `a|b` or \*.fits, not \<file\> \[s\]."
    assert format_table(["Text"], [[text]]).splitlines()[-1] == r"| Use `a\|b` or \*.fits, not \<file\> \[s\]. |"


def test_every_packaged_alert_rule_says_when_it_fires():
    assert [rule.name for rule in load_alerts(None).alerts if not rule.description] == []


def test_all_files_name_the_same_version():
    versions = {
        "pyproject.toml": {tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]},
        "CITATION.cff": {yaml.safe_load((ROOT / "CITATION.cff").read_text())["version"]},
        "CHANGELOG.md": {re.search(r"^## (\d\S+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[1]},
    }
    for path in (ROOT / "README.md", *(ROOT / "docs").rglob("*.md"), *(ROOT / "k8s").rglob("*")):
        text = path.read_text(encoding="utf-8") if path.is_file() else ""
        if tags := re.findall(r"(?:/rapid:|rapid_analysis-|rapid-analysis/rapid\S*\s+newTag: )(\d+\.\d+\.\d+)", text):
            versions[str(path.relative_to(ROOT))] = set(tags)
    assert {name: tags for name, tags in versions.items() if tags != {rapid.__version__}} == {}
