"""Store the pixels of a raw in a recording: all of them, binned, or only cutouts (stamps) of the brightest sources.

A replay fills the missing pixels with noise that has the amplifier's level and standard deviation. It therefore runs
the same steps of instrument signature removal and measures nearly the same values.
"""

import io
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.raw.segments import SegmentReader, Segments
from rapid.definitions.camera.models import Amp, Detector
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.readout_keys import read_readout
from rapid.errors import ConfigurationError
from rapid.image_files.fits_header import FitsStructure, scan
from replay.simulated.fits_writer import CardValue, raw_bytes

N_STAMPS = 48
STAMP_PX = 32
ADC_MAX = (1 << 18) - 1
"""Maximum count of an 18-bit converter."""


def encode_rice(structure: FitsStructure, data: bytes, detector: Detector) -> bytes:
    """Return a raw with lossless Rice compression; unchanged if it is compressed already."""
    if any(hdu.is_compressed_image for hdu in structure.hdus):
        return data
    segments = SegmentReader().read(structure, detector)
    primary: dict[str, CardValue] = {
        key: value
        for key, value in structure.primary.items()
        if key not in {"SIMPLE", "BITPIX", "NAXIS", "EXTEND", "COMMENT", "HISTORY", ""} and isinstance(value, CardValue)
    }
    readout = read_readout(HeaderValues(structure.images[0].header))
    return raw_bytes(primary, _to_standard_layout(segments, detector), detector, readout=readout)


def encode_binned(structure: FitsStructure, detector: Detector, binning: int) -> bytes:
    """Return the binned pixels (in units of 0.25 ADU), with the level and noise of each amplifier."""
    segments = _read_segments(structure, detector)
    blocks, levels = [], []
    for pixels, amp in zip(segments.pixels, segments.amps, strict=True):
        data = np.asarray(pixels[amp.data.slices], dtype=np.float32)
        padded = np.pad(data, ((0, -data.shape[0] % binning), (0, -data.shape[1] % binning)), mode="edge")
        means = padded.reshape(padded.shape[0] // binning, binning, padded.shape[1] // binning, binning).mean(
            axis=(1, 3)
        )
        blocks.append(np.rint(means * 4).astype(np.int32))
        expanded = np.repeat(np.repeat(means, binning, axis=0), binning, axis=1)[: data.shape[0], : data.shape[1]]
        levels.append((*_measure_bias(pixels, amp), _robust_sigma(data - expanded)))
    return _pack(n=np.int32(binning), blocks=np.stack(blocks), levels=np.array(levels, dtype=np.float32))


def read_binned(data: bytes, detector: Detector, rng: np.random.Generator) -> NDArray[np.int32]:
    """Return simulated counts: the stored binned pixels, expanded to full size, plus noise.

    Returns
    -------
    stack : ndarray of shape (n_amps, raw_height, raw_width), int32, ADU
    """
    stored_arrays = _unpack(data, detector, "blocks", "levels", "n")
    n = int(stored_arrays["n"])
    stack = _simulate_bias(stored_arrays["levels"][:, :2], detector, rng)
    for amp_index, amp in enumerate(detector.amps):
        means = stored_arrays["blocks"][amp_index].astype(np.float32) / 4
        expanded = np.repeat(np.repeat(means, n, axis=0), n, axis=1)[: amp.data.height, : amp.data.width]
        noise = rng.standard_normal(expanded.shape, dtype=np.float32) * stored_arrays["levels"][amp_index, 2]
        stack[amp_index][amp.data.slices] = expanded + noise
    return _to_counts(stack)


def encode_stamps(structure: FitsStructure, detector: Detector) -> bytes:
    """Return stamps of the brightest sources, with level and noise of each amp."""
    segments = _read_segments(structure, detector)
    levels, candidates = [], []
    for amp_index, (pixels, amp) in enumerate(zip(segments.pixels, segments.amps, strict=True)):
        data = np.asarray(pixels[amp.data.slices], dtype=np.float32)
        sky = float(np.median(data))
        levels.append((*_measure_bias(pixels, amp), sky, _robust_sigma(data - sky)))
        tiles = np.pad(data, ((0, -data.shape[0] % STAMP_PX), (0, -data.shape[1] % STAMP_PX)), constant_values=sky)
        peaks = tiles.reshape(tiles.shape[0] // STAMP_PX, STAMP_PX, tiles.shape[1] // STAMP_PX, STAMP_PX).max(
            axis=(1, 3)
        )
        candidates += [
            (float(peaks[row, column]) - sky, amp_index, row * STAMP_PX, column * STAMP_PX)
            for row, column in np.ndindex(peaks.shape)
        ]
    candidates.sort(reverse=True)
    positions, stamps = [], []
    for _, amp_index, row, column in candidates[:N_STAMPS]:
        data = np.asarray(segments.pixels[amp_index][segments.amps[amp_index].data.slices], dtype=np.int32)
        stamp = data[row : row + STAMP_PX, column : column + STAMP_PX]
        positions.append((amp_index, row, column))
        stamps.append(np.pad(stamp, ((0, STAMP_PX - stamp.shape[0]), (0, STAMP_PX - stamp.shape[1]))))
    return _pack(
        places=np.array(positions, dtype=np.int32),
        stamps=np.stack(stamps),
        levels=np.array(levels, dtype=np.float32),
    )


