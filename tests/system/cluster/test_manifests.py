"""The manifests: rendered by kubectl, strictly valid for several versions, hardened, and in step with the code."""

import json
import math
import re

import kubernetes_validate
import pytest
import yaml

from rapid.definitions.patterns.worker_pinning import pinned_detectors
from rapid.system.camera import load_and_register_camera
from rapid.system.cluster.monitoring import ALERTS, PANELS, alert_rules, dashboard
from rapid.system.cluster.upgrade import FORMATS
from rapid.system.elastic import default_policies
from rapid.system.role_settings import get_settings_class
from replay.simulated.cluster_plan import ROLES
from tests.cluster.manifests import K8S, OVERLAYS, list_pods, needs_kubectl, render
from tests.cluster.site import CAMERA, FILES, write_overlay

pytestmark = needs_kubectl

REFERENCE = K8S.parent / "docs/reference/deployment.md"
VERSIONS = ("1.29", "1.33", "1.37")
CUSTOM_KINDS = {"ScaledObject", "PodMonitor", "ServiceMonitor", "PrometheusRule"}
"""Kinds of KEDA and the Prometheus operator, for which we have no schema."""

UNITS = {"Mi": 2**20, "Gi": 2**30}


def parse_cores(text: str) -> float:
    """Return a number of cores, which may be written in thousandths."""
    return float(text[:-1]) / 1000 if text.endswith("m") else float(text)


@pytest.fixture(params=OVERLAYS)
def objects(request):
    return render(K8S / "overlays" / request.param)


@pytest.mark.parametrize("version", VERSIONS)
def test_every_object_is_strictly_valid(version):
    # Overlays share most of their objects, and the validator reads its whole schema again for each.
    distinct = {json.dumps(item): item for overlay in OVERLAYS for item in render(K8S / "overlays" / overlay)}
    for item in distinct.values():
        if item["kind"] not in CUSTOM_KINDS:
            kubernetes_validate.validate(item, version, strict=True)


def test_a_misspelt_field_would_be_found(objects):
    deployment = next(item for item in objects if item["kind"] == "Deployment")
    broken = {**deployment, "spec": {**deployment["spec"], "replica": 3}}
    with pytest.raises(kubernetes_validate.ValidationError):
        kubernetes_validate.validate(broken, VERSIONS[0], strict=True)


def test_every_pod_is_hardened(objects):
    for name, pod in list_pods(objects):
        security = pod["securityContext"]
        assert security["runAsNonRoot"] is True, name
        assert security["runAsUser"] >= 10000, name
        assert security["seccompProfile"] == {"type": "RuntimeDefault"}, name
        assert pod["automountServiceAccountToken"] is (name == "rapid-elastic"), name
        assert pod["enableServiceLinks"] is False, name
        assert not ({"hostNetwork", "hostPID", "hostIPC"} & pod.keys()), name
        for container in [*pod["containers"], *pod.get("initContainers", [])]:
            location = f"{name}/{container['name']}"
            context = container["securityContext"]
            assert context["allowPrivilegeEscalation"] is False, location
            assert context["readOnlyRootFilesystem"] is True, location
            assert context["capabilities"] == {"drop": ["ALL"]}, location
            assert "latest" not in container["image"], location
            assert ":" in container["image"], location
            for kind in ("requests", "limits"):
                assert {"cpu", "memory"} <= container["resources"][kind].keys(), location
        assert not any("hostPath" in volume for volume in pod["volumes"]), name
        for volume in pod["volumes"]:
            assert "emptyDir" not in volume or volume["emptyDir"]["sizeLimit"], name


def get_settings(objects):
    """Return the settings that all roles share."""
    return next(item["data"] for item in objects if item["kind"] == "ConfigMap" and "RAPID_CAMERA" in item["data"])


