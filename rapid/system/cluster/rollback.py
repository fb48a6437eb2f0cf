"""Take the stores back when the manifests of an earlier release return, as by Helm or Argo CD.

That release refuses a migrated store, and cannot know how to convert it. So the chart has a pod of this version that a
rollback leaves in place.
"""

import signal
import sys
import threading
from collections.abc import Callable
from functools import partial
from typing import NoReturn

from rapid.base.runtime.backoff import backoff_delays
from rapid.errors import RapidError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.rebuild import empty_for_older_version
from rapid.stores.results.engine import read_store_revision, take_store_back
from rapid.stores.results.migrations import RELEASE_REVISIONS
from rapid.system.cluster.api import Cluster, connect, find_namespace
from rapid.system.cluster.converters import COMPONENT_LABEL, FORMATS_LABEL
from rapid.system.cluster.models import Pod, Workload
from rapid.system.cluster.upgrade import FORMATS, ROLES, STOP_TIMEOUT_S, is_lost, wait_for_none
from rapid.system.elastic import serve_health_in_thread
from rapid.system.settings import RoleSettings

WATCH_S = 86_400.0
"""Time after which the wait for a rollback begins anew."""

FIRST_RETRY_S, MAX_RETRY_S = 1.0, 30.0

_ROLES_SELECTOR = f"{COMPONENT_LABEL} in ({','.join(ROLES)})"


def find_earlier_release(groups: list[Workload]) -> str | None:
    """Return the earlier release whose manifests all roles have; None unless they agree on one."""
    revisions = {group.formats.partition("-")[0] for group in groups if group.component in ROLES and group.n_desired}
    return next((release for release, revision in RELEASE_REVISIONS.items() if revisions == {revision}), None)


def follow_rollback(cluster: Cluster, results_url: str, job_queue: JobQueue, *, report: Callable[[str], None]) -> None:
    """Take the stores back if all roles have the manifests of an earlier release. This can be repeated at any point.

    Raises
    ------
    StoreError
        Raised if a store or the cluster fails, or if a pod still uses the results store.
    """
    if (release := find_earlier_release(cluster.groups())) is None:
        return

    # A head that is being stopped may still be migrating, so the store says nothing until it has ended.
    own_roles = f"{_ROLES_SELECTOR},{FORMATS_LABEL}={FORMATS}"
    cluster.delete_replica_sets(own_roles)

    def stop_and_list(pods: list[Pod], groups: list[Workload]) -> list[str]:
        if find_earlier_release(groups) != release:
            raise StoreError("the rollback was called off")
        own_pods = [pod for pod in pods if pod.component in ROLES and pod.formats == FORMATS and not is_lost(pod)]
        if any(not pod.is_terminating for pod in own_pods):
            cluster.delete_pods(own_roles)
        return [pod.name for pod in own_pods]

    wait_for_none(cluster, stop_and_list, timeout_s=STOP_TIMEOUT_S, what="the pods of this version must end")
    if (read_store_revision(results_url) or "") <= RELEASE_REVISIONS[release]:
        return

    report(f"the roles have gone back to {release}, so the stores follow")
    job_queue.execute(empty_for_older_version)
    take_store_back(results_url, release, report=report)
    # They have failed on the newer store, and Kubernetes would wait for up to five minutes before it tries them again.
    cluster.delete_pods(f"{_ROLES_SELECTOR},{FORMATS_LABEL}!={FORMATS}")
    report(f"version {release} can use the stores")


def follow_rollbacks(
    cluster: Cluster, results_url: str, job_queue: JobQueue, *, report: Callable[[str], None]
) -> NoReturn:
    """Follow every rollback until the process ends, which is safe at any time."""
    delays_s = backoff_delays(FIRST_RETRY_S, MAX_RETRY_S)
    while True:
        try:
            release = find_earlier_release(cluster.groups())
            follow_rollback(cluster, results_url, job_queue, report=report)
            delays_s = backoff_delays(FIRST_RETRY_S, MAX_RETRY_S)
            cluster.wait_for(partial(_has_changed, release), timeout_s=WATCH_S, what="no rollback")
        except RapidError as error:
            report(error.message)
            threading.Event().wait(next(delays_s))


def _has_changed(release: str | None, _pods: list[Pod], groups: list[Workload]) -> bool:
    return find_earlier_release(groups) != release


def run_rollback_follower(settings: RoleSettings, *, report: Callable[[str], None]) -> NoReturn:
    """Follow the rollbacks in this pod's namespace, and answer its probes."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # The first process of a container would ignore it.
    with (
        JobQueue(settings.redis_url, settings.camera) as job_queue,
        serve_health_in_thread(job_queue, settings.metrics_port, settings.metrics_address),
    ):
        follow_rollbacks(Cluster(find_namespace(), connect()), settings.results, job_queue, report=report)
