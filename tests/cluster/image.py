"""Build the Dockerfile without a container engine, on a bare Debian made by debootstrap.

    python -m tests.cluster.image [--keep FOLDER] [--stack]

As with an engine, each COPY and RUN makes a layer, and a layer is made again only if its inputs have changed. Debian
bookworm, whose Python is the 3.11 of the image, stands in for the base image. Needs root, debootstrap and 8 GB of disk.
With ``--stack`` it builds k8s/stack.Dockerfile, whose base is that Debian with this machine's micromamba: 20 GB more.
"""

import argparse
import fnmatch
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from tests.run_all import CACHE, ROOT, put_copy

LAYERS = CACHE / "rapid-cluster" / "layers"
EXTRA = ("python3", "python3-venv", "python3-pip", "ca-certificates", "python-is-python3")
"""Packages that the base image python:3.11-slim has and Debian's minimal root has not."""

CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
MACHINE_FILES = ("/etc/resolv.conf", "/etc/hosts", "/etc/pip.conf", "/etc/uv/uv.toml", CERTIFICATES)
"""Files of this machine that each RUN sees, so that it reaches the package index as this machine does."""


@dataclass(frozen=True)
class Image:
    """Layers, the lowest first, and the settings of the program in them.

    Attributes
    ----------
    cache
        Folder for new layers.
    """

    cache: Path = LAYERS
    layers: tuple[Path, ...] = ()
    workdir: str = "/"
    user: str = "0:0"
    environment: dict[str, str] = field(default_factory=lambda: {"PATH": "/usr/local/bin:/usr/bin:/usr/sbin"})
    entrypoint: tuple[str, ...] = ()

    def with_layer(self, inputs: str, fill: Callable[[Path], object]) -> "Image":
        """Add a layer; call ``fill`` with its empty folder unless the cache has one for these inputs."""
        layer = self.cache / hashlib.sha256(f"{self.layers}{inputs}".encode()).hexdigest()[:20]
        if not layer.is_dir():
            self.cache.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=self.cache) as folder:
                new = Path(folder) / "new"
                new.mkdir()
                fill(new)
                new.rename(layer)
        layer.touch()  # layers that nobody uses are removed
        return replace(self, layers=(*self.layers, layer))

    def with_files(self, files: dict[str, Path]) -> "Image":
        """Add files of this machine, by their path in the image."""
        sums = {
            destination: hashlib.sha256(path.read_bytes()).hexdigest() for destination, path in sorted(files.items())
        }
        return self.with_layer(str(sums), lambda layer: copy_files(files, layer))

    def with_folder_of(self, other: "Image", path: str) -> "Image":
        """Add a folder of another image, layer by layer, so that two releases share the layer of their packages."""
        image, link = self, ["cp", "-al", "--parents", path.lstrip("/")]
        for source in other.layers:
            if (source / path.lstrip("/")).exists():
                image = image.with_layer(
                    f"{source}{path}", lambda layer, cwd=source: subprocess.run([*link, layer], cwd=cwd, check=True)
                )
        return image

    def with_run(self, script: str) -> "Image":
        """Add the files that a shell script writes."""
        return self.with_layer(f"{self}{script}", lambda layer: self.run(script, layer))

    def with_kernels(self, script: str) -> "Image":
        """Run the script that compiles kernels, starting with those of earlier builds: that saves minutes."""
        kernel_cache = self.cache.with_name("kernels")
        kernel_cache.mkdir(exist_ok=True)

        def fill(layer: Path) -> None:
            kernels = shutil.copytree(kernel_cache, layer / self.environment["NUMBA_CACHE_DIR"].lstrip("/"))
            self.run(script, layer)
            put_copy(kernels, kernel_cache)

        return self.with_layer(f"{self}{script}{kernel_cache}", fill)

    def run(self, script: str, changes: Path | None = None) -> None:
        """Run a shell script in the image; the files that it writes go to ``changes``, or are dropped."""
        variables = {name: text for name, text in os.environ.items() if name.lower().endswith(("_proxy", "index_url"))}
        variables |= {"HOME": "/tmp", "SSL_CERT_FILE": CERTIFICATES, "PIP_CERT": CERTIFICATES}  # noqa: S108 - the image's
        settings = [f"{name}={value}" for name, value in (variables | self.environment).items()]
        with tempfile.TemporaryDirectory(dir=self.cache) as folder:
            copy_files({name: Path(name) for name in MACHINE_FILES if Path(name).is_file()}, Path(folder) / "lent")
            options = f"lowerdir=lent:{':'.join(map(str, reversed(self.layers)))},upperdir={changes or 'dropped'}"
            mount = (
                f"mkdir root work dropped && mount -t overlay overlay -o {shlex.quote(options)},workdir=work root"
                ' && mount -t proc -o ro proc root/proc && mount -t tmpfs shm root/dev/shm && exec "$@"'
            )
            inside = ["env", "-i", f"--chdir={self.workdir}", *settings, "sh", "-exc", script]
            chroot = ["chroot", f"--userspec={self.user}", "root", *inside]
            command = ["unshare", "--mount", "sh", "-c", mount, "-", *chroot]
            process = subprocess.run(command, cwd=folder, check=False, capture_output=True, text=True)
        assert process.returncode == 0, process.stdout + process.stderr


