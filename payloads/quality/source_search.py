"""Find the sources of an image and their typical shape, with a background mesh that suits their size."""

import math
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.quality.morphology import Morphology, measure_morphology
from payloads.quality.sky import (
    FINEST_BOX_PX,
    MIN_BOX_PX,
    SkyBackground,
    SkyWorkspace,
    Sources,
    detect_sources,
    flatten_background,
    measure_sky,
    sky_level_at,
)
from payloads.quality.spikes import find_spikes
from payloads.quality.star_evidence import StarEvidence
from payloads.quality.white_balance import balance_colours
from payloads.small_blocks import SmallBlocks

MAX_SPIKE_RATIO = 5.0
"""Ratio of hot pixels (spikes) to other sources above which undersampled sources are assumed to be hot pixels too."""
MIN_BOX_SIGMA = 8.0
"""Minimum side of a background cell in standard deviations of a star. A smaller cell includes a part of the star."""
FADED_RADIUS_PX, MAX_FADED_FRACTION = 2.0 * FINEST_BOX_PX / MIN_BOX_SIGMA, math.exp(-2.0)
"""Two standard deviations of the widest star for the finest cells, and the level of a Gaussian there."""
N_RING_POINTS = 12


class FoundSources(NamedTuple):
    """The sources of an image, without hot pixels, sharp cosmic rays and planets.

    Attributes
    ----------
    image : ndarray of shape (height, width), float32
        The image on which to measure them: the original, or a copy without its diffuse light and with grey stars.
    spikes
        The detections that were taken for hot pixels or cosmic rays. Undersampled stars can be among them.
    """

    image: NDArray[np.float32]
    sky: SkyBackground
    sources: Sources
    morphology: Morphology
    has_many_spikes: bool
    spikes: Sources


def _select_compact(sources: Sources, image: NDArray[np.float32], sky: SkyBackground) -> Sources:
    """Return the sources that have faded within the distance at which the widest star of the finest mesh has."""
    angles = np.arange(N_RING_POINTS) * 2 * np.pi / N_RING_POINTS
    radii_px = np.array([0.0, *[FADED_RADIUS_PX] * N_RING_POINTS])
    columns = round_to_index(sources.x[:, None] + radii_px * np.cos([0.0, *angles])).clip(0, image.shape[1] - 1)
    rows = round_to_index(sources.y[:, None] + radii_px * np.sin([0.0, *angles])).clip(0, image.shape[0] - 1)
    light = image[rows, columns] - sky_level_at(sky, sources.x, sources.y)[:, None]
    return sources.select(light[:, 1:].mean(axis=1) < MAX_FADED_FRACTION * light[:, 0])


def _confirm_point_sources(finest: FoundSources) -> FoundSources | None:
    """Return what the finest cells have found, if its sources are narrow enough for them."""
    shapes = finest.morphology
    if shapes.is_defocused or shapes.is_trailed or not 0.0 < MIN_BOX_SIGMA * shapes.point_px <= FINEST_BOX_PX:
        return None
    return finest._replace(morphology=replace(shapes, major_px=shapes.point_px, minor_px=shapes.point_px))


def search_sources(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    *,
    factor: int,
    threshold_sigma: float,
    gain: float,
    workspace: SkyWorkspace | None = None,
    blocks: SmallBlocks | None = None,
    has_colour_filters: bool = False,
    has_compact_stars: bool = False,
) -> FoundSources:
    """Measure the sky, and detect and classify the sources.

    ``gain`` is in electron per unit of the image. If it ``has_compact_stars``, a rough nebula gets the finest cells at
    once. The other parameters are those of `payloads.quality.sky`.
    """

    def search(min_box_px: float, *, refines_rough_sky: bool = False) -> FoundSources:
        sky = measure_sky(
            image,
            mask,
            factor=factor,
            min_box_px=min_box_px,
            refines_rough_sky=refines_rough_sky,
            workspace=workspace,
            blocks=blocks,
            has_colour_filters=has_colour_filters,
        )
        detections = detect_sources(sky, threshold_sigma=threshold_sigma)
        if sky.level is None:
            return FoundSources(image, sky, detections, Morphology(), has_many_spikes=False, spikes=detections)
        pixels = image
        if has_colour_filters:
            pixels = balance_colours(image, mask, sky, detections.select(~find_spikes(detections, image, mask, sky)))
        if sky.has_diffuse_light:
            pixels, sky = flatten_background(pixels, sky)
        is_spike = find_spikes(detections, pixels, mask, sky)
        sources, spikes = detections.select(~is_spike), detections.select(is_spike)
        has_many_spikes = len(spikes) > MAX_SPIKE_RATIO * len(sources)
        if is_finest := min_box_px < MIN_BOX_PX or sky.is_refined:
            sources = _select_compact(sources, pixels, sky)
        morphology = measure_morphology(StarEvidence(pixels, sky, sources, gain), mask, may_hide_sources=not is_finest)
        if morphology.planet is not None:
            sources = sources.select(~morphology.planet.contains(sources.x, sources.y))
        return FoundSources(pixels, sky, sources, morphology, has_many_spikes, spikes)

    # The knots of a bright nebula outshine its stars. Finer cells follow them, but would break up rings and discs.
    fine = search(MIN_BOX_PX, refines_rough_sky=has_compact_stars)
    may_be_points = fine.sky.is_rough and not (fine.morphology.is_defocused or fine.morphology.is_trailed)
    if fine.sky.is_refined or may_be_points:
        if found := _confirm_point_sources(fine if fine.sky.is_refined else search(FINEST_BOX_PX)):
            return found
        if fine.sky.is_refined:
            fine = search(MIN_BOX_PX)

    # If no source was traced, the small cells may have absorbed large ones.
    min_box_px = MIN_BOX_SIGMA * (fine.morphology.minor_px or math.inf)
    if not fine.sky.has_diffuse_light or min_box_px <= MIN_BOX_PX:
        return fine
    coarse = search(min_box_px)
    if fine.morphology.is_defocused and not len(coarse.sources):  # A ring that fills the image passes for its noise.
        return search(MIN_BOX_PX)  # The workspace has been overwritten.
    return coarse._replace(sky=replace(coarse.sky, noise=fine.sky.noise))
