"""Measure the observatory's own quick look at one CCD: in memory, in a warm worker, and in a cold ``pipetask run``.

    tests/stack/python bench/bench_stack.py

The raw is that of bench_quicklook.py. "In memory" is the time inside the tasks' ``run`` methods, whose arguments are
loaded already; "warm" is the whole payload in the same call: quantum graph, reading the raw, tasks, results.
"""

import argparse
import json
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from sky_raws import render_sky

from payloads.lsst_pipeline.butler_payload import ButlerPipeline, ButlerPipelineConfig
from rapid.worker.run import RawInput, make_frame
from tests.stack import summit

BOTH_TASK_LABELS = "isr,calibrateImage"


def run_warm(root: str, raw: Path, labels: str, **settings) -> tuple[float, float, dict]:
    """Return the CPU time [s] in the tasks and in the whole payload, and the metrics, of its second run."""
    config = ButlerPipelineConfig(
        repository=root, pipeline=f"{summit.QUICK_LOOK}#{labels}", collections=summit.COLLECTIONS,
        overrides=summit.OVERRIDES, image="post_isr_image", **settings,
    )  # fmt: skip
    payload, spent = ButlerPipeline(config), []
    payload.warm_up()

    def timed(run):
        def call(*args, **kwargs):
            begin = time.process_time()
            result = run(*args, **kwargs)
            spent.append(time.process_time() - begin)
            return result

        return call

    for task in payload._pipeline._tasks.values():
        task.run = timed(task.run)
    for _ in range(2):
        spent.clear()
        frame = make_frame(RawInput(str(raw), raw.read_bytes()), camera=summit.CAMERA)[0]
        begin = time.process_time()
        payload.run(frame)
    payload_s = time.process_time() - begin

    if len(spent) != len(labels.split(",")):
        sys.exit(f"The times mean little, because {len(spent)} tasks have run for {labels}.")
    if labels == BOTH_TASK_LABELS and not frame.metrics.get("n_psf_stars"):
        sys.exit("The times mean little, because the tasks have measured no PSF.")
    return sum(spent), payload_s, frame.metrics


def run_cold(root: str, labels: str) -> float:
    """Return the CPU time of ``pipetask run`` [s]."""
    command = ["pipetask", "run", "-b", root, "-p", f"{summit.QUICK_LOOK}#{labels}", "-i", ",".join(summit.COLLECTIONS)]
    command += ["--output-run", f"cold/{labels.replace(',', '_')}", "--register-dataset-types", "-d", "detector = 94"]
    command += [f"--config=isr:{field}={value}" for field, value in summit.OVERRIDES["isr"].items()]
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run(command, check=True, capture_output=True)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--stars", type=int, default=2000)
    parser.add_argument("--json", action="store_true", help="only the column for bench_quicklook.py")
    arguments = parser.parse_args()
    data, stars = render_sky(summit.DETECTOR.id, stars_per_detector=arguments.stars)
    with tempfile.TemporaryDirectory() as folder:
        root, raw = f"{folder}/repo", Path(folder, "MC_O_20261120_000001_R22_S11.fits")
        raw.write_bytes(data)
        summit.make_repository(root, str(raw), x=stars.x, y=stars.y, flux_e=stars.flux_e)
        if arguments.json:
            tasks_s, _, metrics = run_warm(root, raw, BOTH_TASK_LABELS)
            print(json.dumps(metrics | {"tasks_s": tasks_s}))
            return
        print("core-s                            in memory    warm  ratio  cold pipetask")
        rows = {
            "isr": ("isr", {}),
            BOTH_TASK_LABELS: (BOTH_TASK_LABELS, {}),
            "the same, all outputs written": (BOTH_TASK_LABELS, {"output_run": "warm"}),
        }
        for title, (labels, settings) in rows.items():
            tasks_s, warm_s, _ = run_warm(root, raw, labels, **settings)
            cold = "" if settings else f"{run_cold(root, labels):15.1f}"
            print(f"{title:34}{tasks_s:9.1f}{warm_s:8.1f}{warm_s / tasks_s:7.2f}{cold}", flush=True)


if __name__ == "__main__":
    main()
