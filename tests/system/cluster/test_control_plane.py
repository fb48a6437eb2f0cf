"""Manifests, accounts, `rapid cluster` and the elastic controller against a real control plane of Kubernetes."""

import copy
import json
import re
import threading
from collections.abc import Iterator

import pytest
import yaml
from typer.testing import CliRunner

from rapid.cli.cluster import cluster_app
from rapid.errors import NotFoundError, RapidError, RefusedError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.system.camera import load_and_register_camera
from rapid.system.cluster.api import Cluster, EvictionBlockedError, PodReplacedError
from rapid.system.cluster.canary_comparison import CanaryComparison
from rapid.system.cluster.elastic import ScalingPolicy
from rapid.system.cluster.outdated_pods import replace_outdated_pods
from rapid.system.cluster.rollout import (
    choose_canary,
    drain,
    list_followers,
    restart,
    roll_out,
    update_followers,
    wait_until_settled,
)
from rapid.system.cluster.upgrade import FORMATS, ROLES, stop_old_pods
from rapid.system.elastic import run_elastic
from tests.cluster.chart import needs_helm, render_chart
from tests.cluster.control_plane import ADMIN, OBSERVER, OPERATOR, ControlPlane, missing_programs
from tests.cluster.faults import Fault, FaultProxy
from tests.cluster.hollow_node import HollowNode
from tests.cluster.manifests import K8S, OVERLAYS, render
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.slow("a control plane starts in 20 s, and is shared by all tests here")

NAME, BACKLOG = "rapid-worker-science", "rapid-worker-backlog"
SIZES = {NAME: 3, BACKLOG: 1}
CONTROLLERS = ("statefulset", "deployment", "replicaset", "disruption", "serviceaccount", "garbage-collector")
CUSTOM_KINDS = {
    "ScaledObject": "scaledobjects.keda.sh/v1alpha1",
    "PodMonitor": "podmonitors.monitoring.coreos.com/v1",
    "ServiceMonitor": "servicemonitors.monitoring.coreos.com/v1",
    "PrometheusRule": "prometheusrules.monitoring.coreos.com/v1",
}
"""Kinds of KEDA and the Prometheus operator, which an overlay needs to be installed."""

GOOD = CanaryComparison(True, (), 6, 3)
WORSE = CanaryComparison(False, ("psf_fwhm_arcsec is +12.0% off (9 sigma)",), 6, 3)


def make_crd(kind: str, name: str) -> dict:
    """Return a custom resource definition that allows any content."""
    plural, _, group = name.partition("/")[0].partition(".")
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {"name": name.partition("/")[2], "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}"},
        "spec": {
            "group": group, "scope": "Namespaced", "versions": [version],
            "names": {"kind": kind, "plural": plural, "singular": kind.lower()},
        },
    }  # fmt: skip


def render_summit() -> tuple[dict, ...]:
    """Return the objects of the summit, with three science workers, one for backlog and no other pods."""
    objects = copy.deepcopy(render(K8S / "overlays" / "summit"))
    for item in objects:
        if item["kind"] in {"Deployment", "StatefulSet"}:
            item["spec"]["replicas"] = SIZES.get(item["metadata"]["name"], 0)
        if item["metadata"]["name"] == NAME and item["kind"] == "StatefulSet":
            [container] = item["spec"]["template"]["spec"]["containers"]
            next(variable for variable in container["env"] if variable["name"] == "RAPID_PINNED")["value"] = "ordinal/3"
    return objects


