"""`rapid calib trend`: show metrics over months, with their drift and alarms."""

import re
from collections import Counter
from collections.abc import Sequence
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.runtime.iterables import group_by
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.cli.options import AsJson
from rapid.cli.output import print_json, print_result
from rapid.cli.output_files import ForceOption, write_output
from rapid.cli.stores import LiveStores, whoami
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_parsing import find_detector
from rapid.definitions.exposure.times import date_to_day_obs
from rapid.definitions.metrics import describe
from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from payloads.trend.models import Alarm, SeriesHistory, SeriesSummary
    from payloads.trend.report import PeriodChanges
    from rapid.stores.trends.search import TrendSearch
    from rapid.stores.trends.sky import DetectorChange

N_COMPARED_NIGHTS = 2
"""Number of the newest nights in which changes of single CCDs are sought in a metric of the sky, unless a start is given."""

EXIT_ALARMS_OPEN = 3
"""Exit status of `--alarms` if an alarm is open."""

N_CONTEXT_DAYS = 14
"""Number of days before a report's period that its panels show."""

_AGE_REGEX = re.compile(r"^(\d{1,5})([dwmy])$")
_DAYS_PER_UNIT = {"d": 1, "w": 7, "m": 30, "y": 365}


def parse_day_or_age(text: str, option: str) -> int:
    """Parse an observing day, given as 20261120, 2026-11-20, or an age such as 30d, 6m or 1y.

    Raises
    ------
    ConfigurationError
        Raised, naming the option, for anything else.
    """
    age_match = _AGE_REGEX.match(text)
    try:
        if age_match:
            day = datetime.now(UTC).date() - timedelta(days=int(age_match[1]) * _DAYS_PER_UNIT[age_match[2]])
        else:
            day = date.fromisoformat(text)
        if day.year < 1990:
            raise ValueError
    except (ValueError, OverflowError) as error:
        raise ConfigurationError(option, f"{text!r} is not a day: give 20261120, 2026-11-20, 30d, 6m or 1y") from error
    return date_to_day_obs(day)


def parse_detector(camera: Camera, text: str) -> int:
    """Return the id of a detector given by number or name. Raise `ConfigurationError` if there is none."""
    with attribute_to_field("--detector", ConfigurationError):
        return find_detector(text, camera).id


def _format_alarms(alarms: "list[Alarm]") -> list[str]:
    lines = []
    for alarm in alarms:
        lines.append(f"{alarm.id:>5}  {alarm.state.value:12}  {alarm.significance:6.1f} sigma  {one_line(alarm.text)}")
        if alarm.acknowledged_by:
            lines.append(
                f"{'':7}acknowledged by {one_line(alarm.acknowledged_by)}: {one_line(alarm.acknowledge_reason)}"
            )
    return lines


