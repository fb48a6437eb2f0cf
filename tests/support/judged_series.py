"""Judge stored features again, through the results store and the functions that the gather and the reports call."""

import atexit
import contextlib
import itertools
from collections.abc import Iterator, Sequence
from functools import cache

from payloads.verdict.features.models import Features
from payloads.verdict.requirements import load_requirements
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.store import load_camera
from rapid.judging.series import SeriesJudge
from rapid.judging.verdicts import judge_summary, judge_with_hindsight, revise_verdicts
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.records import make_summary

_RUNS = map("run{}".format, itertools.count())


@cache
def _open_shared_results() -> ResultsStore:
    results = open_results(":memory:")
    atexit.register(results.close)
    return results


class StoredSeries:
    """Records that are stored as a series of their own, against which further ones are judged."""

    def __init__(self, records=(), requirements=None, *, with_hindsight=False):
        engine, self._run = _open_shared_results().engine, next(_RUNS)
        self._judge = SeriesJudge(engine, requirements or load_requirements(), with_hindsight=with_hindsight)
        for record in records:
            self.put(record)

    def _summarise(self, record):
        return make_summary_of(record).model_copy(update={"run": self._run})

    def put(self, record):
        self._judge.store.put(self._summarise(record), record)

    def read_history(self, record):
        return self._judge.store.history(self._summarise(record), record)

    def judge(self, record):
        return self._judge.judge(self._summarise(record), record)


def judge_records(records, requirements=None, *, with_hindsight=False) -> Iterator[Verdict]:
    """Yield the verdicts on the records of one camera, oldest first."""
    series = StoredSeries(records if with_hindsight else (), requirements, with_hindsight=with_hindsight)
    for record in records:
        yield series.judge(record)
        if not with_hindsight:
            series.put(record)


def make_summary_of(record: Features) -> ExposureSummary:
    """Return an otherwise empty summary of the exposure that a record describes."""
    begin = record.setup.begin and record.setup.begin.replace(tzinfo=None).isoformat()
    fields = {"exposure": record.exposure_id, "detectors": {}, "info": {"begin": begin}}
    return make_summary(camera=record.setup.camera, day_obs=record.day_obs).model_copy(update=fields)


def judge_series(records: Sequence[Features], *, as_shown: bool = False) -> tuple[list[Verdict], list[Verdict]]:
    """Return the live verdicts on the records of one camera, oldest first, and those with hindsight.

    With ``as_shown``, a live verdict stands where a report would keep it.
    """
    summaries, camera = list(map(make_summary_of, records)), load_camera("LATISS")
    with contextlib.closing(open_results(":memory:")) as results:
        for summary, record in zip(summaries, records, strict=True):
            summary.verdict = judge_summary(summary, results, features=record, camera=camera)
            results.put_summary(summary)
        revised = [verdict for _, verdict in judge_with_hindsight(summaries, results)]
        if as_shown:
            shown = {summary.exposure: new.verdict for summary, new in revise_verdicts(summaries, results)}
            revised = [shown.get(summary.exposure, summary.verdict) for summary in summaries]
    return [summary.verdict for summary in summaries], revised
