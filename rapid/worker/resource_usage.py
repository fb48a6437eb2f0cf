"""Measure the time, the memory and the I/O of this process."""

import contextlib
import ctypes
import resource
import sys
import time
from dataclasses import dataclass
from pathlib import Path


@dataclass
class ResourceUsage:
    """Clock, CPU and I/O of this process at one moment."""

    wall_s: float
    cpu_s: float
    read_bytes: float
    written_bytes: float

    @classmethod
    def now(cls) -> "ResourceUsage":
        """Read the counters."""
        usage = resource.getrusage(resource.RUSAGE_SELF)
        read, written = _read_io_bytes()
        return cls(time.perf_counter(), usage.ru_utime + usage.ru_stime, read, written)


def _read_io_bytes() -> tuple[float, float]:
    """Return the bytes that this process has read and written; zeros if the kernel does not count them."""
    try:
        text = Path("/proc/self/io").read_text(encoding="ascii")
    except OSError:
        return 0.0, 0.0
    counters = dict(line.split(": ") for line in text.splitlines())
    return float(counters.get("rchar", 0)), float(counters.get("wchar", 0))


def reset_peak_memory() -> None:
    """Reset VmHWM, so that the peak is that of this job, not of an earlier one."""
    with contextlib.suppress(OSError):
        Path("/proc/self/clear_refs").write_text("5", encoding="ascii")


def read_memory_mb() -> dict[str, float]:
    """Return the peak memory since the last reset, and the memory that only this process uses now.

    The peak counts the pages of memory-mapped calibs, which all workers of a machine share; ``anon_mb`` does not.
    """
    units_per_mb = 1024**2 if sys.platform == "darwin" else 1024  # macOS counts bytes, and Linux KiB.
    sizes_mb = {"VmHWM": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / units_per_mb, "RssAnon": 0.0}
    with contextlib.suppress(OSError):
        for line in Path("/proc/self/status").read_text(encoding="ascii").splitlines():
            name, _, value = line.partition(":")
            if name in sizes_mb:
                sizes_mb[name] = float(value.split()[0]) / 1024.0
    return {"max_rss_mb": round(sizes_mb["VmHWM"], 1), "anon_mb": round(sizes_mb["RssAnon"], 1)}


def release_freed_memory() -> None:
    """Give the system the freed memory that malloc keeps for later. Only the GNU C library can be asked to."""
    if trim := getattr(ctypes.CDLL(None), "malloc_trim", None):
        trim(0)
