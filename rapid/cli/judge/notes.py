"""The notes of `rapid judge`: what is missing or doubtful in the files, and what is done without it."""

import re
import statistics
from collections.abc import Iterator, Sequence

from payloads.measured import get_number
from payloads.verdict.verdict import UnmeasuredCode, capitalise
from rapid.base.text.plurals import pluralize
from rapid.cli.judge.cameras import CameraFiles
from rapid.cli.output import print_note
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.system.standalone.exposures import FileExposure
from rapid.system.standalone.reporting import JudgedExposure

_SCALE_REMEDY = (
    "To set the pixel scale, run `rapid camera new` on the files, edit the definition, and pass it with --camera."
)
_SOLUTION_METRICS = frozenset({"solved_ra_deg_median", "pointing_offset_ra_arcsec_median"})
_NUMBER_OR_FILE = re.compile(r" and \d+ other exposures?:|\S*[\d/]\S*")

MIN_SEEING_ARCSEC, MAX_SEEING_ARCSEC = 0.7, 12.0
"""Range of the median FWHM that the atmosphere gives at all but the best sites."""
MAX_UNRESOLVED_PX = 5.0
"""FWHM up to which a lens, and not the atmosphere, may set the size of the stars."""


class NotePrinter:
    """Prints the first note of each kind. Notes are of one kind if they differ only in numbers and files.

    With ``is_verbose``, it prints all notes, and also the details of the bookkeeping.
    """

    def __init__(self, *, is_verbose: bool) -> None:
        self._is_verbose = is_verbose
        self._kinds: set[str] = set()
        self._n_merged = 0

    def add(self, note: str) -> None:
        """Print a note on the user's data, unless one of its kind was printed."""
        kind = _NUMBER_OR_FILE.sub("", note)
        if kind in self._kinds and not self._is_verbose:
            self._n_merged += 1
        else:
            print_note(note)
        self._kinds.add(kind)

    def add_detail(self, note: str) -> None:
        """Print a note on the bookkeeping, if those are wanted."""
        if self._is_verbose:
            print_note(note)

    def finish(self) -> None:
        """Say how many notes were left out."""
        if self._n_merged:
            print_note(f"--verbose shows {pluralize(self._n_merged, 'further note')} like those above")


def describe_doubtful_scale(camera: Camera, judged: Sequence[JudgedExposure]) -> Iterator[str]:
    """Yield a note if the pixel scale makes the stars sharper than the atmosphere usually allows, or far wider."""
    fwhms = [fwhm for exposure in judged if (fwhm := get_number(exposure.summary.metrics, "psf_fwhm_arcsec_median"))]
    if not fwhms or not camera.has_pixel_scale or has_rubin_headers(camera):
        return

    fwhm, scale = statistics.median(fwhms), camera.pixel_scale_arcsec
    finding = f"{_name_files(judged)}: The pixel scale of {scale:.3g}″ gives a FWHM of {fwhm:.2f}″"
    if fwhm < MIN_SEEING_ARCSEC:
        yield f"{finding}, which only the best sites reach. It may be that of unbinned pixels. {_SCALE_REMEDY}"
    elif fwhm > max(MAX_SEEING_ARCSEC, MAX_UNRESOLVED_PX * scale):
        yield f"{finding}, which is no seeing. Either the stars are out of focus, or the scale is wrong. {_SCALE_REMEDY}"


def describe_missing_metadata(cameras: Sequence[CameraFiles]) -> Iterator[str]:
    """Yield one note for each kind of missing value, however many files lack it, and one for each camera that is split off."""
    yield from (camera_files.split_note for camera_files in cameras if camera_files.split_note)
    exposures = [exposure for camera_files in cameras for exposure in camera_files.exposures]
    if undated := [exposure for exposure in exposures if exposure.info.begin is None]:
        yield (
            f"{_name_files(undated)}: The start time is missing, unreadable or before 1990. File names or exposure "
            "numbers give the order instead, and airmass, sun and moon are not computed."
        )
    sky_exposures = (exposure for exposure in exposures if exposure.info.image_type.is_sky)
    if untimed := [exposure for exposure in sky_exposures if not exposure.info.exposure_time_s]:
        yield f"{_name_files(untimed)}: The exposure time is missing or 0, so darks are not subtracted and cloud is not checked."
    exposures_by_guess: dict[str, list[FileExposure]] = {}
    for camera_files in cameras:
        scale_note = camera_files.scale_note and f"{camera_files.scale_note} {_SCALE_REMEDY}"
        for exposure in camera_files.exposures:
            for guess in filter(None, (scale_note, exposure.info.assumption)):
                exposures_by_guess.setdefault(guess, []).append(exposure)
    yield from (f"{_name_files(affected)}: {guess}" for guess, affected in exposures_by_guess.items())


def describe_pixel_guesses(judged: Sequence[JudgedExposure]) -> Iterator[str]:
    """Yield one note for each guess about the values of the pixels, however many exposures needed it."""
    exposures_by_guess: dict[str, list[JudgedExposure]] = {}
    for exposure in judged:
        for entry in exposure.verdict.not_measured:
            if entry.code == UnmeasuredCode.PIXEL_VALUES:
                exposures_by_guess.setdefault(entry.why, []).append(exposure)
    yield from (f"{_name_files(affected)}: {capitalise(guess)}." for guess, affected in exposures_by_guess.items())


def describe_unsolved(cameras: Sequence[CameraFiles], judged: Sequence[JudgedExposure]) -> Iterator[str]:
    """Yield a note on the sky exposures whose position is confirmed neither by their stars nor by a WCS in their header."""
    from payloads.astrometry.astrometry_net import MIN_STARS, SOLVER_PROGRAM, is_solver_installed
    from payloads.astrometry.plate_solving import can_be_plate_solved

    unsolved_files = {
        file
        for exposure in judged
        if exposure.summary.is_sky and _SOLUTION_METRICS.isdisjoint(exposure.summary.metrics)
        for file in exposure.files
    }
    unsolved = [
        exposure
        for camera_files in cameras
        if can_be_plate_solved(camera_files.camera)
        for exposure in camera_files.exposures
        if exposure.info.wcs is None and not unsolved_files.isdisjoint(exposure.files)
    ]
    if unsolved and is_solver_installed():
        yield (
            f"{_name_files(unsolved)}: astrometry.net did not identify the field, so the pointing is not checked. It "
            f"needs {MIN_STARS} stars, and index files for the size of the field."
        )
    elif unsolved:
        yield f"{_name_files(unsolved)}: The pointing is not checked, because astrometry.net's {SOLVER_PROGRAM} is not on the PATH."


def _name_files(exposures: Sequence[FileExposure | JudgedExposure]) -> str:
    others = f" and {pluralize(len(exposures) - 1, 'other exposure')}" if len(exposures) > 1 else ""
    return f"{exposures[0].files[0]}{others}"
