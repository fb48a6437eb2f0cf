"""Read the JSON files that the publish role has written for RubinTV and for the pointing script."""

import json
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from rapid.stores.results.models import DetectorState, ExposureSummary
from replay.recording.models import OutputTable
from replay.recording.outputs.tables import make_table

STATES = frozenset(DetectorState)


def read_files(folder: Path, summaries: Sequence[ExposureSummary]) -> Iterator[OutputTable]:
    """Yield each exposure's rows, and the other entries of each file. The folder has the name of its destination."""
    for path in sorted(folder.rglob("*.json")):
        key = path.relative_to(folder).as_posix()
        exposure_by_row: dict[str, int] = {}
        for summary in summaries:
            if str(summary.day_obs) in key.replace("-", ""):
                exposure_by_row.setdefault(str(summary.seq_num), summary.exposure)
        yield from _split_document(folder.name, key, json.loads(path.read_bytes()), exposure_by_row)


def _split_document(
    destination: str, key: str, document: Mapping[str, Any], exposure_by_row: Mapping[str, int]
) -> Iterator[OutputTable]:
    rest = {}
    for name, entry in document.items():
        if name in exposure_by_row:
            row = {column: _label_fold_out(cell) for column, cell in entry.items()}
            yield make_table(destination, key, exposure_by_row[name], {"": row})
        else:
            rest[name] = entry
    if rest:
        yield make_table(destination, key, None, {"": rest})


def _label_fold_out(cell: Any) -> Any:
    """Make the label of a fold-out the value of its column, unless it only counts the entries."""
    if not isinstance(cell, dict):
        return cell
    entries = {name: _drop_reason(entry) for name, entry in cell.items()}
    label = entries.pop("DISPLAY_VALUE", "")
    return entries if str(label).isdecimal() else entries | {"": label}


def _drop_reason(entry: Any) -> Any:
    """Return a detector's state without its reason, which names the paths and workers of one run."""
    state = str(entry).partition(": ")[0]
    return state if state in STATES else entry
