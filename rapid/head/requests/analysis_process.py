"""The child process that runs one analysis: it provides the data of the time span and stores the plots and tables."""

import csv
import io
import math
import signal
import traceback
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import timedelta
from functools import cached_property
from inspect import signature
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pydantic import TypeAdapter, ValidationError

from payloads.analyses import Report, load_analysis
from payloads.figures import encode_figure
from payloads.mount.metrics import AxisSamples, HexapodSamples
from rapid.base.runtime.line_process import serve_lines
from rapid.base.text.error_wording import describe_error
from rapid.base.text.known_names import suggest_names
from rapid.base.text.plain_text import format_error_message, spreadsheet_safe_cell
from rapid.coordination.requests.answers import AnalysisAnswer
from rapid.coordination.requests.errors import to_request_fault
from rapid.coordination.requests.models import SERIES_CONFIG_KEY, RequestFault
from rapid.definitions.exposure.times import day_obs_at, tai_to_utc
from rapid.definitions.metric_values import convert_metrics
from rapid.definitions.telemetry import SeriesName, describe_mixed_sensors
from rapid.errors import BadRequestError, PayloadError, RapidError
from rapid.head.requests.analysis_messages import FAILURE_CODE, AnalysisTask
from rapid.outside.telemetry.influx import TelemetryError, TelemetryReader
from rapid.outside.telemetry.models import TelemetryConfig
from rapid.outside.telemetry.point_files import compress_lines, name_copy_of_analysis
from rapid.outside.telemetry.reader import open_telemetry
from rapid.stores.nightlog.night import compact_summary, select_main_pipeline_summaries
from rapid.stores.products.naming import sanitise_key_part
from rapid.stores.products.store import open_products
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import open_results

NICENESS = 5
"""Process niceness of an analysis, so that exposures have priority."""

MAX_REPORT_TEXT_LENGTH = 4000
"""Maximum length of a report's text."""


class StoredTimeSpan:
    """Provides an analysis with the telemetry and summaries of its time span; implements `payloads.analyses.Span`."""

    def __init__(self, task: AnalysisTask) -> None:
        self._task = task
        self.begin, self.end = task.time
        self.series = (
            SeriesName.model_validate(task.config[SERIES_CONFIG_KEY]) if SERIES_CONFIG_KEY in task.config else None
        )
        self.telemetry_lines: list[str] = []
        self.warnings: dict[str, str] = {}
        """A warning for each telemetry measurement (table) whose returned samples mix several sensors."""

    @cached_property
    def _reader(self) -> TelemetryReader:
        # A long span may need more time than the query for one exposure.
        reader = open_telemetry(self._task.site.telemetry, read_s=self._task.site.limit_s / 2)
        reader.copied_lines = self.telemetry_lines
        return reader

    @cached_property
    def _telescope_config(self) -> TelemetryConfig:
        config = self._reader.config.for_camera(self._task.camera)
        if config is None:
            raise TelemetryError(
                f"the mount of {self._task.camera} is unknown: set azimuth and elevation in RAPID_TELEMETRY"
            )
        return config

    @property
    def bad_motion_arcsec(self) -> float:
        """RMS image motion that counts as bad at this telescope."""
        return self._telescope_config.bad_motion_arcsec

    @property
    def field_radius_deg(self) -> float:
        """Radius of the camera's field."""
        return (self._reader.config.for_camera(self._task.camera) or self._reader.config).field_radius_deg

    def telemetry(
        self, measurement: str, field: str, /, **where: Any
    ) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        """Return times [s] and values of a series."""
        time_s, values = self._reader.samples(measurement, [field], self.begin, self.end, where=where)
        if len(values):
            series = SeriesName(measurement=measurement, field=field, where=where)
            if mixed_sensors_text := describe_mixed_sensors(self._reader.list_sensors(series, self.begin, self.end)):
                self.warnings[measurement] = f"Warning: {measurement} {mixed_sensors_text}"
        return time_s, values

    def mount(self, first_s: float, last_s: float) -> dict[str, AxisSamples]:
        """Return the positions of the mount's axes between two times, given in seconds from the start of the span."""
        begin, end = (self.begin + timedelta(seconds=seconds) for seconds in (first_s, last_s))
        axes = {name: self._reader.positions(axis, begin, end) for name, axis in self._telescope_config.axes.items()}
        return {name: replace(axis, time_s=axis.time_s + first_s) for name, axis in axes.items()}

    def hexapods(self, first_s: float, last_s: float) -> dict[str, HexapodSamples]:
        """Return the image displacements caused by the hexapods between two times, in seconds from the span's start."""
        begin, end = (self.begin + timedelta(seconds=seconds) for seconds in (first_s, last_s))
        shifts = {
            name: self._reader.hexapod_shifts(series, begin, end)
            for name, series in self._telescope_config.hexapods.items()
        }
        return {name: replace(samples, time_s=samples.time_s + first_s) for name, samples in shifts.items()}

    def during(self, exposure: ExposureSummary) -> tuple[float, float]:
        """Return the start and the end of an exposure, in seconds from the start of the span."""
        if (begin := tai_to_utc(exposure.metadata.begin)) is None:
            raise PayloadError(f"exposure {exposure.exposure} has no start time")
        first_s = (begin - self.begin).total_seconds()
        return first_s, first_s + (exposure.metadata.exposure_time_s or 0.0)

    def exposures(self) -> list[ExposureSummary]:
        """Return the summaries of the exposures that started in the span."""
        # Add a day on each side, because a site's observing day may begin at any hour.
        days = [day_obs_at(self.begin + timedelta(days=n)) for n in range(-1, (self.end - self.begin).days + 3)]
        with open_results(self._task.site.results) as results:
            return select_main_pipeline_summaries(
                compact_summary(summary)
                for day_obs in days
                for summary in iter_summaries(results, self._task.camera, day_obs=day_obs)
                if (begin_utc := tai_to_utc(summary.metadata.begin)) and self.begin <= begin_utc <= self.end
            )


