"""Change a setting of all the summit's workers, with a real control plane and our controller, but without real pods."""

import copy
import threading
import time
from pathlib import Path

import yaml

from rapid.system.cluster.api import Cluster
from rapid.system.elastic import watch_pods
from tests.cluster.chart import SUMMIT, render_chart
from tests.cluster.control_plane import ControlPlane
from tests.cluster.hollow_node import HollowNode
from tests.rehearsal.deployment import WAIT_S
from tests.support.waiting import wait_until

START_S, STOP_S = 25.0, 5.0
"""Assumed times that a worker takes to get ready, and to end."""

CONTROLLER_INTERVAL_S = 15.0
"""The default of `rapid cluster elastic`."""

CONTROLLERS = ("statefulset-controller", "disruption-controller")
KINDS = {"StatefulSet", "PodDisruptionBudget", "PriorityClass", "ServiceAccount", "Role", "RoleBinding"}


def apply_workers(plane: ControlPlane, *arguments: str) -> None:
    """Apply the summit's workers, with the backlog group at its maximum, and the controller's account."""
    rendered = render_chart(*SUMMIT, "--set=workers.backlog.replicas=16,pooler.enabled=false", *arguments)
    objects = [copy.deepcopy(item) for item in rendered if item["kind"] in KINDS]
    for group in (item for item in objects if item["kind"] == "StatefulSet"):
        group["spec"]["template"]["spec"]["nodeName"] = "hollow"
    plane.kubectl("apply", "-f", "-", text=yaml.safe_dump_all(objects))


def wait_until_updated(cluster: Cluster) -> None:
    def are_settled() -> bool:
        return all(group.is_settled for group in cluster.groups())

    wait_until(are_settled, "all workers updated", timeout_s=WAIT_S, interval_s=1.0)


def measure_settings_change(folder: Path) -> tuple[int, float]:
    """Return the number of workers, and the time until all of them are ready with a new setting [s]."""
    with ControlPlane(folder, controllers=CONTROLLERS) as plane, HollowNode(plane) as node:
        plane.kubectl("create", "namespace", "rapid")
        cluster = Cluster("rapid", plane.client())
        apply_workers(plane)
        wait_until_updated(cluster)
        former_ids = {pod.uid for pod in cluster.pods()}

        stop = threading.Event()
        options = {"interval_s": CONTROLLER_INTERVAL_S, "dry_run": False, "stop": stop, "report": print}
        account = Cluster("rapid", plane.client(account="rapid-elastic"))
        controller = threading.Thread(target=watch_pods, args=(account,), kwargs=options)
        node.start_s, node.stop_s = START_S, STOP_S

        start_s = time.monotonic()
        apply_workers(plane, "--set=settings.RAPID_DRAIN_S=30")
        stop.wait(STOP_S + START_S)  # the new setting restarts the controller too
        controller.start()
        try:
            wait_until_updated(cluster)
            elapsed_s = time.monotonic() - start_s
        finally:
            stop.set()
            controller.join()
        assert former_ids.isdisjoint(pod.uid for pod in cluster.pods())
    return len(former_ids), elapsed_s
