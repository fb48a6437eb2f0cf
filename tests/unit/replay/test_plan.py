"""Tests of night plans: the exposures that they produce and the errors that they report."""

import itertools
from pathlib import Path

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.errors import ConfigurationError
from replay.commands.simulate import simulate
from replay.demo import NIGHTS, prepare_folder
from replay.recording.files import read_recording
from replay.simulated.night import primary_header
from replay.simulated.plan import NightPlan, load_plan
from replay.simulated.recording_of_plan import recording_of_plan


@pytest.mark.parametrize("path", sorted(NIGHTS.glob("*.yaml")), ids=lambda path: path.stem)
def test_packaged_nights_are_valid(path: Path):
    exposures = load_plan(path).exposures()
    assert [e.seq_num for e in exposures] == list(range(1, len(exposures) + 1))
    assert all(later.begin > earlier.begin for earlier, later in itertools.pairwise(exposures))


def test_the_default_night_begins_with_a_picture_of_the_sky_and_has_every_kind():
    kinds = [e.image_type for e in load_plan(NIGHTS / "every_kind.yaml").exposures()]
    assert kinds[:2] == [ImageType.SCIENCE, ImageType.BIAS]
    assert {ImageType.DARK, ImageType.FLAT, ImageType.SCIENCE, ImageType.FOCUS, ImageType.CWFS} <= set(kinds)


def test_rubins_images_are_commands_of_their_own_and_a_sweep_has_its_positions():
    plan = NightPlan.model_validate(
        {"camera": "LSSTComCam", "day_obs": 20261120, "blocks": [
            {"kind": "focus_sweep", "positions_mm": [-0.1, 0.0, 0.1], "physical_filter": "r_03"},
            {"kind": "donut_pair", "physical_filter": "r_03"},
            {"kind": "science", "n": 2, "physical_filter": "r_03", "missing": {1: [0, 8]}},
        ]}
    )  # fmt: skip
    sweep, pair, science = plan.exposures()[:3], plan.exposures()[3:5], plan.exposures()[5:]
    assert [(e.group_index, e.group_size, e.focus_z_mm) for e in sweep] == [(1, 1, -0.1), (1, 1, 0.0), (1, 1, 0.1)]
    assert [e.focus_z_mm for e in pair] == [-1.5, 1.5]
    assert science[0].detectors == tuple(range(9))
    assert science[1].detectors == tuple(range(1, 8))


@pytest.mark.parametrize(
    ("text", "field"),
    [
        pytest.param("camera: LSSTComCam\nday_obs: 1\nblocks: [{kind: bias, n: 1}]", "day_obs", id="no such day"),
        pytest.param(
            "camera: LSSTComCam\nday_obs: 20261399\nblocks: [{kind: bias, n: 1}]", "day_obs", id="a 13th month"
        ),
        pytest.param("camera: LSSTComCam\nday_obs: 20261120\nblocks: []", "blocks", id="nothing to take"),
        pytest.param(
            "camera: LSSTComCam\nday_obs: 20261120\nblocks: [{kind: bias, n: 0}]", "blocks.0.bias.n", id="none"
        ),
        pytest.param("camera: LSSTComCam\nday_obs: 20261120\nblocks: [{kind: x}]", "blocks.0", id="unknown block"),
        pytest.param("camera: [", "plan", id="not YAML"),
        pytest.param("", "plan", id="an empty file"),
        pytest.param(
            "camera: LSSTComCam\nday_obs: 20261120\ncadence_s: .inf\nblocks: [{kind: bias, n: 1}]",
            "cadence_s",
            id="infinite cadence",
        ),
        pytest.param(
            "camera: LSSTComCam\nday_obs: 20261120\nblocks: [{kind: dark, n: 1, exposure_time_s: .inf}]",
            "blocks.0.dark.exposure_time_s",
            id="an exposure without end",
        ),
        pytest.param(
            "camera: LSSTComCam\nday_obs: 20261120\nseed: -1\nblocks: [{kind: bias, n: 1}]",
            "seed",
            id="a negative seed",
        ),
    ],
)
def test_a_mistake_names_the_field(tmp_path, text, field):
    (tmp_path / "plan.yaml").write_text(text)
    with pytest.raises(ConfigurationError) as caught:
        load_plan(tmp_path / "plan.yaml")
    assert caught.value.field.startswith(field)


