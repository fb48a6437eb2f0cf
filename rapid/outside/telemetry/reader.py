"""Open the telemetry that a site has configured: a database, or a folder of files that stands in for one."""

import statistics
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from rapid.config import read_table
from rapid.definitions.telemetry import SampleFilter, SeriesName, SeriesStatistic
from rapid.outside.telemetry.influx import TelemetryError, TelemetryReader, to_database_timestamp_ns
from rapid.outside.telemetry.models import TelemetryConfig
from rapid.outside.telemetry.point_files import read_points
from rapid.stores.results.models import Scalar

STATISTICS: dict[str, Callable[[list[Any]], Any]] = {
    "mean": statistics.fmean,
    "median": statistics.median,
    "min": min,
    "max": max,
    "spread": lambda values: max(values) - min(values),
    "stddev": lambda values: statistics.stdev(values) if len(values) > 1 else None,
    "sum": sum,
    "last": lambda values: values[-1],
}


class FolderReader(TelemetryReader):
    """Reads the files of a folder as if they had been written to a database."""

    def _select_points(
        self, measurement: str, begin: datetime, end: datetime, where: SampleFilter
    ) -> Iterator[tuple[float, Mapping[str, Scalar]]]:
        first_ns, last_ns = (to_database_timestamp_ns(moment, self.config.time_scale) for moment in (begin, end))
        try:
            points = read_points(Path(self.config.url), measurement)
        except (OSError, ValueError) as error:
            raise TelemetryError(f"the telemetry in {self.config.url} cannot be read: {error}") from error
        for (time_ns, _), point in points.items():
            if first_ns <= time_ns <= last_ns and all(
                point.get(name) in (one, str(one)) for name, one in where.items()
            ):
                yield (time_ns - first_ns) / 1e9, point

    def _read_samples(
        self, measurement: str, fields: Sequence[str], begin: datetime, end: datetime, where: SampleFilter
    ) -> NDArray[np.float64]:
        points = self._select_points(measurement, begin, end, where)
        # Two readers may have recorded the same sample, and selected it by different tags.
        rows = dict.fromkeys((time_s, *map(point.get, fields)) for time_s, point in points if fields[0] in point)
        try:
            return np.array(list(rows), dtype=float).reshape(len(rows), 1 + len(fields)).T
        except ValueError:
            raise TelemetryError(f"{measurement}: the samples of {', '.join(fields)} are not numbers") from None

    def statistics(self, series: SeriesStatistic, moments: Sequence[datetime]) -> list[Scalar]:
        """Return a statistic over the time window that ends at each of ``moments``; None where the window has no samples."""
        found = []
        for end in moments:
            points = self._select_points(series.measurement, end - timedelta(seconds=series.last_s), end, series.where)
            values = [point[series.field] for _, point in points if series.field in point]
            found.append(STATISTICS[series.statistic](values) if values else None)
        return found

    def list_sensors(self, series: SeriesName, begin: datetime, end: datetime) -> dict[str, list[str]]:  # noqa: ARG002 - the interface's arguments
        """Return no sensors, because a recording has only the tags by which samples were selected."""
        return {}


def make_reader(config: TelemetryConfig, *, read_s: float | None = None) -> TelemetryReader:
    """Return the reader of a configuration."""
    return (FolderReader if config.is_folder else TelemetryReader)(config, read_s=read_s)


def open_telemetry(setting: Mapping[str, Any], *, read_s: float | None = None) -> TelemetryReader:
    """Return a reader for the setting ``telemetry``; raises `TelemetryError` if it is not set."""
    if not setting:
        raise TelemetryError("there is no telemetry archive: set RAPID_TELEMETRY")
    return make_reader(read_table(TelemetryConfig, setting, field="telemetry"), read_s=read_s)
