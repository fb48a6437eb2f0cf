"""Force-delete the pods of a lost (unreachable) Kubernetes node, so that they restart on another one.

Kubernetes marks them for deletion, but the node cannot confirm that they have stopped. A StatefulSet waits for that
confirmation indefinitely, and meanwhile Valkey (the job queue's server) or a worker is missing.
"""

from collections.abc import Callable, Iterable
from datetime import UTC, datetime, timedelta

from rapid.system.cluster.api import Cluster
from rapid.system.cluster.models import Pod

GRACE_PERIOD = timedelta(seconds=10)
"""Time after a pod's deletion deadline at which it is force-deleted."""


def find_lost_pods(pods: Iterable[Pod], now: datetime) -> list[Pod]:
    """Return the pods that should have stopped, and whose node is lost."""
    return [
        pod
        for pod in pods
        if pod.is_node_unreachable
        and pod.termination_deadline is not None
        and now > pod.termination_deadline + GRACE_PERIOD
    ]


def remove_lost_pods(cluster: Cluster, *, dry_run: bool, report: Callable[[str], None]) -> None:
    """Remove all lost pods, so that they start elsewhere.

    Raises
    ------
    RapidError
        Raised if the Kubernetes API does not respond or refuses the request.
    """
    for pod in find_lost_pods(cluster.list_stateful_pods(), datetime.now(UTC)):
        if not dry_run:
            cluster.remove(pod)
        report(f"{pod.name}: its node {pod.node} is lost; {'would start' if dry_run else 'starts'} elsewhere")
