"""Pipelines are loaded from YAML, validated and versioned."""

import pytest

from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.pipeline.store import (
    PACKAGED,
    choose_pipeline,
    choose_pipelines,
    default_pipeline_registry,
    load_pipeline,
    load_pipeline_registry,
    packaged_pipeline_registry,
)
from rapid.errors import ConfigurationError, NotFoundError
from rapid.worker.registry import check_pipelines, make_payloads, payload_names, resolved_hash

VALID_YAML = """
pipelines:
  - {name: mine, version: "7", description: d, steps: [{payload: assemble}]}
rules:
  - {pipeline: mine, image_types: [science], header: {PROGRAM: [A, B]}}
"""


def test_every_packaged_pipeline_can_be_built():
    for pipeline in default_pipeline_registry().pipelines:
        assert [payload.name for payload in make_payloads(pipeline)] == [step.payload for step in pipeline.steps]
    assert {"assemble", "isr", "quality", "donut", "build_bias", "build_dark", "build_flat"} <= set(payload_names())


def test_site_rules_come_first_and_site_pipelines_replace_packaged_ones(tmp_path, info_of):
    (tmp_path / "site.yaml").write_text(VALID_YAML + "  - {pipeline: quicklook}\n")
    (tmp_path / "more.yaml").write_text(
        'pipelines: [{name: quicklook, version: "9", description: ours, steps: [{payload: assemble}]}]'
    )
    registry = load_pipeline_registry([tmp_path, PACKAGED])
    info = info_of("science")
    assert choose_pipeline(info, {"PROGRAM": "B"}, registry).name == "mine"
    assert choose_pipeline(info, {"PROGRAM": "C"}, registry).version == "9"


@pytest.mark.parametrize(
    ("text", "field"),
    [
        pytest.param("pipelines: [{name: 5}]", "pipelines.0.name", id="wrong type"),
        pytest.param("pipelines: [{name: a, version: '1', description: d, steps: []}]", "steps", id="no step"),
        pytest.param("pipelines: [{name: a, version: '1', description: d, stepz: []}]", "steps", id="misspelt key"),
        pytest.param("rules: [{pipeline: nobody}]", "site.yaml: rules.0.pipeline", id="rule without pipeline"),
        pytest.param("rules: [{pipeline: quicklook, image_types: [sciance]}]", "image_types", id="unknown image type"),
        pytest.param("pipelines: [", "not YAML", id="not YAML"),
        pytest.param("rules: []\nrules: []", "rules is given twice", id="a key twice"),
        pytest.param("rules: [{pipeline: donut, header: {A: {}}}]", "rules.0.header.A", id="empty condition"),
        pytest.param(
            "rules: [{pipeline: donut, header: {A: {min: 3, max: 1}}}]", "min is above max", id="impossible range"
        ),
        pytest.param("rules: [{pipeline: donut, header: {A: {mim: 3}}}]", "header.A", id="misspelt condition"),
        pytest.param("rules: [{pipeline: donut, purposes: [SCIENCES]}]", "rules.0.purposes", id="unknown purpose"),
        pytest.param("[1, 2]", "document", id="a list"),
    ],
)
def test_a_mistake_names_file_and_field(tmp_path, text, field):
    (tmp_path / "site.yaml").write_text(text)
    with pytest.raises(ConfigurationError) as caught:
        load_pipeline_registry([tmp_path, PACKAGED])
    assert field in caught.value.message


def test_an_unknown_pipeline_lists_the_known_ones():
    with pytest.raises(NotFoundError, match="quicklook"):
        load_pipeline("quiklook")


def test_a_wrong_payload_configuration_names_the_field(tmp_path):
    (tmp_path / "a.yaml").write_text(
        "pipelines: [{name: a, version: '1', description: d, steps: [{payload: isr, config: {biass: false}}]}]"
    )
    with pytest.raises(ConfigurationError, match=r"isr\.biass"):
        make_payloads(load_pipeline("a", load_pipeline_registry([tmp_path])))


SITE_YAML_TEMPLATE = "pipelines: [{{name: a, version: '1', description: d, steps: [{{payload: assemble}}, {step}]}}]"


@pytest.mark.parametrize(
    ("step", "message"),
    [
        pytest.param(
            "{payload: qualitee}",
            r"site\.yaml: pipelines\.0\.steps\.1\.payload: no payload named qualitee \(known: assemble, .*quality",
            id="unknown payload",
        ),
        pytest.param(
            "{payload: isr, config: {biass: false}}",
            r"site\.yaml: pipelines\.0\.steps\.1\.config: isr\.biass: no such setting, bias perhaps \(known: .*dark",
            id="misspelt setting",
        ),
        pytest.param(
            "{payload: donut, config: {n_max: 0}}", r"steps\.1\.config: donut\.n_max: .*greater than or equal to 1",
            id="impossible value",
        ),
    ],
)  # fmt: skip
def test_a_registry_is_checked_against_its_payloads(tmp_path, step, message):
    (tmp_path / "site.yaml").write_text(SITE_YAML_TEMPLATE.format(step=step))
    registry = load_pipeline_registry([tmp_path, PACKAGED])
    with pytest.raises(ConfigurationError, match=message):
        check_pipelines(registry)
    with pytest.raises(ConfigurationError, match=message):
        check_pipelines(registry, trusted=packaged_pipeline_registry())


