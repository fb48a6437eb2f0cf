"""`rapid import`: import the measurements of past nights without their pixels, and judge them."""

import sys
import tempfile
from collections.abc import Mapping
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, TextIO

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.adapter_options import list_table_options
from rapid.cli.import_tables.output import describe_limit, describe_night, print_report, print_rows
from rapid.cli.options import AsJson, CameraName, DataFolderOption
from rapid.cli.output import print_json, print_note
from rapid.cli.shared_options import add_options
from rapid.cli.stores import Stores
from rapid.errors import NotFoundError
from rapid.system.running_system import IMPORTED_DEFINITIONS, find_requirements, remember_imported_cameras

if TYPE_CHECKING:
    from rapid.definitions.camera.models import Camera
    from rapid.system.importing.account import RowAccount
    from rapid.system.importing.cameras import CameraChooser
    from rapid.system.importing.files import TableService
    from rapid.system.importing.report import ImportReport
    from rapid.system.importing.run import ImportPlan

LEARNING_PIPELINE = "quicklook"
"""The pipeline whose verdicts learn from imported nights on request."""
MAX_PROBLEMS_SHOWN = 20


@add_options(**list_table_options())
def import_tables(
    tables: Annotated[
        list[Path] | None, typer.Argument(metavar="[TABLE]...", help="CSV, ECSV or Parquet files, or folders of them.")
    ] = None,
    nights: Annotated[str | None, typer.Option(help="Only this night, or a range such as 20260218..20260308.")] = None,
    columns: Annotated[
        list[str] | None,
        typer.Option("--column", metavar="QUANTITY=COLUMN", help="Name a column, such as fwhm_arcsec=Seeing."),
    ] = None,
    ccds: Annotated[bool, typer.Option(help="Judge single CCDs, or only medians, which is much faster.")] = True,
    rejected: Annotated[
        list[Path] | None, typer.Option(help="List of rejected visits, with which the grades are compared.")
    ] = None,
    requirements: Annotated[
        Path | None, typer.Option(help="YAML file with the limits; by default those in use [RAPID_REQUIREMENTS].")
    ] = None,
    rules: Annotated[Path | None, typer.Option(help="YAML file with the alert rules to try [RAPID_ALERTS].")] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only report; use and change no results store.")] = False,
    learn: Annotated[bool, typer.Option("--learn", help="Let live verdicts learn their baselines from it.")] = False,
    remove: Annotated[bool, typer.Option("--remove", help="Remove what was imported of --nights.")] = False,
    camera: CameraName = None,
    data: DataFolderOption = None,
    as_json: AsJson = False,
    **servers: str | None,
) -> None:
    """Import the measurements of past nights from ConsDB or from any table, and judge them. No pixels are needed.

    The nights appear in the display and the report. They raise no alerts, and are not published.

    Example: rapid import visit1.csv visit1_quicklook.csv --camera LSSTCam --rejected bad.ecsv
    """
    from payloads.verdict.requirements import load_requirements
    from rapid.system.alerts import read_alerts
    from rapid.system.importing.account import RowAccount
    from rapid.system.importing.run import ALL_NIGHTS, ImportPlan

    night_range = None if nights is None else _read_nights(nights)
    urls = {name: url for name, url in servers.items() if url}
    if len(urls) > 1:
        raise typer.BadParameter("name only one server")
    if remove:
        if night_range is None or tables or urls or learn:
            raise typer.BadParameter("--remove needs --nights, and takes no tables")
        with Stores(camera, data=data, alerts=rules) as stores:
            _remove(stores, night_range, dry_run=dry_run, as_json=as_json)
        return
    if not (night_range if urls else tables):
        alternatives = "".join(f", or give --{name.replace('_', '-')} and --nights" for name in servers)
        raise typer.BadParameter(f"name some tables{alternatives}")

    stores, new_camera = _open_stores(camera, data, rules, has_service=bool(urls))
    with stores, tempfile.TemporaryDirectory(prefix="rapid-import-") as scratch:
        account, folder = RowAccount(), Path(scratch) if dry_run else stores.settings.data
        plan = ImportPlan(
            cameras=_make_chooser(new_camera or stores.camera, folder, data, is_named=bool(camera or urls)),
            account=account,
            requirements=load_requirements(requirements or find_requirements(stores.settings)),
            files=_list_tables(tables or [], rejected or [], account),
            only_camera=camera is not None,
            nights=night_range or ALL_NIGHTS,
            columns=columns or (),
            rules=read_alerts(stores.settings).alerts,
            rejected=_read_rejected(rejected, account) if rejected else None,
            with_ccds=ccds,
            teaches=LEARNING_PIPELINE if learn else None,
            is_stored=not dry_run,
            service=_open_service(urls, stores, with_ccds=ccds),
        )
        report = _run_plan(plan, stores, Path(scratch), output=sys.stderr if as_json else sys.stdout)

    _print_outcome(report, as_json=as_json)
    if report.problems or not report.nights:
        raise typer.Exit(1)


