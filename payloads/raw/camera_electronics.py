"""Find the gain, read noise and saturation level of a new camera's amplifiers, from headers or from pixels."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from payloads.raw.camera_layout import InferredAmp, InferredLayout
from payloads.raw.pixels import max_representable_adu
from payloads.raw.planes import read_middle_plane
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.definitions.camera.sections import Section
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.image_files.fits_header import FitsStructure, Hdu

if TYPE_CHECKING:
    from payloads.isr import statistics as kernels
else:
    kernels = lazy_module("payloads.isr.statistics")  # It loads numba, which a reader of headers does not need.
_GAIN_KEYS = ("EGAIN", "GAINA", "ESO DET OUT1 CONAD", "CCDGAIN", "E-GAIN", "GAIN_E", "EPERADU")
"""Keys with the gain in electron/ADU. GAIN is ambiguous, because many programs write the camera's gain setting there."""

_NOISE_KEYS = (
    "RDNOISE",
    "RDNOISEA",
    "READNOIS",
    "RON",
    "READNOISE",
    "ESO DET OUT1 RON",
    "ENOISE",
    "RO_NOISE",
    "RNOISE",
)
_SATURATION_KEYS = ("SATURATE", "SATURATA", "SATLEVEL", "MAXLIN", "SATURATI", "SATUR", "FULLWELL")
DEFAULT_NOISE_E = 5.0
MAX_SECTION_PIXELS = 2048 * 2048
"""Number of pixels beyond which a measurement would only cost more memory."""

MIN_NOISE_PIXELS = 500
"""Minimum number of pixels for measuring the read noise."""

MIN_GAIN_PIXELS = 5000
"""Minimum number of pixels for measuring the gain; its error is then 2 %."""

MIN_VARIANCE_RATIO = 3.0
"""Minimum ratio of the variance in flats to the variance of the read noise, for measuring the gain."""

MAX_SATURATED_FRACTION = 0.01
"""Maximum fraction of a flat's pixels that have its maximum value. A flat with more counts as saturated."""

MIN_CLIPPED_PIXELS = 10
"""Minimum number of bright pixels with exactly the image's maximum value for the image to count as clipped."""

MAX_16_BIT_ADU = 65_535
MIN_16_BIT_SATURATION_ADU = 60_000
"""Saturated pixels of a 16-bit converter have more counts than this."""

MAX_12_BIT_ADU = (1 << 12) - 1
MAX_20_BIT_ADU = (1 << 20) - 1
MAX_FILES_READ = 5
"""Maximum number of files whose pixels are read."""


@dataclass(frozen=True)
class HeaderElectronics:
    """The electronic properties of an amplifier according to the headers; missing values are None.

    Attributes
    ----------
    ambiguous_gain
        The value of GAIN, which may be in electron/ADU or may be a camera setting.
    saturation_adu
        The saturation level in ADU.
    """

    gain: float | None
    read_noise: float | None
    saturation_adu: float | None
    ambiguous_gain: float | None = None


def read_electronics(image: Hdu, primary: Mapping[str, Any], key_suffix: str = "") -> HeaderElectronics:
    """Return the electronic properties of an amplifier from the headers.

    Parameters
    ----------
    key_suffix
        The suffix of this amplifier's header keys, such as A in GAINA, if several amplifiers share an image.
    """
    image_values, primary_values = HeaderValues(image.header), HeaderValues(primary)

    def read_number(key_prefix: str, keys: Sequence[str], low: float, high: float) -> float | None:
        keys = [f"{key_prefix}{key_suffix}"[:8]] if key_suffix else keys
        return image_values.number(*keys, low=low, high=high) or primary_values.number(*keys, low=low, high=high)

    noise = read_number("RDNOISE", _NOISE_KEYS, 0.01, 1000.0)
    gain = read_number("GAIN", _GAIN_KEYS, 0.001, 1000.0)
    preferred_header = primary_values if image.index == 0 else image_values
    ambiguous_gain = preferred_header.number("GAIN", low=0.01, high=20.0) or primary_values.number(
        "GAIN", low=0.01, high=20.0
    )
    # GAIN is taken as electron/ADU if it is in an extension or comes with a read noise. Programs that write a camera
    # setting into GAIN use the primary header and give no read noise.
    if gain is None and ambiguous_gain and (noise or image.index > 0):
        gain = ambiguous_gain
    saturation_adu = read_number("SATURAT", _SATURATION_KEYS, 100.0, 1e10) or image_values.number(
        "SATURATE", low=100.0, high=1e10
    )
    return HeaderElectronics(gain, noise, saturation_adu, ambiguous_gain)


