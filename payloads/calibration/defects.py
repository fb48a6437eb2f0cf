"""Payload ``build_defects``: find bad pixels and columns in darks and flats."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads import quantiles
from payloads.calib_pixels import CalibPixels
from payloads.calibration.sequence import InputExposure, load_input_exposures
from payloads.combine.payload import BuildConfig, BuildDark, BuildFlat
from payloads.isr.assemble import bin_image
from payloads.plugin import EXCLUDED, CalibPlane, Frame, PayloadConfig
from rapid.definitions.calib_kinds import calib_kind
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

EDGE_PX = 9
"""Width of the border in which a thick CCD responds less (SITCOMTN-148). The flat corrects that, so it has no outliers."""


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
class _Master:
    """A master dark or flat, with its pixels that have no value, its excluded amplifiers and the calibs applied to it."""

    pixels: CalibPixels
    missing: NDArray[np.bool_]
    excluded_amps: Mapping[str, str]
    n_inputs: int
    calib_ids: Mapping[str, str]


def _split_axis(n_pixels: int) -> Iterator[tuple[int, slice, slice]]:
    """Split an axis into blocks whose sizes differ by at most one pixel.

    For the longer blocks and then the shorter ones, yield their size, their slice of the blocks and of the pixels.
    """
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
    for height, rows, y in _split_axis(image.shape[0]):
        for width, columns, x in _split_axis(image.shape[1]):
            region = image[y, x].reshape(rows.stop - rows.start, height, columns.stop - columns.start, width)
            blocks = region.swapaxes(1, 2).reshape(*medians[rows, columns].shape, height * width)
            medians[rows, columns] = quantiles.medians(blocks)
    return medians


def smooth_amp(image: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the median of every pixel's neighbourhood in the image of one amplifier.

    It interpolates linearly between the medians of blocks of `SMOOTHING_PX`. This is a thousand times faster than a
    sliding median, and as good if the illumination changes slowly.
    """
    smooth = cv2.resize(_block_medians(image), image.shape[::-1], interpolation=cv2.INTER_LINEAR)
    return np.asarray(smooth, dtype=np.float32)


