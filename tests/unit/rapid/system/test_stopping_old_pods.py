"""An upgrade stops the old roles only if it can finish, and says what is in its way."""

from datetime import timedelta

import pytest

from rapid.base.runtime.clock import utc_now
from rapid.errors import RefusedError, StoreError
from rapid.system.cluster.models import Pod, Workload, WorkloadKind
from rapid.system.cluster.upgrade import FORMATS, stop_old_pods

OLD_HEAD = Pod(name="old-head", component="head")


def make_group(name: str, formats: str, n_desired: int = 1) -> Workload:
    counts = {"n_desired": n_desired, "ready": 0, "updated": 0}
    return Workload(
        name=name, kind=WorkloadKind.DEPLOYMENT, component="worker", image="rapid", formats=formats, **counts
    )


class Namespace:
    """Stands in for `Cluster`. Pods end at once, unless they are being deleted already."""

    def __init__(self, pods: list[Pod], groups: list[Workload]) -> None:
        self.pods, self.groups = pods, groups

    def wait_for(self, condition, *, timeout_s, what):
        if not any(condition(self.pods, self.groups) for _ in range(2)):
            raise StoreError(f"{what}: not within {timeout_s} s")

    def delete_replica_sets(self, _selector):
        pass

    delete_deployments = delete_replica_sets

    def delete_pods(self, _selector):
        self.pods = [pod for pod in self.pods if pod.is_terminating]


def make_leaving_pod(overdue_s: float, *, is_node_unreachable: bool = False) -> Pod:
    deadline = utc_now() + timedelta(seconds=-overdue_s)
    state = {"is_terminating": True, "termination_deadline": deadline, "is_node_unreachable": is_node_unreachable}
    return Pod(name="old-gather", component="gather", **state)


@pytest.mark.parametrize(("overdue_s", "is_node_unreachable"), [(3600, False), (-3600, True)])
def test_a_lost_pod_and_an_empty_workload_do_not_matter(overdue_s, is_node_unreachable):
    lost = make_leaving_pod(overdue_s, is_node_unreachable=is_node_unreachable)
    namespace = Namespace([OLD_HEAD, lost], [make_group("new", FORMATS), make_group("leftover", "", n_desired=0)])
    stop_old_pods(namespace, timeout_s=1, report=print)
    assert namespace.pods == [lost]


def test_a_pod_that_finishes_its_jobs_is_waited_for():
    with pytest.raises(StoreError, match="waiting for old-gather"):
        stop_old_pods(Namespace([make_leaving_pod(-3600)], []), timeout_s=1, report=print)


def test_a_leftover_workload_is_named_and_nothing_is_stopped():
    namespace = Namespace([OLD_HEAD], [make_group("new", FORMATS), make_group("leftover", "")])
    with pytest.raises(StoreError, match=r"waiting for Deployment leftover$"):
        stop_old_pods(namespace, timeout_s=1, report=print)
    assert namespace.pods == [OLD_HEAD]


def test_an_old_image_is_named_before_its_new_pod_is_ready():
    old_worker = Pod(name="old-worker", component="worker", image="rapid")
    namespace = Namespace([OLD_HEAD, old_worker], [make_group("workers", FORMATS)])
    with pytest.raises(StoreError, match="workers, whose image rapid is of an older version"):
        stop_old_pods(namespace, timeout_s=1, report=print)
    assert namespace.pods == [OLD_HEAD, old_worker]


def test_a_rollback_ends_the_upgrade():
    namespace = Namespace([OLD_HEAD], [make_group("workers", FORMATS)])
    namespace.delete_replica_sets = lambda _selector: setattr(namespace, "groups", [make_group("workers", "")])
    with pytest.raises(RefusedError, match="workers went back"):
        stop_old_pods(namespace, timeout_s=1, report=print)
    assert namespace.pods == [OLD_HEAD]
