"""A recording knows when its calibs were built, and its inputs stay within the folder of a replay."""

from contextlib import closing
from datetime import timedelta

import pytest
from pydantic import ValidationError

from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.calibs.planner import BuildPlanner
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import open_results
from replay.playing.recorded_site import register_calib
from replay.recording.input_models import InputFile
from replay.recording.night_calibs import NightCalibs
from tests.support.records import WHEN, make_result, make_summary

DAY = 2026112000000


@pytest.mark.parametrize(
    ("finished_s", "last_before", "overtaken"),
    [
        pytest.param({1: 1, 2: 2, 3: 3}, None, set(), id="in force from the start"),
        pytest.param({1: -2, 2: -1, 3: 3}, DAY + 2, set(), id="between two exposures"),
        pytest.param({1: 1, 2: -1, 3: 3}, DAY + 2, {DAY + 1}, id="while the newest went first"),
    ],
)
def test_the_moment_of_an_imported_calib_is_found(finished_s, last_before, overtaken):
    calib = CalibRecord(
        calib_id="bias-v1", camera="LSSTCam", detector=94, kind="bias", valid_from=WHEN.replace(tzinfo=None), version=1,
        path="bias.fits", sha256="0" * 64, created_at=WHEN,
    )  # fmt: skip
    with closing(open_results("sqlite://")) as results:
        register_calib(results, calib)
        for seq_num, after_s in finished_s.items():
            result = make_result(seq_num, finished_at=WHEN + timedelta(seconds=after_s))
            result.provenance.calibs = {"bias": calib.calib_id} if after_s > 0 else {}
            results.put_result(result)

        planner = BuildPlanner(results, load_camera("LSSTCam"), default_pipeline_registry())
        night = NightCalibs(planner, [DAY + n for n in finished_s], [make_summary(n) for n in finished_s])
        assert [one.calib_id for one in night.earlier] == [calib.calib_id]
        assert night.find_late().get(calib.calib_id) == last_before
        assert night.find_overtaken() == overtaken


@pytest.mark.parametrize(
    "name", ["/site/a.yaml", "site/../../a.yaml", "definitions/a.py", "data/results.sqlite", "raws/"]
)
def test_an_input_cannot_be_placed_elsewhere(name):
    with pytest.raises(ValidationError, match="name"):
        InputFile(name=name, sha256="0" * 64, size_bytes=1)
