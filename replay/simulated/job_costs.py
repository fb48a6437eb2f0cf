"""Load the CPU time and memory that a pipeline's jobs need, from built-in measurements or from a results store."""

import math
import statistics
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime

import numpy as np
from pydantic import Field

from payloads.gaussian import MAD_TO_SIGMA
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import as_utc
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError
from rapid.stores.results.location import is_missing_database
from rapid.stores.results.models import DetectorResult, ExposureSummary, GatherReason
from rapid.stores.results.store import open_results

MIN_EXPOSURES = 3
"""Minimum number of exposures for estimating the scatter of job times from one exposure to the next."""


class JobCosts(FrozenModel):
    """The measured costs of a job."""

    core_s: float = Field(gt=0, description="Median CPU time of one detector [s].")
    spread: float = Field(default=0.25, ge=0, le=2, description="Standard deviation of the logarithm of the CPU time.")
    fixed_s: float = Field(
        default=0.02,
        ge=0,
        description="A worker's overhead per job: reading the raw, writing products and results, Redis, waiting [s].",
    )
    common: float = Field(
        default=0.0,
        ge=0,
        le=2,
        description="Scatter of the logarithm that all jobs of an exposure share, as from a crowded field or a busy machine.",
    )
    memory_gb: float = Field(default=0.6, gt=0, description="Peak memory of a payload process [GB].")
    head_s: float = Field(default=0.0, ge=0, description="The head's time for each raw, which it takes in turn [s].")
    gather_s: float = Field(default=0.8, ge=0, description="Time from the last result to the summary [s].")
    source: str = Field(default="", description="Source of these values.")


BUILT_IN_COSTS = {
    "quicklook": JobCosts(
        core_s=0.46,
        spread=0.15,
        fixed_s=0.06,
        head_s=0.009,  # this and the next are from bench/bench_summit_delay.py
        gather_s=0.45,
        memory_gb=0.65,
        source="bench/bench_focal_plane.py, 4k x 4k CCDs with calibs",
    ),
    # 11 s for the summit's ISR (bench/bench_stack.py), and 1.4 s for each raw with our own fit
    # (bench/bench_active_optics.py). The fit of ts_wep has not been measured.
    "wavefront": JobCosts(core_s=12.4, memory_gb=5.0, source="the summit's ISR and our fit"),
    # The memory is the request of the present system's workers.
    "single_frame": JobCosts(core_s=62.0, memory_gb=4.0, source="bench/bench_stack.py, with all outputs written"),
}
"""The costs in one run on the machine of the manual's benchmarks; other runs and machines differ."""

N_EXPOSURES = 20
"""Number of recent exposures whose jobs are measured."""


def load_costs(pipeline: str, results_url: str, camera: Camera) -> JobCosts:
    """Return the costs of a pipeline.

    Parameters
    ----------
    results_url
        Results store whose last exposures give the costs; built-in costs if empty.

    Raises
    ------
    ConfigurationError
        Raised for a pipeline without measurements.
    """
    built_in_costs = BUILT_IN_COSTS.get(pipeline)
    if not results_url:
        if built_in_costs is None:
            raise ConfigurationError(
                "pipeline", f"there are no built-in costs for {pipeline}; give a results store with --costs-from"
            )
        return built_in_costs
    if is_missing_database(results_url):
        raise ConfigurationError("--costs-from", f"there is no results store at {results_url}")
    with open_results(results_url) as results:
        summaries = results.summaries(camera.name, limit=3 * N_EXPOSURES)
        exposures = sorted({summary.exposure for summary in summaries})[-N_EXPOSURES:]
        detector_results = [
            result
            for exposure_id in exposures
            for result in results.results(exposure_id, camera=camera.name, pipeline=pipeline)
        ]
    if not detector_results:
        raise ConfigurationError("--costs-from", f"{results_url} has no result of {pipeline} on {camera.name}")
    costs = built_in_costs or JobCosts(core_s=1.0)
    if (gather_s := measure_gather_s(summaries, detector_results)) is not None:
        costs = costs.model_copy(update={"gather_s": gather_s})
    return fit_costs(
        costs,
        [result.timings for result in detector_results],
        [memory_mb for result in detector_results if (memory_mb := _get_private_memory_mb(result))],
        source=f"{len(detector_results)} jobs in {results_url}",
        exposures=[result.exposure for result in detector_results],
    )


