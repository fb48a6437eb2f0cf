"""Raws that arrive in a directory, in every way that a file can be put there."""

import asyncio
import contextlib
import gzip
import os
import re
import shutil
import subprocess
import threading
from dataclasses import replace
from pathlib import Path

import pytest
from watchdog.observers import Observer

from rapid.errors import ConfigurationError, NotFoundError, TruncatedRawError
from rapid.head.alerts.arrivals import is_foreign_file_error
from rapid.outside.arrival import directory, finder
from rapid.outside.arrival.decide import SettleTimes
from rapid.outside.arrival.directory import DirectorySource
from rapid.outside.arrival.link_folders import update_links
from rapid.outside.arrival.models import ExpectedSensors, RawArrived, RawQuarantined
from rapid.outside.arrival.source import open_source, read_raw
from tests.support.raws import make_raw, raw_name
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, async_wait_until

# watchdog's own thread; see rapid.outside.arrival.directory.
pytestmark = pytest.mark.filterwarnings("ignore:Callback with id:RuntimeWarning")

SHORT_SETTLE_TIMES = SettleTimes(settle_s=0.2, closed_s=0.4, open_s=BEYOND_TIMEOUT_S)
DAY = 20261120 * 100_000


@pytest.fixture
def root(tmp_path: Path) -> Path:
    folder = tmp_path / "raws"
    folder.mkdir()
    return folder


@pytest.fixture
async def watched(root, watch, lsstcam):
    """A directory watcher that is known to be active, because its first raw has arrived."""
    item = watch(DirectorySource(root, camera=lsstcam, settle_times=SHORT_SETTLE_TIMES))
    (root / raw_name(99_999)).write_bytes(make_raw(99_999))
    await item.count(1)
    item.messages.clear()
    return item


async def wait_s(seconds: float) -> None:
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(asyncio.Event().wait(), seconds)


async def test_a_raw_that_is_written_arrives(root, watched):
    path = root / raw_name(1)
    path.write_bytes(make_raw(1))
    (raw,) = await watched.count(1)
    assert isinstance(raw, RawArrived)
    assert (raw.uri, raw.exposure_id, raw.detector, raw.camera) == (str(path), DAY + 1, 94, "LSSTCam")
    assert raw.size_bytes == path.stat().st_size
    assert raw.name.detector_name == "R22_S11"
    assert raw.replaces is None
    assert read_raw(raw.uri) == make_raw(1)


async def test_an_image_in_another_format_is_reported_as_skipped(root, watched):
    (root / "IMG_0042.CR2").write_bytes(b"II*")
    (skipped,) = await watched.count(1)
    assert is_foreign_file_error(skipped.code)
    assert skipped.reason == "files that end in .cr2 are not read; save FITS or XISF"


async def test_the_header_comes_with_the_arrival_and_can_be_read_again_from_the_file(root, watched):
    path = root / raw_name(1)
    path.write_bytes(make_raw(1))
    await watched.count(1)
    first, second = (watched.source.read_header(str(path)) for _ in range(2))
    assert first == second
    assert first.info.exposure_id == DAY + 1
    assert first.header["FILTER"] == "r_57"
    path.unlink()
    with pytest.raises(NotFoundError):
        watched.source.read_header(str(path))


async def test_a_raw_arrives_without_waiting_for_a_timer(root, watch, lsstcam):
    never = SettleTimes(settle_s=600.0, closed_s=600.0, open_s=600.0)
    (root / raw_name(1)).write_bytes(make_raw(1))
    watcher = watch(DirectorySource(root, camera=lsstcam, settle_times=never, full_listing_interval_s=600.0))
    await watcher.count(1)
    (root / raw_name(2)).write_bytes(make_raw(2))
    assert [raw.exposure_id for raw in await watcher.count(2)] == [DAY + 1, DAY + 2]


