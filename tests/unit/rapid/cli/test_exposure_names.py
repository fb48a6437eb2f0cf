"""Commands accept every name that the display gives an exposure, and the date in the names of its files."""

import json
from datetime import datetime, timedelta

import pytest
from typer.testing import CliRunner

from payloads.verdict.verdict import Judgement, Verdict
from rapid.cli import app
from rapid.definitions.exposure.names import name_exposure, short_name_exposure
from rapid.errors import RefusedError
from rapid.stores.results.named_exposures import find_named_exposures, find_night_of_date
from rapid.stores.results.store import open_results
from tests.support.records import make_summary

DAY = 20261120
FILES = {
    ("04:06:05", 32_568): "M31_g_20261121_040605.fits",
    ("06:18:30", 40_513): "M31_g_20261121_061830.fits",
    ("06:18:50", 40_533): "d7.FIT",
}
FIRST, SECOND, THIRD = (DAY * 100_000 + seq_num for _, seq_num in FILES)


@pytest.fixture
def results(tmp_path):
    """A night whose files have no counter. The metadata names a camera that is not defined, so that their names count."""
    store = open_results(str(tmp_path / "results.sqlite"))
    for (time, seq_num), file_name in FILES.items():
        tai = datetime.fromisoformat(f"2026-11-21T{time}") + timedelta(seconds=37)
        info = {"camera": "Backyard", "begin": tai.isoformat(), "file_name": file_name}
        verdict = Verdict(judgement=Judgement.BAD, reason="Cloud.") if seq_num == 40_513 else Verdict(judgement="good")
        store.put_summary(make_summary(seq_num, image_type="science", info=info, verdict=verdict))
    yield store
    store.close()


def run(tmp_path, *arguments):
    return CliRunner().invoke(app, [*arguments, "--camera", "LSSTCam", "--data", str(tmp_path)])


def test_each_name_that_is_shown_leads_back_to_its_exposure(results):
    for summary in results.summaries("LSSTCam"):
        for name in (
            name_exposure(summary.exposure, summary.info),
            short_name_exposure(summary.exposure, summary.info),
        ):
            assert find_named_exposures(results, "LSSTCam", name) == [summary.exposure]


@pytest.mark.parametrize(
    ("text", "exposure_ids"),
    [
        ("040513", [SECOND]),
        ("4:06", [FIRST]),
        ("2026-11-21 06:18:30", [SECOND]),
        ("20261120/40513", [SECOND]),
        ("/raws/M31_g_20261121_061830.fits.fz", [SECOND]),
        ("06:18-06:18", [SECOND, THIRD]),
        ("M31_g_20261121_040605..d7", [FIRST, SECOND, THIRD]),
        ("MC_O_20261120_000012_*.fits", [DAY * 100_000 + 12]),
        ("061830", []),
        ("…1830.fits", [SECOND]),
        ("...1830.fits", [SECOND]),
        ("_20261121_061830.fits", [SECOND]),
        ("7.FIT", []),
    ],
)
def test_other_spellings_and_ranges_are_understood(results, text, exposure_ids):
    assert find_named_exposures(results, "LSSTCam", text) == exposure_ids


def test_a_name_of_two_exposures_is_refused_with_their_ids(results):
    with pytest.raises(RefusedError, match=f"{SECOND}.*{THIRD}"):
        find_named_exposures(results, "LSSTCam", "06:18")


def test_a_number_of_a_counter_does_not_reach_into_an_earlier_night(results):
    results.put_summary(make_summary(1).model_copy(update={"day_obs": DAY + 1, "exposure": (DAY + 1) * 100_000 + 1}))
    assert find_named_exposures(results, "LSSTCam", "040513") == []
    assert find_night_of_date(results, "LSSTCam", DAY + 1) == DAY


def test_commands_take_a_name_and_the_date_of_the_files(results, tmp_path):
    assert find_night_of_date(results, "LSSTCam", DAY) is None
    report = run(tmp_path, "night", "report", "20261121")
    assert report.stdout.startswith("LSSTCam 20261120: 3 exposures")
    assert "belong to the night of 20261120" in report.stderr
    assert "20250101 has no exposures (known: 20261120)" in run(tmp_path, "night", "report", "20250101").stderr
    (reject,) = json.loads(run(tmp_path, "night", "keep", "2026-11-21", "--grade", "Bad", "--json").stdout)
    assert (reject["name"], reject["reason"]) == ("M31_g_20261121_061830.fits", "Cloud.")
    assert f"06:18:30 is exposure {SECOND}" in run(tmp_path, "calib", "affected", "-e", "06:18:30").stderr
    assert "has no exposure other.fits" in str(run(tmp_path, "calib", "affected", "-e", "other.fits").exception)