def read_stamps(data: bytes, detector: Detector, rng: np.random.Generator) -> NDArray[np.int32]:
    """Return counts with the stored stamps on a noisy background.

    Returns
    -------
    stack : ndarray of shape (n_amps, raw_height, raw_width), int32, ADU
    """
    stored_arrays = _unpack(data, detector, "places", "stamps", "levels")
    stack = _simulate_bias(stored_arrays["levels"][:, :2], detector, rng)
    for amp_index, amp in enumerate(detector.amps):
        shape = (amp.data.height, amp.data.width)
        sky, sigma = stored_arrays["levels"][amp_index, 2:]
        stack[amp_index][amp.data.slices] = sky + sigma * rng.standard_normal(shape, dtype=np.float32)
    for (amp_index, row, column), stamp in zip(stored_arrays["places"], stored_arrays["stamps"], strict=True):
        target = stack[amp_index][detector.amps[amp_index].data.slices][
            row : row + STAMP_PX, column : column + STAMP_PX
        ]
        target[...] = stamp[: target.shape[0], : target.shape[1]]
    return _to_counts(stack)


def _read_segments(structure: FitsStructure, detector: Detector) -> Segments:
    segments = SegmentReader().read(structure, detector)
    return Segments(_to_standard_layout(segments, detector), detector.amps)


def _to_standard_layout(segments: Segments, detector: Detector) -> NDArray[np.int32]:
    """Return the counts in the layout of the camera's definition; the raw may have another overscan."""
    first_amp = detector.amps[0]
    if segments.pixels.shape[1:] == (first_amp.raw_height, first_amp.raw_width):
        return np.asarray(segments.pixels, dtype=np.int32)
    stack = np.empty((len(detector.amps), first_amp.raw_height, first_amp.raw_width), dtype=np.int32)
    for amp_index, (pixels, amp) in enumerate(zip(segments.pixels, segments.amps, strict=True)):
        stack[amp_index] = round(_measure_bias(pixels, amp)[0])
        stack[amp_index][detector.amps[amp_index].data.slices] = pixels[amp.data.slices]
    return stack


def _measure_bias(pixels: NDArray[Any], amp: Amp) -> tuple[float, float]:
    """Return level and noise of an amp's overscan [ADU]."""
    overscan = amp.serial_overscan or amp.parallel_overscan
    values = np.asarray(pixels[overscan.slices] if overscan is not None else pixels, dtype=np.float32)
    level = float(np.median(values))
    return level, _robust_sigma(values - level)


def _robust_sigma(values: NDArray[np.floating]) -> float:
    return float(MAD_TO_SIGMA * np.median(np.abs(values - np.median(values))))


def _simulate_bias(levels: NDArray[np.float32], detector: Detector, rng: np.random.Generator) -> NDArray[np.float32]:
    first_amp = detector.amps[0]
    shape = (len(detector.amps), first_amp.raw_height, first_amp.raw_width)
    return rng.standard_normal(shape, dtype=np.float32) * levels[:, 1, None, None] + levels[:, 0, None, None]


def _to_counts(stack: NDArray[np.float32]) -> NDArray[np.int32]:
    return np.clip(np.rint(stack), 0, ADC_MAX).astype(np.int32)


def _pack(**arrays: Any) -> bytes:
    buffer = io.BytesIO()
    np.savez_compressed(buffer, **arrays)
    return buffer.getvalue()


def _unpack(data: bytes, detector: Detector, *names: str) -> dict[str, NDArray[Any]]:
    try:
        with np.load(io.BytesIO(data), allow_pickle=False) as kept:
            arrays = {name: kept[name] for name in names}
    except (OSError, ValueError, KeyError) as error:
        raise ConfigurationError("pixels", f"{detector.name}: {error}") from error
    if len(arrays["levels"]) != len(detector.amps):
        raise ConfigurationError(
            "pixels",
            f"the recording has {len(arrays['levels'])} amplifiers, but {detector.name} has {len(detector.amps)}",
        )
    return arrays


def pack_pixels_for_recording(kind: str, data: bytes, detector: Detector, *, binning: int) -> bytes:
    """Return the pixel data to store for a raw.

    ``kind`` is any `replay.recording.models.PixelKind` except ``seed``, whose pixels are simulated and not stored.
    """
    structure = scan(data)
    if kind == "rice":
        return encode_rice(structure, bytes(structure.data), detector)
    return encode_binned(structure, detector, binning) if kind == "binned" else encode_stamps(structure, detector)
