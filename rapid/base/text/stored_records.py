"""Read and rewrite stored records, which a later release may have written with fields that this one does not know.

Users' files and constructors do not come here, and so refuse an unknown field.
"""

from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from pydantic import BaseModel, TypeAdapter, ValidationError, ValidationInfo

_Record = TypeVar("_Record")

_TOLERANT_CONTEXT = "stored record"
_REPLACED_VALUES = "replaced values"
"""The key among a record's unknown fields of the stored values that `replace_unknown_value` has replaced."""


def read_record(model: type[_Record] | TypeAdapter[_Record], document: Any) -> _Record:
    """Return a stored record from its JSON, or from the decoded values. Unknown fields stay in it for `dump_record`.

    Raises
    ------
    ValidationError
        Raised if a known field is missing or damaged.

    Examples
    --------
    >>> from rapid.documents import FrozenModel
    >>> class Star(FrozenModel):
    ...     flux: float
    >>> star = read_record(Star, '{"flux": 1, "colour": 0.6}')
    >>> dump_record(star.model_copy(update={"flux": 2.0}))
    {'flux': 2.0, 'colour': 0.6}
    """
    validate = _choose_validator(model, is_json=isinstance(document, str | bytes))
    try:
        return validate(document, extra="forbid")  # type: ignore[no-any-return]  # It validates as the model.
    except ValidationError:
        return validate(document, extra="allow", context=_TOLERANT_CONTEXT)  # type: ignore[no-any-return]  # as above


def _choose_validator(model: Any, *, is_json: bool) -> Callable[..., Any]:
    if isinstance(model, TypeAdapter):
        return model.validate_json if is_json else model.validate_python
    return model.model_validate_json if is_json else model.model_validate  # type: ignore[no-any-return]  # a model


def replace_unknown_value(document: dict[str, Any], name: str, general: Any, info: ValidationInfo) -> dict[str, Any]:
    """Return a stored record's fields with a general value in place of an unknown one, which `dump_record` restores."""
    if info.context != _TOLERANT_CONTEXT:
        return document
    return document | {name: general, _REPLACED_VALUES: {name: document[name]}}


def has_unknown_fields(record: object) -> bool:
    """Return whether a record, or any part of it, was stored with something that this release does not know."""
    return getattr(record, "model_extra", None) is not None


def dump_record(record: BaseModel, *, exclude: set[str] | None = None) -> dict[str, Any]:
    """Return a record as JSON values for a store, with the unknown fields that it was read with."""
    document = record.model_dump(mode="json", exclude=exclude)
    if has_unknown_fields(record):
        restore_unknown_fields(record, document)
    return document


def restore_unknown_fields(source: object, document: Any) -> None:
    """Add the unknown fields of a record and of its parts to a document of the same form, which is modified."""
    if isinstance(source, BaseModel) and isinstance(document, dict):
        unknown = dict(source.model_extra or {})
        document.update(unknown.pop(_REPLACED_VALUES, {}))
        document.update(unknown)
        source = vars(source)

    if isinstance(source, Mapping) and isinstance(document, dict):
        for key, part in source.items():
            restore_unknown_fields(part, document.get(str(key)))
    elif isinstance(source, list | tuple) and isinstance(document, list):
        for part, entry in zip(source, document, strict=False):
            restore_unknown_fields(part, entry)
