"""If the level of the sky is unknown, the noise stands in for it."""

from tests.support.features import judge_last, make_features, reported


def make_subtracted(index, **values):
    return make_features(index, sky=0.3, background={"is_level_known": False}, **{"noise": 30.0} | values)


CLEAR = [make_subtracted(index) for index in range(6)]


def test_more_noise_is_a_brighter_sky_and_no_fault_of_the_camera():
    assert reported(judge_last([*CLEAR, make_subtracted(6, noise=90.0)])) == ["bright_sky"]


def test_cloud_is_found_after_moonlit_exposures():
    moonlit = [make_subtracted(index, noise=120.0) for index in range(6)]
    verdict = judge_last([*moonlit, make_subtracted(6, dimming=0.6, noise=115.0)])
    assert (verdict.judgement, verdict.main_cause) == ("bad", "clouds")


def test_the_guess_is_shown_and_is_no_fault():
    verdict = judge_last(CLEAR)
    assert verdict.is_plain
    assert [entry.what for entry in verdict.not_measured if entry.code == "pixel_values"] == ["Level of the sky"]