def run_analysis(task: AnalysisTask) -> AnalysisAnswer:
    """Run an analysis and store its files."""
    analysis = load_analysis(task.analysis)
    span = StoredTimeSpan(task)
    report: object = analysis(span, **_validate_settings(analysis, task))
    if not isinstance(report, Report):
        raise PayloadError(f"must return a payloads.analyses.Report, not {type(report).__name__}")
    products = open_products(task.site.products)
    folder = f"{task.camera}/analyses/{task.request_id}"
    plots = {name: f"{folder}/{n}_{sanitise_key_part(name)}.png" for n, name in enumerate(report.plots, 1)}
    tables = {name: f"{folder}/{n}_{sanitise_key_part(name)}.csv" for n, name in enumerate(report.tables, 1)}
    for name, figure in report.plots.items():
        products.put(plots[name], encode_figure(figure, dpi=110), content_type="image/png")
    for name, columns in report.tables.items():
        products.put(tables[name], _to_csv(columns), content_type="text/csv")
    if span.telemetry_lines:
        copy = compress_lines(span.telemetry_lines)
        products.put(name_copy_of_analysis(task.camera, task.request_id), copy, content_type="application/gzip")
    numbers = {name: _convert_number(name, value) for name, value in report.numbers.items()}
    text = " ".join((*span.warnings.values(), report.text))
    return AnalysisAnswer(text=text[:MAX_REPORT_TEXT_LENGTH], numbers=numbers, plots=plots, tables=tables)


def _convert_number(name: str, value: Any) -> Any:
    """Convert a value of a report as a metric is converted. Unlike a metric, it may also be a list or a mapping."""
    if isinstance(value, Mapping):
        return {str(key): _convert_number(name, item) for key, item in value.items()}
    if isinstance(value, list | tuple) or getattr(value, "ndim", 0) > 0:
        return [_convert_number(name, item) for item in value]
    return convert_metrics({name: value})[name]


def _validate_settings(analysis: Callable[..., Report], task: AnalysisTask) -> dict[str, Any]:
    """Return the settings of a request, validated against the annotations of the analysis function."""
    requested_settings, validated_settings = task.config.get(task.analysis, {}), {}
    parameters = dict(list(signature(analysis, eval_str=True).parameters.items())[1:]) if requested_settings else {}
    for name, value in requested_settings.items():
        field = f"config.{task.analysis}.{name}"
        if name not in parameters:
            raise BadRequestError(field, f"there is no such setting{suggest_names(name, parameters)}")
        annotation = parameters[name].annotation
        try:
            validated_settings[name] = (
                value if annotation is parameters[name].empty else TypeAdapter(annotation).validate_python(value)
            )
        except ValidationError as error:
            raise BadRequestError(field, describe_error(error.errors()[0])) from None
    return validated_settings


def _to_csv(columns: Mapping[str, Any]) -> bytes:
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow(map(spreadsheet_safe_cell, columns))
    writer.writerows(map(spreadsheet_safe_cell, row) for row in zip(*columns.values(), strict=True))
    return text.getvalue().encode()


def _handle_line(line: str) -> str:
    task = AnalysisTask.model_validate_json(line)
    signal.alarm(math.ceil(task.site.limit_s) + 5)  # ends this process even if its head was killed
    try:
        return run_analysis(task).model_dump_json()
    except BadRequestError as error:
        return to_request_fault(error).model_dump_json()
    except RapidError as error:
        reason = error.message
    except Exception as error:  # noqa: BLE001 - a site's code may raise anything; its request fails with the reason
        traceback.print_exc()
        reason = f"{type(error).__name__}: {error}"
    return RequestFault(
        code=FAILURE_CODE, message=format_error_message(f"{task.analysis}: {reason}")[:1000]
    ).model_dump_json()


if __name__ == "__main__":
    serve_lines(_handle_line, niceness=NICENESS)
