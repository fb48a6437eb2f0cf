"""The Helm chart: valid, the source of the Kustomize overlays, and at the summit in step with Phalanx and our settings."""

import asyncio
import contextlib
import json
import os
import re
import sys
from collections import Counter
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

import jsonschema
import kubernetes_validate
import pytest
import redis
import yaml
from k8s.generate import list_arguments, make_files
from kubernetes.utils import parse_quantity
from typer.testing import CliRunner

from payloads.lsst_pipeline.butler_payload import ButlerPipelineConfig
from rapid.base.http.access import Access, AccessSettings
from rapid.cli import app
from rapid.client import RapidClient
from rapid.config import read_table, unknown_variables
from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.camera.store import load_camera
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.definitions.patterns.worker_pinning import pinned_detectors
from rapid.definitions.pipeline.store import PACKAGED, load_pipeline_registry
from rapid.job_queue.valkey import free_port
from rapid.outside.kafka.models import parse_kafka
from rapid.outside.kafka.subscription import Subscription
from rapid.outside.telemetry.models import TelemetryConfig
from rapid.system.adapters.registry import list_duties
from rapid.system.adapters.selection import select_adapters
from rapid.system.cluster.elastic import ScalingPolicy
from rapid.system.elastic import read_policies
from rapid.system.role_settings import get_settings_class
from rapid.system.settings import RoleSettings, make_settings
from tests.cluster.chart import (
    CHART,
    LATISS,
    LATISS_AS_GUEST,
    SUMMIT,
    VAULT,
    helm,
    make_secrets,
    needs_helm,
    read_script_url,
    render_chart,
)
from tests.cluster.manifests import K8S, OVERLAYS, list_pods, needs_kubectl, render
from tests.support.failover import run_server
from tests.support.fork_server import ForkedProcess
from tests.support.head.real_ocps import SalIndex, start_ocps
from tests.support.neighbours import needs
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = needs_helm

DEFINITIONS = {
    "GafaelfawrIngress": ("PHALANX_CHECKOUT", "applications/gafaelfawr/crds/ingress.yaml"),
    "VaultSecret": ("VAULT_OPERATOR_CHECKOUT", "charts/vault-secrets-operator/crds/ricoberger.de_vaultsecrets.yaml"),
    "KafkaUser": ("STRIMZI_CHECKOUT", "install/user-operator/04-Crd-kafkauser.yaml"),
    "Pooler": ("CLOUDNATIVE_PG_CHECKOUT", "config/crd/bases/postgresql.cnpg.io_poolers.yaml"),
    "ScaledObject": ("KEDA_CHECKOUT", "config/crd/bases/keda.sh_scaledobjects.yaml"),
} | {
    kind: (
        "PROMETHEUS_OPERATOR_CHECKOUT",
        f"example/prometheus-operator-crd/monitoring.coreos.com_{kind.lower()}s.yaml",
    )
    for kind in ("PodMonitor", "ServiceMonitor", "PrometheusRule")
}
"""Where each custom resource is defined. Strimzi must be older than 1.0, as at the summit; 48c3632a39 will do."""


POLICY = "scalingPolicies[0].group=rapid-worker-backlog,scalingPolicies[0].pools={science}"


def find(objects, kind: str, name: str) -> list[dict]:
    return [item for item in objects if (item["kind"], item["metadata"]["name"]) == (kind, name)]


def normalise(value: Any, key: str = "") -> Any:
    """Return a part of an object without what only one of the two tools adds, and with named lists as mappings."""
    if isinstance(value, dict):
        parts = {name: normalise(item, name) for name, item in value.items() if name != "checksum/settings"}
        return {name: part for name, part in parts.items() if (name, part) != ("annotations", {})}
    if key in {"env", "volumes", "volumeMounts"}:
        return {item["name"]: normalise(item) for item in value}
    if isinstance(value, list):
        return [normalise(item) for item in value]
    return re.sub(r"^(rapid-settings)-\w{10}$", r"\1", value) if key == "name" else value


def index(objects) -> dict[tuple[str, str], Any]:
    indexed = {}
    for item in map(normalise, objects):
        metadata = item.pop("metadata")
        labels = metadata.get("labels", {}).items()
        is_workload = item["kind"] in {"Deployment", "StatefulSet"}
        item["labels"] = {name: value for name, value in labels if is_workload or value != "rapid"}
        indexed[item["kind"], metadata["name"]] = item
    return indexed


@pytest.mark.parametrize("arguments", [(), SUMMIT, LATISS], ids=["small", "summit", "latiss"])
def test_the_chart_passes_the_linter(arguments):
    process = helm("lint", "--strict", str(CHART), *arguments)
    assert process.returncode == 0, process.stdout


