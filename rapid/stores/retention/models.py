"""The retention policy, and the files that it allows to be deleted."""

from collections import Counter, defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from enum import StrEnum
from typing import Protocol

from rapid.errors import StoreError
from rapid.stores.products.naming import StoredFile

MIN_AGE = timedelta(days=1)
"""Default age below which no product is deleted, because its summary may still be written or published."""
MAX_FAILURES = 16
"""Number of failures after which the remaining files are not tried, because the store is then read-only or down."""


class DeletableStore(Protocol):
    """A place from which the cleanup deletes: the products, the calibs, the results or a Butler repository."""

    def locate(self, key: str) -> str:
        """Return the path or the URI of a file, or of the root for an empty key."""
        ...

    def delete_file(self, file: StoredFile) -> bool:
        """Remove a file, and return True; False if it has been changed or removed since it was listed."""
        ...


class FileCategory(StrEnum):
    """The kinds of files that can be deleted. Nothing else ever is."""

    PICTURES = "pictures"
    STAR_LISTS = "star_lists"
    DETAILS = "details"
    """The values of the amplifiers and the areas in the results of one exposure of the sky. They count as one file."""

    PROVENANCE = "provenance"
    """The files with the provenance of tables. The results have it too, so they expire with the details."""

    SUPERSEDED_CALIBS = "superseded_calibs"
    ORPHANS = "orphans"
    """Our own temporary files, which interrupted writes have left behind."""

    CACHES = "caches"
    """Uncompressed copies of calibs, which nothing reads."""

    BUTLER_OUTPUTS = "butler_outputs"
    """Our datasets of selected types in Butler repositories."""

    SHADOW_OUTPUTS = "shadow_outputs"
    """The datasets that pipelines have stored as products, because they could not write to the repository."""

    @property
    def needs_retention_period(self) -> bool:
        """Whether its files are deleted only if a retention period is set."""
        return self not in {FileCategory.ORPHANS, FileCategory.CACHES}

    @property
    def label(self) -> str:
        """The name of the category as it is shown to users."""
        labels = {
            FileCategory.DETAILS: "details of results",
            FileCategory.PROVENANCE: "provenance files",
            FileCategory.ORPHANS: "temporary files",
            FileCategory.BUTLER_OUTPUTS: "Butler outputs",
        }
        return labels.get(self, self.value.replace("_", " "))


class KeepReason(StrEnum):
    """Why a file is reported and left alone."""

    UNKNOWN = "unknown"
    """The results store has no row for it."""

    LINK = "links"

    UNRECORDED = "unrecorded"
    """It has expired, but the ledger has no entry for it."""

    INHERITED = "inherited"
    """It has expired, but its entry was made by the database of which this one is a copy."""

    CHANGED = "changed"
    """It has expired, but somebody else has written it or processed its exposure since we did."""

    PERHAPS_USED = "perhaps_used"
    """It is a superseded calib that no stored result used, but the results store is known to lack rows."""

    TAGGED = "tagged"
    """It has expired, but somebody has put it into a tagged collection of the Butler."""


@dataclass(frozen=True)
class RetentionPolicy:
    """How long files are kept.

    Attributes
    ----------
    days
        The retention period of each category. A category that needs one and has none is kept forever.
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
        Number of further files that are left for now, because they were written too recently.
    """

    category: FileCategory
    store: DeletableStore
    files: tuple[StoredFile, ...]
    day_obs: int | None = None
    n_recent: int = 0

    @property
    def size_bytes(self) -> int:
        """The total size of the files."""
        return sum(file.size_bytes for file in self.files)


@dataclass
class Survey:
    """The files of one night, or of the calib store, that can be deleted or that are reported.

    Attributes
    ----------
    lacks_rows
        Whether the results store may lack results or calibs that exist, as it does after a restore.
    errors
        Messages about the files that could not be checked. These files are kept.
    """

    store: DeletableStore
    day_obs: int | None = None
    lacks_rows: bool = False
    errors: list[str] = field(default_factory=list)
    kept: defaultdict[KeepReason, list[StoredFile]] = field(default_factory=lambda: defaultdict(list))
    _expired: defaultdict[FileCategory, list[StoredFile]] = field(default_factory=lambda: defaultdict(list))
    _n_recent: Counter[FileCategory] = field(default_factory=Counter)

    def expire(self, file: StoredFile, category: FileCategory, *, is_recent: bool) -> None:
        """Add a file that can be deleted, or only count it if it was written too recently."""
        if is_recent:
            self._n_recent[category] += 1
        else:
            self._expired[category].append(file)

    def keep(self, file: StoredFile, reason: KeepReason) -> None:
        """Add a file to the report."""
        self.kept[reason].append(file)

    def add_error(self, error: StoreError) -> None:
        """Note that a file could not be checked. Raises the error if there have been `MAX_FAILURES` already."""
        if len(self.errors) >= MAX_FAILURES:
            raise error
        self.errors.append(error.message)

    @property
    def batches(self) -> list[DeletableFiles]:
        """The files that can be deleted, by category."""
        return [
            DeletableFiles(category, self.store, tuple(self._expired[category]), self.day_obs, self._n_recent[category])
            for category in FileCategory
            if self._expired[category] or self._n_recent[category]
        ]
