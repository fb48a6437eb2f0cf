"""`rapid status FOLDER`: say what the running system has made of every file in a folder."""

from collections import Counter
from pathlib import Path

from rapid.base.text.plurals import pluralize
from rapid.cli.camera.new import describe_other_files, find_raws
from rapid.cli.raw_search import open_locator
from rapid.cli.stores import Stores
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import NOT_A_RAW_CODES
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.stacks import find_repetition
from rapid.stores.results.models import DetectorState, DetectorStatus


def describe_folder(folder: Path, stores: Stores) -> list[str]:
    """Return a line for each raw that is not used and for each guess, followed by the counts."""
    camera, others = stores.camera, list[Path]()
    locator = open_locator(stores, [folder])
    quarantined = {split_uri(raw.uri)[0]: raw for raw in stores.results.quarantined(camera.name, limit=None)}
    lines, counts, guesses = [], Counter[str](), dict[str, Path]()
    paths = find_raws([folder], camera, skipped=[stores.settings.data], others=others)
    files = {path: inspect_file(str(path), kind=FileKind.RAW, camera=camera) for path in paths}
    headers = {path: file.header if file else None for path, file in files.items()}
    for path, header in headers.items():
        outcome, reason = "waiting", "it is incomplete, or has no result yet"
        if record := quarantined.get(str(path)):
            outcome, reason = "skipped" if record.code in NOT_A_RAW_CODES else "refused", record.reason
        elif repetition := find_repetition(header, headers.values()):
            outcome, reason = "skipped", repetition.message
        elif header:
            info = locator.assign_id(header)
            measured = locator.list_measured(info.exposure_id, detector=None if header.parts else info.detector)
            if any(locator.locate(raw) == str(path) for raw in measured):
                outcome = "used"
                guesses.setdefault(info.assumption or "", path)
            elif measured:
                outcome, reason = "merged", f"exposure {info.exposure_id} was processed from another file"
            elif status := _find_lost_detector(stores, info):
                outcome, reason = "dropped" if status.is_dropped else "failed", status.reason or ""
        counts[outcome] += 1
        if outcome != "used":
            lines.append(f"{outcome} {path.relative_to(folder)}: {reason}")
    lines += [f"{path.relative_to(folder)} and similar files: {guess}" for guess, path in guesses.items() if guess]
    totals = ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common())
    return [
        *lines,
        *describe_other_files(others, limit=len(others)),
        f"{pluralize(counts.total(), 'raw')}: {totals or 'none'}",
    ]


def _find_lost_detector(stores: Stores, info: ExposureInfo) -> DetectorStatus | None:
    """Return the status of a raw's detector if its job has ended without a result."""
    summary = stores.results.latest_summary(info.camera, info.exposure_id)
    status = summary.detectors.get(info.detector) if summary else None
    return status if status and (status.is_dropped or status.state is DetectorState.FAILED) else None