def test_the_fields_that_are_named_are_those_of_the_block(tmp_path):
    text = "camera: LSSTComCam\nday_obs: 20261120\nblocks: [{kind: flat, n: 1, transparency: 1}]"
    (tmp_path / "plan.yaml").write_text(text)
    with pytest.raises(ConfigurationError, match=r"known: .*kind, n, physical_filter, level_e"):
        load_plan(tmp_path / "plan.yaml")


def test_a_detector_the_camera_does_not_have_is_refused():
    plan = NightPlan.model_validate(
        {"camera": "LSSTComCam", "day_obs": 20261120, "detectors": [9], "blocks": [{"kind": "bias", "n": 1}]}
    )
    with pytest.raises(ConfigurationError, match="no detector '9'"):
        plan.exposures()


def test_detectors_are_accepted_by_number_name_or_raft():
    blocks = [{"kind": "science", "n": 1, "physical_filter": "r_57", "missing": {0: ["r22s11"]}}]
    fields = {"camera": "LSSTCam", "day_obs": 20261120, "blocks": blocks}
    (exposure,) = NightPlan.model_validate(fields | {"detectors": ["R22", 23, "150"]}).exposures()
    assert exposure.detectors == (90, 91, 92, 93, 95, 96, 97, 98, 23, 150)


SCIENCE_BLOCK = {"kind": "science", "n": 2, "physical_filter": "r_03"}


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        pytest.param({"camera": "NoCam"}, "camera: no camera named NoCam", id="no such camera"),
        pytest.param({"detectors": [3, 3]}, "detectors: detector 3 is listed twice", id="a detector twice"),
        pytest.param({"first_seq_num": 99_999}, "blocks: 2 exposures from 99999 on", id="too many for one day"),
        pytest.param(
            {"blocks": [SCIENCE_BLOCK | {"physical_filter": "r_57"}]},
            "blocks.0.science.physical_filter: LSSTComCam has no r_57",
            id="another camera's filter",
        ),
        pytest.param(
            {"blocks": [SCIENCE_BLOCK | {"missing": {1: [9]}}]},
            "missing.1: LSSTComCam has no detector '9'",
            id="unknown missing detector",
        ),
        pytest.param(
            {"blocks": [SCIENCE_BLOCK | {"missing": {2: [8]}}]},
            "missing: 2 is not an index in a block of 2",
            id="unknown missing index",
        ),
        pytest.param(
            {"blocks": [SCIENCE_BLOCK | {"missing": {0: [*range(9)]}}]},
            "missing.0: leaves no detector",
            id="all missing",
        ),
    ],
)
def test_a_plan_that_does_not_fit_the_camera_is_refused_with_the_field(change, complaint):
    plan = NightPlan.model_validate({"camera": "LSSTComCam", "day_obs": 20261120, "blocks": [SCIENCE_BLOCK]} | change)
    with pytest.raises(ConfigurationError, match=complaint):
        recording_of_plan(plan)


@pytest.mark.parametrize("camera", ["LATISS", "LSSTComCam", "LSSTCam", "LSST-TS8"])
def test_a_night_without_a_filter_takes_one_of_the_camera(camera, tmp_path):
    simulate(camera=camera, exposures=1, recording=tmp_path / "night.zip")
    assert (tmp_path / "night.zip").is_file()


def test_a_grating_beside_a_filter_is_taken_as_it_is():
    fields = {
        "camera": "LATISS",
        "day_obs": 20261120,
        "blocks": [SCIENCE_BLOCK | {"physical_filter": "empty_1~holo4_003"}],
    }
    assert NightPlan.model_validate(fields).exposures()[0].physical_filter == "empty_1~holo4_003"


def test_a_demo_never_empties_a_folder_it_did_not_make(tmp_path):
    (tmp_path / "precious").write_text("x")
    with pytest.raises(ConfigurationError, match="no demo made"):
        prepare_folder(tmp_path)
    fresh = tmp_path / "fresh"
    prepare_folder(fresh)
    (fresh / "raws").mkdir()
    (fresh / "notes.txt").touch()
    prepare_folder(fresh)
    assert ((fresh / "raws").exists(), (fresh / "notes.txt").exists()) == (False, True)


