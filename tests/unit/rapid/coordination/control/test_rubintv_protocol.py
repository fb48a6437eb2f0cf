"""The translation between the values of RubinTV's admin page and the control state."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rapid.coordination.control.models import ControlState
from rapid.coordination.control.rules import as_patch, patch_state, validate_state
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.models import Pipeline, Rule
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError
from rapid.rubin.rubintv.admin_protocol import CONTROLS, MAX_READBACK_LENGTH, PREFIX, format_rejection

CAMERA = load_camera("LSSTCam")
REGISTRY = default_pipeline_registry()


def apply_command(name: str, text: str, registry=REGISTRY) -> ControlState:
    control = CONTROLS[f"{PREFIX}{name}"]
    state = patch_state(ControlState(), as_patch({control.path: control.parse(text, CAMERA, registry)}))
    validate_state(state, CAMERA, registry)
    return state


@pytest.mark.parametrize(
    ("text", "n_detectors"),
    [
        ("ALL", 189), ("RAFT_CHECKERBOARD", None), ("CCD_CHECKERBOARD", 96), ("5_ON_A_DIE", 45), ("MINIMAL", 45),
        ("ULTRA_MINIMAL", 17), ("ALL_UNVIGNETTED", None), ("5-on-a-die", 45), ("ultra-minimal", 17),
    ],
)  # fmt: skip
def test_every_chip_selection_of_the_page_is_valid(text, n_detectors):
    from rapid.definitions.patterns import parse_pattern

    detectors = parse_pattern(apply_command("CHIP_SELECTION", text).pattern).detectors(CAMERA)
    assert detectors
    assert n_detectors in {None, len(detectors)}


@pytest.mark.parametrize(
    ("text", "mode"),
    [
        ("CONSTANT", "constant"),
        ("ALTERNATING", "alternating"),
        ("ALTERNATING_IN_TWOS", "alternating_by_twos"),
        ("alternating_in_twos", "alternating_by_twos"),
        ("ALTERNATING_BY_TWOS", "alternating_by_twos"),
    ],
)
def test_every_selection_strategy_of_the_page_is_valid(text, mode):
    state = apply_command("VISIT_PROCESSING_MODE", text)
    assert state.visit_mode.value == mode
    back = CONTROLS[f"{PREFIX}VISIT_PROCESSING_MODE"].format(state, CAMERA, REGISTRY)
    assert apply_command("VISIT_PROCESSING_MODE", back) == state


def test_a_site_that_adds_a_wavefront_pipeline_can_choose_it_from_the_page():
    tie = Pipeline.model_validate({**REGISTRY.pipelines[0].model_dump(), "name": "aos_tie"})
    fam = Pipeline.model_validate({**REGISTRY.pipelines[0].model_dump(), "name": "aos_fam_tie"})
    registry = REGISTRY.model_copy(update={"pipelines": (*REGISTRY.pipelines, tie, fam)})
    for text in ("TIE", "tie", "AOS_TIE"):
        assert apply_command("AOS_PIPELINE", text, registry).wavefront_pipeline == "aos_tie"
    assert apply_command("AOS_FAM_PIPELINE", "TIE", registry).pipelines == {"cwfs": "aos_fam_tie"}
    control = CONTROLS[f"{PREFIX}AOS_PIPELINE"]
    assert control.make_readback("TIE") == "AOS_TIE"
    assert control.format(apply_command("AOS_PIPELINE", "TIE", registry), CAMERA, registry) == "AOS_TIE"
    with pytest.raises(ConfigurationError, match="known: "):
        apply_command("AOS_PIPELINE", "TIE")


def make_summit_registry(**entries: list[str]):
    """Return a registry whose rules run both wavefront pipelines, with further pipelines that have menu entries."""
    template = REGISTRY.get("wavefront").model_dump()
    added = [Pipeline(**template | {"name": name, "rubintv_entries": listed}) for name, listed in entries.items()]
    rules = (
        Rule(pipeline="wavefront", beside=True, purposes={"WAVEFRONT"}, image_types={"science"}),
        Rule(pipeline="wavefront_fam", beside=True, purposes={"SCIENCE"}, image_types={"cwfs"}),
    )
    return REGISTRY.model_copy(update={"pipelines": (*added, *REGISTRY.pipelines), "rules": (*rules, *REGISTRY.rules)})


def read_menus(state: ControlState, registry) -> list[str]:
    return [CONTROLS[f"{PREFIX}{menu}_PIPELINE"].format(state, CAMERA, registry) for menu in ("AOS", "AOS_FAM")]


def test_the_menus_read_back_the_wavefront_pipelines_that_run():
    registry, danish = make_summit_registry(), ["AOS_DANISH", "AOS_FAM_DANISH"]
    assert read_menus(ControlState(), registry) == danish
    assert read_menus(ControlState(pipelines={"cwfs": "quicklook"}), registry) == danish
    assert apply_command("AOS_FAM_PIPELINE", "DANISH", registry).pipelines == {"cwfs": "wavefront_fam"}
    assert read_menus(ControlState(), registry.model_copy(update={"rules": registry.rules[-1:]})) == ["", ""]


def test_a_site_maps_further_entries_of_either_menu():
    registry = make_summit_registry(aos_binned=["AOS_WCS_DANISH_BIN_2", "AOS_REFIT_WCS"], aos_full=["AOS_FAM_DANISH"])
    corners = apply_command("AOS_PIPELINE", "REFIT_WCS", registry)
    assert corners.wavefront_pipeline == "aos_binned"
    assert read_menus(corners, registry) == ["AOS_WCS_DANISH_BIN_2", "AOS_FAM_WAVEFRONT_FAM"]
    assert read_menus(apply_command("AOS_FAM_PIPELINE", "DANISH", registry), registry)[1] == "AOS_FAM_DANISH"
    with pytest.raises(ConfigurationError, match="aos_fam_refit_wcs"):
        apply_command("AOS_FAM_PIPELINE", "REFIT_WCS", registry)
    with pytest.raises(ValueError, match="must begin with wavefront or aos_"):
        make_summit_registry(binned=["AOS_TIE"])


@pytest.mark.parametrize(("text", "detector"), [("94", 94), ("R22_S11", 94), ("r22_s11", 94), ("0", 0)])
def test_the_witness_is_named_by_number_or_name(text, detector):
    assert apply_command("WITNESS_DETECTOR", text).witness_detector == detector


@pytest.mark.parametrize("text", ["", "999", "-1", "R99_S00", "94.0", "9" * 100, "٩٤"])
def test_an_unknown_witness_detector_is_refused(text):
    with pytest.raises(ConfigurationError):
        apply_command("WITNESS_DETECTOR", text)


@given(
    st.sampled_from(sorted(CONTROLS)),
    st.text(max_size=40) | st.binary(max_size=40).map(lambda b: b.decode(errors="replace")),
)
def test_any_value_is_accepted_or_rejected_in_one_short_line(key, text):
    control = CONTROLS[key]
    try:
        state = apply_command(key.removeprefix(PREFIX), text)
    except ConfigurationError as error:
        shown = format_rejection(error.message)
        assert shown.startswith("REJECTED: ")
        assert len(shown) <= MAX_READBACK_LENGTH
        assert "\n" not in shown
    else:
        assert control.format(state, CAMERA, REGISTRY)
