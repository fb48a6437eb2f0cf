"""Measure how well the verdict grades and names faults that were added to real frames.

    python bench/bench_faults.py night1 night2              # every kind of fault, at random strengths
    python bench/bench_faults.py night1 --seeds 5 --mistakes
    python bench/bench_faults.py night1 --fault tail --fault cloud=0.5+satellite
    python bench/bench_faults.py night1 --colour            # the same faults, behind colour filters
    python bench/bench_faults.py --ccds night1 night2       # faults of single CCDs, in frames that are cut into mosaics

Each folder has the raws of one camera, with any biases, darks and flats. A camera definition (``*.yaml``) in the folder
is used; otherwise the camera is inferred. `rapid replay simulate --from` adds the faults, and `rapid judge` judges the
folder with and without them. The loss is that of the effective exposure time, relative to the recorded frame.
A fault in a frame that was already Bad is not counted, because the frame's own fault may rightly lead its verdict.
For ``--ccds``, the first frames of each folder must be good and equally long ones of one field.
With ``--recording``, the faults are also added to 189 copies of a result that `season_recording.py` records
from a simulated CCD of LSSTCam.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parent.parent))

from colour_copies import copy_in_colour
from mosaic_faults import report_ccd_faults

from rapid.cli.camera.new import infer_camera
from replay.injection.kinds import FAULT_KINDS
from replay.injection.series import ExposureTruth

RANKS = {"good": 0, "usable": 1, "cannot_tell": 1, "bad": 2}
SEVERE_LOSS = 0.5
PAIRS = "two faults"


@dataclass(frozen=True)
class Outcome:
    """The truth of an exposure, and the rows of `rapid judge --json` for the recorded and the copied series."""

    truth: ExposureTruth
    recorded: dict[str, Any]
    found: dict[str, Any]

    @property
    def loss(self) -> float:
        """The true fraction of the effective exposure time that was lost."""
        return 1.0 - self.truth.remaining_fraction

    @property
    def group(self) -> str:
        """The row of the table in which it counts."""
        return PAIRS if len(self.truth.faults) > 1 else self.truth.faults[0].name

    @property
    def is_worse(self) -> bool:
        """Whether its grade is worse than in the recorded series."""
        return RANKS.get(self.found["grade"], 2) > RANKS.get(self.recorded["grade"], 2)

    @property
    def is_reported(self) -> bool:
        """Whether the verdict differs from the recorded one in its grade or its leading cause."""
        return self.is_worse or self.found["cause_kind"] not in {None, self.recorded["cause_kind"]}

    @property
    def is_right(self) -> bool:
        """Whether the verdict leads with a cause that describes the fault."""
        return self.found["cause_kind"] in self.truth.right_causes


def run_rapid(*arguments: object) -> str:
    """Return the output of a command."""
    command = [str(Path(sys.executable).with_name("rapid")), *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=7200)
    if done.returncode and not done.stdout:
        sys.exit(done.stderr)
    return done.stdout


def judge(folder: Path, camera: object, workers: int) -> dict[str, dict[str, Any]]:
    """Return the rows of `rapid judge` by file, relative to the folder."""
    rows = json.loads(run_rapid("judge", folder, "--camera", camera, "--json", "--sky-only", "--workers", workers))
    return {str(Path(row["file"]).relative_to(folder)): row for row in rows}


def try_faults(folder: Path, options: argparse.Namespace) -> Iterator[Outcome]:
    """Yield the outcome of each exposure of the sky, for each seed."""
    with tempfile.TemporaryDirectory(prefix="bench-faults-") as temporary:
        camera: object = next(folder.glob("*.yaml"), None)
        if camera is None:
            inferred = infer_camera([folder], Path(temporary))
            camera = inferred.path or inferred.camera.name
        recorded = judge(folder, camera, options.workers)
        if options.colour:
            coloured = copy_in_colour(folder, Path(temporary, "colour"), list(recorded))
            recorded = judge(coloured, camera, options.workers)
        for seed in range(options.first, options.first + options.seeds):
            # Each folder starts with other faults, because a short one has too few exposures for all of them.
            folder_seed = seed * len(options.folders) + options.folders.index(folder)
            with tempfile.TemporaryDirectory(dir=temporary) as out:
                faults = [f"--fault={fault}" for fault in options.fault]
                run_rapid(*["replay", "simulate", "--from"], folder, "--camera", camera, "--out", out, "--seed", folder_seed, *faults)  # fmt: skip
                raws = Path(out, "raws")
                if options.colour:
                    raws = copy_in_colour(raws, Path(out, "colour"), list(recorded))
                found = judge(raws, camera, options.workers)
                for truth in map(ExposureTruth.model_validate, json.loads(Path(out, "truth.json").read_bytes())):
                    yield Outcome(truth, recorded[truth.file], found[truth.file])


def format_share(matches: Sequence[bool]) -> str:
    """Return a count with its percentage."""
    return f"{sum(matches)} of {len(matches)} ({100 * sum(matches) / len(matches):.0f} %)" if matches else "-"


def format_loss(loss: float | None) -> str:
    """Return a loss as a percentage."""
    return "-" if loss is None else f"{100 * loss:.0f} %"


def report(outcomes: Sequence[Outcome], *, lists_mistakes: bool) -> None:
    """Print the table of faults and the totals."""
    faulty = [outcome for outcome in outcomes if outcome.truth.faults and outcome.recorded["grade"] != "bad"]
    print("| Fault | Frames | Smallest reported loss | Largest unreported loss | Right cause, if reported |")
    print("|---|---|---|---|---|")
    for name in (*FAULT_KINDS, PAIRS):
        if group := [outcome for outcome in faulty if outcome.group == name]:
            reported = [outcome for outcome in group if outcome.is_reported]
            smallest = min((outcome.loss for outcome in reported), default=None)
            largest = max((outcome.loss for outcome in group if not outcome.is_reported), default=None)
            right = format_share([outcome.is_right for outcome in reported])
            print(f"| {name} | {len(group)} | {format_loss(smallest)} | {format_loss(largest)} | {right} |")
    severe = [outcome for outcome in faulty if outcome.loss > SEVERE_LOSS]
    untouched = [outcome for outcome in outcomes if not outcome.truth.faults]
    print(f"\nLost more than half, and are Good: {format_share([item.found['grade'] == 'good' for item in severe])}")
    print(f"Lost more than half, and lead with the right cause: {format_share([item.is_right for item in severe])}")
    print(f"Untouched, and have a worse grade: {format_share([item.is_worse for item in untouched])}")
    mistakes = [item for item in severe if item.found["grade"] == "good" or not item.is_right]
    for item in (*mistakes, *(item for item in untouched if item.is_worse)) if lists_mistakes else ():
        faults = "+".join(f"{fault.name}={fault.strength:g}" for fault in item.truth.faults) or "untouched"
        print(
            f"{item.truth.file}: {faults}, loss {format_loss(item.loss)}: {item.found['grade']}: {item.found['cause']}"
        )


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folders", nargs="+", type=Path)
    parser.add_argument("--fault", action="append", default=[], help="as for `rapid replay simulate`")
    parser.add_argument("--first", type=int, default=0, help="first seed")
    parser.add_argument("--seeds", type=int, default=1, help="number of faulty copies of each folder")
    parser.add_argument("--workers", type=int, default=1)
    parser.add_argument("--mistakes", action="store_true", help="list each wrong verdict")
    parser.add_argument("--colour", action="store_true", help="add colour filters to the frames of the sky")
    parser.add_argument("--ccds", action="store_true", help="add faults of single CCDs instead")
    parser.add_argument("--recording", type=Path, help="with --ccds: a folder that keeps recorded results of LSSTCam")
    options = parser.parse_args()
    if options.ccds:
        report_ccd_faults(options.folders, options.recording, lists_mistakes=options.mistakes)
        return
    outcomes = [outcome for folder in options.folders for outcome in try_faults(folder, options)]
    report(outcomes, lists_mistakes=options.mistakes)


if __name__ == "__main__":
    main()
