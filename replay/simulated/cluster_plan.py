"""Estimate how many Kubernetes pods and nodes a camera needs, by simulating the job queue with measured job costs.

An exposure's raws arrive over a few seconds, and each is a job for one of the identical workers. As in the real job
queue, a free worker takes a job of the newest exposure. Service times are log-normal about the measured median. When a
node fails, its workers are gone until they have restarted elsewhere, and their jobs are queued again when the leases
expire. Latencies are measured from the first raw to the summary.
"""

import heapq
import math
from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.gaussian import MAD_TO_SIGMA
from rapid.base.text.plurals import pluralize
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError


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


class ClusterLoad(FrozenModel):
    """The load on the cluster: the number of detectors and the exposure cadence."""

    detectors: int = Field(gt=0)
    cadence_s: float = Field(gt=0)
    arrival_s: float = Field(default=2.0, ge=0, description="Time over which the raws of an exposure arrive [s].")
    spare_processes: int = Field(default=1, ge=0, description="Number of standby payload processes per worker.")


class Nodes(FrozenModel):
    """The nodes of the cluster."""

    cores: int = Field(default=32, gt=0, description="Cores per node.")
    memory_gb: float = Field(default=128.0, gt=0, description="Memory per node [GB].")
    reserved: float = Field(default=0.1, ge=0, lt=1, description="Fraction reserved for the system.")
    failover_s: float = Field(
        default=340.0,
        ge=0,
        description="Time from a node's failure until its pods run elsewhere [s]. Kubernetes marks the node as lost after "
        "40 s and evicts its pods after another 300 s; those of a StatefulSet only once the node is taken out of service.",
    )
    lease_s: float = Field(
        default=10.0, ge=0, description="Time until another worker gets the job of a lost worker [s]."
    )


class RoleResources(FrozenModel):
    """Pods of a role other than the workers, with their resource requests as in k8s/."""

    name: str
    pods: int
    cores: float
    memory_gb: float


ROLES = (
    RoleResources(name="head", pods=2, cores=0.25, memory_gb=0.403),
    RoleResources(name="gather", pods=2, cores=1.0, memory_gb=1.611),
    RoleResources(name="display", pods=2, cores=0.25, memory_gb=0.403),
    RoleResources(name="publish", pods=1, cores=0.25, memory_gb=0.537),
    RoleResources(name="valkey", pods=1, cores=0.5, memory_gb=0.134),
    RoleResources(name="elastic", pods=1, cores=0.1, memory_gb=0.268),
)
"""The resource requests in the Kustomize overlay for the summit, from the results of ``bench/bench_roles.py``."""

WAVEFRONT_WORKER = RoleResources(name="wavefront", pods=1, cores=4.0, memory_gb=6.442)
"""The resource requests of a wavefront worker in the chart's values for the summit."""

WAVEFRONT_DEADLINE_S = 60.0
"""Time within which wavefronts must be fitted [s]. The active optics gives up after 75 s."""

MIN_EXPOSURES = 3
"""Minimum number of exposures for estimating the scatter of job times from one exposure to the next."""

WORKER_PARENT_GB = 0.2
"""Memory of a worker without its payload processes [GB]."""


@dataclass(frozen=True)
class Latency:
    """The latencies of a simulated night.

    Attributes
    ----------
    p50_s, p90_s, p99_s, worst_s
        Percentiles and maximum of the time from an exposure's first raw to its summary [s].
    late, n_late
        Fraction and number of exposures that were incomplete when the next one started.
    busy
        Fraction of the time during which the workers are busy.
    """

    p50_s: float
    p90_s: float
    p99_s: float
    worst_s: float
    late: float
    n_late: int
    busy: float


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
    redis_mb: float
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


def simulate_latency(
    demand: ClusterLoad,
    costs: JobCosts,
    workers: int,
    *,
    n_exposures: int = 200,
    lost_workers: int = 0,
    nodes: Nodes | None = None,
    seed: int = 1,
) -> Latency:
    """Simulate a run of exposures.

    Parameters
    ----------
    lost_workers
        Number of workers that fail in the middle of the run, just after the raws of an exposure have arrived.
    nodes
        Gives the duration of their outage, and the time until other workers get their jobs.

    Returns
    -------
    Latency
        Statistics over all exposures except the first.
    """
    rng = np.random.default_rng(seed)
    shape = (n_exposures, demand.detectors)
    begins = np.arange(n_exposures) * demand.cadence_s
    arrivals = _pass_through_head(begins[:, None] + rng.uniform(0.0, demand.arrival_s, shape), costs.head_s)
    service = costs.core_s * np.exp(costs.spread * rng.standard_normal(shape)) + costs.fixed_s
    # Scale by a log-normal factor with a mean of one, because the measured mean job time already includes this scatter.
    service *= np.exp(costs.common * rng.standard_normal((n_exposures, 1)) - costs.common**2 / 2)
    node_failure = None
    if lost_workers:
        nodes = nodes or Nodes()
        at_s = n_exposures // 2 * demand.cadence_s + demand.arrival_s
        node_failure = NodeFailure(lost_workers, at_s, at_s + nodes.lease_s, at_s + nodes.failover_s)
    latencies = simulate_queue(arrivals, service, workers, node_failure) - begins + costs.gather_s
    latencies = latencies[1:] if n_exposures > 1 else latencies
    is_late = latencies - costs.gather_s > demand.cadence_s
    p50, p90, p99 = np.percentile(latencies, [50, 90, 99])
    return Latency(
        float(p50),
        float(p90),
        float(p99),
        float(np.max(latencies)),
        float(np.mean(is_late)),
        int(np.sum(is_late)),
        min(float(service.sum()) / (workers * n_exposures * demand.cadence_s), 1.0),
    )


