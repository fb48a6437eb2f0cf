"""The features carry what the header and the telemetry say about the telescope."""

import pytest

from payloads.verdict.features.telescope_state import read_telescope_state


def test_without_vignetting_and_telemetry_nothing_is_stored():
    assert read_telescope_state({"vignetting": "UNKNOWN"}, {"active_optics_loop": None}) is None


@pytest.mark.parametrize(
    ("info", "expected"),
    [
        ({"max_vignetting": "PARTIALLY"}, ("partial", False)),
        ({"vignetting": "PARTIALLY"}, ("partial", True)),
        ({"max_vignetting": "FULLY", "vignetting": "PARTIALLY"}, ("full", True)),
    ],
)
def test_the_most_vignetting_during_the_exposure_counts(info, expected):
    state = read_telescope_state(info, {})
    assert (state.vignetting, state.is_vignetted_throughout) == expected


def test_the_larger_focus_travel_of_the_two_hexapods_counts():
    travels = {"mount_camera_hexapod_focus_travel_um": 0.0, "mount_m2_hexapod_focus_travel_um": 40.0}
    state = read_telescope_state({}, travels | {"active_optics_loop": "open"})
    assert (state.hexapod_focus_travel_um, state.active_optics, state.rotator_rms_arcsec) == (40.0, "open", None)
