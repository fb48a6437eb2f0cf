"""A cause must stand out from the uncertainty of its series, and an action needs more than a note."""

import pytest

from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.causes import CauseKind
from payloads.verdict.grades import Factor
from payloads.verdict.requirements import load_requirements
from payloads.verdict.rules import Finding
from payloads.verdict.signals import Signals
from payloads.verdict.significance import weigh_finding
from tests.support.features import judge_last, make_features, reported
from tests.support.judged_series import judge_series

SCATTERED_MAG = (0.0, 0.12, -0.02, 0.15, 0.04, 0.14, 0.0, 0.1)


def make_region(loss, place="on the left"):
    return {"loss": {"value": loss, "error": 0.0}, "extent": 0.5, "unusable": 0.0, "place": place}


@pytest.mark.parametrize(
    ("earlier_mag", "n_stars", "dimming", "causes"),
    [
        pytest.param([0.0] * 8, 5, 0.2, ["clouds"], id="steady"),
        pytest.param(SCATTERED_MAG, 5, 0.2, [], id="few stars that scatter"),
        pytest.param(SCATTERED_MAG, 200, 0.2, ["clouds"], id="many stars under passing cloud"),
        pytest.param(SCATTERED_MAG, 5, 0.6, ["clouds"], id="far beyond the scatter"),
    ],
)
def test_cloud_must_exceed_the_scatter_that_few_stars_give(earlier_mag, n_stars, dimming, causes):
    magnitudes = enumerate([*earlier_mag, dimming])
    records = [make_features(index, dimming=mag, sources={"n_stars": n_stars}) for index, mag in magnitudes]
    assert reported(judge_last(records)) == causes


def test_hindsight_withdraws_a_cloud_that_the_later_scatter_of_its_series_explains():
    magnitudes = (0.0, 0.0, 0.0, 0.27, *SCATTERED_MAG, *SCATTERED_MAG)
    records = [make_features(index, dimming=mag, sources={"n_stars": 5}) for index, mag in enumerate(magnitudes)]
    live, shown = judge_series(records, as_shown=True)
    assert (reported(live[3]), reported(shown[3])) == (["clouds"], [])
    assert "Cloud not checked." in shown[3].unchecked_notes


@pytest.mark.parametrize(("noise", "has_action"), [(37.0, False), (39.5, True)])
def test_an_action_on_a_good_exposure_needs_more_evidence_than_a_note(noise, has_action):
    verdict = judge_last([*map(make_features, range(8)), make_features(8, noise=noise)])
    assert (verdict.judgement, reported(verdict), bool(verdict.advice)) == ("good", ["excess_noise"], has_action)


@pytest.mark.parametrize(("sigma", "standing"), [(2.9, "ORDINARY"), (4.0, "NOTE"), (4.6, "ACTION")])
def test_a_loss_without_an_error_is_weighed_by_the_comparison_behind_it(sigma, standing):
    signals = Signals(make_features(0), ExposureHistory(), load_requirements())
    finding = Finding("field", [], loss=0.4, factors=[Factor.BLUR], sigma=sigma)
    assert weigh_finding(CauseKind.BLUR, finding, signals).name == standing


@pytest.mark.parametrize(("dimming", "cause"), [(0.75, "clouds"), (0.0, "patchy_clouds")])
def test_a_dimmer_part_of_a_cloudy_field_is_the_same_cloud(dimming, cause):
    uneven = make_features(
        8, dimming=dimming, regions={"dimmed": make_region(0.3)}, photometry={"best_region_mag": -0.3 * bool(dimming)}
    )
    verdict = judge_last([*map(make_features, range(8)), uneven])
    assert reported(verdict) == [cause]
    assert not dimming or verdict.causes[0].size == pytest.approx(dimming)


@pytest.mark.parametrize(("n_streaked", "n_reported"), [(2, 2), (9, 0)])
def test_a_rare_event_is_not_claimed_in_most_exposures(n_streaked, n_reported):
    regions = [{"streak": make_region(0.01)} if index < n_streaked else {} for index in range(10)]
    _, hindsight = judge_series([make_features(index, regions=one) for index, one in enumerate(regions)])
    assert sum("streaks" in reported(verdict) for verdict in hindsight) == n_reported


@pytest.mark.parametrize("snowy", [(0, 1), (3, 4)], ids=["first", "later"])
def test_speckled_exposures_are_no_reference_for_the_others(snowy):
    speckled = {"dimming": -0.25, "background": {"speckled_fraction": 0.04}}
    _, hindsight = judge_series([make_features(index, **speckled if index in snowy else {}) for index in range(7)])
    assert list(map(reported, hindsight)) == [["excess_noise"] * (index in snowy) for index in range(7)]


def test_the_warm_pixels_of_every_exposure_are_no_fault():
    assert judge_last([make_features(index, background={"speckled_fraction": 0.04}) for index in range(5)]).is_plain
