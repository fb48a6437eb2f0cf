"""What the stored exposures and calibs say about a calib that is missing, or that must stay."""

import pytest

from rapid.definitions.camera.headers import HeaderKeys
from rapid.definitions.camera.store import load_camera
from rapid.head.calibs.build_inputs import has_longer_dark
from rapid.head.calibs.missing_calibs import explain_missing_calibs
from rapid.head.calibs.ungrouped_sequences import find_ungrouped_sequences
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import open_results
from tests.unit.rapid.head.test_ungrouped_sequences import LATER, START, make_summaries


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "r.sqlite"))
    yield store
    store.close()


@pytest.fixture
def camera():
    return load_camera("LSSTCam").model_copy(update={"headers": HeaderKeys(preset="fits")})


@pytest.mark.parametrize(("time_s", "is_too_short"), [(3.0, True), (30.0, False)])
def test_darks_for_flats_do_not_replace_the_dark_in_force(results, camera, time_s, is_too_short):
    old, *new = make_summaries("dddd", exposure_s=time_s)
    old.info["exposure_time_s"] = 60.0
    for dark_summary in (old, *new):
        results.put_summary(dark_summary)
    (group, *_) = find_ungrouped_sequences(new, now=LATER)
    assert not has_longer_dark(results, camera, group)
    record = CalibRecord(
        calib_id="long", camera=camera.name, detector=0, kind="dark", valid_from=START, version=1, path="long.fits",
        sha256="long", created_at=LATER, inputs=[old.exposure],
    )  # fmt: skip
    results.add_calib(lambda _: record)
    assert has_longer_dark(results, camera, group) is is_too_short


def test_only_flats_of_the_filter_are_counted(results, camera):
    for summary in make_summaries("iil"):
        results.put_summary(summary)
    lines = explain_missing_calibs(results, camera, now=LATER)
    assert "no flat in r: take 3 or more one after the other" in lines
    assert "no flat in i: take 3 or more one after the other; there are 2" in lines