def test_the_kustomize_folders_are_generated_from_the_chart():
    files = make_files()
    assert [path for path, text in files.items() if path.read_text() != text] == [], "run `make manifests`"
    assert {*K8S.rglob("kustomization.yaml"), *K8S.rglob("objects.yaml")} <= files.keys()


@needs_kubectl
@pytest.mark.parametrize("overlay", OVERLAYS)
def test_each_overlay_has_the_objects_of_the_chart(overlay):
    objects = render(K8S / "overlays" / overlay)
    ours, charts = index(objects), index(render_chart(*list_arguments(overlay)))
    assert ours.keys() == charts.keys()
    for key, item in charts.items():
        assert ours[key] == item, key


def test_what_only_the_summit_has_is_strictly_valid():
    shared = {json.dumps(item) for item in render_chart()}
    for item in render_chart(*SUMMIT):
        if item["kind"] not in DEFINITIONS and json.dumps(item) not in shared:
            kubernetes_validate.validate(item, "1.33", strict=True)


def forbid_unknown_fields(schema: dict) -> dict:
    """Return a custom resource's schema, changed to refuse the fields that the API server would drop."""
    strict = dict(schema)
    if "items" in schema:
        strict["items"] = forbid_unknown_fields(schema["items"])
    if "properties" in schema:
        strict["properties"] = {name: forbid_unknown_fields(part) for name, part in schema["properties"].items()}
        strict.setdefault("additionalProperties", schema.get("x-kubernetes-preserve-unknown-fields", False))
    return strict


@pytest.mark.parametrize("kind", [pytest.param(kind, marks=needs(place[0])) for kind, place in DEFINITIONS.items()])
def test_custom_resources_match_their_real_definitions(kind):
    variable, path = DEFINITIONS[kind]
    definition = yaml.load(Path(os.environ[variable], path).read_text(), yaml.CSafeLoader)["spec"]
    versions = {f"{definition['group']}/{version['name']}": version for version in definition["versions"]}
    items = [item for item in render_chart(*SUMMIT, "--set=monitoring=true,autoscaler=keda") if item["kind"] == kind]
    assert items
    for item in items:
        schema = forbid_unknown_fields(versions[item["apiVersion"]]["schema"]["openAPIV3Schema"])
        content = {name: value for name, value in item.items() if name not in {"apiVersion", "kind", "metadata"}}
        schema["required"] = [name for name in schema.get("required", []) if name != "metadata"]
        jsonschema.Draft4Validator(schema).validate(content)


@needs("PHALANX_CHECKOUT")
def test_the_list_of_secrets_has_the_format_of_phalanx():
    schema = json.loads(Path(os.environ["PHALANX_CHECKOUT"], "docs/extras/schemas/secrets.json").read_text())
    jsonschema.validate(yaml.safe_load((CHART / "secrets.yaml").read_text()), schema)


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("roles.haed.replicas=2", "haed"),
        ("settings.RAPID_DRIAN_S=30", "did you mean RAPID_DRAIN_S"),
        ("settings.RAPID_LEAD_TTL_S=30", "rename RAPID_LEAD_TTL_S to RAPID_LEADER_LEASE_S"),
        ("settings.RAPID_TOKENS_FILE=/x", "did you mean RAPID_TOKEN"),
        ("workers.science.pools={sceince}", "did you mean science"),
        ("scalingPolicies[0].group=rapid-worker-backlog,scalingPolicies[0].pools={biuld}", "did you mean build"),
        (f"{POLICY},scalingPolicies[0].min_workers=9,scalingPolicies[0].max_workers=8", "greater than max_workers"),
        (f"{POLICY},scalingPolicies[0].min_workers=51", "greater than max_workers"),
        (r"quota.request\.cpu=1", "request.cpu"),
        ("workers.science.replicas=null", "needs replicas"),
        ("singleFrame.enabled=true,singleFrame.pipeline=", "singleFrame.pipeline must be set"),
        ("pooler.cluster=", "must be set"),
        ("pooler.address=10.43.0", "address"),
        ("files.pipelines.mine=pipelines: [", "mine is not valid YAML"),
        ("workers.science.resources.requests.memroy=1Gi", "memroy"),
        ("telemetry.usr=x", "usr"),
        ("priorities.backlog=5", "must not be above"),
        ("valkey.maxMemory=1.5Gi", "at most 1433Mi"),
        ("valkey.resources.limits.memory=1Gi", "at most 716Mi"),
        ("valkey.maxMemory=700mb", "maxMemory"),
        ("valkey.maxMemory=0Mi", "maxMemory"),
        ("volumes.calibs.path=null", "path"),
        ("tolerations[0].efect=NoSchedule", "efect"),
        ("duties={aos}", "active_optics"),
        ("shadow=false,duties={consdb}", "duties needs shadow"),
        ("roles.publish.replicas=0", "needs roles.publish.replicas"),
        ("maxBacklogWorkers=9", "needs autoscaler: hpa or keda"),
        ("singleFrame.enabled=true,quota.requests\\.memory=9000Gi", "raise requests.memory there too"),
        ("settings.RAPID_SHADOW=true", "RAPID_SHADOW"),
        ("gafaelfawr.steerScope=read:image", "must differ"),
        ("vault.enabled=false", "needs vault.enabled"),
        ("shadow=true,neighbours.aliasNamespace=rapid", "another namespace"),
    ],
)
def test_wrong_values_are_refused(value, message):
    process = helm("template", str(CHART), "--namespace=rapid", *SUMMIT, f"--set={value}")
    assert process.returncode
    assert message in process.stderr


