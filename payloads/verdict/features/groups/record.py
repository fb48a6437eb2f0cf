"""The base class of the stored features, and a measured value with its error."""

from pydantic import BaseModel, ConfigDict

from rapid.documents import DEFERS_BUILD


class StoredRecord(BaseModel):
    """A stored record. It ignores unknown fields, so that a later release can add some."""

    model_config = ConfigDict(frozen=True, extra="ignore", allow_inf_nan=False, defer_build=DEFERS_BUILD)


class Estimate(StoredRecord):
    """A measured value with its standard deviation."""

    value: float
    error: float = 0.0


def round_estimate(value: float, error: float) -> Estimate:
    """Return an estimate with the four decimals that are stored."""
    return Estimate(value=round(value, 4), error=round(error, 4))
