"""Simulate the head, the workers and the gather step by step, on a real job queue and real stores."""

import asyncio
import io
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from statistics import median, pstdev

import httpx
from PIL import Image

from rapid.base.runtime.outage import Outage
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.display.app import serve
from rapid.display.settings import DisplaySettings
from rapid.errors import StoreError
from rapid.gather.role import make_event_data
from rapid.head.services.protocol import LeaderContext
from rapid.head.services.situation import SituationService
from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, GatherJob, WorkerSpec
from rapid.job_queue.redis_operation import stream_position
from rapid.stores.products.naming import summary_key
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorResult, DetectorState, DetectorStatus, ExposureSummary, GatherReason
from rapid.stores.results.store import open_results
from tests.support.records import make_result
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S, wait_until

DAY_OBS = 20261120
TOKEN = "a-long-enough-token"
DAY_MS = 86_400_000
HEAD = "head-a"
IDLE = WorkerSpec(worker_id="idle", pinned=frozenset({999}))
BEGIN = datetime(2026, 11, 21, 3, 0)  # noqa: DTZ001 - TAI, as headers write it

Metrics = Mapping[str, float]


def sky_metrics(detector: int, seq_num: int = 1) -> dict[str, float]:
    """Return metrics that differ between detectors and between exposures."""
    fwhm = 0.72 + 0.001 * detector + 0.01 * (seq_num % 17)
    return {
        "psf_fwhm_arcsec": round(fwhm, 4),
        "psf_e1": round(0.02 + 0.0001 * detector, 5),
        "psf_e2": -0.01,
        "n_stars": 200 + detector,
        "sky_level_e": 410.5 + detector,
        "sky_noise_e": 20.5,
    }


