"""Measure what an exposure, a grade, a trial of a limit and the movie cost early and late in a night of `rapid up`.

    python bench/bench_long_night.py --frames 100 1000 --beside COMMIT

The figures are the CPU time of all processes. It fails unless every frame is computed to be Good.
After each exposure and each grade, a reader asks for the night's
statistics, and so waits for its hindsight. The frames have 0.25 Mpx. With ``--replay``, the first part of the night is also
recorded, played and judged.
"""

import argparse
import contextlib
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import httpx
import psutil

sys.path.insert(0, str(Path(__file__).parent))

from earlier_commit import list_versions
from ordinary_frames import measure_command
from varied_frames import write_frames

from payloads.verdict.grades import Judgement

RAPID = [sys.executable, "-m", "rapid"]
TIMEOUT_S = 1800.0
READERS = {
    "night": "",
    "report": "/report",
    "now": "/api/now",
    "cameras": "/api/cameras",
    "verdict": "/api/exposures/{exposure_id}/verdict",
}
"""Routes that show the current verdict. Each is asked once, after the last grade."""


def wait_until(is_done: Callable[[], object]) -> None:
    """Wait for a condition, or exit."""
    end_s = time.monotonic() + TIMEOUT_S
    while not is_done():
        if time.monotonic() > end_s:
            sys.exit("the system has stalled")
        time.sleep(0.2)  # noqa: TID251 - another process does the work


class System:
    """A running `rapid up`, with its raws in ``folder``."""

    def __init__(self, folder: Path, process: subprocess.Popen[bytes]) -> None:
        self._folder, self._process, log = folder, psutil.Process(process.pid), folder / "up.log"
        wait_until(lambda: process.poll() is not None or "http://127.0.0.1" in log.read_text())
        if (address := re.search(r"http://127.0.0.1:\d+", log.read_text())) is None:
            sys.exit(log.read_text())
        headers = {"Authorization": f"Bearer {(folder / 'rapid-data/sign_in_token').read_text().strip()}"}
        self._client = httpx.Client(base_url=address[0], headers=headers, timeout=TIMEOUT_S, trust_env=False)
        self._night = ""
        self.add([])

    def ask(self, route: str, body: object = None) -> Any:
        """Return the answer of a route, which is one of the night unless it begins with ``/api``."""
        path = route if route.startswith("/api") else self._night + route
        return self._client.request("POST" if body else "GET", path, json=body).raise_for_status().json()

    def measure(self, work: Callable[..., object], *arguments: Any) -> float:
        """Return the CPU time that the system spends during some work."""
        before_s = self._read_cpu_s()
        work(*arguments)
        return self._read_cpu_s() - before_s

    def _read_cpu_s(self) -> float:
        total_s = 0.0
        for process in (self._process, *self._process.children(recursive=True)):
            with contextlib.suppress(psutil.Error):
                total_s += sum(process.cpu_times()[:4])
        return total_s

    def add(self, paths: Sequence[Path]) -> None:
        """Let frames arrive, and wait until the night is settled."""
        for path in paths:
            (self._folder / "raws" / path.name).hardlink_to(path)
        n_frames, products = len(list((self._folder / "raws").iterdir())), self._folder / "rapid-data/products"
        wait_until(lambda: len(list(products.glob("*/*/*/**/summary.v1.json"))) >= n_frames)
        self._night = self._night or f"/api/nights/{self.ask('/api/nights')[0]['day_obs']}"
        # After a backlog, the route may give up before the night is settled.
        wait_until(lambda: self._client.get(f"{self._night}/rollup").is_success)

    def grade(self, exposure_id: int) -> None:
        """Do what the page Night does for a grade, and wait until the night is settled."""
        self.ask("/grades", {"exposure_ids": [exposure_id], "verdict": "bad"})
        self.ask("/limits")
        self.ask("/rollup")