def list_listening_ports(objects, container) -> set[int]:
    """Return the ports that a container's program is configured to listen on."""
    arguments = container.get("args", [])
    ports = {int(arguments[arguments.index("--port") + 1])} if "--port" in arguments else set()
    if container["name"] == "valkey":
        conf = next(item["data"]["valkey.conf"] for item in objects if "valkey.conf" in item.get("data", {}))
        ports |= {int(number) for number in re.findall(r"^(?:tls-)?port (\d+)$", conf, re.MULTILINE)}
        return ports - {0}  # `port 0` closes the one without TLS
    return ports or {int(get_settings(objects)["RAPID_METRICS_PORT"])}


def test_every_container_listens_where_probes_services_and_policies_look(objects):
    services = [item["spec"] for item in objects if item["kind"] == "Service"]
    policies = [item["spec"] for item in objects if item["kind"] == "NetworkPolicy"]
    for item in objects:
        if item["kind"] not in {"Deployment", "StatefulSet"}:
            continue
        name, labels = item["metadata"]["name"], item["spec"]["template"]["metadata"]["labels"].items()
        [container] = item["spec"]["template"]["spec"]["containers"]
        numbers = {port["containerPort"] for port in container["ports"]}
        assert numbers == list_listening_ports(objects, container), name
        own_ports = numbers | {port["name"] for port in container["ports"]}
        for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
            probe = container[kind]
            assert (probe.get("httpGet") or probe["tcpSocket"])["port"] in own_ports, f"{name} {kind}"
        for service in services:
            if service["selector"].items() <= labels:
                assert {entry["targetPort"] for entry in service["ports"]} <= own_ports, name
        allowed = [
            entry["port"]
            for policy in policies
            if policy["podSelector"]["matchLabels"].items() <= labels
            for rule in policy.get("ingress", [])
            for entry in rule["ports"]
        ]
        assert set(allowed) == numbers, name


MIN_START_CPU_S = 15.0
"""Minimum CPU time that a startup probe allows [s]: five times what a role was measured to need for its start."""


def test_every_container_has_time_to_start_on_a_full_node_and_to_drain(objects):
    """A full node gives a container no more than the cores that it asks for."""
    for name, pod in list_pods(objects):
        [container] = pod["containers"]
        probe = container["startupProbe"]
        share = parse_cores(container["resources"]["requests"]["cpu"])
        assert share * probe["periodSeconds"] * probe["failureThreshold"] >= MIN_START_CPU_S, name
        if name.startswith("rapid-worker"):
            drain_s = float(get_settings(objects)["RAPID_DRAIN_S"])
            assert pod["terminationGracePeriodSeconds"] >= drain_s + 10, name


def test_every_pod_has_a_budget_a_policy_and_a_priority(objects):
    classes = {item["metadata"]["name"]: item for item in objects if item["kind"] == "PriorityClass"}
    budgets = [item["spec"]["selector"]["matchLabels"] for item in objects if item["kind"] == "PodDisruptionBudget"]
    denied = [
        item
        for item in objects
        if item["kind"] == "NetworkPolicy" and set(item["spec"]["policyTypes"]) == {"Ingress", "Egress"}
    ]
    for item in objects:
        if item["kind"] not in {"Deployment", "StatefulSet"}:
            continue
        labels = item["spec"]["template"]["metadata"]["labels"]
        name = item["metadata"]["name"]
        assert item["spec"]["selector"]["matchLabels"].items() <= labels.items(), name
        if name != "rapid-elastic":
            assert any(budget.items() <= labels.items() for budget in budgets), name
        assert any(policy["spec"]["podSelector"]["matchLabels"].items() <= labels.items() for policy in denied), name
        priority = classes[item["spec"]["template"]["spec"]["priorityClassName"]]
        assert (priority["value"], priority["preemptionPolicy"]) == (-10 if "backlog" in name else 0, "Never")


