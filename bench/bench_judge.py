"""Measure how the CPU time of `rapid judge` depends on the format, the field and the size of the frames, and on its cache.

    python bench/bench_judge.py repeat kinds large small --beside COMMIT

``repeat`` judges 24 calibrations and 8 frames of 4 Mpx twice. ``kinds`` gives the cost of one more frame of 10 Mpx, from
runs on 4 and on 16 of them. ``large`` and ``small`` are whole runs on frames of 26 Mpx and of 1 Mpx, beside Source Extractor,
which gets the first few. Every run but the repeat starts with an empty cache, and fills it. There is one worker.
"""

import argparse
import gzip
import os
import shutil
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))

from bench_ordinary import PEERS
from earlier_commit import JUDGE_CACHE_VARIABLE, list_versions
from ordinary_frames import measure_command
from varied_frames import write_frames

KINDS = ("plain", "xisf", "gzip", "nebula", "crowded")
N_PEER_FRAMES = 6


class Bench:
    """Runs the versions of the command on the same files. ``shrink`` divides the sides and the numbers of the frames."""

    def __init__(self, folder: Path, versions: dict[str, dict[str, str]], shrink: int) -> None:
        self._folder, self._versions, self._shrink = folder, versions, shrink
        self._kernels = (
            os.environ.get("NUMBA_CACHE_DIR") or os.environ.get("XDG_CACHE_HOME") or str(Path.home() / ".cache")
        )

    def write(
        self, shape: tuple[int, int], n_frames: int, kind: str = "plain", *, n_calibrations: int = 0
    ) -> list[Path]:
        """Replace the frames."""
        shutil.rmtree(self._folder / "raws", ignore_errors=True)
        shape, n_frames = (
            (max(shape[0] // self._shrink, 200), max(shape[1] // self._shrink, 200)),
            max(n_frames // self._shrink, 2),
        )
        return write_frames(self._folder / "raws", shape, n_frames, kind, n_calibrations=n_calibrations // self._shrink)

    def judge(self, version: str, paths: Sequence[Path], *, keeps_cache: bool = False) -> float:
        """Return the CPU time of one run."""
        if not keeps_cache:
            shutil.rmtree(self._folder / "cache", ignore_errors=True)
        environment = {name: value for name, value in self._versions[version].items() if name != JUDGE_CACHE_VARIABLE}
        environment |= {"XDG_CACHE_HOME": str(self._folder / "cache"), "NUMBA_CACHE_DIR": self._kernels}
        command = [sys.executable, "-m", "rapid", "judge", *paths, "--workers", "1"]
        return measure_command(command, folder=self._folder, env=environment).cpu_s

    def measure_repeat(self) -> None:
        """Print the cost of a first and of a second run."""
        paths = self.write((1600, 2500), 8, n_calibrations=8)
        for version in self._versions:
            first_s, second_s = self.judge(version, paths), self.judge(version, paths, keeps_cache=True)
            print(
                f"{version}: first run {first_s:.1f} core-s, repeat {second_s:.1f}, ratio {second_s / first_s:.2f}",
                flush=True,
            )

    def measure_kinds(self) -> None:
        """Print the cost of a frame of each kind, and that of one decompression."""
        for kind in KINDS:
            paths = self.write((2600, 3900), 16, kind)
            few = paths[: max(len(paths) // 4, 1)]
            for version in self._versions:
                frame_s = (self.judge(version, paths) - self.judge(version, few)) / (len(paths) - len(few))
                print(f"{version}: {kind} {frame_s:.3f} core-s per frame", flush=True)
            if kind == "gzip":
                content, start_s = paths[0].read_bytes(), time.process_time()
                gzip.decompress(content)
                print(f"one decompression {time.process_time() - start_s:.3f} core-s", flush=True)

    def compare(self, shape: tuple[int, int], counts: Sequence[int]) -> None:
        """Print the cost of whole runs, and its ratio to that of Source Extractor."""
        paths, peer_s = self.write(shape, max(counts)), float("nan")
        if shutil.which("source-extractor"):
            (self._folder / "columns").write_text("X_IMAGE\nY_IMAGE\nFLUX_AUTO\nFWHM_IMAGE\nELLIPTICITY\n")
            commands = [
                ["source-extractor", *PEERS["source-extractor"].format(path).split()] for path in paths[:N_PEER_FRAMES]
            ]
            peer_s = sum(measure_command(command, folder=self._folder).cpu_s for command in commands) / len(commands)
        for count in counts:
            for version in self._versions:
                frame_s = self.judge(version, paths[:count]) / len(paths[:count])
                size = f"{count} frames of {shape[0] * shape[1] / 1e6:.0f} Mpx"
                print(
                    f"{version}: {size}, {frame_s:.3f} core-s each, {frame_s / peer_s:.2f} of Source Extractor",
                    flush=True,
                )


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tasks", nargs="+", choices=("repeat", "kinds", "large", "small"))
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit too")
    parser.add_argument("--shrink", type=int, default=1, help="divisor of the sides and the numbers of the frames")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rapid-bench-judge-") as name:
        versions = list_versions(arguments.beside, Path(name))
        bench = Bench(Path(name), versions, arguments.shrink)
        for version in versions if arguments.shrink == 1 else ():
            bench.judge(version, bench.write((2600, 2600), 1, n_calibrations=3))  # This compiles what is missing.

        tasks = {
            "repeat": bench.measure_repeat,
            "kinds": bench.measure_kinds,
            "large": lambda: bench.compare((4176, 6248), (12, 100)),
            "small": lambda: bench.compare((1024, 1024), (150,)),
        }
        for task in arguments.tasks:
            tasks[task]()


if __name__ == "__main__":
    main()
