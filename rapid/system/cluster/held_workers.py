"""Keep the workers of the older version at work while an upgrade is blocked.

A StatefulSet replaces a worker as soon as it gets a new template, and the new worker waits for the migration. Below its
partition, however, a StatefulSet makes its pods from the former template.
"""

from collections.abc import Callable

from rapid.system.cluster.api import Cluster
from rapid.system.cluster.converters import REVISION_LABEL
from rapid.system.cluster.models import Pod, Workload


def hold_workers(cluster: Cluster, pods: list[Pod], groups: list[Workload], *, report: Callable[[str], None]) -> None:
    """Take the next step to replace the waiting new workers with former ones. Call this again after each change."""
    for group in groups:
        new_pods = [pod for pod in pods if pod.revision == group.revision and not pod.is_terminating]
        is_updating = group.component == "worker" and group.revision != group.former_revision
        if not (is_updating and group.is_status_current and new_pods) or any(pod.is_ready for pod in new_pods):
            continue
        if group.partition < group.n_desired:
            report(f"{group.name} keeps its former workers until the upgrade can go on")
            cluster.set_version(group.name, partition=group.n_desired)
        else:
            cluster.delete_pods(f"{REVISION_LABEL}={group.revision}")


def release_workers(cluster: Cluster, groups: list[Workload]) -> list[str]:
    """Let all groups of workers use their newest template; return those that may not do so yet."""
    workers = [group for group in groups if group.component == "worker" and group.n_desired]
    for group in workers:
        if group.partition:
            cluster.set_version(group.name, partition=0)
    return [f"{group.kind} {group.name}" for group in workers if group.partition or not group.is_status_current]
