"""Read telemetry from InfluxDB through the InfluxQL query API of version 1, which version 2 also offers."""

import math
import operator
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Annotated, NamedTuple
from urllib.parse import urlencode

import numpy as np
import urllib3
from numpy.typing import NDArray
from pydantic import BaseModel, Field, ValidationError

from payloads.mount.metrics import AxisSamples, HexapodSamples, hexapod_travel_metrics, mount_metrics
from rapid.base.http.http_client import HttpClient
from rapid.base.text.plurals import pluralize
from rapid.base.text.validation_errors import format_first_error
from rapid.definitions.exposure.times import leap_seconds
from rapid.definitions.telemetry import SampleFilter, SeriesName, SeriesStatistic
from rapid.errors import RapidError, Retry
from rapid.outside.telemetry.axis_rows import axis_fields, axis_samples
from rapid.outside.telemetry.models import AxisSeries, HexapodSeries, LoopSeries, TelemetryConfig, TimeScale
from rapid.outside.telemetry.point_files import format_point
from rapid.redaction import describe_server
from rapid.stores.results.models import Scalar

PAGE_SIZE = 100_000
"""Maximum number of samples in one response, which is a few megabytes."""

MAX_SAMPLES = 2_000_000
"""Maximum number of samples of one series, which is a night at 50 Hz."""

MARGIN_S = 0.5
"""Extra time that is read before and after an interval, so that the demanded position can be interpolated there [s]."""

SENSOR_FIELDS = ("salIndex", "sensorName")
"""The fields that identify a sensor in the Rubin Observatory's telemetry database, which has no InfluxDB tags."""

MAX_STATEMENTS = 200
"""Maximum number of statements in one query."""


class TelemetryError(RapidError):
    """Telemetry is not available, or not yet."""

    code = "telemetry_failed"
    retry = Retry.LATER


class _Series(BaseModel):
    values: list[Annotated[list[Scalar], Field(min_length=2)]] = []
    tags: dict[str, str] = {}
    partial: bool = False
    """Whether the server's ``max-row-limit`` may have truncated the rows."""


class _Result(BaseModel):
    series: list[_Series] = []
    error: str = ""


class _QueryResponse(BaseModel):
    """The fields that we use of InfluxDB's response to a query."""

    results: list[_Result] = []
    error: str = ""


def to_database_timestamp_ns(moment: datetime, scale: TimeScale) -> int:
    """Convert a time to the archive's timestamps: nanoseconds since 1970 on its time scale. A naive datetime is TAI."""
    is_tai = moment.tzinfo is None
    since_epoch = (moment.replace(tzinfo=UTC) if is_tai else moment) - datetime(1970, 1, 1, tzinfo=UTC)
    if is_tai != (scale is TimeScale.TAI):
        since_epoch += timedelta(seconds=leap_seconds(moment) * (-1 if is_tai else 1))
    return since_epoch // timedelta(microseconds=1) * 1000


