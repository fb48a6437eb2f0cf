"""Measure the CPU time per frame of `rapid judge` on plain 16-bit frames, beside Source Extractor and ASTAP.

    python bench/bench_ordinary.py small large        # 150 frames of 1 Mpx, and 12 of 26 Mpx
    python bench/bench_ordinary.py huge               # or colour, or calibs

The time of `rapid judge` includes its start; with calibs, it is divided by the number of all files. The peers are Debian's
``source-extractor`` and ``astap-cli``. They start anew for each frame, so they get only the first few. Source Extractor
runs without a filter, detects at 5 sigma, and reports position, flux, FWHM and ellipticity. The memory is the peak of the
largest process.
"""

import argparse
import shutil
import statistics
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from earlier_commit import list_versions
from ordinary_frames import Cost, measure_command, write_frames


class Case(NamedTuple):
    """A series of frames."""

    shape: tuple[int, int]
    n_frames: int
    is_colour: bool = False
    with_calibs: bool = False


CASES = {
    "small": Case((1024, 1024), 150),
    "large": Case((4176, 6248), 12),
    "huge": Case((6388, 9576), 6),
    "colour": Case((4176, 6248), 12, is_colour=True),
    "calibs": Case((4176, 6248), 12, with_calibs=True),
}
PEERS = {
    "source-extractor": "{} -c /dev/null -PARAMETERS_NAME columns -FILTER N -DETECT_THRESH 5 -ANALYSIS_THRESH 5",
    "astap_cli": "-f {} -analyse 10",
}
"""The arguments of each peer."""
COLUMNS = ("X_IMAGE", "Y_IMAGE", "FLUX_AUTO", "FWHM_IMAGE", "ELLIPTICITY")
N_PEER_FRAMES = 3


def measure_peer(program: str, frames: list[Path], folder: Path) -> str:
    """Return a peer's median CPU time per frame, as a cell of the table."""
    if shutil.which(program) is None:
        return "not installed"
    commands = ([program, *(word.format(frame) for word in PEERS[program].split())] for frame in frames)
    return f"{statistics.median(measure_command(command, folder=folder).cpu_s for command in commands):.3f}"


def judge(raws: Path, environment: dict[str, str]) -> Cost:
    """Return the cost of `rapid judge` for a folder."""
    return measure_command([sys.executable, "-m", "rapid", "judge", raws], folder=raws.parent, env=environment)


def measure(name: str, case: Case, folder: Path, versions: dict[str, dict[str, str]]) -> None:
    """Print a row of a case for each version."""
    raws = folder / "raws"
    with ProcessPoolExecutor(1) as writer:  # A command's peak memory would otherwise start at that of the writing.
        options = {"is_colour": case.is_colour, "with_calibs": case.with_calibs}
        frames = writer.submit(write_frames, raws, case.shape, case.n_frames, **options).result()
    n_files = len(list(raws.iterdir()))
    (folder / "columns").write_text("\n".join(COLUMNS) + "\n")
    peers = " ".join(f"{measure_peer(program, frames[:N_PEER_FRAMES], folder):>16}" for program in PEERS)
    file_mb = frames[0].stat().st_size / 2**20
    for version, environment in versions.items():
        cost = judge(raws, environment)
        ours = f"{cost.peak_mb:9.0f} {cost.cpu_s / n_files:11.3f}"
        print(f"{version:8} {name:7} {n_files:5d} {file_mb:7.0f} {ours} {peers}", flush=True)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="+", choices=CASES)
    parser.add_argument("--frames", type=int, help="number of frames, instead of that of the case")
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit too")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as parent:
        versions = list_versions(arguments.beside, Path(parent))
        warm_up = Path(parent, "warm_up")
        write_frames(warm_up, (512, 512), 2)
        for environment in versions.values():
            judge(warm_up, environment)  # This compiles the kernels before the measurement.

        peers = " ".join(f"{program:>16}" for program in PEERS)
        print(f"version  case    files file_mb memory_mb rapid_judge {peers}  [CPU s per frame]")
        for name in arguments.cases:
            case = CASES[name]._replace(n_frames=arguments.frames or CASES[name].n_frames)
            with tempfile.TemporaryDirectory() as folder:
                measure(name, case, Path(folder), versions)


if __name__ == "__main__":
    main()
