"""Predict the background that an exposure may have without a fault, from the other exposures of the night.

Every other exposure gives a prediction, with allowances for all that may raise the background legitimately: the moon, the
airmass, a longer exposure, another field, and slow changes of the sky.
"""

import math
import statistics
from bisect import bisect
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from payloads.verdict.features.models import Background, Features

MOON_EXPONENT = 1.5
"""Power of the predicted growth of moonlight that is allowed, because haze scatters more of it than the model has."""
HOURLY_SKY_GROWTH, HOURLY_GROWTH_WITHOUT_MOON = 1.15, 3.0
"""Factor by which airglow and light pollution may grow in an hour, and the factor if the moon's position is unknown."""
OTHER_FIELD_RATIO = 3.0
"""Factor by which another field may raise the background and its variance, through faint nebulae or a town's light."""
MIN_NOISE_E = 3.0
"""Minimum true noise of a pixel [electron]. It limits how much variance a rise of the level adds, whatever the gain is."""
N_END_EXPOSURES = 5
"""Number of exposures at an end of a series that show its state before a lasting fault, or after it."""


class ExpectedBackground(NamedTuple):
    """The highest background that is no fault.

    Attributes
    ----------
    level_e, variance
        The level and the variance of a pixel.
    variance_at_level
        The variance that the exposure's own level explains.
    """

    level_e: float
    variance: float
    variance_at_level: float


def find_best_lasting(values: Mapping[int, float], position: int) -> float:
    """Return the usual value of a quantity that faults raise, however long they last.

    It is the lowest of four medians: of the whole series, of its start, of its end, and of the values before the exposure.

    Parameters
    ----------
    values
        The values by `Features.position`, oldest first.

    Examples
    --------
    >>> find_best_lasting(dict(enumerate([1.0, 1.1, 1.2, *[9.0] * 50])), 60)
    1.2
    """
    series = list(values.values())
    starts = (0, bisect(list(values), position) - N_END_EXPOSURES, len(series) - N_END_EXPOSURES)
    return min(map(statistics.median_high, (series, *(series[max(start, 0) :][:N_END_EXPOSURES] for start in starts))))


def predict_variance_at_level(sky: Background, other: Background) -> float:
    """Return the largest variance that the level of a background explains, given another one of the same camera."""
    variance, rise = (other.noise_e or 0.0) ** 2, max(sky.level_e - other.level_e, 0.0)
    # Errors of the flat grow with the square of the level.
    scaled = variance * (1.0 + rise / other.level_e) ** 2 if other.shows_sky else 0.0
    slope = max(math.sqrt(variance) / MIN_NOISE_E, 1.0) if other.includes_offset else 1.0
    return max(scaled, variance + rise * slope)


def predict_background(features: Features, others: Sequence[Features]) -> ExpectedBackground | None:
    """Return the background that an exposure may have; None if no other exposure has a measured one.

    Parameters
    ----------
    others
        Exposures of the same night, filter, readout mode and calibs, oldest first.
    """
    # Each kind of exposure has its own allowances, so the loose predictions of one must not outvote those of another.
    by_kind: dict[tuple[bool, bool], dict[int, ExpectedBackground]] = defaultdict(dict)
    for record in others:
        if (prediction := predict_from_exposure(features, record)) is None:
            continue
        if not (is_same_field := features.setup.has_same_pointing(record.setup)):
            crowding = _find_growth(
                *(item.sources.n_star_like if item.sources else None for item in (features, record))
            )
            prediction = ExpectedBackground(*(OTHER_FIELD_RATIO * crowding * value for value in prediction))
        by_kind[is_same_field, features.setup.has_similar_exposure_time(record.setup)][record.position] = prediction
    predictions = [
        [
            find_best_lasting(dict(zip(series, column, strict=True)), features.position)
            for column in zip(*series.values(), strict=True)
        ]
        for series in by_kind.values()
    ]
    return ExpectedBackground(*map(min, zip(*predictions, strict=True))) if predictions else None


def predict_from_exposure(features: Features, other: Features) -> ExpectedBackground | None:
    """Return the background that another exposure of the same field predicts; None if either has no measured noise."""
    sky, other_sky, setup, other_setup = features.background, other.background, features.setup, other.setup
    if not (sky and other_sky and sky.noise_e and other_sky.noise_e):
        return None
    longer, begin, other_begin = (
        _find_growth(setup.exposure_time_s, other_setup.exposure_time_s),
        setup.begin,
        other_setup.begin,
    )
    hours = abs((begin - other_begin).total_seconds()) / 3600.0 if begin and other_begin else 1.0
    hourly = HOURLY_SKY_GROWTH if sky.moon_ratio and other_sky.moon_ratio else HOURLY_GROWTH_WITHOUT_MOON
    brighter = (
        _find_growth(sky.moon_ratio, other_sky.moon_ratio) ** MOON_EXPONENT
        * _find_growth(setup.airmass, other_setup.airmass)
        * hourly ** min(hours, 24.0)
    )
    # Warm pixels add a variance that grows with the square of the time. Faint stars add more if they are sharper.
    psf, other_psf = features.psf, other.psf
    sharper = _find_growth(other_psf.fwhm_arcsec.value, psf.fwhm_arcsec.value) if psf and other_psf else 1.0
    noisier = (longer * sharper) ** 2
    at_level = noisier * predict_variance_at_level(sky, other_sky)
    return ExpectedBackground(
        level_e=longer * brighter * max(other_sky.level_e, other_sky.noise_e),
        variance=min(noisier * brighter * other_sky.noise_e**2, at_level),
        variance_at_level=at_level,
    )


def compare_with_clear_exposures(features: Features, clear: Sequence[Features]) -> float | None:
    """Return the sky relative to the darkest one that some exposures under a clear sky predict; None if none does.

    The exposures of the same field count if there are any, and otherwise those that are nearest in time.
    """
    ratios = {record.position: ratio for record in clear if (ratio := _compare_skies(features, record)) is not None}
    same_field = [record.position for record in clear if features.setup.has_same_pointing(record.setup)]
    if repeated := [ratios[key] for key in same_field if key in ratios]:
        return max(repeated)
    nearest = sorted(ratios, key=lambda key: abs(key - features.position))[:N_END_EXPOSURES]
    return statistics.median_high(ratios[key] for key in nearest) if nearest else None


def _compare_skies(features: Features, other: Features) -> float | None:
    """Return an upper limit on the ratio of two skies, after allowing for the moon and the airmass."""
    sky, other_sky, setup, other_setup = features.background, other.background, features.setup, other.setup
    if not (sky and other_sky and setup.has_similar_exposure_time(other_setup, max_ratio=1.05)):
        return None
    # The bias brings the ratio of the levels closer to 1, and the read noise that of the variances.
    ratios = [sky.level_e / other_sky.level_e if other_sky.shows_sky else 1.0]
    if sky.noise_e and other_sky.noise_e and other_sky.includes_offset:
        ratios.append((sky.noise_e / other_sky.noise_e) ** 2)
    darker = _find_growth(other_sky.moon_ratio, sky.moon_ratio) * math.sqrt(
        _find_growth(other_setup.airmass, setup.airmass)
    )
    return min(ratios) * darker


def _find_growth(value: float | None, other: float | None) -> float:
    return ratio if value and other and (ratio := value / other) > 1.0 else 1.0
