"""Keep the result of each job of `rapid judge` under its inputs: the raw, the calibs, the settings and the code.

Any run with the same inputs takes it over, whatever other files it has. Failures are not kept, because they need not recur.
"""

import contextlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from zipfile import ZipFile

import structlog
from pydantic import Field

from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.naming import split_stand_in_uri
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RapidError
from rapid.image_files.byte_ranges import compute_crc32
from rapid.job_queue.models import BatchSpec
from rapid.outside.arrival.source import open_raw
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.products.naming import detector_key
from rapid.stores.results.models import POLICY, CalibRecord, DetectorResult
from rapid.stores.results.store import ResultsStore
from rapid.system.standalone.cache_folder import ENTRY_ERRORS, CacheFolder
from rapid.system.standalone.cache_key import make_key

log = structlog.get_logger()

RECORD_NAME = "job.json"
PRODUCTS_FOLDER, CALIBS_FOLDER = "products", "calibs"

FileState = tuple[int, int, int, int]
"""The size and inode of a file, and the times of its last modification and change. No program can set the last."""


class JobRecord(NoExtraFieldsModel):
    """The document of an entry. Its other members are the job's products, and the master that it has built."""

    result: DetectorResult
    raw_state: FileState
    raw_crc32: int | None
    calibs_key: str = Field(
        description="The calibs that it has applied, and those that follow any which it has refused."
    )
    changed_calibs: list[CalibRecord] = Field(
        description="For a build: its master, and the others that it has changed."
    )


@dataclass(frozen=True)
class JobInputs:
    """The inputs of a job before it starts.

    Attributes
    ----------
    name
        The name of its entry.
    calibs
        For a build: the calibs of its detector, by id.
    """

    batch: BatchSpec
    detector: int
    name: str
    raw_state: FileState
    calibs: Mapping[str, CalibRecord]


def _read_state(uri: str) -> FileState:
    try:
        status = Path(split_uri(uri)[0]).stat()
    except OSError:
        return -1, 0, 0, 0
    return status.st_size, status.st_ino, status.st_mtime_ns, status.st_ctime_ns


def _name_job(setup_key: str, batch: BatchSpec, detector: int) -> str:
    """Return the part of an entry's name that does not depend on the calibs."""
    uri, exposure_id = batch.raws[detector], batch.key.exposure_id
    # The number of a frame may depend on the other files. Only the results of calibrations depend on their numbers.
    identity = exposure_id_to_day_obs(exposure_id) if ImageType(batch.image_type).is_sky else exposure_id
    job = (
        batch.key.pipeline,
        batch.image_type,
        StoredMetadata(batch.info).physical_filter,
        batch.config,
        batch.inputs,
        detector,
    )
    return make_key(setup_key, split_stand_in_uri(uri)[0], identity, job)


def count_new_jobs(folder: CacheFolder, setup_key: str, batches: Iterable[BatchSpec]) -> int:
    """Return the number of jobs that have no entry with any calibs, and so are sure to run."""
    known = {name.partition("-")[0] for name in folder.list_names()}
    return sum(_name_job(setup_key, batch, detector) not in known for batch in batches for detector in batch.raws)


def _identify(records: Iterable[CalibRecord]) -> list[object]:
    return [(one.calib_id, one.sha256, one.state, one.standing, one.valid_to) for one in records]