async def test_a_burst_on_a_file_server_is_read_concurrently_and_arrives_in_order(root, watch, lsstcam, monkeypatch):
    inspect_file, reading, has_overlapped = directory.inspect_file, set(), threading.Event()

    def inspect_slowly(path, **options):
        reading.add(path)
        if len(reading) > 1:
            has_overlapped.set()
        has_overlapped.wait(0.2)
        reading.discard(path)
        return inspect_file(path, **options)

    monkeypatch.setattr(directory, "inspect_file", inspect_slowly)
    monkeypatch.setattr(directory, "find_network_type", lambda _: "nfs4")
    for seq_num in range(1, 21):
        (root / raw_name(seq_num)).write_bytes(make_raw(seq_num))
    raws = await watch(DirectorySource(root, camera=lsstcam, settle_times=SHORT_SETTLE_TIMES)).count(20)
    assert has_overlapped.is_set()
    assert [raw.exposure_id - DAY for raw in raws] == list(range(20, 0, -1))


def by_cp(source: Path, target: Path) -> None:
    subprocess.run(["cp", source, target], check=True, timeout=TIMEOUT_S)


def by_cp_with_times(source: Path, target: Path) -> None:
    os.utime(source, (1_000_000_000, 1_000_000_000))
    subprocess.run(["cp", "-p", source, target], check=True, timeout=TIMEOUT_S)


def by_mv(source: Path, target: Path) -> None:
    source.rename(target)


def by_rsync(source: Path, target: Path) -> None:
    temporary = target.with_name(f".{target.name}.Qw3xYz")
    shutil.copy(source, temporary)
    temporary.rename(target)


def by_part_name(source: Path, target: Path) -> None:
    temporary = target.with_name(f"{target.name}.part")
    shutil.copy(source, temporary)
    temporary.rename(target)


def by_hard_link(source: Path, target: Path) -> None:
    target.hardlink_to(source)


def by_symlink(source: Path, target: Path) -> None:
    target.symlink_to(source)


DELIVERY_METHODS = [by_cp, by_cp_with_times, by_mv, by_rsync, by_part_name, by_hard_link, by_symlink]


@pytest.mark.parametrize("come", DELIVERY_METHODS, ids=[way.__name__ for way in DELIVERY_METHODS])
@pytest.mark.parametrize("folder", ["", "20261120/MC_O_20261120_000001"], ids=["known folder", "new folder"])
async def test_a_raw_arrives_once_however_it_is_put_there(root, watched, tmp_path, come, folder):
    source = tmp_path / "elsewhere.fits"
    source.write_bytes(make_raw(1))
    target = root / folder / raw_name(1)
    target.parent.mkdir(parents=True, exist_ok=True)
    come(source, target)
    (raw,) = await watched.count(1)
    assert (raw.uri, raw.exposure_id) == (str(target), DAY + 1)
    await watched.nothing_more()


async def test_a_folder_of_raws_that_is_moved_in_arrives(root, watched, tmp_path):
    folder = tmp_path / "20261120" / "deep" / "er"
    folder.mkdir(parents=True)
    for seq_num in range(1, 4):
        (folder / raw_name(seq_num)).write_bytes(make_raw(seq_num))
    (tmp_path / "20261120").rename(root / "20261120")
    messages = await watched.count(3)
    assert {raw.exposure_id for raw in messages} == {DAY + 1, DAY + 2, DAY + 3}
    await watched.nothing_more()


async def test_three_exposures_within_a_millisecond_are_three_exposures(root, watched):
    contents = [(root / raw_name(seq_num), make_raw(seq_num)) for seq_num in (1, 2, 3)]
    for path, data in contents:
        path.write_bytes(data)
    messages = await watched.count(3)
    assert sorted(raw.exposure_id for raw in messages) == [DAY + 1, DAY + 2, DAY + 3]


async def test_raws_in_new_folders_made_at_full_speed_all_arrive_once(root, watched):
    """This is the race between creating a folder, writing its first files, and our watch on it."""
    expected = set()
    for seq_num in range(1, 61):
        folder = root / "20261120" / f"MC_O_20261120_{seq_num:06d}"
        folder.mkdir(parents=True)
        for raft in ("R21", "R22", "R23"):
            (folder / raw_name(seq_num, f"{raft}_S11")).write_bytes(make_raw(seq_num, raft))
            expected.add((DAY + seq_num, f"{raft}_S11"))
    messages = await watched.count(180)
    assert {(raw.exposure_id, raw.name.detector_name) for raw in messages} == expected
    await watched.nothing_more()


