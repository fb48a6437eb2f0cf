"""Measure the extinction: how much fainter the stars are than under a clear sky, which is learned from other exposures."""

import math
import statistics
from datetime import timedelta

from payloads.verdict.baselines import (
    MIN_BASELINE_EXPOSURES,
    Baseline,
    ExposureHistory,
    find_clear_level,
    select_comparable,
)
from payloads.verdict.features.models import CATALOGUE_SYSTEM, Estimate, ExposureSetup, Features, RegionKind
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.sky_model import EXTINCTION_ERROR, predict_extinction_mag
from payloads.verdict.star_shapes import measure_displaced_fraction

THROUGHPUT_PRIOR_MAG, MAX_THROUGHPUT_OFFSET_MAG = 0.055, 0.25
"""Uncertainty of a predicted zero point, and the largest offset from it that one night's exposures can establish."""
N_THROUGHPUT_NIGHTS = 4
"""Number of recent nights among which the clearest sets the throughput. With more, a slow decline would look like cloud."""
CLEAR_PRIOR_MAG, MIN_CLEAR_SCATTER_MAG = 0.03, 0.015
"""Scatter of the zero point under a clear sky: the prior before it is measured, and its lower limit."""
NEW_CLEAREST_MAG = 0.12
"""If an exposure is brighter than all earlier ones by this much, those were cloudy. The clear level is then unknown."""
MAX_DIMMING_ERROR_MAG = 0.12
"""Maximum error of an insignificant extinction. With a larger error, the extinction counts as not measured."""
SHARPER_ERROR_MAG, WIDER_ERROR_MAG = 0.15, 0.05
"""Error of an extinction per unit change of the log FWHM since the clear exposures.

The aperture shrinks with the FWHM but the wings of stars do not, so that better seeing can look like thin cloud.
"""
MAX_DAMAGED_FRACTION = 0.1
"""Saturated or empty fraction of the field above which an exposure is not used to find the clear-sky zero point."""
MAX_CLEAR_STAR_LOSS = 0.2
"""Loss from faded, blurred or doubled stars above which an exposure is not used to find the clear-sky zero point."""


def find_clear_sky_level(features: Features, history: ExposureHistory) -> Baseline | None:
    """Return the value of `Photometry.dimming_mag` that an exposure would have under a clear sky; None if it is unknown."""
    if (photometry := features.photometry) is None:
        return None
    values = [dimming for dimming, record in _list_dimmings(features, history) if not is_damaged(record)]
    if photometry.system == CATALOGUE_SYSTEM:
        return _learn_throughput(values, features.setup, history)
    level = find_clear_level(values, latest=photometry.dimming_mag)
    return level and _with_clear_scatter(level)


def _list_dimmings(features: Features, history: ExposureHistory) -> list[tuple[Estimate, Features]]:
    """Return the other exposures whose fluxes have the same reference, with their dimmings."""
    system = features.photometry and features.photometry.system
    records = history.tonight if system == CATALOGUE_SYSTEM else history.same_field
    return [
        (record.photometry.dimming_mag, record)
        for record in select_comparable(records, features.setup.configuration)
        if record.photometry and record.photometry.system == system
    ]


def _learn_throughput(tonight: list[Estimate], setup: ExposureSetup, history: ExposureHistory) -> Baseline:
    """Return the clear-sky offset from the predicted zero point, from the recent nights and this one."""
    nights = [night for night in history.nights if night.configuration == setup.configuration]
    levels = [night.clear_dimming for night in nights if night.clear_dimming][-N_THROUGHPUT_NIGHTS:]
    established = find_clear_level([Estimate(value=level.value) for level in levels])
    centre = established.value if established is not None and established.n > 1 else 0.0
    earlier = [Estimate(value=level.value) for level in levels for _ in range(min(level.n, MIN_BASELINE_EXPOSURES))]
    level = find_clear_level(
        [value for value in (*earlier, *tonight) if abs(value.value - centre) <= MAX_THROUGHPUT_OFFSET_MAG]
    )
    return Baseline(value=centre, scatter=THROUGHPUT_PRIOR_MAG) if level is None else _with_clear_scatter(level)


