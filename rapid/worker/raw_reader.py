"""Read the raws of jobs, and make sure that each file is still the exposure that is wanted."""

from rapid.board.dispatch.models import Job
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import has_assigned_number
from rapid.errors import NotFoundError, RapidError, Retry, StoreError
from rapid.outside.arrival.raw_locator import RawLocator, list_folders
from rapid.outside.arrival.source import read_raw
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.worker.run import RawInput, RawUnavailableError

RETAKE_RECORDING_MS = 30_000
"""Time allowed for the head to record a retake, which it does a few seconds after it has queued the jobs [ms]."""


class RawGoneError(RapidError):
    """Work cannot be repeated, because a raw is gone. Its stored result stays, so the job need neither wait nor fail."""

    code = "gone"
    retry = Retry.IGNORE


class RawRemovedError(RapidError):
    """A raw was measured and then removed, so further work on it fails instead of holding up its campaign."""

    code = "raw_removed"


class RawReader:
    """Reads raws for one worker. Its methods raise `RawUnavailableError` for a raw that is gone.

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

    def read(self, job: Job, camera: Camera, *, exposure_id: int | None = None) -> RawInput:
        """Return the raw of a job, which by default must be that of its batch's exposure."""
        exposure_id = exposure_id or job.batch.exposure_id
        raw = _read_raw(job.raw_uri, exposure_id, job.detector)

        # The header of a raw whose number was assigned does not tell whether it is still the job's exposure.
        if has_assigned_number(raw.uri) and self.make_locator(camera).is_replaced(raw.uri, exposure_id, job.detector):
            raise RawUnavailableError.replaced(raw.uri, exposure_id)
        return raw

    def read_or_find(self, job: Job, camera: Camera) -> RawInput:
        """Return the raw of a job. If a missing raw was measured before, search for it instead of waiting for it.

        Raises
        ------
        RawGoneError, RawRemovedError
            Raised if that search fails, and the job has a result of its own or has none.
        """
        try:
            return self.read(job, camera)
        except RawUnavailableError as error:
            if not self.is_gone(error) or _may_be_unrecorded_retake(job):
                raise
            locator = self.make_locator(camera)
            own_results = self.find_stored_results(job)
            measured = locator.describe(own_results or self._find_results_of_other_runs(job))
            if not measured or measured[0].is_retaken:
                raise

        try:
            return read_raw_of_result(locator, measured[0].result)
        except RawUnavailableError as error:
            if not error.is_missing:
                raise
            error_class = RawGoneError if own_results else RawRemovedError
            raise error_class("its raw is gone") from error

    def is_gone(self, error: RawUnavailableError) -> bool:
        """Return whether a raw is missing although the watched folders are there. Otherwise its disk may come back."""
        return error.is_missing and all(folder.is_dir() for folder in list_folders(self._raws))

    def find_stored_results(self, job: Job) -> list[DetectorResult]:
        """Return the result that a job would replace, in a list."""
        key = job.batch
        return self._results.results(
            key.exposure_id, camera=job.camera, run=key.run, pipeline=key.pipeline, detector=job.detector
        )

    def _find_results_of_other_runs(self, job: Job) -> list[DetectorResult]:
        results = self._results.results(job.batch.exposure_id, camera=job.camera, detector=job.detector)
        return [one for one in results if one.run != job.batch.run and one.provenance.raw == job.raw_uri]


def read_raw_of_result(locator: RawLocator, result: DetectorResult) -> RawInput:
    """Return the raw of a stored result, from wherever it is now."""
    (raw,) = locator.describe([result])
    if (file := locator.locate(raw)) is None:
        raise RawUnavailableError.replaced(result.provenance.raw, result.exposure)
    return _read_raw(raw.uri_in(file), result.exposure, result.detector)


def _may_be_unrecorded_retake(job: Job) -> bool:
    """Return whether it is too early to tell if the stored result is that of another image."""
    return job.replaced_ms is not None and job.claimed_ms - job.replaced_ms < RETAKE_RECORDING_MS


def _read_raw(uri: str, exposure_id: int, detector: int) -> RawInput:
    try:
        return RawInput(uri=uri, data=read_raw(uri), exposure_id=exposure_id, detector=detector)
    except (NotFoundError, StoreError) as error:
        raise RawUnavailableError(error, uri) from error