@pytest.fixture(scope="module")
def plane(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    if missing := missing_programs():
        pytest.skip(f"there is no {', '.join(missing)}; make test installs what conda-forge has")
    controllers = [f"{name}-controller" for name in CONTROLLERS]
    with ControlPlane(tmp_path_factory.mktemp("plane"), controllers=controllers) as started:
        kinds = [make_crd(*definition) for definition in CUSTOM_KINDS.items()]
        started.kubectl("apply", "-f", "-", text=yaml.safe_dump_all(kinds))
        for name in ("rapid", "trial"):
            started.kubectl("create", "namespace", name)
        started.kubectl("wait", "--for=condition=Established", "crd", "--all", f"--timeout={TIMEOUT_S:g}s")
        started.kubectl(
            "apply", "--server-side", "--validate=strict", "-f", "-", text=yaml.safe_dump_all(render_summit())
        )
        for user in (OBSERVER, OPERATOR):
            started.kubectl("create", "rolebinding", user, f"--role=rapid-{user}", f"--user={user}")
        yield started


@pytest.fixture(scope="module")
def proxy(plane: ControlPlane) -> Iterator[FaultProxy]:
    with FaultProxy(plane) as opened:
        yield opened


@pytest.fixture
def node(plane: ControlPlane) -> Iterator[HollowNode]:
    with HollowNode(plane, broken=["rapid:broken"]) as started:
        wait_until_settled(Cluster("rapid", plane.client()), NAME, timeout_s=TIMEOUT_S)
        yield started


@pytest.fixture
def cluster(plane: ControlPlane) -> Cluster:
    return Cluster("rapid", plane.client())


@pytest.fixture
def faulty(proxy: FaultProxy, plane: ControlPlane) -> Iterator[Cluster]:
    """A client whose requests go through the fault-injecting proxy."""
    proxy.requests.clear()
    yield Cluster("rapid", plane.client(url=proxy.url), attempts=3)
    proxy.faults.clear()


@pytest.fixture
def short_timeout(faulty: Cluster, proxy: FaultProxy, plane: ControlPlane) -> Cluster:
    """A client like `faulty` with a short timeout, for tests that wait for the timeout and do not count attempts."""
    return Cluster("rapid", plane.client(url=proxy.url), request_s=2.0)


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_the_server_accepts_every_overlay(plane: ControlPlane, overlay: str) -> None:
    objects = copy.deepcopy(render(K8S / "overlays" / overlay))
    for item in objects:
        if "namespace" in item["metadata"]:
            item["metadata"]["namespace"] = "trial"
    arguments = ("apply", "--server-side", "--dry-run=server", "--validate=strict", "-f", "-")
    result = plane.kubectl(*arguments, text=yaml.safe_dump_all(objects))
    assert len(result.stdout.splitlines()) == len(objects)
    assert not result.stderr


# Permissions of users and of the controller


def list_allowed(name: str) -> set[tuple[str, str]]:
    """Return what a role allows, as resource and verb."""
    objects = render(K8S / "overlays" / "summit")
    role = next(item for item in objects if item["kind"] == "Role" and item["metadata"]["name"] == name)
    return {(resource, verb) for rule in role["rules"] for resource in rule["resources"] for verb in rule["verbs"]}


def list_requested(plane: ControlPlane, user: str) -> set[tuple[str, str]]:
    """Return the (resource, verb) pairs that a user has requested, from the API server's audit log."""
    events = [json.loads(line) for line in plane.audit.read_text().splitlines()]
    requests = set()
    for event in events:
        if event.get("impersonatedUser", event["user"]).get("username", "").rpartition(":")[2] == user:
            kind = event["objectRef"]
            requests.add(("/".join(filter(None, (kind["resource"], kind.get("subresource")))), event["verb"]))
            assert event["responseStatus"]["code"] != 403, event
    return requests


def test_each_role_allows_what_its_commands_ask_for_and_nothing_else(plane: ControlPlane, node: HollowNode) -> None:
    observer, operator = (Cluster("rapid", plane.client(user)) for user in (OBSERVER, OPERATOR))
    observer.groups()
    observer.pods()
    assert list_requested(plane, OBSERVER) == list_allowed("rapid-observer")

    operator.scale(NAME, 4)
    restart(operator, NAME, restarted_at="2026-11-21T00:00:00+00:00", timeout_s=TIMEOUT_S)
    drain(operator, operator.pods()[:1], timeout_s=TIMEOUT_S, report=lambda _: None)
    operator.scale(NAME, 3)
    head = next(group for group in operator.groups() if group.component == "head")
    operator.set_image(head, head.image)
    wait_until_settled(operator, NAME, timeout_s=TIMEOUT_S)
    assert list_requested(plane, OPERATOR) == list_allowed("rapid-operator")

    with pytest.raises(RefusedError, match=r"403.*rapid-operator"):
        Cluster("rapid", plane.client("observer")).scale(NAME, 2)
    with pytest.raises(RefusedError, match=r"401.*log in again"):
        Cluster("rapid", plane.client("nobody")).groups()


def set_budget(plane: ControlPlane, n_pods: int, *, n_unready: int = 0) -> None:
    """Give the science workers a new disruption budget, and wait until it applies."""
    # A hollow pod can be replaced before the budget sees it leave. The old budget would miss it for two minutes.
    budget = next(
        item for item in render_summit() if item["kind"] == "PodDisruptionBudget" and item["metadata"]["name"] == NAME
    )
    budget["spec"]["maxUnavailable"] = n_pods
    plane.kubectl("replace", "--force", "-f", "-", text=yaml.safe_dump(budget))
    condition = f"--for=jsonpath={{.status.disruptionsAllowed}}={n_pods - n_unready}"
    plane.kubectl("wait", condition, f"pdb/{NAME}", f"--timeout={TIMEOUT_S:g}s")


def check_that_an_update_proceeds_only_within_the_budget(plane: ControlPlane, controller: Cluster) -> None:
    """The StatefulSet itself stops at the first pod of a broken version."""
    cluster, messages = Cluster("rapid", plane.client()), list[str]()
    image = cluster.group(NAME).image
    cluster.set_version(NAME, image="rapid:broken")
    cluster.wait_for(lambda pods, _: any(pod.reason for pod in pods), timeout_s=TIMEOUT_S, what="a failing pod")
    set_budget(plane, 2, n_unready=1)

    replace_outdated_pods(controller, dry_run=False, report=messages.append)
    assert messages == [f"{NAME}: evicted 1 of 2 outdated pods"]
    assert next(pod.image for pod in cluster.pods() if pod.name == f"{NAME}-0") == image

    cluster.set_version(NAME, image=image)
    wait_until_settled(cluster, NAME, timeout_s=TIMEOUT_S)
    set_budget(plane, 1)


def test_the_controller_scales_up_for_a_backlog_within_its_permissions(
    plane: ControlPlane, node: HollowNode, tmp_path: object
) -> None:
    cluster, messages = Cluster("rapid", plane.client(account="rapid-elastic")), list[str]()
    policy = ScalingPolicy(group=BACKLOG, pools=("science", "build"), max_workers=4, drain_s=1e-6)
    with serve_valkey(tmp_path) as valkey, JobQueue(valkey.url, "LSSTCam") as job_queue:
        for number in (1, 2, 3):
            raws = {detector: f"/raws/{number}/{detector}.fits" for detector in range(9)}
            key = BatchKey(exposure_id=2026112000000 + number, pipeline="quicklook")
            job_queue.post(
                BatchSpec(key=key, camera="LSSTCam", image_type="science", expected=frozenset(raws), raws=raws)
            )
        result = job_queue.claim(WorkerSpec(worker_id="w0"))
        claimed_ms = job_queue.now_ms()
        while job_queue.now_ms() == claimed_ms:  # jobs that take no millisecond need no workers
            pass
        job_queue.complete(result, {})
        run_elastic(
            cluster, job_queue, [policy], interval_s=1, dry_run=False, once=True, stop=threading.Event(), report=messages.append
        )  # fmt: skip
    assert f"{BACKLOG}: 1 -> 4: 18 jobs of backlog" in messages[0]
    # As if its node were lost.
    cluster.remove(next(pod for pod in cluster.list_stateful_pods() if pod.group == BACKLOG))
    wait_until_settled(Cluster("rapid", plane.client()), BACKLOG, timeout_s=TIMEOUT_S)
    check_that_an_update_proceeds_only_within_the_budget(plane, cluster)
    assert list_requested(plane, "rapid-elastic") == list_allowed("rapid-elastic")


@needs_helm
def test_the_scheduler_evicts_no_other_pod_for_ours_but_ours_for_the_observatory(plane: ControlPlane) -> None:
    """A real scheduler places the pods that name it on one node, which has room for one of them."""

    def create(*objects: dict) -> None:
        plane.kubectl("apply", "--namespace=trial", "-f", "-", text=yaml.safe_dump_all(objects))

    def make_pod(name: str, priority_class: str = "") -> dict:
        container = {"name": "main", "image": "none"}
        spec = {"schedulerName": "trial", "priorityClassName": priority_class, "containers": [container]}
        spec |= {"tolerations": [{"operator": "Exists"}], "terminationGracePeriodSeconds": 0}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}

    def wait_for(name: str, condition: str) -> None:
        plane.kubectl("wait", "--namespace=trial", f"pod/{name}", f"--for={condition}", f"--timeout={TIMEOUT_S:g}s")

    eager = "--set=shadow=true,priorities.current=100000,priorities.preempt=true"
    classes = [item for item in (*render_chart(), *render_chart(eager)) if item["kind"] == "PriorityClass"]
    names = sorted({item["metadata"]["name"] for item in classes})
    create(
        *classes,
        {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "full"}, "status": {"capacity": {"pods": "1"}}},
    )
    configuration = {
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        "clientConnection": {"kubeconfig": str(plane.kubeconfig(ADMIN))},
        "leaderElection": {"leaderElect": False},
        "profiles": [{"schedulerName": "trial"}],
    }
    (path := plane.folder / "scheduler.json").write_text(json.dumps(configuration))
    plane.run("kube-scheduler", f"--config={path}", "--secure-port=0")
    create(make_pod("shadow", "rapid-current-minus-1"))
    wait_for("shadow", "condition=PodScheduled")
    create(make_pod("mount"))
    wait_for("mount", "condition=PodScheduled")
    create(*(make_pod(name, name) for name in names))
    for name in names:
        wait_for(name, "condition=PodScheduled=false")
    pods = json.loads(plane.kubectl("get", "pods", "--namespace=trial", "-o=json").stdout)["items"]
    assert [pod["metadata"]["name"] for pod in pods if pod["spec"].get("nodeName")] == ["mount"]
    assert not any(pod["status"].get("nominatedNodeName") for pod in pods if pod["metadata"]["name"] in names)


