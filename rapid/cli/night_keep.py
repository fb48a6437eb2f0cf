"""`rapid night keep`: list or link the raws of some nights by their grade. Raws are never moved or changed."""

from functools import cache
from pathlib import Path
from typing import Annotated

import typer

from payloads.verdict.grades import KEPT_GRADES
from rapid.base.text.plurals import pluralize
from rapid.cli.file_choice import (
    UNTYPED_NOTE,
    AsCsv,
    ByTargetOption,
    ChosenFileList,
    GradesOption,
    KeepOption,
    LinkOption,
    RejectsOption,
    SkyOnlyOption,
    check_options,
    choose_grades,
    describe_choice,
    describe_grades,
    link_files,
)
from rapid.cli.file_lists import NullOption
from rapid.cli.night_choice import NightsArgument, TargetOption, grade_nights, read_nights
from rapid.cli.options import AsJson, parse_path
from rapid.cli.output import print_csv, print_json, print_note
from rapid.cli.stores import ReadableStores

CSV_COLUMNS = (
    "file", "grade", "cause", "exposure_id", "filter", "target", "exposure_time_s", "fwhm_arcsec", "fwhm_px",
    "transparency", "effective_time_s", "weight", "adds_depth",
)  # fmt: skip

MAX_SHOWN = 10
"""Number of missing raws, and of changed grades, that are named."""


def keep(
    stores: ReadableStores,
    day_obs: NightsArgument = None,
    target: TargetOption = None,
    keepers: KeepOption = False,
    rejects: RejectsOption = False,
    grades: GradesOption = None,
    sky_only: SkyOnlyOption = True,
    link: LinkOption = None,
    by_target: ByTargetOption = False,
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
    """Print the raws of some nights that are worth keeping, or the rejects with their reasons.

    Each exposure is graded with hindsight, against its whole night. A grade set by an observer replaces the computed one.
    Raws are recognised by their content, also after a move. The exit status is 1 if the list or the links lack one.

    Example: rapid night keep all --target M13 --link keepers --by-target
    """
    from payloads.night.stacks import plan_stacks
    from payloads.night.targets import is_of_target
    from rapid.cli.night_settling import warn_of_unprocessed
    from rapid.cli.raw_search import open_locator
    from rapid.cli.stack_folders import arrange_for_stacking

    check_options(null, as_csv, as_json, link=link, by_target=by_target)
    chosen_grades = choose_grades(grades, keep=keepers, rejects=rejects)
    if not by_target:
        chosen_grades = chosen_grades or KEPT_GRADES
    selection = read_nights(stores, day_obs, target=target)
    nights = grade_nights(stores, selection, target=target)
    warn_of_unprocessed(stores, selection)
    exposures = [
        exposure
        for of_night in nights.values()
        for exposure in of_night.exposures
        if (target is None or is_of_target(exposure, target) if exposure.is_sky else not sky_only)
    ]
    plan = plan_stacks(exposures)
    doubtful = [exposure for exposure in exposures if exposure.is_doubtful_reject and exposure.grade in chosen_grades]
    chosen = [exposure for exposure in exposures if plan.is_chosen(exposure, chosen_grades)]
    locator = open_locator(stores, archives or ())
    missing: dict[int, list[str]] = {}

    @cache
    def find_files(exposure_id: int) -> list[str]:
        found = [(raw, locator.locate(raw)) for raw in locator.list_measured(exposure_id)]
        missing[exposure_id] = sorted({raw.file for raw, file in found if not file})
        return sorted({file for _, file in found if file})

    files = {exposure.exposure_id: find_files(exposure.exposure_id) for exposure in chosen}
    if link is not None and by_target:
        folders = arrange_for_stacking(
            stores.results, stores.camera.name, plan, grades=chosen_grades, find_files=find_files
        )
        link_files(folders, link)
    elif link is not None:
        link_files([file for exposure_files in files.values() for file in exposure_files], link)
    file_list = ChosenFileList(null=null)
    fwhm_column = "fwhm_arcsec" if stores.camera.has_pixel_scale else "fwhm_px"
    rows = (
        exposure.model_dump(mode="json")
        | {
            "object_name": exposure.target,
            "is_regraded": exposure.is_regraded,
            "effective_time_s": exposure.effective_time_s,
            "adds_depth": plan.adds_depth(exposure),
        }
        | {"weight": plan.weights.get(exposure.exposure_id), fwhm_column: exposure.fwhm and round(exposure.fwhm, 3)}
        | {"files": files[exposure.exposure_id], "missing_files": missing[exposure.exposure_id]}
        for exposure in chosen
    )
    if as_json:
        print_json(list(rows))
    elif as_csv:
        renamed = (row | {"cause": row["reason"], "filter": row["physical_filter"]} for row in rows)
        print_csv(CSV_COLUMNS, (row | {"file": file} for row in renamed for file in row["files"] or [""]))
    else:
        for exposure in chosen:
            worth = plan.useful_rejects.get(exposure.exposure_id)
            file_list.add_exposure(files[exposure.exposure_id], exposure.grade, exposure.reason, worth=worth)
    regraded = [exposure for exposure in exposures if exposure.is_regraded]
    notes = [
        f"{exposure.name} is {exposure.grade.word} with hindsight, and was {exposure.grade_at_the_time.word} at the time"
        for exposure in regraded[:MAX_SHOWN]
    ]
    if regraded[MAX_SHOWN:]:
        notes.append(f"hindsight has also changed {pluralize(len(regraded) - MAX_SHOWN, 'other grade')}")
    notes += [f"{exposure.name} is left out: {UNTYPED_NOTE}" for exposure in doubtful]
    if missing_files := [file for of_exposure in missing.values() for file in of_exposure]:
        notes += [
            f"{file} {'has been replaced by another file' if Path(file).exists() else 'is missing'}"
            for file in missing_files[:MAX_SHOWN]
        ]
        notes.append(
            f"cannot find {pluralize(len(missing_files), 'raw')}; name the folder to which you have moved your files "
            "with --archive, or list all that are missing with --json"
        )
    if n_without_raws := sum(not files[exposure_id] and not missing[exposure_id] for exposure_id in files):
        notes.append(f"no raw is known for {pluralize(n_without_raws, 'exposure')}; --csv lists their ids and reasons")
    totals = describe_grades(
        (exposure.grade.value for exposure in exposures), "sky exposure" if sky_only else "exposure"
    )
    for note in (*notes, f"{totals}; {describe_choice(len(chosen), chosen_grades)}"):
        print_note(note)
    is_table_only = (as_json or as_csv) and link is None  # a table has a row for each exposure, found or not
    if (missing_files and not is_table_only) or not file_list.is_complete:
        raise typer.Exit(1)
