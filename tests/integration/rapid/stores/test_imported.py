"""Imported visits stay apart from what the live system has measured, alerts on, publishes and learns from."""

from contextlib import closing

import pytest
from typer.testing import CliRunner

from payloads.verdict.verdict import Verdict
from rapid.alerts.exposures import read_history
from rapid.cli import app
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.features import make_features
from tests.support.importing.imports import CAMERA, CCDS, NIGHT, QUICKLOOK, VISIT1, read_night, write_table
from tests.support.records import make_summary


@pytest.fixture
def results(results):
    return ResultsStore(results.engine, with_imported=True)


@pytest.fixture
def run(results_url, tmp_path):
    tables = [str(write_table(tmp_path / f"{n}.csv", rows)) for n, rows in enumerate((VISIT1, QUICKLOOK, CCDS))]

    def invoke(*options):
        command = ["import", *map(str, options), *(() if "--remove" in options else tables), "--camera", CAMERA]
        result = CliRunner().invoke(app, command, env={"RAPID_RESULTS_URL": results_url}, catch_exceptions=False)
        assert result.exit_code == 0, result.output
        return result.output

    return invoke


def test_our_own_results_are_never_replaced_or_removed(run, results):
    results.put_summary(make_summary(1, day_obs=NIGHT, camera=CAMERA))
    run()
    assert "6 imported before, 1 left out as processed here" in run()
    results.put_summary(make_summary(2, day_obs=NIGHT, camera=CAMERA, verdict=Verdict(judgement="good")))
    assert [summary.pipeline for summary in read_night(results)] == ["quicklook"] * 2 + ["imported"] * 5
    run("--remove", "--nights", NIGHT)
    assert [summary.seq_num for summary in read_night(results)] == [1, 2]


def test_the_roles_do_not_see_imported_nights_and_learn_only_on_request(run, results, results_url):
    def list_learned_nights():
        features = make_features(0, setup={"physical_filter": "r_03"})
        history = FeatureStore(results.engine).history(make_summary(1, camera=CAMERA), features)
        return [night.day_obs for night in history.nights]

    run()
    with closing(open_results(results_url)) as live:
        assert (live.nights(CAMERA), live.summaries(CAMERA), read_history(live, CAMERA)) == ([], [], [])
    assert DeliveryLedger(results.engine).due("consdb", CAMERA, limit=10) == []
    assert (results.nights(CAMERA), list_learned_nights()) == ([(NIGHT, 7)], [])
    run("--learn")
    assert list_learned_nights() == [NIGHT]
    run("--remove", "--nights", NIGHT)
    assert (results.nights(CAMERA), list_learned_nights()) == ([], [])
