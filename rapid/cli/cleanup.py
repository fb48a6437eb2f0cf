"""`rapid cleanup`: show or delete the files whose retention period has ended."""

import sys
from dataclasses import asdict, dataclass, field
from datetime import timedelta
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.disk_space import describe_disk, format_size, read_disk_forecasts
from rapid.cli.options import AsJson, CameraName, DataFolderOption
from rapid.cli.output import print_json
from rapid.cli.stores import Stores

if TYPE_CHECKING:
    from rapid.stores.retention.models import DeletableFiles, FileCategory, RetentionPolicy


@dataclass
class CategoryTotals:
    """Totals for one category of files. ``n_recent`` counts the expired files that are kept as too recently written."""

    n_files: int = 0
    size_bytes: int = 0
    n_recent: int = 0
    nights: list[int] = field(default_factory=list)

    def add(self, batch: "DeletableFiles") -> None:
        """Add a group of expired files to the totals."""
        self.n_files += len(batch.files)
        self.size_bytes += batch.size_bytes
        self.n_recent += batch.n_recent
        if batch.files and batch.day_obs is not None:
            self.nights.append(batch.day_obs)


def _make_days_option(file_description: str, setting: str) -> typer.models.OptionInfo:
    option: typer.models.OptionInfo = typer.Option(
        metavar="DAYS", help=f"Retention period of {file_description} [{setting}]."
    )
    return option


def cleanup(
    delete: Annotated[bool, typer.Option("--delete", help="Delete the files. Without it, nothing is changed.")] = False,
    keep_pictures_days: Annotated[int | None, _make_days_option("pictures", "RAPID_KEEP_PICTURES_DAYS")] = None,
    keep_star_lists_days: Annotated[int | None, _make_days_option("star lists", "RAPID_KEEP_STAR_LISTS_DAYS")] = None,
    keep_superseded_calibs_days: Annotated[
        int | None, _make_days_option("superseded calibs", "RAPID_KEEP_SUPERSEDED_CALIBS_DAYS")
    ] = None,
    min_age_hours: Annotated[
        int,
        typer.Option(
            min=0, max=876_000, help="Keep files younger than this. Lower it only while nothing is being processed."
        ),
    ] = 24,
    list_files: Annotated[
        bool, typer.Option("--list", help="Print the location of each file instead of totals.")
    ] = False,
    camera: CameraName = None,
    data: DataFolderOption = None,
    as_json: AsJson = False,
) -> None:
    """Show the files that have expired, and delete them with --delete. Example: rapid cleanup --keep-pictures-days 30

    Raws, measurements, verdicts, logs, and calibs that are valid or that a result used are never deleted.
    """
    from rapid.stores.retention.models import FileCategory
    from rapid.system.retention import make_cleanup

    with Stores(
        camera,
        data=data,
        keep_pictures_days=keep_pictures_days,
        keep_star_lists_days=keep_star_lists_days,
        keep_superseded_calibs_days=keep_superseded_calibs_days,
    ) as stores:
        cleaner = make_cleanup(stores.settings, stores.camera, stores.results, min_age=timedelta(hours=min_age_hours))
        totals = {category: CategoryTotals() for category in FileCategory}
        locations: list[str] = []
        errors: list[str] = []
        for batch in cleaner.find_all(stores.now):
            if delete:
                deletion = cleaner.delete(batch, stores.now)
                batch = deletion.deleted
                errors += deletion.errors
            totals[batch.category].add(batch)
            if list_files:
                locations += sorted(
                    f"{batch.store.url(file.key.rpartition('/')[0])}/{file.name}" for file in batch.files
                )
        disks = [] if list_files and not as_json else read_disk_forecasts(stores.settings)
    if as_json:
        categories = {category.value: asdict(total) for category, total in totals.items()}
        print_json(
            {"is_deleted": delete, **categories, "errors": errors, "disks": [asdict(disk) for disk in disks]}
            | ({"files": locations} if list_files else {})
        )
    else:
        for line in locations if list_files else _format_totals(totals, cleaner.policy, is_deleted=delete):
            print(line)
        for disk in disks:
            print(describe_disk(disk, action="Shorten the retention periods, or move raws away."))
    for error in errors:
        print(f"rapid: {error}", file=sys.stderr)
    if errors:
        raise typer.Exit(1)


def _format_totals(
    totals: "dict[FileCategory, CategoryTotals]", policy: "RetentionPolicy", *, is_deleted: bool
) -> list[str]:
    lines = [f"{'':20}{'retention':>10}{'files':>10}{'size':>10}  nights"]
    for category, total in totals.items():
        period = (
            pluralize(policy.days[category], "day")
            if category in policy.days
            else "forever"
            if category.needs_retention_period
            else "-"
        )
        nights = " to ".join(map(str, sorted({*total.nights[:1], *total.nights[-1:]})))
        lines.append(
            f"{category.label:20}{period:>10}{total.n_files:>10,}{format_size(total.size_bytes):>10}  {nights}".rstrip()
        )
    size = format_size(sum(total.size_bytes for total in totals.values()))
    if not any(total.n_files for total in totals.values()):
        lines += ["", "Nothing was deleted." if is_deleted else "There is nothing to delete."]
    elif is_deleted:
        lines += ["", f"Deleted {size}."]
    else:
        lines += ["", f"Nothing was deleted. Add --delete to free {size}, or --list to see the files."]
    if n_recent := sum(total.n_recent for total in totals.values()):
        hours = policy.min_age // timedelta(hours=1)
        lines.append(
            f"Files that are kept because they are less than {pluralize(hours, 'hour')} old: {n_recent:,}. See --min-age-hours."
        )
    return lines