def copy_files(files: dict[str, Path], root: Path) -> None:
    """Copy files to their places below a folder."""
    for destination, path in files.items():
        target = root / destination.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, target)


def image_of_program(name: str, *arguments: str) -> Image:
    """Return an image with one program of this machine and its libraries, at the same paths."""
    program = Path(shutil.which(name) or name).resolve()
    libraries = re.findall(r"(/\S+) \(0x", subprocess.check_output(["ldd", program], text=True))
    image = Image(environment={"PATH": str(program.parent)}, entrypoint=(str(program), *arguments))
    return image.with_files({os.path.normpath(path): Path(path) for path in (program, *libraries)})


def instructions(text: str) -> list[tuple[str, str]]:
    """Return the Dockerfile's instructions, continuation lines joined, comments left out."""
    lines = [line for line in text.splitlines() if not line.lstrip().startswith("#")]
    joined = re.sub(r"\\\n", " ", "\n".join(lines))
    return [(line.split(None, 1)[0], line.split(None, 1)[1].strip()) for line in joined.splitlines() if line.strip()]


def is_ignored(path: str, rules: list[str]) -> bool:
    """Whether .dockerignore leaves a path out: the last rule that matches decides."""
    ignored = False
    for rule in rules:
        pattern = rule.lstrip("!").removeprefix("**/")
        parts = Path(path).parts
        matches = any(fnmatch.fnmatch(part, pattern) for part in parts) if rule.lstrip("!") != pattern else (
            fnmatch.fnmatch(parts[0], pattern)
        )  # fmt: skip
        if matches or path == pattern:
            ignored = not rule.startswith("!")
    return ignored


def context_files(context: Path, sources: Sequence[str], target: Path) -> dict[str, Path]:
    """Return the files of one COPY, by their path in the image."""
    ignored = context / ".dockerignore"
    rules = ignored.read_text().split() if ignored.exists() else []
    files = {}
    for source in (context / name for name in sources):
        if source.is_file():
            files[str(target / source.name)] = source
        else:
            files |= {str(target / path.relative_to(source)): path for path in source.rglob("*") if path.is_file()}
    return {
        destination: path
        for destination, path in files.items()
        if not is_ignored(str(path.relative_to(context)), rules)
    }


def bare_debian(cache: Path) -> Image:
    """Return the image that stands for each FROM."""
    command = ["debootstrap", "--variant=minbase", f"--include={','.join(EXTRA)}", "bookworm"]

    def fill(layer: Path) -> None:
        subprocess.run(["unshare", "--mount", *command, layer], check=True, stdout=subprocess.DEVNULL)
        shutil.rmtree(layer / "var/cache/apt")

    return Image(cache).with_layer(str(command), fill)


