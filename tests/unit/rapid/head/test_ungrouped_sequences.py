"""Calibrations of programs without group ids: which exposures belong together, and when nothing more comes."""

from datetime import timedelta

import pytest

from rapid.head.calibs.decide import choose_builds
from rapid.head.calibs.open_sequences import SETTLING_TIME
from rapid.head.calibs.ungrouped_sequences import find_ungrouped_sequences
from tests.support.head.ungrouped_sequences import LATER, START, make_summaries


def describe_sequences(summaries, *, now=LATER):
    return {
        (
            group.kind,
            group.physical_filter,
            "".join(str(exposure_id % 100_000) for exposure_id in group.exposure_ids),
            group.is_complete,
        )
        for group in find_ungrouped_sequences(summaries, now=now)
    }


@pytest.mark.parametrize(
    ("kinds", "groups"),
    [
        ("bbbdddrrr", {("bias", None, "123", True), ("dark", None, "456", True), ("flat", "r", "789", True)}),
        ("ririri", {("flat", "r", "135", True), ("flat", "i", "246", True)}),
        ("bb", set()),
        ("bblbb", set()),
        ("bbblbbb", {("bias", None, "123", True), ("bias", None, "567", True)}),
        ("rrrR", {("flat", "r", "123", True)}),
        ("BBBB", {("bias", None, "1234", True)}),
    ],
    ids=["one after the other", "filters in turn", "too few", "the sky between them", "again after the sky",
         "without one that failed", "all fail beside an old calib"],
)  # fmt: skip
def test_exposures_of_a_session_belong_together(kinds, groups):
    assert describe_sequences(make_summaries(kinds)) == groups


@pytest.mark.parametrize(
    ("kinds", "exposure_s", "after", "is_complete"),
    [
        ("bbb", 0.0, timedelta(seconds=90), False),
        ("bbb", 0.0, timedelta(seconds=90) + SETTLING_TIME, True),
        ("ddd", 300.0, timedelta(seconds=400), False),
        ("ddd", 300.0, timedelta(seconds=800), True),
        ("dddr", 300.0, timedelta(seconds=20), True),
    ],
    ids=[
        "the next may come",
        "it would have come",
        "a long dark may be under way",
        "no longer",
        "another type has begun",
    ],
)
def test_a_sequence_is_complete_when_nothing_more_is_expected(kinds, exposure_s, after, is_complete):
    summaries = make_summaries(kinds, exposure_s=exposure_s)
    (group,) = find_ungrouped_sequences(summaries, now=summaries[-1].gathered_at + after)
    assert group.is_complete is is_complete


def delay(summaries, by: timedelta):
    return [summary.model_copy(update={"gathered_at": summary.gathered_at + by}) for summary in summaries]


@pytest.mark.parametrize("kinds", ["bbbbbbb", "ririririri"])
@pytest.mark.parametrize("pace_s", [2, 20, 600])
@pytest.mark.parametrize("clock_error", [timedelta(0), timedelta(hours=5)], ids=["right clock", "local time"])
def test_no_sequence_is_complete_before_its_last_exposure(kinds, pace_s, clock_error):
    """Each file arrives only when its readout has ended."""
    summaries = delay(make_summaries(kinds, pause_s=pace_s), timedelta(seconds=pace_s) + clock_error)
    for n, following in enumerate(summaries):
        assert not any(one.is_complete for one in find_ungrouped_sequences(summaries[:n], now=following.gathered_at))


def test_neither_a_break_nor_the_pace_of_archival_raws_delays_a_master():
    live = make_summaries("b" * 300, pause_s=4)
    del live[2:-4]
    archival = [summary.model_copy(update={"gathered_at": LATER}) for summary in make_summaries("bbb")]
    for summaries in (live, archival):
        (group,) = find_ungrouped_sequences(summaries, now=summaries[-1].gathered_at + 2 * SETTLING_TIME)
        assert group.is_complete


