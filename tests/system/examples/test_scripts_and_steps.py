"""The manual's bias scripts and its focal-plane step work as they are printed."""

import contextlib
import itertools
import re
import runpy
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from functools import partial
from importlib.metadata import distribution
from pathlib import Path

import numpy as np
import pytest
from packaging.requirements import Requirement

from rapid.client import RapidClient
from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.store import open_results
from replay.playing.targets import DirectoryTarget
from replay.recording.regenerate import RawRegenerator
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan
from tests.support.examples.examples import install
from tests.support.installation import Installation, open_installation
from tests.support.manual.pages import read_blocks
from tests.support.paths import ROOT
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.slow("starts all roles, and builds master biases")

CAMERA = "Pair"
DETECTORS = ("R22_S11", "R22_S12")
SEQ_NUMS = itertools.count(1)


def read_example(page: str, words: str) -> str:
    (block,) = (block for block in read_blocks(ROOT / "docs" / page) if words in block.text)
    return block.text


@pytest.fixture(scope="module")
def site(tmp_path_factory) -> Iterator[Installation]:
    """Run a system in which the manual's step is installed."""
    site = open_installation(tmp_path_factory.mktemp("site"), CAMERA)
    (site.folder / f"cameras/{CAMERA}.yaml").write_text(
        f"{{name: {CAMERA}, base: TestCam205, only: {list(DETECTORS)}, code: PA}}"
    )

    metadata = site.folder / "packages/my_package-1.dist-info"
    metadata.mkdir(parents=True)
    (metadata / "METADATA").write_text("Metadata-Version: 2.1\nName: my-package\nVersion: 1\n")
    groups = tomllib.loads(read_example("reference/pipelines.md", "my_package:find"))["project"]["entry-points"]
    ((group, entries),) = groups.items()
    (metadata / "entry_points.txt").write_text(f"[{group}]\nstep = {entries['noisiest_ccd']}\n")
    (metadata.parent / "my_package.py").write_text(read_example("reference/pipelines.md", "def find_noisiest_ccd"))
    site.environment["PYTHONPATH"] = str(metadata.parent)
    with site.running():
        yield site


def take_bias(site: Installation, *, leak_e: float = 0.0) -> str:
    plan = {
        "camera": CAMERA,
        "day_obs": 20261120,
        "first_seq_num": next(SEQ_NUMS),
        "blocks": [{"kind": "bias", "n": 1}],
    }
    night = recording_of_plan(make_plan(plan))
    ((exposure_id, exposure),) = night.exposures.items()
    if leak_e:
        night.exposures[exposure_id] = exposure.model_copy(update={"image_type": ImageType.FLAT, "level_e": leak_e})
    for detector in DETECTORS:
        raw = RawRegenerator(night).raw(exposure_id, detector)
        DirectoryTarget(site.folder / "raws").put(raw.key, raw.data)
    return exposure.obs_id


def test_a_script_gets_its_master_bias_and_stops_at_a_light_leak(site, tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", site.environment["RAPID_CAMERA_PATH"])
    (tmp_path / "script.py").write_text(read_example("reference/requests.md", "def make_master_bias"))
    make_master_bias = runpy.run_path(str(tmp_path / "script.py"))["make_master_bias"]
    url = site.environment["RAPID_REDIS_URL"]
    assert tuple(make_master_bias(url, CAMERA, partial(take_bias, site))) == DETECTORS
    with pytest.raises(RuntimeError, match=r"The bias has failed.*R22_S11"):
        make_master_bias(url, CAMERA, partial(take_bias, site, leak_e=5000.0), n=3)


def link_package(requirement: Requirement, target: Path) -> None:
    """Link an installed package and its dependencies into a folder."""
    package = distribution(requirement.name)
    for name in {file.parts[0] for file in package.files} - {"..", "__pycache__"}:
        if not (target / name).exists():
            (target / name).symlink_to(package.locate_file(name))

    for dependency in map(Requirement, package.requires or ()):
        if dependency.marker is None or dependency.marker.evaluate({"extra": ""}):
            link_package(dependency, target)


def install_only_the_client(folder: Path) -> Path:
    """Return a folder with this project, and with only those packages that the manual names for its client."""
    source = folder / "source/project"
    for name in ("rapid", "payloads", "replay"):
        shutil.copytree(ROOT / name, source / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, source)
    install(source, folder / "packages", folder)

    dependencies = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["dependencies"]
    for requirement in re.findall("'(.+?)'", read_example("howto/install.md", "--no-deps")):
        assert requirement in dependencies
        link_package(Requirement(requirement), folder / "packages")
    return folder / "packages"


VERIFYING_PROGRAM = """
import asyncio, importlib.util, sys
from rapid.client import RapidClient

assert importlib.util.find_spec("numpy") is None
url, camera, good, leaking = sys.argv[1:]
with RapidClient(url, camera) as client:
    print(client.next_verdict(leaking).judgement)
    try:
        client.request(exposure=good)
    except Exception as error:
        print(type(error).__name__)
asyncio.run(verify_biases(url, camera, [good]))
print("passed")
asyncio.run(verify_biases(url, camera, [good, leaking]))
"""


def test_a_script_verifies_biases_with_only_redis_and_pydantic(site, tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", site.environment["RAPID_CAMERA_PATH"])
    with RapidClient(site.environment["RAPID_REDIS_URL"], CAMERA) as client:
        request = client.request(next={"n": 5, "image_type": "bias"}, combine="build_bias")
        assert request.wait_accepted(timeout_s=TIMEOUT_S)
        for _ in range(5):
            take_bias(site)
        assert request.wait(timeout_s=TIMEOUT_S).calib.passed
    names = [take_bias(site), take_bias(site, leak_e=5000.0)]
    program = read_example("requests.md", "def verify_biases") + VERIFYING_PROGRAM

    command = [sys.executable, "-ES", "-c", program, site.environment["RAPID_REDIS_URL"], CAMERA, *names]
    packages = install_only_the_client(tmp_path)
    result = subprocess.run(command, cwd=packages, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)

    assert result.stdout.split() == ["bad", "BadRequestError", "passed"], result.stderr
    assert f"RuntimeError: 20261120{names[1][-5:]}: " in result.stderr


def test_the_focal_plane_step_adds_its_metric(site, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", site.environment["RAPID_CAMERA_PATH"])
    with RapidClient(site.environment["RAPID_REDIS_URL"], CAMERA) as client:
        request = client.request(next=np.int64(1), detectors=np.array([94, 95]), accept_s=np.int32(200))
        take_bias(site)
        (exposure,) = request.wait().exposures
        assert client.next_verdict(np.int64(exposure.exposure_id)).exposure_id == exposure.exposure_id
        assert len(client.recent(np.int64(1))) == 1
    with contextlib.closing(open_results(str(site.folder / "data/results.sqlite"))) as results:
        noisiest = max(results.results(exposure.exposure_id), key=lambda one: one.metrics["read_noise_max_electron"])
    assert exposure.metrics["noisiest_ccd"] == noisiest.detector_name
