"""Read the raw of a job, and never another image that has its name."""

from dataclasses import replace
from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.definitions.pipeline_kinds import JobKind
from rapid.errors import NotFoundError, RapidError, StoreError
from rapid.job_queue.models import PROMPT, Job
from rapid.outside.arrival.raw_locator import KnownRaw, RawLocator, list_folders
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.worker.raw_errors import RawGoneError, RawRemovedError, RawUnavailableError
from rapid.worker.run import RawInput


class RawReader:
    """Reads raws for one worker.

    Parameters
    ----------
    raws
        Where to search for raws that have been moved.
    """

    def __init__(self, results: ResultsStore, raws: str) -> None:
        self._results = results
        self._raws = raws

    def make_locator(self, camera: Camera) -> RawLocator:
        """Return a locator for the raws of one job."""
        return RawLocator.for_role(camera, self._results, self._raws)

    def read(self, job: Job, camera: Camera) -> RawInput:
        """Return the raw of a job, from wherever it is now. Raises the errors of `rapid.worker.raw_errors`."""
        locator = self.make_locator(camera)
        raw = locator.describe_job(job.batch.exposure_id, job.batch.pipeline, job.detector, job.raw_uri)
        if (found := read_known_raw(locator, raw)) is None:
            raise self.explain_loss(job)
        is_voted = job.batch.run == PROMPT and len(camera.detectors) > 1
        return replace(found, image_type=ImageType(job.image_type)) if is_voted else found

    def explain_loss(self, job: Job) -> RapidError:
        """Return the error of a job whose raw is not found."""
        if job.batch.job_kind is JobKind.AFTERBURNER or self.find_stored_results(job):
            return RawGoneError(raw_uri=job.raw_uri)
        for folder in list_folders(self._raws):
            if Path(job.raw_uri).is_relative_to(folder) and not folder.is_dir():
                return RawUnavailableError(NotFoundError("folder of raws", folder), job.raw_uri)
        return RawRemovedError(raw_uri=job.raw_uri)

    def find_stored_results(self, job: Job) -> list[DetectorResult]:
        """Return the result that a job would replace or extend, in a list."""
        key = job.batch
        pipeline = base_pipeline_name(key.pipeline) or key.pipeline
        return self._results.results(
            key.exposure_id, camera=job.camera, run=key.run, pipeline=pipeline, detector=job.detector
        )


def read_known_raw(locator: RawLocator, raw: KnownRaw) -> RawInput | None:
    """Return a raw from wherever it is now; None if it is gone. Raises `RawUnavailableError` if its store fails."""
    try:
        uri, data = locator.read(raw)
    except NotFoundError:
        return None
    except StoreError as error:
        raise RawUnavailableError(error, raw.uri) from error
    return RawInput(uri=uri, data=data, exposure_id=raw.exposure, detector=raw.detector, revision=raw.revision)
