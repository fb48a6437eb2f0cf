"""The ingest role with a Butler repository, and raws for it."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from rapid.definitions.camera.store import load_camera
from rapid.ingest import store
from rapid.ingest.models import IngestedMessage
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.decide import SettleTimes
from rapid.outside.arrival.directory import DirectorySource
from rapid.rubin.butler.repository import RepositorySettings, open_repository
from rapid.rubin.ingest.butler_writer import ButlerWriter
from rapid.rubin.ingest.decide import RetryPolicy
from rapid.rubin.ingest.role import IngestBatchSettings, Ingester
from tests.support.raws import make_raw, raw_name
from tests.support.waiting import TIMEOUT_S, async_wait_until

CAMERA = load_camera("LSSTCam")
RUN = "LSSTCam/raw/all"
SCIENCE_DETECTOR_NAMES = [detector.name for detector in CAMERA.detectors if detector.purpose.value == "SCIENCE"]
QUICK_RETRIES = RetryPolicy(max_attempts=3, backoff_s=0.02, max_backoff_s=0.1)


def write_raw(folder: Path, seq_num: int, detector_name: str, *, width: int = 50) -> Path:
    """Write a raw atomically, as the camera does."""
    path = folder / raw_name(seq_num, detector_name)
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.part")
    temporary.write_bytes(make_raw(seq_num, *detector_name.split("_"), width=width))
    temporary.rename(path)
    return path


def exposure_id(seq_num: int) -> int:
    return 2026112000000 + seq_num


def make_writer(repo: Path, **options: Any) -> ButlerWriter:
    settings = RepositorySettings(str(repo))
    return ButlerWriter(CAMERA, lambda: open_repository(settings, CAMERA), run=RUN, **options)


def raws_in(repo: Path, dataset_type: str = "raw", collections: str = RUN) -> dict[tuple[int, int], Any]:
    """Return the references of raws in a repository, read by a plain client."""
    from lsst.daf.butler import Butler

    with Butler.from_config(str(repo)) as butler:
        refs = butler.query_datasets(dataset_type, collections=collections, explain=False, limit=None)
    return {(ref.dataId["exposure"], ref.dataId["detector"]): ref for ref in refs}


@dataclass
class IngestProcess:
    """An ingest role that runs in the test's loop."""

    ingester: Ingester
    stop: asyncio.Event
    task: asyncio.Task[None]

    async def end(self) -> None:
        self.stop.set()
        async with asyncio.timeout(TIMEOUT_S):
            await self.task


@dataclass
class IngestHarness:
    """A folder of raws, a repository, a job queue, and ingest processes."""

    url: str
    raws: Path
    repo: Path
    job_queue: AsyncJobQueue
    processes: list[IngestProcess] = field(default_factory=list)

    async def start(
        self, name: str = "ingest.test", *, writer: ButlerWriter | None = None, **options: Any
    ) -> IngestProcess:
        source = DirectorySource(
            self.raws, camera=CAMERA, settle_times=SettleTimes(0.1, 0.3, 1.0), full_listing_interval_s=1.0
        )
        options.setdefault("sources", (source,))
        ingester = Ingester(
            name,
            CAMERA,
            self.job_queue,
            writer or make_writer(self.repo),
            repository=str(self.repo),
            policy=options.pop("policy", QUICK_RETRIES),
            batching=options.pop("batching", IngestBatchSettings(limit=100, linger_s=0.02)),
            **options,
        )
        stop = asyncio.Event()
        process = IngestProcess(ingester, stop, asyncio.create_task(ingester.run(stop)))
        self.processes.append(process)
        return process

    async def wait_until(self, condition: Callable[[], Any], what: str) -> Any:
        """Wait for a condition, and fail early if an ingest process fails."""

        def check() -> Any:
            for process in self.processes:
                if process.task.done():
                    process.task.result()
            return condition()

        return await async_wait_until(check, what)

    async def wait_for_announced(self, seq_num: int, n: int, *, kind: str = "raw") -> frozenset[int]:
        """Wait until ``n`` detectors of an exposure were announced as ingested."""

        async def enough() -> frozenset[int]:
            announced = await self.job_queue.execute(store.get_announced, exposure_id(seq_num), kind)
            return announced if len(announced) >= n else frozenset()

        return await self.wait_until(enough, f"{n} of exposure {seq_num}")

    async def wait_for_failed(self, n: int) -> list[Any]:
        """Wait until ``n`` files have failed."""

        async def enough() -> list[Any]:
            records = await self.job_queue.execute(store.get_failed_files)
            return records if len(records) >= n else []

        return await self.wait_until(enough, f"{n} failed files")

    async def messages(self) -> list[IngestedMessage]:
        """Return all announcements so far."""
        entries = await self.job_queue.execute(store.follow_ingested, "0-0", timeout_s=0.01)
        return [message for _, message in entries]
