"""Tests of selecting a night's next-visit announcements and merging them into events."""

import pytest

from rapid.coordination.next_visit.models import NextVisit
from rapid.coordination.next_visit.store import VisitUpdate
from replay.playing.night_time import NightTime
from replay.recording.announced_visits import (
    RecordedAnnouncement,
    read_announcements,
    select_night_visits,
    visit_events,
)
from replay.recording.events import VisitCanceledEvent, VisitEvent

EPOCH_S = 1_790_000_000.0
BEGIN_TAI_S = EPOCH_S + 37.0 + 600.0


def make_next_visit(group="g", **fields):
    return NextVisit.model_validate({"groupId": group, "instrument": "LSSTCam"} | fields)


def make_announcement(at_s, next_visit=None, *, group="g"):
    return RecordedAnnouncement(EPOCH_S + at_s, next_visit.group_id if next_visit is not None else group, next_visit)


def select_groups(*announcements, first_s=1000.0, last_s=2000.0):
    return [
        (announcement.at_s - EPOCH_S, announcement.group)
        for announcement in select_night_visits(announcements, EPOCH_S + first_s, EPOCH_S + last_s)
    ]


def test_times_are_those_at_which_the_server_took_them():
    updates = [VisitUpdate("1790000000500-3", "g", make_next_visit()), VisitUpdate("1790000001000-0", "g", None)]
    assert list(read_announcements(updates)) == [make_announcement(0.5, make_next_visit()), make_announcement(1.0)]


def test_announcements_outside_the_night_are_left_out():
    assert select_groups(
        make_announcement(600, make_next_visit("old")),
        make_announcement(800, make_next_visit("just")),
        make_announcement(2100, make_next_visit("next")),
    ) == [(800, "just")]


def test_an_announcement_for_later_counts_until_then():
    later = make_next_visit("later", startTime=BEGIN_TAI_S, duration=120.0)
    assert make_announcement(0, later).until_s - EPOCH_S == pytest.approx(600 + 120 + 300)
    assert select_groups(make_announcement(0, later)) == [(0, "later")]


def test_an_announcement_cancelled_before_the_night_is_left_out():
    assert select_groups(
        make_announcement(800, make_next_visit("a")),
        make_announcement(900, group="a"),
        make_announcement(950, make_next_visit("b")),
        make_announcement(1100, group="b"),
    ) == [
        (950, "b"),
        (1100, "b"),
    ]


def test_a_cancellation_without_an_announcement_is_left_out():
    assert select_groups(make_announcement(1100, group="x")) == []


def test_per_detector_announcements_are_merged_into_one_event():
    announcements = [
        make_announcement(1 + index / 10, make_next_visit(detector=number)) for index, number in enumerate((3, 1, 2))
    ]
    (event,) = visit_events(announcements, NightTime(), EPOCH_S)
    assert isinstance(event, VisitEvent)
    assert (event.at_s, event.visit.detectors) == (1.0, (1, 2, 3))


def test_a_changed_or_much_later_announcement_is_a_new_event():
    announcements = [
        make_announcement(1, make_next_visit(filters="r_57")),
        make_announcement(2, make_next_visit(filters="g_6")),
        make_announcement(100, make_next_visit(filters="g_6")),
    ]
    assert [(event.at_s, event.visit.filters) for event in visit_events(announcements, NightTime(), EPOCH_S)] == [
        (1.0, "r_57"),
        (2.0, "g_6"),
        (100.0, "g_6"),
    ]


def test_announced_cancelled_and_announced_again():
    announcements = [
        make_announcement(1, make_next_visit(detector=1)),
        make_announcement(2),
        make_announcement(3, make_next_visit(detector=1)),
    ]
    assert [type(event) for event in visit_events(announcements, NightTime(), EPOCH_S)] == [
        VisitEvent,
        VisitCanceledEvent,
        VisitEvent,
    ]


def test_early_announcements_move_to_the_start_and_use_the_queue_clock():
    times = NightTime()
    times.add((EPOCH_S + 0) * 1000, (EPOCH_S + 0) * 1000)
    times.add((EPOCH_S + 100) * 1000, (EPOCH_S + 1000) * 1000)  # ten times as fast
    announcements = [make_announcement(-50, make_next_visit("a")), make_announcement(50, make_next_visit("b"))]
    assert [event.at_s for event in visit_events(announcements, times, EPOCH_S)] == pytest.approx([0.0, 500.0], abs=1)
