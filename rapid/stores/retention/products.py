"""Find the products of a night that have expired, or that belong to no summary or result."""

import re
from collections import defaultdict
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from pydantic import ValidationError

from rapid.definitions.camera.models import Camera
from rapid.stores.products.naming import TEMPORARY_PREFIX, StoredFile, exposure_prefix
from rapid.stores.products.store import ListableStore
from rapid.stores.results import schema
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.sql import SqlStore, cast_to_text
from rapid.stores.retention.models import DeletableFiles, FileCategory, RetentionPolicy

PICTURE_SUFFIXES = (".jpg", ".jpeg", ".png", ".webp", ".mp4", ".binned.fits", ".difference.fits")
STAR_LIST_SUFFIXES = (".stars.json", ".difference_sources.json")
_TILE_ARCHIVE = re.compile(r"_tiles\.v\d+\.zip$")
_SUMMARY_FILE = re.compile(r"(?P<kind>[^.]+)\.v\d+\.[^/]+")
N_KEY_PARTS = 6
"""Number of parts in the key of an exposure's product: camera, night, exposure, run, pipeline and file name."""


def classify_product(key: str) -> FileCategory | None:
    """Return the category under which a product can expire; None if it is always kept.

    Examples
    --------
    >>> [classify_product(name) for name in ("a/mosaic.v1.jpg", "a/R22_S11.stars.json", "a/summary.v1.json")]
    [<FileCategory.PICTURES: 'pictures'>, <FileCategory.STAR_LISTS: 'star_lists'>, None]
    """
    if key.endswith(PICTURE_SUFFIXES) or _TILE_ARCHIVE.search(key):
        return FileCategory.PICTURES
    return FileCategory.STAR_LISTS if key.endswith(STAR_LIST_SUFFIXES) else None


def count_days(day_obs: int, today: int) -> int:
    """Return the number of days from one observing day to another."""
    return (datetime.fromisoformat(str(today)) - datetime.fromisoformat(str(day_obs))).days


def list_expired_categories(policy: RetentionPolicy, day_obs: int, today: int) -> frozenset[FileCategory]:
    """Return the categories of products whose retention period has ended for a night."""
    age_days = count_days(day_obs, today)
    categories = {FileCategory.PICTURES, FileCategory.STAR_LISTS} & policy.days.keys()
    return frozenset(category for category in categories if age_days > policy.days[category])


class SummaryCounter(SqlStore):
    """Counts the summaries of a night, as a quick test of whether it has new products."""

    def count(self, camera: str, day_obs: int) -> int:
        """Return the number of a night's summaries in all runs and versions."""
        summary = schema.exposure_summary.c
        statement = sa.select(sa.func.count()).where(summary.camera == camera, summary.day_obs == day_obs)
        return int(self._fetch(statement)[0][0])


class NightIndex(SqlStore):
    """The summaries and results that the results store has for one night, to tell which product files belong to one."""

    def __init__(self, engine: sa.Engine, camera: Camera, day_obs: int) -> None:
        super().__init__(engine)
        self._camera, self._day_obs = camera, day_obs
        self._detector_ids = {detector.name: detector.id for detector in camera.detectors}
        summary, result = schema.exposure_summary.c, schema.detector_result.c
        rows = self._select(schema.exposure_summary, summary.id)
        self._summary_rows: defaultdict[str, list[int]] = defaultdict(list)
        for row in rows:
            self._summary_rows[self._make_folder_key(row)].append(row.id)
        self._runs = {row.run for row in rows}
        self._folders_and_detectors = {
            (self._make_folder_key(row), row.detector) for row in self._select(schema.detector_result, result.detector)
        }
        self._product_keys_by_row: dict[int, frozenset[str] | None] = {}

    def _select(self, table: sa.Table, *columns: sa.Column[Any]) -> list[sa.Row[Any]]:
        statement = sa.select(table.c.exposure, table.c.seq_num, table.c.run, *columns)
        return list(self._fetch(statement.where(table.c.camera == self._camera.name, table.c.day_obs == self._day_obs)))

    def _make_folder_key(self, row: sa.Row[Any]) -> str:
        return f"{exposure_prefix(self._camera.name, row.exposure, self._day_obs, row.seq_num)}/{row.run}"

    def is_in_known_run(self, key: str) -> bool:
        """Return whether a file is in a run that has summaries in this night.

        Other files are never touched. They may be those of another installation, or the results store may be the wrong one.
        """
        parts = key.split("/")
        return len(parts) > 4 and parts[3] in self._runs

    def is_orphan(self, key: str) -> bool:
        """Return whether a file is the remnant of an interrupted write, or of a result or summary that was never stored."""
        parts = key.split("/")
        if parts[-1].startswith(TEMPORARY_PREFIX):
            return True
        if len(parts) != N_KEY_PARTS:
            return False
        folder, name = "/".join(parts[:4]), parts[-1]
        if (detector := self._detector_ids.get(name.partition(".")[0])) is not None:
            return (folder, detector) not in self._folders_and_detectors
        if (match := _SUMMARY_FILE.fullmatch(name)) is None or match["kind"] == "summary":
            return False  # A summary's document holds numbers and a verdict, which are never deleted.
        # The file is kept if any summary of the exposure lists it, or cannot be read and therefore might list it.
        product_key_sets = map(self._read_product_keys, self._summary_rows.get(folder, ()))
        return not any(product_keys is None or key in product_keys for product_keys in product_key_sets)

    def _read_product_keys(self, row_id: int) -> frozenset[str] | None:
        """Return the keys of the products that a summary lists; None if the summary cannot be read."""
        if row_id not in self._product_keys_by_row:
            summary = schema.exposure_summary.c
            (row,) = self._fetch(sa.select(cast_to_text(summary.document)).where(summary.id == row_id))
            try:
                self._product_keys_by_row[row_id] = frozenset(
                    ExposureSummary.model_validate_json(row.document).products.values()
                )
            except (ValidationError, TypeError):
                self._product_keys_by_row[row_id] = None
        return self._product_keys_by_row[row_id]


def find_deletable_products(
    products: ListableStore, engine: sa.Engine, camera: Camera, day_obs: int, policy: RetentionPolicy, *, now: datetime
) -> list[DeletableFiles]:
    """Return the expired and the orphaned products of a night."""
    expired = list_expired_categories(policy, day_obs, camera.day_obs_at(now))
    index = NightIndex(engine, camera, day_obs)
    old_files: defaultdict[FileCategory, list[StoredFile]] = defaultdict(list)
    n_recent: defaultdict[FileCategory, int] = defaultdict(int)
    for file in products.list_files(f"{camera.name}/{day_obs}/"):
        if not index.is_in_known_run(file.key):
            continue
        category = classify_product(file.key)
        if category is None or category not in expired:
            if not index.is_orphan(file.key):
                continue
            category = FileCategory.ORPHANS
        if now - file.modified_at < policy.min_age:
            n_recent[category] += 1
        else:
            old_files[category].append(file)
    return [
        DeletableFiles(category, products, tuple(old_files[category]), day_obs, n_recent[category])
        for category in FileCategory
        if old_files[category] or n_recent[category]
    ]
