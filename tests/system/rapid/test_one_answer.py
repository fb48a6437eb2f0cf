"""With real roles, an exposure is judged by the CCDs and the masters that it should have, whatever happens to them later."""

import contextlib
from collections.abc import Iterator

import pytest

from rapid.stores.results.models import CalibState, DetectorState
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.fleet import CAMERA, Fleet, open_fleet
from tests.support.night import make_plan, take_all
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.slow("starts the roles as processes"), pytest.mark.timeout(900)]

DETECTORS = "[R22_S00, R22_S11]"
FIRST, SECOND = 90, 94


@pytest.fixture
def fleet(tmp_path, monkeypatch) -> Iterator[Fleet]:
    with open_fleet(tmp_path, monkeypatch, only=DETECTORS) as fleet:
        for name in ("head", "gather", "worker-a"):
            fleet.start(name)
        fleet.wait_until_started()
        yield fleet


@pytest.fixture
def results(fleet) -> Iterator[ResultsStore]:
    with contextlib.closing(open_results(str(fleet.folder / "data/results.sqlite"))) as results:
        yield results


def take_biases(fleet: Fleet, results: ResultsStore) -> None:
    take_all(make_plan([{"kind": "bias", "n": 3}], first_seq_num=11), fleet.raws)
    wait_until(lambda: len(results.calibs(CAMERA, kind="bias")) == 2, "the master biases")


def read_calib_ids(results: ResultsStore, exposure_id: int, pipeline: str = "quicklook") -> dict[str, str]:
    found = results.results(exposure_id, camera=CAMERA, detector=FIRST)
    return next((result.provenance.calibs for result in found if result.pipeline == pipeline), {})


def test_an_undone_exclusion_reaches_the_past_exposures(fleet, results):
    fleet.run("exclude", "add", "R22_S00", "R22_S11/C00", "--reason", "a mistake", "--from", "20261101")
    exposure_id = fleet.take()
    before = fleet.wait_for_summary(exposure_id, is_complete=False)
    assert (before.detectors[FIRST].state, bool(before.info["excluded_amps"])) == (DetectorState.EXCLUDED, True)

    fleet.run("exclude", "end", "R22_S00", "R22_S11/C00", "--undo")

    def is_whole() -> bool:
        summary = results.latest_summary(CAMERA, exposure_id, pipeline="quicklook")
        return summary.n_finished == 2 and not summary.info.get("excluded_amps")

    wait_until(is_whole, "the summary without the exclusions")
    assert not any(
        "excluded" in amp for one in results.results(exposure_id, camera=CAMERA) for amp in one.amps.values()
    )


def test_an_undone_exclusion_of_an_amplifier_leaves_no_mixture_of_settings(fleet, results):
    fleet.run("exclude", "add", "R22_S11/C00", "--reason", "a mistake", "--from", "20261101")
    exposure_id = fleet.take()
    fleet.wait_for_summary(exposure_id)
    fleet.run("exclude", "end", "R22_S11/C00", "--undo")

    def find_whole_summary():
        summary = results.latest_summary(CAMERA, exposure_id, pipeline="quicklook")
        return summary.n_finished == 2 and not summary.info.get("excluded_amps") and summary

    assert "configuration_note" not in wait_until(find_whole_summary, "the summary without the exclusion").metrics


def test_a_campaign_misses_the_raws_that_the_night_has_missed(fleet, results):
    plan = make_plan([{"kind": "science", "n": 1, "physical_filter": "r_57"}])
    (exposure_id,) = take_all(plan, fleet.raws, keep=lambda key: "R22_S00" not in key)

    def read_grade(run: str) -> str | None:
        summary = results.latest_summary(CAMERA, exposure_id, pipeline="quicklook", run=run)
        return summary and not summary.verdict.is_provisional and summary.verdict.judgement

    assert wait_until(lambda: read_grade("prompt"), "the night's verdict") == "bad"
    assert "it has no raw" in fleet.run("campaign", "start", "again", "--night", "20261120", "--wait")
    assert wait_until(lambda: read_grade("again"), "the campaign's verdict") == "bad"


def test_a_master_whose_file_is_lost_is_withdrawn_and_built_again(fleet, results):
    take_biases(fleet, results)
    (lost,) = results.calibs(CAMERA, kind="bias", detector=FIRST)
    fleet.kill("worker-a")  # It may still have the file in its memory.
    (fleet.folder / "data/calibs" / lost.path).unlink()
    fleet.start("worker-a")

    assert fleet.wait_for_summary(fleet.take()).n_finished == 2
    (rebuilt,) = wait_until(lambda: results.calibs(CAMERA, kind="bias", detector=FIRST), "the new master")
    assert results.calib(CAMERA, lost.calib_id).state is CalibState.WITHDRAWN
    assert (rebuilt.inputs, (fleet.folder / "data/calibs" / rebuilt.path).exists()) == (lost.inputs, True)


def test_an_exposure_is_processed_again_when_all_its_lost_masters_are_rebuilt(fleet, results):
    with (fleet.folder / f"{CAMERA}.yaml").open("a") as definition:
        definition.write("apply_late_calibs: true\n")
    for name in list(fleet.processes):
        fleet.kill(name)
        fleet.start(name)
    take_biases(fleet, results)
    take_all(make_plan([{"kind": "flat", "n": 3, "physical_filter": "r_57"}], first_seq_num=21), fleet.raws)
    wait_until(lambda: len(results.calibs(CAMERA, kind="flat")) == 2, "the master flats")
    lost = results.calibs(CAMERA, detector=FIRST)
    fleet.kill("worker-a")
    for record in lost:
        (fleet.folder / "data/calibs" / record.path).unlink()
    fleet.start("worker-a")

    exposure_id = fleet.take()

    def has_new_masters() -> bool:
        newest = {record.kind: record for record in reversed(results.calibs(CAMERA, detector=FIRST))}
        calib_ids = {kind: record.calib_id for kind, record in newest.items()}
        return (
            newest.keys() == {"bias", "flat"}
            and read_calib_ids(results, newest["flat"].build_exposure, "build_flat") == {"bias": calib_ids["bias"]}
            and read_calib_ids(results, exposure_id) == calib_ids
        )

    wait_until(has_new_masters, "the exposure with the new masters")
    assert all(results.calib(CAMERA, record.calib_id).has_lost_file for record in lost)


def test_no_master_is_certified_that_only_its_worker_can_read(fleet, results):
    fleet.kill("worker-a")
    fleet.start("worker-a", RAPID_CALIBS_PATH=str(fleet.folder / "local"))
    take_all(make_plan([{"kind": "bias", "n": 3}]), fleet.raws)
    wait_until(lambda: any("do not share" in finding.cause for finding in fleet.list_findings()), "the finding")
    assert results.calibs(CAMERA, state=None) == []

    fleet.start("worker-b")
    calibs = wait_until(lambda: len(found := results.calibs(CAMERA)) == 2 and found, "the master biases")
    assert all((fleet.folder / "data/calibs" / calib.path).exists() for calib in calibs)
