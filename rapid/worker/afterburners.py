"""Run an *afterburner*: the slow second stage of a pipeline, which adds to the stored result of a raw."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from payloads.plugin import Frame
from rapid.base.runtime.mappings import drop_keys
from rapid.coordination.inputs.needed import Neighbourhood, identify_results
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import Pipeline, base_pipeline_name
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import PayloadRetryError
from rapid.job_queue.models import PROMPT, Job
from rapid.stores.calibs.store import CalibStore, PinnedCalibs
from rapid.stores.exclusions.decide import split_excluded_amps
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.worker.messages import ChildReply
from rapid.worker.needed_frames import FrameLoader
from rapid.worker.optional_steps import OptionalSteps
from rapid.worker.product_writer import ProductWriter
from rapid.worker.raw_reader import RawReader
from rapid.worker.run import PipelineRun, PipelineRunner, PreparedRun, run_payloads


@dataclass(frozen=True)
class AfterburnerJobs:
    """Runs the afterburners of one worker."""

    runner: PipelineRunner
    raws: RawReader
    products: ProductWriter
    results: ResultsStore
    calibs: CalibStore
    frames: FrameLoader

    def run(self, job: Job, pipeline: Pipeline, camera: Camera, steps: OptionalSteps) -> ChildReply:
        """Measure what an afterburner adds, and write its products."""
        base_pipeline = base_pipeline_name(pipeline.name)
        raw = self.raws.read(job, camera)
        base = self._find_base_result(job, base_pipeline)
        calibs = PinnedCalibs(self.calibs, self.results, job.camera, base.provenance.calibs)

        usable = self.runner.select_usable_steps(pipeline, steps)
        prepared = self.runner.prepare(raw, pipeline=usable, camera=camera, calibs=calibs)
        prepared.frame.excluded_amps = _find_excluded_amps(job, base)
        needed = self._list_needed(job, pipeline, camera)
        prepared.frame.inputs = [partial(self.frames.load, result, camera) for result in needed]
        prepared.frame.input_ids = tuple(result.exposure for result in needed)

        timings = _run_payloads(self.runner, prepared, steps)
        failed_steps = steps.note_failures(prepared.frame, pipeline)
        run = self.runner.describe(prepared, timings, run_label=job.batch.run)
        run.result.provenance.failed_steps = failed_steps
        run.result.provenance.read_results = identify_results(needed)
        if run.result.raw_revision == base.raw_revision:  # Its file may have been solved or compressed since.
            run.result.provenance.raw_sha256 = base.provenance.raw_sha256

        self.products.write(run, provenance_kind="afterburner_provenance")
        return ChildReply(result=run.result, joins=base_pipeline, step_errors=steps.list_errors(failed_steps))

    def _list_needed(self, job: Job, pipeline: Pipeline, camera: Camera) -> list[DetectorResult]:
        if pipeline.needs is None:
            return []
        neighbourhood = Neighbourhood(self.results, camera, default_pipeline_registry(), job.batch)
        return neighbourhood.list_needed(pipeline.needs, job.detector)

    def _find_base_result(self, job: Job, pipeline: str | None) -> DetectorResult:
        """Return the result that an afterburner extends. With its calibs, it measures the same image."""
        base_results = self.raws.find_stored_results(job)
        if not base_results:
            message = f"no {pipeline} of exposure {job.batch.exposure_id} detector {job.detector} to add to"
            raise PayloadRetryError(message, exposure=job.batch.exposure_id, detector=job.detector)
        return base_results[0]


def _find_excluded_amps(job: Job, base: DetectorResult) -> dict[str, str]:
    """Return the amps that were masked in a result. It may have been made again since the afterburner was enqueued."""
    _, reasons = split_excluded_amps(job.config, base.detector_name)
    return (
        {amp: reasons.get(amp, "excluded") for amp in base.provenance.excluded_amps}
        if base.provenance.code
        else reasons
    )


def run_afterburner(runner: PipelineRunner, prepared: PreparedRun) -> PipelineRun:
    """Return what an afterburner adds, or raise the error of any of its payloads."""
    return runner.describe(prepared, _run_payloads(runner, prepared, None), run_label=PROMPT)


def _run_payloads(runner: PipelineRunner, prepared: PreparedRun, steps: OptionalSteps | None) -> dict[str, float]:
    """Leave in the frame what an afterburner adds. Its first payload only makes the image again, whose metrics are stored."""
    frame = prepared.frame
    timings = run_payloads(frame, prepared.payloads[:1], needs_variance=True)
    snapshot = _FrameSnapshot.take(frame)

    timings |= runner.run_steps(prepared, steps, n_done=1)
    snapshot.remove_unchanged(frame)
    return timings


@dataclass(frozen=True)
class _FrameSnapshot:
    """A snapshot of a frame's results, for finding what later payloads have added."""

    metrics: dict[str, Any]
    amps: dict[str, dict[str, Any]]
    tables: frozenset[str]
    files: frozenset[str]

    @classmethod
    def take(cls, frame: Frame) -> "_FrameSnapshot":
        """Record the contents of a frame."""
        amps = {amp: dict(values) for amp, values in frame.amps.items()}
        return cls(dict(frame.metrics), amps, frozenset(frame.tables), frozenset(frame.files))

    def remove_unchanged(self, frame: Frame) -> None:
        """Remove from a frame all values that have not changed since this snapshot."""
        frame.metrics = _select_changed(frame.metrics, self.metrics)
        changed = {amp: _select_changed(values, self.amps.get(amp, {})) for amp, values in frame.amps.items()}
        frame.amps = {amp: values for amp, values in changed.items() if values}
        frame.tables = drop_keys(frame.tables, self.tables)
        frame.files = drop_keys(frame.files, self.files)
        frame.binned = None


def _select_changed(values: Mapping[str, Any], snapshot_values: Mapping[str, Any]) -> dict[str, Any]:
    def is_same(name: str) -> bool:
        new, old = values[name], snapshot_values[name]
        return bool(new == old) or (new != new and old != old)  # only NaN differs from itself

    return {name: value for name, value in values.items() if name not in snapshot_values or not is_same(name)}
