"""One night in RubinTV's tables, kept in memory while it may still change."""

import json
import threading
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.rubin.rubintv.decide import (
    Precedence,
    QueuedExposure,
    Row,
    find_product,
    get_precedence,
    make_row,
    merge_rows,
)
from rapid.rubin.rubintv.models import CameraSpec, RubinTVConfig
from rapid.stores.nightlog.night import Night, keep_only_reported_metrics
from rapid.stores.results.models import ExposureSummary


@dataclass
class _ExposureRows:
    seq_num: int
    versions: dict[str, int] = field(default_factory=dict)
    """Version of the summary behind its rows, by pipeline; 0 before the first summary."""

    precedences: dict[str, Precedence] = field(default_factory=dict)
    """Precedence by pipeline."""

    rows: dict[str, dict[str, Row]] = field(default_factory=dict)
    """Rows by camera and pipeline."""

    begin: datetime | None = None
    end: datetime | None = None

    summaries: dict[str, ExposureSummary] = field(default_factory=dict)
    """Reduced summaries for the night's report, by pipeline."""

    def get_rows(self, camera: str) -> dict[str, Row]:
        """Return a camera's rows by pipeline, in descending order of precedence."""
        rows = self.rows.get(camera, {})
        return {pipeline: rows[pipeline] for pipeline in sorted(rows, key=self.precedences.__getitem__, reverse=True)}


class PublishedNight:
    """The rows of a night, for every camera of the catalogue. Thread-safe.

    Only the rows and the few metrics that the night's report needs are kept, because a thousand full summaries of a
    large camera take almost 1 GB.
    """

    def __init__(self, catalogue: RubinTVConfig, day_obs: int) -> None:
        self.day_obs = day_obs
        self._catalogue = catalogue
        self._exposures: dict[int, _ExposureRows] = {}
        self._batches_with_rows: dict[str, set[tuple[int, str]]] = {camera.name: set() for camera in catalogue.cameras}
        self._lock = threading.Lock()

    def put(self, update: ExposureSummary | QueuedExposure) -> bool:
        """Add a summary, or an exposure without one; return whether anything changed.

        An older version than the stored one is ignored. The same version is applied, because it may have new products.
        """
        is_queued = isinstance(update, QueuedExposure)
        version = 0 if isinstance(update, QueuedExposure) else update.version
        rows = {
            camera.name: make_row(self._catalogue, camera, update)
            for camera in self._catalogue.cameras
            if camera.rows == "all" or (isinstance(update, ExposureSummary) and has_channel_product(camera, update))
        }
        precedence, metadata = get_precedence(update), StoredMetadata(update.info)
        with self._lock:
            exposure = self._exposures.setdefault(update.exposure, _ExposureRows(update.seq_num))
            stored_version = exposure.versions.get(update.pipeline)
            if stored_version is not None and (stored_version > version or (is_queued and stored_version == version)):
                return False
            exposure.versions[update.pipeline] = version
            exposure.precedences[update.pipeline] = precedence
            if metadata.begin is not None and metadata.end is not None:
                exposure.begin, exposure.end = metadata.begin.replace(tzinfo=None), metadata.end.replace(tzinfo=None)
            if isinstance(update, ExposureSummary):
                exposure.summaries[update.pipeline] = keep_only_reported_metrics(update)
            for camera in self._catalogue.cameras:
                camera_rows = exposure.rows.setdefault(camera.name, {})
                camera_rows.pop(update.pipeline, None)
                self._batches_with_rows[camera.name].discard((update.exposure, update.pipeline))
                if camera.name in rows:
                    camera_rows[update.pipeline] = rows[camera.name]
                    self._batches_with_rows[camera.name].add((update.exposure, update.pipeline))
        return True

    def remove(self, exposure_id: int, pipeline: str) -> None:
        """Forget what a pipeline has made of an exposure."""
        with self._lock:
            if exposure := self._exposures.get(exposure_id):
                exposure.versions.pop(pipeline, None)
                exposure.precedences.pop(pipeline, None)
                exposure.summaries.pop(pipeline, None)
                for camera, rows in exposure.rows.items():
                    rows.pop(pipeline, None)
                    self._batches_with_rows[camera].discard((exposure_id, pipeline))

    @property
    def n_exposures(self) -> int:
        """The number of exposures."""
        return len(self._exposures)

    def has(self, exposure: int, pipeline: str) -> bool:
        """Whether there is anything from a pipeline for an exposure."""
        with self._lock:
            entry = self._exposures.get(exposure)
            return entry is not None and pipeline in entry.versions

    def has_rows(self, camera: str) -> bool:
        """Whether a camera's table has any row. Unlike `get_rows`, it is quick enough to be asked for each summary."""
        with self._lock:
            return bool(self._batches_with_rows[camera])

    def get_rows(self, camera: str) -> dict[str, Row]:
        """Return the rows of a camera's table, by sequence number as text, in order.

        Exposures from different controllers (the letter in the observation id) can have the same sequence number. The
        table then shows the one with the smaller id, which is the one that the observatory's control system took.
        """
        with self._lock:
            entries = [
                (exposure.seq_num, exposure_id, exposure.get_rows(camera), self._measure_gap_s(exposure_id))
                for exposure_id, exposure in self._exposures.items()
            ]
        table: dict[str, Row] = {}
        gap_columns = [
            column.name
            for spec in self._catalogue.cameras
            if spec.name == camera
            for column in self._catalogue.get_columns(spec)
            if column.kind == "gap"
        ]
        for seq_num, _, rows, gap_s in sorted(entries, key=lambda entry: entry[:2]):
            if rows:
                gap_cells: Row = {} if gap_s is None else dict.fromkeys(gap_columns, gap_s)
                table.setdefault(str(seq_num), merge_rows(rows) | gap_cells)
        return table

    def _measure_gap_s(self, exposure_id: int) -> float | None:
        """Return the time from the end of the preceding exposure to the start of this one; None if either is unknown."""
        begin, previous = self._exposures[exposure_id].begin, self._exposures.get(exposure_id - 1)
        if begin is None or previous is None or previous.end is None:
            return None
        return round((begin - previous.end).total_seconds(), 2)

    def summarise(self) -> Night:
        """Return the data for the night's report."""
        with self._lock:
            return Night.of(summary for exposure in self._exposures.values() for summary in exposure.summaries.values())

    def document(self, camera: str) -> bytes:
        """Return the present ``metadata.json`` of a camera.

        Raises
        ------
        ValueError
            Raised for a number that JSON cannot express. The old document then stays, because an invalid one would
            break the readers.
        """
        return dump(self.get_rows(camera))


def dump(document: Any) -> bytes:
    """Return strict JSON, in UTF-8 and without NaN."""
    return json.dumps(document, allow_nan=False, ensure_ascii=False, separators=(",", ":")).encode()


def has_channel_product(camera: CameraSpec, summary: ExposureSummary) -> bool:
    """Whether a summary has a product for one of a camera's channels."""
    return any(find_product(spec, summary) is not None for spec in camera.channels.values())
