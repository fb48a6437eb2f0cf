"""Compute the depth of an exposure from its stored features, as version 0.10.0 defines it."""

import math

from rapid.stores.results.migrations.progress import Document

MAX_DEPTH_MMAG = 50_000
LOSING_REGIONS = ("blurred", "dimmed", "starless")


def compute_depth_mmag(features: Document) -> int:
    """Return the value of the column ``depth_mmag``. The document lacks the fields that have their defaults."""
    if not 0.0 < (rating := _rate_reference(features)) < math.inf:
        return -4 * MAX_DEPTH_MMAG
    depth_mmag = round(min(max(2500.0 * math.log10(rating), -MAX_DEPTH_MMAG), MAX_DEPTH_MMAG))
    is_matched = features["photometry"]["system"] != (features.get("exposure_id") or -1)
    return depth_mmag if is_matched else depth_mmag - 2 * MAX_DEPTH_MMAG


def _rate_reference(features: Document) -> float:
    psf, photometry = features.get("psf"), features.get("photometry")
    noise_e = (features.get("background") or {}).get("noise_e")
    if not (psf and photometry and noise_e):
        return 0.0
    flux = 10.0 ** (-0.4 * photometry["dimming_mag"]["value"]) * (features["setup"].get("exposure_time_s") or 0.0)
    ellipticity = psf["ellipticity"]["value"] if psf.get("ellipticity") else 0.5
    return float(flux / (noise_e * psf["fwhm_px"]) * (1.0 - ellipticity) ** 2 * (1.0 - _find_star_loss(features)) ** 4)


def _find_star_loss(features: Document) -> float:
    sources, regions = features.get("sources") or {}, features.get("regions", {})
    faded = features["photometry"].get("faded")
    losses = (
        sum(regions[kind]["loss"]["value"] for kind in LOSING_REGIONS if kind in regions),
        faded["loss"]["value"] if faded else 0.0,
        sources.get("double_fraction", 0.0),
        sources.get("displaced_fraction", 0.0),
    )
    return float(max(losses))
