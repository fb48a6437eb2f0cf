"""The faults that can be injected into a replayed night, each as a data model.

Each is a `FaultEvent` of a recording, or a line of a YAML file beside it (`replay.playing.fault_files`). There are three
kinds:

* Faults of raws (drop, delay, duplicate, truncate, corrupt) change the night before it is played (`apply_raw_faults`). They
  work with every destination of the raws, and the invariant checks know which raws were delivered.
* Faults of processes and servers (kill, freeze, slow, outages, power cut, full disk, clock skew) need a system that the
  replay has started itself (`replay.playing.inject_faults`).
* Faults of payloads (crash, die, hang, leak, slow) come from a payload that is added to the night's pipelines
  (`replay.playing.misbehaving_payload`).

A fault with a probability happens at the same points in every replay, because it uses the recording's seed.
"""

import random
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Annotated, Any, Literal, Self, get_args

from pydantic import BaseModel, Field, TypeAdapter, ValidationError, model_validator

from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.former_keys import rename_former_keys
from rapid.definitions.exposure.identifier_parsing import find_detectors
from rapid.definitions.exposure.ids import exposure_id_to_seq_num
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError
from replay.recording.events import FaultEvent, NightEvent, RawsEvent
from replay.recording.models import Recording

VALKEY = "valkey"
AWAIT_KIND = "await"
TARGET_PATTERN = r"^(valkey|(head|worker|gather|display|publish)(-[a-z0-9-]+)?)$"
MAX_DURATION_S = 86_400.0
BAD_HEADER = "raw_corrupt"
TRUNCATED = "raw_truncated"
NOT_FITS = "raw_not_fits"


class _Fault(FrozenModel):
    probability: float = Field(
        default=1.0, gt=0, le=1, description="Probability of the fault; for raws and payloads, of each raw."
    )


class _JobTimedFault(_Fault):
    """A fault of a process that can be timed to happen while the process runs a job."""

    target: str = Field(pattern=TARGET_PATTERN, description="Name of a role's process, `worker-0`, or valkey.")
    busy: bool = Field(default=False, description="Wait until the process runs a job.")

    @model_validator(mode="after")
    def _validate_busy(self) -> Self:
        if self.busy and not self.target.startswith("worker"):
            raise ValueError(f"busy: only a worker has jobs, {self.target} has none")
        return self


class Kill(_JobTimedFault):
    """A process is killed with SIGKILL."""

    kind: Literal["kill"] = "kill"
    what: Literal["role", "all", "payload"] = Field(
        default="all",
        description="role: the role's process alone; all: with its child processes, as when a pod ends; payload: only its child processes, as "
        "the kernel does when memory is short.",
    )

    @model_validator(mode="after")
    def _validate_payload_target(self) -> "Kill":
        if self.what == "payload" and not self.target.startswith("worker"):
            raise ValueError(f"what: only a worker has payloads, {self.target} has none")
        return self


class Freeze(_JobTimedFault):
    """SIGSTOP to a role and its child processes, SIGCONT later."""

    kind: Literal["freeze"] = "freeze"
    for_s: float = Field(gt=0, le=MAX_DURATION_S, description="Duration in real time [s].")
    what: Literal["all", "role"] = Field(
        default="all", description="role: the role's process alone; its payload continues."
    )
    until_reassigned: bool = Field(
        default=False,
        description="Freeze the worker during a job and resume it once another worker has that job, so that its result is "
        "late. for_s is then the timeout of that wait.",
    )

    @model_validator(mode="after")
    def _validate_worker_target(self) -> "Freeze":
        if self.until_reassigned and not self.target.startswith("worker"):
            raise ValueError(f"until_reassigned: only a worker has jobs, {self.target} has none")
        return self


class Slow(_Fault):
    """A role runs for only a fraction of the time."""

    kind: Literal["slow"] = "slow"
    target: str = Field(pattern=TARGET_PATTERN, description="Name of a role's process, such as `worker-0`.")
    for_s: float = Field(gt=0, le=MAX_DURATION_S, description="Duration in real time [s].")
    share: float = Field(default=0.2, gt=0, lt=1, description="Fraction of the time that the role runs.")


