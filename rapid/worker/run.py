"""Run a pipeline on one raw, without Redis, job queue or database.

`rapid process` calls this in its own process, and a worker's child process calls it for every job. It measures the time
and memory that the payloads use, so that science code needs no instrumentation.

A run has three steps: prepare the frame, run the payloads, and describe the result.
"""

import socket
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

import rapid
from payloads.close_ups.measure import add_close_ups
from payloads.plugin import Calibs, Frame, NoCalibs, Payload, SkySearch
from payloads.raw.planes import keep_measured_plane
from rapid.base.runtime.clock import utc_now
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import extract_file_name
from rapid.definitions.exposure.formats import FitsFormat, choose_format
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.metric_values import convert_metrics
from rapid.definitions.pipeline.code import Code
from rapid.definitions.pipeline.models import Pipeline, PipelineRegistry
from rapid.definitions.pipeline.store import choose_pipeline
from rapid.errors import MisnamedRawError, NotFoundError
from rapid.image_files.byte_ranges import Content, compute_checksum
from rapid.image_files.compressed_files import open_content
from rapid.image_files.fits_header import scan
from rapid.image_files.scratch_files import MAX_HELD_BYTES
from rapid.stores.results.models import DetectorResult, Provenance
from rapid.worker.optional_steps import OptionalSteps, count_required_steps, drop_unusable_steps
from rapid.worker.raw_errors import RawRemovedError
from rapid.worker.registry import describe_code, make_payloads, resolved_hash
from rapid.worker.resource_usage import ResourceUsage, read_memory_mb, release_freed_memory, reset_peak_memory

MAX_CONFIGURATIONS = 2
"""Number of configurations of a pipeline whose payloads are kept: the usual one, and one from a user's request."""


ExcludedAmpsLookup = Callable[[ExposureInfo], Mapping[str, str]]
"""Function that returns the amps of a detector that are excluded in an exposure, with the reason."""


@dataclass(frozen=True)
class RawInput:
    """The bytes of a raw and its URI, and the exposure and detector that it must be, if they are known.

    Attributes
    ----------
    revision
        See `rapid.stores.results.raw_changes`.
    image_type
        The type on which the headers of the exposure's detectors have voted, in place of this raw's own.
    """

    uri: str
    data: Content
    exposure_id: int | None = None
    detector: int | None = None
    revision: int = 0
    image_type: ImageType | None = None

    @cached_property
    def sha256(self) -> str:
        """The checksum of the bytes."""
        return compute_checksum(self.data)


@dataclass(frozen=True)
class PreparedRun:
    """A frame on which no payload has run yet, with its pipeline."""

    raw: RawInput
    frame: Frame
    info: ExposureInfo
    pipeline: Pipeline
    payloads: list[Payload]
    start: ResourceUsage
    read_header_s: float
    checksum: Future[str] | None
    """The checksum of the raw, which another thread computes while the payloads run; None if it is not wanted."""


@dataclass
class PipelineRun:
    """A finished run: the result to store, the frame with its image, variance and mask, and the exposure's metadata."""

    result: DetectorResult
    frame: Frame
    info: ExposureInfo


def _check_identity(raw: RawInput, info: ExposureInfo) -> None:
    """Refuse a raw whose header is that of another exposure or detector than its job, so that no result is mixed up."""
    if raw.exposure_id in {None, info.exposure_id} and raw.detector in {None, info.detector}:
        return
    name = parse_raw_name(raw.uri)
    if name is not None and name.exposure_id == raw.exposure_id:
        raise MisnamedRawError(
            f"{extract_file_name(raw.uri)} has the header of {info.obs_id} and {info.detector_name}: "
            "give it that name, or replace it by the right file"
        )
    raise RawRemovedError(f"its raw is gone, and {extract_file_name(raw.uri)} is another exposure now")


