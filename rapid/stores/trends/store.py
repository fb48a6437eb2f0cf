"""Read the trends: the list of series, one detector's history, and the drift of a whole camera.

One row has one metric of every channel (amplifier or whole detector) for one exposure, so a year of one metric is a few
hundred rows. For a single detector the database returns only its slice of each row.
"""

import numpy as np
import sqlalchemy as sa

from payloads.trend.channels import Channels
from payloads.trend.drift import map_drift
from payloads.trend.history import make_detector_history
from payloads.trend.models import (
    FIRST_DAY,
    LAST_DAY,
    DriftMap,
    NoTrendError,
    SeriesArrays,
    SeriesHistory,
    SeriesKey,
    SeriesSummary,
)
from rapid.base.runtime.iterables import group_by
from rapid.definitions.metrics import find_unit
from rapid.stores.results.sql import match_values
from rapid.stores.results.trend_schema import trend_series, trend_values
from rapid.stores.trends.arrays import ITEM_BYTES, unpack
from rapid.stores.trends.channels import load_channels
from rapid.stores.trends.feed import TrendUpdater

__all__ = ["TrendStore"]

_SERIES = trend_series.c
_VALUES = trend_values.c


class TrendStore(TrendUpdater):
    """Trends of all cameras.

    Notes
    -----
    Queries do not include results that were stored since the last `update`.
    """

    def channels(self, camera: str) -> Channels:
        """Return the positions of a camera's amps in the arrays."""
        with self.engine.connect() as connection:
            return load_channels(connection, camera)

    def camera_of(self, series: int) -> str | None:
        """Return the camera of a series; None if there is no such series."""
        rows = self._fetch(sa.select(_SERIES.camera).where(_SERIES.id == series))
        return str(rows[0].camera) if rows else None

    def keys(
        self,
        camera: str,
        *,
        metric: str | None = None,
        image_type: str | None = None,
        condition: str | None = None,
        pipeline: str | None = None,
        run: str | None = "prompt",
    ) -> dict[int, SeriesKey]:
        """Return the matching series by their ids, in the order of metric, image type and condition."""
        conditions = match_values(
            (_SERIES.camera, camera),
            (_SERIES.metric, metric),
            (_SERIES.image_type, image_type),
            (_SERIES.condition, condition),
            (_SERIES.pipeline, pipeline),
            (_SERIES.run, run),
        )
        statement = sa.select(trend_series).where(*conditions)
        statement = statement.order_by(
            _SERIES.metric, _SERIES.image_type, _SERIES.condition, _SERIES.pipeline, _SERIES.run
        )
        names = SeriesKey.model_fields
        return {
            row.id: SeriesKey.model_validate({name: row._mapping[name] for name in names})
            for row in self._fetch(statement)
        }

    def metrics(self, camera: str, *, run: str | None = "prompt") -> list[SeriesSummary]:
        """Return every series that has values, with its range of days and its number of exposures."""
        keys = self.keys(camera, run=run)
        count_query = sa.select(
            _VALUES.series,
            sa.func.count().label("n"),
            sa.func.min(_VALUES.day_obs).label("first"),
            sa.func.max(_VALUES.day_obs).label("last"),
        ).group_by(_VALUES.series)
        by_series = {row.series: row for row in self._fetch(count_query)}
        return [
            SeriesSummary(
                **key.model_dump(),
                unit=find_unit(key.metric),
                n_exposures=by_series[series].n,
                first_day=by_series[series].first,
                last_day=by_series[series].last,
            )
            for series, key in keys.items()
            if series in by_series
        ]

    def count_days(self, camera: str, *, first_day: int, last_day: int) -> int:
        """Return the largest number of days in a range on which any series of a camera has values."""
        query = sa.select(sa.func.count(_VALUES.day_obs.distinct())).group_by(_VALUES.series)
        of_camera = _VALUES.series.in_(sa.select(_SERIES.id).where(_SERIES.camera == camera))
        rows = self._fetch(query.where(of_camera, _VALUES.day_obs.between(first_day, last_day)))
        return max((int(row[0]) for row in rows), default=0)

    def history(
        self,
        camera: str,
        metric: str,
        *,
        detector: int,
        amp: str | None = None,
        image_type: str | None = None,
        condition: str | None = None,
        pipeline: str | None = None,
        run: str | None = "prompt",
        first_day: int = FIRST_DAY,
        last_day: int = LAST_DAY,
    ) -> list[SeriesHistory]:
        """Return a detector's values of a metric, one history for each series.

        Parameters
        ----------
        amp
            Only this amp; "" for the detector's own value. By default all are returned.
        first_day, last_day
            Observing days, both included.

        Raises
        ------
        NoTrendError
            Raised for a metric, detector or amp without stored values.
        """
        keys = self.keys(camera, metric=metric, image_type=image_type, condition=condition, pipeline=pipeline, run=run)
        if not keys:
            raise NoTrendError("metric", metric, owner=camera)
        channels = self.channels(camera).of_detector(detector)
        if not channels:
            raise NoTrendError("detector", detector, owner=camera)
        if amp is not None:
            channels = [channel for channel in channels if channel.amp == amp]
            if not channels:
                raise NoTrendError("amp", amp, owner=f"detector {detector}")
        first_position = min(channel.position for channel in channels)
        n_channels = max(channel.position for channel in channels) + 1 - first_position
        # The database slices the array, so that 64 bytes of a row are transferred instead of 13 000.
        array_slice = sa.func.substr(
            _VALUES.packed, first_position * ITEM_BYTES + 1, n_channels * ITEM_BYTES, type_=sa.LargeBinary
        ).label("part")
        statement = (
            sa.select(_VALUES.series, _VALUES.exposure, _VALUES.day_obs, _VALUES.taken_at, array_slice)
            .where(_VALUES.series.in_(list(keys)), _VALUES.day_obs.between(first_day, last_day))
            .order_by(_VALUES.series, _VALUES.day_obs, _VALUES.exposure)
        )
        rows = group_by(self._fetch(statement), lambda row: row.series)
        histories = []
        for series, key in keys.items():
            series_rows = rows.get(series, [])
            series_numbers = SeriesArrays(
                series=series,
                key=key,
                exposures=np.array([row.exposure for row in series_rows], np.int64),
                days=np.array([row.day_obs for row in series_rows], np.int64),
                values=unpack([row.part or b"" for row in series_rows], n_channels),
            )
            history = make_detector_history(
                series_numbers, channels, first_column=first_position, times=[row.taken_at for row in series_rows]
            )
            if history is not None:
                histories.append(history)
        return histories

    def series_values(
        self, series: int, key: SeriesKey, *, first_day: int = FIRST_DAY, last_day: int = LAST_DAY, n_channels: int
    ) -> SeriesArrays:
        """Return the values of a series for the whole camera, in the order in which the exposures were taken."""
        statement = (
            sa.select(_VALUES.exposure, _VALUES.day_obs, _VALUES.packed)
            .where(_VALUES.series == series, _VALUES.day_obs.between(first_day, last_day))
            .order_by(_VALUES.day_obs, _VALUES.exposure)
        )
        rows = self._fetch(statement)
        return SeriesArrays(
            series=series,
            key=key,
            exposures=np.array([row.exposure for row in rows], np.int64),
            days=np.array([row.day_obs for row in rows], np.int64),
            values=unpack([row.packed for row in rows], n_channels),
        )

    def drift_map(
        self,
        camera: str,
        metric: str,
        *,
        image_type: str | None = None,
        condition: str | None = None,
        pipeline: str | None = None,
        run: str = "prompt",
        first_day: int = FIRST_DAY,
        last_day: int = LAST_DAY,
    ) -> DriftMap:
        """Return the change of a metric for every amp. If several series match, the one with most exposures is used.

        Raises
        ------
        NoTrendError
            Raised if there is no such trend in these days.
        """
        keys = self.keys(camera, metric=metric, image_type=image_type, condition=condition, pipeline=pipeline, run=run)
        count_query = (
            sa.select(_VALUES.series, sa.func.count().label("n"))
            .where(_VALUES.series.in_(list(keys)), _VALUES.day_obs.between(first_day, last_day))
            .group_by(_VALUES.series)
        )
        counts = {row.series: row.n for row in self._fetch(count_query)} if keys else {}
        if not counts:
            raise NoTrendError("metric", metric, owner=camera)
        series = max(counts, key=lambda candidate: (counts[candidate], -candidate))
        channels = self.channels(camera)
        series_numbers = self.series_values(
            series, keys[series], first_day=first_day, last_day=last_day, n_channels=len(channels)
        )
        return map_drift(series_numbers, channels)
