"""Run a pipeline on one raw (the camera's file for one detector), without Redis, job queue or database.

`rapid process` calls this in its own process, and a worker's child process calls it for every job. It measures the time
and memory that the payloads (the steps of the pipeline) use, so that science code needs no instrumentation.

A *calib* is a calibration product such as a master bias, and a *build* is a run that creates one from several exposures.
"""

import contextlib
import hashlib
import math
import resource
import socket
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import Any

import rapid
from payloads.close_ups.measure import add_close_ups
from payloads.plugin import Calibs, Frame, NoCalibs, Payload, SkySearch
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import extract_file_name
from rapid.definitions.exposure.formats import choose_format
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.pipeline.models import Pipeline, PipelineRegistry, base_pipeline_name
from rapid.definitions.pipeline.store import choose_pipeline
from rapid.errors import MisnamedRawError, NotFoundError, PayloadError, RapidError, Retry
from rapid.stores.results.models import DetectorResult, Provenance, Scalar
from rapid.worker.registry import make_payloads, resolved_hash

MAX_CONFIGURATIONS = 2
"""Number of configurations of a pipeline whose payloads are kept: the usual one, and one from a user's request."""


ExcludedAmpsLookup = Callable[[ExposureInfo], Mapping[str, str]]
"""Function that returns the amps of a detector that are excluded in an exposure, with the reason."""


class RawUnavailableError(RapidError):
    """A raw was moved or cannot be read. Its disk may come back, or the head process may find its new location."""

    retry = Retry.WAIT

    def __init__(self, cause: RapidError, uri: str) -> None:
        super().__init__(cause.message, raw_uri=uri)
        self._cause_code = cause.code

    @classmethod
    def replaced(cls, uri: str, exposure_id: int | None) -> "RawUnavailableError":
        """Return the error for a file that is no longer the raw of an exposure."""
        return cls(NotFoundError("raw of exposure", exposure_id, advice=f"{uri} is gone, or another exposure now"), uri)

    def to_dict(self) -> dict[str, Any]:
        """Return the fields of the error, with the code of its cause."""
        return {**super().to_dict(), "code": self._cause_code}


@dataclass(frozen=True)
class RawInput:
    """The bytes of a raw and its URI, and the exposure and detector that it must be, if they are known."""

    uri: str
    data: bytes
    exposure_id: int | None = None
    detector: int | None = None

    @cached_property
    def sha256(self) -> str:
        """The checksum of the bytes."""
        return hashlib.sha256(self.data).hexdigest()


@dataclass
class PipelineRun:
    """A finished run: the result to store, the frame with its image, variance and mask, and the exposure's metadata."""

    result: DetectorResult
    frame: Frame
    info: ExposureInfo


@dataclass(frozen=True)
class _FrameSnapshot:
    """A snapshot of a frame's results, for finding what later payloads have added."""

    metrics: dict[str, Any]
    amps: dict[str, dict[str, Any]]
    tables: frozenset[str]
    files: frozenset[str]

    @classmethod
    def take(cls, frame: Frame) -> "_FrameSnapshot":
        """Record the contents of a frame."""
        amps = {amp: dict(values) for amp, values in frame.amps.items()}
        return cls(dict(frame.metrics), amps, frozenset(frame.tables), frozenset(frame.files))

    def remove_unchanged(self, frame: Frame) -> None:
        """Remove from a frame all values that have not changed since this snapshot."""
        frame.metrics = _select_changed(frame.metrics, self.metrics)
        changed = {amp: _select_changed(values, self.amps.get(amp, {})) for amp, values in frame.amps.items()}
        frame.amps = {amp: values for amp, values in changed.items() if values}
        frame.tables = {name: table for name, table in frame.tables.items() if name not in self.tables}
        frame.files = {name: file for name, file in frame.files.items() if name not in self.files}
        frame.binned = None


def _select_changed(values: Mapping[str, Any], snapshot_values: Mapping[str, Any]) -> dict[str, Any]:
    def is_same(name: str) -> bool:
        new, old = values[name], snapshot_values[name]
        return bool(new == old) or (new != new and old != old)  # only NaN differs from itself

    return {name: value for name, value in values.items() if name not in snapshot_values or not is_same(name)}


@dataclass
class _ResourceUsage:
    """Clock, CPU and I/O of this process at one moment."""

    wall_s: float
    cpu_s: float
    read_bytes: float
    written_bytes: float

    @classmethod
    def now(cls) -> "_ResourceUsage":
        usage = resource.getrusage(resource.RUSAGE_SELF)
        read, written = _read_io_bytes()
        return cls(time.perf_counter(), usage.ru_utime + usage.ru_stime, read, written)