def make_frame(
    raw: RawInput, *, camera: Camera | None = None, calibs: Calibs | None = None
) -> tuple[Frame, ExposureInfo]:
    """Read a raw's headers and make the frame that payloads work on.

    Raises
    ------
    RawError
        Raised, as the subclass that names the problem, for a raw that cannot be used.
    """
    raw_format = choose_format(raw.uri, camera)
    is_fits = isinstance(raw_format, FitsFormat)
    content = open_content(raw.data) if is_fits else bytes(raw.data[:])
    raw_file = raw_format.read(content, uri=raw.uri, camera=camera)
    info = raw_file.info
    _check_identity(raw, info)
    if raw.image_type not in {None, info.image_type} and not info.is_guider:
        info = info.model_copy(update={"image_type": raw.image_type})
    camera = camera_in_mode(camera or load_camera(info.camera), info.readout_mode)
    detector = camera.detector(info.detector, physical_type=raw_file.ccd_type if camera.variants else None)
    if detector is None:
        raise NotFoundError("detector", info.detector, camera.name)
    if is_fits and not (isinstance(content, bytes) and all(image.n_planes == 1 for image in raw_file.images)):
        if len(content) > MAX_HELD_BYTES:
            release_freed_memory()  # A large plane gets new memory, which would add to what malloc has kept.
        data = keep_measured_plane(scan(content))
    else:
        data = raw_file.data if isinstance(raw_file.data, bytes) else bytes(content[:])
    frame = Frame(
        raw=data,
        info=info,
        header=dict(raw_file.header),
        camera=camera,
        detector=detector,
        calibs=calibs or NoCalibs(),
    )
    return frame, info


def run_payloads(frame: Frame, payloads: Sequence[Payload], *, needs_variance: bool) -> dict[str, float]:
    """Run payloads on a frame, and return their durations [s]. The last may overwrite a variance that is not needed."""
    timings = {}
    for payload in payloads:
        begin = time.perf_counter()
        previous_blocks = frame.blocks
        frame.needs_variance = needs_variance or payload is not payloads[-1]

        returned = payload.run(frame)
        if isinstance(returned, Mapping):
            frame.metrics.update(returned)

        if frame.blocks is previous_blocks:
            frame.blocks = None  # the payload may have changed the image, so its cached binned pixels are stale
        timings[f"{payload.name}_s"] = time.perf_counter() - begin
    return timings


