"""Group the grid areas that are worse than the best part of the field into regions, and describe where they are.

A loss is the fraction of the effective exposure time that is lost, relative to the best part of the field.
"""

import numpy as np

from payloads.quality.area_grid import ARE_AREAS_ADJACENT, Array
from payloads.verdict.features.areas import AreaFactors, AreaMeasurements, Mask
from payloads.verdict.features.groups.record import round_estimate
from payloads.verdict.features.groups.regions import Region, RegionKind
from rapid.definitions.camera.models import Camera

MIN_LOSS = 0.005
"""Minimum loss of a region that is recorded. Streaks are always recorded."""
MIN_DETECTION_SHARPNESS = 0.5
"""Value of `AreaFactors.sharpness` below which faint stars are not detected. Stars missing nearby count as blurred."""
STAR_COUNT_SIGMA = 0.8
"""Standard deviation of the number of stars that look faint, wide or missing by chance."""
CENTRE = "in the centre"


def find_regions(
    areas: AreaMeasurements,
    factors: AreaFactors,
    camera: Camera,
    *,
    explained: Array,
    saturated: Array,
    has_trails_or_doubles: Mask,
) -> dict[RegionKind, Region]:
    """Return the regions with a loss. Each area counts for one kind only.

    Parameters
    ----------
    explained, saturated, has_trails_or_doubles : ndarray of shape (n_detectors,)
        The fraction of a CCD that is empty on purpose, the fraction that is
        saturated, and whether many of its sources are trails or doubles.
    """
    loss = 1.0 - factors.depth
    if not loss.any():
        return {}
    is_masked, masked_fraction = factors.good_pixel_fraction < 1.0, 1.0 - factors.good_pixel_fraction.mean(axis=1)
    n_missing = (areas.n_expected - areas.n_found).sum(axis=1)
    has_smears = has_trails_or_doubles | (areas.n_smeared.sum(axis=1) > 0.7 * n_missing + 0.5)
    is_blurred = (factors.sharpness < np.minimum(factors.flux_ratio, factors.found_fraction)) | has_smears[:, None]
    is_blurred |= _dilate(factors.sharpness < MIN_DETECTION_SHARPNESS) & (
        factors.found_fraction < factors.flux_ratio**2
    )
    is_disturbed = _dilate(is_masked | factors.is_shadow | (factors.sky_darkness < 0.7))
    # Stars at the edge of missing data, a shadow or a glow are measured badly, so these kinds include the adjacent areas.
    pixel_and_sky_kinds: list[tuple[RegionKind | None, Mask]] = [
        (RegionKind.SATURATED, is_masked & (saturated > 0.3 * masked_fraction)[:, None]),
        (None, is_masked & (explained > 0.9 * masked_fraction)[:, None]),
        (RegionKind.EMPTY, is_masked),
        (RegionKind.SHADOW, factors.is_shadow),
        (RegionKind.STREAK, 1.0 - factors.unstreaked_fraction > 1.0 - factors.sky_darkness + is_disturbed),
        (RegionKind.GLOW, factors.sky_darkness < 1.0),
    ]
    star_based_kinds = [
        (RegionKind.BLURRED, is_blurred),
        (RegionKind.DIMMED, factors.flux_ratio**2 < factors.found_fraction),
        (RegionKind.STARLESS, factors.found_fraction < 1.0),
    ]
    star_loss = 1.0 - factors.found_fraction * factors.flux_ratio**2 * factors.sharpness
    is_unassigned = np.ones_like(is_masked)
    mask_by_kind: dict[RegionKind, Mask] = {}
    adjacent_kinds = [(kind, _dilate(mask)) for kind, mask in pixel_and_sky_kinds if kind is not RegionKind.STREAK]
    for kind, mask in (*pixel_and_sky_kinds, *adjacent_kinds, *star_based_kinds):
        if kind is not None:
            mask_by_kind[kind] = mask_by_kind.get(kind, False) | (mask & is_unassigned)
        is_unassigned &= ~mask
    return {
        kind: _make_region(kind, loss * mask, float(((1.0 - factors.usable) * mask).mean()), areas, camera).model_copy(
            update={"star_loss": round(float((star_loss * mask).mean()), 4)}
        )
        for kind, mask in mask_by_kind.items()
        if mask.any() and (loss * mask).mean() > (0.0 if kind is RegionKind.STREAK else MIN_LOSS)
    }


def _dilate(mask: Mask) -> Mask:
    return np.asarray(mask @ ARE_AREAS_ADJACENT)


def _make_region(kind: RegionKind, loss: Array, unusable: float, areas: AreaMeasurements, camera: Camera) -> Region:
    mean_loss, n_stars = float(loss.mean()), float(areas.n_expected.sum() or np.nansum(areas.n_stars))
    is_from_stars = kind in {RegionKind.BLURRED, RegionKind.DIMMED, RegionKind.STARLESS}
    error = STAR_COUNT_SIGMA / max(n_stars, 1.0) if is_from_stars else 0.0
    if kind is RegionKind.SHADOW:  # The sky outlines a shadow better than a few stars do.
        missing_sky = np.nan_to_num(np.nanmax(areas.sky_e) - areas.sky_e) * (loss > 0.0)
        loss = missing_sky if missing_sky.any() else loss
    is_affected = loss > 0.3 * np.average(loss, weights=loss)
    names = [camera.by_id[int(number)].name for number in areas.detector[is_affected.any(axis=1)]]
    place = _describe_position(areas, loss)
    return Region(
        loss=round_estimate(mean_loss, error),
        extent=round(float(is_affected.mean()), 4),
        unusable=round(unusable, 4),
        place=f"on {' and '.join(names)}" if len(names) <= 2 < len(areas.detector) else place,
        is_central=place == CENTRE,
        detectors=tuple(names),
    )


def _describe_position(areas: AreaMeasurements, loss: Array) -> str:
    """Return where a loss is in the image of the focal plane, such as "on the left"; empty if it is everywhere."""
    right, up, radius = areas.find_centroid(loss)
    if max(abs(right), abs(up)) < 0.2:
        return CENTRE if radius < 0.7 else "at the edge" if radius > 1.25 else ""
    height, side = "top" if up > 0 else "bottom", "right" if right > 0 else "left"
    if abs(up) < 0.4 * abs(right):
        return f"on the {side}"
    return f"at the {height}" if abs(right) < 0.4 * abs(up) else f"at the {height} {side}"
