"""Rubin's scripts take each series one image at a time, and say in REASON what it is for."""

from datetime import UTC, timedelta

import pytest

from payloads.focus.joint_sites import choose_partner
from payloads.verdict.verdict import Judgement, Verdict
from rapid.coordination.requests.decide import ExposureMetadata, find_members
from rapid.coordination.requests.selection import Selection
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.purpose import find_purpose
from rapid.definitions.exposure.translate import translate
from rapid.head.calibs.decide import find_grouped_sequences
from replay.simulated.night import primary_header
from replay.simulated.plan import make_plan
from tests.support.records import make_summary

FLATS = {"kind": "flat", "n": 3, "physical_filter": "i_39"}
VISIT = {"kind": "science", "n": 1, "physical_filter": "i_39"}
PAIR = {"kind": "donut_pair", "physical_filter": "i_39"}


def take(*blocks, camera="LSSTCam", **cards):
    """Return the summaries of some blocks, each made when its exposure ends."""
    definition, summaries = load_camera(camera), []
    for exposure in make_plan({"camera": camera, "day_obs": 20261120, "blocks": blocks}).exposures():
        info = translate(primary_header(exposure, definition, definition.by_id[94]) | cards, camera=definition)
        summary = make_summary(
            info.seq_num,
            image_type=info.image_type.value,
            pipeline=info.image_type.value if info.image_type.is_calibration else "quicklook",
            info=info.to_stored(),
            metrics={"image_median_electron_median": exposure.level_e},
            gathered_at=info.end.replace(tzinfo=UTC),
            verdict=Verdict(judgement=Judgement.GOOD),
        )
        summaries.append(summary)
    return summaries


def list_builds(summaries, *, after_s):
    sequences = find_grouped_sequences(summaries, now=summaries[-1].gathered_at + timedelta(seconds=after_s))
    return [(sequence.kind, len(sequence.exposure_ids)) for sequence in sequences if sequence.is_complete]


@pytest.mark.parametrize(
    ("image_type", "reason", "purpose"),
    [
        ("science", "field_survey_science", "science"),
        ("science", "too_GW_case_large_1_i3", "science"),
        ("acq", "INFOCUS_initial_alignment", "alignment"),
        ("acq", "INFOCUS_sensitivity_m2_b7", "test"),
        ("acq", "INFOCUS_quintuplet_donut_size_independence_test", "test"),
        ("acq", "CBP_filter_scan", "test"),
        ("cwfs", "INTRA_sensitivity_m2_b7", "focus"),
        ("bias", "lsstcam-usdf-checkout", "calibration"),
        ("dark", "persistence", "test"),
        ("flat", "min_daily_flat", "calibration"),
        ("flat", "comcam_twilight_flat", "calibration"),
        ("flat", "PTC Stability - low level", "test"),
        ("unknown", None, "test"),
    ],
)
def test_the_reasons_of_the_real_blocks_give_their_purpose(image_type, reason, purpose):
    assert find_purpose(image_type, {"camera": "LSSTCam", "reason": reason}) == purpose


def test_a_rule_of_the_site_precedes_the_packaged_ones(tmp_path):
    path = tmp_path / "LSSTCam.yaml"
    path.write_text("base: LSSTCam\npurposes: [{purpose: calibration, image_types: flat, reasons: Single_LED*}]")
    flats = FLATS | {"reason": "single_led_flat_M730L5"}
    assert list_builds(take(flats), after_s=600) == []
    assert list_builds(take(flats, camera=str(path)), after_s=600) == [("flat", 3)]


def test_darks_wait_through_the_pauses_of_their_script_until_another_exposure_follows():
    darks = {"kind": "dark", "n": 3, "exposure_time_s": 38, "pause_s": 30}
    assert list_builds(take(darks), after_s=80) == []
    assert list_builds(take(darks), after_s=600) == [("dark", 3)]
    assert list_builds(take(darks, VISIT), after_s=0) == [("dark", 3)]


@pytest.mark.parametrize("reason", ["daily_ptc", "CBP_focus_sweep", "mono_i_band", "flat_off_i_band"])
def test_flats_for_another_purpose_give_no_master_flat(reason):
    assert list_builds(take(FLATS | {"reason": reason}), after_s=600) == []


@pytest.mark.parametrize(("dim_lamp", "kinds"), [(1.0, ["linearity", "ptc"]), (0.6, ["ptc"])])
def test_a_transfer_curve_gives_the_linearity_only_with_one_lamp_current(dim_lamp, kinds):
    pairs = [
        FLATS | {"n": 2, "reason": "daily_ptc", "exposure_time_s": time_s, "level_e": 2500 * time_s * current}
        for time_s, current in ((20, 1.0), (1, dim_lamp), (40, 1.0), (9, dim_lamp))
    ]
    assert list_builds(take(*pairs), after_s=600) == [(kind, 8) for kind in kinds]


def test_a_request_for_a_group_waits_until_another_script_has_followed():
    summaries = take(FLATS, VISIT)
    selection = Selection.model_validate({"group": {"group_id": summaries[0].series.name}})

    def find(*indices):
        arrived = (summaries[index] for index in indices)
        known = {
            one.exposure: ExposureMetadata(one.exposure, one.image_type, one.metadata.group_id, 1, 1) for one in arrived
        }
        return find_members(selection, known)

    assert not any(find(*indices).is_complete for indices in [(0,), (0, 1, 2), (0, 2, 3), (0, 1, 3)])
    assert find(0, 1, 2, 3).n_wanted == 3


@pytest.mark.parametrize("cards", [{}, {"REASON": None}, {"GROUPID": "one for all"}], ids=str)
def test_a_pair_never_takes_a_half_of_the_previous_one(cards):
    summaries = take(PAIR, VISIT, PAIR, **cards)
    assert all(summary.metadata.focus_z_mm < 0 for summary in summaries)
    assert choose_partner(summaries[3], summaries[:4]) is None
    assert [choose_partner(summaries[index], summaries).seq_num for index in (0, 1, 3, 4)] == [2, 1, 5, 4]


def test_a_script_with_a_slow_readout_is_awaited():
    pace = timedelta(minutes=3)
    summaries = take({"kind": "bias", "n": 3})
    start = summaries[0].gathered_at
    for index, summary in enumerate(summaries):
        summary.info |= {"begin": (start + index * pace).replace(tzinfo=None).isoformat(), "group_size": None}
        summary.gathered_at = start + (index + 1) * pace
    assert list_builds(summaries, after_s=pace.total_seconds()) == []
    assert list_builds(summaries, after_s=2 * pace.total_seconds()) == [("bias", 3)]