class TelemetryReader:
    """Reads from one InfluxDB. Methods block, and raise `TelemetryError` if it is unavailable or refuses the query.

    Attributes
    ----------
    copied_lines
        If a caller sets this to a list, the samples that are read are added to it in the line protocol, for recordings.
    """

    def __init__(self, config: TelemetryConfig, *, read_s: float | None = None) -> None:
        self.config = config
        self.copied_lines: list[str] | None = None
        self._http = HttpClient(connect_s=config.timeout_s, read_s=read_s or config.timeout_s)

    def samples(
        self,
        measurement: str,
        fields: Sequence[str],
        begin: datetime,
        end: datetime,
        *,
        where: SampleFilter | None = None,
    ) -> NDArray[np.float64]:
        """Return the samples in which the first field is set. Row 0 has the times since ``begin`` [s]; then one row per field."""
        samples = self._read_samples(measurement, fields, begin, end, where or {})
        for time_s, *values in samples.T.tolist() if self.copied_lines is not None else ():
            self._copy(measurement, where or {}, dict(zip(fields, values, strict=True)), begin, time_s)
        return samples

    def _copy(
        self, measurement: str, where: SampleFilter, values: Mapping[str, float], begin: datetime, time_s: float
    ) -> None:
        finite = {name: value for name, value in values.items() if math.isfinite(value)}
        if self.copied_lines is not None and finite:
            time_ns = to_database_timestamp_ns(begin, self.config.time_scale) + round(time_s * 1e9)
            self.copied_lines.append(format_point(measurement, where, finite, time_ns))

    def _read_samples(
        self, measurement: str, fields: Sequence[str], begin: datetime, end: datetime, where: SampleFilter
    ) -> NDArray[np.float64]:
        first_ns, last_ns = (to_database_timestamp_ns(moment, self.config.time_scale) for moment in (begin, end))
        columns, page_start_ns, pages = ", ".join(map(_quote, fields)), first_ns, []
        n_rows = 0
        while n_rows < MAX_SAMPLES:
            (series,) = self._query(
                [f"{_select(columns, measurement, page_start_ns, last_ns, where)} LIMIT {PAGE_SIZE}"]
            )
            rows = series.values
            try:
                # Subtract nanoseconds as integers: as floats they would be wrong by a tenth of a microsecond.
                times_ns = [operator.index(row[0]) for row in rows]  # type: ignore[arg-type] # other types raise
                numbers = [
                    ((time_ns - first_ns) / 1e9, *row[1:])
                    for time_ns, row in zip(times_ns, rows, strict=True)
                    if row[1] is not None
                ]
                pages.append(np.array(numbers, dtype=float).reshape(len(numbers), 1 + len(fields)))
            except (TypeError, ValueError):
                raise TelemetryError(f"{measurement}: the samples of {columns} are not numbers") from None
            if not rows or (len(rows) < PAGE_SIZE and not series.partial):
                return np.concatenate(pages).T
            if times_ns[-1] < page_start_ns:
                raise TelemetryError(f"{measurement}: the server returned samples from outside the requested time")
            page_start_ns, n_rows = times_ns[-1] + 1, n_rows + len(rows)
        raise TelemetryError(
            f"{measurement} has {MAX_SAMPLES} samples or more in this time range: choose a shorter range"
        )

    def statistics(self, series: SeriesStatistic, moments: Sequence[datetime]) -> list[Scalar]:
        """Return a statistic over the time window that ends at each of ``moments``; None where the window has no samples."""
        column, window_ns = f"{series.statistic}({_quote(series.field)})", round(series.last_s * 1e9)
        window_ends_ns = [to_database_timestamp_ns(moment, self.config.time_scale) for moment in moments]
        statements = [_select(column, series.measurement, end - window_ns, end, series.where) for end in window_ends_ns]
        return [
            result.values[0][1] if result.values else None
            for first_index in range(0, len(statements), MAX_STATEMENTS)
            for result in self._query(statements[first_index : first_index + MAX_STATEMENTS])
        ]

    def list_sensors(self, series: SeriesName, begin: datetime, end: datetime) -> dict[str, list[str]]:
        """Return the tags and `SENSOR_FIELDS` that have several values among the samples of a series, with these values."""
        first_ns, last_ns = (to_database_timestamp_ns(moment, self.config.time_scale) for moment in (begin, end))
        columns = [f"count({_quote(series.field)})", *(f"distinct({_quote(name)})" for name in SENSOR_FIELDS)]
        count_query, *field_queries = (
            _select(column, series.measurement, first_ns, last_ns, series.where) for column in columns
        )
        series_by_tags, *series_by_field = self._query_all_series([f"{count_query} GROUP BY *", *field_queries])
        tag_value_pairs = {pair for result_series in series_by_tags for pair in result_series.tags.items() if pair[1]}
        for name, field_series in zip(SENSOR_FIELDS, series_by_field, strict=True):
            tag_value_pairs |= {(name, str(row[1])) for result_series in field_series for row in result_series.values}
        values = {
            name: sorted(value for other, value in tag_value_pairs if other == name)
            for name, _ in sorted(tag_value_pairs)
        }
        return {name: distinct_values for name, distinct_values in values.items() if len(distinct_values) > 1}

    def positions(self, axis: AxisSeries, begin: datetime, end: datetime) -> AxisSamples:
        """Return the samples of an axis of the mount."""
        # A row with several samples has the timestamp of its last one, so read further past the end.
        margin_before, margin_after = (
            timedelta(seconds=MARGIN_S + n / axis.rate_hz) for n in (0, axis.samples_per_row - 1)
        )
        fields = axis_fields(axis)
        row_time_s, *columns = self.samples(axis.measurement, fields, begin - margin_before, end + margin_after)
        samples = axis_samples(axis, row_time_s - MARGIN_S, dict(zip(fields, columns, strict=True)))
        return samples.between(0.0, (end - begin).total_seconds())

    def hexapod_shifts(self, hexapod: HexapodSeries, begin: datetime, end: datetime) -> HexapodSamples:
        """Return the image displacements that a hexapod caused."""
        rows = self.samples(hexapod.measurement, hexapod.errors, begin, end, where=hexapod.where)
        rows = rows[:, np.isfinite(rows).all(axis=0)]
        return HexapodSamples(rows[0], rows[1:] * np.array(hexapod.sensitivities)[:, None])

    def hexapod_travel(self, name: str, hexapod: HexapodSeries, begin: datetime, end: datetime) -> dict[str, Scalar]:
        """Return the metrics of how far a hexapod moved."""
        rows = self.samples(hexapod.measurement, hexapod.positions, begin, end, where=hexapod.where)
        _, x, y, z, u, v = rows[:, np.isfinite(rows).all(axis=0)]
        return hexapod_travel_metrics(name, np.array([x, y, u, v]) * np.array(hexapod.sensitivities)[:, None], z)

    def loop_state(self, loop: LoopSeries, moment: datetime) -> str | None:
        """Return the state of the active optics at a moment; None if it has not been announced for a day."""
        series = SeriesStatistic(measurement=loop.measurement, field=loop.field, last_s=86_400, statistic="last")
        (state,) = self.statistics(series, [moment])
        if isinstance(state, int | float):
            self._copy(loop.measurement, {}, {loop.field: state}, moment, 0.0)
        return loop.describe(state)

    def read(self, axis: AxisSeries, begin: datetime, end: datetime) -> AxisSamples:
        """Return the samples of an axis during an exposure. Raises `TelemetryError` if they do not cover it yet."""
        samples, duration_s = self.positions(axis, begin, end), (end - begin).total_seconds()
        n_samples = len(samples.time_s)
        if not n_samples:
            raise TelemetryError(f"{axis.measurement} has no sample during the exposure")
        gap_s = float(np.diff(samples.time_s, prepend=0.0, append=duration_s).max())
        if gap_s > self.config.max_gap_s + samples.timebase_error_s:
            raise TelemetryError(f"{axis.measurement} has no sample for {gap_s:.1f} s of the exposure")
        if n_samples < self.config.min_rate_hz * duration_s and not samples.timebase_error_s:
            raise TelemetryError(
                f"{axis.measurement} has {pluralize(n_samples, 'sample')} in {duration_s:.1f} s: too few"
            )
        return samples

    def _query(self, statements: Sequence[str]) -> list[_Series]:
        """Return the rows of each statement."""
        return [all_series[0] if all_series else _Series() for all_series in self._query_all_series(statements)]

    def _query_all_series(self, statements: Sequence[str]) -> list[list[_Series]]:
        config, server = self.config, describe_server(self.config.url)
        fields = {"db": config.database, "q": "; ".join(statements), "epoch": "ns"}
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        if config.user and config.password is not None:
            headers |= urllib3.make_headers(basic_auth=f"{config.user}:{config.password.get_secret_value()}")
        response = self._http.post(
            f"{config.url.rstrip('/')}/query", urlencode(fields).encode(), headers, base_url=config.url
        )
        if not response.status:
            raise TelemetryError(f"{server} does not answer: {response.text.partition(':')[0]}")
        if (document := response.json()) is None:
            raise TelemetryError(f"{server} gave a response that is not JSON ({response.status})")
        try:
            parsed = _QueryResponse.model_validate(document)
        except ValidationError as error:
            reason = format_first_error(error)
            raise TelemetryError(f"{server} did not return a valid InfluxDB response: {reason}") from None
        problem = parsed.error or next((result.error for result in parsed.results if result.error), "")
        if response.status >= 400 or problem:
            raise TelemetryError(f"{server}: {response.status}: {response.quote(problem or 'refused')}")
        if len(parsed.results) != len(statements):
            raise TelemetryError(f"{server} gave a response that does not fit the query")
        return [result.series for result in parsed.results]


