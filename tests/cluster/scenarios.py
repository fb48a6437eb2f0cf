"""The product's image on two real nodes: the first picture, then one night of upgrades and failures.

`make cluster-test` runs this file. No test repairs anything: the pods have to recover by themselves.
"""

import json
import os
from collections.abc import Iterator

import httpx
import pytest

from rapid.stores.results.engine import needs_migration, read_store_revision
from rapid.stores.results.migrations import RELEASE_REVISIONS
from rapid.system.cluster.upgrade import is_lost
from tests.cluster.control_plane import ControlPlane
from tests.cluster.image_store import BROKEN, EARLIER, NEW, SLOW, WITH_PLUGIN
from tests.cluster.night import ClusterNight, take_exposure
from tests.cluster.nodes import GATEWAY, Node, two_nodes, wait_until
from tests.cluster.site import Site, example, wait_for_output
from tests.support.night import adopt_small_camera
from tests.support.postgres import serve_postgres

pytestmark = pytest.mark.timeout(2400)

FIRST, LAST, BACKLOG = "worker-science-0", "worker-science-1", "worker-backlog-0"
Machines = tuple[ControlPlane, dict[str, Node]]


@pytest.fixture(scope="module")
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with pytest.MonkeyPatch.context() as patch, two_nodes(tmp_path_factory.getbasetemp() / "cluster") as started:
        adopt_small_camera(tmp_path_factory.mktemp("camera"), patch)
        yield started


@pytest.fixture(autouse=True)
def nodes(machines: Machines) -> Iterator[dict[str, Node]]:
    plane, nodes = machines
    yield nodes
    print(plane.kubectl("get", "pods", "-o=wide").stdout)  # shown after a failure
    (plane.folder / "events.log").write_text(plane.kubectl("events").stdout)
    plane.kubectl("uncordon", *nodes)


@pytest.fixture(scope="module")
def first_night(machines: Machines, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterNight]:
    """A night that the earlier release has started, with results in PostgreSQL."""
    with serve_postgres(GATEWAY) as url:
        night = ClusterNight(Site(machines[0], tmp_path_factory.mktemp("night")), url, EARLIER)
        with night.observing():
            yield night


@pytest.fixture
def night(first_night: ClusterNight) -> ClusterNight:
    """The same night with this release."""
    first_night.apply(NEW)
    return first_night


def move(night: ClusterNight, node: str, *roles: str) -> None:
    """Put pods on a node."""
    if names := [pod.name for pod in map(night.pod, roles) if pod.node != node]:
        night.kubectl("cordon", other_node(node))
        night.kubectl("delete", "pod", *names)
        night.wait_for_pods()
        night.kubectl("uncordon", other_node(node))


def other_node(node: str) -> str:
    return "node-1" if node == "node-2" else "node-2"


def test_the_manual_leads_to_the_first_picture(machines: Machines, tmp_path_factory: pytest.TempPathFactory) -> None:
    site = Site(machines[0], tmp_path_factory.mktemp("first"))
    site.run("kubectl cordon node-2")
    exposure = take_exposure(1, site.folder / "night")
    *commands, port_forward = (
        line for line in example("First deployment").splitlines() if not line.startswith("docker")
    )
    site.run("\n".join(commands))
    with site.start(f"exec {port_forward}") as tunnel:
        try:
            assert "Forwarding" in tunnel.stdout.readline()
            with httpx.Client(base_url="http://localhost:8080", timeout=60, trust_env=False) as display:
                path = f"/api/exposures/{exposure}"
                wait_until(lambda: '"is_complete":true' in display.get(path).text, "a complete summary")
                assert "0.125" in display.get(f"{path}/verdict").text, "the site's limit"
                assert '"ours"' in display.get(f"{path}/detectors/94").text, "the site's pipeline"
                mosaic = display.get(path).json()["products"]["mosaic"]
                assert display.get(f"/products/{mosaic}").headers["content-type"].startswith("image/")
                display.get(f"{path}/detectors/94/image").raise_for_status()
        finally:
            tunnel.kill()
    assert "Read-only" in site.run(f"kubectl exec rapid-{FIRST} -- touch /raws/new", status=1)
    assert "Read-only" in site.run("kubectl exec deployment/rapid-display -- touch /calibs/new", status=1)
    site.run(f"kubectl exec rapid-{FIRST} -- python -c 'import batoid, confluent_kafka, danish'")
    assert {pod.restarts for pod in site.cluster.pods()} == {0}
    site.run("kubectl delete namespace rapid")


def test_an_upgrade_passes_a_lost_node_and_is_rolled_back_and_repeated(
    first_night: ClusterNight, nodes: dict[str, Node]
) -> None:
    night, url = first_night, first_night.site.environment["RAPID_RESULTS_URL"]
    night.check_results()
    assert needs_migration(url)

    leftover = json.loads(night.kubectl("get", "deployment/rapid-gather", "-o=json").stdout)
    leftover["metadata"] = {"name": "rapid-leftover", "labels": leftover["metadata"]["labels"]}
    leftover["spec"]["replicas"] = 0
    night.kubectl("create", "-f", "-", text=json.dumps(leftover))
    lost = other_node(night.pod("valkey").node)
    move(night, lost, "gather")
    move(night, other_node(lost), FIRST, LAST, BACKLOG, "head", "display", "elastic")
    nodes[lost].switch_off()
    wait_until(lambda: any(map(is_lost, night.site.cluster.pods())), "a pod that cannot end")

    night.begin_to_apply(NEW)
    wait_until(lambda: read_store_revision(url) > RELEASE_REVISIONS["0.10.0"], "the migration")
    night.apply(EARLIER)
    assert needs_migration(url)
    night.check_results()

    night.apply(NEW)
    night.check()
    assert not needs_migration(url)
    night.kubectl("delete", "deployment/rapid-leftover")
    nodes[lost].start()
    wait_until(nodes[lost].is_ready, "the node's return")
    night.wait_for_pods()


