"""Write files so that a reader sees the old content or the new, never a partial file."""

import errno
import os
import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

TEMPORARY_PREFIX = ".put-"
"""Prefix of the name of a file that is being written. Its dot keeps the file from being taken for a raw or a product."""


@contextmanager
def replacing(path: Path) -> Iterator[Path]:
    """Yield a temporary path to write to, and rename the file to ``path`` unless the block raises.

    Use it for libraries that write to a path, and where a watcher of the folder must see a rename.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    # In the same folder, because a rename is atomic only within one file system.
    temporary = path.parent / f"{TEMPORARY_PREFIX}{secrets.token_hex(8)}"
    try:
        yield temporary
        temporary.replace(path)
    except BaseException:
        with suppress(OSError):
            temporary.unlink()
        raise


def write_atomically(path: Path, data: bytes | memoryview, *, durable: bool = False) -> None:
    """Write a file atomically, and create its folder if necessary.

    Parameters
    ----------
    durable
        Wait until the file is on disk, so that it survives a power cut; this takes a few milliseconds.

    Raises
    ------
    OSError
        Raised if the disk is full or the folder cannot be written; no partial file remains.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    if not _write_via_unnamed_file(path, data, durable=durable):
        with replacing(path) as temporary, temporary.open("xb") as file:
            _write(file, data, durable=durable)
    if durable:
        folder = os.open(path.parent, os.O_RDONLY)
        try:
            os.fsync(folder)
        finally:
            os.close(folder)


def _write_via_unnamed_file(path: Path, data: bytes | memoryview, *, durable: bool) -> bool:
    """Write a file that gets its name when it is complete, so that a killed writer leaves no partial file.

    Returns
    -------
    bool
        False if the system cannot write files without a name (not Linux, some network file systems).
    """
    if not hasattr(os, "O_TMPFILE"):
        return False
    try:
        descriptor = os.open(path.parent, os.O_WRONLY | os.O_TMPFILE, 0o666)  # the umask applies, as to any file
    except OSError as error:
        if error.errno in {errno.EOPNOTSUPP, errno.EISDIR, errno.ENOENT, errno.EINVAL} and path.parent.is_dir():
            return False
        raise
    with os.fdopen(descriptor, "wb") as file:
        _write(file, data, durable=durable)
        try:
            _link_descriptor(descriptor, path)
        except FileExistsError:
            # A link cannot replace a file, but a rename can. The temporary name exists only for microseconds.
            with replacing(path) as temporary:
                _link_descriptor(descriptor, temporary)
        except FileNotFoundError:
            return False  # without /proc the file cannot get a name
    return True


def _write(file: BinaryIO, data: bytes | memoryview, *, durable: bool) -> None:
    file.write(data)
    file.flush()
    if durable:
        os.fsync(file.fileno())


def _link_descriptor(descriptor: int, path: Path) -> None:
    # Only if `src_dir_fd` is given does Python follow the link in /proc to the file itself. See open(2), "O_TMPFILE".
    os.link(f"/proc/self/fd/{descriptor}", path, src_dir_fd=0, follow_symlinks=True)
