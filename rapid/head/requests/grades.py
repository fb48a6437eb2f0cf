"""Grade the exposures of an answer with the code that grades the night."""

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from payloads.verdict.verdict import Judgement, Verdict
from rapid.stores.nightlog.opinions import NO_OPINION, Opinions, read_opinions
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


class Grades(NamedTuple):
    """The verdict for an answer, the grade that counts now, and the verdict with hindsight on which that rests."""

    verdict: Verdict
    current: Judgement
    revised: Verdict


def grade_summaries(
    summaries: Iterable[ExposureSummary],
    results: ResultsStore,
    *,
    requirements: Path | None,
    own_limits: Mapping[str, Any],
    asked_at_ms: int,
) -> dict[tuple[int, str], Grades]:
    """Return the grades by exposure and pipeline. This blocks.

    Parameters
    ----------
    own_limits
        The request's limits, as in the ``control`` of a summary.
    asked_at_ms
        The time of the request. No limit or later exposure has changed a verdict that was made since.
    """
    grades: dict[tuple[int, str], Grades] = {}
    opinions: dict[int, Opinions] = {}
    for summary in summaries:
        if summary.verdict is None:
            continue
        if summary.day_obs not in opinions:
            opinions[summary.day_obs] = read_opinions(results, summary.camera, summary.day_obs)

        verdict = revised = summary.verdict
        is_fresh = summary.gathered_at is not None and 1000 * summary.gathered_at.timestamp() > asked_at_ms
        if own_limits:
            verdict = revised = _judge_with_limits(summary, own_limits, results, requirements) or verdict
        elif not is_fresh:
            revised = _judge_with_hindsight(summary, results, requirements) or verdict

        current = opinions[summary.day_obs].get(summary.exposure, NO_OPINION).apply(revised.counted_grade)
        grades[summary.exposure, summary.pipeline] = Grades(verdict, current or revised.counted_grade, revised)
    return grades


def _judge_with_limits(
    summary: ExposureSummary, own_limits: Mapping[str, Any], results: ResultsStore, requirements: Path | None
) -> Verdict | None:
    from rapid.judging.verdicts import judge_summary  # A head starts faster without the rules.
    from rapid.stores.results.features import FeatureStore

    if own_limits.items() <= summary.control.items() or (features := FeatureStore(results.engine).get(summary)) is None:
        return None
    setup = features.setup.model_copy(
        update={"limits": {**features.setup.limits, **own_limits.get("requirements", {})}}
    )
    return judge_summary(
        summary.model_copy(update={"control": {**summary.control, **own_limits}}),
        results,
        requirements=requirements,
        features=features.model_copy(update={"setup": setup}),
        stores_features=False,
    )


def _judge_with_hindsight(summary: ExposureSummary, results: ResultsStore, requirements: Path | None) -> Verdict | None:
    from rapid.judging.verdicts import revise_verdicts  # as above

    return next(
        (revised.verdict for _, revised in revise_verdicts([summary], results, requirements=requirements)), None
    )
