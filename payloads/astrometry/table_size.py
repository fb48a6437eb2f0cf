"""Refuse star catalogue files that are too large for memory, before astropy reads them."""

import os
from pathlib import Path

from rapid.image_files.compressed_files import decompress_chunks, is_compressed


def check_table_size(path: Path, max_bytes: int) -> None:
    """Raise `ValueError` if a file or its decompressed content is too large. Errors of `decompress_chunks` propagate."""
    size_bytes = path.stat().st_size
    with path.open("rb") as file:
        if size_bytes <= max_bytes and is_compressed(file.read(6)):
            size_bytes = sum(
                map(len, decompress_chunks(lambda offset, length: os.pread(file.fileno(), length, offset)))
            )
    if size_bytes > max_bytes:
        raise ValueError(
            f"it has {size_bytes >> 20} MiB, and the limit is {max_bytes >> 20} MiB: leave out faint stars"
        )
