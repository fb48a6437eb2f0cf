"""`rapid night keep`: list or link the raws of a night by their grade. Raws are never moved or changed."""

import csv
import sys
from pathlib import Path

import typer

from rapid.base.text.plain_text import spreadsheet_safe_cell
from rapid.base.text.plurals import pluralize
from rapid.cli.file_choice import (
    KEPT_GRADES,
    AsCsv,
    ChosenFileList,
    Grade,
    GradesOption,
    KeepOption,
    LinkOption,
    RejectsOption,
    SkyOnlyOption,
    choose_grades,
    describe_choice,
    describe_grades,
    link_files,
)
from rapid.cli.file_lists import NullOption
from rapid.cli.night_choice import OptionalDayObs, choose_night, find_requirements
from rapid.cli.options import AsJson, CameraName, DataFolderOption
from rapid.cli.output import print_json
from rapid.cli.stores import Stores
from rapid.errors import NotFoundError

CSV_COLUMNS = ("file", "grade", "cause", "exposure_id", "filter", "target")


def keep(
    day_obs: OptionalDayObs = None,
    keepers: KeepOption = False,
    rejects: RejectsOption = False,
    grades: GradesOption = None,
    sky_only: SkyOnlyOption = True,
    link: LinkOption = None,
    null: NullOption = False,
    as_csv: AsCsv = False,
    as_json: AsJson = False,
    camera: CameraName = None,
    data: DataFolderOption = None,
) -> None:
    """Print the raws of a night that are worth keeping, or the rejects with their reasons.

    Each exposure is graded with hindsight, against the whole night. A grade set by an observer replaces the computed one.

    Example: rapid night keep 20261120 --link keepers
    """
    from rapid.stores.nightlog.keepers import graded_exposures, list_raw_files

    if null + as_csv + as_json > 1:
        raise typer.BadParameter("choose only one of --null, --csv and --json")
    chosen_grades = choose_grades(grades, keep=keepers, rejects=rejects) or KEPT_GRADES
    with Stores(camera, data=data) as stores:
        results, camera_name, day_obs = stores.results, stores.camera.name, choose_night(stores, day_obs)
        if day_obs not in (nights := [day for day, _ in results.nights(camera_name)]):
            raise NotFoundError("night", day_obs, ", ".join(map(str, nights[:10])))
        exposures = graded_exposures(
            results, camera_name, day_obs, requirements=find_requirements(stores), sky_only=sky_only
        )
        chosen = {
            exposure: [
                _find_current_path(uri) for uri in list_raw_files(results, camera_name, exposure.exposure_id) if uri
            ]
            for exposure in exposures
            if exposure.grade.value in chosen_grades
        }
    files = [file for exposure_files in chosen.values() for file in exposure_files]
    if link is not None:
        link_files(files, link)
    file_list = ChosenFileList(null=null)
    if as_json:
        print_json([{**vars(exposure), "files": exposure_files} for exposure, exposure_files in chosen.items()])
    elif as_csv:
        rows = (
            (file, one.grade.value, one.reason, one.exposure_id, one.physical_filter, one.object_name)
            for one, exposure_files in chosen.items()
            for file in exposure_files or [""]
        )
        writer = csv.writer(sys.stdout, lineterminator="\n")
        writer.writerows(map(spreadsheet_safe_cell, row) for row in (CSV_COLUMNS, *rows))
    else:
        for exposure, exposure_files in chosen.items():
            file_list.add_exposure(exposure_files, Grade(exposure.grade.value), exposure.reason)
    notes = [
        f"{one.name} is {one.grade.word} with hindsight, and was {one.grade_at_the_time.word} at the time"
        for one in exposures
        if one.is_regraded
    ]
    if missing_files := [file for file in files if "://" not in file and not Path(file).exists()]:
        notes.append(f"cannot find {pluralize(len(missing_files), 'raw')}, such as {missing_files[0]!r}")
    if n_without_raws := sum(not exposure_files for exposure_files in chosen.values()):
        notes.append(f"no raw is known for {pluralize(n_without_raws, 'exposure')}; --csv lists their ids and reasons")
    totals = describe_grades((one.grade.value for one in exposures), "sky exposure" if sky_only else "exposure")
    sys.stdout.flush()
    for note in (*notes, f"{totals}; {describe_choice(len(chosen), chosen_grades)}"):
        print(f"rapid: {note}", file=sys.stderr)
    if not file_list.is_complete:
        raise typer.Exit(1)


def _find_current_path(uri: str) -> str:
    """Return the path of a raw, or of its compressed form if it has been compressed since it was processed."""
    from rapid.outside.arrival.compressed_copies import compressed_uris

    return next((candidate for candidate in (uri, *compressed_uris(uri)) if Path(candidate).exists()), uri)
