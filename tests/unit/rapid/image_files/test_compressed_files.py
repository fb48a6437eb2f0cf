"""Raws that were compressed as a whole are decompressed correctly and with little memory."""

import bz2
import gzip
import lzma
import tracemalloc

import numpy as np
import pytest

from rapid.errors import CorruptRawError
from rapid.image_files import compressed_files
from rapid.image_files.byte_ranges import ByteRanges
from rapid.image_files.compressed_files import DecompressedRanges, decompress_if_needed, open_content

CONTENT = np.random.default_rng(5).integers(0, 50, 300_000, np.uint8).tobytes()
COMPRESSORS = {"gzip": gzip.compress, "bzip2": bz2.compress, "xz": lzma.compress}


@pytest.fixture(params=COMPRESSORS)
def compress(request):
    return COMPRESSORS[request.param]


@pytest.mark.parametrize("step", [13, 4096, 1 << 20])
def test_files_of_every_supported_program_are_decompressed_completely(compress, step, monkeypatch):
    monkeypatch.setattr(compressed_files, "READ_CHUNK_BYTES", step)
    monkeypatch.setattr(compressed_files, "DECOMPRESS_CHUNK_BYTES", 5000)
    data = compress(CONTENT[:1000]) + compress(CONTENT[1000:]) + bytes(100)
    assert bytes(decompress_if_needed(data)) == CONTENT


def test_ranges_are_those_of_the_content(compress, monkeypatch):
    monkeypatch.setattr(compressed_files, "DECOMPRESS_CHUNK_BYTES", 7000)
    data = compress(CONTENT)
    ranges = DecompressedRanges(lambda offset, length: data[offset : offset + length])
    assert ranges.size == len(CONTENT)
    for offset, length in ((0, 80), (40_000, 10), (40_010, 20_000), (250_000, 99), (33_000, 5), (299_990, 50), (20, 0)):
        assert ranges.fetch(offset, length) == CONTENT[offset : offset + length]


@pytest.mark.slow("compresses and expands a large file")
def test_a_file_with_a_large_content_needs_little_memory(compress):
    data = compress(bytes(60_000_000))
    tracemalloc.start()
    try:
        ranges = DecompressedRanges(lambda offset, length: data[offset : offset + length])
        ranges.fetch(50_000_000, 10_000)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert ranges.size == 60_000_000
    assert peak < 30_000_000  # a few pieces of 4 MiB


def test_a_large_content_is_decompressed_once_in_whatever_order_it_is_read(compress):
    data = compress(CONTENT)

    class Counted(ByteRanges):
        size, n_read_bytes = len(data), 0

        def fetch(self, offset: int, length: int) -> bytes:
            self.n_read_bytes += length
            return data[offset : offset + length]

    content = open_content(file := Counted(), max_held_bytes=100_000)
    assert not isinstance(content, bytes)
    assert (content[200_000:], content[:200_000]) == (CONTENT[200_000:], CONTENT[:200_000])
    assert file.n_read_bytes < 1.1 * len(data)


def test_an_xz_file_that_needs_too_much_memory_is_refused_with_the_limit(monkeypatch):
    monkeypatch.setattr(compressed_files, "MAX_XZ_MEMORY", 2 << 20)
    with pytest.raises(CorruptRawError, match=r"^its xz compression needs more than the limit of 2 MiB"):
        decompress_if_needed(lzma.compress(CONTENT))
