"""Look up the calibs for an exposure. Workers, the head, the commands and `rapid judge` all do it here."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.errors import NotFoundError
from rapid.stores.calibs.decide import CalibChoice, CalibNeed, choose_calib
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.sql import to_naive_utc
from rapid.stores.results.store import ResultsStore

Exposure = ExposureInfo | StoredMetadata


@dataclass(frozen=True)
class ValidCalibs:
    """The calibs that a detector uses, by kind and filter, for exposures that start between two times [TAI]."""

    since: datetime
    records: dict[tuple[str, str], CalibRecord]
    until: datetime | None


class CalibChooser:
    """Applies `rapid.stores.calibs.decide` to the calib registry, which it reads again only after `refresh`."""

    def __init__(self, results: ResultsStore) -> None:
        self._results = results
        self._registry_generation = -1
        self._valid_calibs: dict[tuple[str, int], ValidCalibs] = {}
        self._records: dict[tuple[str, int, str], list[CalibRecord]] = {}
        self._has_conditions: dict[str, bool] = {}

    def refresh(self) -> None:
        """Forget what was read, if the registry has changed."""
        generation = self._results.calib_generation()
        if generation != self._registry_generation:
            self._valid_calibs.clear()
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
        if not self._may_have_conditions(camera):
            # The database applies the rule, because a season of a large focal plane has too many calibs to read.
            return self._find_valid(camera, detector, _start_of(exposure)).get((kind, calib_key(kind, exposure)))
        choices = self.explain(camera, detector, exposure, kind, refused=refused)
        return next((choice.record for choice in choices[:1] if choice.reason is None), None)

    def explain(
        self, camera: str, detector: int, exposure: Exposure, kind: str, *, refused: Mapping[str, str] | None = None
    ) -> list[CalibChoice]:
        """Return the decision on every calib of a kind, with the chosen one first. The parameters are those of `choose`."""
        if exposure.n_stacked is not None:
            return []  # the program that made the stack has calibrated it
        key = camera, detector, kind
        if key not in self._records:
            self._records[key] = self._results.calibs(camera, kind=kind, detector=detector, state=None)
        has_bias = kind == "dark" and self.choose(camera, detector, exposure, "bias", refused=refused) is not None
        return choose_calib(self._records[key], CalibNeed(kind, exposure, _start_of(exposure), has_bias, refused or {}))

    def _may_have_conditions(self, camera: str) -> bool:
        if camera not in self._has_conditions:
            try:
                self._has_conditions[camera] = not has_rubin_headers(load_camera(camera))
            except NotFoundError:
                return True
        return self._has_conditions[camera]

    def _find_valid(self, camera: str, detector: int, at: datetime) -> dict[tuple[str, str], CalibRecord]:
        valid = self._valid_calibs.get((camera, detector))
        if valid is None or at < valid.since or (valid.until is not None and at >= valid.until):
            valid = ValidCalibs(at, *self._results.calibs_in_force(camera, detector, at))
            self._valid_calibs[camera, detector] = valid
        return valid.records


def _start_of(exposure: Exposure) -> datetime:
    """Return the start of an exposure. One without a start time gets the calibs for the present."""
    return to_naive_utc(exposure.begin) or datetime.now(UTC).replace(tzinfo=None)
