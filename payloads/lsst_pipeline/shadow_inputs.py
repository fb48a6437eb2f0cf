"""Offer the detectors' outputs of shadow mode to the pipeline of a whole visit.

The middleware finds the inputs of quanta in one registry. So a temporary registry lists our datasets together with
those that the tasks need from the observatory's repository. It holds no files: each dataset is read from its own place.
"""

import contextlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from payloads.lsst_pipeline.output_run import make_derived_ref
from payloads.lsst_pipeline.partners import RunScope
from payloads.lsst_pipeline.pipeline import import_middleware
from payloads.lsst_pipeline.repository import open_empty_repository
from payloads.lsst_pipeline.shadow_outputs import INDEX, INDEX_PREFIX, SHADOW_RUN, DatasetCodec, open_codec
from rapid.errors import NotFoundError


@dataclass(frozen=True)
class JobProducts:
    """The stored products of the detectors' jobs.

    Attributes
    ----------
    keys
        By exposure, the keys of each job's products by name.
    read
        Returns the bytes of a product.
    """

    keys: Mapping[int, Sequence[Mapping[str, str]]]
    read: Callable[[str], bytes]

    def list_datasets(self, exposure: int) -> Iterator[tuple[str, Mapping[str, Any], str]]:
        """Yield the type, the data id and the key of each dataset. Those of a job whose index has expired are left out."""
        for keys in self.keys.get(exposure, ()):
            for index_key in (key for name, key in keys.items() if name.startswith(INDEX_PREFIX)):
                with contextlib.suppress(NotFoundError):
                    for entry in INDEX.validate_json(self.read(index_key)):
                        yield entry.dataset_type, entry.data_id, keys[entry.product]


class ShadowInputs:
    """The inputs of one run of a visit's pipeline.

    Attributes
    ----------
    butler, collections
        The temporary repository in which to search for them, and its collections.
    """

    def __init__(self, butler: Any, repository: Any, codec: DatasetCodec, read: Callable[[str], bytes]) -> None:
        self.butler = butler
        self.collections = [SHADOW_RUN]
        self._repository = repository
        self._codec = codec
        self._read = read
        self._keys: dict[Any, str] = {}
        self._repository_refs: dict[Any, Any] = {}
        self._loaded_id: Any = None

    def add_products(self, keys_by_ref: Mapping[Any, str]) -> None:
        """Register datasets of ours, which are read from the products with these keys."""
        self._keys |= dict(zip(self.register(list(keys_by_ref)), keys_by_ref.values(), strict=True))

    def add_from_repository(self, refs: Sequence[Any]) -> None:
        """Register datasets that are read from the observatory's repository."""
        self._repository_refs |= dict(zip(self.register(refs), refs, strict=True))

    def register(self, refs: Sequence[Any]) -> list[Any]:
        """Enter datasets and their dimension records in the temporary registry, and return their ids there."""
        mode = import_middleware().daf.butler.DatasetIdGenEnum.DATAID_TYPE_RUN
        registry = self.butler.registry
        self.butler.transfer_dimension_records_from(self._repository, refs)
        for dataset_type in {ref.datasetType for ref in refs}:
            registry.registerDatasetType(dataset_type)
        for run in sorted({ref.run for ref in refs}.difference(self.collections)):
            self.butler.collections.register(run)
            self.collections.append(run)

        with self.butler.transaction():
            return [
                registry.insertDatasets(ref.datasetType, [ref.dataId], run=ref.run, idGenerationMode=mode)[0].id
                for ref in refs
            ]

    def get(self, ref: Any, **options: Any) -> Any:
        """Return a dataset or one of its components, as ``Butler.get`` does."""
        if original := self._repository_refs.get(ref.id):
            return self._repository.get(ref.replace(id=original.id), **options)

        if ref.id != self._loaded_id:
            dataset_type = self.butler.get_dataset_type(ref.datasetType.nameAndComponent()[0])
            self._codec.load(make_derived_ref(dataset_type, ref.dataId, SHADOW_RUN), self._read(self._keys[ref.id]))
            self._loaded_id = ref.id
        return self._codec.decode(ref, **options)

    def stored_many(self, refs: Sequence[Any]) -> dict[Any, bool]:
        """Return which datasets exist."""
        return {ref: ref.id in self._keys or ref.id in self._repository_refs for ref in refs}


@contextlib.contextmanager
def open_shadow_inputs(
    repository: Any,
    graph: Any,
    scope: RunScope,
    products: JobProducts,
    *,
    own_types: Mapping[str, Any],
    formatters: Mapping[str, Any],
) -> Iterator[ShadowInputs]:
    """Yield the inputs of a resolved pipeline graph.

    Parameters
    ----------
    repository
        The observatory's Butler, with the input collections.
    own_types
        The dataset types that the detectors' pipeline makes, by name. They are never taken from the repository, where
        they would be the other system's results.
    """
    input_types = {name: node.dataset_type for name, node in graph.iter_overall_inputs()}
    own_inputs = {name: own_types[name] for name in input_types.keys() & own_types.keys()}
    keys_by_ref = _find_own_datasets(repository, own_inputs, scope, products)

    with (
        open_empty_repository(SHADOW_RUN, repository.dimensions) as butler,
        open_codec(list(keys_by_ref), repository.dimensions, formatters) as codec,
    ):
        for node in graph.dataset_types.values():
            butler.registry.registerDatasetType(node.dataset_type)
        butler.transfer_dimension_records_from(repository, _name_observations(repository, scope))

        inputs = ShadowInputs(butler, repository, codec, products.read)
        inputs.add_products(keys_by_ref)
        # The tasks have got their schemas when they were made, but the middleware still looks for them.
        inputs.register([make_derived_ref(kind, {}, SHADOW_RUN) for kind in own_inputs.values() if not kind.dimensions])
        for name in input_types.keys() - own_types.keys():
            inputs.add_from_repository(_query_repository(repository, name, scope))
        yield inputs


def _find_own_datasets(
    repository: Any, dataset_types: Mapping[str, Any], scope: RunScope, products: JobProducts
) -> dict[Any, str]:
    """Return the keys of the scope's datasets of some types, by reference."""
    keys_by_ref = {}
    for exposure in scope.values["exposure"]:
        for name, data_id, key in products.list_datasets(exposure):
            if name in dataset_types:
                expanded_id = repository.registry.expandDataId(data_id)
                keys_by_ref[make_derived_ref(dataset_types[name], expanded_id, SHADOW_RUN)] = key
    return keys_by_ref


def _name_observations(repository: Any, scope: RunScope) -> list[Any]:
    """Return a reference for each exposure and visit of the scope, by which the Butler can copy their records."""
    refs = []
    for dimension, ids in scope.values.items():
        kind = import_middleware().daf.butler.DatasetType("records", [dimension], "int", universe=repository.dimensions)
        data_ids = (repository.registry.expandDataId({"instrument": scope.instrument, dimension: one}) for one in ids)
        refs += [make_derived_ref(kind, data_id, SHADOW_RUN) for data_id in data_ids]
    return refs


def _query_repository(repository: Any, name: str, scope: RunScope) -> list[Any]:
    """Return the scope's datasets of a type. Calibs are those that are valid for the target."""
    try:
        is_calib = repository.get_dataset_type(name).isCalibration()
    except import_middleware().daf.butler.MissingDatasetTypeError:
        return []  # The middleware decides whether the tasks can do without it.
    if is_calib:
        scope = RunScope(scope.instrument, {"exposure": scope.values["exposure"][-1:]})
    refs = repository.query_datasets(name, where=scope.where, with_dimension_records=True, limit=None, explain=False)
    return list(set(refs))