class OutageFault(_Fault):
    """The broker or a role is killed and stays down."""

    kind: Literal["outage"] = "outage"
    target: str = Field(default=VALKEY, pattern=TARGET_PATTERN, description="Name of a role's process, or valkey.")
    for_s: float = Field(gt=0, le=MAX_DURATION_S, description="Duration in real time [s].")


class S3Outage(_Fault):
    """The bucket of raws is unreachable for the system. Raws written meanwhile are there afterwards."""

    kind: Literal["s3_outage"] = "s3_outage"
    for_s: float = Field(gt=0, le=MAX_DURATION_S, description="Duration in real time [s].")


class PowerCut(_Fault):
    """The Valkey is killed, and its last writes are lost because they were not on the disk."""

    kind: Literal["power_cut"] = "power_cut"
    for_s: float = Field(default=0.5, gt=0, le=MAX_DURATION_S, description="Duration in real time [s].")
    lost_bytes: int = Field(default=0, ge=0, description="Bytes removed from the end of the append-only file.")
    lost_since: int = Field(default=0, ge=0, description="An exposure id: all writes since it was enqueued are lost.")

    @model_validator(mode="after")
    def _validate_loss(self) -> "PowerCut":
        if bool(self.lost_bytes) == bool(self.lost_since):
            raise ValueError("lost_bytes: give either lost_bytes or lost_since")
        return self


class FullDisk(_Fault):
    """A role cannot write files: each attempt is an error."""

    kind: Literal["full_disk"] = "full_disk"
    target: str = Field(
        pattern=r"^(head|worker|gather|display|publish)(-[a-z0-9-]+)?$",
        description="Name of a role's process, such as `worker-0`.",
    )
    for_s: float = Field(gt=0, le=MAX_DURATION_S, description="Duration in real time [s].")


class ClockSkew(_Fault):
    """The server's clock jumps ahead, which changes leases and timeouts, but not results."""

    kind: Literal["clock_skew"] = "clock_skew"
    by_s: float = Field(gt=0, le=7 * MAX_DURATION_S, description="Size of the jump [s].")


class _RawFault(_Fault):
    """A fault that affects the raws which arrive after its time."""

    exposures: tuple[int, ...] = Field(default=(), description="Ids, or sequence numbers; all from here on if empty.")
    detectors: tuple[int | str, ...] = Field(default=(), description="Names, numbers or rafts; all if empty.")
    until_s: float | None = Field(default=None, ge=0, description="Later raws are not affected [s of the night].")

    def affects_raw(self, exposure: int, detector: str) -> bool:
        """Return whether the fault affects a raw."""
        is_exposure = (
            not self.exposures or exposure in self.exposures or exposure_id_to_seq_num(exposure) in self.exposures
        )
        return is_exposure and (not self.detectors or detector in self.detectors)


class Drop(_RawFault):
    """A raw never arrives."""

    kind: Literal["drop"] = "drop"


class Delay(_RawFault):
    """A raw arrives late."""

    kind: Literal["delay"] = "delay"
    by_s: float = Field(gt=0, le=MAX_DURATION_S, description="Delay in the night's time [s].")
    after_summary: bool = Field(
        default=False, description="Deliver it after the exposure's first summary, at the earliest."
    )


class Duplicate(_RawFault):
    """A raw is written again under its name."""

    kind: Literal["duplicate"] = "duplicate"
    by_s: float = Field(default=1.0, ge=0, le=MAX_DURATION_S, description="How long after the first [s of the night].")


class Truncate(_RawFault):
    """A raw is truncated in the middle of its pixels."""

    kind: Literal["truncate"] = "truncate"
    replaced_after_s: float | None = Field(
        default=None,
        gt=0,
        le=MAX_DURATION_S,
        description="Delay until the complete raw replaces it [s of the night]; never if left out.",
    )
    after_quarantine: bool = Field(
        default=False, description="Deliver the whole raw after the quarantine of the damaged one, at the earliest."
    )

    @model_validator(mode="after")
    def _validate_replacement(self) -> "Truncate":
        if self.after_quarantine and self.replaced_after_s is None:
            raise ValueError("after_quarantine: needs replaced_after_s")
        return self


class Corrupt(_RawFault):
    """A raw's header is damaged, or the file is not FITS."""

    kind: Literal["corrupt"] = "corrupt"
    what: Literal["header", "everything"] = Field(default="header", description="The part that is damaged.")


