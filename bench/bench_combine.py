"""Compare the CPU time and the results of combining calibration exposures with those of ccdproc.

    python bench/bench_combine.py [--frames N] [--rows N]

The frames are calibrated biases with cosmic rays, 4096 pixels wide. Our time includes the temporary file of the stack
and the variance. ccdproc keeps the frames in memory and is timed twice: with one clip around the median, which is its
usual recipe, and with our three iterations. The second result must agree with ours.
"""

import argparse
import sys
import time
import warnings

import ccdproc
import numpy as np
from astropy.nddata import CCDData

from payloads.combine.kernels import MIN_FOR_QUARTILES, N_ITERATIONS, N_SIGMA
from payloads.combine.stack import ImageStack
from payloads.isr.inputs import make_amp_layout
from payloads.isr.steps import SIGMA_PER_IQR
from rapid.definitions.camera.models import Box
from rapid.definitions.camera.store import load_camera

NOISE_E = 5.5
WIDTH = 4096
TOLERANCE_E = 1e-3
MAX_DIFFERENT_FRACTION = 1e-4
"""Maximum fraction of pixels that may differ, because rounding decides about a value at the clipping limit."""


def make_frames(n_frames: int, n_rows: int) -> np.ndarray:
    """Return biases with a fixed pattern, read noise and cosmic rays [electron]."""
    rng = np.random.default_rng(1)
    frames = NOISE_E * rng.standard_normal((n_frames, n_rows, WIDTH), dtype=np.float32)
    frames += 2 * rng.standard_normal((n_rows, WIDTH), dtype=np.float32)
    hits = rng.integers(frames.size, size=frames.size // 10_000)
    frames.reshape(-1)[hits] += rng.uniform(50, 5000, len(hits)).astype(np.float32)
    return frames


def combine_with_rapid(frames: np.ndarray) -> np.ndarray:
    """Return the clipped mean as the pipelines that build master calibs compute it."""
    box = Box(x0=0, y0=0, width=WIDTH, height=frames.shape[1])
    amp = load_camera("LSSTCam").by_id[94].amps[0].model_copy(update={"data": box, "trimmed": box})
    with ImageStack(frames.shape[1:]) as stack:
        for frame in frames:
            stack.append(frame)
        return stack.combine(make_amp_layout((amp,), height=box.height, width=WIDTH), np.array([NOISE_E]))[0]


def combine_with_ccdproc(frames: np.ndarray, n_iterations: int) -> np.ndarray:
    """Return the clipped mean from ccdproc, with the centres and deviations of `combine_clipped`."""
    lower, centre, upper = np.percentile(frames, [25, 50, 75], axis=0)
    sigma = SIGMA_PER_IQR * (upper - lower)
    for _ in range(n_iterations):
        combiner = ccdproc.Combiner([CCDData(frame, unit="electron") for frame in frames], dtype=np.float32)
        combiner.sigma_clipping(
            N_SIGMA,
            N_SIGMA,
            func=lambda *_, centre=centre, **__: centre,
            dev_func=lambda *_, sigma=sigma, **__: np.fmax(sigma, NOISE_E),
        )
        combined = combiner.average_combine(uncertainty_func=lambda data, axis: np.nanstd(data, axis=axis, ddof=1))
        n_kept = np.count_nonzero(~combiner.data_arr.mask, axis=0)
        centre, sigma = combined.data, combined.uncertainty.array * np.sqrt(n_kept)
    return centre


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--frames", type=int, default=5, help=f"number of exposures, at least {MIN_FOR_QUARTILES}")
    parser.add_argument("--rows", type=int, default=4004, help="height of an exposure [px]")
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")
    frames = make_frames(arguments.frames, arguments.rows)
    combine_with_rapid(frames)  # loads the kernels, as a worker's first build does
    begin_s = time.process_time()
    ours = combine_with_rapid(frames)
    ours_s = time.process_time() - begin_s
    print(f"{arguments.frames} frames of {WIDTH} x {arguments.rows} px\n  rapid: {ours_s:.2f} core-s")
    for n_iterations in (1, N_ITERATIONS):
        begin_s = time.process_time()
        theirs = combine_with_ccdproc(frames, n_iterations)
        theirs_s = time.process_time() - begin_s
        different_fraction = np.mean(~(np.abs(theirs - ours) <= TOLERANCE_E))
        print(
            f"  ccdproc, iterations: {n_iterations}: {theirs_s:.2f} core-s, {theirs_s / ours_s:.0f} times ours; "
            f"{100 * (1 - different_fraction):.4f} % of the pixels agree within {TOLERANCE_E} electron"
        )
    if different_fraction > MAX_DIFFERENT_FRACTION:
        sys.exit("The result differs from that of ccdproc.")


if __name__ == "__main__":
    main()
