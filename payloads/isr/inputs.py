"""Input arrays for the signature removal of one detector, the same for both implementations.

`payloads.isr.corrections` fills them from the camera, the raw's segments and the calibs. `payloads.isr.steps` (readable
numpy) and `payloads.isr.kernels` (fast and compiled) use only these.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from payloads.calib_pixels import CalibPixels
from rapid.definitions.camera.models import Amp, Box
from rapid.errors import PayloadError

if TYPE_CHECKING:
    from payloads.isr.linearity import Linearity
    from payloads.small_blocks import SmallBlocks

OVERSCAN_SKIP_PX = 3
"""Number of columns (or rows) skipped at both ends of an overscan: deferred charge affects its start, and the edge of
the next line its end.
"""
MIN_OVERSCAN_PX = 4
"""Minimum number of pixels for the level of an overscan row. Narrow overscans skip fewer pixels at their ends."""
SAT_COUNT_INDEX, SUSPECT_COUNT_INDEX, BAD_COUNT_INDEX = 0, 1, 2
"""Indices into the last axis of `IsrPlanes.flag_counts`."""


def overscan_range(start: int, size: int) -> tuple[int, int]:
    """Return the half-open range of the overscan pixels that are used.

    Examples
    --------
    >>> overscan_range(512, 64), overscan_range(32, 6)
    ((515, 573), (33, 37))
    """
    skip = max(0, min(OVERSCAN_SKIP_PX, (size - MIN_OVERSCAN_PX) // 2))
    return start + skip, start + size - skip


@dataclass(frozen=True)
class AmpLayout:
    """Positions of the pixels of all amps, the same in every segment (one amplifier's untrimmed image) of a raw.

    Attributes
    ----------
    data
        Box of the imaging pixels in each segment.
    serial_columns
        The serial overscan columns that are used, first and one past the last; None without overscan.
    parallel_rows
        The parallel overscan rows that are used, in the same form.
    placements : ndarray of shape (n_amps, 4), int64
        Placement of each amp: x0, y0 in the trimmed image, flip_x, flip_y.
    bands : ndarray of shape (n_bands, 2), int64
        The distinct (y0, flip_y). A *band* is a horizontal group of amps that fill the same detector rows.
    height, width
        Size of the trimmed image [px].
    """

    names: tuple[str, ...]
    data: Box
    serial_columns: tuple[int, int] | None
    parallel_rows: tuple[int, int] | None
    placements: NDArray[np.int64]
    bands: NDArray[np.int64]
    height: int
    width: int

    def region(self, amp: int) -> tuple[slice, slice]:
        """Return the rows and the columns that an amp fills in the image."""
        x0, y0 = self.placements[amp, :2].tolist()
        return slice(y0, y0 + self.data.height), slice(x0, x0 + self.data.width)

    @property
    def covers_image(self) -> bool:
        """Whether the amps fill every pixel of the image."""
        return len(self.names) * self.data.width * self.data.height == self.width * self.height

    @property
    def bands_are_disjoint(self) -> bool:
        """Whether every detector row is read by the amps of one band only."""
        starts = np.sort(self.bands[:, 0])
        return bool((np.diff(starts) >= self.data.height).all())


def make_amp_layout(amps: tuple[Amp, ...], *, height: int, width: int) -> AmpLayout:
    """Return the layout of a detector's amps.

    Raises
    ------
    PayloadError
        Raised if the amps are read differently, fill the same pixels, or one is outside the image.
    """
    first = amps[0]
    for amp in amps:
        if (amp.data, amp.serial_overscan, amp.parallel_overscan) != (
            first.data,
            first.serial_overscan,
            first.parallel_overscan,
        ):
            raise PayloadError(f"amps {first.name} and {amp.name} are read differently", amp=amp.name)
        if (amp.trimmed.width, amp.trimmed.height) != (amp.data.width, amp.data.height):
            raise PayloadError(
                f"amp {amp.name}: imaging pixels and their position in the image differ in size", amp=amp.name
            )
        if amp.trimmed.x1 > width or amp.trimmed.y1 > height:
            raise PayloadError(f"amp {amp.name} lies outside the {width} x {height} image", amp=amp.name)
    for amp_a, amp_b in combinations(amps, 2):
        a, b = amp_a.trimmed, amp_b.trimmed
        if a.x0 < b.x1 and b.x0 < a.x1 and a.y0 < b.y1 and b.y0 < a.y1:
            raise PayloadError(f"amps {amp_a.name} and {amp_b.name} fill the same pixels", amp=amp_a.name)
    serial, parallel = first.serial_overscan, first.parallel_overscan
    placements = np.array([(a.trimmed.x0, a.trimmed.y0, a.flip_x, a.flip_y) for a in amps], dtype=np.int64)
    return AmpLayout(
        names=tuple(amp.name for amp in amps),
        data=first.data,
        serial_columns=overscan_range(serial.x0, serial.width) if serial else None,
        parallel_rows=overscan_range(parallel.y0, parallel.height) if parallel else None,
        placements=placements,
        bands=np.array(sorted({(amp.trimmed.y0, amp.flip_y) for amp in amps}), dtype=np.int64),
        height=height,
        width=width,
    )


@dataclass(frozen=True)
class IsrInputs:
    """All corrections for one raw. None means that a step is left out.

    Attributes
    ----------
    gain : ndarray of shape (n_amps,), float32, electron/ADU
        Ones leave the image in ADU.
    electrons_per_unit : ndarray of shape (n_amps,), float32
        Electrons per unit of the resulting image: 1 if it is in electron, the amplifier's gain if it stays in ADU.
    noise_variance : ndarray of shape (n_amps,), float32, unit squared
        Read noise squared, with the calibs' own variance.
    saturation, suspect : ndarray of shape (n_amps,), float32, ADU above bias
        The levels above which a pixel is flagged SAT and SUSPECT.
    adc_max
        Maximum count of the converter [ADU]. Such pixels are saturated regardless of the overscan.
    crosstalk : ndarray of shape (n_amps, n_amps), float32
        ``[target, source]``: fraction of the source's signal that appears in the target.
    quadratic_crosstalk : ndarray of shape (n_amps, n_amps), float32, one over the unit of the image
        ``[target, source]``: fraction of the square of the source's signal that appears in the target.
    linearity
        Correction to subtract, as a function of the signal [unit of the image].
    bias, dark, flat : ndarray of shape (height, width), float32, or CalibPixels
    dark_scale
        Factor for the dark: the dark time [s].
    defects : ndarray of shape (height, width), uint8
        Nonzero is bad.
    defect_bits : ndarray of shape (height, ceil(width / 8)), uint8
        The same defects, packed along the rows as by `numpy.packbits`; None if they are not available in that form.
    calib_rows : ndarray of shape (n_rows,)
        For each row of the image, its row in bias, dark, flat and defects. None unless the image consists of only some
        strips of the detector's rows (`payloads.row_strips`).
    interpolate
        Whether pixels without a value are interpolated from their neighbours in the row.
    """

    layout: AmpLayout
    gain: NDArray[np.float32]
    electrons_per_unit: NDArray[np.float32]
    noise_variance: NDArray[np.float32]
    saturation: NDArray[np.float32]
    suspect: NDArray[np.float32]
    adc_max: int = 262143
    serial_overscan: bool = True
    pedestal_adu: float = field(default=0.0, kw_only=True)
    """The zero level of an image without a serial overscan."""
    is_level_known: bool = field(default=True, kw_only=True)
    """False if another program has subtracted so much that the level says nothing about the sky."""
    parallel_overscan: bool = True
    crosstalk: NDArray[np.float32] | None = None
    quadratic_crosstalk: NDArray[np.float32] | None = None
    linearity: "Linearity | None" = None
    bias: NDArray[np.float32] | CalibPixels | None = None
    dark: NDArray[np.float32] | CalibPixels | None = None
    dark_scale: float = 0.0
    flat: NDArray[np.float32] | CalibPixels | None = None
    defects: NDArray[np.uint8] | None = None
    interpolate: bool = True
    calib_rows: NDArray[np.intp] | None = None
    defect_bits: NDArray[np.uint8] | None = None

    def with_calibs_cut_to_strips(self) -> "IsrInputs":
        """Return a copy whose calibs are cut to the image's shape, for steps that work on whole planes."""
        if self.calib_rows is None:
            return self
        planes = {"bias": self.bias, "dark": self.dark, "flat": self.flat, "defects": self.defects}
        cut_calibs: dict[str, Any] = {
            name: plane[self.calib_rows] for name, plane in planes.items() if plane is not None
        }
        return replace(self, calib_rows=None, defect_bits=None, **cut_calibs)


@dataclass
class IsrPlanes:
    """The results of signature removal.

    Attributes
    ----------
    image, variance : ndarray of shape (height, width), float32
    mask : ndarray of shape (height, width), int32
    binned : ndarray of shape (height // 8, width // 8), float32
    serial_levels : ndarray of shape (n_amps, raw_height), float32, ADU
        Serial overscan level of every row; zeros if it was not subtracted.
    overscan_noise : ndarray of shape (n_amps,), float64, ADU
        Clipped scatter of the overscan about its row levels; NaN without overscan.
    parallel_levels : ndarray of shape (n_amps, data_width), float32
        Level subtracted from every column.
    flag_counts : ndarray of shape (n_amps, 3), int64
        Number of SAT, SUSPECT and BAD pixels of every amp, before the saturation mask is dilated.
    block_means
        Means of blocks of 4x4 pixels; None if they were not computed, or if the image has changed since.
    """

    image: NDArray[np.float32]
    mask: NDArray[np.int32]
    variance: NDArray[np.float32]
    binned: NDArray[np.float32]
    serial_levels: NDArray[np.float32]
    overscan_noise: NDArray[np.float64]
    parallel_levels: NDArray[np.float32]
    flag_counts: NDArray[np.int64]
    block_means: "SmallBlocks | None" = None


def crosstalk_matrix(table: Mapping[str, Mapping[str, float]], names: tuple[str, ...]) -> NDArray[np.float32]:
    """Return ``[target, source]`` from a calib's table ``{target amp: {source amp: coefficient}}``; missing ones are 0.

    Raises
    ------
    PayloadError
        Raised, naming the amps, for a coefficient that is not a number.
    """
    matrix = np.zeros((len(names), len(names)), dtype=np.float32)
    for target, target_name in enumerate(names):
        for source, source_name in enumerate(names):
            if source != target:
                matrix[target, source] = table.get(target_name, {}).get(source_name, 0.0)
                if not np.isfinite(matrix[target, source]):
                    message = f"crosstalk of {source_name} into {target_name} is {table[target_name][source_name]}"
                    raise PayloadError(message, amp=target_name)
    return matrix
