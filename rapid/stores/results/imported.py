"""Store and remove measurements that were imported without pixels.

They are summaries of the run ``prompt`` with `IMPORTED_PIPELINE` as their pipeline, so they have baselines of their own.
Their changes are counted only by night, for the display. No summary is ever due for delivery to another system.
"""

from collections.abc import Collection, Iterable, Sequence
from typing import Any

import sqlalchemy as sa

from payloads.verdict.baselines import NightBaselines
from payloads.verdict.features.models import Features
from rapid.stores.results.changes_schema import increment_counter, night_change
from rapid.stores.results.due_schema import DueWork, mark_night
from rapid.stores.results.feature_schema import (
    BaselineSeries,
    exposure_features,
    make_baselines_row,
    make_features_row,
    night_baselines,
)
from rapid.stores.results.models import IMPORTED_PIPELINE, DetectorResult, ExposureSummary
from rapid.stores.results.schema import detector_result, exposure_summary
from rapid.stores.results.sql import JsonText, SqlStore, to_naive_utc, upsert
from rapid.stores.results.written_exposures import mark_written

RUN = "prompt"

_IDENTITY = ("camera", "run", "pipeline", "day_obs", "seq_num", "exposure", "image_type")
_TABLES_OF_EXPOSURES = (exposure_summary, detector_result, exposure_features)


def _make_row(record: ExposureSummary | DetectorResult, **columns: Any) -> dict[str, Any]:
    return {name: getattr(record, name) for name in _IDENTITY} | columns


class ImportedStore(SqlStore):
    """The imported measurements of one camera."""

    def __init__(self, engine: sa.Engine, camera: str) -> None:
        super().__init__(engine)
        self.series = BaselineSeries(camera, RUN, IMPORTED_PIPELINE)

    def _match(self, table: sa.Table, pipeline: str = IMPORTED_PIPELINE) -> sa.ColumnElement[bool]:
        return sa.and_(table.c.camera == self.series.camera, table.c.run == RUN, table.c.pipeline == pipeline)

    def list_processed(self, day_obs: int) -> frozenset[int]:
        """Return the exposures of a night that this system has processed itself."""
        columns = exposure_summary.c
        query = sa.select(columns.exposure).filter_by(camera=self.series.camera, day_obs=day_obs, run=RUN)
        return frozenset(row.exposure for row in self._fetch(query.where(columns.pipeline != IMPORTED_PIPELINE)))

    def count_visits(self, first: int, last: int) -> dict[int, int]:
        """Return the number of imported visits of each night in a range that has some."""
        day_obs = exposure_summary.c.day_obs
        query = sa.select(day_obs, sa.func.count()).where(self._match(exposure_summary), day_obs.between(first, last))
        return {row[0]: row[1] for row in self._fetch(query.group_by(day_obs).order_by(day_obs))}

    def put(
        self, summaries: Sequence[ExposureSummary], results: Iterable[DetectorResult], features: Iterable[Features]
    ) -> int:
        """Store some visits of one night in one transaction; return how many of them replace earlier imports."""
        rows_by_table = {
            exposure_summary: [
                _make_row(
                    summary,
                    version=summary.version,
                    newest=True,
                    is_complete=summary.is_complete,
                    gathered_at=to_naive_utc(summary.gathered_at),
                    document=JsonText.of(summary),
                )
                for summary in summaries
            ],
            detector_result: [
                _make_row(result, detector=result.detector, document=JsonText.of(result, without={"areas"}))
                for result in results
            ],
            exposure_features: [make_features_row(self.series, record) for record in features],
        }
        with self._begin("cannot write imported visits") as connection:
            n_replaced = self._delete(connection, summaries[0].day_obs, [summary.exposure for summary in summaries])
            for table, rows in rows_by_table.items():
                if rows:
                    connection.execute(table.insert(), rows)
            mark_written(connection, summaries[0].camera, (summary.exposure for summary in summaries))
        return n_replaced

    def put_baselines(self, day_obs: int, baselines: Collection[NightBaselines]) -> None:
        """Replace the baselines of an imported night."""
        with self._begin("cannot write night_baselines") as connection:
            connection.execute(
                night_baselines.delete().where(self._match(night_baselines), night_baselines.c.day_obs == day_obs)
            )
            self._write_baselines(connection, self.series, baselines)
            self._count_change(connection, day_obs)

    def share_baselines(self, day_obs: int, baselines: Collection[NightBaselines], *, pipeline: str) -> None:
        """Let a pipeline's verdicts use the baselines of an imported night, unless it has measured that night itself."""
        own = sa.select(exposure_features.c.exposure).where(
            self._match(exposure_features, pipeline), exposure_features.c.day_obs == day_obs
        )
        with self._begin("cannot write night_baselines") as connection:
            if connection.execute(own.limit(1)).first():
                return
            marked = [night.model_copy(update={"is_imported": True}) for night in baselines]
            self._write_baselines(connection, self.series._replace(pipeline=pipeline), marked)
            self._count_change(connection, day_obs)

    def remove(self, day_obs: int) -> None:
        """Delete the imported visits of a night, and all that was learned from them."""
        columns = night_baselines.c
        is_imported = sa.or_(columns.pipeline == IMPORTED_PIPELINE, columns.document["is_imported"].as_boolean())
        with self._begin("cannot remove imported visits") as connection:
            connection.execute(
                night_baselines.delete().where(
                    columns.camera == self.series.camera, columns.run == RUN, columns.day_obs == day_obs, is_imported
                )
            )
            self._delete(connection, day_obs, None)

    @staticmethod
    def _write_baselines(
        connection: sa.Connection, series: BaselineSeries, baselines: Iterable[NightBaselines]
    ) -> None:
        if rows := [make_baselines_row(series, night) for night in baselines]:
            upsert(connection, night_baselines, rows, [column.name for column in night_baselines.primary_key])

    def _delete(self, connection: sa.Connection, day_obs: int, exposures: Collection[int] | None) -> int:
        """Delete some imported visits of a night, or with None all of them; return the number of their summaries."""
        counts = [
            connection.execute(
                table.delete().where(
                    self._match(table),
                    table.c.day_obs == day_obs if exposures is None else table.c.exposure.in_(exposures),
                )
            ).rowcount
            for table in _TABLES_OF_EXPOSURES
        ]
        self._count_change(connection, day_obs)
        return counts[0]

    def _count_change(self, connection: sa.Connection, day_obs: int) -> None:
        increment_counter(connection, night_change, {"camera": self.series.camera, "day_obs": day_obs, "run": RUN})
        mark_night(connection, self.series.camera, day_obs, DueWork.BASELINES)
