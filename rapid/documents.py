"""Base classes for the pydantic models of stored, sent and configured data."""

import os
from typing import Any, TypeVar

from pydantic import VERSION, BaseModel, ConfigDict

DEFERS_BUILD = "_RAPID_DEFER_BUILD" in os.environ and tuple(map(int, VERSION.split(".")[:2])) >= (2, 14)
"""Whether a model's validator is built at its first use; see `rapid.base.runtime.process_start.with_startup`. Earlier
versions of pydantic cannot be trusted to build one that several threads need at once."""


Scalar = float | int | str | bool | None
"""The value of a metric."""

_ModelT = TypeVar("_ModelT", bound=BaseModel)
_ABSENT = object()


class Model(BaseModel):
    """A model that ignores unknown fields."""

    model_config = ConfigDict(defer_build=DEFERS_BUILD)


class NoExtraFieldsModel(Model):
    """A model that rejects unknown fields."""

    model_config = ConfigDict(extra="forbid")


class FrozenModel(NoExtraFieldsModel):
    """An immutable model that rejects unknown fields."""

    model_config = ConfigDict(frozen=True)


class FiniteFrozenModel(FrozenModel):
    """An immutable model that rejects unknown fields, NaN and infinity."""

    model_config = ConfigDict(allow_inf_nan=False)


def from_attributes(model: type[_ModelT], source: object, /, **fields: Any) -> _ModelT:
    """Return a model with the given fields. The others are the source's attributes of the same name, if it has them."""
    for name in model.model_fields:
        if name not in fields and (value := getattr(source, name, _ABSENT)) is not _ABSENT:
            fields[name] = value
    return model(**fields)
