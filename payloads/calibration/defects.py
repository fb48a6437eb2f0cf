"""Payload ``build_defects``: find bad pixels and columns in darks and flats."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, ClassVar

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.calibration.sequence import Member, Without, load_members
from payloads.combine.payload import BuildConfig, BuildDark, BuildFlat
from payloads.isr.assemble import bin_image
from payloads.plugin import Frame, PayloadConfig
from rapid.definitions.camera.models import Amp
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError

HOT, COLD, COLUMN, NO_VALUE = 1, 2, 4, 8
"""Kinds of defects, as bits of the calib's image. Each of them masks the pixel."""

SMOOTHING_PX = 33
"""Size of the neighbourhood for a pixel's response. The illumination changes little over it, so its median is used."""

MIN_SAMPLE_PIXELS = 1 << 17
"""Minimum number of an amplifier's pixels sampled for its medians, which are then accurate to 0.4 % of the scatter.
More would only take longer.
"""

MARGINAL_FRACTION = 0.5
"""Fraction of a defect threshold above which unmasked pixels are counted as marginal outliers."""


class DefectsConfig(PayloadConfig):
    """The thresholds for defects."""

    bright_e_per_s: float = Field(default=5.0, gt=0, description="Dark current of a hot pixel [electron/s].")
    bright_sigma: float = Field(
        default=4.8, gt=0, description="Minimum excess of a hot pixel, in units of the amplifier's scatter."
    )
    cold_fraction: float = Field(default=0.8, gt=0, lt=1, description="Response below which a pixel is cold.")
    bright_fraction: float = Field(default=1.2, gt=1, description="Response above which a pixel is bright in light.")
    response_sigma: float = Field(
        default=5.0, gt=0, description="Minimum deviation of a bad pixel's response, in units of the scatter."
    )
    column_pixels: int = Field(default=50, ge=2, description="Number of bad pixels that make an amp's column bad.")
    column_gap: int = Field(
        default=30, ge=0, description="Good runs in a bad column that are shorter than this are also masked [px]."
    )


@dataclass(frozen=True)
class DefectMap:
    """Defects of a detector.

    Attributes
    ----------
    bits : ndarray of shape (height, width), uint8
        HOT, COLD, COLUMN, NO_VALUE; 0 is good.
    n_columns
        Bad columns, counted per amp.
    """

    bits: NDArray[np.uint8]
    n_columns: int


