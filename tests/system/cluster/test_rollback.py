"""Helm upgrades release 0.10.0 and rolls it back, on a real control plane whose node only pretends to run the pods."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import closing

import pytest
import yaml

from rapid.errors import StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.redis_operation import Command
from rapid.stores.results.engine import migrate_store, read_store_revision, take_store_back
from rapid.stores.results.migrations import NEWEST_REVISION, RELEASE_REVISIONS
from rapid.stores.results.store import open_results
from rapid.system.cluster.api import Cluster
from rapid.system.cluster.converters import COMPONENT_LABEL
from rapid.system.cluster.rollback import follow_rollback
from rapid.system.cluster.upgrade import FORMATS, ROLES, stop_old_pods
from tests.cluster.chart import CHART, needs_helm, render_chart
from tests.cluster.control_plane import ADMIN, ControlPlane, missing_programs
from tests.cluster.hollow_node import HollowNode
from tests.cluster.image_store import EARLIER_COMMIT
from tests.run_all import ROOT
from tests.support.records import make_summary
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = [needs_helm, pytest.mark.slow("a control plane starts in 20 s, and is shared by all tests here")]

OLD, NEW = "rapid:old", "rapid:new"
OLD_FORMATS = f"{RELEASE_REVISIONS['0.10.0']}-2"
CONTROLLERS = ("statefulset", "deployment", "replicaset", "serviceaccount", "garbage-collector")


class Release:
    """The chart's release in the namespace ``rapid``."""

    def __init__(self, plane: ControlPlane, old_chart: str) -> None:
        self.plane, self.old_chart = plane, old_chart
        self.cluster, self.as_head = (Cluster("rapid", plane.client(account=name)) for name in ("", "rapid-head"))

    def helm(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        environment = os.environ | {"KUBECONFIG": str(self.plane.kubeconfig(ADMIN))}
        command = ["helm", *arguments, "--namespace=rapid"]
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)

    def upgrade(self, image: str, *arguments: str, chart: str = str(CHART)) -> "subprocess.CompletedProcess[str]":
        return self.helm("upgrade", "--install", "rapid", chart, f"--set=image={image}", *arguments)

    def list_roles(self) -> set[tuple[str, str]]:
        return {(pod.image, pod.formats) for pod in self.cluster.pods() if pod.component in ROLES}

    def wait_for_roles(self, image: str, formats: str) -> None:
        def are_there() -> bool:
            n_desired = sum(group.n_desired for group in self.cluster.groups() if group.component in ROLES)
            n_pods = sum(pod.component in ROLES for pod in self.cluster.pods())
            return self.list_roles() == {(image, formats)} and n_pods == n_desired

        wait_until(are_there, f"all roles with {image}", interval_s=0.2)


