"""The features of the stars' flux."""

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
