"""The stars of a crowded field are neither noise nor stray light."""

import pytest

from tests.support.features import judge_last, make_features, reported


@pytest.mark.parametrize(
    ("sky", "crowding", "causes"),
    [(2800.0, 280.0, []), (900.0, None, ["excess_noise"]), (30_000.0, 27.0, ["bright_sky"])],
    ids=["the bulge", "the same scatter from pixel to pixel", "a lamp in the bulge"],
)
def test_a_new_field_may_have_the_scatter_and_the_light_of_its_stars(sky, crowding, causes):
    dark = {"dark_level_e": 900.0}
    ordinary = [make_features(index, background=dark) for index in range(6)]
    last = make_features(
        6, sky=sky, noise=900.0, system=2, setup={"ra_deg": 271.0}, background=dark | {"crowding": crowding}
    )
    assert reported(judge_last([*ordinary, last])) == causes
