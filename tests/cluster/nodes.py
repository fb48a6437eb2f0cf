"""Two real nodes for a control plane, each with kubelet, containerd and kube-proxy in namespaces of its own.

    this process, control plane, DNS 10.98.0.1 --- bridge --- node-1 10.98.0.11, pods 10.97.1.0/24
                                                          `-- node-2 10.98.0.12, pods 10.97.2.0/24

No route leads out of this network. Network policies are stored but not enforced; volumes are folders that both nodes see.
"""

import contextlib
import json
import os
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

from kubernetes import client

from tests.cluster.control_groups import ControlGroup, own_group
from tests.cluster.control_plane import ADMIN, NODE_LOST_AFTER_S, ControlPlane
from tests.cluster.image_store import PAUSE, copy_store
from tests.support import waiting

GATEWAY, PODS = "10.98.0.1", "10.97.0.0/16"
NUMBERS = (1, 2)
PROXY = "system:kube-proxy"
WAIT_S = 900.0
"""Timeout for any wait [s]. It is long enough for a busy machine."""

CONTAINERD = """
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]  # it would write to /opt
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "{pause}"
  restrict_oom_score_adj = true  # root of some virtual machines may not lower the score
  disable_apparmor = true  # its profile would be loaded for the whole machine
  cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{folder}/cni"}}
"""
KUBELET = f"""
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {{anonymous: {{enabled: true}}, webhook: {{enabled: false}}}}  # only the test is in this network
authorization: {{mode: AlwaysAllow}}
protectKernelDefaults: true
oomScoreAdj: 0
clusterDomain: cluster.local
clusterDNS: [{GATEWAY}]
resolvConf: ""
failSwapOn: false
nodeLeaseDurationSeconds: 12  # a heartbeat every 3 s
evictionHard: {{memory.available: 100Mi}}  # the disk is the machine's: no reason to evict pods or remove images
imageGCHighThresholdPercent: 100
volumePluginDir: /var/lib/volume-plugins
"""


def wait_until(is_true: Callable[[], object], what: str) -> None:
    """Wait for a state that sends no event."""
    waiting.wait_until(is_true, what, timeout_s=WAIT_S, interval_s=1.0)


def ip(arguments: str) -> str:
    """Show or change this process's network."""
    return subprocess.check_output(["ip", *arguments.split()], text=True)


class Node:
    """A node that can lose its network or its power, and return."""

    def __init__(self, plane: ControlPlane, number: int) -> None:
        self.name = f"node-{number}"
        self._api, self._folder = client.CoreV1Api(plane.client()), plane.folder / self.name
        self._address, pods = f"10.98.0.{10 + number}", f"10.97.{number}.0/24"
        self._n_starts = 0
        for name in ("lib", "log", "cni"):
            (self._folder / name).mkdir(parents=True)
        copy_store(self._folder / "lib" / "containerd")
        addresses = {"type": "host-local", "ranges": [[{"subnet": pods}]], "routes": [{"dst": "0.0.0.0/0"}]}
        network = {"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isGateway": True, "ipam": addresses}
        (self._folder / "cni" / "pods.conf").write_text(json.dumps(network))
        (self._folder / "containerd.toml").write_text(CONTAINERD.format(pause=PAUSE, folder=self._folder))
        (self._folder / "kubelet.yaml").write_text(KUBELET)
        shutil.copy(plane.kubeconfig(f"system:node:{self.name}"), self._folder / "kubelet.json")
        shutil.copy(plane.kubeconfig(PROXY), self._folder / "proxy.json")
        ip(f"route add {pods} via {self._address}")

    def start(self) -> None:
        """Switch the node on."""
        self._n_starts += 1
        cluster = ControlGroup(tuple(folder.parent for folder in own_group().folders))
        group = cluster.child(f"{self.name}.{self._n_starts}")
        script = [Path(__file__).with_name("node.sh"), self.name, self._address, GATEWAY, PODS, *group.folders]
        unshare = ["unshare", "--net", "--mount", "--ipc", "--uts", "--pid", "--kill-child", "--mount-proc"]
        self._process = subprocess.Popen([*unshare, *group.command(["unshare", "--cgroup", *script])], cwd=self._folder)
        network = Path(f"/proc/{self._process.pid}/ns/net")
        wait_until(lambda: not network.samefile("/proc/self/ns/net"), f"network of {self.name}")
        ip(f"link add {self.name} type veth peer name eth0 netns {self._process.pid}")
        ip(f"link set {self.name} master nodes up")

    def is_ready(self) -> bool:
        """Return whether the control plane receives the node's heartbeats and schedules pods on it."""
        assert self._process.poll() is None, (self._folder / "kubelet.log").read_text()[-3000:]
        return any(node.metadata.name == self.name and not node.spec.taints for node in self._api.list_node().items)

    @contextlib.contextmanager
    def without_network(self) -> Iterator[None]:
        """Cut the node off; its pods keep running."""
        ip(f"link set {self.name} nomaster")
        yield
        ip(f"link set {self.name} master nodes")

    def switch_off(self) -> None:
        """End all processes of the node at once; no connection is closed."""
        if self._process.poll() is None:
            ip(f"link delete {self.name}")
            self._process.kill()
            self._process.wait()


@contextlib.contextmanager
def two_nodes(folder: Path, *, lost_after_s: int = NODE_LOST_AFTER_S) -> Iterator[tuple[ControlPlane, dict[str, Node]]]:
    """Run a cluster; yield its control plane, and its nodes by name."""
    is_isolated = os.getppid() == 1 and not ip("route show table all")
    assert is_isolated, "nodes run only in namespaces of their own; use make cluster-test"
    for arguments in ("link set lo up", "link add nodes address 02:00:00:00:00:01 up type bridge"):
        ip(arguments)
    ip(f"address add {GATEWAY}/24 dev nodes")
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    users = {f"system:node:node-{number}": "system:nodes" for number in NUMBERS} | {PROXY: "proxies"}
    with (
        ControlPlane(folder, address=GATEWAY, users=users, node_lost_after_s=lost_after_s) as plane,
        contextlib.ExitStack() as running,
    ):
        admin, names = plane.kubeconfig(ADMIN), folder / "Corefile"
        plane.run("kube-scheduler", f"--kubeconfig={admin}", "--leader-elect=false", "--secure-port=0")
        names.write_text(f".:53 {{\n bind {GATEWAY}\n kubernetes cluster.local {{\n  kubeconfig {admin}\n }}\n}}\n")
        plane.run("coredns", "-conf", str(names))
        nodes = [Node(plane, number) for number in NUMBERS]
        for node in nodes:
            node.start()
            running.callback(node.switch_off)
        wait_until(lambda: all(node.is_ready() for node in nodes), "nodes ready")
        yield plane, {node.name: node for node in nodes}
