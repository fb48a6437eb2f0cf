"""`rapid night keep`: list or link the raws of some nights by their grade. Raws are never moved or changed."""

from collections.abc import Container, Iterable
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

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
from rapid.cli.night.choice import NightsArgument, TargetOption, grade_nights, read_nights
from rapid.cli.options import AsJson, parse_path
from rapid.cli.output import print_csv, print_json, print_note
from rapid.cli.stores import ReadableStores, Stores

if TYPE_CHECKING:
    from payloads.night.season import GradedExposure
    from payloads.night.stacks import StackPlan
    from rapid.outside.arrival.raw_locator import RawLocator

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

    Each exposure is compared with its whole night. Your own grades replace the computed ones. Raws are also found after
    you have moved them. If a raw is missing, the exit status is 1.

    Example: rapid night keep all --target M13 --link keepers --by-target
    """
    from payloads.night.stacks import plan_stacks
    from rapid.cli.raw_search import open_locator
    from rapid.cli.stack_folders import arrange_for_stacking

    check_options(null, as_csv, as_json, link=link, by_target=by_target)
    chosen_grades = choose_grades(grades, keep=keepers, rejects=rejects)
    if not by_target:
        chosen_grades = chosen_grades or KEPT_GRADES

    exposures = _grade_exposures(stores, day_obs, target=target, sky_only=sky_only)
    plan = plan_stacks(exposures)
    chosen = [exposure for exposure in exposures if plan.is_chosen(exposure, chosen_grades)]
    search = _RawSearch(open_locator(stores, archives or ()))
    files = {exposure.exposure_id: search.find(exposure.exposure_id) for exposure in chosen}

    if link is not None and by_target:
        folders = arrange_for_stacking(
            stores.results, stores.camera.name, plan, grades=chosen_grades, find_files=search.find
        )
        link_files(folders, link)
    elif link is not None:
        link_files([file for exposure_files in files.values() for file in exposure_files], link)

    file_list = ChosenFileList(null=null)
    if as_json or as_csv:
        fwhm_column = "fwhm_arcsec" if stores.camera.has_pixel_scale else "fwhm_px"
        _print_table([_make_row(exposure, plan, search, fwhm_column) for exposure in chosen], as_json=as_json)
    else:
        for exposure in chosen:
            worth = plan.useful_rejects.get(exposure.exposure_id)
            file_list.add_exposure(files[exposure.exposure_id], exposure.grade, exposure.reason, worth=worth)

    _note_grades(exposures, chosen_grades)
    search.note_losses(files)
    totals = describe_grades((one.grade.value for one in exposures), "sky exposure" if sky_only else "exposure")
    for_focus = [
        one for one in exposures if one.is_for_focus and one.grade in chosen_grades and one.exposure_id not in files
    ]
    left_out = f", without {pluralize(for_focus, 'exposure')} taken for focusing" if for_focus else ""
    print_note(f"{totals}; {describe_choice(len(chosen), chosen_grades)}{left_out}")

    is_table_only = (as_json or as_csv) and link is None  # A table has a row for each exposure, found or not.
    if (any(search.missing.values()) and not is_table_only) or not file_list.is_complete:
        raise typer.Exit(1)


class _RawSearch:
    """Finds the files of exposures, and remembers those that are missing."""

    def __init__(self, locator: "RawLocator") -> None:
        self._locator = locator
        self.missing: dict[int, list[str]] = {}
        self.find = cache(self._find)

    def _find(self, exposure_id: int) -> list[str]:
        found = [(raw, self._locator.locate(raw)) for raw in self._locator.list_measured(exposure_id)]
        self.missing[exposure_id] = sorted({raw.file for raw, file in found if not file})
        return sorted({file for _, file in found if file})

    def note_losses(self, exposure_ids: Iterable[int]) -> None:
        """Name the missing files, and count those of some exposures that have no raw at all."""
        missing_files = [file for of_exposure in self.missing.values() for file in of_exposure]
        for file in missing_files[:MAX_SHOWN]:
            print_note(f"{file} {'has been replaced by another file' if Path(file).exists() else 'is missing'}")
        if missing_files:
            print_note(
                f"cannot find {pluralize(missing_files, 'raw')}; name the folder to which you have moved your files "
                "with --archive, or list all that are missing with --json"
            )

        if n_without_raws := sum(not self.find(one) and not self.missing[one] for one in exposure_ids):
            print_note(
                f"no raw is known for {pluralize(n_without_raws, 'exposure')}; --csv lists their ids and reasons"
            )


def _grade_exposures(
    stores: Stores, nights: str | None, *, target: str | None, sky_only: bool | None
) -> "list[GradedExposure]":
    from payloads.night.targets import make_target_test
    from rapid.cli.night.settling import warn_of_unprocessed

    selection = read_nights(stores, nights, target=target)
    graded_nights = grade_nights(stores, selection, target=target)
    warn_of_unprocessed(stores, selection)
    exposures = [exposure for night in graded_nights.values() for exposure in night.exposures]
    is_selected = make_target_test(target, (exposure for exposure in exposures if exposure.is_sky))
    return [exposure for exposure in exposures if (is_selected(exposure) if exposure.is_sky else not sky_only)]


def _make_row(exposure: "GradedExposure", plan: "StackPlan", search: _RawSearch, fwhm_column: str) -> dict[str, Any]:
    return exposure.model_dump(mode="json") | {
        "object_name": exposure.target,
        "is_regraded": exposure.is_regraded,
        "effective_time_s": exposure.effective_time_s,
        "adds_depth": plan.adds_depth(exposure),
        "weight": plan.weights.get(exposure.exposure_id),
        fwhm_column: exposure.fwhm and round(exposure.fwhm, 3),
        "files": search.find(exposure.exposure_id),
        "missing_files": search.missing[exposure.exposure_id],
    }


def _print_table(rows: list[dict[str, Any]], *, as_json: bool) -> None:
    if as_json:
        print_json(rows)
        return
    renamed = (row | {"cause": row["reason"], "filter": row["physical_filter"]} for row in rows)
    print_csv(CSV_COLUMNS, (row | {"file": file} for row in renamed for file in row["files"] or [""]))


def _note_grades(exposures: "list[GradedExposure]", chosen_grades: Container[object]) -> None:
    """Name the exposures that hindsight has regraded, and the rejects that are left out because they have no type."""
    regraded = [exposure for exposure in exposures if exposure.is_regraded]
    for one in regraded[:MAX_SHOWN]:
        print_note(f"{one.name} is {one.grade.word} with hindsight, and was {one.grade_at_the_time.word} at the time")
    if regraded[MAX_SHOWN:]:
        print_note(f"hindsight has also changed {pluralize(len(regraded) - MAX_SHOWN, 'other grade')}")

    for exposure in exposures:
        if exposure.is_doubtful_reject and exposure.grade in chosen_grades:
            print_note(f"{exposure.name} is left out: {UNTYPED_NOTE}")