def test_an_apply_names_who_has_changed_a_size_or_an_image(plane: ControlPlane, cluster: Cluster) -> None:
    workers = next(
        item for item in render_summit() if item["kind"] == "StatefulSet" and item["metadata"]["name"] == NAME
    )
    cluster.scale(NAME, 2)
    cluster.set_version(NAME, image="rapid:conflict")
    refused = plane.kubectl("apply", "--server-side", "-f", "-", text=yaml.safe_dump(workers), check=False)
    assert refused.returncode != 0
    assert 'conflicts with "rapid"' in refused.stderr
    assert ".spec.replicas" in refused.stderr
    assert "OpenAPI" not in refused.stderr
    plane.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", text=yaml.safe_dump(workers))
    assert cluster.size(NAME) == 3


# Restart, drain, update


@pytest.mark.parametrize("comparison", [GOOD, None], ids=["as good as before", "not compared"])
def test_a_good_version_goes_to_one_raft_then_to_all(
    cluster: Cluster, node: HollowNode, comparison: CanaryComparison | None
) -> None:
    group, messages, observed = cluster.group(NAME), list[str](), list[object]()
    canary = choose_canary(group, load_and_register_camera("LSSTCam"))
    image = f"rapid:{'compared' if comparison else 'alone'}"

    def observe(detectors: frozenset[int]) -> CanaryComparison | None:
        observed.append((detectors, {pod.name: pod.image for pod in cluster.pods() if pod.group == NAME}))
        return comparison

    result = roll_out(cluster, group, image, canary, observe, timeout_s=TIMEOUT_S, report=messages.append)
    assert result.is_done
    [(detectors, images)] = observed
    assert set(range(180, 189)) <= detectors
    assert images == {f"{NAME}-0": group.image, f"{NAME}-1": group.image, f"{NAME}-2": image}
    assert {pod.image for pod in cluster.pods() if pod.group == NAME} == {image}
    assert cluster.group(NAME).partition == 0
    assert ("as well as before" in messages[-1]) is (comparison is not None)


