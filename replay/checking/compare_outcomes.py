"""Compare the results that are words and need no tolerance: verdicts, alerts and the states of calibs."""

from collections.abc import Iterable, Iterator

from replay.checking.findings import Finding, FindingKind
from replay.recording.models import NightOutcome, RecordedSummary


def compare_verdicts(recorded: RecordedSummary, replayed: RecordedSummary, location: str) -> Iterator[Finding]:
    """Yield the most important difference between the verdicts of two summaries, if there is one."""
    then = recorded.verdict
    now = replayed.verdict
    if then is None:
        return
    if now is None:
        yield Finding(FindingKind.GRADE, location, f"no verdict instead of {then.grade}")
    elif now.grade != then.grade:
        yield Finding(FindingKind.GRADE, location, f'"{now.text}" instead of "{then.text}"')
    elif now.causes != then.causes:
        yield Finding(FindingKind.CAUSE, location, f"{_join(now.causes)} instead of {_join(then.causes)}")
    elif now.advice != then.advice:
        yield Finding(FindingKind.ADVICE, location, f"{now.advice or 'none'} instead of {then.advice or 'none'}")
    elif replayed.first_verdict != recorded.first_verdict:
        message = f"{replayed.first_verdict} instead of {recorded.first_verdict}"
        yield Finding(FindingKind.FIRST_VERDICT, location, message)


def _join(names: Iterable[str]) -> str:
    return ", ".join(names) or "none"


def compare_outcomes(recorded: NightOutcome, replayed: NightOutcome) -> Iterator[Finding]:
    """Yield the differences in the alerts and the calibs of two nights."""
    for alert in sorted(set(recorded.alerts) ^ set(replayed.alerts)):
        yield Finding(FindingKind.ALERT, "missing" if alert in recorded.alerts else "new", alert)

    for name in sorted(recorded.calibs.keys() | replayed.calibs.keys()):
        then = recorded.calibs.get(name, "not built")
        now = replayed.calibs.get(name, "not built")
        if now != then:
            yield Finding(FindingKind.CALIB, name, f'"{now}" instead of "{then}"')
