"""Tests that faults have their stated effect on real processes, and that the invariants still hold."""

import json
import statistics
from pathlib import Path

import pytest

from rapid.stores.results.models import GatherReason
from rapid.stores.results.store import open_results
from replay.playing.faults import Await, ClockSkew, FullDisk, PayloadFault, S3Outage, Slow, fault_event
from replay.playing.night import replay_night
from replay.playing.system import SystemOptions
from replay.recording.events import ControlEvent, FaultEvent
from tests.support.replays.nights import make_night
from tests.support.s3 import serve_s3

pytestmark = [pytest.mark.slow("a night that waits for each of its faults"), pytest.mark.timeout(600)]

FIRST, SECOND, THIRD, FOURTH = (2026112000000 + n for n in (1, 2, 3, 4))
NO_SHEDDING = ControlEvent(at_s=0.0, change={"shedding": {"enabled": False}}, by="ann", reason="all detectors")
SKEW_S = 900.0
LEAK_MB = 300
SETTINGS = {
    "draw_plots": True,
    "lease_ms": 3000,
    "grace_ms": 200,
    "gather_timeout_s": 60.0,
    "regather_timeout_s": 60.0,
    "build_calibs": False,
}


class SystemCapture:
    """Captures the system that a night is played through, so that tests can read its event history."""

    def around(self, system, target):
        self.system = system
        return target


def make_science_night(n: int, faults: list[FaultEvent], **plan_fields: object):
    return make_night(
        [{"kind": "science", "n": n, "physical_filter": "r_57"}],
        extra=[NO_SHEDDING, *faults],
        stars_per_detector=5,
        **plan_fields,
    )


def find_violations(recording) -> dict[str, list[str]]:
    """Return the violated invariants with their problems."""
    return {name: problems for name, problems in recording.manifest.invariants.items() if problems}


def read_log(folder: Path, role: str) -> list[dict]:
    """Return the records of a role's log."""
    lines = (folder / "data" / "logs" / f"{role}.log").read_text(encoding="utf-8").splitlines()
    return [json.loads(line) for line in lines if line.startswith("{")]


@pytest.fixture(scope="module")
def bad_night(mini_camera, tmp_path_factory):
    """Four images, each with a different fault."""
    folder = tmp_path_factory.mktemp("bad") / "system"
    posted = [
        fault_event(at_s, Await(exposure=exposure, until="posted")) for at_s, exposure in ((33, FIRST), (101, THIRD))
    ]
    # Each image completes before the next, so that the effects of their faults do not mix.
    done = [
        fault_event(at_s, Await(exposure=exposure, until="complete")) for at_s, exposure in ((60, FIRST), (95, SECOND))
    ]
    done.append(fault_event(130, Await(exposure=THIRD, until="complete")))
    faults = [
        # Slow enough for jobs to be running when the disk fills or the clock jumps.
        fault_event(0, PayloadFault(behaviour="slow", for_s=0.4, exposures=(1, 4))),
        fault_event(0, PayloadFault(behaviour="hang", exposures=(2,), detectors=("R22_S00",), times=1, time_limit_s=6)),
        fault_event(0, PayloadFault(behaviour="leak", exposures=(2,), detectors=("R22_S22",), leak_mb=LEAK_MB)),
        *posted,
        # Retries come after 1 s and 4 s more, so a job's last attempt starts when there is space again.
        fault_event(33, FullDisk(target="worker-0", for_s=4.5)),
        fault_event(101, Slow(target="worker-0", share=0.3, for_s=2.0)),
        *done,
        fault_event(135, Await(exposure=FOURTH, until="result")),
        fault_event(135, ClockSkew(by_s=SKEW_S)),
    ]
    capture = SystemCapture()
    options = SystemOptions(n_workers=2, settings=SETTINGS)
    replayed = replay_night(
        make_science_night(4, faults), folder, options=options, stall_s=120.0, wrap_target=capture.around
    )
    results = open_results(str(folder / "data" / "results.sqlite"))
    by_exposure = {
        exposure: results.results(exposure, camera=mini_camera.name) for exposure in (FIRST, SECOND, THIRD, FOURTH)
    }
    versions = results.summary_versions(mini_camera.name, FOURTH)
    failures = results.failures(mini_camera.name, limit=100)
    results.close()
    return replayed, folder, capture.system, by_exposure, versions, failures


