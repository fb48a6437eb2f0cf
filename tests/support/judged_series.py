"""Judge stored features again, through the results store and the functions that the gather and the reports call."""

import contextlib
from collections.abc import Sequence

from payloads.verdict.features.models import Features
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import open_results
from rapid.stores.results.verdicts import judge_summary, judge_with_hindsight
from tests.support.records import make_summary


def make_summary_of(record: Features) -> ExposureSummary:
    """Return an otherwise empty summary of the exposure that a record describes."""
    begin = record.setup.begin and record.setup.begin.replace(tzinfo=None).isoformat()
    fields = {"exposure": record.exposure_id, "detectors": {}, "info": {"begin": begin}}
    return make_summary(camera=record.setup.camera, day_obs=record.day_obs).model_copy(update=fields)


def judge_series(records: Sequence[Features]) -> tuple[list[Verdict], list[Verdict]]:
    """Return the live verdicts on the records of one camera, oldest first, and those with hindsight."""
    summaries, camera = list(map(make_summary_of, records)), load_camera("LATISS")
    with contextlib.closing(open_results(":memory:")) as results:
        for summary, record in zip(summaries, records, strict=True):
            summary.verdict = judge_summary(summary, results, features=record, camera=camera)
            results.put_summary(summary)
        revised = [verdict for _, verdict in judge_with_hindsight(summaries, results)]
    return [summary.verdict for summary in summaries], revised