def test_a_rolling_restart_in_mid_job(night: ClusterNight) -> None:
    first, last = night.pod(FIRST), night.pod(LAST)
    with night.in_mid_job(LAST):
        restart = night.site.start("rapid cluster restart science")
        night.wait_until_terminating(last)
    wait_for_output(restart)
    assert {first.uid, last.uid}.isdisjoint(night.pod(worker).uid for worker in (FIRST, LAST))
    night.check()
    night.site.run("rapid cluster status")


@pytest.mark.parametrize(
    ("image", "reason"), [(SLOW, "times as long"), (BROKEN, "cannot start")], ids=["slow", "broken"]
)
def test_a_bad_update_is_rolled_back(night: ClusterNight, image: str, reason: str) -> None:
    night.check()  # exposures to compare with
    first = night.pod(FIRST).uid
    assert reason in night.site.run(f"rapid cluster rollout science {image} --exposures 3", status=1)
    assert (night.pod(FIRST).uid, night.pod(LAST).image) == (first, NEW)
    night.check()


def test_a_plugin_is_shipped_during_the_night_and_taken_back(night: ClusterNight) -> None:
    roles = (FIRST, LAST, BACKLOG, "gather", "head")

    night.site.run(f"rapid cluster rollout science {WITH_PLUGIN} --all-roles --exposures 0")
    night.wait_for_pods()
    assert {night.pod(role).image for role in roles} == {WITH_PLUGIN}
    shipped = night.check_next_exposure()
    wait_until(
        lambda: all("persistence_electron" in result.metrics for result in night.read_results(shipped)),
        "the plugin's metric",
    )

    night.site.run(f"rapid cluster rollout science {NEW} --back")
    night.wait_for_pods()
    assert {night.pod(role).image for role in roles} == {NEW}
    assert not any(result.provenance.afterburner for result in night.read_results(night.check_next_exposure()))
    assert all("persistence_electron" in result.metrics for result in night.read_results(shipped))


def test_every_role_and_valkey_are_killed(night: ClusterNight) -> None:
    assert {pod.restarts for pod in night.site.cluster.pods()} == {0}, "no probe has ended a healthy pod"
    with night.in_mid_job(FIRST):
        night.kill(FIRST, "head", "gather", "display", "valkey")
    night.check()


def test_a_lost_node_returns_with_a_job_that_others_have_done(night: ClusterNight, nodes: dict[str, Node]) -> None:
    lost = other_node(night.pod("valkey").node)
    move(night, lost, LAST)
    move(night, other_node(lost), FIRST, BACKLOG, "head", "gather")  # only workers that are not pinned take over
    with night.in_mid_job(LAST), nodes[lost].without_network():
        night.check()
        wait_until(lambda: not nodes[lost].is_ready(), "the node's loss")
    wait_until(nodes[lost].is_ready, "the node's return")
    night.wait_for_pods()
    night.check()


def test_a_lost_node_that_held_valkey_and_the_controller(night: ClusterNight, nodes: dict[str, Node]) -> None:
    lost = night.pod("valkey").node
    move(night, lost, FIRST, "elastic")
    with night.in_mid_job(FIRST):
        nodes[lost].switch_off()
    wait_until(
        lambda: {pod.node for pod in night.site.cluster.list_stateful_pods()} == {other_node(lost)},
        "pods on the other node",
    )
    night.wait_for_pods(except_node=lost)
    night.check()
    nodes[lost].start()
    wait_until(nodes[lost].is_ready, "the node's return")


def test_a_node_is_drained_in_mid_job(night: ClusterNight) -> None:
    last = night.pod(LAST)
    node = last.node
    with night.in_mid_job(LAST):
        drain = night.site.start(f"kubectl cordon {node}; rapid cluster drain rapid-{LAST}")
        night.wait_until_terminating(last)
    wait_for_output(drain)
    night.site.run(f"kubectl drain {node} --delete-emptydir-data")
    night.wait_for_pods()
    assert {pod.node for pod in night.site.cluster.pods()} == {other_node(node)}
    night.check()


def test_on_a_full_node_no_pod_is_preempted(night: ClusterNight) -> None:
    node = night.pod(BACKLOG).node
    night.kubectl("cordon", other_node(node))
    path = "{.items[*].spec.containers[*].resources.requests.cpu}"
    requests = night.kubectl("get", "pods", f"--field-selector=spec.nodeName={node}", f"-o=jsonpath={path}").stdout
    free = 1000 * os.cpu_count() - sum(int(cores.removesuffix("m")) for cores in requests.split())
    container = {"name": "busy", "image": NEW, "command": ["sha256sum", "/dev/zero"]}
    spec = {
        "nodeName": node,
        "containers": [container | {"resources": {"requests": {"cpu": f"{free}m"}}}],
    }
    night.kubectl("run", "busy", f"--image={NEW}", f"--overrides={json.dumps({'spec': spec})}")
    night.kubectl("scale", "deployment/rapid-head", "--replicas=2")
    night.check()
    assert not night.kubectl("get", "events", "--field-selector=reason=Preempted", "-o=name").stdout
    assert night.pod(BACKLOG).node == node
    night.kubectl("delete", "pod", "busy", "--now")
    night.wait_for_pods()
