"""Cut images into tiles of pixel values, which the viewer stretches and measures in the browser.

A tile is gzipped. It has the numbers of columns and rows as two little-endian 16-bit integers, followed by five planes
of one byte per pixel. The first four hold the bytes of the little-endian 32-bit floats, which compress better when
separated, and the fifth is the mask. Row 0 is at the bottom. Unbinned tiles are lossless.
"""

import math
import struct
import zlib

import numpy as np
from numpy.typing import NDArray

from rapid.base.runtime.lazy_opencv import cv2

TILE_PX = 256
"""Side of a tile: small enough that the pixels around a star load without a noticeable delay."""
QUANTIZATION_STEPS_PER_SIGMA = 8
"""Binned values are quantized to at least this many steps per standard deviation of the noise. That halves their size."""
GZIP_WBITS = 31
"""zlib's code for a gzip stream with the largest window."""


def cut_tile(
    pixels: NDArray[np.float32], mask: NDArray[np.uint8] | None, *, binning: int, column: int, row: int
) -> bytes:
    """Return one tile of an image; it has no pixels if it is outside of the image.

    Parameters
    ----------
    pixels, mask : ndarray of shape (ny, nx)
    binning
        Pixels on a side of a bin. A bin has the mean of their values and all their mask bits. The last row and column
        are repeated to fill the bins at the edge.
    """
    span_px = TILE_PX * binning
    tile_slices = np.s_[row * span_px : (row + 1) * span_px, column * span_px : (column + 1) * span_px]
    values = pixels[tile_slices]
    mask_bits = None if mask is None else mask[tile_slices]
    if binning > 1 and values.size:
        values = _quantize(_bin_means(values, binning))
        if mask_bits is not None:
            mask_bits = _bin_rows_bitwise_or(_bin_rows_bitwise_or(mask_bits, binning).T, binning).T
    byte_planes = np.ascontiguousarray(values, "<f4").view(np.uint8).reshape(-1, 4).T
    data = struct.pack("<HH", *values.shape[::-1]) + byte_planes.tobytes()
    data += bytes(values.size) if mask_bits is None else mask_bits.tobytes()
    # Use run-length encoding: noise has no repeated strings, and searching for them would take most of the time.
    compressor = zlib.compressobj(1, wbits=GZIP_WBITS, strategy=zlib.Z_RLE)
    return compressor.compress(data) + compressor.flush()


def _bin_rows_bitwise_or(mask_bits: NDArray[np.uint8], binning: int) -> NDArray[np.uint8]:
    """Combine each group of ``binning`` rows with a bitwise OR. `numpy.bitwise_or.reduceat` is several times slower."""
    combined = mask_bits[::binning].copy(order="K")
    for row_offset in range(1, binning):
        rows = mask_bits[row_offset::binning]
        combined[: len(rows)] |= rows
    return combined


def _bin_means(values: NDArray[np.float32], binning: int) -> NDArray[np.float32]:
    """Return the mean of each bin, ignoring NaN. The image is processed in strips, so that it is never copied whole."""
    strips = []
    for start in range(0, len(values), 1024):
        strip = values[start : start + 1024]
        n_pad_rows, n_pad_columns = (-size % binning for size in strip.shape)
        padded = cv2.copyMakeBorder(strip, 0, n_pad_rows, 0, n_pad_columns, cv2.BORDER_REPLICATE)
        size = (padded.shape[1] // binning, padded.shape[0] // binning)
        means = cv2.resize(padded, size, interpolation=cv2.INTER_AREA)
        if np.isnan(means).any():
            planes = np.nan_to_num(padded), np.isfinite(padded).astype(np.float32)
            sums, weights = (cv2.resize(plane, size, interpolation=cv2.INTER_AREA) for plane in planes)
            np.divide(sums, weights, out=means, where=weights > 0)
        strips.append(means)
    return np.concatenate(strips, dtype=np.float32)


def _quantize(values: NDArray[np.float32]) -> NDArray[np.float32]:
    sample = values[::8]
    differences = np.abs(np.diff(sample[np.isfinite(sample)]))
    noise = float(np.median(differences)) if differences.size else 0.0
    if noise == 0:
        return values
    step = 2.0 ** math.floor(math.log2(noise / QUANTIZATION_STEPS_PER_SIGMA))
    return np.asarray(np.rint(values / step) * step, np.float32)
