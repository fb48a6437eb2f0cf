"""What the stored exposures and calibs say about a calib that is missing."""

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.head.calibs.missing_calibs import explain_missing_calibs
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import open_results
from tests.support.head.ungrouped_sequences import LATER, START, make_summaries


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "r.sqlite"))
    yield store
    store.close()


@pytest.fixture
def camera():
    return load_camera("LSSTCam").model_copy(update={"has_calibration_groups": False})


def test_a_dark_that_does_not_fit_the_night_is_named_with_the_reason(results, camera):
    (light,) = make_summaries("l", exposure_s=60.0)
    light.info["image_type"] = "science"
    results.put_summary(light)
    record = CalibRecord(
        calib_id="short", camera=camera.name, detector=0, kind="dark", valid_from=START, version=1, path="short.fits",
        sha256="short", created_at=LATER, conditions=CalibConditions(dark_time_s=2.0),
    )  # fmt: skip
    results.add_calib(lambda _: record)
    line = "no dark: short does not fit, because scaling it from 2 s to 60 s would add too much noise"
    assert line in explain_missing_calibs(results, camera, now=LATER)


def test_only_flats_of_the_filter_are_counted(results, camera):
    for summary in make_summaries("iil"):
        results.put_summary(summary)
    lines = explain_missing_calibs(results, camera, now=LATER)
    assert "no flat in r: take 3 or more one after the other" in lines
    assert "no flat in i: take 3 or more one after the other; there are 2" in lines


def test_the_build_of_flats_whose_filter_was_corrected_needs_no_flat(results, camera):
    (corrected,), (mislabelled,) = make_summaries("l"), make_summaries("i")
    results.put_summary(corrected)
    results.put_summary(mislabelled.model_copy(update={"pipeline": "build_flat"}))
    assert [line for line in explain_missing_calibs(results, camera, now=LATER) if "flat in i" in line] == []
