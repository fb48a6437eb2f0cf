"""The runs of campaigns and requests get the same afterburners as the night's regular run."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from rapid.client import RequestNotDoneError
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.gather.afterburner import add_afterburner
from rapid.gather.decide import summarise
from rapid.gather.role import make_event_data
from rapid.head.due.service import DueJobService
from rapid.job_queue.models import BatchKey, EventKind, WorkerSpec
from rapid.stores.products.directory import DirectoryStore
from tests.support.head.request_world import DAY_OBS, exposure
from tests.support.waiting import TIMEOUT_S

SITE = """
pipelines:
  - name: quicklook
    version: "1"
    description: The quick look, and how the light is spread once there is time.
    steps: [{payload: isr}, {payload: quality}]
    afterburner: [{payload: encircled_energy}]
"""


@pytest.fixture(autouse=True)
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    folder = tmp_path / "pipelines"
    folder.mkdir()
    (folder / "site.yaml").write_text(SITE)
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(folder))
    return folder / "site.yaml"


class AfterburnerHarness:
    """The afterburner service of a leading head, with methods that simulate workers and gather."""

    def __init__(self, stage, products: DirectoryStore) -> None:
        self.stage = stage
        self.products = products
        self.jobs: list = []
        self._task: asyncio.Task | None = None

    async def start(self, **settings) -> None:
        last = await self.stage.job_queue.last_event_id()
        posts = DueJobService(self.stage.context, **settings)
        self._task = asyncio.create_task(posts.run())
        self._last = last

    async def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    async def work(self, n_jobs: int | None = None) -> list[str]:
        """Run what waits; gather what is due. Return the jobs' ids."""
        job_queue, results = self.stage.job_queue, self.stage.results
        done: list[str] = []
        while n_jobs is None or len(done) < n_jobs:
            job = await job_queue.claim(WorkerSpec(worker_id="w1", pools=("science",)), timeout_s=0.05)
            if job is None:
                break
            done.append(job.job_id)
            self.jobs.append(job)
            base = base_pipeline_name(job.batch.pipeline)
            result = self.stage.result(job, {"ee80_radius_arcsec": 1.0} if base else {"psf_fwhm_arcsec": 0.8})
            if base:
                results.join_result(result, pipeline=base)
            else:
                results.put_result(result)
            await job_queue.complete(job, dict(result.metrics))
        await self.gather()
        return done

    async def gather(self) -> None:
        job_queue, results = self.stage.job_queue, self.stage.results
        while (gather := await job_queue.next_gather("g1", timeout_s=0.05)) is not None:
            base = base_pipeline_name(gather.batch.pipeline)
            summary = summarise(gather, run=gather.batch.run)
            if base is None:
                self.stage.store_summary(summary)
            else:
                stored = results.latest_summary(
                    gather.camera, gather.batch.exposure_id, pipeline=base, run=gather.batch.run
                )
                add_afterburner(stored, results, self.products)
            await job_queue.complete_gather(gather, make_event_data(summary))

    async def until_posted(self, n: int, *, pipeline: str = "quicklook_after") -> list[str]:
        """Wait until a number of afterburner batches were posted since the start, and return their ids."""
        batch_ids: list[str] = []
        last = self._last
        async with asyncio.timeout(TIMEOUT_S):
            while len(batch_ids) < n:
                for event in await self.stage.job_queue.events(last, timeout_s=5.0):
                    last = event.event_id
                    if event.kind is EventKind.EXPOSURE_POSTED and BatchKey.parse(event.batch_id).pipeline == pipeline:
                        batch_ids.append(event.batch_id)
        return batch_ids


@pytest.fixture
async def head(stage, tmp_path) -> AsyncIterator[AfterburnerHarness]:
    made = AfterburnerHarness(stage, DirectoryStore(tmp_path / "products"))
    yield made
    await made.stop()


