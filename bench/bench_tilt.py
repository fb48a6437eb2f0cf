"""Compare the tilt that `rapid judge` measures in focus sweeps with the truth, for stars that batoid has traced.

    .venv/bin/python bench/bench_tilt.py --seed 100 --sweeps 12

The sweeps take turns with one CCD and mosaics of 3 x 2, mirrored and turned. Every second one has a level plane, with
patchy cloud and a seeing that changes by 15 % between exposures.
"""

import argparse
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

from tests.support.traced_stars import Rig, write_sweep


def measure_sweep(folder):
    """Return the printed tilt, its errors, and whether it is called a tilt; None if none is printed."""
    command = [sys.executable, "-m", "rapid", "judge", str(folder), "--workers", "1"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    text = " ".join((done.stdout + done.stderr).split()).replace("−", "-")
    numbers = np.array(re.findall(r"([-+][\d.]+) ± ([\d.]+) steps/mm", text), dtype=float)
    return (*numbers.T, "plane is tilted" in text) if len(numbers) else None


def make_rig(index, rng):
    """Return a rig. Its tilt, if it has one, defocuses the edges by 25 to 60 µm."""
    is_mosaic = index // 2 % 2 == 1
    size = rng.uniform(25, 60) / (3.2 if is_mosaic else 2.25) * (index % 2 == 0)
    angle = rng.uniform(0, 2 * np.pi)
    layout = {"shape": (2, 3), "side_px": 400, "n_stars": 30} if is_mosaic else {}
    tilt = size * np.cos(angle), size * np.sin(angle)
    return Rig(tilt, is_mirrored=bool(rng.integers(2)), n_turns=int(rng.integers(4)), **layout)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=100)
    parser.add_argument("--sweeps", type=int, default=12)
    args = parser.parse_args()

    print("CCDs  mirrored  turns  true x, y [µm/mm]  measured                         error    pulls        detected")
    for index in range(args.sweeps):
        rig = make_rig(index, np.random.default_rng([args.seed, index]))
        truth, is_level = np.array(rig.true_tilt), not any(rig.tilt)
        with tempfile.TemporaryDirectory(prefix="rapid-tilt-") as folder:
            weather = {"seeing_scatter": 0.15, "has_cloud": True} if is_level else {}
            write_sweep(Path(folder), rig, seed=args.seed + index, **weather)
            result = measure_sweep(folder)

        line = f"{np.prod(rig.shape):4}  {rig.is_mirrored!s:8}  {rig.n_turns:5}  {truth[0]:+7.2f} {truth[1]:+7.2f}    "
        if result is None:
            print(f"{line}no surface", flush=True)
            continue
        tilt, errors, is_detected = result
        miss = "     " if is_level else f"{100 * np.linalg.norm(tilt - truth) / np.linalg.norm(truth):3.1f} %"
        measured = "  ".join(f"{value:+7.2f} ± {error:4.2f}" for value, error in zip(tilt, errors, strict=True))
        pulls = " ".join(f"{pull:+5.1f}" for pull in (tilt - truth) / errors)
        print(f"{line}{measured}   {miss}    {pulls}  {is_detected}", flush=True)


if __name__ == "__main__":
    main()