async def test_a_raw_that_is_being_written_is_not_touched_until_its_writer_closes_it(root, watched):
    data = make_raw(1)
    with (root / raw_name(1)).open("wb") as file:
        for start in range(0, len(data), 10_000):
            file.write(data[start : start + 10_000])
            file.flush()
            await wait_s(0.2)
        await watched.nothing_more(0.5)  # complete, but still open
    await watched.count(1)
    assert watched.quarantined == []


async def test_a_preallocated_raw_is_not_taken_for_complete(root, watched):
    data = make_raw(1)
    with (root / raw_name(1)).open("wb") as file:
        file.write(data[: len(data) - 9000] + bytes(9000))  # headers and length are there, pixels are not
        file.flush()
        await watched.nothing_more(0.8)
        file.seek(0)
        file.write(data)
    (raw,) = await watched.count(1)
    assert read_raw(raw.uri) == data
    await watched.nothing_more()


async def test_a_raw_that_is_appended_to_after_a_close_arrives_when_it_is_complete(root, watch, lsstcam):
    patient = replace(SHORT_SETTLE_TIMES, closed_s=BEYOND_TIMEOUT_S)
    watched = watch(DirectorySource(root, camera=lsstcam, settle_times=patient))
    await async_wait_until(lambda: is_watched(root), "a watch on the directory")
    data = make_raw(1)
    path = root / raw_name(1)
    path.write_bytes(data[:20_000])
    await watched.nothing_more()
    with path.open("ab") as file:
        file.write(data[20_000:])
    await watched.count(1)
    assert watched.quarantined == []


UNREADABLE_RAWS = [
    ("truncated in its pixels", make_raw(1)[:30_000], "raw_truncated", "the file is incomplete: 30000 of"),
    ("truncated in a header", make_raw(1)[:4000], "raw_truncated", "ends"),
    ("empty", b"", "raw_empty", "empty"),
    ("text", b"<html>not found</html>" * 500, "raw_not_fits", "not FITS"),
    (
        "of another camera",
        make_raw(1).replace(b"'LSSTCam '", b"'LATISS  '").replace(b"MC", b"AT"),
        "raw_wrong_camera",
        "L",
    ),
    (
        "without an exposure id",
        make_raw(1).replace(b"OBSID   ", b"NOTHING ").replace(b"SEQNUM", b"NOTNUM"),
        "raw_bad_header",
        "",
    ),
]


@pytest.mark.parametrize(
    ("data", "code", "reason"), [row[1:] for row in UNREADABLE_RAWS], ids=[row[0] for row in UNREADABLE_RAWS]
)
async def test_a_raw_that_stays_unreadable_is_quarantined_with_its_reason_and_stops_nothing(
    root, watched, data, code, reason
):
    bad = root / "something_R22_S11.fits"
    bad.write_bytes(data)
    (root / raw_name(2)).write_bytes(make_raw(2))
    await watched.count(2)
    (item,) = watched.quarantined
    assert (item.uri, item.code, item.size_bytes) == (str(bad), code, len(data))
    assert reason in item.reason
    assert [raw.exposure_id for raw in watched.raws] == [DAY + 2]
    await watched.nothing_more()


async def test_a_quarantined_raw_that_is_sent_again_whole_arrives(root, watched):
    path = root / raw_name(1)
    path.write_bytes(make_raw(1)[:30_000])
    (bad,) = await watched.count(1)
    assert isinstance(bad, RawQuarantined)
    assert (bad.exposure_id, bad.detector_name) == (DAY + 1, "R22_S11")
    path.write_bytes(make_raw(1))
    messages = await watched.count(2)
    assert messages[1].exposure_id == DAY + 1


def begin_to_write(path: Path) -> subprocess.Popen[bytes]:
    """Start a writer that keeps the file open from its creation on, however long the writer takes to start."""
    with path.open("wb") as file:
        file.write(bytes(30_000))
        file.flush()
        return subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=file)


async def test_a_raw_whose_writer_died_in_the_middle_is_quarantined(root, watched):
    path = root / raw_name(1)
    writer = begin_to_write(path)
    try:
        await watched.nothing_more(0.8)  # the writer is alive, so the file may grow
    finally:
        writer.kill()
        writer.communicate(timeout=TIMEOUT_S)
    (item,) = await watched.count(1)
    assert item.code == "raw_not_fits"


