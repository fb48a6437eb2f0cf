"""Programs that users wrote for earlier releases print what they printed then, and old and new roles work together."""

import contextlib
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from rapid.client import RapidClient
from rapid.stores.results.store import open_results
from tests.compatibility.earlier_programs import check_out, find_changes, list_programs, open_site, run_program
from tests.compatibility.installation import CAMERA, Installation
from tests.compatibility.offers import COMMITS, PREVIOUS_COMMIT
from tests.compatibility.read_folder import DAY_OBS, wait_until_ready
from tests.support.fork_server import ForkedProcess
from tests.support.valkey import serve_valkey

PROGRAMS = [
    pytest.param(commit, program, id=f"{commit}-{program.stem}")
    for commit in COMMITS
    for program in list_programs(commit)
]


@pytest.fixture(scope="module")
def site(request, tmp_path_factory) -> Iterator[tuple[Installation, str]]:
    system = open_site(request.param, tmp_path_factory.mktemp("site") / "night")
    with system.running(popen=ForkedProcess) as display:
        wait_until_ready(display)
        yield system, display


@pytest.mark.parametrize(("site", "program"), PROGRAMS, indirect=["site"], scope="module")
def test_a_program_prints_what_it_printed_with_its_own_release(site, program):
    expected = json.loads(program.with_suffix(".json").read_text())
    assert list(find_changes(expected, run_program(program, *site))) == []


@pytest.fixture(scope="module")
def source(tmp_path_factory) -> Path:
    """Return a folder with the code of the previous release."""
    return check_out(PREVIOUS_COMMIT, tmp_path_factory.mktemp("release"))


@pytest.mark.slow("roles of the previous release start cold, and may compile their kernels")
@pytest.mark.timeout(2400)
@pytest.mark.parametrize("old_roles", [("worker",), ("head", "gather")], ids=["old worker", "new worker"])
def test_a_worker_of_one_release_works_on_the_job_queue_of_the_other(source, old_roles, tmp_path):
    system = open_site(PREVIOUS_COMMIT, tmp_path / "night")
    exposure, raws = DAY_OBS * 100_000 + 12, tmp_path / "raws"

    def deliver_and_process(exposure_id: int, *pipelines: str) -> None:
        (folder,) = system.folder.glob(f"later/raws/*/*_{exposure_id % 100_000:06d}")
        folder.rename(raws / folder.name)
        with RapidClient(board.url, CAMERA) as client:
            for pipeline in pipelines:
                answer = client.request(exposures=exposure_id, pipeline=pipeline, accept_s=250, deadline_s=900).wait(
                    900
                )
                assert answer.exposures[0].n_finished == 2

    def start(role: str, code):
        process = system.start("-m", "rapid", role, source=code, popen=ForkedProcess)
        roles.callback(process.wait)
        roles.callback(process.terminate)
        return process

    raws.mkdir()
    with serve_valkey(tmp_path / "valkey") as board, contextlib.ExitStack() as roles:
        system.environment |= {"RAPID_REDIS_URL": board.url, "RAPID_RAWS": str(raws)}
        # As in an upgrade, all roles start with the previous release and some are then replaced.
        running = {role: start(role, source) for role in ("head", "gather", "worker")}
        deliver_and_process(exposure, "quicklook")
        for role in running.keys() - old_roles:
            running[role].terminate()
            running[role].wait()
            start(role, None)
        exposure += 1
        deliver_and_process(exposure, "quicklook", "sky")  # the night's own processing, and a request's
    with contextlib.closing(open_results(str(system.folder / "data/results.sqlite"))) as store:
        places = [one.metrics["site_place"] for one in store.results(exposure) if one.pipeline == "sky"]
    assert sorted(places) == ["TinyCam2 R22_S11 r_57", "TinyCam2 R22_S12 r_57"]


@pytest.mark.parametrize(
    "new",
    [{"a": 1.0, "b": [1, 2]}, {"a": 1, "b": [2, 1]}, {"b": [1, 2], "a": 1}, {"a": 1}, {"a": 1, "b": [1, 2, 3]}],
    ids=["type", "order of values", "order of keys", "missing key", "longer list"],
)
def test_a_change_is_noticed(new):
    assert list(find_changes({"a": 1, "b": [1, 2]}, new))
