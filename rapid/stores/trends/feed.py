"""Add the metrics of stored calibration results to the trends.

The transaction that stores a calibration result also adds an entry to a queue (`rapid.stores.results.trend_schema`). This
module processes the queue, one exposure at a time. An entry has no values: they are read from the stored documents, so
processing is idempotent, and a result that was made again replaces or removes its old values. If a process dies, the next
one continues with the remaining entries.
"""

import sqlalchemy as sa

from rapid.stores.results.schema import detector_result
from rapid.stores.results.sql import SqlStore
from rapid.stores.results.trend_schema import TRENDED_IMAGE_TYPES, trend_pending, trend_series, trend_values
from rapid.stores.trends.update import TrendWriter

TREND_LOCK = 0x7472656E64
"""PostgreSQL advisory lock ("trend" in ASCII), so that only one writer assigns channel positions and updates arrays."""

ENTRIES_PER_TRANSACTION = 256
"""Number of queue entries per transaction: a whole focal plane. Other writers wait for a fraction of a second."""

_PENDING = trend_pending.c
_SERIES = trend_series.c
_VALUES = trend_values.c


class TrendUpdater(SqlStore):
    """Processes the queue; `rapid.stores.trends.store.TrendStore` reads the trends."""

    def has_pending(self) -> bool:
        """Return whether a stored result's metrics are not in the trends yet."""
        return bool(self._fetch(sa.select(_PENDING.id).limit(1)))

    def update(self) -> int:
        """Add the metrics of all queued results to the trends.

        Returns
        -------
        n_results
            Number of results whose metrics were written.

        Raises
        ------
        StoreError
            Raised if the database is unavailable; the next call does the rest.
        """
        if not self.has_pending():
            return 0
        # Entries added meanwhile are processed too, but at most about twice the present number, so that the loop ends.
        n_pending = self._fetch(sa.select(sa.func.count()).select_from(trend_pending))[0][0]
        n_done = 0
        for _ in range(2 * (n_pending // ENTRIES_PER_TRANSACTION + 1)):
            n_written = self._process_entries(ENTRIES_PER_TRANSACTION)
            n_done += n_written
            if n_written == 0:
                break
        return n_done

    def rebuild(self, camera: str, *, first_day: int, last_day: int) -> int:
        """Compute the trends of some days again from the stored results.

        Values whose result is no longer stored are deleted; alarms stay.

        Returns
        -------
        n_results
            Number of results whose metrics were written.
        """
        result_columns = detector_result.c
        in_range = sa.and_(
            result_columns.camera == camera,
            result_columns.day_obs.between(first_day, last_day),
            result_columns.image_type.in_(TRENDED_IMAGE_TYPES),
        )
        camera_series = sa.select(_SERIES.id).where(_SERIES.camera == camera)
        columns = ["camera", "exposure", "run", "pipeline", "detector"]
        with self._begin("cannot rebuild trends") as connection:
            self._lock(connection, TREND_LOCK)
            connection.execute(
                trend_values.delete().where(
                    _VALUES.series.in_(camera_series), _VALUES.day_obs.between(first_day, last_day)
                )
            )
            results_query = (
                sa.select(*(result_columns[name] for name in columns))
                .where(in_range)
                .order_by(result_columns.exposure, result_columns.detector)
            )
            connection.execute(trend_pending.insert().from_select(columns, results_query))
        return self.update()

    def _process_entries(self, limit: int) -> int:
        with self._begin("cannot update trends") as connection:
            self._lock(connection, TREND_LOCK)
            entries = connection.execute(sa.select(trend_pending).order_by(_PENDING.id).limit(limit)).fetchall()
            if not entries:
                return 0
            TrendWriter(connection).run(entries)
            # Delete by id, because an entry that was added meanwhile is for a newer document and must stay.
            connection.execute(trend_pending.delete().where(_PENDING.id.in_([entry.id for entry in entries])))
            return len({(row.camera, row.exposure, row.run, row.pipeline, row.detector) for row in entries})
