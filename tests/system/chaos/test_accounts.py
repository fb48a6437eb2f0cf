"""The state checker finds no problem in a consistent night, and finds each inconsistency that a test adds."""

import io
from pathlib import Path

import numpy as np
import pytest
import redis
from astropy.io import fits

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import JobQueue
from rapid.job_queue.keys import prefix
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.job_queue.redo import redo
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import detector_key
from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.raw_changes import REVISION_KEY
from rapid.stores.results.store import open_results
from replay.checking.invariants import RawStateChecker, find_due_jobs
from replay.checking.products import PLOT_TIMEOUT_S, Interruption
from replay.recording.delivered import DeliveryLog, RawDelivery
from tests.support.records import WHEN, make_result, make_summary
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S

EXPOSURE = 2026112000001
RAW_SHA256 = "1" * 64
"""Checksum of the raw in the provenance of `make_result`."""


class SmallNight:
    """One exposure of two detectors, done and summarised."""

    def __init__(self, folder: Path, url: str) -> None:
        self.url = url
        self.products = DirectoryStore(folder / "products")
        self.results = open_results(str(folder / "results.sqlite"))
        self.job_queue = JobQueue(url, "LSSTCam")
        raws = {n: RawDelivery(f"/raws/{n}.fits", RAW_SHA256, is_whole=True) for n in (0, 1)}
        self.delivered = DeliveryLog({EXPOSURE: raws})
        self.state_checker = RawStateChecker("LSSTCam", self.delivered, self.results, self.products, self.job_queue)
        key = BatchKey(exposure_id=EXPOSURE, pipeline="quicklook")
        self.job_queue.post(
            BatchSpec(
                key=key,
                camera="LSSTCam",
                image_type="science",
                expected=frozenset({0, 1}),
                raws={n: f"/raws/{n}.fits" for n in (0, 1)},
            )
        )
        for _ in range(2):
            job = self.job_queue.claim(WorkerSpec(worker_id="w"), timeout_s=TIMEOUT_S)
            assert job is not None
            self.store_result(job.detector)
            self.job_queue.complete(job, {})
        gather = self.job_queue.next_gather("g", timeout_s=TIMEOUT_S)
        assert gather is not None
        self.store_summary(version=1)
        self.job_queue.complete_gather(gather, {})

    def store_result(self, detector: int) -> None:
        key = f"{detector}.binned.fits"
        hdu = fits.PrimaryHDU(np.ones((4, 4), np.float32))
        hdu.header["RAWSHA"] = RAW_SHA256
        buffer = io.BytesIO()
        hdu.writeto(buffer)
        self.products.put(key, buffer.getvalue())
        self.results.put_result(make_result(1, detector, products={"binned": key}))

    def store_summary(self, *, version: int, n: int = 2) -> None:
        detectors = {k: DetectorStatus(state=DetectorState.FINISHED) for k in range(n)}
        self.results.put_summary(make_summary(1, version, detectors=detectors, n_finished=n, n_expected=n))

    def problems(self) -> list[str]:
        checker = self.state_checker
        return [
            *checker.find_unfinished(),
            *checker.find_state_violations(),
            *checker.find_batch_problems(),
            *checker.find_summary_problems(),
            *checker.products.find_problems(),
        ]


def put_failure(night: SmallNight) -> None:
    night.results.put_failure(
        job_id=f"prompt.{EXPOSURE}.quicklook.000",
        camera="LSSTCam",
        exposure=EXPOSURE,
        detector=0,
        pipeline="quicklook",
        attempts=3,
        error={"code": "lease_expired"},
        failed_at=WHEN,
    )


def lose_raw(night: SmallNight) -> None:
    night.delivered.raws[EXPOSURE][2] = RawDelivery("/raws/2.fits", RAW_SHA256, is_whole=True)


def change_raw(night: SmallNight) -> None:
    night.delivered.raws[EXPOSURE][1] = RawDelivery("/raws/1.fits", "2" * 64, is_whole=True)


