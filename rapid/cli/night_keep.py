"""`rapid night keep`: list or link the raws that are worth keeping. Raws are never moved or changed."""

import os
import sys
from collections import Counter
from collections.abc import Sequence
from enum import StrEnum
from pathlib import Path
from typing import Annotated

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.file_lists import FileList, NullOption
from rapid.cli.night_choice import OptionalDayObs, find_newest_night, find_requirements
from rapid.cli.options import AsJson, CameraName, DataFolderOption, parse_path
from rapid.cli.output import print_json
from rapid.cli.stores import Stores
from rapid.errors import NotFoundError, RefusedError


class Grade(StrEnum):
    """The grades of `payloads.verdict.verdict.Judgement`, repeated here so that ``--help`` need not import it."""

    GOOD = "good"
    USABLE = "usable"
    CANNOT_TELL = "cannot_tell"
    BAD = "bad"


def keep(
    day_obs: OptionalDayObs = None,
    grades: Annotated[
        list[Grade] | None, typer.Option("--grade", help="Grade to keep; may be repeated. Default: good and usable.")
    ] = None,
    link: Annotated[
        Path | None, typer.Option(parser=parse_path, help="Create symbolic links to the raws in this folder.")
    ] = None,
    null: NullOption = False,
    as_json: AsJson = False,
    camera: CameraName = None,
    data: DataFolderOption = None,
) -> None:
    """Print the raws of a night that are worth keeping. A grade set by an observer replaces the computed one.

    Each exposure is graded with hindsight, against the whole night.

    Example: rapid night keep 20261120 --link keepers
    """
    from rapid.stores.nightlog.keepers import graded_exposures, list_raw_files

    if null and as_json:
        raise typer.BadParameter("choose only one of --null and --json")
    kept_grades = {grade.value for grade in grades or (Grade.GOOD, Grade.USABLE)}
    with Stores(camera, data=data) as stores:
        camera_name = stores.camera.name
        nights = [day for day, _ in stores.results.nights(camera_name)]
        if day_obs is not None and day_obs not in nights:
            raise NotFoundError("night", day_obs, ", ".join(map(str, nights[:10])))
        exposures = graded_exposures(
            stores.results, camera_name, day_obs or find_newest_night(stores), requirements=find_requirements(stores)
        )
        files_by_kept_exposure = {
            exposure: [
                _find_current_path(uri)
                for uri in list_raw_files(stores.results, camera_name, exposure.exposure_id)
                if uri
            ]
            for exposure in exposures
            if exposure.grade.value in kept_grades
        }
    files = [file for exposure_files in files_by_kept_exposure.values() for file in exposure_files]
    if link is not None:
        link_files(files, link)
    file_list = FileList(null=null)
    if as_json:
        print_json(
            [{**vars(exposure), "files": exposure_files} for exposure, exposure_files in files_by_kept_exposure.items()]
        )
    else:
        for file in files:
            file_list.add(file)
    if missing_files := [file for file in files if "://" not in file and not Path(file).exists()]:
        print(
            f"rapid: cannot find {pluralize(len(missing_files), 'raw')}, such as {missing_files[0]!r}", file=sys.stderr
        )
    for exposure in exposures:
        if exposure.is_regraded:
            change = f"is {exposure.grade.word} with hindsight, and was {exposure.grade_at_the_time.word} at the time"
            print(f"rapid: {exposure.exposure_id} {change}", file=sys.stderr)
    omitted_grade_counts = Counter(
        exposure.grade.word for exposure in exposures if exposure not in files_by_kept_exposure
    )
    omitted_note = "".join(f", {count} {title} left out" for title, count in omitted_grade_counts.items())
    print(
        f"rapid: {len(files_by_kept_exposure)} of {pluralize(len(exposures), 'sky exposure')} kept{omitted_note}",
        file=sys.stderr,
    )
    if not file_list.is_complete:
        raise typer.Exit(1)


def _find_current_path(uri: str) -> str:
    """Return the path of a raw, or of its compressed form if it has been compressed since it was processed."""
    from rapid.outside.arrival.compressed_copies import compressed_uris

    return next((candidate for candidate in (uri, *compressed_uris(uri)) if Path(candidate).exists()), uri)


def link_files(files: Sequence[str], folder: Path) -> None:
    """Create a symbolic link to each file. If file names repeat, the links get the files' subfolders too.

    Raises
    ------
    RefusedError
        Raised before any link is made, if a file is not on this machine or if a link would replace something else.
    """
    if missing_files := [file for file in files if not Path(file).is_file()]:
        raise RefusedError(
            f"cannot find {pluralize(len(missing_files), 'raw')} among the local files, such as {missing_files[0]}; nothing is linked"
        )
    targets = [Path(file).absolute() for file in files]
    has_duplicate_names = len({target.name for target in targets}) < len(targets)
    links = {
        folder / (target.relative_to(os.path.commonpath(targets)) if has_duplicate_names else target.name): target
        for target in targets
    }
    new_links = {
        link: target for link, target in links.items() if not (link.is_symlink() and link.readlink() == target)
    }
    if conflict := next((link for link in new_links if os.path.lexists(link)), None):
        raise RefusedError(f"{conflict} exists and is not a link to its raw; nothing is linked. Choose an empty folder")
    folder.mkdir(parents=True, exist_ok=True)
    for link, target in new_links.items():
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(target)
