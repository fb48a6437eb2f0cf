"""Load the CPU time and memory that a pipeline's jobs need, from built-in measurements or from a results store."""

from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import open_results
from replay.simulated.cluster_plan import JobCosts, fit_costs

BUILT_IN_COSTS = {
    "quicklook": JobCosts(
        core_s=0.209,
        spread=0.15,
        fixed_s=0.039,
        memory_gb=0.65,
        source="bench/bench_calibs.py, 4k x 4k CCDs with calibs",
    ),
}
"""Measured as docs/reference/benchmarks.md describes under "Kubernetes"; other machines differ."""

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
    if not _store_exists(results_url):
        raise ConfigurationError("--costs-from", f"there is no results store at {results_url}")
    results = open_results(results_url)
    try:
        exposures = sorted({result.exposure for result in results.summaries(camera.name, limit=3 * N_EXPOSURES)})[
            -N_EXPOSURES:
        ]
        detector_results = [
            result
            for exposure_id in exposures
            for result in results.results(exposure_id, camera=camera.name, pipeline=pipeline)
        ]
    finally:
        results.close()
    if not detector_results:
        raise ConfigurationError("--costs-from", f"{results_url} has no result of {pipeline} on {camera.name}")
    return fit_costs(
        built_in_costs or JobCosts(core_s=1.0),
        [result.timings for result in detector_results],
        [memory_mb for result in detector_results if (memory_mb := _get_private_memory_mb(result))],
        source=f"{len(detector_results)} jobs in {results_url}",
        exposures=[result.exposure for result in detector_results],
    )


def _store_exists(url: str) -> bool:
    """Whether the file of a results store exists, since opening it would create one. True for servers."""
    if "://" not in url:
        return Path(url).is_file()
    return not url.startswith("sqlite:///") or Path(url.removeprefix("sqlite:///")).is_file()


def _get_private_memory_mb(result: DetectorResult) -> float | None:
    """Return a job's memory without the memory-mapped calibs, which workers share; else its peak resident memory."""
    return result.resources.get("anon_mb") or result.resources.get("max_rss_mb")
