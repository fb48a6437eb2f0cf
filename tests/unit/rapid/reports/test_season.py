"""One target over several nights: its total time, and its keepers with their weights."""

import csv
import io
import json

import pytest
from typer.testing import CliRunner

from payloads.night.stacks import plan_stacks
from rapid.cli import app
from rapid.definitions.exposure.target_names import normalise_target
from rapid.errors import NotFoundError
from rapid.reports.keepers import graded_exposures
from rapid.stores.results.store import open_results
from tests.support.reports.season import FIRST, SECOND, THIRD, expose
from tests.support.stores.hindsight import CAMERA, run_night


@pytest.fixture
def results(tmp_path):
    """M 13 in good seeing with one cloudy exposure, again in poor seeing, and then another target."""
    store = open_results(str(tmp_path / "results.sqlite"))
    for seq_num in (1, 2, 3):
        expose(store, FIRST, seq_num, "M 13", loss_mag=float(seq_num == 3))
    for seq_num in (1, 2):
        expose(store, SECOND, seq_num, "m13", fwhm_arcsec=1.25)
    expose(store, THIRD, 1, "M92")
    yield store
    store.close()


def test_the_spellings_of_a_target_have_one_total(results, tmp_path):
    lines = [line.split() for line in run_night(tmp_path, "report", "all").stdout.splitlines()]
    assert lines[0] == ["LATISS", "20261120..20261122:", "3", "nights"]
    assert [line[:2] + line[3:6] for line in lines if line[:1] == ["M"]] == [["M", "13", "4.0", "–", "1.0"]]
    season = json.loads(run_night(tmp_path, "report", "20261121..20261130", "--target", "M_13", "--json").stdout)
    assert [(row["target"], row["good_minutes"]) for row in season["targets"]] == [("m13", 2.0)]
    assert [night["day_obs"] for night in season["nights"]] == [SECOND]
    run_night(tmp_path, "report", "--target", "m13", "--html", str(tmp_path / "m13.html"))
    assert [day in (tmp_path / "m13.html").read_text() for day in ("11-20", "11-21")] == [True, True]


@pytest.mark.parametrize(
    ("text", "targets"), [("M 1|m92", {"M92"}), ("M92|Messier 13", {"M 13", "M92"}), ("!m92", {"M 13"})]
)
def test_the_commands_select_targets_as_the_pages_do(results, tmp_path, text, targets):
    season = json.loads(run_night(tmp_path, "report", "--target", text, "--json").stdout)
    assert {row["target"] for row in season["targets"]} == targets
    rows = csv.DictReader(io.StringIO(run_night(tmp_path, "keep", "--target", text, "--csv").stdout))
    assert {normalise_target(row["target"]) for row in rows} == set(map(normalise_target, targets))


def test_a_whole_night_of_poor_seeing_gets_lower_weights(results, tmp_path):
    table = run_night(tmp_path, "keep", "--target", "M13", "--grade", "good,bad", "--csv").stdout
    rows = list(csv.DictReader(io.StringIO(table)))
    assert [float(row["weight"]) for row in rows] == pytest.approx([1, 1, 10**-0.8, 0.64, 0.64], abs=0.02)
    assert [rows[3][name] for name in ("grade", "exposure_time_s", "fwhm_arcsec")] == ["good", "60.0", "1.25"]


def test_a_night_with_four_times_the_sky_variance_gets_a_quarter_of_the_weight(results):
    clear = graded_exposures(results, CAMERA, FIRST)[0]
    nights = [clear.model_copy(update={"exposure_id": n, "sky_variance": 10.0 * n}) for n in (1, 4)]
    assert plan_stacks(nights).weights == pytest.approx({1: 1.0, 4: 0.25}, abs=0.01)


@pytest.mark.parametrize(("arguments", "known"), [("--target M31", "M92"), ("20250101..20250301", "20261122")])
def test_a_choice_without_exposures_says_what_there_is(results, tmp_path, arguments, known):
    command = ["night", "keep", *arguments.split(), "--camera", CAMERA, "--data", str(tmp_path)]
    with pytest.raises(NotFoundError, match=known):
        CliRunner().invoke(app, command, catch_exceptions=False)
