"""Classify the stars of one exposure from its features alone: rings, flat tops, trails, doubles and tails."""

from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.stars import Psf
from payloads.verdict.features.models import Features

MIN_RING_OR_TRAIL_FRACTION = 0.5
"""Fraction of the bright sources that must be rings or trails for the whole exposure to count as such."""
MAX_FLAT_KURTOSIS, MIN_FLAT_FWHM_PX = 1.93, 6.0
"""Kurtosis below which stars of at least this FWHM are out of focus, whatever the telescope. Seeing gives more than 2."""
MAX_ROUND_MOTION = 0.17
"""Stars count as round if image motion contributes at most this fraction of FWHM². That is an axis ratio of 1.2."""
N_SOURCES_FOR_DOUBLES = 100
"""Number of sources that `payloads.quality.telescope_motion` searches for doubles."""
MIN_DOUBLE_FRACTION, CHANCE_DOUBLES = 0.25, 4.0
"""Minimum fraction of the sources that appear twice, and the additional number of doubles that chance can give."""
MIN_DISPLACED_FWHM = 2.5
"""Distance of displaced light, in units of a measured FWHM, below which the ellipticity describes it."""
MIN_DISPLACED_FRACTION = 0.1
"""Fraction of the starlight in tails or secondary images that shows a motion. Steady stars give up to 0.07."""


def has_rings(features: Features) -> bool:
    """Return whether most bright sources are rings or discs."""
    return features.sources is not None and features.sources.ring_fraction >= MIN_RING_OR_TRAIL_FRACTION


def has_trails(features: Features) -> bool:
    """Return whether most bright sources are parallel trails."""
    return features.sources is not None and features.sources.trail_fraction >= MIN_RING_OR_TRAIL_FRACTION


def has_doubles(features: Features) -> bool:
    """Return whether most stars have a companion at the same distance and direction."""
    sources = features.sources
    if sources is None or sources.double_distance_arcsec is None:
        return False
    n_per_ccd = min(sources.n_sources / max(features.electronics.n_measured, 1), N_SOURCES_FOR_DOUBLES)
    return sources.double_fraction > min(MIN_DOUBLE_FRACTION + CHANCE_DOUBLES / max(n_per_ccd, 1.0), 0.5)


def read_round_kurtosis(psf: Psf | None) -> Estimate | None:
    """Return the kurtosis of round stars, unless a fit of the optics has already used it. Trails have flat tops too."""
    if psf is None or (budget := psf.budget) is None or budget.is_fitted or not psf.is_certain:
        return None
    return psf.kurtosis if budget.fraction(budget.motion) <= MAX_ROUND_MOTION else None


def has_flat_tops(features: Features) -> bool:
    """Return whether the stars are round, and flatter than seeing can make them."""
    psf = features.psf
    is_flat = psf and psf.kurtosis and psf.kurtosis.value + psf.kurtosis.error <= MAX_FLAT_KURTOSIS
    return bool(psf and is_flat and psf.fwhm_px >= MIN_FLAT_FWHM_PX and read_round_kurtosis(psf))


def is_out_of_focus(features: Features) -> bool:
    """Return whether the header or the shape of the stars shows a defocus, without any comparison."""
    return features.setup.is_deliberately_defocused or has_rings(features) or has_flat_tops(features)


def read_star_size(features: Features) -> float | None:
    """Return the diameter of rings, or else the FWHM [arcsec]."""
    diameter = features.sources.ring_diameter_arcsec if features.sources and has_rings(features) else None
    return diameter or (features.psf.fwhm_arcsec.value if features.psf else None)


def measure_displaced_fraction(features: Features) -> float:
    """Return the fraction of the starlight in tails or secondary images that the FWHM and the ellipticity miss."""
    sources, psf = features.sources, features.psf
    fwhm = psf.fwhm_arcsec.value if psf and psf.is_certain else 0.0
    is_far = sources is not None and (sources.displaced_distance_arcsec or 0.0) > MIN_DISPLACED_FWHM * fwhm
    # Rings are not searched for tails, so a value comes from the few CCDs of a mosaic that have missed the rings.
    is_missed = (is_far or (psf is not None and psf.is_lopsided)) and not has_rings(features)
    return max(sources.displaced_fraction if sources and is_missed else 0.0, 0.5 * has_doubles(features))