def truncate_raw(night: SmallNight) -> None:
    night.delivered.raws[EXPOSURE][1] = RawDelivery("/raws/1.fits", RAW_SHA256, is_whole=False)


def expect_another_detector(night: SmallNight) -> None:
    night.delivered.raws[EXPOSURE][2] = RawDelivery("/raws/2.fits", RAW_SHA256, is_whole=True)
    night.job_queue.expect(BatchKey(exposure_id=EXPOSURE, pipeline="quicklook"), [0, 1, 2])


def leave_partial_file(night: SmallNight) -> None:
    (night.products.root / ".put-abc").write_bytes(b"half")


def truncate_product(night: SmallNight) -> None:
    path = night.products.root / "1.binned.fits"
    path.write_bytes(path.read_bytes()[:2900])


def lose_a_product(night: SmallNight) -> None:
    night.products.delete("1.binned.fits")


def leave_a_stray_file(night: SmallNight) -> None:
    night.products.put("9.binned.fits", b"nobody's")


def write_unreferenced_plot(night: SmallNight) -> None:
    night.products.put("psf_map.v1.json", b"{}")


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server.url


@pytest.fixture
def night(url, tmp_path):
    with redis.Redis.from_url(url) as client:
        client.flushall()
    small = SmallNight(tmp_path, url)
    yield small
    small.job_queue.close()
    small.results.close()


def test_a_consistent_night_has_no_problems(night):
    assert night.problems() == []


@pytest.mark.parametrize(
    ("corrupt", "expected_problem"),
    [
        pytest.param(lose_raw, "no final state for detectors [2]", id="a raw without a final state"),
        pytest.param(put_failure, "['finished', 'failed']", id="a raw with two final states"),
        pytest.param(put_failure, "0 dead letters, but not as many failures", id="a failure unknown to Redis"),
        pytest.param(truncate_raw, "delivered truncated: ['finished']", id="a result of a truncated raw"),
        pytest.param(change_raw, "result of another raw", id="a result of another raw"),
        pytest.param(expect_another_detector, "waits for detectors [2]", id="a detector that is not settled"),
        pytest.param(lambda n: n.store_summary(version=3), "versions [1, 3]", id="a version that was left out"),
        pytest.param(lambda n: n.store_summary(version=2, n=1), "detectors vanished", id="a summary that shrank"),
        pytest.param(lambda n: n.results.put_result(make_result(1, 2)), "never came: [2]", id="a result without a raw"),
        pytest.param(lambda n: n.store_result(2), "differ about detectors [2]", id="a result unknown to Redis"),
        pytest.param(truncate_product, "1.binned.fits cannot be read", id="a truncated product"),
        pytest.param(lose_a_product, "1.binned.fits cannot be read", id="a product that is gone"),
        pytest.param(leave_partial_file, "half-written", id="a file half-written"),
        pytest.param(leave_a_stray_file, "belongs to no result", id="a product of no result"),
        pytest.param(write_unreferenced_plot, "no gather ended while it was made", id="an unreferenced plot"),
    ],
)
def test_each_inconsistency_is_reported(night, corrupt, expected_problem):
    corrupt(night)
    assert any(expected_problem in problem for problem in night.problems()), night.problems()


@pytest.mark.parametrize(
    ("version", "revision", "is_excused"),
    [
        pytest.param(3, 1, True, id="its own raw was replaced"),
        pytest.param(3, 0, False, id="only a result was replaced"),
        pytest.param(4, 1, False, id="more versions are missing than raws were replaced"),
    ],
)
def test_only_its_own_retake_lets_a_batch_skip_a_version(night, version, revision, is_excused):
    night.job_queue.execute(redo, BatchKey(exposure_id=EXPOSURE, pipeline="quicklook"), {0: "/raws/0.fits"})
    night.results.put_summary(make_summary(1, version, control={REVISION_KEY: revision}))
    problems = list(night.state_checker.find_summary_problems())
    assert any("has summaries of versions" in problem for problem in problems) is not is_excused


