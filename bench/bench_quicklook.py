"""Compare the CPU time of a quick look at one CCD with that of astropy, ccdproc, sep and galsim.

    python bench/bench_quicklook.py

The raw has 16 Rice-compressed amplifiers and 2000 stars. The results are the calibrated and the binned image, the sky,
the sources, and the moments of the 200 brightest. `rapid` runs its pipeline ``quicklook`` with crosstalk, linearity, bias,
dark, flat and cosmic rays. The peers apply the steps that ccdproc has, and measure with sep and galsim.hsm. Times are CPU
times of one thread. It also prints the cost of the steps for faulty images, and the first job of a new process. If the
Science Pipelines are installed (`make stack-test`), their tasks get the same raw.
"""

import argparse
import contextlib
import json
import statistics
import subprocess
import sys
import tempfile
import time
import warnings
from pathlib import Path
from unittest import mock

import cv2
import numba
import numpy as np
from bench_isr import DETECTOR, Calibs, calibrate_amps_with_ccdproc, make_frame
from peer_quick_look import measure_with_peers
from sky_raws import CAMERA_NAME, make_sky_raw

from payloads.isr import amp_metrics, fused
from payloads.quality import sky as sky_payload
from rapid.definitions.pipeline.store import load_pipeline
from rapid.worker.registry import make_payloads

FAULT_STEPS = {
    "charge left in the overscan": [(fused, "measure_trail_excess"), (fused, "fix_trailed_levels")],
    "saturated and dead amps": [(amp_metrics, "_mask_saturated_amps"), (amp_metrics, "_mask_dead_amps")],
    "steep sky and noisy amps": [(sky_payload, "measure_block_scatter"), (sky_payload, "_local_noise")],
}
"""The steps that only faulty images need, by fault."""
MAX_DISAGREEMENT = 0.05
"""Relative difference from the peers' sky and width of stars above which the benchmark fails."""
FIRST_JOB_SCRIPT = """
import sys, time
begin = float(sys.argv[2])
from rapid.worker.child import PipelineRunner, load_camera, load_pipeline
from rapid.worker.run import RawInput
runner = PipelineRunner()
for payload in runner.get_payloads(load_pipeline("quicklook")):
    getattr(payload, "warm_up", lambda: None)()
ready = time.monotonic()
raw = RawInput(uri=sys.argv[1], data=open(sys.argv[1], "rb").read())
run = runner.run(raw, pipeline=load_pipeline("quicklook"), camera=load_camera(sys.argv[3]))
done = time.monotonic()
print(ready - begin, done - ready, run.result.timings["total_s"], run.result.resources["max_rss_mb"])
"""


def run_peers(raw: bytes, calibs: Calibs) -> tuple[float, float, int]:
    """Return sky, median moments sigma [px] and the number of sources."""
    image = np.empty((DETECTOR.height, DETECTOR.width))
    amps = calibrate_amps_with_ccdproc(raw, calibs)
    for amp in DETECTOR.amps:
        image[amp.trimmed.slices] = amps[amp.name][:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1]
    return measure_with_peers(image)


def run_science_pipelines(n_stars: int) -> dict[str, float]:
    """Return the metrics of IsrTaskLSST and CalibrateImageTask, and their CPU time; nothing if they are not installed."""
    here = Path(__file__).resolve().parent
    python = here.parent / "tests/stack/python"
    if subprocess.call([python, "--is-installed"]):
        return {}
    printed = subprocess.check_output([python, here / "bench_stack.py", "--json", "--stars", str(n_stars)])
    return json.loads(printed.splitlines()[-1])


def measure_cpu_ms(action, n):
    """Return the median and the minimum CPU time of n runs [ms]."""
    times = []
    for _ in range(n):
        start = time.process_time()
        action()
        times.append(1e3 * (time.process_time() - start))
    return statistics.median(times), min(times)


