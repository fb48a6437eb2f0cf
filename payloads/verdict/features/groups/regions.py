"""The features of those parts of the field that are worse than its best part."""

from enum import StrEnum

from pydantic import Field

from payloads.verdict.features.groups.record import Estimate, StoredRecord


class RegionKind(StrEnum):
    """The ways in which a part of the field can be worse than its best part.

    ``EMPTY`` has no signal. In a ``SHADOW``, stars and sky are both fainter; if ``DIMMED``, only the stars are. ``GLOW`` is
    extra background light. In a ``STARLESS`` region, known stars are missing.
    """

    SATURATED = "saturated"
    EMPTY = "empty"
    SHADOW = "shadow"
    STREAK = "streak"
    GLOW = "glow"
    BLURRED = "blurred"
    DIMMED = "dimmed"
    STARLESS = "starless"


class Region(StoredRecord):
    """A part of the field that is worse than the best part."""

    loss: Estimate = Field(description="Fraction of the whole field's effective exposure time that is lost here.")
    extent: float = Field(description="Fraction of the field that it covers.")
    unusable: float = Field(description="Fraction of the field that it makes unusable.")
    place: str = Field(default="", description='For display: "on the left".')
    star_loss: float = Field(
        default=0.0, description="The part of `loss` from stars that are fainter, wider or missing."
    )
    is_central: bool = False
    detectors: tuple[str, ...] = ()
