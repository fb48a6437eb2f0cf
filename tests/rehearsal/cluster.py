"""Install the chart with Helm on the two real nodes of `tests.cluster.nodes`.

No operator runs: the secrets are made here from the chart's VaultSecret objects, folders take the place of NFS,
and the observatory runs the PgBouncer that the chart's Pooler describes.
"""

import contextlib
import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import yaml
from kubernetes.utils import parse_quantity

from tests.cluster.chart import CHART
from tests.cluster.control_plane import ADMIN, SERVICES, ControlPlane
from tests.cluster.image_store import PAUSE, VALKEY, WITH_BUTLER
from tests.cluster.nodes import Node, ip, wait_until
from tests.rehearsal.deployment import WAIT_S, Deployment
from tests.rehearsal.observatory import Observatory

NAMESPACES = ("rapid", "rapid-analysis", "sasquatch", "cloudnativepg")
CUSTOM_KINDS = ("VaultSecret", "GafaelfawrIngress", "KafkaUser", "Pooler")
LOST_NODE, KEPT_NODE = "node-1", "node-2"

NODE_LOST_AFTER_S = 50
"""Kubernetes' default for the time without a heartbeat after which a node is lost."""


def define_kind(kind: str, api_version: str) -> dict:
    """Return a definition that accepts any object of a custom kind. test_chart.py checks them against the real ones."""
    (group, version), plural = api_version.split("/"), f"{kind.lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    versions = [{"name": version, "served": True, "storage": True, "schema": schema}]
    spec = {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural}, "versions": versions}
    return make_object("CustomResourceDefinition", f"{plural}.{group}", "apiextensions.k8s.io/v1", spec=spec)


def make_object(kind: str, name: str, api_version: str = "v1", **fields) -> dict:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def make_volume(claim: str, spec: dict, folder: Path) -> dict:
    """Return a folder as the volume of a claim."""
    folder.mkdir(exist_ok=True)
    subprocess.run(["chmod", "-R", "a+rwX", folder], check=True)
    volume = {name: spec[name] for name in ("accessModes", "storageClassName") if name in spec}
    volume |= {"capacity": spec["resources"]["requests"], "hostPath": {"path": str(folder)}}
    return make_object("PersistentVolume", claim, spec=volume | {"claimRef": {"namespace": "rapid", "name": claim}})


