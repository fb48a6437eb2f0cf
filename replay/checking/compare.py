"""Compare the results of a replay with those of the recording.

The comparison is a pure function from two recordings to findings. Latencies are divided by the duration of a fixed
benchmark (the calibration loop) that was timed during the same run, so that a slow machine does not fail a good night.
"""

import fnmatch
import math
import statistics
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeVar

from payloads.verdict.formatting import format_names
from rapid.base.runtime.numbers import is_number
from rapid.base.text.name_lists import join_first
from rapid.coordination.requests.models import PROMPT, RequestState
from rapid.definitions.metrics import split_metric_name
from rapid.errors import ConfigurationError
from rapid.stores.results.models import Scalar
from replay.checking.compare_outcomes import compare_outcomes, compare_verdicts
from replay.checking.compare_outputs import compare_outputs, find_skipped_exposures
from replay.checking.findings import (
    ISR_METRIC,
    VERDICT_KINDS,
    CheckFinding,
    CheckFindingKind,
    CheckStage,
    describe_change,
)
from replay.checking.other_choices import find_other_choices
from replay.checking.same_requests import ComparableRuns, RequestPair, comparable_runs, pair_requests
from replay.checking.sentences import quote_difference, texts_agree
from replay.checking.tolerances import AllowedDifference, Tolerances
from replay.checking.unrepeated import UNFINISHED_BACKLOG, Batch, Unrepeated, find_unrepeated
from replay.playing.recorded_camera import list_camera_changes
from replay.recording.dead_letters import find_unreproduced_errors
from replay.recording.events import RequestEvent
from replay.recording.models import APPLIED_CALIBS, SELECTION, TRIED_CALIBS, RecordedSummary, Recording, ResultTable

FIRST_VERSION_WITH_OUTPUTS = 4


@dataclass
class MetricDifferences:
    """All values of one metric, in both nights."""

    metric: str
    tolerance: AllowedDifference
    expected: list[float] = field(default_factory=list)
    actual: list[float] = field(default_factory=list)
    where: list[str] = field(default_factory=list)
    n_outside: int = 0

    @property
    def worst(self) -> float:
        """Maximum difference, as a multiple of the allowed one."""
        pairs = zip(self.expected, self.actual, strict=True)
        return max((self.tolerance.excess(expected, actual) for expected, actual in pairs), default=0.0)


@dataclass
class CheckReport:
    """The result of a comparison."""

    expected: Recording
    actual: Recording
    has_compared_metrics: bool = True
    """Whether metrics were compared."""

    is_orchestration_only: bool = False
    """Whether the user has asked to compare no values."""

    notes: list[str] = field(default_factory=list)
    """What was not compared, or may explain a difference."""

    changed_verdicts: list[tuple[RecordedSummary, RecordedSummary]] = field(default_factory=list)
    n_verdicts: int = 0
    unused: tuple[str, ...] = ()
    """Metric patterns in the tolerances that match no metric."""

    findings: list[CheckFinding] = field(default_factory=list)
    differences: dict[str, MetricDifferences] = field(default_factory=dict)
    runs: ComparableRuns = field(default_factory=lambda: comparable_runs(()))
    unrepeated: Unrepeated = field(default_factory=Unrepeated)
    n_values: int = 0
    latencies: list[tuple[str, float, float]] = field(default_factory=list)
    """For each exposure: its name, and the seconds from the last raw to the summary in the recording and the replay."""
    invariants: dict[str, list[str]] = field(default_factory=dict)

    @property
    def can_compare_latencies(self) -> bool:
        """Whether the speed of both machines is known, so that latencies can be compared."""
        return self.expected.manifest.loop_s is not None and self.actual.manifest.loop_s is not None

    @property
    def is_good(self) -> bool:
        """Whether there are no findings."""
        return not self.findings

    @property
    def is_inconclusive(self) -> bool:
        """Whether nothing was found only because no value was compared. An incident is compared by its failures."""
        needs_values = not self.is_orchestration_only and self.expected.manifest.incident is None
        return needs_values and not self.findings and not self.n_values

    @property
    def compares_outcomes(self) -> bool:
        """Whether verdicts, alerts, calibs, answers, amplifiers and tables are compared, besides the metrics."""
        has_outcomes = self.expected.outcome is not None and self.actual.outcome is not None
        return has_outcomes and self.has_compared_metrics and self.expected.manifest.is_exact

    @property
    def compares_outputs(self) -> bool:
        """Whether what has left the system is compared too. A stalled replay has failed without that."""
        manifest = self.actual.manifest
        may_lack_outputs = manifest.version < FIRST_VERSION_WITH_OUTPUTS or any(manifest.invariants.values())
        return self.compares_outcomes and bool(self.expected.outputs and (self.actual.outputs or not may_lack_outputs))

    def add(self, kind: CheckFindingKind, where: str, message: str, excess: float = 0.0, **details: Any) -> None:
        """Record a finding."""
        self.findings.append(CheckFinding(kind, where, message, excess, **details))

    def count(self) -> dict[str, int]:
        """Return how many findings of each kind there are."""
        counts = Counter(finding.kind for finding in self.findings)
        return {kind.value: counts[kind] for kind in CheckFindingKind if kind in counts}


