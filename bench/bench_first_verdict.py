"""Measure how soon a small camera gets its first verdict, with `rapid judge` and with `rapid up`.

    python bench/bench_first_verdict.py judge up --beside COMMIT
    python bench/bench_first_verdict.py compile --beside COMMIT
    python bench/bench_first_verdict.py demo small-demo --beside COMMIT

``judge`` grades one frame of 1 Mpx, and ``compile`` does so without any compiled kernel. ``up`` starts on a folder with that
frame, and ends when the display has its verdict. Its memory is measured after the plots are drawn: PSS counts a page that
processes share once, and RSS once for each of them. ``judge`` and ``up`` run twice, and the second run is reported.

``demo`` and ``small-demo`` run `make demo` in a fresh clone of the last commit, without any compiled kernel, until the first verdict
on stars. The packages come from the installer's cache, if it has them.
"""

import argparse
import contextlib
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Mapping
from pathlib import Path

import httpx
import psutil

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

import os
import re

from earlier_commit import ROOT, list_versions
from ordinary_frames import measure_judge_command, write_frames

RAPID = [sys.executable, "-m", "rapid"]
TIMEOUT_S = 600.0
POLL_S = 0.1
DEMO_OPTIONS = {"demo": "", "small-demo": "--small"}
VERDICT_ON_STARS = re.compile(r"\d{6} .*(FWHM|Focus sweep)")


def measure_judge(raws: Path, env: Mapping[str, str]) -> str:
    """Return the times of `rapid judge`."""
    cost = measure_judge_command([*RAPID, "judge", raws], folder=raws.parent, env=env, is_strict=True)
    return f"{cost.wall_s:7.1f} {cost.cpu_s:7.1f}"


def sum_cpu_s(root: psutil.Process) -> float:
    """Return the CPU time of a process and all its descendants."""
    return sum(sum(process.cpu_times()[:4]) for process in (root, *root.children(recursive=True)))


def wait_for_text(client: httpx.Client, url: str, text: str) -> None:
    """Wait until the display's document of the newest exposure contains a text."""
    end_s = time.monotonic() + TIMEOUT_S
    while time.monotonic() < end_s:
        with contextlib.suppress(httpx.HTTPError):
            if text in client.get(f"{url.rstrip('/')}/api/now").text:
                return
        threading.Event().wait(POLL_S)
    sys.exit(f"The display did not show {text} within {TIMEOUT_S:.0f} s.")


def measure_up(raws: Path, env: Mapping[str, str]) -> str:
    """Return the times of `rapid up` until the first verdict, its number of processes and its memory."""
    with tempfile.TemporaryDirectory() as data, httpx.Client(timeout=60.0, trust_env=False) as client:
        begin_s = time.monotonic()
        command = [*RAPID, "up", str(raws), "--data", data, "--port", "0"]
        with subprocess.Popen(command, cwd=data, env=env, stdout=subprocess.PIPE, text=True) as up:
            try:
                url = next(line.split()[1] for line in up.stdout if line.startswith("display "))
                wait_for_text(client, url, '"judgement"')
                wall_s, root = time.monotonic() - begin_s, psutil.Process(up.pid)
                cpu_s = sum_cpu_s(root)
                wait_for_text(client, url, "visit_summary")  # The plots have been drawn.
                memory = [process.memory_full_info() for process in (root, *root.children(recursive=True))]
                headline = client.get(f"{url.rstrip('/')}/api/now").json()["headline"]
                if headline["mark"] != "good":
                    sys.exit(f"The time means little, because a flawless frame is shown as {headline['word']}.")
            finally:
                up.send_signal(signal.SIGINT)
                up.stdout.read()
    pss_mb, rss_mb = (sum(getattr(sizes, name) for sizes in memory) / 2**20 for name in ("pss", "rss"))
    return f"{wall_s:7.1f} {cpu_s:7.1f} {len(memory):9d} {pss_mb:7.0f} {rss_mb:7.0f}"


def measure_demo(commit: str, options: str) -> str:
    """Return the times of `make demo` in a fresh clone, until the first verdict on stars."""
    with tempfile.TemporaryDirectory() as folder:
        clone = Path(folder, "clone")
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, clone], check=True)
        subprocess.run(["git", "checkout", "--quiet", commit], cwd=clone, check=True)

        env = os.environ | {"NUMBA_CACHE_DIR": folder, "PYTHONPATH": ""}
        begin_s = time.monotonic()
        command = ["make", "demo", f"ARGS=--exit {options}"]
        with subprocess.Popen(command, cwd=clone, env=env, stdout=subprocess.PIPE, text=True, process_group=0) as make:
            try:
                if not any(map(VERDICT_ON_STARS.match, make.stdout)):
                    sys.exit("The demo has ended without a verdict on stars.")
                return f"{time.monotonic() - begin_s:7.1f} {sum_cpu_s(psutil.Process(make.pid)):7.1f}"
            finally:
                os.killpg(make.pid, signal.SIGINT)
                make.stdout.read()


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tasks", nargs="+", choices=("judge", "up", "compile", *DEMO_OPTIONS))
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit too")
    parser.add_argument("--runs", type=int, default=2, help="number of runs, of which the last is reported")
    arguments = parser.parse_args()
    print("task       version    wall_s   cpu_s processes  pss_mb  rss_mb")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_frames(folder / "raws", (1024, 1024), 1)
        versions = list_versions(arguments.beside, folder)
        for task in arguments.tasks:
            for version, env in versions.items():
                if task in DEMO_OPTIONS:
                    row = measure_demo("HEAD" if version == "this" else version, DEMO_OPTIONS[task])
                elif task == "compile":
                    row = measure_judge(folder / "raws", env | {"NUMBA_CACHE_DIR": str(folder / f"kernels-{version}")})
                else:
                    measure = measure_up if task == "up" else measure_judge
                    *_, row = (measure(folder / "raws", env) for _ in range(arguments.runs))
                print(f"{task:10} {version:9} {row}", flush=True)


if __name__ == "__main__":
    main()
