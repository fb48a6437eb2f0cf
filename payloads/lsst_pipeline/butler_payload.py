"""The payload ``butler_pipeline``: run the observatory's own pipelines on a detector, from its own repository."""

from typing import Any, ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field, model_validator

from payloads.isr.assemble import bin_image
from payloads.lsst_pipeline.partners import PipelineTarget, find_other_half
from payloads.lsst_pipeline.quanta import RepositoryPipeline
from payloads.lsst_pipeline.summary_stats import quality_metrics
from payloads.mask import MASK_PLANES
from payloads.plugin import Frame, PayloadConfig
from payloads.quantiles import median
from rapid.errors import PayloadError


class ButlerPipelineConfig(PayloadConfig):
    """A pipeline of PipelineTasks and the repository that it reads."""

    repository: str = Field(min_length=1, description="Root of the Butler repository.")
    pipeline: str = Field(
        min_length=1,
        description="Pipeline YAML, with #LABEL,LABEL for some of its tasks, or a saved graph: a path or URI.",
    )
    collections: tuple[str, ...] = Field(
        min_length=1, description="Collections with raws, calibs and catalogues, searched in this order."
    )
    instrument: str = Field(default="", description="Name of the instrument in the repository; the camera's if empty.")
    overrides: dict[str, dict[str, Any]] = Field(
        default_factory=dict, description="Configuration by task label and field; a dotted field reaches a subtask's."
    )
    outputs: tuple[str, ...] | None = Field(
        default=None, description="Dataset types to return; by default, those that no other task reads."
    )
    output_run: str = Field(
        default="", description="RUN collection that keeps outputs in the repository; none are kept if empty."
    )
    output_chain: str = Field(
        default="",
        description="CHAINED collection that gets the run at its head. Without output_run, a new run is started "
        "whenever software or configuration change.",
    )
    keep: tuple[str, ...] | None = Field(default=None, description="Dataset types to write; by default, all.")
    n_cores: int = Field(default=1, ge=1, description="Number of cores that a task may use, if it can use several.")
    ingest_wait_s: float = Field(default=20.0, ge=0, description="Timeout for the ingest of a raw [s].")
    max_snaps: int = Field(
        default=2, ge=1, description="Maximum number of exposures that are combined as the snaps of a visit."
    )
    image: str | None = Field(
        default=None,
        description="Dataset type of an Exposure that becomes image, mask and variance for the following payloads.",
    )
    visit_pipeline: str = Field(
        default="",
        description="Pipeline of the whole exposure, run by the gather on output_run and the collections; none if empty.",
    )
    visit_overrides: dict[str, dict[str, Any]] = Field(default_factory=dict, description="Overrides of visit_pipeline.")
    visit_outputs: tuple[str, ...] | None = Field(default=None, description="Outputs of visit_pipeline to return.")

    @model_validator(mode="after")
    def _check_visit_pipeline(self) -> "ButlerPipelineConfig":
        if self.visit_pipeline and not (self.output_run or self.output_chain):
            raise ValueError("visit_pipeline needs output_run or output_chain, where the detectors' outputs are kept")
        return self


def make_detector_pipeline(config: ButlerPipelineConfig) -> RepositoryPipeline:
    """Return the pipeline that workers run, which is opened at its first use."""
    return RepositoryPipeline(
        config.repository,
        config.pipeline,
        collections=config.collections,
        overrides=config.overrides,
        output_run=config.output_run,
        output_chain=config.output_chain,
        keep=config.keep,
        n_cores=config.n_cores,
    )


