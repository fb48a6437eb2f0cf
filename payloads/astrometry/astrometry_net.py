"""Identify stars with astrometry.net's ``solve-field``, if it is installed. It gets our star list, and no pixels.

It is called as a program and uses only the index files on this machine.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from payloads.astrometry.matching import CoordinateArray
from rapid.definitions.camera.models import Detector

SOLVER_PROGRAM = "solve-field"
MIN_STARS = 10
MAX_STARS = 100
CPU_LIMIT_S = 2
TIMEOUT_S = 15.0
PIXEL_SCALE_TOLERANCE_FACTOR = 1.15
"""The true pixel scale is searched within this factor of the camera's."""
MAX_SKIPPED_IMAGES = 32
"""Maximum number of images for which the solver is not run after failures. Each consecutive failure doubles the number."""


@dataclass(frozen=True)
class IdentifiedStars:
    """Pixel positions of stars, and the sky positions of their matches in astrometry.net's index; arrays of shape (n,)."""

    x_px: CoordinateArray
    y_px: CoordinateArray
    ra_deg: CoordinateArray
    dec_deg: CoordinateArray


def is_solver_installed() -> bool:
    """Return whether ``solve-field`` is on the PATH."""
    return shutil.which(SOLVER_PROGRAM) is not None


class AstrometryNet:
    """Runs the solver, with backoff after failures, because it always fails if no index files fit the field's size."""

    def __init__(self) -> None:
        self._n_failures = 0
        self._n_to_skip = 0

    def identify(
        self, x_px: CoordinateArray, y_px: CoordinateArray, detector: Detector, *, pixel_arcsec: float | None
    ) -> IdentifiedStars | None:
        """Return the stars identified anywhere on the sky; None on failure, during backoff, or if it is not installed.

        Parameters
        ----------
        x_px, y_px : ndarray of shape (n,)
            Stars, brightest first.
        pixel_arcsec
            The approximate pixel scale; None tries all scales that the installed index files cover.
        """
        program = shutil.which(SOLVER_PROGRAM)
        if program is None or len(x_px) < MIN_STARS:
            return None
        if self._n_to_skip:
            self._n_to_skip -= 1
            return None
        with tempfile.TemporaryDirectory(prefix="rapid-solve-") as folder:
            stars = _solve(program, Path(folder), x_px[:MAX_STARS], y_px[:MAX_STARS], detector, pixel_arcsec)
        self._n_failures = self._n_failures + 1 if stars is None else 0
        self._n_to_skip = min(2 ** min(self._n_failures, 8) // 2, MAX_SKIPPED_IMAGES + 1) - 1 if stars is None else 0
        return stars


def _solve(
    program: str,
    folder: Path,
    x_px: CoordinateArray,
    y_px: CoordinateArray,
    detector: Detector,
    pixel_arcsec: float | None,
) -> IdentifiedStars | None:
    from astropy.io import fits

    # The solver's pixel coordinates start at 1.
    columns = [fits.Column(name, "D", array=pixels + 1.0) for name, pixels in (("X", x_px), ("Y", y_px))]
    fits.BinTableHDU.from_columns(columns).writeto(folder / "stars.xyls")
    options = {
        "--width": detector.width,
        "--height": detector.height,
        "--cpulimit": CPU_LIMIT_S,
        "--depth": 40,
        "--uniformize": 0,
        "--temp-dir": folder,
    }
    if pixel_arcsec is not None:
        low, high = pixel_arcsec / PIXEL_SCALE_TOLERANCE_FACTOR, pixel_arcsec * PIXEL_SCALE_TOLERANCE_FACTOR
        options |= {"--scale-units": "arcsecperpix", "--scale-low": low, "--scale-high": high}
    flags = ["--no-plots", "--no-remove-lines", "--no-tweak"]
    command = [program, *flags, *(str(argument) for option in options.items() for argument in option), "stars.xyls"]
    devnull = subprocess.DEVNULL
    try:
        # A new process group, so that the solver's child processes can be killed with it.
        with subprocess.Popen(  # noqa: S603 - only numbers are passed
            command, cwd=folder, stdin=devnull, stdout=devnull, stderr=devnull, process_group=0
        ) as solver:
            try:
                solver.wait(TIMEOUT_S)
            except subprocess.TimeoutExpired:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(solver.pid, signal.SIGKILL)
                return None
        if not (folder / "stars.solved").exists():
            return None
        pairs = fits.getdata(folder / "stars.corr", 1, memmap=False)
    except OSError:
        return None
    x, y, ra, dec = (np.array(pairs[name], np.float64) for name in ("field_x", "field_y", "index_ra", "index_dec"))
    return IdentifiedStars(x - 1.0, y - 1.0, ra, dec)
