"""`rapid status`: the newest verdict and what needs attention, or the progress of one exposure."""

import time
from dataclasses import asdict, replace
from functools import lru_cache
from itertools import compress
from typing import Annotated, Any

import typer

from rapid.base.text.plain_text import get_raw_stdout, one_line
from rapid.base.text.plurals import pluralize
from rapid.base.text.tables import format_table
from rapid.cli.disk_space import read_disk_forecasts
from rapid.cli.options import AsJson, CameraName, DataFolderOption, RedisUrlOption
from rapid.cli.output import print_json, print_list
from rapid.cli.status.alerts import describe_firing_alerts
from rapid.cli.status.labels import label_detector_state
from rapid.cli.status.last_hour import RecentOutcome, read_recent_results
from rapid.cli.status.settling import read_due_nights
from rapid.cli.stores import Stores, open_job_queue
from rapid.stores.retention.space import DiskForecast

DISK_REFRESH_S = 300.0
"""Interval at which --watch measures the disks again."""

GRADES_REFRESH_S = 30.0
"""Interval at which --watch reads the grades again, which observers may have changed."""

_WORRYING = frozenset({"waiting", "stopped", "unknown", "late"})
"""The currencies of the newest verdict that need attention."""

REFRESH_S = 2.0
"""Interval at which --watch updates its output if nothing happens."""


def _load_detector_names(camera: str | None) -> dict[int, str]:
    from rapid.definitions.camera.store import load_camera
    from rapid.errors import NotFoundError
    from rapid.system.settings import make_settings

    try:
        return {detector.id: detector.name for detector in load_camera(make_settings(camera=camera).camera).detectors}
    except NotFoundError:
        return {}


def _read_newest_batch(job_queue: Any) -> Any:
    """Return the largest batch of the newest exposure; None if there is none."""
    batch_states = [job_queue.state(key) for key in job_queue.newest()]
    return max(filter(None, batch_states), key=lambda batch: len(batch.expected), default=None)


def _describe_newest_exposure(batch_state: Any, recent: RecentOutcome) -> dict[str, Any]:
    """Return the newest exposure's progress and excluded detectors, and the verdict that applies."""
    from payloads.focal_plane.statistics import focal_plane_metrics
    from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
    from rapid.definitions.exposure.expected_detectors import describe_measured_rows
    from rapid.definitions.exposure.stored_metadata import StoredMetadata

    measured_fraction = focal_plane_metrics(batch_state.metrics).get("measured_fraction", recent.measured_fraction)
    detectors_by_state: dict[str, list[int]] = {}
    for detector, status in sorted(batch_state.detectors.items()):
        state = "finished" if detector in recent.kept_detectors else status.state.value
        detectors_by_state.setdefault(state, []).append(detector)
    stamp = ArrivalStamp.from_info(batch_state.info)
    return {
        "exposure_id": batch_state.key.exposure_id,
        "file_name": StoredMetadata(batch_state.info).single_file_name,
        "pipeline": batch_state.key.pipeline,
        "image_type": batch_state.image_type,
        "is_archival": stamp is not None and stamp.is_archival,
        "verdict": recent.verdict.to_document() if recent.verdict else None,
        "outdated": recent.outdated,
        "has_summary": batch_state.version > 0,
        "detectors": {name: len(detector_ids) for name, detector_ids in sorted(detectors_by_state.items())},
        "rows_note": describe_measured_rows(measured_fraction, batch_state.control),
        "excluded": {
            detector_id: batch_state.detectors[detector_id].reason
            for detector_id in detectors_by_state.get("excluded", ())
        },
        "excluded_amps": batch_state.info.get("excluded_amps", {}),
    }