@pytest.mark.parametrize("name", ["RAPID_NOTIFY", "RAPID_NOTIFY_FILE", "RAPID_ALERTS"])
def test_receivers_without_a_publisher_are_refused(name):
    process = helm("template", str(CHART), f"--set=settings.{name}=/site/alerts/file")
    assert f"settings.{name} needs roles.publish.replicas" in process.stderr
    assert render_chart(f"--set=settings.{name}=/site/alerts/file,roles.publish.replicas=1")


def test_the_settings_and_pools_of_plugins_are_accepted():
    assert render_chart("--set=settings.RAPID_OUR_PLUGIN=1,settings.RAPID_LEADER_LEASE_S=3,workers.science.pools={gpu}")


def test_the_schema_has_our_duties_and_keys():
    schema = json.loads((CHART / "values.schema.json").read_text())
    assert set(schema["properties"]["duties"]["items"]["enum"]) == set(list_duties())
    policy, telemetry = schema["properties"]["scalingPolicies"]["items"], schema["properties"]["telemetry"]
    assert set(policy["propertyNames"]["enum"]) == set(ScalingPolicy.model_fields)
    assert set(telemetry["propertyNames"]["enum"]) == set(TelemetryConfig.model_fields) - {"password"}


@pytest.mark.parametrize("arguments", [SUMMIT, LATISS, LATISS_AS_GUEST], ids=["lsstcam", "latiss", "guest"])
def test_vault_provides_every_secret_that_the_pods_of_the_summit_need(arguments):
    objects = render_chart(*arguments)
    secrets = make_secrets(objects)
    assert "{%" not in json.dumps(secrets)
    for name, pod in list_pods(objects):
        assert {entry["name"] for entry in pod["imagePullSecrets"]} <= secrets.keys(), name
        for secret in (volume["secret"] for volume in pod["volumes"] if "secret" in volume):
            if not secret.get("optional"):
                assert {item["key"] for item in secret.get("items", [])} <= secrets[secret["secretName"]].keys(), name
        for container in (*pod["containers"], *pod.get("initContainers", [])):
            volumes = {volume["name"] for volume in pod["volumes"]} | {"data"}
            assert {mount["name"] for mount in container["volumeMounts"]} <= volumes, name


@pytest.fixture
def read_settings(monkeypatch):
    """Return a function that gives the settings which a pod finds in its variables."""
    monkeypatch.setenv(READ_ONLY_BUTLER_VARIABLE, "")

    def read(objects, pod_name: str) -> RoleSettings:
        (shared,), secrets = find(objects, "ConfigMap", "rapid-settings"), make_secrets(objects)
        variables = dict(shared["data"])
        for entry in dict(list_pods(objects))[pod_name]["containers"][0]["env"]:
            if reference := entry.get("valueFrom", {}).get("secretKeyRef"):
                variables[entry["name"]] = secrets[reference["name"]][reference["key"]]
            elif "value" in entry and not entry["value"].startswith(("/run/", "/site/")):  # these are in the pod
                variables[entry["name"]] = entry["value"]
        assert unknown_variables(get_settings_class(), environment=variables) == []
        with monkeypatch.context() as patch:
            for name, value in variables.items():
                patch.setenv(name, value)
            return make_settings(inherit_from_running_system=False)

    return read


def test_the_roles_of_the_summit_accept_their_settings(read_settings):
    objects = render_chart(*SUMMIT)
    head, publish, display = (read_settings(objects, f"rapid-{role}") for role in ("head", "publish", "display"))
    assert all((publish.publish_aos, publish.publish_consdb, publish.publish_rubintv))
    assert (len(head.raw_locations), head.oldest_night) == (2, "current")
    assert "admin" not in display.proxy_scope["scope"]
    assert publish.publish_sasquatch["namespace"].startswith("lsst.dm.")
    telemetry = read_table(TelemetryConfig, publish.telemetry, field="telemetry")
    assert telemetry.password.get_secret_value() == VAULT["efd-password"]

    (ingress,) = find(objects, "GafaelfawrIngress", "rapid")
    Access(AccessSettings(**{name: getattr(display, name) for name in AccessSettings.model_fields}))
    assert ingress["config"]["delegate"]["internal"]["scopes"] == [display.proxy_scope["scope"]]
    assert display.proxy_scope["scope"] not in ingress["config"]["scopes"]["all"]
    assert display.base_path == ingress["template"]["spec"]["rules"][0]["http"]["paths"][0]["path"]

    kafka, (user,) = parse_kafka(head.kafka), find(objects, "KafkaUser", "rapid")
    readable = {rule["resource"]["name"] for rule in user["spec"]["authorization"]["acls"]}
    assert readable == {f"{kafka.group}.", *kafka.notifications, *kafka.visits, *kafka.canceled}
    unused_port = kafka.model_copy(update={"servers": f"127.0.0.1:{free_port()}"})
    Subscription(unused_port, kafka.notifications, group="test").close()  # the library knows the login's options


