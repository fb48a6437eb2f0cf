"""Record a past incident as a night that reproduces it: a failed job, or an exposure that took too long.

The recording is minimal. For a job it has one raw and the data that the job needs; for an exposure or a gather it has
the raws of the exposure. It starts with the control state of the exposure and includes the pipeline. A replay is
compared with the recorded outcome, so it passes if the same failure happens again.
"""

import statistics
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import yaml

from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.plurals import pluralize
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.models import PROMPT, RequestRecord
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.pipeline.models import Pipeline, base_pipeline_name
from rapid.definitions.pipeline.store import default_pipeline_registry, packaged_pipeline_registry
from rapid.errors import NotFoundError
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.control_log import ControlLog
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.checking.same_requests import narrow_request
from replay.recording.arrivals import RecordedArrival, RecordedRaw, RecordedSidecar, list_raw_store
from replay.recording.dead_letters import dead_letters, serialize_errors
from replay.recording.delivered import DeliveryLog
from replay.recording.events import ControlEvent, NightEvent, RawsEvent, SidecarEvent
from replay.recording.incident_subject import IncidentSubject, parse_subject
from replay.recording.models import (
    MAX_WORKERS,
    Incident,
    NightSystem,
    RecordedSummary,
    RecordedWait,
    Recording,
    ResultTable,
    SlowJob,
)
from replay.recording.queueing import (
    ExposureInterval,
    JobInterval,
    count_workers,
    estimate_unqueued_s,
    find_busy_period_exposures,
    was_delayed,
)
from replay.recording.recorder import CollectedNight, Recorder, make_control_patch

QUERY_LIMIT = 100_000

WHOLE_JOB_TIMINGS = frozenset({"total_s", "cpu_s", "worker_s"})
"""Timings that cover a whole job rather than one step."""

N_SLOWEST = 5


def record_incident(
    text: str,
    *,
    camera: Camera,
    results: ResultsStore,
    raws: str,
    truth: Path | None = None,
    alone: bool = False,
) -> tuple[Recording, CollectedNight]:
    """Return the recording of an incident, and its arrivals.

    Parameters
    ----------
    text
        The id of the failed job, its batch or the exposure; see `parse_subject`.
    raws
        The raw store.
    truth
        Folder in which the simulator wrote the true parameters of its images.
    alone
        Omit the other exposures that delayed the incident's exposure.

    Raises
    ------
    ConfigurationError
        Raised if the subject is not valid.
    NotFoundError
        Raised if the stores do not know it, or its raws are gone.
    """
    subject = parse_subject(text)
    if subject.detector is not None and subject.detector not in camera.by_id:
        raise NotFoundError("detector", str(subject.detector), f"{camera.name} has no such detector")
    failures = dead_letters(results, camera.name, subject)
    job_results = [
        result
        for result in results.results(subject.exposure, camera=camera.name, detector=subject.detector, run=subject.run)
        if subject.includes(result.pipeline)
    ]
    # Campaigns and requests may have added later results of the same exposure.
    summary_versions = [
        item for item in results.summary_versions(camera.name, subject.exposure) if item.run == subject.run
    ]
    if not failures and not job_results and not summary_versions:
        raise NotFoundError("incident", text, f"the results store of {camera.name} has no record of it")
    request = _find_request(subject, camera, results) if subject.is_from_request else None
    combined_exposures = (
        request.members if request is not None and request.spec is not None and request.spec.combine else ()
    )
    days = sorted({exposure_id_to_day_obs(exposure) for exposure in (subject.exposure, *combined_exposures)})
    arrivals = [item for day_obs in days for item in list_raw_store(raws, camera=camera, day_obs=day_obs)]
    # Do not measure a queueing delay for a request, because it may have been submitted days after the raws arrived.
    omits_other_exposures = alone or subject.detector is not None or request is not None
    wait = None if omits_other_exposures else _measure_wait(subject.exposure, camera, results, arrivals)
    other_exposures = combined_exposures if wait is None else wait.others
    incident_arrivals = _select_arrivals(subject, camera, raws, arrivals, other_exposures)
    # Take the control state from the exposure's summary, not by time: the queue's clock may differ from real time.
    night = Recorder(camera, results).record(
        incident_arrivals, truth=truth, title=f"incident {text}", validates_times=False
    )
    night.events = list(
        _select_events(night.events, _find_control_event(camera, results, summary_versions, incident_arrivals))
    )
    if request is not None:
        name = camera.by_id[subject.detector].name if subject.detector is not None else ""
        night.events.append(narrow_request(request, subject.exposure, name, at_s=night.manifest.duration_s))
    incident = Incident(
        subject=text,
        pipeline=subject.pipeline
        or (failures[0]["pipeline"] if failures else job_results[0].pipeline if job_results else ""),
        errors=serialize_errors(failures),
        calibs=_find_calibs(subject, job_results, camera, results, incident_arrivals),
        seconds=_measure_durations(summary_versions, subject, job_results),
        slowest=slowest_jobs(job_results),
        wait=wait,
    )
    system = NightSystem(
        pipelines=_serialize_custom_pipeline(incident.pipeline, incident_arrivals, needs_selection_rule=request is None)
    )
    if wait is not None:
        # Allow all exposures in progress at once, so that the backlog forms again when played at unlimited speed.
        system = system.model_copy(update={"n_workers": wait.n_workers, "max_open": len(other_exposures) + 1})
    recording = night.with_manifest(
        incident=incident.model_dump(),
        story=_describe_incident(text, incident),
        system=system.model_dump(),
        software_version=next((result.provenance.software_version for result in job_results), ""),
    )
    recording.results = list(filter(None, (_restrict_table(table, subject) for table in night.results)))
    recording.summaries = list(filter(None, (_restrict_summary(summary, subject) for summary in night.summaries)))
    return recording, incident_arrivals


