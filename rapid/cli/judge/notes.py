"""The notes of `rapid judge` on header values and plate solutions that are missing, and on what is done without them."""

from collections.abc import Iterator, Sequence

from payloads.verdict.verdict import UnmeasuredCode, capitalise
from rapid.base.text.plurals import pluralize
from rapid.cli.judge.cameras import CameraFiles
from rapid.system.standalone.exposures import FileExposure
from rapid.system.standalone.reporting import JudgedExposure

_SCALE_REMEDY = (
    "To set the pixel scale, run `rapid camera new` on the files, edit the definition, and pass it with --camera."
)
_SOLUTION_METRICS = frozenset({"solved_ra_deg_median", "pointing_offset_ra_arcsec_median"})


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
