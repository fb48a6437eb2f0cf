"""Store a part of an image as a small FITS file, from which the gather draws a plot."""

from io import BytesIO
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.plugin import ProductFile


class Cutout(NamedTuple):
    """Pixels without their background [electron], and the position of the first one."""

    pixels: NDArray[np.floating[Any]]
    x0: int
    y0: int

    @property
    def extent(self) -> tuple[float, float, float, float]:
        """The left, right, lower and upper edges."""
        height, width = self.pixels.shape
        return self.x0 - 0.5, self.x0 + width - 0.5, self.y0 - 0.5, self.y0 + height - 0.5

    def to_file(self) -> ProductFile:
        """Return it as a product. DS9 shows the original positions as physical coordinates."""
        from astropy.io import fits  # imported late: every worker loads this module, but few cameras need it

        header = fits.Header({"LTV1": -self.x0, "LTV2": -self.y0, "BUNIT": "electron"})
        buffer = BytesIO()
        fits.PrimaryHDU(np.ascontiguousarray(self.pixels, np.float32), header).writeto(buffer)
        return ProductFile(buffer.getvalue(), "fits", "application/fits")

    @classmethod
    def from_bytes(cls, data: bytes) -> "Cutout":
        """Read what `to_file` has written."""
        from astropy.io import fits

        pixels, header = fits.getdata(BytesIO(data), header=True)
        return cls(pixels.astype(np.float32), -header["LTV1"], -header["LTV2"])
