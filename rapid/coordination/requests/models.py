"""Processing requests, their records and their states.

`RequestSpec` is the schema of all requests; `rapid request schema` prints it. `RequestRecord` is the document that clients
read: the request, its state, its progress, and in the end its answer.

The *head* is the process that accepts requests and schedules their jobs. A *calib* is a calibration product such as a
master bias, a *raw* is the camera's file for one detector, and a *run* is a name under which results are stored.
"""

from enum import StrEnum
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, Discriminator, Field, Tag, model_validator

from payloads.verdict.verdict import LimitedQuantity
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.completion import OnMissing
from rapid.coordination.requests.message import RequestModel, optional_field
from rapid.coordination.requests.selection import FIELDS_OF_KINDS, Selection
from rapid.coordination.requests.spellings import read_requirements, read_work
from rapid.definitions.calib_kinds import CALIB_KINDS, calib_kind
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.pipeline.declarations import NAME as PIPELINE_NAME
from rapid.definitions.pipeline.models import CALIB_BUILD_PREFIX
from rapid.documents import from_attributes
from rapid.job_queue.models import PROMPT as PROMPT

MAX_DEADLINE_S = 7 * 86400.0
DEFAULT_DEADLINE_S = 3600.0

CLIENT_KEY_PATTERN = r"^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$"
RUN_PATTERN = r"^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$"
REQUEST_ID_PATTERN = r"^[0-9]{1,20}-[0-9]{1,20}$"

SERIES_CONFIG_KEY = "series"
"""Key in an analysis's ``config`` for the telemetry series of the alert rule that started it."""


class Combine(StrEnum):
    """The way in which the results of all exposures are combined."""

    FOCUS_SWEEP = "focus_sweep"
    DONUT_PAIR = "donut_pair"
    BUILD_GAINS = "build_gains"
    """Gains from pairs of flats. They are returned in the answer, and no calib is built."""

    # BUILD_BIAS, BUILD_DARK, ...
    vars().update({f"BUILD_{name.upper()}": f"build_{name}" for name in CALIB_KINDS})

    @property
    def builds(self) -> str | None:
        """Kind of the new calib; None for other results."""
        return self.value.removeprefix(CALIB_BUILD_PREFIX) if self.value.startswith(CALIB_BUILD_PREFIX) else None

    @property
    def input_types(self) -> frozenset[ImageType]:
        """Image types for the new calib; empty for other results."""
        return frozenset(map(ImageType, calib_kind(self.builds).image_types if self.builds else ()))

    @property
    def min_exposures(self) -> int:
        """The minimum number of exposures."""
        if self.builds:
            return calib_kind(self.builds).min_inputs
        return 3 if self is Combine.FOCUS_SWEEP else 2


class RequestPriority(StrEnum):
    """The priority of the request's jobs in the queue."""

    URGENT = "urgent"
    """Queued with the priority of the newest exposure."""

    NORMAL = "normal"
    """Queued by the time of the exposure, newest first, like the regular processing."""

    BACKLOG = "backlog"
    """Queued after all other jobs."""


Detectors = (
    Annotated[str, Field(min_length=1, max_length=4096)]
    | Annotated[tuple[Annotated[int | str, Field()], ...], Field(min_length=1, max_length=1000)]
)

Requirements = Annotated[
    Annotated[dict[LimitedQuantity, Annotated[float, Field(gt=0, allow_inf_nan=False)]], Tag("")]
    | Annotated[tuple[dict[str, Any], ...], Field(max_length=100), Tag("entries")],
    Discriminator(lambda value: "entries" if isinstance(value, list | tuple) else ""),
    BeforeValidator(read_requirements),
]


