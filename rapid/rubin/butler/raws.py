"""Raws in a Butler repository: find them, ingest new ones, and replace those that were rewritten.

A raw's dataset id depends only on its type, data id and run (`DATAID_TYPE_RUN`), so that a second ingest adds no second
dataset. Files stay where they are by default.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

import structlog

from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import ConfigurationError
from rapid.rubin.butler.lazy_import import daf_butler
from rapid.rubin.butler.observatory import ObservatorySoftware
from rapid.rubin.butler.repository import RAW_DIMENSIONS, Repository, convert_transient_errors
from rapid.rubin.butler.storage import RAPID_STORAGE, RAPID_STORAGE_CLASSES
from rapid.rubin.butler.uris import from_butler, to_butler

log = structlog.get_logger()

RAW_DATASET_TYPE = "raw"
GUIDER_DATASET_TYPE = "guider_raw"


class TransferMode(StrEnum):
    """How an ingested file gets into the repository."""

    DIRECT = "direct"
    """The file stays where it is, and the repository records its location."""

    COPY = "copy"
    LINK = "link"
    HARDLINK = "hardlink"
    SYMLINK = "symlink"
    MOVE = "move"


class IngestResult(StrEnum):
    """The outcome of an ingested raw."""

    NEW = "new"
    ALREADY = "already"
    """The raw was there already, which also counts as success."""

    REPLACED = "replaced"
    """It replaced another file of the same detector and exposure."""


@dataclass(frozen=True)
class RawToIngest:
    """A raw to ingest.

    Attributes
    ----------
    uri
        The file's URI in our notation; see `rapid.rubin.butler.uris`.
    replaces
        Whether the file watcher reported this file as the replacement of an earlier raw.
    """

    uri: str
    info: ExposureInfo
    size_bytes: int
    replaces: bool = False


class RawDatasets:
    """The raws of one RUN collection.

    If the repository stores raws in the observatory's storage class, ``obs_lsst`` ingests them where it is installed.

    Parameters
    ----------
    formatter
        Name of the Butler formatter class that reads raws. It is needed only if the dataset type ``raw`` does not have
        one of our storage classes, and the observatory's software is not installed.

    Raises
    ------
    ConfigurationError
        Raised if no formatter is known for the raws. With the default one, readers would silently get a single amplifier.
    """

    def __init__(
        self, repository: Repository, *, run: str, transfer: TransferMode = TransferMode.DIRECT, formatter: str = ""
    ) -> None:
        self._repository = repository
        self.run = run
        self._transfer = transfer
        self._formatter = formatter or None
        storage_classes = (
            {RAW_DATASET_TYPE: "RapidRaw", GUIDER_DATASET_TYPE: "RapidRaw"}
            if repository.storage is RAPID_STORAGE
            else {RAW_DATASET_TYPE: "Exposure", GUIDER_DATASET_TYPE: "Stamps"}
        )
        self._dataset_type_by_is_guider = {
            is_guider: repository.dataset_type(name, sorted(RAW_DIMENSIONS), storage_classes[name])
            for is_guider, name in ((False, RAW_DATASET_TYPE), (True, GUIDER_DATASET_TYPE))
        }
        has_rapid_storage_class = self._dataset_type_by_is_guider[False].storageClass_name in RAPID_STORAGE_CLASSES
        self._observatory_software = None if has_rapid_storage_class else repository.software
        if not (has_rapid_storage_class or self._observatory_software or formatter):
            raise ConfigurationError(
                "ingest_formatter",
                f"the observatory's class that reads the raws of {repository.camera.name} is not installed here. Run "
                "the ingest role inside the Science Pipelines, or leave the ingest to the observatory",
            )
        with convert_transient_errors():
            repository.register_run(run)

    def ref(self, info: ExposureInfo) -> Any:
        """Return the reference of a raw, even if the repository does not have the raw."""
        data_id = {"instrument": info.camera, "exposure": info.exposure_id, "detector": info.detector}
        return self._repository.ref(self._dataset_type_by_is_guider[info.is_guider], data_id, self.run)

    def ingest(self, raws: Sequence[RawToIngest]) -> list[IngestResult]:
        """Ingest raws of different detectors or exposures in one transaction: all or none.

        Raises
        ------
        StoreError
            Raised if the repository is unavailable.
        FileNotFoundError
            Raised if a file is gone.
        Exception
            Raised by the Butler if it refuses a raw, e.g. because its exposure contradicts the stored one.
        """
        butler = self._repository.butler
        refs = [self.ref(raw.info) for raw in raws]
        with convert_transient_errors():
            outcomes, stale_refs = self._compare(raws, refs)
            datasets = [
                daf_butler().FileDataset(
                    path=to_butler(raw.uri),
                    refs=[ref],
                    formatter=None if ref.datasetType.storageClass_name in RAPID_STORAGE_CLASSES else self._formatter,
                )
                for raw, ref, outcome in zip(raws, refs, outcomes, strict=True)
                if outcome is not IngestResult.ALREADY
            ]
            if not datasets:
                return outcomes
            if stale_refs:
                # This removes the entries only; the files do not belong to the repository and stay.
                butler.pruneDatasets(stale_refs, disassociate=True, unstore=True, purge=True)
            if self._observatory_software is not None:
                pending = [
                    raw for raw, outcome in zip(raws, outcomes, strict=True) if outcome is not IngestResult.ALREADY
                ]
                self._ingest_as_observatory(self._observatory_software, pending)
                return outcomes
            with butler.transaction():
                new_records = self._repository.register_exposures(raw.info for raw in raws)
                butler.ingest(*datasets, transfer=self._transfer.value, skip_existing=True)
            self._repository.remember_records(new_records)
        return outcomes

    def _ingest_as_observatory(self, software: ObservatorySoftware, raws: Sequence[RawToIngest]) -> None:
        options = {"run": self.run, "transfer": self._transfer.value}
        # Ingest the images first, because a guider file can be ingested only once its exposure is registered.
        if uris := [raw.uri for raw in raws if not raw.info.is_guider]:
            software.ingest(uris, **options)
        if uris := [raw.uri for raw in raws if raw.info.is_guider]:
            software.ingest_guiders(uris, **options)

    def _compare(self, raws: Sequence[RawToIngest], refs: Sequence[Any]) -> tuple[list[IngestResult], list[Any]]:
        """Compare raws with the repository; return their outcomes and the references to remove."""
        butler = self._repository.butler
        is_stored = butler._datastore.knows_these(refs)  # the public equivalent would access every file
        outcomes: list[IngestResult] = []
        stale_refs: list[Any] = []
        for raw, ref in zip(raws, refs, strict=True):
            if not is_stored[ref]:
                outcomes.append(IngestResult.NEW)
                continue
            stored_file = butler._datastore.getStoredItemsInfo(ref)[0]
            is_same_file = _is_same_file(stored_file.path, raw.uri)
            is_changed = stored_file.file_size >= 0 and stored_file.file_size != raw.size_bytes
            if is_changed and (is_same_file or raw.replaces):
                outcomes.append(IngestResult.REPLACED)
                stale_refs.append(ref)
                log.warning("raw in the repository is replaced", uri=raw.uri, was=stored_file.path)
            else:
                outcomes.append(IngestResult.ALREADY)
        return outcomes, stale_refs

    def uris(self, refs: Sequence[Any]) -> list[str]:
        """Return our URIs of datasets."""
        with convert_transient_errors():
            return list(read_uris(self._repository.butler, refs).values())


def find_raws(butler: Any, kind: str, *, run: str, data_id: dict[str, Any], **options: Any) -> list[Any]:
    """Return the references of raws in a RUN collection; none if nothing of the kind has been ingested.

    Parameters
    ----------
    **options
        Further arguments of `lsst.daf.butler.Butler.query_datasets`.
    """
    butler_package = daf_butler()
    try:
        return list(butler.query_datasets(kind, collections=run, data_id=data_id, limit=None, explain=False, **options))
    except (
        butler_package.MissingDatasetTypeError,
        butler_package.MissingCollectionError,
        butler_package.DimensionValueError,
    ):
        return []


def read_uris(butler: Any, refs: Sequence[Any]) -> dict[Any, str]:
    """Return our URIs of datasets by reference; those without a file are omitted."""
    uris = butler.get_many_uris(refs, allow_missing=True) if refs else {}
    return {ref: from_butler(str(uris[ref].primaryURI)) for ref in refs if ref in uris}


def _is_same_file(path: str, uri: str) -> bool:
    # A path without a scheme is relative to the datastore: the file was copied or moved there.
    return "://" not in path or path == to_butler(uri)
