"""Run the chart's pods as processes of this checkout, each with the arguments, variables and files that it would get.

This needs no root and no image. It does not test what Kubernetes itself does: probes, limits, users and Services.
"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import httpx
import psutil
import pytest
import redis

from rapid.job_queue.valkey import free_port, server_binary
from tests.rehearsal.deployment import WAIT_S, Deployment
from tests.rehearsal.observatory import Observatory
from tests.support.waiting import wait_until

HOST = "127.0.0.1"
VALKEY_POD = "rapid-valkey-0"
ROLLBACK_PREFIX = "rapid-rollback-"
"""This Deployment is left out, because it only watches the Kubernetes API."""
CACHE_VARIABLES = ("NUMBA_CACHE_DIR", "MPLCONFIGDIR")
"""These are left out, so that the processes use the developer's caches instead of the image's."""


@dataclass
class Pod:
    """A running pod. It is replaced when its template changes."""

    template: dict
    port: int
    process: psutil.Popen
    log: Path

    @property
    def role(self) -> str:
        return self.template["metadata"]["labels"]["app.kubernetes.io/component"]

    def is_ready(self) -> bool:
        assert self.process.poll() is None, self.log.read_text()[-3000:]
        try:
            if self.role == "valkey":
                with redis.Redis(HOST, self.port) as client:
                    return client.ping()
            path = self.template["spec"]["containers"][0]["readinessProbe"]["httpGet"]["path"]
            return httpx.get(f"http://{HOST}:{self.port}{path}", timeout=60, trust_env=False, verify=False).is_success  # noqa: S501 - plain HTTP
        except redis.AuthenticationError:
            return True
        except (redis.ConnectionError, httpx.TransportError):
            return False

    def list_processes(self) -> list[psutil.Process]:
        return [self.process, *self.process.children(recursive=True)] if self.process.poll() is None else []

    def send(self, action: str) -> None:
        for process in self.list_processes():
            with contextlib.suppress(psutil.NoSuchProcess):
                getattr(process, action)()


class Processes(Deployment):
    """The pods on this machine's loopback address."""

    def __init__(self, observatory: Observatory, folder: Path) -> None:
        # The autoscaler and the names of Services need Kubernetes.
        super().__init__(observatory, folder, {"autoscaler": "none", "pooler": {"address": HOST}})
        observatory.name_repository(observatory.butler.root)
        self._pods: dict[str, Pod] = {}
        self._doomed: list[str] = []
        self._ports: dict[str, int] = {}
        """The port of each pod. A replacement keeps it, as it keeps the address of its Service."""

    def _apply(self, _arguments: list[str]) -> None:
        templates = {
            f"{item['metadata']['name']}-{ordinal}": item["spec"]["template"]
            for item in self.objects
            if item["kind"] in {"Deployment", "StatefulSet"}
            and not item["metadata"]["name"].startswith(ROLLBACK_PREFIX)
            for ordinal in range(item["spec"]["replicas"])
        }
        outdated = [
            self._pods.pop(name) for name in list(self._pods) if self._pods[name].template != templates.get(name)
        ]
        for pod in outdated:
            pod.process.terminate()
        for pod in outdated:
            assert pod.process.wait(WAIT_S) == 0, pod.log.read_text()[-3000:]
        for name in sorted(templates.keys() - self._pods.keys(), key=lambda name: "valkey" not in name):
            self._pods[name] = self._start(name, templates[name])
        for name, pod in self._pods.items():
            wait_until(pod.is_ready, f"{name} ready", timeout_s=WAIT_S, interval_s=2.0)

    def _start(self, name: str, template: dict) -> Pod:
        folder, port, spec = self.folder / name, self._ports.setdefault(name, free_port()), template["spec"]
        folder.mkdir(exist_ok=True)
        (main,), log = spec["containers"], folder / "log"
        # The other init containers only copy the image's kernels and PostgreSQL's password file.
        for container in (item for item in spec.get("initContainers", []) if "command" not in item):
            command, variables = self._prepare(name, container, spec, port)
            subprocess.run(command, env=variables, cwd=folder, check=True, timeout=WAIT_S)
        command, variables = self._prepare(name, main, spec, port)
        with log.open("ab") as output:
            # With a session of its own, a pod gets its own share of the cores, as it does in Kubernetes.
            process = psutil.Popen(
                command, env=variables, cwd=folder, stdout=output, stderr=output, start_new_session=True
            )
        return Pod(template, port, process, log)

    def _prepare(self, name: str, container: dict, spec: dict, port: int) -> tuple[list[str], dict[str, str]]:
        """Write a container's files; return its command and its variables, with this machine's paths and ports."""
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        folders = {}
        for mount in container["volumeMounts"]:
            claim = volumes.get(mount["name"], {}).get("persistentVolumeClaim")
            own = self.folder / claim["claimName"] if claim else self.folder / name / mount["name"]
            folders[mount["mountPath"]] = self.observatory.shares.get(mount["mountPath"], own)
            folders[mount["mountPath"]].mkdir(exist_ok=True)
        mounted_path = re.compile(rf"(?<![^\s=])({'|'.join(folders)})(?![^/\s])")

        def localise(text: str) -> str:
            text = mounted_path.sub(lambda match: str(folders[match[1]]), text)
            if "@rapid-valkey:6379" in text:
                return text.replace("rapid-valkey:6379", "{}:{}".format(*self.address("rapid-valkey")))
            return {"9090": str(port), "0.0.0.0": HOST}.get(text, text)

        for mount in container["volumeMounts"]:
            for file, text in self._list_files(volumes.get(mount["name"], {})).items():
                (folders[mount["mountPath"]] / file).write_text(localise(text))
        variables = {key: localise(value) for key, value in self._list_variables(name, container).items()}
        inherited = {key: value for key, value in os.environ.items() if key in {"PATH", "HOME", "XDG_CACHE_HOME"}}
        variables = inherited | variables | {"RAPID_METRICS_HOST": HOST}
        if "command" in container:
            listen = ["--port", str(port), "--bind", HOST]
            return [
                str(server_binary()),
                *map(localise, container["command"][1:]),
                *container["args"],
                *listen,
            ], variables
        return [sys.executable, "-m", "rapid", *map(localise, container["args"])], variables

    def _list_files(self, volume: dict) -> dict[str, str]:
        if "configMap" in volume:
            return (self.find("ConfigMap", volume["configMap"]["name"]) or {}).get("data", {})
        if "secret" not in volume or volume["secret"].get("optional"):
            return {}
        data, items = self.secrets[volume["secret"]["secretName"]], volume["secret"].get("items")
        return {item["path"]: data[item["key"]] for item in items} if items else data

    def _list_variables(self, name: str, container: dict) -> dict[str, str]:
        variables = {}
        for source in container.get("envFrom", []):
            variables |= self._list_files({"configMap": source["configMapRef"]} if "configMapRef" in source else {})
        for entry in container.get("env", []):
            secret = entry.get("valueFrom", {}).get("secretKeyRef")
            variables[entry["name"]] = (
                self.secrets[secret["name"]][secret["key"]] if secret else entry.get("value", name)
            )
        return {key: value for key, value in variables.items() if key not in CACHE_VARIABLES}

    def address(self, service: str) -> tuple[str, int]:
        role = self.find("Service", service)["spec"]["selector"]["app.kubernetes.io/component"]
        return HOST, next(pod.port for pod in self._pods.values() if pod.role == role)

    @contextlib.contextmanager
    def without(self, *roles: str) -> Iterator[None]:
        pods = [
            pod
            for pod in self._pods.values()
            if pod.role in roles or pod.template["metadata"]["labels"].get("rapid/group") in roles
        ]
        for pod in pods:
            pod.send("suspend")
        try:
            yield
        finally:
            for pod in pods:
                pod.send("resume")

    def prepare_loss(self, *, with_valkey: bool) -> None:
        self._doomed = [
            *self.find_leaders().values(),
            "rapid-gather-0",
            "rapid-worker-science-0",
            "rapid-worker-wavefront-0",
        ]
        self._doomed += [VALKEY_POD] if with_valkey else []

    @contextlib.contextmanager
    def losing(self) -> Iterator[None]:
        """Kill the pods. Only Valkey is replaced at once, and without its data."""
        lost = {name: self._pods.pop(name) for name in self._doomed}
        for pod in lost.values():
            pod.send("kill")
        for pod in lost.values():
            pod.process.wait(WAIT_S)
        if valkey := lost.get(VALKEY_POD):
            shutil.rmtree(self.folder / VALKEY_POD)
            self._pods[VALKEY_POD] = self._start(VALKEY_POD, valkey.template)
        yield
        self._apply([])

    def crowd_the_nodes(self):
        pytest.skip("only the cluster has nodes")

    read_phases = crowd_the_nodes

    def close(self) -> None:
        """End all processes."""
        for pod in self._pods.values():
            pod.send("kill")
            pod.process.wait(WAIT_S)
