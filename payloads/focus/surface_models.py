"""The surface of best focus, as pages, commands and answers give it. The client imports this without numpy."""

from enum import StrEnum

from pydantic import Field

from rapid.documents import FrozenModel

_NUMBERS = (
    *("tilt_x", "tilt_x_error", "tilt_y", "tilt_y_error", "tilt_span", "tilt_span_error"),
    *("curvature", "curvature_error", "curvature_span", "depth"),
)

SURFACE_METRICS = frozenset(f"focus_{name}" for name in (*_NUMBERS, "tilt_effect", "surface_unit", "surface_note"))
"""The names of `FocusSurface.metrics`."""


class TiltEffect(StrEnum):
    """Whether a tilt matters beside the depth of focus."""

    MATTERS = "matters"
    NEGLIGIBLE = "negligible"
    UNCERTAIN = "uncertain"


class FocusPart(FrozenModel):
    """The best focus of a CCD of a mosaic, or of a ninth of a single CCD."""

    name: str
    x_mm: float = Field(description="Its centre in the focal plane.")
    y_mm: float
    width_mm: float
    height_mm: float
    offset: float = Field(description="Its best focus minus that of the surface at the centre of the field.")
    error: float


class FocusSurface(FrozenModel):
    """The surface of best focus. A positive tilt means a higher position of the focuser at the right or at the top."""

    unit: str = Field(description="That of all positions: `steps`, or `µm` for a focuser or hexapod that moves in mm.")
    tilt_x: float = Field(description="Change of best focus per mm along the focal plane's x axis.")
    tilt_x_error: float
    tilt_y: float = Field(description="The same along its y axis.")
    tilt_y_error: float
    tilt_span: float = Field(description="The difference that the tilt makes from edge to edge of the field.")
    tilt_span_error: float
    is_tilted: bool = Field(description="Whether the tilt is significant.")
    curvature: float | None = Field(description="Change of best focus per mm² of the squared distance from the centre.")
    curvature_error: float | None
    curvature_span: float | None = Field(description="The difference that it makes from the centre to the corners.")
    depth: float = Field(description="The depth of focus: the defocus that widens the stars by a factor of √2.")
    tilt_effect: TiltEffect = Field(description="A tilt `matters` if it widens the stars at the edge by 12 % or more.")
    parts: list[FocusPart]
    exposures: list[int] = Field(description="The exposures of the sweep.")
    note: str = Field(description="The result in words.")

    def metrics(self) -> dict[str, float | str | None]:
        """Return the numbers as metrics of an exposure."""
        words: dict[str, float | str | None] = {
            "focus_tilt_effect": self.tilt_effect.value,
            "focus_surface_unit": self.unit,
            "focus_surface_note": self.note,
        }
        return {f"focus_{name}": getattr(self, name) for name in _NUMBERS} | words
