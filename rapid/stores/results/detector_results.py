"""The results of single detectors in the results store."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from typing import Any

import sqlalchemy as sa

from rapid.base.runtime.mappings import drop_keys, drop_none
from rapid.documents import Scalar
from rapid.stores.results import schema
from rapid.stores.results.afterburner import OutdatedError, join_results, keep_joined, with_step_metrics
from rapid.stores.results.calib_uses import record_result_uses
from rapid.stores.results.damaged_rows import read_results
from rapid.stores.results.due_jobs import mark_result
from rapid.stores.results.models import IMPORTED_PIPELINE, DetectorResult, ExposureSummary
from rapid.stores.results.nights import without_index
from rapid.stores.results.raw_changes import lock_changes
from rapid.stores.results.schema import BATCH_COLUMNS
from rapid.stores.results.sql import JsonText, SqlStore, cast_to_text, match_values, record_to_row, upsert
from rapid.stores.results.trend_schema import queue_for_trends
from rapid.stores.results.written_exposures import mark_written

# These statements are built once, because they run for every CCD and building takes longer than executing them.
_RESULT_KEYS = (*BATCH_COLUMNS, "detector")
_RESULT = schema.detector_result.c
_RESULT_ID = sa.select(_RESULT.id).where(*(_RESULT[name] == sa.bindparam(name) for name in _RESULT_KEYS))
_LOCK_RESULT = _RESULT_ID.with_only_columns(
    cast_to_text(_RESULT.document),
    cast_to_text(_RESULT.areas, "areas"),
    cast_to_text(_RESULT.calib_trials, "calib_trials"),
    _RESULT.has_expired_details,
    _RESULT.raw_revision,
    _RESULT.exposure,
    _RESULT.detector,
).with_for_update()
_IS_MEASURED = _RESULT.pipeline != IMPORTED_PIPELINE


@cache
def _select_results(*names: str, visible: tuple[sa.ColumnElement[bool], ...]) -> sa.Select[Any]:
    """Return the query for results, with a parameter for each of some columns."""
    conditions = (_RESULT[name] == sa.bindparam(name) for name in names)
    return sa.select(*_LOCK_RESULT.selected_columns).where(*conditions, *visible).order_by(_RESULT.detector, _RESULT.id)


_RESULTS_OF_BATCH = _select_results(*BATCH_COLUMNS, visible=())


def identify_batch(summary: ExposureSummary) -> dict[str, Any]:
    """Return the values of `BATCH_COLUMNS` for a summary."""
    return {name: getattr(summary, name) for name in BATCH_COLUMNS}


class DetectorResultStore(SqlStore):
    """The part of `rapid.stores.results.store.ResultsStore` that keeps the results of single detectors."""

    def __init__(self, engine: sa.Engine, *, with_imported: bool = False) -> None:
        super().__init__(engine)
        self._visible_results = () if with_imported else (_IS_MEASURED,)

    def put_result(self, result: DetectorResult) -> None:
        """Write a detector's result; it replaces an older one of the same run, exposure, pipeline and detector.

        Metrics that an afterburner (a slower pipeline that runs later) has added stay if both come from the same image.

        Raises
        ------
        OutdatedError
            Raised if its raw has been replaced, or its image type corrected, since it was read.
        """
        with self._begin_result() as connection:
            changes = lock_changes(connection, result.camera, result.exposure)
            is_outdated = result.pipeline in changes.retired or not changes.is_of_current_raw(result)
            if is_outdated and result.run == "prompt":
                raise OutdatedError("its raw has changed meanwhile")

            stored = self._stored_result(connection, result, pipeline=result.pipeline)
            self._write_result(connection, result if stored is None else keep_joined(result, stored))
            mark_result(connection, result)

    def join_result(self, after: DetectorResult, *, pipeline: str) -> DetectorResult:
        """Add an afterburner's numbers to the result of their detector, in one transaction; return that result.

        Parameters
        ----------
        after
            The afterburner's own numbers, as for `rapid.stores.results.afterburner.join_results`.

        Raises
        ------
        AfterburnerMergeError
            Raised if there is no such result, or if the afterburner measured another one.
        """
        with self._begin_result() as connection:
            stored = self._stored_result(connection, after, pipeline=pipeline)
            if stored is None:
                raise OutdatedError(f"exposure {after.exposure} has no {pipeline} of detector {after.detector}")
            joined = join_results(stored, after)
            self._write_result(connection, joined)
        return joined

    def put_step_metrics(self, summary: ExposureSummary, values: Mapping[int, Mapping[str, Scalar]]) -> None:
        """Add the values of a focal-plane step to the results of a summary, by detector, in one transaction."""
        with self._begin_result() as connection:
            for detector in sorted(values):
                rows = connection.execute(_LOCK_RESULT, identify_batch(summary) | {"detector": detector}).fetchall()
                for stored in read_results(rows):
                    self._write_result(connection, with_step_metrics(stored, values[detector]))

    @contextmanager
    def _begin_result(self) -> Iterator[sa.Connection]:
        with self._begin("cannot write detector_result") as connection:
            if self.engine.dialect.name != "postgresql":
                connection.exec_driver_sql("BEGIN IMMEDIATE")  # takes SQLite's single write lock
            yield connection

    @staticmethod
    def _stored_result(connection: sa.Connection, reference: DetectorResult, *, pipeline: str) -> DetectorResult | None:
        """Return the stored result of a run, exposure, pipeline and detector, locked until the transaction ends."""
        key = {name: getattr(reference, name) for name in _RESULT_KEYS} | {"pipeline": pipeline}
        results = read_results(connection.execute(_LOCK_RESULT, key).fetchall())
        return results[0] if results else None

    @staticmethod
    def _write_result(connection: sa.Connection, result: DetectorResult) -> None:
        table = schema.detector_result
        row = record_to_row(
            table,
            result,
            areas=JsonText.of(result.areas),
            calib_trials=JsonText.of(result.calib_trials),
            document=JsonText.of(result, without={"areas", "calib_trials", "has_expired_details", "raw_revision"}),
        )
        upsert(connection, table, [row], _RESULT_KEYS)
        # A separate query, because SQLite below 3.35 has no RETURNING.
        result_key = connection.execute(_RESULT_ID, {name: row[name] for name in _RESULT_KEYS}).scalar_one()
        record_result_uses(connection, result_key, result)
        queue_for_trends(connection, result)
        mark_written(connection, result.camera, [result.exposure])

    def results(
        self,
        exposure: int,
        *,
        camera: str | None = None,
        run: str | None = None,
        pipeline: str | None = None,
        detector: int | None = None,
    ) -> list[DetectorResult]:
        """Return the detector results of an exposure, by detector."""
        values = {"exposure": exposure, "camera": camera, "run": run, "pipeline": pipeline, "detector": detector}
        given = drop_none(values)
        return read_results(self._fetch(_select_results(*given, visible=self._visible_results), given))

    def read_all_results(
        self, summary: ExposureSummary, detectors: Iterable[int] | None = None
    ) -> list[DetectorResult]:
        """Return the results of a summary's batch, or of some of its detectors, whether or not the summary counts them."""
        return self._read_batch(identify_batch(summary), detectors)

    def results_of(self, summary: ExposureSummary) -> list[DetectorResult]:
        """Return the detector results of a summary's batch, except those of detectors that were excluded afterwards."""
        set_aside = summary.set_aside
        return [result for result in self.read_all_results(summary) if result.detector not in set_aside]

    def read_metric(self, summary: ExposureSummary, metric: str) -> dict[int, Any]:
        """Return one metric of a summary's batch by detector. The database extracts it, so no result is decoded."""
        statement = _RESULTS_OF_BATCH.with_only_columns(_RESULT.detector, _RESULT.document["metrics", metric])
        return drop_keys(dict(map(tuple, self._fetch(statement, identify_batch(summary)))), summary.set_aside)

    def read_detector_names(self, summary: ExposureSummary) -> dict[int, str]:
        """Return the names of the detectors that have a result in a summary's batch."""
        statement = _RESULTS_OF_BATCH.with_only_columns(_RESULT.detector, _RESULT.document["detector_name"])
        return drop_keys(dict(map(tuple, self._fetch(statement, identify_batch(summary)))), summary.set_aside)

    def _read_batch(self, batch: dict[str, Any], detectors: Iterable[int] | None = None) -> list[DetectorResult]:
        statement = _RESULTS_OF_BATCH if detectors is None else _RESULTS_OF_BATCH.where(_RESULT.detector.in_(detectors))
        return self._decode_batch(batch, self._fetch(statement, batch))

    def _decode_batch(self, _batch: dict[str, Any], rows: Iterable[Any], /) -> list[DetectorResult]:
        return read_results(rows)

    def night_results(
        self, camera: str, day_obs: int, *, detector: int, pipeline: str | None = None, run: str = "prompt"
    ) -> list[DetectorResult]:
        """Return a detector's results of a night, in the order of the exposures: the history of its metrics."""
        columns = schema.detector_result.c
        conditions = match_values(
            (columns.camera, camera),
            (columns.day_obs, day_obs),
            (columns.detector, detector),
            (columns.run, run),
            (columns.pipeline, pipeline),
        )
        selected = (
            cast_to_text(columns.document),
            cast_to_text(columns.calib_trials, "calib_trials"),
            columns.has_expired_details,
            columns.exposure,
            columns.detector,
        )
        statement = sa.select(*selected).where(*conditions, *self._visible_results)
        return read_results(self._fetch(statement.order_by(without_index(columns.exposure), columns.pipeline)))

    def list_without_areas(self, summary: ExposureSummary, exposures: Collection[int]) -> set[int]:
        """Return those of some exposures whose areas have expired, in the run and the pipeline of a summary."""
        if not exposures:
            return set()
        statement = sa.select(_RESULT.exposure).filter_by(
            camera=summary.camera, run=summary.run, pipeline=summary.pipeline, has_expired_details=True
        )
        statement = statement.where(_RESULT.exposure.in_(exposures), _RESULT.areas.is_(None))
        return {row.exposure for row in self._fetch(statement.distinct())}

    def finished_detectors(self, camera: str, exposure: int, *, run: str = "prompt") -> dict[str, frozenset[int]]:
        """Return the detectors of an exposure that have a result, by pipeline, so that they are not enqueued again."""
        columns = schema.detector_result.c
        rows = self._fetch(
            sa.select(columns.pipeline, columns.detector).where(
                columns.camera == camera, columns.exposure == exposure, columns.run == run, *self._visible_results
            )
        )
        by_pipeline: dict[str, set[int]] = {}
        for row in rows:
            by_pipeline.setdefault(row.pipeline, set()).add(row.detector)
        return {pipeline: frozenset(detectors) for pipeline, detectors in by_pipeline.items()}
