"""Describe a site's own metrics, which its requirements may then limit."""

import json
from pathlib import Path

import pytest


def describe_metrics(folder: Path, monkeypatch: pytest.MonkeyPatch, *names: str) -> None:
    """Add metrics to the table of this process and of those that it starts."""
    folder.mkdir()
    (folder / "site.yaml").write_text(json.dumps({"metrics": {name: {} for name in names}}))
    monkeypatch.setenv("RAPID_METRICS_PATH", str(folder))