T = TypeVar("T", RecordedSummary, ResultTable)


def compare_recordings(
    expected: Recording, actual: Recording, tolerances: Tolerances | None = None, *, orchestration_only: bool = False
) -> CheckReport:
    """Compare a night with the expected one; with ``orchestration_only``, just what was processed and how it ended.

    Raises
    ------
    ConfigurationError
        Raised for two different cameras, and if the expected night has no results that the tolerances name.
    """
    if expected.manifest.camera != actual.manifest.camera:
        raise ConfigurationError(
            "camera", f"{expected.manifest.camera} and {actual.manifest.camera} cannot be compared"
        )
    if not expected.summaries and not expected.results:
        raise ConfigurationError("results.jsonl", "the expected recording has no results to compare with")
    effective_tolerances = tolerances or Tolerances()
    _validate_tolerance_names(expected, effective_tolerances)
    # If the replay's pixels differ from the recorded ones, metrics differ too: compare them only with explicit tolerances.
    compares_metrics = tolerances is not None or expected.manifest.is_exact
    report = CheckReport(
        expected,
        actual,
        has_compared_metrics=compares_metrics and not orchestration_only,
        is_orchestration_only=orchestration_only,
        unused=_find_unused_tolerances(expected, effective_tolerances),
    )
    pairs = pair_requests(expected.events, actual.events)
    report.runs = comparable_runs(pairs)
    report.unrepeated = find_unrepeated(expected, actual, report.runs)
    skipped = report.unrepeated.exposures | find_skipped_exposures(expected, actual, effective_tolerances)

    report.findings += _compare_exposures(report, effective_tolerances)
    _compare_summaries(report, effective_tolerances)
    _compare_results(report, effective_tolerances)
    _compare_requests(report, effective_tolerances, pairs)
    if report.compares_outcomes and expected.outcome and actual.outcome:
        report.findings += compare_outcomes(
            expected.outcome, actual.outcome, with_alerts=not report.unrepeated.has_other_verdicts
        )
    if report.compares_outputs:
        report.findings += compare_outputs(expected, actual, effective_tolerances, skipped)
    report.notes += _list_omissions(report, skipped)
    report.notes += _list_skipped_values(report, effective_tolerances)
    report.findings += _compare_incidents(expected, actual)
    _compare_latencies(report, effective_tolerances)
    report.invariants = dict(actual.manifest.invariants)
    report.findings += [
        CheckFinding(CheckFindingKind.INVARIANT, name, problem, topic=name)
        for name, problems in report.invariants.items()
        for problem in problems
    ]
    return report


def _list_omissions(report: CheckReport, skipped: set[int]) -> Iterator[str]:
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
        yield f"the selected CCDs of {_format_numbers(exposures)} were not compared, because the pattern or load differs"
    if report.compares_outputs and skipped:
        yield f"the outputs of {_format_numbers(skipped)}, and the details of later alerts, were not compared"
    if expired := {summary.exposure for summary in expected.summaries if summary.has_expired_details}:
        yield f"the values of the amplifiers and areas of {_format_numbers(expired)} were not compared, because they had expired"
    for name in expected.inputs.not_recorded if expected.inputs else ():
        yield f"the recording lacks {name}"
    if expected.inputs and expected.inputs.has_late_input:
        yield "the verdicts at the time were not compared, because observers have intervened since"

    unrepeated = report.unrepeated
    for reason in sorted(set(unrepeated.reasons.values())):
        exposures = {exposure for (exposure, _, _), why in unrepeated.reasons.items() if why == reason}
        yield f"the values of {_format_numbers(exposures)} were not compared, because {reason}"
    if unrepeated.dependants:
        yield f"the verdicts and fits of {_format_numbers(unrepeated.dependants)} were not compared, because the exposures on which they rest may differ"
    if unrepeated.has_other_verdicts:
        yield "the list of alerts was not compared, because it rests on those"


