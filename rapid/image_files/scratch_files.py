"""Hold the decompressed content of a raw on the disk if it is too large for memory."""

import mmap
import os
import tempfile
from typing import IO

from rapid.base.runtime.scratch import find_scratch_folder
from rapid.image_files.byte_ranges import CHUNK_BYTES, FileRanges

MAX_HELD_BYTES = 1 << 27
"""Size above which the content of a file is read in ranges instead of being held in memory."""


def open_scratch_file() -> IO[bytes]:
    """Return a file without a name, for a content that is too large for memory."""
    return tempfile.TemporaryFile(prefix="rapid-expanded-", dir=find_scratch_folder())


def keep_scratch_file(file: IO[bytes]) -> FileRanges:
    """Return what has been written to a scratch file, which may then be closed."""
    file.flush()
    return FileRanges(os.fdopen(os.dup(file.fileno()), "rb"))


def make_scratch_buffer(size: int) -> bytearray | mmap.mmap:
    """Return a writable buffer. A large one is the mapping of a scratch file."""
    if size <= MAX_HELD_BYTES:
        return bytearray(size)
    with open_scratch_file() as file:
        # The space is taken now, because a full disk would kill a process that writes to a mapping.
        file.writelines(bytes(min(CHUNK_BYTES, size - start)) for start in range(0, size, CHUNK_BYTES))
        file.flush()
        return mmap.mmap(file.fileno(), size)