def test_no_budget_keeps_a_node_from_being_drained(objects):
    """A budget that a single replica cannot meet would block `kubectl drain` forever."""
    for item in objects:
        if item["kind"] == "PodDisruptionBudget":
            assert "minAvailable" not in item["spec"], item["metadata"]["name"]
            assert item["spec"]["maxUnavailable"] not in {0, "0%"}, item["metadata"]["name"]


def test_each_role_is_spread_over_nodes_by_itself(objects):
    for item in objects:
        if item["kind"] in {"Deployment", "StatefulSet"} and item["spec"].get("replicas", 1) > 1:
            [spread] = item["spec"]["template"]["spec"]["topologySpreadConstraints"]
            labels = item["spec"]["template"]["metadata"]["labels"]
            assert spread["labelSelector"]["matchLabels"].items() <= labels.items()
            selector_keys = item["spec"]["selector"]["matchLabels"].keys()
            assert selector_keys <= set(spread["matchLabelKeys"]), item["metadata"]["name"]


def test_the_objects_that_pods_refer_to_exist(objects):
    maps = {item["metadata"]["name"] for item in objects if item["kind"] == "ConfigMap"}
    claims = {item["metadata"]["name"] for item in objects if item["kind"] == "PersistentVolumeClaim"}
    accounts = {item["metadata"]["name"] for item in objects if item["kind"] == "ServiceAccount"}
    for name, pod in list_pods(objects):
        assert pod.get("serviceAccountName", "default") in accounts | {"default"}, name
        for volume in pod["volumes"]:
            if "configMap" in volume:
                assert volume["configMap"].get("optional") or volume["configMap"]["name"] in maps, name
            if "persistentVolumeClaim" in volume:
                assert volume["persistentVolumeClaim"]["claimName"] in claims, name
        for container in pod["containers"]:
            mounted = {mount["name"] for mount in container["volumeMounts"]}
            assert mounted <= {volume["name"] for volume in pod["volumes"]} | {"data"}, name
            for source in container.get("envFrom", []):
                assert "secretRef" in source or source["configMapRef"]["name"] in maps, name


def test_every_setting_exists(objects):
    valid = {f"RAPID_{name.upper()}" for name in get_settings_class().model_fields}
    valid |= {f"{name}_FILE" for name in valid} | {"RAPID_CAMERA_PATH", "RAPID_PIPELINE_PATH", "RAPID_NAMESPACE"}
    for item in objects:
        if item["kind"] == "ConfigMap":
            assert {name for name in item["data"] if name.startswith("RAPID_")} <= valid
    for name, pod in list_pods(objects):
        for container in pod["containers"]:
            variables = {entry["name"] for entry in container.get("env", []) if entry["name"].startswith("RAPID_")}
            assert variables <= valid, name


def test_ingest_comes_only_with_its_component_and_reads_the_raws_of_the_heads():
    plain = render(K8S / "overlays" / "single-node")
    butler = render(K8S / "overlays" / "single-node-butler")
    assert "rapid-ingest" not in dict(list_pods(plain))
    settings = next(item["data"] for item in butler if item["kind"] == "ConfigMap" and "RAPID_RAWS" in item["data"])
    pods = dict(list_pods(butler))
    [container] = pods["rapid-ingest"]["containers"]
    assert container["args"] == ["ingest"]
    assert container["image"].partition(":")[0].endswith("/rapid-butler"), "the others do without the Butler"
    mounts = {mount["mountPath"]: mount["name"] for mount in container["volumeMounts"]}
    variables = {entry["name"]: entry.get("value") for entry in container["env"]}
    assert {settings["RAPID_RAWS"], variables["RAPID_BUTLER_REPO"]} <= mounts.keys()
    claims = {
        entry["name"]: entry.get("persistentVolumeClaim", {}).get("claimName")
        for entry in pods["rapid-ingest"]["volumes"]
    }
    head = {
        entry["name"]: entry.get("persistentVolumeClaim", {}).get("claimName")
        for entry in pods["rapid-head"]["volumes"]
    }
    assert claims[mounts[settings["RAPID_RAWS"]]] == head["raws"]
    assert {name for name, pod in pods.items() if name not in {name for name, _ in list_pods(plain)}} == {
        "rapid-ingest"
    }


