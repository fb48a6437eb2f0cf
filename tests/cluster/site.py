"""An installation on the test cluster, made with the commands and the overlay that the manual shows."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import yaml

from rapid.system.cluster.api import Cluster
from tests.cluster.control_plane import ADMIN, ControlPlane
from tests.cluster.image_store import VALKEY
from tests.cluster.manifests import K8S, MANUAL
from tests.cluster.nodes import WAIT_S
from tests.support.night import CAMERA as DEFINITION

CAMERA = "SmallCam9"
FILES = {
    f"{CAMERA}.yaml": DEFINITION.format(only="R22"),
    "pipelines.yaml": "pipelines: [{name: quicklook, version: ours, extends: quicklook}]",
    "requirements.yaml": "requirements: [{require: image_quality, limit: 0.125, reason: Our strict limit., source: us}]",
}
CLAIMS = ("rapid-raws", "rapid-products", "rapid-calibs", "data-rapid-valkey-0")


def example(heading: str) -> str:
    """Return the manual's first example below a heading, for our camera and overlay."""
    section = MANUAL.read_text().partition(f"# {heading}\n")[2].partition("\n##")[0]
    text = section.split("```")[1].partition("\n")[2]
    return re.sub("SmallCam|LSSTCam", CAMERA, text).replace("-k k8s/overlays/small", "-k site")


def write_overlay(folder: Path) -> None:
    """Write the manual's overlay ``site`` with its files, beside a copy of the manifests."""
    shutil.copytree(K8S, folder / "k8s")
    overlay = yaml.safe_load(example("Configure"))
    overlay["configMapGenerator"][0]["literals"].append("AWS_EC2_METADATA_DISABLED=true")
    name, tag = VALKEY.split(":")
    overlay["images"] = [{"name": "docker.io/valkey/valkey", "newName": name, "newTag": tag}]
    (folder / "site").mkdir()
    for file, text in (FILES | {"kustomization.yaml": yaml.safe_dump(overlay)}).items():
        (folder / "site" / file).write_text(text)


class Site:
    """An operator's folder with manifests, and empty volumes for them."""

    def __init__(self, plane: ControlPlane, folder: Path) -> None:
        self.plane, self.folder = plane, folder
        self.cluster = Cluster("rapid", plane.client())
        self.environment = os.environ | {"KUBECONFIG": str(plane.kubeconfig(ADMIN))}
        write_overlay(folder)
        plane.kubectl("apply", "-f", "-", text=yaml.safe_dump_all(map(self._volume, CLAIMS)))

    def _volume(self, claim: str) -> dict[str, object]:
        (self.folder / claim).mkdir()
        (self.folder / claim).chmod(0o777)
        spec = {
            "capacity": {"storage": "200Gi"},
            "accessModes": ["ReadWriteOnce"],
            "claimRef": {"namespace": "rapid", "name": claim},
            "hostPath": {"path": str(self.folder / claim)},
        }
        name = f"{self.folder.name}-{claim}"
        return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec}

    def start(self, script: str) -> "subprocess.Popen[str]":
        """Start commands in the operator's shell."""
        return subprocess.Popen(
            ["bash", "-ec", script],
            cwd=self.folder, env=self.environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        )  # fmt: skip

    def run(self, script: str, *, status: int = 0) -> str:
        """Run commands in the operator's shell; return their output."""
        return wait_for_output(self.start(script), status=status)


def wait_for_output(process: "subprocess.Popen[str]", *, status: int = 0) -> str:
    """Wait for commands, check their exit status, and return their output."""
    output = process.communicate(timeout=WAIT_S)[0]
    assert process.returncode == status, output
    return output
