"""Compare the calibs and the exclusions of a stored batch with those that it would get now.

The leading head repeats the jobs that differ, and readers say that their results are outdated. A summary answers most
questions, so the results of a focal plane are read only if they may differ.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import Enum, auto
from functools import cached_property

from rapid.definitions.calib_admission import COMPARED_KINDS
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.models import is_on_sky
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline.store import find_pipeline_kind
from rapid.definitions.pipeline_kinds import JobKind, PipelineKind
from rapid.job_queue.models import BatchKey
from rapid.stores.calibs.chooser import REGISTRATION_DELAY, CalibChooser
from rapid.stores.exclusions.decide import ExcludedComponents, masks_amps
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.models import DetectorResult, DetectorState, ExposureSummary
from rapid.stores.results.provenance import list_calib_ids
from rapid.stores.results.raw_changes import RawChanges
from rapid.stores.results.raw_contents import EnqueuedRawStore
from rapid.stores.results.store import ResultsStore


class Input(Enum):
    """The kinds of difference."""

    EXCLUSION = auto()
    LATE_CALIB = auto()
    LOST_CALIB = auto()
    """A master was withdrawn because its series has changed."""
    WITHDRAWN_CALIB = auto()
    """Somebody has withdrawn a calib. Only ``rapid calib redo`` repeats its results, because a better one may follow."""
    REQUEST = auto()
    """Somebody has asked for the job again, or its raw has returned."""
    RESULT = auto()
    """Another result has come or changed, which this job or summary reads."""


@dataclass(frozen=True)
class Difference:
    """One input in which a stored batch differs from a new one.

    Attributes
    ----------
    detector
        The detector whose job must run; None if a new summary is enough.
    wanted
        The identity of the wanted input. A job is enqueued only once for it.
    clause
        The difference in words, which are the same for all detectors that share it.
    """

    kind: Input
    detector: int | None
    wanted: str
    clause: str = ""

    @property
    def key(self) -> str:
        """Its identity within the batch."""
        return f"{self.kind.name} {self.detector} {self.wanted}"


def gets_late_calibs(key: BatchKey, image_type: str) -> bool:
    """Return whether a batch would be calibrated anew by a calib of ours that has come late."""
    if find_pipeline_kind(key.pipeline) is PipelineKind.SUPPLEMENT:
        return False  # The observatory's tasks take their calibs from its repository.
    return key.job_kind is JobKind.RAW and is_on_sky(image_type, {})


class StoredInputs:
    """The recorded inputs of one batch. Its methods block on the results store.

    Parameters
    ----------
    chooser
        A chooser that has been refreshed.
    """

    def __init__(
        self, store: ResultsStore, camera: Camera, chooser: CalibChooser, summary: ExposureSummary, pipeline: Pipeline
    ) -> None:
        self.summary, self.pipeline = summary, pipeline
        self.key = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
        self._store, self._camera, self._chooser = store, camera, chooser
        self._exclusions = ExclusionStore(store.engine)

    @cached_property
    def results(self) -> dict[int, DetectorResult]:
        """All stored results by detector, also those that an exclusion has set aside."""
        return {result.detector: result for result in self._store.read_all_results(self.summary)}

    @cached_property
    def excluded(self) -> ExcludedComponents | None:
        """What is excluded from its exposure now; None if that does not depend on the exposure's start."""
        begin = self.summary.metadata.begin
        return None if begin is None or self.key.is_build else self._exclusions.find_excluded(self._camera, begin)

    def list_differences(self, *, trusts_summary: bool = True) -> list[Difference]:
        """Return all differences. Without ``trusts_summary``, the results are compared even if their summary is current."""
        if self.key.is_build:
            return []  # A build depends on its whole sequence, which `rapid.head.calibs` follows.
        differences = list(self._compare_exclusions(self.excluded)) if self.excluded else []
        if not differences and trusts_summary and not self._may_have_other_calibs():
            return []

        left_out = self.excluded.detectors if self.excluded else {}
        counted = [result for detector, result in self.results.items() if detector not in left_out]
        if self.excluded and masks_amps(self.pipeline):
            differences += self._compare_amps(counted, self.excluded)
        return [*differences, *self._compare_calibs(counted)]

    def _compare_exclusions(self, excluded: ExcludedComponents) -> Iterator[Difference]:
        summary = self.summary
        for detector, status in summary.detectors.items():
            if detector not in self._camera.by_id:
                continue
            name = self._camera.by_id[detector].name
            if detector in excluded.detectors:
                if status.state is not DetectorState.EXCLUDED:
                    yield Difference(Input.EXCLUSION, None, f"without {name}", f"{name} has been excluded")
            elif status.state is DetectorState.EXCLUDED:
                # A job whose raw is gone has this state too.
                if status.reason in self._exclusions.list_descriptions(self._camera.name, detector):
                    job = None if self._has_result_of_current_raw(detector) else detector
                    yield Difference(Input.EXCLUSION, job, f"with {name}", f"{name} is no longer excluded")
            elif (amps := sorted(excluded.amps.get(name, ()))) != self._list_summarised_amps(name):
                yield _describe_amps(None, name, amps)

    def _has_result_of_current_raw(self, detector: int) -> bool:
        """Return whether a detector has a result, and its raw was not corrected while it was excluded."""
        if detector not in self.results:
            return False
        changes = EnqueuedRawStore(self._store.engine).list_changes(self._camera.name, self.summary.day_obs)
        return changes.get(self.summary.exposure, RawChanges()).is_of_current_raw(self.results[detector])

    def _list_summarised_amps(self, detector_name: str) -> list[str]:
        return sorted(self.summary.metadata.excluded_amps.get(detector_name, ()))

    def _compare_amps(self, results: Collection[DetectorResult], excluded: ExcludedComponents) -> Iterator[Difference]:
        for result in results:
            name, provenance = result.detector_name, result.provenance
            masked = provenance.excluded_amps if provenance.settings else self._list_summarised_amps(name)
            if (amps := sorted(excluded.amps.get(name, ()))) != masked:
                yield _describe_amps(result.detector, name, amps)

    def _may_have_other_calibs(self) -> bool:
        summary = self.summary
        if summary.provenance is None:
            return True
        if self._store.list_withdrawn_calibs(list_calib_ids(summary.provenance)):
            return True
        return gets_late_calibs(self.key, summary.image_type) and self._store.has_calibs_since(
            self._camera.name,
            created_at=self._find_earliest_job_start() - REGISTRATION_DELAY,
            valid_at=None if self._camera.apply_late_calibs else summary.metadata.begin,
        )

    def _find_earliest_job_start(self) -> datetime:
        stamp = ArrivalStamp.from_info(self.summary.info)
        return stamp.arrived_at if stamp else datetime.fromtimestamp(0, UTC)

    def _compare_calibs(self, results: Collection[DetectorResult]) -> Iterator[Difference]:
        applied = {calib_id for result in results for calib_id in result.provenance.calibs.values()}
        withdrawn = {record.calib_id: record for record in self._store.list_withdrawn_calibs(applied)}
        for result in results:
            for kind, calib_id in result.provenance.calibs.items():
                if (record := withdrawn.get(calib_id)) and not (record.retired_at or record.has_lost_file):
                    input_kind = Input.LOST_CALIB if record.has_lost_series else Input.WITHDRAWN_CALIB
                    yield Difference(input_kind, result.detector, f"not {calib_id}", f"its {kind} has been withdrawn")
            if gets_late_calibs(self.key, result.image_type):
                yield from self._find_late_calibs(result)

    def _find_late_calibs(self, result: DetectorResult) -> Iterator[Difference]:
        metadata = StoredMetadata({**self.summary.info, "begin": result.begin})
        for kind in COMPARED_KINDS:
            if candidates := self._chooser.find_newer_candidates(result, metadata, kind):
                wanted = " ".join(record.calib_id for record in candidates)
                yield Difference(Input.LATE_CALIB, result.detector, wanted, f"a {kind} has come since it was processed")


def _describe_amps(detector: int | None, name: str, amps: list[str]) -> Difference:
    return Difference(Input.EXCLUSION, detector, f"{name} {amps}", f"the excluded amplifiers of {name} have changed")