async def test_a_raw_that_cannot_be_opened_is_quarantined_not_fatal(root, watched):
    path = root / raw_name(1)
    (root / "loop.fits").symlink_to(root / "loop.fits")
    os.mkfifo(root / raw_name(2))
    (root / raw_name(3)).mkdir()
    path.write_bytes(make_raw(1))
    await watched.count(1)
    await watched.nothing_more()


async def test_a_raw_arrives_under_its_own_path_and_our_links_do_not_arrive(root, watched, tmp_path):
    (elsewhere := tmp_path / raw_name(2)).write_bytes(make_raw(2))
    update_links([str(elsewhere)], root / "keepers")
    (root / "latest.fits").symlink_to(path := root / raw_name(1))
    path.write_bytes(make_raw(1))
    assert [raw.uri for raw in await watched.count(1)] == [str(path)]
    await watched.nothing_more()


async def test_other_files_are_ignored(root, watched):
    for name in ("x.json", "x.png", "x.fits.tmp", ".hidden.fits", "x.txt", f".{raw_name(1)}.a1B2c3", "README"):
        (root / name).write_bytes(make_raw(1))
    await watched.nothing_more(0.8)


async def test_the_list_of_expected_sensors_is_a_message_of_its_own(root, watched):
    path = root / "MC_O_20261120_000001_expectedSensors.json"
    path.write_text('{"expectedSensors": {"R22_S11": "SCIENCE", "R22_S12": "SCIENCE"}}')
    (messages,) = await watched.count(1)
    assert messages == ExpectedSensors(
        uri=str(path), exposure_id=DAY + 1, detector_names=frozenset({"R22_S11", "R22_S12"})
    )


@pytest.mark.parametrize(
    ("text", "code"),
    [("{", "raw_truncated"), ("", "raw_empty"), ("{}", "raw_corrupt"), ('{"expectedSensors": [1]}', "raw_corrupt")],
    ids=["cut off", "empty", "without sensors", "of no sensors' names"],
)
async def test_a_bad_list_of_sensors_is_quarantined(root, watched, text, code):
    (root / "MC_O_20261120_000001_expectedSensors.json").write_text(text)
    (messages,) = await watched.count(1)
    assert isinstance(messages, RawQuarantined)
    assert messages.code == code


@pytest.mark.parametrize("name", [".tmpX", "#snapshot", "products"])
async def test_hidden_folders_and_the_systems_own_are_not_searched(root, watch, lsstcam, name):
    folder = root / "20261120" / name
    folder.mkdir(parents=True)
    (folder / raw_name(1)).write_bytes(make_raw(1))
    item = watch(
        DirectorySource(
            root, camera=lsstcam, settle_times=SHORT_SETTLE_TIMES, excluded_folders=[root / "20261120/products"]
        )
    )
    (root / raw_name(2)).write_bytes(make_raw(2))
    await item.count(1)
    for number in (3, 4):
        (folder / raw_name(number)).write_bytes(make_raw(number))
        await item.nothing_more()
    folder.rename(root / "20261120/whole")
    assert {Path(arrival.uri).parent.name for arrival in await item.count(4)} == {"raws", "whole"}


async def test_a_copy_under_another_name_is_no_second_raw(root, watched):
    (root / raw_name(1)).write_bytes(make_raw(1))
    await watched.count(1)
    (root / "copy_R22_S11.fits").write_bytes(make_raw(1))
    (root / "link.fits").hardlink_to(root / raw_name(1))
    (root / f"{raw_name(1)}.gz").write_bytes(gzip.compress(make_raw(1)))
    await watched.nothing_more()


async def test_a_raw_rewritten_with_other_content_replaces_the_first(root, watched):
    path = root / raw_name(1)
    path.write_bytes(make_raw(1))
    await watched.count(1)
    path.write_bytes(make_raw(1, n_segments=17))
    messages = await watched.count(2)
    assert messages[1].replaces == str(path)
    assert messages[1].size_bytes > messages[0].size_bytes