@contextlib.contextmanager
def run_system(folder: Path, first: Path, environment: dict[str, str]) -> Iterator[System]:
    """Yield a system that has processed one frame."""
    (folder / "raws").mkdir(parents=True)
    (folder / "raws" / first.name).hardlink_to(first)
    command = [*RAPID, "up", "raws", "--port", "0", "--workers", "1", "--redis", ""]
    with (
        (folder / "up.log").open("w") as log,
        subprocess.Popen(command, cwd=folder, env=environment, stdout=log, stderr=log) as process,
    ):
        try:
            yield System(folder, process)
        finally:
            process.terminate()


def measure_stage(system: System, frames: Sequence[Path], n_repeats: int) -> dict[str, list[float]]:
    """Let frames arrive, the last ones singly, and return the costs of each kind of work."""
    system.add(frames[:-n_repeats])
    costs = {"exposure": [system.measure(system.add, [path]) for path in frames[-n_repeats:]]}

    rows = system.ask("")["exposures"]
    if wrong := [row["name"] for row in rows if row["headline"]["word"] != Judgement.GOOD.word]:
        sys.exit(f"The times mean little, because these flawless frames are not Good: {', '.join(wrong)}")
    ids = [row["exposure_id"] for row in rows]
    costs["grade"] = [
        system.measure(system.grade, one) for one in ids[1 :: max(len(ids) // n_repeats, 1) | 1][:n_repeats]
    ]
    trials = (f"/limits/trial?requirement=image_quality&limit={3.5 + 0.1 * n}" for n in range(min(n_repeats, 3)))
    costs["trial"] = [system.measure(system.ask, route) for route in trials]
    for name, route in READERS.items():
        costs[name] = [system.measure(system.ask, route.format(exposure_id=ids[0]))]
    return costs


def measure_replay(folder: Path, environment: dict[str, str]) -> str:
    """Return the cost of recording, playing and judging the night of a stopped system."""
    (day_obs,) = {path.name for path in folder.glob("rapid-data/products/*/2*")}
    commands = {
        "record": ["replay", "record", "--from-results", day_obs, "--out", "night.zip"],
        "play": ["replay", "play", "night.zip", "--system", "played", "--speed", "max"],
        "judge": ["judge", "raws", "--workers", "1"],
    }
    costs = {
        name: measure_command([*RAPID, *words], folder=folder, env=environment).cpu_s
        for name, words in commands.items()
    }
    return ", ".join(f"{name} {cpu_s:.1f}" for name, cpu_s in costs.items())


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "--frames", type=int, nargs="+", default=[100, 1000], help="lengths at which the night is measured"
    )
    parser.add_argument("--repeats", type=int, default=16, help="number of exposures, and of grades, at each length")
    parser.add_argument("--replay", action="store_true", help="measure a replay of the first length instead")
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit too")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rapid-bench-night-") as name:
        folder, lengths = Path(name), arguments.frames[: 1 if arguments.replay else None]
        frames = write_frames(folder / "stock", (500, 500), lengths[-1], "small")
        for version, environment in list_versions(arguments.beside, folder).items():
            site = folder / f"site-{version}"
            with run_system(site, frames[0], environment) as system:
                if arguments.replay:
                    system.add(frames[1:])
                for start, end in () if arguments.replay else zip([1, *lengths], lengths, strict=False):
                    costs = measure_stage(system, frames[start:end], arguments.repeats)
                    figures = (
                        f"{work} {statistics.median(cpu_s):.2f} ({statistics.mean(cpu_s):.2f})"
                        for work, cpu_s in costs.items()
                    )
                    movie = [f"{system.measure(system.ask, '/movie'):.2f}" for _ in range(2)]
                    print(f"{version}, {end} frames, median (mean) core-s: {', '.join(figures)}", end="; ")
                    print(f"asking for the movie {movie[0]}, and again {movie[1]}", flush=True)
            if arguments.replay:
                print(f"{version}, {lengths[0]} frames, core-s: {measure_replay(site, environment)}", flush=True)


if __name__ == "__main__":
    main()
