"""`make cluster-test`: build the images, then run `tests.cluster.scenarios` isolated from the rest of the machine.

The tests get their own network, mounts and processes, and a limit on memory; all that they start ends with them. Arguments go to
pytest.
"""

import fcntl
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import psutil

from tests.cluster.control_groups import limited_group
from tests.cluster.control_plane import missing_programs
from tests.cluster.image import LAYERS, Image
from tests.cluster.image_store import build_images, fill_store
from tests.run_all import CONTROL_PLANE, PROGRAMS, ROOT, install_from_conda_forge, install_from_debian

CONDA_FORGE = CONTROL_PLANE | {
    "kube-scheduler": "kubernetes-server=1.33",
    "kubelet": "kubernetes-node=1.33",
    "kube-proxy": "kubernetes-node=1.33",
    "coredns": "coredns",
    "valkey-server": "valkey-server",
}
DEBIAN = {name: name for name in ("containerd", "runc", "iptables", "conntrack", "debootstrap", "git")} | {
    "ip": "iproute2",
    "pg_ctlcluster": "postgresql",
    "/usr/lib/cni/bridge": "containernetworking-plugins",
}
"""Programs, with their packages."""

MEMORY_BYTES = 8 * 10**9
"""For control plane, nodes and pods together: the size that the manual names for a small cluster."""

RUN, LOGS = LAYERS.with_name("run"), ROOT / "build" / "cluster-logs"
MAX_UNUSED_S = 86_400
"""Layers that no build has used for this long are removed."""


def remove_old_layers() -> None:
    """Keep the cache from growing with each change of the source."""
    used = {layer: layer.stat().st_mtime for layer in LAYERS.iterdir() if layer.is_dir()}
    for layer, used_at in used.items():
        if used_at < max(used.values()) - MAX_UNUSED_S:
            for file in LAYERS.glob(f"{layer.name}.*"):
                file.unlink()
            shutil.rmtree(layer.rename(layer.with_suffix(".old")))


def keep_logs() -> None:
    """Copy the logs of control plane, nodes and pods into the checkout."""
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True)
    for pattern in ("*.log", "node-?/*.log", "node-?/log/pods/*/*/*.log"):
        for log in (RUN / "cluster").glob(pattern):
            shutil.copy(log, LOGS / "_".join(log.relative_to(RUN / "cluster").parts))
    print(f"The cluster's logs are in {LOGS}")


def run_scenarios(arguments: list[str], memory_bytes: int) -> int:
    """Run pytest in namespaces of its own; return its status."""
    pytest = [sys.executable, "-m", "pytest", "--noconftest", "-xv", "--durations=0", f"--basetemp={RUN}"]
    # The shell is process 1, and collects ended processes. With it the kernel ends all others, also if we are killed.
    isolation = ["setpriv", "--pdeathsig=KILL", "unshare", "--net", "--mount", "--ipc", "--pid", "--kill-child"]
    isolation += ["--mount-proc", "bash", "-c", '"$@"; exit', "-"]
    environment = os.environ | {"AWS_EC2_METADATA_DISABLED": "true", "KUBECACHEDIR": str(RUN / "kubectl")}
    with limited_group("rapid-cluster-test", memory_bytes=memory_bytes) as group:
        command = group.child("tests").command([*isolation, *pytest, *arguments])
        with subprocess.Popen(command, cwd=ROOT, env=environment) as tests:

            def stop(*_: object) -> None:
                for child in psutil.Process(tests.pid).children():
                    child.kill()

            for number in (signal.SIGINT, signal.SIGTERM):
                signal.signal(number, stop)
    return tests.returncode


def main(
    arguments: list[str],
    *,
    scenarios: str = "tests/cluster/scenarios.py",
    make_images: Callable[[], dict[str, Image]] = build_images,
    memory_bytes: int = MEMORY_BYTES,
) -> int:
    """Install, build and run; return the exit status."""
    os.environ["PATH"] = os.pathsep.join(
        [str(Path(sys.executable).parent), os.environ["PATH"], str(PROGRAMS / "bin"), "/usr/sbin"]
    )
    os.umask(0o022)  # pods read our files as other users
    if os.geteuid() == 0:
        install_from_debian([DEBIAN[name] for name in missing_programs(list(DEBIAN))])
        install_from_conda_forge([CONDA_FORGE[name] for name in missing_programs(list(CONDA_FORGE))])
    if missing := ["root"] if os.geteuid() else missing_programs([*DEBIAN, *CONDA_FORGE]):
        print(f"The tests on two nodes of Kubernetes did not run. They need {', '.join(missing)}.")
        return 1
    LAYERS.mkdir(parents=True, exist_ok=True)
    with LAYERS.with_name("lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # one cluster on a machine
        fill_store(make_images())
        remove_old_layers()
        try:
            if status := run_scenarios([scenarios, *arguments], memory_bytes):
                keep_logs()
        finally:
            shutil.rmtree(RUN, ignore_errors=True)
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
