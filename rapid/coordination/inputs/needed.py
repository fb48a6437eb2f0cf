"""Find the other results that an afterburner reads, because its pipeline `needs` them.

The worker reads them, and records their identities. The leading head compares that record with the same search.
"""

from collections.abc import Collection, Iterator
from functools import cached_property
from itertools import islice, takewhile

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_parsing import find_detectors
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num, first_id_of_series
from rapid.definitions.pipeline.code import make_settings_checksum
from rapid.definitions.pipeline.declarations import Needs
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline_kinds import JobKind, PipelineKind
from rapid.errors import ConfigurationError
from rapid.job_queue.models import PROMPT, BatchKey
from rapid.stores.results.models import UNSETTLED, DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore

MAX_GROUP_SIZE = 200
"""Number of exposures on either side of one that are searched for its group."""


def identify_results(results: Collection[DetectorResult]) -> dict[str, str]:
    """Return the record of the results that a job has read. An entry changes with the inputs of its result."""
    inputs = {"raw_sha256", "calibs", "excluded_amps", "config_hash", "packages", "failed_steps"}
    return {
        f"{result.exposure}/{result.detector}": make_settings_checksum(result.provenance.model_dump(include=inputs))
        for result in results
    }


def resolve_needed_detectors(needs: Needs, camera: Camera) -> list[int]:
    """Return the numbers of the detectors that are named. Raises `ConfigurationError` for one that the camera lacks."""
    try:
        return sorted({detector.id for name in needs.detectors for detector in find_detectors(name, camera)})
    except ValueError as error:
        raise ConfigurationError("needs.detectors", str(error)) from error


class Neighbourhood:
    """The stored exposures around that of a batch. A run that lacks an exposure sees that of the live processing.

    Its methods block on the results store, and remember what they have read.
    """

    def __init__(self, store: ResultsStore, camera: Camera, registry: PipelineRegistry, key: BatchKey) -> None:
        self._store, self._camera, self._registry, self._key = store, camera, registry, key
        self._summaries: dict[int, list[ExposureSummary]] = {}
        self._results: dict[int, dict[int, DetectorResult]] = {}

    def _list_newest(self, exposure: int) -> list[ExposureSummary]:
        if exposure not in self._summaries:
            oldest_first = reversed(self._store.summary_versions(self._camera.name, exposure))
            self._summaries[exposure] = list({(one.run, one.pipeline): one for one in oldest_first}.values())
        return self._summaries[exposure]

    def _list_main(self, exposure: int) -> list[ExposureSummary]:
        """Return the summaries of an exposure's main pipelines, which share its detectors."""
        main = [
            summary
            for summary in self._list_newest(exposure)
            if summary.job_kind is JobKind.RAW
            and summary.pipeline not in self._registry.beside
            and summary.pipeline_kind is not PipelineKind.GUIDER
        ]
        return [one for one in main if one.run == self._key.run] or [one for one in main if one.run == PROMPT]

    @cached_property
    def _night(self) -> list[int]:
        own = self._key.exposure_id
        exposures = self._store.exposures_of_night(self._camera.name, exposure_id_to_day_obs(own))
        return sorted(one for one in exposures if first_id_of_series(one) == first_id_of_series(own))

    def _iter_earlier(self) -> Iterator[int]:
        """Yield the earlier exposures, the latest first. Every job asks for that one, which rarely needs the night's list."""
        previous = self._key.exposure_id - 1
        if exposure_id_to_seq_num(self._key.exposure_id) > 0 and self._list_main(previous):
            yield previous
        yield from (one for one in reversed(self._night) if one < previous and self._list_main(one))

    def _iter_later(self) -> Iterator[int]:
        return (one for one in self._night if one > self._key.exposure_id and self._list_main(one))

    def _find_group_id(self, exposure: int) -> str | None:
        return next((summary.metadata.group_id for summary in self._list_newest(exposure)), None)

    def _list_group(self) -> list[int]:
        """Return the other exposures of the group, which are consecutive."""
        if (group_id := self._find_group_id(self._key.exposure_id)) is None:
            return []
        sides = (islice(side, MAX_GROUP_SIZE) for side in (self._iter_earlier(), self._iter_later()))
        return sorted(one for side in sides for one in takewhile(lambda n: self._find_group_id(n) == group_id, side))

    def _list_exposures(self, needs: Needs) -> list[int]:
        if needs.exposures == "same":
            return [self._key.exposure_id]
        return self._list_group() if needs.exposures == "group" else list(islice(self._iter_earlier(), 1))

    def _read_results(self, exposure: int, only: int | None) -> dict[int, DetectorResult]:
        """Return the results that count in an exposure's summaries, or only that of one detector."""
        found: dict[int, DetectorResult] = {}
        for summary in self._list_main(exposure):
            results = self._store.read_all_results(summary, None if only is None else [only])
            counted = summary.finished
            found |= {result.detector: result for result in results if result.detector in counted}
        return found

    def list_needed(self, needs: Needs, detector: int, *, reads_all: bool = False) -> list[DetectorResult]:
        """Return the results that a detector's job reads, by exposure and then by detector.

        ``reads_all`` saves queries if the caller goes on to ask for the other detectors.
        """
        needed = []
        detectors = resolve_needed_detectors(needs, self._camera) or [detector]
        for exposure in self._list_exposures(needs):
            if reads_all and exposure not in self._results:
                self._results[exposure] = self._read_results(exposure, None)
            for number in detectors:
                results = self._results[exposure] if reads_all else self._read_results(exposure, number)
                if number in results and (exposure, number) != (self._key.exposure_id, detector):
                    needed.append(results[number])
        return needed

    def expects_more(self, needs: Needs, summary: ExposureSummary) -> bool:
        """Return whether frames that the batch of a summary needs are probably still to come."""
        exposures, named = self._list_exposures(needs), resolve_needed_detectors(needs, self._camera)
        if needs.exposures == "group" and len(exposures) + 1 < (summary.metadata.group_size or 0):
            return True
        has_predecessor = exposure_id_to_seq_num(summary.exposure) > 1 and not self._camera.headers.is_numbered_by_time
        if needs.exposures == "previous" and has_predecessor and exposures != [summary.exposure - 1]:
            return True

        for exposure in exposures:
            states = {number: one.state for main in self._list_main(exposure) for number, one in main.detectors.items()}
            if not states.keys() >= set(named) or any(
                states.get(one) in UNSETTLED for one in named or summary.finished
            ):
                return True
        return False

    def list_readers(self) -> list[BatchKey]:
        """Return the other batches of the run whose afterburners may read the results of this one."""
        needs = {pipeline.name: pipeline.needs for pipeline in self._registry.pipelines if pipeline.needs}
        kinds, exposures = {one.exposures for one in needs.values()}, {self._key.exposure_id}
        if "previous" in kinds:
            exposures.update(islice(self._iter_later(), 1))
        if "group" in kinds:
            exposures.update(self._list_group())
        keys = (
            BatchKey(run=summary.run, exposure_id=exposure, pipeline=summary.pipeline)
            for exposure in sorted(exposures)
            for summary in self._list_newest(exposure)
        )
        return [key for key in keys if key != self._key and key.run == self._key.run and key.pipeline in needs]
