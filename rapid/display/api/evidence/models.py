"""Models of the evidence that the display's main page (*Now*) shows beside the verdict on an exposure's quality."""

from enum import StrEnum

from pydantic import Field

from payloads.verdict.verdict import Cause, Check
from rapid.documents import NoExtraFieldsModel


class EvidenceKind(StrEnum):
    """The kind of view that best shows the cause of a verdict."""

    CHECKS = "checks"
    """The list of quality checks with their measured values and limits."""
    STARS = "stars"
    """Cutouts of stars across the field."""
    TRANSPARENCY = "transparency"
    """A map of the transparency."""
    COMPONENTS = "components"
    """The outlines of faulty CCDs and amplifiers."""


class MapQuantity(StrEnum):
    """A quantity that can be mapped over the field."""

    FWHM = "fwhm"
    TRANSPARENCY = "transparency"


class Rectangle(NoExtraFieldsModel):
    """A rectangle in the focal plane, with y up [mm]."""

    x0_mm: float
    x1_mm: float
    y0_mm: float
    y1_mm: float


class Component(Rectangle):
    """A faulty amplifier or CCD."""

    detector_name: str
    amplifier: str | None = Field(description="Null for a whole CCD.")


class EvidenceView(NoExtraFieldsModel):
    """What to show for a verdict, and what an observer can do about it."""

    kind: EvidenceKind
    checks: list[Check]
    graded_causes: list[Cause] = Field(
        default_factory=list, description="The causes that lower the grade whatever the checks say."
    )
    components: list[Component]
    component_names: str = Field(default="", description='The components in short: "R22_S12 C00–C07".')
    amplifier_names: str = Field(default="", description="The same without whole CCDs.")
    focus_correction_um: float | None = Field(
        description="Focus change that cancels the defocus [µm]; null unless defocus is a cause and its sign is known."
    )


class FaultReport(NoExtraFieldsModel):
    """The faults of an exposure, for a message to an engineer."""

    text: str


class MapCell(Rectangle):
    """A region of the field with its measured value."""

    detector_name: str
    value: float | None


class FieldMap(NoExtraFieldsModel):
    """A quantity across the field."""

    quantity: MapQuantity
    cells: list[MapCell]
    reference_id: int | None = Field(
        default=None, description="The exposure that the transparency is relative to; null if a catalogue was used."
    )
    has_expired_details: bool = Field(
        default=False, description="Whether the cleanup has removed the values of regions that the map would use."
    )


class Stamp(NoExtraFieldsModel):
    """A postage-stamp cutout of one star."""

    row: int = Field(description="Row of the 3 x 3 grid over the field, from the top.")
    column: int
    detector: int
    detector_name: str
    x: float = Field(description="Column of the star in its CCD [px].")
    y: float = Field(description="Row of the star in its CCD [px].")
    fwhm_arcsec: float | None
    pixels: list[list[int]] = Field(description="Grey levels from 0 to 255, oriented like the mosaic, top row first.")


class StampGrid(NoExtraFieldsModel):
    """Cutouts of stars from a 3 x 3 grid over the field."""

    stamps: list[Stamp]
    side_arcsec: float = Field(description="Side length of each cutout.")
    problems: list[str] = Field(description="Errors for the CCDs whose images could not be made.")