class ButlerPipeline:
    """Runs a pipeline on one detector of an exposure whose raw is in the Butler repository.

    Its outputs become the result's metrics, tables and plots; see `payloads.lsst_pipeline.results`. Adds
    ``lsst_n_quanta``, ``lsst_missing`` (requested outputs that no task made), ``lsst_note`` (partial failures, and missing
    raws that tasks would combine with this one), ``lsst_{label}_cpu_s`` of each task, and the image quality of a
    calibrated Exposure.
    """

    name: ClassVar[str] = "butler_pipeline"
    version: ClassVar[str] = "1"
    Config: ClassVar[type[PayloadConfig]] = ButlerPipelineConfig

    def __init__(self, config: ButlerPipelineConfig) -> None:
        self.config = config
        self._pipeline = make_detector_pipeline(config)

    def warm_up(self) -> None:
        """Import the tasks and open the repository before the first image arrives."""
        self._pipeline.open()

    def run(self, frame: Frame) -> None:
        """Run the pipeline on the frame's detector.

        Raises
        ------
        PayloadError
            Raised as by `payloads.lsst_pipeline.quanta.RepositoryPipeline.run`, for a task that failed, and if
            ``image`` is not an Exposure.
        """
        config = self.config
        target = PipelineTarget(
            config.instrument or frame.camera.name, frame.info.exposure_id, frame.info.model_dump(mode="json"),
            frame.detector, find_other_half(frame.detector, frame.camera), config.max_snaps,
            has_other_jobs=len(frame.camera.detectors) > 1,
        )  # fmt: skip
        outputs = self._pipeline.run(target, wait_s=config.ingest_wait_s)
        if outputs.errors:
            raise outputs.errors[0]
        outputs.add_to(frame, config.outputs and [name for name in config.outputs if name != config.image])
        for datasets in outputs.datasets.values():
            for dataset in datasets.values():
                _add_image_quality(frame, dataset, n_snaps=outputs.scope.n_snaps)
        if config.image is not None:
            if config.image not in outputs.datasets:
                produced = ", ".join(sorted(outputs.datasets)) or "nothing"
                raise PayloadError(outputs.note or f"the pipeline has made no {config.image}, but {produced}")
            copy_exposure_to_frame(frame, next(iter(outputs.datasets[config.image].values())), name=config.image)
        missing = [name for name in config.outputs or () if name not in outputs.datasets]
        frame.metrics |= {
            "lsst_n_quanta": outputs.n_quanta,
            "lsst_missing": ", ".join(missing) or None,
            "lsst_note": outputs.note,
            **{f"lsst_{label}_cpu_s": round(cpu_s, 3) for label, cpu_s in outputs.cpu_s.items()},
        }
        frame.applied.append(self._pipeline.provenance_text)


def _add_image_quality(frame: Frame, dataset: Any, *, n_snaps: int) -> None:
    if hasattr(dataset, "maskedImage") and (stats := dataset.info.getSummaryStats()) is not None:
        gain = 1.0 if _is_in_electrons(dataset) else median([amp.gain for amp in frame.detector.amps])
        frame.metrics |= quality_metrics(stats, frame, gain=gain, n_snaps=n_snaps)


def _is_in_electrons(exposure: Any) -> bool:
    return bool(exposure.metadata.get("LSST ISR UNITS") == "electron")


def copy_exposure_to_frame(frame: Frame, exposure: Any, *, name: str) -> None:
    """Copy the image, mask and variance of an ``lsst.afw.image.Exposure`` to the frame.

    Raises
    ------
    PayloadError
        Raised if it is not an Exposure.
    """
    try:
        image, mask, variance = exposure.image.array, exposure.mask, exposure.variance.array
        bits = dict(mask.getMaskPlaneDict())
    except AttributeError as error:
        raise PayloadError(f"{name} is not an Exposure: {type(exposure).__name__}") from error
    frame.image = np.ascontiguousarray(image, np.float32)
    frame.variance = np.ascontiguousarray(variance, np.float32)
    frame.mask = renumber_planes(mask.array, bits)
    frame.binned = bin_image(frame.image, 8)
    frame.blocks = None
    frame.unit = "electron" if _is_in_electrons(exposure) else "ADU"


def renumber_planes(mask: NDArray[np.int32], bits: dict[str, int]) -> NDArray[np.int32]:
    """Convert a mask to the bit numbers of `payloads.mask.MASK_PLANES`. Unknown mask planes are dropped.

    Parameters
    ----------
    bits
        Bit number of each plane in ``mask``.
    """
    used_bits = int(np.bitwise_or.reduce(mask, axis=None))
    # Copy the planes whose bit number is unchanged in one step. Only the few others that are in use need a shift.
    unchanged_bits = sum(1 << bit for name, bit in bits.items() if MASK_PLANES.get(name) == bit)
    renumbered = np.bitwise_and(mask, np.int32(unchanged_bits & used_bits), dtype=np.int32)
    for name, bit in bits.items():
        if name in MASK_PLANES and used_bits & ~unchanged_bits & (1 << bit):
            renumbered |= ((mask >> bit) & 1) << MASK_PLANES[name]
    return renumbered
