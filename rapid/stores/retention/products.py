"""The kinds of products that can expire, and when they do."""

import re
from datetime import datetime

from rapid.definitions.duties import SHADOW_EXTENSION
from rapid.stores.retention.models import FileCategory, RetentionPolicy

PICTURE_SUFFIXES = (".jpg", ".jpeg", ".png", ".webp", ".pgm", ".mp4", ".binned.fits", ".difference.fits")
STAR_LIST_SUFFIXES = (".stars.json", ".difference_sources.json")
PROVENANCE_SUFFIXES = (".provenance.json", ".afterburner_provenance.json")
NIGHTLY_CATEGORIES = frozenset(
    {
        FileCategory.PICTURES,
        FileCategory.STAR_LISTS,
        FileCategory.DETAILS,
        FileCategory.PROVENANCE,
        FileCategory.SHADOW_OUTPUTS,
    }
)
"""The categories whose period counts from the observing day."""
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
    if key.endswith(f".{SHADOW_EXTENSION}"):
        return FileCategory.SHADOW_OUTPUTS
    if key.endswith(PROVENANCE_SUFFIXES):
        return FileCategory.PROVENANCE
    return FileCategory.STAR_LISTS if key.endswith(STAR_LIST_SUFFIXES) else None


def parse_night_folder(name: str) -> int | None:
    """Return the observing day that a folder is named after; None for any other name.

    Examples
    --------
    >>> [parse_night_folder(name) for name in ("20261120", "20261399", "analyses")]
    [20261120, None, None]
    """
    try:
        datetime.fromisoformat(name)
    except ValueError:
        return None
    return int(name) if re.fullmatch(r"[1-9][0-9]{7}", name) else None


def count_days(day_obs: int, today: int) -> int:
    """Return the number of days from one observing day to another."""
    return (datetime.fromisoformat(str(today)) - datetime.fromisoformat(str(day_obs))).days


def list_expired_categories(policy: RetentionPolicy, day_obs: int, today: int) -> frozenset[FileCategory]:
    """Return the categories of products whose retention period has ended for a night."""
    age_days = count_days(day_obs, today)
    categories = NIGHTLY_CATEGORIES & policy.days.keys()
    return frozenset(category for category in categories if age_days > policy.days[category])
