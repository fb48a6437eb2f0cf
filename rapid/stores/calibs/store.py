"""Store calibs, and choose those for an exposure.

A calib is a plain, uncompressed FITS file (`rapid.stores.calibs.file`) that never changes. Its row in the results store
has its validity and its checksum. Workers map the file into memory, so those on one machine share its pages, and no
copies are made.
"""

import hashlib
import mmap
import os
import re
import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any
from zlib import crc32

import numpy as np
import structlog
from numpy.typing import NDArray

from payloads.calib_packing import PackedCalib, pack_calib
from payloads.plugin import APPLIED_GAIN, CalibPlane
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.calib_admission import COMPARED_KINDS, Admission
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.times import as_utc
from rapid.errors import ConfigurationError, NotFoundError, RawError, StoreError
from rapid.image_files.fits_header import FitsStructure, scan
from rapid.stores.calibs.checksum import CALIB_FILE, mark_verified, verify_checksum
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.decide import find_in_use
from rapid.stores.calibs.file import CalibMetadata, read_table, view_calib, write_calib
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.models import CalibRecord, CalibState, Provenance
from rapid.stores.results.registry import find_camera
from rapid.stores.results.sql import to_naive_utc
from rapid.stores.results.store import ResultsStore

__all__ = [
    "CalibStore",
]

log = structlog.get_logger()

PER_FILTER = frozenset(name for name, kind in CALIB_KINDS.items() if kind.is_per_filter)
_VALID_NAME = re.compile(r"^[A-Za-z0-9_~.-]+$")
PAGE_PIXELS = 1024
"""Step between the pixels that are read to preload a plane.

A memory page holds at least this many pixels, so reading one pixel per step loads every page.
"""

COPY_OF = "copy_of"
"""Key in `Provenance.calibs` under which a replacement calib names the calib whose file it reuses."""

MAX_CACHED_HEADERS = 1024
"""Number of calibs whose headers stay in memory: five for each CCD of LSSTCam."""


def sanitise_filter_name(physical_filter: str) -> str:
    """Return a filter's name in a form that is safe in calib ids and paths.

    Examples
    --------
    >>> sanitise_filter_name("SDSS r"), sanitise_filter_name("r_57"), sanitise_filter_name("H/1") == sanitise_filter_name("H:1")
    ('SDSS_r', 'r_57', False)
    """
    sanitised = re.sub(r"[^A-Za-z0-9_~.-]+|^\.+|\.\.+", "_", physical_filter)[:64]
    # Names that differ only in a Greek letter or a prime must not get the same id.
    return (
        sanitised
        if sanitised == physical_filter.replace(" ", "_")
        else f"{sanitised}{crc32(physical_filter.encode()) >> 16:04x}"
    )


def make_calib_id(
    kind: str, camera: str, detector: int, physical_filter: str | None, begin: datetime, version: int
) -> str:
    """Return the human-readable id of a calib.

    Examples
    --------
    >>> make_calib_id("flat", "LSSTCam", 94, "r_57", datetime(2026, 11, 20, 20, 1), 1)
    'LSSTCam-094-flat-r_57-20261120T200100-v1'
    """
    filter_part = f"-{sanitise_filter_name(physical_filter)}" if physical_filter else ""
    return f"{camera}-{detector:03d}-{kind}{filter_part}-{begin:%Y%m%dT%H%M%S}-v{version}"


@dataclass(frozen=True)
class VerificationOutcome:
    """The outcome of the quality tests of a new calib, in the form in which the calib registry stores it.

    Attributes
    ----------
    document
        A `payloads.verification.models.Verification`, as it is stored.
    """

    outcome: str
    is_success: bool
    failures: tuple[str, ...]
    document: Mapping[str, Any]
    reason: str = ""


@dataclass(frozen=True)
class BuildOutcome:
    """What the job that has built a calib adds to its record. `CalibRecord` describes the fields."""

    admission: Admission | None
    taken_at: datetime | None
    build_exposure: int
    is_requested: bool
    input_revisions: dict[int, int]


