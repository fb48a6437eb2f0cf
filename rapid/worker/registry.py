"""Find the classes of payloads by name, in the entry-point group ``rapid.payloads``.

The framework never imports a payload by its module. So payloads of other packages are found in the same way as ours.
"""

import json
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from payloads.analyses import analysis_names
from rapid.base.runtime.iterables import group_by
from rapid.base.runtime.plugins import FORMATS, GATHER_STEPS, PAYLOADS, describe_package, is_packaged, list_entry_points
from rapid.base.text.checksums import sha256_hex
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.camera.store import list_cameras
from rapid.definitions.pipeline.code import Code, make_settings_checksum
from rapid.definitions.pipeline.configs import read_config
from rapid.definitions.pipeline.declarations import GatherStep
from rapid.definitions.pipeline.models import Pipeline, PipelineRegistry, Step
from rapid.definitions.pipeline.step_registry import resolve_step_config
from rapid.definitions.pipeline.store import find_payload
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from payloads.plugin import Payload, PayloadConfig  # imports numpy, which the supervisor process does not need


def payload_names() -> tuple[str, ...]:
    """Return the names of all installed payloads, sorted."""
    return tuple(sorted({*list_entry_points(PAYLOADS), *(f"build_{kind}" for kind in CALIB_KINDS)}))


@lru_cache(maxsize=64)
def load_payload(name: str) -> "type[Payload]":
    """Return the payload class of a name.

    Raises
    ------
    NotFoundError
        Raised for a name that no installed package registers.
    ConfigurationError
        Raised if the registered object cannot be imported or is not a payload class.
    """
    payload: type[Payload] = find_payload(name)
    missing_attributes = [
        attribute for attribute in ("name", "version", "Config", "run") if not hasattr(payload, attribute)
    ]
    if missing_attributes:
        raise ConfigurationError(
            f"payload {name}", f"{list_entry_points(PAYLOADS)[name].value} lacks {', '.join(missing_attributes)}"
        )
    if payload.name != name:
        raise ConfigurationError(
            f"payload {name}", f"calls itself {payload.name}: the names of the entry point and the class must match"
        )
    return payload


def resolve_config(step: Step) -> "PayloadConfig":
    """Return the full, checked configuration of a step: the pipeline's values and the payload's defaults.

    Raises
    ------
    NotFoundError
        Raised for a payload that is not installed.
    ConfigurationError
        Raised, naming the field, for a configuration that the payload does not accept.
    """
    return read_config(step.payload, load_payload(step.payload).Config, step.config)


def make_payload(step: Step) -> "Payload":
    """Build the payload of a pipeline's step with its checked configuration; raises as `resolve_config`."""
    return load_payload(step.payload)(resolve_config(step))


def make_payloads(pipeline: Pipeline) -> "list[Payload]":
    """Build all payloads of a pipeline, in order."""
    return [make_payload(step) for step in pipeline.steps]


def resolved_steps(pipeline: Pipeline) -> list[dict[str, Any]]:
    """Return name, version and full configuration of a pipeline's payloads, in order, as JSON values."""
    return [
        {
            "payload": step.payload,
            "version": load_payload(step.payload).version,
            "config": resolve_config(step).model_dump(mode="json"),
        }
        for step in pipeline.steps
    ]


def resolved_hash(pipeline: Pipeline) -> str:
    """Return the sha256 of everything that affects a pipeline's result: payloads, versions, full configuration.

    Unlike `Pipeline.config_hash`, it changes with a payload's defaults, and does not change if a pipeline merely
    repeats a default. Results store this hash.
    """
    text = json.dumps([pipeline.name, pipeline.version, pipeline.builds, resolved_steps(pipeline)], sort_keys=True)
    return sha256_hex(text)


def describe_code(pipeline: Pipeline, raw_format: str = "") -> Code:
    """Return the code and the settings of a pipeline as it is defined, with the package that reads a format of raws."""
    steps = resolved_steps(pipeline.as_defined)
    plugins = [(FORMATS, raw_format), *((PAYLOADS, step["payload"]) for step in steps)]
    configs = group_by(steps, lambda step: step["payload"])  # A pipeline may run a payload twice.
    return Code(
        version=pipeline.version,
        steps={step["payload"]: str(step["version"]) for step in steps},
        settings={name: make_settings_checksum([step["config"] for step in runs]) for name, runs in configs.items()},
        packages={name: version for plugin in plugins for name, version in describe_package(*plugin).items()},
    )


def _check_gather_step(entry: GatherStep, field: str) -> None:
    names = list_entry_points(GATHER_STEPS)
    if entry.step not in names:
        raise ConfigurationError(field, f"no focal-plane step named {entry.step} (known: {', '.join(names)})")
    if entry.config or not is_packaged(GATHER_STEPS, entry.step):
        try:
            resolve_step_config(entry)
        except ConfigurationError as error:
            raise ConfigurationError(f"{field}: {error.field}", error.message.split(": ", 1)[-1]) from error


def check_pipelines(pipelines: PipelineRegistry, *, trusted: PipelineRegistry | None = None) -> None:
    """Check that every step's payload is installed and accepts its configuration.

    This includes pipelines that need optional packages which are not installed, because loading a payload's class
    imports only the code that defines its configuration.

    Parameters
    ----------
    trusted
        Pipelines equal to those of this registry are not checked, because importing their payloads takes seconds.

    Raises
    ------
    ConfigurationError
        Raised, naming file and field, for the first mistake.
    """
    for pipeline in pipelines.pipelines:
        if trusted is not None and pipeline == trusted.get(pipeline.name):
            continue
        steps = [("steps", index, step) for index, step in enumerate(pipeline.steps)]
        steps += [("afterburner", index, step) for index, step in enumerate(pipeline.afterburner)]
        for section, index, step in steps:
            place = step.payload if pipeline.extends else index  # The file does not list the inherited steps.
            field = f"{pipeline.source}.{section}.{place}"
            if step.payload not in payload_names():
                raise ConfigurationError(
                    f"{field}.payload", f"no payload named {step.payload} (known: {', '.join(payload_names())})"
                )
            try:
                resolve_config(step)
            except ConfigurationError as error:
                raise ConfigurationError(f"{field}.config: {error.field}", error.message.split(": ", 1)[-1]) from error
        for entry in pipeline.gather:
            _check_gather_step(entry, f"{pipeline.source}.gather")
    for analysis in pipelines.analyses:
        if analysis.name not in (known := analysis_names()):
            raise ConfigurationError("analyses", f"no analysis named {analysis.name} (known: {', '.join(known)})")

    cameras = set(list_cameras())
    for rule in pipelines.rules:
        for camera in sorted(rule.cameras - cameras):
            names = ", ".join(sorted(cameras))
            raise ConfigurationError(f"{rule.source}.cameras", f"no camera named {camera} (known: {names})")