def read_table(first_cells: str) -> list[list[str]]:
    """Return the rows of a table of the manual, by the start of its header."""
    lines = REFERENCE.read_text().partition(f"\n{first_cells}")[2].partition("\n\n")[0].splitlines()[2:]
    assert lines, first_cells
    return [[cell.strip(" `") for cell in line.split("|")[1:-1]] for line in lines]


def get_role(name: str) -> str:
    return name.split("-")[1]


def test_pods_have_the_storage_permissions_that_the_manual_names(objects):
    rights = {role: cells for roles, *cells in read_table("| Role | Raws") for role in roles.split(", ")}
    has_folders = get_settings(objects)["RAPID_RAWS"] == "/raws"
    for name, pod in list_pods(objects):
        raws, _, calibs = rights.get(get_role(name), ["", "", ""])
        expected = {"rapid-calibs": calibs, "rapid-butler": "write" if name == "rapid-ingest" else ""}
        if has_folders:  # the results store is among the products
            expected |= {"rapid-raws": raws, "rapid-products": "write" if "rapid-results" in list_secrets(pod) else ""}
        claims = {entry["name"]: entry.get("persistentVolumeClaim", {}).get("claimName") for entry in pod["volumes"]}
        actual = {
            claims[mount["name"]]: "read" if mount.get("readOnly") else "write"
            for container in [*pod["containers"], *pod.get("initContainers", [])]
            for mount in container["volumeMounts"]
            if claims.get(mount["name"])
        }
        assert actual == {claim: right.split()[0] for claim, right in expected.items() if right}, name


def list_secrets(pod) -> set[str]:
    """Return the names of all secrets that a pod gets, as files or variables."""
    return set(re.findall(r'"secret(?:Name": |(?:Key)?Ref": \{[^}]*"name": )"([^"]+)"', json.dumps(pod)))


def test_pods_get_the_secrets_that_the_manual_names(objects):
    has_tls = "tls-port" in json.dumps(objects)
    groups = {"roles": "head worker gather display publish ingest"}
    for name, pod in list_pods(objects):
        role = get_role(name)
        expected = {
            secret.replace("ROLE", role)
            for secret, users, _ in read_table("| Secret |")
            if role in " ".join(groups.get(entry, entry) for entry in users.split(", ")).split()
            and (has_tls or not secret.endswith("tls"))
        }
        assert list_secrets(pod) == expected, name
        files = {
            entry["secret"]["secretName"]: entry["secret"].get("items") for entry in pod["volumes"] if "secret" in entry
        }
        if role != "valkey":
            assert [entry["key"] for entry in files["rapid-redis"]] == [
                {"elastic": "display", "rollback": "head"}.get(role, role)
            ], name
            assert not has_tls or [entry["key"] for entry in files["rapid-valkey-tls"]] == ["ca.crt"], name


def test_every_role_gets_the_settings_and_the_files_of_the_site(objects):
    for name, pod in list_pods(objects):
        [container] = pod["containers"]
        if name != "rapid-valkey":
            assert container["envFrom"][0]["configMapRef"]["name"].startswith("rapid-settings"), name
            variables = {entry["name"]: entry.get("value") for entry in container["env"]}
            mounted = {mount["mountPath"] for mount in container["volumeMounts"]}
            assert {variables["RAPID_CAMERA_PATH"], variables["RAPID_PIPELINE_PATH"]} <= mounted, name


def test_the_overlay_in_the_manual_brings_the_files_of_a_site_into_the_pods(tmp_path):
    write_overlay(tmp_path)
    objects = render(tmp_path / "site")
    maps = {item["metadata"]["name"]: item["data"] for item in objects if item["kind"] == "ConfigMap"}
    volumes = dict(list_pods(objects))["rapid-gather"]["volumes"]
    assert {
        file for entry in volumes if "configMap" in entry for file in maps[entry["configMap"]["name"]]
    } == FILES.keys()
    assert get_settings(objects)["RAPID_CAMERA"] == CAMERA


