"""The payload ``lsst_pipeline``: run PipelineTasks on a detector's image, and store their results like any payload's."""

import re
from collections.abc import Mapping
from typing import Any, ClassVar, Literal

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.lsst_pipeline.pipeline import LoadedPipeline, import_middleware, list_final_types, load_pipeline
from payloads.lsst_pipeline.repository import INPUT_RUN, OUTPUT_RUN, TemporaryRepository, open_temporary_repository
from payloads.lsst_pipeline.results import add_result, cpu_seconds
from payloads.plugin import Frame, PayloadConfig
from rapid.errors import PayloadError

InputKind = Literal["image", "mask", "variance", "header", "info", "metrics"]


class LsstPipelineConfig(PayloadConfig):
    """The pipeline, its inputs, and the outputs to keep."""

    pipeline: str = Field(
        min_length=1, description="Pipeline YAML: a path, resource://package/file.yaml or any URI of lsst-resources."
    )
    inputs: dict[str, InputKind] = Field(
        min_length=1,
        description="By dataset type: image, mask, variance (arrays), header, info, metrics (mappings).",
    )
    overrides: dict[str, dict[str, Any]] = Field(
        default_factory=dict, description="Configuration by task label and field; a dotted field reaches a subtask's."
    )
    outputs: tuple[str, ...] | None = Field(
        default=None, description="Dataset types to return; by default, those that no other task reads."
    )
    image: str | None = Field(default=None, description="Dataset type of an array that replaces the frame's image.")


class LsstPipeline:
    """Runs a pipeline of PipelineTasks on one detector.

    Mappings from tasks become metrics, named ``{dataset type}_{key}``, and tables become tables. Arrays become files if
    the configuration names them. Adds ``lsst_n_quanta``, ``lsst_missing`` (outputs that no task made) and
    ``lsst_{label}_cpu_s`` of each task. The sha256 of the resolved pipeline is listed with the applied corrections.

    Tasks get read-only arrays. Dimensions may be exposure or visit, with or without detector.
    """

    name: ClassVar[str] = "lsst_pipeline"
    version: ClassVar[str] = "1"
    Config: ClassVar[type[PayloadConfig]] = LsstPipelineConfig

    def __init__(self, config: LsstPipelineConfig) -> None:
        self.config = config
        self._loaded: LoadedPipeline | None = None

    def run(self, frame: Frame) -> None:
        """Run the pipeline on the frame.

        Raises
        ------
        PayloadError
            Raised if the LSST middleware is not installed, if the pipeline cannot be read or its inputs differ from
            ``inputs``, or if a task failed; the message names the task.
        """
        lsst = import_middleware()
        if self._loaded is None:
            self._loaded = load_pipeline(self.config.pipeline, self.config.overrides)
        values = {name: _get_input(frame, kind) for name, kind in self.config.inputs.items()}
        with open_temporary_repository(frame) as repository:
            graph = self._store_inputs_and_resolve(self._loaded.graph.copy(), repository, values)
            clone = repository.butler.clone(collections=[INPUT_RUN], run=OUTPUT_RUN)
            executor_class = lsst.pipe.base.simple_pipeline_executor.SimplePipelineExecutor
            try:
                executor = executor_class.from_pipeline_graph(graph, butler=clone)
                quanta = executor.run(register_dataset_types=True, save_versions=False)
            except (Exception, SystemExit) as error:
                # Report any exception of a task as a failure on this image; the chained cause keeps the traceback. Catch
                # SystemExit too: it would end the worker's child process, and the job would be retried.
                message = f"the pipeline {self.config.pipeline} failed: {type(error).__name__}: {error}"
                raise PayloadError(message, pipeline=self.config.pipeline) from error
            if not quanta:
                raise PayloadError(
                    f"the pipeline {self.config.pipeline} has nothing to do on one image of one detector"
                )
            frame.metrics["lsst_n_quanta"] = len(quanta)
            self._collect_outputs(frame, graph, repository)
        frame.applied.append(self._loaded.provenance_text)

    def _store_inputs_and_resolve(self, graph: Any, repository: TemporaryRepository, values: Mapping[str, Any]) -> Any:
        """Store the inputs, and return the pipeline's graph, resolved."""
        try:
            graph.resolve(repository.butler.registry)
        except Exception as error:
            raise PayloadError(f"the pipeline {self.config.pipeline} cannot be resolved: {error}") from error
        needed = dict(graph.iter_overall_inputs())
        lacking = sorted(set(needed) - set(values))
        if lacking:
            raise PayloadError(
                f"the pipeline reads {', '.join(lacking)}: add it to inputs (now: {', '.join(sorted(values))})",
                lacking=lacking,
            )
        unused = sorted(set(values) - set(needed))
        if unused:
            raise PayloadError(
                f"inputs: the pipeline does not read {', '.join(unused)}, but {', '.join(sorted(needed))}"
            )
        for name, node in needed.items():
            try:
                repository.put(node, values[name])
            except Exception as error:
                message = f"inputs: {name} cannot be given as {node.storage_class_name}: {error}"
                raise PayloadError(message) from error
        return graph

    def _collect_outputs(self, frame: Frame, graph: Any, repository: TemporaryRepository) -> None:
        produced = {name: node for name, node in graph.dataset_types.items() if graph.producer_of(name) is not None}
        final_outputs = list_final_types(graph)
        requested = final_outputs if self.config.outputs is None else list(self.config.outputs)
        if self.config.image is not None and self.config.image not in requested:
            requested.append(self.config.image)
        unknown = sorted(set(requested) - set(produced))
        if unknown:
            raise PayloadError(
                f"the pipeline does not write {', '.join(unknown)} (it writes {', '.join(sorted(final_outputs))})"
            )
        missing = []
        for name in requested:
            outputs = repository.outputs(name)
            if not outputs:
                missing.append(name)
            elif name == self.config.image:
                frame.image = _to_image(name, outputs[0])
            else:
                add_result(frame, name, outputs[0], is_requested=self.config.outputs is not None)
        frame.metrics["lsst_missing"] = ", ".join(missing) or None
        for label in graph.tasks:
            for metadata in repository.outputs(f"{label}_metadata"):
                frame.metrics[f"lsst_{re.sub(r'[^A-Za-z0-9_]', '_', label)}_cpu_s"] = cpu_seconds(metadata)


def _get_input(frame: Frame, kind: InputKind) -> Any:
    """Return one input of a pipeline from a frame; arrays are read-only views."""
    if kind == "header":
        return {str(key): value for key, value in frame.header.items()}
    if kind == "info":
        return frame.info.model_dump(mode="json")
    if kind == "metrics":
        return dict(frame.metrics)
    plane: NDArray[Any] | None = getattr(frame, kind)
    if plane is None:
        raise PayloadError(f"inputs: the frame has no {kind}: put isr or assemble before lsst_pipeline")
    view = plane.view()
    view.flags.writeable = False
    return view


def _to_image(name: str, value: Any) -> NDArray[np.float32]:
    image = np.asarray(value)
    if image.ndim != 2 or image.dtype.kind not in "fiu":
        raise PayloadError(f"{name} is not an image: {image.dtype} of shape {image.shape}")
    return np.ascontiguousarray(image, dtype=np.float32)