async def campaign(stage, run: str = "v2", *, n: int = 1, pipeline: str = "quicklook", config=None, **select):
    fields = {"pipeline": pipeline, "config": config or {}}
    return await stage.client.request(select={"campaign": {"nights": [DAY_OBS], **select}}, run=run, **fields)


async def process_night(stage, head: AfterburnerHarness, n: int) -> None:
    for seq_num in range(1, n + 1):
        await stage.take(seq_num)
    assert len(await head.work()) == 9 * n


def read_summary(stage, seq_num: int, run: str = "v2"):
    return stage.results.latest_summary(stage.camera.name, exposure(seq_num), pipeline="quicklook", run=run)


async def test_a_campaign_gets_its_afterburner_with_its_own_settings(stage, head):
    await process_night(stage, head, 1)
    config = {"isr": {"flat": False}, "quality": {"n_max_stars": 50}, "encircled_energy": {"n_max_stars": 7}}
    request = await campaign(stage, config=config)
    await stage.wait_for_state(request, "running")
    await head.start()
    await head.work()
    assert (await request.wait(TIMEOUT_S)).is_complete
    posted = await head.until_posted(2)
    assert set(posted) == {f"{run}.{exposure(1)}.quicklook_after" for run in ("prompt", "v2")}
    await head.work()
    of_run = [job for job in head.jobs if job.batch.id == f"v2.{exposure(1)}.quicklook_after"]
    assert len(of_run) == 9
    assert all(job.config == {"isr": {"flat": False}, "encircled_energy": {"n_max_stars": 7}} for job in of_run)
    own = [job for job in head.jobs if job.batch.id == f"prompt.{exposure(1)}.quicklook_after"]
    assert all(not job.config for job in own), "a campaign's settings are its own"
    for run in ("prompt", "v2"):
        assert read_summary(stage, 1, run).n_afterburned == 9
        assert read_summary(stage, 1, run).metrics["ee80_radius_arcsec_median"] == 1.0


async def test_the_current_night_goes_before_the_afterburners_of_a_campaign(stage, head):
    await process_night(stage, head, 1)
    request = await campaign(stage)
    await stage.wait_for_state(request, "running")
    await head.start()
    await head.work()
    await head.until_posted(2)
    await stage.take(5)
    done = await head.work()
    # One that was handed to a worker before the exposure came is not taken back.
    assert [job.split(".")[1] for job in done[:10]].count(str(exposure(5))) == 9


async def test_an_afterburner_for_the_regular_run_only_does_not_follow_a_campaign(stage, head, site):
    site.write_text(SITE + "    after_runs: night\n")
    from rapid.definitions.pipeline.store import _load_registry_for_path

    _load_registry_for_path.cache_clear()
    await stage.kill()
    await stage.become_leader()
    await process_night(stage, head, 1)
    with pytest.raises(RequestNotDoneError, match="no such payload") as refused:
        await (await campaign(stage, "v3", config={"encircled_energy": {"n_max_stars": 7}})).wait(TIMEOUT_S)
    assert refused.value.record.error.field == "config.encircled_energy"
    request = await campaign(stage)
    await stage.wait_for_state(request, "running")
    await head.start()
    await head.work()
    await request.wait(TIMEOUT_S)
    assert await head.until_posted(1) == [f"prompt.{exposure(1)}.quicklook_after"]
    await stage.take(2)
    await head.work()
    # Events are handled in order, so the night's second exposure comes after all events of the campaign.
    assert await head.until_posted(2) == [f"prompt.{exposure(n)}.quicklook_after" for n in (1, 2)]
    assert read_summary(stage, 1).n_afterburned == 0
    _load_registry_for_path.cache_clear()


async def test_an_afterburner_cannot_be_requested_by_name(stage):
    with pytest.raises(RequestNotDoneError, match="runs automatically after quicklook") as refused:
        await (await campaign(stage, pipeline="quicklook_after")).wait(TIMEOUT_S)
    assert refused.value.record.error.field == "pipeline"