class RequestSpec(RequestModel):
    """A request, version 1 of the schema."""

    version: Literal[1] = Field(default=1, description="Version of this schema.")
    select: Selection = Field(description="Which exposures, calibs or time span.")
    analysis: Annotated[str, Field(max_length=64)] | None = optional_field("Analysis of a time span: mount_jitter.")
    detectors: Detectors | None = Field(
        default=None,
        description="A CCD selection pattern, or a list of numbers and names; all science detectors if left out.",
    )
    pipeline: str | None = Field(
        default=None, pattern=PIPELINE_NAME, max_length=64, description="Pipeline; chosen by image type if left out."
    )
    config: dict[str, dict[str, Any]] = Field(
        default_factory=dict,
        max_length=50,
        description="Changed settings, by payload (pipeline step): {isr: {flat: false}}.",
    )
    combine: Combine | None = Field(default=None, description="How to combine the results of all exposures.")
    priority: RequestPriority = Field(default=RequestPriority.NORMAL, description="Priority of its jobs in the queue.")
    deadline_s: float = Field(
        default=DEFAULT_DEADLINE_S,
        gt=0,
        le=MAX_DEADLINE_S,
        description="Time from acceptance until the request expires [s].",
    )
    when_whole: bool = Field(
        default=False, description="Start only when all exposures have arrived, with all raws that the camera read out."
    )
    arrival_s: float | None = Field(
        default=None,
        gt=0,
        le=MAX_DEADLINE_S,
        description="Maximum wait for exposures and their raws, from acceptance [s]; until the deadline if left out.",
    )
    on_missing: OnMissing = Field(
        default=OnMissing.ANSWER,
        description="After the arrival timeout: `answer` reports what is missing and ends the request; `process` uses what has arrived.",
    )
    requirements: Requirements = Field(
        default_factory=dict,
        description="Limits for the verdicts, instead of those of the site: {fwhm: 0.8}, or a list of entries as in a "
        "file of requirements.",
    )
    detector_metrics: tuple[Annotated[str, Field(min_length=1, max_length=128)], ...] = Field(
        default=(),
        max_length=20,
        exclude_if=lambda names: not names,
        description="Metrics for which the answer has the value of each detector.",
    )
    guaranteed: bool = Field(default=False, description="Process all their detectors, regardless of the CCD pattern.")
    reuse: bool = Field(
        default=True,
        description="Use results of the normal processing if their payloads and settings are the present ones; false processes again.",
    )
    run: str | None = Field(
        default=None,
        pattern=RUN_PATTERN,
        description="Name of the run for the results; derived from the request's id by default.",
    )
    label: str = Field(default="", max_length=200, description="Note for the list of requests.")
    client_key: str | None = Field(
        default=None,
        pattern=CLIENT_KEY_PATTERN,
        description="A second request with the same key returns the first one.",
    )

    @property
    def own_limits(self) -> dict[str, Any]:
        """Its requirements as they are stored in the ``control`` of a batch; empty without any."""
        if isinstance(self.requirements, tuple):
            return {"requirement_entries": list(self.requirements)} if self.requirements else {}
        return (
            {"requirements": {name.value: limit for name, limit in self.requirements.items()}}
            if self.requirements
            else {}
        )

    @model_validator(mode="before")
    @classmethod
    def _read_spellings(cls, document: Any) -> Any:
        return read_work(document)

    @model_validator(mode="after")
    def _check_consistency(self) -> "RequestSpec":
        kind = self.select.kind
        for name in FIELDS_OF_KINDS:
            if getattr(self, name) and name not in (*kind.allows, *kind.needs):
                raise ValueError(f"{name}: cannot be set for {kind.title}")
        for name in kind.needs:
            if not getattr(self, name):
                raise ValueError(f"{name}: is needed for {kind.title}")
        if self.on_missing is OnMissing.PROCESS and self.arrival_s is None:
            raise ValueError("arrival_s: is needed with on_missing: process")
        if self.arrival_s is not None and self.arrival_s >= self.deadline_s:
            raise ValueError(f"arrival_s: must be shorter than deadline_s, {self.deadline_s:g} s")
        if self.run == PROMPT:
            raise ValueError(f"run: {PROMPT} is the name of the normal processing")
        if self.combine is not None and self.combine.builds is not None and self.pipeline is not None:
            raise ValueError(f"pipeline: cannot be set with {self.combine.value}, which uses its own pipeline")
        if self.combine is not None and self.select.exposures is not None:
            n_exposures, min_exposures = len(self.select.listed()), self.combine.min_exposures
            if n_exposures < min_exposures or (self.combine is Combine.DONUT_PAIR and n_exposures != 2):
                raise ValueError(
                    f"select.exposures: {self.combine.value} needs {min_exposures} exposures, not {n_exposures}"
                )
        if self.guaranteed and self.detectors is not None:
            raise ValueError("detectors: cannot be set with guaranteed, which processes all detectors")
        return self


