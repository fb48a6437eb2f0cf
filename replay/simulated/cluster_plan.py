"""Estimate how many Kubernetes pods and nodes a camera needs, by simulating the job queue with measured job costs."""

import math
from bisect import bisect_left
from dataclasses import dataclass

from rapid.base.text.plurals import pluralize
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError
from replay.simulated.job_costs import JobCosts
from replay.simulated.queue_simulation import ClusterLoad, Latency, Nodes, simulate_latency


class RoleResources(FrozenModel):
    """Pods of a role other than the workers, with their resource requests as in k8s/."""

    name: str
    pods: int
    cores: float
    memory_gb: float


ROLES = (
    RoleResources(name="head", pods=2, cores=0.25, memory_gb=0.403),
    RoleResources(name="gather", pods=2, cores=1.0, memory_gb=1.611),
    RoleResources(name="display", pods=2, cores=0.25, memory_gb=0.805),
    RoleResources(name="publish", pods=1, cores=0.25, memory_gb=0.537),
    RoleResources(name="valkey", pods=1, cores=0.5, memory_gb=0.403),
    RoleResources(name="elastic", pods=1, cores=0.1, memory_gb=0.268),
    RoleResources(name="rollback", pods=1, cores=0.05, memory_gb=0.134),
)
"""The resource requests in the Kustomize overlay for the summit, from the results of ``bench/bench_season.py``."""

WAVEFRONT_WORKER = RoleResources(name="wavefront", pods=1, cores=4.0, memory_gb=6.442)
"""The resource requests of a wavefront worker in the chart's values for the summit."""

WAVEFRONT_DEADLINE_S = 60.0
"""Time within which wavefronts must be fitted [s]. The active optics gives up after 75 s."""

SINGLE_FRAME = "single_frame"
"""The name of the chart's pipeline with the observatory's single-frame processing."""

WORKER_PARENT_GB = 0.2
"""Memory of a worker without its payload processes [GB]."""


@dataclass(frozen=True)
class ClusterPlan:
    """A cluster plan: the pods, and the resulting latencies.

    Attributes
    ----------
    pods
        Number of pods, by role.
    lost_workers
        Number of workers that are lost if one node fails.
    sheds
        Whether the load exceeds the workers, so that load shedding must skip detectors.
    """

    workers: int
    pods: dict[str, int]
    cores: float
    memory_gb: float
    nodes: int
    latency: Latency
    lost_workers: int
    after_node_failure: Latency
    sheds: bool
    advice: tuple[str, ...]


@dataclass(frozen=True)
class WavefrontPlan:
    """The times from the first raw to the wavefronts, for 99 % of the exposures [s].

    Attributes
    ----------
    corner_workers
        Number of wavefront workers: one for each half of a corner sensor.
    corners_after_loss_s
        The longest time if one of these workers is lost.
    pair_s
        The time for both exposures of a full-array pair on the science workers.
    pair_workers
        Number of science workers that meet `WAVEFRONT_DEADLINE_S` for a pair; None if no number does.
    """

    corner_workers: int
    corners_s: float
    corners_after_loss_s: float
    pair_s: float
    pair_workers: int | None


def plan_wavefronts(
    demand: ClusterLoad, costs: JobCosts, nodes: Nodes, *, n_halves: int, workers: int
) -> WavefrontPlan:
    """Return the plan for a camera's corner sensors, and for a pair of the load's detectors on its science workers."""
    corners = demand.model_copy(update={"detectors": n_halves})
    # Pairs are rare. As the worst case, both exposures wait at once.
    pair = demand.model_copy(update={"detectors": 2 * demand.detectors, "cadence_s": 86_400.0})
    return WavefrontPlan(
        corner_workers=n_halves,
        corners_s=simulate_latency(corners, costs, n_halves).p99_s,
        corners_after_loss_s=simulate_latency(corners, costs, n_halves, lost_workers=1, nodes=nodes).worst_s,
        pair_s=simulate_latency(pair, costs, workers, n_exposures=60).p99_s,
        pair_workers=_find_min_workers(pair, costs, WAVEFRONT_DEADLINE_S, seed=1),
    )


def plan_single_frame(demand: ClusterLoad, costs: JobCosts) -> RoleResources:
    """Return the workers with which the single-frame pipeline keeps up. Each is pinned to one detector, for its calibs."""
    per_detector = math.ceil(_compute_mean_job_s(costs) / demand.cadence_s)
    memory_gb = costs.memory_gb + WORKER_PARENT_GB
    return RoleResources(name=SINGLE_FRAME, pods=per_detector * demand.detectors, cores=1.0, memory_gb=memory_gb)


def _compute_mean_job_s(costs: JobCosts) -> float:
    return costs.core_s * math.exp(costs.spread**2 / 2) + costs.fixed_s


