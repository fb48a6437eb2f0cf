"""Identify stars with astrometry.net's ``solve-field``, if it is installed. It gets our star list, and no pixels.

It is called as a program and uses only the index files on this machine. Its method is that of Lang et al. (2010, AJ 139,
1782).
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

from payloads.astrometry.projections import CoordinateArray
from rapid.base.runtime.descendants import start_lasting_process
from rapid.definitions.camera.models import Detector
from rapid.image_files import fits_cards

SOLVER_PROGRAM = "solve-field"
MIN_STARS = 10
MAX_STARS = 100
SEARCH_DEPTHS = (8, 12, 16, 20, 30, 40)
"""Numbers of the brightest stars with which all index files are tried in turn. With many stars at once, the first files
that cannot solve an image would use up the time."""
CPU_LIMIT_S = 2
TIMEOUT_S = 60.0
"""Timeout for a solver that waits for a busy processor or a slow disk [s]. `CPU_LIMIT_S` ends an ordinary search."""
LOW_PRIORITY_TIMEOUT_S = 120.0
PIXEL_SCALE_TOLERANCE_FACTOR = 1.15
"""The true pixel scale is searched within this factor of the camera's."""
LOW_PRIORITY_NICENESS = 10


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


def identify_stars(
    stars_px: CoordinateArray, detector: Detector, *, pixel_arcsec: float | None, has_low_priority: bool = False
) -> IdentifiedStars | None:
    """Return the stars identified anywhere on the sky; None on failure, or if the solver is not installed.

    Parameters
    ----------
    stars_px : ndarray of shape (n, 2)
        x and y of the stars, brightest first.
    pixel_arcsec
        The approximate pixel scale; None tries all scales that the installed index files cover.
    has_low_priority
        Whether the solver yields the processor to other work.
    """
    program = shutil.which(SOLVER_PROGRAM)
    if program is None:
        return None
    with contextlib.suppress(OSError), tempfile.TemporaryDirectory(prefix="rapid-solve-") as name:
        folder = Path(name)
        (folder / "stars.xyls").write_bytes(_format_star_list(stars_px))
        if _run(_make_command(program, folder, detector, pixel_arcsec), folder, has_low_priority=has_low_priority):
            return _read_pairs(folder / "stars.corr")
    return None


def _format_star_list(stars_px: CoordinateArray) -> bytes:
    """Return a FITS table of the stars. Importing astropy for this would slow the payloads down for half a second."""
    rows = (stars_px + 1.0).astype(">f8").tobytes()  # the solver's pixel coordinates start at 1
    primary: dict[str, fits_cards.CardValue] = {"SIMPLE": True, "BITPIX": 8, "NAXIS": 0, "EXTEND": True}
    table: dict[str, fits_cards.CardValue] = {
        "XTENSION": "BINTABLE", "BITPIX": 8, "NAXIS": 2, "NAXIS1": 16, "NAXIS2": len(stars_px), "PCOUNT": 0, "GCOUNT": 1,
        "TFIELDS": 2, "TTYPE1": "X", "TFORM1": "D", "TTYPE2": "Y", "TFORM2": "D",
    }  # fmt: skip
    headers = (fits_cards.header((key, value, "") for key, value in cards.items()) for cards in (primary, table))
    return b"".join((*headers, rows, bytes(-len(rows) % fits_cards.BLOCK_BYTES)))


def _make_command(program: str, folder: Path, detector: Detector, pixel_arcsec: float | None) -> list[str]:
    options = {
        "--width": detector.width,
        "--height": detector.height,
        "--cpulimit": CPU_LIMIT_S,
        "--depth": ",".join(map(str, SEARCH_DEPTHS)),
        "--uniformize": 0,
        "--temp-dir": folder,
    }
    if pixel_arcsec is not None:
        low, high = pixel_arcsec / PIXEL_SCALE_TOLERANCE_FACTOR, pixel_arcsec * PIXEL_SCALE_TOLERANCE_FACTOR
        options |= {"--scale-units": "arcsecperpix", "--scale-low": low, "--scale-high": high}
    flags = ["--no-plots", "--no-remove-lines", "--no-tweak"]
    return [program, *flags, *(str(argument) for option in options.items() for argument in option), "stars.xyls"]


def _run(command: list[str], folder: Path, *, has_low_priority: bool) -> bool:
    """Run the solver, and return whether it has found a solution."""
    devnull = subprocess.DEVNULL
    # A new process group, so that the solver's child processes can be killed with it.
    with start_lasting_process(
        command, cwd=folder, stdin=devnull, stdout=devnull, stderr=devnull, process_group=0
    ) as solver:
        if has_low_priority:
            with contextlib.suppress(OSError):  # it has ended, or its priority is lower already
                os.setpriority(os.PRIO_PGRP, solver.pid, LOW_PRIORITY_NICENESS)
        try:
            solver.wait(LOW_PRIORITY_TIMEOUT_S if has_low_priority else TIMEOUT_S)
        except subprocess.TimeoutExpired:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(solver.pid, signal.SIGKILL)
            return False
    return (folder / "stars.solved").exists()


def _read_pairs(path: Path) -> IdentifiedStars:
    from astropy.io import fits

    pairs = fits.getdata(path, 1, memmap=False)
    x, y, ra, dec = (np.array(pairs[name], np.float64) for name in ("field_x", "field_y", "index_ra", "index_dec"))
    return IdentifiedStars(x - 1.0, y - 1.0, ra, dec)