def test_pods_reach_the_ports_that_the_manual_names():
    actual: dict[str, set[int]] = {}
    for item in render(K8S / "overlays" / "summit"):
        for rule in item["spec"].get("egress", []) if item["kind"] == "NetworkPolicy" else []:
            pods = item["spec"]["podSelector"]["matchLabels"].get("app.kubernetes.io/component", "all")
            actual.setdefault(pods, set()).update(port["port"] for port in rule["ports"])
    documented = read_table("| Pods | Outgoing")
    assert actual == {pods: set(map(int, re.findall(r"\b\d+", ports))) for pods, ports in documented}


@pytest.mark.parametrize("overlay", OVERLAYS)
def test_the_manual_names_the_size_of_each_overlay(overlay):
    groups = [item for item in render(K8S / "overlays" / overlay) if item["kind"] in {"Deployment", "StatefulSet"}]
    pods = [get_requests(item) for item in groups for _ in range(item["spec"]["replicas"])]
    n_cores = sum(parse_cores(cpu) for cpu, _ in pods)
    memory_gb = sum(int(memory[:-2]) * UNITS[memory[-2:]] for _, memory in pods) / 1e9
    documented = {name: size for name, _, size, _ in read_table("| Overlay |")}
    assert documented[overlay] == f"{math.ceil(n_cores)}, {math.ceil(memory_gb)}"