@pytest.mark.parametrize("how", ["worse", "never ready", "Redis down"])
def test_a_bad_version_is_rolled_back_and_never_gets_past_the_canary(
    cluster: Cluster, node: HollowNode, how: str
) -> None:
    def observe(_detectors: frozenset[int]) -> CanaryComparison:
        if how == "Redis down":
            raise StoreError("Redis is down")
        return WORSE

    group = cluster.group(NAME)
    canary = choose_canary(group, load_and_register_camera("LSSTCam"))
    image = "rapid:broken" if how == "never ready" else "rapid:bad"
    seen = len(node.images)
    result = roll_out(cluster, group, image, canary, observe, timeout_s=TIMEOUT_S, report=lambda _: None)
    assert not result.is_done
    assert {"worse": "12.0%", "never ready": "cannot start", "Redis down": "down"}[how] in result.reason
    assert {images.get(f"{NAME}-{n}", group.image) for images in node.images[seen:] for n in (0, 1)} == {group.image}
    assert {pod.image for pod in cluster.pods() if pod.group == NAME} == {group.image}


@pytest.mark.parametrize("image", ["rapid:with-plugin", "rapid:broken"])
def test_a_plugin_reaches_every_role_or_none(cluster: Cluster, node: HollowNode, image: str) -> None:
    first = next(group for group in cluster.groups() if group.component == "gather")  # Other tests update the workers.
    followers = list_followers(cluster, first)
    assert {"publish", "worker"} < {group.component for group in followers}
    assert followers[-1].component == "head"

    followers.sort(key=lambda group: group.name == BACKLOG)  # It alone has pods here, and so fails after all others.
    result = update_followers(cluster, [first], followers, image, timeout_s=TIMEOUT_S, report=lambda _: None)
    assert result.is_done is (image != "rapid:broken")
    names = {group.name for group in followers}
    expected = {image if result.is_done else first.image}
    assert {group.image for group in cluster.groups() if group.name in names} == expected
    assert {pod.image for pod in cluster.pods() if pod.group == BACKLOG} == expected

    assert update_followers(
        cluster, [first], followers, first.image, timeout_s=TIMEOUT_S, report=lambda _: None
    ).is_done


