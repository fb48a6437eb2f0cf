"""Base classes for the pydantic models of stored, sent and configured data. All of them reject unknown fields."""

from pydantic import BaseModel, ConfigDict


class NoExtraFieldsModel(BaseModel):
    """A model that rejects unknown fields."""

    model_config = ConfigDict(extra="forbid")


class FrozenModel(NoExtraFieldsModel):
    """An immutable model that rejects unknown fields."""

    model_config = ConfigDict(frozen=True)


class FiniteFrozenModel(FrozenModel):
    """An immutable model that rejects unknown fields, NaN and infinity."""

    model_config = ConfigDict(allow_inf_nan=False)