def test_the_wavefront_pipelines_of_the_summit_load_and_get_their_cores(tmp_path):
    objects = render_chart(*SUMMIT)
    (files,) = find(objects, "ConfigMap", "rapid-pipelines")
    (tmp_path / "wavefront.yaml").write_text(files["data"]["wavefront.yaml"])
    registry = load_pipeline_registry([tmp_path])
    for name, group in (("wavefront", "wavefront"), ("wavefront_fam", "science")):
        pipeline, (worker,) = registry.get(name), dict(list_pods(objects))[f"rapid-worker-{group}"]["containers"]
        assert (pipeline.pool, pipeline.urgent) == (group, name == "wavefront_fam")
        (step,) = pipeline.steps
        config = ButlerPipelineConfig.model_validate(step.config)
        assert config.n_cores == int(parse_quantity(worker["resources"]["requests"]["cpu"]))
        assert config.output_chain == "LSSTCam/runs/quickLook"


def test_a_sync_leaves_the_size_of_an_autoscaled_group_alone(tmp_path):
    objects = render_chart(*SUMMIT)
    (scaling,) = find(objects, "ConfigMap", "rapid-scaling")
    (tmp_path / "policies.yaml").write_text(scaling["data"]["policies.yaml"])
    scaled = {policy.group for policy in read_policies(tmp_path / "policies.yaml")}
    groups = {item["metadata"]["name"]: item["spec"] for item in objects if item["kind"] == "StatefulSet"}
    assert scaled == {name for name, spec in groups.items() if "replicas" not in spec} == {"rapid-worker-backlog"}
    assert "--policy=/site/scaling/policies.yaml" in dict(list_pods(objects))["rapid-elastic"]["containers"][0]["args"]


@pytest.mark.parametrize(
    ("name", "n_pods", "n_cores", "requested", "limit"),
    [
        ("rapid-worker-wavefront", 32, "4.2", "4G", "8G"),
        ("rapid-worker-guider", 8, "1", "6G", "8G"),
        ("rapid-gather", 4, "1", "4G", "10G"),
    ],
)
def test_the_summit_has_the_resources_of_the_present_system(name, n_pods, n_cores, requested, limit):
    """The numbers are those of applications/rapid-analysis/values-summit.yaml in Phalanx (650a0ef2c)."""
    objects = render_chart(*SUMMIT)
    (group,) = find(objects, "StatefulSet", name) + find(objects, "Deployment", name)
    resources = dict(list_pods(objects))[name]["containers"][0]["resources"]
    assert group["spec"]["replicas"] >= n_pods
    assert parse_quantity(resources["requests"]["cpu"]) >= parse_quantity(n_cores)
    assert parse_quantity(resources["requests"]["memory"]) >= parse_quantity(requested)
    assert parse_quantity(resources["limits"]["memory"]) >= parse_quantity(limit)


def test_each_guider_of_the_summit_has_its_own_worker(read_settings):
    camera, pinned = load_camera("LSSTCam"), read_settings(render_chart(*SUMMIT), "rapid-worker-guider").pinned
    shares = [set(pinned_detectors(pinned, camera, f"rapid-worker-guider-{ordinal}")) for ordinal in range(8)]
    assert shares == [{detector.id} for detector in camera.detectors if detector.purpose is DetectorPurpose.GUIDER]


def test_the_visit_step_leaves_a_gather_of_the_summit_the_memory_of_an_ordinary_one(read_settings):
    summit, ordinary = (
        parse_quantity(dict(list_pods(objects))["rapid-gather"]["containers"][0]["resources"]["limits"]["memory"])
        for objects in (render_chart(*SUMMIT), render_chart())
    )
    visit_bytes = 10**6 * read_settings(render_chart(*SUMMIT), "rapid-gather").visit_memory_mb
    assert parse_quantity("10G") <= visit_bytes <= summit - ordinary


