"""Read faults from a YAML file."""

from pathlib import Path
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from rapid.base.text.site_files import read_yaml
from rapid.base.text.validation_errors import locate_first_error
from rapid.errors import ConfigurationError
from replay.playing.faults import AWAIT_KIND, Await, Fault, fault_event, parse_fault
from replay.recording.events import FaultEvent


class _TimedFault(BaseModel):
    """One entry of the file: a fault and its time."""

    model_config = ConfigDict(extra="allow")

    at_s: float = Field(ge=0, allow_inf_nan=False)


def load_faults(path: Path) -> list[FaultEvent]:
    """Read a YAML list of faults, each with ``at_s``, ``kind`` and the fields of its kind; ``await`` is allowed too.

    Raises
    ------
    ConfigurationError
        Raised, naming the fault and its field.
    """
    document = read_yaml(path, model=list[Fault | Await], field="faults") or []
    if not isinstance(document, list):
        raise ConfigurationError("faults", f"{path} is not a list of faults")
    return [_parse_entry(entry, f"faults.{index}") for index, entry in enumerate(document)]


def _parse_entry(entry: Any, location: str) -> FaultEvent:
    if not isinstance(entry, dict):
        raise ConfigurationError(location, "is not a fault: at_s, kind, ...")
    try:
        timed = _TimedFault.model_validate({str(name): value for name, value in entry.items()})
        fields = timed.model_extra or {}
        if fields.get("kind") == AWAIT_KIND:
            return fault_event(timed.at_s, Await.model_validate(fields))
        return fault_event(timed.at_s, parse_fault(fields))
    except ValidationError as error:
        field, reason = locate_first_error(error, with_value=True)
        raise ConfigurationError(f"{location}: {field}", reason) from error
    except ConfigurationError as error:
        raise ConfigurationError(location, error.message) from error
