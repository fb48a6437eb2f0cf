"""`rapid cleanup`: show or delete the files whose retention period has ended."""

from dataclasses import asdict
from datetime import timedelta
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.disk_space import read_disk_forecasts
from rapid.cli.file_lists import FileList
from rapid.cli.options import AsJson, CameraName, DataFolderOption
from rapid.cli.output import print_json, print_note, print_result
from rapid.cli.shared_options import add_options
from rapid.cli.stores import Stores, whoami

if TYPE_CHECKING:
    from rapid.stores.retention.cleanup import Cleanup


def _make_days_option(files: str, setting: str) -> Any:
    return Annotated[int | None, typer.Option(metavar="DAYS", help=f"Retention period of {files} [{setting}].")]


@add_options(
    keep_pictures_days=_make_days_option("pictures", "RAPID_KEEP_PICTURES_DAYS"),
    keep_star_lists_days=_make_days_option("star lists", "RAPID_KEEP_STAR_LISTS_DAYS"),
    keep_details_days=_make_days_option(
        "the details of sky results, and of provenance files", "RAPID_KEEP_DETAILS_DAYS"
    ),
    keep_superseded_calibs_days=_make_days_option("superseded calibs", "RAPID_KEEP_SUPERSEDED_CALIBS_DAYS"),
    keep_butler_outputs_days=_make_days_option("our expiring Butler datasets", "RAPID_KEEP_BUTLER_OUTPUTS_DAYS"),
    camera=CameraName,
    data=DataFolderOption,
)
def cleanup(
    delete: Annotated[
        bool, typer.Option("--delete", help="Delete the files. Without it, they are only counted.")
    ] = False,
    min_age_hours: Annotated[
        int,
        typer.Option(
            min=0, max=876_000, help="Keep files younger than this. Lower it only while nothing is being processed."
        ),
    ] = 24,
    list_files: Annotated[bool, typer.Option("--list", help="Print the URL of each expired file.")] = False,
    list_kept: Annotated[bool, typer.Option("--list-kept", help="Print the path of each file that stays.")] = False,
    null: Annotated[
        bool, typer.Option("--null", "-0", help="List the files as paths that end with NUL, for xargs -0.")
    ] = False,
    history: Annotated[bool, typer.Option("--history", help="Print what earlier cleanups have deleted.")] = False,
    recover: Annotated[
        bool,
        typer.Option("--recover", help="Restore missing summaries and calibs from their files."),
    ] = False,
    adopt: Annotated[
        bool,
        typer.Option("--adopt", help="Treat the files of all stored results as our own, so that they expire."),
    ] = False,
    as_json: AsJson = False,
    **settings: Any,
) -> None:
    """Show the files that have expired, and delete them with --delete. Example: rapid cleanup --keep-pictures-days 30

    It deletes only its own files. It never deletes raws, metrics, verdicts or logs. Valid and used calibs also stay.
    """
    from rapid.system.retention import make_cleanup

    list_files |= null and not list_kept
    if (delete or list_files) + list_kept + history + recover + adopt > 1:
        raise typer.BadParameter("--list-kept, --history, --recover and --adopt cannot be combined with another action")
    if null and as_json:
        raise typer.BadParameter("choose only one of --null and --json")
    with Stores(**settings) as stores:
        cleaner = make_cleanup(stores.settings, stores.camera, stores.results, min_age=timedelta(hours=min_age_hours))
        if history:
            errors = _print_history(cleaner, as_json=as_json)
        elif recover:
            errors = _recover(cleaner, stores, as_json=as_json)
        elif adopt:
            errors = _adopt(cleaner, as_json=as_json)
        else:
            errors = _clean(
                cleaner, stores, delete=delete, list_files=list_files, list_kept=list_kept, null=null, as_json=as_json
            )
    for error in errors:
        print_note(error)
    if errors:
        raise typer.Exit(1)


def _clean(
    cleaner: "Cleanup", stores: Stores, *, delete: bool, list_files: bool, list_kept: bool, null: bool, as_json: bool
) -> list[str]:
    """Survey all files, delete the expired ones if asked to, and print the totals or a list. Returns the errors."""
    from rapid.cli.cleanup.report import CleanupReport
    from rapid.stores.retention.models import FileCategory
    from rapid.system.retention import survey_other_systems

    report = CleanupReport(cleaner.policy, is_deleted=delete)
    locations: list[str] = []
    errors: list[str] = []
    other_surveys = survey_other_systems(stores.settings, cleaner, stores.results, stores.now)
    for survey in chain(cleaner.survey_all(stores.now), other_surveys):
        errors += survey.errors
        for batch in survey.batches:
            if delete:
                deletion = cleaner.delete(batch, stores.now, author=whoami())
                batch = deletion.deleted
                errors += deletion.errors
            report.expired[batch.category].add(batch.files, batch.day_obs, n_recent=batch.n_recent)
            if list_files and batch.category is not FileCategory.DETAILS:
                paths = sorted(batch.store.locate(file.key) for file in batch.files)
                locations += [path if null or not path.startswith("/") else Path(path).as_uri() for path in paths]
        for reason, files in survey.kept.items():
            report.kept[reason].add(files, survey.day_obs)
            locations += sorted(survey.store.locate(file.key) for file in files) if list_kept else []
    is_list = list_files or list_kept
    if is_list and not as_json:
        file_list = FileList(null=null)
        for location in locations:
            file_list.add(location)
        return errors if file_list.is_complete else [*errors, "the list is incomplete"]
    disks = read_disk_forecasts(stores.settings)
    if as_json:
        document = report.to_document() | {"errors": errors, "disks": [asdict(disk) for disk in disks]}
        print_json(document | ({"files": locations} if is_list else {}))
    else:
        print("\n".join(report.format_lines()))
        for disk in disks:
            print(disk.describe())
    return errors


def _print_history(cleaner: "Cleanup", *, as_json: bool) -> list[str]:
    from rapid.cli.cleanup.report import format_deletion

    errors, records, is_empty = [], [], True
    for record in cleaner.history.read():
        if isinstance(record, str):
            errors.append(record)
        elif as_json:
            records.append(record)
        elif record.files:
            is_empty = False
            print("\n".join(format_deletion(record)))
    if as_json:
        print_json(records)
    elif is_empty:
        print("No deletion is recorded.")
    return errors


def _recover(cleaner: "Cleanup", stores: Stores, *, as_json: bool) -> list[str]:
    from rapid.stores.retention.recovery import Recovery

    recovery = Recovery(stores.results)
    recovery.recover_calibs(stores.settings.calibs, stores.camera.name)
    for day_obs in cleaner.list_nights():
        recovery.recover_night(cleaner.index_night(day_obs))
    if as_json:
        print_json({"exposures": sorted(recovery.exposures), "calibs": recovery.calibs, "errors": recovery.errors})
    else:
        print(f"Recovered {pluralize(recovery.exposures, 'exposure')} and {pluralize(recovery.calibs, 'calib')}.")
        if recovery.calibs:
            print("The calibs are withdrawn. Use `rapid calib certify` for those that are to be applied again.")
    return recovery.errors


def _adopt(cleaner: "Cleanup", *, as_json: bool) -> list[str]:
    from rapid.stores.retention.recovery import adopt_night

    n_adopted = sum(adopt_night(cleaner.index_night(day_obs), cleaner.ledger) for day_obs in cleaner.list_nights())
    print_result(
        {"n_adopted": n_adopted}, f"Adopted {pluralize(n_adopted, 'file')}. Nothing was deleted.", as_json=as_json
    )
    return []
