"""Restart, drain and update pods."""

import time
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass

from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Camera
from rapid.definitions.patterns.worker_pinning import pinned_detectors
from rapid.errors import RapidError, RefusedError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.store import ResultsStore
from rapid.system.cluster.api import Cluster, EvictionBlockedError
from rapid.system.cluster.canary_comparison import CanaryComparison, DetectorSample, compare_versions
from rapid.system.cluster.models import Pod, Workload

ProgressCallback = Callable[[str], None]

STARTUP_FAILURES = frozenset({"CrashLoopBackOff", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"})
"""Pod states for which an update is rolled back at once."""


DEFAULT_METRICS = ("psf_fwhm_arcsec", "sky_noise_e", "n_stars", "read_noise_median_electron", "stdev_e")
"""Metrics to compare by default; an update should not change them."""

EVENT_TIMEOUT_S = 10.0


@dataclass(frozen=True)
class Canary:
    """The highest-numbered pods of a workload, which are updated first, and the detectors that are assigned to them.

    Attributes
    ----------
    detectors
        Empty if the workers have no fixed detectors, or if there is only one pod. Then no comparison is possible.
    """

    n_pods: int
    detectors: frozenset[int]


@dataclass(frozen=True)
class RolloutResult:
    """The outcome of an update."""

    is_done: bool
    comparison: CanaryComparison | None = None
    reason: str = ""


def choose_canary(group: Workload, camera: Camera) -> Canary:
    """Choose the canary: the last pods that together cover one whole raft, or the last pod if none has fixed detectors.

    At least half of the pods keep the old version for the comparison, even if the canary then covers less than a raft.

    Raises
    ------
    ConfigurationError
        Raised if the workload's setting ``pinned``, which assigns detectors to its workers, is not valid.
    """
    if not group.pinned.startswith("ordinal/") or group.n_desired < 2:
        return Canary(min(1, group.n_desired), frozenset())
    detectors_by_pod = [
        pinned_detectors(group.pinned, camera, f"{group.name}-{ordinal}") for ordinal in range(group.n_desired)
    ]
    rafts = {detector.id: detector.raft for detector in camera.detectors}
    last_raft = rafts[max(max(pod_detectors, default=-1) for pod_detectors in detectors_by_pod)]
    raft_detectors = {
        detector for pod_detectors in detectors_by_pod for detector in pod_detectors if rafts[detector] == last_raft
    }
    n_pods, canary_detectors = 0, frozenset[int]()
    while not raft_detectors <= canary_detectors and n_pods < group.n_desired // 2:
        n_pods += 1
        canary_detectors |= detectors_by_pod[group.n_desired - n_pods]
    return Canary(n_pods, canary_detectors)


def wait_until_settled(
    cluster: Cluster,
    name: str,
    *,
    timeout_s: float,
    first_updated_ordinal: int = 0,
    fail_on_startup_error: bool = False,
) -> None:
    """Wait until all desired pods of a workload are ready and up to date, and surplus pods have terminated.

    Parameters
    ----------
    first_updated_ordinal
        Ordinal of the first pod with the newest version.
    fail_on_startup_error
        Fail at once if a pod of the newest version cannot start.

    Raises
    ------
    RefusedError
        Raised with ``fail_on_startup_error`` for a pod that cannot start.
    StoreError
        Raised after the timeout. The message names the pods that are not ready.
    """
    unready: list[str] = []

    def is_settled(pods: list[Pod], groups: list[Workload]) -> bool:
        group = next((candidate for candidate in groups if candidate.name == name), None)
        group_pods = [pod for pod in pods if pod.group == name]
        unready[:] = [
            f"{pod.name}: {pod.reason or ('leaving' if pod.is_terminating else pod.phase)}"
            for pod in group_pods
            if pod.is_terminating or not pod.is_ready
        ]
        if fail_on_startup_error and group is not None:
            for pod in group_pods:
                if pod.image == group.image and pod.reason in STARTUP_FAILURES:
                    raise RefusedError(f"{pod.name} cannot start: {pod.reason}")
        if group is None or not group.is_settled or len(group_pods) != group.n_desired:
            return False
        updated_pods = [pod for pod in group_pods if pod.ordinal >= first_updated_ordinal]
        return not unready and all(pod.revision in {group.revision, ""} for pod in updated_pods)

    try:
        cluster.wait_for(is_settled, timeout_s=timeout_s, what=f"{name} settled")
    except StoreError as error:
        details = f" ({', '.join(unready[:5])})" if unready else ""
        raise StoreError(f"{error.message}{details}") from error


def restart(cluster: Cluster, name: str, *, restarted_at: str, timeout_s: float) -> None:
    """Replace every pod of a workload, a few at a time; each first finishes its job or returns it to the queue."""
    cluster.set_version(name, restarted_at=restarted_at, partition=0)
    wait_until_settled(cluster, name, timeout_s=timeout_s)


def drain(cluster: Cluster, pods: Sequence[Pod], *, timeout_s: float, report: ProgressCallback) -> None:
    """Evict pods, each as soon as its disruption budget allows, and wait until all have ended.

    Raises
    ------
    RefusedError
        Raised if a budget did not allow it in time.
    StoreError
        Raised if they have not ended in time.
    """
    waiting, blocked = list(pods), dict[str, str]()
    evicted_ids = {pod.uid or pod.name for pod in pods}

    def are_gone(current_pods: list[Pod], _groups: list[Workload]) -> bool:
        for pod in list(waiting):
            try:
                cluster.evict(pod)
            except EvictionBlockedError as error:
                if pod.name not in blocked:
                    report(f"{pod.name} waits: {error.message}")
                blocked[pod.name] = error.message
                continue
            waiting.remove(pod)
            report(f"{pod.name} is evicted")
        return not waiting and not evicted_ids & {pod.uid or pod.name for pod in current_pods}

    try:
        cluster.wait_for(are_gone, timeout_s=timeout_s, what=f"{pluralize(pods, 'pod')} gone")
    except StoreError as error:
        if waiting:
            names = ", ".join(pod.name for pod in waiting)
            raise RefusedError(f"{error.message}; {names} cannot be evicted: {blocked[waiting[0].name]}") from error
        raise


def roll_out(
    cluster: Cluster,
    group: Workload,
    image: str,
    canary: Canary,
    observe: Callable[[frozenset[int]], CanaryComparison | None],
    *,
    timeout_s: float,
    report: ProgressCallback,
) -> RolloutResult:
    """Update the canary first, and then the other workers if it works as well as before. Otherwise, roll back.

    Parameters
    ----------
    observe
        Called with the canary's detectors; waits for enough exposures, and compares the versions. If it returns None, no
        comparison was made, and the update continues as soon as the canary's pods are ready.
    """
    first_ordinal = max(group.n_desired - canary.n_pods, 0)
    report(
        f"{group.name}: {canary.n_pods} of {pluralize(group.n_desired, 'pod')} first, {pluralize(canary.detectors, 'detector')}"
    )
    cluster.set_version(group.name, image=image, partition=first_ordinal)
    comparison = None
    try:
        wait_until_settled(
            cluster, group.name, timeout_s=timeout_s, first_updated_ordinal=first_ordinal, fail_on_startup_error=True
        )
        comparison = observe(canary.detectors)
        reason = "" if comparison is None or comparison.is_good else "; ".join(comparison.findings)
    except RapidError as error:
        reason = error.message
    if reason:
        report(f"{group.name}: back to {group.image}: {reason}")
        cluster.set_version(group.name, image=group.image, partition=0)
        wait_until_settled(cluster, group.name, timeout_s=timeout_s)
        return RolloutResult(False, comparison, reason)
    outcome = "are ready, and were not compared" if comparison is None else "work as well as before"
    report(f"{group.name}: the first pods {outcome}; the others follow")
    cluster.set_version(group.name, partition=0)
    wait_until_settled(cluster, group.name, timeout_s=timeout_s)
    return RolloutResult(True, comparison)


def list_followers(cluster: Cluster, first: Workload) -> list[Workload]:
    """Return the other workloads that have the image of one, in the order in which they are updated.

    The head comes last, because it enqueues what the others must then be able to run.
    """
    others = [group for group in cluster.groups() if group.image == first.image and group.name != first.name]
    return sorted(others, key=lambda group: (group.component == "head", group.component != "worker"))


def update_followers(
    cluster: Cluster,
    earlier: Sequence[Workload],
    followers: Sequence[Workload],
    image: str,
    *,
    timeout_s: float,
    report: ProgressCallback,
) -> RolloutResult:
    """Give further workloads the image that the earlier ones have got. If one cannot start, all get their former image back."""
    updated = list(earlier)
    try:
        for group in followers:
            report(f"{group.name} is next, with {pluralize(group.n_desired, 'pod')}")
            updated.append(group)
            cluster.set_image(group, image)
            wait_until_settled(cluster, group.name, timeout_s=timeout_s, fail_on_startup_error=True)
    except RapidError as error:
        for group in reversed(updated):
            report(f"{group.name}: back to {group.image}: {error.message}")
            cluster.set_image(group, group.image)
        for group in updated:
            wait_until_settled(cluster, group.name, timeout_s=timeout_s)
        return RolloutResult(False, reason=error.message)
    return RolloutResult(True)


def read_detector_samples(
    results: ResultsStore, camera: str, exposures: Collection[int], *, metrics: Sequence[str] = DEFAULT_METRICS
) -> list[DetectorSample]:
    """Return the run time and metrics of every finished or failed detector of the exposures."""
    rows = []
    for exposure in sorted(exposures):
        for result in results.results(exposure, camera=camera, run="prompt"):
            metric_values = {
                name: float(value)
                for name in metrics
                if isinstance(value := result.metrics.get(name), (int, float)) and not isinstance(value, bool)
            }
            duration_s = None if result.provenance.failed_steps else result.timings.get("total_s", 0.0)
            rows.append(DetectorSample(exposure, result.detector, duration_s, metric_values))
        rows += [
            DetectorSample(exposure, failure["detector"], None, {})
            for failure in results.failures(camera, exposure=exposure)
            if failure.get("detector") is not None
        ]
    return rows


def recent_exposures(results: ResultsStore, camera: str, n: int) -> list[int]:
    """Return the last exposures that have a summary, oldest first."""
    return sorted({summary.exposure for summary in results.summaries(camera, limit=3 * n)})[-n:]


def observe_exposures(
    job_queue: JobQueue,
    results: ResultsStore,
    camera: str,
    before: Collection[int],
    detectors: frozenset[int],
    *,
    n_exposures: int,
    timeout_s: float,
    metrics: Sequence[str] = DEFAULT_METRICS,
    report: Callable[[str], None],
) -> CanaryComparison:
    """Wait for the summaries of new exposures, then compare them with the exposures in ``before``.

    After the timeout, the exposures that have arrived are compared. The comparison reports if there are too few.
    """
    new_exposures: set[int] = set()
    last_event_id = job_queue.last_event_id()
    deadline = time.monotonic() + timeout_s
    while len(new_exposures) < n_exposures and (remaining := deadline - time.monotonic()) > 0:
        for event in job_queue.events(last_event_id, timeout_s=min(remaining, EVENT_TIMEOUT_S)):
            last_event_id = event.event_id
            is_new = event.exposure_id is not None and event.exposure_id not in before
            if event.kind is EventKind.SUMMARY_READY and is_new and event.exposure_id not in new_exposures:
                new_exposures.add(event.exposure_id)  # type: ignore[arg-type]  # not None, see above
                report(f"exposure {event.exposure_id}: {len(new_exposures)} of {n_exposures}")
    return compare_versions(
        read_detector_samples(results, camera, before, metrics=metrics),
        read_detector_samples(results, camera, new_exposures, metrics=metrics),
        detectors,
        min_exposures=n_exposures,
    )
