"""The control state of an instrument: the settings with which operators decide how the next exposures are processed.

It is validated as a whole, so that an impossible combination of settings is never stored.

A *pattern* is an expression that selects the CCDs to process. The *gather* is the step that combines the results of an
exposure's detectors, and the *head* is the process that schedules the jobs.
"""

from typing import Annotated, Any

from pydantic import Field, field_serializer, field_validator, model_validator

from rapid.definitions.exposure.identifier_fields import AS_DETECTOR
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.patterns import PatternError, VisitMode, parse_pattern
from rapid.documents import FrozenModel
from rapid.job_queue.models import WorkerMode

MAX_SAVED_PATTERNS = 200
"""Maximum number of saved patterns."""


class Timeouts(FrozenModel):
    """Overrides of the gather timeouts. The installation's settings apply to those that are left out."""

    gather_s: float | None = Field(
        default=None, gt=0, le=3600, description="Time from the first result to the gather [s]."
    )
    regather_s: float | None = Field(
        default=None, gt=0, le=7200, description="Time from the first result to a second gather, for late results [s]."
    )
    deadline_s: float | None = Field(
        default=None, gt=0, le=86_400, description="Time from enqueuing to a gather, even without results [s]."
    )

    @model_validator(mode="after")
    def _check_regather_after_gather(self) -> "Timeouts":
        if self.gather_s is not None and self.regather_s is not None and self.regather_s < self.gather_s:
            raise ValueError("regather_s must not be shorter than gather_s")
        return self


class SheddingPolicy(FrozenModel):
    """The policy for load shedding, which processes fewer detectors when exposures come too fast.

    The predicted processing time of an exposure is divided by the time until the next one. If this ratio is above
    ``step_down_at``, the exposure gets the first pattern in ``ladder`` (a list of ever smaller patterns) that fits. If the
    ratio for the next larger pattern stays below ``step_up_at`` for ``calm_exposures`` exposures in a row, the head returns
    to it. The gap between the two limits prevents a change at every exposure. Calibration images are always processed on all
    detectors, because master calibrations need them, and they are not urgent.
    """

    enabled: bool = Field(default=True, description="Whether load is shed at all.")
    ladder: tuple[str, ...] = Field(
        default=("ccd_checkerboard", "raft_checkerboard", "minimal"),
        max_length=16,
        description="Smaller patterns, in order; detectors outside the current pattern are left out.",
    )
    cadence_s: float | None = Field(
        default=None, gt=0, le=86_400, description="Time between exposures [s]; measured if left out."
    )
    step_down_at: float = Field(
        default=1.0, gt=0, le=100, description="Fewer detectors above this ratio of predicted time to cadence."
    )
    step_up_at: float = Field(
        default=0.6, gt=0, le=100, description="More detectors below this ratio of predicted time to cadence."
    )
    calm_exposures: int = Field(
        default=2, ge=1, le=1000, description="Number of exposures below `step_up_at` before a step up."
    )

    @field_validator("ladder")
    @classmethod
    def _check_ladder(cls, ladder: tuple[str, ...]) -> tuple[str, ...]:
        for text in ladder:
            _check_pattern(text)
        return ladder

    @model_validator(mode="after")
    def _check_hysteresis(self) -> "SheddingPolicy":
        if self.step_up_at >= self.step_down_at:
            raise ValueError("step_up_at must be below step_down_at")
        return self


class ControlState(FrozenModel):
    """How the next exposures are processed."""

    pattern: str = Field(default="all", max_length=4096, description="Detectors to process: a pattern expression.")
    visit_mode: VisitMode = Field(
        default=VisitMode.CONSTANT, description="How the pattern changes from exposure to exposure."
    )
    worker_mode: WorkerMode = Field(default=WorkerMode.CONSUMING, description="Which jobs a free worker takes.")
    pipelines: dict[ImageType, str] = Field(
        default_factory=dict, description="Pipeline by image type, overriding the rules of the pipeline files."
    )
    wavefront_pipeline: str | None = Field(
        default=None, max_length=64, description="Pipeline of the corner wavefront sensors; by the rules if left out."
    )
    timeouts: Timeouts = Timeouts()
    shedding: SheddingPolicy = SheddingPolicy()
    witness_detector: Annotated[int | None, AS_DETECTOR] = Field(
        default=None,
        ge=0,
        le=100_000,
        description="Detector whose image is published as a sample; the camera's default if left out.",
    )
    guaranteed: frozenset[int] = Field(
        default=frozenset(),
        max_length=10_000,
        description="Exposures processed on every detector, whatever the pattern.",
    )
    guaranteed_header: str = Field(
        default="RAPIDALL",
        pattern=r"^[A-Z0-9_-]{1,8}$",
        description="Header key that, if true, has an exposure processed on every detector.",
    )
    patterns: dict[str, str] = Field(
        default_factory=dict, max_length=MAX_SAVED_PATTERNS, description="Patterns saved by name: name and expression."
    )

    @field_validator("pattern")
    @classmethod
    def _validate_pattern(cls, text: str) -> str:
        _check_pattern(text)
        return text

    @field_serializer("guaranteed")
    def _sort_guaranteed(self, ids: frozenset[int]) -> list[int]:
        return sorted(ids)  # so that two dumps of one state are the same

    @property
    def facts(self) -> dict[str, Any]:
        """The part of the control state that is recorded with each exposure."""
        return self.model_dump(mode="json", exclude={"patterns", "guaranteed"})


class ControlDocument(FrozenModel):
    """The current control state and its last change."""

    version: int = Field(default=0, ge=0, description="Counts the changes; 0 is the defaults.")
    state: ControlState = ControlState()
    changed_by: str = ""
    changed_ms: int = Field(default=0, ge=0, description="Redis time of the change [ms].")
    reason: str = ""


class ControlChange(FrozenModel):
    """One entry of the audit log."""

    version: int
    changed_by: str
    changed_ms: int
    door: str = Field(description="Source of the change: cli, http, display, redis, rubintv, head.")
    reason: str = ""
    before: dict[str, Any] = Field(description="The fields that changed, as they were.")
    after: dict[str, Any] = Field(description="The fields that changed, as they are now.")
    undoes: int | None = Field(
        default=None, exclude_if=lambda version: version is None, description="The version that it has undone."
    )

    def document(self, state: ControlState) -> ControlDocument:
        """Return the document after this change, with the state that it led to."""
        return ControlDocument(state=state, **self.model_dump(exclude={"door", "before", "after", "undoes"}))


def _check_pattern(text: str) -> None:
    try:
        parse_pattern(text)
    except PatternError as error:
        raise ValueError(error.message) from error
