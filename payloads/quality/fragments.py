"""Merge the fragments into which the detection splits a wide star, a ring or a trail."""

from dataclasses import fields, replace

import numpy as np

from payloads.quality.footprints import Footprint
from payloads.quality.morphology import Morphology
from payloads.quality.sky import Sources
from payloads.quality.stars import close_pairs

MERGE_SIGMA = 2.0
"""Distance in standard deviations of a star within which two detections cannot be separate stars."""


def merge_fragments(sources: Sources, morphology: Morphology, *, block_px: int) -> Sources:
    """Return one source for each star, brightest first. ``block_px`` is the binning of the detection."""
    sources = _merge_neighbours(sources, morphology, block_px=block_px)
    return _replace_arcs(sources, morphology.ring_footprints) if morphology.ring_footprints else sources


def _replace_arcs(sources: Sources, rings: tuple[Footprint, ...]) -> Sources:
    """Replace the detections on each ring by the whole ring.

    Only the brightest arcs of a faint ring are detected. Moments that start from an arc converge on that arc.
    """
    is_arc = np.logical_or.reduce([ring.contains(sources.x, sources.y) for ring in rings])
    x, y, flux, sigma_px, major_px = np.transpose(
        [(ring.x, ring.y, ring.flux, ring.sigma_px, ring.major_px) for ring in rings]
    )
    parts = Sources(x, y, flux, sigma_px, major_px, np.zeros(len(rings), dtype=bool)), sources.select(~is_arc)
    merged = Sources(*(np.concatenate([getattr(part, column.name) for part in parts]) for column in fields(Sources)))
    return merged.select(np.argsort(-merged.flux, kind="stable"))


def _merge_neighbours(sources: Sources, morphology: Morphology, *, block_px: int) -> Sources:
    """Merge close detections. The result has their total flux, their centroid, and the size of the brightest."""
    merge_length_px = merge_width_px = MERGE_SIGMA * morphology.minor_px
    trails, angle = morphology.trails, 0.0
    if morphology.is_defocused:
        merge_length_px = merge_width_px = morphology.rings.diameter_px or merge_width_px
    elif morphology.is_trailed:
        merge_length_px, angle = trails.length_px or merge_length_px, trails.angle_rad or 0.0
        merge_width_px = MERGE_SIGMA * (trails.width_px or morphology.minor_px)
    if merge_length_px < 2.0 * block_px or merge_width_px <= 0.0 or len(sources) < 2:
        return sources
    rotated = (sources.x + 1j * sources.y) * np.exp(-1j * angle)
    pairs = np.sort(close_pairs(rotated.imag / merge_width_px, rotated.real / merge_length_px, 1.0), axis=1)
    merged_into = np.arange(len(sources))
    for brighter, fainter in sorted(pairs.tolist()):
        if merged_into[brighter] == brighter and merged_into[fainter] == fainter:
            merged_into[fainter] = brighter
    weight = np.maximum(sources.flux, 1e-30)
    flux, x, y = (
        np.bincount(merged_into, values, len(merged_into))
        for values in (weight, weight * sources.x, weight * sources.y)
    )
    surviving = np.flatnonzero(merged_into == np.arange(len(merged_into)))
    surviving = surviving[np.argsort(-flux[surviving], kind="stable")]
    return replace(
        sources.select(surviving),
        x=x[surviving] / flux[surviving],
        y=y[surviving] / flux[surviving],
        flux=flux[surviving].astype(np.float64),
    )