class MountTelemetry(NamedTuple):
    """The telemetry of the mount during an exposure, and the metrics measured from it."""

    axes: dict[str, AxisSamples]
    hexapods: dict[str, HexapodSamples]
    metrics: dict[str, Scalar]


def read_mount(reader: TelemetryReader, config: TelemetryConfig, begin: datetime, end: datetime) -> MountTelemetry:
    """Read and measure the mount during an exposure.

    Raises
    ------
    TelemetryError
        Raised if the telemetry is missing or insufficient.
    """
    series = {name: reader.read(axis, begin, end) for name, axis in config.axes.items()}
    hexapods = {name: reader.hexapod_shifts(hexapod, begin, end) for name, hexapod in config.hexapods.items()}
    try:
        metrics = mount_metrics(series, field_radius_deg=config.field_radius_deg, hexapods=hexapods)
    except ValueError as error:
        raise TelemetryError(f"the mount's motion cannot be measured: {error}") from error
    for name, hexapod in config.hexapods.items():
        metrics |= reader.hexapod_travel(name, hexapod, begin, end)
    if config.active_optics is not None:
        metrics["active_optics_loop"] = reader.loop_state(config.active_optics, begin)
    return MountTelemetry(series, hexapods, metrics)


def _select(columns: str, measurement: str, first_ns: int, last_ns: int, where: SampleFilter) -> str:
    conditions = [f"time >= {first_ns}", f"time <= {last_ns}"]
    for name, value in where.items():
        as_text = _quote(name) + " = " + _quote(str(value), "'")
        # Compare a number both as text and as a number, because the name may be a tag (always text) or a field.
        conditions.append(as_text if isinstance(value, str) else f"({as_text} OR {_quote(name)} = {value})")
    return f"SELECT {columns} FROM {_quote(measurement)} WHERE {' AND '.join(conditions)}"  # noqa: S608 - all is quoted


def _quote(text: str, quote: str = '"') -> str:
    return quote + text.replace("\\", "\\\\").replace(quote, "\\" + quote) + quote
