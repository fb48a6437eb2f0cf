"""`make skies`: score the verdicts on real frames, and list those whose result differs from the recorded one.

The exit status is 1 if a result differs, verdicts are inconsistent or a set fails, and 2 if nothing could be scored.
"""

import argparse
import sys
import tempfile
from collections import Counter
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import yaml

from tests.run_all import CACHE
from tests.skies.consistency import MAX_ADVISED_FRACTION, advises_too_often
from tests.skies.labels import FOLDER, FrameSet, load_sets
from tests.skies.observe import observe
from tests.skies.pixels import MissingPixelsError, PixelSource
from tests.skies.score import Score, score_set
from tests.skies.storage import score_storage
from tests.support.fork_server import ForkedProcess, start_roles_with
from tests.support.leftovers import stop_leftovers


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m tests.skies", description=__doc__)
    add = parser.add_argument
    add("names", nargs="*", metavar="SET", help="The sets to score; all by default.")
    add("--copies", type=Path, action="append", default=[], help="A folder of files or clones; nothing is downloaded.")
    add("--cache", type=Path, default=CACHE / "rapid-skies", help="The folder for downloaded files.")
    add("--labels", type=Path, default=FOLDER, help="The folder with sets/ and recorded.yaml.")
    add("--jobs", type=int, default=2, help="The number of sets that run at a time.")
    add("--accept", action="store_true", help="Record the results of this run.")
    add("--fail-on-skip", action="store_true", help="Fail if the files of a set cannot be had.")
    return parser


def run_set(frame_set: FrameSet, source: PixelSource) -> Score:
    """Score one set. A failure is counted, and leaves no results."""
    try:
        files = source.provide(frame_set)
        with tempfile.TemporaryDirectory(prefix="skies-") as folder:
            score = score_set(frame_set, *observe(frame_set, files, Path(folder)))
        with tempfile.TemporaryDirectory(prefix="skies-") as folder:
            stored = score_storage(frame_set, files, Path(folder))
        return Score(score.results | stored.results, score.texts, score.counts + stored.counts)
    except MissingPixelsError as error:
        print(f"{frame_set.name} is skipped: {error}", flush=True)
        return Score(counts=Counter(["sets skipped"]))
    except Exception as error:  # noqa: BLE001 - one set fails alone
        print(f"{frame_set.name} has failed: {error!r}", flush=True)
        return Score(counts=Counter(["sets failed"]))


def report_changes(name: str, score: Score, recorded: Mapping[str, str]) -> int:
    """Print the score of a set and the results that differ from the recorded ones; return their number."""
    print(f"{name}: {score.counts['right']} of {score.counts['labelled frames']} right", flush=True)
    changed = [file for file, result in score.results.items() if result != recorded.get(file)]
    for file in changed:
        print(f"  {file}: {recorded.get(file, 'not recorded')} -> {score.results[file]}. {score.texts.get(file, '')}")
    return len(changed)


def main(arguments: Sequence[str]) -> int:
    """Score the sets; return the exit status."""
    parser = make_parser()
    options = parser.parse_args(arguments)
    sets = load_sets(options.labels / "sets")
    if unknown := set(options.names) - sets.keys():
        parser.error(f"There is no set {min(unknown)}. The sets are {', '.join(sets)}.")

    names = options.names or list(sets)
    source = PixelSource(options.cache.expanduser(), [folder.expanduser() for folder in options.copies])
    record = options.labels / "recorded.yaml"
    recorded = yaml.safe_load(record.read_bytes()) if record.exists() else {}

    total: Counter[str] = Counter()
    with ThreadPoolExecutor(options.jobs) as pool:
        for name, score in zip(names, pool.map(lambda name: run_set(sets[name], source), names), strict=True):
            total.update(score.counts)
            if score.results:
                total["results changed"] += report_changes(name, score, recorded.get(name, {}))
                recorded[name] = score.results

    print(", ".join(f"{count} {what}" for what, count in total.items()))
    if not total["labelled frames"]:
        print("No frame could be scored.")
        return 2

    if options.accept:
        record.write_text(yaml.safe_dump(recorded, width=200))
    elif total["results changed"]:
        print("If these changes are intended, record them with --accept.")
        return 1
    is_inconsistent = bool(total["inconsistencies"])
    if not options.names and advises_too_often(total):
        print(f"More than {MAX_ADVISED_FRACTION:.0%} of the Good frames advise an action.")
        is_inconsistent = True
    return int(bool(is_inconsistent or total["sets failed"] or (options.fail_on_skip and total["sets skipped"])))


if __name__ == "__main__":
    with stop_leftovers(), start_roles_with(ForkedProcess):
        sys.exit(main(sys.argv[1:]))