def _with_clear_scatter(level: Baseline) -> Baseline:
    scatter = max(math.hypot(1.3 * level.scatter, CLEAR_PRIOR_MAG / level.n), MIN_CLEAR_SCATTER_MAG)
    return Baseline(value=level.value, scatter=scatter, n=level.n)


def measure_extinction(
    features: Features, history: ExposureHistory, level: Baseline, *, significance: float
) -> Estimate | None:
    """Return the dimming of the median star relative to the clear ``level`` [mag]; None if it is too uncertain.

    Light that a motion has moved out of the photometric aperture is not counted.
    """
    if (photometry := features.photometry) is None:
        return None
    clear = [
        record
        for dimming, record in _list_dimmings(features, history)
        if abs(dimming.value - level.value) <= 2 * level.scatter
    ]
    is_relative, value = photometry.system != CATALOGUE_SYSTEM, photometry.dimming_mag.value - level.value
    # With a catalogue, the scatter of the clear level is that of many fields and FWHMs, and includes the seeing's error.
    seeing_error = is_relative * _estimate_seeing_error(features, clear)
    error = math.hypot(
        photometry.dimming_mag.error, level.scatter, _estimate_airmass_error(features.setup, clear), seeing_error
    )
    if (is_relative and value < -NEW_CLEAREST_MAG) or (
        error > MAX_DIMMING_ERROR_MAG and abs(value) <= significance * error
    ):
        return None
    moved_mag = -2.5 * math.log10(max(1.0 - measure_displaced_fraction(features), 0.01))
    return Estimate(value=min(value, max(value - moved_mag, 0.0)), error=error)


def _estimate_seeing_error(features: Features, clear: list[Features]) -> float:
    """Return the error from a FWHM that differs from that of the clear exposures, and changes the flux in the aperture."""
    clear_fwhms = [record.psf.fwhm_arcsec.value for record in clear if record.psf]
    if features.psf is None or not clear_fwhms:
        return 0.0
    change = math.log(features.psf.fwhm_arcsec.value / statistics.median(clear_fwhms))
    return max(-change * SHARPER_ERROR_MAG, change * WIDER_ERROR_MAG)


def _estimate_airmass_error(setup: ExposureSetup, clear: list[Features]) -> float:
    """Return the error from assuming a typical extinction between an exposure and the clear ones."""
    per_airmass = predict_extinction_mag(setup.wavelength_nm)
    airmasses = [record.setup.airmass for record in clear if record.setup.airmass]
    if setup.airmass is not None:
        return EXTINCTION_ERROR * per_airmass * abs(setup.airmass - statistics.median(airmasses or [1.2]))
    # Without an airmass, assume that it changes by up to a third per hour from the nearest clear exposure.
    hours = [
        abs(setup.begin - record.setup.begin) / timedelta(hours=1)
        for record in clear
        if setup.begin and record.setup.begin
    ]
    return per_airmass * min(*hours or [1.0], 1.5) / 3.0


@cache_by_identity
def is_damaged(record: Features) -> bool:
    """Return whether lost pixels or degraded stars may have biased the photometry of an exposure."""
    regions = (record.regions.get(kind) for kind in (RegionKind.SATURATED, RegionKind.EMPTY))
    has_lost_pixels = sum(region.loss.value for region in regions if region) > MAX_DAMAGED_FRACTION
    return has_lost_pixels or record.star_loss > MAX_CLEAR_STAR_LOSS


def has_fainter_stars(record: Features, other: Features) -> bool:
    """Return whether the stars of an exposure are clearly fainter than in another one of the same field."""
    first, second = record.photometry, other.photometry
    if first is None or second is None or first.system != second.system:
        return False
    return first.dimming_mag.value > second.dimming_mag.value + NEW_CLEAREST_MAG
