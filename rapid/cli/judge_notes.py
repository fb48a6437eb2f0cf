"""The notes of `rapid judge` on values that the headers lack, and on what is done without them."""

from collections.abc import Iterator, Sequence

from rapid.base.text.plurals import pluralize
from rapid.cli.judge_cameras import CameraFiles
from rapid.system.standalone.exposures import FileExposure


def describe_missing_metadata(cameras: Sequence[CameraFiles]) -> Iterator[str]:
    """Yield one note for each kind of missing value, however many files lack it."""
    exposures = [exposure for camera_files in cameras for exposure in camera_files.exposures]
    if undated := [exposure for exposure in exposures if exposure.info.begin is None]:
        yield (
            f"{_name_files(undated)}: The start time is missing, unreadable or before 1990. File names or exposure "
            "numbers give the order instead, and airmass, sun and moon are not computed."
        )
    sky_exposures = (exposure for exposure in exposures if exposure.info.image_type.is_sky)
    if untimed := [exposure for exposure in sky_exposures if not exposure.info.exposure_time_s]:
        yield f"{_name_files(untimed)}: The exposure time is missing or 0, so darks are not subtracted and cloud is not checked."
    exposures_by_scale_note: dict[str, list[FileExposure]] = {}
    for camera_files in cameras:
        if camera_files.scale_note:
            exposures_by_scale_note.setdefault(camera_files.scale_note, []).extend(camera_files.exposures)
    for note, affected in exposures_by_scale_note.items():
        yield (
            f"{_name_files(affected)}: {note} To set the pixel scale, run `rapid camera new` on the files, edit the "
            "definition, and pass it with --camera."
        )


def _name_files(exposures: Sequence[FileExposure]) -> str:
    others = f" and {pluralize(len(exposures) - 1, 'other exposure')}" if len(exposures) > 1 else ""
    return f"{exposures[0].files[0]}{others}"
