"""The manual's bias scripts and its focal-plane step work as they are printed."""

import contextlib
import itertools
import runpy
import tomllib
from collections.abc import Iterator
from functools import partial

import numpy as np
import pytest

from rapid.client import RapidClient
from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.store import open_results
from replay.playing.targets import DirectoryTarget
from replay.recording.regenerate import RawRegenerator
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan
from tests.compatibility.installation import Installation, open_installation
from tests.support.paths import ROOT
from tests.system.docs.pages import read_blocks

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
    groups = tomllib.loads(read_example("howto/payloads.md", "my_package:find"))["project"]["entry-points"]
    ((group, entries),) = groups.items()
    (metadata / "entry_points.txt").write_text(f"[{group}]\nstep = {entries['noisiest_ccd']}\n")
    (metadata.parent / "my_package.py").write_text(read_example("howto/payloads.md", "def find_noisiest_ccd"))
    site.environment["PYTHONPATH"] = str(metadata.parent)
    with site.running():
        yield site


def take_bias(site: Installation, *, leak_e: float = 0.0) -> None:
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


@pytest.mark.parametrize("page", ["requests.md", "reference/requests.md"], ids=["client", "redis-py"])
def test_a_script_gets_its_master_bias_and_stops_at_a_light_leak(site, page, tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", site.environment["RAPID_CAMERA_PATH"])
    (tmp_path / "script.py").write_text(read_example(page, "def make_master_bias"))
    make_master_bias = runpy.run_path(str(tmp_path / "script.py"))["make_master_bias"]
    url = site.environment["RAPID_REDIS_URL"]
    with RapidClient(url, CAMERA) as client:
        connection = [client] if page == "requests.md" else [url, CAMERA]
        assert tuple(make_master_bias(*connection, partial(take_bias, site))) == DETECTORS
        with pytest.raises(RuntimeError, match=r"The bias has failed.*R22_S11"):
            make_master_bias(*connection, partial(take_bias, site, leak_e=5000.0), n=3)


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
