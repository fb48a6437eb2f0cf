"""A real control plane of Kubernetes: etcd, API server and controllers, all of it in one folder and on free ports.

It needs neither root nor nodes: the real controllers create, count and replace pods, but nothing runs in them.
`tests.cluster.nodes` adds what runs them.
"""

import http.client
import json
import os
import shutil
import ssl
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path
from types import TracebackType

from kubernetes import client

from rapid.job_queue.valkey import free_port

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl")
"""`make test` gets them from conda-forge if it can."""

START_TIMEOUT_S = 300.0
"""Timeout for the start [s]. It takes 20 s on an idle machine."""

NODE_LOST_AFTER_S = 25
"""A node is lost after this long without a heartbeat: half of Kubernetes' default, to keep tests short."""

SERVICES = "10.96.0.0/16"
ADMIN, OBSERVER, OPERATOR = "admin", "observer", "operator"
GROUPS = {ADMIN: "system:masters", OBSERVER: "people", OPERATOR: "people"}

AUDIT = """
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{level: Metadata, namespaces: [rapid]}, {level: None}]
"""


def missing_programs(programs: Sequence[str] = PROGRAMS) -> list[str]:
    """Return those programs that the machine does not have."""
    return [name for name in programs if not shutil.which(name)]


class ControlPlane:
    """A control plane, as a context.

    Parameters
    ----------
    folder
        For its data and logs.
    address
        Address of this machine for clients.
    users
        Further users, with their groups. The password of each is its name.
    controllers
        Controllers to run; all that are on by default if left out.
    node_lost_after_s
        Time without a heartbeat after which a node is lost.
    """

    def __init__(
        self,
        folder: Path,
        *,
        address: str = "127.0.0.1",
        users: dict[str, str] | None = None,
        controllers: Sequence[str] = ("*",),
        node_lost_after_s: int = NODE_LOST_AFTER_S,
    ) -> None:
        self.folder, self.address, self.users = folder, address, GROUPS | (users or {})
        self.port = free_port()
        self.url = f"https://{address}:{self.port}"
        self.certificate = folder / "certificates" / "apiserver.crt"
        self.audit = folder / "audit.log"
        self._controllers = ",".join(controllers)
        self._node_lost_after_s = node_lost_after_s
        self._running: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> "ControlPlane":
        self.folder.mkdir(parents=True, exist_ok=True)
        try:
            self._start()
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for process in reversed(self._running):
            process.kill()
            process.wait()

    def _start(self) -> None:
        key = self.folder / "accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", str(key), "2048"], check=True, capture_output=True)
        (self.folder / "audit.yaml").write_text(AUDIT)
        tokens = self.folder / "tokens.csv"
        tokens.write_text("".join(f'{user},{user},{user},"{group}"\n' for user, group in self.users.items()))
        store, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self.run(
            "etcd", f"--data-dir={self.folder / 'etcd'}", f"--listen-client-urls={store}",
            f"--advertise-client-urls={store}", f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster=default={peer}",
        )  # fmt: skip
        server = self.run(
            "kube-apiserver", f"--etcd-servers={store}", f"--bind-address={self.address}", f"--secure-port={self.port}",
            f"--advertise-address={self.address}", f"--cert-dir={self.certificate.parent}",
            f"--token-auth-file={tokens}", "--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction",
            f"--service-cluster-ip-range={SERVICES}", "--service-account-issuer=https://kubernetes.default.svc",
            f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
            "--kubelet-preferred-address-types=InternalIP", f"--audit-policy-file={self.folder / 'audit.yaml'}", f"--audit-log-path={self.audit}",
            # The address of a control plane without nodes is of no use to pods, and the server refuses to publish it.
            *(["--endpoint-reconciler-type=none"] if self.address.startswith("127.") else []),
        )  # fmt: skip
        self.wait_until_ready(server)
        self.run(
            "kube-controller-manager", f"--kubeconfig={self.kubeconfig(ADMIN)}", "--leader-elect=false", "--secure-port=0",
            f"--controllers={self._controllers}", f"--service-account-private-key-file={key}",
            f"--root-ca-file={self.certificate}", f"--node-monitor-grace-period={self._node_lost_after_s}s",
        )  # fmt: skip

    def run(self, program: str, *arguments: str) -> "subprocess.Popen[bytes]":
        """Start a program that ends with the control plane."""
        with (self.folder / f"{program}.log").open("wb") as log:
            process = subprocess.Popen([program, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self._running.append(process)
        return process

    def wait_until_ready(self, server: "subprocess.Popen[bytes]") -> None:
        """Wait until the API server responds, with its built-in roles."""
        deadline = time.monotonic() + START_TIMEOUT_S
        while not self._is_ready():
            try:
                server.wait(0.2)
            except subprocess.TimeoutExpired:
                if time.monotonic() < deadline:
                    continue
            raise RuntimeError((self.folder / "kube-apiserver.log").read_text()[-3000:])

    def _is_ready(self) -> bool:
        if not self.certificate.exists():
            return False
        trust = ssl.create_default_context(cafile=str(self.certificate))
        connection = http.client.HTTPSConnection(self.address, self.port, timeout=5, context=trust)
        try:
            connection.request("GET", "/readyz", headers={"Authorization": f"Bearer {ADMIN}"})
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def kubeconfig(self, user: str, namespace: str = "rapid", url: str = "") -> Path:
        """Write a user's kubeconfig; return its path."""
        path = self.folder / f"{user.replace(':', '-')}.json"
        server = {"server": url or self.url} | ({} if url else {"certificate-authority": str(self.certificate)})
        document = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": user, "namespace": namespace}}],
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": user, "user": {"token": user}}],
        }
        if not path.exists() or path.read_text() != json.dumps(document):  # a program may be reading it
            path.write_text(json.dumps(document))
        return path

    def client(self, user: str = ADMIN, *, account: str = "", url: str = "") -> client.ApiClient:
        """Return a client for a user, or for a service account of the namespace ``rapid``."""
        configuration = client.Configuration(host=url or self.url, api_key={"authorization": f"Bearer {user}"})
        configuration.ssl_ca_cert = str(self.certificate)
        configuration.retries = False
        api_client = client.ApiClient(configuration)
        if account:
            api_client.set_default_header("Impersonate-User", f"system:serviceaccount:rapid:{account}")
        return api_client

    def kubectl(self, *arguments: str, text: str = "", check: bool = True) -> "subprocess.CompletedProcess[str]":
        """Run kubectl as the administrator."""
        environment = os.environ | {"KUBECONFIG": str(self.kubeconfig(ADMIN))}
        process = subprocess.run(
            ["kubectl", *arguments],
            env=environment,
            input=text,
            capture_output=True,
            text=True,
            check=False,
            timeout=900,
        )
        assert process.returncode == 0 or not check, process.stdout[-2000:] + process.stderr[-2000:]
        return process