async def test_the_next_leader_posts_missing_afterburners_of_a_campaign_a_few_at_a_time(stage, head):
    await process_night(stage, head, 3)
    request = await campaign(stage)
    await stage.wait_for_state(request, "running")
    await head.work()
    await request.wait(TIMEOUT_S)
    for seq_num in (1, 2, 3):  # the night's own are done already
        summary = read_summary(stage, seq_num, "prompt")
        stage.results.put_summary(summary.model_copy(update={"n_afterburned": 9}))
    await head.start(max_in_flight=1)
    assert await head.until_posted(1) == [f"v2.{exposure(3)}.quicklook_after"]
    assert {job.split(".")[1] for job in await head.work()} == {str(exposure(3))}
    assert await head.until_posted(2) == [f"v2.{exposure(n)}.quicklook_after" for n in (3, 2)]
    await head.work()
    await head.until_posted(3)
    await head.work()
    assert [read_summary(stage, n).n_afterburned for n in (1, 2, 3)] == [9, 9, 9]


async def test_cancelling_a_campaign_cancels_its_afterburners_and_resuming_restores_them(stage, head):
    await process_night(stage, head, 2)
    request = await campaign(stage, exposures=[exposure(2)])
    await stage.wait_for_state(request, "running")
    await head.work()
    await request.wait(TIMEOUT_S)
    other = await campaign(stage, "v3")
    await stage.wait_for_state(other, "running")
    await head.work(9)  # one exposure of it
    await head.start(max_in_flight=5)
    assert f"v3.{exposure(2)}.quicklook_after" in await head.until_posted(4)
    key = BatchKey.parse(f"v3.{exposure(2)}.quicklook_after")
    last = await stage.job_queue.last_event_id()
    await other.cancel()
    async with asyncio.timeout(TIMEOUT_S):
        while not all("called off" in (s.reason or "") for s in (await stage.job_queue.state(key)).detectors.values()):
            for event in await stage.job_queue.events(last, timeout_s=0.2):
                last = event.event_id
    done = await head.work()
    assert not [job for job in done if job.startswith("v3.")]
    assert [job for job in done if job.startswith("v2.")], "another campaign's go on"
    assert read_summary(stage, 2, "v3").n_afterburned == 0
    again = await campaign(stage, "v3", resume=True)
    async with asyncio.timeout(TIMEOUT_S):
        while not (await again.record()).state.is_final or read_summary(stage, 2, "v3").n_afterburned < 9:
            await head.work()
    assert read_summary(stage, 2, "v3").n_afterburned == 9


async def test_a_recomputed_result_of_a_campaign_gets_its_afterburner_again(stage, head):
    await process_night(stage, head, 1)
    request = await campaign(stage)
    await stage.wait_for_state(request, "running")
    await head.start()
    await head.work()
    await request.wait(TIMEOUT_S)
    await head.until_posted(2)
    await head.work()
    assert read_summary(stage, 1).n_afterburned == 9
    summary = read_summary(stage, 1)
    (old,) = stage.results.results(exposure(1), run="v2", pipeline="quicklook", detector=94)
    bare = old.model_copy(
        update={
            "provenance": old.provenance.model_copy(update={"afterburner": None, "calibs": {"flat": "another"}}),
            "metrics": {"psf_fwhm_arcsec": 0.9},
        }
    )
    stage.correct_result(bare)
    key = BatchKey.parse(f"v2.{exposure(1)}.quicklook")
    stage.results.put_summary(summary.model_copy(update={"version": 2, "n_afterburned": 8}))
    await stage.job_queue.publish(EventKind.SUMMARY_READY, batch=key, data={"version": 2})
    async with asyncio.timeout(TIMEOUT_S):
        while not (done := await head.work()):
            pass
    assert done == [f"v2.{exposure(1)}.quicklook_after.094"]
    (new,) = stage.results.results(exposure(1), run="v2", pipeline="quicklook", detector=94)
    assert new.provenance.afterburner is not None
    assert read_summary(stage, 1).n_afterburned == 9
