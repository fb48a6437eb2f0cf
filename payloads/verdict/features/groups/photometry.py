"""The features of the stars' flux."""

import cmath
from operator import not_

from pydantic import Field

from payloads.verdict.features.groups.record import Estimate, StoredRecord

CATALOGUE_SYSTEM = 0
"""The value of `Photometry.system` for fluxes that were measured against the reference catalogue."""

MIN_OTHER_FILTER_MAG = 0.3
"""Step in flux from which exposures can have had another filter or length than is known. A smaller one misses no limit."""


class FadedStars(StoredRecord):
    """The stars that are fainter or wider than in an earlier exposure, while the others are not."""

    loss: Estimate = Field(
        description="Mean fraction of the effective exposure time that the compared stars have lost."
    )
    n_faded: int
    n_compared: int


class Placement(StoredRecord):
    """Where an exposure lies on an earlier one, by its matched stars. Lengths are fractions of the field's shorter side."""

    origin: int = Field(description="The id of the exposure to which it refers; its own if its stars match no others.")
    x: float = Field(default=0.0, description="Position of its centre.")
    y: float = Field(default=0.0, description="Position of its centre.")
    angle_rad: float = Field(default=0.0, description="Its rotation.")
    is_other_field: bool = Field(
        default=False,
        exclude_if=not_,
        description="Whether the origin has other stars than the earlier exposures with its target and coordinates.",
    )

    def place(self, offset: complex, rotation: complex) -> "Placement":
        """Return the placement of an exposure that has an offset and a rotation relative to this one."""
        turn = cmath.rect(1.0, self.angle_rad)
        centre = complex(self.x, self.y) + turn * offset
        values = {"x": centre.real, "y": centre.imag, "angle_rad": cmath.phase(turn * rotation)}
        return self.model_copy(update={name: round(value, 3) for name, value in values.items()})


class Photometry(StoredRecord):
    """The flux of the stars, corrected for the extinction of a clear sky."""

    system: int = Field(description="The flux reference: `CATALOGUE_SYSTEM`, or the id of the field's first exposure.")
    dimming_mag: Estimate = Field(description="Relative to the predicted zero point, or to that first exposure.")
    clear_sky_mag: float = Field(
        default=0.0,
        exclude_if=not_,
        description="What the airmass has taken off `dimming_mag` since the first exposure.",
    )
    best_region_mag: float = Field(default=0.0, description="Dimming of the best region, relative to `dimming_mag`.")
    range_mag: tuple[float, float] = Field(
        default=(0.0, 0.0), description="10th and 90th percentile of the CCDs' dimming, relative to their median."
    )
    same_as_filter: str | None = Field(default=None, description="Another filter that gave exactly the same fluxes.")
    faded: FadedStars | None = Field(default=None, description="None without an earlier exposure of the field.")
    placement: Placement | None = Field(default=None, exclude_if=not_, description="None with a catalogue.")