def get_requests(item):
    """Return the CPU and memory requests of each pod of a Deployment or StatefulSet, as they are written."""
    requests = item["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]
    return requests["cpu"], requests["memory"]


def test_the_planner_counts_the_pods_and_requests_of_the_summit():
    sets = {
        item["metadata"]["name"].removeprefix("rapid-").removesuffix(f"-{FORMATS}"): item
        for item in render(K8S / "overlays" / "summit")
        if item["kind"] in {"Deployment", "StatefulSet"}
    }
    assert {role.name for role in ROLES} == {name for name in sets if not name.startswith("worker")}
    for role in ROLES:
        cpu, memory = get_requests(sets[role.name])
        assert role.pods == sets[role.name]["spec"].get("replicas", 1), role.name
        assert role.cores == parse_cores(cpu), role.name
        assert role.memory_gb == pytest.approx(int(memory[:-2]) * UNITS[memory[-2:]] / 1e9, abs=0.001), role.name


def test_the_workers_of_each_group_own_every_detector_once(objects):
    settings = next(item["data"] for item in objects if item["kind"] == "ConfigMap" and "RAPID_CAMERA" in item["data"])
    camera = load_and_register_camera(settings["RAPID_CAMERA"])
    science = next(
        item for item in objects if item["metadata"]["name"] == "rapid-worker-science" and item["kind"] == "StatefulSet"
    )
    container = science["spec"]["template"]["spec"]["containers"][0]
    pinned = next(entry.get("value", "") for entry in container["env"] if entry["name"] == "RAPID_PINNED")
    if not pinned:
        return
    assert pinned == f"ordinal/{science['spec']['replicas']}"
    shares = [pinned_detectors(pinned, camera, f"rapid-worker-science-{n}") for n in range(science["spec"]["replicas"])]
    assert (
        sorted(detector for share in shares for detector in share)
        == list(range(len(camera.detectors)))[: sum(map(len, shares))]
    )
    assert len(frozenset().union(*shares)) == sum(map(len, shares))


def test_the_controller_may_set_the_sizes_it_decides_on_and_nothing_else():
    objects = render(K8S / "overlays" / "summit")
    role = next(item for item in objects if item["kind"] == "Role" and item["metadata"]["name"] == "rapid-elastic")
    groups = {policy.group for policy in default_policies()}
    sizes = next(rule for rule in role["rules"] if rule["resources"] == ["statefulsets/scale"])
    assert set(sizes["resourceNames"]) == groups
    operator = next(item for item in objects if item["kind"] == "Role" and item["metadata"]["name"] == "rapid-operator")
    verbs = {(resource, verb) for rule in operator["rules"] for resource in rule["resources"] for verb in rule["verbs"]}
    assert not {(resource, verb) for resource, verb in verbs if verb in {"delete", "deletecollection", "*", "update"}}
    assert ("pods/eviction", "create") in verbs
    assert not {resource for resource, _ in verbs if resource in {"secrets", "pods/exec", "*"}}


def test_keda_counts_the_backlog_of_its_own_namespace():
    (scaled,) = (item for item in render(K8S / "overlays" / "base-test-stand") if item["kind"] == "ScaledObject")
    (trigger,) = scaled["spec"]["triggers"]
    assert re.findall(r'namespace="([^"]*)"', trigger["metadata"]["query"]) == 2 * [scaled["metadata"]["namespace"]]
    assert (trigger["metricType"], trigger["metadata"]["ignoreNullValues"]) == ("AverageValue", "false")


def test_pods_that_run_the_science_pipelines_have_their_image_and_memory():
    pods = dict(list_pods(render(K8S / "overlays" / "summit-science-pipelines")))
    for name in ("rapid-worker-science", "rapid-worker-backlog", "rapid-worker-wavefront", "rapid-gather"):
        [container] = pods[name]["containers"]
        assert container["image"].endswith("/rapid-stack:0.11.0"), name
        assert int(container["resources"]["requests"]["memory"].removesuffix("Gi")) * 2**30 > 5.0e9, name


def test_alerts_and_dashboard_are_those_of_the_code():
    folder = K8S / "components" / "monitoring"
    assert yaml.safe_load((folder / "alerts.yaml").read_text()) == alert_rules()
    assert json.loads((folder / "dashboard.json").read_text()) == dashboard()


def test_alerts_and_dashboard_ask_for_metrics_that_exist():
    sources = (K8S.parent / "rapid").rglob("*.py")
    text = "".join(path.read_text() for path in sources if path.name != "monitoring.py")
    valid = set(re.findall(r'"(rapid_[a-z_]+)"', text))
    expressions = [alert.expression for alert in ALERTS]
    expressions += [expression for panel in PANELS for expression, _ in panel.series]
    for name in {name for expression in expressions for name in re.findall(r"rapid_[a-z_]+", expression)}:
        assert name in valid or re.sub(r"_(bucket|total|sum|count)$", "", name) in valid, name


LABEL = re.compile(r"[a-z]+(?=[!=]~?\")|(?<=by \()[a-z, ]+(?=\))")


def test_alerts_and_dashboard_ask_for_labels_that_exist():
    """Every histogram has the label `le`, and Prometheus adds `pod` when it scrapes."""
    sources = [path for path in (K8S.parent / "rapid").rglob("*.py") if path.name != "monitoring.py"]
    texts = [text for path in sources if "prometheus_client" in (text := path.read_text())]
    valid = set(re.findall(r'"([a-z]+)"', "".join(texts))) | {"le", "pod"}
    expressions = [alert.expression for alert in ALERTS]
    expressions += [expression for panel in PANELS for expression, _ in panel.series]
    asked_for = {name.strip() for query in expressions for match in LABEL.findall(query) for name in match.split(",")}
    assert {"state", "class", "pool", "worker", "pipeline", "pod"} <= asked_for
    assert asked_for <= valid


def test_no_alert_waits_for_a_series_that_an_empty_job_queue_does_not_have():
    """`sum(x) == 0` never fires when x has no series at all, which is the case without workers."""
    for alert in ALERTS:
        compared = re.findall(r"(?:sum|count)\((rapid_[a-z_]+)[^()]*\) == 0", alert.expression)
        assert not compared, alert.name
