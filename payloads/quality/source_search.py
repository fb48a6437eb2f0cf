"""Find the sources of an image and their typical shape, with a background mesh that suits their size."""

import math
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.quality.morphology import Morphology, measure_morphology
from payloads.quality.sky import (
    MIN_BOX_PX,
    SkyBackground,
    SkyWorkspace,
    Sources,
    detect_sources,
    flatten_background,
    measure_sky,
)
from payloads.quality.spikes import remove_spikes
from payloads.quality.star_evidence import StarEvidence
from payloads.small_blocks import SmallBlocks

MAX_SPIKE_RATIO = 5.0
"""Ratio of hot pixels (spikes) to other sources above which undersampled sources are assumed to be hot pixels too."""
MIN_BOX_SIGMA = 8.0
"""Minimum side of a background cell in standard deviations of a star. A smaller cell includes a part of the star."""


class FoundSources(NamedTuple):
    """The sources of an image, without hot pixels, sharp cosmic rays and planets.

    Attributes
    ----------
    image : ndarray of shape (height, width), float32
        The image on which to measure them: the original, or a copy without its diffuse light.
    """

    image: NDArray[np.float32]
    sky: SkyBackground
    sources: Sources
    morphology: Morphology
    has_many_spikes: bool


def search_sources(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    *,
    factor: int,
    threshold_sigma: float,
    gain: float,
    workspace: SkyWorkspace | None = None,
    blocks: SmallBlocks | None = None,
) -> FoundSources:
    """Measure the sky, and detect and classify the sources.

    ``gain`` is in electron per unit of the image. The other parameters are those of `payloads.quality.sky`.
    """

    def search(min_box_px: float) -> FoundSources:
        sky = measure_sky(image, mask, factor=factor, min_box_px=min_box_px, workspace=workspace, blocks=blocks)
        detections = detect_sources(sky, threshold_sigma=threshold_sigma)
        if sky.level is None:
            return FoundSources(image, sky, detections, Morphology(), has_many_spikes=False)
        pixels, sky = flatten_background(image, sky) if sky.has_diffuse_light else (image, sky)
        sources = remove_spikes(detections, pixels, mask, sky)
        has_many_spikes = len(detections) - len(sources) > MAX_SPIKE_RATIO * len(sources)
        morphology = measure_morphology(StarEvidence(pixels, sky, sources, gain), mask)
        if morphology.planet is not None:
            sources = sources.select(~morphology.planet.contains(sources.x, sources.y))
        return FoundSources(pixels, sky, sources, morphology, has_many_spikes)

    fine = search(MIN_BOX_PX)
    # If no source was traced, the small cells may have absorbed large ones.
    min_box_px = MIN_BOX_SIGMA * (fine.morphology.minor_px or math.inf)
    if not fine.sky.has_diffuse_light or min_box_px <= MIN_BOX_PX:
        return fine
    coarse = search(min_box_px)
    return coarse._replace(sky=replace(coarse.sky, noise=fine.sky.noise))
