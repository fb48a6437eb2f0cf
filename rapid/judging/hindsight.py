"""Grade the exposures of a night with hindsight: against the whole night, and not only against the earlier exposures.

Nothing is stored. The verdicts that the observers saw stay in the summaries.
"""

import re
import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import sqlalchemy as sa
import structlog

from payloads.verdict.features.units import find_factors, find_present_units, with_gain_of_camera
from payloads.verdict.verdict import Verdict
from rapid.errors import ConfigurationError
from rapid.judging.verdicts import find_camera, revise_verdicts
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.results.changes_schema import night_change
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import ExposureSummary, Scalar
from rapid.stores.results.observer_input import read_observer_input
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.sql import SqlStore
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

MAX_CACHED_NIGHTS = 4
MAX_BUSY_FRACTION = 0.05
"""Maximum fraction of the time that is spent on judging a night again because new exposures have arrived."""
SIZE_METRICS = re.compile(r"(psf|fwhm|ee\d+|source|trail|double|displaced|best)_\w*arcsec(?!_per)")
CHARGE_METRICS = re.compile(r"sky_(level|noise|gradient)_e")
"""The metrics of an image of the sky that are proportional to the pixel scale, and to the gain."""


@dataclass(frozen=True)
class Hindsight:
    """The verdicts of a night with hindsight.

    Attributes
    ----------
    revisions
        The stored verdict and the one with hindsight, by exposure id, pipeline and run.
    problem
        Why the night could not be judged again; empty if it was.
    unit_factors
        The factors for sizes and for charges, by exposure id, where the pixel scale or the gain has since been corrected.
    """

    revisions: Mapping[tuple[int, str, str], tuple[Verdict | None, Verdict]] = field(default_factory=dict)
    problem: str = ""
    unit_factors: Mapping[int, tuple[float, float]] = field(default_factory=dict)

    def revise(self, summaries: Iterable[ExposureSummary]) -> list[ExposureSummary]:
        """Return the summaries as `revise_one` gives them."""
        return [self.revise_one(summary) for summary in summaries]

    def revise_one(self, summary: ExposureSummary) -> ExposureSummary:
        """Return a summary with its verdict with hindsight, and with its metrics in the present units.

        It stays as it is if it has no stored features, or has got a new verdict in the meantime.
        """
        stored, revised = self.revisions.get((summary.exposure, summary.pipeline, summary.run), (None, None))
        if revised is None or stored != summary.verdict:
            return summary
        return summary.model_copy(
            update={"verdict": revised, "metrics": self.convert(summary.exposure, summary.metrics)}
        )

    def convert(self, exposure_id: int, metrics: dict[str, Scalar]) -> dict[str, Scalar]:
        """Return the metrics of an exposure, or of one of its detectors, for the present pixel scale and gain."""
        if (factors := self.unit_factors.get(exposure_id)) is None:
            return metrics
        return metrics | {
            name: factor * value
            for pattern, factor in zip((SIZE_METRICS, CHARGE_METRICS), factors, strict=True)
            for name, value in metrics.items()
            if isinstance(value, float) and pattern.match(name)
        }


NO_HINDSIGHT = Hindsight()


def judge_whole_night(
    results: ResultsStore, camera: str, day_obs: int, *, run: str = "prompt", requirements: Path | None = None
) -> Hindsight:
    """Judge every exposure of a night against the whole night.

    Raises
    ------
    ConfigurationError
        Raised if the site's file of requirements is not valid.
    """
    return judge_summaries(results, load_compact_exposure_summaries(results, camera, day_obs, run=run), requirements)


def judge_summaries(
    results: ResultsStore, summaries: Sequence[ExposureSummary], requirements: Path | None
) -> Hindsight:
    """Judge only some exposures of a night as `judge_whole_night` does."""
    revisions = {
        (summary.exposure, summary.pipeline, summary.run): (summary.verdict, verdict)
        for summary, verdict in revise_verdicts(summaries, results, requirements=requirements)
    }
    return Hindsight(revisions, unit_factors=_find_unit_factors(results, summaries))