def _find_request(subject: IncidentSubject, camera: Camera, results: ResultsStore) -> RequestRecord:
    """Return the processing request that created the incident's run."""
    record = RequestArchive(results.engine).by_run(camera.name, subject.run)
    if record is None or record.spec is None:
        raise NotFoundError("request", subject.run, f"the results store of {camera.name} no longer has the request")
    return record


def _select_arrivals(
    subject: IncidentSubject,
    camera: Camera,
    raws: str,
    arrivals: Sequence[RecordedArrival],
    other_exposures: Sequence[int],
) -> CollectedNight:
    """Return the raws of the incident (one raw, or those of an exposure or a build) and of the other exposures."""
    exposure_ids = {subject.exposure, *other_exposures}
    name = None if subject.detector is None else camera.by_id[subject.detector].name
    if subject.is_build:
        groups = {
            arrival.exposure: arrival.info.group_id
            for arrival in arrivals
            if isinstance(arrival, RecordedRaw) and arrival.info is not None
        }
        group = groups.get(subject.exposure)
        exposure_ids |= {exposure for exposure, other in groups.items() if group is not None and other == group}
    notes = CollectedNight()
    for arrival in arrivals:
        if arrival.exposure not in exposure_ids:
            continue
        if isinstance(arrival, RecordedSidecar):
            # The other detectors are not part of the incident.
            notes.add_arrival(
                RecordedSidecar(arrival.exposure, arrival.detectors if name is None else (name,), arrival.at_s)
            )
        elif name in {None, arrival.detector}:
            notes.add_arrival(arrival)
    if not any(raw.exposure == subject.exposure for raw in notes.raws):
        raise NotFoundError("raw", subject.name, f"none of its raws is in {raws}")
    return notes


def _measure_wait(
    exposure: int, camera: Camera, results: ResultsStore, arrivals: Iterable[RecordedArrival]
) -> RecordedWait | None:
    """Return the duration of an exposure and the exposures that delayed it; None without a delay."""
    arrival_times_s: dict[int, list[float]] = {}
    for arrival in arrivals:
        if isinstance(arrival, RecordedRaw):
            arrival_times_s.setdefault(arrival.exposure, []).append(arrival.at_s)
    jobs = {exposure: _list_job_intervals(results.results(exposure, camera=camera.name, run=PROMPT))}
    if exposure not in arrival_times_s or not jobs[exposure]:
        return None
    ends_s = {
        summary.exposure: summary.gathered_at.timestamp()
        for summary in results.summaries(camera.name, day_obs=exposure_id_to_day_obs(exposure), limit=QUERY_LIMIT)
        if summary.gathered_at is not None
    }
    ends_s[exposure] = max(job.end_s for job in jobs[exposure])
    spans = {
        exposure_id: ExposureInterval(min(raw_times_s), max(raw_times_s), ends_s[exposure_id])
        for exposure_id, raw_times_s in arrival_times_s.items()
        if exposure_id in ends_s
    }
    delaying_exposures = find_busy_period_exposures(exposure, spans)
    for other in delaying_exposures:
        jobs[other] = _list_job_intervals(results.results(other, camera=camera.name, run=PROMPT))
    n_workers = min(count_workers(run for runs in jobs.values() for run in runs), MAX_WORKERS)
    took_s, alone_s = spans[exposure].took_s, estimate_unqueued_s(jobs[exposure], n_workers)
    if not delaying_exposures or not was_delayed(took_s, alone_s):
        return None
    return RecordedWait(
        took_s=round(took_s, 3), alone_s=round(alone_s, 3), n_workers=n_workers, others=delaying_exposures
    )


