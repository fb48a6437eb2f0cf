"""The events of a night in order: the lines of a recording's ``events.jsonl``.

Times are seconds since the night's first event. `replay.playing.player` plays them.
"""

from typing import Annotated, Any, Literal

from pydantic import AwareDatetime, Field, TypeAdapter, model_validator

from rapid.coordination.next_visit.models import LATE_ARRIVAL_MARGIN_S, MAX_VALIDITY_S, NextVisit
from rapid.documents import FrozenModel
from rapid.stores.results.models import Scalar


class _Event(FrozenModel):
    at_s: float = Field(ge=0, allow_inf_nan=False, description="Since the night's first event [s].")


class RawsEvent(_Event):
    """Raws of one exposure that arrived together, one after the other."""

    kind: Literal["raws"] = "raws"
    exposure: int = Field(gt=0)
    detectors: tuple[str, ...] = Field(min_length=1, description="Names, in the order they arrived.")
    after_ms: tuple[int, ...] = Field(description="Arrival time of each raw, relative to at_s [ms].")
    quarantined: dict[str, str] = Field(
        default_factory=dict, description="Detectors whose raw could not be read, with the code of the error."
    )

    @model_validator(mode="after")
    def _check_times(self) -> "RawsEvent":
        if len(self.detectors) != len(self.after_ms):
            raise ValueError(f"{len(self.detectors)} detectors, but {len(self.after_ms)} times")
        if any(ms < 0 for ms in self.after_ms):
            raise ValueError("after_ms: a raw before the first")
        return self


class SidecarEvent(_Event):
    """The camera's list of sensors that are read out."""

    kind: Literal["expected_sensors"] = "expected_sensors"
    exposure: int = Field(gt=0)
    detectors: tuple[str, ...]


class ControlEvent(_Event):
    """The control state (the processing settings that operators can change at run time) was changed."""

    kind: Literal["control"] = "control"
    change: dict[str, Any] = Field(description="Fields and their new values, nested as the document is.")
    by: str = ""
    door: str = Field(default="", description="The interface through which the change was made, such as cli.")
    reason: str = ""


class RequestEvent(_Event):
    """A processing request was submitted."""

    kind: Literal["request"] = "request"
    request_id: str = Field(description="Id in the recorded night; a replay has another one.")
    spec: dict[str, Any]
    by: str = ""
    door: str = Field(default="", description="The interface through which the request was submitted.")
    ended: str = Field(default="", description="Final state of the request, which a replay is compared with.")
    run: str = Field(default="", description="Run of its results; each replay has another one.")
    answer: dict[str, Scalar] = Field(default_factory=dict, description="The values of its answer, by their paths.")


class CancelEvent(_Event):
    """A cancelled request."""

    kind: Literal["cancel"] = "cancel"
    request_id: str
    by: str = ""


class VisitEvent(_Event):
    """An upcoming visit was announced (a nextVisit event)."""

    kind: Literal["visit"] = "visit"
    visit: NextVisit = Field(description="The announcement; its start_time is that of the recorded night.")
    life_s: float = Field(
        default=LATE_ARRIVAL_MARGIN_S, gt=0, le=MAX_VALIDITY_S, description="How long it is valid [s]."
    )


class VisitCanceledEvent(_Event):
    """A cancelled announcement."""

    kind: Literal["visit_canceled"] = "visit_canceled"
    group: str = Field(min_length=1, max_length=200)


class RecordedExclusion(_Event):
    """A detector, or one of its amplifiers, was excluded."""

    kind: Literal["exclusion"] = "exclusion"
    detector: str
    amp: str = ""
    reason: str
    author: str = ""
    valid_from: AwareDatetime = Field(description="Start of the exclusion, UTC.")
    valid_to: AwareDatetime | None = Field(default=None, description="End of the exclusion, UTC; open if none.")


class NoteEvent(_Event):
    """An event of the job queue, recorded for information only. It is not replayed, because the system emits it again."""

    kind: Literal["note"] = "note"
    name: str
    exposure: int | None = None
    data: dict[str, Scalar] = Field(default_factory=dict)


class FaultEvent(_Event):
    """A fault to inject."""

    kind: Literal["fault"] = "fault"
    fault: dict[str, Any]


NightEvent = Annotated[
    RawsEvent
    | SidecarEvent
    | ControlEvent
    | RequestEvent
    | CancelEvent
    | VisitEvent
    | VisitCanceledEvent
    | RecordedExclusion
    | NoteEvent
    | FaultEvent,
    Field(discriminator="kind"),
]

EVENT: TypeAdapter[NightEvent] = TypeAdapter(NightEvent)