def _format_newest_exposure(newest_exposure: dict[str, Any], camera: str | None, recent: RecentOutcome) -> list[str]:
    if not newest_exposure:
        return ["No exposure has arrived yet."]
    counts = ", ".join(
        f"{count} {label_detector_state(state)}" for state, count in newest_exposure["detectors"].items()
    )
    counts += f"; {newest_exposure['rows_note']}" if newest_exposure["rows_note"] else ""
    details = f"{newest_exposure['image_type']}, pipeline {newest_exposure['pipeline']}"
    if newest_exposure["file_name"]:
        details = f"{one_line(newest_exposure['file_name'])}, {details}"
    lines = [f"Newest exposure {newest_exposure['exposure_id']} ({details}). CCDs: {counts}"]
    if newest_exposure["is_archival"]:
        lines.append(
            "  It is old data, so it raises no new alert. Those of live exposures and of the system still apply."
        )
    if recent.verdict is not None:
        notes = [f"  {one_line(why)}" for why in newest_exposure["verdict"]["unmeasured_metrics"]]
        lines[:0] = [*recent.verdict.describe(f" FWHM {recent.fwhm}." if recent.fwhm else ""), *notes]
    elif newest_exposure["has_summary"]:
        lines.insert(0, "The verdict is not known: neither the results store nor a head has given one.")
    names = _load_detector_names(camera) if newest_exposure["excluded"] else {}
    names_by_reason: dict[str, list[str]] = {}
    for detector_id, reason in newest_exposure["excluded"].items():
        names_by_reason.setdefault(reason, []).append(str(names.get(detector_id, detector_id)))
    lines += [f"  excluded {' '.join(detector_names)}: {reason}" for reason, detector_names in names_by_reason.items()]
    for detector, amps in newest_exposure["excluded_amps"].items():
        lines += [f"  excluded {detector}/{amp}: {reason}" for amp, reason in amps.items()]
    lines += filter(None, [recent.outdated, recent.not_redone])
    return [*lines, f"Last hour, {recent.last_hour}"] if recent.last_hour else lines


def _is_told(problem: str, alerts: list[str]) -> bool:
    """Return whether an alert names the cause of a problem, perhaps with another action."""
    cause = problem.partition(". ")[0].casefold()
    return any(cause in alert.casefold() for alert in alerts)


def _format_problems_and_alerts(problems: list[str], alerts: list[str] | None) -> list[str]:
    """Return the lines about problems and alerts. ``alerts`` is None if there is no results store to read them from."""
    lines = [*problems, *(alerts or ())]
    lines = ["Needs attention:", *(f"  {line}" for line in lines)] if lines else ["Nothing needs attention."]
    return (
        lines
        if alerts is not None
        else [*lines, "Alerts were not checked: give the results store's directory with --data."]
    )


def _format_queues_and_workers(status: Any) -> list[str]:
    """Return the state of the job queue and the workers."""
    lines = [
        f"Active head: {status.leader or 'none'}",
        f"Worker mode: {status.mode.value}",
        f"Jobs: {status.running} running, {status.delayed} to be retried, {status.dead_letters} failed",
        f"Summaries: {status.gathers_running} being made, {status.gathers_due} waiting",
        "",
    ]
    # queue.current counts the jobs of the newest exposure, and queue.parked the idle workers.
    queues = [(queue.pool, queue.current, queue.backlog, queue.parked) for queue in status.queues]
    lines += format_table(("Pool", "Queued", "Backlog", "Idle workers"), queues, align="<>>>")
    workers = []
    for worker in status.workers:
        state = "idle" if worker.state == "parked" else worker.state
        heartbeat_age = f"{(status.now_ms - worker.seen_ms) / 1000:.1f} s ago"
        workers.append((worker.worker_id, state, heartbeat_age, worker.job_id or "-"))
    lines += ["", *format_table(("Worker", "State", "Last heartbeat", "Job"), workers, align="<<>")]
    if status.counters:
        lines += ["", "Counters: " + ", ".join(f"{name} {value}" for name, value in sorted(status.counters.items()))]
    return lines


def _begin_in_lower_case(sentence: str) -> str:
    return sentence if sentence.startswith("Redis") else sentence[:1].lower() + sentence[1:]


