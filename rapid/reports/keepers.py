"""Grade the exposures of many nights, by their verdicts with hindsight and the observers' overrides."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import cached_property
from operator import attrgetter
from pathlib import Path

from pydantic import TypeAdapter

from payloads.night.season import GradedExposure, grade_exposures
from payloads.night.targets import CountedExposure
from payloads.verdict.limits import CHECK_DECIMALS
from rapid.base.runtime.memo import Memo
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from rapid.judging.dependencies import hash_settings
from rapid.judging.hindsight import Hindsight, judge_whole_night, read_stored_hindsight
from rapid.stores.nightlog.night import grade_night, load_compact_exposure_summaries, select_main_pipeline_summaries
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import ResultsStore

_EXPOSURES, _COUNTED = TypeAdapter(list[GradedExposure]), TypeAdapter(list[CountedExposure])


@dataclass(frozen=True)
class GradedNight:
    """The exposures of a night as two lines of JSON, each of which is decoded only if it is needed."""

    document: bytes

    @classmethod
    def encode(cls, exposures: list[GradedExposure]) -> "GradedNight":
        """Return a night with these exposures."""
        counted = [CountedExposure(*row) for row in map(attrgetter(*CountedExposure._fields), exposures)]
        return cls(_COUNTED.dump_json(counted) + b"\n" + _EXPOSURES.dump_json(exposures))

    @cached_property
    def counted(self) -> list[CountedExposure]:
        """The exposures, with only the fields from which the totals follow."""
        return _COUNTED.validate_json(self.document.partition(b"\n")[0])

    @cached_property
    def exposures(self) -> list[GradedExposure]:
        """The exposures, in the order in which they were taken."""
        return _EXPOSURES.validate_json(self.document.partition(b"\n")[2])


def graded_exposures(
    results: ResultsStore, camera: str, day_obs: int, *, run: str = "prompt", requirements: Path | None = None
) -> list[GradedExposure]:
    """Judge a night with hindsight, and return its exposures in the order in which they were taken.

    Raises
    ------
    ConfigurationError
        Raised if ``requirements``, the site's file, is not valid.
    """
    hindsight = judge_whole_night(results, camera, day_obs, run=run, requirements=requirements)
    summaries = load_compact_exposure_summaries(results, camera, day_obs, run=run)
    return apply_grades(results, load_camera(camera), day_obs, summaries, hindsight)


def apply_grades(
    results: ResultsStore,
    camera: Camera,
    day_obs: int,
    summaries: Sequence[ExposureSummary],
    hindsight: Hindsight,
    *,
    memo: Memo | None = None,
) -> list[GradedExposure]:
    """Return the exposures of a night with their hindsight and the observers' grades. A ``memo`` is of this night."""
    stored = select_main_pipeline_summaries(summaries)
    night = grade_night(results, camera.name, day_obs, hindsight.revise(stored))
    limits = ObserverLimitStore(results.engine).list_in_force(camera.name, day_obs)
    checked_limits = {(limit.requirement, round(limit.value, CHECK_DECIMALS)) for limit in limits}
    return grade_exposures(night, camera, stored, checked_limits, memo=memo)


class SettledNights:
    """Reads the hindsight of nights for reports and lists.

    A night that was settled with other limits, or that is among the ``unsettled`` ones, is judged without being stored.
    """

    def __init__(
        self,
        results: ResultsStore,
        camera: Camera,
        *,
        run: str = "prompt",
        requirements: Path | None = None,
        unsettled: Collection[int] = (),
    ) -> None:
        self._results, self._camera, self._run = results, camera, run
        self._requirements, self._unsettled = requirements, unsettled
        self._store = DueStore(results.engine)

    def read_grades(self, day_obs: int) -> GradedNight:
        """Return the graded exposures of a night; raises `ConfigurationError` if the requirements are not valid."""
        night = NightKey(self._camera.name, self._run, day_obs)
        if self._is_stored(night) and (document := self._store.read_document(night, "grades")):
            return GradedNight(document)
        return GradedNight.encode(
            graded_exposures(self._results, night.camera, day_obs, run=self._run, requirements=self._requirements)
        )

    def read_hindsight(self, day_obs: int) -> Hindsight:
        """Return the verdicts of a night. If the requirements are not valid, there are none, and ``problem`` says why."""
        night = NightKey(self._camera.name, self._run, day_obs)
        try:
            if self._is_stored(night) and (stored := read_stored_hindsight(self._results, night)):
                return stored
            return judge_whole_night(
                self._results, night.camera, day_obs, run=self._run, requirements=self._requirements
            )
        except ConfigurationError as error:
            return Hindsight(problem=error.message)

    def _is_stored(self, night: NightKey) -> bool:
        settings = hash_settings(self._camera, self._requirements)
        stamp = self._store.read_stamp(night)
        return stamp is not None and stamp.settings == settings and night.day_obs not in self._unsettled
