"""The kernels' own tests also pass with bounds checks, in machine code for a processor without AVX."""

import os
import platform
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
KERNEL_TESTS = (
    "calib_stats/test_payload.py",
    "combine/test_combine_kernels.py",
    "difference/test_difference_kernels.py",
    "focus/test_donut_model.py",
    "isr/test_brighter_fatter.py",
    "isr/test_colours.py",
    "isr/test_cosmic_rays.py",
    "isr/test_cti.py",
    "isr/test_fused.py",
    "isr/test_isr_steps_and_kernels.py",
    "isr/test_linearity.py",
    "isr/test_matrix.py",
    "isr/test_optional_steps.py",
    "isr/test_small_blocks.py",
    "isr/test_sorting.py",
    "isr/test_statistics.py",
    "quality/test_adaptive.py",
    "quality/test_detect.py",
    "quality/test_edges.py",
    "quality/test_kernels.py",
    "raw/test_rice.py",
    "test_ranks.py",
    "test_vectors.py",
    "verdict/test_optics.py",
)
"""Files in ``tests/unit/payloads``."""


@pytest.mark.slow("compiles the kernels once more")
@pytest.mark.timeout(2400)
def test_kernels_stay_within_their_arrays_and_need_no_avx():
    settings = {"NUMBA_BOUNDSCHECK": "1"}
    if platform.machine() == "x86_64":
        settings |= {"NUMBA_CPU_NAME": "x86-64", "NUMBA_CPU_FEATURES": ""}
    files = [f"tests/unit/payloads/{name}" for name in KERNEL_TESTS]
    command = [sys.executable, "-m", "pytest", "-q", "-pno:cacheprovider", "--timeout=1200", *files]
    done = subprocess.run(command, cwd=ROOT, env=os.environ | settings, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-10_000:] + done.stderr[-2000:]