def _describe_findings(job_queue: Any, due: dict[int, str | None]) -> list[str]:
    """Return the findings, and any further reason why jobs wait. ``due`` has the error of each due night."""
    from rapid.base.runtime.progress import Stage, StageReport
    from rapid.coordination.health.findings import MIN_FAILING_S, FindingKind, describe_due_night
    from rapid.coordination.health.reader import read_findings
    from rapid.job_queue.waiting import explain_waiting_jobs

    nights = [
        StageReport(Stage.SETTLING, MIN_FAILING_S, error=describe_due_night(day, why))
        for day, why in due.items()
        if why
    ]
    camera_note = f" This is the job queue of {job_queue.instrument}; use --camera to select another camera."
    lines = [
        _begin_in_lower_case(one_line(finding.text)) + camera_note * (finding.kind is FindingKind.NO_HEAD)
        for finding in read_findings(job_queue, nights)
    ]
    reasons = job_queue.execute(explain_waiting_jobs, job_queue.status(), only_faults=True)
    is_new = [not any(reason.split("error: ")[-1].rstrip(".") in line for line in lines) for reason in reasons]
    return lines + [f"jobs wait: {reason}" for reason in compress(reasons, is_new)]


def _find_causes_of_delay(job_queue: Any, due: dict[int, str | None]) -> list[str]:
    """Return what holds up the work: the findings, failed jobs and quarantined raws."""
    from rapid.definitions.exposure.detector_files import split_uri
    from rapid.errors import WrongCameraError
    from rapid.job_queue.waiting import MAX_ERRORS_SHOWN, list_newly_quarantined

    status = job_queue.status()
    lines = _describe_findings(job_queue, due)
    if status.dead_letters:
        lines.append(f"failed jobs: {status.dead_letters}; `rapid jobs failed` lists them")
        lines += [f"the last one failed with: {letter.error.get('message')}" for letter in job_queue.dead_letters(1)]
    events = job_queue.execute(list_newly_quarantined, status)
    quarantined = [event for event in events if event.data.get("code") != WrongCameraError.code]
    if foreign := [event for event in events if event.data.get("code") == WrongCameraError.code]:
        file = split_uri(str(foreign[0].data.get("uri")))[0]
        lines.append(
            f"{pluralize(foreign, 'file')} of another camera quarantined, the last is {file}: "
            f"{foreign[0].data.get('reason')}. If a driver has renamed your camera, add the new name to `aliases` in "
            "its definition, and restart. For another camera, restart with --camera and the file that `rapid camera new "
            "FILE` writes"
        )
    for event in quarantined[:MAX_ERRORS_SHOWN]:
        time_text = time.strftime("%H:%M:%S", time.gmtime(event.at_ms / 1000))
        file = split_uri(str(event.data.get("uri")))[0]
        lines.append(f"{time_text} UTC: quarantined {file}: {event.data.get('reason')}")
    if len(quarantined) > MAX_ERRORS_SHOWN:
        lines.append(
            f"and {pluralize(len(quarantined) - MAX_ERRORS_SHOWN, 'more quarantined file')}; the Cluster page lists them"
        )
    return lines


