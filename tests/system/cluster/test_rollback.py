"""Helm upgrades release 0.10.0 and rolls it back, on a real control plane whose node only pretends to run the pods."""

import os
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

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
from rapid.system.cluster.rollback import find_earlier_release, follow_rollback
from rapid.system.cluster.upgrade import FORMATS, ROLES, stop_old_pods
from tests.cluster.argo_cd import Application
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
ROLLBACK_OBJECTS = {"rapid-rollback", f"rapid-rollback-{FORMATS}"}
ATOMIC_TIMEOUT_S = 25
"""Time after which Helm rolls back. It gives up its wait for the volumes, which nothing binds here, after as long again."""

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

    def add_leftover(self) -> None:
        leftover = yaml.safe_load(self.plane.kubectl("get", "statefulset/rapid-worker-science", "-o=yaml").stdout)
        leftover["metadata"] = {"name": "leftover", "labels": leftover["metadata"]["labels"]}
        self.plane.kubectl("create", "-f", "-", text=yaml.safe_dump(leftover))

    def list_rollback_objects(self) -> set[str]:
        names = self.plane.kubectl("get", "deployments,networkpolicies", "-o=name").stdout.split()
        return {name.rpartition("/")[2] for name in names if "rollback" in name}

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
        plane.kubectl("delete", "deployments,statefulsets,replicasets,pods,networkpolicies,roles,pdb", "--all")
        for claim in plane.kubectl("get", "pvc", "-o=name").stdout.split():  # No controller releases them here.
            plane.kubectl("patch", claim, "--type=merge", '--patch={"metadata": {"finalizers": null}}')


def test_helm_changes_nothing_while_an_old_image_or_a_leftover_workload_is_in_the_way(release):
    pods = {pod.uid for pod in release.cluster.pods()}
    assert f"would keep the image {OLD} of another version" in release.upgrade(OLD).stderr

    release.add_leftover()
    assert "StatefulSet leftover is of another version" in release.upgrade(NEW).stderr
    assert pods <= {pod.uid for pod in release.cluster.pods()}

    release.plane.kubectl("scale", "statefulset/leftover", "--replicas=0")
    assert release.upgrade(NEW).returncode == 0
    stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
    release.wait_for_roles(NEW, FORMATS)


def test_an_old_image_under_the_new_manifests_is_named_and_then_stopped(release):
    def apply(image: str, worker_image: str) -> None:
        """Apply the workloads of the roles, and their permissions, as Argo CD would."""
        objects = [
            item
            for name, own_image in (("Deployment", image), ("StatefulSet", worker_image))
            for item in render_chart(f"--set=image={own_image}")
            if item["kind"] == name and item["metadata"]["labels"].get(COMPONENT_LABEL) in ROLES
        ]
        objects += [item for item in render_chart() if item["kind"] == "Role"]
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


def test_all_old_workers_work_while_a_leftover_workload_blocks_argo_cd(release):
    release.add_leftover()
    Application(release.plane).sync(str(CHART), NEW)
    wait_until(lambda: any(pod.component == "worker" and pod.image == NEW for pod in release.cluster.pods()))

    def are_old_workers_back() -> bool:
        groups = [group for group in release.cluster.groups() if group.component == "worker"]
        n_working = sum(
            pod.component == "worker" and pod.image == OLD and pod.is_ready for pod in release.cluster.pods()
        )
        return n_working == sum(group.n_desired for group in groups)

    def try_upgrade() -> bool:
        with pytest.raises(StoreError, match="waiting for StatefulSet leftover"):
            stop_old_pods(release.as_head, timeout_s=0.5, report=print)
        return are_old_workers_back()

    wait_until(try_upgrade, "the old workers")

    release.plane.kubectl("delete", "statefulset/leftover")
    stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
    release.wait_for_roles(NEW, FORMATS)


@pytest.fixture
def url(tmp_path) -> str:
    """A results store of 0.10.0 with one summary."""
    url = str(tmp_path / "results.sqlite")
    with open_results(url) as results:
        results.put_summary(make_summary(1))
    take_store_back(url, "0.10.0", report=print)
    return url


def follow_rollback_to_old_roles(release: Release, url: str, folder: Path) -> None:
    """Do what the pod `rapid-rollback` does once the old manifests are back, and check that it was left to do it."""
    wait_until(lambda: find_earlier_release(release.cluster.groups()), "the old manifests", interval_s=0.2)
    with serve_valkey(folder / "valkey") as valkey, closing(JobQueue(valkey.url, "LSSTCam")) as job_queue:
        follow_rollback(release.as_head, url, job_queue, report=print)
    assert read_store_revision(url) == RELEASE_REVISIONS["0.10.0"]
    release.wait_for_roles(OLD, OLD_FORMATS)


def test_an_atomic_upgrade_that_takes_too_long_ends_with_the_old_release(release, url, tmp_path):
    with ThreadPoolExecutor(1) as pool:
        upgrade = pool.submit(release.upgrade, NEW, "--atomic", f"--timeout={ATOMIC_TIMEOUT_S}s")
        stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
        migrate_store(url)
        follow_rollback_to_old_roles(release, url, tmp_path)
        assert upgrade.result().returncode == 1
    assert release.list_rollback_objects() == ROLLBACK_OBJECTS

    release.helm("uninstall", "rapid")
    wait_until(lambda: not release.list_rollback_objects(), "the end of the release", interval_s=0.2)


def test_a_rollback_by_argo_cd_ends_with_the_old_release(release, url, tmp_path):
    application = Application(release.plane)
    application.sync(str(CHART), NEW)
    stop_old_pods(release.as_head, timeout_s=TIMEOUT_S, report=print)
    migrate_store(url)

    application.sync(release.old_chart, OLD)
    follow_rollback_to_old_roles(release, url, tmp_path)
    assert release.list_rollback_objects() == ROLLBACK_OBJECTS

    application.delete()
    assert not release.list_rollback_objects()


@pytest.mark.parametrize("is_migrated", [False, True])
def test_a_rollback_takes_the_stores_back_and_the_next_upgrade_works(release, url, tmp_path, is_migrated):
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
