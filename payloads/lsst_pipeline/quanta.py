"""Run a pipeline of PipelineTasks on a Butler repository, repeatedly in one process.

Everything that does not depend on the exposure is done once: imports, the pipeline's graph, the tasks. The calibs stay in
memory. Tasks write to memory; the outputs go to the repository in one transaction after the last task, so
that a killed process leaves nothing half-written. As in ``pipetask``, a failed task stops only the tasks that need its
outputs.

In shadow mode the repository is only read, and the outputs become products; see `payloads.lsst_pipeline.shadow_outputs`.

A *quantum* is one run of one task on one data id. *Partners* are the raws that tasks combine with the one being
processed; see `payloads.lsst_pipeline.partners`.
"""

import os
import threading
import time
import uuid
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from payloads.focus.pairs import FocusSide
from payloads.lsst_pipeline.output_run import (
    Dataset,
    OutputRun,
    check_set_point,
    make_derived_ref,
    make_run_name,
    serialise_configuration,
    with_stored_inputs,
)
from payloads.lsst_pipeline.partners import PipelineTarget, RunScope, find_incomplete_combination, find_scope
from payloads.lsst_pipeline.pipeline import (
    LoadedPipeline,
    format_error_chain,
    import_middleware,
    list_final_types,
    load_pipeline,
)
from payloads.lsst_pipeline.results import ResultContainer, add_result
from payloads.lsst_pipeline.shadow_inputs import JobProducts, open_shadow_inputs
from payloads.lsst_pipeline.shadow_outputs import SHADOW_RUN, encode_outputs, read_formatters
from payloads.lsst_pipeline.task_logs import capture_info_logs
from payloads.plugin import ProductFile
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.errors import PayloadError, PayloadRetryError

_IN_MEMORY_RUN = "rapid/in-memory"
"""Placeholder run name for the references of datasets in memory. No repository has this collection."""

INGEST_POLL_INTERVAL_S = 1.0
"""Polling interval for a raw that is being ingested, because a repository sends no notifications."""


@dataclass
class PipelineOutputs:
    """The outputs of one run of a pipeline.

    Attributes
    ----------
    datasets
        The target's outputs by dataset type and data id. The outputs of partners are not included.
    final_types
        Dataset types that no other task reads.
    cpu_s
        CPU time by task label [s].
    partial_failures
        By label, the errors of tasks that still wrote some outputs, as ``calibrateImage`` does without a catalogue match.
    errors
        The errors of tasks that failed entirely. The tasks that depend on them did not run.
    warning
        A problem of the output run that does not stop the work.
    shadow_files
        In shadow mode, the datasets that the repository would have got, by the name of their product.
    """

    scope: RunScope
    datasets: dict[str, dict[Any, Any]] = field(default_factory=dict)
    final_types: tuple[str, ...] = ()
    cpu_s: dict[str, float] = field(default_factory=dict)
    partial_failures: dict[str, str] = field(default_factory=dict)
    errors: list[PayloadError] = field(default_factory=list)
    warning: str | None = None
    n_quanta: int = 0
    shadow_files: dict[str, ProductFile] = field(default_factory=dict)

    @property
    def note(self) -> str | None:
        """The failures and a missing partner, in a sentence."""
        notes = [f"the task {label} partly failed: {error}" for label, error in self.partial_failures.items()]
        return (
            "; ".join(filter(None, [*(error.message for error in self.errors), *notes, self.scope.note, self.warning]))
            or None
        )

    def add_to(self, results: ResultContainer, names: Sequence[str] | None) -> None:
        """Add the named dataset types, or the `final_types`, to results.

        If a type has several datasets, their names get the detector or band as a suffix.
        """
        results.files |= self.shadow_files
        for name in self.final_types if names is None else names:
            datasets = self.datasets.get(name, {})
            for data_id, dataset in datasets.items():
                suffixes = [
                    str(value)
                    for key, value in data_id.required.items()
                    if any(other_id[key] != value for other_id in datasets)
                ]
                add_result(results, "_".join([name, *suffixes]), dataset, is_requested=names is not None)