def _read_io_bytes() -> tuple[float, float]:
    """Return the bytes that this process has read and written; zeros if the kernel does not count them."""
    try:
        text = Path("/proc/self/io").read_text(encoding="ascii")
    except OSError:
        return 0.0, 0.0
    counters = dict(line.split(": ") for line in text.splitlines())
    return float(counters.get("rchar", 0)), float(counters.get("wchar", 0))


def _reset_peak_memory() -> None:
    # Writing 5 resets VmHWM, so that the peak is that of this job, not of an earlier one.
    with contextlib.suppress(OSError):
        Path("/proc/self/clear_refs").write_text("5", encoding="ascii")


def _read_memory_mb() -> dict[str, float]:
    """Return the peak memory since the last reset, and the memory that only this process uses now.

    The peak counts the pages of memory-mapped calibs, which all workers of a machine share; ``anon_mb`` does not.
    """
    units_per_mb = 1024**2 if sys.platform == "darwin" else 1024  # macOS counts bytes, and Linux KiB.
    sizes_mb = {"VmHWM": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / units_per_mb, "RssAnon": 0.0}
    with contextlib.suppress(OSError):
        for line in Path("/proc/self/status").read_text(encoding="ascii").splitlines():
            name, _, value = line.partition(":")
            if name in sizes_mb:
                sizes_mb[name] = float(value.split()[0]) / 1024.0
    return {"max_rss_mb": round(sizes_mb["VmHWM"], 1), "anon_mb": round(sizes_mb["RssAnon"], 1)}


def _to_json_scalar(value: Any) -> Scalar:
    """Return a JSON-safe scalar: numpy's numbers become Python's; masked and non-finite ones become None."""
    if type(value) is float:  # nearly all are
        return value if math.isfinite(value) else None
    if hasattr(value, "item"):
        value = None if getattr(value, "mask", False) else value.item()
    if isinstance(value, int | float) and not abs(value) <= sys.float_info.max:
        return None
    if value is None or isinstance(value, bool | int | float | str):
        return value
    return str(value)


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
    raise RawUnavailableError.replaced(raw.uri, raw.exposure_id)  # The camera has reused the file's name.


