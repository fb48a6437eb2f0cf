"""Look up the calibs for an exposure. Workers, the head, the commands and `rapid judge` all do it here."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta

from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.calibs.decide import CalibChoice, Rivals, choose_calib, find_rivals, list_candidates
from rapid.stores.calibs.fit import CalibNeed
from rapid.stores.results.models import CalibRecord, DetectorResult
from rapid.stores.results.registry import CalibCandidates, find_camera
from rapid.stores.results.sql import to_naive_utc
from rapid.stores.results.store import ResultsStore

Exposure = ExposureInfo | StoredMetadata

REGISTRATION_DELAY = timedelta(seconds=10)
"""Margin after a calib's creation. A job that started within it may have missed the calib."""

N_RIVAL_CANDIDATES = 20
"""Number of calibs of one key among which a new master finds its rivals. The camera's own follow all imported ones."""


class CalibChooser:
    """Applies `rapid.stores.calibs.decide` to the calib registry, which it reads again only after `refresh`."""

    def __init__(self, results: ResultsStore) -> None:
        self._results = results
        self._registry_generation = -1
        self._candidates: dict[tuple[str, int], CalibCandidates] = {}
        self._records: dict[tuple[str, int, str], list[CalibRecord]] = {}

    def refresh(self) -> None:
        """Forget what was read, if the registry has changed."""
        generation = self._results.calib_generation()
        if generation != self._registry_generation:
            self._candidates.clear()
            self._records.clear()
            self._registry_generation = generation

    def choose(
        self, camera: str, detector: int, exposure: Exposure, kind: str, *, refused: Mapping[str, str] | None = None
    ) -> CalibRecord | None:
        """Return the calib of a kind for one detector of an exposure, or None. `CalibNeed` describes ``refused``."""
        return next(iter(self.list_candidates(camera, detector, exposure, kind, refused=refused)), None)

    def find_by_id(
        self, camera: str, detector: int, exposure: Exposure, kind: str, calib_id: str
    ) -> CalibRecord | None:
        """Return a certain calib, if it is among the recent ones that fit an exposure."""
        records = [one for one in self._list_records(camera, detector, exposure, kind) if one.calib_id == calib_id]
        return next(iter(list_candidates(records, self._make_need(camera, detector, exposure, kind, None))), None)

    def list_candidates(
        self, camera: str, detector: int, exposure: Exposure, kind: str, *, refused: Mapping[str, str] | None = None
    ) -> list[CalibRecord]:
        """Return the result of `choose`, followed by any calibs that the exposure's sky may prefer."""
        records = self._list_records(camera, detector, exposure, kind)
        return list_candidates(records, self._make_need(camera, detector, exposure, kind, refused)) if records else []

    def choose_for_result(self, result: DetectorResult, exposure: Exposure, kind: str) -> CalibRecord | None:
        """Return the calib that fits a measured exposure now, given what its sky has shown."""
        trials = result.calib_trials
        candidates = self.list_candidates(result.camera, result.detector, exposure, kind, refused=trials.refused)
        if candidates and candidates[0].calib_id in trials.outvoted:
            candidates.sort(key=lambda record: record.calib_id != result.provenance.calibs.get(kind))
        return next(iter(candidates), None)

    def find_newer_candidates(self, result: DetectorResult, exposure: Exposure, kind: str) -> list[CalibRecord]:
        """Return a result's candidates if a calib that came after its job has changed them, and otherwise none.

        Replacements of bad calibs are left to `rapid calib redo`.
        """
        if result.finished_at is None:
            return []
        started_at = result.finished_at - timedelta(seconds=result.timings.get("total_s", 0.0))
        records = self._list_records(result.camera, result.detector, exposure, kind)
        if not any(record.created_at >= started_at - REGISTRATION_DELAY for record in records):
            return []

        trials, applied_id = result.calib_trials, result.provenance.calibs.get(kind)
        candidates = self.list_candidates(result.camera, result.detector, exposure, kind, refused=trials.refused)
        if not candidates:
            # An unconfirmed master is offered only beside another calib, so a new job would try both.
            offered = self.list_candidates(result.camera, result.detector, exposure, kind)
            if len(offered) > 1 and offered[0].calib_id in trials.refused:
                candidates = offered
        if [record.calib_id for record in candidates] == trials.candidates.get(kind, [applied_id]):
            return []
        is_bad = applied_id is not None and not self._results.calib(result.camera, applied_id).is_sound
        return [] if is_bad else candidates

    def list_nearby(self, exposure: ExposureInfo, kind: str) -> list[CalibRecord]:
        """Return the sound calibs of a kind from before and after an exposure, as they are now."""
        at = _start_of(exposure)
        candidates = self._results.calib_candidates(exposure.camera, exposure.detector, at, depth=N_RIVAL_CANDIDATES)
        return [record for record in candidates.records if record.kind == kind and record.is_sound]

    def find_rivals(self, exposure: ExposureInfo, kind: str, records: Sequence[CalibRecord]) -> Rivals:
        """Return those of some calibs with which a master is compared, whose newest input is the exposure."""
        sky = exposure.model_copy(update={"image_type": ImageType.SCIENCE})
        return find_rivals(records, self._make_need(sky.camera, sky.detector, sky, kind, None))

    def explain(
        self, camera: str, detector: int, exposure: Exposure, kind: str, *, refused: Mapping[str, str] | None = None
    ) -> list[CalibChoice]:
        """Return the decision on every calib of a kind, with the chosen one first. The parameters are those of `choose`."""
        if exposure.n_stacked is not None:
            return []  # the program that made the stack has calibrated it
        key = camera, detector, kind
        if key not in self._records:
            self._records[key] = self._results.calibs(camera, kind=kind, detector=detector, state=None)
        return choose_calib(self._records[key], self._make_need(camera, detector, exposure, kind, refused))

    def _make_need(
        self, camera: str, detector: int, exposure: Exposure, kind: str, refused: Mapping[str, str] | None
    ) -> CalibNeed:
        has_bias = kind == "dark" and self.choose(camera, detector, exposure, "bias", refused=refused) is not None
        return CalibNeed(kind, exposure, _start_of(exposure), has_bias, refused or {}, find_camera(camera))

    def _list_records(self, camera: str, detector: int, exposure: Exposure, kind: str) -> list[CalibRecord]:
        if exposure.n_stacked is not None:
            return []
        at = _start_of(exposure)
        candidates = self._candidates.get((camera, detector))
        if candidates is None or not candidates.covers(at):
            candidates = self._results.calib_candidates(camera, detector, at)
            for record in candidates.records:
                record.verification = None  # It takes most of a record's memory.
            self._candidates[camera, detector] = candidates
        return [record for record in candidates.records if record.kind == kind]


def _start_of(exposure: Exposure) -> datetime:
    """Return the start of an exposure. One without a start time gets the calibs for the present."""
    return to_naive_utc(exposure.begin) or utc_now().replace(tzinfo=None)
