"""Rotate the stamps of a guider from the amplifier's readout order into the orientation of the focal plane."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from rapid.definitions.camera.models import Detector

SEGMENT_HEADER_KEY = "ROISEG"
"""Header keyword that names the segment (amplifier) that was read out, with a value such as ``Segment03``."""


@dataclass(frozen=True)
class StampView:
    """The transformation to the focal plane's orientation: the amplifier's flips, then the detector's quarter turns."""

    flip_x: bool = False
    flip_y: bool = False
    n_quarter: int = 0

    @classmethod
    def from_header(cls, detector: Detector, header: Mapping[str, Any]) -> "StampView":
        """Return the transformation for a guider file. If its segment is unknown, no amplifier flips are applied."""
        name = str(header.get(SEGMENT_HEADER_KEY) or "").strip().upper().removeprefix("SEGMENT")
        amp = next((amp for amp in detector.amps if amp.name.upper().removeprefix("C") == name), None)
        return cls(amp is not None and amp.flip_x, amp is not None and amp.flip_y, detector.n_quarter)

    def rotate_stamps(self, stamps: NDArray[np.float32]) -> NDArray[np.float32]:
        """Return stamps in the orientation of the focal plane.

        Parameters
        ----------
        stamps : ndarray of shape (n, ny, nx), float32
            Indexed ``[stamp, y, x]``, y upwards. Not modified.

        Returns
        -------
        ndarray of shape (n, ny, nx), or (n, nx, ny) after an odd number of turns
        """
        flipped = stamps[:, :: -1 if self.flip_y else 1, :: -1 if self.flip_x else 1]
        return np.rot90(flipped, k=-self.n_quarter, axes=(1, 2))

    def rotate_positions(self, positions: NDArray[np.float64], shape: tuple[int, int]) -> NDArray[np.float64]:
        """Convert positions in a raw stamp to positions in the rotated stamp.

        Parameters
        ----------
        positions : ndarray of shape (n, 2), float64, px
            x and y.
        shape
            Rows and columns of the stamp before the turn.
        """
        ny, nx = shape
        centre = np.array([(nx - 1) / 2, (ny - 1) / 2])
        flips = np.array([-1.0 if self.flip_x else 1.0, -1.0 if self.flip_y else 1.0])
        cos, sin = ((1, 0), (0, 1), (-1, 0), (0, -1))[self.n_quarter % 4]
        rotated = ((positions - centre) * flips) @ np.array([[cos, sin], [-sin, cos]], dtype=np.float64)
        return np.asarray(rotated + (centre if self.n_quarter % 2 == 0 else centre[::-1]))
