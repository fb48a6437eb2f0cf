"""Stars that are missing or fainter, from feature records."""

import pytest

from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import Region, RegionKind
from tests.support.features import judge_last, make_features, reported
from tests.support.judged_series import judge_records


@pytest.mark.parametrize(("n_star_like", "causes"), [(300, ["stars_missing"]), (900, [])])
def test_a_catalogue_that_no_longer_matches_is_a_fault_if_its_stars_are_gone(n_star_like, causes):
    sources = {"n_stars": 100, "n_known": 1200, "n_star_like": 1000}
    earlier = [make_features(index, system=CATALOGUE_SYSTEM, sources=sources) for index in range(5)]
    new_field = make_features(5, dimming=None, sources=sources | {"n_star_like": n_star_like}, setup={"ra_deg": 90.0})
    assert reported(judge_last([*earlier, new_field])) == causes


def test_a_partly_saturated_exposure_does_not_set_the_clear_sky_level():
    saturated = {RegionKind.SATURATED: Region(loss=Estimate(value=0.3), extent=0.3, unusable=0.3)}
    records = [make_features(index, dimming=0.1) for index in range(4)]
    records += [make_features(4, dimming=-0.1, regions=saturated), make_features(5, dimming=0.1)]
    assert reported(judge_last(records)) == []


@pytest.mark.parametrize(("n_sources", "causes"), [(80, ["double_stars"]), (15, [])])
def test_the_threshold_for_doubled_stars_allows_for_chance_among_few_sources(n_sources, causes):
    sources = {"n_sources": n_sources, "double_fraction": 0.4, "double_distance_arcsec": 5.0}
    assert reported(judge_last([make_features(0, sources=sources)])) == causes


STARLESS = {"fwhm": None, "dimming": None, "sources": {"n_sources": 0, "n_stars": 0}}
TWO_KNOWN_STARS = {"n_sources": 2, "n_stars": 2, "is_recognised": True}


@pytest.mark.parametrize(("sky", "cause"), [(8.0, "clouds"), (800.0, "light_missing")])
def test_a_lower_background_means_an_obstruction_only_if_a_drift_of_the_bias_cannot_explain_it(sky, cause):
    noise = (sky + 49.0) ** 0.5
    records = [make_features(index, sky=sky, noise=noise) for index in range(5)]
    assert reported(judge_last([*records, make_features(5, dimming=0.8, sky=0.4 * sky, noise=noise)])) == [cause]


@pytest.mark.parametrize(("sky", "cause"), [(15.0, "no_stars"), (800.0, "cover_closed")])
def test_a_starless_exposure_means_a_closed_cover_only_if_the_sky_was_measurable_before(sky, cause):
    records = [make_features(index, sky=sky, noise=(sky + 49.0) ** 0.5) for index in range(5)]
    assert reported(judge_last([*records, make_features(5, sky=-2.0, noise=7.0, **STARLESS)])) == [cause]


def test_rings_show_that_no_cover_is_closed():
    rings = {"n_sources": 1, "n_stars": 0, "ring_fraction": 1.0, "ring_diameter_arcsec": 20.0}
    last = make_features(5, fwhm=None, dimming=None, sky=10.0, sources=rings)
    assert reported(judge_last([*map(make_features, range(5)), last])) == ["focus"]


@pytest.mark.parametrize(("sky", "causes"), [(6.0, []), (600.0, ["dark_part"])])
def test_an_uneven_background_is_a_shadow_only_if_the_sky_is_measurable(sky, causes):
    def make_record(index, deficit):
        structure = {"floor_e": sky * (1 - deficit), "excess_e": 0.0, "ceiling_e": sky, "deficit": deficit}
        return make_features(index, sky=sky, noise=(sky + 49.0) ** 0.5, background={"structure": structure})

    assert reported(judge_last([*(make_record(index, 0.01) for index in range(5)), make_record(5, 0.3)])) == causes


@pytest.mark.parametrize("n_cloudy", [1, 30])
def test_a_field_of_two_known_stars_has_lost_them_however_long_the_cloud_lasts(n_cloudy):
    records = [make_features(index, sources=TWO_KNOWN_STARS) for index in range(4)]
    records += [make_features(4 + index, **STARLESS) for index in range(n_cloudy)]
    assert reported(judge_last(records)) == ["no_stars"]


def test_one_bright_exposure_stays_overruled_while_the_sky_slowly_clears():
    dimming = [0.0, *[1.0] * 10, 0.97, 0.93, 0.9, 0.86, 0.83]
    verdicts = list(judge_records([make_features(index, dimming=value) for index, value in enumerate(dimming)]))
    assert [reported(verdict) for verdict in verdicts[11:]] == [[]] * 5


def test_a_later_bright_exposure_changes_the_cloud_of_an_earlier_one_no_more_than_its_clear_neighbours():
    dimming = [0.0] * 5 + [1.5, 0.0, 0.0, -0.27]
    records = [make_features(index, dimming=value) for index, value in enumerate(dimming)]
    verdicts = list(judge_records(records, with_hindsight=True))
    assert [reported(verdict) for verdict in verdicts[:8]] == [[]] * 5 + [["clouds"]] + [[]] * 2
    assert verdicts[5].causes[0].size == pytest.approx(1.5, abs=0.01)
