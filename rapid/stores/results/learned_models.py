"""The data models of what the verdict has learned about a camera."""

from pydantic import Field

from rapid.documents import FrozenModel
from rapid.stores.results.observer_input import Forgetting


class LearnedConfiguration(FrozenModel):
    """The baselines with which the next exposure in a filter and readout mode would be compared."""

    pipeline: str
    physical_filter: str
    readout_mode: str = Field(description="Empty for the camera's default mode.")
    fwhm: float | None = Field(description="The usual FWHM, in `fwhm_unit`; None if none has been measured.")
    fwhm_unit: str = Field(description="`arcsec`, or `px` for a camera without a pixel scale.")
    ellipticity: float | None
    clear_dimming_mag: float | None = Field(
        description="How much fainter than predicted stars are under a clear sky; None without a star catalogue."
    )
    faulty_amplifiers: list[str] = Field(description="The amplifiers whose fault is known, so that it is not new.")
    n_exposures: int = Field(description="Number of exposures of this configuration behind the usual FWHM.")
    n_nights: int
    is_pooled: bool = Field(description="Whether it has so few exposures that those of all configurations are used.")
    fwhm_by_night: dict[int, float] = Field(description="The usual FWHM of each of these nights, by day_obs.")


class LearnedField(FrozenModel):
    """The exposures whose fluxes are measured against one reference exposure, for lack of a star catalogue."""

    reference: int = Field(description="Id of the field's first exposure.")
    target: str | None
    physical_filter: str
    readout_mode: str
    n_exposures: int = Field(description="Number of its exposures that are learned from.")
    last_day_obs: int
    clear_dimming_mag: float | None = Field(
        description="How much fainter than in the reference stars are under a clear sky; None if it is unknown."
    )
    n_clear: int = Field(description="Number of exposures that define the clear level.")


class LearnedNight(FrozenModel):
    """The exposures of the sky in one night."""

    day_obs: int
    n_exposures: int = Field(description="Number of exposures that are learned from.")
    n_ignored: int = Field(description="Number of exposures that are excluded, flagged, overridden or forgotten.")


class Learned(FrozenModel):
    """What the verdict has learned about a camera. The lists of fields and nights have the newest ones first."""

    camera: str
    configurations: list[LearnedConfiguration]
    fields: list[LearnedField]
    has_more_fields: bool
    nights: list[LearnedNight]
    forgotten: list[Forgetting] = Field(description="Also those that were undone, newest first.")
