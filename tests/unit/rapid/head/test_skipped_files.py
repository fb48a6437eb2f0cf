"""Skipped files count when they replace the camera's exposures, and not when they accompany them."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.head.alerts.skipped_files import SkippedFiles

START = datetime(2026, 11, 20, 21, tzinfo=UTC)


def count(skipped: SkippedFiles, code: str, minutes: range, reason: str = "It is another.") -> int:
    readings = [skipped.add_file(code, reason, START + timedelta(minutes=minute)) for minute in minutes]
    return readings[-1].value if readings[-1] else 0


@pytest.mark.parametrize("code", ["raw_wrong_camera", "raw_unlike_camera", "raw_bad_header", "raw_stack"])
def test_files_count_at_once_if_the_camera_has_delivered_nothing(code):
    assert count(SkippedFiles(), code, range(3)) == 3


def test_a_new_name_counts_at_once_in_the_middle_of_a_night():
    assert count(SkippedFiles(START), "raw_wrong_camera", range(3)) == 3


def test_a_guider_counts_only_after_half_an_hour_without_an_exposure():
    skipped = SkippedFiles()
    count(skipped, "raw_wrong_camera", range(1))
    assert skipped.add_exposure(START).value == 0
    assert count(skipped, "raw_wrong_camera", range(1, 31)) == 0
    assert count(skipped, "raw_wrong_camera", range(31, 34)) == 3


def test_the_guider_of_an_earlier_night_is_familiar_but_a_new_camera_is_not():
    skipped = SkippedFiles(START - timedelta(hours=16), ["guider"])
    assert count(skipped, "raw_wrong_camera", range(10), "guider") == 0
    assert count(skipped, "raw_wrong_camera", range(10, 13)) == 3


def test_a_binned_focus_run_does_not_count_but_a_binned_night_does():
    assert count(SkippedFiles(START), "raw_unlike_camera", range(9)) == 0
    assert count(SkippedFiles(START - timedelta(hours=16)), "raw_unlike_camera", range(3)) == 3


@pytest.mark.parametrize("code", ["raw_stack", "raw_processed_copy", "raw_smaller_copy"])
def test_the_processing_of_the_morning_does_not_count(code):
    assert count(SkippedFiles(START - timedelta(hours=5)), code, range(20)) == 0
