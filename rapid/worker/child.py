"""The child process that runs payloads for a worker. It may be killed at any time.

The parent process keeps the Redis connection, the heartbeat and the lease on the job. So a payload that hangs, leaks
memory or crashes affects only this child, and the job of an older exposure can be stopped within milliseconds. Parent
and child exchange JSON lines: commands on the child's standard input, and replies on a separate pipe, so that payloads
may print freely. The products store writes each output file completely or not at all, so a kill leaves no partial files.
"""

from rapid.base.runtime.clock import CLOCK
from rapid.base.runtime.offline import keep_astropy_offline
from rapid.base.runtime.process_start import begin_startup, end_startup
from rapid.base.runtime.progress import describe_failure
from rapid.worker.definitions import describe_definitions
from rapid.worker.registry import resolved_hash

if __name__ == "__main__":
    begin_startup()

import contextlib
import json
import logging
import os
import sys
from collections.abc import Callable
from functools import partial
from typing import TextIO

import cv2
import structlog

from payloads.combine.stack import release_spare_file
from payloads.kernel import watch_compilations
from rapid.base.runtime.descendants import end_new_descendants
from rapid.base.runtime.line_process import NOTE_PREFIX, open_reply_pipe
from rapid.base.runtime.mappings import drop_keys
from rapid.base.runtime.scratch import prefer_scratch_folder
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline.store import load_pipeline
from rapid.definitions.pipeline_kinds import JobKind
from rapid.definitions.sky_folder import SKY_FOLDER_VARIABLE
from rapid.errors import (
    PayloadError,
    RapidError,
    Retry,
)
from rapid.image_files.byte_ranges import compute_crc32
from rapid.job_queue.models import PROMPT, Job
from rapid.stores.calibs.store import CalibCache, CalibStore, FrameCalibs
from rapid.stores.exclusions.decide import split_excluded_amps
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.engine import limit_postgresql_waits
from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.retention.ledger import FileLedger
from rapid.worker.afterburners import AfterburnerJobs
from rapid.worker.builds import BuildJobs
from rapid.worker.job_errors import describe_error
from rapid.worker.kept_grades import check_grade_is_kept
from rapid.worker.messages import PRELOAD, ChildReply, ChildSettings, Preload
from rapid.worker.needed_frames import FrameLoader
from rapid.worker.new_calibs import CalibRegistrar
from rapid.worker.optional_steps import OptionalSteps
from rapid.worker.preloads import PreloadedVisits
from rapid.worker.product_writer import ProductWriter
from rapid.worker.raw_reader import RawReader
from rapid.worker.run import PipelineRunner
from rapid.worker.verify import CalibVerifier

log = structlog.get_logger()

MAX_STEP_ATTEMPTS = 2
"""Number of attempts of a job after which it does without an optional step that asks for another."""


