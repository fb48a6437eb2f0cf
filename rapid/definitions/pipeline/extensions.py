"""Resolve the pipelines that extend others."""

from collections.abc import Mapping, Sequence
from typing import Any

from pydantic import ValidationError

from rapid.base.text.known_names import suggest_names
from rapid.base.text.validation_errors import format_first_error
from rapid.definitions.pipeline.declarations import merge_gather_steps
from rapid.definitions.pipeline.models import NEEDS_AFTERBURNER, Pipeline, Step
from rapid.errors import ConfigurationError


def resolve_pipeline(
    definitions: Sequence[Pipeline], by_name: Mapping[str, Sequence[Pipeline]], extenders: Sequence[str] = ()
) -> Pipeline:
    """Return the complete pipeline for the definitions of one name.

    Parameters
    ----------
    definitions
        The first has priority. If it extends its own name, it extends the next one.
    by_name
        The definitions of all names.
    extenders
        The names that are being resolved, and have led to this one.

    Raises
    ------
    ConfigurationError
        Raised, naming the file, for an unknown base, a cycle, or a result that is no valid pipeline.
    """
    own, *replaced = definitions
    if own.extends is None:
        return own

    field = f"{own.source}.extends"
    if own.extends in extenders:
        raise ConfigurationError(field, f"{' and '.join((*extenders, own.name))} extend each other")

    if own.extends_own_name and replaced:
        return _merge(resolve_pipeline(replaced, by_name, extenders), own)
    others = by_name.keys() - {own.name}
    if own.extends not in others:
        raise ConfigurationError(field, f"no other pipeline is named {own.extends}{suggest_names(own.extends, others)}")
    return _merge(resolve_pipeline(by_name[own.extends], by_name, (*extenders, own.name)), own)


def _merge(base: Pipeline, own: Pipeline) -> Pipeline:
    fields: dict[str, Any] = dict(base)
    if not own.extends_own_name:
        del fields["rubintv_entries"]  # An entry of the menu selects only one pipeline.
    fields |= {name: getattr(own, name) for name in own.model_fields_set}
    fields |= {
        "version": own.version or f"{base.version}-extended",
        "description": own.description or base.description,
        "steps": _merge_steps(base.steps, own.steps),
        "afterburner": _merge_steps(base.afterburner, own.afterburner),
        "gather": merge_gather_steps(base.gather, own.gather),
    }
    if fields["needs"] and not fields["afterburner"]:
        raise ConfigurationError(own.source, NEEDS_AFTERBURNER)
    try:
        return Pipeline(**fields)
    except ValidationError as error:
        raise ConfigurationError(own.source, format_first_error(error)) from error


def _merge_steps(inherited: Sequence[Step], own: Sequence[Step]) -> list[Step]:
    """Return the inherited steps with changed settings. A new step goes before the next inherited one that is listed."""
    steps = list(inherited)
    inherited_payloads = {step.payload for step in inherited}
    new_steps: list[Step] = []
    for step in own:
        if step.payload not in inherited_payloads:
            new_steps.append(step)
            continue
        index = [other.payload for other in steps].index(step.payload)
        changed = step.model_copy(
            update={"config": steps[index].config | step.config, "required": steps[index].required or step.required}
        )
        steps[index : index + 1] = [*new_steps, changed]
        new_steps = []
    return steps + new_steps
