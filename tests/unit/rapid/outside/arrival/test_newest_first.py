"""The files of a season are listed lazily, newest first."""

import os
import time

import pytest

from rapid.outside.arrival import newest_first as newest_first_module
from rapid.outside.arrival.newest_first import NewestFirstFileIterator, parse_time_key

HOUR_NS = 3600 * 1_000_000_000


def always_false(_folder: str, _name: str) -> bool:
    return False


def write_raws(folder, seq_num: int, *names: str) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for name in names or ("R22_S11.fits",):
        (folder / f"MC_O_{folder_day(folder)}_{seq_num:06d}_{name}").touch()


def folder_day(folder) -> str:
    return next((part for part in reversed(folder.parts) if part.isdigit() and len(part) == 8), "20261120")


def list_file_names(listed) -> list[str]:
    return [path.rpartition("/")[2] for path in listed]


def test_exposures_come_newest_first_whatever_the_folders_are_called(tmp_path):
    for day, seq_num in ((20261119, 900), (20261120, 3), (20261120, 4)):
        write_raws(tmp_path / "archive" / str(day) / f"MC_O_{day}_{seq_num:06d}", seq_num)
    write_raws(tmp_path / "incoming", 5)
    write_raws(tmp_path, 2)
    listed = list_file_names(NewestFirstFileIterator(str(tmp_path), always_false))
    assert [name[5:20] for name in listed] == [
        "20261120_000005",
        "20261120_000004",
        "20261120_000003",
        "20261120_000002",
        "20261119_000900",
    ]


def test_the_newest_file_is_found_without_listing_older_nights(tmp_path, monkeypatch):
    for day in range(20261101, 20261131):
        for seq_num in range(1, 4):
            write_raws(tmp_path / str(day) / f"MC_O_{day}_{seq_num:06d}", seq_num)
    listed = []
    scandir = os.scandir
    monkeypatch.setattr(os, "scandir", lambda path: listed.append(path) or scandir(path))
    assert next(NewestFirstFileIterator(str(tmp_path), always_false)).endswith("MC_O_20261130_000003_R22_S11.fits")
    assert len(listed) == 3


def test_the_list_of_its_sensors_comes_before_the_raws_of_an_exposure(tmp_path):
    write_raws(tmp_path, 7, "R22_S11.fits", "expectedSensors.json", "R01_S00.fits")
    write_raws(tmp_path, 8, "R22_S11.fits", "expectedSensors.json")
    assert [name[15:] for name in list_file_names(NewestFirstFileIterator(str(tmp_path), always_false))][:3] == [
        "00008_expectedSensors.json",
        "00008_R22_S11.fits",
        "00007_expectedSensors.json",
    ]


def test_new_files_come_before_the_remaining_old_ones_and_none_comes_twice(tmp_path):
    for seq_num in range(1, 4):
        write_raws(tmp_path / "20261120" / f"MC_O_20261120_{seq_num:06d}", seq_num)
    seen: set[tuple[str, str]] = set()
    tree = NewestFirstFileIterator(str(tmp_path), lambda folder, name: (folder, name) in seen)

    def take() -> str:
        path = next(tree)
        seen.add(tuple(path.rsplit("/", 1)))
        return path[-14]

    assert take() == "3"
    write_raws(tmp_path / "20261120" / "MC_O_20261120_000004", 4)
    write_raws(tmp_path / "20261120" / "MC_O_20261120_000003", 3, "R22_S12.fits")
    tree.refresh(include_known_files=False)
    assert [take() for _ in range(4)] == ["4", "3", "2", "1"]
    tree.refresh(include_known_files=False)
    assert list(tree) == []
    tree.refresh(include_known_files=True)
    assert len(list(tree)) == 5, "one may have been written anew"


def test_a_closed_folder_is_not_listed_again_until_its_names_change(tmp_path):
    folder = tmp_path / "20261120"
    write_raws(folder, 1)
    tree = NewestFirstFileIterator(str(tmp_path), always_false)
    assert not tree.skip_until_changed(str(folder)), "not listed yet: who knows what is in it"
    assert len(list(tree)) == 1
    assert not tree.skip_until_changed(str(folder)), "it has just changed"
    before_ns = time.time_ns() - 120 * 1_000_000_000
    os.utime(folder, ns=(before_ns, before_ns))
    tree.refresh(include_known_files=False)
    assert len(list(tree)) == 1
    assert tree.skip_until_changed(str(folder))
    tree.refresh(include_known_files=True)
    assert list(tree) == []
    write_raws(folder, 2)
    tree.refresh(include_known_files=False)
    assert len(list(tree)) == 2
    assert tree.skip_until_changed(str(tmp_path / "gone"))


def test_a_folder_with_two_paths_is_listed_once_and_found_after_a_move(tmp_path):
    write_raws(tmp_path / "20261120", 1)
    (tmp_path / "today").symlink_to(tmp_path / "20261120")
    (tmp_path / "20261120" / "back").symlink_to(tmp_path)
    tree = NewestFirstFileIterator(str(tmp_path), always_false)
    assert len(list(tree)) == 1
    (tmp_path / "today").unlink()
    (tmp_path / "20261120").rename(tmp_path / "moved")
    tree.refresh(include_known_files=False)
    assert [path.rsplit("/", 2)[1] for path in tree] == ["moved"]


def test_a_missing_root_is_listed_when_it_returns(tmp_path):
    root = tmp_path / "raws"
    tree = NewestFirstFileIterator(str(root), always_false)
    assert list(tree) == []
    assert not tree.root_exists
    write_raws(root, 1)
    tree.refresh(include_known_files=False)
    assert len(list(tree)) == 1
    assert tree.root_exists


@pytest.mark.parametrize(
    ("name", "place"),
    [
        ("MC_O_20251115_000226_R22_S11.fits", 20251115_000226),
        ("MC_C_20251115_000226_R22_S11.fits", 20251115_000226),
        ("2025111500226-R22-S11-det094.fits", 20251115_000226),
        ("2025-11-15", 20251115_999999),
        ("allsky_20251115T031122.jpg", 20251115_999999),
        ("incoming", 0),
        ("120251115_000226.fits", 0),
    ],
)
def test_the_time_key_is_parsed_from_a_name(name, place):
    assert parse_time_key(name) == place


def test_in_a_large_folder_the_newest_exposure_of_any_prefix_comes_first_and_all_others_once(monkeypatch):
    monkeypatch.setattr(newest_first_module, "CHUNK_SIZE", 10)
    names = [
        *(f"MC_O_20261120_{number:06d}_R22_S1{slot}.fits" for number in range(1, 8) for slot in range(2)),
        *(f"MC_C_20261121_{number:06d}_R22_S11.fits" for number in (1, 2)),
        *(f"AT_O_20261119_{number:06d}.fits" for number in range(9)),
        "notes.txt",
    ]
    listed = [name for _, name in newest_first_module._newest_first(names, 0)]
    assert listed[:2] == ["MC_C_20261121_000002_R22_S11.fits", "MC_C_20261121_000001_R22_S11.fits"]
    assert [name[:20] for name in listed[2:4]] == ["MC_O_20261120_000007"] * 2
    assert sorted(listed) == sorted(names)
