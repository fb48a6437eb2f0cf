"""Compare the results that are words: verdicts, alerts and the states of calibs."""

from collections.abc import Iterable, Iterator

from replay.checking.findings import CheckFinding, CheckFindingKind
from replay.checking.sentences import contradicts
from replay.checking.tolerances import AllowedDifference
from replay.recording.models import NightOutcome, RecordedSummary, RecordedVerdict


def compare_verdicts(
    recorded: RecordedSummary, replayed: RecordedSummary, location: str, tolerance: AllowedDifference
) -> Iterator[CheckFinding]:
    """Yield the most important difference between the verdicts of two summaries, if there is one."""
    then = recorded.verdict
    now = replayed.verdict
    if then is None:
        return
    if now is None:
        yield CheckFinding(CheckFindingKind.GRADE, location, f"no verdict instead of {then.grade}")
    elif now.grade != then.grade:
        yield CheckFinding(CheckFindingKind.GRADE, location, f'"{now.text}" instead of "{then.text}"')
    elif now.causes != then.causes:
        yield CheckFinding(CheckFindingKind.CAUSE, location, f"{_join(now.causes)} instead of {_join(then.causes)}")
    elif now.advice != then.advice:
        yield CheckFinding(
            CheckFindingKind.ADVICE, location, f"{now.advice or 'none'} instead of {then.advice or 'none'}"
        )
    elif replayed.first_verdict != recorded.first_verdict:
        message = f"{replayed.first_verdict} instead of {recorded.first_verdict}"
        yield CheckFinding(CheckFindingKind.FIRST_VERDICT, location, message)
    elif not (recorded.is_outdated or replayed.is_outdated):
        yield from _compare_facts(then, now, location, tolerance)


def _compare_facts(
    then: RecordedVerdict, now: RecordedVerdict, location: str, tolerance: AllowedDifference
) -> Iterator[CheckFinding]:
    if then.components is None or now.components is None:
        return  # The recording is of an earlier format.
    if now.components != then.components:
        yield CheckFinding(
            CheckFindingKind.CAUSE, location, f"{_join(now.components)} instead of {_join(then.components)}"
        )
    elif contradicts(then.action, now.action, tolerance.covers, needs_all_facts=True):
        yield CheckFinding(CheckFindingKind.ADVICE, location, f'"{now.action}" instead of "{then.action}"')
    elif contradicts(then.text, now.text, tolerance.covers):
        yield CheckFinding(CheckFindingKind.CAUSE, location, f'"{now.text}" instead of "{then.text}"')


def _join(names: Iterable[str]) -> str:
    return ", ".join(names) or "none"


def compare_outcomes(
    recorded: NightOutcome, replayed: NightOutcome, *, with_alerts: bool = True
) -> Iterator[CheckFinding]:
    """Yield the differences in the alerts and the calibs of two nights."""
    for alert in sorted(set(recorded.alerts) ^ set(replayed.alerts)) if with_alerts else ():
        change = "missing" if alert in recorded.alerts else "new"
        yield CheckFinding(CheckFindingKind.ALERT, change, alert, topic=f"{change} {alert.partition(' ')[0]}")

    for name in sorted(recorded.calibs.keys() | replayed.calibs.keys()):
        then = recorded.calibs.get(name, "not built")
        now = replayed.calibs.get(name, "not built")
        if now != then:
            yield CheckFinding(CheckFindingKind.CALIB, name, f'"{now}" instead of "{then}"')