def _open_stores(
    camera: str | None, data: Path | None, rules: Path | None, *, has_service: bool
) -> tuple[Stores, str | None]:
    """Return the stores, and the camera's name if it has no definition yet."""
    from rapid.system.importing.cameras import is_new_camera_name

    try:
        return Stores(camera, data=data, alerts=rules, uses_camera=has_service), None
    except NotFoundError:
        if has_service or not (camera and is_new_camera_name(camera)):
            raise
        return Stores(None, data=data, alerts=rules, uses_camera=False), camera


def _make_chooser(camera: "Camera | str", folder: Path, data: Path | None, *, is_named: bool) -> "CameraChooser":
    from rapid.system.importing.cameras import CameraChooser
    from rapid.system.settings import make_settings

    is_set = "camera" in make_settings(inherit_from_running_system=False, data=data).model_fields_set
    return CameraChooser(camera, is_named=is_named or is_set, folder=folder / IMPORTED_DEFINITIONS)


def _list_tables(tables: list[Path], rejected: list[Path], account: "RowAccount") -> list[Path]:
    from rapid.system.importing.files import list_table_files

    lists = {path.resolve() for path in rejected}
    return [path for path in list_table_files(tables, account.warnings.append) if path.resolve() not in lists]


def _read_rejected(paths: list[Path], account: "RowAccount") -> dict[Any, str]:
    from rapid.system.importing.rejected import read_rejected

    return {key: text for path in paths for key, text in read_rejected(path, account.warnings.append).items()}


def _run_plan(plan: "ImportPlan", stores: Stores, scratch: Path, *, output: TextIO) -> "ImportReport":
    """Import the visits, and print the declared limits and a line for each night."""
    from rapid.stores.results.location import is_missing_database
    from rapid.stores.results.store import open_results
    from rapid.system.importing.run import import_visits

    for entry in plan.requirements.requirements:
        if entry.is_declared and entry.limit is not None:
            print(describe_limit(entry, entry.limit), file=output)

    is_new_store = is_missing_database(stores.settings.results)
    url = stores.settings.results if plan.is_stored else str(scratch / "results.sqlite")
    with ExitStack() as stack:
        open_store = cache(lambda: stack.enter_context(open_results(url, with_imported=True)))
        report = import_visits(
            plan, open_store, on_night=lambda night: print(describe_night(night), file=output, flush=True)
        )

    if report.nights and plan.is_stored:
        cameras = {night.camera for night in report.nights}
        remember_imported_cameras(stores.settings.data, cameras, is_new_store=is_new_store)
    return report


def _print_outcome(report: "ImportReport", *, as_json: bool) -> None:
    if as_json:
        print_json(report)
    else:
        if report.rows:
            print_rows(report.rows, report.unused_columns)
        if report.nights:
            print_report(report)

    for kind, texts in (("warning", report.warnings), ("problem", report.problems)):
        for text in texts[:MAX_PROBLEMS_SHOWN]:
            print_note(f"{'warning: ' * (kind == 'warning')}{text}")
        if (n_more := len(texts) - MAX_PROBLEMS_SHOWN) > 0:
            print_note(f"{pluralize(n_more, f'further {kind}')}; --json lists all")
    if not report.nights:
        print_note("nothing was imported" + "; no visit is of that camera and those nights" * (not report.problems))


def _read_nights(text: str) -> tuple[int, int]:
    from rapid.definitions.exposure.identifier_parsing import parse_days

    try:
        first, last = parse_days(text)
    except ValueError as error:
        raise typer.BadParameter(str(error), param_hint="--nights") from None
    if last < first:
        raise typer.BadParameter("the last night is before the first", param_hint="--nights")
    return first, last


def _open_service(urls: Mapping[str, str], stores: Stores, *, with_ccds: bool) -> "TableService | None":
    from rapid.system.adapters.selection import make_adapters

    for name, url in urls.items():
        return make_adapters(stores.settings)[name].open_tables(url, stores.camera, with_ccds=with_ccds)
    return None


def _remove(stores: Stores, nights: tuple[int, int], *, dry_run: bool, as_json: bool) -> None:
    from rapid.stores.results.imported import ImportedStore

    store = ImportedStore(stores.results.engine, stores.camera.name)
    counts = store.count_visits(*nights)
    for day_obs in () if dry_run else counts:
        store.remove(day_obs)
    if as_json:
        print_json({str(day_obs): count for day_obs, count in counts.items()})
        return
    visits, verb = pluralize(sum(counts.values()), "imported visit"), "Would remove" if dry_run else "Removed"
    print(f"{verb} {visits} of {stores.camera.name} in {pluralize(counts, 'night')}.")
