"""Run a *build*: a job that combines several exposures of a detector into a calib, such as a master bias."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial

from payloads.plugin import EXCLUDED, CalibsWithReplacement, Frame
from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.name_lists import join_reasons
from rapid.definitions.calib_kinds import GAINS
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.pipeline.models import Pipeline
from rapid.errors import PayloadError
from rapid.job_queue.models import PROMPT, Job
from rapid.outside.arrival.raw_locator import RawLocator
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.worker.build_inputs import BuildInputFinder, UsableInputs
from rapid.worker.messages import ChildReply
from rapid.worker.new_calibs import CalibRegistrar
from rapid.worker.product_writer import ProductWriter
from rapid.worker.raw_errors import RawGoneError, RawMissingError, RawRemovedError
from rapid.worker.raw_reader import RawReader, read_known_raw
from rapid.worker.run import (
    ExcludedAmpsLookup,
    PipelineRun,
    PipelineRunner,
    PreparedRun,
    RawInput,
    make_frame,
    run_payloads,
)

RawLoaders = Mapping[int, Callable[[], RawInput]]
"""The functions that read the raws of a build, by exposure id, oldest first."""

MAX_REASONS_LENGTH = 1000
"""Maximum stored length of the reasons for which inputs were left out."""


@dataclass(frozen=True)
class BuildJobs:
    """Runs the builds of one worker."""

    runner: PipelineRunner
    raws: RawReader
    products: ProductWriter
    results: ResultsStore
    registrar: CalibRegistrar

    def run(self, job: Job, pipeline: Pipeline, camera: Camera) -> ChildReply:
        """Combine the inputs of a job, and register the calib. It does without raws that are gone, unless that is a step back."""
        inputs = BuildInputFinder(self.results).find(job, camera)
        locator = self.raws.make_locator(camera)
        try:
            return self._combine(job, pipeline, camera, inputs, locator)
        except RawMissingError:
            # Files may have been moved since the first locator listed its folders.
            locator = self.raws.make_locator(camera)
            gone = [exposure_id for exposure_id, result in inputs.results.items() if not _read(locator, result)]

        if len(gone) == len(inputs.results):
            raise self.raws.explain_loss(job)
        if gone and job.attempt == 1:  # A second attempt finds a file that was just being moved or edited.
            raise RawRemovedError("the raw of an input is gone")
        if gone and self._has_better_calib(job, n_inputs=len(inputs.results) - len(gone)):
            raise RawGoneError("the raw of an input is gone")  # Fewer would make a worse calib.
        return self._combine(job, pipeline, camera, inputs.without(gone), locator)

    def _has_better_calib(self, job: Job, *, n_inputs: int) -> bool:
        """Return whether an earlier run of a job has made a calib from as many raws, whose series is still valid."""
        for result in self.raws.find_stored_results(job):
            is_lost = self.results.list_lost_calibs([str(result.metrics.get("calib_id"))])
            return not is_lost and len(result.provenance.inputs) >= n_inputs
        return False

    def _combine(
        self, job: Job, pipeline: Pipeline, camera: Camera, inputs: UsableInputs, locator: RawLocator
    ) -> ChildReply:
        get_excluded_amps = partial(BuildInputFinder(self.results).find_excluded_amps, camera)
        loaders: dict[int, Callable[[], RawInput]] = {
            exposure_id: partial(_require, locator, result) for exposure_id, result in inputs.results.items()
        }
        if not loaders:
            raise PayloadError(f"no exposure is left to build from ({_describe_skipped(inputs.skipped)})")

        # A detector that lacks the last exposure of a series is built from its newest one.
        newest_id = list(loaders)[-1]
        newest_raw = loaders[newest_id]()
        loaders[newest_id] = lambda: newest_raw

        prepared = self.runner.prepare(newest_raw, pipeline=pipeline, camera=camera)
        run = run_build(
            self.runner, prepared, loaders, camera=camera, run_label=job.batch.run, get_excluded_amps=get_excluded_amps
        )
        run.result = self._move_to_batch(_describe_inputs(run, inputs), job)
        self.products.write(run)
        if pipeline.builds == GAINS.name:
            return ChildReply(result=run.result)

        combined = drop_keys(loaders, run.frame.skipped_inputs)
        revisions = {exposure_id: one.raw_revision for exposure_id, one in inputs.results.items() if one.raw_revision}
        self.registrar.register(run, pipeline, combined, revisions=revisions, get_excluded_amps=get_excluded_amps)
        return ChildReply(result=run.result)

    def _move_to_batch(self, result: DetectorResult, job: Job) -> DetectorResult:
        """Return a result with the exposure of its batch, so that the calibs of all detectors form one set."""
        exposure_id = job.batch.exposure_id
        if result.exposure == exposure_id:
            return result

        starts = (summary.metadata.begin for summary in self.results.summary_versions(job.camera, exposure_id))
        return result.model_copy(
            update={
                "exposure": exposure_id,
                "day_obs": exposure_id_to_day_obs(exposure_id),
                "seq_num": exposure_id_to_seq_num(exposure_id),
                "begin": next(filter(None, starts), result.begin),
            }
        )


def _read(locator: RawLocator, result: DetectorResult) -> RawInput | None:
    return read_known_raw(locator, locator.describe([result])[0])


def _require(locator: RawLocator, result: DetectorResult) -> RawInput:
    if (raw := _read(locator, result)) is None:
        raise RawRemovedError(f"the raw of exposure {result.exposure} is gone")
    return raw


def run_build(
    runner: PipelineRunner,
    prepared: PreparedRun,
    loaders: RawLoaders,
    *,
    camera: Camera,
    run_label: str = PROMPT,
    get_excluded_amps: ExcludedAmpsLookup = lambda _: {},
) -> PipelineRun:
    """Combine raws, of which ``prepared`` has the newest.

    All inputs get the calibs of the newest. A calib may become valid in the middle of a sequence, for example from
    another build of that sequence, and would then treat its exposures differently.
    """
    frame = prepared.frame
    calibs = frame.calibs
    if prepared.info.image_type is ImageType.FLAT:
        # This hides the alternatives. Nothing grades the inputs, so they need not choose a master.
        calibs = CalibsWithReplacement(calibs, "", None)
    checksums: dict[str, str] = {}

    def load_frame(exposure_id: int) -> Frame:
        raw = loaders[exposure_id]()
        if str(exposure_id) not in checksums:  # a payload may load an input more than once
            checksums[str(exposure_id)] = runner.compute_checksum(raw)

        input_frame, info = make_frame(raw, camera=camera, calibs=calibs)
        _check_is_alike(info, newest=prepared.info)
        input_frame.excluded_amps = get_excluded_amps(info)
        return input_frame

    frame.input_ids = tuple(loaders)
    frame.inputs = [partial(load_frame, exposure_id) for exposure_id in loaders]
    timings = run_payloads(frame, prepared.payloads, needs_variance=True)
    frame.inputs = []  # They refer to the frame, which would stay in memory until the next garbage collection.

    run = runner.describe(prepared, timings, run_label=run_label)
    run.result.provenance.inputs = list(loaders)
    run.result.provenance.input_sha256 = checksums
    return run


def _check_is_alike(info: ExposureInfo, *, newest: ExposureInfo) -> None:
    if info.readout_mode != newest.readout_mode:
        mode, newest_mode = (one.readout_mode or "the default" for one in (info, newest))
        raise PayloadError(f"exposure {info.exposure_id} has the readout mode {mode}, the newest one {newest_mode}")
    if info.applied_calibs != newest.applied_calibs:
        raise PayloadError(f"exposure {info.exposure_id} and the newest one were not calibrated alike (CALSTAT)")


def _describe_skipped(reasons: Mapping[int, str]) -> str:
    return join_reasons(reasons)[:MAX_REASONS_LENGTH]


def _describe_inputs(run: PipelineRun, inputs: UsableInputs) -> DetectorResult:
    """Return the result of a build with the checksums of all inputs, and with what it has left out."""
    result = run.result

    # A build that reuses existing masters does not read its input raws, so take their recorded checksums.
    recorded = {str(exposure_id): one.provenance.raw_sha256 for exposure_id, one in sorted(inputs.results.items())}
    provenance = result.provenance.model_copy(update={"input_sha256": recorded | result.provenance.input_sha256})

    excluded_amps = {amp: {EXCLUDED: reason} for amp, reason in run.frame.excluded_amps.items()}

    metrics = dict(result.metrics)
    if skipped := inputs.skipped | run.frame.skipped_inputs:
        metrics["n_inputs_excluded"] = len(skipped)
        metrics["inputs_excluded"] = _describe_skipped(skipped)

    return result.model_copy(update={"provenance": provenance, "amps": result.amps | excluded_amps, "metrics": metrics})
