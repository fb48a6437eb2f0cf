"""Write files so that a reader sees the old content or the new, never a partial file."""

import os
import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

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
    with replacing(path) as temporary, temporary.open("xb") as file:
        file.write(data)
        if durable:
            file.flush()
            os.fsync(file.fileno())
    if durable:
        folder = os.open(path.parent, os.O_RDONLY)
        try:
            os.fsync(folder)
        finally:
            os.close(folder)
