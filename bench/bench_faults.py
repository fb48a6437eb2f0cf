"""Measure how well the verdict grades and names faults that were added to real frames.

    python bench/bench_faults.py night1 night2              # every kind of fault, at random strengths
    python bench/bench_faults.py night1 --seeds 5 --mistakes
    python bench/bench_faults.py night1 --fault tail --fault cloud=0.5+satellite
    python bench/bench_faults.py --ccds night1 night2       # faults of single CCDs, in frames that are cut into mosaics

Each folder has the raws of one camera, with any biases, darks and flats. A camera definition (``*.yaml``) in the folder
is used; otherwise the camera is inferred. `rapid replay simulate --from` adds the faults, and `rapid judge` judges the
folder with and without them. The loss is that of the effective exposure time, relative to the recorded frame.
A fault in a frame that was already Bad is not counted, because the frame's own fault may rightly lead its verdict.
For ``--ccds``, the first frames of each folder must be good ones of one field.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parent.parent))

from rapid.cli.camera.new import infer_camera
from replay.injection.kinds import FAULT_KINDS
from replay.injection.series import ExposureTruth
from tests.skies.storage import read_plain_image
from tests.support.ccd_faults import CAMERA_CAUSES, CHANGES, write_night

RANKS = {"good": 0, "usable": 1, "cannot_tell": 1, "bad": 2}
SEVERE_LOSS = 0.5
PAIRS = "two faults"
MOSAICS = ((2, 2), (3, 3), (5, 9))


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
        for seed in range(options.first, options.first + options.seeds):
            # Each folder starts with other faults, because a short one has too few exposures for all of them.
            folder_seed = seed * len(options.folders) + options.folders.index(folder)
            with tempfile.TemporaryDirectory(dir=temporary) as out:
                faults = [f"--fault={fault}" for fault in options.fault]
                run_rapid(*["replay", "simulate", "--from"], folder, "--camera", camera, "--out", out, "--seed", folder_seed, *faults)  # fmt: skip
                found = judge(Path(out) / "raws", camera, options.workers)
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


def report_ccd_faults(options: argparse.Namespace) -> None:
    """Print how often each change of a mosaic gets the right cause, and no wrong one."""
    columns = list(product(MOSAICS, (False, True)))
    is_right = defaultdict(list)
    for folder, (shape, is_repeated) in product(options.folders, columns):
        frames = [frame for file in sorted(folder.iterdir())[:6] if (frame := read_plain_image(file))]
        with tempfile.TemporaryDirectory(prefix="bench-faults-") as out:
            changes = write_night(frames, Path(out), shape, is_repeated=is_repeated)
            rows = json.loads(run_rapid("judge", out, "--json", "--workers", options.workers))
        for row in rows:
            change = changes[Path(row["file"]).name]
            right = CHANGES[change][1]
            kinds = {cause["kind"] for cause in row["verdict"]["causes"] if cause["is_significant"]}
            is_named = kinds == {right} if right in CAMERA_CAUSES else kinds.isdisjoint(CAMERA_CAUSES)
            is_right[change, shape, is_repeated].append(is_named and (right is None or right in kinds))
            if options.mistakes and not is_right[change, shape, is_repeated][-1]:
                print(f"{folder.name}, {shape}, repeated={is_repeated}, {change}: {row['grade']}: {row['cause']}")

    titles = [f"{rows * across} CCDs, {'repeated' if again else 'new'} field" for (rows, across), again in columns]
    print(f"| Change | {' | '.join(titles)} |\n|---|{'---|' * len(columns)}")
    for change in CHANGES:
        print(f"| {change} | {' | '.join(format_share(is_right[change, *column]) for column in columns)} |")


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folders", nargs="+", type=Path)
    parser.add_argument("--fault", action="append", default=[], help="as for `rapid replay simulate`")
    parser.add_argument("--first", type=int, default=0, help="first seed")
    parser.add_argument("--seeds", type=int, default=1, help="number of faulty copies of each folder")
    parser.add_argument("--workers", type=int, default=1)
    parser.add_argument("--mistakes", action="store_true", help="list each wrong verdict")
    parser.add_argument("--ccds", action="store_true", help="add faults of single CCDs instead")
    options = parser.parse_args()
    if options.ccds:
        report_ccd_faults(options)
        return
    outcomes = [outcome for folder in options.folders for outcome in try_faults(folder, options)]
    report(outcomes, lists_mistakes=options.mistakes)


if __name__ == "__main__":
    main()