@dataclass
class PipelineRunner:
    """Runs pipelines; keeps payloads and their buffers between runs.

    Parameters
    ----------
    calibs_for
        Returns the calibs for an exposure; None runs without calibs.
    registry
        Available pipelines; default: those of the installation.
    needs_all_rows
        Whether the caller uses the full images. If not, payloads that allow it process the image in strips of rows.
    sky_search
        See `payloads.plugin.Frame`.
    needs_variance
        Whether the caller uses the variance.
    computes_checksums
        Whether the provenance has the checksums of the raws. Otherwise they are empty.
    """

    calibs_for: Callable[[ExposureInfo], Calibs] | None = None
    registry: PipelineRegistry | None = None
    needs_all_rows: bool = False
    sky_search: SkySearch = "wait"
    needs_variance: bool = field(default=True, kw_only=True)
    computes_checksums: bool = field(default=True, kw_only=True)
    _payloads_by_config: dict[str, list[Payload]] = field(default_factory=dict)
    _resolved_hash_by_config: dict[str, str] = field(default_factory=dict)
    _code_by_config: dict[tuple[str, str], Code] = field(default_factory=dict)
    _usable_by_config: dict[str, tuple[Pipeline, dict[str, dict[str, Any]]]] = field(default_factory=dict)
    _recent_configs_by_pipeline: dict[str, list[str]] = field(default_factory=dict)

    def list_payloads(self) -> list[Payload]:
        """Return all payloads that this runner has created and still keeps."""
        return [payload for payloads in self._payloads_by_config.values() for payload in payloads]

    def get_payloads(self, pipeline: Pipeline) -> list[Payload]:
        """Return the pipeline's payloads, created once per configuration."""
        key = pipeline.config_hash
        if key not in self._payloads_by_config:
            payloads, config_digest = make_payloads(pipeline), resolved_hash(pipeline)
            recent_keys = self._recent_configs_by_pipeline.setdefault(pipeline.name, [])
            if len(recent_keys) >= MAX_CONFIGURATIONS:
                oldest = recent_keys.pop(0)
                del self._payloads_by_config[oldest], self._resolved_hash_by_config[oldest]
            recent_keys.append(key)
            self._payloads_by_config[key], self._resolved_hash_by_config[key] = payloads, config_digest
        return self._payloads_by_config[key]

    def run(
        self,
        raw: RawInput,
        *,
        pipeline: Pipeline | None = None,
        camera: Camera | None = None,
        run_label: str = "prompt",
        calibs: Calibs | None = None,
        get_excluded_amps: ExcludedAmpsLookup | None = None,
        optional_steps: OptionalSteps | None = None,
    ) -> PipelineRun:
        """Run a pipeline on one raw.

        Parameters
        ----------
        pipeline
            Pipeline to run. If it is left out, the registry's rules choose one from the raw's metadata.
        calibs
            Calibs to use instead of those of the exposure.
        get_excluded_amps
            Returns the excluded amps; None if the pipeline's settings already list them.
        optional_steps
            Collects the errors of the pipeline's optional steps. Without it, they are raised.

        Raises
        ------
        RawError
            Raised for a raw that cannot be read.
        PayloadError
            Raised by a payload for a failure it understands.
        """
        usable = self.select_usable_steps(pipeline, optional_steps) if pipeline and optional_steps else pipeline
        prepared = self.prepare(raw, pipeline=usable, camera=camera, calibs=calibs)
        frame = prepared.frame
        if get_excluded_amps is not None:
            frame.excluded_amps = get_excluded_amps(prepared.info)

        timings = self.run_steps(prepared, optional_steps)
        if frame.camera.has_close_ups and frame.detector.id == frame.camera.witness_detector:
            add_close_ups(frame)

        failed_steps = optional_steps.note_failures(frame, pipeline or prepared.pipeline) if optional_steps else {}
        run = self.describe(prepared, timings, run_label=run_label)
        run.result.provenance.failed_steps = failed_steps
        return run

    def select_usable_steps(self, pipeline: Pipeline, optional_steps: OptionalSteps) -> Pipeline:
        """Return a pipeline without the optional steps that cannot be created, and record their errors."""
        if pipeline.config_hash not in self._usable_by_config:
            self._usable_by_config[pipeline.config_hash] = drop_unusable_steps(pipeline)
        usable, errors = self._usable_by_config[pipeline.config_hash]
        optional_steps.errors |= errors
        return usable

    def run_steps(
        self, prepared: PreparedRun, optional_steps: OptionalSteps | None, *, n_done: int = 0
    ) -> dict[str, float]:
        """Run the payloads that follow the first ``n_done``, and return their durations."""
        frame = prepared.frame
        n_required = count_required_steps(prepared.pipeline) if optional_steps else len(prepared.payloads)
        required, optional = prepared.payloads[n_done:n_required], prepared.payloads[n_required:]
        timings = run_payloads(frame, required, needs_variance=self.needs_variance or bool(optional))
        if optional_steps:
            timings |= optional_steps.run(frame, optional, lambda one: run_payloads(frame, [one], needs_variance=True))
        return timings

    def prepare(
        self, raw: RawInput, *, pipeline: Pipeline | None, camera: Camera | None, calibs: Calibs | None = None
    ) -> PreparedRun:
        """Read a raw's headers, and choose its calibs and payloads. The parameters are those of `run`."""
        reset_peak_memory()
        start = ResourceUsage.now()

        frame, info = make_frame(raw, camera=camera)
        if calibs is not None:
            frame.calibs = calibs
        elif self.calibs_for is not None:
            frame.calibs = self.calibs_for(info)
        pipeline = pipeline or choose_pipeline(info, dict(frame.header), self.registry, purpose=frame.detector.purpose)
        read_header_s = time.perf_counter() - start.wall_s

        payloads = self.get_payloads(pipeline)
        accepts_strips = all(getattr(payload, "accepts_strips", False) for payload in payloads)
        frame.needs_all_rows = self.needs_all_rows or not accepts_strips
        frame.sky_search = self.sky_search

        checksum = None
        if self.computes_checksums:
            thread = ThreadPoolExecutor(1, "checksum")
            checksum = thread.submit(self.compute_checksum, raw)
            thread.shutdown(wait=False)
        return PreparedRun(raw, frame, info, pipeline, payloads, start, read_header_s, checksum)

    def describe(self, prepared: PreparedRun, payload_timings: Mapping[str, float], *, run_label: str) -> PipelineRun:
        """Return the result of a run whose payloads have ended."""
        frame, info, start = prepared.frame, prepared.info, prepared.start

        checksum_start_s = time.perf_counter()
        checksum = prepared.checksum.result() if prepared.checksum else ""
        end = ResourceUsage.now()
        timings = {
            "read_header_s": prepared.read_header_s,
            **payload_timings,
            "checksum_s": end.wall_s - checksum_start_s,
            "total_s": end.wall_s - start.wall_s,
            "cpu_s": end.cpu_s - start.cpu_s,
        }

        result = DetectorResult(
            run=run_label,
            camera=info.camera,
            exposure=info.exposure_id,
            day_obs=info.day_obs,
            seq_num=info.seq_num,
            detector=info.detector,
            detector_name=info.detector_name,
            image_type=info.image_type.value,
            physical_filter=info.physical_filter,
            exposure_time_s=info.exposure_time_s,
            begin=info.begin,
            pipeline=prepared.pipeline.name,
            metrics=convert_metrics(frame.metrics),
            amps={amp: convert_metrics(values) for amp, values in frame.amps.items()},
            areas=frame.areas,
            calib_trials=frame.calib_trials,
            raw_revision=prepared.raw.revision,
            timings={name: round(value, 6) for name, value in timings.items()},
            resources={
                **read_memory_mb(),
                "read_bytes": end.read_bytes - start.read_bytes,
                "written_bytes": end.written_bytes - start.written_bytes,
            },
            provenance=self._describe_provenance(prepared, checksum),
            finished_at=utc_now(),
        )
        return PipelineRun(result=result, frame=frame, info=info)

    def _describe_provenance(self, prepared: PreparedRun, checksum: str) -> Provenance:
        pipeline = prepared.pipeline
        code = self.describe_code(pipeline, prepared.frame.camera)
        return Provenance(
            software_version=rapid.__version__,
            pipeline=pipeline.name,
            pipeline_version=pipeline.version,
            config_hash=self._resolved_hash_by_config[pipeline.config_hash],
            payloads={payload.name: payload.version for payload in prepared.payloads},
            settings=code.settings,
            packages=code.packages,
            excluded_amps=sorted(prepared.frame.excluded_amps),
            applied=list(prepared.frame.applied),
            calibs=dict(prepared.frame.calib_ids),
            raw=prepared.raw.uri,
            raw_sha256=checksum,
            host=socket.gethostname(),
        )

    def describe_code(self, pipeline: Pipeline, camera: Camera) -> Code:
        """Return the code and the settings with which this process runs a pipeline on a camera's raws."""
        key = pipeline.as_defined.config_hash, camera.raw_format
        if key not in self._code_by_config:
            self._code_by_config[key] = describe_code(pipeline, camera.raw_format)
        return self._code_by_config[key]

    def compute_checksum(self, raw: RawInput) -> str:
        """Return the checksum of a raw for the provenance."""
        return raw.sha256 if self.computes_checksums else ""
