"""Replace the outdated workers of a group together, as many at a time as its disruption budget allows.

Unless a feature gate is on, a StatefulSet replaces its pods one by one, which takes far too long for 189 workers. An evicted
pod is created again from the newest template. A version that does not become ready uses up the budget, and so gets no further.
"""

from collections.abc import Callable, Iterable

from rapid.base.text.plurals import pluralize
from rapid.system.cluster.api import Cluster, EvictionBlockedError, PodReplacedError
from rapid.system.cluster.models import Pod, Workload


def is_updating(group: Workload) -> bool:
    """Return whether a group of workers has pods to replace, by a status that describes its present template."""
    return group.component == "worker" and group.is_status_current and group.updated < group.n_desired - group.partition


def find_outdated_pods(group: Workload, pods: Iterable[Pod]) -> list[Pod]:
    """Return the pods of a group that should be replaced: first those that are not ready, then from the highest ordinal.

    Those below the partition stay, because `rapid.system.cluster.rollout` compares them with the new version.
    """
    running = (pod for pod in pods if pod.group == group.name and not pod.is_terminating)
    outdated = (pod for pod in running if pod.revision != group.revision and pod.ordinal >= group.partition)
    return sorted(outdated, key=lambda pod: (pod.is_ready, -pod.ordinal))


def replace_outdated_pods(cluster: Cluster, *, dry_run: bool, report: Callable[[str], None]) -> None:
    """Evict outdated workers until each group's disruption budget is used up.

    Raises
    ------
    RapidError
        Raised if the Kubernetes API does not respond or refuses the request.
    """
    groups = [group for group in cluster.groups() if is_updating(group)]
    pods = cluster.list_stateful_pods() if groups else []
    for group in groups:
        outdated = find_outdated_pods(group, pods)
        n_evicted = 0 if dry_run else _evict_within_budget(cluster, outdated)
        if outdated:
            report(f"{group.name}: evicted {n_evicted} of {pluralize(outdated, 'outdated pod')}")


def _evict_within_budget(cluster: Cluster, pods: list[Pod]) -> int:
    """Evict pods in order until the budget refuses one; return their number."""
    n_evicted = 0
    for pod in pods:
        try:
            cluster.evict(pod)
        except EvictionBlockedError:
            break
        except PodReplacedError:  # The StatefulSet replaces pods too.
            continue
        n_evicted += 1
    return n_evicted