def make_frame(
    raw: RawInput, *, camera: Camera | None = None, calibs: Calibs | None = None
) -> tuple[Frame, ExposureInfo]:
    """Read a raw's headers and make the frame that payloads work on.

    Raises
    ------
    RawError
        Raised, as the subclass that names the problem, for a raw that cannot be used.
    """
    raw_file = choose_format(raw.uri, camera).read(raw.data, uri=raw.uri, camera=camera)
    info = raw_file.info
    _check_identity(raw, info)
    camera = camera_in_mode(camera or load_camera(info.camera), info.readout_mode)
    detector = camera.detector(info.detector, physical_type=raw_file.ccd_type if camera.variants else None)
    if detector is None:
        raise NotFoundError("detector", info.detector, camera.name)
    frame = Frame(
        raw=raw_file.data if isinstance(raw_file.data, bytes) else raw.data,
        info=info,
        header=dict(raw_file.header),
        camera=camera,
        detector=detector,
        calibs=calibs or NoCalibs(),
    )
    return frame, info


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
        Whether the caller uses the variance. That of a build is always kept.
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
        inputs: Sequence[tuple[int, Callable[[], RawInput]]] = (),
        calibs: Calibs | None = None,
        get_excluded_amps: ExcludedAmpsLookup | None = None,
    ) -> PipelineRun:
        """Run a pipeline on one raw.

        Parameters
        ----------
        raw
            The raw; for a build, that of the newest exposure.
        pipeline
            Pipeline to run. If it is left out, the registry's rules choose one from the raw's metadata.
        inputs
            For a build: exposure id and loader of each raw to combine.
        calibs
            Calibs to use instead of those of the exposure.
        get_excluded_amps
            Returns the amps that are excluded in an exposure, with the reason, for each input of a build or the raw itself.
            None if the pipeline's settings already list them.

        Raises
        ------
        RawError
            Raised for a raw that cannot be read.
        PayloadError
            Raised by a payload for a failure it understands.
        """
        _reset_peak_memory()
        start = _ResourceUsage.now()
        timings: dict[str, float] = {}
        frame, info = make_frame(raw, camera=camera)
        if calibs is not None:
            frame.calibs = calibs
        elif self.calibs_for is not None:
            frame.calibs = self.calibs_for(info)
        if get_excluded_amps is not None and not inputs:
            frame.excluded_amps = get_excluded_amps(info)
        pipeline = pipeline or choose_pipeline(info, dict(frame.header), self.registry, purpose=frame.detector.purpose)
        input_sha256: dict[str, str] = {}
        frame.inputs = [
            self._make_input_loader(
                loader,
                frame,
                camera=camera,
                exposure_id=exposure_id,
                checksums=input_sha256,
                get_excluded_amps=get_excluded_amps,
            )
            for exposure_id, loader in inputs
        ]
        frame.sky_search = self.sky_search
        frame.input_ids = tuple(exposure_id for exposure_id, _ in inputs)
        timings["read_header_s"] = time.perf_counter() - start.wall_s
        versions: dict[str, str] = {}
        is_afterburner = base_pipeline_name(pipeline.name) is not None
        snapshot: _FrameSnapshot | None = None
        payloads = self.get_payloads(pipeline)
        frame.needs_all_rows = self.needs_all_rows or not all(
            getattr(payload, "accepts_strips", False) for payload in payloads
        )
        for payload in payloads:
            begin, previous_blocks = time.perf_counter(), frame.blocks
            frame.needs_variance = self.needs_variance or bool(pipeline.builds) or payload is not payloads[-1]
            payload.run(frame)
            if frame.blocks is previous_blocks:
                frame.blocks = None  # the payload may have changed the image, so its cached binned pixels are stale
            if is_afterburner and snapshot is None:
                # An afterburner adds to a stored result. Its first step repeats work whose metrics are already stored.
                snapshot = _FrameSnapshot.take(frame)
            timings[f"{payload.name}_s"] = time.perf_counter() - begin
            versions[payload.name] = payload.version
        if snapshot is not None:
            snapshot.remove_unchanged(frame)
        elif frame.camera.has_close_ups and frame.detector.id == frame.camera.witness_detector and not pipeline.builds:
            add_close_ups(frame)
        begin = time.perf_counter()
        checksum = self._compute_checksum(raw)
        timings["checksum_s"] = time.perf_counter() - begin
        end = _ResourceUsage.now()
        timings["total_s"] = end.wall_s - start.wall_s
        timings["cpu_s"] = end.cpu_s - start.cpu_s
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
            pipeline=pipeline.name,
            metrics={name: _to_json_scalar(value) for name, value in frame.metrics.items()},
            amps={amp: {name: _to_json_scalar(v) for name, v in values.items()} for amp, values in frame.amps.items()},
            areas=frame.areas,
            timings={name: round(value, 6) for name, value in timings.items()},
            resources={
                **_read_memory_mb(),
                "read_bytes": end.read_bytes - start.read_bytes,
                "written_bytes": end.written_bytes - start.written_bytes,
            },
            provenance=Provenance(
                software_version=rapid.__version__,
                pipeline=pipeline.name,
                pipeline_version=pipeline.version,
                config_hash=self._resolved_hash_by_config[pipeline.config_hash],
                payloads=versions,
                applied=list(frame.applied),
                calibs=dict(frame.calib_ids),
                raw=raw.uri,
                raw_sha256=checksum,
                inputs=[exposure_id for exposure_id, _ in inputs],
                input_sha256=dict(sorted(input_sha256.items())),
                host=socket.gethostname(),
            ),
            finished_at=datetime.now(UTC),
        )
        return PipelineRun(result=result, frame=frame, info=info)

    def _compute_checksum(self, raw: RawInput) -> str:
        return raw.sha256 if self.computes_checksums else ""

    def _make_input_loader(
        self,
        load: Callable[[], RawInput],
        build_frame: Frame,
        *,
        camera: Camera | None,
        exposure_id: int,
        checksums: dict[str, str],
        get_excluded_amps: ExcludedAmpsLookup | None,
    ) -> Callable[[], Frame]:
        """Return a function that loads an input of a build, with the calibs of the build's newest exposure.

        All inputs must get the same calibs. A calib may become valid in the middle of a sequence, for example from
        another build of that sequence, and would then treat its exposures differently.
        """
        calibs = build_frame.calibs

        def load_frame() -> Frame:
            raw = load()
            if str(exposure_id) not in checksums:  # a payload may load an input more than once
                checksums[str(exposure_id)] = self._compute_checksum(raw)
            frame, info = make_frame(raw, camera=camera)
            if info.readout_mode != build_frame.info.readout_mode:
                modes = [mode or "the default" for mode in (info.readout_mode, build_frame.info.readout_mode)]
                raise PayloadError(f"exposure {exposure_id} has the readout mode {modes[0]}, the newest one {modes[1]}")
            frame.calibs = calibs
            if get_excluded_amps is not None:
                frame.excluded_amps = get_excluded_amps(info)
            return frame

        return load_frame
