"""Patch and validate a control state (the operators' processing settings). This module has no I/O.

A change is a JSON merge patch (RFC 7386): objects are merged, null sets a default or deletes an entry of a mapping, and any
other value replaces the old one. The whole new state is checked, first its form by the models, then whether this camera
and these pipelines allow it. Every refusal names the field by its dotted path. A *pattern* is a CCD selection expression.
"""

from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel, ValidationError

from rapid.base.text.error_wording import describe_error
from rapid.base.text.known_names import find_closest
from rapid.base.text.unknown_fields import is_model_class
from rapid.coordination.control.models import ControlState, SheddingPolicy
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import has_plausible_date
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.patterns import PatternError, check_saved_name, parse_pattern
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.errors import ConfigurationError

CWFS_PIPELINES_FIELD = f"pipelines.{ImageType.CWFS.value}"
"""The field with the pipeline of whole-camera intra-/extra-focal pairs. Both exposures of a pair need the same one."""

MAX_REASON_LENGTH = 1000
"""Maximum length of the reason for a change."""
MAX_NAME = 200
"""Maximum length of the author of a change."""


def merge(document: Mapping[str, Any], patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return a JSON document with a patch merged into it; neither is modified.

    Examples
    --------
    >>> merge({"a": {"b": 1, "c": 2}, "d": 3}, {"a": {"b": None}, "d": 4})
    {'a': {'c': 2}, 'd': 4}
    """
    merged = dict(document)
    for name, value in patch.items():
        current = merged.get(name)
        if value is None:
            merged.pop(name, None)
        elif isinstance(value, Mapping) and isinstance(current, Mapping):
            merged[name] = merge(current, value)
        else:
            merged[name] = value
    return merged


def patch_state(state: ControlState, patch: Mapping[str, Any]) -> ControlState:
    """Return a state with a patch applied, validated against the schema.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a field that does not exist or a value it cannot have.
    """
    if not isinstance(patch, Mapping):
        raise ConfigurationError("change", "must be an object of fields and values")
    _check_values(patch, ControlState)
    try:
        return ControlState.model_validate(merge(state.model_dump(mode="json"), patch))
    except ValidationError as error:
        raise _convert_validation_error(error) from None  # the cause would show the input
    except RecursionError:
        raise ConfigurationError("change", "is nested too deeply") from None


def validate_state(state: ControlState, camera: Camera, registry: PipelineRegistry) -> None:
    """Check that a camera and its pipelines allow a state.

    Raises
    ------
    ConfigurationError
        Raised, naming the field by its dotted path, for a pattern that selects no detector of this camera, a saved
        name that is taken, a pipeline that does not exist or cannot run on single images, a detector that the camera
        does not have, or an invalid exposure id.
    """
    for name, text in state.patterns.items():
        try:
            check_saved_name(name, camera)
        except PatternError as error:
            raise ConfigurationError(f"patterns.{name[:64]}", error.message) from error
        check_pattern(f"patterns.{name}", text, camera, state.patterns)
    check_pattern("pattern", state.pattern, camera, state.patterns)
    # The default load-shedding patterns are LSSTCam's. They are not checked, because other cameras skip those they lack.
    shedding_patterns = state.shedding.ladder if state.shedding.ladder != SheddingPolicy().ladder else ()
    for index, text in enumerate(shedding_patterns):
        check_pattern(f"shedding.ladder.{index}", text, camera, state.patterns)
    for image_type, pipeline in state.pipelines.items():
        check_pipeline(f"pipelines.{image_type.value}", pipeline, registry)
    if state.wavefront_pipeline is not None:
        check_pipeline("wavefront_pipeline", state.wavefront_pipeline, registry)
    if state.witness_detector is not None and state.witness_detector not in camera.by_id:
        known_ids = f"{min(camera.by_id)} to {max(camera.by_id)}"
        raise ConfigurationError(
            "witness_detector", f"{camera.name} has no detector {state.witness_detector} ({known_ids})"
        )
    for exposure_id in sorted(state.guaranteed):
        if not has_plausible_date(exposure_id):
            raise ConfigurationError("guaranteed", f"{exposure_id} is not an exposure id: day_obs * 100000 + seq_num")


def check_pattern(field: str, text: str, camera: Camera, saved_patterns: Mapping[str, str]) -> frozenset[int]:
    """Return the detectors that a pattern selects in any of its phases (the sets between which it alternates).

    Raises
    ------
    ConfigurationError
        Raised if it is not valid, or selects nothing, for this camera.
    """
    try:
        pattern = parse_pattern(text)
        n_phases = pattern.phases(camera, saved_patterns)
        selected = [pattern.detectors(camera, phase, saved_patterns) for phase in range(n_phases)]
    except PatternError as error:
        raise ConfigurationError(field, error.message) from error
    return frozenset().union(*selected)


def check_pipeline(field: str, name: str, registry: PipelineRegistry) -> None:
    """Check that a pipeline can be chosen for images.

    Raises
    ------
    ConfigurationError
        Raised if there is none of that name, or if it builds a master calibration from several exposures.
    """
    single_image_pipelines = sorted(pipeline.name for pipeline in registry.pipelines if pipeline.builds is None)
    if name not in single_image_pipelines:
        closest = find_closest(name, single_image_pipelines)
        hint = f"did you mean {closest}?" if closest else f"known: {', '.join(single_image_pipelines)}"
        raise ConfigurationError(field, f"no pipeline {name[:64]!r} runs on single images ({hint})")


def changed_fields(before: Mapping[str, Any], after: Mapping[str, Any], path: str = "") -> dict[str, tuple[Any, Any]]:
    """Return the differences between two states as JSON: old and new value by dotted path, None for a missing one.

    Examples
    --------
    >>> changed_fields({"a": {"b": 1}, "c": 2}, {"a": {"b": 5}, "c": 2})
    {'a.b': (1, 5)}
    """
    changes: dict[str, tuple[Any, Any]] = {}
    for name in sorted({*before, *after}):
        old, new = before.get(name), after.get(name)
        if isinstance(old, Mapping) and isinstance(new, Mapping):
            changes |= changed_fields(old, new, f"{path}{name}.")
        elif old != new:
            changes[f"{path}{name}"] = (old, new)
    return changes


def as_patch(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return fields by dotted path as a patch.

    Examples
    --------
    >>> as_patch({"timeouts.gather_s": 8, "pattern": "all"})
    {'timeouts': {'gather_s': 8}, 'pattern': 'all'}

    Raises
    ------
    ConfigurationError
        Raised for an empty name, and for a name that is given both a value and nested fields.
    """
    patch: dict[str, Any] = {}
    for path, value in fields.items():
        *parents, field_name = path.split(".")
        if not all([*parents, field_name]):
            raise ConfigurationError(path, "is not a field")
        node = patch
        for parent in parents:
            node = node.setdefault(parent, {})
            if not isinstance(node, dict):
                raise ConfigurationError(path, f"{parent} cannot be set both as a whole and field by field")
        if field_name in node:
            raise ConfigurationError(path, "is given twice")
        node[field_name] = value
    return patch


def _check_values(patch: Mapping[str, Any], model: type[BaseModel] | None, path: str = "") -> None:
    """Refuse values that pydantic would silently accept: a boolean for a number, and null for an unknown field."""
    for name, value in patch.items():
        is_known = name in set(ImageType) if path == "pipelines." else model is None or name in model.model_fields
        if value is None and not is_known:
            raise _make_unknown_field_error(f"{path}{name}".split("."))
        annotation = None if model is None or name not in model.model_fields else model.model_fields[name].annotation
        nested_model = annotation if is_model_class(annotation) else None
        if isinstance(value, Mapping) and (nested_model is not None or model is not None):
            _check_values(value, nested_model, f"{path}{name}.")
        elif annotation is not bool and any(
            isinstance(item, bool) for item in (value if isinstance(value, list) else [value])
        ):
            raise ConfigurationError(f"{path}{name}"[:200] or "change", "cannot be true or false")


def _convert_validation_error(error: ValidationError) -> ConfigurationError:
    """Return a model's first error, with the field's dotted path and, for an unknown name, the nearest known one."""
    first_error = error.errors(include_url=False)[0]
    parts = [str(part)[:64] for part in first_error["loc"] if part != "[key]"]
    field = ".".join(parts) or "change"
    if first_error["type"] == "extra_forbidden":
        return _make_unknown_field_error(parts)
    return ConfigurationError(field, describe_error(first_error))


def _make_unknown_field_error(parts: list[str]) -> ConfigurationError:
    known_fields = sorted(ImageType) if parts[:-1] == ["pipelines"] else _list_fields_at(parts[:-1])
    closest = find_closest(parts[-1], known_fields)
    hint = f"did you mean {closest}?" if closest else f"known: {', '.join(known_fields)}"
    return ConfigurationError(".".join(parts)[:200] or "change", f"there is no such field ({hint})")


def _list_fields_at(parents: list[str]) -> list[str]:
    model: type[BaseModel] = ControlState
    for parent in parents:
        field = model.model_fields.get(parent)
        annotation = field.annotation if field is not None else None
        if not is_model_class(annotation):
            return []
        model = annotation
    return sorted(model.model_fields)
