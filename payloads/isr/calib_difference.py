"""Measure how two calibs of a kind differ, and which of them an image of the sky supports.

If the new calib is right, an image that was calibrated with the old one shows their difference. The difference is split
into single pixels, patches, a curved part and a tilt, because the sky hides each in another way: by noise, by stars, by
nebulae and by its gradient. No image can show an even level, which looks like more sky.
"""

import math
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np

from payloads import quantiles
from payloads.isr.pixel_sample import (
    SHARPENED_VARIANCE,
    Sample,
    SampledCalibs,
    SampleGrid,
    fit_plane,
    measure_mean_square,
    measure_median,
    measure_scatter,
)

MAX_CELLS = 128
"""Number of cells along each axis in which two calibs are compared. It resolves the shadows of dust."""

SMOOTHING_FRACTION = 1 / 16
"""Standard deviation of the Gaussian that separates patches from the smooth part, as a fraction of the image's side."""

MIN_FEATURE_SIGMA = 5.0
"""Significance from which a pixel or a patch of the difference is more than the noise of the calibs."""
MIN_CHANGED_PIXELS = 10
MIN_SOURCE_SIGMA = 3.0

PATCH_WEIGHT = 4.0
"""Weight of the patches' mean square. Unlike noise they do not average out in a star, and no background fit removes them."""

MIN_DECISION_SIGMA = 3.0
MIN_DECISIVE_FRACTION = 0.05
"""Fraction of the difference that the sky must show clearly for a decision."""

MAX_SKY_GRADIENT = 0.1 / math.sqrt(12)
"""The rms of a gradient of 10 % across the field, as from the Moon or a town, relative to the level of the sky."""
EVEN_SKY_FRACTION = 0.2
"""Fraction of a tilt that may remain in an even sky. A gradient seldom matches a tilt so well in size and direction."""


class _Parts(NamedTuple):
    """The parts of an image of cells, about its mean. They are NaN where a cell is."""

    tilt: Sample
    curved: Sample
    patches: Sample


class _Vote(NamedTuple):
    """What the sky says of one part of the difference.

    Attributes
    ----------
    weight
        The part's mean square [electron squared].
    amplitude, error
        How strongly it shows with the old calib: 1 if the new one is right, and 0 if the old one is.
    """

    weight: float = 0.0
    amplitude: float = 0.5
    error: float = math.inf

    @property
    def expected_gain(self) -> float:
        """By how much the new calib is expected to lower the mean square error.

        The error is doubled, because the structure of the sky is far from Gaussian.
        """
        log_odds = (self.amplitude - 0.5) / (2.0 * self.error) ** 2
        return self.weight * math.tanh(log_odds / 2.0)

    def supports(self, *, is_better: bool) -> bool:
        """Return whether it clearly says that the new calib is better, or that it is not."""
        is_clear = min(abs(self.amplitude - 0.5), 0.5) > MIN_DECISION_SIGMA * self.error
        return is_clear and (self.amplitude > 0.5) == is_better


@dataclass(frozen=True)
class CalibDifference:
    """What an old calib leaves in an image if a new one is right.

    Attributes
    ----------
    pixels
        In electrons, or for flats as a fraction of the sky.
    level_rise
        By how much the new calib is further from zero than the old one, all over the image [electron]. Light only adds
        charge, so a series that comes closer to zero is not in doubt.
    """

    grid: SampleGrid
    pixels: Sample
    is_relative: bool
    level_rise: float = 0.0

    @classmethod
    def between(cls, grid: SampleGrid, kind: str, *, new: SampledCalibs, old: SampledCalibs) -> "CalibDifference":
        """Return the difference of two sets of corrections that have other calibs of one kind."""
        if kind == "flat":
            ratio = new.response / old.response
            levels = _measure_colour_levels(ratio)
            ratio /= np.where(levels > 0, levels, np.float32(1))
            return cls(grid, np.asarray(ratio - 1, dtype=np.float32), is_relative=True)

        new_offset, old_offset = new.offset, old.offset
        pixels = new_offset - old_offset
        if abs(measure_median(new_offset)) <= abs(measure_median(old_offset)):
            return cls(grid, pixels, is_relative=False)
        low, high = quantiles.percentiles(_smooth(_fill(grid.measure_levels(pixels))), 5, 95)
        return cls(grid, pixels, is_relative=False, level_rise=max(low, -high, 0.0))

    @cached_property
    def _levels(self) -> Sample:
        return self.grid.measure_levels(self.pixels)

    @cached_property
    def _parts(self) -> _Parts:
        tilt, curved, patches = _split(self._levels)
        return _Parts(tilt, curved, patches * (np.abs(patches) > MIN_FEATURE_SIGMA * measure_scatter(patches)))

    @property
    def smooth_variance(self) -> float:
        """The variance of the smooth part, as from a shadow or from stray light."""
        return measure_mean_square(self._parts.tilt + self._parts.curved)

    @property
    def patch_variance(self) -> float:
        """The mean square of the significant patches, as from dust."""
        return measure_mean_square(self._parts.patches)

    def is_shown_by(self, image: Sample, *, level_tolerance_e: float) -> bool | None:
        """Return whether a sky image that was calibrated with the old calib supports the new one; None if it cannot tell."""
        sky = _measure_colour_levels(image)
        sky_e = max(float(sky.mean()), 0.0)
        scale = sky_e if self.is_relative else 1.0
        image = image - sky
        levels = self.grid.measure_levels(image)
        if np.isfinite(levels + self._levels).mean() < 0.5:
            return None

        shown = _split(_mask_sources(levels, scale * self._levels))
        patch_vote = _vote_on_cells(scale * self._parts.patches, shown.patches)
        patch_vote = patch_vote._replace(weight=PATCH_WEIGHT * patch_vote.weight)
        pixel_vote = _vote_on_pixels(scale * self.grid.sharpen(self.pixels), self.grid.sharpen(image))
        fine_weight = patch_vote.weight + pixel_vote.weight
        votes = (
            _vote_on_tilt(scale * self._parts.tilt, shown, sky_e=sky_e, fine_weight=fine_weight),
            _vote_on_cells(scale * self._parts.curved, shown.curved),
            patch_vote,
            pixel_vote,
        )

        unseen = max(self.level_rise - level_tolerance_e, 0.0) ** 2
        is_better = sum(vote.expected_gain for vote in votes) > unseen
        supports = [vote.weight * vote.supports(is_better=is_better) for vote in votes]
        if self.is_relative and sum(supports[:2]) < fine_weight:
            del supports[:2]  # A nebula can imitate them, and must not outvote dust that the sky is too dark to show.
        total = sum(vote.weight for vote in votes) + unseen
        return is_better if sum(supports) > MIN_DECISIVE_FRACTION * total else None


