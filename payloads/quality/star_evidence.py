"""Decide which sources are stars, from their shape, their significance and what the camera's stars can look like.

A *hit* is a cosmic ray or a cluster of hot pixels. Hits can agree in size and shape as stars do, and there can be any
number of them, so no count is evidence of stars. But a hit is narrow or rough, and its charge is limited.
Where one image cannot decide, the sources are measured, and the verdict asks whether they recur in another exposure.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from itertools import compress, islice
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAX_HIT_FWHM_PX, MAX_ROUGH_STAR_PX, SIGMA_TO_FWHM
from payloads.quality.cores import replace_non_finite
from payloads.quality.footprints import MIN_CONTRAST, Footprint
from payloads.quality.sky import SkyBackground, Sources, sky_level_at
from payloads.quality.spikes import NEIGHBOURS, is_narrow
from payloads.quality.stars import Stars, mark_star_locus
from payloads.quality.warm_pixels import mark_warm_pixels
from payloads.quantiles import median, medians

MAX_HIT_CHARGE_E, MAX_SINGLE_HIT_CHARGE_E = 20_000.0, 60_000.0
"""Maximum charge of the typical round hit of an image, and of any one. A particle that leaves more draws a track."""
MIN_WIDTH_RATIO = 1.4
"""Factor by which stars are wider than the typical hit of their image, and galaxies than stars. Blends reach less."""
MIN_SMOOTH_FRACTION = 0.6
"""Fraction of a resolved source's light that a median filter leaves. It leaves little of a group of hits."""
CORE_LEVEL = 0.4
"""Fraction of a source's peak above which a pixel belongs to its core."""
MIN_SKIRT, MIN_RESOLVED_SKIRT = 0.015, 0.1
"""Minimum light in the pixels around the core, relative to the peak: for a star of one pixel, and for a resolved one."""
MIN_FAINT_NARROW_ARCSEC = 1.0
"""Minimum FWHM of faint stars that are as narrow as hits. Cameras at sites with better seeing have smaller pixels."""
MIN_BRIGHT_FLUX_SIGMA, MAX_ROUND_AXIS_RATIO = 400.0, 1.2
"""Minimum flux of the brightest of them in units of a pixel's noise, and the axis ratio of round sources."""
MIN_BRIGHTNESS_RANGE = 3.0
"""Minimum flux of the brightest tenth of such stars, relative to the median source. Star counts give 7 or more."""
MAX_BLEND_FWHM_PX, MAX_SEPARATE_HITS = 3.5, 50
"""Width that touching hits can reach, and the number of detections above which some will touch."""
MAX_GROUP_FWHM_PX = 4.5
"""Width that crossing tracks and alpha particles can reach."""
MIN_LOCUS_FRACTION = 0.5
"""Fraction of the sources that the stars must exceed. Hits have all shapes, so a few of them agree by chance."""
MIN_LOCUS_STARS = 3
"""Number of sources whose common shape is no coincidence. Fewer must each look like a star."""
SINGLE_STAR_MAX_AXIS_RATIO = 2.5
"""Maximum axis ratio of a source that is judged on its own."""
N_EXAMINED = 5
"""Number of sources of one shape whose pixels are examined."""
N_EXAMINED_DETECTIONS = 100
"""Number of brightest detections that are examined in an image without stars."""
N_SEARCHED_DETECTIONS = 1000
"""Number of brightest detections among which faint rings and trails are searched for."""
MAX_SHAPE_DISTANCE = 0.25
"""Maximum distance between the footprints of two stars in the space of ln(size), e1 and e2."""
MAX_WIDE_HIT_PX, MAX_WIDE_HIT_RATIO = 1.6, 0.4
"""Maximum standard deviation of a hit in a thick CCD along its shorter axis, and relative to that of the stars."""


class _Stamp(NamedTuple):
    """The pixels around a source without the sky, the source's position among them, and its width."""

    pixels: NDArray[np.float32]
    x: float
    y: float
    sigma_px: float


class _Light(NamedTuple):
    """The light of a source.

    Attributes
    ----------
    smooth_fraction
        The fraction that remains after a median filter.
    skirt, smooth_skirt
        The level around its core relative to its peak, before and after that filter. Hot pixels have none.
    """

    charge_e: float
    smooth_fraction: float
    skirt: float
    smooth_skirt: float

    def has_skirt(self, width_px: float) -> bool:
        return self.skirt >= min(MIN_SKIRT * width_px**2, MIN_RESOLVED_SKIRT)

    @property
    def is_smooth(self) -> bool:
        return self.smooth_fraction >= MIN_SMOOTH_FRACTION and self.smooth_skirt >= MIN_RESOLVED_SKIRT

    @property
    def is_from_sky(self) -> bool:
        return self.is_smooth or (self.charge_e > MAX_HIT_CHARGE_E and self.skirt >= MIN_SKIRT)


