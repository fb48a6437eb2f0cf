"""`rapid night keep`: list or link the raws of a night by their grade. Raws are never moved or changed."""

import csv
import sys
from pathlib import Path
from typing import Annotated

import typer

from rapid.base.text.plain_text import one_line, spreadsheet_safe_cell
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
from rapid.cli.options import AsJson, parse_path
from rapid.cli.output import print_json
from rapid.cli.stores import DataStores
from rapid.errors import NotFoundError

CSV_COLUMNS = ("file", "grade", "cause", "exposure_id", "filter", "target")

MAX_MISSING_SHOWN = 10


def keep(
    stores: DataStores,
    day_obs: OptionalDayObs = None,
    keepers: KeepOption = False,
    rejects: RejectsOption = False,
    grades: GradesOption = None,
    sky_only: SkyOnlyOption = True,
    link: LinkOption = None,
    archives: Annotated[
        list[Path] | None,
        typer.Option(
            "--archive", parser=parse_path, metavar="FOLDER", help="Also look for the raws below this folder."
        ),
    ] = None,
    null: NullOption = False,
    as_csv: AsCsv = False,
    as_json: AsJson = False,
) -> None:
    """Print the raws of a night that are worth keeping, or the rejects with their reasons.

    Each exposure is graded with hindsight, against the whole night. A grade set by an observer replaces the computed one.
    Raws are recognised by their content, also after a move. The exit status is 1 if the list or the links lack one.

    Example: rapid night keep 20261120 --link keepers
    """
    from rapid.cli.raw_search import open_locator
    from rapid.stores.nightlog.keepers import graded_exposures

    if null + as_csv + as_json > 1:
        raise typer.BadParameter("choose only one of --null, --csv and --json")
    chosen_grades = choose_grades(grades, keep=keepers, rejects=rejects) or KEPT_GRADES
    results, camera_name, day_obs = stores.results, stores.camera.name, choose_night(stores, day_obs)
    if day_obs not in (nights := [day for day, _ in results.nights(camera_name)]):
        raise NotFoundError("night", day_obs, ", ".join(map(str, nights[:10])))
    exposures = graded_exposures(
        results, camera_name, day_obs, requirements=find_requirements(stores), sky_only=sky_only
    )
    locator, chosen, missing = open_locator(stores, archives or ()), {}, {}
    for exposure in (one for one in exposures if one.grade.value in chosen_grades):
        found = [(raw, locator.locate(raw)) for raw in locator.list_measured(exposure.exposure_id)]
        chosen[exposure] = sorted({file for _, file in found if file})
        missing[exposure] = sorted({raw.file for raw, file in found if not file})
    if link is not None:
        link_files([file for exposure_files in chosen.values() for file in exposure_files], link)
    file_list = ChosenFileList(null=null)
    if as_json:
        print_json([{**vars(one), "files": files, "missing_files": missing[one]} for one, files in chosen.items()])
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
    if missing_files := [file for files in missing.values() for file in files]:
        notes += [
            f"{file} {'has been replaced by another file' if Path(file).exists() else 'is missing'}"
            for file in missing_files[:MAX_MISSING_SHOWN]
        ]
        notes.append(
            f"cannot find {pluralize(len(missing_files), 'raw')}; name the folder to which you have moved your files "
            "with --archive, or list all that are missing with --json"
        )
    if n_without_raws := sum(not chosen[one] and not missing[one] for one in chosen):
        notes.append(f"no raw is known for {pluralize(n_without_raws, 'exposure')}; --csv lists their ids and reasons")
    totals = describe_grades((one.grade.value for one in exposures), "sky exposure" if sky_only else "exposure")
    sys.stdout.flush()
    for note in (*notes, f"{totals}; {describe_choice(len(chosen), chosen_grades)}"):
        print(f"rapid: {one_line(note)}", file=sys.stderr)
    is_table_only = (as_json or as_csv) and link is None  # a table has a row for each exposure, found or not
    if (missing_files and not is_table_only) or not file_list.is_complete:
        raise typer.Exit(1)