def status(
    picture: Annotated[
        str,
        typer.Argument(
            metavar="[FILE_OR_EXPOSURE]",
            help="Show the progress of this raw or exposure id, or of all files in this folder.",
        ),
    ] = "",
    camera: CameraName = None,
    redis: RedisUrlOption = None,
    data: DataFolderOption = None,
    as_json: AsJson = False,
    watch: Annotated[bool, typer.Option("--watch", help="Update the output after each change, until Ctrl-C.")] = False,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Also show queues, workers and counters.")] = False,
) -> None:
    """Show the newest verdict and anything that needs attention.

    Example: rapid status --camera LSSTCam --watch
    """
    from rapid.system.running_system import check_is_not_waiting
    from rapid.system.settings import make_settings

    own_settings = make_settings(inherit_from_running_system=False, camera=camera, data=data)
    if "camera" not in own_settings.model_fields_set:
        check_is_not_waiting(own_settings.data)
    if file_or_exposure := picture:
        from rapid.cli.status.progress import describe_progress

        with Stores(camera, redis_url=redis, data=data) as stores:
            print_list(describe_progress(file_or_exposure, stores), str, as_json=as_json, if_empty="")
        return
    settings = make_settings(camera=camera, redis_url=redis, data=data)
    with open_job_queue(camera, redis, data) as job_queue:
        # The argument is only a cache key: it changes once per refresh interval, which makes the cache expire.
        @lru_cache(maxsize=1)
        def read_alerts(_interval_number: float) -> list[str] | None:
            return describe_firing_alerts(settings.results, job_queue.instrument)

        @lru_cache(maxsize=1)
        def read_disks(_interval_number: float) -> list[DiskForecast]:
            return read_disk_forecasts(settings)

        @lru_cache(maxsize=1)
        def read_recent(exposure_id: int, _version: int, _interval_number: float) -> RecentOutcome:
            from rapid.cli.status.verdict import ask_head
            from rapid.coordination.health.reports import read_present_code
            from rapid.coordination.verdicts.reader import read_published_or_news
            from rapid.coordination.verdicts.situation import CameraSituation

            news = job_queue.connection.run(read_published_or_news(job_queue))
            recent = read_recent_results(
                settings, job_queue.instrument, exposure_id, news, job_queue.execute(read_present_code)
            )
            if recent.verdict is None and isinstance(news, CameraSituation):
                return replace(recent, verdict=ask_head(job_queue, news))
            return recent

        @lru_cache(maxsize=1)
        def read_due(_interval_number: float) -> dict[int, str | None]:
            return read_due_nights(settings.results, job_queue.instrument)

        def read_newest() -> tuple[dict[str, Any], RecentOutcome]:
            if (batch := _read_newest_batch(job_queue)) is None:
                return {}, RecentOutcome()
            recent = read_recent(batch.key.exposure_id, batch.version, time.monotonic() // GRADES_REFRESH_S)
            return _describe_newest_exposure(batch, recent), recent

        def render() -> str:
            disks = read_disks(time.monotonic() // DISK_REFRESH_S)
            alerts = read_alerts(time.monotonic() // REFRESH_S)  # events can arrive many times per second
            without_alert = [disk for disk in disks if not any(f"{disk.folder} will" in line for line in alerts or ())]
            due = read_due(time.monotonic() // REFRESH_S)
            causes = _find_causes_of_delay(job_queue, due)
            problems = [
                *(cause for cause in causes if not _is_told(cause, alerts or [])),
                *(disk.describe() for disk in without_alert if disk.is_nearly_full),
            ]
            newest_exposure, recent = read_newest()
            if recent.verdict and recent.verdict.current.currency in _WORRYING and not (problems or alerts):
                problems = [recent.verdict.current.currency_note]
            if alerts and (verdict := newest_exposure.get("verdict")):
                is_as_computed = not (recent.verdict and recent.verdict.current.observer_grade)
                repeated = one_line(verdict["text"]) if is_as_computed else None
                alerts = [line.replace(repeated, "see its verdict above.") if repeated else line for line in alerts]
            sections = [
                _format_newest_exposure(newest_exposure, camera, recent),
                _format_problems_and_alerts(problems, alerts),
            ]
            sections += [[f"The grades of {pluralize(due, 'night')} are being renewed."]] if due else []
            sections += [[disk.describe() for disk in without_alert if not disk.is_nearly_full]]
            sections += [_format_queues_and_workers(job_queue.status())] if verbose else []
            return "\n\n".join("\n".join(section) for section in sections if section)

        if not watch:
            if as_json:
                newest_exposure, recent = read_newest()
                details = {
                    "newest": newest_exposure,
                    "last_hour": recent.last_hour,
                    "due_nights": list(read_due(0.0)),
                    "obstacles": _find_causes_of_delay(job_queue, read_due(0.0)),
                }
                print_json({**dict(job_queue.status()), **details, "disks": [asdict(disk) for disk in read_disks(0.0)]})
            else:
                print(render())
            return
        from rich.console import Console
        from rich.live import Live
        from rich.text import Text

        last_event_id = "$"  # Redis's notation for "only events from now on"
        with Live(Text(render()), console=Console(file=get_raw_stdout()), auto_refresh=False) as live:
            while True:
                try:
                    events = job_queue.events(last_event_id, timeout_s=REFRESH_S)
                except KeyboardInterrupt:
                    return
                last_event_id = events[-1].event_id if events else last_event_id
                live.update(Text(render()), refresh=True)
