"""Measure the CPU time of `rapid judge`: beside Source Extractor and ASTAP, by the kind of frame, and with its cache.

    python bench/bench_judge.py small large long kinds repeat --beside COMMIT

``small``, ``large``, ``long``, ``huge``, ``colour`` and ``calibs`` are whole runs on plain 16-bit frames, with the start.
With calibs, the time is divided by the number of all files. The memory is the peak of the largest process.

The peers are Debian's ``source-extractor`` and ``astap-cli``. They start anew for each frame, and get the first 160 Mpx of
a series. Source Extractor runs without a filter, detects at 5 sigma, and reports position, flux, FWHM and ellipticity.
A ratio is a peer's CPU time divided by ours.

``kinds`` gives the cost of one more frame of 10 Mpx, from runs on 4 and on 16 of them, and ``nebula`` that of a plain
field and of a nebula of 4 Mpx. ``repeat`` judges 24 calibrations
and 8 frames of 4 Mpx twice. Every run but the repeat starts with an empty cache, and fills it. There is one worker.
The benchmark fails unless this version grades every frame Good.
"""

import argparse
import gzip
import math
import os
import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).parent))

from earlier_commit import JUDGE_CACHE_VARIABLE, list_versions
from ordinary_frames import Cost, measure_command, measure_judge_command
from varied_frames import write_frames


class Series(NamedTuple):
    """Frames of one field, and the number of biases, of darks and of flats before them."""

    shape: tuple[int, int]
    n_frames: int
    kind: str = "plain"
    n_calibrations: int = 0


COMPARED_SERIES = {
    "small": Series((1024, 1024), 150),
    "large": Series((4176, 6248), 12),
    "long": Series((4176, 6248), 100),
    "huge": Series((6388, 9576), 6),
    "colour": Series((4176, 6248), 12, kind="colour"),
    "calibs": Series((4176, 6248), 12, n_calibrations=3),
}
KINDS = ("plain", "xisf", "gzip", "nebula", "crowded")

PEERS = {
    "source-extractor": "{} -c /dev/null -PARAMETERS_NAME columns -FILTER N -DETECT_THRESH 5 -ANALYSIS_THRESH 5",
    "astap_cli": "-f {} -analyse 10",
}
"""The arguments of each peer."""
COLUMNS = ("X_IMAGE", "Y_IMAGE", "FLUX_AUTO", "FWHM_IMAGE", "ELLIPTICITY")
MAX_PEER_PIXELS = 160_000_000
"""Number of pixels in the frames that a peer gets. A few small frames would be too short a sample on a shared host."""