@dataclass(frozen=True)
class _VerifiedFile:
    """The parsed headers of a calib's file, whose checksum was correct when it had this size and modification time."""

    size_and_mtime: tuple[int, int]
    structure: FitsStructure
    table: dict[str, dict[str, float]]
    bias_inputs: tuple[int, ...]


class CalibStore:
    """The calib files of one installation, and their rows in the calib registry.

    Parameters
    ----------
    root
        Directory of the files; may be shared between workers.
    confirm_file
        Is called with the relative path and the checksum of a new file before its calib is registered. It raises
        `StoreError` if another process cannot read the file.
    """

    def __init__(
        self,
        root: Path,
        results: ResultsStore,
        *,
        confirm_file: Callable[[str, str], None] = lambda _path, _sha256: None,
    ) -> None:
        self._confirm_file = confirm_file
        self.root = root.absolute()
        # A registered calib must survive a power cut.
        self._files = DirectoryStore(root, durable=True)
        self._results = results
        self._verified_files: LruCache[tuple[str, str], _VerifiedFile] = LruCache(MAX_CACHED_HEADERS)
        self._cache_lock = threading.Lock()

    def certify(
        self,
        *,
        kind: str,
        camera: str,
        detector: int,
        image: NDArray[np.float32] | PackedCalib,
        valid_from: datetime,
        physical_filter: str | None = None,
        variance: NDArray[np.float32] | None = None,
        counts: NDArray[np.integer[Any]] | None = None,
        table: Mapping[str, Mapping[str, float]] | None = None,
        valid_to: datetime | None = None,
        inputs: list[int] | None = None,
        certified_by: str = "policy",
        note: str = "",
        butler_dataset: str | None = None,
        provenance: Provenance | None = None,
        verified: VerificationOutcome | None = None,
        conditions: CalibConditions | None = None,
        build: BuildOutcome | None = None,
    ) -> CalibRecord:
        """Store a calib, and certify it from ``valid_from`` on if it passed its verification.

        A calib that failed is stored as rejected and never used.

        Storing the same pixels with the same validity again returns the first record, so a repeated build is idempotent.
        Different pixels make a new version; earlier versions are kept.

        Parameters
        ----------
        image : ndarray of shape (height, width), float32
            bias: electron; dark: electron/s; flat: dimensionless. It is stored in the compact form of
            `payloads.calib_packing`. A calib that is already packed includes its variance and counts.
        variance : ndarray of shape (height, width), float32
            In the image's unit squared.
        counts : ndarray of shape (height, width), integer
            Number of exposures that were combined in each pixel.
        table
            Per-amp numbers, by amp name.
        provenance
            How the calib was built, for its header and the registry. It allows finding what a bad input has affected.
        verified
            The outcome of its quality tests; None certifies it without tests.
        conditions
            How its exposures were taken. They then give its key, in place of ``physical_filter``, and it also applies to
            exposures before ``valid_from`` that have no closer calib.
        build
            Its comparison with the calib in use, and the job that has built it. Without it, it replaces that calib.

        Raises
        ------
        ConfigurationError
            Raised for a name that could not be part of a file name.
        StoreError
            Raised if the file cannot be written or the row not registered.
        """
        for field, value in (("kind", kind), ("camera", camera)):
            if not _VALID_NAME.match(value):
                raise ConfigurationError(field, f"{value!r} is not a valid name for a calib")
        try:
            packed = image if isinstance(image, PackedCalib) else pack_calib(kind, image, variance, counts)
        except ValueError as error:
            raise ConfigurationError("image", str(error)) from error
        if conditions is not None:
            physical_filter = conditions.key(kind) or None
        # Whole seconds, as in the id: calibs of the same second are versions of one calib.
        begin = valid_from.replace(microsecond=0)
        metadata = CalibMetadata(
            kind=kind,
            camera=camera,
            detector=detector,
            valid_from=begin,
            physical_filter=physical_filter,
            table=table or {},
            inputs=tuple(inputs or ()),
            provenance=provenance,
        )
        data = write_calib(metadata, packed)
        checksum = hashlib.sha256(data).hexdigest()
        # Named by content, so that other pixels with the same time get another file.
        folder = f"{camera}/{kind}/{sanitise_filter_name(physical_filter or 'none')}/{detector:03d}"
        path = f"{folder}/{begin:%Y%m%dT%H%M%S}-{checksum[:12]}.fits"
        self._files.put(path, data, content_type="application/fits")
        mark_verified(self.root / path, checksum)
        self._confirm_file(path, checksum)
        created_at = utc_now()

        def make_record(version: int) -> CalibRecord:
            record = CalibRecord(
                calib_id=make_calib_id(kind, camera, detector, physical_filter, begin, version),
                camera=camera,
                detector=detector,
                kind=kind,
                physical_filter=physical_filter,
                valid_from=begin,
                valid_to=valid_to,
                version=version,
                path=path,
                sha256=checksum,
                inputs=sorted(inputs or []),
                created_at=created_at,
                certified_by=certified_by,
                note=note,
                butler_dataset=butler_dataset,
                provenance=provenance,
                state=CalibState.CERTIFIED if verified is None or verified.is_success else CalibState.REJECTED,
                state_reason="" if verified is None else verified.reason,
                outcome=verified.outcome if verified else None,
                failures=list(verified.failures) if verified else [],
                verification=dict(verified.document) if verified else None,
                conditions=conditions,
                **(vars(build) if build else {}),
            )
            return record.with_admission(record.admission) if record.admission else record

        return self._results.add_calib(make_record)

    def choose(
        self,
        camera: str,
        detector: int,
        kind: str,
        *,
        at: datetime,
        physical_filter: str | None = None,
        as_of: datetime | None = None,
    ) -> CalibRecord | None:
        """Return the calib for an exposure at a time, or None.

        It is the one that an exposure of the sky gets unless its pixels prefer another. With ``as_of`` [UTC], it is the
        choice at that past time. `CalibCache.get` also considers the readout mode and the other conditions of an exposure.
        """
        key = (physical_filter or "") if kind in PER_FILTER else ""
        records = self._results.calibs(
            camera, kind=kind, detector=detector, physical_filter=key, as_of=as_of, state=None
        )
        if as_of is not None:
            for index, record in enumerate(records):
                events = self._results.calib_events(camera, record.calib_id)
                records[index] = record.rewind([event for event in events if event.at <= as_utc(as_of)][-1])
        return next(iter(find_in_use(records, to_naive_utc(at) or at, find_camera(camera))), None)

    def load(self, record: CalibRecord) -> CalibPlane:
        """Return a calib's image and variance, which are mapped into memory.

        Raises
        ------
        NotFoundError
            Raised if the file is missing.
        StoreError
            Raised if the file differs from the certified one.
        """
        path = self.root / record.path
        try:
            with path.open("rb") as file:
                file_stat = os.fstat(file.fileno())
                data = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
            verified = self._verify(record, file_stat, data)
            planes = view_calib(replace(verified.structure, data=data))
        except FileNotFoundError as error:
            raise NotFoundError(CALIB_FILE, record.path) from error
        except (OSError, KeyError, ValueError, RawError) as error:
            raise StoreError(f"calib {record.calib_id} cannot be read: {error}", calib_id=record.calib_id) from error
        applied = record.provenance.calibs if record.provenance else {}
        return CalibPlane(
            record.calib_id,
            planes.image,
            planes.variance,
            verified.table,
            tuple(record.inputs),
            verified.bias_inputs,
            missing_bits=planes.missing_bits,
            calib_ids={kind: calib_id for kind, calib_id in applied.items() if kind != COPY_OF},
            conditions=record.conditions,
            is_from_observatory=record.is_from_observatory,
            is_trusted=record.is_trusted,
            taken_at=record.moment,
        )

    def _verify(self, record: CalibRecord, file_stat: os.stat_result, data: mmap.mmap) -> _VerifiedFile:
        """Check the checksum of a calib's file and parse its headers, unless it is unchanged since the last time."""
        key, size_and_mtime = (record.calib_id, record.sha256), (file_stat.st_size, file_stat.st_mtime_ns)
        with self._cache_lock:
            verified = self._verified_files.get(key)
        if verified is None or verified.size_and_mtime != size_and_mtime:
            if not verify_checksum(self.root / record.path, file_stat, data, record.sha256):
                message = f"calib {record.calib_id}: its file differs from the certified one"
                raise StoreError(message, calib_id=record.calib_id)
            structure = scan(data)
            # Each mapping holds a file descriptor, so only the headers are kept.
            headers = replace(structure, data=None)
            table = self._add_applied_gains(record, read_table(structure))
            verified = _VerifiedFile(size_and_mtime, headers, table, self._bias_inputs(record))
        with self._cache_lock:
            self._verified_files[key] = verified
        return verified

    def _add_applied_gains(
        self, record: CalibRecord, table: dict[str, dict[str, float]]
    ) -> dict[str, dict[str, float]]:
        """Return a calib's table with the gains that it was made with. A file may only name their transfer curve."""
        ptc_id = record.provenance.calibs.get("ptc") if record.provenance else None
        if ptc_id is None or record.kind not in COMPARED_KINDS or any(APPLIED_GAIN in row for row in table.values()):
            return table
        try:
            ptc = self.load(self._results.calib(record.camera, ptc_id))
        except NotFoundError:
            return table
        gains = {amp: row["gain"] for amp, row in ptc.table.items() if "gain" in row}
        return table | {amp: table.get(amp, {}) | {APPLIED_GAIN: gain} for amp, gain in gains.items()}

    def _bias_inputs(self, record: CalibRecord) -> tuple[int, ...]:
        """Return the exposures of the master bias that was subtracted from a master dark; empty for other kinds."""
        calib_id = record.provenance.calibs.get("bias") if record.provenance and record.kind == "dark" else None
        try:
            return tuple(self._results.calib(record.camera, calib_id).inputs) if calib_id else ()
        except NotFoundError:
            return ()