def test_a_failing_pod_reports_its_reason(cluster: Cluster, node: HollowNode) -> None:
    image = cluster.group(BACKLOG).image
    cluster.set_version(BACKLOG, image="rapid:broken")
    cluster.wait_for(
        lambda pods, _: any(pod.reason == "ImagePullBackOff" for pod in pods), timeout_s=TIMEOUT_S, what="a failing pod"
    )
    cluster.set_version(BACKLOG, image=image)
    wait_until_settled(cluster, BACKLOG, timeout_s=TIMEOUT_S)


def test_a_drain_continues_as_soon_as_the_budget_allows_it(
    plane: ControlPlane, cluster: Cluster, node: HollowNode
) -> None:
    messages: list[str] = []

    def report(text: str) -> None:
        messages.append(text)
        if "waits" in text:
            set_budget(plane, len(pods))

    pods = [pod for pod in cluster.pods() if pod.group == NAME][:2]
    set_budget(plane, 0)
    with pytest.raises(EvictionBlockedError, match="disruption budget"):
        cluster.evict(pods[0])
    with pytest.raises(RefusedError, match=f"{pods[0].name} cannot be evicted: Cannot evict"):
        drain(cluster, pods[:1], timeout_s=1, report=lambda _: None)
    drain(cluster, pods, timeout_s=TIMEOUT_S, report=report)
    assert "disruption budget" in messages[0]
    assert sorted(text for text in messages if "is evicted" in text) == [f"{pod.name} is evicted" for pod in pods]
    wait_until_settled(cluster, NAME, timeout_s=TIMEOUT_S)
    set_budget(plane, 3)
    with pytest.raises(PodReplacedError, match="UID"):
        cluster.evict(pods[0])


# Faults


@pytest.mark.parametrize("status", [409, 429, 500, 503])
def test_a_transient_error_is_retried(faulty: Cluster, proxy: FaultProxy, status: int) -> None:
    proxy.faults.append(Fault("/scale", status, n=2))
    faulty.scale(BACKLOG, 2)
    assert faulty.size(BACKLOG) == 2


