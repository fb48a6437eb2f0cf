"""Delete what was made from an earlier take, or for a wrong image type or night, so that no reader can count it."""

from collections.abc import Collection

import sqlalchemy as sa

from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.stores.results import schema
from rapid.stores.results.changes_schema import count_change
from rapid.stores.results.damaged_rows import IDENTITY_COLUMNS, read_summary
from rapid.stores.results.due_jobs import job_due
from rapid.stores.results.due_schema import DueWork, mark_exposures, mark_summary
from rapid.stores.results.feature_schema import exposure_features
from rapid.stores.results.log_schema import SYSTEM_AUTHOR, night_log
from rapid.stores.results.sql import cast_to_text, to_naive_utc
from rapid.stores.results.trend_schema import trend_series, trend_values


class Withdrawal:
    """Deletes parts of the prompt results of one exposure, in the transaction that records the reason."""

    def __init__(self, connection: sa.Connection, camera: str, exposure: int) -> None:
        self._connection = connection
        self._camera, self._exposure = camera, exposure

    def delete_detectors(self, pipelines: Collection[str], detectors: Collection[int]) -> None:
        """Delete the results of some detectors' images."""
        columns = schema.detector_result.c
        image_pipelines = [name for name in pipelines if not reads_guider_files(name)]
        self._delete_results(columns.pipeline.in_(image_pipelines), columns.detector.in_(detectors))

    def delete_pipeline(self, pipeline: str) -> None:
        """Delete all that a pipeline has made, and have the night's verdicts renewed without it."""
        columns = schema.exposure_summary.c
        newest = sa.select(cast_to_text(columns.document), *(columns[name] for name in IDENTITY_COLUMNS))
        newest = newest.where(self._match(schema.exposure_summary), columns.pipeline == pipeline, columns.newest)
        for summary in map(read_summary, self._connection.execute(newest).all()):
            count_change(self._connection, summary)
            mark_summary(self._connection, summary, DueWork.VERDICTS)

        self._delete_results(schema.detector_result.c.pipeline == pipeline)
        for table in (schema.exposure_summary, schema.failure, exposure_features, job_due):
            self._connection.execute(table.delete().where(self._match(table), table.c.pipeline == pipeline))
        series = sa.select(trend_series.c.id).filter_by(camera=self._camera, run="prompt", pipeline=pipeline)
        self._connection.execute(
            trend_values.delete().where(trend_values.c.exposure == self._exposure, trend_values.c.series.in_(series))
        )

    def hand_over(self, successor: int) -> None:
        """Delete the exposure's builds, and move its notes, grades and exclusions to the one that has its raws now."""
        pipelines = sa.select(schema.exposure_summary.c.pipeline).where(self._match(schema.exposure_summary))
        for pipeline in set(self._connection.scalars(pipelines)):
            self.delete_pipeline(pipeline)

        own = {"camera": self._camera, "exposure": self._exposure}
        new = {"exposure": successor, "day_obs": exposure_id_to_day_obs(successor)}
        n_moved = self._connection.execute(night_log.update().filter_by(**own).values(new)).rowcount
        exclusions = schema.exposure_exclusion.update().filter_by(**own)
        n_moved += self._connection.execute(exclusions.values(exposure=successor)).rowcount
        if not n_moved:
            return

        # Readers notice changes of the log by the number of its entries.
        text = f"Its header was corrected. Earlier notes were made on it as exposure {self._exposure}."
        note = {"camera": self._camera, "author": SYSTEM_AUTHOR, "text": text}
        self._connection.execute(night_log.insert().values(new | note | {"created_at": to_naive_utc(utc_now())}))
        mark_exposures(self._connection, self._camera, [self._exposure, successor])

    def _delete_results(self, *conditions: sa.ColumnElement[bool]) -> None:
        table, uses = schema.detector_result, schema.result_calib
        ids = sa.select(table.c.id).where(self._match(table), *conditions)
        self._connection.execute(uses.delete().where(uses.c.result.in_(ids)))
        self._connection.execute(table.delete().where(self._match(table), *conditions))

    def _match(self, table: sa.Table) -> sa.ColumnElement[bool]:
        is_prompt = table.c.run == "prompt" if "run" in table.c else table.c.job_id.startswith("prompt.")
        return sa.and_(table.c.camera == self._camera, table.c.exposure == self._exposure, is_prompt)
