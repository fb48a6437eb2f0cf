"""Read a pipeline of PipelineTasks, and import the LSST middleware (``pipe_base``, ``daf_butler``) at its first use."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from rapid.base.text.checksums import sha256_hex
from rapid.errors import PayloadError


def import_middleware() -> Any:
    """Return the package ``lsst``, with ``pipe.base`` and ``daf.butler`` loaded.

    Raises
    ------
    PayloadError
        Raised if it is not installed, or too old.
    """
    try:
        import lsst.daf.butler
        import lsst.pipe.base
    except ImportError as error:
        raise PayloadError(f"PipelineTasks need the extra lsst (pip install '.[lsst]'): {error}") from error
    try:
        import lsst.pipe.base.quantum_graph
        import lsst.pipe.base.simple_pipeline_executor
    except ImportError as error:
        raise PayloadError(f"the Science Pipelines are too old: w_2025_40 or newer is needed ({error})") from error
    return lsst


@dataclass(frozen=True)
class LoadedPipeline:
    """A pipeline with its overrides.

    Attributes
    ----------
    graph
        The unresolved ``PipelineGraph``. It is shared, so copy it before resolving it.
    provenance_text
        Its tasks and the checksum of its whole configuration, for the provenance.
    """

    graph: Any
    provenance_text: str


def format_error_chain(error: BaseException) -> str:
    """Format an error with its chain of causes, because the middleware often has the real reason there."""
    text = f"{type(error).__name__}: {error}"
    return text if error.__cause__ is None else f"{text}, because of {format_error_chain(error.__cause__)}"


def load_pipeline(uri: str, overrides: Mapping[str, Mapping[str, Any]], *, save_logs: bool = False) -> LoadedPipeline:
    """Read a pipeline from any URI of lsst-resources: a YAML file, a saved pipeline graph or a quantum graph.

    Parameters
    ----------
    overrides
        Configuration by task label and field name; a dotted name selects a field of a subtask.
    save_logs
        Whether the tasks of a YAML file write their logs as datasets, as they do in ``pipetask``.

    Raises
    ------
    PayloadError
        Raised for a missing file, bad YAML, a class that cannot be imported, or an unknown task or field.
    """
    import_middleware()
    try:
        is_saved_graph = uri.endswith((".json.gz", ".qg", ".qgraph"))
        graph, configuration_text = (
            _read_graph(uri, overrides) if is_saved_graph else _read_yaml(uri, overrides, save_logs=save_logs)
        )
    except PayloadError:
        raise
    except Exception as error:
        message = f"the pipeline {uri} cannot be used: {format_error_chain(error)}"
        raise PayloadError(message, pipeline=uri) from error
    checksum = sha256_hex(configuration_text)
    return LoadedPipeline(graph, f"lsst_pipeline {','.join(graph.tasks)} sha256:{checksum[:16]}")


def _read_yaml(uri: str, overrides: Mapping[str, Mapping[str, Any]], *, save_logs: bool) -> tuple[Any, str]:
    """Return the graph of a pipeline, and a text that changes with its configuration."""
    pipeline = import_middleware().pipe.base.Pipeline.from_uri(uri)
    for label, fields in overrides.items():
        if label not in pipeline.task_labels:
            labels = ", ".join(sorted(pipeline.task_labels))
            raise PayloadError(f"overrides: the pipeline has no task {label} (known: {labels})")
        for field, value in fields.items():
            pipeline.addConfigOverride(label, field, value)
    for label in () if save_logs else pipeline.task_labels:
        pipeline.addConfigOverride(label, "saveLogOutput", False)
    return pipeline.to_graph(), str(pipeline)


def _read_graph(uri: str, overrides: Mapping[str, Mapping[str, Any]]) -> tuple[Any, str]:
    """Read a saved graph, and return it like `_read_yaml`. Only the tasks of a quantum graph are used, not its data ids."""
    if overrides:
        raise PayloadError(f"overrides: the configuration in {uri} is final; name the pipeline's YAML file instead")
    base = import_middleware().pipe.base
    is_pipeline = uri.endswith(".json.gz")
    graph = base.PipelineGraph._read_uri(uri) if is_pipeline else base.QuantumGraph.loadUri(uri).pipeline_graph
    return graph, "".join(task.get_config_str() for task in graph.tasks.values())


def list_final_types(graph: Any) -> list[str]:
    """Return the dataset types that a task of the graph writes and none reads, without configuration, metadata and logs."""
    written = (name for name in graph.dataset_types if graph.producer_of(name) is not None)
    results = (name for name in written if not name.endswith(("_config", "_metadata", "_log")))
    return [name for name in results if not list(graph.consumers_of(name))]