def _list_skipped_values(report: CheckReport, tolerances: Tolerances) -> Iterator[str]:
    """Yield the pipelines and metrics that the tolerances leave out, and those that the recording lacks."""
    if tolerances.pipelines:
        yield f"only the pipelines {', '.join(tolerances.pipelines)} were compared"
    if not report.has_compared_metrics:
        return

    recorded = _list_metric_names(report.expected)
    if ignored := sorted(name for name in recorded if _find_tolerance(report, tolerances, name) is None):
        yield f"these times, notes or ignored metrics were not compared: {', '.join(ignored)}"
    if report.compares_outputs and (new := sorted(_list_metric_names(report.actual) - recorded)):
        yield f"these metrics or columns are new, and are compared once you accept them: {format_names(new, limit=20)}"


def _find_tolerance(report: CheckReport, tolerances: Tolerances, metric: str) -> AllowedDifference | None:
    """Return the tolerance of a metric; None if it is not compared."""
    is_sentence = report.compares_outcomes and metric.endswith("_note")  # It may be reworded, like a verdict.
    return None if is_sentence else tolerances.for_metric(metric)


def _validate_tolerance_names(expected: Recording, tolerances: Tolerances) -> None:
    """Refuse tolerances for unknown pipelines or control fields: nothing would be compared, so the night would pass."""
    pipelines = {record.pipeline for record in expected.summaries} | {record.pipeline for record in expected.results}
    for name in tolerances.pipelines:
        if name not in pipelines:
            raise ConfigurationError(
                "pipelines", f"no results of {name} are expected, only of {', '.join(sorted(pipelines))}"
            )
    control_fields = {name for summary in expected.summaries for name in summary.control}
    for name in tolerances.control:
        if name not in control_fields:
            raise ConfigurationError(
                "control", f"no summary records {name}; they record {', '.join(sorted(control_fields)) or 'nothing'}"
            )


def _find_unused_tolerances(expected: Recording, tolerances: Tolerances) -> tuple[str, ...]:
    """Return the names in the tolerances that match no metric, perhaps because of a spelling mistake."""
    metrics = _list_metric_names(expected)
    return tuple(key for key in tolerances.metrics if not fnmatch.filter(metrics, key))


def _list_metric_names(night: Recording) -> set[str]:
    metrics = {metric for record in night.summaries for metric in record.metrics | record.checks}
    metrics |= {path.rpartition("/")[2] for record in night.results for path in record.metrics | record.details}
    return metrics | {column.rpartition("/")[2] for table in night.outputs for column in table.columns}


def _select_summaries(
    report: CheckReport, tolerances: Tolerances
) -> tuple[dict[Batch, RecordedSummary], dict[Batch, RecordedSummary]]:
    """Return the summaries to compare, of both nights."""
    recorded = _index_by_batch(report.expected.summaries, report.runs.recorded, tolerances)
    return recorded, _index_by_batch(report.actual.summaries, report.runs.replayed, tolerances)


def _select_result_tables(
    report: CheckReport, tolerances: Tolerances
) -> tuple[dict[Batch, ResultTable], dict[Batch, ResultTable]]:
    """Return the tables of results to compare, of both nights."""
    recorded = _index_by_batch(report.expected.results, report.runs.recorded, tolerances)
    return recorded, _index_by_batch(report.actual.results, report.runs.replayed, tolerances)


def _index_by_batch(records: Iterable[T], runs: Mapping[str, str], tolerances: Tolerances) -> dict[Batch, T]:
    return {
        (record.exposure, runs[record.run], record.pipeline): record
        for record in records
        if record.run in runs and (not tolerances.pipelines or record.pipeline in tolerances.pipelines)
    }


def _format_batch(batch: Batch) -> str:
    exposure, run, pipeline = batch
    return f"{exposure} {pipeline}" if run == PROMPT else f"{exposure} {pipeline} of {run}"


def _compare_exposures(report: CheckReport, tolerances: Tolerances) -> Iterator[CheckFinding]:
    recorded, replayed = _select_summaries(report, tolerances)
    for batch in sorted(recorded.keys() - replayed.keys()):
        yield CheckFinding(CheckFindingKind.MISSING_EXPOSURE, _format_batch(batch), "has no summary")
    # The recording of an incident has only the results of the job or exposure that it is about.
    if not tolerances.extra and report.expected.manifest.incident is None:
        for batch in sorted(replayed.keys() - recorded.keys()):
            yield CheckFinding(CheckFindingKind.EXTRA_EXPOSURE, _format_batch(batch), "had no summary in the recording")


