"""Trends of the sky's metrics over nights. They are read from the summaries and the results, and raise no alarms."""

from collections.abc import Callable
from datetime import datetime
from statistics import fmean
from typing import Any, NamedTuple

import numpy as np
import sqlalchemy as sa

from payloads.measured import as_finite_float
from payloads.trend.detector_steps import find_detector_steps
from payloads.trend.models import (
    FIRST_DAY,
    LAST_DAY,
    SKY_IMAGE_TYPE,
    NoTrendError,
    SeriesHistory,
    SeriesKey,
    SeriesSummary,
)
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.verdict import Check
from rapid.base.runtime.iterables import group_by
from rapid.definitions.metrics import find_unit, metric_name_in_summary, split_metric_name
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.schema import detector_result, exposure_summary
from rapid.stores.results.sql import SqlStore, cast_to_text

N_EXPOSURES_FOR_NAMES = 10
"""Number of the newest exposures whose metrics are offered, and whose limits apply."""
MAX_POINTS = 3000
"""Number of exposures above which each night is represented by its median one."""

_LIMITED_METRICS: dict[str, str] = {LimitedQuantity.ELLIPTICITY: "psf_e", LimitedQuantity.TRANSPARENCY: "transparency"}
"""The built-in requirements that grade a metric as it is, without a correction such as that for the airmass."""
_STATISTICS: dict[str, Callable[[list[float]], float]] = {"min": min, "max": max, "mean": fmean, "total": sum}
_SUMMARY = exposure_summary.c


def _match_sky(camera: str) -> sa.ColumnElement[bool]:
    return sa.and_(
        _SUMMARY.camera == camera, _SUMMARY.run == "prompt", _SUMMARY.newest, _SUMMARY.image_type == SKY_IMAGE_TYPE
    )


class DetectorChange(NamedTuple):
    """A lasting change of a detector's values, with the first exposure that has it and the medians on both sides."""

    detector_name: str
    exposure: int
    before: float
    after: float