def _measure_colour_levels(sample: Sample) -> Sample:
    """Return a row with the medians of the even and of the odd columns, which differ in a colour sensor."""
    levels = np.array([measure_median(sample[::4, first::2]) for first in (0, 1)], dtype=np.float32)
    return np.tile(levels, sample.shape[1] // 2)


def _fill(levels: Sample) -> Sample:
    return np.where(np.isfinite(levels), levels, np.float32(measure_median(levels)))


def _smooth(levels: Sample) -> Sample:
    sigma_y, sigma_x = (SMOOTHING_FRACTION * side for side in levels.shape)
    return np.asarray(cv2.GaussianBlur(levels, (0, 0), sigma_x, sigmaY=sigma_y), dtype=np.float32)


def _split(levels: Sample) -> _Parts:
    is_valid = np.isfinite(levels)
    if not is_valid.any():
        return _Parts(levels, levels, levels)

    # A plane is taken out first, because smoothing would turn a gradient into patches along the edges.
    rest = levels.copy()
    rest[is_valid] -= fit_plane(levels[is_valid], is_valid)
    patches = rest - _smooth(np.asarray(cv2.medianBlur(_fill(rest), 3), dtype=np.float32))
    tilt, curved = levels - rest, rest - patches
    return _Parts(tilt - tilt[is_valid].mean(), curved - curved[is_valid].mean(), patches)


def _mask_sources(levels: Sample, difference: Sample) -> Sample:
    """Return the levels of an image with NaN in the cells that stand out with the old calib and with the new one."""
    levels = levels + np.float32(0) * difference
    for _ in range(2):  # Bright sources hide the faint ones from the first pass.
        with_old, with_new = _split(levels).patches, _split(levels - difference).patches
        scatter = min(measure_scatter(with_old), measure_scatter(with_new))
        levels[np.minimum(with_old, with_new) > MIN_SOURCE_SIGMA * scatter] = np.nan
    return levels


def _vote_on_tilt(tilt: Sample, shown: _Parts, *, sky_e: float, fine_weight: float) -> _Vote:
    """Vote for a calib if it makes the sky more even than the other one could under any usual gradient.

    Only the size of the remaining gradient counts, so the vote stays the same when the field is turned. A small tilt could
    be cancelled. It counts only if the calibs have the same dust and pixels, so that nothing else can tell them apart.
    """
    weight = measure_mean_square(tilt)
    size = math.sqrt(weight)
    tolerance = (size - MAX_SKY_GRADIENT * sky_e) / 2
    if fine_weight < MIN_DECISIVE_FRACTION * weight:
        tolerance = max(tolerance, EVEN_SKY_FRACTION * size)

    for amplitude in (0.0, 1.0):
        if np.nanstd(shown.tilt - amplitude * tilt) < tolerance:
            return _Vote(weight, amplitude, max(measure_scatter(shown.patches) / math.sqrt(weight * tilt.size), 1e-6))
    return _Vote(weight)


def _vote_on_cells(pattern: Sample, image: Sample) -> _Vote:
    """Fit a pattern to an image. The error is the scatter of the same fit to all shifted copies of what remains."""
    weight = measure_mean_square(pattern)
    is_valid = np.isfinite(pattern + image)
    template = np.where(is_valid, pattern, 0.0).astype(np.float64)
    if not (norm := float(np.sum(template**2))):
        return _Vote(weight)

    values = np.where(is_valid, image, 0.0)
    amplitude = float(np.sum(values * template)) / norm
    residual = values - (amplitude > 0.5) * template
    shifted = np.fft.irfft2(np.fft.rfft2(residual) * np.fft.rfft2(template).conj(), template.shape) / norm
    return _Vote(weight, amplitude, max(float(shifted.std()), 1e-6))


def _vote_on_pixels(pattern: Sample, image: Sample) -> _Vote:
    """Compare the pixels that have changed, such as new hot ones."""
    is_valid = np.isfinite(pattern + image)
    is_changed = is_valid & (np.abs(pattern) > MIN_FEATURE_SIGMA * measure_scatter(pattern[::4]))
    if np.count_nonzero(is_changed) < MIN_CHANGED_PIXELS:
        return _Vote()

    changes, values = pattern[is_changed], image[is_changed]
    weight = float(np.sum(changes**2)) / SHARPENED_VARIANCE / int(np.count_nonzero(is_valid))
    ratios = values / changes
    amplitude = quantiles.median(ratios)
    error = math.sqrt(math.pi / 2 / len(ratios)) * measure_scatter(ratios - amplitude)
    return _Vote(weight, amplitude, max(error, 1e-6))