class CalibCache:
    """The calibs of one worker; looked up again only after a change of the registry.

    Parameters
    ----------
    max_loaded
        Maximum number of mapped calibs. The least recently used one is dropped first.
    """

    def __init__(self, store: CalibStore, results: ResultsStore, *, max_loaded: int = 64) -> None:
        self._store = store
        self._chooser = CalibChooser(results)
        self._loaded: LruCache[str, CalibPlane] = LruCache(max_loaded)

    def refresh(self) -> None:
        """Check once per job whether the registry has changed."""
        self._chooser.refresh()

    def get(self, info: ExposureInfo, kind: str, *, refused: Mapping[str, str] | None = None) -> CalibPlane | None:
        """Return the calib of a kind for an exposure's detector, or None. Those whose ids are ``refused`` are skipped."""
        record = self._chooser.choose(info.camera, info.detector, info, kind, refused=refused)
        return None if record is None else self._load(record)

    def list_candidates(self, info: ExposureInfo, kind: str, *, refused: Mapping[str, str]) -> list[CalibPlane]:
        """Return the result of `get`, followed by any readable calibs that the exposure's sky may prefer."""
        records = self._chooser.list_candidates(info.camera, info.detector, info, kind, refused=refused)
        if not records:
            return []
        default = self._load(records[0])
        others = filter(None, map(self._load_alternative, records[1:]))
        return [default, *(other for other in others if other.pixels.shape == default.pixels.shape)]

    def find_by_id(self, info: ExposureInfo, kind: str, calib_id: str) -> CalibPlane | None:
        """Return a certain calib, if it fits an exposure and can be read."""
        return self._load_alternative(self._chooser.find_by_id(info.camera, info.detector, info, kind, calib_id))

    def _load_alternative(self, record: CalibRecord | None) -> CalibPlane | None:
        """Load a calib that an exposure can do without, so that a damaged file does not fail it."""
        try:
            return None if record is None else self._load(record)
        except (NotFoundError, StoreError) as error:
            log.warning("a calib cannot be tried", error=error.message)
            return None

    def _load(self, record: CalibRecord) -> CalibPlane:
        return self._loaded.fetch(record.calib_id, lambda: self._store.load(record))

    def prepare(self, record: CalibRecord) -> bool:
        """Preload a calib and its pixels into memory; return whether it was not loaded before.

        Raises
        ------
        NotFoundError, StoreError
            Raised as by `CalibStore.load`.
        """
        is_new = record.calib_id not in self._loaded
        plane = self._load(record)
        plane.pixels.expect_all_rows()
        pixels = (
            plane.missing_bits if record.kind == "defects" and plane.missing_bits is not None else plane.pixels.stored
        )
        pixels.reshape(-1)[::PAGE_PIXELS].max(initial=0)  # mapped pages are only read when they are used
        return is_new

    def release(self, calib_ids: Iterable[str]) -> None:
        """Drop calibs that were preloaded but are not needed."""
        for calib_id in calib_ids:
            self._loaded.pop(calib_id, None)


