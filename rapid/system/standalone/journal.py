"""Record which batches a run of `rapid judge` has processed, and take over from an earlier run what is the same.

The calibration exposures come first, and everything depends on them, so they are taken over all or not at all. After
them, the results of each unchanged exposure are taken over. Summaries depend on all earlier exposures, so they are taken
over only if the earlier run is the beginning of this one.
"""

import contextlib
import shutil
import sqlite3
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import structlog
from pydantic import Field, ValidationError

from rapid.definitions.exposure.byte_ranges import FileRanges, compute_crc32
from rapid.definitions.exposure.detector_files import split_uri
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RapidError
from rapid.gather.decide import summarise
from rapid.job_queue.models import BatchKey, BatchSpec
from rapid.outside.arrival.source import open_raw
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.standalone.batches import JobFailedError, JobOutcomes, is_permanent, make_gather_job
from rapid.system.standalone.cache_folder import CacheFolder, link_or_copy, list_file_sizes
from rapid.system.standalone.cache_key import make_key

log = structlog.get_logger()

JOURNAL_NAME, DATABASE_NAME = "journal.json", "results.sqlite"
CALIBRATED_NAME, MEASURED_NAME = "calibrated.sqlite", "measured.sqlite"
"""Copies of the results store: after the calibration exposures, and after all exposures but before the hindsight."""
FILE_STORES = ("products", "calibs")

FileState = tuple[int, int, int, int]
"""The size and inode of a file, and the times of its last modification and change. No program can set the last."""


class RawRecord(NoExtraFieldsModel):
    """A raw as its job has read it, and the code and message of the job's error."""

    state: FileState
    crc32: int | None = None
    error: tuple[str, str] | None = None


class BatchRecord(NoExtraFieldsModel):
    """A batch whose summary is stored. ``key`` is the checksum of all that its jobs were told."""

    key: str
    raws: dict[int, RawRecord]


class Journal(NoExtraFieldsModel):
    """What the stores of an entry contain."""

    calibration_key: str
    summary_key: str
    calibrations: list[BatchRecord] = Field(default_factory=list)
    build_notes: list[list[str]] = Field(default_factory=list, description="What each round of builds has reported.")
    has_builds: bool = False
    sky: list[BatchRecord] = Field(default_factory=list)
    file_sizes: dict[str, int] = Field(default_factory=dict)
    database_crc32s: dict[str, int] = Field(default_factory=dict)


class RunKeys(NamedTuple):
    """The name of a run's entry, and checksums of what else its calibrations and its summaries of the sky depend on."""

    entry: str
    calibration: str
    summary: str


def _read_state(uri: str) -> FileState:
    try:
        status = Path(split_uri(uri)[0]).stat()
    except OSError:
        return -1, 0, 0, 0
    return status.st_size, status.st_ino, status.st_mtime_ns, status.st_ctime_ns