def test_every_image_is_complete_and_every_invariant_holds_despite_the_faults(bad_night):
    replayed, *_, failures = bad_night
    assert find_violations(replayed) == {}
    assert {summary.exposure: summary.is_complete for summary in replayed.summaries} == dict.fromkeys(
        (FIRST, SECOND, THIRD, FOURTH), True
    )
    assert failures == []


def test_a_hanging_payload_is_ended_at_its_time_limit_and_retried(bad_night, mini_camera):
    _, folder, system, *_ = bad_night
    number = mini_camera.by_name["R22_S00"].id
    failed = [line for n in (0, 1) for line in read_log(folder, f"worker-{n}") if line.get("code") == "time_limit"]
    assert [(line["exposure_id"], line["detector"]) for line in failed] == [(SECOND, number)]
    assert "6 s" in failed[0]["message"]
    assert len(system.follower.history.starts[f"prompt.{SECOND}.quicklook", number]) >= 2


def test_a_leak_shows_in_the_memory_of_its_process(bad_night, mini_camera):
    *_, by_exposure, _, _ = bad_night
    memory = {result.detector: result.resources["max_rss_mb"] for result in by_exposure[SECOND]}
    before = [result.resources["max_rss_mb"] for result in by_exposure[FIRST]]
    assert memory[mini_camera.by_name["R22_S22"].id] > max(before) + 0.9 * LEAK_MB


def test_only_the_slowed_exposure_takes_longer(bad_night):
    *_, by_exposure, _, _ = bad_night
    assert min(result.timings["total_s"] for result in by_exposure[FIRST]) >= 0.4
    assert statistics.median(result.timings["total_s"] for result in by_exposure[THIRD]) < 0.4


def test_on_a_full_disk_no_result_is_kept_and_the_job_is_tried_again(bad_night):
    _, folder, system, *_ = bad_night
    starts = system.follower.history.starts
    # Any worker may retry the failed job. The affected worker keeps running, although it cannot write its log.
    retried = [begun for job, begun in starts.items() if f".{FIRST}." in job[0] and len(begun) > 1]
    assert "worker-0" in {begun[0][1] for begun in retried}
    assert [line["event"] for line in read_log(folder, "worker-0")].count("worker ready") == 1


def test_a_clock_jump_expires_timeouts_but_does_not_abort_jobs(bad_night):
    _, _, system, by_exposure, versions, _ = bad_night
    history = system.follower.history
    began_ms = [begun[0][0] for (batch, _), begun in history.starts.items() if f".{THIRD}." in batch]
    ended_ms = [at_ms for (batch, _), at_ms in history.ends.items() if f".{FOURTH}." in batch]
    assert max(ended_ms) - max(began_ms) > SKEW_S * 1000
    # The jump expires the gather timeout after the first result. The other results still arrive.
    first, *_, last = sorted(versions, key=lambda summary: summary.version)
    assert (first.reason, first.is_complete) == (GatherReason.TIMEOUT, False)
    assert last.is_complete
    # Only the job queue's clock jumped.
    assert max(result.timings["total_s"] for result in by_exposure[FOURTH]) < SKEW_S


@pytest.fixture(scope="module")
def s3():
    with serve_s3() as server:
        yield server


def test_a_night_with_a_bucket_outage_is_complete(s3, mini_camera, tmp_path):
    # Running jobs cannot read their raws during the outage. Raws written meanwhile are processed afterwards.
    faults = [
        fault_event(0, PayloadFault(behaviour="slow", for_s=0.3, exposures=(1,))),
        fault_event(33, Await(exposure=FIRST, until="posted")),
        fault_event(33, S3Outage(for_s=4.0)),
    ]
    capture = SystemCapture()
    options = SystemOptions(n_workers=1, settings=SETTINGS, raws=s3.make_bucket("night") + "&region=us-east-1")
    replayed = replay_night(
        make_science_night(2, faults), tmp_path / "system", options=options, stall_s=120.0, wrap_target=capture.around
    )
    assert find_violations(replayed) == {}
    assert {summary.exposure: summary.is_complete for summary in replayed.summaries} == {FIRST: True, SECOND: True}
    assert capture.system.bucket_proxy.n_refused > 0
    assert not any((tmp_path / "system" / "raws").iterdir())
