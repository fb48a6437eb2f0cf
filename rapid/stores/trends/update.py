"""Write the metrics of queued results into the trend arrays, within one transaction."""

import json
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import numpy as np
import sqlalchemy as sa
from numpy.typing import NDArray

from payloads.trend.channels import Channels
from payloads.trend.comparable import SeriesIdentity, TrendedValues, by_series, extract_trended_values
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.schema import detector_result, exposure_summary
from rapid.stores.results.sql import cast_to_text, insert_for, to_naive_utc
from rapid.stores.results.trend_schema import trend_series, trend_values
from rapid.stores.trends.arrays import ITEM_BYTES, patch_array
from rapid.stores.trends.channels import load_channels, save_channels

_SERIES = trend_series.c
_VALUES = trend_values.c


class BatchColumns(NamedTuple):
    """The columns that the results of one exposure have in common."""

    camera: str
    exposure: int
    run: str
    pipeline: str


class TrendWriter:
    """Writes the metrics of queued results, in a transaction that locks out other writers."""

    def __init__(self, connection: sa.Connection) -> None:
        self._connection = connection
        self._insert = insert_for(connection.dialect)
        self._channels: dict[str, Channels] = {}

    def run(self, entries: Sequence[sa.Row[Any]]) -> None:
        """Write the metrics of the queued results into the arrays."""
        batches: dict[BatchColumns, set[int]] = {}
        for entry in entries:
            batches.setdefault(BatchColumns(entry.camera, entry.exposure, entry.run, entry.pipeline), set()).add(
                entry.detector
            )
        n_saved_channels: dict[str, int] = {}
        for batch, detectors in batches.items():
            if batch.camera not in self._channels:
                channels = self._channels[batch.camera] = load_channels(self._connection, batch.camera)
                n_saved_channels[batch.camera] = len(channels)
            self._update_batch(batch, detectors)
        for camera, channels in self._channels.items():
            save_channels(self._connection, camera, channels, n_saved=n_saved_channels[camera])

    def _update_batch(self, batch: BatchColumns, detectors: set[int]) -> None:
        results = self._read_results(batch, detectors)
        channels = self._channels[batch.camera]
        # All positions of these detectors are cleared first, which removes values that a result no longer has.
        positions_to_clear = np.array([row.position for row in channels.rows if row.detector in detectors], np.int64)
        numbers = by_series(self._extract_numbers(batch, results), channels)
        stored_arrays = self._read_stored_arrays(batch)
        series_ids = ensure_series(self._connection, batch.camera, batch.run, batch.pipeline, numbers)
        day_obs = results[0].day_obs if results else exposure_id_to_day_obs(batch.exposure)
        taken_at = min((begin for result in results if (begin := to_naive_utc(result.begin)) is not None), default=None)
        rows: list[dict[str, Any]] = [
            {
                "series": series_ids[key],
                "exposure": batch.exposure,
                "day_obs": day_obs,
                "taken_at": taken_at,
                "packed": patch_array(
                    _blank_positions(stored_arrays.pop(series_ids[key], None), positions_to_clear), positions, values
                ),
            }
            for key, (positions, values) in numbers.items()
        ]
        changed_series = {series_ids[key] for key in numbers} | self._clear(
            batch.exposure, stored_arrays, positions_to_clear
        )
        self._write(rows)
        mark_unsearched(self._connection, changed_series, day_obs)

    def _clear(self, exposure: int, stored_arrays: dict[int, bytes], positions_to_clear: NDArray[np.int64]) -> set[int]:
        """Clear some channels in the stored arrays of series that the new results lack; return the changed series."""
        changed_series = set()
        for series, packed in stored_arrays.items():
            emptied = _blank_positions(packed, positions_to_clear)
            if emptied == packed:
                continue
            changed_series.add(series)
            is_same_row = sa.and_(_VALUES.series == series, _VALUES.exposure == exposure)
            if np.isfinite(np.frombuffer(emptied or b"", "<f4")).any():
                self._connection.execute(trend_values.update().where(is_same_row).values(packed=emptied))
            else:
                self._connection.execute(trend_values.delete().where(is_same_row))
        return changed_series

    def _write(self, rows: list[dict[str, Any]]) -> None:
        if not rows:
            return
        statement: Any = self._insert(trend_values)
        new = statement.excluded
        updates = {
            "packed": new.packed,
            "day_obs": new.day_obs,
            "taken_at": sa.func.coalesce(new.taken_at, _VALUES.taken_at),
        }
        self._connection.execute(
            statement.on_conflict_do_update(index_elements=["series", "exposure"], set_=updates), rows
        )

    def _read_results(self, batch: BatchColumns, detectors: set[int]) -> list[DetectorResult]:
        columns = detector_result.c
        query = sa.select(cast_to_text(columns.document)).filter_by(**batch._asdict())
        rows = self._connection.execute(query.where(columns.detector.in_(detectors)).order_by(columns.detector))
        return [DetectorResult.model_validate_json(row.document) for row in rows]

    def _extract_numbers(self, batch: BatchColumns, results: Sequence[DetectorResult]) -> list[TrendedValues]:
        info = self._summary_info(batch) if any(result.begin is None for result in results) else {}
        return [extract_trended_values(result, info, is_build=bool(result.provenance.inputs)) for result in results]

    def _summary_info(self, batch: BatchColumns) -> dict[str, Any]:
        query = sa.select(cast_to_text(exposure_summary.c.document)).filter_by(**batch._asdict())
        row = self._connection.execute(query.where(exposure_summary.c.newest)).first()
        info = json.loads(row.document).get("info") if row else None
        return info if isinstance(info, dict) else {}

    def _read_stored_arrays(self, batch: BatchColumns) -> dict[int, bytes]:
        camera, exposure, run, pipeline = batch
        rows = self._connection.execute(
            sa.select(_VALUES.series, _VALUES.packed)
            .join(trend_series, _SERIES.id == _VALUES.series)
            .where(
                _VALUES.exposure == exposure, _SERIES.camera == camera, _SERIES.run == run, _SERIES.pipeline == pipeline
            )
        )
        return {row.series: bytes(row.packed) for row in rows}


