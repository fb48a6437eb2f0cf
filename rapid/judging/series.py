"""Judge the exposures of a series in their order. The gather, hindsight, `rapid judge` and `rapid import` all do it here."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime

import sqlalchemy as sa

from payloads.verdict.actions import N_REMEMBERED
from payloads.verdict.decide import add_cause_start_time, drop_late_warnings, list_warnings
from payloads.verdict.features.models import Features
from payloads.verdict.judge import Assessment, assess_features, judge
from payloads.verdict.recurrence import decide_conditional_actions
from payloads.verdict.requirements import Requirements
from payloads.verdict.verdict import Verdict
from rapid.base.runtime.memo import Memo
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import tai_to_utc
from rapid.judging.metrics import collect_metrics, convert_units
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


class SeriesJudge:
    """Compares each exposure with the history in its ``store``, and with the verdicts before it.

    Parameters
    ----------
    with_hindsight
        Whether the history includes the later exposures of the night.
    read_stored
        Yields the stored summaries before the first exposure, newest first. They are read only if they are needed.
    memo
        What an earlier pass has computed. An exposure is then judged only if something that it is compared with differs.
    """

    def __init__(
        self,
        engine: sa.Engine,
        requirements: Requirements,
        *,
        with_hindsight: bool = False,
        read_stored: Callable[[], Iterable[ExposureSummary]] = tuple,
        memo: Memo | None = None,
    ) -> None:
        self._memo = memo
        self.store = FeatureStore(engine, requirements)
        self._results = ResultsStore(engine)
        self._limited_metrics = {entry.require for entry in requirements.requirements if entry.is_on_metric}
        self._requirements, self._with_hindsight, self._read_stored = requirements, with_hindsight, read_stored
        self._judged: deque[tuple[Verdict | None, datetime | None]] = deque(maxlen=N_REMEMBERED)

    def judge(
        self, summary: ExposureSummary, features: Features, unit_factors: tuple[float, float] | None = None
    ) -> Verdict | None:
        """Return the verdict on the next exposure, which is of the sky. Nothing is stored.

        The ``unit_factors`` convert its metrics to the units of the features.
        """
        return self.assess(summary, features, unit_factors).verdict

    def assess(
        self, summary: ExposureSummary, features: Features, unit_factors: tuple[float, float] | None = None
    ) -> Assessment:
        """Return the verdict of `judge` with the values that limits are compared with."""
        in_night = self.store.place_in_night(summary)
        metrics = convert_units(collect_metrics(summary, self._limited_metrics, self._results), unit_factors)

        def compare(*, with_hindsight: bool) -> Assessment:
            history = self.store.history(in_night, features, with_hindsight=with_hindsight)
            name = ("verdict", summary.exposure, summary.pipeline, with_hindsight)
            return (self._memo or Memo()).call(name, assess_features, features, history, self._requirements, metrics)

        assessment = compare(with_hindsight=self._with_hindsight)
        verdict = assessment.verdict
        if self._with_hindsight and list_warnings(verdict):
            verdict = drop_late_warnings(verdict, compare(with_hindsight=False).verdict)
        verdict = self._follow(verdict, features.setup.begin) or verdict
        if features.photometry and features.photometry.placement:
            verdict = verdict.model_copy(update={"placement": features.photometry.placement})
        return assessment._replace(verdict=verdict)

    def judge_without_features(self, summary: ExposureSummary, camera: Camera) -> Verdict | None:
        """Return the verdict on the next exposure, which is a calibration; None for wavefront sensors or guiders."""
        return self._follow(judge(summary, camera, requirements=self._requirements), tai_to_utc(summary.metadata.begin))

    def _follow(self, verdict: Verdict | None, begin: datetime | None) -> Verdict | None:
        if verdict is not None:
            verdict = decide_conditional_actions(verdict, self._read_earlier_verdicts)
            if verdict.judgement.is_miss:
                verdict = add_cause_start_time(verdict, begin, *next(self._read_earlier(), (None, None)))
        self._judged.appendleft((verdict, begin))
        return verdict

    def _read_earlier(self) -> Iterator[tuple[Verdict | None, datetime | None]]:
        """Yield the verdicts on the last exposures with their starts, newest first."""
        yield from self._judged
        for summary in self._read_stored():
            yield summary.verdict, tai_to_utc(summary.metadata.begin)

    def _read_earlier_verdicts(self) -> Iterator[Verdict]:
        return (verdict for verdict, _ in self._read_earlier() if verdict)
