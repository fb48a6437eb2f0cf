"""Rate an exposure as a photometric reference, by the flux of its matched stars and never by their number."""

import math

from payloads.verdict.features.models import Features
from payloads.verdict.identity_cache import cache_by_identity

MAX_DEPTH_MMAG = 50_000
"""Range of `measure_depth_mmag` on each side of zero, for exposures whose stars were matched."""
UNMATCHED_MMAG = -2 * MAX_DEPTH_MMAG
"""What is added to it for the others."""
SPOILING_SPECKLES = 0.02
"""Fraction of speckled pixels that lowers the rating by a factor of e. Several of them are then in each aperture."""


@cache_by_identity
def rate_reference(record: Features) -> float:
    """Return a number that grows with the signal-to-noise ratio of an exposure's stars, if they are round and intact."""
    psf, sky, photometry = record.psf, record.background, record.photometry
    if psf is None or sky is None or photometry is None or not sky.noise_e:
        return 0.0
    flux: float = 10.0 ** (-0.4 * photometry.dimming_mag.value) * (record.setup.exposure_time_s or 0.0)
    ellipticity = psf.ellipticity.value if psf.ellipticity else 0.5
    flux *= math.exp(-sky.speckled_fraction / SPOILING_SPECKLES)
    return flux / (sky.noise_e * psf.fwhm_px) * (1.0 - ellipticity) ** 2 * (1.0 - record.star_loss) ** 4


def measure_depth_mmag(record: Features) -> int:
    """Return `rate_reference` in thousandths of a magnitude, by which the store sorts the exposures of a field.

    The flux of stars that have matched no others says nothing, so such an exposure comes after all that have matched.
    """
    if not 0.0 < (rating := rate_reference(record)) < math.inf:
        return -4 * MAX_DEPTH_MMAG
    depth_mmag = round(min(max(2500.0 * math.log10(rating), -MAX_DEPTH_MMAG), MAX_DEPTH_MMAG))
    return depth_mmag if record.has_tied_photometry else depth_mmag + UNMATCHED_MMAG
