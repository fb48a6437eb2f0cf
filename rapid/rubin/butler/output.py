"""Store results in a Butler repository: calibrated images, tables, plots, metrics and the calibs used for them.

Each night has a RUN collection, ``CAMERA/rapid/RUN/DAY``; they are chained, newest first, as ``CAMERA/rapid/RUN``.
Certified calibs are in the calibration collection ``CAMERA/calib/rapid``. ``CAMERA/rapid/defaults`` chains results,
calibs and raws. A dataset type is named after its pipeline and product, such as ``rapid_quicklook_binned``.
"""

import json
import re
import tempfile
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import structlog
from pydantic import ValidationError

from rapid.base.runtime.mappings import select_keys
from rapid.definitions.duties import SHADOW_EXTENSION
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import NotFoundError
from rapid.rubin.butler.lazy_import import daf_butler
from rapid.rubin.butler.repository import Repository, convert_transient_errors
from rapid.stores.results.models import DetectorResult, ExposureSummary

log = structlog.get_logger()

STORAGE_CLASS_BY_EXTENSION = {"fits": "RapidImage", "fits.fz": "RapidImage"}
"""Storage class by a product's extension; JSON is a table or a document, all other files are bytes."""
PROMPT_RUN = "prompt"
"""Name of the run of the night's live processing, as opposed to later reprocessing."""
CALIBRATED_PRODUCT = "calibrated"
"""Name of the product with the full-size calibrated image, mask and variance."""
MAX_PENDING_BYTES = 128 * 1024 * 1024
"""Maximum size of one ingest, which copies its images to a temporary folder. A large exposure has gigabytes."""

_INVALID_NAME_CHARACTERS = re.compile(r"\W+")
DETECTOR_DIMENSIONS = ("instrument", "exposure", "detector")
EXPOSURE_DIMENSIONS = ("instrument", "exposure")


@dataclass(frozen=True)
class OutputDataset:
    """A dataset that is about to be stored.

    Attributes
    ----------
    load
        Returns the bytes of its file; raises `NotFoundError` if the file is gone.
    """

    dataset_type: str
    dimensions: tuple[str, ...]
    storage_class: str
    detector: int | None
    extension: str
    load: Callable[[], bytes]


def make_collection_name(camera: str, run: str, day_obs: int | None = None) -> str:
    """Return the collection with the results of one night, or of all nights.

    Examples
    --------
    >>> make_collection_name("LSSTCam", "prompt", 20261120), make_collection_name("LSSTCam", "prompt")
    ('LSSTCam/rapid/prompt/20261120', 'LSSTCam/rapid/prompt')
    """
    name = f"{camera}/rapid/{run}"
    return name if day_obs is None else f"{name}/{day_obs}"


def list_output_datasets(
    summary: ExposureSummary, results: Sequence[DetectorResult], load: Callable[[str], bytes]
) -> list[OutputDataset]:
    """Return the datasets of an exposure: its summary, and the results of its detectors.

    Parameters
    ----------
    load
        Returns a product's bytes by its key.
    """
    document = summary.model_dump(mode="json")
    outputs = [_document_dataset(summary.pipeline, "summary", EXPOSURE_DIMENSIONS, None, document)]
    for kind, key in _list_published(summary.products):
        outputs.append(_product_dataset(summary.pipeline, f"summary_{kind}", EXPOSURE_DIMENSIONS, None, key, load))
    for result in results:
        fields = {
            "metrics": result.metrics,
            "amps": result.amps,
            "provenance": result.provenance.model_dump(mode="json"),
            "run": result.run,
            "pipeline": result.pipeline,
        }
        outputs.append(_document_dataset(summary.pipeline, "metrics", DETECTOR_DIMENSIONS, result.detector, fields))
        for kind, key in _list_published(result.products):
            outputs.append(_product_dataset(summary.pipeline, kind, DETECTOR_DIMENSIONS, result.detector, key, load))
    return outputs


