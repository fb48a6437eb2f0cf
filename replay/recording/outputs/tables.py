"""Turn any JSON that was sent into the tables of a recording, without knowing its fields."""

import re
import zlib
from collections.abc import Iterator, Mapping
from dataclasses import fields
from typing import Any

from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.ids import day_obs_to_datetime
from rapid.stores.results.models import DetectorStatus, ExposureSummary, GatherReason, Scalar
from replay.recording.models import OutputTable
from replay.recording.outcome import round_for_recording

MAX_KEPT_ROWS = 12
"""Number of a table's rows whose values are kept. An exposure of LSSTCam has 3400 rows for each store of metrics."""

PROVENANCE_FIELD = re.compile(
    r"(.*[_/])?(version|hash|sha256|payloads|afterburner_metrics|calib_id)|calibs|(.*/)?(provenance|products)/.*"
)
"""The fields that change with each release or each run, although the results do not."""


def remove_timing(summary: ExposureSummary) -> ExposureSummary:
    """Return a summary without whatever depends on when, where and how fast it was made."""
    stamp_fields = {field.name for field in fields(ArrivalStamp)}
    detectors = {number: DetectorStatus(state=status.state) for number, status in summary.detectors.items()}

    return summary.model_copy(
        update={
            "info": drop_keys(summary.info, stamp_fields),
            "detectors": detectors,
            "version": 1,
            "token": 0,
            "reason": GatherReason.COMPLETE,
            "timings": {},
            "gathered_at": day_obs_to_datetime(summary.day_obs),
        }
    )


def make_table(destination: str, name: str, exposure: int | None, rows: Mapping[str, Any]) -> OutputTable:
    """Return the recorded form of some JSON documents, which are given by the names of their rows."""
    names = sorted(rows)
    n_kept = min(len(names), MAX_KEPT_ROWS)
    kept = [names[index * len(names) // n_kept] for index in range(n_kept)]
    cells = [dict(_list_cells(rows[row], "")) for row in kept]

    columns: dict[str, Scalar | tuple[Scalar, ...]] = {}
    for column in sorted({column for row in cells for column in row}):
        values = tuple(row.get(column) for row in cells)
        columns[column] = values[0] if len(set(values)) == 1 else values

    all_rows = ""
    if n_kept < len(names):
        all_rows = f"{len(names)} rows with the checksum {zlib.crc32(' '.join(names).encode()):08x}"
    return OutputTable(
        destination=destination, name=name, exposure=exposure, rows=tuple(kept), all_rows=all_rows, columns=columns
    )


def _list_cells(value: Any, path: str) -> Iterator[tuple[str, Scalar]]:
    if isinstance(value, list | tuple):
        value = dict(enumerate(value))
    if isinstance(value, Mapping):
        for name, part in value.items():
            yield from _list_cells(part, f"{path}/{name}".strip("/"))
    elif value is not None and not PROVENANCE_FIELD.fullmatch(path):
        yield path, round_for_recording(value)
