"""Find and delete the files that the retention policy no longer keeps.

A cleanup keeps no state. Each file is deleted separately, after its deletion has been recorded, so a cleanup that is
killed leaves the stores consistent, and the next cleanup deletes the remaining files.
"""

import errno
import socket
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path

import structlog

from rapid.definitions.camera.models import Camera
from rapid.errors import StoreError
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import StoredFile
from rapid.stores.products.store import VerifiableStore
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.calibs import CalibUsage, survey_calibs
from rapid.stores.retention.details import ResultDetails
from rapid.stores.retention.history import DeletionHistory, DeletionRecord
from rapid.stores.retention.ledger import FileLedger
from rapid.stores.retention.models import (
    MAX_FAILURES,
    DeletableFiles,
    DeletableStore,
    FileCategory,
    RetentionPolicy,
    Survey,
)
from rapid.stores.retention.night import NightIndex, SummaryCounter, survey_night
from rapid.stores.retention.products import list_expired_categories, parse_night_folder

log = structlog.get_logger()

N_THREADS = 8
"""Number of files that are deleted at a time. A bucket takes two requests for each."""
MAX_FILES_PER_RECORD = 2000


@dataclass(frozen=True)
class DeletionResult:
    """The files of a batch that were deleted, and the error messages for those that could not be."""

    deleted: DeletableFiles
    errors: tuple[str, ...]


class Cleanup:
    """The cleanup of one camera's products, calibs and details of results."""

    def __init__(
        self, camera: Camera, results: ResultsStore, products: VerifiableStore, calibs: Path, policy: RetentionPolicy
    ) -> None:
        self.camera, self.policy = camera, policy
        self._results, self._products, self._calibs = results, products, calibs
        self.ledger = FileLedger(results.engine, products)
        self._details = ResultDetails(results.engine, camera)
        self.history = DeletionHistory(products, camera.name)

    def list_nights(self) -> list[int]:
        """Return the nights that have results, or a folder in the products store, oldest first."""
        with_products = filter(None, map(parse_night_folder, self._products.list_folders(self.camera.name)))
        with_results = self._results.list_days(self.camera.name)
        return sorted({*with_products, *with_results})

    def read_night_signature(self, day_obs: int, now: datetime) -> tuple[frozenset[FileCategory], int, int]:
        """Return a night's expired categories and its numbers of summaries and files. A change calls for a new cleanup."""
        expired = list_expired_categories(self.policy, day_obs, self.camera.day_obs_at(now))
        n_summaries = SummaryCounter(self._results.engine).count(self.camera.name, day_obs)
        return expired, n_summaries, self.ledger.count(self.camera.name, day_obs) if expired else 0

    def index_night(self, day_obs: int) -> NightIndex:
        """List the files and rows of a night."""
        return NightIndex(self._results.engine, self._products, self.camera, day_obs)

    def survey_all(self, now: datetime) -> Iterator[Survey]:
        """Yield the surveys of each night, and then that of the calibs."""
        lacks_rows = False
        for day_obs in self.list_nights():
            survey = self.survey_night(day_obs, now)
            lacks_rows |= survey.lacks_rows
            yield survey
            if FileCategory.DETAILS in self.policy.days:
                yield self.survey_details(day_obs, now)
        yield self.survey_calibs(now, lacks_rows=lacks_rows)

    def survey_night(self, day_obs: int, now: datetime) -> Survey:
        """Return what can be deleted among the products of a night. A night that cannot be read fails alone."""
        try:
            return survey_night(self.index_night(day_obs), self.policy, now=now)
        except StoreError as error:
            return Survey(self._products, day_obs, errors=[error.message], lacks_rows=True)

    def survey_details(self, day_obs: int, now: datetime) -> Survey:
        """Return which details of a night's results can be deleted. A night that cannot be read fails alone."""
        if FileCategory.DETAILS not in list_expired_categories(self.policy, day_obs, self.camera.day_obs_at(now)):
            return Survey(self._details, day_obs)
        try:
            return self._details.survey(day_obs, self.policy, now=now)
        except StoreError as error:
            return Survey(self._details, day_obs, errors=[error.message])

    def survey_calibs(self, now: datetime, *, lacks_rows: bool) -> Survey:
        """Return what can be deleted in the calib store. ``lacks_rows`` is true if that of any night's survey was."""
        if not self._calibs.is_dir():
            return Survey(self._products)
        store = DirectoryStore(self._calibs)
        files = list(store.list_files(f"{self.camera.name}/"))
        registered = CalibUsage(self._results.engine).list_files(self.camera.name)
        survey = Survey(store, lacks_rows=lacks_rows)
        survey_calibs(survey, store, files, registered, self._find_superseded(now), newest=now - self.policy.min_age)
        return survey

    def _find_superseded(self, now: datetime) -> dict[str, list[str]]:
        days = self.policy.days.get(FileCategory.SUPERSEDED_CALIBS)
        if days is None:
            return {}
        return CalibUsage(self._results.engine).find_superseded(self.camera.name, keep=timedelta(days=days), now=now)

    def delete(self, batch: DeletableFiles, now: datetime, *, author: str = "") -> DeletionResult:
        """Delete and record the files of a batch, except those that have changed since the survey.

        A file that cannot be deleted does not hold up the others. ``author`` defaults to the name of this host.
        """
        if batch.category is FileCategory.SUPERSEDED_CALIBS:
            batch = self._retire_calibs(batch, now)
        deleted: list[StoredFile] = []
        errors: list[str] = []
        for start in range(0, len(batch.files), MAX_FILES_PER_RECORD):
            files = batch.files[start : start + MAX_FILES_PER_RECORD]
            record = DeletionRecord(
                at=now,
                author=author or socket.gethostname(),
                category=batch.category.value,
                retention_days=self.policy.days.get(batch.category),
                store=batch.store.locate(""),
                files={file.key: file.size_bytes for file in files},
            )
            key = self.history.make_key(now)
            try:
                self._record_intention(key, record)
                gone = _delete_files(batch.store, files, errors)
                deleted += gone
                sizes = {file.key: file.size_bytes for file in gone}
                self.history.put(key, record.model_copy(update={"files": sizes, "is_finished": True}))
                self.ledger.forget(sizes if batch.day_obs else ())
            except StoreError as error:
                errors.append(error.message)
                break
            if len(errors) >= MAX_FAILURES:
                break
        return DeletionResult(replace(batch, files=tuple(deleted)), tuple(errors))

    def _record_intention(self, key: str, record: DeletionRecord) -> None:
        """Record a deletion before it begins. On a full disk the log takes the record until there is room for it."""
        try:
            self.history.put(key, record)
        except StoreError as error:
            if error.facts.get("errno") not in {errno.ENOSPC, errno.EDQUOT}:
                raise
            log.warning("The disk is full, so this deletion is logged first", **record.model_dump(mode="json"))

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


def _delete_files(store: DeletableStore, files: Sequence[StoredFile], errors: list[str]) -> list[StoredFile]:
    """Delete files, and return those that were deleted. Failures are added to ``errors``."""

    def delete_file(file: StoredFile) -> bool:
        if len(errors) >= MAX_FAILURES:
            return False
        try:
            return store.delete_file(file)
        except StoreError as error:
            errors.append(error.message)
            return False

    with ThreadPoolExecutor(N_THREADS) as threads:
        outcomes = list(threads.map(delete_file, files))
    return [file for file, is_deleted in zip(files, outcomes, strict=True) if is_deleted]