class Bench:
    """Runs the versions of the command on the same files. ``shrink`` divides the sides and the numbers of the frames."""

    def __init__(self, folder: Path, versions: dict[str, dict[str, str]], shrink: int) -> None:
        self._folder, self._versions, self._shrink = folder, versions, shrink
        self._kernels = (
            os.environ.get("NUMBA_CACHE_DIR") or os.environ.get("XDG_CACHE_HOME") or str(Path.home() / ".cache")
        )
        (folder / "columns").write_text("\n".join(COLUMNS) + "\n")

    def write(self, series: Series) -> list[Path]:
        """Replace the frames."""
        raws = self._folder / "raws"
        shutil.rmtree(raws, ignore_errors=True)
        height, width = (max(side // self._shrink, 200) for side in series.shape)
        n_frames, n_calibrations = max(series.n_frames // self._shrink, 2), series.n_calibrations // self._shrink
        with ProcessPoolExecutor(1) as writer:  # A command's peak memory would otherwise start at that of the writing.
            return writer.submit(
                write_frames, raws, (height, width), n_frames, series.kind, n_calibrations=n_calibrations
            ).result()

    def judge(self, version: str, paths: Sequence[Path], *, keeps_cache: bool = False) -> Cost:
        """Return the cost of one run."""
        if not keeps_cache:
            shutil.rmtree(self._folder / "cache", ignore_errors=True)
        environment = {name: value for name, value in self._versions[version].items() if name != JUDGE_CACHE_VARIABLE}
        environment |= {"XDG_CACHE_HOME": str(self._folder / "cache"), "NUMBA_CACHE_DIR": self._kernels}
        command = [sys.executable, "-m", "rapid", "judge", *paths, "--workers", "1"]
        return measure_judge_command(command, folder=self._folder, env=environment, is_strict=version == "this")

    def measure_peer(self, program: str, paths: Sequence[Path]) -> float:
        """Return a peer's mean CPU time per frame."""
        commands = ([program, *(word.format(path) for word in PEERS[program].split())] for path in paths)
        return statistics.mean(measure_command(command, folder=self._folder).cpu_s for command in commands)

    def compare(self, name: str) -> None:
        """Print the cost of a whole run on a series, and the ratios of the peers that are installed."""
        series = COMPARED_SERIES[name]
        paths = self.write(series)
        lights = paths[3 * (series.n_calibrations // self._shrink) :]
        sample = lights[: MAX_PEER_PIXELS // math.prod(series.shape)]
        peers_s = {program: self.measure_peer(program, sample) for program in PEERS if shutil.which(program)}
        for program in PEERS:
            peer_cost = f"{peers_s[program]:.3f} core-s per frame" if program in peers_s else "not installed"
            print(f"{program}: {name}, {peer_cost}", flush=True)

        for version in self._versions:
            cost = self.judge(version, paths)
            frame_s = cost.cpu_s / len(paths)
            figures = [f"{len(paths)} files", f"{frame_s:.3f} core-s each", f"{cost.peak_mb:.0f} MB"]
            figures += [f"ratio of {program} {peer_s / frame_s:.2f}" for program, peer_s in peers_s.items()]
            print(f"{version}: {name}, {', '.join(figures)}", flush=True)

    def measure_kinds(self, kinds: Sequence[str], shape: tuple[int, int]) -> None:
        """Print the cost of a frame of each kind, and that of one decompression."""
        for kind in kinds:
            paths = self.write(Series(shape, 16, kind))
            few = paths[: max(len(paths) // 4, 1)]
            for version in self._versions:
                extra_s = self.judge(version, paths).cpu_s - self.judge(version, few).cpu_s
                print(f"{version}: {kind} {extra_s / (len(paths) - len(few)):.3f} core-s per frame", flush=True)
            if kind == "gzip":
                content, start_s = paths[0].read_bytes(), time.process_time()
                gzip.decompress(content)
                print(f"one decompression {time.process_time() - start_s:.3f} core-s", flush=True)

    def measure_repeat(self) -> None:
        """Print the cost of a first and of a second run."""
        paths = self.write(Series((1600, 2500), 8, n_calibrations=8))
        for version in self._versions:
            first_s = self.judge(version, paths).cpu_s
            second_s = self.judge(version, paths, keeps_cache=True).cpu_s
            print(
                f"{version}: first run {first_s:.1f} core-s, repeat {second_s:.1f}, ratio {second_s / first_s:.2f}",
                flush=True,
            )


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tasks", nargs="+", choices=(*COMPARED_SERIES, "kinds", "nebula", "repeat"))
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit too")
    parser.add_argument("--shrink", type=int, default=1, help="divisor of the sides and the numbers of the frames")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rapid-bench-judge-") as folder:
        versions = list_versions(arguments.beside, Path(folder))
        bench = Bench(Path(folder), versions, arguments.shrink)
        for version in versions if arguments.shrink == 1 else ():
            bench.judge(version, bench.write(Series((2600, 2600), 1, n_calibrations=3)))  # This compiles the kernels.

        for task in arguments.tasks:
            if task == "kinds":
                bench.measure_kinds(KINDS, (2600, 3900))
            elif task == "nebula":
                bench.measure_kinds(("plain", "nebula"), (1600, 2500))
            elif task == "repeat":
                bench.measure_repeat()
            else:
                bench.compare(task)


if __name__ == "__main__":
    main()