def test_only_a_failed_job_may_leave_a_product_without_a_result(night):
    keys = [
        detector_key(make_result(1, number, detector_name=name), kind="binned", extension="fits")
        for number, name in enumerate(("R01_S00", "R01_S01"))
    ]
    for key in keys:
        night.products.put(key, b"written before the kill")
    put_failure(night)
    assert list(night.state_checker.products.find_problems()) == [f"{keys[1]} belongs to no result"]


@pytest.mark.parametrize(
    ("since_s", "is_excused"),
    [
        pytest.param(0.0, True, id="a gather ended after it was written"),
        pytest.param(-1.0, True, id="its process outlived the gather for a moment"),
        pytest.param(-10.0, False, id="a gather ended before it was written"),
        pytest.param(10 * PLOT_TIMEOUT_S, False, id="a gather ended long after"),
    ],
)
def test_an_unreferenced_plot_is_accepted_only_if_its_gather_was_interrupted(night, since_s, is_excused):
    write_unreferenced_plot(night)
    at_s = (night.products.root / "psf_map.v1.json").stat().st_mtime + since_s
    night.state_checker = RawStateChecker(
        "LSSTCam",
        night.delivered,
        night.results,
        night.products,
        night.job_queue,
        interruptions=[Interruption(at_s, at_s)],
    )
    assert (night.problems() == []) is is_excused


def test_after_a_power_cut_the_completion_count_may_be_too_low_but_not_too_high(night):
    assert list(night.state_checker.find_batch_problems(may_have_lost_writes=True)) == []
    with redis.Redis.from_url(night.url) as client:
        client.hincrby(f"{prefix('LSSTCam')}counters", "finished", -1)
        assert list(night.state_checker.find_batch_problems(may_have_lost_writes=True)) == []
        assert list(night.state_checker.find_batch_problems()) == [
            "1 completions were counted, 2 detectors are finished"
        ]
        client.hincrby(f"{prefix('LSSTCam')}counters", "finished", 2)
    assert list(night.state_checker.find_batch_problems(may_have_lost_writes=True)) == [
        "3 completions were counted, 2 detectors are finished"
    ]


def test_batches_that_expired_from_redis_are_looked_up_in_the_results_store(night):
    short_memory_checker = RawStateChecker(
        "LSSTCam", night.delivered, night.results, night.products, night.job_queue, memory_s=60.0
    )
    assert list(short_memory_checker.find_batch_problems()) == []
    night.job_queue.advance_clock(7 * 86_400_000)
    night.job_queue.tick()
    assert night.job_queue.recent(9) == []
    assert f"exposure {EXPOSURE} is not in the job queue" in list(night.state_checker.find_unfinished())
    assert list(night.state_checker.find_batch_problems()) == ["2 completions were counted, 0 detectors are finished"]
    assert list(short_memory_checker.find_unfinished()) == []
    assert list(short_memory_checker.find_batch_problems()) == []
    with redis.Redis.from_url(night.url) as client:
        client.hincrby(f"{prefix('LSSTCam')}counters", "finished", 1)
    assert list(short_memory_checker.find_batch_problems()) == ["3 completions were counted, 2 detectors are finished"]


def test_a_plot_newer_than_the_cutoff_need_not_be_referenced_yet(night):
    write_unreferenced_plot(night)
    written_s = (night.products.root / "psf_map.v1.json").stat().st_mtime
    assert night.state_checker.products.find_unreferenced_plots(until_s=written_s) == []
    assert night.state_checker.products.find_unreferenced_plots(until_s=written_s + 1) == ["psf_map.v1.json"]
    assert list(night.state_checker.products.find_problems(until_s=written_s)) == []


def test_a_batch_is_unfinished_until_the_head_has_cleared_its_marks(night):
    camera, marks = load_camera("LSSTCam"), DueJobStore(night.results.engine)
    assert set(find_due_jobs(night.results, camera)) == {
        f"prompt.{EXPOSURE}.quicklook has yet to be compared with its inputs"
    }
    marks.replace([mark.id for mark in marks.list_due(camera.name)])
    assert not any(find_due_jobs(night.results, camera))
