"""The memory of files that were delivered or quarantined."""

from rapid.outside.arrival.decided_files import DecidedFiles
from rapid.outside.arrival.inspect_file import FileStatSignature


def make_stat_signature(number: int) -> FileStatSignature:
    return FileStatSignature(size_bytes=100, modified_ns=number, inode=number)


def add_folder(files: DecidedFiles, folder: str, n: int) -> None:
    for number in range(n):
        files.add(f"{folder}/{number}.fits", make_stat_signature(number))


def test_a_file_is_remembered_with_its_stamp():
    files = DecidedFiles(lambda _: True)
    files.add("/raws/a.fits", make_stat_signature(1))
    assert files.is_unchanged("/raws/a.fits", make_stat_signature(1))
    assert not files.is_unchanged("/raws/a.fits", make_stat_signature(2)), "it has changed"
    assert not files.is_unchanged("/raws/b.fits", make_stat_signature(1))
    assert not files.is_unchanged("/other/a.fits", make_stat_signature(1))
    files.add("/raws/a.fits", make_stat_signature(2))
    assert files.is_unchanged("/raws/a.fits", make_stat_signature(2))
    assert len(files) == 1


def test_closed_folders_are_evicted_oldest_first():
    files = DecidedFiles(lambda folder: folder != "/open", target=400, limit=10_000)
    add_folder(files, "/open", 100)
    for number in range(20):
        add_folder(files, f"/{number}", 100)
    assert files.is_unchanged("/open/0.fits", make_stat_signature(0)), "it might be listed again"
    assert not files.is_unchanged("/0/0.fits", make_stat_signature(0))
    assert files.is_unchanged("/19/0.fits", make_stat_signature(0))
    assert files.is_unchanged("/17/99.fits", make_stat_signature(99))
    assert 400 <= len(files) <= 520


def test_a_single_folder_is_bounded_and_evicts_its_oldest_files():
    files = DecidedFiles(lambda _: False, target=40, limit=400)
    add_folder(files, "/all", 1000)
    assert 200 <= len(files) <= 402
    assert files.is_unchanged("/all/999.fits", make_stat_signature(999))
    assert not files.is_unchanged("/all/0.fits", make_stat_signature(0))