def _list_job_intervals(job_results: Iterable[DetectorResult]) -> list[JobInterval]:
    runs = []
    for result in job_results:
        if result.finished_at is not None:
            end_s = result.finished_at.timestamp()
            runs.append(JobInterval(end_s - result.timings.get("total_s", 0.0), end_s))
    return runs


def measure_replayed_wait(
    recorded: RecordedWait, job_results: Iterable[DetectorResult], last_raw_s: float
) -> RecordedWait:
    """Return the recorded wait, updated with the exposure's duration in a replay."""
    runs = _list_job_intervals(job_results)
    took_s = max((run.end_s for run in runs), default=last_raw_s) - last_raw_s
    alone_s = estimate_unqueued_s(runs, recorded.n_workers)
    return recorded.model_copy(update={"took_s": round(max(took_s, 0.0), 3), "alone_s": round(alone_s, 3)})


def describe_replayed_incident(
    recorded: Incident, camera: str, results: ResultsStore, delivered: DeliveryLog, *, run: str = ""
) -> Incident:
    """Return the recorded incident, updated with its result in a replay.

    Parameters
    ----------
    run
        The run of its request in the replay, if it has one; it differs from the recorded run.
    """
    subject = parse_subject(recorded.subject)
    job_results = [
        result for exposure in delivered.raws for result in results.results(exposure, camera=camera, run=run or PROMPT)
    ]
    changes: dict[str, Any] = {"slowest": slowest_jobs(job_results)}
    changes["errors"] = serialize_errors(dead_letters(results, camera, subject, run=run))
    if recorded.wait is not None:
        subject_results = [result for result in job_results if result.exposure == subject.exposure]
        changes["wait"] = measure_replayed_wait(
            recorded.wait, subject_results, delivered.last_raw_s.get(subject.exposure, 0.0)
        )
        changes["slowest"] = slowest_jobs(subject_results)
    return recorded.model_copy(update=changes)


def _find_control_event(
    camera: Camera, results: ResultsStore, summary_versions: Iterable[ExposureSummary], arrivals: CollectedNight
) -> ControlEvent | None:
    """Return the change that sets the control state of the exposure."""
    control_versions = {summary.decisions.version for summary in summary_versions if summary.control}
    first_ms = min(raw.at_s for raw in arrivals.raws) * 1000
    for record in ControlLog(results.engine).changes(camera.name, limit=QUERY_LIMIT):  # newest first
        # Without a summary that names the control version, use the last change before the first raw.
        if record.version in control_versions or (not control_versions and record.changed_ms <= first_ms):
            change = make_control_patch({}, record.state)
            by, door = record.changed_by, record.door
            return ControlEvent(at_s=0.0, change=change, by=by, door=door, reason=record.reason) if change else None
    return None


def _select_events(events: Sequence[NightEvent], control: ControlEvent | None) -> Iterable[NightEvent]:
    """Keep the events that the incident needs: arrivals, its control state, exclusions."""
    if control is not None:
        yield control
    for event in events:
        if isinstance(event, RawsEvent | SidecarEvent) or event.kind == "exclusion":
            yield event


def _find_calibs(
    subject: IncidentSubject,
    job_results: list[DetectorResult],
    camera: Camera,
    results: ResultsStore,
    arrivals: CollectedNight,
) -> dict[str, list[str]]:
    """Return ids of calibs by kind: those of the results, otherwise those that the exposure would get."""
    calibs: dict[str, set[str]] = {}
    for result in job_results:
        for kind, calib_id in result.provenance.calibs.items():
            calibs.setdefault(kind, set()).add(calib_id)
    if not calibs:
        infos = (raw.info for raw in arrivals.raws if raw.exposure == subject.exposure and raw.info is not None)
        info = next((info for info in infos if subject.detector in {None, info.detector}), None)
        for kind in CALIB_KINDS:
            if record := info and CalibChooser(results).choose(camera.name, info.detector, info, kind):
                calibs[kind] = {record.calib_id}
    return {kind: sorted(ids) for kind, ids in sorted(calibs.items())}