class PayloadFault(_RawFault):
    """A payload misbehaves on some raws."""

    kind: Literal["payload"] = "payload"
    behaviour: Literal["fail", "die", "hang", "leak", "slow"] = Field(
        description="fail: raises an error; die: its process exits; hang: never returns; leak: leaks memory; slow: "
        "takes longer.",
    )
    pipelines: tuple[str, ...] = Field(
        default=("quicklook",), min_length=1, description="Pipelines whose jobs are affected."
    )
    times: int = Field(default=0, ge=0, description="Number of affected attempts of each job; all if 0.")
    for_s: float = Field(default=1.0, gt=0, le=MAX_DURATION_S, description="Additional time of a slow payload [s].")
    leak_mb: int = Field(default=64, gt=0, le=4096, description="Memory that each job leaks [MB].")
    time_limit_s: float | None = Field(
        default=None, gt=0, le=MAX_DURATION_S, description="Hard limit of the pipelines' jobs meanwhile [s]."
    )


RawFault = Drop | Delay | Duplicate | Truncate | Corrupt
ProcessFault = Kill | Freeze | Slow | OutageFault | S3Outage | PowerCut | FullDisk | ClockSkew
Fault = Annotated[ProcessFault | RawFault | PayloadFault, Field(discriminator="kind")]
_FAULT_ADAPTER: TypeAdapter[Fault] = TypeAdapter(Fault)
KINDS = tuple(kind.model_fields["kind"].default for kind in get_args(ProcessFault | RawFault | PayloadFault))


class Await(FrozenModel):
    """An event that is not a fault: the replay pauses until an exposure has reached a state."""

    kind: Literal["await"] = "await"
    exposure: int = Field(gt=0, description="Exposure that is waited for.")
    until: Literal["posted", "result", "summary", "complete", "quarantined"] = Field(
        default="summary",
        description="Its first batch is enqueued (posted); it has a result, a summary, or a complete summary; a raw "
        "of it was quarantined.",
    )
    pipeline: str = Field(
        default="", description="Only under this pipeline; any if empty. `build_flat` waits for the calibs."
    )
    detector: str = Field(default="", description="Detector of the quarantined raw; any if empty.")

    @property
    def scope(self) -> str:
        """The detector name if the awaited state is ``quarantined``, otherwise the pipeline name."""
        return self.detector if self.until == "quarantined" else self.pipeline


def parse_fault(fields: Mapping[str, Any]) -> Fault:
    """Read a fault, from a file or a recording.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, if it is not a valid fault.
    """
    fields = dict(fields)
    rename_former_keys(fields, "fault")
    try:
        return _FAULT_ADAPTER.validate_python(fields)
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        # The error's location starts with the kind, but the message should name the field.
        location = ".".join(str(part) for part in first["loc"][1:]) or ("" if first["loc"] else "kind")
        kind = fields.get("kind")
        message = first["msg"].removeprefix("Value error, ") if kind in KINDS else f"is one of {', '.join(KINDS)}"
        raise ConfigurationError(
            ": ".join(part for part in (f"fault {kind or ''}".strip(), location) if part), message
        ) from error


def fault_event(at_s: float, fault: BaseModel) -> FaultEvent:
    """Return a fault as an event of a night."""
    return FaultEvent(at_s=at_s, fault={"kind": fault.kind} | fault.model_dump(mode="json", exclude_defaults=True))  # type: ignore[attr-defined]  # every kind of fault has one


def is_power_cut(event: NightEvent) -> bool:
    """Whether an event is a power cut."""
    return isinstance(event, FaultEvent) and event.fault.get("kind") == "power_cut"


def with_faults(recording: Recording, faults: Iterable[FaultEvent]) -> Recording:
    """Return a night with more faults."""
    return replace(recording, events=sorted([*recording.events, *faults], key=lambda event: event.at_s))