class RequestState(StrEnum):
    """The state of a request."""

    POSTED = "posted"
    """Submitted, but no head has read it yet."""

    ACCEPTED = "accepted"
    WAITING = "waiting"
    """Waiting for exposures."""

    RUNNING = "running"
    DONE = "done"
    FAILED = "failed"
    CANCELLED = "cancelled"
    EXPIRED = "expired"
    """The deadline has passed; the answer has the results so far."""

    REFUSED = "refused"
    """Not accepted; the error has the reason."""

    @property
    def is_final(self) -> bool:
        """Whether the request has ended."""
        return self not in {RequestState.POSTED, RequestState.ACCEPTED, RequestState.WAITING, RequestState.RUNNING}


class RequestFault(RequestModel):
    """The reason for a refusal or a failure."""

    code: str = Field(description="Stable identifier of the kind of error, for programs.")
    message: str = Field(description="Human-readable description of the error.")
    field: str | None = Field(default=None, description="Dotted path of the value that is not valid.")


class Progress(RequestModel):
    """The progress of a request."""

    done: int = Field(default=0, description="Detectors that have ended, with or without a result.")
    of: int = Field(default=0, description="Detectors to process, as far as known.")
    exposures_done: int = 0
    exposures_of: int | None = Field(default=None, description="None while the number is unknown.")
    lacks: str = Field(default="", description="Description of the exposures and raws that the request waits for.")


class RequestRecord(RequestModel):
    """A request with its state and answer."""

    request_id: str
    camera: str
    state: RequestState
    spec: RequestSpec | None = Field(default=None, description="None if it could not be read.")
    version: int = Field(default=1, ge=1, description="Counts the changes of this document.")
    source: str = Field(
        default="redis", description="How it was submitted: redis, http, ocs (observing script) or uws (job protocol)."
    )
    asked_by: str = ""
    run: str = Field(default="", description="Run of the request's own results.")
    created_ms: int = Field(default=0, description="Redis time of the submission [ms since 1970].")
    accepted_ms: int | None = None
    started_ms: int | None = Field(default=None, description="Start of the first processing.")
    finished_ms: int | None = None
    deadline_ms: int | None = Field(default=None, description="Redis time when the request expires.")
    progress: Progress = Progress()
    members: tuple[int, ...] = Field(default=(), description="Known exposures of the request.")
    closed_ms: int | None = Field(default=None, description="Redis time when the wait for missing exposures ended.")
    after: int = Field(
        default=0, description="For a request for the next exposures: sort key of the newest one at its acceptance."
    )
    tickets: tuple[str, ...] = Field(default=(), description="Ids of later submissions with the same client key.")
    outside: dict[str, str] = Field(
        default_factory=dict, description="Values that an adapter for an external protocol needs for its responses."
    )
    answer: RequestAnswer | None = None
    error: RequestFault | None = None

    @property
    def is_look_up(self) -> bool:
        """Whether it only reads a verdict. Scripts do so for every exposure, so it is neither listed nor archived."""
        return self.spec is not None and self.spec.select.verdict is not None


class RequestChange(RequestModel):
    """A short message about a change of a request."""

    request_id: str
    state: RequestState
    version: int = 1
    progress: Progress = Progress()
    label: str = ""
    error: RequestFault | None = None

    @classmethod
    def of(cls, record: RequestRecord) -> "RequestChange":
        """Return the change that leads to a record."""
        return from_attributes(cls, record, label=record.spec.label if record.spec else "")


def request_schema() -> dict[str, Any]:
    """Return the JSON schema of a request."""
    schema = RequestSpec.model_json_schema()
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", "$id": "rapid-request-1", **schema}
