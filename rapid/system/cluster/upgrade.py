"""Stop the pods of an older version, before the data that they use change their format.

Each role's pod has a label with the formats of its version. The workloads keep their sizes and templates: their controllers
replace the stopped pods with new ones, which wait for the migration. So an interrupted upgrade has nothing to restore.
"""

import asyncio
from collections.abc import Callable
from datetime import timedelta

from rapid.base.runtime.clock import utc_now
from rapid.base.text.plurals import pluralize
from rapid.errors import RefusedError, StoreError
from rapid.job_queue.library import QUEUE_FORMAT
from rapid.job_queue.rebuild import is_outdated
from rapid.stores.results.engine import needs_migration
from rapid.stores.results.migrations import NEWEST_REVISION
from rapid.system.cluster.api import Cluster, connect, find_namespace
from rapid.system.cluster.converters import (
    COMPONENT_LABEL,
    FOLLOWS_LABEL,
    FORMATS_LABEL,
    REVISION_LABEL,
    TEMPLATE_LABEL,
)
from rapid.system.cluster.held_workers import hold_workers, release_workers
from rapid.system.cluster.models import Pod, Workload
from rapid.system.settings import RoleSettings
from rapid.system.starting import open_async_job_queue, open_results_with_retries, open_with_retries

FORMATS = f"{NEWEST_REVISION}-{QUEUE_FORMAT}"
"""The revision of the results store and the format of the job queue. `make manifests` writes them into the chart."""

ROLES = ("head", "worker", "gather", "display", "publish", "ingest")

WAITING_ROLES = ("head", "worker", "gather", "publish")
"""The roles whose pods are not ready until the results store is migrated."""

STOP_TIMEOUT_S = 600.0
"""Time to wait for the new manifests, and again for the old pods to end."""

HOLD_AFTER_S = 20.0
"""Time after which an upgrade counts as blocked. Until then, the new manifests may still be arriving."""

LOST_AFTER = timedelta(seconds=30)
"""Time after the end of its grace period from which a pod counts as lost. A node that works has killed it by then."""

_OLD_ROLES_SELECTOR = f"{COMPONENT_LABEL} in ({','.join(ROLES)}),{FORMATS_LABEL}!={FORMATS}"


async def upgrade_cluster(settings: RoleSettings, *, report: Callable[[str], None]) -> None:
    """Stop the old pods if a store has an older format, and migrate the results store. Wait for both stores to answer."""
    never = asyncio.Event()  # The process is ended by its signal, which is safe at any time.
    is_store_outdated = await open_with_retries(lambda: asyncio.to_thread(needs_migration, settings.results), never)
    async with open_async_job_queue(settings) as job_queue:
        is_queue_outdated = await open_with_retries(lambda: job_queue.execute(is_outdated), never)

    if is_store_outdated or is_queue_outdated:
        cluster = Cluster(find_namespace(), connect())
        await asyncio.to_thread(
            stop_old_pods, cluster, timeout_s=STOP_TIMEOUT_S, report=report, is_store_outdated=is_store_outdated
        )
    migrating = settings.model_copy(update={"migrate_at_start": True})
    (await open_results_with_retries(migrating, never)).close()