class Stage:
    """The job queue and stores of one night, with methods that play the part of each role."""

    def __init__(self, camera: Camera, redis_url: str, folder: Path) -> None:
        self.camera = camera
        self.settings = DisplaySettings(
            camera=camera.name,
            redis_url=redis_url,
            results_url=f"sqlite:///{folder / 'results.sqlite'}",
            products_url=str(folder / "products"),
        )
        self.job_queue = JobQueue(redis_url, camera.name)
        self.results = open_results(self.settings.results_url)
        self.products = open_products(self.settings.products_url)
        self._threads, self._published = ExitStack(), set()

    @property
    def now(self) -> datetime:
        """The current time in UTC."""
        return datetime.now(UTC)

    def close(self) -> None:
        """Close the job queue and the results store."""
        self._threads.close()
        self.job_queue.close()
        self.results.close()

    def pretend_to_run(self, camera: str = "") -> None:
        """Register an idle worker, and a head that only publishes the situation. Without them, no verdict counts as current."""
        with closing(JobQueue(self.settings.redis_url, camera or self.camera.name, lease_ms=DAY_MS)) as job_queue:
            job_queue.acquire_leadership(HEAD, ttl_ms=DAY_MS)
            job_queue.claim(IDLE)
        self.publish_situation(load_camera(camera) if camera else self.camera)

    def publish_situation(self, camera: Camera) -> None:
        """Publish the situation of a camera from now on. It counts while a head leads."""
        if camera.name not in self._published:
            self._published.add(camera.name)
            self._threads.enter_context(publish_situation(self, camera))

    def info(self, seq_num: int, image_type: str = "science") -> dict[str, object]:
        """Return the metadata that the head would read from a header."""
        begin = BEGIN + timedelta(seconds=40 * seq_num)
        return {
            "object_name": "DEEP_F12",
            "program": "BLOCK-T1",
            "physical_filter": "r_57" if image_type == "science" else None,
            "begin": begin.isoformat(),
            "end": (begin + timedelta(seconds=30)).isoformat(),
            "exposure_time_s": 30.0,
            "airmass": 1.2,
            "image_type": image_type,
        }

    def post(self, seq_num: int, detectors: object = None, *, arrived: object = None, **fields: object) -> BatchKey:
        """Enqueue an exposure. By default it has all science detectors, and all their raws have arrived."""
        expected = sorted(self.camera.science_ids) if detectors is None else list(detectors)
        image_type = str(fields.pop("image_type", "science"))
        key = BatchKey(exposure_id=DAY_OBS * 100_000 + seq_num, pipeline=str(fields.pop("pipeline", "quicklook")))
        self.job_queue.post(
            BatchSpec(
                key=key,
                camera=self.camera.name,
                image_type=image_type,
                expected=frozenset(expected),
                raws={
                    number: f"/raws/{seq_num}/{number}.fits" for number in (expected if arrived is None else arrived)
                },
                info=self.info(seq_num, image_type),
                **fields,
            )
        )
        return key

    def take(self, detector: int):
        """Claim a detector's newest job."""
        worker = WorkerSpec(worker_id=f"worker-{detector}", pinned=frozenset({detector}), host="here")
        job = self.job_queue.claim(worker, timeout_s=TIMEOUT_S)
        assert job is not None, f"no job for detector {detector}"
        return job

    def finish(
        self, detectors: object, *, metrics: Callable[[int, int], Metrics] = sky_metrics
    ) -> list[DetectorResult]:
        """Claim and complete the newest job of each given detector."""
        done = []
        for detector in detectors:
            job = self.take(detector)
            result = self.make_detector_result(detector, job.batch.exposure_id, job.batch.pipeline, metrics=metrics)
            self.results.put_result(result)
            self.job_queue.complete(job, result.metrics)
            done.append(result)
        return done

    def make_detector_result(
        self, detector: int, exposure_id: int, pipeline: str, *, metrics: Callable[[int, int], Metrics] = sky_metrics
    ) -> DetectorResult:
        """Return the result that a worker would have produced."""
        seq_num = exposure_id % 100_000
        ccd = self.camera.by_id[detector]
        return make_result(
            seq_num,
            detector,
            camera=self.camera.name,
            pipeline=pipeline,
            detector_name=ccd.name,
            metrics=dict(metrics(detector, seq_num)),
            amps={amp.name: {"read_noise_electron": 5.25, "gain": 1.5} for amp in ccd.amps},
            timings={"read_header_s": 0.01, "isr_s": 0.2, "total_s": 0.5, "cpu_s": 0.4},
        )

    def fail(self, detector: int, message: str = "no stars in the image") -> None:
        """Fail a detector's newest job with a permanent error."""
        job = self.take(detector)
        error = {"code": "payload_failed", "message": message, "retry": "never", "traceback": "Traceback\n  line 7"}
        # It is final only once further workers have seen it.
        others = [
            WorkerSpec(worker_id=f"other-{number}", pinned=frozenset({detector}), host=f"node-{number}")
            for number in range(7)
        ]
        remaining = iter(others)
        while self.job_queue.fail(job, error) == "queued":
            # The worker that does nothing is waiting, and so gets the job as a stand-in.
            is_standing_in = any(
                one.worker_id == IDLE.worker_id and one.jobs for one in self.job_queue.status().workers
            )
            job = self.job_queue.claim(IDLE if is_standing_in else next(remaining), timeout_s=TIMEOUT_S)
        for worker in others:
            self.job_queue.leave(worker.worker_id)

    def gather(self, *, with_mosaic: bool = True) -> ExposureSummary:
        """Make the summary that is due."""
        job = self.job_queue.next_gather("gather-1", timeout_s=TIMEOUT_S)
        assert job is not None, "no gather is due"
        summary = self.make_summary(job)
        if with_mosaic:
            key = summary_key(summary, kind="mosaic", extension="jpg")
            self.products.put(key, make_jpeg(summary.version), content_type="image/jpeg")
            summary.products["mosaic"] = key
        self.results.put_summary(summary)
        self.job_queue.complete_gather(job, make_event_data(summary))
        return summary

    def make_summary(self, job: GatherJob) -> ExposureSummary:
        """Return what a gather would write."""
        metrics: dict[str, float] = {}
        for key in {key for detector_metrics in job.results.values() for key in detector_metrics}:
            values = [
                float(detector_metrics[key]) for detector_metrics in job.results.values() if key in detector_metrics
            ]
            metrics |= {f"{key}_median": median(values), f"{key}_scatter": pstdev(values), f"{key}_total": sum(values)}
        if metrics:
            metrics["n_stars_median"] = (
                777.0  # This differs from the true median, to detect a page that computes its own.
            )
        return ExposureSummary(
            camera=self.camera.name,
            exposure=job.batch.exposure_id,
            day_obs=DAY_OBS,
            seq_num=job.batch.exposure_id % 100_000,
            pipeline=job.batch.pipeline,
            image_type=job.image_type,
            version=job.version,
            reason=job.reason,
            n_finished=len(job.finished),
            n_expected=len(job.expected),
            is_complete=job.finished == job.expected,
            detectors=job.detectors,
            metrics=metrics,
            info=job.info,
            control=job.control,
            timings={"total_s": 0.25, "mosaic_s": 0.125},
            gathered_at=datetime.now(UTC),
        )

    def put_night(self, n: int, *, day_obs: int = DAY_OBS, first: int = 1) -> list[ExposureSummary]:
        """Write a night of summaries directly to the store, as an earlier process would have left them."""
        detectors = sorted(self.camera.science_ids)
        summaries = []
        for seq_num in range(first, first + n):
            failed_detectors = {detectors[0]} if seq_num % 50 == 0 and len(detectors) > 1 else set()
            states = {
                number: DetectorStatus(state=DetectorState.FAILED, reason="no stars in the image")
                if number in failed_detectors
                else DetectorStatus(state=DetectorState.FINISHED)
                for number in detectors
            }
            values = sky_metrics(0, seq_num)
            summaries.append(
                ExposureSummary(
                    camera=self.camera.name,
                    exposure=day_obs * 100_000 + seq_num,
                    day_obs=day_obs,
                    seq_num=seq_num,
                    pipeline="quicklook",
                    image_type="science",
                    version=1,
                    reason=GatherReason.TIMEOUT if failed_detectors else GatherReason.COMPLETE,
                    n_finished=len(detectors) - len(failed_detectors),
                    n_expected=len(detectors),
                    is_complete=not failed_detectors,
                    detectors=states,
                    metrics={f"{key}_median": value for key, value in values.items()},
                    info={**self.info(seq_num), "physical_filter": "r_57" if seq_num % 2 else "i_39"},
                    gathered_at=datetime(2026, 11, 21, 3, 0, tzinfo=UTC) + timedelta(seconds=40 * seq_num),
                )
            )
            self.results.put_summary(summaries[-1])
        return summaries


