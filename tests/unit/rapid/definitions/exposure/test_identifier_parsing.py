"""Days, exposures and detectors are read in every usual form, and invalid ones are refused with a hint."""

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.identifier_parsing import (
    check_exposure_id,
    find_detector,
    find_detectors,
    parse_day,
    parse_range,
)

LSSTCAM = load_camera("LSSTCam")


@pytest.mark.parametrize("text", [20261120, "20261120", "2026-11-20", " 2026-11-20 "])
def test_a_day_is_the_same_in_every_spelling(text):
    assert parse_day(text) == 20261120


@pytest.mark.parametrize("text", [20261320, "2026-02-30", "tomorrow", "", "202611", "２０２６1120", -20261120])
def test_an_invalid_day_is_refused(text):
    with pytest.raises(ValueError, match="not an observing day"):
        parse_day(text)


@pytest.mark.parametrize(
    ("text", "numbers"),
    [
        ("23", [23]),
        ("023", [23]),
        (23, [23]),
        ("R22_S11", [94]),
        ("r22s11", [94]),
        ("90,91", [90, 91]),
        ("90..92", [90, 91, 92]),
        ("r22", list(range(90, 99))),
        ("94, R22_S11, 3", [94, 3]),
    ],
)
def test_detectors_in_every_spelling(text, numbers):
    assert [detector.id for detector in find_detectors(text, LSSTCAM)] == numbers


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("R22_S1", "did you mean R22_S"),
        ("999", "numbers 0 to 204"),
        ("200..300", "'300'"),
        ("92..90", "before"),
        ("", "''"),
    ],
)
def test_an_unknown_detector_is_refused_with_a_hint(text, message):
    with pytest.raises(ValueError, match=message):
        find_detectors(text, LSSTCAM)


def test_several_detectors_are_refused_where_one_is_expected():
    with pytest.raises(ValueError, match="names 9"):
        find_detector("R22", LSSTCAM)


@pytest.mark.parametrize("exposure_id", [2026112000012, 7024032100720, 201811201234567])
def test_exposure_ids_of_every_controller_and_stand(exposure_id):
    assert check_exposure_id(exposure_id) == exposure_id


@pytest.mark.parametrize("exposure_id", [202611200013, 20261120000130, 2026132000013, 12])
def test_an_exposure_id_with_a_wrong_number_of_digits_is_refused(exposure_id):
    with pytest.raises(ValueError, match=str(exposure_id)):
        check_exposure_id(exposure_id)


@pytest.mark.parametrize("end", ["-2026112000015", "..2026112000015", "-15", "..15", "-...15", " - 00015"])
def test_the_end_of_a_range_may_be_abbreviated(end):
    assert parse_range(f"2026112000012{end}") == (2026112000012, 2026112000015)
