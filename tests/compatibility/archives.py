"""The data that earlier releases have written, in one archive each: ``data/COMMIT.tar.xz``.

An archive never changes. To add the folder that `write_folder` and `read_folder` have written::

    python -m tests.compatibility.archives /tmp/night COMMIT
"""

import atexit
import functools
import sys
import tarfile
import tempfile
from pathlib import Path

ARCHIVES = Path(__file__).parent / "data"

COMMITS = (
    "e761e73",
    "2e0fdabf",
    "2dc2454f",
    "b122d50d",
    "4b31ace8",
    "780951ec",
    "354c2a43",
    "1ca9a94a",
    "cb0f03b2",
    "f5ea1961",
    "ca0dc442",
    "3799aab7",
)
"""The commits that have written an archive, oldest first."""


def unpack(commit: str) -> Path:
    """Return the folder that a commit has written. The tests of a process share it, so copy what you will change."""
    return Path(_unpack_once(commit).name)


@functools.cache
def _unpack_once(commit: str) -> tempfile.TemporaryDirectory:
    folder = tempfile.TemporaryDirectory(prefix=f"rapid-{commit}-")
    atexit.register(folder.cleanup)
    with tarfile.open(ARCHIVES / f"{commit}.tar.xz") as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)  # Python has it from 3.11.4 on.
        archive.extractall(folder.name)  # noqa: S202 - the archive is part of this repository
    return folder


def pack(folder: Path, commit: str) -> None:
    """Write the archive of a commit."""
    with tarfile.open(ARCHIVES / f"{commit}.tar.xz", "x:xz", preset=9) as archive:  # It finds distant copies.
        archive.add(folder, arcname=".")


if __name__ == "__main__":
    pack(Path(sys.argv[1]), sys.argv[2])