def build(
    context: Path = ROOT,
    cache: Path = LAYERS,
    *,
    is_quick: bool = False,
    dockerfile: str = "Dockerfile",
    base: Image | None = None,
    until: str | None = None,
) -> Image:
    """Carry out a Dockerfile of this checkout on the files of a folder; return its last stage.

    A quick build reuses compiled kernels, and makes no bill of materials. ``base`` replaces the bare Debian. The build
    stops before the first instruction that contains ``until``.
    """
    stages: dict[str, Image] = {}
    image, stage = Image(cache), ""
    text = (ROOT / dockerfile).read_text()
    for name, default in re.findall(r"(?m)^ARG (\w+)=(.*)$", text):
        text = text.replace(f"${{{name}}}", default)
    for word, rest in instructions(text):
        if until and until in rest:
            break
        start = time.monotonic()
        # Files keep their modes here.
        match word, [part for part in rest.split() if part != "--chmod=755"]:
            case "FROM", [*_, stage]:
                image = base or bare_debian(cache)
                if "micromamba" in rest:
                    image = image.with_files({"/usr/bin/micromamba": Path(shutil.which("micromamba") or "micromamba")})
                    image = replace(image, environment=image.environment | {"MAMBA_ROOT_PREFIX": "/opt/conda"})
            case "WORKDIR", [folder]:
                image = replace(image, workdir=folder)
            case "USER", [user]:
                image = replace(image, user=user)
            case "ENTRYPOINT", _:
                image = replace(image, entrypoint=tuple(json.loads(rest)))
            case "ENV", parts:
                values = dict(part.replace("$PATH", image.environment["PATH"]).split("=", 1) for part in parts)
                image = replace(image, environment=image.environment | values)
            case "COPY", [origin, source, target] if origin.startswith("--from=") and source == target:
                image = image.with_folder_of(stages[origin.removeprefix("--from=")], source)
            case "COPY", [*sources, target]:
                image = image.with_files(context_files(context, sources, Path(image.workdir) / target))
            case "RUN", [_, "warm-up"] if is_quick:
                image = image.with_kernels(rest)
            case "RUN", _ if is_quick and "sbom" in rest:
                pass
            case "RUN", _:
                image = image.with_run(rest)
            case _:
                assert word in {"ARG", "CMD"}, f"this builder does not know {word} {rest}"
        stages[stage] = image
        if (took_s := time.monotonic() - start) > 1:
            print(f"{took_s:5.0f} s  {word} {rest[:90]}", flush=True)
    return image


CHECK = """
rapid --help > /dev/null
python -c 'import batoid, confluent_kafka, danish, psycopg'
cp -a /opt/rapid/kernels /tmp/numba
NUMBA_CACHE_DIR=/tmp/numba rapid warm-up
diff -r /opt/rapid/kernels /tmp/numba
test ! -w /opt/rapid
grep -q psycopg /opt/rapid/sbom.cdx.json
"""
"""The image has the optional packages, all kernels and a bill of materials, and its user cannot change it."""

STACK_CHECK = """
in-stack /opt/rapid/venv/bin/rapid --help > /dev/null
in-stack /opt/rapid/venv/bin/python -c '
import confluent_kafka, psycopg
from payloads.lsst_pipeline.pipeline import load_pipeline
load_pipeline("$DRP_PIPE_DIR/pipelines/LSSTCam/quickLook.yaml#isr,calibrateImage", {})
load_pipeline("$DONUT_VIZ_DIR/pipelines/production/lsstCamRapidAnalysisPipeline_Danish.yaml", {})'
cp -a /opt/rapid/kernels /tmp/numba
NUMBA_CACHE_DIR=/tmp/numba in-stack /opt/rapid/venv/bin/rapid warm-up
diff -r /opt/rapid/kernels /tmp/numba
test ! -w /opt/rapid -a ! -w /opt/stack
"""
"""The checks of the image with the Science Pipelines. Its user can also load the summit's quick look and wavefront pipeline."""


def main() -> None:
    """Build the image, then use it as a pod would."""
    parser = argparse.ArgumentParser(description="Build the Dockerfile without a container engine.")
    parser.add_argument("--keep", type=Path, default=LAYERS, help="Folder for the layers (%(default)s).")
    parser.add_argument("--stack", action="store_true", help="The image with the Science Pipelines.")
    arguments = parser.parse_args()
    if os.geteuid() or not shutil.which("debootstrap"):
        sys.exit("needs root and debootstrap (apt-get install debootstrap)")
    dockerfile, check = ("k8s/stack.Dockerfile", STACK_CHECK) if arguments.stack else ("Dockerfile", CHECK)
    image = build(cache=arguments.keep.absolute(), dockerfile=dockerfile)
    image.run(check)
    total = subprocess.check_output(["du", "-csb", *image.layers], text=True).splitlines()[-1]
    print(f"The image passed its checks. Its layers have {int(total.split()[0]) / 1e9:.1f} GB.")


if __name__ == "__main__":
    main()
