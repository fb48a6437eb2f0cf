"""A Butler for PipelineTasks that keeps datasets in memory: their outputs, and the calibs that they read again."""

import contextlib
import copy
from collections import OrderedDict
from collections.abc import Iterable
from typing import Any

from lsst.daf.butler import ButlerMetrics, LimitedButler
from lsst.pipe.base import InMemoryDatasetHandle

from payloads.lsst_pipeline.output_run import Dataset

MAX_CACHED_DATASETS = 64
"""Maximum number of cached datasets of a type that all detectors share, such as shards of a reference catalogue."""

READ_ONLY_DATASET_TYPES = frozenset({"bias", "dark", "flat", "defects", "camera"})
"""Large calibs that tasks never modify. Other datasets are copied for each reader, because tasks may modify inputs."""


class MemoryButler(LimitedButler):  # type: ignore[misc] # the Butler has no types here
    """Reads from a repository, and writes to memory only.

    Parameters
    ----------
    repository
        The Butler of the repository.
    cached_types
        Dataset types to cache after reading. For a type with a detector only the last dataset is cached, because a
        calib can have 200 MB.
    """

    def __init__(self, repository: Any, cached_types: frozenset[str]) -> None:
        self._repository = repository
        self.inputs = repository
        """What the inputs are read from: the repository, or the `ShadowInputs` of one run of the pipeline."""
        self.storageClasses = repository.storageClasses
        self._datastore = repository._datastore
        self._metrics = ButlerMetrics()
        self._cache: dict[str, OrderedDict[Any, Any]] = {name: OrderedDict() for name in cached_types}
        self.written: dict[Any, Dataset] = {}
        """The outputs, by dataset id."""
        self.external_outputs: dict[Any, Any] = {}
        """Reference in the repository of each output that another process has made, by dataset id."""

    def forget_outputs(self) -> None:
        """Discard the outputs of the last run of the pipeline; cached inputs are kept."""
        self.written.clear()
        self.external_outputs.clear()

    def get(self, ref: Any, /, *, parameters: Any = None, storageClass: Any = None) -> Any:
        """Return a dataset, or one of its components."""
        name, component = ref.datasetType.nameAndComponent()
        storage_class = storageClass or ref.datasetType.storageClass
        if stored_ref := self.external_outputs.get(ref.id):
            component_ref = stored_ref.makeComponentRef(component) if component else stored_ref
            return self._repository.get(component_ref, parameters=parameters, storageClass=storage_class)
        if ref.id in self.written:
            stored_ref, dataset = self.written[ref.id].ref, self.written[ref.id].value
        elif name in self._cache:
            stored_ref, dataset = self._read_cached(ref.makeCompositeRef() if component else ref)
        else:
            return self.inputs.get(ref, parameters=parameters, storageClass=storageClass)
        handle = InMemoryDatasetHandle(dataset, storageClass=stored_ref.datasetType.storageClass)
        selected = handle.get(component=component, parameters=parameters, storageClass=storage_class)
        if name not in READ_ONLY_DATASET_TYPES:
            with contextlib.suppress(NotImplementedError):  # immutable C++ objects cannot be copied
                return InMemoryDatasetHandle(selected, storageClass=storage_class, copy=True).get()
        return selected

    def _read_cached(self, ref: Any) -> Any:
        cache = self._cache[ref.datasetType.name]
        if ref.id not in cache:
            if len(cache) >= (1 if "detector" in ref.dataId.dimensions else MAX_CACHED_DATASETS):
                cache.popitem(last=False)  # before reading, so that two are never in memory
            cache[ref.id] = ref, self.inputs.get(ref)
        cache.move_to_end(ref.id)
        return cache[ref.id]

    def put(self, obj: Any, ref: Any, /, *, provenance: Any = None) -> Any:
        """Keep an output, converted to its storage class as a repository would."""
        if ref.datasetType.storageClass_name == "ButlerLogRecords":
            obj = copy.deepcopy(obj)  # the executor of w_2025_40 clears the records right after this call
        # The task may read more inputs later, which do not belong to this output.
        inputs_so_far = provenance and provenance.model_copy(update={"inputs": list(provenance.inputs)})
        self.written[ref.id] = Dataset(ref, ref.datasetType.storageClass.coerce_type(obj), inputs_so_far)
        return ref

    def stored_many(self, refs: Iterable[Any]) -> dict[Any, bool]:
        """Return which datasets exist."""
        outputs = self.written.keys() | self.external_outputs.keys()
        exists = {ref: ref.id in outputs or ref.id in self._cache.get(ref.datasetType.name, ()) for ref in refs}
        not_in_memory = [ref for ref, is_in_memory in exists.items() if not is_in_memory]
        return exists | (self.inputs.stored_many(not_in_memory) if not_in_memory else {})

    def isWriteable(self) -> bool:  # noqa: N802 - named by the Butler's interface
        """Return True, because tasks may write."""
        return True

    def pruneDatasets(self, refs: Iterable[Any], **_: Any) -> None:  # noqa: N802 - named by the Butler's interface
        """Remove outputs from memory."""
        for ref in refs:
            self.written.pop(ref.id, None)

    @property
    def dimensions(self) -> Any:
        """The dimension universe of the repository."""
        return self._repository.dimensions
