"""Search the trends of calibration metrics for changes, and keep the alarms up to date.

Each search covers the last half year of every series with new values, and uses no results of earlier searches. So a
corrected value or a new exclusion also corrects the alarms.
"""

from collections.abc import Callable
from datetime import datetime

import numpy as np
import sqlalchemy as sa
import structlog
from numpy.typing import NDArray

from payloads.trend.channels import Channels
from payloads.trend.find_alarms import find_alarms, mask_excluded_values
from payloads.trend.models import Alarm, SeriesArrays, SeriesKey, day_obs_of_ordinal, days_before, utc_now
from payloads.trend.policy import site_policy
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.stores.results.schema import exclusion, exposure_exclusion
from rapid.stores.results.sql import to_naive_utc
from rapid.stores.trends.alarms import AlarmStore
from rapid.stores.trends.store import TrendStore

log = structlog.get_logger()

WINDOW_DAYS = 180
"""Number of days in a search: enough to detect a drift of 0.1 % a month, but without last year's values."""

WARM_UP_DAYS = 21
"""Number of days at the start of a full window whose alarms are not updated, because too few exposures precede them."""

STRIDE_DAYS = 30
"""Number of days by which the search window advances if the new values span a long time, so that it misses none."""


class TrendSearch:
    """Searches new results for changes, and stores the alarms.

    The installation's policy gives the minimum changes that raise an alarm.
    """

    search_window = staticmethod(find_alarms)

    def __init__(self, engine: sa.Engine) -> None:
        self.trends = TrendStore(engine)
        self.alarms = AlarmStore(engine)
        self._policy = site_policy()

    def run(
        self, camera: str | None = None, *, now: datetime | None = None, should_stop: Callable[[], bool] = lambda: False
    ) -> list[Alarm]:
        """Update the trends, search series with new values, and store the alarms.

        Parameters
        ----------
        should_stop
            Called before every series; the next run searches the remaining ones.

        Returns
        -------
        raised
            Alarms that are new, one for each fault.

        Raises
        ------
        StoreError
            Raised if the database is unavailable; the next run searches the remaining series.
        """
        self.trends.update()
        now = now or utc_now()
        raised: list[Alarm] = []
        camera_cache: dict[str, tuple[dict[int, SeriesKey], Channels]] = {}
        for series, day in self.alarms.list_unsearched(camera).items():
            if should_stop():
                break
            key = self._find_series_key(series, camera_cache)
            if key is not None:
                raised += self._search_series(series, key, camera_cache[key.camera][1], day, now)
        related = {alarm_id for name in camera_cache for alarm_id in self.alarms.relate(name)}
        raised = [alarm for alarm in raised if alarm.id not in related]
        for alarm in raised:
            log.warning(
                "trend alarm", alarm=alarm.id, target=alarm.target, kind=alarm.kind.value, description=alarm.text
            )
        return raised

    def _find_series_key(
        self, series: int, camera_cache: dict[str, tuple[dict[int, SeriesKey], Channels]]
    ) -> SeriesKey | None:
        for keys, _ in camera_cache.values():
            if series in keys:
                return keys[series]
        name = self.trends.camera_of(series)
        if name is None:
            return None
        keys = self.trends.keys(name, run=None)
        camera_cache[name] = (keys, self.trends.channels(name))
        return keys.get(series)

    def _search_series(
        self, series: int, key: SeriesKey, channels: Channels, from_day: int, now: datetime
    ) -> list[Alarm]:
        policy = self._policy.find_entry(key.metric, key.image_type)
        if not policy.alarms:
            # Alarms are disabled for this metric, so resolve those that it raised earlier.
            self.alarms.reconcile(series, [], window_first_day=0, outliers_from=0, first_unsearched_day=from_day)
            return []
        numbers = self.trends.series_values(
            series, key, first_day=days_before(from_day, WINDOW_DAYS), n_channels=len(channels)
        )
        if not len(numbers.days):
            self.alarms.reconcile(series, [], window_first_day=0, outliers_from=0, first_unsearched_day=from_day)
            return []
        values = self._without_excluded(numbers, channels)
        raised: list[Alarm] = []
        window_ends = _list_window_ends(from_day, int(numbers.days[-1]))
        begin = from_day
        for end in window_ends:
            first = days_before(end, WINDOW_DAYS)
            rows = np.flatnonzero((numbers.days >= first) & (numbers.days <= end))
            if len(rows):
                window = SeriesArrays(series, key, numbers.exposures[rows], numbers.days[rows], values[rows])
                alarms = self.search_window(window, channels, policy, begin, now)
                raised += self.alarms.reconcile(
                    series,
                    alarms,
                    window_first_day=max(int(window.days[0]), days_before(end, WINDOW_DAYS - WARM_UP_DAYS)),
                    outliers_from=begin,
                    first_unsearched_day=from_day if end == window_ends[-1] else None,
                )
            begin = end
        return raised

    def _without_excluded(self, numbers: SeriesArrays, channels: Channels) -> NDArray[np.float32]:
        """Return a series' values with NaN for excluded exposures, detectors and amps, which must not cause alarms."""
        exposure_columns, exclusion_columns = exposure_exclusion.c, exclusion.c
        with self.trends.engine.connect() as connection:
            excluded_exposure_rows = connection.execute(
                sa.select(exposure_columns.exposure, exposure_columns.detector).where(
                    exposure_columns.camera == numbers.key.camera,
                    exposure_columns.ended_at.is_(None),
                    exposure_columns.exposure.between(int(numbers.exposures.min()), int(numbers.exposures.max())),
                )
            ).fetchall()
            last = to_naive_utc(datetime.combine(day_obs_to_date(int(numbers.days[-1])), datetime.max.time()))
            excluded_channels = connection.execute(
                sa.select(exclusion_columns.detector, exclusion_columns.amp).where(
                    exclusion_columns.camera == numbers.key.camera,
                    exclusion_columns.valid_from <= last,
                    sa.or_(exclusion_columns.valid_to.is_(None), exclusion_columns.valid_to > last),
                )
            ).fetchall()
        exposures = [(row.exposure, row.detector) for row in excluded_exposure_rows]
        return mask_excluded_values(
            numbers, channels, exposures, [(row.detector, row.amp) for row in excluded_channels]
        )


def _list_window_ends(from_day: int, last_day: int) -> list[int]:
    """Return the last days of the windows that cover everything from a day on."""
    begin, end = day_obs_to_date(from_day).toordinal(), day_obs_to_date(last_day).toordinal()
    days = [day_obs_of_ordinal(day) for day in range(begin + STRIDE_DAYS, end, STRIDE_DAYS)]
    return [*days, last_day]