class SkyTrendStore(SqlStore):
    """Reads a metric of the exposures of the sky, or of their detectors, with a series for each filter."""

    def metrics(self, camera: str) -> list[SeriesSummary]:
        """Return the numbers of the newest exposures, with the range of all exposures of the sky."""
        names = {
            name.removesuffix("_median")
            for summary in self._read_newest(camera)
            for name, value in summary.metrics.items()
            if as_finite_float(value) is not None and split_metric_name(name)[1] in {"", "median"}
        }
        if not names:
            return []
        counts = sa.select(sa.func.count(), sa.func.min(_SUMMARY.day_obs), sa.func.max(_SUMMARY.day_obs))
        extent = dict(
            zip(("n_exposures", "first_day", "last_day"), self._fetch(counts.where(_match_sky(camera)))[0], strict=True)
        )
        return [
            SeriesSummary(**dict(_make_key(camera, name)), unit=find_unit(name), **extent) for name in sorted(names)
        ]

    def history(
        self,
        camera: str,
        metric: str,
        *,
        condition: str | None = None,
        first_day: int = FIRST_DAY,
        last_day: int = LAST_DAY,
    ) -> list[SeriesHistory]:
        """Return a metric's values. For one of the CCDs, it is the statistic that a limit grades, or else the median.

        Raises
        ------
        NoTrendError
            Raised if no exposure in these days has the metric.
        """
        name, check = self._choose_statistic(camera, metric)
        document = _SUMMARY.document
        query = sa.select(
            _SUMMARY.exposure,
            _SUMMARY.day_obs,
            document["info", "physical_filter"].as_string().label("filter"),
            document["info", "begin"].as_string().label("begin"),
            document["metrics", name].label("value"),
            document["metrics", metric].label("plain_value"),
        ).where(_match_sky(camera), _SUMMARY.day_obs.between(first_day, last_day))

        of_detectors = self._compute_statistic(camera, name, first_day, last_day)

        def read_value(row: sa.Row[Any]) -> float | None:
            candidates = (row.value, of_detectors.get(row.exposure), row.plain_value)
            return as_finite_float(next((value for value in candidates if value is not None), None))

        rows = self._fetch(query.order_by(_SUMMARY.day_obs, _SUMMARY.exposure))
        rows = [row for row in rows if read_value(row) is not None and (not condition or row.filter == condition)]
        if not rows:
            raise NoTrendError("metric", metric, owner=camera)
        if len(rows) > MAX_POINTS:
            nights = group_by(rows, lambda row: (row.day_obs, row.filter)).values()
            rows = [sorted(night, key=lambda row: read_value(row) or 0.0)[len(night) // 2] for night in nights]

        return [
            SeriesHistory(
                key=_make_key(camera, name, physical_filter),
                unit=find_unit(name),
                detector=None,
                detector_name=camera,
                exposures=[row.exposure for row in group],
                days=[row.day_obs for row in group],
                times=[row.begin and datetime.fromisoformat(row.begin) for row in group],
                amps={"": list(map(read_value, group))},
                limit=check and check.limit,
            )
            for physical_filter, group in group_by(rows, lambda row: row.filter or "").items()
        ]

    def history_of_detector(
        self,
        camera: str,
        metric: str,
        detector: int,
        *,
        condition: str | None = None,
        first_day: int = FIRST_DAY,
        last_day: int = LAST_DAY,
    ) -> list[SeriesHistory]:
        """Return one detector's values of a metric. Raises `NoTrendError` if it has none in these days."""
        rows = self._read_detector_values(camera, metric, first_day, last_day, detector=detector)
        if not (rows := [row for row in rows if not condition or row.filter == condition]):
            raise NoTrendError("metric", metric, owner=camera)
        return [
            SeriesHistory(
                key=_make_key(camera, metric, physical_filter),
                unit=find_unit(metric),
                detector=detector,
                detector_name=group[0].detector_name,
                exposures=[row.exposure for row in group],
                days=[row.day_obs for row in group],
                times=[row.begin and datetime.fromisoformat(row.begin) for row in group],
                amps={"": [row.value for row in group]},
            )
            for physical_filter, group in group_by(rows, lambda row: row.filter or "").items()
        ]

    def list_changes(self, camera: str, metric: str, *, first_day: int, last_day: int) -> list[DetectorChange]:
        """Return the detectors whose values of a metric have changed in some days, the clearest change first."""
        rows = self._read_detector_values(camera, metric, first_day, last_day)
        exposures = {exposure: index for index, exposure in enumerate(dict.fromkeys(row.exposure for row in rows))}
        columns = {name: index for index, name in enumerate(dict.fromkeys(row.detector_name for row in rows))}
        values = np.full((len(exposures), len(columns)), np.nan)
        for row in rows:
            values[exposures[row.exposure], columns[row.detector_name]] = row.value

        names, ids = list(columns), list(exposures)
        steps = find_detector_steps(values)
        return [DetectorChange(names[step.column], ids[step.index], step.before, step.after) for step in steps]

    def _read_detector_values(
        self, camera: str, metric: str, first_day: int, last_day: int, **detector: int
    ) -> list[sa.Row[Any]]:
        columns, document = detector_result.c, detector_result.c.document
        query = sa.select(
            columns.exposure,
            columns.day_obs,
            document["detector_name"].as_string().label("detector_name"),
            document["physical_filter"].as_string().label("filter"),
            document["begin"].as_string().label("begin"),
            document["metrics", metric].label("value"),
        ).filter_by(camera=camera, run="prompt", image_type=SKY_IMAGE_TYPE, **detector)
        query = query.where(columns.day_obs.between(first_day, last_day)).order_by(columns.day_obs, columns.exposure)
        return [row for row in self._fetch(query) if as_finite_float(row.value) is not None]

    def _compute_statistic(self, camera: str, name: str, first_day: int, last_day: int) -> dict[int, float]:
        """Return a statistic that summaries lack, by exposure; nothing for any other name."""
        metric, statistic = split_metric_name(name)
        if statistic not in _STATISTICS:
            return {}
        columns = detector_result.c
        query = sa.select(columns.exposure, columns.document["metrics", metric].label("value"))
        query = query.filter_by(camera=camera, run="prompt", image_type=SKY_IMAGE_TYPE)
        rows = self._fetch(query.where(columns.day_obs.between(first_day, last_day)))
        by_exposure = group_by((row for row in rows if isinstance(row.value, int | float)), lambda row: row.exposure)
        return {
            exposure: _STATISTICS[statistic]([row.value for row in group]) for exposure, group in by_exposure.items()
        }

    def _read_newest(self, camera: str) -> list[ExposureSummary]:
        query = sa.select(cast_to_text(_SUMMARY.document)).where(_match_sky(camera))
        rows = self._fetch(
            query.order_by(_SUMMARY.day_obs.desc(), _SUMMARY.seq_num.desc()).limit(N_EXPOSURES_FOR_NAMES)
        )
        return [ExposureSummary.model_validate_json(row.document) for row in rows]

    def _choose_statistic(self, camera: str, metric: str) -> tuple[str, Check | None]:
        """Return the name in the summaries, and the newest check of it."""
        verdicts = (summary.verdict for summary in self._read_newest(camera) if summary.verdict)
        for check in (check for verdict in verdicts for check in verdict.checks if not check.is_learned):
            graded = _LIMITED_METRICS.get(check.requirement, check.requirement)
            if metric in {graded, split_metric_name(graded)[0], metric_name_in_summary(graded)}:
                return metric_name_in_summary(graded), check
        return metric_name_in_summary(metric), None


def _make_key(camera: str, metric: str, physical_filter: str = "") -> SeriesKey:
    return SeriesKey(camera=camera, metric=metric, image_type=SKY_IMAGE_TYPE, condition=physical_filter, pipeline="")
