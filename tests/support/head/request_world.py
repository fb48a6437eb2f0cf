"""A head's request server with its stores and workers."""

import asyncio
from datetime import UTC, datetime

from rapid.client import AsyncRapidClient
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.gather.decide import summarise
from rapid.gather.role import make_event_data
from rapid.head.batch_tracker import BatchTracker
from rapid.head.due.service import DueJobService
from rapid.head.exposures import RecentExposures
from rapid.head.requests.request_server import MAX_OPEN, RequestServer
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.outside.arrival.models import RawHeader
from rapid.stores.results.due_jobs import DueJobStore, DueReason
from rapid.stores.results.models import DetectorResult, ExposureSummary, Provenance
from rapid.stores.results.store import ResultsStore
from tests.support.waiting import TIMEOUT_S

DAY_OBS = 20261120
PIPELINE_BY_IMAGE_TYPE = {
    "focus": "quicklook",
    "science": "quicklook",
    "cwfs": "donut",
    "bias": "bias",
    "flat": "flat",
    "dark": "dark",
}


def exposure(seq_num: int) -> int:
    return DAY_OBS * 100_000 + seq_num


class RequestHarness:
    """A leading head's request server, with methods that simulate the other roles."""

    def __init__(self, camera: Camera, url: str, results: ResultsStore) -> None:
        self.camera = camera
        self.url = url
        self.results = results
        self.job_queue = AsyncJobQueue(url, camera.name)
        self.client = AsyncRapidClient(url, camera.name, by="tester")
        self.exposures = RecentExposures()
        self.server: RequestServer | None = None
        self._running: asyncio.Task | None = None
        self.token = 0

    async def become_leader(self, head_id: str = "head-a", *, max_open: int = MAX_OPEN, **settings) -> None:
        """Become the leader and start the request server, as a new head does."""
        await self.job_queue.load_lua_functions()
        self.token, _ = await self.job_queue.acquire_leadership(head_id, ttl_ms=600_000)
        assert self.token
        self.exposures = RecentExposures()
        self.context = LeaderContext(
            self.camera,
            self.job_queue,
            self.results,
            fencing_token=self.token,
            settings=ServiceSettings(**settings),
            exposures=self.exposures,
        )
        self.server = RequestServer(self.context, max_open=max_open)
        await self.server.prepare()
        self._running = asyncio.create_task(self.server.run())

    @property
    def batches(self) -> BatchTracker:
        """The batch tracker of the current leader."""
        return BatchTracker(self.camera, self.job_queue, self.results, self.token)

    async def enqueue_due_jobs(self) -> None:
        """Do all that a new leader's service for due jobs can do at once."""
        service = DueJobService(self.context)
        while await service.advance():
            pass

    def correct_result(self, result: DetectorResult, **changes) -> None:
        """Change a stored result, as if its job had made it so."""
        self.results.put_result(result.model_copy(update=changes))
        marks = DueJobStore(self.results.engine)
        marks.replace([mark.id for mark in marks.list_marks(result.camera, DueReason.RESULT, exposure=result.exposure)])

    async def skip_grace_period(self) -> None:
        """Advance the clock past the grace period of a new leader."""
        await self.job_queue.advance_clock(20_000)
        self.server.open_requests.wake.set()

    async def kill(self) -> None:
        """Stop the request server as a kill would, without writing anything."""
        self._running.cancel()
        await asyncio.gather(self._running, return_exceptions=True)

    async def close(self) -> None:
        if self._running is not None:
            await self.kill()
        await self.client.close()
        await self.job_queue.close()

    # What the camera, the head, workers and the gather do

    def info(self, seq_num: int, image_type: str = "science", **fields) -> ExposureInfo:
        detector = self.camera.detectors[0]
        return ExposureInfo(
            camera=self.camera.name,
            exposure_id=exposure(seq_num),
            obs_id=f"SC_O_{DAY_OBS}_{seq_num:06d}",
            controller="O",
            day_obs=DAY_OBS,
            seq_num=seq_num,
            detector=detector.id,
            detector_name=detector.name,
            image_type=ImageType(image_type),
            begin=datetime(2026, 11, 21, 3, seq_num % 60),  # noqa: DTZ001 - TAI has no zone
            **fields,
        )

    async def take(
        self, seq_num: int, image_type: str = "science", *, dispatch: bool = True, later=(), unread=(), **fields
    ) -> None:
        """Simulate the arrival of an exposure, and enqueue it as the head does."""
        info = self.info(seq_num, image_type, **fields)
        read_out = [detector for detector in self.camera.detectors if detector.id not in unread]
        for detector in read_out:
            of_detector = info.model_copy(update={"detector": detector.id, "detector_name": detector.name})
            raw = RawHeader(uri=f"/raws/{seq_num}/{detector.name}.fits", info=of_detector)
            self.exposures.add(raw).read_out_names = frozenset(d.name for d in read_out)
        if dispatch:
            raws = {d.id: f"/raws/{seq_num}/{d.name}.fits" for d in read_out}
            await self.job_queue.post(
                BatchSpec(
                    key=BatchKey(exposure_id=info.exposure_id, pipeline=PIPELINE_BY_IMAGE_TYPE[image_type]),
                    camera=self.camera.name,
                    image_type=image_type,
                    expected=self.camera.science_ids - set(unread),
                    raws=raws,
                    superseded=dict.fromkeys(later, "not in pattern"),
                    info=info.to_stored(),
                    gather_timeout_ms=600_000,
                    deadline_ms=900_000,
                ),
                fencing_token=self.token,
            )
        self.server.open_requests.notify_exposure_enqueued(info.exposure_id)

    async def work_until(self, pipeline: str, **work) -> list[str]:
        """Run jobs until some of a pipeline have run; return the ids of these."""
        async with asyncio.timeout(TIMEOUT_S):
            job_ids: list[str] = []
            while not job_ids:  # each attempt waits briefly for a job
                job_ids = [job for job in await self.work(**work) if f".{pipeline}." in job]
        return job_ids

    async def work(
        self, n_jobs: int | None = None, *, metrics=None, fail: dict[int, str] | None = None, amps=None, **fields
    ) -> list[str]:
        """Run jobs until none waits or the limit is reached, then run the due gathers. Return the jobs' ids."""
        worker = WorkerSpec(worker_id="w1", pools=("science", "build", "wavefront"))
        done: list[str] = []
        while n_jobs is None or len(done) < n_jobs:
            job = await self.job_queue.claim(worker, timeout_s=0.05)
            if job is None:
                break
            done.append(job.job_id)
            if fail and job.detector in fail:
                await self.job_queue.fail(
                    job, {"code": "payload_failed", "message": fail[job.detector], "retry": "never"}
                )
                continue
            metric_values = dict((metrics(job) if metrics else None) or {"psf_fwhm_arcsec": 0.8})
            self.results.put_result(self.result(job, metric_values).model_copy(update={"amps": amps or {}, **fields}))
            await self.job_queue.complete(job, metric_values)
        await self.gather()
        return done

    def result(self, job, metric_values) -> DetectorResult:
        return DetectorResult(
            run=job.batch.run,
            camera=job.camera,
            exposure=job.batch.exposure_id,
            day_obs=job.batch.exposure_id // 100_000,
            seq_num=job.batch.exposure_id % 100_000,
            detector=job.detector,
            detector_name=self.camera.by_id[job.detector].name,
            image_type=job.image_type,
            pipeline=job.batch.pipeline,
            metrics=metric_values,
            provenance=Provenance(
                software_version="0", pipeline=job.batch.pipeline, pipeline_version="1", config_hash="0", payloads={},
                raw=job.raw_uri, raw_sha256="0", inputs=list(job.inputs),
            ),
            finished_at=datetime.now(UTC),
        )  # fmt: skip

    async def gather(self) -> None:
        while (gather := await self.job_queue.next_gather("g1", timeout_s=0.05)) is not None:
            summary = summarise(gather, run=gather.batch.run)
            self.store_summary(summary)
            await self.job_queue.complete_gather(gather, make_event_data(summary))

    def store_summary(self, summary: ExposureSummary) -> None:
        summary.gathered_at, marks = datetime.now(UTC), DueJobStore(self.results.engine)
        self.results.put_summary(summary)
        marks.replace(marks.list_result_marks(summary))

    async def wait_for_state(self, request, state: str):
        """Wait until a request is in a state; return its record."""
        async with asyncio.timeout(TIMEOUT_S):
            async for change in request.follow(TIMEOUT_S):
                if change.state.value == state:
                    return await request.record()
                assert not change.state.is_final, change
        raise AssertionError(f"never {state}")