def list_faults(recording: Recording) -> list[tuple[float, Fault]]:
    """Return the faults of a night with their times, in order.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a fault that is not valid, or has an unknown detector or role.
    """
    camera = recording.camera()
    faults: list[tuple[float, Fault]] = []
    for event in recording.events:
        if not isinstance(event, FaultEvent) or event.fault.get("kind") == AWAIT_KIND:
            continue
        fault = parse_fault(event.fault)
        if isinstance(fault, _RawFault):
            with attribute_to_field(f"fault {fault.kind}: detectors", ConfigurationError):
                names = [detector.name for name in fault.detectors for detector in find_detectors(name, camera)]
            fault = fault.model_copy(update={"detectors": tuple(dict.fromkeys(names))})
        faults.append((event.at_s, fault))
    return faults


def apply_raw_faults(recording: Recording) -> Recording:
    """Return the night with its raw faults applied.

    Process faults remain as events. Raw and payload faults, and faults that the random draw excludes, are removed, so
    this function is idempotent.
    """
    timed_faults = list_faults(recording)
    seed = recording.manifest.seed
    raw_faults = [(at_s, fault) for at_s, fault in timed_faults if isinstance(fault, RawFault)]
    events: list[NightEvent] = []
    index = 0
    for event in recording.events:
        if isinstance(event, FaultEvent) and event.fault.get("kind") != AWAIT_KIND:
            fault = timed_faults[index][1]
            is_selected = isinstance(fault, ProcessFault) and draw_random(seed, index, 0, "") < fault.probability
            index += 1
            if is_selected:
                events.append(event)
        elif isinstance(event, RawsEvent):
            events += _apply_to_arrival(event, raw_faults, seed)
        else:
            events.append(event)
    # The sort is stable, so a fault at the moment of an arrival comes after it.
    return replace(recording, events=sorted(events, key=lambda event: event.at_s))


def draw_random(seed: int, index: int, exposure: int, detector: str) -> float:
    """Return a random number between 0 and 1 that is reproducible for a given fault and raw."""
    return random.Random(f"{seed} {index} {exposure} {detector}").random()


def _apply_to_arrival(event: RawsEvent, faults: list[tuple[float, RawFault]], seed: int) -> list[NightEvent]:
    on_time: list[tuple[str, int]] = []
    quarantined = dict(event.quarantined)
    later_events: list[NightEvent] = []
    for detector, after_ms in zip(event.detectors, event.after_ms, strict=True):
        at_s = round(event.at_s + after_ms / 1000, 3)
        fault = next(
            (
                fault
                for index, (from_s, fault) in enumerate(faults)
                if from_s <= at_s
                and (fault.until_s is None or at_s <= fault.until_s)
                and fault.affects_raw(event.exposure, detector)
                and draw_random(seed, index, event.exposure, detector) < fault.probability
            ),
            None,
        )
        problem = event.quarantined.get(detector, "")
        match fault:
            case Drop():
                quarantined.pop(detector, None)
                continue
            case Delay():
                quarantined.pop(detector, None)
                late = _single_raw_event(event.exposure, detector, at_s + fault.by_s, problem)
                later_events += [fault_event(late.at_s, Await(exposure=event.exposure))] if fault.after_summary else []
                later_events.append(late)
                continue
            case Duplicate():
                later_events.append(_single_raw_event(event.exposure, detector, at_s + fault.by_s, problem))
            case Truncate():
                quarantined[detector] = TRUNCATED
                if fault.replaced_after_s is not None:
                    replacement = _single_raw_event(event.exposure, detector, at_s + fault.replaced_after_s, problem)
                    if fault.after_quarantine:
                        quarantine = Await(exposure=event.exposure, until="quarantined", detector=detector)
                        later_events.append(fault_event(replacement.at_s, quarantine))
                    later_events.append(replacement)
            case Corrupt():
                quarantined[detector] = BAD_HEADER if fault.what == "header" else NOT_FITS
        on_time.append((detector, after_ms))
    if not on_time:
        return later_events
    arrived = event.model_copy(
        update={
            "detectors": tuple(name for name, _ in on_time),
            "after_ms": tuple(ms for _, ms in on_time),
            "quarantined": quarantined,
        }
    )
    return [arrived, *later_events]


def _single_raw_event(exposure: int, detector: str, at_s: float, problem: str) -> RawsEvent:
    quarantined = {detector: problem} if problem else {}
    return RawsEvent(
        at_s=round(at_s, 3), exposure=exposure, detectors=(detector,), after_ms=(0,), quarantined=quarantined
    )