def test_the_valkey_of_the_summit_leaves_a_lost_node_at_once():
    objects = render_chart(*SUMMIT)
    (valkey,) = find(objects, "Deployment", "rapid-valkey")
    pod = valkey["spec"]["template"]
    assert {toleration["tolerationSeconds"] for toleration in pod["spec"]["tolerations"]} == {0}
    assert "persistentVolumeClaim" not in json.dumps(pod)

    former_labels = find(render_chart(), "StatefulSet", "rapid-valkey")[0]["spec"]["template"]["metadata"]["labels"]
    for name in ("rapid-valkey", "redis-service"):
        selector = find(objects, "Service", name)[0]["spec"]["selector"].items()
        assert selector <= pod["metadata"]["labels"].items()
        assert not selector <= former_labels.items()


@pytest.mark.parametrize(
    ("values", "n_mebibytes"),
    [
        ("valkey.enabled=true", 716),
        ("valkey.resources.limits.memory=512Mi", 358),
        ("valkey.resources.limits.memory=2G", 1334),
        ("valkey.resources.limits.memory=4294967296", 2867),
        ("valkey.resources.limits.memory=null", 716),
        ("valkey.resources.limits.memory=null,valkey.maxMemory=8Gi", 8192),
        ("valkey.maxMemory=0.5Gi", 512),
    ],
)
def test_the_memory_of_valkey_is_a_value_that_fits_its_pod(values, n_mebibytes):
    (settings,) = find(render_chart(f"--set={values}"), "ConfigMap", "rapid-valkey-settings")
    assert f"maxmemory {n_mebibytes}mb" in settings["data"]["valkey.conf"].splitlines()


def test_a_new_limit_of_memory_restarts_valkey():
    pods = [
        find(render_chart(*SUMMIT, f"--set=valkey.maxMemory={size}"), "Deployment", "rapid-valkey")[0]["spec"][
            "template"
        ]
        for size in ("1Gi", "1200Mi")
    ]
    assert pods[0] != pods[1]


def test_the_prometheus_of_the_summit_selects_our_targets_and_rules():
    objects = render_chart(*SUMMIT, "--set=monitoring=true")
    labels = {item["kind"]: item["metadata"].get("labels") for item in objects}
    assert labels["PodMonitor"]["lsst.io/monitor"] == labels["ServiceMonitor"]["lsst.io/monitor"] == "true"
    assert labels["PrometheusRule"]["lsst.io/rule"] == "true"


def test_one_value_puts_the_summit_into_shadow_mode(read_settings):
    objects = render_chart(*SUMMIT, "--set=shadow=true,neighbours.aliasNamespace=rapid-analysis")
    assert find(objects, "StatefulSet", "rapid-worker-science")[0]["spec"]["replicas"] == 27
    publish = read_settings(objects, "rapid-publish")
    assert [name for name, adapter in select_adapters(publish).items() if not adapter.runs_in_shadow] == []
    assert [service["metadata"].get("namespace") for service in find(objects, "Service", "redis-service")] == [None]
    for name, pod in list_pods(objects):
        shares = {volume["name"] for volume in pod["volumes"] if "nfs" in volume} - {"calibs"}
        assert all(mount["readOnly"] for mount in pod["containers"][0]["volumeMounts"] if mount["name"] in shares), name
    with_duty = read_settings(render_chart(*SUMMIT, "--set=shadow=true,duties={consdb}"), "rapid-publish")
    assert "consdb" in select_adapters(with_duty)


def list_priorities(objects) -> dict[str, tuple[int, str]]:
    """Return the priority and the preemption policy of each pod."""
    classes = {item["metadata"]["name"]: item for item in objects if item["kind"] == "PriorityClass"}
    by_pod = {name: classes[pod["priorityClassName"]] for name, pod in list_pods(objects)}
    return {name: (item["value"], item["preemptionPolicy"]) for name, item in by_pod.items()}


def test_pods_preempt_only_on_request_and_never_in_shadow_mode():
    eager = (*SUMMIT, "--set=priorities.current=1000000,priorities.backlog=50,priorities.preempt=true")
    assert set(list_priorities(render_chart(*eager)).values()) == {(1_000_000, "PreemptLowerPriority"), (50, "Never")}
    in_shadow = render_chart(*eager, "--set=shadow=true,duties={consdb}")
    assert set(list_priorities(in_shadow).values()) == {(-1, "Never"), (-10, "Never")}


@pytest.mark.parametrize("values", ["shadow=false", "shadow=true,duties={active_optics},priorities.preempt=true"])
def test_while_we_close_the_loop_our_pods_rank_with_ordinary_ones(values):
    assert set(list_priorities(render_chart(*SUMMIT, f"--set={values}")).values()) == {(0, "Never")}


def test_the_placement_of_all_pods_and_of_one_group_are_values():
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": []}}}
    placement = "--set=nodeSelector.site=summit,tolerations[0].key=rapid,workers.backlog.nodeSelector.site=base"
    for name, pod in list_pods(render_chart(*SUMMIT, placement, f"--set-json=affinity={json.dumps(affinity)}")):
        assert pod["nodeSelector"] == {"site": "base" if name == "rapid-worker-backlog" else "summit"}
        assert (pod["affinity"], pod["tolerations"][-1]) == (affinity, {"key": "rapid"})