@pytest.mark.parametrize(
    ("status", "error", "n"), [(409, RefusedError, 3), (429, RefusedError, 3), (500, StoreError, 3), (400, RefusedError, 1)]
)  # fmt: skip
def test_a_persistent_error_is_raised_after_bounded_attempts(
    faulty: Cluster, proxy: FaultProxy, status: int, error: type[RapidError], n: int
) -> None:
    proxy.faults.append(Fault("/scale", status, n=100))
    with pytest.raises(error, match="ordered by the test"):
        faulty.scale(BACKLOG, 2)
    assert len(proxy.requests) == n


def test_a_request_that_times_out_is_retried(short_timeout: Cluster, proxy: FaultProxy) -> None:
    proxy.faults.append(Fault("/scale", 0))
    short_timeout.scale(BACKLOG, 3)
    assert short_timeout.size(BACKLOG) == 3


def test_a_missing_object_is_reported_without_a_retry(faulty: Cluster, proxy: FaultProxy) -> None:
    with pytest.raises(NotFoundError, match=r"namespace rapid has no statefulsets\S* nope"):
        faulty.size("nope")
    assert len(proxy.requests) == 1


def test_waiting_wakes_on_a_change_and_survives_ended_and_outdated_watches(
    short_timeout: Cluster, proxy: FaultProxy
) -> None:
    short_timeout.scale(BACKLOG, 1)
    proxy.faults += [Fault("watch=True", 500), Fault("watch=True", 410)]
    counts: list[int] = []

    def condition(pods: list, _groups: list) -> bool:
        counts.append(len([pod for pod in pods if pod.group == BACKLOG]))
        if len(counts) == 3:
            short_timeout.scale(BACKLOG, 2)
        return counts[-1] == 2 and len(counts) > 3

    short_timeout.wait_for(condition, timeout_s=TIMEOUT_S, what="a second pod")
    with pytest.raises(StoreError, match="a miracle: not within 1 s"):
        short_timeout.wait_for(lambda *_: False, timeout_s=1.0, what="a miracle")


# The commands


def run(*arguments: str) -> tuple[int, str]:
    """Run a command. Return its exit status, and its output or error message."""
    result = CliRunner().invoke(cluster_app, arguments)
    if isinstance(result.exception, RapidError):
        return 1, result.exception.message
    assert result.exception is None or isinstance(result.exception, SystemExit), result.exception
    return result.exit_code, result.output


@pytest.fixture
def operator(plane: ControlPlane, monkeypatch: pytest.MonkeyPatch) -> None:
    # KUBECONFIG is read when the client is imported, which was long ago.
    monkeypatch.setattr("kubernetes.config.kube_config.KUBE_CONFIG_DEFAULT_LOCATION", str(plane.kubeconfig(OPERATOR)))
    monkeypatch.setenv("RAPID_CAMERA", "LSSTComCam")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("scale nope 3", "nope does not exist; the groups are rapid-display, rapid-elastic"),
        ("scale head 3", "rapid-head is a Deployment; worker groups are StatefulSets"),
        ("restart head", "rapid-head is a Deployment; worker groups are StatefulSets"),
        ("drain", "specify pods, or one node with --node"),
        ("drain rapid-worker-science-0 --node node-1", "specify pods, or one node with --node"),
        ("drain rapid-worker-science-7", "no such pod: rapid-worker-science-7"),
        ("drain --node nope", "no such pod: on node nope"),
        ("rollout backlog ghcr.io/rapid-analysis/rapid:0.11.0", "already has ghcr.io/rapid-analysis/rapid:0.11.0; to restart"),
        ("rollout nope rapid:2", "nope does not exist; the groups are"),
        ("rollout backlog rapid\t2", "is not the name of an image"),
    ],
)  # fmt: skip
def test_an_impossible_command_is_refused_with_its_reason(
    operator: None, cluster: Cluster, arguments: str, message: str
) -> None:
    before = [(group.name, group.generation) for group in cluster.groups()]
    status, output = run(*arguments.split(" "))
    assert status != 0
    assert message in re.sub(r"\s+", " ", output)
    assert [(group.name, group.generation) for group in cluster.groups()] == before