class FrameCalibs:
    """The calibs for one detector of one exposure; payloads use them as `payloads.plugin.Calibs`."""

    def __init__(self, cache: CalibCache, info: ExposureInfo, *, refused: Mapping[str, str] | None = None) -> None:
        self._cache = cache
        self._info = info
        self._refused = refused or {}
        self._preferred: dict[str, CalibPlane] = {}
        self._candidates: dict[str, list[CalibPlane]] = {}

    def get(self, kind: str) -> CalibPlane | None:
        """Return the certified calib of a kind for this detector and exposure, or None."""
        return self._preferred.get(kind) or next(iter(self.list_candidates(kind)), None)

    def without(self, calib_id: str, reason: str) -> "FrameCalibs":
        """Return the calibs with the next best one, or none, in place of one that makes the image worse."""
        return FrameCalibs(self._cache, self._info, refused={**self._refused, calib_id: reason})

    def list_candidates(self, kind: str) -> list[CalibPlane]:
        """Return the calib that applies unless the image prefers another, and those others; usually there are none."""
        if kind not in self._candidates:
            self._candidates[kind] = self._cache.list_candidates(self._info, kind, refused=self._refused)
        return self._candidates[kind]

    def find_by_id(self, kind: str, calib_id: str) -> CalibPlane | None:
        """Return a certain calib, if it is certified and fits the exposure."""
        return None if calib_id in self._refused else self._cache.find_by_id(self._info, kind, calib_id)

    def with_choice(self, kind: str, calib: CalibPlane) -> "FrameCalibs":
        """Return the calibs with this one for its kind."""
        calibs = FrameCalibs(self._cache, self._info, refused=self._refused)
        calibs._preferred = self._preferred | {kind: calib}
        calibs._candidates = self._candidates
        return calibs


class PinnedCalibs:
    """A fixed set of calibs, to measure an image again with the calibs that it was made with.

    Parameters
    ----------
    chosen
        Calib id by kind.
    """

    def __init__(self, store: CalibStore, results: ResultsStore, camera: str, chosen: Mapping[str, str]) -> None:
        self._store = store
        self._results = results
        self._camera = camera
        self._chosen = dict(chosen)

    def get(self, kind: str) -> CalibPlane | None:
        """Return the calib of a kind, or None."""
        calib_id = self._chosen.get(kind)
        return None if calib_id is None else self._store.load(self._results.calib(self._camera, calib_id))
