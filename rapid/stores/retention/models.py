"""The retention policy, and the files that it allows to be deleted."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from enum import StrEnum

from rapid.stores.products.naming import StoredFile
from rapid.stores.products.store import ListableStore

MIN_AGE = timedelta(days=1)
"""Default age below which no product is deleted, because its summary may still be written or published."""


class FileCategory(StrEnum):
    """The kinds of files that can be deleted. Nothing else ever is."""

    PICTURES = "pictures"
    STAR_LISTS = "star_lists"
    SUPERSEDED_CALIBS = "superseded_calibs"
    ORPHANS = "orphans"
    """Remnants of interrupted writes, and products of results or summaries that were never stored."""

    CACHES = "caches"
    """Uncompressed copies of calibs, which earlier releases made."""

    @property
    def needs_retention_period(self) -> bool:
        """Whether its files are deleted only if a retention period is set."""
        return self not in {FileCategory.ORPHANS, FileCategory.CACHES}

    @property
    def label(self) -> str:
        """The name of the category as it is shown to users."""
        return "orphaned files" if self is FileCategory.ORPHANS else self.value.replace("_", " ")


@dataclass(frozen=True)
class RetentionPolicy:
    """How long files are kept.

    Attributes
    ----------
    days
        The retention period of pictures, star lists and superseded calibs. A category without one is kept forever.
    min_age
        A product that was written more recently than this is never deleted.
    """

    days: Mapping[FileCategory, int] = field(default_factory=dict)
    min_age: timedelta = MIN_AGE


@dataclass(frozen=True)
class DeletableFiles:
    """Files of one category that can be deleted.

    Attributes
    ----------
    day_obs
        The night of the files; None if they belong to no night.
    n_recent
        Number of further files that are left for now, because they are younger than `RetentionPolicy.min_age`.
    """

    category: FileCategory
    store: ListableStore
    files: tuple[StoredFile, ...]
    day_obs: int | None = None
    n_recent: int = 0

    @property
    def size_bytes(self) -> int:
        """The total size of the files."""
        return sum(file.size_bytes for file in self.files)