async def test_a_guider_file_is_not_the_detectors_raw(root, watched):
    (root / raw_name(1, "R00_SG0")).write_bytes(make_raw(1, "R00", "SG0"))
    (root / raw_name(1, "R00_SG0_guider")).write_bytes(make_raw(1, "R00", "SG0"))
    messages = await watched.count(2)
    assert sorted(raw.is_guider for raw in messages) == [False, True]


async def test_existing_raws_arrive_newest_exposure_first(root, watch, lsstcam):
    for seq_num in (3, 1, 2):
        folder = root / f"MC_O_20261120_{seq_num:06d}"
        folder.mkdir()
        (folder / raw_name(seq_num)).write_bytes(make_raw(seq_num))
        (folder / f"MC_O_20261120_{seq_num:06d}_expectedSensors.json").write_text('{"expectedSensors": ["R22_S11"]}')
    messages = await watch(DirectorySource(root, camera=lsstcam)).count(6)
    assert [(type(item), item.exposure_id % 100_000) for item in messages] == [
        (kind, seq_num) for seq_num in (3, 2, 1) for kind in (ExpectedSensors, RawArrived)
    ]


async def test_every_watch_starts_from_the_beginning(root, watch, lsstcam):
    (root / raw_name(1)).write_bytes(make_raw(1))
    source = DirectorySource(root, camera=lsstcam)
    for _ in range(2):
        item = watch(source)
        await item.count(1)
        await item.stop()


async def test_a_listing_finds_raws_without_an_event(root, watch, lsstcam, monkeypatch):
    def no_watch(_):
        raise OSError(28, "inotify watch limit reached")

    monkeypatch.setattr("rapid.outside.arrival.directory.Observer.start", no_watch)
    monkeypatch.setattr("rapid.outside.arrival.directory.CHANGED_FOLDERS_INTERVAL_S", 0.2)
    item = watch(DirectorySource(root, camera=lsstcam, settle_times=SHORT_SETTLE_TIMES))
    for seq_num in (1, 2):
        (root / raw_name(seq_num)).write_bytes(make_raw(seq_num))
        await item.count(seq_num)
    await item.nothing_more()


def is_watched(folder: Path) -> bool:
    """Return whether this process has an inotify watch on a folder (see proc_pid_fdinfo(5))."""
    for path in Path("/proc/self/fdinfo").iterdir():
        with contextlib.suppress(OSError):  # The file has been closed.
            if re.search(rf"^inotify wd:\w+ ino:{folder.stat().st_ino:x} ", path.read_text(), re.MULTILINE):
                return True
    return False


async def test_a_directory_that_is_replaced_is_watched_again(root, watch, lsstcam, tmp_path):
    item = watch(DirectorySource(root, camera=lsstcam, settle_times=SHORT_SETTLE_TIMES, full_listing_interval_s=0.3))
    (root / raw_name(1)).write_bytes(make_raw(1))
    await item.count(1)
    root.rename(tmp_path / "old")
    root.mkdir()
    (root / raw_name(2)).write_bytes(make_raw(2))
    await item.count(2)
    await async_wait_until(lambda: is_watched(root), "a watch on the new directory")
    (root / raw_name(3)).write_bytes(make_raw(3))
    await item.count(3)


async def test_a_directory_that_was_missing_at_the_start_is_watched_later(root, watch, lsstcam, monkeypatch):
    begin, begun = Observer.start, asyncio.Event()
    failures = iter([OSError(2, "no such file or directory")])
    loop = asyncio.get_running_loop()

    def start(observer):
        for failure in failures:
            raise failure
        begin(observer)
        loop.call_soon_threadsafe(begun.set)

    monkeypatch.setattr("rapid.outside.arrival.directory.Observer.start", start)
    item = watch(DirectorySource(root, camera=lsstcam, settle_times=SHORT_SETTLE_TIMES, full_listing_interval_s=0.2))
    await asyncio.wait_for(begun.wait(), TIMEOUT_S)
    (root / raw_name(1)).write_bytes(make_raw(1))
    await item.count(1)