class Cluster(Deployment):
    """The release ``rapid``."""

    def __init__(self, observatory: Observatory, folder: Path, plane: ControlPlane, nodes: dict[str, Node]) -> None:
        self._plane, self._nodes, self._has_bystander = plane, nodes, False
        self._shares = yaml.safe_load((CHART / "values-summit.yaml").read_text())["butler"]["mounts"]
        mounts = [
            {name: value for name, value in share.items() if name not in {"server", "path"}}
            | {"claimName": share["name"]}
            for share in self._shares
        ]
        values = {"image": WITH_BUTLER, "valkey": {"image": VALKEY}, "butler": {"mounts": mounts}}
        values["volumes"] = {"calibs": {"claimName": "calibs"}}
        self._shares.append({"name": "calibs", "mountPath": "/calibs"})
        super().__init__(observatory, folder, values)
        observatory.name_repository("/repo/LSSTCam")
        ip(f"route add {SERVICES} via 10.98.0.12")  # the node that is kept

    def _list_prerequisites(self) -> Iterator[dict]:
        yield from (make_object("Namespace", name) for name in NAMESPACES)
        for kind, version in {item["kind"]: item["apiVersion"] for item in self.objects}.items():
            if kind in CUSTOM_KINDS:
                yield define_kind(kind, version)
        yield from (make_object("Secret", name, stringData=data) for name, data in self.secrets.items())
        yield from self._list_pooler_service()
        for share in self._shares:
            spec = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
            yield make_object("PersistentVolumeClaim", share["name"], spec=spec)
            yield make_volume(share["name"], spec, self.observatory.shares[share["mountPath"]])

    def _list_pooler_service(self) -> Iterator[dict]:
        """Yield the Service that CloudNativePG names after a Pooler. It leads to the observatory's PgBouncer."""
        (metadata,) = (item["metadata"] for item in self.objects if item["kind"] == "Pooler")
        url = self.observatory.pooler_url
        ports = [{"port": url.port}]
        subsets = [{"addresses": [{"ip": url.host}], "ports": ports}]
        yield make_object("Service", metadata["name"], metadata=metadata, spec={"ports": ports})
        yield make_object("Endpoints", metadata["name"], metadata=metadata, subsets=subsets)

    def _apply(self, arguments: list[str]) -> None:
        self._plane.kubectl("apply", "-f", "-", text=yaml.safe_dump_all(self._list_prerequisites()))
        self._plane.kubectl("wait", "--for=condition=Established", "crd", "--all", f"--timeout={WAIT_S}s")
        command = ["helm", "upgrade", "--install", "rapid", CHART, "--namespace=rapid", "--force-conflicts", *arguments]
        environment = os.environ | {"KUBECONFIG": str(self._plane.kubeconfig(ADMIN))}
        subprocess.run(command, env=environment, check=True, timeout=WAIT_S)
        if not self._has_bystander:  # it is created once, so that an eviction shows
            self._add_bystander("mount", KEPT_NODE, 50)
            self._has_bystander = True
        self._wait_for_pods()

    def _add_bystander(self, name: str, node: str, millicores: int) -> None:
        """Run another application's pod of default priority, as those of the telescope's control software are."""
        container = {"name": "main", "image": PAUSE, "resources": {"requests": {"cpu": f"{millicores}m"}}}
        pod, namespace = make_object("Pod", name, spec={"nodeName": node, "containers": [container]}), "-n=sasquatch"
        self._plane.kubectl("create", namespace, "-f", "-", text=json.dumps(pod))
        self._plane.kubectl("wait", namespace, "--for=condition=Ready", f"pod/{name}", f"--timeout={WAIT_S}s")

    def _wait_for_pods(self) -> None:
        def are_ready() -> bool:
            groups = json.loads(self._plane.kubectl("get", "deployments,statefulsets", "-o=json").stdout)["items"]
            return all(
                group["status"].get("observedGeneration") == group["metadata"]["generation"]
                and {group["status"].get(count, 0) for count in ("replicas", "updatedReplicas", "readyReplicas")}
                == {group["spec"]["replicas"]}
                for group in groups
            )

        wait_until(are_ready, "all pods ready")

    def address(self, service: str) -> tuple[str, int]:
        spec = json.loads(self._plane.kubectl("get", "service", service, "-o=json").stdout)["spec"]
        return spec["clusterIP"], spec["ports"][0]["port"]

    @contextlib.contextmanager
    def without(self, *roles: str) -> Iterator[None]:
        kinds = {f"rapid-{role}": "Deployment" for role in roles if self.find("Deployment", f"rapid-{role}")}
        kinds |= {f"rapid-worker-{role}": "StatefulSet" for role in roles if f"rapid-{role}" not in kinds}
        kinds["rapid-elastic"] = "Deployment"  # it would start the workers again
        for name, kind in reversed(kinds.items()):
            self._plane.kubectl("scale", "--replicas=0", f"{kind}/{name}")
            wait_until(lambda name=name: name not in self._plane.kubectl("get", "pods").stdout, f"end of {name}")
        yield
        for name, kind in kinds.items():
            self._plane.kubectl("scale", f"--replicas={self.find(kind, name)['spec']['replicas']}", f"{kind}/{name}")
        self._wait_for_pods()

    def _list_pods(self) -> list[dict]:
        return json.loads(self._plane.kubectl("get", "pods", "-A", "-o=json").stdout)["items"]

    def crowd_the_nodes(self) -> None:
        for node in self._nodes:
            there = (pod["spec"] for pod in self._list_pods() if pod["spec"].get("nodeName") == node)
            # A pod reserves what its largest container requests, even if that only ran at its start.
            pods = (spec["containers"] + spec.get("initContainers", []) for spec in there)
            used = sum(max(parse_quantity(item["resources"]["requests"]["cpu"]) for item in pod) for pod in pods)
            self._add_bystander(f"filler-{node}", node, int(1000 * (os.cpu_count() - used)))
        self._plane.kubectl("scale", "--replicas=3", "deployment/rapid-head")
        wait_until(lambda: "Insufficient cpu" in self._plane.kubectl("events").stdout, "a head that does not fit")

    def read_phases(self) -> dict[str, str]:
        assert "Preempted" not in self._plane.kubectl("events", "-A").stdout
        return {pod["metadata"]["name"]: pod["status"]["phase"] for pod in self._list_pods()}

    def _list_names(self, group: str, node: str) -> list[str]:
        """Return the names of a group's pods on a node, apart from those that are ending."""
        there = (pod["metadata"] for pod in self._list_pods() if pod["spec"].get("nodeName") == node)
        running = (pod["name"] for pod in there if "deletionTimestamp" not in pod)
        return [name for name in running if name.startswith(f"rapid-{group}")]

    def _replace(self, pod: str, node: str) -> None:
        """Delete a pod, and have its replacement start on a node."""
        (other_node,) = self._nodes.keys() - {node}
        self._plane.kubectl("cordon", other_node)
        self._plane.kubectl("delete", "pod", pod)
        self._wait_for_pods()
        self._plane.kubectl("uncordon", other_node)

    def _place(self, group: str, node: str) -> None:
        """See to it that a node has a pod of a group."""
        (other_node,) = self._nodes.keys() - {node}
        if not self._list_names(group, node):
            self._replace(self._list_names(group, other_node)[0], node)

    def prepare_loss(self, *, with_valkey: bool) -> None:
        self._place("valkey", LOST_NODE if with_valkey else KEPT_NODE)
        for group in ("head", "publish", "gather", "worker-wavefront", "worker-science", "elastic"):
            self._place(group, LOST_NODE)
        for group in ("head", "publish", "gather", "worker-wavefront", "worker-backlog", "display"):
            self._place(group, KEPT_NODE)
        for role, leader in self.find_leaders().items():
            if leader in self._list_names(role, KEPT_NODE):
                self._replace(leader, KEPT_NODE)  # its standby takes over

    @contextlib.contextmanager
    def losing(self) -> Iterator[None]:
        node = self._nodes[LOST_NODE]
        print(f"{LOST_NODE} is lost with {', '.join(self._list_names('', LOST_NODE))}")
        node.switch_off()
        yield
        wait_until(lambda: not self._list_names("", LOST_NODE), "the eviction of its pods")
        self._wait_for_pods()
        node.start()
        wait_until(node.is_ready, f"{node.name} ready")