def _find_unit_factors(results: ResultsStore, summaries: Sequence[ExposureSummary]) -> dict[int, tuple[float, float]]:
    measured = [summary for summary in summaries if summary.imported_from is None]
    if not measured or (camera := find_camera(summaries[0].camera)) is None:
        return {}
    store = FeatureStore(results.engine)
    factors = {}
    for summary in measured:
        if record := store.get(summary):
            setup = with_gain_of_camera(record, camera, summary.finished).setup
            factors[summary.exposure] = find_factors(setup.units, find_present_units(setup, camera))
    return {exposure_id: pair for exposure_id, pair in factors.items() if pair != (1.0, 1.0)}


@dataclass(frozen=True)
class _CachedNight:
    hindsight: Hindsight
    choices: object
    """The requirements and the observers' input with which the night was judged."""
    n_changes: int
    min_expiry_s: float


class HindsightCache(SqlStore):
    """Keeps the verdicts with hindsight of a few nights, for pages. Threads may share it.

    A night is judged again at once if the requirements or the observers' input change. New results count only as often
    as `MAX_BUSY_FRACTION` allows; until then the newest exposures keep their stored verdicts.
    """

    def __init__(
        self,
        results: ResultsStore,
        camera: str,
        *,
        run: str = "prompt",
        requirements: Path | None = None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        super().__init__(results.engine)
        self._results, self._camera, self._requirements, self._clock = results, camera, requirements, clock
        self._run = run
        self._nights: dict[int, _CachedNight] = {}
        self._judging = threading.Lock()

    def get(self, day_obs: int) -> Hindsight:
        """Return the verdicts of a night. If the requirements are not valid, there are none, and ``problem`` says why."""
        try:
            in_force = ObserverLimitStore(self.engine).read_requirements(self._camera, day_obs, self._requirements)
            choices = (in_force, read_observer_input(self.engine, self._camera))
            n_changes = self._count_changes(day_obs)
            if (hindsight := self._find_valid(day_obs, choices, n_changes)) is not None:
                return hindsight
            with self._judging:  # Another request may have judged the night while this one waited.
                return self._find_valid(day_obs, choices, n_changes) or self._judge(day_obs, choices, n_changes)
        except ConfigurationError as error:
            log.warning("cannot judge a night with hindsight", day_obs=day_obs, error=error.message)
            return Hindsight(problem=error.message)

    def get_cached(self, day_obs: int) -> Hindsight:
        """Return the verdicts with which a night was last judged, without judging it; none if it has not been."""
        cached = self._nights.get(day_obs)
        return cached.hindsight if cached is not None else NO_HINDSIGHT

    def is_outdated(self, day_obs: int) -> bool:
        """Return whether a night has results that were not there when it was last judged."""
        cached = self._nights.get(day_obs)
        return cached is not None and cached.n_changes < self._count_changes(day_obs)

    def _find_valid(self, day_obs: int, choices: object, n_changes: int) -> Hindsight | None:
        cached = self._nights.get(day_obs)
        if cached is None or cached.choices != choices:
            return None
        return cached.hindsight if cached.n_changes >= n_changes or self._clock() < cached.min_expiry_s else None

    def _judge(self, day_obs: int, choices: object, n_changes: int) -> Hindsight:
        start_s = self._clock()
        hindsight = judge_whole_night(
            self._results, self._camera, day_obs, run=self._run, requirements=self._requirements
        )
        min_expiry_s = start_s + (self._clock() - start_s) / MAX_BUSY_FRACTION
        others = [item for item in self._nights.items() if item[0] != day_obs][1 - MAX_CACHED_NIGHTS :]
        self._nights = dict([*others, (day_obs, _CachedNight(hindsight, choices, n_changes, min_expiry_s))])
        return hindsight

    def _count_changes(self, day_obs: int) -> int:
        """Return a number that grows with every change of this night, or of an earlier one, which gives it baselines."""
        columns = night_change.c
        changes = sa.select(sa.func.sum(columns.n)).where(
            columns.camera == self._camera, columns.run == self._run, columns.day_obs <= day_obs
        )
        return int(self._fetch(changes)[0][0] or 0)