def test_a_rule_for_an_unknown_camera_is_an_error(tmp_path):
    (tmp_path / "site.yaml").write_text("rules: [{pipeline: donut}, {pipeline: donut, cameras: [LSSTCan]}]")
    with pytest.raises(ConfigurationError, match=r"site\.yaml: rules\.1\.cameras\.0: no camera .LSSTCan.*LSSTCam"):
        check_pipelines(load_pipeline_registry([tmp_path, PACKAGED]))


def test_the_packaged_pipelines_are_valid():
    check_pipelines(packaged_pipeline_registry())


def test_a_missing_folder_is_an_error(monkeypatch, tmp_path):
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(tmp_path / "pipelnes"))
    with pytest.raises(ConfigurationError, match="pipelnes is not a folder"):
        default_pipeline_registry()


@pytest.mark.parametrize(
    ("condition", "value", "is_met"),
    [
        ("{like: 'r_*'}", "R_57", True),
        ("{like: 'r_*'}", "g_6", False),
        ("{like: 'r_*'}", None, False),
        ("{min: 10, max: 20}", 20, True),
        ("{min: 10, max: 20}", 20.5, False),
        ("{min: 10}", "15", False),
        ("{max: 3}", None, False),
        ("{present: true}", "", True),
        ("{present: false}", None, True),
        ("{present: true}", None, False),
        ("[A, {min: 3}]", 4, True),
        ("[A, {min: 3}]", "B", False),
        ("1", True, False),
        ("true", True, True),
        ("1", 1.0, True),
    ],
)
def test_header_conditions(tmp_path, info_of, condition, value, is_met):
    (tmp_path / "site.yaml").write_text(f"rules: [{{pipeline: donut, header: {{KEY: {condition}}}}}]")
    registry = load_pipeline_registry([tmp_path, PACKAGED])
    header = {} if value is None else {"KEY": value}
    assert (choose_pipeline(info_of("science"), header, registry).name == "donut") is is_met


def test_a_rule_is_skipped_if_a_package_is_too_old(tmp_path):
    needs = "[numpy>=2, numpy >= 1.100, numpy>=100.1, no_such_package>=1]"
    (tmp_path / "site.yaml").write_text(f"rules: [{{pipeline: assemble, needs: {needs}}}]")
    assert load_pipeline_registry([tmp_path, PACKAGED]).rules[0].missing == ("numpy>=100.1", "no_such_package>=1")


def test_an_additional_pipeline_runs_together_with_the_selected_one(tmp_path, info_of):
    (tmp_path / "site.yaml").write_text(
        """
rules:
  - {pipeline: assemble, beside: true, image_types: [science]}
  - {pipeline: assemble, beside: true, image_types: [bias], needs: [no_such_module, also.not_there]}
  - {pipeline: bias, beside: true, image_types: [bias]}
"""
    )
    registry = load_pipeline_registry([tmp_path, PACKAGED])

    def names(image_type):
        return [p.name for p in choose_pipelines(info_of(image_type), {}, registry, purpose=DetectorPurpose.SCIENCE)]

    assert names("science") == ["quicklook", "assemble"]
    assert names("bias") == ["bias"]
    assert names("dark") == ["dark"]
    assert "no_such_module, also.not_there not installed" in str(registry.rules[1])
    with pytest.raises(NotFoundError, match="rule for image type"):
        choose_pipelines(info_of("dark"), {}, registry.model_copy(update={"rules": registry.rules[:1]}))


def test_the_recorded_hash_follows_what_is_run_and_not_how_it_is_written(tmp_path):
    def pipeline_of(step):
        (tmp_path / "a.yaml").write_text(SITE_YAML_TEMPLATE.format(step=step))
        return load_pipeline("a", load_pipeline_registry([tmp_path]))

    plain = resolved_hash(pipeline_of("{payload: isr}"))
    assert resolved_hash(pipeline_of("{payload: isr, config: {bias: true}}")) == plain
    assert resolved_hash(pipeline_of("{payload: isr, config: {bias: false}}")) != plain


def test_overrides_change_the_hash_and_unknown_ones_are_refused():
    pipeline = load_pipeline("quicklook")
    changed = pipeline.with_config({"isr": {"flat": False}})
    assert changed.config_hash != pipeline.config_hash
    assert changed.steps[0].config["flat"] is False
    for unknown in ({"nobody": {}}, {"pipeline": {"last": "nobody"}}, {"pipeline": {"first": "isr"}}):
        with pytest.raises(KeyError):
            pipeline.with_config(unknown)


def test_a_pipeline_can_end_with_one_of_its_payloads():
    pipeline = load_pipeline("difference")
    shorter = pipeline.with_config({"pipeline": {"last": "quality"}, "isr": {"flat": False}})
    assert [step.payload for step in shorter.steps] == ["isr", "quality"]
    assert shorter.steps[0].config["flat"] is False
    assert pipeline.with_config({"pipeline": {"last": "difference"}}).config_hash == pipeline.config_hash


def test_an_entry_of_rubintv_cannot_select_two_pipelines(tmp_path):
    fields = 'version: "1", description: d, steps: [{payload: assemble}], rubintv_entries: [AOS_TIE]'
    (tmp_path / "site.yaml").write_text(f"pipelines: [{{name: aos_a, {fields}}}, {{name: aos_b, {fields}}}]")
    with pytest.raises(ConfigurationError, match=r"pipelines\.1\.rubintv_entries: AOS_TIE already selects aos_a"):
        load_pipeline_registry([tmp_path, PACKAGED])
