"""Look up the calibs for an exposure. Workers, the head, the commands and `rapid judge` all do it here."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.errors import NotFoundError
from rapid.stores.calibs.decide import (
    CalibChoice,
    CalibNeed,
    Rivals,
    choose_calib,
    find_best,
    find_contest,
    find_rivals,
)
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.registry import CalibCandidates
from rapid.stores.results.sql import to_naive_utc
from rapid.stores.results.store import ResultsStore

Exposure = ExposureInfo | StoredMetadata

MAX_CANDIDATES, MIN_CANDIDATES_PER_DETECTOR = 400, 3
"""Number of calibs of one kind and key from which all detectors choose. A season of a large focal plane has too many."""

N_RIVAL_CANDIDATES = 20
"""The same for the rivals of one new master, among which the camera's own masters follow all imported ones."""


class CalibChooser:
    """Applies `rapid.stores.calibs.decide` to the calib registry, which it reads again only after `refresh`."""

    def __init__(self, results: ResultsStore) -> None:
        self._results = results
        self._registry_generation = -1
        self._candidates: dict[tuple[str, int], CalibCandidates] = {}
        self._records: dict[tuple[str, int, str], list[CalibRecord]] = {}
        self._cameras: dict[str, Camera] = {}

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
        """Return the calib of a kind for one detector of an exposure, or None.

        Parameters
        ----------
        refused
            The calibs that made this exposure worse when they were tried, with the reason, by id.
        """
        records = self._list_candidates(camera, detector, exposure, kind)
        return find_best(records, self._make_need(camera, detector, exposure, kind, refused)) if records else None

    def find_by_id(
        self, camera: str, detector: int, exposure: Exposure, kind: str, calib_id: str
    ) -> CalibRecord | None:
        """Return a certain calib, if it is among the recent ones that fit an exposure."""
        records = [one for one in self._list_candidates(camera, detector, exposure, kind) if one.calib_id == calib_id]
        return find_best(records, self._make_need(camera, detector, exposure, kind, None))

    def find_contest(
        self, camera: str, detector: int, exposure: Exposure, kind: str, *, refused: Mapping[str, str] | None = None
    ) -> tuple[CalibRecord, CalibRecord] | None:
        """Return the calib on which an exposure of the sky should decide, and the one that it would replace."""
        records = self._list_candidates(camera, detector, exposure, kind)
        if not any(record.standing.awaits_sky for record in records):
            return None
        return find_contest(records, self._make_need(camera, detector, exposure, kind, refused))

    def find_rivals(self, camera: str, detector: int, exposure: Exposure, kind: str) -> Rivals:
        """Return the calibs with which a new master is compared, for an exposure of the sky that is like its inputs."""
        candidates = self._results.calib_candidates(camera, detector, _start_of(exposure), depth=N_RIVAL_CANDIDATES)
        records = [record for record in candidates.records if record.kind == kind]
        return find_rivals(records, self._make_need(camera, detector, exposure, kind, None))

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
        need = CalibNeed(kind, exposure, _start_of(exposure), has_bias, refused or {})
        if (definition := self._find_camera(camera)) is None:
            return need
        return replace(
            need, accepts_later=definition.apply_late_calibs, prefers_imported=not definition.replace_imported_calibs
        )

    def _list_candidates(self, camera: str, detector: int, exposure: Exposure, kind: str) -> list[CalibRecord]:
        if exposure.n_stacked is not None:
            return []
        at = _start_of(exposure)
        candidates = self._candidates.get((camera, detector))
        if candidates is None or not candidates.covers(at):
            definition = self._find_camera(camera)
            n_detectors = len(definition.detectors) if definition else 1
            depth = max(MAX_CANDIDATES // n_detectors, MIN_CANDIDATES_PER_DETECTOR)
            candidates = self._results.calib_candidates(camera, detector, at, depth=depth)
            for record in candidates.records:
                record.verification = None  # It takes most of a record's memory.
            self._candidates[camera, detector] = candidates
        return [record for record in candidates.records if record.kind == kind]

    def _find_camera(self, name: str) -> Camera | None:
        if name not in self._cameras:
            try:
                self._cameras[name] = load_camera(name)
            except NotFoundError:
                return None
        return self._cameras[name]


def _start_of(exposure: Exposure) -> datetime:
    """Return the start of an exposure. One without a start time gets the calibs for the present."""
    return to_naive_utc(exposure.begin) or datetime.now(UTC).replace(tzinfo=None)
