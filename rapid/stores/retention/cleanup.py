"""Find and delete the files that the retention policy no longer keeps.

A cleanup keeps no state. Each file is deleted separately, so a cleanup that is killed leaves the stores consistent, and
the next cleanup deletes the remaining files.
"""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.errors import StoreError
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import StoredFile
from rapid.stores.products.store import ListableStore
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.calibs import CalibUsage, is_cache, is_unfinished
from rapid.stores.retention.models import DeletableFiles, FileCategory, RetentionPolicy
from rapid.stores.retention.products import SummaryCounter, find_deletable_products, list_expired_categories

N_THREADS = 8
"""Number of files that are deleted at a time. A bucket takes one request for each."""
MAX_FAILURES = 2 * N_THREADS
"""Number of failures after which the rest of a batch is not tried, because the store is then read-only or down."""


@dataclass(frozen=True)
class DeletionResult:
    """The files of a batch that were deleted, and the error messages for those that could not be."""

    deleted: DeletableFiles
    errors: tuple[str, ...]


class Cleanup:
    """The cleanup of one camera's products and calibs."""

    def __init__(
        self, camera: Camera, results: ResultsStore, products: ListableStore, calibs: Path, policy: RetentionPolicy
    ) -> None:
        self.camera, self.policy = camera, policy
        self._results, self._products, self._calibs = results, products, calibs

    def list_nights(self) -> list[int]:
        """Return the nights that have summaries, oldest first."""
        return sorted(day_obs for day_obs, _ in self._results.nights(self.camera.name))

    def read_night_signature(self, day_obs: int, now: datetime) -> tuple[frozenset[FileCategory], int]:
        """Return a night's expired categories and its number of summaries. A change calls for a new cleanup."""
        expired = list_expired_categories(self.policy, day_obs, self.camera.day_obs_at(now))
        return expired, SummaryCounter(self._results.engine).count(self.camera.name, day_obs)

    def find_all(self, now: datetime) -> Iterator[DeletableFiles]:
        """Yield everything that can be deleted, one night at a time."""
        for day_obs in self.list_nights():
            yield from self.find_in_night(day_obs, now)
        yield from self.find_among_calibs(now)

    def find_in_night(self, day_obs: int, now: datetime) -> list[DeletableFiles]:
        """Return the products of a night that can be deleted."""
        return find_deletable_products(self._products, self._results.engine, self.camera, day_obs, self.policy, now=now)

    def find_among_calibs(self, now: datetime) -> list[DeletableFiles]:
        """Return the files in the calib store that can be deleted."""
        if not self._calibs.is_dir():
            return []
        store = DirectoryStore(self._calibs)
        files, superseded = list(store.list_files(f"{self.camera.name}/")), self._find_superseded(now)
        calib_keys = {file.key for file in files}
        selected = {
            FileCategory.SUPERSEDED_CALIBS: [file for file in files if file.key in superseded],
            FileCategory.ORPHANS: [file for file in files if is_unfinished(file)],
            FileCategory.CACHES: [file for file in files if is_cache(file, calib_keys)],
        }
        batches = []
        for category, candidates in selected.items():
            old_files = tuple(file for file in candidates if now - file.modified_at >= self.policy.min_age)
            if candidates:
                batches.append(DeletableFiles(category, store, old_files, n_recent=len(candidates) - len(old_files)))
        return batches

    def _find_superseded(self, now: datetime) -> dict[str, list[str]]:
        days = self.policy.days.get(FileCategory.SUPERSEDED_CALIBS)
        if days is None:
            return {}
        return CalibUsage(self._results.engine).find_superseded(self.camera.name, keep=timedelta(days=days), now=now)

    def delete(self, batch: DeletableFiles, now: datetime) -> DeletionResult:
        """Delete the files of a batch. A file that cannot be deleted does not hold up the others."""
        if batch.category is FileCategory.SUPERSEDED_CALIBS:
            batch = self._retire_calibs(batch, now)
        errors: list[str] = []

        def delete_file(file: StoredFile) -> bool:
            if len(errors) >= MAX_FAILURES:
                return False
            try:
                batch.store.delete_file(file)
            except StoreError as error:
                errors.append(error.message)
                return False
            return True

        with ThreadPoolExecutor(N_THREADS) as threads:
            outcomes = list(threads.map(delete_file, batch.files))
        deleted = tuple(file for file, is_deleted in zip(batch.files, outcomes, strict=True) if is_deleted)
        return DeletionResult(replace(batch, files=deleted), tuple(errors))

    def _retire_calibs(self, batch: DeletableFiles, now: datetime) -> DeletableFiles:
        """Withdraw the calibs of a batch permanently, so that none is chosen for an exposure after its file is gone.

        The registry is read again first, because a calib may have been used or certified since the batch was made.
        """
        superseded = self._find_superseded(now)
        files = tuple(file for file in batch.files if file.key in superseded)
        for file in files:
            for calib_id in superseded[file.key]:
                self._results.retire_calib(self.camera.name, calib_id)
        return replace(batch, files=files)