def _pass_through_head(arrivals: NDArray[np.float64], head_s: float) -> NDArray[np.float64]:
    """Return when the head has enqueued the raws that arrive at these times, of shape (exposures, detectors) [s].

    Examples
    --------
    >>> _pass_through_head(np.array([[5.0, 0.0, 0.5]]), 1.0).tolist()
    [[6.0, 1.0, 2.0]]
    """
    order, earlier_work_s = np.argsort(arrivals), head_s * np.arange(arrivals.shape[1])
    in_order = np.maximum.accumulate(np.sort(arrivals) - earlier_work_s, axis=1) + earlier_work_s + head_s
    return np.take_along_axis(in_order, np.argsort(order), axis=1)


@dataclass(frozen=True)
class NodeFailure:
    """A node failure. Its workers, those numbered below ``n_workers``, are down from ``at_s`` to ``recovered_s``.

    Their jobs are enqueued again at ``requeued_s``.
    """

    n_workers: int
    at_s: float
    requeued_s: float
    recovered_s: float


def simulate_queue(
    arrivals: NDArray[np.float64], service: NDArray[np.float64], workers: int, loss: NodeFailure | None
) -> NDArray[np.float64]:
    """Simulate the queue, and return the time at which the last job of each exposure finishes [s].

    Parameters
    ----------
    arrivals, service
        Arrival time and service time of each job, of shape (exposures, detectors) [s].
    """
    future_jobs = [
        (float(arrival), exposure, float(seconds))
        for exposure, (row, durations) in enumerate(zip(arrivals, service, strict=True))
        for arrival, seconds in zip(row, durations, strict=True)
    ]
    heapq.heapify(future_jobs)
    waiting: list[tuple[int, float]] = []
    worker_free_times = [(0.0, worker) for worker in range(workers)]
    end_times = np.zeros(len(arrivals))
    now = 0.0
    while future_jobs or waiting:
        free_at, worker = heapq.heappop(worker_free_times)
        now = max(now, free_at)
        if not waiting:
            now = max(now, future_jobs[0][0])
        while future_jobs and future_jobs[0][0] <= now:
            _, exposure, seconds = heapq.heappop(future_jobs)
            heapq.heappush(waiting, (-exposure, seconds))
        will_fail = loss is not None and worker < loss.n_workers and free_at < loss.recovered_s
        if loss is not None and will_fail and now >= loss.at_s:
            heapq.heappush(worker_free_times, (loss.recovered_s, worker))
            continue
        newest, seconds = heapq.heappop(waiting)
        end = now + seconds
        if loss is not None and will_fail and end > loss.at_s:
            heapq.heappush(future_jobs, (loss.requeued_s, -newest, seconds))
            end = loss.recovered_s
        else:
            end_times[-newest] = max(end_times[-newest], end)
        heapq.heappush(worker_free_times, (end, worker))
    return end_times


def plan_cluster(
    demand: ClusterLoad,
    costs: JobCosts,
    nodes: Nodes,
    *,
    latency_s: float | None = None,
    workers: int | None = None,
    wavefront_workers: int = 0,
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
    roles = (*ROLES, WAVEFRONT_WORKER.model_copy(update={"pods": wavefront_workers})) if wavefront_workers else ROLES
    cores = workers + sum(role.pods * role.cores for role in roles)
    memory_gb = workers * worker_gb + sum(role.pods * role.memory_gb for role in roles)
    n_nodes = _count_nodes(nodes, workers, worker_gb, cores=cores, memory_gb=memory_gb)
    n_lost_workers = math.ceil(workers / n_nodes)
    latency = simulate_latency(demand, costs, workers, seed=seed)
    load = demand.detectors * (costs.core_s * math.exp(costs.spread**2 / 2) + costs.fixed_s) / demand.cadence_s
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
        redis_mb=redis_mb(demand),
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


def redis_mb(demand: ClusterLoad) -> float:
    """Return the memory that Redis needs [MB]. 10 MB were measured for 205 detectors, nearly all for the event stream.

    It grows with the number of detectors, but not with the number of exposures. The result is doubled, because a rewrite
    of the append-only file may need as much again.
    """
    return 2 * (5.0 + 5.0 * demand.detectors / 205)


def _find_min_workers(demand: ClusterLoad, costs: JobCosts, target_s: float, seed: int) -> int | None:
    """Return the smallest sufficient number of workers; None if one per detector does not suffice."""

    def is_sufficient(workers: int) -> bool:
        latency = simulate_latency(demand, costs, workers, n_exposures=60, seed=seed)
        return latency.p99_s <= target_s and latency.late == 0

    if not is_sufficient(demand.detectors):
        return None
    return bisect_left(range(demand.detectors), True, lo=1, key=is_sufficient)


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
    # Results of older versions only have the pipeline's own time.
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
