"""Every file in the manual is valid: configuration files load, and JSON and TOML parse."""

import json
import textwrap
import tomllib
from collections.abc import Callable
from importlib import resources
from pathlib import Path
from typing import Any

import pytest
import yaml

from payloads.verdict.requirements import load_requirements
from payloads.verification.thresholds import load_thresholds
from rapid.alerts.site_file import load_alerts
from rapid.base.text.yaml_text import parse_yaml
from rapid.config import load_settings
from rapid.definitions.camera.headers import HeaderKeys
from rapid.definitions.camera.store import load_camera
from rapid.definitions.metrics import load_metrics
from rapid.definitions.pipeline.store import PACKAGED, load_pipeline_registry
from rapid.display.settings import DisplaySettings
from rapid.errors import RapidError
from rapid.ingest.files import load_rules
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.system.role_settings import get_settings_class
from replay.checking.tolerances import load_tolerances
from replay.playing.fault_files import load_faults
from replay.simulated.plan import load_plan
from tests.support.manual.pages import PAGES, Block, read_blocks

REQUIRED_SETTINGS = {
    "camera": "LSSTCam",
    "redis_url": "redis://localhost",
    "results_url": "sqlite://",
    "products_url": "products",
}
"""Settings without which there is no display."""

ALL_BLOCKS = [block for page in PAGES for block in read_blocks(page)]
YAML = [block for block in ALL_BLOCKS if block.language in {"yaml", "yml"} and "k8s/overlays" not in block.text]
"""Without overlays for Kubernetes: tests/system/cluster gives them to kubectl."""

OTHER_PARSERS = {"json": json.loads, "toml": tomllib.loads}


def _read_part_of_channels(path: Path) -> None:
    """Read channels and columns as parts of the packaged table."""
    table = parse_yaml((resources.files("rapid.rubin.rubintv") / "channels.yaml").read_text())
    part = parse_yaml(path.read_text())
    table["cameras"]["LSSTCam"]["cameras"][0]["channels"] = part["channels"]
    path.with_suffix(".whole").write_text(yaml.safe_dump({**table, "columns": table["columns"] | part["columns"]}))
    load_catalogue("LSSTCam", file=path.with_suffix(".whole"))


def _read_one_metric(path: Path) -> None:
    text = path.read_text()
    path.write_text("metrics:\n" + textwrap.indent(text, "  "))
    try:
        load_metrics(path.parent)
    finally:
        path.write_text(text)


READERS: dict[str, Callable[[Path], Any]] = {
    "a pipeline": lambda path: load_pipeline_registry([path.parent, PACKAGED]),
    "alerts": load_alerts,
    "thresholds": load_thresholds,
    "headers of a camera": lambda path: HeaderKeys.model_validate(parse_yaml(path.read_text())["headers"]),
    "a camera": lambda path: load_camera(str(path)),
    "settings of the display": lambda path: load_settings(DisplaySettings, REQUIRED_SETTINGS, file=path),
    "settings": lambda path: load_settings(get_settings_class(), file=path),
    "requirements": load_requirements,
    "RubinTV's channels": _read_part_of_channels,
    "rules for other files": load_rules,
    "metrics": lambda path: load_metrics(path.parent),
    "one of the metrics": _read_one_metric,
    "tolerances of a replay": load_tolerances,
    "a plan of a night": load_plan,
    "faults": load_faults,
}
"""Who reads the files that the manual shows."""


@pytest.mark.parametrize("block", YAML, ids=[block.name for block in YAML])
def test_a_yaml_snippet_is_accepted_by_its_loader(block: Block, tmp_path):
    path = tmp_path / "snippet.yaml"
    path.write_text(block.text)
    refusals = []
    for name, read in READERS.items():
        try:
            read(path)
            return
        except (RapidError, ValueError, KeyError, TypeError) as error:
            refusals.append(f"{name}: {error}"[:300])
    pytest.fail(f"{block.name} is none of these:\n" + "\n".join(refusals))


@pytest.mark.parametrize("language", OTHER_PARSERS)
def test_json_and_toml_snippets_parse(language):
    for block in ALL_BLOCKS:
        if block.language == language:
            assert OTHER_PARSERS[language](block.text) is not None, block.name
