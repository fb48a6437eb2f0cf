"""After a restart, ingest reads no header of a file that is already in the repository, and skips no other file."""

import asyncio
from datetime import timedelta

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.ingest import store
from rapid.outside.arrival.decide import SettleTimes
from rapid.outside.arrival.directory import DirectorySource
from rapid.outside.arrival.models import RawVersion
from rapid.rubin.ingest import already_ingested
from rapid.rubin.ingest.already_ingested import IngestedFiles
from tests.support.ingest.repository import (
    CAMERA,
    RUN,
    SCIENCE_DETECTOR_NAMES,
    IngestHarness,
    exposure_id,
    raws_in,
    write_raw,
)
from tests.support.waiting import TIMEOUT_S


class RecordingIngestedFiles(IngestedFiles):
    """Records which files it finds in the repository."""

    matched: set[str]

    def contains(self, raw: RawVersion) -> bool:
        is_ingested = super().contains(raw)
        if is_ingested:
            self.matched.add(raw.uri)
        return is_ingested


@pytest.fixture
def make_archive(stage: IngestHarness):
    instances = []

    def make() -> RecordingIngestedFiles:
        loop = asyncio.get_running_loop()

        def read_announced(exposure: int, kind: str) -> frozenset[int]:
            reading = stage.job_queue.execute(store.get_announced, exposure, kind)
            return asyncio.run_coroutine_threadsafe(reading, loop).result(TIMEOUT_S)

        archive = RecordingIngestedFiles(
            str(stage.repo), load_camera("LSSTCam"), run=RUN, read_announced=read_announced
        )
        archive.matched = set()
        instances.append(archive)
        return archive

    yield make
    for archive in instances:
        archive.close()


def make_sources(stage: IngestHarness, archive: IngestedFiles) -> tuple[DirectorySource]:
    source = DirectorySource(
        stage.raws,
        camera=CAMERA,
        settle_times=SettleTimes(0.1, 0.3, 1.0),
        full_listing_interval_s=1.0,
        find_processed=archive.find_among,
    )
    return (source,)


async def test_a_restart_reads_only_new_and_changed_files(stage: IngestHarness, make_archive) -> None:
    first = await stage.start(sources=make_sources(stage, make_archive()))
    paths = [write_raw(stage.raws, 1, name) for name in SCIENCE_DETECTOR_NAMES[:6]]
    await stage.wait_for_announced(1, 6)
    await first.end()
    write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[0], width=60)  # rewritten while no process was running
    write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[6])
    write_raw(stage.raws, 2, SCIENCE_DETECTOR_NAMES[0])
    archive = make_archive()
    again = await stage.start(sources=make_sources(stage, archive))
    await stage.wait_for_announced(2, 1)
    await stage.wait_for_announced(1, 7)
    await stage.wait_until(lambda: again.ingester.counts["replaced"], "the changed raw")
    assert archive.matched == {str(path) for path in paths[1:]}
    assert dict(again.ingester.counts) == {"ingested": 2, "replaced": 1}
    assert len(raws_in(stage.repo)) == 8


async def test_a_raw_that_was_ingested_but_not_announced_is_not_skipped(stage: IngestHarness, make_archive) -> None:
    first = await stage.start(sources=make_sources(stage, make_archive()))
    write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[0])
    announced_path = write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[1])
    await stage.wait_for_announced(1, 2)
    await first.end()
    unannounced = CAMERA.by_name[SCIENCE_DETECTOR_NAMES[0]].id
    key = f"{stage.job_queue.prefix}{store.ANNOUNCED_KEY_PREFIX}{exposure_id(1)}"
    await stage.job_queue.connection.run(_forget(key, unannounced))
    archive = make_archive()
    await stage.start(sources=make_sources(stage, archive))
    assert unannounced in await stage.wait_for_announced(1, 2)
    assert archive.matched == {str(announced_path)}


def _forget(key: str, detector: int):
    yield store.Command(("SREM", key, detector))


async def test_a_raw_whose_announcement_has_expired_is_skipped(
    stage: IngestHarness, make_archive, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = await stage.start()
    path = write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[0])
    await stage.wait_for_announced(1, 1)
    await first.end()
    size = path.stat().st_size
    await stage.job_queue.connection.run(
        _delete(f"{stage.job_queue.prefix}{store.ANNOUNCED_KEY_PREFIX}{exposure_id(1)}")
    )
    assert not await asyncio.to_thread(make_archive().contains, RawVersion(str(path), size, ""))
    monkeypatch.setattr(already_ingested, "ANNOUNCED_EXPIRE_S", -timedelta(days=1).total_seconds())
    archive = make_archive()
    assert await asyncio.to_thread(archive.contains, RawVersion(str(path), size, ""))
    assert not await asyncio.to_thread(archive.contains, RawVersion(str(path), size + 1, ""))
    assert not await asyncio.to_thread(archive.contains, RawVersion(f"/elsewhere/{path.name}", size, ""))
    assert not await asyncio.to_thread(archive.contains, RawVersion("/elsewhere/notes.txt", size, ""))


def _delete(key: str):
    yield store.Command(("DEL", key))


async def test_a_repository_that_cannot_be_read_contains_nothing(tmp_path, stage: IngestHarness) -> None:
    archive = IngestedFiles(
        str(tmp_path / "nowhere"), CAMERA, run=RUN, read_announced=lambda _exposure, _kind: frozenset()
    )
    path = write_raw(stage.raws, 1, SCIENCE_DETECTOR_NAMES[0])
    assert not await asyncio.to_thread(archive.contains, RawVersion(str(path), path.stat().st_size, ""))