@contextlib.contextmanager
def timed(steps):
    """Add up the CPU time [ms] of named groups of (owner, function) while the block runs."""
    spent = dict.fromkeys(steps, 0.0)

    def wrapped(function, name):
        def call(*args, **kwargs):
            start = time.process_time()
            try:
                return function(*args, **kwargs)
            finally:
                spent[name] += 1e3 * (time.process_time() - start)

        return call

    with contextlib.ExitStack() as patches:
        for name, functions in steps.items():
            for owner, function in functions:
                original = getattr(owner, function)
                patches.enter_context(mock.patch.object(owner, function, wrapped(original, name)))
        yield spent


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeats", type=int, default=9)
    parser.add_argument("--stars", type=int, default=2000)
    parser.add_argument("--without-stack", action="store_true", help="leave out the Science Pipelines")
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")
    cv2.setNumThreads(1)
    numba.set_num_threads(1)
    raw = make_sky_raw(DETECTOR.id, stars_per_detector=arguments.stars)
    calibs = Calibs(crosstalk=True, linearity=True)
    payloads = make_payloads(load_pipeline("quicklook"))

    def run():
        frame = make_frame(raw, calibs)
        payload_times_ms = []
        for payload in payloads:
            start = time.process_time()
            payload.run(frame)
            payload_times_ms.append(1e3 * (time.process_time() - start))
        return frame, payload_times_ms

    frame, _ = run()
    sky, sigma, n_sources = run_peers(raw, calibs)
    ours, theirs = frame.metrics, {} if arguments.without_stack else run_science_pipelines(arguments.stars)
    their_sky, their_sigma = (theirs.get(name, float("nan")) for name in ("sky_level_e", "psf_sigma_px"))
    print(f"{len(raw) / 1e6:.1f} MB, {arguments.stars} stars       rapid    peers  observatory")
    print(f"  sky [electron]            {ours['sky_level_e']:8.1f} {sky:8.1f} {their_sky:12.1f}")
    print(f"  sigma of moments [px]     {ours['psf_sigma_px']:8.3f} {sigma:8.3f} {their_sigma:12.3f}")
    print(f"  sources                   {ours['n_sources']:8d} {n_sources:8d}")
    compared = {"sky_level_e": sky} | ({"psf_sigma_px": sigma} if sigma > 0 else {})  # galsim gives -1 if it fails.
    if not all(np.isclose(ours[name], value, rtol=MAX_DISAGREEMENT) for name, value in compared.items()):
        sys.exit("The times mean little, because our measurements differ from those of the peers.")
    del frame
    payload_times_ms: list[list[float]] = []
    rapid_ms, minimum = measure_cpu_ms(lambda: payload_times_ms.append(run()[1]), arguments.repeats)
    payload_times_text = ", ".join(
        f"{payload.name} {statistics.median(row):.0f}"
        for payload, row in zip(payloads, zip(*payload_times_ms, strict=True), strict=True)
    )
    with timed(FAULT_STEPS) as spent:
        for _ in range(arguments.repeats):
            run()
    costs = {name: total / arguments.repeats for name, total in spent.items()}
    details = ", ".join(f"{name} {cost:.1f}" for name, cost in costs.items())
    print(f"of which for faulty images    {sum(costs.values()):6.1f} core-ms  ({details} ms)")
    peer_ms, peer_minimum = measure_cpu_ms(lambda: run_peers(raw, calibs), min(arguments.repeats, 3))
    print(
        f"rapid                         {rapid_ms / 1e3:6.3f} core-s [minimum {minimum / 1e3:.3f}]  ({payload_times_text} ms)"
    )
    print(
        f"astropy, ccdproc, sep, galsim {peer_ms / 1e3:6.3f} core-s [minimum {peer_minimum / 1e3:.3f}]  {peer_ms / rapid_ms:.1f} x"
    )
    if theirs:
        print(
            f"the observatory's tasks       {theirs['tasks_s']:6.1f} core-s  {1e3 * theirs['tasks_s'] / rapid_ms:.0f} x"
        )
    path = Path(tempfile.gettempdir()) / f"bench-quicklook-{time.monotonic_ns()}.fits"
    try:
        path.write_bytes(raw)
        for label in ("first process", "second process"):
            done = subprocess.run(
                [sys.executable, "-c", FIRST_JOB_SCRIPT, str(path), str(time.monotonic()), CAMERA_NAME],
                capture_output=True, text=True, check=True,
            )  # fmt: skip
            start, job, total, memory = (float(field) for field in done.stdout.split())
            print(
                f"{label}: ready after {start:.2f} s, first job {job:.2f} s (payloads {total:.2f}), peak {memory:.0f} MB"
            )
    finally:
        path.unlink(missing_ok=True)


if __name__ == "__main__":
    main()