def _compare_summaries(report: CheckReport, tolerances: Tolerances) -> None:
    recorded, replayed = _select_summaries(report, tolerances)
    for batch in sorted(recorded.keys() & replayed.keys()):
        recorded_summary, replayed_summary = recorded[batch], replayed[batch]
        location = _format_batch(batch)
        if report.unrepeated.reasons.get(batch) == UNFINISHED_BACKLOG:
            continue
        if recorded_summary.is_complete and not replayed_summary.is_complete:
            report.add(
                CheckFindingKind.INCOMPLETE,
                location,
                f"{replayed_summary.n_finished} of {replayed_summary.n_expected} detectors",
            )
        for state in sorted({*recorded_summary.not_finished, *replayed_summary.not_finished}):
            recorded_detectors = set(recorded_summary.not_finished.get(state, ()))
            replayed_detectors = set(replayed_summary.not_finished.get(state, ()))
            if recorded_detectors != replayed_detectors:
                report.add(
                    CheckFindingKind.STATE,
                    location,
                    f"{state}: {_format_numbers(replayed_detectors)} instead of {_format_numbers(recorded_detectors)}",
                )
        for name in tolerances.control if batch[1] == PROMPT else ():
            if recorded_summary.control.get(name) != replayed_summary.control.get(name):
                message = (
                    f"{name}: {replayed_summary.control.get(name)!r} instead of {recorded_summary.control.get(name)!r}"
                )
                report.add(CheckFindingKind.CONTROL, location, message)
        if tolerances.versions and recorded_summary.n_versions != replayed_summary.n_versions:
            message = f"{replayed_summary.n_versions} summaries instead of {recorded_summary.n_versions}"
            report.add(CheckFindingKind.VERSIONS, location, message)
        if batch not in report.unrepeated.reasons:
            _compare_summary_values(report, tolerances, location, recorded_summary, replayed_summary)


def _compare_summary_values(
    report: CheckReport, tolerances: Tolerances, location: str, recorded: RecordedSummary, replayed: RecordedSummary
) -> None:
    metrics = recorded.metrics
    if recorded.exposure in report.unrepeated.exposures:
        tables = (table for table in report.expected.results if table.exposure == recorded.exposure)
        measured = {name for table in tables for name in table.metrics}
        metrics = {name: value for name, value in metrics.items() if split_metric_name(name)[0] in measured}
    else:
        _compare_verdict(report, tolerances, location, recorded, replayed)
        for kind in sorted(set(recorded.products) - set(replayed.products)) if report.compares_outcomes else ():
            report.add(CheckFindingKind.MISSING_PRODUCT, location, f"{kind} was not made", topic=kind)
    _compare_values(report, tolerances, location, metrics, replayed.metrics, stage=CheckStage.SUMMARY)


def _compare_verdict(
    report: CheckReport, tolerances: Tolerances, location: str, recorded: RecordedSummary, replayed: RecordedSummary
) -> None:
    if not report.compares_outcomes or recorded.verdict is None:
        return
    report.n_verdicts += 1
    tolerance = tolerances.for_output("advice") or tolerances.default
    for finding in compare_verdicts(recorded, replayed, location, tolerance):
        report.findings.append(finding)
        if finding.kind in VERDICT_KINDS:
            report.changed_verdicts.append((recorded, replayed))
    _compare_values(report, tolerances, location, recorded.checks, replayed.checks, stage=CheckStage.VERDICT)


def _format_numbers(ids: Iterable[int]) -> str:
    return join_first(sorted(ids), 12) or "none"


def _compare_results(report: CheckReport, tolerances: Tolerances) -> None:
    recorded, replayed = _select_result_tables(report, tolerances)
    for batch in sorted(recorded):
        recorded_table, replayed_table = recorded[batch], replayed.get(batch)
        location = _format_batch(batch)
        present = set(replayed_table.detectors) if replayed_table is not None else set()
        if missing := set(recorded_table.detectors) - present:
            report.add(CheckFindingKind.MISSING_DETECTOR, location, f"no result of {_format_numbers(missing)}")
        if replayed_table is None:
            continue
        allows_extra = tolerances.extra or report.unrepeated.reasons.get(batch) == UNFINISHED_BACKLOG
        if not allows_extra and (extra := present - set(recorded_table.detectors)):
            report.add(CheckFindingKind.EXTRA_DETECTOR, location, f"results of {_format_numbers(extra)}")
        if batch not in report.unrepeated.reasons:
            _compare_rows(report, tolerances, location, recorded_table, replayed_table)


