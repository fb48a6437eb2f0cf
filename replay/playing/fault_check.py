"""Validate faults before the night starts. A fault with a misspelt name would otherwise silently have no effect."""

from collections.abc import Collection, Iterator

from rapid.definitions.exposure.ids import exposure_id_to_seq_num
from rapid.errors import ConfigurationError
from replay.playing.faults import (
    AWAIT_KIND,
    VALKEY,
    Await,
    Freeze,
    FullDisk,
    Kill,
    OutageFault,
    PayloadFault,
    PowerCut,
    RawFault,
    S3Outage,
    Slow,
    list_faults,
)
from replay.recording.events import FaultEvent, RawsEvent
from replay.recording.models import Recording


def check_exposures(night: Recording) -> None:
    """Refuse a raw fault that matches no raw, or that names an exposure which the night does not have.

    Raises
    ------
    ConfigurationError
        Raised, naming the fault's field.
    """
    arrivals = [event for event in night.events if isinstance(event, RawsEvent)]
    exposure_ids = {event.exposure for event in arrivals}
    for field, exposure in _list_exposures_in_faults(night):
        if exposure not in exposure_ids and exposure not in {exposure_id_to_seq_num(number) for number in exposure_ids}:
            raise ConfigurationError(field, f"no raw of {exposure} arrives in this night")
    for from_s, fault in list_faults(night):
        if isinstance(fault, RawFault | PayloadFault) and not any(
            _affects(fault, from_s, event, uses_raw_delays=isinstance(fault, RawFault)) for event in arrivals
        ):
            until = "" if fault.until_s is None else f" to {fault.until_s:g} s"
            raise ConfigurationError(
                f"fault {fault.kind}: at_s", f"none of the raws that it selects arrives from {from_s:g} s{until} on"
            )


def _list_exposures_in_faults(night: Recording) -> Iterator[tuple[str, int]]:
    """Yield the exposures that faults name, each with its field."""
    for _, fault in list_faults(night):
        if isinstance(fault, RawFault | PayloadFault):
            yield from ((f"fault {fault.kind}: exposures", exposure) for exposure in fault.exposures)
        elif isinstance(fault, PowerCut) and fault.lost_since:
            yield f"fault {fault.kind}: lost_since", fault.lost_since
    for event in night.events:
        if isinstance(event, FaultEvent) and event.fault.get("kind") == AWAIT_KIND:
            yield f"{AWAIT_KIND}: exposure", Await.model_validate(event.fault).exposure


def _affects(fault: RawFault | PayloadFault, from_s: float, event: RawsEvent, *, uses_raw_delays: bool) -> bool:
    last_s = float("inf") if fault.until_s is None else fault.until_s
    return any(
        from_s <= event.at_s + (after_ms / 1000 if uses_raw_delays else 0.0) <= last_s
        and fault.affects_raw(event.exposure, detector)
        for detector, after_ms in zip(event.detectors, event.after_ms, strict=True)
    )


def validate_fault_targets(night: Recording, roles: Collection[str], *, has_bucket: bool) -> None:
    """Refuse a fault of a process or a bucket that the system does not have.

    Parameters
    ----------
    roles
        Names of its processes, without the broker.
    has_bucket
        Whether its raws are in a bucket that can be made unreachable.

    Raises
    ------
    ConfigurationError
        Raised, naming the fault's field.
    """
    for _, fault in list_faults(night):
        if isinstance(fault, S3Outage):
            if not has_bucket:
                raise ConfigurationError(
                    f"fault {fault.kind}",
                    "the raws of this system are not in a bucket that can be made unreachable; use "
                    "--to s3://bucket/prefix?endpoint_url=http://...",
                )
            continue
        if not isinstance(fault, Kill | Freeze | Slow | OutageFault | FullDisk) or fault.target in {VALKEY, *roles}:
            continue
        raise ConfigurationError(
            f"fault {fault.kind}: target", f"{fault.target}: the system has {', '.join([VALKEY, *roles])}"
        )
