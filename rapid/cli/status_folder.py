"""`rapid status FOLDER`: say what the running system has made of every file in a folder."""

from collections import Counter
from functools import cache
from pathlib import Path

from rapid.base.text.plurals import pluralize
from rapid.cli.camera_new import describe_other_files, find_raws
from rapid.cli.stores import Stores
from rapid.definitions.exposure.detector_files import split_uri
from rapid.errors import NOT_A_RAW_CODES
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.exposure_numbers import SequenceNumberAssigner, make_enqueued_raws_reader
from rapid.outside.arrival.fingerprint import hash_uri
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.stores.results.raw_contents import format_raw_key


def describe_folder(folder: Path, stores: Stores) -> list[str]:
    """Return a line for each raw that is not used and for each guess, followed by the counts."""
    camera, others = stores.camera, list[Path]()
    read_night = cache(make_enqueued_raws_reader(stores.results, camera))
    numbers = SequenceNumberAssigner(camera, read_night)
    quarantined = {split_uri(raw.uri)[0]: raw for raw in stores.results.quarantined(camera.name, limit=None)}
    lines, counts, guesses = [], Counter[str](), dict[str, Path]()
    for path in find_raws([folder], camera, skipped=[stores.settings.data], others=others):
        outcome, reason = "waiting", "it is incomplete, or the head has not enqueued it"
        if record := quarantined.get(str(path)):
            outcome, reason = "skipped" if record.code in NOT_A_RAW_CODES else "refused", record.reason
        elif (file := inspect_file(str(path), kind=FileKind.RAW, camera=camera)) and file.header:
            raw = numbers.assign(file.header)
            enqueued = read_night(raw.info.day_obs).get(raw.info.exposure_id)
            versions = enqueued.contents if enqueued else {}
            if {hash_uri(part.uri) for part in (raw, *raw.parts)} & {one.uri_digest for one in versions.values()}:
                outcome = "used"
                guesses.setdefault(raw.info.assumption or "", path)
            elif format_raw_key((raw.info.detector, raw.info.is_guider)) in versions:
                outcome, reason = "merged", f"exposure {raw.info.exposure_id} was processed from another file"
        counts[outcome] += 1
        if outcome != "used":
            lines.append(f"{outcome} {path.relative_to(folder)}: {reason}")
    lines += [f"{path.relative_to(folder)} and similar files: {guess}" for guess, path in guesses.items() if guess]
    totals = ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common())
    return [*lines, *describe_other_files(others), f"{pluralize(counts.total(), 'raw')}: {totals or 'none'}"]
