"""The manual's example script runs unchanged, and the client's tables match the stores."""

import os
import subprocess
import sys

import astropy.units as u
import pytest

from rapid.client.tables import DataError, RapidData
from rapid.errors import NotFoundError
from rapid.stores.nightlog.store import NightLog
from tests.support.display.sample_night import write_sample_night
from tests.support.display.stage import DAY_OBS
from tests.support.paths import ROOT
from tests.support.waiting import TIMEOUT_S

EXAMPLE = ROOT / "docs" / "examples" / "night_in_a_notebook.py"
EXPOSURE = DAY_OBS * 100_000


@pytest.fixture(scope="module")
def shared_stage(shared_stage):
    write_sample_night(shared_stage)
    NightLog(shared_stage.results.engine).write(
        shared_stage.camera.name, DAY_OBS, author="ann", now=shared_stage.now, text="clear"
    )
    return shared_stage


def test_the_example_runs_unchanged(shared_url):
    done = subprocess.run(
        [sys.executable, str(EXAMPLE), shared_url],
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        env={**os.environ, "PYTHONPATH": str(EXAMPLE.parents[2])},
    )
    assert done.returncode == 0, done.stderr
    assert "20261120: 10 exposures" in done.stdout
    assert "focus from sweep at 7: 20.0 um" in done.stdout
    assert "ann: clear" in done.stdout


def test_tables_match_the_stores(shared_stage, shared_url):
    data = RapidData(shared_url, timeout_s=TIMEOUT_S)
    night = data.night(DAY_OBS)
    assert list(night["seq_num"]) == [1, 2, 3, 4, 5, 6, 7, 8, 11, 12]
    assert night["psf_fwhm_arcsec_median"].unit == u.arcsec
    assert night["psf_fwhm_arcsec_median"][0] == 0.8
    assert night["psf_fwhm_arcsec_median"].mask[-1]

    detectors = data.exposure(EXPOSURE + 1)
    stored = {r.detector: r for r in shared_stage.results.results(EXPOSURE + 1)}
    assert dict(zip(detectors["detector"], detectors["psf_fwhm_arcsec"], strict=True)) == {
        number: result.metrics["psf_fwhm_arcsec"] for number, result in stored.items()
    }
    amps = data.amps(EXPOSURE + 1, 3, pipeline="quicklook")
    assert list(amps["amp"]) == [amp.name for amp in shared_stage.camera.by_id[3].amps]
    assert amps["read_noise_electron"].unit == u.electron
    assert len(data.night(20300101)) == 0


def test_missing_and_invalid_items_raise_distinct_errors(shared_url):
    data = RapidData(shared_url, timeout_s=TIMEOUT_S)
    with pytest.raises(NotFoundError):
        data.exposure(EXPOSURE + 99)
    with pytest.raises(NotFoundError, match="list of stars"):
        data.stars(EXPOSURE + 1, 3)
    with pytest.raises(DataError) as refused:
        data.night(3)
    assert refused.value.status == 422
