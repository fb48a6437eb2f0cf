"""Choose the default number of workers, which must fit the machine's memory as well as its cores."""

import contextlib
import os
from pathlib import Path

import psutil

from rapid.definitions.camera.models import Camera

BYTES_PER_PIXEL = 30
"""Memory that a worker needs for each pixel of a detector while it builds a master of floats. Grading needs less."""

PROCESS_BYTES = 300_000_000
"""Memory that a worker needs besides."""

RESERVED_BYTES = 1_000_000_000
"""Memory that is left for the other roles."""

CONTROL_GROUPS, OWN_CONTROL_GROUP = Path("/sys/fs/cgroup"), Path("/proc/self/cgroup")


def count_default_workers(camera: Camera) -> int:
    """Return the number of workers for a camera: one for each core, as far as the memory allows, and at least one."""
    n_pixels = max(sum(amp.raw_width * amp.raw_height for amp in detector.amps) for detector in camera.detectors)
    n_fitting = (read_available_bytes() - RESERVED_BYTES) // (PROCESS_BYTES + BYTES_PER_PIXEL * n_pixels)
    return max(min(os.cpu_count() or 1, n_fitting), 1)


def read_available_bytes() -> int:
    """Return the available memory of the machine, or the limit of this process's container or service if that is less."""
    limits = [int(psutil.virtual_memory().available)]
    with contextlib.suppress(OSError):  # Only Linux has control groups.
        group = Path(OWN_CONTROL_GROUP.read_text(encoding="utf-8").rpartition("::/")[2].strip())
        files = (CONTROL_GROUPS / folder / "memory.max" for folder in (group, *group.parents))
        texts = (file.read_text(encoding="ascii").strip() for file in files if file.is_file())
        limits += [int(text) for text in texts if text.isdecimal()]
    return min(limits)
