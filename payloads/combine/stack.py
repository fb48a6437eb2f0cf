"""Store the images of a combination on disk, and combine them strip by strip.

Twenty calibrated images of one CCD take 1.3 GB. They are written to an unnamed file in the scratch folder, which
vanishes with the process, and read back in strips of rows. So only one image and one strip are in memory. The
alternatives are worse: half precision in memory would lose 0.1 electron at a level of 200, and calibrating every raw
once per clipping iteration would triple the decoding.

Allocating the file's pages can cost as much as calibrating the images. So the next combination overwrites the same file,
until `release_spare_file` is called.
"""

import atexit
import contextlib
import os
import tempfile
from types import TracebackType
from typing import IO

import numpy as np
from numpy.typing import NDArray

from payloads.combine.kernels import combine_clipped
from payloads.isr.inputs import AmpLayout
from payloads.scratch_arrays import empty_scratch_array
from rapid.base.runtime.scratch import find_scratch_folder

STRIP_ROWS = 16
"""Number of rows combined at a time: 5 MB for twenty images of an LSSTCam CCD."""

MAX_SPARE_BYTES = 1_400_000_000
"""Maximum size of the file that is kept for the next combination: twenty images of an LSSTCam CCD."""

_spare_files: list[IO[bytes]] = []


def release_spare_file() -> None:
    """Delete the file that was kept for the next combination."""
    while _spare_files:
        _spare_files.pop().close()


atexit.register(release_spare_file)


class ImageStack:
    """Images of one size, on disk.

    Parameters
    ----------
    shape
        Height and width of every image.
    """

    def __init__(self, shape: tuple[int, int]) -> None:
        self.shape = shape
        self._positions: list[int] = []
        self._n_written = 0
        try:
            self._file = _spare_files.pop()
        except IndexError:
            self._file = tempfile.TemporaryFile(prefix="rapid-combine-", dir=find_scratch_folder())  # noqa: SIM115 - closed by `close`

    @property
    def n_images(self) -> int:
        """The number of images."""
        return len(self._positions)

    def __enter__(self) -> "ImageStack":
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close(keep_file=error is None)

    def close(self, *, keep_file: bool = False) -> None:
        """Discard the images, and optionally keep their file for the next stack."""
        if keep_file and not _spare_files and os.fstat(self._file.fileno()).st_size <= MAX_SPARE_BYTES:
            _spare_files.append(self._file)
        else:
            with contextlib.suppress(OSError):  # It repeats a write that has failed.
                self._file.close()

    def append(self, image: NDArray[np.float32]) -> None:
        """Add an image; it is copied."""
        if image.shape != self.shape:
            raise ValueError(f"image of shape {image.shape} in a stack of {self.shape}")
        self._file.seek(4 * image.size * self._n_written)
        try:
            self._file.write(np.ascontiguousarray(image, dtype=np.float32).data)
            self._file.flush()
        except OSError as error:
            raise OSError(error.errno, error.strerror, str(find_scratch_folder())) from error
        self._positions.append(self._n_written)
        self._n_written += 1

    def remove(self, index: int) -> None:
        """Leave an image out."""
        del self._positions[index]

    def read_rows(self, first: int, last: int, out: NDArray[np.float32] | None = None) -> NDArray[np.float32]:
        """Return rows ``first`` up to ``last`` of every image, shape (n_images, last - first, width)."""
        height, width = self.shape
        if out is None or out.shape != (self.n_images, last - first, width):
            out = np.empty((self.n_images, last - first, width), dtype=np.float32)
        for index in range(self.n_images):
            self._file.seek(4 * width * (self._positions[index] * height + first))
            buffer = memoryview(out[index]).cast("B")
            if self._file.readinto(buffer) != len(buffer):  # type: ignore[attr-defined] # every binary file has it
                raise OSError("the temporary file of a combination is too short")
        return out

    def read_pair(self, first: int, row_step: int) -> NDArray[np.float32]:
        """Return every ``row_step``-th row of images ``first`` and ``first + 1``, shape (2, n_rows, width)."""
        height, width = self.shape
        pair = np.empty((2, -(-height // row_step), width), dtype=np.float32)
        for index in range(2):
            for row in range(pair.shape[1]):
                self._file.seek(4 * width * (self._positions[first + index] * height + row * row_step))
                buffer = memoryview(pair[index, row]).cast("B")
                self._file.readinto(buffer)  # type: ignore[attr-defined] # every binary file has it
        return pair

    def combine(
        self,
        layout: AmpLayout,
        noise: NDArray[np.float64],
        *,
        out: tuple[NDArray[np.float32], NDArray[np.float32]] | None = None,
    ) -> tuple[NDArray[np.float32], NDArray[np.float32], NDArray[np.int16]]:
        """Return the clipped mean of all images, its variance, and the number of images used for each pixel.

        Pixels that belong to no amplifier must be NaN in the images.

        Parameters
        ----------
        layout
            Positions of the amps.
        noise : ndarray of shape (n_amps,)
            Expected standard deviation of a pixel of one image.
        out
            Contiguous planes that receive the mean and its variance.
        """
        height, width = self.shape
        mean, variance = out or np.empty((2, height, width), dtype=np.float32)
        counts = empty_scratch_array(self.shape, np.int16)
        strip_counts = np.empty((STRIP_ROWS, width), dtype=np.int32)
        strip: NDArray[np.float32] | None = None
        strip_noise = np.zeros((STRIP_ROWS, width), dtype=np.float32)
        edges = {edge for y0 in layout.placements[:, 1].tolist() for edge in (y0, y0 + layout.data.height)}
        for first in range(0, height, STRIP_ROWS):
            last = min(first + STRIP_ROWS, height)
            strip = self.read_rows(first, last, strip)
            # The noise of a strip changes only where amplifiers begin or end.
            if any(first - STRIP_ROWS < edge < last for edge in edges):
                for amp_noise, (x0, y0, _, _) in zip(noise, layout.placements.tolist(), strict=True):
                    rows = slice(max(y0 - first, 0), max(y0 + layout.data.height - first, 0))
                    strip_noise[rows, x0 : x0 + layout.data.width] = amp_noise
            means, variances = mean[first:last].reshape(-1), variance[first:last].reshape(-1)
            n_used = strip_counts[: last - first]
            values, noises = strip.reshape(self.n_images, -1), strip_noise[: last - first].reshape(-1)
            combine_clipped(values, noises, means, variances, n_used.reshape(-1))
            counts[first:last] = n_used
        return mean, variance, counts