class RepositoryPipeline:
    """A pipeline and the repository that it reads.

    Parameters
    ----------
    collections
        Searched for inputs, in this order.
    output_run
        RUN collection for the outputs. If it is empty, they go to a run of ``output_chain``, or are not written.
    output_chain
        CHAINED collection at whose head the run is put. Without ``output_run``, each combination of software and
        configuration gets a run of its own.
    keep
        Dataset types to write there; None for all.
    n_cores
        Number of cores that a task may use.
    upstream
        The detectors' pipeline, if this one reads its outputs. In shadow mode it provides their types and schemas.
    """

    def __init__(
        self,
        repository: str,
        pipeline: str,
        *,
        collections: Sequence[str],
        overrides: Mapping[str, Mapping[str, Any]],
        output_run: str = "",
        output_chain: str = "",
        keep: Sequence[str] | None = None,
        n_cores: int = 1,
        upstream: "RepositoryPipeline | None" = None,
    ) -> None:
        self._repository = repository
        self._uri = pipeline
        self._overrides = overrides
        self._collections = list(collections)
        self._run_name = output_run
        self._chain = output_chain
        self._is_shadow = bool(os.environ.get(READ_ONLY_BUTLER_VARIABLE) and (output_run or output_chain))
        if self._is_shadow:  # The output collections belong to the other system.
            self._collections = [name for name in collections if name not in {output_run, output_chain}]
        self._upstream = upstream if self._is_shadow else None
        self._formatters: dict[str, Any] = {}
        self._schemas: dict[str, Any] = {}
        self._run: OutputRun | None = None
        self._warning: str | None = None
        self._kept_types = keep
        self._n_cores = n_cores
        self._loaded: LoadedPipeline | None = None
        self._butler: Any = None
        self._memory_butler: Any = None
        self._graph: Any = None
        self._subgraphs: dict[frozenset[str], Any] = {}
        self._tasks: dict[str, Any] = {}

    @property
    def provenance_text(self) -> str:
        """Tasks and checksum of the pipeline, for the provenance."""
        return "" if self._loaded is None else self._loaded.provenance_text

    @property
    def output_types(self) -> dict[str, Any]:
        """The dataset types that the tasks of the open pipeline make, by name."""
        nodes = self._graph.dataset_types
        return {name: node.dataset_type for name, node in nodes.items() if self._graph.producer_of(name) is not None}

    def get_schema(self, dataset_type: Any) -> Any:
        """Return a dataset that later tasks need at their start: from the tasks of this pipeline, or else the repository."""
        return (
            self._schemas[dataset_type.name] if dataset_type.name in self._schemas else self._butler.get(dataset_type)
        )

    def open(self) -> None:
        """Open the repository and make the tasks, if that is not done yet.

        Raises
        ------
        PayloadError
            Raised if the pipeline does not fit the repository, or one of them cannot be read.
        """
        if self._graph is not None:
            return
        if self._upstream:
            self._upstream.open()
        import_middleware()
        from payloads.lsst_pipeline.memory import MemoryButler

        writes_outputs = bool(self._run_name or self._chain)
        self._loaded = self._loaded or load_pipeline(self._uri, self._overrides, save_logs=writes_outputs)
        graph = self._loaded.graph.copy()
        if unknown := sorted(set(self._kept_types or ()) - set(graph.dataset_types)):
            raise PayloadError(f"keep: the pipeline has no dataset type {unknown[0]}", pipeline=self._uri)
        try:
            graph = self._open_for_shadow(graph) if self._is_shadow else self._open_with_run(graph)
        except Exception as error:
            message = f"the pipeline {self._uri} does not fit {self._repository}: {format_error_chain(error)}"
            raise PayloadRetryError(message, pipeline=self._uri) from error
        # Cache the calibs and catalogues, which serve many exposures. The middleware calls them prerequisites.
        cached = frozenset(name for name, node in graph.dataset_types.items() if node.is_prerequisite)
        self._memory_butler = MemoryButler(self._butler, cached)
        self._graph = graph

    def _open_with_run(self, graph: Any) -> Any:
        """Open the repository, make the tasks and prepare the output run if there is one; return the resolved graph."""
        run_name = self._run_name or None
        if run_name is None and self._chain:
            run_name = make_run_name(self._chain, [serialise_configuration(graph), self._collections])
        butler = import_middleware().daf.butler.Butler.from_config(self._repository, run=run_name, inferDefaults=False)
        self._run = OutputRun(butler) if run_name else None
        if self._run and self._chain:
            self._run.prepend_to_chain(self._chain)  # first, because the chain may be one of the input collections
        if self._run and self._run.has_logs_disabled(graph):
            self._loaded = load_pipeline(self._uri, self._overrides)
            graph = self._loaded.graph.copy()

        self._butler = butler.clone(collections=self._collections, inferDefaults=False)
        self._make_tasks(graph)
        if self._run:
            check_set_point(graph, self._butler)
            self._run.prepare(graph)
            if changed := self._run.record_packages():
                advice = "set output_chain instead of output_run, or name a new run"
                self._warning = f"{run_name} was started with another version of {', '.join(changed[:3])}: {advice}"
        return graph

    def _open_for_shadow(self, graph: Any) -> Any:
        """Open the repository for reading and make the tasks; return the resolved graph."""
        self._butler = import_middleware().daf.butler.Butler.from_config(
            self._repository, collections=self._collections, writeable=False, inferDefaults=False
        )
        self._formatters = read_formatters(self._repository)
        self._make_tasks(graph)
        try:
            check_set_point(graph, self._butler)
        except ValueError as error:
            self._warning = f"after the takeover this pipeline is refused, because {error}"
        return graph

    def _make_tasks(self, graph: Any) -> None:
        self._resolve(graph)
        get_schema = self._upstream.get_schema if self._upstream else self._butler.get
        schemas: list[tuple[Any, Any]] = []
        self._tasks = dict(zip(graph.tasks, graph.instantiate_tasks(get_schema, schemas), strict=True))
        self._schemas = {dataset_type.name: schema for schema, dataset_type in schemas}

    def _resolve(self, graph: Any) -> None:
        if self._upstream is None:
            graph.resolve(self._butler.registry)
            return
        # The repository may never have seen the types of the detectors' outputs.
        registered = self._butler.registry.queryDatasetTypes(list(graph.dataset_types), missing=[])
        dataset_types = {dataset_type.name: dataset_type for dataset_type in registered} | self._upstream.output_types
        graph.resolve(dimensions=self._butler.dimensions, dataset_types=dataset_types)

    def run(
        self, target: PipelineTarget, *, wait_s: float = 0.0, products: JobProducts | None = None
    ) -> PipelineOutputs:
        """Run the pipeline on a detector's exposure or a whole exposure, and on the partners that its tasks need.

        Parameters
        ----------
        products
            The products of the jobs that have run ``upstream``. In shadow mode they hold its outputs.

        Raises
        ------
        PayloadRetryError
            Raised if the repository has nothing to process, even after ``wait_s``.
        PayloadError
            Raised if a task would get only a part of the data that it combines. The errors of tasks are returned.
        """
        self.open()
        shares_outputs = target.has_other_jobs and bool(self._run_name or self._chain)
        if reason := find_incomplete_combination(self._graph, target, shares_outputs=shares_outputs):
            raise PayloadError(reason, pipeline=self._uri)
        with ExitStack() as resources:
            build_quanta = partial(self._build_quanta, products=products, resources=resources)
            return self._run_quanta(target, *self._wait_for_quanta(target, wait_s, build_quanta))

    def _run_quanta(self, target: PipelineTarget, scope: RunScope, quanta: list[tuple[Any, Any]]) -> PipelineOutputs:
        outputs = PipelineOutputs(final_types=tuple(list_final_types(self._graph)), scope=scope, warning=self._warning)
        is_shared = target.detector is not None and scope.has_partners
        unavailable_dataset_ids: set[Any] = set()
        try:
            for node, quantum in quanta:
                if unavailable_dataset_ids & _collect_ids(quantum.inputs):
                    unavailable_dataset_ids |= _collect_ids(quantum.outputs)
                elif scope.belongs_to_target(node.label, quantum.dataId) or not self._reuse_partner_outputs(quantum):
                    try:
                        self._execute(node, quantum, outputs)
                    except PayloadError as error:
                        outputs.errors.append(error)
                        unavailable_dataset_ids |= _collect_ids(quantum.outputs)
                        self._drop_outputs(node, quantum, keep_log=not is_shared)
            if self._run:
                self._write(self._run, is_shared=is_shared)
            elif self._is_shadow:
                outputs.shadow_files = self._encode_outputs()
            written = list(self._memory_butler.written.values())
        finally:
            self._memory_butler.forget_outputs()
        for dataset in written:
            ref = dataset.ref
            if scope.belongs_to_target(self._graph.producer_of(ref.datasetType.name).label, ref.dataId):
                outputs.datasets.setdefault(ref.datasetType.name, {})[ref.dataId] = dataset.value
        return outputs

    def _wait_for_quanta(
        self, target: PipelineTarget, wait_s: float, build_quanta: Callable[[RunScope], list[tuple[Any, Any]]]
    ) -> tuple[RunScope, list[tuple[Any, Any]]]:
        """Wait until the target and its partners are ingested. After ``wait_s``, continue without missing partners."""
        deadline = time.monotonic() + wait_s
        while True:
            has_timed_out = time.monotonic() >= deadline
            try:
                scope = find_scope(self._butler, self._graph, target)
                if scope is not None and (has_timed_out or not scope.missing_partner):
                    if scope.skipped_tasks >= set(self._graph.tasks):
                        return scope, []
                    # The first exposure of a pair may leave nothing to gather.
                    may_be_first = scope.skipped_tasks or target.side is FocusSide.INTRA
                    if (quanta := build_quanta(scope)) or (may_be_first and target.detector is None):
                        return scope, quanta
            except Exception as error:
                message = f"nothing can be prepared for {target}: {format_error_chain(error)}"
                raise PayloadRetryError(message, pipeline=self._uri) from error
            if has_timed_out:
                advice = "are its inputs in the collections, and is its visit defined?"
                raise PayloadRetryError(f"{self._repository} has nothing to process for {target}: {advice}")
            threading.Event().wait(INGEST_POLL_INTERVAL_S)

    def _build_quanta(
        self, scope: RunScope, *, products: JobProducts | None, resources: ExitStack
    ) -> list[tuple[Any, Any]]:
        """Return task and quantum of the target's own work, and of the partners' work that it needs, in order."""
        from lsst.pipe.base.all_dimensions_quantum_graph_builder import AllDimensionsQuantumGraphBuilder

        if scope.skipped_tasks not in self._subgraphs:
            subgraph = self._graph.copy()
            subgraph.remove_tasks(scope.skipped_tasks)
            self._resolve(subgraph)
            self._subgraphs[scope.skipped_tasks] = subgraph
        graph = self._subgraphs[scope.skipped_tasks]

        butler, collections = self._butler, self._collections
        if self._upstream and products:
            own_types = self._upstream.output_types
            inputs = resources.enter_context(
                open_shadow_inputs(butler, graph, scope, products, own_types=own_types, formatters=self._formatters)
            )
            self._memory_butler.inputs = inputs
            butler, collections = inputs.butler, inputs.collections

        builder = AllDimensionsQuantumGraphBuilder(
            graph, butler, where=scope.where, output_run=_IN_MEMORY_RUN, input_collections=collections
        )
        quantum_graph = builder.finish(attach_datastore_records=False).assemble()
        quantum_graph.build_execution_quanta()
        dependency_graph = quantum_graph.quantum_only_xgraph
        needed = {}
        for key in reversed(list(quantum_graph)):
            node, quantum = dependency_graph.nodes[key]["pipeline_node"], dependency_graph.nodes[key]["quantum"]
            if scope.belongs_to_target(node.label, quantum.dataId) or any(
                later in needed for later in dependency_graph.successors(key)
            ):
                needed[key] = node, quantum
        # For each task, run the target's quanta first. Meanwhile the partner's job may finish its quanta, saving work.
        labels = list(self._graph.tasks)
        return sorted(
            needed.values(),
            key=lambda pair: (labels.index(pair[0].label), not scope.belongs_to_target(pair[0].label, pair[1].dataId)),
        )

    def _reuse_partner_outputs(self, quantum: Any) -> bool:
        """Reuse a quantum's outputs from the output run if all that later tasks read are there; return whether so."""
        if not self._run:
            return False
        outputs = (ref for refs in quantum.outputs.values() for ref in refs)
        stored_refs = {
            ref.id: self._stored_ref(self._run.name, ref)
            for ref in outputs
            if self._graph.consumers_of(ref.datasetType.name)
        }
        if is_complete := all(self._butler.stored_many(stored_refs.values()).values()):
            self._memory_butler.external_outputs |= stored_refs
        return is_complete

    def _drop_outputs(self, node: Any, quantum: Any, *, keep_log: bool) -> None:
        """Discard the outputs of a failed quantum, except for its log if ``keep_log`` is set."""
        log_name = node.log_output.dataset_type_name if keep_log and node.log_output else None
        refs = (ref for refs in quantum.outputs.values() for ref in refs)
        self._memory_butler.pruneDatasets([ref for ref in refs if ref.datasetType.name != log_name])

    def _execute(self, node: Any, quantum: Any, outputs: PipelineOutputs) -> None:
        from lsst.pipe.base import ExecutionResources
        from lsst.pipe.base.single_quantum_executor import SingleQuantumExecutor

        executor = SingleQuantumExecutor(
            butler=None,
            task_factory=self,
            limited_butler_factory=lambda _: self._memory_butler,
            assume_no_existing_outputs=True,
            raise_on_partial_outputs=False,
            resources=ExecutionResources(num_cores=self._n_cores),
        )
        self._tasks[node.label].emptyMetadata()  # left from the previous exposure
        begin = _cpu_time_s()
        try:
            with capture_info_logs():
                executor.execute(node, quantum, uuid.uuid4())
        except (Exception, SystemExit) as error:
            # Catch SystemExit too: it would end the worker's child process, and the job would be retried.
            message = f"the task {node.label} failed: {format_error_chain(error)}"
            raise PayloadError(message, task=node.label, pipeline=self._uri) from error
        outputs.n_quanta += 1
        outputs.cpu_s[node.label] = outputs.cpu_s.get(node.label, 0.0) + _cpu_time_s() - begin
        if failure := self._tasks[node.label].metadata.get_dict("failure"):
            outputs.partial_failures[node.label] = f"{failure['type'].rpartition('.')[2]}: {failure['message']}"

    def makeTask(self, task_node: Any, _butler: Any, _init_input_refs: Any) -> Any:  # noqa: N802 - as lsst.pipe.base.TaskFactory
        """Return the task of a node, which is made only once."""
        return self._tasks[task_node.label]

    def _stored_ref(self, run: str, ref: Any) -> Any:
        """Return the reference that an output in memory has in the output run."""
        return make_derived_ref(self._graph.dataset_types[ref.datasetType.name].dataset_type, ref.dataId, run)

    def _list_kept(self, run: str) -> list[Dataset]:
        """Return the outputs that are to be stored, with their references in a run."""
        written = self._memory_butler.written
        stored = {key: self._stored_ref(run, dataset.ref) for key, dataset in written.items()}
        stored |= self._memory_butler.external_outputs
        return [
            Dataset(stored[key], dataset.value, with_stored_inputs(dataset.provenance, stored))
            for key, dataset in written.items()
            if self._kept_types is None or dataset.ref.datasetType.name in self._kept_types
        ]

    def _encode_outputs(self) -> dict[str, ProductFile]:
        try:
            return encode_outputs(self._list_kept(SHADOW_RUN), self._formatters)
        except Exception as error:
            message = f"the outputs cannot be kept as products: {format_error_chain(error)}"
            raise PayloadRetryError(message, pipeline=self._uri) from error

    def _write(self, run: OutputRun, *, is_shared: bool) -> None:
        """Put all outputs into the repository, or none.

        Parameters
        ----------
        is_shared
            Whether a partner's job may write or read the same datasets. If so, existing datasets are kept. Otherwise
            they are replaced, because the results of a whole exposure must be updated when a late detector arrives.
        """
        try:
            run.write(self._list_kept(run.name), keep_existing=is_shared)
        except Exception as error:
            message = f"the outputs cannot be kept in {run.name}: {format_error_chain(error)}"
            raise PayloadRetryError(message, pipeline=self._uri) from error


def _collect_ids(refs_by_type: Mapping[Any, Sequence[Any]]) -> set[Any]:
    return {ref.id for refs in refs_by_type.values() for ref in refs}


def _cpu_time_s() -> float:
    """Return the CPU time of this process and its ended children, in which ``ts_wep`` fits donuts."""
    times = os.times()
    return time.process_time() + times.children_user + times.children_system
