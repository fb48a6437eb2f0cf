"""The validation of a control state, and the merging of patches into it."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rapid.coordination.control.models import ControlChange, ControlState
from rapid.coordination.control.rules import as_patch, changed_fields, merge, patch_state, validate_state
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError

CAMERA = load_camera("LSSTCam")
REGISTRY = default_pipeline_registry()


def apply_and_validate(patch: object, state: ControlState | None = None) -> ControlState:
    state = patch_state(state or ControlState(), patch)
    validate_state(state, CAMERA, REGISTRY)
    return state


@pytest.mark.parametrize(
    ("patch", "field", "says"),
    [
        ({"patern": "all"}, "patern", "did you mean pattern"),
        ({"patern": None}, "patern", "did you mean pattern"),
        ({"timeouts": {"gather": None}}, "timeouts.gather", "did you mean gather_s"),
        ({"pipelines": {"sciense": None}}, "pipelines.sciense", "did you mean science"),
        ({"timeouts": {"gather": 5}}, "timeouts.gather", "did you mean gather_s"),
        ({"timeouts": 5}, "timeouts", "mapping"),
        ({"timeouts": {"gather_s": 0}}, "timeouts.gather_s", "greater than 0"),
        ({"timeouts": {"gather_s": "soon"}}, "timeouts.gather_s", "number"),
        ({"timeouts": {"gather_s": float("nan")}}, "timeouts.gather_s", ""),
        ({"timeouts": {"gather_s": float("inf")}}, "timeouts.gather_s", ""),
        ({"timeouts": {"gather_s": True}}, "timeouts.gather_s", "true or false"),
        ({"timeouts": {"gather_s": 60, "regather_s": 5}}, "timeouts", "regather_s"),
        ({"pattern": "all &"}, "pattern", "column"),
        ({"pattern": "R99"}, "pattern", "R99"),
        ({"pattern": "all - all"}, "pattern", "selects no detector"),
        ({"pattern": ""}, "pattern", ""),
        ({"pattern": "(" * 5000}, "pattern", ""),
        ({"pattern": ["all"]}, "pattern", "text"),
        ({"visit_mode": "sometimes"}, "visit_mode", "constant"),
        ({"worker_mode": "lazy"}, "worker_mode", "waiting"),
        ({"pipelines": {"science": "quiklook"}}, "pipelines.science", "did you mean quicklook"),
        ({"pipelines": {"science": "build_bias"}}, "pipelines.science", "single images"),
        ({"pipelines": {"scienc": "quicklook"}}, "pipelines.scienc", "science"),
        ({"wavefront_pipeline": "../etc"}, "wavefront_pipeline", "known"),
        ({"witness_detector": 205}, "witness_detector", "0 to 204"),
        ({"witness_detector": -1}, "witness_detector", "greater"),
        ({"guaranteed": [20261120]}, "guaranteed", "exposure id"),
        ({"guaranteed": [2026134000001]}, "guaranteed", "exposure id"),
        ({"guaranteed": "all"}, "guaranteed", ""),
        ({"patterns": {"all": "R22"}}, "patterns.all", "built-in pattern"),
        ({"patterns": {"../x": "R22"}}, "patterns.../x", "lower-case letters"),
        ({"patterns": {"r22": "R11"}}, "patterns.r22", "raft"),
        ({"patterns": {"mine": "yours", "yours": "mine"}}, "patterns.mine", "refer to each other in a cycle"),
        ({"patterns": {"mine": "R99"}}, "patterns.mine", "R99"),
        ({"shedding": {"step_up_at": 2.0}}, "shedding", "below step_down_at"),
        ({"shedding": {"ladder": ["minimal", "R99"]}}, "shedding.ladder.1", "R99"),
        ({"guaranteed_header": "a key"}, "guaranteed_header", "required format"),
        ([], "change", "object"),
        ("pattern=all", "change", "object"),
        (None, "change", "object"),
    ],
)  # fmt: skip
def test_a_refusal_names_the_field(patch, field, says):
    with pytest.raises(ConfigurationError) as refused:
        apply_and_validate(patch)
    assert refused.value.field == field
    assert says in refused.value.message


@pytest.mark.parametrize("camera", ["LSSTCam", "LATISS", "LSSTComCam", "LSST-TS8", "TestCam205"])
def test_the_defaults_are_valid_for_every_camera(camera):
    validate_state(ControlState(), load_camera(camera), REGISTRY)


def test_a_patch_changes_the_named_fields_and_null_resets_them():
    state = apply_and_validate(
        {"pattern": "minimal", "timeouts": {"gather_s": 8}, "pipelines": {"science": "quicklook"}}
    )
    assert (state.pattern, state.timeouts.gather_s) == ("minimal", 8)
    back = apply_and_validate({"pattern": None, "timeouts": {"gather_s": None}, "pipelines": {"science": None}}, state)
    assert back == ControlState()


def test_a_saved_pattern_can_be_used_at_once():
    state = apply_and_validate({"patterns": {"mine": "R22 | R11"}, "pattern": "mine - R11_S00"})
    with pytest.raises(ConfigurationError, match="mine"):
        apply_and_validate({"patterns": {"mine": None}}, state)


@pytest.mark.parametrize(
    ("word", "mode"), [("MURDEROUS", "preempting"), ("Consuming", "consuming"), ("WAITING", "waiting")]
)
def test_modes_are_accepted_under_their_legacy_names(word, mode):
    assert apply_and_validate({"worker_mode": word}).worker_mode.value == mode


def test_fields_by_dotted_path_are_a_patch():
    assert as_patch({"timeouts.gather_s": 8, "pattern": "all"}) == {"timeouts": {"gather_s": 8}, "pattern": "all"}


@pytest.mark.parametrize("fields", [{"a..b": 1}, {"": 1}, {".": 1}, {"a": 1, "a.b": 2}, {"a.b": 2, "a": 1}])
def test_contradicting_paths_are_refused(fields):
    with pytest.raises(ConfigurationError):
        as_patch(fields)


PATCHES = st.fixed_dictionaries(
    {},
    optional={
        "pattern": st.sampled_from(["all", "minimal", "R22 | R11", "ccd_checkerboard"]),
        "visit_mode": st.sampled_from(["constant", "alternating"]),
        "pipelines": st.dictionaries(
            st.sampled_from(["science", "cwfs"]), st.sampled_from(["quicklook", "donut", None])
        ),
        "timeouts": st.fixed_dictionaries({}, optional={"gather_s": st.floats(0.1, 5) | st.none()}),
        "patterns": st.dictionaries(st.sampled_from(["mine", "yours"]), st.sampled_from(["R22", "R33", None])),
        "witness_detector": st.integers(0, 204) | st.none(),
        "guaranteed": st.lists(st.integers(2026112000001, 2026112000099), max_size=4),
    },
)


@given(st.lists(PATCHES, max_size=5))
def test_the_log_alone_leads_to_the_same_state(patches):
    state, changes = ControlState(), []
    for version, patch in enumerate(patches, start=1):
        new = apply_and_validate(patch, state)
        fields = changed_fields(state.model_dump(mode="json"), new.model_dump(mode="json"))
        changes.append(
            ControlChange(
                version=version,
                changed_by="x",
                changed_ms=version,
                door="cli",
                before={path: old for path, (old, _) in fields.items()},
                after={path: value for path, (_, value) in fields.items()},
            )
        )
        state = new
    stored = [ControlChange.model_validate_json(change.model_dump_json()) for change in changes]
    replayed = ControlState()
    for change in stored:
        replayed = patch_state(replayed, as_patch(change.after))
    assert replayed == state


JSON_VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-10, 2**70) | st.floats() | st.text(max_size=12),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=12), inner, max_size=3),
    max_leaves=8,
)
FIELD_NAMES = st.sampled_from([*ControlState.model_fields, "science", "gather_s", "ladder", "mine"]) | st.text(
    max_size=8
)


@given(
    st.dictionaries(FIELD_NAMES, JSON_VALUES | st.dictionaries(FIELD_NAMES, JSON_VALUES, max_size=3), max_size=4)
    | JSON_VALUES
)
def test_any_patch_is_valid_or_refused_with_a_field(patch):
    try:
        state = apply_and_validate(patch)
    except ConfigurationError as refused:
        error = refused
    else:
        error = None
    if error is not None:
        assert error.field
        assert error.message.strip()
        return
    assert ControlState.model_validate_json(state.model_dump_json()) == state
    json.dumps(state.model_dump(mode="json"), allow_nan=False)


@given(
    st.dictionaries(st.text(max_size=3), JSON_VALUES, max_size=4),
    st.dictionaries(st.text(max_size=3), JSON_VALUES, max_size=4),
)
def test_merging_modifies_neither_argument(document, patch):
    copies = json.dumps(document), json.dumps(patch)
    merged = merge(document, patch)
    assert (json.dumps(document), json.dumps(patch)) == copies
    assert not [name for name, value in patch.items() if value is None and name in merged]