def test_seeing_and_clouds_follow_their_history_and_focus_drifts():
    plan = NightPlan.model_validate(
        {
            "camera": "LSSTComCam",
            "day_obs": 20261120,
            "focus_drift_um": 20.0,
            "seeing_history_arcsec": [0.6, 1.2],
            "transparency_history": [1.0, 0.2, 1.0],
            "blocks": [{"kind": "bias", "n": 2}, {"kind": "science", "n": 5, "physical_filter": "r_03"}],
        }
    )
    bias, *_, last = plan.exposures()
    sky = plan.exposures()[2:]
    assert [e.transparency for e in sky] == pytest.approx([1.0, 0.6, 0.2, 0.6, 1.0])
    # A variation of six percent is added to the history.
    assert [e.seeing_arcsec for e in sky] == pytest.approx([0.6, 0.75, 0.9, 1.05, 1.2], rel=0.07)
    assert last.best_focus_mm - bias.best_focus_mm == pytest.approx(0.020)
    assert not bias.sees_sky


@pytest.mark.parametrize(
    ("camera", "instrument"), [("LSSTCam", "LSSTCam"), ("LSSTComCam", "ComCam"), ("LATISS", "LATISS")]
)
def test_headers_are_as_the_observatorys_own_translators_expect_them(camera, instrument):
    definition = load_camera(camera)
    plan = NightPlan.model_validate(
        {
            "camera": camera,
            "day_obs": 20261120,
            "blocks": [{"kind": "science", "n": 1, "physical_filter": definition.filters[2]}],
        }
    )
    header = primary_header(plan.exposures()[0], definition, definition.detectors[0])
    assert (header["INSTRUME"], header["ROTCOORD"]) == (instrument, "sky")
    # If DATE were the start of the exposure, the translators would distrust the clock and use horizon coordinates.
    assert header["DATE-OBS"] < header["DATE-END"] < header["DATE"]
    assert load_camera(str(header["INSTRUME"])) is definition


def test_a_packaged_plan_is_found_by_name_with_the_camera_beside_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    plan = load_plan(Path("small_telescope"))
    assert load_camera(plan.camera).name == "PracticeCam"
    with pytest.raises(ConfigurationError, match="large_telescope"):
        load_plan(Path("large_telescope"))


@pytest.mark.parametrize("cards", [{"lower": 1}, {"TOOLONGKEY": 1}, {"OBSERVER": "José"}, {"OBSERVER": "x" * 69}])
def test_a_header_card_that_fits_cannot_hold_is_refused(cards):
    with pytest.raises(ValueError, match="header_cards"):
        NightPlan(camera="LATISS", day_obs=20261120, blocks=[{"kind": "bias", "n": 1}], header_cards=cards)


def test_the_day_on_the_command_line_overrides_that_of_a_plan(tmp_path):
    simulate(NIGHTS / "small_telescope.yaml", day_obs=20260615, recording=tmp_path / "night.zip")
    assert {exposure_id // 100_000 for exposure_id in read_recording(tmp_path / "night.zip").exposures} == {20260615}


def test_options_that_a_plan_leaves_without_effect_are_named(tmp_path, capsys):
    simulate(NIGHTS / "small_telescope.yaml", exposures=3, seeing=2.0, recording=tmp_path / "night.zip")
    assert "ignored without --camera: --exposures, --seeing." in capsys.readouterr().err


def test_a_faulty_amplifier_may_be_given_by_the_name_of_its_detector():
    def read_dead_amps(detector):
        block = {"kind": "science", "n": 1, "physical_filter": "r_03", "causes": {"dead_amps": {detector: ["C10"]}}}
        plan = NightPlan.model_validate({"camera": "LSSTComCam", "day_obs": 20261120, "blocks": [block]})
        return plan.exposures()[0].causes.dead_amps

    assert read_dead_amps("R22_S11") == read_dead_amps(4) == {4: ("C10",)}
    with pytest.raises(ConfigurationError, match="dead_amps"):
        read_dead_amps("R99_S11")
