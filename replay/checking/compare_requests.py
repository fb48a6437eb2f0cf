"""Compare how the requests of a replay and of its recording have ended, and their answers."""

from collections.abc import Iterable

from rapid.coordination.requests.models import PROMPT, RequestState
from rapid.stores.results.models import Scalar
from replay.checking.check_report import CheckReport
from replay.checking.compare_values import compare_values
from replay.checking.findings import (
    CheckFindingKind,
    CheckStage,
)
from replay.checking.same_requests import RequestPair
from replay.checking.tolerances import Tolerances
from replay.recording.events import RequestEvent


def compare_requests(report: CheckReport, tolerances: Tolerances, pairs: Iterable[RequestPair]) -> None:
    """Add the differences between recorded and replayed requests to a report."""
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
            compare_values(report, tolerances, location, answer, replayed.answer, stage=CheckStage.REQUESTS)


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
    compare_values(trial, tolerances, "", repeated, replayed.answer, stage=CheckStage.REQUESTS)
    return not trial.is_good