@contextmanager
def publish_situation(stage: Stage, camera: Camera) -> Iterator[None]:
    """Run the head's service that publishes a camera's situation, in a thread. Wait for its first record."""
    started, running = threading.Event(), []

    async def main() -> None:
        running.extend([asyncio.get_running_loop(), asyncio.current_task()])
        async with AsyncJobQueue(stage.settings.redis_url, camera.name) as job_queue:
            context = LeaderContext(camera, job_queue, stage.results)
            await context.situation.publish()
            started.set()
            outage = Outage("the situation cannot be published")
            while True:
                try:
                    await SituationService(context).run()
                except StoreError as error:
                    await outage.back_off(error)

    def run() -> None:
        with suppress(asyncio.CancelledError):
            asyncio.run(main())

    thread = threading.Thread(target=run, name="situation", daemon=True)
    thread.start()
    assert started.wait(TIMEOUT_S), "no situation is published"
    try:
        yield
    finally:
        loop, task = running
        loop.call_soon_threadsafe(task.cancel)
        thread.join(TIMEOUT_S)
        assert not thread.is_alive(), "the situation is still published"


@contextmanager
def open_stage(folder: Path) -> Iterator[Stage]:
    """Yield an empty stage of LSSTComCam with a Valkey of its own, which no other test empties."""
    with (
        serve_valkey(folder / "valkey") as server,
        closing(Stage(load_camera("LSSTComCam"), server.url, folder)) as stage,
    ):
        yield stage


def make_jpeg(version: int) -> bytes:
    """Return a small JPEG that differs from version to version."""
    out = io.BytesIO()
    Image.linear_gradient("L").rotate(90 * version).save(out, "JPEG")
    return out.getvalue()


def wait_until_started(url: str) -> None:
    """Wait until a display has loaded its night, or has found that a store is unavailable."""

    def has_started() -> bool:
        response = httpx.get(f"{url}/readyz", timeout=TIMEOUT_S)
        return response.status_code != 503 or any(not source["is_up"] for source in response.json()["sources"])

    wait_until(has_started, "the display has loaded its night", interval_s=0.01)


def wait_until_caught_up(url: str, stage: Stage) -> None:
    """Wait until a display has read all events of a stage, or has found that a store is unavailable."""
    newest = stream_position(stage.job_queue.last_event_id())

    def has_caught_up() -> bool:
        now = httpx.get(f"{url}/api/now", timeout=TIMEOUT_S).json()
        return stream_position(now["as_of"]) >= newest or any(not source["is_up"] for source in now["sources"])

    wait_until(has_caught_up, "the display has read all events", interval_s=0.01)


@contextmanager
def serve_display(settings: DisplaySettings, *, port: int = 0, wait_for_night: bool = True) -> Iterator[str]:
    """Serve a display from another thread during a ``with`` block, and yield its URL without a trailing slash.

    A display listens before it has loaded its night. Set ``wait_for_night`` to false to get its URL at that point.
    """
    listening = threading.Event()
    state: dict[str, object] = {}

    async def main() -> None:
        def ready(url: str) -> None:
            state["url"] = url.rstrip("/")
            listening.set()

        task = asyncio.current_task()
        state["stop"] = (asyncio.get_running_loop(), task)
        await serve(settings, host="127.0.0.1", port=port, ready=ready)

    def run() -> None:
        try:
            asyncio.run(main())
        except asyncio.CancelledError:
            state["cancelled"] = True
        except BaseException as error:  # noqa: BLE001 - handed to the test that waits
            state["error"] = error
        finally:
            listening.set()

    thread = threading.Thread(target=run, name="display", daemon=True)
    thread.start()
    assert listening.wait(TIMEOUT_S), "the display does not listen"
    if "error" in state:
        raise state["error"]  # type: ignore[misc]
    try:
        if wait_for_night:
            wait_until_started(state["url"])
        yield str(state["url"])
    finally:
        loop, task = state["stop"]  # type: ignore[misc]
        loop.call_soon_threadsafe(task.cancel)
        thread.join(TIMEOUT_S)
        assert not thread.is_alive(), "the display does not stop"
        assert state.get("cancelled"), f"the display did not end by cancellation: {state.get('error')}"
