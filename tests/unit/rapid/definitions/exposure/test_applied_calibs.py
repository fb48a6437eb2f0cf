"""Programs spell in many ways whether they have applied a calib."""

import pytest

from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.processed_files import count_processing_indications, list_applied_calibs


@pytest.mark.parametrize("status", ["BD", "db", " B D ", "B,D", "B+D"])
def test_the_letters_of_calstat_may_be_separated(status):
    assert list_applied_calibs(HeaderValues({"CALSTAT": status})) == ("bias", "dark")


@pytest.mark.parametrize("value", [True, 1, "On", "COMPLETE", "Nov 20 Dark count image is Dark", "offset_dark.fits"])
def test_a_flag_or_a_description_reports_a_step(value):
    assert list_applied_calibs(HeaderValues({"DARKCOR": value})) == ("bias", "dark")


@pytest.mark.parametrize("value", [False, 0, 0.0, "", "None", "Off", "omit", "Disabled", "not applied", "NOT_DONE"])
def test_a_denial_reports_no_step(value):
    assert list_applied_calibs(HeaderValues({"DARKCOR": value})) == ()


@pytest.mark.parametrize("key", ["DARKCOR", "CALSTAT", "CCDPROC", "PROCTYPE"])
@pytest.mark.parametrize("denial", [False, "RAW", "Off", "not applied", "UNCALIBRATED"])
def test_a_raw_that_denies_a_step_is_told_from_its_calibrated_copy(key, denial):
    assert count_processing_indications({key: denial}, "light.fits") == 0
    assert count_processing_indications({key: "CALIBRATED"}, "light.fits") == 1
