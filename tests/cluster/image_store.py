"""The images of the test cluster, unpacked once by containerd and kept outside the checkout. Each node starts with a copy."""

import hashlib
import io
import json
import platform
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

from tests.cluster.image import LAYERS, Image, build, image_of_program
from tests.run_all import ROOT

STORE = LAYERS.with_name("containerd")
EARLIER_COMMIT = "3799aab7"
NEW, EARLIER, SLOW, BROKEN = (
    f"ghcr.io/rapid-analysis/rapid:{tag}" for tag in ("0.11.0", EARLIER_COMMIT, "slow", "broken")
)
WITH_PLUGIN, PLUGIN = f"{NEW}-extras1", "docs/examples/summit_extras"
WITH_BUTLER = "localhost/rapid-butler:1"
VALKEY, PAUSE = "localhost/valkey:1", "localhost/pause:1"

SLOW_DOWN = """
cat >> $(echo /opt/rapid/venv/lib/*/site-packages/payloads/isr/payload.py) << END
def slow_run(*arguments, run=Isr.run):
    import time
    time.sleep(1.5)
    return run(*arguments)
Isr.run = slow_run
END
"""


def earlier_release() -> Image:
    """Return the image of the earlier release, with the packages of this one."""
    with tempfile.TemporaryDirectory() as folder:
        files = subprocess.check_output(["git", "archive", EARLIER_COMMIT], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=files, cwd=folder, check=True)
        for lock in ROOT.glob("requirements*.lock"):
            shutil.copy(lock, folder)
        shutil.copy(ROOT / ".dockerignore", folder)
        return build(Path(folder), is_quick=True)


def build_images() -> dict[str, Image]:
    """Return all images, by name."""
    new = build(is_quick=True)
    return {
        NEW: new,
        EARLIER: earlier_release(),
        SLOW: replace(new, layers=replace(new, user="0:0").with_run(SLOW_DOWN).layers),
        BROKEN: replace(new, entrypoint=("false",)),
        WITH_PLUGIN: build(ROOT / PLUGIN, dockerfile=f"{PLUGIN}/Dockerfile", base=new),
        **build_helper_images(),
    }


def build_helper_images() -> dict[str, Image]:
    """Return the images that are not ours, by name."""
    return {VALKEY: image_of_program("valkey-server"), PAUSE: image_of_program("sleep", "infinity")}


def build_rehearsal_images() -> dict[str, Image]:
    """Return the images of the rehearsal, by name. Ours has the Butler added.

    The Butler is installed beside the packages alone, so that its layers outlast a change of our source.
    """
    packages, ours = build(until="pyproject.toml"), build(is_quick=True)
    butler = build(dockerfile="k8s/components/ingest/Dockerfile", base=packages)
    with_butler = replace(ours, layers=ours.layers + butler.layers[len(packages.layers) :])
    return {WITH_BUTLER: with_butler, **build_helper_images()}


def pack_layer(layer: Path) -> Path:
    """Return the tar file of a layer, ``LAYER.CHECKSUM.tar``."""
    if existing := next(layer.parent.glob(f"{layer.name}.*.tar"), None):
        return existing
    new = layer.with_suffix(".new")
    subprocess.run(["tar", "--numeric-owner", "-cf", new, "."], cwd=layer, check=True)
    with new.open("rb") as file:
        return new.rename(layer.with_suffix(f".{hashlib.file_digest(file, 'sha256').hexdigest()}.tar"))


def write_archive(images: dict[str, Image], archive: tarfile.TarFile, *, stored: Collection[str]) -> None:
    """Write images in OCI's layout, without the files of layers that the store has."""

    def add(document: object, kind: str, name: str = "") -> dict[str, object]:
        data = json.dumps(document).encode()
        checksum = hashlib.sha256(data).hexdigest()
        entry = tarfile.TarInfo(name or f"blobs/sha256/{checksum}")
        entry.size = len(data)
        archive.addfile(entry, io.BytesIO(data))
        return describe(f"{kind}.v1+json", checksum, len(data))

    def describe(kind: str, checksum: str, size: int) -> dict[str, object]:
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{checksum}", "size": size}

    layers, manifests = {}, []
    for layer in {layer for image in images.values() for layer in image.layers}:
        file = pack_layer(layer)
        checksum = file.name.split(".")[1]
        layers[layer] = describe("layer.v1.tar", checksum, file.stat().st_size)
        if file.name not in stored:
            archive.add(file, f"blobs/sha256/{checksum}")
    for name, image in images.items():
        image_layers = [layers[layer] for layer in image.layers]
        variables = [f"{variable}={value}" for variable, value in image.environment.items()]
        config = {
            "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
            "os": "linux",
            "config": {
                "Env": variables,
                "Entrypoint": image.entrypoint,
                "User": image.user,
                "WorkingDir": image.workdir,
            },
            "rootfs": {"type": "layers", "diff_ids": [layer["digest"] for layer in image_layers]},
        }
        manifest = add({"schemaVersion": 2, "config": add(config, "config"), "layers": image_layers}, "manifest")
        manifests.append(manifest | {"annotations": {"io.containerd.image.name": name}})
    add({"schemaVersion": 2, "manifests": manifests}, "index", "index.json")
    add({"imageLayoutVersion": "1.0.0"}, "layout", "oci-layout")


IMPORT = """
mount -t tmpfs tmpfs /run
printf 'version = 2\\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]' > /run/config
containerd --config /run/config --root "$1" --log-level fatal &
ctr --connect-timeout 120s --namespace k8s.io images import - > /dev/null
kill $! && wait
"""


def fill_store(images: dict[str, Image]) -> None:
    """Unpack the layers that the store does not have yet."""
    content = STORE / "layers.txt"
    stored = content.read_text().split() if content.exists() else []
    content.unlink(missing_ok=True)
    command = ["unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc", "sh", "-ec", IMPORT, "-", STORE]
    with (
        subprocess.Popen(command, stdin=subprocess.PIPE) as process,
        tarfile.open(fileobj=process.stdin, mode="w|") as archive,
    ):
        write_archive(images, archive, stored=stored)
    assert process.returncode == 0, f"containerd has refused the images; try again without {STORE}"
    content.write_text("\n".join(pack_layer(layer).name for image in images.values() for layer in image.layers))


def copy_store(target: Path) -> None:
    """Give a node all images. Their files never change and are linked; containerd's databases are copied."""
    subprocess.run(["cp", "-al", STORE, target], check=True)
    for database in list(target.glob("*/*.db")):
        database.unlink()
        shutil.copy(STORE / database.relative_to(target), database)