def _list_published(products: dict[str, str]) -> list[tuple[str, str]]:
    """Return the kinds and keys of products, without the datasets that shadow mode has kept out of the repository."""
    return sorted((kind, key) for kind, key in products.items() if not key.endswith(f".{SHADOW_EXTENSION}"))


def _document_dataset(
    pipeline: str, kind: str, dimensions: tuple[str, ...], detector: int | None, document: dict[str, Any]
) -> OutputDataset:
    text = json.dumps(document, sort_keys=True, allow_nan=False).encode()
    return OutputDataset(_type_name(pipeline, kind), dimensions, "StructuredDataDict", detector, ".json", lambda: text)


def _product_dataset(
    pipeline: str, kind: str, dimensions: tuple[str, ...], detector: int | None, key: str, load: Callable[[str], bytes]
) -> OutputDataset:
    name = key.rsplit("/", 1)[-1]
    extension = name.partition(".")[2].removeprefix(f"{kind}.") if "." in name else ""
    extension = "fits.fz" if extension.endswith("fits.fz") else extension.rpartition(".")[2]
    storage_class = STORAGE_CLASS_BY_EXTENSION.get(extension, "RapidFile")
    if kind == CALIBRATED_PRODUCT and storage_class == "RapidImage":
        storage_class = "RapidCalibrated"
    if extension == "json":
        storage_class = "StructuredDataDict" if kind.endswith("provenance") else "RapidTable"
    return OutputDataset(
        _type_name(pipeline, kind),
        dimensions,
        storage_class,
        detector,
        f".{extension}" if extension else "",
        lambda: load(key),
    )


def _type_name(pipeline: str, kind: str) -> str:
    return _INVALID_NAME_CHARACTERS.sub("_", f"rapid_{pipeline}_{kind}")


