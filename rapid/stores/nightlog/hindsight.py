"""Grade the exposures of a night with hindsight: against the whole night, and not only against the earlier exposures.

Nothing is stored. The verdicts that the observers saw stay in the summaries.
"""

import threading
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import sqlalchemy as sa
import structlog

from payloads.verdict.requirements import load_requirements
from payloads.verdict.verdict import Verdict
from rapid.errors import ConfigurationError
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.results.changes_schema import night_change
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.observer_input import read_observer_input
from rapid.stores.results.sql import SqlStore
from rapid.stores.results.store import ResultsStore
from rapid.stores.results.verdicts import revise_verdicts

log = structlog.get_logger()

MAX_CACHED_NIGHTS = 4
MAX_BUSY_FRACTION = 0.05
"""Maximum fraction of the time that is spent on judging a night again because new exposures have arrived."""


@dataclass(frozen=True)
class Hindsight:
    """The verdicts of a night with hindsight.

    Attributes
    ----------
    revisions
        The stored verdict and the one with hindsight, by exposure id, pipeline and run.
    problem
        Why the night could not be judged again; empty if it was.
    """

    revisions: Mapping[tuple[int, str, str], tuple[Verdict | None, Verdict]] = field(default_factory=dict)
    problem: str = ""

    def revise(self, summaries: Iterable[ExposureSummary]) -> list[ExposureSummary]:
        """Return copies of the summaries with their verdicts with hindsight.

        A summary keeps its verdict if it has no stored features, or has got a new verdict in the meantime.
        """
        return [self._revise_one(summary) for summary in summaries]

    def _revise_one(self, summary: ExposureSummary) -> ExposureSummary:
        stored, revised = self.revisions.get((summary.exposure, summary.pipeline, summary.run), (None, None))
        if revised is None or stored != summary.verdict:
            return summary
        return summary.model_copy(update={"verdict": revised})


def judge_whole_night(
    results: ResultsStore, camera: str, day_obs: int, *, run: str = "prompt", requirements: Path | None = None
) -> Hindsight:
    """Judge every exposure of a night against the whole night.

    Raises
    ------
    ConfigurationError
        Raised if the site's file of requirements is not valid.
    """
    summaries = load_compact_exposure_summaries(results, camera, day_obs, run=run)
    return Hindsight(
        {
            (summary.exposure, summary.pipeline, summary.run): (summary.verdict, verdict)
            for summary, verdict in revise_verdicts(summaries, results, requirements=requirements)
        }
    )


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
            choices = (load_requirements(self._requirements), read_observer_input(self.engine, self._camera))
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
        return cached.hindsight if cached is not None else Hindsight()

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
