"""Say what the comparison of a replay with its recording has left out, and why."""

import fnmatch
from collections.abc import Iterable, Iterator

from payloads.verdict.formatting import format_names
from rapid.base.text.name_lists import join_first
from replay.checking.check_report import CheckReport
from replay.checking.compare_values import find_tolerance
from replay.checking.other_choices import find_other_choices
from replay.checking.tolerances import Tolerances
from replay.playing.recorded_camera import list_camera_changes
from replay.recording.models import SELECTION, Recording


def list_omissions(report: CheckReport, skipped: set[int]) -> Iterator[str]:
    """Yield what the recording lacks, and which of its values the replay has not repeated."""
    expected = report.expected
    yield from report.actual.manifest.notes
    if keys := list_camera_changes(expected.manifest.camera_yaml, report.actual.manifest.camera_yaml):
        yield f"the definition of {expected.manifest.camera} differs from the recorded one in {keys}"
    if (expected.outcome is None) != (report.actual.outcome is None) and expected.manifest.incident is None:
        yield "grades, alerts, calibs and tables were not compared, because one of the recordings has only metrics"
    if report.compares_outcomes and not report.compares_outputs:
        yield "what is sent to other systems was not compared, because one of the recordings lacks it"
    if report.compares_outputs and not any(table.destination == SELECTION for table in expected.outputs):
        yield "the selected CCDs were not compared, because the recorded head has not stored them"
    if report.compares_outputs and (exposures := find_other_choices(expected, report.actual)):
        yield f"the selected CCDs of {format_numbers(exposures)} were not compared, because the pattern or load differs"
    if report.compares_outputs and skipped:
        yield f"the outputs of {format_numbers(skipped)}, and the details of later alerts, were not compared"
    if expired := {summary.exposure for summary in expected.summaries if summary.has_expired_details}:
        yield f"the values of the amplifiers and areas of {format_numbers(expired)} were not compared, because they had expired"
    for name in expected.inputs.not_recorded if expected.inputs else ():
        yield f"the recording lacks {name}"
    if expected.inputs and expected.inputs.has_late_input:
        yield "the verdicts at the time were not compared, because observers have intervened since"

    unrepeated = report.unrepeated
    for reason in sorted(set(unrepeated.reasons.values())):
        exposures = {exposure for (exposure, _, _), why in unrepeated.reasons.items() if why == reason}
        yield f"the values of {format_numbers(exposures)} were not compared, because {reason}"
    if unrepeated.dependants:
        yield f"the verdicts and fits of {format_numbers(unrepeated.dependants)} were not compared, because the exposures on which they rest may differ"
    if unrepeated.has_other_verdicts:
        yield "the list of alerts was not compared, because it rests on those"


def list_skipped_values(report: CheckReport, tolerances: Tolerances) -> Iterator[str]:
    """Yield the pipelines and metrics that the tolerances leave out, and those that the recording lacks."""
    if tolerances.pipelines:
        yield f"only the pipelines {', '.join(tolerances.pipelines)} were compared"
    if not report.has_compared_metrics:
        return

    recorded = _list_metric_names(report.expected)
    if ignored := sorted(name for name in recorded if find_tolerance(report, tolerances, name) is None):
        yield f"these times, notes or ignored metrics were not compared: {', '.join(ignored)}"
    if report.compares_outputs and (new := sorted(_list_metric_names(report.actual) - recorded)):
        yield f"these metrics or columns are new, and are compared once you accept them: {format_names(new, limit=20)}"


def find_unused_tolerances(expected: Recording, tolerances: Tolerances) -> tuple[str, ...]:
    """Return the names in the tolerances that match no metric, perhaps because of a spelling mistake."""
    metrics = _list_metric_names(expected)
    return tuple(key for key in tolerances.metrics if not fnmatch.filter(metrics, key))


def _list_metric_names(night: Recording) -> set[str]:
    metrics = {metric for record in night.summaries for metric in record.metrics | record.checks}
    metrics |= {path.rpartition("/")[2] for record in night.results for path in record.metrics | record.details}
    return metrics | {column.rpartition("/")[2] for table in night.outputs for column in table.columns}


def format_numbers(ids: Iterable[int]) -> str:
    """Return the first of some exposure or detector ids as a list for a sentence."""
    return join_first(sorted(ids), 12) or "none"