def stop_old_pods(
    cluster: Cluster, *, timeout_s: float, report: Callable[[str], None], is_store_outdated: bool = True
) -> None:
    """Stop all roles that have other formats, and wait until they have finished their jobs and ended.

    The label of the formats comes from the chart, so an older image can have it too. A pod therefore also counts as old if
    its workload has another image by now. Pods on lost nodes are not waited for. Should one still reach the results store,
    the migration itself waits for it. While something is in the way, the older workers are kept at work.

    Raises
    ------
    StoreError
        Raised if some workload still makes such pods after the timeout, or if they have not ended by then.
    RefusedError
        Raised if the upgrade is rolled back meanwhile.
    """

    def stop_and_list(pods: list[Pod], groups: list[Workload]) -> list[str]:
        if old_groups := [group.name for group in groups if _makes_old_pods(group)]:
            raise RefusedError(f"nothing is migrated, because {', '.join(old_groups)} went back to another version")
        if held_groups := release_workers(cluster, groups):
            return held_groups
        old_pods = [pod for pod in pods if _is_old(pod, groups) and not is_lost(pod)]
        if running := [pod for pod in old_pods if not pod.is_terminating]:
            report(f"stopping {pluralize(running, 'pod')} of another version")
            cluster.delete_pods(_OLD_ROLES_SELECTOR)
            _delete_templates(cluster, {pod.revision or pod.template_hash for pod in running if pod.formats == FORMATS})
        return [pod.name for pod in old_pods]

    def list_obstacles(pods: list[Pod], groups: list[Workload]) -> list[str]:
        return _list_unready_groups(groups) or _list_old_images(pods, groups, is_store_outdated=is_store_outdated)

    def hold_and_list(pods: list[Pod], groups: list[Workload]) -> list[str]:
        if obstacles := list_obstacles(pods, groups):
            hold_workers(cluster, pods, [group for group in groups if group.formats == FORMATS], report=report)
        return obstacles

    what = f"all roles need this version's image, and its chart or manifests with the label {FORMATS_LABEL}={FORMATS}"
    try:
        wait_for_none(cluster, list_obstacles, timeout_s=min(HOLD_AFTER_S, timeout_s), what=what)
    except StoreError as error:
        report(error.message)
        wait_for_none(cluster, hold_and_list, timeout_s=timeout_s, what=what)

    cluster.delete_replica_sets(_OLD_ROLES_SELECTOR)
    wait_for_none(cluster, stop_and_list, timeout_s=timeout_s, what="the pods of the other version must end")
    if is_store_outdated:  # This version's pod can take the stores back to any earlier release.
        cluster.delete_deployments(f"{COMPONENT_LABEL}=rollback,{FOLLOWS_LABEL}!={FORMATS}")


def _makes_old_pods(group: Workload) -> bool:
    return group.component in ROLES and group.formats != FORMATS and group.n_desired > 0


def _is_old(pod: Pod, groups: list[Workload]) -> bool:
    has_former_image = any(group.name == pod.group and group.image != pod.image for group in groups)
    return pod.component in ROLES and (pod.formats != FORMATS or has_former_image)


def _delete_templates(cluster: Cluster, hashes: set[str]) -> None:
    """Stop the pods that were made from some former templates of their workloads."""
    if values := ",".join(sorted(filter(None, hashes))):
        cluster.delete_replica_sets(f"{TEMPLATE_LABEL} in ({values})")
        for label in (TEMPLATE_LABEL, REVISION_LABEL):
            cluster.delete_pods(f"{label} in ({values})")


def _list_old_images(pods: list[Pod], groups: list[Workload], *, is_store_outdated: bool) -> list[str]:
    """Return the workloads whose image is of an older version.

    Such an image runs under older manifests too, or it is ready with an outdated store, for which this version would wait.
    """
    roles = [pod for pod in pods if pod.component in ROLES and not pod.is_terminating]
    own_images = {group.image for group in groups if group.component == "head"}
    old_images = {pod.image for pod in roles if pod.formats != FORMATS} - own_images
    ready = {
        (pod.group, pod.image)
        for pod in roles
        if pod.is_ready and pod.formats == FORMATS and pod.component in WAITING_ROLES
    }

    def is_old(group: Workload) -> bool:
        return group.image in old_images or (is_store_outdated and (group.name, group.image) in ready)

    return [
        f"{group.kind} {group.name}, whose image {group.image} is of an older version"
        for group in groups
        if group.component in ROLES and group.n_desired and is_old(group)
    ]


def _list_unready_groups(groups: list[Workload]) -> list[str]:
    return [
        f"{group.kind} {group.name}"
        for group in groups
        if _makes_old_pods(group) or (group.component in ROLES and not group.is_status_current)
    ]


def is_lost(pod: Pod) -> bool:
    """Return whether a pod is being deleted, and its node will not confirm that."""
    deadline = pod.termination_deadline
    return deadline is not None and (pod.is_node_unreachable or utc_now() > deadline + LOST_AFTER)


def wait_for_none(
    cluster: Cluster, list_obstacles: Callable[[list[Pod], list[Workload]], list[str]], *, timeout_s: float, what: str
) -> None:
    """Wait until there is no obstacle. The error after the timeout names those that are left."""
    obstacles: list[str] = []

    def is_clear(pods: list[Pod], groups: list[Workload]) -> bool:
        obstacles[:] = list_obstacles(pods, groups)
        return not obstacles

    try:
        cluster.wait_for(is_clear, timeout_s=timeout_s, what=what)
    except StoreError as error:
        if not obstacles:
            raise
        raise StoreError(f"{error.message}; waiting for {', '.join(obstacles)}") from error
