"""The selection of a campaign, and its answer.

A campaign is a request that processes whole nights again at low priority. It stores its results under a new run name.
"""

from typing import Annotated, Any

from pydantic import BeforeValidator, Field, model_validator

from rapid.coordination.requests.message import ExposureId, ImageTypeName, RequestModel, read_range
from rapid.definitions.exposure.identifier_parsing import parse_day, parse_days

MAX_NIGHTS = 400
"""Maximum number of nights and ranges, about a season. A longer period should be split into several campaigns."""

MAX_ITEMS = 5000
"""Maximum number of ids and ranges in a list."""

MAX_REPORTED = 300
"""Maximum number of exposures in an answer. The report of missing results has them all."""


def _read_id_or_range(value: Any) -> Any:
    """Read a range as `read_range` does; a number becomes a range of one."""
    id_range = read_range(value)
    if isinstance(id_range, int) and not isinstance(id_range, bool):
        return {"first": id_range, "last": id_range}
    return id_range


def _read_day(value: Any) -> Any:
    return parse_day(value) if isinstance(value, int | str) and not isinstance(value, bool) else value


def _read_nights(value: Any) -> Any:
    """Read one night or FIRST-LAST, in all spellings of `parse_days`."""
    if isinstance(value, str):
        first, last = parse_days(value)
        return {"first": first, "last": last}
    return _read_id_or_range(value)


DayObs = Annotated[int, BeforeValidator(_read_day)]


class NightRange(RequestModel):
    """Nights from one to another, both included."""

    first: DayObs
    last: DayObs

    @model_validator(mode="after")
    def _check_order(self) -> "NightRange":
        if self.last < self.first:
            raise ValueError(f"the last night, {self.last}, is before the first, {self.first}")
        return self

    def contains(self, day_obs: int) -> bool:
        """Return whether the range contains a night."""
        return self.first <= day_obs <= self.last


class IdRange(RequestModel):
    """Exposure ids from one to another, both included."""

    first: ExposureId
    last: ExposureId

    @model_validator(mode="after")
    def _check_order(self) -> "IdRange":
        if self.last < self.first:
            raise ValueError(f"the last exposure, {self.last}, is before the first, {self.first}")
        return self

    def contains(self, exposure_id: int) -> bool:
        """Return whether the range contains an exposure."""
        return self.first <= exposure_id <= self.last


NightOrRange = Annotated[NightRange, BeforeValidator(_read_nights)]
IdOrRange = Annotated[IdRange, BeforeValidator(_read_id_or_range)]


class CampaignSelection(RequestModel):
    """The exposures of whole nights, filtered by the other fields."""

    nights: tuple[NightOrRange, ...] = Field(
        min_length=1, max_length=MAX_NIGHTS, description='Nights and ranges: 20261120, "20261120-20261124".'
    )
    exposures: tuple[IdOrRange, ...] = Field(
        default=(), max_length=MAX_ITEMS, description="Only these ids and ranges; all if left out."
    )
    exclude: tuple[IdOrRange, ...] = Field(
        default=(), max_length=MAX_ITEMS, description="Leave out these ids and ranges."
    )
    image_types: tuple[ImageTypeName, ...] = Field(default=(), description="Only these image types; all if left out.")
    where: str = Field(
        default="",
        max_length=1000,
        description="Only exposures that meet an expression on header values and metrics of the summary: "
        "physical_filter == 'r_57' and psf_fwhm_arcsec_median > 1.2",
    )
    holes: bool = Field(default=False, description="Only detectors without a result in the run given by `of`.")
    outdated: bool = Field(
        default=False,
        exclude_if=lambda outdated: not outdated,
        description="Only exposures whose results in the run given by `of` are outdated.",
    )
    of: str = Field(
        default="prompt",
        min_length=1,
        max_length=64,
        description="Existing run whose metrics `where` uses, and in which `holes` and `outdated` look for results.",
    )
    resume: bool = Field(default=False, description="Continue an ended campaign, and try failed jobs again.")


class CampaignAnswer(RequestModel):
    """The outcome of a campaign."""

    run: str
    nights: tuple[int, ...] = ()
    n_exposures: int = Field(description="Number of selected exposures.")
    n_done: int = Field(description="Exposures with a result for every raw.")
    n_before: int = Field(
        default=0,
        description="Number of pairs of exposure and pipeline that were done before the campaign was resumed.",
    )
    n_results: int = Field(default=0, description="Number of results, one per detector, earlier ones included.")
    n_failed: int = Field(default=0, description="Number of detectors without a result.")
    not_done: dict[str, str] = Field(
        default_factory=dict, description="Missing detectors and reasons by exposure and pipeline; the first 300."
    )
