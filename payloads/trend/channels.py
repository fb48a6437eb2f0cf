"""The mapping from amplifiers to the columns of the trend arrays."""

from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray


@dataclass(frozen=True)
class Channel:
    """One column of the trend arrays: an amplifier, or the whole detector if ``amp`` is empty.

    ``position`` is the index of the column.
    """

    position: int
    detector: int
    detector_name: str
    amp: str


@dataclass
class Channels:
    """All channels of a camera. ``rows`` lists them in the order of the arrays' columns."""

    rows: list[Channel] = field(default_factory=list)

    def __post_init__(self) -> None:
        self._positions = {(row.detector, row.amp): row.position for row in self.rows}

    def __len__(self) -> int:
        return len(self.rows)

    def of_detector(self, detector: int) -> list[Channel]:
        """Return a detector's channels: the detector-level one first, then its amplifiers by name."""
        return sorted((row for row in self.rows if row.detector == detector), key=lambda row: row.amp)

    def position(self, detector: int, amp: str) -> int | None:
        """Return the column of an amplifier, or None if nothing was stored for it."""
        return self._positions.get((detector, amp))

    def add(self, detector: int, detector_name: str, amp: str) -> Channel:
        """Assign the next column to an amplifier."""
        channel = Channel(len(self.rows), detector, detector_name, amp)
        self.rows.append(channel)
        self._positions[detector, amp] = channel.position
        return channel

    @property
    def detectors(self) -> NDArray[np.int64]:
        """The detector of each channel, shape (n_channels,)."""
        return np.array([row.detector for row in self.rows], np.int64)

    @property
    def is_amp(self) -> NDArray[np.bool_]:
        """Whether each channel is an amplifier, shape (n_channels,)."""
        return np.array([bool(row.amp) for row in self.rows], bool)