def measure_noise_adu(structure: FitsStructure, image: Hdu, amp: InferredAmp, *, is_bias: bool) -> float | None:
    """Return an amp's read noise [ADU] from its overscan, or from the whole image of a bias; None without either."""
    section = amp.overscan or amp.overscan_rows or (amp.data if is_bias else None)
    if section is None:
        return None
    pixels = _extract_section(read_middle_plane(structure, image), section)
    if pixels.size < MIN_NOISE_PIXELS or pixels.shape[1] < 3:
        return None
    # Differences cancel the bias level. Adjacent pixels may have different colours, to which a driver gives other gains.
    differences = pixels[:, 2:] - pixels[:, :-2]
    statistics = kernels.clipped_statistics(differences[np.isfinite(differences)].astype(np.float32))
    noise_of_differences = statistics[2] if statistics else 0.0
    return noise_of_differences / math.sqrt(2.0) if noise_of_differences > 0 else None


def measure_gain(flats: Sequence[FitsStructure], biases: Sequence[FitsStructure], amp: InferredAmp) -> float | None:
    """Return the gain of ``amp`` [electron/ADU] from the noise of two flats; None if they are unsuitable.

    The variance of a pixel's number of electrons equals its mean (photon transfer; Janesick 2001). Each colour of a
    colour sensor has a different level, so only one pixel of every 2 x 2 block is used.

    Parameters
    ----------
    flats
        Two flats of one filter.
    biases
        Bias exposures, which give the bias level and the read noise of an amplifier without overscan.
    """
    if amp.overscan is None and amp.overscan_rows is None and not biases:
        return None

    def read_section(raw: FitsStructure, section: Section) -> NDArray[np.float64]:
        return _extract_section(read_middle_plane(raw, raw.images[0]), section)

    overscan = amp.overscan or amp.overscan_rows
    bias_pixels = read_section(flats[0], overscan) if overscan else read_section(biases[0], amp.data)[::2, ::2]
    bias_statistics = kernels.clipped_statistics(bias_pixels.ravel())
    if bias_statistics is None:
        return None
    first_flat, second_flat = (read_section(raw, amp.data)[::2, ::2] - bias_statistics[1] for raw in flats)
    first_level, second_level = float(np.nanmedian(first_flat)), float(np.nanmedian(second_flat))
    if (
        min(first_level, second_level) <= 0
        or first_flat.size < MIN_GAIN_PIXELS
        or np.mean(first_flat == np.nanmax(first_flat)) > MAX_SATURATED_FRACTION
    ):
        return None
    flux_ratio = float(np.nansum(first_flat) / np.nansum(second_flat))
    # Behind a rolling shutter, a lamp that flickers gives each row its own light, which is not noise.
    first_rows, second_rows = (np.nansum(flat, axis=1, keepdims=True) for flat in (first_flat, second_flat))
    row_ratios = np.divide(first_rows, second_rows, out=np.full_like(first_rows, flux_ratio), where=second_rows > 0)
    difference_statistics = kernels.clipped_statistics((first_flat - row_ratios * second_flat).ravel())
    read_variance = (1.0 + flux_ratio**2) * bias_statistics[2] ** 2
    if difference_statistics is None or difference_statistics[2] ** 2 <= MIN_VARIANCE_RATIO * read_variance:
        return None
    return (1.0 + flux_ratio) * float(np.nanmean(first_flat)) / (difference_statistics[2] ** 2 - read_variance)