def load_optional_costs(pipeline: str, results_url: str, camera: Camera) -> JobCosts:
    """Return the costs of a pipeline that may not have run: those in a results store, or else the built-in ones."""
    try:
        return load_costs(pipeline, results_url, camera)
    except ConfigurationError:
        return BUILT_IN_COSTS[pipeline]


def measure_gather_s(summaries: Iterable[ExposureSummary], results: Iterable[DetectorResult]) -> float | None:
    """Return the median time from the last result of an exposure to its complete summary [s]; None without any."""
    last_times: dict[tuple[str, int, str], datetime] = {}
    for result in results:
        if result.finished_at is not None:
            key, finished_at = (result.run, result.exposure, result.pipeline), as_utc(result.finished_at)
            last_times[key] = max(finished_at, last_times.get(key, finished_at))
    delays_s = [
        (as_utc(summary.gathered_at) - last_time).total_seconds()
        for summary in summaries
        if summary.reason is GatherReason.COMPLETE and summary.gathered_at is not None
        if (last_time := last_times.get((summary.run, summary.exposure, summary.pipeline))) is not None
    ]
    delays_s = [delay_s for delay_s in delays_s if delay_s >= 0.0]  # a result may have been replaced later
    return statistics.median(delays_s) if delays_s else None


def _get_private_memory_mb(result: DetectorResult) -> float | None:
    """Return a job's memory without the memory-mapped calibs, which workers share; else its peak resident memory."""
    return result.resources.get("anon_mb") or result.resources.get("max_rss_mb")


def fit_costs(
    costs: JobCosts,
    jobs: Sequence[Mapping[str, float]],
    memory_mb: Sequence[float],
    *,
    source: str,
    exposures: Sequence[int] = (),
) -> JobCosts:
    """Return costs with measured values instead of assumed ones.

    Parameters
    ----------
    jobs
        Timings of single jobs [s]: ``cpu_s`` and ``total_s`` of the pipeline, and ``worker_s`` of the worker, from one
        result to the next. Missing values are ignored.
    memory_mb
        Peak memory of jobs [MB].
    exposures
        Exposure of each job. With fewer than three exposures, their common scatter is taken as zero.

    Notes
    -----
    The median CPU time and its scatter are those of the pipeline. All other time for which a job occupies its worker
    goes into ``fixed_s``, so that the mean service time equals the measured one.
    """
    cpu = np.array([job["cpu_s"] for job in jobs if job.get("cpu_s", 0.0) > 0])
    if cpu.size == 0:
        return costs
    median = float(np.median(cpu))
    spread = min(float(MAD_TO_SIGMA * np.median(np.abs(np.log(cpu / median)))), 2.0)
    measured = costs.model_copy(update={"core_s": median, "spread": spread, "source": source})
    measured = measured.model_copy(update={"common": _measure_exposure_scatter(jobs, exposures)})
    service = [job["worker_s"] for job in jobs if job.get("worker_s", 0.0) > 0]
    # Some stored results only have the pipeline's own time.
    service = service or [job["total_s"] for job in jobs if job.get("total_s", 0.0) > 0]
    if service:
        mean = float(np.mean(service))
        measured = measured.model_copy(update={"fixed_s": max(mean - median * math.exp(spread**2 / 2), 0.0)})
    if memory_mb:
        measured = measured.model_copy(update={"memory_gb": float(np.percentile(memory_mb, 95)) / 1000})
    return measured


def _measure_exposure_scatter(jobs: Sequence[Mapping[str, float]], exposures: Sequence[int]) -> float:
    """Return the exposure-to-exposure scatter of the logarithm of the mean service time."""
    times_by_exposure: dict[int, list[float]] = {}
    for job, exposure in zip(jobs, exposures, strict=False):
        if job.get("worker_s", 0.0) > 0:
            times_by_exposure.setdefault(exposure, []).append(job["worker_s"])
    if len(times_by_exposure) < MIN_EXPOSURES:
        return 0.0
    log_means = [np.log(np.mean(times)) for times in times_by_exposure.values()]
    # The variance that would remain if all jobs scattered independently.
    independent_variance = np.mean([np.var(np.log(times)) / len(times) for times in times_by_exposure.values()])
    return float(min(math.sqrt(max(np.var(log_means, ddof=1) - independent_variance, 0.0)), 2.0))
