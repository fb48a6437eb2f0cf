"""Find the exposures that one detector's build may combine. Exclusions may have changed since it was enqueued."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from payloads.verification.models import Verification, is_metric_test
from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import PayloadError
from rapid.job_queue.models import Job
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.models import DetectorResult, DetectorState
from rapid.stores.results.store import ResultsStore


@dataclass(frozen=True)
class UsableInputs:
    """The results of a build's usable exposures, and the reasons for leaving out the others, by exposure id."""

    results: dict[int, DetectorResult]
    skipped: dict[int, str]

    def without(self, gone: Collection[int]) -> "UsableInputs":
        """Return the inputs less those whose raws are gone."""
        results = drop_keys(self.results, gone)
        return UsableInputs(results, self.skipped | dict.fromkeys(gone, "its raw is gone"))


class BuildInputFinder:
    """Finds the inputs of one worker's builds."""

    def __init__(self, results: ResultsStore) -> None:
        self._results = results
        self._bad_exposures = BadExposureStore(results.engine)
        self._exclusions = ExclusionStore(results.engine)

    def find(self, job: Job, camera: Camera) -> UsableInputs:
        """Return the inputs of a job, oldest first. Raises `PayloadError` if one has never been processed."""
        skipped = self._bad_exposures.excluded_inputs(job.camera, job.inputs, job.detector)
        usable = {}
        for exposure_id in job.inputs:
            if exposure_id in skipped:
                continue

            results = self._results.results(exposure_id, camera=job.camera, detector=job.detector)
            results = [result for result in results if not result.is_build]
            results.sort(key=lambda result: -result.raw_revision)
            if not results:
                skipped[exposure_id] = self._explain_missing_result(job, exposure_id)
                continue

            excluded = self._exclusions.find_excluded(camera, results[0].begin).detectors
            if job.detector in excluded:
                skipped[exposure_id] = excluded[job.detector]
            elif failures := _list_missed_limits(results[0]):
                skipped[exposure_id] = f"it has failed the test {', '.join(failures)}"
            else:
                usable[exposure_id] = results[0]

        return UsableInputs(usable, skipped)

    def find_excluded_amps(self, camera: Camera, info: ExposureInfo) -> Mapping[str, str]:
        """Return the amps that are excluded in one input, with the reason."""
        return self._exclusions.find_excluded(camera, info.begin).amps.get(camera.by_id[info.detector].name, {})

    def _explain_missing_result(self, job: Job, exposure_id: int) -> str:
        summaries = self._results.summary_versions(job.camera, exposure_id)
        if not summaries:
            message = f"no result of exposure {exposure_id} detector {job.detector} to build from"
            raise PayloadError(message, exposure=exposure_id, detector=job.detector)

        for summary in summaries:
            status = summary.detectors.get(job.detector)
            if status is not None and status.state is not DetectorState.SUPERSEDED:
                return f"{status.state.value}: {status.reason or 'no reason given'}"
        return "the detector was not read out"


def _list_missed_limits(result: DetectorResult) -> list[str]:
    """Return the site's limits on metrics that an exposure has failed. Unlike the built-in tests, they do not test masters."""
    failures = Verification.from_stored(result.verification).failures if result.verification else ()
    return sorted(set(filter(is_metric_test, (failure.rpartition(" ")[2] for failure in failures))))