@dataclass(frozen=True)
class StarEvidence:
    """The test for stars in one image.

    Attributes
    ----------
    gain
        Electron per unit of the image.
    scale_arcsec
        Side of a pixel on the sky; None if it is unknown.
    """

    image: NDArray[np.float32]
    sky: SkyBackground
    sources: Sources
    gain: float
    scale_arcsec: float | None = None
    _examined: dict[tuple[float, ...], _Light] = field(default_factory=dict, init=False, repr=False)

    def mark_stars(self, measured: Stars, is_candidate: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Return which candidates are stars: those of the most common shape, or else those that convince on their own."""
        is_candidate = is_candidate & ~mark_warm_pixels(measured.x, measured.y, SIGMA_TO_FWHM * measured.sigma_px)
        in_locus = self._mark_sharpest_locus(measured, is_candidate)
        locus = measured.select(in_locus)
        is_plausible = self._may_be_stars(locus, measured)
        if is_plausible and self._exceed_hits(locus):
            return in_locus

        is_single = is_candidate & self._mark_distinct(measured)
        if len(locus) >= MIN_LOCUS_STARS:
            is_single &= _measure_width(measured) > MIN_WIDTH_RATIO * min(
                median(_measure_width(locus)), MAX_HIT_FWHM_PX
            )
        for index in np.flatnonzero(is_single):
            is_single[index] = self._exceed_hits(measured.select(np.arange(len(measured)) == index))
        is_star = self._mark_locus(measured, is_single)

        # Wider sources are galaxies or blends beside sharp stars, unless they too have one shape.
        n_stars = np.count_nonzero(is_star)
        are_alike = n_stars >= MIN_LOCUS_STARS and n_stars > MIN_LOCUS_FRACTION * np.count_nonzero(is_single)
        if is_plausible and not are_alike:
            return in_locus

        if n_stars < MIN_LOCUS_STARS and len(self.sources) > MAX_SEPARATE_HITS:
            for index in np.flatnonzero(is_star & (_measure_width(measured) <= MAX_BLEND_FWHM_PX)):
                is_star[index] = self._outshine_hits(measured.select(np.arange(len(measured)) == index))
        return is_star

    def may_be_hits(self, measured: Stars) -> bool:
        """Return whether only another exposure, or a catalogue, can show that the PSF stars are stars."""
        stars = measured.select(measured.is_psf)
        width_px = median(_measure_width(stars))
        if width_px > MAX_GROUP_FWHM_PX:
            return False
        if len(stars) >= MIN_LOCUS_STARS:
            stand_out = width_px > MAX_ROUGH_STAR_PX or _outnumber_hits(stars, measured)
            return not ((stand_out and self._exceed_hits(stars)) or self._has_bright_stars)

        is_among_hits = np.count_nonzero(is_narrow(self.sources, self.sky)) >= len(stars) + MIN_LOCUS_STARS
        return bool(is_among_hits) or not self._outshine_hits(stars)

    def has_light_from_sky(self) -> bool:
        """Return whether any detection is more than a hit, even if it cannot be measured as a star."""
        detections = self._examine_detections(N_EXAMINED_DETECTIONS)
        return any(light.is_from_sky for light in detections)

    def select_without_hits(self) -> Sources:
        """Return the detections that are more than hits; all of them in a field that is rich in stars."""
        if len(self.sources) > N_EXAMINED_DETECTIONS and self._has_bright_stars:
            return self.sources
        is_from_sky = np.zeros(len(self.sources), dtype=bool)
        for index, light in enumerate(self._examine_detections(N_SEARCHED_DETECTIONS)):
            is_from_sky[index] = light.is_from_sky
        return self.sources.select(is_from_sky)

    def _mark_locus(self, measured: Stars, is_candidate: NDArray[np.bool_]) -> NDArray[np.bool_]:
        in_locus = is_candidate.copy()
        in_locus[is_candidate] = mark_star_locus(measured.select(is_candidate), pixel_noise=self.sky.noise or 0.0)
        return in_locus

    def _mark_sharpest_locus(self, measured: Stars, is_candidate: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Return the locus, or a larger one of narrower sources. A few bright galaxies can outweigh faint stars."""
        in_locus = self._mark_locus(measured, is_candidate)
        if not in_locus.any():
            return in_locus

        is_narrower = is_candidate & (MIN_WIDTH_RATIO * measured.sigma_px < median(measured.sigma_px[in_locus]))
        in_narrower = self._mark_locus(measured, is_narrower)
        if in_narrower.sum() > in_locus.sum() and self._may_be_stars(measured.select(in_narrower), measured):
            return in_narrower
        return in_locus

    def _mark_distinct(self, measured: Stars) -> NDArray[np.bool_]:
        """Return which sources are compact, and stand out from the structure of a flat field."""
        is_compact = _measure_axis_ratio(measured) <= SINGLE_STAR_MAX_AXIS_RATIO
        return is_compact & (measured.peak > MIN_CONTRAST * measured.background)

    def _may_be_stars(self, locus: Stars, measured: Stars) -> bool:
        """Return whether several sources of one shape have the profile of stars, and are no chance group of hits."""
        is_round_pair = len(locus) == 2 and (_measure_axis_ratio(locus) < MAX_ROUND_AXIS_RATIO).all()
        if len(locus) < MIN_LOCUS_STARS and not is_round_pair:
            return False
        width_px = median(_measure_width(locus))
        if width_px >= MAX_HIT_FWHM_PX:
            return not is_round_pair and self._exceed_hits(locus)

        if not _outnumber_hits(locus, measured):
            return False
        light = self._examine_typical(locus)
        fwhm_arcsec = SIGMA_TO_FWHM * median(locus.sigma_px) * (self.scale_arcsec or math.inf)
        return light.has_skirt(width_px) and (fwhm_arcsec >= MIN_FAINT_NARROW_ARCSEC or self._outshine_hits(locus))

    def _exceed_hits(self, group: Stars) -> bool:
        """Return whether one source, or several of one shape, have a star's profile and are wider or brighter than a hit."""
        light = self._examine_typical(group)
        width_px = median(_measure_width(group))
        if width_px > MAX_ROUGH_STAR_PX:
            return light.is_smooth and (width_px > MAX_BLEND_FWHM_PX or light.has_skirt(width_px))

        is_resolved = width_px >= MAX_HIT_FWHM_PX and (light.is_smooth or light.skirt >= MIN_RESOLVED_SKIRT)
        return light.has_skirt(width_px) and (is_resolved or self._outshine_hits(group))

    def _outshine_hits(self, group: Stars) -> bool:
        limit_e = MAX_HIT_CHARGE_E if len(group) >= MIN_LOCUS_STARS else MAX_SINGLE_HIT_CHARGE_E
        return self._examine_typical(group).charge_e > limit_e

    @cached_property
    def _has_bright_stars(self) -> bool:
        """Whether the brightest sources are round and far brighter than the others. The brightest hits are tracks."""
        sources = self.sources
        if len(sources) == 0:
            return False
        min_flux = max(MIN_BRIGHTNESS_RANGE * median(sources.flux), MIN_BRIGHT_FLUX_SIGMA * (self.sky.noise or 0.0))
        n_bright = min(math.ceil(len(sources) / 10), N_EXAMINED_DETECTIONS)

        # A drift elongates all stars in one way, whereas a track is the longer the more charge it has.
        axis_ratios = _measure_axis_ratio(sources)
        is_round = axis_ratios[:n_bright] <= MAX_ROUND_AXIS_RATIO * median(axis_ratios)
        candidates = sources.select(np.flatnonzero(is_round & (sources.flux[:n_bright] > min_flux)))
        n_needed = n_bright // 2 + 1
        with_skirt = (stamp for stamp in self._cut_stamps(candidates) if _measure_skirt(stamp.pixels) >= MIN_SKIRT)
        stars = list(islice(with_skirt, n_needed))
        if len(stars) < n_needed:
            return False
        return n_bright > 1 or self._examine(stars[0]).charge_e > MAX_SINGLE_HIT_CHARGE_E  # Any one hit can be round.

    def _examine_detections(self, n_brightest: int) -> Iterator[_Light]:
        sources = self.sources.select(np.arange(len(self.sources)) < n_brightest)
        return map(self._examine, self._cut_stamps(sources))

    def _examine_typical(self, group: Stars) -> _Light:
        """Return the medians for the first few of some sources."""
        first = np.column_stack((group.x, group.y, group.sigma_px, group.background))[:N_EXAMINED]
        if (key := tuple(first.flat)) not in self._examined:  # Several tests ask about the same stars.
            examined = np.array([self._examine(self._cut_stamp(*source)) for source in first.tolist()])
            self._examined[key] = _Light(*medians(examined.T).tolist())
        return self._examined[key]

    def _cut_stamps(self, sources: Sources) -> Iterator[_Stamp]:
        levels = sky_level_at(self.sky, sources.x, sources.y)
        return map(self._cut_stamp, sources.x, sources.y, sources.sigma_px, levels)

    def _cut_stamp(self, x: float, y: float, sigma_px: float, level: float) -> _Stamp:
        radius = math.ceil(2.0 * sigma_px) + 1
        column = max(round(x) - radius, 0)
        row = max(round(y) - radius, 0)
        pixels = self.image[row : row + 2 * radius + 1, column : column + 2 * radius + 1]
        return _Stamp(replace_non_finite(pixels - np.float32(level)), x - column, y - row, sigma_px)

    def _examine(self, stamp: _Stamp) -> _Light:
        dx = np.arange(stamp.pixels.shape[1]) - stamp.x
        dy = np.arange(stamp.pixels.shape[0]) - stamp.y
        row_weights = np.exp(-0.5 * (dy / stamp.sigma_px) ** 2)
        column_weights = np.exp(-0.5 * (dx / stamp.sigma_px) ** 2)
        flux = float(row_weights @ stamp.pixels @ column_weights)
        smooth = np.asarray(cv2.medianBlur(stamp.pixels, 3), dtype=np.float32)

        charge_e = 2.0 * flux * self.gain  # A Gaussian weight of the source's own size takes half of its flux.
        if (self.sky.noise or 0.0) * self.gain < 1.0:
            charge_e = math.inf  # No sky is so quiet, so the image has been scaled, and the charge may be any.
        return _Light(
            charge_e=charge_e,
            smooth_fraction=float(row_weights @ smooth @ column_weights) / max(flux, 1e-30),
            skirt=_measure_skirt(stamp.pixels),
            smooth_skirt=_measure_skirt(smooth),
        )


def find_hit_width_limit(footprints: list[Footprint]) -> float:
    """Return the width along the shorter axis below which sources are hits [px]; 0 if they may be stars.

    Hits in a thick CCD can be as smooth as narrow stars. But all stars of an image have one shape, so of a narrow and a
    far wider population, the stars are the one whose members agree better.
    """
    wide = [item for item in footprints if item.minor_px > MAX_WIDE_HIT_PX and not item.is_truncated]
    wide_stars = _select_common_shape(wide)
    if not wide_stars:
        return 0.0

    star_width_px = median(np.array([item.minor_px for item in wide_stars]))
    limit_px = min(MAX_WIDE_HIT_PX, MAX_WIDE_HIT_RATIO * star_width_px)
    narrow_stars = _select_common_shape([item for item in footprints if item.minor_px <= MAX_WIDE_HIT_PX])
    return 0.0 if len(narrow_stars) >= len(wide_stars) else limit_px


def _select_common_shape(footprints: list[Footprint]) -> list[Footprint]:
    """Return the largest group with one shape, if it is at least half of the sources. The brightest win a tie."""
    if len(footprints) < 2:
        return []
    major, minor, angle = np.transpose([(item.major_px, item.minor_px, item.angle_rad) for item in footprints])
    log_size = 0.5 * np.log(major * minor)
    ellipticity = (major**2 - minor**2) / (major**2 + minor**2) * np.exp(2j * angle)
    distance = np.hypot(log_size[:, None] - log_size, np.abs(ellipticity[:, None] - ellipticity))

    is_similar = distance < MAX_SHAPE_DISTANCE
    group = list(compress(footprints, is_similar[np.argmax(is_similar.sum(axis=1))]))
    return group if len(group) >= max(2, len(footprints) / 2) else []


def _outnumber_hits(group: Stars, measured: Stars) -> bool:
    return bool(len(group) > MIN_LOCUS_FRACTION * np.count_nonzero(_measure_width(measured) < MAX_HIT_FWHM_PX))


def _measure_skirt(stamp: NDArray[np.float32]) -> float:
    peak = max(float(stamp.max()), 1e-30)
    is_core = stamp > CORE_LEVEL * peak
    is_around = (cv2.dilate(is_core.view(np.uint8), NEIGHBOURS) > 0) & ~is_core
    return median(stamp[is_around]) / peak if is_around.any() else CORE_LEVEL


def _measure_axis_ratio(sources: Stars | Sources) -> NDArray[np.float64]:
    return (sources.major_px / sources.sigma_px) ** 2


def _measure_width(stars: Stars) -> NDArray[np.float64]:
    """Return the FWHM along the shorter axis [px]."""
    return SIGMA_TO_FWHM * stars.sigma_px**2 / stars.major_px