def test_the_quota_of_the_summit_bounds_the_autoscaler_and_leaves_room_for_an_upgrade():
    objects = render_chart(*SUMMIT)
    ((quota,), (scaling,)) = find(objects, "ResourceQuota", "rapid"), find(objects, "ConfigMap", "rapid-scaling")
    sizes = {policy["group"]: policy["max_workers"] for policy in json.loads(scaling["data"]["policies.yaml"])}
    needed = Counter()
    for item in (item for item in objects if item["kind"] in {"Deployment", "StatefulSet"}):
        n_pods = item["spec"].get("replicas", sizes.get(item["metadata"]["name"])) + (item["kind"] == "Deployment")
        requests = item["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]
        needed.update({name: n_pods * parse_quantity(requests[name]) for name in ("cpu", "memory")})
    for name, amount in needed.items():
        assert 1.0 <= parse_quantity(quota["spec"]["hard"][f"requests.{name}"]) / amount < 1.1, (name, amount)


def test_the_summit_needs_no_shared_storage_class_and_calibs_can_be_on_an_existing_claim():
    for objects, source in (
        (render_chart(*SUMMIT), {"nfs": {"server": "nfs-project.cp.lsst.org", "path": "/project/rapid/calibs"}}),
        (render_chart(*SUMMIT, "--set=volumes.calibs.claimName=our"), {"persistentVolumeClaim": {"claimName": "our"}}),
    ):
        assert {"name": "calibs", **source} in dict(list_pods(objects))["rapid-worker-science"]["volumes"]
        assert not find(objects, "PersistentVolumeClaim", "rapid-calibs")
        assert "ReadWriteMany" not in json.dumps(objects)


@pytest.mark.parametrize(("duty", "login"), [("consdb", "read-only"), ("active_optics", "butler")])
def test_shadow_mode_has_only_read_only_credentials_until_a_duty_writes_to_the_butler(duty, login):
    objects = render_chart(*SUMMIT, f"--set=shadow=true,butler.readOnlyUser=read-only,duties={{{duty}}}")
    entries = set(re.findall(r"the-value-of-([\w-]+)-credentials", json.dumps(make_secrets(objects))))
    assert entries == {f"{login}-aws", f"{login}-postgres"}
    variables = dict(list_pods(objects))["rapid-gather"]["containers"][0]["env"]
    assert {"name": "PGUSER", "value": login.replace("butler", "oods")} in variables


def test_the_publisher_of_the_summit_may_write_calibs_and_pointing_offsets(read_settings):
    objects = render_chart(*SUMMIT)
    publish, pod = read_settings(objects, "rapid-publish"), dict(list_pods(objects))["rapid-publish"]
    writable = {mount["mountPath"] for mount in pod["containers"][0]["volumeMounts"] if not mount.get("readOnly")}
    assert publish.import_calibs
    assert {str(publish.calibs), str(publish.publish_pointing)} <= writable


@contextlib.contextmanager
def run_valkey_pod(objects, tmp_path: Path) -> Iterator[int]:
    """Run the pod's two containers here, with their arguments, secrets and configuration, and yield the port."""
    port = free_port()
    secrets, pod = make_secrets(objects), dict(list_pods(objects))["rapid-valkey"]
    for folder in ("passwords", "valkey"):
        (tmp_path / folder).mkdir()
    for role, password in secrets["rapid-valkey-passwords"].items():
        (tmp_path / "passwords" / role).write_text(password)
    arguments = [argument.replace("/run/", f"{tmp_path}/") for argument in pod["initContainers"][0]["args"]]
    assert CliRunner().invoke(app, arguments).exit_code == 0
    (settings,) = find(objects, "ConfigMap", "rapid-valkey-settings")
    text = settings["data"]["valkey.conf"].replace("/run/", f"{tmp_path}/").replace("dir /data", "")
    (tmp_path / "valkey.conf").write_text(text)
    with run_server(tmp_path / "data", tmp_path / "valkey.conf", "--port", port):
        yield port


def test_the_roles_and_the_neighbours_log_in_to_the_valkey_of_the_summit(tmp_path):
    objects = render_chart(*SUMMIT)
    secrets = make_secrets(objects)
    with run_valkey_pod(objects, tmp_path) as port:
        for url in secrets["rapid-redis"].values():
            with redis.Redis.from_url(url.replace("rapid-valkey:6379", f"127.0.0.1:{port}")) as role:
                assert role.ping()
        script_url = read_script_url().replace("rapid-valkey.rapid:6379", f"127.0.0.1:{port}")
        with RapidClient(script_url, "LSSTCam") as script:
            assert script.request(exposures=[2026112000012]).ticket
        with redis.Redis("127.0.0.1", port, password=VAULT["redis-password"]) as ocps:
            assert ocps.lpush("LSSTCam-FROM-OCS_CWFS", "2026112000012") == 1
            assert ocps.lpush("LATISS-FROM-OCS_FOCUSSWEEP", "2026112000012") == 1
    (admitted,) = find(objects, "NetworkPolicy", "rapid-valkey")[0]["spec"]["ingress"]
    assert {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "obssys"}}} in admitted["from"]
    assert len(find(objects, "Service", "redis-service")) == 1, "LATISS's pods keep the present system's Redis"
    objects = render_chart(*SUMMIT, "--set=neighbours.aliasNamespace=rapid-analysis")
    service, alias = find(objects, "Service", "redis-service")
    assert service["spec"]["ports"] == [{"name": "redis", "port": 6379, "targetPort": "redis"}]
    assert alias["metadata"]["namespace"] == "rapid-analysis"
    assert alias["spec"]["externalName"] == "redis-service.rapid.svc.cluster.local"