def _blank_positions(packed: bytes | None, positions_to_clear: NDArray[np.int64]) -> bytes | None:
    if packed is None:
        return None
    positions = positions_to_clear[positions_to_clear < len(packed) // ITEM_BYTES]
    return patch_array(packed, positions, np.full(len(positions), np.nan))


def ensure_series(
    connection: sa.Connection, camera: str, run: str, pipeline: str, keys: Iterable[SeriesIdentity]
) -> dict[SeriesIdentity, int]:
    """Return the ids of a pipeline's series, and create those that are missing."""
    statement = sa.select(_SERIES.id, _SERIES.metric, _SERIES.image_type, _SERIES.condition).where(
        _SERIES.camera == camera, _SERIES.run == run, _SERIES.pipeline == pipeline
    )

    def read_ids() -> dict[SeriesIdentity, int]:
        return {(row.metric, row.image_type, row.condition): row.id for row in connection.execute(statement)}

    ids = read_ids()
    missing = [key for key in keys if key not in ids]
    if missing:
        shared = {"camera": camera, "run": run, "pipeline": pipeline}
        rows = [
            {**shared, "metric": metric, "image_type": image_type, "condition": condition}
            for metric, image_type, condition in missing
        ]
        connection.execute(trend_series.insert(), rows)
        ids = read_ids()
    return ids


def mark_unsearched(connection: sa.Connection, series: set[int], day_obs: int) -> None:
    """Mark some series as not yet searched for changes, from a day on."""
    if series:
        earliest = sa.case((_SERIES.unwatched_day < day_obs, _SERIES.unwatched_day), else_=day_obs)
        connection.execute(trend_series.update().where(_SERIES.id.in_(series)).values(unwatched_day=earliest))