def plan_cluster(
    demand: ClusterLoad,
    costs: JobCosts,
    nodes: Nodes,
    *,
    latency_s: float | None = None,
    workers: int | None = None,
    wavefront_workers: int = 0,
    more_roles: tuple[RoleResources, ...] = (),
    seed: int = 1,
) -> ClusterPlan:
    """Return the smallest sufficient number of workers, or the plan for a given number.

    Parameters
    ----------
    latency_s
        Maximum latency for 99 % of the exposures [s]; half the cadence by default.
    workers
        Use this number of workers instead of the smallest sufficient one.
    wavefront_workers
        Number of workers for the corner sensors, which need room on the nodes too.
    more_roles
        Further pods that need room.

    Raises
    ------
    ConfigurationError
        Raised if a node is too small for even one worker.
    """
    target_s = latency_s if latency_s is not None else 0.5 * demand.cadence_s
    advice: list[str] = []
    if workers is None:
        workers = _find_min_workers(demand, costs, target_s, seed)
        if workers is None:
            workers = demand.detectors
            single_job_s = costs.core_s + costs.fixed_s + costs.gather_s
            advice.append(
                f"{target_s:.1f} s is not possible: raws arrive over {demand.arrival_s:.1f} s, and one job and the gather "
                f"take {single_job_s:.1f} s; the plan has one worker per detector"
            )
    elif workers > demand.detectors:
        advice.append(f"{workers - demand.detectors} more workers than detectors; the extra workers are idle")
    worker_gb = costs.memory_gb * (1 + demand.spare_processes) + WORKER_PARENT_GB
    roles = [*ROLES, *more_roles]
    if wavefront_workers:
        roles.append(WAVEFRONT_WORKER.model_copy(update={"pods": wavefront_workers}))
    cores = workers + sum(role.pods * role.cores for role in roles)
    memory_gb = workers * worker_gb + sum(role.pods * role.memory_gb for role in roles)
    n_nodes = _count_nodes(nodes, workers, worker_gb, cores=cores, memory_gb=memory_gb)
    n_lost_workers = math.ceil(workers / n_nodes)
    latency = simulate_latency(demand, costs, workers, seed=seed)
    load = demand.detectors * _compute_mean_job_s(costs) / demand.cadence_s
    advice += _advise_on_overload(demand, latency, load, workers)
    if n_nodes == 1:
        advice.append(
            "all workers are on one node; if it fails, nothing is processed until its pods have started elsewhere"
        )
    elif load <= workers and load > workers - n_lost_workers:
        advice.append(
            f"with a node lost, {_describe_overload(workers - n_lost_workers, load)} until its pods are back, "
            f"or add {pluralize(math.ceil(load * 1.1) + n_lost_workers - workers, 'more worker')}"
        )
    return ClusterPlan(
        workers=workers,
        pods={"worker": workers, **{role.name: role.pods for role in roles}},
        cores=cores,
        memory_gb=memory_gb,
        nodes=n_nodes,
        latency=latency,
        lost_workers=n_lost_workers,
        after_node_failure=simulate_latency(
            demand, costs, workers, lost_workers=n_lost_workers, nodes=nodes, seed=seed
        ),
        sheds=load > workers,
        advice=tuple(advice),
    )


def _count_nodes(nodes: Nodes, workers: int, worker_gb: float, *, cores: float, memory_gb: float) -> int:
    """Return the number of nodes for the workers and all other pods."""
    usable_cores, usable_gb = nodes.cores * (1 - nodes.reserved), nodes.memory_gb * (1 - nodes.reserved)
    per_node = math.floor(min(usable_cores, usable_gb / worker_gb))
    if per_node < 1:
        message = f"a worker needs 1 core and {worker_gb:.1f} GB; a node offers only {usable_cores:.1f} cores and {usable_gb:.1f} GB"
        raise ConfigurationError("node", message)
    return max(math.ceil(workers / per_node), math.ceil(cores / usable_cores), math.ceil(memory_gb / usable_gb))


def _describe_overload(workers: int, load: float) -> str:
    """Return the fraction of the work that some workers do, and how to shed the rest."""
    subject = "1 worker does" if workers == 1 else f"{workers} workers do"
    return f"{subject} {workers / load:.0%} of the work: {_advise_shedding(workers / load)}"


def _advise_on_overload(demand: ClusterLoad, latency: Latency, load: float, workers: int) -> list[str]:
    """Return the advice if the workers do not suffice."""
    if load > workers:
        return [f"{_describe_overload(workers, load)}, or use at least {math.ceil(load * 1.1)} workers"]
    if demand.arrival_s >= demand.cadence_s:
        return [
            f"raws of an exposure arrive over {demand.arrival_s:.1f} s: no exposure is complete before the next one starts, with any number of workers"
        ]
    if latency.late > 0:
        return [
            f"{latency.late:.1%} of the exposures are incomplete when the next one starts: expect some load shedding"
        ]
    return []


def _advise_shedding(fraction: float) -> str:
    return f"let load shedding go to {'ccd_checkerboard' if fraction >= 0.5 else 'raft_checkerboard or fewer'}"


def _find_min_workers(demand: ClusterLoad, costs: JobCosts, target_s: float, seed: int) -> int | None:
    """Return the smallest sufficient number of workers; None if one per detector does not suffice."""

    def is_sufficient(workers: int) -> bool:
        latency = simulate_latency(demand, costs, workers, n_exposures=60, seed=seed)
        return latency.p99_s <= target_s and latency.late == 0

    if not is_sufficient(demand.detectors):
        return None
    return bisect_left(range(demand.detectors), True, lo=1, key=is_sufficient)