class RunJournal:
    """The journal of one run. Without a ``cache``, it takes over nothing and keeps nothing.

    Parameters
    ----------
    folder
        The empty folder for the stores of this run.
    calibrations, sky
        The batches, in the order in which their summaries are made.

    Attributes
    ----------
    has_calibrations, has_sky_summaries
        Whether the stores already have all calibrations and their masters, and the summaries of the first sky exposures.
    """

    def __init__(
        self,
        cache: CacheFolder | None,
        keys: RunKeys,
        folder: Path,
        *,
        calibrations: Sequence[BatchSpec],
        sky: Sequence[BatchSpec],
    ) -> None:
        self._cache, self._entry, self._folder = cache, keys.entry, folder
        self._calibrations, self._sky = calibrations, sky
        self._keys = {batch.key: make_key(batch) for batch in (*calibrations, *sky)} if cache else {}
        # The states are read before the jobs read the files, so that a change in between is noticed.
        self._states = {uri: _read_state(uri) for batch in (*calibrations, *sky) for uri in batch.raws.values()}
        self._records: dict[BatchKey, BatchRecord] = {}
        self._summarised: set[BatchKey] = set()
        self._has_news = self._has_transient_error = False
        self.journal = Journal(calibration_key=keys.calibration, summary_key=keys.summary)
        self.has_calibrations = self.has_sky_summaries = False

    def restore(self) -> None:
        """Fill the folder with what can be taken over. After any problem with the cache, that is nothing."""
        if self._cache is None:
            return
        try:
            with self._cache.read(self._entry) as entry:
                earlier = Journal.model_validate_json((entry / JOURNAL_NAME).read_bytes())
                records = self._match(self._calibrations, earlier.calibrations)
                if earlier.calibration_key != self.journal.calibration_key or len(records) < len(self._calibrations):
                    return
                _copy_entry(entry, self._folder, earlier)
            self._take_over(earlier, records)
        except (OSError, ValidationError, ValueError) as error:
            log.debug("The cache is not used", error=str(error))
            self._records, self._summarised, self.has_calibrations, self.has_sky_summaries = {}, set(), False, False
            shutil.rmtree(self._folder)
            self._folder.mkdir(mode=0o700)

    def _take_over(self, earlier: Journal, calibrations: Mapping[BatchKey, BatchRecord]) -> None:
        sky, beginning = self._match(self._sky, earlier.sky), self._sky[: len(earlier.sky)]
        is_continued = [sky[batch.key].key for batch in beginning if batch.key in sky] == [
            one.key for one in earlier.sky
        ]
        self.has_calibrations = True
        self.has_sky_summaries = is_continued and earlier.summary_key == self.journal.summary_key
        self._has_news |= not self.has_sky_summaries and len(self._sky) >= len(earlier.sky)
        self._records = {**calibrations, **sky}
        self._summarised = {*calibrations, *(sky if self.has_sky_summaries else ())}
        shutil.copyfile(
            self._folder / (MEASURED_NAME if self.has_sky_summaries else CALIBRATED_NAME), self._folder / DATABASE_NAME
        )
        self.journal.build_notes, self.journal.has_builds = earlier.build_notes, earlier.has_builds

    def _match(self, batches: Sequence[BatchSpec], earlier: Sequence[BatchRecord]) -> dict[BatchKey, BatchRecord]:
        """Return the earlier records of those batches whose jobs and raws are the same."""
        by_key = {record.key: record for record in earlier}
        candidates = ((batch, by_key.get(self._keys[batch.key])) for batch in batches)
        return {
            batch.key: record
            for batch, record in candidates
            if record and all(self._is_unchanged(uri, record.raws[detector]) for detector, uri in batch.raws.items())
        }

    def _is_unchanged(self, uri: str, record: RawRecord) -> bool:
        """Return whether a raw has the recorded content. It is read only if its file has been touched."""
        state = self._states[uri]
        if state == record.state:
            return True
        with contextlib.suppress(RapidError):
            if state[0] == record.state[0] and compute_crc32(open_raw(uri)) == record.crc32:
                record.state, self._has_news = state, True
                return True
        return False

    def count_jobs(self) -> int:
        """Return the number of raws that have to be measured."""
        return sum(len(batch.raws) for batch in (*self._calibrations, *self._sky) if batch.key not in self._records)

    def has_results(self, batch: BatchSpec) -> bool:
        """Return whether the jobs of a batch need not run."""
        return batch.key in self._records

    def has_summary(self, batch: BatchSpec) -> bool:
        """Return whether the results store has the summary of a batch."""
        return batch.key in self._summarised

    def recall_outcomes(self, batch: BatchSpec) -> JobOutcomes:
        """Return the outcomes of a batch that `has_results`, without the metrics."""
        return {
            detector: JobFailedError(raw.error[1], code=raw.error[0], is_permanent=True) if raw.error else {}
            for detector, raw in self._records[batch.key].raws.items()
        }

    def copy_results(self, results: ResultsStore) -> None:
        """Store the earlier results of the batches whose summaries must be made again."""
        if not (batches := [batch for batch in self._sky if self.has_results(batch) and not self.has_summary(batch)]):
            return
        with open_results(str(self._folder / MEASURED_NAME)) as earlier:
            for batch in batches:
                for result in earlier.results_of(summarise(make_gather_job(batch, {}, {}), run=batch.key.run)):
                    results.put_result(result)

    def record(self, batch: BatchSpec, outcomes: JobOutcomes, crc32s: Mapping[str, int]) -> None:
        """Note what the jobs of a batch have given. A failure that need not recur keeps this run out of the cache."""
        errors = {detector: outcome for detector, outcome in outcomes.items() if isinstance(outcome, RapidError)}
        self._has_news = True
        self._has_transient_error |= not all(map(is_permanent, errors.values()))
        if batch.key in self._keys:
            raws = {
                detector: RawRecord(
                    state=self._states[uri],
                    crc32=crc32s.get(uri),
                    error=(errors[detector].code, errors[detector].message) if detector in errors else None,
                )
                for detector, uri in batch.raws.items()
            }
            self._records[batch.key] = BatchRecord(key=self._keys[batch.key], raws=raws)

    def record_builds(self, outcomes: JobOutcomes) -> None:
        """Note what the jobs that have built a master have given."""
        errors = (outcome for outcome in outcomes.values() if isinstance(outcome, RapidError))
        self._has_transient_error |= not all(map(is_permanent, errors))

    def finish_calibrations(self) -> None:
        """Keep the state of the results store that all exposures of the sky start from."""
        if self._cache is not None and not self.has_calibrations:
            self._copy_database(CALIBRATED_NAME)

    def save(self) -> None:
        """Keep the stores in the cache, if something was measured. The run does not depend on the success of this."""
        if self._cache is None or not self._has_news or self._has_transient_error:
            return
        journal = self.journal
        journal.calibrations, journal.sky = (
            [self._records[batch.key] for batch in batches] for batches in (self._calibrations, self._sky)
        )
        try:
            self._copy_database(MEASURED_NAME)
            journal.database_crc32s = {
                name: _read_crc32(self._folder / name) for name in (CALIBRATED_NAME, MEASURED_NAME)
            }
            journal.file_sizes = {
                name: size
                for name, size in list_file_sizes(self._folder).items()
                if name in journal.database_crc32s or Path(name).parts[0] in FILE_STORES
            }
            if sum(journal.file_sizes.values()) <= self._cache.budget_bytes:
                with self._cache.write(self._entry) as entry:
                    _copy_entry(self._folder, entry, journal)
                    (entry / JOURNAL_NAME).write_text(journal.model_dump_json(), encoding="utf-8")
        except (OSError, ValueError) as error:
            log.warning("The measurements could not be kept", error=str(error))

    def _copy_database(self, name: str) -> None:
        for path in self._folder.glob(f"{name}*"):
            path.unlink()
        with (
            contextlib.suppress(sqlite3.Error),
            contextlib.closing(sqlite3.connect(self._folder / DATABASE_NAME)) as connection,
        ):
            connection.execute("VACUUM INTO ?", [str(self._folder / f"{name}.new")])
            (self._folder / f"{name}.new").rename(self._folder / name)


def _read_crc32(path: Path) -> int:
    with path.open("rb") as file:
        return compute_crc32(FileRanges(file))


def _copy_entry(source: Path, target: Path, journal: Journal) -> None:
    """Copy the files of a journal. Raise `ValueError` if one is not as it was written, as after a power cut."""
    for name, size in journal.file_sizes.items():
        is_database = name in journal.database_crc32s
        if (source / name).stat().st_size != size or (
            is_database and _read_crc32(source / name) != journal.database_crc32s[name]
        ):
            raise ValueError(f"{name} is damaged")
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        (shutil.copyfile if is_database else link_or_copy)(source / name, target / name)
