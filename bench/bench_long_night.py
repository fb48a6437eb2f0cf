"""Check that neither the cost of an exposure nor the memory of a role grows during a long night of 205 detectors.

Example: python bench/bench_long_night.py --exposures 1000 --out build/long_night

The pipelines only assemble the images, so that the system around them is measured; ``--science`` runs the packaged ones.
It writes ``long_night.json`` and ``long_night.png``, with the CPU and wall time of each exposure and the memory of each role.

With at least 50 exposures, the second fifth of the night is compared with the last. In the first fifth, processes start and
caches fill. The exit status is 1 if an exposure is incomplete, an invariant is broken, an exposure costs more at the end,
or a role has grown. Old raws are deleted, because a night would otherwise take 30 GB.
"""

import argparse
import json
import math
import os
import shutil
import sys
import tempfile
import time
from collections import Counter, OrderedDict
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import matplotlib as mpl
import numpy as np
import psutil

from rapid.definitions.camera.store import load_camera
from replay.checking.golden_nights import LIGHT_PIPELINES
from replay.playing.player import PlayProgress
from replay.playing.system import SystemOptions, replay_night
from replay.playing.targets import RawTarget
from replay.recording.events import ControlEvent
from replay.recording.models import RecordedSummary
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan

MB = 1 << 20
MIN_EXPOSURES = 50
MAX_EXPOSURES_ON_DISK = 300
"""Number of exposures whose raws are kept (9 GB). A lost job may be retried many exposures later on a busy machine."""

MAX_GROWTH_FRACTION, MAX_GROWTH_MB = 0.10, 15.0
"""Tolerated growth. Allocators and caches change a role's memory by a few per cent; a leak of 100 kB per exposure adds 60 MB."""

MAX_COST_FRACTION = 0.25
"""Tolerated growth of the CPU time, which the machine's load also affects.

A cost that is proportional to the number of earlier exposures would more than double, so it is still detected.
"""

N_AVERAGED = 10
"""Number of exposures that are averaged. Roles work on several at once, so their CPU times cannot be separated."""


