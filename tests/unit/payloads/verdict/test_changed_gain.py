"""A changed gain is a fault of the electronics, costs its area once, and is no shadow."""

import pytest

from tests.support.verdict.lsstcam_rows import CAMERA, SCIENCE, judge_after, make_rows

RAFT = [detector for detector in SCIENCE if CAMERA.by_id[detector].raft == "R22"]


@pytest.mark.parametrize("n_earlier", [0, 4])
@pytest.mark.parametrize("gain", [0.5, 0.85, 1.5])
def test_the_amplifiers_of_a_raft_with_another_gain_are_named(gain, n_earlier):
    causes, area = judge_after(make_rows(9, {detector: {"gain": gain} for detector in RAFT}), n_earlier)
    assert causes.keys() == {"changed_gain"}
    assert area == pytest.approx(1 - 9 / 189, abs=0.003)


def test_the_halo_of_a_bright_star_is_no_changed_gain():
    rows = make_rows(9)
    for name, level, scatter in (("C02", 1.15, 1.3), ("C03", 1.3, 1.3), ("C04", 1.15, 1.3)):
        amp = rows[SCIENCE.index(RAFT[4])].amps[name]
        amp["image_median_electron"] *= level
        amp["image_stdev_electron"] *= scatter
    assert "changed_gain" not in judge_after(rows, 0)[0]


def test_one_amplifier_is_named():
    rows = make_rows(9)
    amp = rows[SCIENCE.index(RAFT[4])].amps["C03"]
    amp.update({name: 1.4 * value for name, value in amp.items()})
    assert judge_after(rows, 4)[0]["changed_gain"].components == ("R22_S11 C03",)


@pytest.mark.parametrize("n_earlier", [0, 4])
@pytest.mark.parametrize(("change", "cause"), [({"light": 0.3}, "dark_part"), ({"stars": 0.3}, "patchy_clouds")])
def test_a_shadow_or_a_cloud_on_whole_ccds_is_no_changed_gain(change, cause, n_earlier):
    assert judge_after(make_rows(9, dict.fromkeys(SCIENCE[:72], change)), n_earlier)[0].keys() == {cause}


@pytest.mark.parametrize("n_earlier", [0, 4])
def test_dead_ccds_cost_their_area_once(n_earlier):
    dead = {"gain": 0.0, "n_psf_stars": 0, "n_astrometry_stars": 0, "transparency": None}
    causes, area = judge_after(make_rows(9, dict.fromkeys(RAFT, dead)), n_earlier)
    assert causes.keys() == {"dead_amps"}
    assert area == pytest.approx(1 - 9 / 189, abs=0.003)
