"""After any series of corrections and their undoing, the index of raws is the one that a first start would make."""

import asyncio
import contextlib
import random
import shutil
from collections.abc import AsyncIterator
from datetime import datetime, timedelta
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits

from rapid.base.runtime.tasks import background_tasks
from rapid.cli.camera.new import infer_camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head import corrections
from rapid.head.raw_index import RawIndex
from rapid.head.role import Head
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.outside.arrival.decide import SettleTimes
from rapid.outside.arrival.source import open_source
from rapid.stores.results.store import open_results
from tests.support.waiting import async_wait_until

pytestmark = pytest.mark.filterwarnings("ignore:Callback with id:RuntimeWarning")

FIRST_START = datetime.fromisoformat("2026-11-20T22:00:00")
NIGHTS = (20261119, 20261120, 20261121)
HEADER = {"INSTRUME": "Indexed", "IMAGETYP": "LIGHT", "EXPTIME": 30.0, "FILTER": "R"}
N_FRAMES = 2


class Archive:
    """A folder of raws whose owner edits them, and a head that watches it."""

    def __init__(self, folder: Path, redis_url: str) -> None:
        self._folder, self._redis_url = folder, redis_url
        self._raws = folder / "raws"
        self._raws.mkdir()
        self._n_names = 0
        self.paths = [self._make_path() for _ in range(N_FRAMES)]
        for frame, path in enumerate(self.paths):
            pixels = np.random.default_rng(frame).poisson(500, (200, 300)).astype(np.uint16)
            fits.writeto(path, pixels, fits.Header(HEADER | {"DATE-OBS": _make_start(frame)}))
            shutil.copy2(path, folder / f"backup{frame}")

        self._camera = infer_camera(self.paths, folder / "cameras").camera
        self.results = open_results(str(folder / "results.sqlite"))
        self.index = RawIndex(self._camera, self.results)

    def _make_path(self) -> Path:
        self._n_names += 1
        return self._raws / f"light{chr(ord('a') + self._n_names)}.fits"

    @contextlib.asynccontextmanager
    async def run_head(self) -> AsyncIterator[None]:
        source = open_source(
            str(self._raws),
            camera=self._camera,
            settle_times=SettleTimes(settle_s=0.05),
            full_listing_interval_s=0.2,
            find_processed=self.index.find_processed,
            read_enqueued_raws=self.index.list_enqueued_in_night,
        )
        async with AsyncJobQueue(self._redis_url, self._camera.name) as job_queue:
            head = Head("head", self._camera, job_queue, self.results, source, default_pipeline_registry())
            async with background_tasks(head.run(asyncio.Event())):
                yield

    def edit(self, frame: int, cards: dict[str, str]) -> None:
        with fits.open(self.paths[frame], mode="update") as hdus:
            hdus[0].header.update(cards)

    def restore(self, frame: int) -> None:
        """Put the backup in the place of a file, with its old modification time."""
        shutil.copy2(self._folder / f"backup{frame}", self.paths[frame])

    def move(self, frame: int) -> None:
        self.paths[frame] = self.paths[frame].rename(self._make_path())

    def copy_and_edit(self, frame: int, cards: dict[str, str]) -> Path:
        """Make an edited copy that appears at once, and return the original."""
        original, self.paths[frame] = self.paths[frame], Path(shutil.copy(self.paths[frame], self._folder / "draft"))
        self.edit(frame, cards)
        self.move(frame)
        return original

    async def wait_for_index(self) -> None:
        """Wait until the index has each file once, as it is now."""
        source = open_source(str(self._raws), camera=self._camera)
        headers = {str(path): source.read_header(str(path)) for path in self.paths}
        expected = sorted((raw.info.day_obs, path, raw.fingerprint_text) for path, raw in headers.items())

        def list_recorded() -> list[tuple[int, str, str]]:
            return sorted(
                (night, split_uri(raw.uri)[0], raw.fingerprint)
                for night in NIGHTS
                for record in self.index.list_enqueued_in_night(night).values()
                for raw in record.contents.values()
            )

        async def is_as_expected() -> bool:
            return await asyncio.to_thread(list_recorded) == expected

        await async_wait_until(is_as_expected, lambda: f"{list_recorded()} instead of {expected}")


def _make_start(frame: int, error: timedelta = timedelta()) -> str:
    return (FIRST_START + timedelta(minutes=frame) + error).isoformat()


def _choose_cards(rng: random.Random, frame: int) -> dict[str, str]:
    error = rng.choice([timedelta(days=-1), timedelta(days=1), timedelta(hours=1), None])
    return {"DATE-OBS": _make_start(frame, error)} if error else {"FILTER": rng.choice("BVI")}


@pytest.fixture
def archive(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path / "cameras"))
    monkeypatch.setattr(corrections, "MIN_INTERVAL_S", 0.05)
    monkeypatch.setattr(corrections, "MAX_BUSY_FRACTION", 0.5)
    with EmbeddedValkey(tmp_path / "valkey") as valkey:
        archive = Archive(tmp_path, valkey.url)
        with contextlib.closing(archive.results):
            yield archive


async def test_a_restored_backup_returns_a_raw_to_its_night(archive):
    async with archive.run_head():
        await archive.wait_for_index()
        archive.edit(0, {"DATE-OBS": _make_start(0, timedelta(days=1))})
        await archive.wait_for_index()

        archive.restore(0)
        await archive.wait_for_index()


async def test_an_edited_copy_counts_once_its_original_is_gone_also_under_another_head(archive):
    async with archive.run_head():
        await archive.wait_for_index()
        original = archive.copy_and_edit(0, {"FILTER": "V"})
        await async_wait_until(lambda: asyncio.to_thread(archive.index.list_copies))

    (edited,) = archive.index.list_copies()
    assert (edited.copy.uri, edited.original.uri) == (str(archive.paths[0]), str(original))
    async with archive.run_head():
        original.unlink()
        await archive.wait_for_index()


@pytest.mark.parametrize("seed", range(12))
async def test_random_corrections_and_undoings_end_as_after_a_first_start(archive, seed):
    rng = random.Random(seed)
    for _ in range(2):
        async with archive.run_head():
            for _ in range(8):
                frame = rng.randrange(N_FRAMES)
                match rng.choice(["edit", "edit", "restore", "restore", "move", "copy"]):
                    case "edit":
                        archive.edit(frame, _choose_cards(rng, frame))
                    case "restore":
                        archive.restore(frame)
                    case "move":
                        archive.move(frame)
                    case _:
                        archive.copy_and_edit(frame, _choose_cards(rng, frame)).unlink()
                if rng.random() < 0.6:  # Otherwise the next change overtakes the head.
                    await archive.wait_for_index()
            await archive.wait_for_index()