def list_shared_names(objects) -> set[tuple[str, str]]:
    """Return what a release claims outside its namespace."""
    names = set()
    for item in objects:
        kind, metadata = item["kind"], item["metadata"]
        if "namespace" in metadata or kind.startswith(("PriorityClass", "Cluster")):
            names.add((kind, metadata["name"]))
        if kind == "GafaelfawrIngress":
            names.add(("URL", item["template"]["spec"]["rules"][0]["http"]["paths"][0]["path"]))
        if metadata["name"] == "rapid-results":
            names.add(("Vault", item["spec"]["path"]))
        if metadata["name"] == "rapid-dashboard":
            names |= {("dashboard", json.loads(text)["uid"]) for text in item["data"].values()}
    return names


def test_two_releases_share_no_name_and_the_first_keeps_its_own():
    alike = "--set=shadow=true,monitoring=true,pooler.enabled=true,pooler.namespace=cloudnativepg,pooler.cluster=one"
    first = list_shared_names(render_chart(*SUMMIT, alike))
    second = list_shared_names(render_chart(*LATISS_AS_GUEST, alike))
    assert first == {
        ("PriorityClass", "rapid-current-minus-1"),
        ("PriorityClass", "rapid-backlog-minus-10"),
        ("KafkaUser", "rapid"),
        ("VaultSecret", "rapid-kafka-password"),
        ("Pooler", "rapid-pooler"),
        ("PodDisruptionBudget", "rapid-pooler"),
        ("URL", "/rapid"),
        ("Vault", "secret/phalanx/summit/rapid"),
        ("dashboard", "rapid-analysis"),
    }
    assert len(second) == len(first)
    assert not first & second


@pytest.mark.parametrize(("arguments", "namespace"), [(SUMMIT, "rapid"), (LATISS, "rapid-latiss")])
def test_the_rules_of_prometheus_watch_only_their_own_release(arguments, namespace):
    (rules,) = find(render_chart(*arguments, "--set=monitoring=true"), "PrometheusRule", "rapid")
    for rule in rules["spec"]["groups"][0]["rules"]:
        assert set(re.findall(r'rapid_\w+(?:{namespace="([^"]*)")?', rule["expr"])) == {namespace}
        assert "}{" not in rule["expr"]


def test_latiss_begins_in_shadow_mode_with_its_own_kafka_user(read_settings):
    objects = render_chart(*LATISS)
    head = read_settings(objects, "rapid-head")
    assert (head.camera, head.import_calibs) == ("LATISS", "LATISS")
    assert not any(map(head.has_duty, list_duties()))

    kafka, (user,) = parse_kafka(head.kafka), find(objects, "KafkaUser", "rapid-latiss")
    readable = {rule["resource"]["name"] for rule in user["spec"]["authorization"]["acls"]}
    assert readable == {f"{kafka.group}.", "lsst.s3.raw.latiss", *kafka.visits, *kafka.canceled}
    assert head.kafka["options"]["sasl.username"] == "rapid-latiss"


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("settings.RAPID_RUBINTV=true", "RubinTV's keys name no camera"),
        ("valkey.host=rapid-latiss", "another namespace"),
        ("gafaelfawr.path=/rapid", "must not be /rapid"),
    ],
)
def test_a_second_release_may_not_take_what_belongs_to_the_first(value, message):
    assert message in helm("template", str(CHART), *LATISS_AS_GUEST, f"--set={value}").stderr


