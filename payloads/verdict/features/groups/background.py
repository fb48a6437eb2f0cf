"""The features of the sky background."""

import math
from operator import not_

from pydantic import Field

from payloads.gaussian import MIN_SKY_TO_NOISE
from payloads.verdict.features.groups.record import Estimate, StoredRecord

MAX_STARLIGHT_TO_SCATTER = 2.5
"""Maximum level of unresolved stars, relative to the scatter that they add. It grows with the width of the stars."""
MIN_NEW_SPECKLES, MIN_SPECKLE_RATIO = 0.01, 3.0
"""Fraction of the pixels, and factor, by which speckles must exceed those of another exposure to be a fault."""


def find_speckle_limit(usual_fraction: float) -> float:
    """Return the fraction of speckled pixels above which an exposure is spoiled. Warm pixels are in every exposure."""
    return max(usual_fraction + MIN_NEW_SPECKLES, MIN_SPECKLE_RATIO * usual_fraction)


class BackgroundStructure(StoredRecord):
    """How uneven the background is between the areas of the field, from targets, vignetting, shadows or stray light."""

    floor_e: float = Field(description="Lower quartile of the areas' levels.")
    excess_e: float = Field(description="Mean excess of the areas' levels above `floor_e`.")
    ceiling_e: float = Field(description="Upper quartile of the areas' levels.")
    deficit: float = Field(description="Mean shortfall of the areas' levels below `ceiling_e`, as a fraction of it.")
    dark_fraction: float = Field(default=0.0, description="Fraction of the areas that a shadow would make unusable.")


class Background(StoredRecord):
    """The sky background."""

    level_e: float = Field(description="Median level per pixel. Without a bias it includes the bias level.")
    noise_e: float | None = None
    is_level_known: bool = Field(
        default=True, exclude_if=bool, description="False if another program has subtracted the sky, or nearly all."
    )
    crowding: float | None = Field(
        default=None, exclude_if=not_, description="The variance relative to that from pixel to pixel, if it is larger."
    )
    speckled_fraction: float = Field(
        default=0.0, exclude_if=not_, description="Of the pixels that are bright on their own."
    )
    dark_level_e: float | None = Field(default=None, description="Level of a dark sky in this exposure time, if known.")
    moon_ratio: float | None = Field(default=None, description="Predicted level with the moon, relative to a dark sky.")
    moon_altitude_deg: float | None = None
    sun_altitude_deg: float | None = None
    gradient: Estimate | None = Field(default=None, description="Change across a mosaic, as a fraction of the level.")
    structure: BackgroundStructure | None = None

    @property
    def shows_sky(self) -> bool:
        """Whether the level is high enough that its relative changes are those of the sky, and not of the bias."""
        return self.is_level_known and self.level_e > MIN_SKY_TO_NOISE * max(self.noise_e or 0.0, 1.0)

    @property
    def sky_e(self) -> float:
        """The level, or if that is unknown the most that the noise allows."""
        return self.level_e if self.is_level_known else (self.noise_e or 0.0) ** 2

    @property
    def level_without_stars_e(self) -> float:
        """The level without that part of its excess over the predicted sky which unresolved stars can give."""
        if not (self.crowding and self.noise_e and self.dark_level_e):
            return self.sky_e
        starlight_e = MAX_STARLIGHT_TO_SCATTER * self.noise_e * math.sqrt(1.0 - 1.0 / self.crowding)
        predicted_e = self.dark_level_e * (self.moon_ratio or 1.0)
        return min(self.sky_e, max(self.sky_e - starlight_e, predicted_e))

    @property
    def includes_offset(self) -> bool:
        """Whether the variance is below that of the level's photons: the level includes the bias, or the gain is wrong."""
        return self.noise_e is not None and self.noise_e**2 < 0.8 * self.level_e