def slowest_jobs(job_results: Iterable[DetectorResult]) -> list[SlowJob]:
    """Return the jobs that took longest, longest first."""
    jobs = []
    for result in job_results:
        steps = drop_keys(result.timings, WHOLE_JOB_TIMINGS)
        step = max(steps, key=lambda name: steps[name], default="")
        jobs.append(
            SlowJob(
                pipeline=result.pipeline,
                detector=result.detector_name,
                total_s=round(result.timings.get("total_s", 0.0), 3),
                step=step.removesuffix("_s"),
                step_s=round(steps.get(step, 0.0), 3),
            )
        )
    return sorted(jobs, key=lambda job: -job.total_s)[:N_SLOWEST]


def _measure_durations(
    versions: Iterable[ExposureSummary], subject: IncidentSubject, job_results: Sequence[DetectorResult]
) -> dict[str, float]:
    """Return how long the exposure took, from its first summary to its last, and what one of its jobs took."""
    summaries = (summary for summary in versions if subject.pipeline in {None, summary.pipeline})
    times = sorted(summary.gathered_at.timestamp() for summary in summaries if summary.gathered_at is not None)
    durations = {"first_to_last_summary_s": round(times[-1] - times[0], 3)} if times else {}
    job_durations = [result.timings["total_s"] for result in job_results if "total_s" in result.timings]
    return durations | ({"median_job_s": round(statistics.median(job_durations), 3)} if job_durations else {})


def _describe_incident(text: str, incident: Incident) -> str:
    if incident.errors:
        first = incident.errors[0]
        story = f"{text} failed with {first['code']} after {first['attempts']} attempts: {first['message']}"
    else:
        story = f"{text} as it was processed; recorded to investigate why it took so long."
    if (wait := incident.wait) is not None:
        story = (
            f"{story.rstrip('.')}. It took {wait.took_s:g} s from its last raw, its own jobs {wait.alone_s:g} s on "
            f"{pluralize(wait.n_workers, 'worker')}: it waited for {pluralize(wait.others, 'other exposure')}."
        )
    if not incident.slowest:
        return story
    job, median_s = incident.slowest[0], incident.seconds.get("median_job_s", 0.0)
    return (
        f"{story.rstrip('.')}. Its slowest job, {job.detector} under {job.pipeline}, took {job.total_s:g} s, of which "
        f"{job.step} {job.step_s:g} s; half of its jobs took {median_s:g} s at most."
    )


def _serialize_custom_pipeline(name: str, arrivals: CollectedNight, *, needs_selection_rule: bool) -> str:
    """Return the definition of the pipeline that ran, if it is not the packaged one, and the rule that chooses it."""
    name = base_pipeline_name(name) or name  # an afterburner is defined within its base pipeline
    pipeline: Pipeline | None = default_pipeline_registry().get(name) if name else None
    if pipeline is None or pipeline == packaged_pipeline_registry().get(name):
        return ""
    document: dict[str, Any] = {"pipelines": [pipeline.model_dump(mode="json")]}
    types = sorted({raw.info.image_type.value for raw in arrivals.raws if raw.info is not None})
    if needs_selection_rule and pipeline.builds is None and types:
        document["rules"] = [{"pipeline": name, "image_types": types}]
    return yaml.safe_dump(document, sort_keys=False)


def _restrict_table(table: ResultTable, subject: IncidentSubject) -> ResultTable | None:
    if table.exposure != subject.exposure and not subject.is_build:
        return None  # this exposure only delayed the incident's exposure
    if not subject.includes(table.pipeline) or table.run != subject.run:
        return None
    if subject.detector is None:
        return table
    indices = [index for index, detector in enumerate(table.detectors) if detector == subject.detector]
    if not indices:
        return None
    return table.model_copy(
        update={
            "detectors": (subject.detector,),
            "metrics": {metric: (values[indices[0]],) for metric, values in table.metrics.items()},
        }
    )


def _restrict_summary(summary: RecordedSummary, subject: IncidentSubject) -> RecordedSummary | None:
    if summary.run != subject.run:
        return None
    if summary.exposure != subject.exposure and not subject.is_build:
        return summary.model_copy(update={"metrics": {}, "latency_s": None})
    if not subject.includes(summary.pipeline):
        return None
    if subject.detector is None:
        return summary
    not_finished = {
        state: (subject.detector,) for state, numbers in summary.not_finished.items() if subject.detector in numbers
    }
    n_finished = int(not not_finished)
    # The focal-plane metrics include other detectors, so they are dropped.
    return summary.model_copy(
        update={
            "n_finished": n_finished,
            "n_expected": 1,
            "is_complete": bool(n_finished),
            "not_finished": not_finished,
            "metrics": {},
            "latency_s": None,
        }
    )