class ChildWorker:
    """Runs jobs, and keeps the stores open between them. ``announce_step`` is as for `OptionalSteps`."""

    def __init__(self, settings: ChildSettings, announce_step: Callable[[str], None] = lambda _name: None) -> None:
        self._announce_step, self._retries_jobs = announce_step, not settings.is_temporary
        _export_to_payloads(settings)

        self.products: ProductsStore = open_products(settings.products_url)
        self.results: ResultsStore = open_results(settings.results_url)
        self.calibs = CalibStore(settings.calibs_path, self.results, confirm_file=partial(_confirm_file, settings))
        self._calib_cache = CalibCache(self.calibs, self.results)
        self._reports_crc32 = settings.reports_crc32
        self._raws = RawReader(self.results, settings.raws)
        ledger = None if settings.is_temporary else FileLedger(self.results.engine, self.products)
        self._writer = ProductWriter(self.products, ledger)

        make_calibs = partial(FrameCalibs, self._calib_cache)
        self.runner = PipelineRunner(
            calibs_for=make_calibs,
            sky_search=settings.sky_search,
            needs_variance=False,
            computes_checksums=not settings.is_temporary,
        )
        self.preloads = PreloadedVisits(self.results, self._calib_cache, self.runner.list_payloads)
        self.verifier = CalibVerifier(self.runner, make_calibs, settings.thresholds)

        registrar = CalibRegistrar(self.calibs, self.results, self.verifier)
        frames = FrameLoader(self._raws, self.products, self.results, self.calibs)
        self._afterburners = AfterburnerJobs(self.runner, self._raws, self._writer, self.results, self.calibs, frames)
        self._run_by_kind = {
            JobKind.RAW: self._process_raw,
            JobKind.AFTERBURNER: self._run_afterburner,
            JobKind.BUILD: BuildJobs(self.runner, self._raws, self._writer, self.results, registrar).run,
        }
        self.greeting = self._warm_up(settings)

    def run_job(self, job: Job) -> ChildReply:
        """Run one job and write its products."""
        CLOCK.offset_s = job.clock_offset_s
        self._calib_cache.refresh()
        camera = load_camera(job.camera)
        pipeline = _load_configured_pipeline(job)
        if job.is_trial:
            raw, steps = self._raws.read(job, camera), OptionalSteps(dict(job.paused_steps))
            self.runner.run(raw, pipeline=pipeline, camera=camera, run_label=job.batch.run, optional_steps=steps)
            return ChildReply()
        return self._run_by_kind[pipeline.job_kind](job, pipeline, camera)

    def _process_raw(self, job: Job, pipeline: Pipeline, camera: Camera) -> ChildReply:
        raw, steps = self._raws.read(job, camera), self._prepare_optional_steps(job)
        run = self.runner.run(
            raw,
            pipeline=pipeline,
            camera=camera,
            run_label=job.batch.run,
            get_excluded_amps=lambda info: split_excluded_amps(job.config, info.detector_name)[1],
            optional_steps=steps,
        )
        if job.batch.run == PROMPT:
            check_grade_is_kept(run.result, partial(self._raws.find_stored_results, job))
        self._writer.write(run)

        if pipeline.verifies:
            self.verifier.verify_exposure(run, pipeline)
        else:
            release_spare_file()  # The calibrations have ended.
        return ChildReply(
            result=run.result,
            step_errors=steps.list_errors(run.result.provenance.failed_steps),
            raw_crc32=compute_crc32(raw.data) if self._reports_crc32 else None,
        )

    def _run_afterburner(self, job: Job, pipeline: Pipeline, camera: Camera) -> ChildReply:
        steps = self._prepare_optional_steps(job)
        steps.retried = {*steps.retried, Retry.WAIT}  # No verdict waits for it, so it can wait for a store.
        return self._afterburners.run(job, pipeline, camera, steps)

    def _prepare_optional_steps(self, job: Job) -> OptionalSteps:
        paused = job.paused_steps
        for stored in self._raws.find_stored_results(job) if paused else ():
            paused = drop_keys(paused, stored.provenance.all_failed_steps)
        retried = {Retry.LATER} if self._retries_jobs and job.attempt < MAX_STEP_ATTEMPTS else set()
        return OptionalSteps(paused | job.failed_steps, retried=retried, announce=self._announce_step)

    def _warm_up(self, settings: ChildSettings) -> ChildReply:
        """Load the camera and the payloads, and describe them. After a mistake in a definition, its jobs fail."""
        reply, pipelines = ChildReply(ready=True), []
        for name in settings.pipelines_to_preload:
            reply.build_errors[name] = ""
            try:
                pipelines.append(load_pipeline(name))
                for payload in self.runner.get_payloads(pipelines[-1]):
                    getattr(payload, "warm_up", lambda: None)()
                reply.definitions[f"settings of {name}"] = resolved_hash(pipelines[-1])
            except Exception as error:  # noqa: BLE001 - a payload may raise anything, and other pipelines may work
                reply.build_errors[name] = f"it cannot build the pipeline {name}: {describe_failure(error)}"
                log.warning("pipeline cannot be built", pipeline=name, error=describe_failure(error))

        if settings.camera is not None:
            with contextlib.suppress(RapidError):
                camera = load_camera(settings.camera)
                reply.definitions |= {} if settings.is_temporary else describe_definitions(camera, pipelines)
                for name in settings.pipelines_to_describe:
                    with contextlib.suppress(RapidError):
                        reply.code[name] = self.runner.describe_code(load_pipeline(name), camera)
        return reply


def _confirm_file(settings: ChildSettings, path: str, sha256: str) -> None:
    """Have the leading head read a new calib's file, if this worker is part of a running system."""
    if settings.redis_url and settings.camera:
        from rapid.coordination.calib_files import confirm_file
        from rapid.job_queue.client import JobQueue

        with JobQueue(settings.redis_url, settings.camera) as job_queue:
            job_queue.execute(confirm_file, path, sha256)


def _export_to_payloads(settings: ChildSettings) -> None:
    """Apply settings to the whole process, because payloads do not read ours."""
    if settings.astrometry_folder is not None:
        os.environ[SKY_FOLDER_VARIABLE] = str(settings.astrometry_folder)
    if settings.templates is not None:
        os.environ["RAPID_TEMPLATES"] = str(settings.templates)
    if settings.scratch_folder is not None:
        prefer_scratch_folder(settings.scratch_folder)
    limit_postgresql_waits()  # for the Butlers that payloads open


def _load_configured_pipeline(job: Job) -> Pipeline:
    pipeline = load_pipeline(job.batch.pipeline)
    config, _ = split_excluded_amps(job.config, "")  # They are an input of each job, and no setting of its pipeline.
    if not config:
        return pipeline
    try:
        return pipeline.with_config(config)
    except KeyError as error:
        message = f"pipeline {pipeline.name} has no payload {error.args[0]}"
        raise PayloadError(message, pipeline=pipeline.name) from error


def work(worker: "ChildWorker", commands: TextIO, send_reply: Callable[[ChildReply], None]) -> None:
    """Report that the child is ready, then reply to each command until the input ends."""
    end_startup()
    send_reply(worker.greeting)
    for line in commands:
        try:
            document = json.loads(line)
            if PRELOAD in document:
                reply = ChildReply(more=worker.preloads.run_step(Preload.model_validate(document[PRELOAD])))
            else:
                with end_new_descendants():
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
            worker = ChildWorker(settings, lambda name: send(NOTE_PREFIX + name))
            work(worker, sys.stdin, lambda reply: send(reply.model_dump_json()))


if __name__ == "__main__":
    main()
