"""The auxiliary planes of a large detector take no ordinary memory."""

import errno
import os
import tracemalloc

import numpy as np
import pytest

from payloads import scratch_arrays
from payloads.calib_packing import pack_calib
from payloads.scratch_arrays import empty_scratch_array
from rapid.base.runtime.scratch import find_scratch_folder

pytestmark = pytest.mark.skipif(not hasattr(os, "posix_fallocate"), reason="The system cannot reserve disk space.")


@pytest.mark.parametrize("variance", [1.0, 1e-12], ids=["rounded", "exact"])
def test_a_large_master_is_packed_alike_but_outside_of_memory(monkeypatch: pytest.MonkeyPatch, variance: float) -> None:
    image = np.random.default_rng(0).standard_normal((2000, 1000), np.float32)
    variances = np.full_like(image, variance)
    expected = pack_calib("dark", image, variances).image
    monkeypatch.setattr(scratch_arrays, "MAX_PIXELS_IN_MEMORY", image.size - 1)
    tracemalloc.start()
    try:
        packed = pack_calib("dark", image, variances).image
        kept_bytes = tracemalloc.get_traced_memory()[0]
    finally:
        tracemalloc.stop()
    assert kept_bytes < image.size
    np.testing.assert_array_equal(packed.stored, expected.stored, strict=True)


def test_a_full_disk_is_named_before_the_array_is_used(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: int) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "posix_fallocate", refuse)
    with pytest.raises(OSError, match="No space left") as caught:
        empty_scratch_array((10_000, 10_000), np.float32)
    assert caught.value.filename == str(find_scratch_folder())
