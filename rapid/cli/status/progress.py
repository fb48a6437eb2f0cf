"""`rapid status FILE_OR_EXPOSURE`: describe the progress of one raw or exposure, and what delays it."""

import contextlib
import os
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path

from rapid.cli.exposure_names import resolve_exposures
from rapid.cli.night.settling import apply_hindsight
from rapid.cli.options import read_exposure
from rapid.cli.status.delays import describe_delays
from rapid.cli.status.folder import describe_folder
from rapid.cli.status.labels import label_detector_state
from rapid.cli.status.verdict import StatusVerdict
from rapid.cli.stores import Stores
from rapid.coordination.health.reader import read_findings
from rapid.coordination.health.reports import read_present_code
from rapid.coordination.inputs.outdated import OutdatedResults, list_code_changes
from rapid.coordination.requests.models import PROMPT
from rapid.coordination.verdicts.decide import make_current_verdict
from rapid.coordination.verdicts.reader import QueueNews, read_published_or_news, read_situation
from rapid.coordination.verdicts.situation import CameraSituation
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.expected_detectors import describe_measured_rows
from rapid.definitions.pipeline.code import CodeByStage
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import NotFoundError, RapidError, StoreError
from rapid.job_queue.commands import MAX_RECENT
from rapid.job_queue.waiting import explain_waiting_jobs
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.raw_locator import RawLocator
from rapid.stores.results.models import DetectorStatus, ExposureSummary


def describe_progress(file_or_exposure: str, stores: Stores) -> list[str]:
    """Describe the progress of an exposure, a file or a folder. The path may be relative to the folder of raws.

    Raises
    ------
    NotFoundError
        Raised if there is no such file.
    RefusedError
        Raised if another file was measured under the file's exposure id.
    """
    folders = [Path(location).absolute() for location in stores.settings.raw_locations]
    candidates = (Path(os.path.normpath(folder / file_or_exposure)) for folder in (Path.cwd(), *folders))
    path = next(filter(Path.exists, candidates), None)
    # A number names an exposure, unless it has the digits of a night.
    if path is not None and path.is_dir() and not re.fullmatch(r"\d{1,7}|\d{9,}", file_or_exposure):
        return describe_folder(path, stores)
    if path is None or file_or_exposure.isdecimal():
        texts = resolve_exposures([file_or_exposure], stores)
        if not texts[0].isdecimal():
            raise NotFoundError("file", file_or_exposure, advice="Give the path of a raw, or the name of an exposure")
        return [line for text in texts for line in _describe_exposure(read_exposure(text), stores)]
    if classify_file(str(path), stores.camera) is not FileKind.RAW:
        return [f"{path.name} is ignored: its name is hidden, or not that of a raw of {stores.camera.name}"]
    inspection = inspect_file(str(path), kind=FileKind.RAW, camera=stores.camera)
    if inspection is None or inspection.header is None:
        reason = inspection.problem.message if inspection and inspection.problem else "it has just been removed"
        return [
            f"{path.name} cannot be read: {reason}",
            "If it is replaced by a valid file with the same name, that file is processed immediately.",
        ]
    locator = RawLocator(stores.camera, stores.results)
    exposure_info = locator.assign_id(inspection.header)
    for raw in stores.results.quarantined(stores.camera.name, limit=None):
        if split_uri(raw.uri)[0] == str(path) and raw.exposure != exposure_info.exposure_id:
            # Its exposure id belongs to another file, so the verdict on that exposure says nothing about this one.
            return [f"quarantined {split_uri(raw.uri)[0]}: {raw.reason}"]
    locator.check_is_measured(path, exposure_info)
    lines = [*_describe_exposure(exposure_info.exposure_id, stores), *filter(None, [exposure_info.assumption])]
    if folders and not any(
        path.is_relative_to(folder) or path.resolve().is_relative_to(folder.resolve()) for folder in folders
    ):
        lines.insert(0, f"{path.name} is outside the watched folder, {stores.settings.raws}")
    return lines


