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
    VERSIONS = "versions"
    REQUEST = "request"
    FAILURE = "other failure"
    LATENCY = "latency"
    INVARIANT = "invariant"


@dataclass(frozen=True)
class Finding:
    """One difference or problem."""

    kind: FindingKind
    where: str
    message: str
    excess: float = 0.0
    """Difference of a value, as a multiple of the allowed one."""
