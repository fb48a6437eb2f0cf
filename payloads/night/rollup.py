"""A machine-readable summary of a night, as one document per night."""

import statistics
from collections import Counter
from collections.abc import Mapping

from pydantic import Field

from payloads.night.exposures import NightExposure, get_exposure_time, get_filter
from payloads.night.quality import get_reported_metrics
from payloads.night.totals import NightOfExposures
from rapid.documents import FrozenModel


class FiveNumberSummary(FrozenModel):
    """The five-number summary of a metric.

    The fields are stored names: ``least`` is the minimum, ``quarter`` the lower quartile, ``three_quarters`` the upper
    quartile, and ``most`` the maximum.
    """

    n: int
    least: float
    quarter: float
    median: float
    three_quarters: float
    most: float


class NightRollup(FrozenModel):
    """The exposure counts and metric distributions of a night."""

    camera: str
    day_obs: int
    run: str
    n_exposures: int = 0
    n_complete: int = 0
    n_partial: int = 0
    n_failed: int = Field(default=0, description="Exposures without a single finished detector.")
    n_by_type: dict[str, int] = Field(default_factory=dict)
    n_by_filter: dict[str, int] = Field(default_factory=dict, description="Number of sky exposures by filter.")
    open_shutter_s: float = Field(default=0.0, description="Sum of the exposure times of sky exposures [s].")
    first_begin: str | None = Field(default=None, description="Start of the first exposure, TAI.")
    last_begin: str | None = None
    missing_by_reason: dict[str, int] = Field(default_factory=dict, description="Detectors without a result.")
    metrics: dict[str, FiveNumberSummary] = Field(default_factory=dict)


def make_rollup(
    camera: str, day_obs: int, night: NightOfExposures[NightExposure], *, run: str, missing: Mapping[str, int]
) -> NightRollup:
    """Return the rollup of a night.

    Parameters
    ----------
    missing
        Number of detectors without a result, by reason; the most frequent reasons first.
    """
    begins = sorted(filter(None, (exposure.metadata.begin_text for exposure in night.exposures)))
    values = {
        name: [value for samples in night.get_values_by_filter(name).values() for value in samples]
        for name in get_reported_metrics()
    }
    return NightRollup(
        camera=camera,
        day_obs=day_obs,
        run=run,
        n_exposures=len(night.exposures),
        n_complete=night.n_complete,
        n_partial=night.n_partial,
        n_failed=night.n_failed,
        n_by_type=dict(sorted(Counter(exposure.image_type for exposure in night.exposures).items())),
        n_by_filter=dict(sorted(Counter(get_filter(exposure) or "none" for exposure in night.sky).items())),
        open_shutter_s=round(sum(map(get_exposure_time, night.sky)), 3),
        first_begin=begins[0] if begins else None,
        last_begin=begins[-1] if begins else None,
        missing_by_reason=dict(missing),
        metrics={name: _five_number_summary(samples) for name, samples in values.items() if samples},
    )


def _five_number_summary(values: list[float]) -> FiveNumberSummary:
    quartiles = statistics.quantiles(values, n=4, method="inclusive") if len(values) > 1 else values * 3
    return FiveNumberSummary(
        n=len(values),
        least=min(values),
        quarter=quartiles[0],
        median=quartiles[1],
        three_quarters=quartiles[2],
        most=max(values),
    )
