"""Judge the exposures of a series in their order. The gather, hindsight, `rapid judge` and `rapid import` all do it here."""

from collections.abc import Callable
from datetime import datetime

import sqlalchemy as sa

from payloads.verdict.decide import add_cause_start_time, drop_late_warnings, list_warnings
from payloads.verdict.features.models import Features
from payloads.verdict.judge import judge, judge_features
from payloads.verdict.requirements import Requirements
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import tai_to_utc
from rapid.judging.metrics import collect_metrics, convert_units
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


class SeriesJudge:
    """Compares each exposure with the history in its ``store``, and with the verdict before it.

    Parameters
    ----------
    with_hindsight
        Whether the history includes the later exposures of the night.
    read_previous
        Returns the stored summary before the first exposure. It is called only if that exposure is not Good.
    """

    def __init__(
        self,
        engine: sa.Engine,
        requirements: Requirements,
        *,
        with_hindsight: bool = False,
        read_previous: Callable[[], ExposureSummary | None] = lambda: None,
    ) -> None:
        self.store = FeatureStore(engine, requirements)
        self._results = ResultsStore(engine)
        self._limited_metrics = {entry.require for entry in requirements.requirements if entry.is_on_metric}
        self._requirements, self._with_hindsight, self._read_previous = requirements, with_hindsight, read_previous
        self._previous: tuple[Verdict | None, datetime | None] | None = None

    def judge(
        self, summary: ExposureSummary, features: Features, unit_factors: tuple[float, float] | None = None
    ) -> Verdict | None:
        """Return the verdict on the next exposure, which is of the sky. Nothing is stored.

        The ``unit_factors`` convert its metrics to the units of the features.
        """
        history = self.store.history(summary, features, with_hindsight=self._with_hindsight)
        metrics = convert_units(collect_metrics(summary, self._limited_metrics, self._results), unit_factors)
        verdict = judge_features(features, history, self._requirements, metrics)

        if self._with_hindsight and list_warnings(verdict):
            live = judge_features(features, self.store.history(summary, features), self._requirements, metrics)
            verdict = drop_late_warnings(verdict, live)
        return self._follow(verdict, features.setup.begin)

    def judge_without_features(self, summary: ExposureSummary, camera: Camera) -> Verdict | None:
        """Return the verdict on the next exposure, which is a calibration; None for wavefront sensors or guiders."""
        return self._follow(judge(summary, camera, requirements=self._requirements), tai_to_utc(summary.metadata.begin))

    def _follow(self, verdict: Verdict | None, begin: datetime | None) -> Verdict | None:
        if verdict is not None and verdict.judgement.is_miss:
            if self._previous is None and (stored := self._read_previous()) is not None:
                self._previous = stored.verdict, tai_to_utc(stored.metadata.begin)
            verdict = add_cause_start_time(verdict, begin, *self._previous or (None, None))
        self._previous = verdict, begin
        return verdict