def _extract_section(image: NDArray[Any], section: Section) -> NDArray[np.float64]:
    """Return the pixels of a section, or the central rows of one that has more than `MAX_SECTION_PIXELS`."""
    x1, x2, y1, y2 = section
    pixels = image[y1 - 1 : y2, x1 - 1 : x2]
    margin = max(len(pixels) - MAX_SECTION_PIXELS // max(pixels.shape[1], 1), 0) // 4 * 2  # It keeps a colour pattern.
    return pixels[margin : len(pixels) - margin].astype(np.float64)


def measure_adu_step(files: Sequence[FitsStructure]) -> int:
    """Return the spacing of the ADU values in raws: 16 or 4 if a driver has scaled 12 or 14 bits to 16, otherwise 1."""
    counts = np.zeros(0, np.uint8)
    for raw in files[:MAX_FILES_READ]:
        pixels = read_middle_plane(raw, raw.images[0])
        sample = pixels[:: max(1, len(pixels) // 200)]
        sample = sample[sample < MIN_16_BIT_SATURATION_ADU]  # some drivers set all bits of a saturated pixel
        if (sample % 4).any():
            return 1
        counts = np.union1d(counts, sample)
    return next((step for step in (16, 4) if len(counts) > 2 and not (counts % step).any()), 1)


def estimate_saturation_adu(files: Sequence[FitsStructure]) -> float:
    """Return an estimate of the saturation level of a camera [ADU].

    This is the value at which bright stars are clipped, as with 12-bit or 14-bit converters. If none are clipped, it is
    the maximum of the files' data type. For 32-bit files that maximum is unrealistic, so the estimate is 65535 if the
    brightest pixel is just below that, and otherwise 2**n - 1 above all pixels, with n at least 20.
    """
    type_maximum = min(max_representable_adu(raw.images[0]) for raw in files)
    peak, is_clipped = 0, False
    for structure in files[:MAX_FILES_READ]:
        pixels = read_middle_plane(structure, structure.images[0])
        image_maximum = int(np.nanmax(pixels, initial=0))
        if image_maximum > MIN_16_BIT_SATURATION_ADU and type_maximum <= MAX_16_BIT_ADU:
            return type_maximum  # no other file can change this
        if image_maximum > peak:
            is_bright = image_maximum >= MAX_12_BIT_ADU and image_maximum > 2 * np.nanmedian(pixels[::8, ::8])
            peak = image_maximum
            is_clipped = bool(is_bright and np.count_nonzero(pixels == image_maximum) >= MIN_CLIPPED_PIXELS)
    if is_clipped and peak <= MIN_16_BIT_SATURATION_ADU:
        return peak
    if type_maximum <= MAX_16_BIT_ADU:
        return type_maximum
    if MIN_16_BIT_SATURATION_ADU < peak <= MAX_16_BIT_ADU:
        return MAX_16_BIT_ADU
    return float(max((1 << peak.bit_length()) - 1, MAX_20_BIT_ADU))


def make_amp_table(
    layout: InferredLayout, primary: Mapping[str, Any], *, default_saturation_adu: float
) -> list[dict[str, Any]]:
    """Return the rows of the camera definition's ``amps`` table; no rows if the headers give no gain for each amplifier.

    Parameters
    ----------
    default_saturation_adu
        The saturation level to use if the headers have none.
    """
    rows: list[dict[str, Any]] = []
    types = {ccd_type.name: ccd_type for ccd_type in layout.types}
    for detector in layout.detectors:
        for amp in types[detector.ccd_type_name].amps:
            amp_electronics = read_electronics(detector.images[amp.image_number - 1], primary, amp.key_suffix)
            if amp_electronics.gain is None:
                return []
            rows.append(
                {
                    "detector": detector.number,
                    "amp": amp.name,
                    "gain": amp_electronics.gain,
                    "read_noise": amp_electronics.read_noise or DEFAULT_NOISE_E,
                    "saturation_e": round(
                        (amp_electronics.saturation_adu or default_saturation_adu) * amp_electronics.gain, 1
                    ),
                    **({} if amp_electronics.read_noise else {"is_guess": True}),
                }
            )
    return rows if len(rows) > 1 else []
