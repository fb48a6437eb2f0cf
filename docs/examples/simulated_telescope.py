"""A telescope with a focuser, whose stars widen away from best focus."""

from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import numpy as np
from astropy.io import fits

SIDE_PX = 400
EXPOSURE_TIME_S = 10.0


@dataclass
class SimulatedTelescope:
    """It writes its frames into a folder."""

    folder: Path
    best_position: float = 5950.0
    position: float = 5600.0
    clock: datetime = field(default_factory=lambda: datetime.now(UTC) - timedelta(minutes=10))

    def move(self, position: float) -> None:
        """Set the focuser [steps]."""
        self.position = round(position)

    def expose(self) -> Path:
        """Take an exposure, and return its file."""
        width_px = np.hypot(3.0, (self.position - self.best_position) / 80)
        image = np.full((SIDE_PX, SIDE_PX), 300.0)
        y, x = np.mgrid[-25:26, -25:26]
        for column, row, level in np.random.default_rng(1).uniform([30, 30, 4.3], [370, 370, 5.4], (35, 3)):
            star = (1 + ((x - column % 1) ** 2 + (y - row % 1) ** 2) / width_px**2) ** -3
            image[int(row) - 25 : int(row) + 26, int(column) - 25 : int(column) + 26] += 10**level * star / star.sum()

        self.clock += timedelta(seconds=EXPOSURE_TIME_S + 5)
        header = {
            "INSTRUME": "LoopCam",
            "IMAGETYP": "LIGHT",
            "OBJECT": "M67",
            "FILTER": "L",
            "DATE-OBS": f"{self.clock:%Y-%m-%dT%H:%M:%S}",
            "EXPTIME": EXPOSURE_TIME_S,
            "XPIXSZ": 3.76,
            "FOCALLEN": 1600.0,
            "FOCUSPOS": self.position,
        }
        counts = 500 + np.random.default_rng(int(self.clock.timestamp())).poisson(image)
        path = self.folder / f"M67_{self.clock:%Y%m%d_%H%M%S}.fits"
        fits.writeto(path.with_suffix(".part"), counts.astype("u2"), fits.Header(header))
        return path.with_suffix(".part").rename(path)


if __name__ == "__main__":
    SimulatedTelescope(Path("raws"), clock=datetime.now(UTC) - timedelta(minutes=30)).expose()