class Sampler:
    """Records the time, and the memory and CPU time of every role, at each exposure's first raw."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.begin_s = 0.0
        self.seconds: list[float] = []
        self.cpu_s: dict[str, list[float]] = {}
        self.memory: dict[str, list[float]] = {}
        self._system = None
        self._exposure = ""

    def wrap_target(self, system, target):
        self._system, self.begin_s = system, time.monotonic()
        return PruningTarget(target, system.raws)

    def step(self, progress: PlayProgress) -> None:
        fields = progress.last.split()
        if len(fields) < 3 or fields[1] == self._exposure:
            return
        self._exposure = fields[1]
        self.seconds.append(time.monotonic() - self.begin_s)
        for name, pid in self._system.supervisor.processes().items():
            self.memory.setdefault(name, []).append(memory_mb(pid))
            self.cpu_s.setdefault(name, []).append(cpu_s(pid))
        if len(self.seconds) % 10 == 0:
            print(f"exposure {len(self.seconds)}: {self.seconds[-1]:.0f} s", flush=True)


def memory_mb(pid: int) -> float:
    """Return the resident memory of a role and its children [MB]."""
    try:
        process = psutil.Process(pid)
        return sum(member.memory_info().rss for member in [process, *process.children(recursive=True)]) / MB
    except psutil.Error:
        return math.nan


def cpu_s(pid: int) -> float:
    """Return the CPU time of a role and its children, including those that have exited [s]."""
    total_s = 0.0
    try:
        process = psutil.Process(pid)
        for member in [process, *process.children(recursive=True)]:
            times = member.cpu_times()
            total_s += times.user + times.system + times.children_user + times.children_system
    except psutil.Error:
        return math.nan
    return total_s


def average_costs(cpu: dict[str, list[float]]) -> dict[str, list[float]]:
    """Return the CPU time per exposure of each role, averaged over groups of exposures [core-s]."""
    return {
        name: [(values[at] - values[at - N_AVERAGED]) / N_AVERAGED for at in range(N_AVERAGED, len(values), N_AVERAGED)]
        for name, values in cpu.items()
    }


@dataclass(frozen=True)
class Trend:
    """The medians of a quantity in the second and in the last fifth of a night."""

    early: float
    late: float

    @classmethod
    def measure(cls, values: list[float]) -> "Trend":
        """Return the medians; NaN for a night that is too short."""
        fifth = len(values) // 5
        if fifth < 2:
            return cls(math.nan, math.nan)
        return cls(float(np.nanmedian(values[fifth : 2 * fifth])), float(np.nanmedian(values[-fifth:])))

    @property
    def rise(self) -> float:
        return self.late - self.early

    def has_risen(self, *, fraction: float, minimum: float) -> bool:
        """Return whether the rise exceeds both a fraction of the early value and a minimum."""
        return self.rise > max(fraction * self.early, minimum)


def describe_growth(cost: Trend, memory: dict[str, Trend], n_exposures: int) -> list[str]:
    """Return a sentence for each quantity that has grown."""
    if n_exposures < MIN_EXPOSURES:
        return []
    problems = [
        f"{name} has grown from {trend.early:.0f} to {trend.late:.0f} MB"
        for name, trend in sorted(memory.items())
        if trend.has_risen(fraction=MAX_GROWTH_FRACTION, minimum=MAX_GROWTH_MB)
    ]
    if cost.has_risen(fraction=MAX_COST_FRACTION, minimum=0.0):
        problems.append(
            f"an exposure took {cost.early:.2f} core-s in the beginning and {cost.late:.2f} core-s in the end"
        )
    return problems


class PruningTarget:
    """A destination for simulated raws that deletes the oldest exposures from the disk."""

    def __init__(self, target: RawTarget, root: Path) -> None:
        self._target, self._root = target, root
        self._folders: OrderedDict[Path, None] = OrderedDict()

    def put(self, key: str, data: bytes) -> None:
        self._target.put(key, data)
        self._folders[(self._root / key.split("/", 1)[1]).parent] = None
        while len(self._folders) > MAX_EXPOSURES_ON_DISK:
            shutil.rmtree(self._folders.popitem(last=False)[0], ignore_errors=True)


def plot(out: Path, wall_s: list[float], cost: dict[str, list[float]], memory: dict[str, list[float]]) -> None:
    """Draw cost and memory over the night."""
    mpl.use("Agg")
    from matplotlib import pyplot as plt

    figure, (above, below) = plt.subplots(2, 1, figsize=(9, 8), sharex=True)
    above.plot(wall_s, ".", markersize=2, color="0.8", label="wall time [s]")
    for name, values in sorted(cost.items()):
        above.plot(np.arange(1, len(values) + 1) * N_AVERAGED, values, label=f"{name} [core-s]")
    above.plot(np.arange(1, len(values) + 1) * N_AVERAGED, sum_role_costs(cost), "k", label="all roles [core-s]")
    above.set_ylabel("an exposure")
    above.set_ylim(0, float(np.nanpercentile(wall_s, 98)) * 1.2)
    above.legend(ncol=3)
    for name, values in sorted(memory.items()):
        below.plot(values, label=name)
    below.set_ylabel("resident memory [MB]")
    below.set_xlabel("exposure")
    below.set_ylim(bottom=0)
    below.legend()
    figure.tight_layout()
    figure.savefig(out / "long_night.png", dpi=110)


def sum_role_costs(cost: dict[str, list[float]]) -> list[float]:
    """Return the CPU time per exposure of all roles together [core-s]."""
    return [float(sum(values)) for values in zip(*cost.values(), strict=True)]


def describe_incomplete_exposures(summaries: Iterable[RecordedSummary], n_detectors: int) -> dict[int, list[str]]:
    """Return a description of each summary of the exposures that have unfinished detectors."""
    finished: Counter[int] = Counter()
    descriptions: dict[int, list[str]] = {}
    for summary in summaries:
        finished[summary.exposure] += summary.n_finished if summary.is_complete else 0
        states = ", ".join(f"{len(detectors)} {state}" for state, detectors in summary.not_finished.items())
        descriptions.setdefault(summary.exposure, []).append(
            f"{summary.pipeline} v{summary.n_versions}: {summary.n_finished} of {summary.n_expected} finished, {states or 'none open'}"
        )
    return {exposure: descriptions[exposure] for exposure, n in finished.items() if n != n_detectors}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--exposures", type=int, default=1000)
    parser.add_argument("--camera", default="TestCam205")
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--detectors", type=int, default=205, help="number of detectors in each exposure")
    parser.add_argument(
        "--board-memory",
        type=float,
        default=300.0,
        help="seconds after which Redis forgets an exposure; the usual days would never pass in this night",
    )
    parser.add_argument("--science", action="store_true", help="the packaged pipelines")
    parser.add_argument("--out", type=Path, default=Path("build/long_night"))
    arguments = parser.parse_args()
    arguments.out.mkdir(parents=True, exist_ok=True)
    plan = make_plan(
        {
            "camera": arguments.camera,
            "day_obs": 20261120,
            "seed": 8,
            "stars_per_detector": 12,
            "detectors": sorted(load_camera(arguments.camera).by_id)[: arguments.detectors],
            "blocks": [{"kind": "science", "n": arguments.exposures, "physical_filter": "r_57"}],
        }
    )
    settings = {"build_calibs": False, "backlog_age_s": 86_400.0, "queue_retention_s": arguments.board_memory}
    system = {"settings": settings, "pipelines": "" if arguments.science else LIGHT_PIPELINES}
    # Switch off load shedding, so that every detector is processed.
    no_shedding = ControlEvent(at_s=0.0, change={"shedding": {"enabled": False}}, by="bench", reason="all detectors")
    night = recording_of_plan(plan, title="a long night", extra=[no_shedding]).with_manifest(system=system)
    folder = Path(tempfile.mkdtemp(prefix="rapid-long-night-"))
    sampler = Sampler(folder)
    begin_s = time.monotonic()
    try:
        outcome = replay_night(
            night,
            folder / "system",
            options=SystemOptions(n_workers=arguments.workers, with_display=True),
            wrap_target=sampler.wrap_target,
            on_step=sampler.step,
            is_load_test=True,
        )
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    total_s = time.monotonic() - begin_s
    n_detectors = len(plan.exposures()[0].detectors)
    wall_s = [float(cost) for cost in np.diff(sampler.seconds)]
    cpu_s_by_role = average_costs(sampler.cpu_s)
    cost = Trend.measure(sum_role_costs(cpu_s_by_role))
    memory = {name: Trend.measure(values) for name, values in sampler.memory.items()}
    unfinished = describe_incomplete_exposures(outcome.summaries, n_detectors)
    report = {
        "exposures": arguments.exposures,
        "detectors": n_detectors,
        "workers": arguments.workers,
        "cores": os.cpu_count(),
        "pipelines": "packaged" if arguments.science else "light",
        "total_s": round(total_s, 1),
        "n_complete": arguments.exposures - len(unfinished),
        "incomplete": unfinished,
        "exposure_core_s": {"early": round(cost.early, 3), "late": round(cost.late, 3)},
        "exposure_wall_s": round(float(np.median(wall_s)), 3),
        "memory_mb": {
            name: {"early": round(trend.early, 1), "late": round(trend.late, 1)} for name, trend in memory.items()
        },
        "not_flat": describe_growth(cost, memory, arguments.exposures),
        "broken": {name: problems for name, problems in outcome.manifest.invariants.items() if problems},
    }
    (arguments.out / "long_night.json").write_text(
        json.dumps(report | {"wall_s": wall_s, "core_s": cpu_s_by_role, "memory": sampler.memory}, allow_nan=True),
        encoding="utf-8",
    )
    plot(arguments.out, wall_s, cpu_s_by_role, sampler.memory)
    print(json.dumps(report, indent=1))
    problem_messages = list(report["not_flat"])
    problem_messages += [f"{name}: {problem}" for name, problems in report["broken"].items() for problem in problems]
    if report["n_complete"] != arguments.exposures:
        problem_messages.append(f"{report['n_complete']} of {arguments.exposures} exposures are complete")
    for problem in problem_messages:
        print(f"long night: {problem}", file=sys.stderr)
    return 1 if problem_messages else 0


if __name__ == "__main__":
    sys.exit(main())
