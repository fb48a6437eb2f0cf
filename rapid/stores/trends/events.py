"""Events that are shown with a trend: new calibs, exclusions, alarms."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta

import sqlalchemy as sa

from payloads.trend.models import FIRST_DAY, LAST_DAY, CalibBoundary, ExclusionEvent, SeriesHistory, TrendEvents
from rapid.definitions.calib_kinds import CALIB_KINDS, calib_kind
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.definitions.exposure.times import day_obs_at
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.schema import calib, exclusion, exposure_exclusion
from rapid.stores.results.sql import SqlStore, cast_to_text, to_naive_utc
from rapid.stores.trends.alarms import AlarmStore


def _day_range_to_times(first_day: int, last_day: int) -> tuple[datetime, datetime]:
    noon = timedelta(hours=12)
    last = day_obs_to_date(last_day)
    end = datetime.combine(min(last, date(9999, 12, 30)), datetime.min.time()) + noon + timedelta(days=1)
    return datetime.combine(day_obs_to_date(first_day), datetime.min.time()) + noon, end


class EventStore(SqlStore):
    """Reads events from the results store."""

    def events(
        self,
        camera: str,
        histories: Sequence[SeriesHistory],
        *,
        first_day: int | None = None,
        last_day: int | None = None,
    ) -> TrendEvents:
        """Return the events that belong on the trend plots of one detector, within the days that the plots cover."""
        days = [day for history in histories for day in history.days]
        first = max(first_day or FIRST_DAY, min(days, default=FIRST_DAY))
        last = min(last_day or LAST_DAY, max(days, default=LAST_DAY))
        if not histories or (detector := histories[0].detector) is None:
            return TrendEvents(calibs=[], exclusions=[], alarms=[])
        series = {
            (history.key.image_type, history.key.condition, history.key.pipeline, history.key.run)
            for history in histories
        }
        alarms = AlarmStore(self.engine).alarms(
            camera, metric=histories[0].key.metric, detector=detector, first_day=first, last_day=last
        )
        return TrendEvents(
            calibs=self._calibs(camera, detector, histories, first, last),
            exclusions=self._exclusions(camera, detector, histories, first, last),
            alarms=[
                alarm for alarm in alarms if (alarm.image_type, alarm.condition, alarm.pipeline, alarm.run) in series
            ],
        )

    def _calibs(
        self, camera: str, detector: int, histories: Sequence[SeriesHistory], first: int, last: int
    ) -> list[CalibBoundary]:
        begin, end = _day_range_to_times(first, last)
        kinds = {
            name
            for name, kind in CALIB_KINDS.items()
            if any(history.key.image_type in kind.affects for history in histories)
        }
        filters = {history.key.condition.partition(" ")[0] for history in histories if history.key.image_type == "flat"}
        columns = calib.c
        rows = self._fetch(
            sa.select(cast_to_text(columns.document), columns.state)
            .where(columns.camera == camera, columns.detector == detector, columns.kind.in_(kinds))
            .where(columns.valid_from >= to_naive_utc(begin), columns.valid_from < to_naive_utc(end))
            .order_by(columns.valid_from, columns.version)
        )
        events = []
        for row in rows:
            record = CalibRecord.model_validate_json(row.document)
            if (
                calib_kind(record.kind).is_per_filter
                and record.physical_filter
                and record.physical_filter not in filters
            ):
                continue
            events.append(
                CalibBoundary(
                    calib_id=record.calib_id,
                    kind=record.kind,
                    physical_filter=record.physical_filter,
                    valid_from=record.valid_from,
                    day=day_obs_at(record.valid_from.replace(tzinfo=None)),
                    version=record.version,
                    state=row.state,
                )
            )
        return events

    def _exclusions(
        self, camera: str, detector: int, histories: Sequence[SeriesHistory], first: int, last: int
    ) -> list[ExclusionEvent]:
        begin, end = _day_range_to_times(first, last)
        exposure_columns = exposure_exclusion.c
        valid_from, valid_to = exclusion.c.valid_from, exclusion.c.valid_to
        has_lasted = sa.or_(valid_to.is_(None), sa.and_(valid_to > to_naive_utc(begin), valid_to > valid_from))
        query = sa.select(exclusion).filter_by(camera=camera, detector=detector).order_by(valid_from)
        rows = self._fetch(query.where(valid_from < to_naive_utc(end), has_lasted))
        events = [
            ExclusionEvent(
                what="amp" if row.amp else "detector",
                target=f"{row.detector_name}/{row.amp}" if row.amp else row.detector_name,
                first_day=day_obs_at(row.valid_from),
                last_day=day_obs_at(row.valid_to) if row.valid_to else None,
                reason=row.reason,
                author=row.author,
            )
            for row in rows
        ]
        day_by_exposure = {
            exposure: day
            for history in histories
            for exposure, day in zip(history.exposures, history.days, strict=True)
        }
        if day_by_exposure:
            excluded_exposure_rows = self._fetch(
                sa.select(exposure_exclusion)
                .where(
                    exposure_columns.camera == camera,
                    exposure_columns.ended_at.is_(None),
                    exposure_columns.detector.in_([detector, -1]),  # -1 stands for all detectors
                )
                .where(exposure_columns.exposure.between(min(day_by_exposure), max(day_by_exposure)))
                .order_by(exposure_columns.exposure)
            )
            events += [
                ExclusionEvent(
                    what="exposure",
                    target=str(row.exposure),
                    first_day=day_by_exposure[row.exposure],
                    last_day=day_by_exposure[row.exposure],
                    exposure=row.exposure,
                    reason=row.reason,
                    author=row.author,
                )
                for row in excluded_exposure_rows
                if row.exposure in day_by_exposure
            ]
        return events
