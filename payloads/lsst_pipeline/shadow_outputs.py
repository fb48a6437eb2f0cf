"""Store the outputs of PipelineTasks as products, for shadow mode, in which the repository may only be read.

Each dataset is one file, in the format that a repository would give it. One more file, the *index*, lists the datasets
of a job. `payloads.lsst_pipeline.shadow_inputs` offers them to the pipeline of the whole visit.
"""

import contextlib
import uuid
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from payloads.lsst_pipeline.output_run import Dataset
from payloads.lsst_pipeline.pipeline import import_middleware
from payloads.lsst_pipeline.repository import make_temporary_folder
from payloads.plugin import ProductFile
from rapid.definitions.duties import SHADOW_EXTENSION
from rapid.documents import FrozenModel

SHADOW_RUN = "rapid/shadow"
"""The run in the references of these datasets. No lasting repository has this collection."""

INDEX_PREFIX = "shadow_index_"
"""The start of an index's name among the products. Each step of a pipeline has its own index."""


class IndexEntry(FrozenModel):
    """One dataset of an index, and the name of the product that holds it."""

    dataset_type: str
    data_id: dict[str, int | str]
    product: str


INDEX = TypeAdapter(list[IndexEntry])


class DatasetCodec:
    """Converts datasets to the bytes of their files and back. A pod has little disk, so it holds one file at a time."""

    def __init__(self, butler: Any) -> None:
        self._butler = butler
        self._path: Path | None = None

    def encode(self, dataset: Dataset) -> bytes:
        """Return the file of a dataset."""
        path = self._make_room(dataset.ref)
        self._butler.put(dataset.value, dataset.ref, provenance=dataset.provenance)
        return path.read_bytes()

    def load(self, ref: Any, data: bytes) -> None:
        """Provide the file of a dataset for `decode`, in place of the previous one."""
        self._make_room(ref).write_bytes(data)

    def decode(self, ref: Any, **options: Any) -> Any:
        """Return the loaded dataset or one of its components. The options are those of ``Butler.get``."""
        return self._butler.get(ref, **options)

    def _make_room(self, ref: Any) -> Path:
        if self._path is not None:
            self._path.unlink(missing_ok=True)
        self._path = Path(self._butler.getURI(ref, predict=True).ospath)
        self._path.parent.mkdir(parents=True, exist_ok=True)
        return self._path


def read_formatters(repository: str) -> dict[str, Any]:
    """Return a repository's formatters by storage class or dataset type; none if it has several datastores."""
    config = import_middleware().daf.butler.ButlerConfig(repository)
    return dict(config["datastore"].toDict().get("formatters", {}))


@contextlib.contextmanager
def open_codec(refs: Sequence[Any], universe: Any, formatters: Mapping[str, Any]) -> Iterator[DatasetCodec]:
    """Yield a codec for some datasets. Where ``formatters`` has no entry, it uses the Butler's default."""
    daf_butler = import_middleware().daf.butler
    ids = [ref.id for ref in refs]
    dataset_types = {ref.datasetType.name: ref.datasetType for ref in refs}
    with make_temporary_folder() as folder:
        datastore = {"root": folder, "formatters": formatters}
        butler = daf_butler.QuantumBackedButler.from_predicted(
            daf_butler.Config({"datastore": datastore}),
            predicted_inputs=ids,
            predicted_outputs=ids,
            dimensions=universe,
            datastore_records={},
            dataset_types=dataset_types,
        )
        try:
            yield DatasetCodec(butler)
        finally:
            getattr(butler, "close", lambda: None)()  # the Butler of 2025 has no such method


def encode_outputs(datasets: Sequence[Dataset], formatters: Mapping[str, Any]) -> dict[str, ProductFile]:
    """Return the files of datasets and their index, by the name of the product."""
    if not datasets:
        return {}
    refs = [dataset.ref for dataset in datasets]
    files, entries = {}, []
    with open_codec(refs, refs[0].dimensions.universe, formatters) as codec:
        for dataset in datasets:
            ref = dataset.ref
            name = f"{ref.datasetType.name}_{_abbreviate(ref.id)}"
            files[name] = ProductFile(codec.encode(dataset), SHADOW_EXTENSION, "application/octet-stream")
            entries.append(
                IndexEntry(dataset_type=ref.datasetType.name, data_id=dict(ref.dataId.required), product=name)
            )

    index_name = INDEX_PREFIX + _abbreviate(refs[0].id)
    return files | {index_name: ProductFile(INDEX.dump_json(entries), SHADOW_EXTENSION, "application/json")}


def _abbreviate(dataset_id: uuid.UUID) -> str:
    return dataset_id.hex[:12]
