"""The RUN collection that keeps a pipeline's outputs: its name, its chain, its provenance, and writes to it."""

import contextlib
import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

from rapid.base.text.checksums import sha256_hex

PACKAGES_DATASET_TYPE = "packages"
"""Dataset type in which ``pipetask`` records the software versions of a run."""

ZERNIKES_DATASET_TYPE = "zernikes"
"""Dataset type of the wavefronts by which the observatory's active optics moves the telescope."""

SET_POINT_DATASET_TYPE = "intrinsicZernikes"
"""The calibration with the wavefront to which the observatory drives its telescope."""


@dataclass(frozen=True)
class Dataset:
    """An output with its reference, and the ``DatasetProvenance`` that lists its inputs."""

    ref: Any
    value: Any
    provenance: Any = None


def _daf_butler() -> Any:
    """Return ``lsst.daf.butler``, whose import takes seconds. Callers have checked that it is installed."""
    import lsst.daf.butler

    return lsst.daf.butler


@cache
def installed_packages() -> Any:
    """Return the versions of all installed packages, not just the imported ones, which differ between workers."""
    from lsst.utils.packages import Packages

    return Packages.fromSystem(include_all=True)


def make_run_name(chain: str, configuration: object) -> str:
    """Return a run name within a chain, from a hash of software versions and configuration, so all processes agree."""
    text = json.dumps([dict(installed_packages()), configuration], sort_keys=True)
    return f"{chain}/{sha256_hex(text)[:12]}"


def make_derived_ref(dataset_type: Any, data_id: Any, run: str) -> Any:
    """Return a reference whose id follows from its type, its data id and its run."""
    butler = _daf_butler()
    return butler.DatasetRef(dataset_type, data_id, run=run, id_generation_mode=butler.DatasetIdGenEnum.DATAID_TYPE_RUN)


def serialise_configuration(graph: Any) -> dict[str, tuple[str, str]]:
    """Return the class and the whole configuration of each task of a pipeline graph."""
    # Skip the import statements, because they depend on what this process happens to have imported before.
    return {
        label: (task.task_class_name, task.config.saveToString(skipImports=True)) for label, task in graph.tasks.items()
    }


def check_set_point(graph: Any, butler: Any) -> None:
    """Raise ValueError if a pipeline would write wavefronts without the set point that the Butler's collections have."""
    is_measured = ZERNIKES_DATASET_TYPE in graph.dataset_types and graph.producer_of(ZERNIKES_DATASET_TYPE) is not None
    if not is_measured or SET_POINT_DATASET_TYPE in graph.dataset_types:
        return
    with contextlib.suppress(_daf_butler().MissingDatasetTypeError):
        if butler.query_datasets(SET_POINT_DATASET_TYPE, find_first=False, limit=1, explain=False):
            raise ValueError(
                f"it does not read {SET_POINT_DATASET_TYPE}, so its {ZERNIKES_DATASET_TYPE} would drive the telescope "
                "to another set point. Use ts_wep of June 2026 or later, or the packaged pipeline wavefront"
            )


class OutputRun:
    """The default run of a writeable Butler."""

    def __init__(self, butler: Any) -> None:
        self._butler = butler
        self.name: str = butler.run

    def prepend_to_chain(self, chain: str) -> None:
        """Put the run at the head of a chain, which is created if needed. Its other collections stay."""
        collections = self._butler.collections
        collections.register(chain, _daf_butler().CollectionType.CHAINED)
        if collections.get_info(chain).children[:1] != (self.name,):
            collections.prepend_chain(chain, self.name)

    def has_logs_disabled(self, graph: Any) -> bool:
        """Whether the run was started with ``saveLogOutput`` off. Later jobs must match its stored configuration."""
        with contextlib.suppress(LookupError):
            return not any(self._get(f"{label}_config").saveLogOutput for label in graph.tasks)
        return False

    def prepare(self, graph: Any) -> None:
        """Write dataset types, configurations and schemas as ``pipetask`` does; raise if the run's configs differ."""
        graph.register_dataset_types(self._butler)
        for write in (graph.write_configs, graph.write_init_outputs):
            _retry_on_conflict(write, self._butler)

    def record_packages(self) -> list[str]:
        """Record the software versions if the run has none yet; return the packages that differ from the record."""
        butler, packages = self._butler, installed_packages()
        no_dimensions = butler.dimensions.empty
        butler.registry.registerDatasetType(_daf_butler().DatasetType(PACKAGES_DATASET_TYPE, no_dimensions, "Packages"))
        if butler.find_dataset(PACKAGES_DATASET_TYPE, collections=[self.name]) is None:
            with contextlib.suppress(_daf_butler().registry.ConflictingDefinitionError):  # another worker was first
                butler.put(packages, PACKAGES_DATASET_TYPE)
            return []
        return sorted(packages.difference(self._get(PACKAGES_DATASET_TYPE)))

    def _get(self, name: str) -> Any:
        return self._butler.get(name, collections=[self.name])

    def make_ref(self, dataset_type: Any, data_id: Any) -> Any:
        """Return the reference of an output; every process gives it the same id."""
        return make_derived_ref(dataset_type, data_id, self.name)

    def write(self, datasets: Sequence[Dataset], *, keep_existing: bool = False) -> None:
        """Put all datasets into the repository, or none. They replace earlier ones unless ``keep_existing`` is set."""
        butler = self._butler
        files: dict[Any, Any] = {}

        def put(pending: Sequence[Dataset]) -> None:
            existing = {ref for ref, is_stored in butler.stored_many([new.ref for new in pending]).items() if is_stored}
            if existing and not keep_existing:
                butler.pruneDatasets(existing, disassociate=True, unstore=True, purge=True)
            with butler.transaction():
                for dataset in pending:
                    if not (keep_existing and dataset.ref in existing):
                        butler.put(dataset.value, dataset.ref, provenance=dataset.provenance)
                        files[dataset.ref] = butler.getURIs(dataset.ref)

        try:
            _retry_on_conflict(put, datasets)
        except Exception:
            self._remove_orphans(files)
            raise

    def _remove_orphans(self, files: Mapping[Any, Any]) -> None:
        """Remove the files of a failed transaction, because the Butler does not delete those of earlier puts."""
        with contextlib.suppress(Exception):  # the caller reports the first error, which has the cause
            for ref, (primary, components) in files.items():
                if self._butler.get_dataset(ref.id) is None:
                    for uri in filter(None, (primary, *components.values())):
                        with contextlib.suppress(FileNotFoundError):
                            uri.remove()


def with_stored_inputs(provenance: Any, stored_refs: Mapping[Any, Any]) -> Any:
    """Return a provenance that names inputs by their references in the repository.

    Parameters
    ----------
    stored_refs
        By the id that an intermediate dataset had in memory, its reference in the output run.
    """
    if provenance is None:
        return None
    inputs: Iterable[Any] = (
        stored_refs[ref.id].to_simple() if ref.id in stored_refs else ref for ref in provenance.inputs
    )
    extras = {stored_refs[key].id if key in stored_refs else key: extra for key, extra in provenance.extras.items()}
    return type(provenance)(inputs=list(inputs), quantum_id=provenance.quantum_id, extras=extras)


def _retry_on_conflict(write: Callable[[Any], object], argument: Any) -> None:
    """Call a write, and retry once if another worker has written the same datasets concurrently."""
    try:
        write(argument)
    except _daf_butler().registry.ConflictingDefinitionError:
        write(argument)