def _compare_rows(
    report: CheckReport, tolerances: Tolerances, batch_name: str, recorded: ResultTable, replayed: ResultTable
) -> None:
    stage = CheckStage.CALIBS if "calib_id" in recorded.metrics else CheckStage.MEASUREMENT
    for detector in sorted(set(recorded.detectors) & set(replayed.detectors)):
        location = f"{batch_name} detector {detector}"
        recorded_row = _read_row(recorded, detector, with_details=report.compares_outcomes)
        replayed_row = _read_row(replayed, detector, with_details=report.compares_outcomes)

        then = recorded_row.pop(APPLIED_CALIBS, None) or "no calib"
        now = replayed_row.pop(APPLIED_CALIBS, None) or "no calib"
        if now != then:
            report.add(
                CheckFindingKind.CALIB,
                location,
                f"processed with {now} instead of {then}",
                math.inf,
                made_in=CheckStage.ISR,
            )
        _compare_values(report, tolerances, location, recorded_row, replayed_row, stage=stage)


def _read_row(table: ResultTable, detector: int, *, with_details: bool) -> dict[str, Scalar]:
    index = table.detectors.index(detector)
    columns = table.metrics | table.details if with_details else table.metrics
    return {name: values[index] for name, values in columns.items() if name != TRIED_CALIBS}


def _compare_values(
    report: CheckReport,
    tolerances: Tolerances,
    owner: str,
    recorded_metrics: Mapping[str, Scalar],
    replayed_metrics: Mapping[str, Scalar],
    *,
    stage: CheckStage,
) -> None:
    """Compare values by name. In a name such as ``amplifier C00/gain``, the last part is the metric."""
    for path, expected in recorded_metrics.items() if report.has_compared_metrics else ():
        part, _, metric = path.rpartition("/")
        location = f"{owner} {part}".rstrip()
        actual = replayed_metrics.get(path)
        tolerance = _find_tolerance(report, tolerances, metric)
        if tolerance is None:
            continue
        report.n_values += 1

        if is_number(expected) and is_number(actual):
            differences = report.differences.setdefault(metric, MetricDifferences(metric, tolerance))
            problem = _compare_numbers(differences, location, float(expected), float(actual))
        else:
            problem = _compare_others(metric, expected, actual, tolerance)
        if problem is None:
            continue

        message, excess = problem
        kind = CheckFindingKind.MISSING_METRIC if actual is None else CheckFindingKind.METRIC
        made_in = CheckStage.ISR if stage is CheckStage.MEASUREMENT and ISR_METRIC.fullmatch(metric) else stage
        change = describe_change(expected, actual)
        report.add(kind, location, f"{metric}: {message}", excess, topic=metric, change=change, made_in=made_in)


def _compare_numbers(differences: MetricDifferences, location: str, old: float, new: float) -> tuple[str, float] | None:
    """Add two numbers to those of their metric. If they differ, return a message and the excess."""
    differences.expected.append(old)
    differences.actual.append(new)
    differences.where.append(location)
    if differences.tolerance.covers(old, new):
        return None

    differences.n_outside += 1
    excess = differences.tolerance.excess(old, new)
    return f"{new:.6g} instead of {old:.6g}, {_format_excess(excess)} what is allowed", excess


def _compare_others(metric: str, old: Scalar, new: Scalar, tolerance: AllowedDifference) -> tuple[str, float] | None:
    if isinstance(old, str) and isinstance(new, str):
        return None if texts_agree(metric, old, new, tolerance.covers) else (quote_difference(old, new), math.inf)
    if type(old) is type(new) and old == new:
        return None
    return f"{new!r} instead of {old!r}", math.inf


def _format_excess(excess: float) -> str:
    return f"{excess:.3g} times" if math.isfinite(excess) else "more than"


