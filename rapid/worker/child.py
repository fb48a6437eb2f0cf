"""The child process that runs payloads (steps of science code) for a worker. It may be killed at any time.

The parent process keeps the Redis connection, the heartbeat and the lease on the job. So a payload that hangs, leaks
memory or crashes affects only this child, and the job of an older exposure can be stopped within milliseconds. Parent
and child exchange JSON lines: commands on the child's standard input, and replies on a separate pipe, so that payloads
may print freely. The products store writes each output file completely or not at all, so a kill leaves no partial files.

A *calib* is a calibration product such as a master bias, and a *build* is a job that creates one from several input
exposures. An *afterburner* is a pipeline that runs later and adds to the stored result of its base pipeline.
"""

from rapid.base.runtime.offline import keep_astropy_offline
from rapid.base.runtime.process_start import begin_startup, end_startup
from rapid.definitions.calib_kinds import GAINS

if __name__ == "__main__":
    begin_startup()

import contextlib
import errno
import json
import logging
import os
import sys
import traceback
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, TextIO

import cv2
import numpy as np
import pydantic_core
import structlog

from payloads.combine.stack import release_spare_file
from payloads.kernel import watch_compilations
from payloads.plugin import EXCLUDED
from rapid.base.runtime.line_process import open_reply_pipe
from rapid.board.dispatch.models import PROMPT, Job
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import has_assigned_number
from rapid.definitions.exposure.fits_cards import BLOCK_BYTES
from rapid.definitions.exposure.fits_cards import header as write_header
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.definitions.pipeline.store import load_pipeline
from rapid.definitions.sky_folder import SKY_FOLDER_VARIABLE
from rapid.errors import (
    NotFoundError,
    PayloadError,
    PayloadRetryError,
    RapidError,
    Retry,
    StoreError,
)
from rapid.outside.arrival.raw_locator import RawLocator
from rapid.outside.arrival.source import read_raw
from rapid.stores.calibs.standing import record_sky_decisions
from rapid.stores.calibs.store import CalibCache, CalibStore, FrameCalibs, PinnedCalibs
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.products.naming import detector_key
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.engine import limit_postgresql_waits
from rapid.stores.results.headers import add_provenance
from rapid.stores.results.models import CalibState, DetectorResult, DetectorState
from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.retention.ledger import FileLedger
from rapid.worker.messages import PRELOAD, ChildReply, ChildSettings, Preload, serialise_error
from rapid.worker.new_calibs import CalibRegistrar
from rapid.worker.preloads import PreloadedVisits
from rapid.worker.run import ExcludedAmpsLookup, PipelineRun, PipelineRunner, RawInput, RawUnavailableError
from rapid.worker.verify import CalibVerifier

log = structlog.get_logger()

HOST_ERRNOS = frozenset(
    {
        errno.ENOSPC,
        errno.EDQUOT,
        errno.EROFS,
        errno.EIO,
        errno.ESTALE,
        errno.EMFILE,
        errno.ENFILE,
        errno.EACCES,
        errno.EPERM,
    }
)
"""Errors that are not the job's fault: full, read-only or failing disks, and lacking permissions or file descriptors."""


def describe_error(error: BaseException) -> dict[str, Any]:
    """Return an error as a JSON object with its code, message, retry policy and traceback."""
    text = "".join(traceback.format_exception(error))
    if isinstance(error, RapidError):
        return {**serialise_error(error), "traceback": text}
    retry = Retry.LATER if isinstance(error, OSError | MemoryError) else Retry.NEVER
    if isinstance(error, OSError) and error.errno in HOST_ERRNOS:
        retry = Retry.WAIT
    return {
        "code": "payload_crashed",
        "message": f"{type(error).__name__}: {error}",
        "retry": retry.value,
        "traceback": text,
    }


def _read_raw(uri: str, exposure_id: int, detector: int) -> RawInput:
    try:
        return RawInput(uri=uri, data=read_raw(uri), exposure_id=exposure_id, detector=detector)
    except (NotFoundError, StoreError) as error:
        raise RawUnavailableError(error, uri) from error


def _load_input(locator: RawLocator, result: DetectorResult, job_raw: RawInput) -> RawInput:
    """Return the raw of an input of a build, from wherever it is now."""
    if result.exposure == job_raw.exposure_id:
        return job_raw
    (raw,) = locator.describe([result])
    if (file := locator.locate(raw)) is None:
        raise RawUnavailableError.replaced(result.provenance.raw, result.exposure)
    return _read_raw(raw.uri_in(file), result.exposure, result.detector)