@pytest.fixture(scope="module")
def plane(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    if missing := missing_programs():
        pytest.skip(f"there is no {', '.join(missing)}; make test installs what conda-forge has")
    controllers = [f"{name}-controller" for name in CONTROLLERS]
    with ControlPlane(tmp_path_factory.mktemp("plane"), controllers=controllers) as started:
        started.kubectl("create", "namespace", "rapid")
        yield started


@pytest.fixture
def release(plane: ControlPlane, tmp_path) -> Iterator[Release]:
    """Release 0.10.0, running. No pod of this version gets ready, because it waits for the migration."""
    files = subprocess.check_output(["git", "archive", EARLIER_COMMIT, "k8s"], cwd=ROOT)
    subprocess.run([shutil.which("tar"), "-x"], input=files, cwd=tmp_path, check=True)
    with HollowNode(plane, broken=[NEW]):
        release = Release(plane, str(tmp_path / "k8s/chart"))
        installed = release.upgrade(OLD, chart=release.old_chart)
        assert installed.returncode == 0, installed.stderr
        release.wait_for_roles(OLD, OLD_FORMATS)
        yield release
        release.helm("uninstall", "rapid")
        plane.kubectl("delete", "deployments,statefulsets,replicasets,pods", "--all")
        for claim in plane.kubectl("get", "pvc", "-o=name").stdout.split():  # No controller releases them here.
            plane.kubectl("patch", claim, "--type=merge", '--patch={"metadata": {"finalizers": null}}')


def test_helm_changes_nothing_while_an_old_image_or_a_leftover_workload_is_in_the_way(release):
    pods = {pod.uid for pod in release.cluster.pods()}
    assert f"would keep the image {OLD} of another version" in release.upgrade(OLD).stderr

    leftover = yaml.safe_load(release.plane.kubectl("get", "statefulset/rapid-worker-science", "-o=yaml").stdout)
    leftover["metadata"] = {"name": "leftover", "labels": leftover["metadata"]["labels"]}
    release.plane.kubectl("create", "-f", "-", text=yaml.safe_dump(leftover))
    assert "StatefulSet leftover is of another version" in release.upgrade(NEW).stderr
    assert pods <= {pod.uid for pod in release.cluster.pods()}

    release.plane.kubectl("scale", "statefulset/leftover", "--replicas=0")
    assert release.upgrade(NEW).returncode == 0
    stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
    release.wait_for_roles(NEW, FORMATS)


def test_an_old_image_under_the_new_manifests_is_named_and_then_stopped(release):
    def apply(image: str, worker_image: str) -> None:
        """Apply the workloads of the roles as Argo CD would."""
        objects = [
            item
            for name, own_image in (("Deployment", image), ("StatefulSet", worker_image))
            for item in render_chart(f"--set=image={own_image}")
            if item["kind"] == name and item["metadata"]["labels"].get(COMPONENT_LABEL) in ROLES
        ]
        release.plane.kubectl(
            "apply", "--server-side", "--force-conflicts", "-f", "-", text=yaml.safe_dump_all(objects)
        )

    apply(OLD, OLD)
    release.wait_for_roles(OLD, FORMATS)
    apply(NEW, OLD)
    wait_until(lambda: all(pod.is_ready for pod in release.cluster.pods() if pod.image == OLD), "the old pods")
    wait_until(lambda: all(one.generation == one.observed_generation for one in release.cluster.groups()))
    pods = {pod.uid for pod in release.cluster.pods()}
    with pytest.raises(StoreError, match=f"rapid-worker-science, whose image {OLD} is of an older version"):
        stop_old_pods(release.as_head, timeout_s=0.5, report=print)
    assert pods <= {pod.uid for pod in release.cluster.pods()}

    apply(NEW, NEW)
    stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
    assert OLD not in {image for image, _ in release.list_roles()}
    release.wait_for_roles(NEW, FORMATS)


@pytest.mark.parametrize("is_migrated", [False, True])
def test_a_rollback_takes_the_stores_back_and_the_next_upgrade_works(release, tmp_path, is_migrated):
    url = str(tmp_path / "results.sqlite")
    with open_results(url) as results:
        results.put_summary(make_summary(1))
    take_store_back(url, "0.10.0", report=print)

    with serve_valkey(tmp_path / "valkey") as valkey, closing(JobQueue(valkey.url, "LSSTCam")) as job_queue:
        keys = [f"{job_queue.prefix}{name}" for name in ("events", "ingest_queue")]
        for key in keys:
            job_queue.connection.run(send("RPUSH", key, "new"))

        assert release.upgrade(NEW).returncode == 0
        stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
        if is_migrated:
            migrate_store(url)
        follow_rollback(release.as_head, url, job_queue, report=print)
        assert (read_store_revision(url) == NEWEST_REVISION) == is_migrated

        rolled_back = release.helm("rollback", "rapid")
        assert rolled_back.returncode == 0, rolled_back.stderr
        follow_rollback(release.as_head, url, job_queue, report=print)
        assert read_store_revision(url) == RELEASE_REVISIONS["0.10.0"]
        assert [job_queue.connection.run(send("EXISTS", key)) for key in keys] == [not is_migrated, True]

    release.wait_for_roles(OLD, OLD_FORMATS)
    assert [group.image for group in release.cluster.groups() if group.component == "rollback"] == [NEW]
    release.plane.kubectl("get", "networkpolicy/rapid-rollback", "serviceaccount/rapid-head")

    assert release.upgrade(NEW).returncode == 0
    stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
    migrate_store(url)
    release.wait_for_roles(NEW, FORMATS)
    with open_results(url) as results:
        assert len(results.summaries("LSSTCam")) == 1


def send(*arguments: str):
    return (yield Command(arguments))
