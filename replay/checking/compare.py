"""Compare the results of a replay with those of the recording.

The comparison is a pure function from two recordings to findings. Latencies are divided by the duration of a fixed
benchmark (the calibration loop) that was timed during the same run, so that a slow machine does not fail a good night.
"""

import math
import statistics
from collections.abc import Iterable, Iterator, Mapping
from typing import TypeVar

from rapid.coordination.requests.models import PROMPT
from rapid.definitions.metrics import split_metric_name
from rapid.errors import ConfigurationError
from rapid.stores.results.models import Scalar
from replay.checking.check_report import CheckReport
from replay.checking.compare_outcomes import compare_outcomes, compare_verdicts
from replay.checking.compare_outputs import compare_outputs, find_skipped_exposures
from replay.checking.compare_requests import compare_requests
from replay.checking.compare_values import compare_values
from replay.checking.findings import (
    VERDICT_KINDS,
    CheckFinding,
    CheckFindingKind,
    CheckStage,
)
from replay.checking.omissions import find_unused_tolerances, format_numbers, list_omissions, list_skipped_values
from replay.checking.same_requests import comparable_runs, pair_requests
from replay.checking.tolerances import Tolerances
from replay.checking.unrepeated import UNFINISHED_BACKLOG, Batch, find_unrepeated
from replay.recording.dead_letters import find_unreproduced_errors
from replay.recording.models import APPLIED_CALIBS, TRIED_CALIBS, RecordedSummary, Recording, ResultTable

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
        unused=find_unused_tolerances(expected, effective_tolerances),
    )
    pairs = pair_requests(expected.events, actual.events)
    report.runs = comparable_runs(pairs)
    report.unrepeated = find_unrepeated(expected, actual, report.runs)
    skipped = report.unrepeated.exposures | find_skipped_exposures(expected, actual, effective_tolerances)

    report.findings += _compare_exposures(report, effective_tolerances)
    _compare_summaries(report, effective_tolerances)
    _compare_results(report, effective_tolerances)
    compare_requests(report, effective_tolerances, pairs)
    if report.compares_outcomes and expected.outcome and actual.outcome:
        report.findings += compare_outcomes(
            expected.outcome, actual.outcome, with_alerts=not report.unrepeated.has_other_verdicts
        )
    if report.compares_outputs:
        report.findings += compare_outputs(expected, actual, effective_tolerances, skipped)
    report.notes += list_omissions(report, skipped)
    report.notes += list_skipped_values(report, effective_tolerances)
    report.findings += _compare_incidents(expected, actual)
    _compare_latencies(report, effective_tolerances)
    report.invariants = dict(actual.manifest.invariants)
    report.findings += [
        CheckFinding(CheckFindingKind.INVARIANT, name, problem, topic=name)
        for name, problems in report.invariants.items()
        for problem in problems
    ]
    return report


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
                    f"{state}: {format_numbers(replayed_detectors)} instead of {format_numbers(recorded_detectors)}",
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
    compare_values(report, tolerances, location, metrics, replayed.metrics, stage=CheckStage.SUMMARY)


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
    compare_values(report, tolerances, location, recorded.checks, replayed.checks, stage=CheckStage.VERDICT)


def _compare_results(report: CheckReport, tolerances: Tolerances) -> None:
    recorded, replayed = _select_result_tables(report, tolerances)
    for batch in sorted(recorded):
        recorded_table, replayed_table = recorded[batch], replayed.get(batch)
        location = _format_batch(batch)
        present = set(replayed_table.detectors) if replayed_table is not None else set()
        if missing := set(recorded_table.detectors) - present:
            report.add(CheckFindingKind.MISSING_DETECTOR, location, f"no result of {format_numbers(missing)}")
        if replayed_table is None:
            continue
        allows_extra = tolerances.extra or report.unrepeated.reasons.get(batch) == UNFINISHED_BACKLOG
        if not allows_extra and (extra := present - set(recorded_table.detectors)):
            report.add(CheckFindingKind.EXTRA_DETECTOR, location, f"results of {format_numbers(extra)}")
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
        compare_values(report, tolerances, location, recorded_row, replayed_row, stage=stage)


def _read_row(table: ResultTable, detector: int, *, with_details: bool) -> dict[str, Scalar]:
    index = table.detectors.index(detector)
    columns = table.metrics | table.details if with_details else table.metrics
    return {name: values[index] for name, values in columns.items() if name != TRIED_CALIBS}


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