def write_binned_fits(run: PipelineRun) -> bytes:
    """Return the binned image as a small FITS file with its provenance, as bytes."""
    frame, result = run.frame, run.result
    image = np.asarray(frame.binned, dtype=">f4")
    header: dict[str, Any] = {
        "SIMPLE": (True, "conforms to FITS standard"),
        "BITPIX": (-32, "array data type"),
        "NAXIS": (image.ndim, "number of array dimensions"),
        **{f"NAXIS{axis}": size for axis, size in enumerate(reversed(image.shape), start=1)},
        "EXTEND": True,
    }
    header["INSTRUME"] = result.camera
    header["EXPID"] = (result.exposure, "exposure id")
    header["DETECTOR"] = result.detector
    header["DETNAME"] = result.detector_name
    header["IMGTYPE"] = result.image_type
    header["BUNIT"] = frame.unit
    header["BINNING"] = 8
    add_provenance(header, result.provenance)
    cards = ((key, *value) if isinstance(value, tuple) else (key, value, "") for key, value in header.items())
    return b"".join((write_header(cards), image.tobytes(), bytes(-image.nbytes % BLOCK_BYTES)))


class ChildWorker:
    """Runs jobs, and keeps the stores open between them."""

    def __init__(self, settings: ChildSettings) -> None:
        if settings.astrometry_folder is not None:
            os.environ[SKY_FOLDER_VARIABLE] = str(settings.astrometry_folder)
        if settings.templates is not None:
            # Payloads do not read our settings, so pass the folder of templates through the environment.
            os.environ["RAPID_TEMPLATES"] = str(settings.templates)
        limit_postgresql_waits()  # for the Butlers that payloads open
        self.products: ProductsStore = open_products(settings.products_url)
        self.results: ResultsStore = open_results(settings.results_url)
        self._ledger = None if settings.is_temporary else FileLedger(self.results.engine, self.products)
        self._raws = settings.raws
        self.calibs = CalibStore(settings.calibs_path, self.results)
        self._bad_exposures = BadExposureStore(self.results.engine)
        self._calib_cache = CalibCache(self.calibs, self.results)
        make_calibs = partial(FrameCalibs, self._calib_cache)
        self.runner = PipelineRunner(
            calibs_for=make_calibs,
            sky_search=settings.sky_search,
            needs_variance=False,
            computes_checksums=not settings.is_temporary,
        )
        self.preloads = PreloadedVisits(self.results, self._calib_cache, self.runner.list_payloads)
        self._exclusions = ExclusionStore(self.results.engine)
        self.verifier = CalibVerifier(self.runner, make_calibs, settings.thresholds)
        self._registrar = CalibRegistrar(self.calibs, self.results, self.verifier)
        if settings.camera is not None:
            with contextlib.suppress(RapidError):  # if the definition is invalid, each job will fail with that error
                load_camera(settings.camera)
        for name in settings.pipelines_to_preload:
            try:
                for payload in self.runner.get_payloads(load_pipeline(name)):
                    getattr(payload, "warm_up", lambda: None)()
            except RapidError as error:
                # Jobs of this pipeline will fail with the reason; those of other pipelines must continue.
                log.warning("pipeline cannot be built", pipeline=name, error=error.message)

    def run_job(self, job: Job) -> ChildReply:
        """Run one job and write its products."""
        self._calib_cache.refresh()
        camera = load_camera(job.camera)
        pipeline = load_pipeline(job.batch.pipeline)
        if job.config:
            try:
                pipeline = pipeline.with_config(job.config)
            except KeyError as error:
                message = f"pipeline {pipeline.name} has no payload {error.args[0]}"
                raise PayloadError(message, pipeline=pipeline.name) from error
        skipped_inputs = self._bad_exposures.excluded_inputs(job.camera, job.inputs, job.detector) if job.inputs else {}
        input_results = {
            exposure_id: result
            for exposure_id in job.inputs
            if exposure_id not in skipped_inputs
            and (result := self._find_input_result(job, exposure_id, skipped_inputs, camera))
        }
        get_excluded_amps = self._make_excluded_amps_lookup(camera) if job.inputs else None
        # A detector that lacks the last exposure of a series is built from its newest one.
        ids_by_raw = {result.provenance.raw: exposure_id for exposure_id, result in input_results.items()}
        raw_exposure_id = ids_by_raw.get(job.raw_uri, job.batch.exposure_id)
        raw = _read_raw(job.raw_uri, raw_exposure_id, job.detector)
        locator = RawLocator.for_role(camera, self.results, self._raws)
        # The header of a raw whose number was assigned does not tell whether it is still the job's exposure.
        if has_assigned_number(raw.uri) and locator.is_replaced(raw.uri, raw_exposure_id, job.detector):
            raise RawUnavailableError.replaced(raw.uri, raw_exposure_id)
        inputs = [(one, partial(_load_input, locator, result, raw)) for one, result in input_results.items()]
        base_pipeline = base_pipeline_name(pipeline.name)
        run = self.runner.run(
            raw,
            pipeline=pipeline,
            camera=camera,
            run_label=job.batch.run,
            inputs=inputs,
            calibs=self._get_base_result_calibs(job, base_pipeline) if base_pipeline is not None else None,
            get_excluded_amps=get_excluded_amps,
        )
        skipped_inputs |= run.frame.skipped_inputs
        if raw_exposure_id != job.batch.exposure_id:
            self._move_to_batch(run.result, job)
        if input_results:
            # A build that reuses existing master calibs does not read its input raws, so take their recorded checksums.
            recorded_checksums = {
                str(exposure_id): result.provenance.raw_sha256 for exposure_id, result in sorted(input_results.items())
            }
            checksums = recorded_checksums | run.result.provenance.input_sha256
            run.result.provenance = run.result.provenance.model_copy(update={"input_sha256": checksums})
        for amp, reason in run.frame.excluded_amps.items() if pipeline.builds else ():
            run.result.amps[amp] = {EXCLUDED: reason}  # replaces any metrics that the build measured for this amp
        if skipped_inputs:
            run.result.metrics["n_inputs_excluded"] = len(skipped_inputs)
            run.result.metrics["inputs_excluded"] = "; ".join(
                f"{exposure}: {reason}" for exposure, reason in skipped_inputs.items()
            )[:1000]
        if not (pipeline.builds or pipeline.verifies):
            release_spare_file()  # no calibration exposures are being taken, so free the scratch file for stacking
        self._write_products(run)
        if base_pipeline is not None:
            return ChildReply(result=run.result, joins=base_pipeline)
        certified_calib_id = None
        if pipeline.builds and pipeline.builds != GAINS.name:
            combined = {exposure_id: load for exposure_id, load in inputs if exposure_id not in skipped_inputs}
            record = self._registrar.register(run, pipeline, combined, get_excluded_amps=get_excluded_amps)
            certified_calib_id = record.calib_id if record.state is CalibState.CERTIFIED else None
        else:
            self.verifier.verify_exposure(run, pipeline)
        if job.batch.run == PROMPT:
            record_sky_decisions(self.results, run.result)
        run.frame.inputs = []
        return ChildReply(result=run.result, certified=certified_calib_id)

    def _move_to_batch(self, result: DetectorResult, job: Job) -> None:
        """Give a build's result the exposure of its batch, so that the calibs of all detectors form one set."""
        result.exposure = job.batch.exposure_id
        result.day_obs = exposure_id_to_day_obs(result.exposure)
        result.seq_num = exposure_id_to_seq_num(result.exposure)
        starts = (summary.metadata.begin for summary in self.results.summary_versions(job.camera, result.exposure))
        result.begin = next(filter(None, starts), result.begin)

    def _get_base_result_calibs(self, job: Job, pipeline: str) -> PinnedCalibs:
        """Return the calibs of the result that an afterburner extends, so that it measures the same image."""
        base_results = self.results.results(
            job.batch.exposure_id, camera=job.camera, run=job.batch.run, pipeline=pipeline, detector=job.detector
        )
        if not base_results:
            message = f"no {pipeline} of exposure {job.batch.exposure_id} detector {job.detector} to add to"
            raise PayloadRetryError(message, exposure=job.batch.exposure_id, detector=job.detector)
        return PinnedCalibs(self.calibs, self.results, job.camera, base_results[0].provenance.calibs)

    def _find_input_result(
        self, job: Job, exposure_id: int, skipped_inputs: dict[int, str], camera: Camera
    ) -> DetectorResult | None:
        """Return the result of one input exposure of a calib build.

        Return None, and add the reason to ``skipped_inputs``, if the detector was excluded or its raw could not be used.
        """
        for result in self.results.results(exposure_id, camera=job.camera, detector=job.detector):
            reason = self._exclusions.find_excluded(camera, result.begin).detectors.get(job.detector)
            if reason is not None:
                skipped_inputs[exposure_id] = reason
                return None
            return result
        for summary in self.results.summary_versions(job.camera, exposure_id):
            status = summary.detectors.get(job.detector)
            if status is not None and status.state is not DetectorState.SUPERSEDED:
                skipped_inputs[exposure_id] = f"{status.state.value}: {status.reason or 'no reason given'}"
                return None
        if self.results.summary_versions(job.camera, exposure_id):
            skipped_inputs[exposure_id] = "the detector was not read out"
            return None
        message = f"no result of exposure {exposure_id} detector {job.detector} to build from"
        raise PayloadError(message, exposure=exposure_id, detector=job.detector)

    def _write_products(self, run: PipelineRun) -> None:
        frame, result = run.frame, run.result
        written: dict[str, bytes] = {}

        def put(kind: str, extension: str, data: bytes, content_type: str) -> None:
            key = detector_key(result, kind=kind, extension=extension)
            self.products.put(key, data, content_type=content_type)
            result.products[kind], written[key] = key, data

        if frame.binned is not None:
            put("binned", "fits", write_binned_fits(run), "application/fits")
        for name, table in frame.tables.items():
            put(name, "json", write_table_json(table), "application/json")
        for name, file in frame.files.items():
            put(name, file.extension, file.data, file.content_type)
        if self._ledger is None:
            return
        if frame.tables or frame.files:
            # Tables and image files have no header for the provenance.
            kind = "provenance" if base_pipeline_name(result.pipeline) is None else "afterburner_provenance"
            document = {**result.provenance.model_dump(mode="json"), "products": dict(result.products)}
            put(kind, "json", json.dumps(document, sort_keys=True).encode(), "application/json")
        self._ledger.record_contents(written)

    def _make_excluded_amps_lookup(self, camera: Camera) -> ExcludedAmpsLookup:
        """Return a function that gives the amps excluded in an input of a build."""

        def find_excluded_amps(info: ExposureInfo) -> Mapping[str, str]:
            return self._exclusions.find_excluded(camera, info.begin).amps.get(camera.by_id[info.detector].name, {})

        return find_excluded_amps