class ResultDatasets:
    """Puts results into a repository. Called from one thread."""

    def __init__(self, repository: Repository) -> None:
        self.repository = self._repository = repository
        self._butler = repository.butler
        self._chain_links: set[str] = set()

    def put_exposure(self, summary: ExposureSummary, outputs: Sequence[OutputDataset]) -> int:
        """Store an exposure's datasets and return how many are new. Existing datasets with the same content are kept.

        Raises
        ------
        StoreError
            Raised if the repository is unavailable.
        Exception
            Raised by the Butler if it refuses a dataset.
        """
        run = make_collection_name(summary.camera, summary.run, summary.day_obs)
        with convert_transient_errors():
            self._repository.register_run(run)
            self._repository.register_result(make_exposure_info(summary))
            n_new = sum(self._put_group(summary, group, run) for group in self._group_by_size(outputs))
            self.chain(make_collection_name(summary.camera, summary.run), run)
            defaults = f"{summary.camera}/rapid/defaults"
            # Only live processing is in the default chain. To read reprocessed results, name their collection.
            for child in (make_collection_name(summary.camera, PROMPT_RUN), f"{summary.camera}/raw/all"):
                if ("run", child) in self._repository.known_records or self._exists(child):
                    self.chain(defaults, child, last=True)
        return n_new

    def register(self, summary: ExposureSummary, raws: Sequence[str]) -> None:
        """Register an exposure's dimension record, given the URIs of its raws; see `Repository.register_result`."""
        with convert_transient_errors():
            self._repository.register_result(make_exposure_info(summary), raws)

    def _group_by_size(self, outputs: Sequence[OutputDataset]) -> Iterator[list[tuple[OutputDataset, bytes]]]:
        """Yield datasets with their bytes, in groups of limited size. Those whose file is missing are skipped."""
        group: list[tuple[OutputDataset, bytes]] = []
        size = 0
        for output in outputs:
            try:
                data = output.load()
            except NotFoundError as error:
                log.warning(
                    "a product's file is missing and is skipped", dataset_type=output.dataset_type, error=error.message
                )
                continue
            group.append((output, data))
            size += len(data)
            if size >= MAX_PENDING_BYTES:
                yield group
                group, size = [], 0
        yield group

    def _put_group(self, summary: ExposureSummary, outputs: Sequence[tuple[OutputDataset, bytes]], run: str) -> int:
        """Put some datasets of an exposure; return how many are new."""
        with tempfile.TemporaryDirectory(prefix="rapid-butler-") as folder:
            datasets = []
            for number, (output, data) in enumerate(outputs):
                data_id = {"instrument": summary.camera, "exposure": summary.exposure}
                if output.detector is not None:
                    data_id["detector"] = output.detector
                storage = self._repository.choose_storage(output.dataset_type, output.storage_class)
                ref = self.make_ref(output.dataset_type, output.dimensions, storage.storage_class, data_id, run)
                try:
                    stored_bytes = storage.convert(data)
                except Exception as error:  # noqa: BLE001 - one invalid product must not stop the others of the exposure
                    log.warning("a product cannot be converted", dataset_type=output.dataset_type, error=repr(error))
                    continue
                if self._keep_if_unchanged(ref, stored_bytes):
                    continue
                path = Path(folder) / f"{number}{output.extension if storage.extension is None else storage.extension}"
                path.write_bytes(stored_bytes)
                datasets.append(daf_butler().FileDataset(path=str(path), refs=[ref], formatter=storage.formatter))
            if datasets:
                self._butler.ingest(*datasets, transfer="move")
        return len(datasets)

    def make_ref(
        self,
        name: str,
        dimensions: tuple[str, ...],
        storage_class: str,
        data_id: dict[str, Any],
        run: str,
        **options: Any,
    ) -> Any:
        """Register a dataset's type and return its reference, always the same for the same run and data id."""
        return self._repository.ref(
            self._repository.dataset_type(name, dimensions, storage_class, **options), data_id, run
        )

    def _keep_if_unchanged(self, ref: Any, data: bytes) -> bool:
        """Whether a dataset exists with this content; a dataset with different content is removed."""
        if not self._butler._datastore.knows(ref):
            return False
        try:
            if self._butler.getURI(ref).read() == data:
                return True
        except FileNotFoundError:
            log.warning("a dataset's file was lost; writing it again", dataset=str(ref))
        self._butler.pruneDatasets([ref], disassociate=True, unstore=True, purge=True)
        return False

    def _exists(self, collection: str) -> bool:
        try:
            return bool(self._butler.collections.query(collection))
        except daf_butler().MissingCollectionError:
            return False

    def chain(self, name: str, child: str, *, last: bool = False) -> None:
        """Add a collection to a CHAINED collection: at the end if ``last``, otherwise sorted with the newest night first."""
        if f"{name}>{child}" in self._chain_links:
            return
        collections = self._butler.collections
        collections.register(name, daf_butler().CollectionType.CHAINED)
        children = list(collections.get_info(name).children)
        if child not in children:
            children = [*children, child] if last else sorted([child, *children], reverse=True)
            collections.redefine_chain(name, children)
        self._chain_links.add(f"{name}>{child}")


def make_exposure_info(summary: ExposureSummary) -> ExposureInfo:
    """Return the header values of a summary's exposure."""
    no_detector = {"detector": 0, "detector_name": "", "is_guider": False}
    # A summary's `info` also has values that are not fields of `ExposureInfo`, such as processing latencies.
    fields = select_keys(summary.info, ExposureInfo.model_fields)
    try:
        return ExposureInfo.model_validate({**fields, **no_detector})
    except ValidationError:
        return ExposureInfo(
            camera=summary.camera,
            exposure_id=summary.exposure,
            obs_id=str(summary.exposure),
            controller="O",
            day_obs=summary.day_obs,
            seq_num=summary.seq_num,
            image_type=summary.image_type,
            detector=0,
            detector_name="",
        )
