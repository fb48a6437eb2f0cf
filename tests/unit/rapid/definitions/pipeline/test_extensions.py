"""A pipeline that extends another follows its changes."""

import pytest
import yaml

from rapid.definitions.pipeline.store import PACKAGED, load_pipeline_registry
from rapid.errors import ConfigurationError
from rapid.worker.registry import check_pipelines, resolved_hash
from tests.support.paths import ROOT

BASE = """{name: base, version: "3", description: Base., pool: wavefront, time_limit_s: 7, afterburner: [{payload: slow}],
  steps: [{payload: first, config: {a: 1, b: 2}}, {payload: second}]}"""


@pytest.fixture
def load(tmp_path):
    def load_folders(*folders):
        """Load one folder for each text, the first with the highest priority, above the packaged pipelines."""
        paths = [tmp_path / str(index) for index in range(len(folders))]
        for path, pipelines in zip(paths, folders, strict=True):
            path.mkdir(exist_ok=True)
            (path / "site.yaml").write_text(f"pipelines: [{pipelines}]")
        return load_pipeline_registry([*paths, PACKAGED])

    return load_folders


def list_payloads(steps):
    return [step.payload for step in steps]


def test_an_extension_inherits_what_it_does_not_set(load):
    own = "{name: own, extends: base, time_limit_s: 9, steps: [{payload: first, config: {b: 5}}, {payload: new}]}"
    registry = load(own, BASE)
    pipeline = registry.get("own")
    assert [(step.payload, step.config) for step in pipeline.steps] == [
        ("first", {"a": 1, "b": 5}),
        ("second", {}),
        ("new", {}),
    ]
    assert (pipeline.version, pipeline.description, pipeline.pool) == ("3-extended", "Base.", "wavefront")
    assert (pipeline.time_limit_s, list_payloads(pipeline.afterburner)) == (9, ["slow"])
    assert registry.get("base").steps[0].config == {"a": 1, "b": 2}


def test_a_new_step_goes_before_the_inherited_one_that_follows_it(load):
    registry = load("{name: base, extends: base, steps: [{payload: new}, {payload: second}, {payload: last}]}", BASE)
    assert list_payloads(registry.get("base").steps) == ["first", "new", "second", "last"]


@pytest.mark.parametrize("separator", ["|", ", "], ids=["in several folders", "in one folder, as in a recording"])
def test_the_extensions_of_a_site_and_of_a_package_add_up(load, separator):
    layers = [
        "{name: deep, extends: quicklook, afterburner: [{payload: slow}]}",
        "{name: quicklook, extends: quicklook, steps: [{payload: of_site}]}",
        "{name: quicklook, extends: quicklook, steps: [{payload: of_package}]}",
    ]
    registry = load(*separator.join(layers).split("|"))
    for name in ("quicklook", "deep"):
        assert list_payloads(registry.get(name).steps) == ["isr", "quality", "of_package", "of_site"]
    assert list_payloads(registry.get("deep_after").steps) == ["isr", "slow"]


def test_a_pipeline_that_builds_calibs_can_be_extended(load):
    pipeline = load("{name: build_bias, extends: build_bias, time_limit_s: 5}").get("build_bias")
    assert (pipeline.builds, pipeline.time_limit_s) == ("bias", 5)


def test_only_an_extension_of_the_same_name_inherits_the_entries_of_rubintv(load):
    base = "{name: aos_a, extends: wavefront, rubintv_entries: [AOS_TIE]}"
    registry = load("{name: aos_a, extends: aos_a}, {name: aos_b, extends: aos_a}", base)
    assert [registry.get(name).rubintv_entries for name in ("aos_a", "aos_b")] == [("AOS_TIE",), ()]


@pytest.mark.parametrize(
    ("pipelines", "message"),
    [
        ("{name: own, extends: quiklook}", r"pipelines.0.extends: no other pipeline .* did you mean quicklook\?"),
        ("{name: own, extends: own}", "no other pipeline is named own"),
        ("{name: a, extends: b}, {name: b, extends: a}", "a and b extend each other"),
        (
            "{name: own, extends: quicklook, afterburner: [{payload: quality}]}",
            "quality is one of the pipeline's steps",
        ),
        ("{name: own, version: '1', description: d, steps: []}", "pipelines.0.steps: must not be empty"),
        ("{name: own, extend: quicklook}", r"did you mean extends\?"),
        ("{name: own, extends: quicklook, steps: [{payload: qualty}]}", "steps.qualty.payload: no payload named"),
        ("{name: own, extends: quicklook, steps: [{payload: isr, config: {bais: no}}]}", "steps.isr.config: isr.bais"),
    ],
)
def test_a_mistake_is_named_with_its_file(load, pipelines, message):
    with pytest.raises(ConfigurationError, match=message) as caught:
        check_pipelines(load(pipelines))
    assert "site.yaml" in caught.value.message


def test_the_summit_extends_the_quick_look_and_gets_the_hash_of_a_full_copy(load):
    values = yaml.safe_load((ROOT / "k8s/chart/values-summit.yaml").read_text())
    (own,) = yaml.safe_load(values["files"]["pipelines"]["quicklook.yaml"])["pipelines"]
    copy = own | {"extends": None, "steps": [{"payload": "isr"}, *own["steps"]]}
    extended, copied = (load(yaml.safe_dump(one, default_flow_style=True)).get("quicklook") for one in (own, copy))
    assert extended.extends == "quicklook"
    assert (resolved_hash(extended), extended.config_hash) == (resolved_hash(copied), copied.config_hash)