class JobCache:
    """The cache of one run. Its methods block, and no error of the cache makes them fail.

    Parameters
    ----------
    setup_key
        From `rapid.system.standalone.cache_key.make_setup_key`.
    stores
        The folder of the run's products and calibs.
    build_key
        What else the builds depend on.
    """

    def __init__(
        self, folder: CacheFolder, setup_key: str, results: ResultsStore, stores: Path, build_key: str
    ) -> None:
        self._folder, self._setup_key, self._build_key = folder, setup_key, build_key
        self._results, self._stores = results, stores
        self._chooser = CalibChooser(results)
        self._crc32s: dict[tuple[int, int], int | None] = {}
        """The checksums of the raws that have results, by exposure and detector."""
        self._has_warned = False

    def describe_jobs(self, batches: Iterable[BatchSpec]) -> list[JobInputs]:
        """Return the present inputs of the jobs of some batches, before any of these has changed the calibs."""
        self._chooser.refresh()
        return [self._describe(batch, detector) for batch in batches for detector in batch.raws]

    def _describe(self, batch: BatchSpec, detector: int) -> JobInputs:
        calibs = self._list_calibs(batch.camera, detector) if batch.key.is_build else {}
        if batch.key.is_build:
            raws = [self._crc32s.get((exposure_id, detector)) for exposure_id in batch.inputs]
            other_inputs = make_key(self._build_key, raws, _identify(calibs.values()))
        else:
            other_inputs = make_key(self._list_candidates(batch, detector, refused={}))
        name = f"{_name_job(self._setup_key, batch, detector)}-{other_inputs}"
        return JobInputs(batch, detector, name, _read_state(batch.raws[detector]), calibs)

    def _list_calibs(self, camera: str, detector: int) -> dict[str, CalibRecord]:
        records = self._results.calibs(camera, detector=detector, state=None)
        return {record.calib_id: record for record in sorted(records, key=lambda record: record.calib_id)}

    def _list_candidates(self, batch: BatchSpec, detector: int, *, refused: Mapping[str, str]) -> list[object]:
        metadata = StoredMetadata(batch.info)
        return [
            _identify(self._chooser.list_candidates(batch.camera, detector, metadata, kind, refused=refused))
            for kind in CALIB_KINDS
        ]

    def _make_calibs_key(self, job: JobInputs, result: DetectorResult) -> str:
        """Return the checksum of the calibs that only the result can name."""
        refused = result.calib_trials.refused
        if job.batch.key.is_build or not refused:
            return ""
        return make_key(self._list_candidates(job.batch, job.detector, refused=refused))

    def recall(self, job: JobInputs) -> DetectorResult | None:
        """Return the result of an earlier job with the same inputs, after restoring its files; None if there is none."""
        try:
            with self._folder.read(job.name) as entry:
                record = JobRecord.model_validate_json(entry.read(RECORD_NAME))
                if not _has_same_raw(job, record) or record.calibs_key != self._make_calibs_key(job, record.result):
                    return None
                result = self._restore_files(job, record, entry)
        except ENTRY_ERRORS as error:
            log.debug("The cache is not used", job=job.batch.key.job_id(job.detector), error=str(error))
            return None

        for calib in record.changed_calibs:
            self._register(calib, is_new=calib.calib_id not in job.calibs)
        self._note_raw(job, record.raw_crc32)
        return result

    def _register(self, calib: CalibRecord, *, is_new: bool) -> None:
        if is_new:
            self._results.add_calib(lambda _version: calib)
        else:
            self._results.change_calib(calib.camera, calib.calib_id, lambda _present: calib, author=POLICY)

    def _restore_files(self, job: JobInputs, record: JobRecord, entry: ZipFile) -> DetectorResult:
        result = record.result
        if not job.batch.key.is_build:
            result.exposure, result.seq_num = (
                job.batch.key.exposure_id,
                exposure_id_to_seq_num(job.batch.key.exposure_id),
            )
            result.provenance.raw = job.batch.raws[job.detector]
        for kind, key in result.products.items():
            result.products[kind] = detector_key(result, kind=kind, extension=key.rpartition(f".{kind}.")[2])
        for member, path in self._locate_files(job, record).items():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(entry.read(member))
        return result

    def _locate_files(self, job: JobInputs, record: JobRecord) -> dict[str, Path]:
        """Return the paths in this run's stores of an entry's other members."""
        products = record.result.products.items()
        paths = {f"{PRODUCTS_FOLDER}/{kind}": self._stores / PRODUCTS_FOLDER / key for kind, key in products}
        masters = (calib for calib in record.changed_calibs if calib.calib_id not in job.calibs)
        return paths | {f"{CALIBS_FOLDER}/{calib.kind}": self._stores / CALIBS_FOLDER / calib.path for calib in masters}

    def keep(self, job: JobInputs, result: DetectorResult, raw_crc32: int | None) -> None:
        """Store the result of a job with its files."""
        self._note_raw(job, raw_crc32)
        record = JobRecord(
            result=result,
            raw_state=job.raw_state,
            raw_crc32=raw_crc32,
            calibs_key=self._make_calibs_key(job, result),
            changed_calibs=self._list_changed_calibs(job, result),
        )
        try:
            self._folder.write(job.name, {RECORD_NAME: record.model_dump_json(), **self._locate_files(job, record)})
        except OSError as error:
            if not self._has_warned:
                log.warning("The measurements could not be kept", error=str(error))
            self._has_warned = True

    def _note_raw(self, job: JobInputs, crc32: int | None) -> None:
        if not job.batch.key.is_build:
            self._crc32s[job.batch.key.exposure_id, job.detector] = crc32

    def _list_changed_calibs(self, job: JobInputs, result: DetectorResult) -> list[CalibRecord]:
        """Return the master that a job has built, and those of its kind and key whose standing it has changed."""
        present = self._list_calibs(result.camera, result.detector) if job.batch.key.is_build else {}
        if (master := present.pop(str(result.metrics.get("calib_id")), None)) is None:
            return []
        rivals = (
            one for one in present.values() if (one.kind, one.physical_filter) == (master.kind, master.physical_filter)
        )
        return [master, *(one for one in rivals if job.calibs.get(one.calib_id, one) != one)]


def _has_same_raw(job: JobInputs, record: JobRecord) -> bool:
    """Return whether a raw has the recorded content. It is read only if its file has been touched."""
    if job.batch.key.is_build or job.raw_state == record.raw_state:
        return True  # The name of a build's entry has the checksums of its raws.
    with contextlib.suppress(RapidError):
        uri = job.batch.raws[job.detector]
        return job.raw_state[0] == record.raw_state[0] and compute_crc32(open_raw(uri)) == record.raw_crc32
    return False
