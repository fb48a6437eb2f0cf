"""A night in which version 0.6.0 has erased grades opens, with everything from which they can be restored."""

import json
import shutil
from contextlib import closing

import pytest

from rapid.stores.results.store import open_results
from tests.compatibility.archives import unpack
from tests.compatibility.installation import SMALL_CAMERA
from tests.compatibility.read_folder import find_lost
from tests.compatibility.write_late_master import GONE


@pytest.mark.parametrize("stage", ["waiting", "expired"])
def test_the_first_summaries_and_the_results_are_still_stored(stage, tmp_path):
    folder = unpack("1ca9a94a") / "late_master" / stage
    answers = json.loads((folder / "answers.json").read_text())
    originals = [answers["before"][index] for index in GONE]
    assert [original["grade"] for original in originals] == ["good", "good", "bad"]
    assert [answers["after"][index]["grade"] for index in GONE] == ["cannot_tell", "cannot_tell", "bad"]

    with closing(open_results(shutil.copy(folder / "data/results.sqlite", tmp_path))) as results:
        for original in originals:
            exposure, version = original["exposure"], original["version"]
            summary = results.summary_version(
                SMALL_CAMERA, exposure, run="prompt", pipeline="quicklook", version=version
            )
            assert summary.verdict.judgement == original["grade"]
            assert list(find_lost(original["metrics"], summary.metrics, "")) == []

            (result,) = results.results(exposure)
            assert result.metrics["n_stars"] == original["metrics"]["n_stars_median"]
            assert (folder / "data/products" / result.products["stars"]).is_file()
