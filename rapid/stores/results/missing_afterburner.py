"""Find the summaries that lack the metrics of their afterburner (a slower pipeline that runs when workers are idle).

The test is done in SQL, because a reprocessing campaign has too many large summaries to load.
"""

from collections.abc import Collection

import sqlalchemy as sa

from rapid.stores.results import schema
from rapid.stores.results.sql import SqlStore


class MissingAfterburnerQuery(SqlStore):
    """Finds the summaries in which the afterburner has processed fewer detectors than have finished."""

    def lacking(
        self, camera: str, *, run: str, nights: Collection[int], pipelines: Collection[str]
    ) -> list[tuple[int, str]]:
        """Return exposure and pipeline of summaries with finished detectors that lack an afterburner's metrics.

        Newest exposure first.
        """
        columns = schema.exposure_summary.c
        n_with_afterburner = sa.func.coalesce(columns.document["n_afterburned"].as_integer(), 0)
        missing: list[tuple[int, str]] = []
        for day_obs in sorted(nights, reverse=True):
            statement = (
                sa.select(columns.exposure, columns.pipeline)
                .where(columns.camera == camera, columns.day_obs == day_obs, columns.newest, columns.run == run)
                .where(
                    columns.pipeline.in_(list(pipelines)),
                    n_with_afterburner < columns.document["n_finished"].as_integer(),
                )
                .order_by(columns.exposure.desc(), columns.pipeline)
            )
            missing += [(int(row.exposure), str(row.pipeline)) for row in self._fetch(statement)]
        return missing