async def test_raws_in_a_folder_behind_a_link_are_found_by_listing(root, watch, lsstcam, tmp_path, monkeypatch):
    monkeypatch.setattr("rapid.outside.arrival.directory.CHANGED_FOLDERS_INTERVAL_S", 0.2)
    (tmp_path / "elsewhere").mkdir()
    (root / "link").symlink_to(tmp_path / "elsewhere")
    item = watch(DirectorySource(root, camera=lsstcam, settle_times=SHORT_SETTLE_TIMES, full_listing_interval_s=1.0))
    (root / raw_name(1)).write_bytes(make_raw(1))
    await item.count(1)
    for seq_num in (2, 3):
        (tmp_path / "elsewhere" / raw_name(seq_num)).write_bytes(make_raw(seq_num))
        await item.count(seq_num)


def open_without_full_listings(root: Path, camera) -> DirectorySource:
    """Return a source that lists the whole directory only at its start."""
    return DirectorySource(
        root, camera=camera, settle_times=SHORT_SETTLE_TIMES, full_listing_interval_s=BEYOND_TIMEOUT_S
    )


@pytest.mark.parametrize("linked", ["the raw", "its folder"])
async def test_a_disk_that_links_lead_to_may_be_mounted_long_after_they_were_made(
    root, watch, lsstcam, tmp_path, monkeypatch, linked
):
    monkeypatch.setattr("rapid.outside.arrival.directory.CHANGED_FOLDERS_INTERVAL_S", 0.2)
    disk, night = tmp_path / "disk", root / "night"
    night.mkdir()
    if linked == "the raw":
        (night / raw_name(1)).symlink_to(disk / raw_name(1))
    else:
        (night / "disk").symlink_to(disk)
    os.utime(night, (1e9, 1e9))
    item = watch(open_without_full_listings(root, lsstcam))
    (root / raw_name(2)).write_bytes(make_raw(2))
    await item.count(1)
    disk.mkdir()
    (disk / raw_name(1)).write_bytes(make_raw(1))
    await item.count(2)


async def test_a_disk_that_is_mounted_while_its_link_is_checked_is_noticed(root, watch, lsstcam, tmp_path, monkeypatch):
    monkeypatch.setattr("rapid.outside.arrival.directory.CHANGED_FOLDERS_INTERVAL_S", 0.2)
    disk, night, is_hidden = tmp_path / "disk", root / "night", finder._is_inaccessible

    def mount_and_look(path):
        if not disk.exists():
            disk.mkdir()
            (disk / raw_name(1)).write_bytes(make_raw(1))
        return is_hidden(path)

    monkeypatch.setattr(finder, "_is_inaccessible", mount_and_look)
    night.mkdir()
    (night / raw_name(1)).symlink_to(disk / raw_name(1))
    os.utime(night, (1e9, 1e9))
    await watch(open_without_full_listings(root, lsstcam)).count(1)


async def test_a_cyclic_link_is_followed_once(root, watch, lsstcam):
    (root / "loop").symlink_to(root)
    (root / raw_name(1)).write_bytes(make_raw(1))
    item = watch(DirectorySource(root, camera=lsstcam))
    await item.count(1)
    await item.nothing_more()


async def test_a_raw_removed_before_it_was_complete_is_forgotten(root, watched):
    path = root / raw_name(1)
    path.write_bytes(make_raw(1)[:30_000])
    path.unlink()
    await watched.nothing_more(1.0)


async def test_a_missing_folder_is_created(tmp_path, watch):
    root = tmp_path / "a" / "b"
    item = watch(open_source(root.as_uri()))
    (tmp_path / "raw").write_bytes(make_raw(1))
    for _ in range(100):
        if root.is_dir():
            break
        await wait_s(0.05)
    (tmp_path / "raw").rename(root / raw_name(1))
    await item.count(1)


def test_reading_a_missing_raw_raises_not_found(tmp_path):
    with pytest.raises(NotFoundError):
        read_raw(str(tmp_path / "x.fits"))
    with pytest.raises(ConfigurationError):
        read_raw(str(tmp_path))
    path = tmp_path / "a b#.fits"
    path.write_bytes(b"x")
    assert read_raw(str(path)) == read_raw(path.as_uri()) == b"x"


def test_reading_the_header_of_a_truncated_raw_fails(root, lsstcam):
    path = root / raw_name(1)
    path.write_bytes(make_raw(1)[:30_000])
    with pytest.raises(TruncatedRawError):
        DirectorySource(root, camera=lsstcam).read_header(str(path))
