"""Base classes for the pydantic models of stored, sent and configured data."""

import os

from pydantic import VERSION, BaseModel, ConfigDict

DEFERS_BUILD = "_RAPID_DEFER_BUILD" in os.environ and tuple(map(int, VERSION.split(".")[:2])) >= (2, 14)
"""Whether a model's validator is built at its first use; see `rapid.base.runtime.process_start.with_startup`. Earlier
versions of pydantic cannot be trusted to build one that several threads need at once."""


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