def _describe_exposure(exposure_id: int, stores: Stores) -> Iterator[str]:
    camera = stores.camera.name
    for raw in stores.results.quarantined(camera, limit=None):
        if raw.exposure == exposure_id:
            yield f"quarantined {split_uri(raw.uri)[0]}: {raw.reason}"
    versions = sorted(stores.results.summary_versions(camera, exposure_id), key=lambda summary: summary.version)
    summaries = {summary.pipeline: summary for summary in versions if summary.run == PROMPT}
    for summary in apply_hindsight(stores.results, list(summaries.values()), stores.camera, stores.settings):
        if summary.verdict is not None:
            situation = read_situation(stores.results, camera, summary.day_obs, _read_news(stores))
            current = make_current_verdict(exposure_id, summary, situation)
            yield from StatusVerdict(current, summary.verdict, summary.info).describe()
        if measured_rows_note := describe_measured_rows(summary.metrics.get("measured_fraction"), summary.control):
            yield measured_rows_note
    yield from _describe_outdated(stores, summaries.values())
    statuses_by_pipeline = {pipeline: summary.detectors for pipeline, summary in summaries.items()}
    delay_reasons: list[str] = []
    if not summaries or not all(summary.n_finished == len(summary.detectors) for summary in summaries.values()):
        for batch_key in stores.job_queue.recent(MAX_RECENT):
            is_of_exposure = (batch_key.run, batch_key.exposure_id) == (PROMPT, exposure_id)
            if is_of_exposure and (batch := stores.job_queue.state(batch_key)) and batch.detectors:
                statuses_by_pipeline[batch_key.pipeline] = batch.detectors
        status = stores.job_queue.status()
        delay_reasons = [f"jobs wait: {reason}" for reason in stores.job_queue.execute(explain_waiting_jobs, status)]
        delay_reasons += [finding.text for finding in read_findings(stores.job_queue) if finding.kind.stops_verdicts]
    for pipeline, detectors in statuses_by_pipeline.items():
        yield f"Exposure {exposure_id} (pipeline {pipeline}). CCDs: {_count_states(detectors)}"
        if pipeline in summaries:
            of_batch = [summary for summary in versions if (summary.run, summary.pipeline) == (PROMPT, pipeline)]
            yield from describe_delays(of_batch, stores.results.results_of(summaries[pipeline]))
    if not statuses_by_pipeline:
        yield f"exposure {exposure_id} has no results, and is not in the job queue"
    yield from delay_reasons


def _read_news(stores: Stores) -> CameraSituation | QueueNews:
    if stores.is_stopped:
        return QueueNews(stoppage="The system is not running.")
    try:
        return stores.job_queue.connection.run(read_published_or_news(stores.job_queue))
    except StoreError:
        return QueueNews(stoppage=None)


def _describe_outdated(stores: Stores, summaries: Collection[ExposureSummary]) -> Iterator[str]:
    running_code = _read_present_code(stores)
    code = running_code or _describe_installed_code(stores, summaries)
    outdated = OutdatedResults(stores.results, stores.camera, code)
    yield from dict.fromkeys(filter(None, map(outdated.describe, summaries)))
    if not running_code and any(list_code_changes(summary, code) for summary in summaries):
        yield "No worker runs, so it was compared with the payloads and pipelines that this command finds."


def _describe_installed_code(stores: Stores, summaries: Iterable[ExposureSummary]) -> CodeByStage:
    from rapid.worker.registry import describe_code  # It imports the payloads.

    code = {}
    for stage in {stage for summary in summaries if summary.provenance for stage in summary.provenance.code}:
        with contextlib.suppress(RapidError):  # A payload need not be installed where the command runs.
            if pipeline := default_pipeline_registry().get(stage):
                code[stage] = [describe_code(pipeline, stores.camera.raw_format)]
    return code


def _read_present_code(stores: Stores) -> CodeByStage:
    if stores.is_stopped:
        return {}
    try:
        return stores.job_queue.execute(read_present_code)
    except StoreError:
        return {}


def _count_states(detectors: Mapping[int, DetectorStatus]) -> str:
    states = Counter((status.state, status.reason) for status in detectors.values())
    return ", ".join(
        f"{count} {label_detector_state(state.value)}" + (f" ({reason})" if reason else "")
        for (state, reason), count in states.most_common()
    )
