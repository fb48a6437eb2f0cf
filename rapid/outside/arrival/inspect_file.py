"""Read the state of a file: whether a process writes it, size and times, and errors in its content."""

import errno
import fcntl
import os
import signal
import stat
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.errors import RawError, TruncatedRawError, UnreadableRawError, UnsupportedFormatError, UnwrittenRawError
from rapid.outside.arrival.decide import FileKind, WriterState
from rapid.outside.arrival.models import RawHeader, RawVersion
from rapid.outside.arrival.range_reader import RangedBytes, read_numbered_header, read_sidecar
from rapid.outside.arrival.undated_files import number_by_file_time


@dataclass(frozen=True, slots=True)
class FileStatSignature:
    """The size, modification time and inode of a file, which together change whenever its content does."""

    size_bytes: int
    modified_ns: int
    inode: int


@dataclass(frozen=True)
class FileSnapshot:
    """The state of a file at one moment.

    Attributes
    ----------
    idle_s
        Time since the last change in the file system: content, name, link or mode.
    header, sensors
        The header of a raw, or the detector names in an ``_expectedSensors.json`` file; None if there is a problem.
    problem
        The error in the file's content, if there is one.
    fingerprint_text
        A raw's `Fingerprint`, as text.
    """

    stat_signature: FileStatSignature
    writer: WriterState
    idle_s: float
    header: RawHeader | None = None
    sensors: frozenset[str] | None = None
    problem: RawError | None = None
    fingerprint_text: str = ""

    @property
    def has_unwritten_pixels(self) -> bool:
        """Whether the file has its full length, but zero bytes in place of pixels."""
        return isinstance(self.problem, UnwrittenRawError) or bool(self.header and self.header.has_unwritten_pixels)


def make_raw_version(path: str, stat_signature: FileStatSignature, fingerprint_text: str = "") -> RawVersion:
    """Return the record by which one version of a file is compared with another."""
    return RawVersion(path, stat_signature.size_bytes, str(stat_signature.modified_ns), fingerprint_text)


def make_stat_signature(status: os.stat_result) -> FileStatSignature:
    """Return the signature for the result of `os.stat`."""
    return FileStatSignature(status.st_size, status.st_mtime_ns, status.st_ino)


def read_stat_signature(path: str) -> FileStatSignature | None:
    """Return the size, modification time and inode of a file; None if it does not exist or is not a regular file."""
    try:
        status = os.stat(path)  # noqa: PTH116 - faster than pathlib, and this runs for every file
    except OSError:
        return None
    return make_stat_signature(status) if stat.S_ISREG(status.st_mode) else None


def find_writer(descriptor: int) -> WriterState:
    """Return whether a process has a file open for writing.

    Parameters
    ----------
    descriptor
        The file, open for reading only.

    Notes
    -----
    Linux grants a read lease only on a file without a writer. The function requests such a lease and returns it at
    once. A writer that opens the file in between is blocked only for that moment. The kernel then signals this process,
    so the signal is set to SIGURG, which is ignored by default. Network file systems and files of other users do not
    support this: the result is then `UNKNOWN`. See fcntl(2), "Leases".
    """
    try:
        fcntl.fcntl(descriptor, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_UNLCK)
    except AttributeError:
        return WriterState.UNKNOWN  # not Linux
    except OSError as error:
        return WriterState.PRESENT if error.errno == errno.EAGAIN else WriterState.UNKNOWN
    return WriterState.GONE


def inspect_file(path: str, *, kind: FileKind, camera: Camera | None, unpacks: bool = True) -> FileSnapshot | None:
    """Return the state of a file; None if it does not exist or is not a regular file. See `read_raw_header` for ``unpacks``."""
    try:
        # Without O_NONBLOCK, opening a FIFO of that name would block for ever.
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
    except OSError as error:
        return _inspect_unreadable(path, error)
    try:
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode):
            return None
        writer = find_writer(descriptor)
        header, sensors, fingerprint_text = None, None, ""
        problem: RawError | None = None
        try:
            if kind is FileKind.RAW:
                number = partial(number_by_file_time, Path(path), status)
                header = read_numbered_header(
                    _open_ranges(descriptor, status), number, uri=path, camera=camera, unpacks=unpacks
                )
                fingerprint_text = header.fingerprint_text
            elif kind is FileKind.UNSUPPORTED:
                problem = UnsupportedFormatError(path)
            else:
                sensors = read_sidecar(_open_ranges(descriptor, status))
        except RawError as error:
            problem = error
        except OSError as error:
            problem = UnreadableRawError(f"the file cannot be read: {error.strerror}", errno=error.errno)
        status_after = os.fstat(descriptor)
        if make_stat_signature(status_after) != make_stat_signature(status):
            # The file changed while it was read, so the content may be a mixture.
            problem = TruncatedRawError("the file is being written", got_bytes=status_after.st_size)
            return FileSnapshot(make_stat_signature(status_after), WriterState.PRESENT, 0.0, problem=problem)
        return FileSnapshot(
            make_stat_signature(status), writer, _idle_s(status), header, sensors, problem, fingerprint_text
        )
    finally:
        os.close(descriptor)


def _open_ranges(descriptor: int, status: os.stat_result) -> RangedBytes:
    return RangedBytes(status.st_size, lambda offset, length: os.pread(descriptor, length, offset))


def _inspect_unreadable(path: str, error: OSError) -> FileSnapshot | None:
    """Return the state of a file that could not be opened; None if it does not exist."""
    try:
        status = os.stat(path)  # noqa: PTH116 - called for every file of a listing
    except OSError:
        return None
    if not stat.S_ISREG(status.st_mode):
        return None
    problem = UnreadableRawError(f"the file cannot be opened: {error.strerror}", errno=error.errno)
    return FileSnapshot(make_stat_signature(status), WriterState.UNKNOWN, _idle_s(status), problem=problem)


def _idle_s(status: os.stat_result) -> float:
    # Use ctime, because programs that copy or unpack files can set the modification time to the past, but not ctime.
    return max(0.0, datetime.now(UTC).timestamp() - status.st_ctime)
