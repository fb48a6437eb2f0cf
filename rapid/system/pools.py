"""Determine the worker pools that a camera needs, and the pipelines whose payloads a worker loads at its start.

A pool is a group of workers that runs certain pipelines. A payload is one step of a pipeline.
"""

from collections.abc import Collection, Iterable

from rapid.base.runtime.plugins import PAYLOADS, is_packaged
from rapid.definitions.pipeline.models import AFTERBURNER_SUFFIX, PipelineRegistry

GENERAL_POOLS = frozenset({"science", "build"})
"""Pools that general workers serve. Any other pool gets dedicated workers."""


def find_dedicated_pools(pipeline_registry: PipelineRegistry, *, camera: str) -> dict[str, int]:
    """Return the pools of a camera's pipelines that need dedicated workers, with the default of one worker each."""
    return {pipeline.pool: 1 for pipeline in pipeline_registry.for_camera(camera) if pipeline.pool not in GENERAL_POOLS}


def list_general_pools(pools: str, dedicated: dict[str, int]) -> list[str]:
    """Return the pools that the general workers serve.

    Parameters
    ----------
    pools
        All pools that they could serve, comma separated, by preference.
    dedicated
        Number of dedicated workers, by pool. General workers serve a pool that has none, after the other pools.

    Examples
    --------
    >>> list_general_pools("science,wavefront,build", {"wavefront": 1})
    ['science', 'build']
    >>> list_general_pools("science,wavefront,build", {"spectra": 0})
    ['science', 'wavefront', 'build', 'spectra']
    """
    listed_pools = [name.strip() for name in pools.split(",") if name.strip()]
    pools_without_workers = [pool for pool, n_workers in dedicated.items() if n_workers == 0]
    return [pool for pool in dict.fromkeys([*listed_pools, *pools_without_workers]) if dedicated.get(pool, 0) == 0]


def select_pipelines_to_preload(
    pipeline_registry: PipelineRegistry, *, camera: str, pools: Collection[str]
) -> Iterable[str]:
    """Yield pipelines that together contain every payload that the workers of these pools need for the sky.

    The payloads for calibration exposures are loaded at their first use. Nobody waits for them, and many nights have none.
    """
    seen_payloads: set[str] = set()
    for pipeline in pipeline_registry.for_camera(camera):
        payloads = {step.payload for step in pipeline.steps}
        if pipeline.pool in pools and not (pipeline.builds or pipeline.verifies) and not payloads <= seen_payloads:
            seen_payloads |= payloads
            yield pipeline.name


def select_pipelines_to_describe(
    pipeline_registry: PipelineRegistry, *, camera: str, pools: Collection[str]
) -> list[str]:
    """Return the pipelines and afterburners whose code the workers of some pools report.

    These are the camera's own, and those with another package's payloads, which requests and campaigns may name.
    """
    of_camera = pipeline_registry.for_camera(camera)
    stages = (stage for pipeline in pipeline_registry.pipelines for stage in (pipeline, pipeline.after) if stage)
    names = {name for pipeline in of_camera for name in (pipeline.name, pipeline.name + AFTERBURNER_SUFFIX)}
    return [
        stage.name
        for stage in stages
        if stage.pool in pools
        if stage.name in names or not all(is_packaged(PAYLOADS, step.payload) for step in stage.steps)
    ]
