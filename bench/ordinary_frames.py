"""Write plain 16-bit frames of a small telescope for the benchmarks, and measure the cost of a command."""

import os
import re
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple

import numpy as np

from rapid.image_files.fits_cards import BLOCK_BYTES, header

BIAS_ADU, SKY_ADU, READ_NOISE_ADU = 500.0, 600.0, 5.0
FWHM_PX = 3.2
STAMP_RADIUS_PX = 12
N_CALIBRATION_FRAMES = 3
BEGIN = datetime(2026, 11, 21, 2, tzinfo=UTC)


def draw_stars(shape: tuple[int, int], rng: np.random.Generator) -> np.ndarray:
    """Return Moffat stars [ADU]: 150 in each megapixel, 3000 at most, with many more faint than bright ones."""
    image, radius = np.zeros(shape, np.float32), STAMP_RADIUS_PX
    n_stars = min(max(round(150e-6 * image.size), 40), 3000)
    grid_y, grid_x = np.mgrid[-radius : radius + 1, -radius : radius + 1]
    alpha_px = FWHM_PX / (2 * np.sqrt(2 ** (1 / 3) - 1))
    positions = rng.uniform(radius, np.array(shape) - radius - 1, (n_stars, 2))
    for (y, x), peak in zip(positions, 150 * rng.uniform(0.001, 1, n_stars) ** -1.1, strict=True):
        profile = (1 + ((grid_x + int(x) - x) ** 2 + (grid_y + int(y) - y) ** 2) / alpha_px**2) ** -3
        image[int(y) - radius : int(y) + radius + 1, int(x) - radius : int(x) + radius + 1] += peak * profile
    return image


def write_frames(folder: Path, shape: tuple[int, int], n_frames: int, *, with_calibs: bool = False) -> list[Path]:
    """Write frames of one field, and optionally biases, darks and flats before them. Return the paths of the former."""
    folder.mkdir(parents=True, exist_ok=True)
    rng = np.random.default_rng(1)
    series = {"BIAS": (0.0, 0.0), "DARK": (60.0, 3.0), "FLAT": (2.0, 20_000.0)} if with_calibs else {}
    paths: list[Path] = []
    for kind, (exposure_time_s, level) in (series | {"LIGHT": (60.0, SKY_ADU)}).items():
        signal = level + (draw_stars(shape, rng) if kind == "LIGHT" else np.zeros(shape, np.float32))
        noise = np.sqrt(signal + READ_NOISE_ADU**2)
        for index in range(n_frames if kind == "LIGHT" else N_CALIBRATION_FRAMES):
            counts = BIAS_ADU + signal + noise * rng.standard_normal(shape, np.float32)
            pixels = (np.rint(counts).clip(0, 65535) - 32768).astype(">i2")
            cards = {
                "SIMPLE": True, "BITPIX": 16, "NAXIS": 2, "NAXIS1": shape[1], "NAXIS2": shape[0], "BZERO": 32768,
                "INSTRUME": "Ordinary", "IMAGETYP": kind, "EXPTIME": exposure_time_s, "FILTER": "L", "EGAIN": 1.0,
                "DATE-OBS": f"{BEGIN + timedelta(seconds=65 * len(paths)):%Y-%m-%dT%H:%M:%S}", "XPIXSZ": 3.76,
                "FOCALLEN": 800.0, "RA": 60.0, "DEC": 30.0, "SITELAT": 35.0, "SITELONG": -70.0, "CCD-TEMP": -10.0,
            }  # fmt: skip
            paths.append(folder / f"{kind.lower()}_{index:04d}.fits")
            head = header((key, value, "") for key, value in cards.items())
            paths[-1].write_bytes(head + pixels.tobytes() + bytes(-pixels.nbytes % BLOCK_BYTES))
    return paths[-n_frames:]


class Cost(NamedTuple):
    """The cost of a command: wall time, CPU time with its children, and the peak memory of its largest process."""

    wall_s: float
    cpu_s: float
    peak_mb: float


def measure_command(command: Sequence[object], *, folder: Path, env: Mapping[str, str] | None = None) -> Cost:
    """Run a command in a folder, and exit with its output if it fails."""
    log_path, begin_s = folder / "command.log", time.monotonic()
    with log_path.open("w") as log:
        process = subprocess.Popen(list(map(str, command)), cwd=folder, env=env, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        sys.exit(f"{command[0]} failed:\n{log_path.read_text(errors='replace')[-2000:]}")
    return Cost(time.monotonic() - begin_s, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def measure_judge_command(command: Sequence[object], *, folder: Path, env: Mapping[str, str], is_strict: bool) -> Cost:
    """Run `rapid judge` on flawless frames. Unless all of the sky are Good, exit, or warn if it is not ``is_strict``."""
    cost = measure_command(command, folder=folder, env=env)
    counts = re.search(r"^(\d+) sky exposures?: ([^;\n]*)", (folder / "command.log").read_text(), re.MULTILINE)
    if counts is None or counts[2] != f"{counts[1]} Good":
        problem = f"The grades are wrong, so the time means little: {counts[0] if counts else 'there are none'}."
        if is_strict:
            sys.exit(problem)
        print(problem, flush=True)
    return cost
