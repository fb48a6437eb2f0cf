"""The calib trials, the unconfirmed flat and the acknowledged action that version 0.7.0 has stored keep their meaning."""

import json
import shutil
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime

import httpx
import pytest

from rapid.display.settings import DisplaySettings
from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.store import AlertStore
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.store import ResultsStore
from tests.compatibility.archives import unpack
from tests.compatibility.read_folder import find_lost, with_unconfirmed_state
from tests.compatibility.write_calibs import describe_calibs
from tests.compatibility.write_unconfirmed_flat import RESPONSES, SECOND_NIGHT, describe_skies, list_results, take_sky
from tests.support.display.stage import serve_display
from tests.support.fork_server import ForkedProcess
from tests.support.installation import SMALL_CAMERA, Installation, open_installation
from tests.support.older_results import open_migrated
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S

OLD_FLAT = "NoScaleCam-000-flat-r-20261120T221440-v1"
NEW_FLAT = "NoScaleCam-000-flat-r-20261121T221440-v1"
APPLIED_FLATS = {"new": NEW_FLAT, "old": OLD_FLAT, "even": None, "faint": NEW_FLAT}
"""The flat that each of the first exposures of the sky has got."""

ACTION = "If the next exposures are as wide, run a focus sweep."


@pytest.fixture
def system(tmp_path) -> Installation:
    return open_installation(shutil.copytree(unpack("cb0f03b2") / "unconfirmed_flat", tmp_path / "site"), SMALL_CAMERA)


@pytest.fixture
def recorded(system) -> dict:
    return json.loads((system.folder / "answers.json").read_text())


@pytest.fixture
def results(system) -> Iterator[ResultsStore]:
    with closing(open_migrated(str(system.folder / "data/results.sqlite"))) as store:
        yield store


@pytest.fixture
def display(system, tmp_path) -> Iterator[httpx.Client]:
    """A client of a display. No head runs, because it would end the old alerts."""
    with serve_valkey(tmp_path / "valkey") as valkey:
        settings = DisplaySettings(
            camera=str(system.folder / f"cameras/{SMALL_CAMERA}.yaml"),
            redis_url=valkey.url,
            results_url=str(system.folder / "data/results.sqlite"),
            products_url=str(system.folder / "data/products"),
        )
        with serve_display(settings) as url, httpx.Client(base_url=url, timeout=TIMEOUT_S) as client:
            yield client


def test_results_keep_their_calib_trials(results, recorded):
    skies = describe_skies(results)
    assert len(skies) == len(recorded["skies"])
    for then, now in zip(recorded["skies"], skies, strict=True):
        assert now["calibs"] == then["calibs"]
        assert then["trials"].items() <= now["trials"].items()

    new, old, even, faint, *_ = (result.calib_trials for result in list_results(results, SECOND_NIGHT, "quicklook"))
    assert (list(new.outvoted), list(old.outvoted), list(faint.outvoted)) == ([OLD_FLAT], [NEW_FLAT], [])
    assert even.refused.keys() == {OLD_FLAT, NEW_FLAT}
    assert faint.candidates == {"flat": [NEW_FLAT, OLD_FLAT]}


def test_the_stored_trials_still_decide_which_flat_fits_an_exposure(results):
    chooser = CalibChooser(results)
    chosen = {}
    for name, result in zip(RESPONSES, list_results(results, SECOND_NIGHT, "quicklook"), strict=False):
        exposure = results.latest_summary(SMALL_CAMERA, result.exposure).metadata
        flat = chooser.choose_for_result(result, exposure, "flat")
        chosen[name] = flat and flat.calib_id
    assert chosen == APPLIED_FLATS


def test_a_flat_that_is_stored_as_rejected_is_unconfirmed(system, recorded, display):
    flat = recorded["calibs"][NEW_FLAT]
    assert (flat["state"], flat["admission"]["standing"]) == ("rejected", "unconfirmed")
    assert (
        list(
            find_lost(
                with_unconfirmed_state(recorded["calibs"]), describe_calibs(system.folder / "data", SMALL_CAMERA), ""
            )
        )
        == []
    )

    masters = display.get("/api/calibrations/masters").json()
    statuses = {one["calib_id"]: one["status"] for master in masters for one in master["detectors"]}
    assert statuses == {OLD_FLAT: "certified", NEW_FLAT: "unconfirmed"}


@pytest.mark.slow("starts all roles")
def test_new_exposures_get_the_unconfirmed_flat_unless_their_sky_contradicts_it(system, results):
    earlier = list_results(results, SECOND_NIGHT, "quicklook")
    with system.running(popen=ForkedProcess):
        taken = {name: take_sky(system.folder, results, response) for name, response in RESPONSES.items()}

    assert {name: result.provenance.calibs.get("flat") for name, result in taken.items()} == APPLIED_FLATS
    assert list_results(results, SECOND_NIGHT, "quicklook")[: len(earlier)] == earlier


def test_an_acknowledged_action_stays_history_until_another_one_is_due(recorded, results, display):
    def show() -> dict:
        return display.get(f"/api/alerts/{recorded['alert']['after']['id']}").json()

    def report(action: str) -> None:
        problem = recorded["alert"]["before"]["trouble"]
        changes = {"text": problem["text"].replace(ACTION, action), "action": action}
        AlertStore(results.engine).reconcile(SMALL_CAMERA, [AlertCondition(**problem | changes)], now=datetime.now(UTC))

    assert recorded["alert"]["before"]["trouble"]["action"] == ACTION
    assert list(find_lost(recorded["alert"]["after"], show(), "")) == []

    report(ACTION)
    assert (show()["seen_by"], show()["over_at"], show()["trouble"]["action"]) == ("token", None, "")
    report("Check the guider.")
    assert show()["trouble"]["action"] == "Check the guider."
