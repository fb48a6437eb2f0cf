"""The differences that a comparison of two nights can find."""

from dataclasses import dataclass
from enum import StrEnum


class FindingKind(StrEnum):
    """The kind of a difference between the recording and its replay, in the order of the report."""

    GRADE = "other grade"
    CAUSE = "other cause"
    ADVICE = "other advice"
    FIRST_VERDICT = "verdict at the time"
    ALERT = "alert"
    SELECTION = "other CCDs"
    CALIB = "other calib"
    MISSING_EXPOSURE = "missing exposure"
    EXTRA_EXPOSURE = "extra exposure"
    MISSING_DETECTOR = "missing detector"
    EXTRA_DETECTOR = "extra detector"
    INCOMPLETE = "incomplete"
    STATE = "other state"
    CONTROL = "other control"
    MISSING_METRIC = "missing metric"
    METRIC = "other value"
    OUTPUT = "other output"
    VERSIONS = "versions"
    REQUEST = "request"
    FAILURE = "other failure"
    LATENCY = "latency"
    INVARIANT = "invariant"


VERDICT_KINDS = frozenset({FindingKind.GRADE, FindingKind.CAUSE, FindingKind.ADVICE})
"""The differences that the texts of the two verdicts show."""


@dataclass(frozen=True)
class Finding:
    """One difference or problem."""

    kind: FindingKind
    where: str
    message: str
    excess: float = 0.0
    """Difference of a value, as a multiple of the allowed one."""
    topic: str = ""
    """The metric or column. A report shows one example of each."""
    source: str = ""
    """The destination, if an output differs."""