def test_a_guest_has_the_logins_of_its_host_and_is_admitted_to_its_valkey():
    host, guest = render_chart(*SUMMIT), render_chart(*LATISS_AS_GUEST)
    assert not [item for item in guest if re.search("valkey|redis-service", item["metadata"]["name"])]
    assert len({find(objects, "VaultSecret", "rapid-redis")[0]["spec"]["path"] for objects in (host, guest)}) == 1
    assert "@rapid-valkey.rapid:6379/0" in make_secrets(guest)["rapid-redis"]["head"]
    assert '"rapid-latiss"' in json.dumps(find(host, "NetworkPolicy", "rapid-valkey")[0]["spec"]["ingress"])


@contextlib.contextmanager
def run_head(arguments, port: int, folder: Path) -> Iterator[RapidClient]:
    """Run a release's head with its camera and login, and yield the client of a script."""
    objects = render_chart(*arguments)
    camera = find(objects, "ConfigMap", "rapid-settings")[0]["data"]["RAPID_CAMERA"]
    logins = make_secrets(objects)["rapid-redis"]
    urls = {role: re.sub(r"@.*:6379", f"@127.0.0.1:{port}", url) for role, url in logins.items()}
    (folder / camera / "raws").mkdir(parents=True)
    environment = os.environ | {
        "RAPID_CAMERA": camera,
        "RAPID_REDIS_URL": urls["head"],
        "RAPID_RAWS": str(folder / camera / "raws"),
        "RAPID_DATA": str(folder / camera / "data"),
    }
    head = ForkedProcess([sys.executable, "-m", "rapid", "head"], env=environment)
    try:
        with RapidClient(urls["script"], camera) as script:
            yield script
    finally:
        head.terminate()
        head.wait(TIMEOUT_S)


@pytest.mark.parametrize(
    "is_real", [False, pytest.param(True, marks=needs("OCPS_CHECKOUT"))], ids=["push", "real OCPS"]
)
async def test_one_ocps_reaches_the_heads_of_both_cameras(tmp_path, monkeypatch, is_real):
    values = {"LSSTCam-FROM-OCS_EXPOSURES": "2026112000012", "LATISS-FROM-OCS_EXPOSURES": "2026112000034"}
    with (
        run_valkey_pod(render_chart(*SUMMIT), tmp_path) as port,
        run_head(SUMMIT, port, tmp_path) as lsstcam,
        run_head(LATISS_AS_GUEST, port, tmp_path) as latiss,
    ):
        if is_real:
            for name, value in {"HOST": "127.0.0.1", "PORT": port, "PASSWORD": VAULT["redis-password"]}.items():
                monkeypatch.setenv(f"REDIS_{name}", str(value))
            ocps = await start_ocps(SalIndex.RA, "", monkeypatch)
            with ocps.redis:
                await ocps.cmd_execute.set_start(config=json.dumps(values))
        else:
            with redis.Redis("127.0.0.1", port, password=VAULT["redis-password"]) as connection:
                for key, value in values.items():
                    connection.lpush(key, value)

        for script, exposure in zip((lsstcam, latiss), values.values(), strict=True):
            await asyncio.to_thread(wait_until, script.recent)
            (request,) = await asyncio.to_thread(script.recent)
            assert (request.source, list(request.spec.select.exposures)) == ("ocs", [int(exposure)])


def test_one_value_adds_the_single_frame_pipeline_with_its_workers_expiry_and_quota(read_settings, tmp_path):
    without, objects = render_chart(*SUMMIT), render_chart(*SUMMIT, "--set=singleFrame.enabled=true")
    assert "single_frame" not in json.dumps(without)
    for name, text in find(objects, "ConfigMap", "rapid-pipelines")[0]["data"].items():
        (tmp_path / name).write_text(text)
    registry = load_pipeline_registry([tmp_path, PACKAGED])
    assert (registry.kinds["quicklook"], registry.kinds["single_frame"]) == ("stars", "supplement")

    pipeline, settings = registry.get("single_frame"), read_settings(objects, "rapid-worker-single-frame")
    assert (settings.pools, settings.keep_butler_outputs_days) == (pipeline.pool, 14)
    for name in ButlerPipelineConfig.model_validate(pipeline.steps[0].config).keep:
        assert any(fnmatch(name, pattern) for pattern in settings.expiring_dataset_types.split(",")), name

    camera, (group,) = load_camera("LSSTCam"), find(objects, "StatefulSet", "rapid-worker-single-frame")
    kubernetes_validate.validate(group, "1.33", strict=True)
    n_pods = group["spec"]["replicas"]
    shares = (pinned_detectors(settings.pinned, camera, f"worker-{ordinal}") for ordinal in range(n_pods))
    assert Counter(detector for share in shares for detector in share) == dict.fromkeys(camera.science_ids, 2)

    requests = group["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]
    before, after = (find(chart, "ResourceQuota", "rapid")[0]["spec"]["hard"] for chart in (without, objects))
    for name in ("cpu", "memory"):
        added = parse_quantity(after[f"requests.{name}"]) - parse_quantity(before[f"requests.{name}"])
        assert added == n_pods * parse_quantity(requests[name])