def _compare_requests(report: CheckReport, tolerances: Tolerances, pairs: Iterable[RequestPair]) -> None:
    for recorded, replayed in pairs:
        ended = replayed.ended if replayed is not None else ""
        if not recorded.ended or {recorded.ended, ended} == {RequestState.EXPIRED, RequestState.WAITING}:
            # A fast replay is over before a deadline.
            report.notes.append(f"the end of request {recorded.request_id} was not compared, because it was still open")
            continue
        if recorded.ended != RequestState.DONE and any(
            one.run == recorded.run != PROMPT for one in report.expected.results
        ):
            report.notes.append(
                f"the results of request {recorded.request_id} were not compared, because it is {recorded.ended}"
            )
        if ended != recorded.ended:
            report.add(
                CheckFindingKind.REQUEST,
                recorded.request_id,
                f"ended as {ended or 'nothing'} instead of {recorded.ended}",
            )
        elif replayed is not None and report.compares_outcomes:
            answer = recorded.answer
            location = f"answer to request {recorded.request_id}"
            if _rests_on_timing(report, tolerances, recorded, replayed):
                answer = {path: answer[path] for path in answer.keys() & {"n_exposures", "error"}}
                report.notes.append(f"the values in the {location} were not compared, because they rest on its moment")
            _compare_values(report, tolerances, location, answer, replayed.answer, stage=CheckStage.REQUESTS)


def _rests_on_timing(
    report: CheckReport, tolerances: Tolerances, recorded: RequestEvent, replayed: RequestEvent
) -> bool:
    """Return whether the exposures in an answer may have had other values at its moment, such as before a new calib."""

    def select(exposures: Iterable[int]) -> dict[str, Scalar]:
        prefixes = tuple(f"{exposure} " for exposure in exposures)
        return {path: value for path, value in recorded.answer.items() if path.startswith(prefixes)}

    # A recording has no verdict for an exposure whose summary has changed since the answer.
    members = (path.removesuffix("/exposure_id") for path in recorded.answer if path.endswith("/exposure_id"))
    if any(member[0].isdecimal() and f"{member}/verdict" not in recorded.answer for member in members):
        return True

    own_run = report.runs.recorded.get(recorded.run, PROMPT)
    has_unrepeated_run = own_run != PROMPT and any(run == own_run for _, run, _ in report.unrepeated.reasons)
    if has_unrepeated_run or select(report.unrepeated.exposures):
        return True

    # The replay has repeated these, but perhaps only after the answer.
    repeated = select(summary.exposure for summary in report.expected.summaries if summary.has_raced_a_calib)
    trial = CheckReport(report.expected, report.actual)
    _compare_values(trial, tolerances, "", repeated, replayed.answer, stage=CheckStage.REQUESTS)
    return not trial.is_good


def _compare_incidents(expected: Recording, actual: Recording) -> Iterator[CheckFinding]:
    recorded, replayed = expected.manifest.incident, actual.manifest.incident
    if recorded is not None and replayed is not None and recorded.subject == replayed.subject:
        for job, problem in find_unreproduced_errors(recorded.errors, replayed.errors):
            yield CheckFinding(CheckFindingKind.FAILURE, job, problem)


def _compare_latencies(report: CheckReport, tolerances: Tolerances) -> None:
    recorded, replayed = _select_summaries(report, tolerances)
    pairs = [
        (_format_batch(batch), recorded_s, replayed_s)
        for batch in sorted(recorded.keys() & replayed.keys())
        # Results of requests may come long after the raws.
        if batch[1] == PROMPT
        and (recorded_s := recorded[batch].latency_s) is not None
        and (replayed_s := replayed[batch].latency_s) is not None
    ]
    report.latencies = pairs
    recorded_loop_s, replayed_loop_s = report.expected.manifest.loop_s, report.actual.manifest.loop_s
    if tolerances.latency is None or not pairs or recorded_loop_s is None or replayed_loop_s is None:
        return
    slowdown = replayed_loop_s / recorded_loop_s
    for name, statistic, factor in (
        ("the median", statistics.median, tolerances.latency.median),
        ("the slowest", max, tolerances.latency.worst),
    ):
        recorded_latency_s = statistic([recorded_s for _, recorded_s, _ in pairs])
        replayed_latency_s = statistic([replayed_s for _, _, replayed_s in pairs])
        budget_s = recorded_latency_s * slowdown * factor + tolerances.latency.slack_s * max(slowdown, 1.0)
        if replayed_latency_s > budget_s:
            message = (
                f"{replayed_latency_s:.2f} s, {replayed_latency_s / replayed_loop_s:.0f} loops; then {recorded_latency_s:.2f} s, {recorded_latency_s / recorded_loop_s:.0f} loops; "
                f"the budget is {budget_s:.2f} s"
            )
            if "latency" in tolerances.model_fields_set:
                report.add(CheckFindingKind.LATENCY, name, message, replayed_latency_s / budget_s)
            else:  # A busy machine must not fail unchanged code.
                report.notes.append(f"{name} latency is {message}")
