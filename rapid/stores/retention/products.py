"""Find the products of a night that have expired."""

import re
from collections import defaultdict
from datetime import datetime

import sqlalchemy as sa

from rapid.definitions.camera.models import Camera
from rapid.stores.products.naming import TEMPORARY_PREFIX, StoredFile, night_key
from rapid.stores.products.store import ListableStore
from rapid.stores.results import schema
from rapid.stores.results.sql import SqlStore
from rapid.stores.retention.models import DeletableFiles, FileCategory, RetentionPolicy

PICTURE_SUFFIXES = (".jpg", ".jpeg", ".png", ".webp", ".mp4", ".binned.fits", ".difference.fits")
STAR_LIST_SUFFIXES = (".stars.json", ".difference_sources.json")
_TILE_ARCHIVE = re.compile(r"_tiles\.v\d+\.zip$")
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
    """The products that the results store lists for one night."""

    def list_keys(self, camera: str, day_obs: int) -> set[str]:
        """Return the keys of the products of all summaries and results, and of the movies of their runs."""
        keys = set()
        for table in (schema.exposure_summary, schema.detector_result):
            statement = sa.select(table.c.run, table.c.document["products"].label("products"))
            for row in self._fetch(statement.where(table.c.camera == camera, table.c.day_obs == day_obs)):
                keys.update(row.products.values() if isinstance(row.products, dict) else ())
                keys.add(night_key(camera, day_obs, run=row.run, kind="movie", extension="mp4"))
        return keys


def find_deletable_products(
    products: ListableStore, engine: sa.Engine, camera: Camera, day_obs: int, policy: RetentionPolicy, *, now: datetime
) -> list[DeletableFiles]:
    """Return the expired and the orphaned products of a night."""
    expired = list_expired_categories(policy, day_obs, camera.day_obs_at(now))
    listed_keys = NightIndex(engine).list_keys(camera.name, day_obs) if expired else set()
    old_files: defaultdict[FileCategory, list[StoredFile]] = defaultdict(list)
    n_recent: defaultdict[FileCategory, int] = defaultdict(int)
    for file in products.list_files(f"{camera.name}/{day_obs}/"):
        category = FileCategory.ORPHANS if file.name.startswith(TEMPORARY_PREFIX) else classify_product(file.key)
        if category is None or not (
            category is FileCategory.ORPHANS or (category in expired and file.key in listed_keys)
        ):
            continue
        if now - file.modified_at < policy.min_age:
            n_recent[category] += 1
        else:
            old_files[category].append(file)
    return [
        DeletableFiles(category, products, tuple(old_files[category]), day_obs, n_recent[category])
        for category in FileCategory
        if old_files[category] or n_recent[category]
    ]
