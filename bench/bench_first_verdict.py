"""Measure how soon a small camera gets its first verdict, with `rapid judge` and with `rapid up`.

    python bench/bench_first_verdict.py judge up --beside COMMIT
    python bench/bench_first_verdict.py compile --beside COMMIT

``judge`` grades one frame of 1 Mpx, and ``compile`` does so without any compiled kernel. ``up`` starts on a folder with that
frame, and ends when the display has its verdict. Its memory is measured after the plots are drawn: PSS counts a page that
processes share once, and RSS once for each of them. ``judge`` and ``up`` run twice, and the second run is reported.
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

from earlier_commit import list_versions
from ordinary_frames import measure_command, write_frames

RAPID = [sys.executable, "-m", "rapid"]
TIMEOUT_S = 600.0
POLL_S = 0.1


def measure_judge(raws: Path, env: Mapping[str, str]) -> str:
    """Return the times of `rapid judge`."""
    cost = measure_command([*RAPID, "judge", raws], folder=raws.parent, env=env)
    return f"{cost.wall_s:7.1f} {cost.cpu_s:7.1f}"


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
                cpu_s = sum(sum(process.cpu_times()[:4]) for process in (root, *root.children(recursive=True)))
                wait_for_text(client, url, "whiskers")
                memory = [process.memory_full_info() for process in (root, *root.children(recursive=True))]
            finally:
                up.send_signal(signal.SIGINT)
                up.stdout.read()
    pss_mb, rss_mb = (sum(getattr(sizes, name) for sizes in memory) / 2**20 for name in ("pss", "rss"))
    return f"{wall_s:7.1f} {cpu_s:7.1f} {len(memory):9d} {pss_mb:7.0f} {rss_mb:7.0f}"


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tasks", nargs="+", choices=("judge", "up", "compile"))
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit too")
    parser.add_argument("--runs", type=int, default=2, help="number of runs, of which the last is reported")
    arguments = parser.parse_args()
    print("task    version    wall_s   cpu_s processes  pss_mb  rss_mb")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_frames(folder / "raws", (1024, 1024), 1)
        versions = list_versions(arguments.beside, folder)
        for task in arguments.tasks:
            for version, env in versions.items():
                if task == "compile":
                    row = measure_judge(folder / "raws", env | {"NUMBA_CACHE_DIR": str(folder / f"kernels-{version}")})
                else:
                    measure = measure_up if task == "up" else measure_judge
                    *_, row = (measure(folder / "raws", env) for _ in range(arguments.runs))
                print(f"{task:7} {version:9} {row}", flush=True)


if __name__ == "__main__":
    main()
