"""A pipeline's kind comes from its definition, whatever its name is."""

import json

import pytest

from rapid.definitions.pipeline.store import find_pipeline_kind, load_pipeline


@pytest.mark.parametrize(
    ("fields", "rules", "kind"),
    [
        ({}, [], "stars"),
        ({"kind": "spectrum"}, [], "spectrum"),
        ({"steps": [{"payload": "spectrum"}]}, [], "spectrum"),
        ({"steps": [{"payload": "spectrum"}, {"payload": "quality"}]}, [], "stars"),
        ({"verifies": "flat"}, [], "calibration"),
        ({}, [{"pipeline": "ours", "guider": True}], "guider"),
    ],
)
def test_a_kind_is_declared_or_inferred(fields, rules, kind, tmp_path, monkeypatch):
    pipeline = {"name": "ours", "version": "1", "description": "", "steps": [{"payload": "isr"}]} | fields
    (tmp_path / "ours.yaml").write_text(json.dumps({"pipelines": [pipeline], "rules": rules}))
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(tmp_path))
    assert find_pipeline_kind("ours") == find_pipeline_kind("ours_after") == kind


def test_declaring_a_kind_keeps_the_configuration_hash():
    declared = load_pipeline("spectrum")
    assert declared.kind == "spectrum"
    assert declared.config_hash == declared.model_copy(update={"kind": None}).config_hash