def test_a_dark_waits_for_the_bias_of_its_session_though_that_was_taken_last():
    groups = find_ungrouped_sequences(make_summaries("rrrdddbbb"), now=LATER)
    assert {group.valid_from for group in groups} == {START + timedelta(seconds=60)}
    assert [group.kind for group in choose_builds(groups, {})] == ["bias"]


def test_numbers_that_wrap_do_not_tear_a_sequence_apart():
    summaries = [
        ungrouped_summary.model_copy(update={"exposure": 2026112000000 + n})
        for ungrouped_summary, n in zip(make_summaries("bbb"), (9998, 9999, 1), strict=True)
    ]
    (group,) = find_ungrouped_sequences(summaries, now=LATER)
    assert group.exposure_ids == (2026112009998, 2026112009999, 2026112000001)


def test_sequences_that_the_camera_announces_are_left_to_their_group():
    summaries = [
        ungrouped_summary.model_copy(update={"info": ungrouped_summary.info | {"group_id": "g", "group_size": 3}})
        for ungrouped_summary in make_summaries("bbb")
    ]
    assert find_ungrouped_sequences(summaries, now=LATER) == []


@pytest.mark.parametrize(
    ("kinds", "field", "values", "groups"),
    [
        ("ddddddd", "exposure_time_s", (2, 60, 2, 2, 60.01, 60, 300), {"134", "256"}),
        ("dddddd", "sensor_temperature_c", (20, 21, 23, 5, 5, 6), {"123", "456"}),
        ("ddd", "sensor_temperature_c", (20, 15, 10), {"123"}),
        ("rrrrrr", "rotator_position_deg", (359, 90, 0, 90, 1, 90), {"135", "246"}),
        ("rrrr", "rotator_position_deg", (0, 90, 180, 270), {"1234"}),
        ("bbbbbb", "row_order", 3 * ("top-down", "bottom-up"), {"135", "246"}),
        ("bbbb", "is_master", (False, True, False, False), {"134", "2"}),
    ],
    ids=["times", "temperatures", "cooling down", "two angles", "turned on purpose", "row orders", "a master"],
)
def test_only_exposures_that_were_taken_alike_are_combined(kinds, field, values, groups):
    summaries = make_summaries(kinds)
    for summary, value in zip(summaries, values, strict=True):
        summary.info[field] = value
    assert {exposures for _, _, exposures, _ in describe_sequences(summaries)} == groups


def test_of_twilight_flats_those_of_similar_levels_count():
    flats = make_summaries("rrrrrrr")
    for flat, level in zip(flats, (900, 30_000, 24_000, 19_000, 12_000, 9000, 7000), strict=True):
        flat.metrics["image_median_electron_median"] = level
    assert describe_sequences(flats) == {("flat", "r", "234", True)}


def test_the_first_calib_of_each_kind_is_valid_for_the_whole_night():
    groups = find_ungrouped_sequences(
        make_summaries("rrrlbbblbbb"), now=LATER, day_start_offset=timedelta(hours=11, seconds=20)
    )
    assert [(group.kind, f"{group.valid_from:%d %H:%M:%S}") for group in groups] == [
        ("flat", "20 11:00:00"),
        ("bias", "20 11:00:00"),
        ("bias", "20 17:09:00"),
    ]
    assert [group.kind for group in choose_builds(groups, {})] == ["bias", "bias"]


def test_the_first_dark_of_each_exposure_time_is_valid_for_the_whole_night():
    summaries = make_summaries("dddldddlddd")
    for dark in summaries[4:]:
        dark.info["exposure_time_s"] = 50.0
    groups = find_ungrouped_sequences(summaries, now=LATER, day_start_offset=timedelta(hours=12))
    assert [f"{group.valid_from:%H:%M:%S}" for group in groups] == ["12:00:00", "12:00:00", "17:09:00"]
