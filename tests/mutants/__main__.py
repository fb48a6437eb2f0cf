"""`make mutants`: check that the recorded nights detect deliberate bugs. Example: make mutants ARGS="--only fencing"

Each mutant is a copy of the source with one small change. Nights are replayed with it until one catches it: an invariant is
violated, the night stalls, or the results differ from the recording. The unchanged source replays each of these nights first,
because a night that fails without a mutant proves nothing. For a story in this folder, that run gives the expected results.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

import yaml
from pydantic import BaseModel, ConfigDict, Field, TypeAdapter

from replay.checking.golden_nights import story_names

ROOT = Path(__file__).resolve().parents[2]
MUTANTS_FILE = Path(__file__).with_name("mutants.yaml")
SOURCES = ("rapid", "payloads", "replay", "pyproject.toml")
NIGHT_TIMEOUT_S = 420.0
DOES_NOT_RUN = "does not run"

REPLAY_PROGRAM = """
import sys
from pathlib import Path
from replay.checking.expected_results import accept_replay, check_replay
from replay.checking.golden_nights import read_story, record_story
from replay.checking.report import render_text
from replay.recording.files import NIGHTS, read_recording
from replay.playing.night import replay_night
name, folder, stall_s = sys.argv[1], Path(sys.argv[2]), float(sys.argv[3])
story, expected = Path(sys.argv[4]), NIGHTS / name
night = record_story(read_story(story), folder.parent) if story.exists() else read_recording(expected)
found = replay_night(night, folder, stall_s=stall_s)
if story.exists():
    expected = Path.cwd().parent / name
    if not expected.exists():
        accept_replay(expected, found)
report = check_replay(expected, found)
if report.findings:
    print(" ".join(render_text(report).splitlines()[0].split())[:200])
sys.exit(3 if report.findings else 0)
"""


class Change(BaseModel):
    """A small change of one file."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    file: str
    find: str = Field(min_length=1)
    replace: str

    def apply(self, tree: Path) -> None:
        """Change the file in a copy of the source."""
        path = tree / self.file
        path.write_text(path.read_text(encoding="utf-8").replace(self.find, self.replace), encoding="utf-8")


class Mutant(Change):
    """One deliberate bug."""

    name: str
    why: str
    also: tuple[Change, ...] = Field(default=(), description="Further changes, where two checks guard one invariant.")
    nights: tuple[str, ...] = ()


@dataclass(frozen=True)
class Outcome:
    """The outcome of one night with one mutant."""

    is_caught: bool
    why: str
    seconds: float


def read_mutants() -> list[Mutant]:
    """Return the mutants, and check that each change matches its file exactly once."""
    mutants = TypeAdapter(list[Mutant]).validate_python(yaml.safe_load(MUTANTS_FILE.read_text(encoding="utf-8")))
    for mutant in mutants:
        for change in (mutant, *mutant.also):
            n = (ROOT / change.file).read_text(encoding="utf-8").count(change.find)
            if n != 1:
                raise ValueError(f"{mutant.name}: {change.file} contains the text to replace {n} times")
    return mutants


def copy_and_mutate(tree: Path, mutant: Mutant | None) -> None:
    """Copy the source to ``tree``, and apply the mutant if there is one."""
    for name in SOURCES:
        source = ROOT / name
        if source.is_dir():
            shutil.copytree(source, tree / name, ignore=shutil.ignore_patterns("*.pyc"))
        else:
            tree.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, tree / name)
    if mutant is not None:
        for change in (mutant, *mutant.also):
            change.apply(tree)


def locate_story(night: str) -> Path:
    """Return the place of a story that has no recording."""
    return MUTANTS_FILE.with_name(f"{night}.yaml")


def replay_with(tree: Path, night: str, stall_s: float) -> Outcome:
    """Replay a night with the source in ``tree``."""
    start = time.monotonic()
    story = locate_story(night)
    with tempfile.TemporaryDirectory(prefix="rapid-mutant-") as folder:
        try:
            result = subprocess.run(
                [sys.executable, "-c", REPLAY_PROGRAM, night, str(Path(folder) / "system"), str(stall_s), story],
                cwd=tree,
                env=os.environ | {"PYTHONPATH": str(tree)},  # The roles do not import from their current folder.
                capture_output=True,
                text=True,
                timeout=NIGHT_TIMEOUT_S,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return Outcome(True, f"not over after {NIGHT_TIMEOUT_S:.0f} s", time.monotonic() - start)
    seconds = time.monotonic() - start
    if result.returncode == 0:
        return Outcome(False, "", seconds)
    if result.returncode == 3:
        return Outcome(True, result.stdout.strip().rpartition("\n")[2], seconds)
    message = next((line for line in reversed(result.stderr.splitlines()) if line[:1].isalpha()), "no message")
    return Outcome(True, f"{DOES_NOT_RUN}: {message}"[:200], seconds)


def replay_with_retry(tree: Path, night: str, stall_s: float) -> Outcome:
    """Replay a night, and repeat it once if the system did not start, which can happen on a busy machine."""
    outcome = replay_with(tree, night, stall_s)
    return replay_with(tree, night, stall_s) if outcome.why.startswith(DOES_NOT_RUN) else outcome


def main() -> int:
    """Run the mutants, and return 1 if any survives."""
    parser = argparse.ArgumentParser(prog="make mutants", description=__doc__)
    parser.add_argument("--only", default="", help="run only mutants whose name contains this text")
    parser.add_argument("--stall", type=float, default=45.0, help="a night fails after this time without progress [s]")
    parser.add_argument("--no-control", action="store_true", help="skip the control run with the unchanged source")
    parser.add_argument("--thorough", action="store_true", help="all nights, not only those that each mutant names")
    arguments = parser.parse_args()
    mutants = [mutant for mutant in read_mutants() if arguments.only in mutant.name]
    if not mutants:
        parser.error(f"--only {arguments.only}: no mutant has that name")
    rows, survived = [], []
    with tempfile.TemporaryDirectory(prefix="rapid-mutants-") as scratch:
        trees = Path(scratch)
        copy_and_mutate(trees / "control", None)
        for night in sorted({night for mutant in mutants for night in mutant.nights}):
            if locate_story(night).exists() or not arguments.no_control:
                outcome = replay_with_retry(trees / "control", night, 180.0)
                print(f"{'control':44} {night:16} {outcome.why or 'passed'} ({outcome.seconds:.0f} s)", flush=True)
                if outcome.is_caught:
                    print(f"the night {night} fails without any mutant, so it proves nothing", file=sys.stderr)
                    return 2
        for index, mutant in enumerate(mutants):
            tree = trees / str(index)
            copy_and_mutate(tree, mutant)
            others = [night for night in story_names() if night not in mutant.nights] if arguments.thorough else []
            for night in [*mutant.nights, *others]:
                outcome = replay_with_retry(tree, night, arguments.stall)
                if outcome.is_caught:
                    rows.append((mutant.name, night, outcome))
                    print(f"{mutant.name:44} {night:16} {outcome.why} ({outcome.seconds:.0f} s)", flush=True)
                    break
            else:
                survived.append(mutant.name)
                print(f"{mutant.name:44} SURVIVED", flush=True)
            shutil.rmtree(tree)
    print("\n| mutant | caught by | how |\n|---|---|---|")
    for name, night, outcome in rows:
        print(f"| {name} | {night} | {outcome.why} |")
    print(f"\n{len(rows)} of {len(mutants)} caught" + (f"; survived: {', '.join(survived)}" if survived else ""))
    return 1 if survived else 0


if __name__ == "__main__":
    sys.exit(main())
