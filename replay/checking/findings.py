"""The differences that a comparison of two nights can find."""

import re
from dataclasses import dataclass
from enum import StrEnum


class CheckFindingKind(StrEnum):
    """The kind of a difference between the recording and its replay."""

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
    MISSING_PRODUCT = "missing product"
    METRIC = "other value"
    UNDELIVERED = "not delivered"
    OUTPUT = "other output"
    VERSIONS = "versions"
    REQUEST = "request"
    FAILURE = "other failure"
    LATENCY = "latency"
    INVARIANT = "invariant"


VERDICT_KINDS = frozenset({CheckFindingKind.GRADE, CheckFindingKind.CAUSE, CheckFindingKind.ADVICE})
"""The differences that the texts of the two verdicts show."""


class CheckStage(StrEnum):
    """The steps through which an exposure passes, in their order."""

    SYSTEM = "system"
    HEAD = "head"
    ISR = "ISR"
    MEASUREMENT = "measurement"
    CALIBS = "calibs"
    SUMMARY = "summary"
    VERDICT = "verdict"
    ALERTS = "alerts"
    REQUESTS = "requests"
    PUBLISHING = "publishing"
    TIMING = "timing"


KINDS_BY_STAGE = {
    CheckStage.SYSTEM: {CheckFindingKind.INVARIANT},
    CheckStage.HEAD: {
        CheckFindingKind.SELECTION,
        CheckFindingKind.CONTROL,
        CheckFindingKind.EXTRA_EXPOSURE,
        CheckFindingKind.EXTRA_DETECTOR,
    },
    CheckStage.MEASUREMENT: {CheckFindingKind.MISSING_DETECTOR, CheckFindingKind.STATE, CheckFindingKind.FAILURE},
    CheckStage.CALIBS: {CheckFindingKind.CALIB},
    CheckStage.VERDICT: {*VERDICT_KINDS, CheckFindingKind.FIRST_VERDICT},
    CheckStage.ALERTS: {CheckFindingKind.ALERT},
    CheckStage.REQUESTS: {CheckFindingKind.REQUEST},
    CheckStage.PUBLISHING: {CheckFindingKind.UNDELIVERED, CheckFindingKind.OUTPUT},
    CheckStage.TIMING: {CheckFindingKind.LATENCY},
}
"""The other kinds belong to the summary, unless a finding names its stage."""

ISR_METRIC = re.compile(
    r"(image|variance|overscan|parallel_overscan|calibs|calib_problem|brighter_fatter)(_.*)?|read_noise.*_electron"
    r"|n_(saturated|suspect|bad|calibs|dead_amps|excluded_amps|bias_shifts|cosmic_rays|cosmic_ray_px)"
    r"|gain_electron_per_adu|amp_median_scatter|bias_shift_adu|level_correlation_max|measured_fraction|(partly_)?dead"
)
"""The metrics of the payload ``isr``. A result does not say which payload has measured what."""


def describe_change(old: object, new: object) -> str:
    """Return a text by which a change is recognised after a destination has rounded its values."""
    return " ".join(f"{value:.3g}" if isinstance(value, int | float) else repr(value) for value in (old, new))


@dataclass(frozen=True)
class CheckFinding:
    """One difference or problem."""

    kind: CheckFindingKind
    where: str
    message: str
    excess: float = 0.0
    """Difference of a value, as a multiple of the allowed one."""
    topic: str = ""
    """The metric or column. A report shows one example of each."""
    source: str = ""
    """The destination, if an output differs."""
    change: str = ""
    """The two values, from `describe_change`."""
    made_in: CheckStage | None = None
    """Its stage, if that does not follow from its kind."""

    @property
    def stage(self) -> CheckStage:
        """The step at which the difference shows."""
        return self.made_in or next(
            (one for one, kinds in KINDS_BY_STAGE.items() if self.kind in kinds), CheckStage.SUMMARY
        )