def _format_histories(histories: "list[SeriesHistory]") -> list[str]:
    lines = []
    for history in histories:
        unit = f" [{history.unit}]" if history.unit else ""
        lines.append(
            f"{history.detector_name}: {history.key.title}{unit}, {pluralize(history.exposures, 'exposure')}, {history.days[0]} to {history.days[-1]}"
        )
        if history.limit is not None:
            lines[-1] += f", limit {history.limit:g}"
        for amp, values in sorted(history.amps.items()):
            sorted_values = sorted(value for value in values if value is not None)
            newest = next((value for value in reversed(values) if value is not None), None)
            median = sorted_values[len(sorted_values) // 2]
            lines.append(
                f"  {amp or ('exposure' if history.detector is None else 'detector'):8}  n {len(sorted_values):5}  median {median:<12.6g}  from {sorted_values[0]:<12.6g}"
                f" to {sorted_values[-1]:<12.6g}  newest {newest:.6g}"
            )
    return lines


def trend(
    stores: LiveStores,
    metric: Annotated[str, typer.Argument(help="Name of the metric, e.g. mean_e; lists all by default.")] = "",
    detector: Annotated[str, typer.Option("--detector", "-d", help="Detector, by name or number: R22_S11 or 94.")] = "",
    amp: Annotated[str | None, typer.Option(help="Only this amplifier, e.g. C00.")] = None,
    image_type: Annotated[str | None, typer.Option(help="Only bias, dark, flat or science.")] = None,
    condition: Annotated[str | None, typer.Option(help="Only this filter and exposure time, e.g. 'r_57 4 s'.")] = None,
    pipeline: Annotated[str | None, typer.Option(help="Only this pipeline, e.g. build_bias for masters.")] = None,
    since: Annotated[str, typer.Option(help="First day: 20261120, 2026-11-20, or an age such as 90d, 6m or 1y.")] = "",
    until: Annotated[str, typer.Option(help="Last day, in the same forms.")] = "",
    as_map: Annotated[bool, typer.Option("--map", help="Show the drift of every amplifier of the camera.")] = False,
    show: Annotated[
        str,
        typer.Option(
            help="Quantity that --map shows: change, percent, sigma, slope or last. The default is percent, or change for "
            "metrics near zero."
        ),
    ] = "",
    plot: Annotated[Path | None, typer.Option(help="Write a plot: .png, .svg or .pdf.")] = None,
    report: Annotated[
        Path | None, typer.Option(help="Write what has changed, by default in the last month: .png, .svg or .pdf.")
    ] = None,
    force: ForceOption = False,
    alarms: Annotated[bool, typer.Option("--alarms", help="List alarms; exit status 3 if one is open.")] = False,
    include_closed: Annotated[
        bool, typer.Option("--all", help="With --alarms: also acknowledged and past ones.")
    ] = False,
    acknowledge: Annotated[int | None, typer.Option(help="Acknowledge the alarm with this number.")] = None,
    reason: Annotated[str, typer.Option(help="With --acknowledge: the cause of the alarm.")] = "",
    rebuild: Annotated[bool, typer.Option("--rebuild", help="Recompute the trends from the stored results.")] = False,
    as_json: AsJson = False,
) -> None:
    """Show the trend of a metric over months, with new calibs, exclusions and alarms.

    Example: rapid calib trend stdev_e --detector R22_S11 --amp C00 --since 6m --plot noise.png

    Report what has changed: rapid calib trend --since 1m --report month.pdf

    Follow a metric of the sky, without a detector: rapid calib trend psf_fwhm_arcsec --plot seeing.png

    Map the drift over the focal plane: rapid calib trend flat_level_e --map --plot drift.png

    List the open alarms: rapid calib trend --alarms

    Acknowledge one: rapid calib trend --acknowledge 12 --reason 'readout electronics replaced'
    """
    from payloads.trend.decompose import Scale
    from payloads.trend.models import FIRST_DAY, LAST_DAY, SKY_IMAGE_TYPE, NoTrendError
    from payloads.trend.plot import DRIFT_VALUES, get_plot_format
    from payloads.trend.policy import site_policy
    from rapid.stores.trends.alarms import AlarmStore
    from rapid.stores.trends.search import TrendSearch
    from rapid.stores.trends.sky import SkyTrendStore

    first_day = parse_day_or_age(since, "--since") if since else FIRST_DAY
    last_day = parse_day_or_age(until, "--until") if until else LAST_DAY
    if last_day < first_day:
        raise ConfigurationError("--until", f"{until} is before {since}")
    if show and show not in DRIFT_VALUES:
        raise ConfigurationError("--show", f"{show!r} is not one of {', '.join(DRIFT_VALUES)}")
    plot_format = get_plot_format(plot) if plot is not None else ""
    camera_definition, engine = stores.camera, stores.results.engine
    trend_search = TrendSearch(engine)
    if acknowledge is not None:
        alarm = AlarmStore(engine).acknowledge(
            camera_definition.name, acknowledge, by=whoami(), reason=reason, now=datetime.now(UTC)
        )
        stores.notify("log_changed", what="trends")
        print_result(alarm.document(), "\n".join(_format_alarms([alarm])), as_json=as_json)
        return
    if rebuild:
        n_results = trend_search.trends.rebuild(camera_definition.name, first_day=first_day, last_day=last_day)
        trend_search.run(camera_definition.name)
        stores.notify("log_changed", what="trends")
        print_result(
            {"results": n_results}, f"The trends now contain {pluralize(n_results, 'result')}.", as_json=as_json
        )
        return
    detector_id = parse_detector(camera_definition, detector) if detector else None
    sky_trends = SkyTrendStore(engine)
    if report is not None:
        if metric or detector or plot or as_map or alarms:
            raise ConfigurationError("--report", "covers the whole camera, and takes only --since and --until")
        report_format = get_plot_format(report)
        changes = _find_changes(trend_search, camera_definition.name, first_day if since else None, last_day)
        write_output(report, _draw_report(trend_search, changes, report_format), force=force)
        document = {"text": changes.lines, "alarms": [alarm.document() for alarm in changes.faults]}
        print_result(document, "\n".join([*changes.lines, f"wrote {report}"]), as_json=as_json)
        return
    if alarms:
        from payloads.trend.models import AlarmState

        trend_search.run(camera_definition.name)
        found = trend_search.alarms.alarms(
            camera_definition.name, state=None if include_closed else AlarmState.OPEN, metric=metric or None,
            detector=detector_id, first_day=first_day, last_day=last_day, limit=10_000,
        )  # fmt: skip
        _print_alarms(found, as_json=as_json)
        return
    trend_search.trends.update()
    if as_map:
        if not metric:
            raise ConfigurationError("metric", "--map needs the name of a metric")
        drift = trend_search.trends.drift_map(
            camera_definition.name, metric, image_type=image_type, condition=condition, pipeline=pipeline,
            first_day=first_day, last_day=last_day,
        )  # fmt: skip
        if not show:
            # A percentage is meaningless for a level near zero, such as that of a bias.
            show = (
                "percent" if site_policy().find_entry(metric, drift.key.image_type).scale is Scale.RATIO else "change"
            )
        if plot is not None:
            from payloads.trend.plot import plot_map

            write_output(plot, plot_map(camera_definition, drift, show=show, file_format=plot_format), force=force)
        if as_json:
            print_json(drift)
        else:
            _print_map(drift, DRIFT_VALUES[show], plot)
        return
    if not metric:
        all_series = [
            series
            for store in (trend_search.trends, sky_trends)
            for series in store.metrics(camera_definition.name)
            if image_type in {None, series.image_type}
        ]
        print_result(
            all_series,
            "\n".join(_format_metrics(all_series))
            or f"no calibration of {camera_definition.name} has been measured yet",
            as_json=as_json,
        )
        return
    name = camera_definition.name
    is_of_calibs = image_type != SKY_IMAGE_TYPE and trend_search.trends.keys(name, metric=metric)
    if is_of_calibs and detector_id is None and len(camera_definition.detectors) == 1:
        detector_id = camera_definition.detectors[0].id
    if detector_id is not None and is_of_calibs:
        histories = trend_search.trends.history(
            name, metric, detector=detector_id, amp=amp, image_type=image_type, condition=condition, pipeline=pipeline,
            first_day=first_day, last_day=last_day,
        )  # fmt: skip
    elif detector_id is not None:
        histories = sky_trends.history_of_detector(
            name, metric, detector_id, condition=condition, first_day=first_day, last_day=last_day
        )
    elif is_of_calibs:
        raise ConfigurationError("--detector", "specify a detector, or use --map; the sky has --image-type science")
    else:
        try:
            histories = sky_trends.history(name, metric, condition=condition, first_day=first_day, last_day=last_day)
        except NoTrendError as error:
            problem = f"{name} has no trend of {metric!r}{' in these days' * bool(since or until)}"
            raise ConfigurationError("metric", f"{problem}; `rapid calib trend` lists them") from error
    _print_history(trend_search, camera_definition, histories, plot, plot_format, as_json=as_json, force=force)
    if not (is_of_calibs or as_json):
        days = sorted({day for history in histories for day in history.days})
        first_compared = days[0] if since else days[-N_COMPARED_NIGHTS:][0]
        changed = sky_trends.list_changes(name, metric, first_day=first_compared, last_day=days[-1])
        shown = [one for one in changed if detector_id is None or one.detector_name == histories[0].detector_name]
        print("\n".join(_format_detector_changes(shown, first_compared)))


def _format_detector_changes(changes: "Sequence[DetectorChange]", first_day: int) -> list[str]:
    if not changes:
        return [f"No lasting change of a single CCD is seen since {first_day}."]
    return [
        f"CCDs with a lasting change since {first_day}, the clearest first:",
        *(
            f"  {one.detector_name}  from {one.before:.4g} to {one.after:.4g}, since exposure {one.exposure}"
            for one in changes
        ),
    ]


def _find_changes(search: "TrendSearch", camera: str, first_day: int | None, last_day: int) -> "PeriodChanges":
    """Bring the alarms up to date, and return those of a period. It ends today at the latest, and has 30 days by default."""
    from payloads.trend.models import days_before
    from payloads.trend.report import PeriodChanges

    search.run(camera)
    last_day = min(last_day, date_to_day_obs(datetime.now(UTC).date()))
    alarms = search.alarms.alarms(camera, first_day=days_before(first_day or last_day, 365), limit=100_000)
    first_day = first_day or days_before(last_day, _DAYS_PER_UNIT["m"])
    n_days = search.trends.count_days(camera, first_day=days_before(first_day, N_CONTEXT_DAYS), last_day=last_day)
    return PeriodChanges(camera, first_day, last_day, alarms, n_days)


def _draw_report(search: "TrendSearch", changes: "PeriodChanges", file_format: str) -> bytes:
    from payloads.trend.models import days_before
    from payloads.trend.report import MAX_PANELS, plot_report

    channels = search.trends.channels(changes.camera)
    days = {"first_day": days_before(changes.first_day, N_CONTEXT_DAYS), "last_day": changes.last_day}
    values = [
        search.trends.series_values(alarm.series, alarm.key, n_channels=len(channels), **days)
        for alarm in changes.faults[:MAX_PANELS]
    ]
    return plot_report(changes, values, channels, file_format=file_format)


def _format_metrics(all_series: "Sequence[SeriesSummary]") -> list[str]:
    """Return a line for each metric, with the days and the image types for which it was measured, and its title."""
    lines = []
    for metric, series_group in group_by(all_series, lambda series: series.metric).items():
        metric_series = list(series_group)
        series_counts = Counter(
            f"master {series.image_type}" if is_calib_build_pipeline(series.pipeline) else series.image_type
            for series in metric_series
        )
        image_types = ", ".join(f"{kind} ({n} conditions)" if n > 1 else kind for kind, n in series_counts.items())
        days = (
            f"{min(series.first_day for series in metric_series)} to {max(series.last_day for series in metric_series)}"
        )
        lines.append(f"{metric:34} {days}  {image_types:24}  {describe(metric).title}")
    return lines


def _print_alarms(alarms: "list[Alarm]", *, as_json: bool) -> None:
    from payloads.trend.models import AlarmState

    print_result(
        [alarm.document() for alarm in alarms], "\n".join(_format_alarms(alarms)) or "no alarm is open", as_json=as_json
    )
    if any(alarm.state is AlarmState.OPEN for alarm in alarms):
        raise typer.Exit(EXIT_ALARMS_OPEN)


def _print_map(drift: Any, quantity: str, plot: Path | None) -> None:
    rows = [
        (getattr(amp_drift, quantity), f"{drift.names[detector]}/{amp}" if amp else drift.names[detector], amp_drift)
        for detector, amps in drift.amps.items()
        for amp, amp_drift in amps.items()
        if getattr(amp_drift, quantity) is not None
    ]
    rows.sort(key=lambda row: -abs(row[0]))
    print(
        f"{drift.key.title}, {pluralize(drift.n_exposures, 'exposure')}, {drift.first_day} to {drift.last_day}; largest first"
    )
    for value, name, amp_drift in rows[:20]:
        print(f"  {name:16} {quantity} {value:+.4g}   {amp_drift.first:.6g} -> {amp_drift.last:.6g} {drift.unit}")
    if plot is not None:
        print(f"wrote {plot}")


def _print_history(
    trend_search: Any,
    camera: Camera,
    histories: "list[SeriesHistory]",
    plot: Path | None,
    plot_format: str,
    *,
    as_json: bool,
    force: bool,
) -> None:
    from rapid.stores.trends.events import EventStore

    if not histories:
        raise ConfigurationError("--since", "nothing was measured in this date range")
    events = EventStore(trend_search.trends.engine).events(camera.name, histories)
    if plot is not None:
        from payloads.trend.plot import plot_history

        write_output(plot, plot_history(histories, events, file_format=plot_format), force=force)
    if as_json:
        print_json(
            {
                "series": histories,
                "calibs": events.calibs,
                "exclusions": events.exclusions,
                "alarms": [alarm.document() for alarm in events.alarms],
            }
        )
        return
    print("\n".join(_format_histories(histories)))
    for calib_change in events.calibs:
        print(f"  {calib_change.day}  {calib_change.state} {calib_change.calib_id}")
    for exclusion in events.exclusions:
        print(f"  {exclusion.first_day}  excluded {exclusion.target}: {one_line(exclusion.reason)}")
    print("\n".join(_format_alarms(events.alarms)))
    if plot is not None:
        print(f"wrote {plot}")