def test_a_group_is_scaled_and_updated_by_command(
    operator: None, node: HollowNode, cluster: Cluster, tmp_path: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("RAPID_RESULTS_URL", f"{tmp_path}/results.sqlite")
    cluster.scale(BACKLOG, 1)
    assert run("scale", "backlog", "2") == (0, f"{BACKLOG}: 1 -> 2\n")
    assert cluster.size(BACKLOG) == 2
    status, output = run("rollout", "backlog", "rapid:typed", "--exposures", "0")
    assert status == 0
    assert "were not compared" in output
    assert {pod.image for pod in cluster.pods() if pod.group == BACKLOG} == {"rapid:typed"}


# Upgrades that change a format

UPGRADED_SIZES = {"rapid-head": 2, "rapid-gather": 1, "rapid-valkey": 1, **SIZES}


def apply_version(plane: ControlPlane, image: str, *, is_old: bool, only: str = "") -> None:
    """Apply the summit's workloads with an image. Those of an old version lack the label of the formats."""
    workloads = [item for item in render_summit() if item["kind"] in {"Deployment", "StatefulSet"}]
    for item in workloads:
        item["spec"]["replicas"] = UPGRADED_SIZES.get(item["metadata"]["name"], 0)
        template = item["spec"]["template"]
        if template["metadata"]["labels"]["app.kubernetes.io/component"] in ROLES:
            template["spec"]["containers"][0]["image"] = image
            if is_old:
                del template["metadata"]["labels"]["rapid/formats"]
    chosen = [item for item in workloads if only in {"", item["metadata"]["name"]}]
    plane.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", text=yaml.safe_dump_all(chosen))


def test_a_new_head_stops_all_old_roles_while_no_new_one_is_ready(plane: ControlPlane, cluster: Cluster) -> None:
    head = Cluster("rapid", plane.client(account="rapid-head"))
    n_pods = sum(UPGRADED_SIZES.values()) - UPGRADED_SIZES["rapid-valkey"]

    def list_roles() -> list[tuple[str, str]]:
        return [(pod.image, pod.formats) for pod in cluster.pods() if pod.component in ROLES]

    # New pods wait for the migration, so a rolling update alone would never end.
    with HollowNode(plane, broken=["rapid:new"]):
        apply_version(plane, "rapid:old", is_old=True)
        wait_until(lambda: list_roles() == [("rapid:old", "")] * n_pods, "the old version runs")
        old_uids = {pod.uid for pod in cluster.pods()}
        valkey = wait_until(lambda: [pod.uid for pod in cluster.list_stateful_pods() if pod.component == "valkey"])

        apply_version(plane, "rapid:new", is_old=False, only="rapid-head")
        with pytest.raises(
            StoreError, match=r"all roles need this version's image.*waiting for Deployment rapid-gather"
        ):
            stop_old_pods(head, timeout_s=0.5, report=print)
        assert old_uids <= {pod.uid for pod in cluster.pods()}

        apply_version(plane, "rapid:new", is_old=False, only=BACKLOG)
        wait_until(lambda: any(pod.group == BACKLOG and pod.image == "rapid:new" for pod in cluster.pods()))
        with pytest.raises(StoreError, match="waiting for Deployment rapid-gather"):
            stop_old_pods(head, timeout_s=0.5, report=print)

        apply_version(plane, "rapid:new", is_old=False)
        stop_old_pods(head, timeout_s=TIMEOUT_S, report=print)
        assert set(list_roles()) <= {("rapid:new", FORMATS)}
        wait_until(lambda: list_roles() == [("rapid:new", FORMATS)] * n_pods, "all groups have their sizes again")

        assert valkey == [pod.uid for pod in cluster.list_stateful_pods() if pod.component == "valkey"]
        assert list_requested(plane, "rapid-head") == list_allowed("rapid-upgrade")

    with HollowNode(plane):
        plane.kubectl(
            "apply", "--server-side", "--force-conflicts", "-f", "-", text=yaml.safe_dump_all(render_summit())
        )
        plane.kubectl("delete", "pods", "--all")
