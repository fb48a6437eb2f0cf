"""The signatures of slow drifts. No single exposure shows them, because the baselines drift too."""

import math
import statistics
from collections.abc import Sequence
from datetime import datetime, timedelta

import numpy as np

from payloads.gaussian import MAD_TO_SIGMA
from payloads.verdict.baselines import MAX_GOOD_FWHM_RATIO, BaselineQuantity
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.features.models import CATALOGUE_SYSTEM
from payloads.verdict.formatting import format_mag, format_percent
from payloads.verdict.signatures.finding import Finding, make_evidence, register_signature_test

MIN_DRIFT_EXPOSURES, MIN_DRIFT_TIME = 12, timedelta(hours=1)
MIN_DRIFT_TO_SCATTER = 5.0
"""Minimum growth in units of the scatter about the trend. It is above 3, because seeing is correlated over time."""
N_NIGHTS, MIN_THROUGHPUT_DRIFT_MAG = 5, 0.1
"""Number of nights at either end that are compared, and the minimum decline of the zero point between them."""


@register_signature_test(CauseKind.FOCUS_DRIFT)
def find_focus_drift(comparison: BaselineComparison) -> Finding | None:
    """Find that the FWHM has grown steadily since the start of the night, or since the last focus sweep."""
    budget, now = comparison.budget, comparison.setup.begin
    if budget is None or budget.is_fitted or now is None:
        return None  # The fit of the optics measures the focus directly.
    sweeps = [
        record.position for record in comparison.select_earlier(comparison.history.tonight) if record.setup.is_defocused
    ]
    epoch_start = comparison.features.position - comparison.features.exposure_id
    sweeps += [epoch_start + sweep.points[-1].exposure_id for sweep in comparison.focus.sweeps]
    last_sweep = max(sweeps, default=-1)
    read_delivered = BaselineQuantity.LOG_REMAINDER.value.read
    read_zenith = BaselineQuantity.LOG_ZENITH_REMAINDER.value.read
    points = [
        (record.setup.begin, delivered, zenith)
        for record in (*comparison.select_earlier(comparison.comparable_exposures_tonight), comparison.features)
        if record.setup.begin is not None
        and record.position > last_sweep
        and (delivered := read_delivered(record)) is not None
        and (zenith := read_zenith(record)) is not None
    ]
    if (drift := _measure_drift(points)) is None or points[-1][0] != now:
        return None
    ratio, scatter = drift
    return Finding(
        variant="night" if _measure_drift(points[:-1]) is None else "known",  # The action is given once.
        values={"growth": format_percent(ratio - 1.0), "since": f"{points[0][0]:%H:%M} UTC"},
        evidence=(make_evidence("FWHM relative to the start of the series", ratio, ratio * scatter),),
        loss=1.0 - 1.0 / ratio**2,
    )


def _measure_drift(points: Sequence[tuple[datetime, float, float]]) -> tuple[float, float] | None:
    """Return the growth factor and the scatter of the log FWHM, as delivered and at the zenith; None without a drift."""
    if len(points) < MIN_DRIFT_EXPOSURES or points[-1][0] - points[0][0] < MIN_DRIFT_TIME:
        return None
    _, *series = zip(*points, strict=True)
    if any(values[-1] - min(values) < math.log(MAX_GOOD_FWHM_RATIO) for values in series):
        return None  # No fitted growth is larger than that from the lowest value to the last.
    hours = np.array([(point[0] - points[-1][0]) / timedelta(hours=1) for point in points])
    # The FWHM of a setting target grows with the airmass, so the growth must show both as delivered and at the zenith.
    growth, scatter = min(_fit_trend(hours, np.array([point[index] for point in points])) for index in (1, 2))
    is_drift = growth >= max(math.log(MAX_GOOD_FWHM_RATIO), MIN_DRIFT_TO_SCATTER * scatter)
    return (math.exp(growth), scatter) if is_drift else None


def _fit_trend(hours: np.ndarray, values: np.ndarray) -> tuple[float, float]:
    """Return the growth along a Theil-Sen line, limited to that of the last value, and the scatter about the line."""
    first, second = np.triu_indices(len(hours), k=1)
    span = hours[second] - hours[first]
    slope = float(np.median((values[second] - values[first])[span > 0] / span[span > 0]))
    residuals = values - slope * hours
    fitted_end = float(np.median(residuals))
    # The line may be steep because of a refocusing, and then passes far below all values at the start of the series.
    fitted_start = max(fitted_end + slope * float(hours[0]), float(values.min()))
    return min(fitted_end, float(values[-1])) - fitted_start, MAD_TO_SIGMA * float(
        np.median(np.abs(residuals - fitted_end))
    )


@register_signature_test(CauseKind.THROUGHPUT_DRIFT)
def find_throughput_drift(comparison: BaselineComparison) -> Finding | None:
    """Find that the clear-sky zero point has declined. It is reported once a night for each filter."""
    photometry = comparison.features.photometry
    if (
        photometry is None
        or photometry.system != CATALOGUE_SYSTEM
        or any(record.photometry for record in comparison.select_earlier(comparison.comparable_exposures_tonight))
    ):
        return None
    levels = [
        (night.day_obs, night.clear_dimming.value)
        for night in comparison.history.nights
        if night.configuration == comparison.setup.configuration and night.clear_dimming is not None
    ]
    if len(levels) < 2 * N_NIGHTS:
        return None
    # The run of consecutive nights with the highest throughput is taken as the state after the last mirror cleaning. It
    # is compared with the clearest of the recent nights, so that cloudy nights do not look like a decline.
    runs = [levels[index : index + N_NIGHTS] for index in range(len(levels) - N_NIGHTS + 1)]
    best = min(runs, key=lambda run: statistics.median(value for _, value in run))
    decline = min(value for _, value in runs[-1]) - statistics.median(value for _, value in best)
    if decline < MIN_THROUGHPUT_DRIFT_MAG:
        return None
    since = datetime.strptime(f"{best[N_NIGHTS // 2][0]}+0000", "%Y%m%d%z")
    return Finding(
        values={"mag": format_mag(decline), "since": f"{since:%Y-%m-%d}"},
        evidence=(make_evidence("Decline of the clear-sky zero point", decline, unit="mag"),),
    )