def _blocks_along(n_pixels: int) -> Iterator[tuple[int, slice, slice]]:
    """Yield the size, block slice and pixel slice of the longer blocks, then of those that are one pixel shorter."""
    n_blocks = max(n_pixels // SMOOTHING_PX, 1)
    size, n_longer = divmod(n_pixels, n_blocks)
    begin = n_longer * (size + 1)
    if n_longer:
        yield size + 1, slice(0, n_longer), slice(0, begin)
    yield size, slice(n_longer, n_blocks), slice(begin, n_pixels)


def _block_medians(image: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the median of each block of about `SMOOTHING_PX` pixels a side. Blocks of equal size are processed
    together.
    """
    medians = np.empty([max(n // SMOOTHING_PX, 1) for n in image.shape], dtype=np.float32)
    for height, rows, y in _blocks_along(image.shape[0]):
        for width, columns, x in _blocks_along(image.shape[1]):
            region = image[y, x].reshape(rows.stop - rows.start, height, columns.stop - columns.start, width)
            blocks = region.swapaxes(1, 2).reshape(*medians[rows, columns].shape, height * width)
            medians[rows, columns] = np.median(blocks, axis=2)
    return medians


def smooth_by_amp(image: NDArray[np.float32], amps: tuple[Amp, ...]) -> NDArray[np.float32]:
    """Return the median of every pixel's neighbourhood, within its amp.

    It interpolates linearly between the medians of blocks of `SMOOTHING_PX`. This is a thousand times faster than a
    sliding median, and as good if the illumination changes slowly.
    """
    smooth = np.ones_like(image)
    for amp in amps:
        region = image[amp.trimmed.slices]
        blocks = _block_medians(region)
        smooth[amp.trimmed.slices] = cv2.resize(blocks, region.shape[::-1], interpolation=cv2.INTER_LINEAR)
    return smooth


def _median_and_scatter(values: NDArray[np.floating[Any]]) -> tuple[float, float]:
    """Return the median and the robust scatter of an amp's pixels, from rows that are evenly spread."""
    if values.size == 0:
        return 0.0, 0.0
    # An odd step samples both odd and even rows, in case the electronics treat them differently.
    sample = values[:: max(values.size // MIN_SAMPLE_PIXELS - 1, 0) | 1]
    median = np.median(sample)
    return float(median), 1.4826 * float(np.median(np.abs(sample - median)))


def block_columns(bad: NDArray[np.bool_], *, min_count: int, gap: int) -> tuple[NDArray[np.bool_], int]:
    """Return the pixels of bad columns, and the number of bad columns.

    Parameters
    ----------
    bad : ndarray of shape (height, width), bool
        One amp. Not modified.
    min_count
        Minimum number of bad pixels in a bad column. It is masked from its first to its last bad pixel, except for good
        runs.
    gap
        Minimum length of a good run that stays unmasked [px].
    """
    blocked = np.zeros_like(bad)
    counts = bad.sum(axis=0)
    chosen = np.flatnonzero(counts >= min_count)
    for column in chosen:
        rows = np.flatnonzero(bad[:, column])
        for first, last in pairwise(rows):
            if last - first <= max(gap, 1):
                blocked[first : last + 1, column] = True
        blocked[rows, column] = True
    return blocked, len(chosen)


@dataclass(frozen=True)
class _AmpValues:
    """Dark current and response of an amp's pixels, with medians that are used more than once.

    Attributes
    ----------
    dark : ndarray, electron/s
        Dark current above the amp's median; None without darks.
    response : ndarray
        Response relative to the neighbourhood; None without flats.
    """

    amp: Amp
    dark: NDArray[np.float32] | None
    dark_scatter: float
    response: NDArray[np.float32] | None
    response_scatter: float


def _measure_amps(
    dark: NDArray[np.float32] | None, flat: NDArray[np.float32] | None, amps: tuple[Amp, ...]
) -> list[_AmpValues]:
    response = None if flat is None else np.divide(flat, np.maximum(smooth_by_amp(flat, amps), 1e-6), dtype=np.float32)
    values = []
    for amp in amps:
        above, dark_scatter, relative, response_scatter = None, 0.0, None, 0.0
        if dark is not None:
            level, dark_scatter = _median_and_scatter(dark[amp.trimmed.slices])
            above = dark[amp.trimmed.slices] - np.float32(level)
        if response is not None:
            relative = response[amp.trimmed.slices]
            _, response_scatter = _median_and_scatter(relative)
        values.append(_AmpValues(amp, above, dark_scatter, relative, response_scatter))
    return values


def _map_defects(values: list[_AmpValues], empty: NDArray[np.bool_], config: DefectsConfig) -> DefectMap:
    bits = np.where(empty, np.uint8(NO_VALUE), np.uint8(0))
    n_columns = 0
    for plane in values:
        amp_bits = bits[plane.amp.trimmed.slices]
        if plane.dark is not None:
            amp_bits[plane.dark > max(config.bright_e_per_s, config.bright_sigma * plane.dark_scatter)] |= HOT
        if plane.response is not None:
            spread = config.response_sigma * plane.response_scatter
            amp_bits[plane.response < min(config.cold_fraction, 1.0 - spread)] |= COLD
            amp_bits[plane.response > max(config.bright_fraction, 1.0 + spread)] |= HOT
        # In a small amp, half of a column's pixels are enough to make it bad.
        min_pixels = min(config.column_pixels, max(plane.amp.trimmed.height // 2, 2))
        blocked, n = block_columns(amp_bits != 0, min_count=min_pixels, gap=config.column_gap)
        amp_bits[blocked] |= COLUMN
        n_columns += n
    return DefectMap(bits, n_columns)


class BuildDefects:
    """Combines darks and flats, and finds outlying pixels.

    The calib's image has the defect of each pixel (1 hot, 2 cold, 4 column, 8 no value; 0 is good). Writes per amp
    ``n_defects``, ``n_hot``, ``n_cold``, ``defect_fraction`` and ``unmasked_outlier_fraction``, and for the detector
    ``n_bad_columns``. With only darks or only flats, it finds the defects visible in them.
    """

    name: ClassVar[str] = "build_defects"
    version: ClassVar[str] = "1"
    Config = DefectsConfig

    def __init__(self, config: DefectsConfig) -> None:
        self.config = config

    def run(self, frame: Frame) -> None:
        """Find the defects in ``frame.inputs``.

        Raises
        ------
        PayloadError
            Raised if there are neither two darks nor two flats.
        """
        members = load_members(frame, what="defects", kinds={ImageType.DARK, ImageType.FLAT}, min_count=2)
        darks = [member for member in members if member.info.image_type is ImageType.DARK]
        flats = [member for member in members if member.info.image_type is ImageType.FLAT]
        if len(darks) < 2 and len(flats) < 2:
            raise PayloadError(f"{len(darks)} dark and {len(flats)} flat exposures: two of a kind are needed")
        dark = self._combine(frame, BuildDark, darks)
        flat = self._combine(frame, BuildFlat, flats)
        counts = [combined.counts for combined in (dark, flat) if combined is not None and combined.counts is not None]
        empty = np.zeros(counts[0].shape, dtype=bool)
        for count in counts:
            empty |= count == 0
        planes = [combined.image if combined is not None else None for combined in (dark, flat)]
        excluded = {
            amp: reason
            for combined in (dark, flat)
            if combined is not None
            for amp, reason in combined.excluded_amps.items()
        }
        frame.excluded_amps = excluded
        amps = tuple(amp for amp in frame.detector.amps if amp.name not in excluded)
        values = _measure_amps(planes[0], planes[1], amps)
        defects = _map_defects(values, empty, self.config)
        frame.image = defects.bits.astype(np.float32)
        frame.variance, frame.mask, frame.unit = None, None, ""
        frame.binned = bin_image((defects.bits != 0).astype(np.float32), 8)
        frame.applied.append("find_defects")
        frame.amps, frame.calib_table = {}, {}
        is_included = np.zeros(defects.bits.shape, dtype=bool)
        for amp in amps:
            is_included[amp.trimmed.slices] = True
        marginal = self._find_marginal(values, empty.shape) & (defects.bits == 0)
        for amp in amps:
            amp_bits = defects.bits[amp.trimmed.slices]
            frame.amps[amp.name] = {
                "n_defects": int(np.count_nonzero(amp_bits)),
                "n_hot": int(np.count_nonzero(amp_bits & HOT)),
                "n_cold": int(np.count_nonzero(amp_bits & COLD)),
                "defect_fraction": float(np.mean(amp_bits != 0)),
                "unmasked_outlier_fraction": float(np.mean(marginal[amp.trimmed.slices])),
            }
        frame.metrics.update(
            {
                "n_inputs": len(members),
                "n_darks": len(darks),
                "n_flats": len(flats),
                "n_defects": int(np.count_nonzero(defects.bits[is_included])),
                "n_bad_columns": defects.n_columns,
                "defect_fraction": float(np.mean(defects.bits[is_included] != 0)) if amps else None,
            }
        )

    def _combine(self, frame: Frame, build: Callable[[BuildConfig], Any], members: list[Member]) -> Frame | None:
        """Return the combined dark or flat, without using the known defects calib."""
        if len(members) < 2:
            return None

        def load(member: Member) -> Frame:
            exposure = member.load()
            exposure.calibs = Without(exposure.calibs, "defects")
            return exposure

        combined = members[-1].load()
        combined.inputs = [lambda m=member: load(m) for member in members]  # type: ignore[misc] # binds the loop variable
        combined.raw = None
        build(BuildConfig()).run(combined)
        frame.detector = combined.detector
        frame.applied += [step for step in combined.applied if step not in frame.applied]
        frame.calib_ids.update(combined.calib_ids)
        return combined

    def _find_marginal(self, values: list[_AmpValues], shape: tuple[int, ...]) -> NDArray[np.bool_]:
        """Return the pixels that exceed half of a defect threshold."""
        marginal = np.zeros(shape, dtype=bool)
        config = self.config
        for plane in values:
            region = marginal[plane.amp.trimmed.slices]
            if plane.dark is not None:
                noise_limit = config.bright_sigma * plane.dark_scatter
                region |= plane.dark > MARGINAL_FRACTION * max(config.bright_e_per_s, 2 * noise_limit)
            if plane.response is not None:
                limit = max(
                    MARGINAL_FRACTION * (1.0 - config.cold_fraction), config.response_sigma * plane.response_scatter
                )
                region |= np.abs(plane.response - 1.0) > limit
        return marginal
