"""Say which work on a night the results store still lacks, so that nobody takes its grades for final."""

from collections.abc import Iterable
from datetime import timedelta

from rapid.base.runtime.clock import utc_now
from rapid.base.text.name_lists import join_first
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.definitions.calib_admission import COMPARED_KINDS
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.calibs.planner import INPUTS_KEY, BuildPlanner, make_build_key
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.raw_contents import EnqueuedRawStore
from rapid.stores.results.store import ResultsStore


def describe_unprocessed(results: ResultsStore, camera: Camera, day_obs: int) -> list[str]:
    """Return a phrase for the exposures, the masters and the reprocessing that a night is still waiting for."""
    enqueued = EnqueuedRawStore(results.engine).of_night(camera.name, day_obs)
    if not enqueued:
        return []
    summaries = load_compact_exposure_summaries(results, camera.name, day_obs, run="prompt")

    expected = {exposure for exposure, raws in enqueued.items() if raws.pipelines}
    waiting = expected - {summary.exposure for summary in summaries if not summary.is_in_progress}
    phrases = [f"{pluralize(waiting, 'exposure')} not processed yet"] if waiting else []
    phrases += [f"master {kind} not built yet" for kind in _list_unbuilt_masters(results, camera, summaries)]

    # The newest exposures are reprocessed first, so the oldest one shows whether that has ended.
    graded = (summary for summary in reversed(summaries) if summary.is_sky and summary.verdict)
    oldest = next((summary for summary in graded if not summary.not_redone), None)
    if oldest is not None:
        phrases += [f"master {kind} not applied to all exposures yet" for kind in _list_late_masters(results, oldest)]
    return phrases


def describe_not_redone(results: ResultsStore, camera: str, days: Iterable[int]) -> str | None:
    """Return a sentence on the exposures that keep earlier results, because new work has failed; None if there are none."""
    summaries = (summary for day_obs in days for summary in results.summaries_not_redone(camera, day_obs=day_obs))
    kept = {summary.exposure: summary for summary in summaries if not summary.is_build}
    if not kept:
        return None
    newest_first = [kept[exposure_id] for exposure_id in sorted(kept, reverse=True)]
    newest, *others = (str(summary.metadata.single_file_name or summary.exposure) for summary in newest_first)
    reason = next(iter(newest_first[0].not_redone.values()))
    sentence = f"The earlier results of {pluralize(kept, 'exposure')} are kept; {newest} {reason}"
    return one_line(f"{sentence}. Nor could {join_first(others, limit=10)}" if others else sentence)


def _list_unbuilt_masters(results: ResultsStore, camera: Camera, summaries: list[ExposureSummary]) -> list[str]:
    planner = BuildPlanner(results, camera, default_pipeline_registry())
    signatures = {(summary.exposure, summary.pipeline): summary.control.get(INPUTS_KEY) for summary in summaries}
    tomorrow = utc_now() + timedelta(days=1)  # By then, every sequence is over.
    kinds = set()
    for sequence in planner.find_sequences(summaries, now=tomorrow):
        key = make_build_key(sequence)
        signature = signatures.get((key.exposure_id, key.pipeline), "")  # A stored batch may have none.
        is_missing = sequence.kind in COMPARED_KINDS and signature not in {None, sequence.signature}
        is_due = is_missing and sequence.is_complete and not planner.is_built_on_request(sequence)
        if is_due and planner.plan_build(sequence) is not None:
            kinds.add(sequence.kind)
    return sorted(kinds)


def _list_late_masters(results: ResultsStore, summary: ExposureSummary) -> list[str]:
    chooser, kinds = CalibChooser(results), []
    for result in results.results_of(summary)[:1]:
        refused = result.calib_trials.refused
        for kind in COMPARED_KINDS:
            record = chooser.choose(summary.camera, result.detector, summary.metadata, kind, refused=refused)
            is_newer = record and result.finished_at and record.created_at > result.finished_at
            if is_newer and kind not in result.provenance.calibs:
                kinds.append(kind)
    return kinds
