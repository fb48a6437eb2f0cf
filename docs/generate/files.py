"""List the keys of files and of settings that are mappings, from the models that read them."""

import inspect
import json
from collections.abc import Iterator
from typing import Literal, get_args, get_origin

from pydantic import BaseModel
from pydantic.fields import FieldInfo

from docs.generate.annotations import list_choices, list_types
from docs.generate.markdown import format_code, format_table, format_text, join_blocks
from payloads.lsst_pipeline.butler_payload import ButlerPipeline
from payloads.lsst_pipeline.payload import LsstPipeline
from rapid.alerts.receivers import Receiver
from rapid.alerts.rules import AlertRule
from rapid.coordination.control.models import ControlState
from rapid.definitions.pipeline.declarations import ScheduledAnalysis
from rapid.definitions.pipeline.models import Pipeline, Rule, ValueCondition
from rapid.ingest.files import FileRule
from rapid.outside.kafka.models import KafkaConfig
from rapid.outside.telemetry.models import TelemetryConfig
from replay.checking.tolerances import Tolerances
from replay.injection.kinds import FAULT_KINDS
from replay.playing.faults import Await, PayloadFault, ProcessFault, RawFault
from replay.simulated.plan import NightPlan

Model = type[BaseModel]

MODELS_BY_HEADING: dict[str, tuple[Model, ...]] = {
    "Pipelines": (Pipeline,),
    "Rules for pipelines": (Rule, ValueCondition),
    "Scheduled analyses": (ScheduledAnalysis,),
    "Settings of `lsst_pipeline`": (LsstPipeline.Config,),
    "Settings of `butler_pipeline`": (ButlerPipeline.Config,),
    "Alert rules": (AlertRule,),
    "Receivers": (Receiver,),
    "Control state": (ControlState,),
    "Kafka": (KafkaConfig,),
    "Telemetry": (TelemetryConfig,),
    "Rules for other files": (FileRule,),
    "Plans": (NightPlan,),
    "Tolerances": (Tolerances,),
    "Faults of the system": (*get_args(RawFault), PayloadFault, *get_args(ProcessFault), Await),
}
"""The models of each section. Those of their fields follow them."""


def render() -> str:
    """Return a section for each kind of file, with a table for each mapping in it."""
    blocks = []
    for heading, models in MODELS_BY_HEADING.items():
        blocks.append(f"## {heading}")
        described: set[Model] = set()
        for model in models:
            blocks += _describe(model, described, keys=[])
    rows = (
        (
            format_code(name),
            format_text(kind.strength),
            *("{:g} to {:g}".format(*r) for r in (kind.usual, kind.allowed)),
        )
        for name, kind in FAULT_KINDS.items()
    )
    blocks += ["## Faults in real frames", format_table(("`--fault`", "Strength", "Drawn from", "Allowed"), rows)]
    return join_blocks(blocks)


def _describe(model: Model, described: set[Model], *, keys: list[str]) -> Iterator[str]:
    if model in described:
        return
    described.add(model)
    fields = {name: field for name, field in model.model_fields.items() if not field.exclude}
    title = ", ".join(map(format_code, keys))
    if "kind" in fields and get_origin(fields["kind"].annotation) is Literal:  # It selects this model among others.
        title = f"`kind: {get_args(fields.pop('kind').annotation)[0]}`"
    yield title and f"### {title}"
    yield format_text(inspect.cleandoc(model.__doc__ or "").partition("\n\n")[0])
    keys_by_model: dict[Model, list[str]] = {}
    for name, field in fields.items():
        for part in list_types(field.annotation):
            if issubclass(part, BaseModel):
                keys_by_model.setdefault(part, []).append(name)
    rows = ((format_code(name), _format_default(field), _explain(field)) for name, field in fields.items())
    yield format_table(("Key", "Default", "Description"), rows)
    for part, names in keys_by_model.items():
        if not any(part in models for models in MODELS_BY_HEADING.values()):
            yield from _describe(part, described, keys=names)


def _explain(field: FieldInfo) -> str:
    sentences = [format_text(field.description)]
    if choices := list(list_choices(field.annotation)):
        sentences.append(f"Values: {', '.join(map(format_code, choices))}.")
    if not field.description and any(issubclass(part, BaseModel) for part in list_types(field.annotation)):
        sentences.append("Its keys are listed below.")
    return " ".join(filter(None, sentences))


def _format_default(field: FieldInfo) -> str:
    if field.is_required():
        return "required"
    value = field.default
    if isinstance(value, str):
        return format_code(getattr(value, "value", value))
    return format_code(json.dumps(value)) if isinstance(value, int | float | tuple) and value != () else ""
