"""Suggest a field in place of a misspelled one. The client for scripts uses this, so it needs only pydantic."""

from collections.abc import Sequence
from typing import Any, TypeGuard, get_args

from pydantic import BaseModel

from rapid.base.text.known_names import suggest_names


def describe_unknown_field(location: Sequence[int | str], model: type[BaseModel] | None) -> str:
    """Return the reason for refusing the field at a location within a model."""
    return f"there is no such field{suggest_names(str(location[-1]), _list_fields_at(model, location[:-1]))}"


def _list_fields_at(model: type[BaseModel] | None, location: Sequence[int | str]) -> list[str]:
    """Return the field names of the nested model at a location within a model."""
    models = [model] if model is not None else []
    for part in location:
        field_annotations = [
            candidate.model_fields[part].annotation for candidate in models if part in candidate.model_fields
        ]
        models_with_this_tag = [
            candidate
            for candidate in models
            if any(part in get_args(field.annotation) for field in candidate.model_fields.values())
        ]
        models = (
            [inner_model for annotation in field_annotations for inner_model in _find_models(annotation)]
            if field_annotations
            else models_with_this_tag or models
        )
    return list(models[0].model_fields) if models else []


def _find_models(annotation: Any) -> list[type[BaseModel]]:
    """Return the models in an annotation like ``tuple[Threshold, ...] | None``."""
    if is_model_class(annotation):
        return [annotation]
    return [model for argument in get_args(annotation) for model in _find_models(argument)]


def is_model_class(annotation: object) -> TypeGuard[type[BaseModel]]:
    """Return whether an annotation is the class of a model."""
    return isinstance(annotation, type) and issubclass(annotation, BaseModel)
