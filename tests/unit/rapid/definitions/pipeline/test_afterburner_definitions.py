"""The definition of an afterburner in a pipeline file, and the errors for invalid ones."""

from pathlib import Path

import pytest

from rapid.definitions.pipeline.store import load_pipeline_registry
from rapid.errors import ConfigurationError
from rapid.worker.registry import check_pipelines, resolved_hash

YAML_PREFIX = """
pipelines:
  - name: look
    version: "3"
    description: A look.
    pool: slow
    steps: [{payload: isr, config: {flat: false}}, {payload: quality}]
"""
VALID_YAML = (
    YAML_PREFIX
    + "    afterburner: [{payload: encircled_energy, config: {n_max_stars: 5}}]\n    after_time_limit_s: 33\n"
)


def load_registry(folder: Path, text: str):
    (folder / "site.yaml").write_text(text)
    return load_pipeline_registry([folder])


def test_the_afterburner_pipeline_is_the_first_step_followed_by_the_afterburner_steps(tmp_path):
    registry = load_registry(tmp_path, VALID_YAML)
    check_pipelines(registry)
    after = registry.get("look_after")
    assert [step.payload for step in after.steps] == ["isr", "encircled_energy"]
    assert after.steps[0].config == {"flat": False}
    assert (after.version, after.pool, after.time_limit_s) == ("3", "slow", 33.0)
    assert after.after is None
    assert registry.names == ("look",)
    assert registry.beside == {"look_after"}


def test_the_configuration_hash_of_results_does_not_depend_on_the_afterburner(tmp_path):
    with_after = load_registry(tmp_path, VALID_YAML).get("look")
    without = load_registry(tmp_path, YAML_PREFIX).get("look")
    assert resolved_hash(with_after) == resolved_hash(without)
    assert load_registry(tmp_path, YAML_PREFIX).get("look_after") is None


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (YAML_PREFIX + "    afterburner: [{payload: nothing}]\n", "afterburner.0.payload: no payload named nothing"),
        (YAML_PREFIX + "    afterburner: [{payload: encircled_energy, config: {n_stars: 1}}]\n", "no such setting"),
        (YAML_PREFIX + "    afterburner: [{payload: quality}]\n", "quality is one of the pipeline's steps"),
        (
            YAML_PREFIX + "    builds: bias\n    afterburner: [{payload: encircled_energy}]\n",
            "cannot have an afterburner",
        ),
        (
            YAML_PREFIX.replace("name: look", "name: look_after"),
            "names that end in _after are reserved for afterburners",
        ),
        (VALID_YAML + "rules: [{pipeline: look_after, image_types: [science]}]\n", "runs automatically"),
        (YAML_PREFIX + "    after_time_limit_s: 0\n", "greater than 0"),
    ],
    ids=["unknown", "setting", "twice", "build", "name", "rule", "time"],
)
def test_errors_name_their_field(tmp_path, text, message):
    with pytest.raises(ConfigurationError) as caught:
        check_pipelines(load_registry(tmp_path, text))
    assert message in caught.value.message
    assert "site.yaml" in caught.value.message