def write_table_json(table: Mapping[str, Sequence[Any]]) -> bytes:
    """Return a table as JSON, by columns; numbers that are not finite become null.

    Raises
    ------
    pydantic_core.PydanticSerializationError
        Raised for a value that JSON cannot express.

    Examples
    --------
    >>> write_table_json({"x": [1.5, float("nan")], "n": np.arange(2)})
    b'{"x":[1.5,null],"n":[0,1]}'
    """

    def python_value(value: Any) -> Any:
        if isinstance(value, np.ndarray | np.generic):
            return value.tolist()
        raise TypeError(f"{type(value).__name__} cannot be stored in a table")

    return pydantic_core.to_json(table, inf_nan_mode="null", fallback=python_value)


def work(worker: "ChildWorker", commands: TextIO, send_reply: Callable[[ChildReply], None]) -> None:
    """Report that the child is ready, then reply to each command until the input ends."""
    end_startup()
    send_reply(ChildReply(ready=True))
    for line in commands:
        try:
            document = json.loads(line)
            if PRELOAD in document:
                reply = ChildReply(more=worker.preloads.run_step(Preload.model_validate(document[PRELOAD])))
            else:
                reply = worker.run_job(Job.model_validate_json(line))
        except Exception as error:  # noqa: BLE001 - this job fails; the child continues with the next
            reply = ChildReply(error=describe_error(error))
        send_reply(reply)


def main() -> None:
    """Run as ``python -m rapid.worker.child ANSWER_FD``."""
    cv2.setNumThreads(1)
    keep_astropy_offline()
    with open_reply_pipe(watch_compilations) as send:
        if line := sys.stdin.readline():  # otherwise the parent is already gone
            settings = ChildSettings.model_validate_json(line)
            if settings.logs_only_errors:
                structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR))
            worker = ChildWorker(settings)
            work(worker, sys.stdin, lambda reply: send(reply.model_dump_json()))


if __name__ == "__main__":
    main()
