"""Stars that are missing or fainter, from feature records."""

import pytest

from payloads.verdict.features.models import CATALOGUE_SYSTEM, Estimate, Region, RegionKind
from tests.support.features import judge_last, make_features, reported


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
