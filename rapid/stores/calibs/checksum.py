"""Verify a calib's checksum once for all workers, and again whenever its file has changed.

Hashing the calibs of a CCD takes half as long as its whole quick-look pipeline. So a verified file is marked: the
microseconds of its modification time are set to a number that depends on its checksum, size and inode. Writing to the
file or copying it removes the mark. Unlike a marker file, it needs no cleaning up.
"""

import contextlib
import hashlib
import mmap
import os
from pathlib import Path
from zlib import crc32

NS_PER_S = 1_000_000_000

CALIB_FILE = "calib file"
"""The kind of the `rapid.errors.NotFoundError` for a calib whose file is missing."""


def _compute_mark_ns(file_stat: os.stat_result, sha256: str) -> int:
    """Return the fractional part of the modification time that marks a file as verified [ns].

    It is never 0, because file systems that store only whole seconds would then make every file look verified.
    """
    return 1000 * (1 + crc32(f"{sha256} {file_stat.st_size} {file_stat.st_ino}".encode()) % 999_999)


def mark_verified(path: Path, sha256: str) -> None:
    """Record that a file has this checksum, if this process may change the file's times."""
    with contextlib.suppress(OSError):
        file_stat = path.stat()
        whole_seconds_ns = file_stat.st_mtime_ns // NS_PER_S * NS_PER_S
        os.utime(path, ns=(file_stat.st_atime_ns, whole_seconds_ns + _compute_mark_ns(file_stat, sha256)))


def verify_checksum(path: Path, file_stat: os.stat_result, data: mmap.mmap, sha256: str) -> bool:
    """Return whether a file's checksum is ``sha256``. Its ``data`` are read only if it is not marked as verified."""
    if file_stat.st_mtime_ns % NS_PER_S == _compute_mark_ns(file_stat, sha256):
        return True
    if hashlib.sha256(data).hexdigest() != sha256:
        return False
    mark_verified(path, sha256)
    return True


def is_readable(path: Path, sha256: str) -> bool:
    """Return whether a file can be read, and has a checksum."""
    try:
        with path.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as data:
            return bool(file.read(1)) and verify_checksum(path, os.fstat(file.fileno()), data, sha256)
    except (OSError, ValueError):
        return False
