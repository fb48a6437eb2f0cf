"""Simulate the job queue of a cluster, to predict its latencies.

An exposure's raws arrive over a few seconds, and each is a job for one of the identical workers. As in the real job
queue, a free worker takes a job of the newest exposure. Service times are log-normal about the measured median. When a
node fails, its workers are gone until they have restarted elsewhere, and their jobs are queued again when the leases
expire. Latencies are measured from the first raw to the summary.
"""

import heapq
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from rapid.documents import FrozenModel
from replay.simulated.job_costs import JobCosts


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