def _median_and_scatter(values: NDArray[np.floating[Any]]) -> tuple[float, float]:
    """Return the median and the robust scatter of an amp's pixels, from rows that are evenly spread."""
    if values.size == 0:
        return 0.0, 0.0
    # An odd step samples both odd and even rows, in case the electronics treat them differently.
    sample = values[:: max(values.size // MIN_SAMPLE_PIXELS - 1, 0) | 1]
    median = quantiles.median(sample)
    return median, quantiles.robust_scatter(sample, median)


def mask_bad_columns(bad: NDArray[np.bool_], *, min_count: int, gap: int) -> tuple[NDArray[np.bool_], int]:
    """Return the pixels to mask in bad columns, and the number of bad columns.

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
    is_masked = np.zeros_like(bad)
    counts = np.bincount(np.flatnonzero(bad) % bad.shape[1], minlength=bad.shape[1])
    bad_columns = np.flatnonzero(counts >= min_count)
    for column in bad_columns:
        rows = np.flatnonzero(bad[:, column])
        gaps = np.diff(rows)
        for index in np.flatnonzero((gaps > 1) & (gaps <= gap)):
            is_masked[rows[index] : rows[index + 1], column] = True
        is_masked[rows, column] = True
    return is_masked, len(bad_columns)


def _find_inner_region(amp: Amp, shape: tuple[int, ...]) -> tuple[slice, ...]:
    """Return the part of an amplifier's image that is not at the edge of a detector of this shape."""
    return tuple(
        slice(max(EDGE_PX - axis.start, 0), max(side - EDGE_PX - axis.start, 0))
        for axis, side in zip(amp.trimmed.slices, shape, strict=True)
    )


def _mark_amp(
    amp: Amp, dark: _Master | None, flat: _Master | None, bits: NDArray[np.uint8], config: DefectsConfig
) -> tuple[int, float]:
    """Add the defects of one amplifier to its ``bits``.

    Returns
    -------
    n_columns
        Number of bad columns.
    marginal_fraction
        Fraction of the pixels that are not marked, but exceed half of a threshold.
    """
    marginal = np.zeros(bits.shape, dtype=np.bool_)
    if dark is not None:
        dark_current = dark.pixels[amp.trimmed.slices]
        level, scatter = _median_and_scatter(dark_current)
        noise_limit = config.bright_sigma * scatter
        bits[dark_current > level + max(config.bright_e_per_s, noise_limit)] |= HOT
        marginal |= dark_current > level + MARGINAL_FRACTION * max(config.bright_e_per_s, 2 * noise_limit)
    if flat is not None:
        image = flat.pixels[amp.trimmed.slices]
        response = image / np.maximum(smooth_amp(image), np.float32(1e-6))
        noise_limit = config.response_sigma * _median_and_scatter(response)[1]
        bits[response < min(config.cold_fraction, 1.0 - noise_limit)] |= COLD
        bits[response > max(config.bright_fraction, 1.0 + noise_limit)] |= HOT
        limit = max(MARGINAL_FRACTION * (1.0 - config.cold_fraction), noise_limit)
        inner = _find_inner_region(amp, flat.pixels.shape)
        marginal[inner] |= (response[inner] < 1.0 - limit) | (response[inner] > 1.0 + limit)
    # In a small amp, half of a column's pixels are enough to make it bad.
    min_pixels = min(config.column_pixels, max(amp.trimmed.height // 2, 2))
    is_masked, n_columns = mask_bad_columns(bits != 0, min_count=min_pixels, gap=config.column_gap)
    bits[is_masked] |= COLUMN
    return n_columns, np.count_nonzero(marginal & (bits == 0)) / bits.size


def _is_up_to_date(frame: Frame, kind: str, calib: CalibPlane) -> bool:
    """Return whether combining a master's exposures again would give the same image."""
    current_calib_ids = {
        name: dependency.calib_id for name in calib_kind(kind).needs if (dependency := frame.calibs.get(name))
    }
    return (
        current_calib_ids.items() <= calib.calib_ids.items()
        and calib.pixels.shape == (frame.detector.height, frame.detector.width)
        and not any(row.get(EXCLUDED) for row in calib.table.values())  # the amplifier may have been included again
    )


def _reusable_master(frame: Frame, kind: str) -> _Master | None:
    """Return the certified master of a kind if it is up to date and was built from the frame's input exposures."""
    calib = frame.calibs.get(kind)
    # A master without ``missing_bits`` has no values at known defects, so it cannot be used.
    if calib is None or calib.missing_bits is None or len(calib.inputs) < 2:
        return None
    if not set(calib.inputs) <= set(frame.input_ids) or not _is_up_to_date(frame, kind, calib):
        return None
    missing = np.unpackbits(calib.missing_bits, axis=1, count=frame.detector.width).view(np.bool_)
    return _Master(calib.pixels, missing, {}, len(calib.inputs), {**calib.calib_ids, kind: calib.calib_id})


class BuildDefects:
    """Combines darks and flats, and finds outlying pixels.

    The calib's image has the defect of each pixel (1 hot, 2 cold, 4 column, 8 no value; 0 is good). Writes per amp
    ``n_defects``, ``n_hot``, ``n_cold``, ``defect_fraction`` and ``unmasked_outlier_fraction``, and for the detector
    ``n_bad_columns``. With only darks or only flats, it finds the defects visible in them.

    If the certified dark and flat consist of the same exposures, they are used instead of combining these again.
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
        dark, flat = _reusable_master(frame, "dark"), _reusable_master(frame, "flat")
        if dark is not None and flat is not None and dark.n_inputs + flat.n_inputs == len(frame.inputs):
            n_darks, n_flats = dark.n_inputs, flat.n_inputs
        else:
            inputs = load_input_exposures(
                frame, calib_name="defects", image_types={ImageType.DARK, ImageType.FLAT}, min_count=2
            )
            darks = [input_exposure for input_exposure in inputs if input_exposure.info.image_type is ImageType.DARK]
            flats = [input_exposure for input_exposure in inputs if input_exposure.info.image_type is ImageType.FLAT]
            n_darks, n_flats = len(darks), len(flats)
            if n_darks < 2 and n_flats < 2:
                raise PayloadError(f"{n_darks} dark and {n_flats} flat exposures: two of a kind are needed")
            dark, flat = self._combine(frame, BuildDark, darks), self._combine(frame, BuildFlat, flats)
        frame.metrics.update(n_inputs=n_darks + n_flats, n_darks=n_darks, n_flats=n_flats)
        self._find_defects(frame, dark, flat)

    def _find_defects(self, frame: Frame, dark: _Master | None, flat: _Master | None) -> None:
        """Fill the frame's image and metrics."""
        masters = [master for master in (dark, flat) if master is not None]
        frame.excluded_amps = {amp: reason for master in masters for amp, reason in master.excluded_amps.items()}
        bits = np.zeros(masters[0].missing.shape, dtype=np.uint8)
        for master in masters:
            bits[master.missing] = NO_VALUE
            frame.calib_ids.update(master.calib_ids)
        frame.amps, frame.calib_table = {}, {}
        n_defects = n_pixels = n_bad_columns = 0
        for amp in frame.detector.amps:
            if amp.name in frame.excluded_amps:
                continue
            amp_bits = bits[amp.trimmed.slices].copy()  # contiguous, and therefore faster
            n_columns, marginal_fraction = _mark_amp(amp, dark, flat, amp_bits, self.config)
            bits[amp.trimmed.slices] = amp_bits
            n_in_amp = int(np.count_nonzero(amp_bits))
            frame.amps[amp.name] = {
                "n_defects": n_in_amp,
                "n_hot": int(np.count_nonzero(amp_bits & HOT)),
                "n_cold": int(np.count_nonzero(amp_bits & COLD)),
                "defect_fraction": n_in_amp / amp_bits.size,
                "unmasked_outlier_fraction": float(marginal_fraction),
            }
            if amp.name in frame.camera.list_faulty_amps(frame.detector.name):
                continue  # Its defects are marked, but they do not count against the detector.
            n_defects += n_in_amp
            n_pixels += amp_bits.size
            n_bad_columns += n_columns
        frame.image = bits.astype(np.float32)
        frame.variance, frame.mask, frame.unit = None, None, ""
        frame.binned = bin_image(bits != 0, 8)
        frame.applied.append("find_defects")
        frame.metrics.update(
            n_defects=n_defects, n_bad_columns=n_bad_columns, defect_fraction=n_defects / n_pixels if n_pixels else None
        )

    def _combine(
        self, frame: Frame, build: Callable[[BuildConfig], Any], inputs: list[InputExposure]
    ) -> _Master | None:
        """Return the combined dark or flat; None for fewer than two exposures."""
        if len(inputs) < 2:
            return None
        combined = inputs[-1].load()
        combined.inputs = [input_exposure.load for input_exposure in inputs]
        combined.raw = None
        build(BuildConfig()).run(combined)
        frame.detector = combined.detector
        frame.applied += [step for step in combined.applied if step not in frame.applied]
        image = combined.assembled(self.name).copy()  # the copy frees the ISR's pooled arrays for the next master
        return _Master(
            CalibPixels(image),
            np.asarray(combined.counts) == 0,
            combined.excluded_amps,
            len(inputs),
            combined.calib_ids,
        )
