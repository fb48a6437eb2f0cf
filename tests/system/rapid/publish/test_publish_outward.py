"""All roles as processes: what the publish role adds to a summary, and puts into a Butler repository."""

import json
import urllib.request
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

import numpy as np
import pytest
from lsst.daf.butler import Butler

from payloads.mount.metrics import IMAGE_MOTION_METRIC
from rapid.job_queue.models import EventKind
from rapid.stores.products.naming import summary_key
from rapid.stores.products.store import open_products
from rapid.stores.results.models import ExposureSummary
from tests.support.influx import Influx, serve_influx
from tests.support.night import make_plan, take_all
from tests.support.system.roles import Roles
from tests.support.waiting import wait_until

pytestmark = pytest.mark.timeout(900)

WAIT_S = 240.0
"""Warming a worker up takes a minute and more beside other work, where kernels are compiled anew."""
AZIMUTH_ARCSEC = 0.5

SITE = """
pipelines:
  - name: quicklook
    version: "1"
    description: The quick look; the calibrated images are kept once there is time.
    steps:
      - payload: isr
      - payload: quality
    afterburner:
      - payload: keep_calibrated
"""


@pytest.fixture(autouse=True)
def _site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = tmp_path / "pipelines"
    folder.mkdir()
    (folder / "site.yaml").write_text(SITE)
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(folder))


@pytest.fixture
def influx(tmp_path: Path):
    folder = tmp_path / "influx"
    folder.mkdir()
    with serve_influx(folder) as server:
        server.query("CREATE DATABASE efd")
        yield server


def write_mount(influx: Influx, begin_tai: datetime) -> None:
    """Write the series of a mount that shakes in azimuth, from before an exposure's begin to long after its end."""
    first = (begin_tai - timedelta(seconds=37 + 3)).replace(tzinfo=UTC)  # the archive's times are UTC
    names = {"MTMount.azimuth": AZIMUTH_ARCSEC, "MTMount.elevation": 0.0, "MTRotator.rotation": 0.0}
    lines = []
    for t in np.arange(0.0, 60.0, 0.05):
        ns = (
            round((first + timedelta(seconds=float(t)) - datetime(1970, 1, 1, tzinfo=UTC)).total_seconds() * 1e6) * 1000
        )
        for name, shake in names.items():
            demand = 45.0 + 0.003 * float(t)
            actual = demand + shake / 3600 * float(np.sin(2 * np.pi * t / 1.5))
            lines.append(f"lsst.sal.{name} actualPosition={actual!r},demandPosition={demand!r} {ns}")
    request = urllib.request.Request(  # noqa: S310 - our own server
        f"{influx.url}/write?db=efd&precision=ns", data="\n".join(lines).encode()
    )
    with urllib.request.urlopen(request, timeout=WAIT_S) as answer:  # noqa: S310 - our own server
        assert answer.status == 204


def read_summary(roles: Roles, exposure: int) -> ExposureSummary:
    stored = roles.results.latest_summary("SmallCam9", exposure, pipeline="quicklook", run="prompt")
    assert stored is not None
    return stored


def wait_for_added(roles: Roles, exposure: int, wanted: Callable[[ExposureSummary], bool]) -> None:
    """Wait until something has joined the exposure's summary."""
    roles.wait_for(
        lambda event: (
            event.kind is EventKind.PRODUCTS_ADDED
            and event.exposure_id == exposure
            and wanted(read_summary(roles, exposure))
        ),
        timeout_s=WAIT_S,
    )


def wait_for_datasets(repo: Path, name: str, n: int) -> list:
    """Poll a repository until it has a number of datasets of a type."""

    def query() -> list:
        if not (repo / "butler.yaml").exists():
            return []
        with Butler.from_config(str(repo)) as butler:
            has_chain = "SmallCam9/rapid/prompt" in butler.collections.query("SmallCam9/rapid/prompt*")
            if not (has_chain and butler.registry.queryDatasetTypes(name)):
                return []
            return butler.query_datasets(name, collections="SmallCam9/rapid/prompt", explain=False, find_first=True)

    wait_until(lambda: len(query()) == n, lambda: f"{len(query())} of {n} datasets of {name}", interval_s=0.25)
    return query()


def test_calibrated_images_reach_the_butler_and_the_mounts_motion_the_summary(roles: Roles, influx: Influx) -> None:
    repo = roles.folder / "repo"
    (exposure,) = take_all(
        make_plan([{"kind": "science", "n": 1, "physical_filter": "r_57", "seeing_arcsec": 2.0}]), roles.raws
    )
    roles.start("head", "head0")
    roles.start("gather", "gather0")
    roles.start("worker", "w0")
    telemetry = f'{{"url": "{influx.url}", "database": "efd", "retry_s": 0.2, "give_up_s": {WAIT_S}}}'
    roles.start("publish", "publish0", publish_butler=repo, telemetry=telemetry)
    # One after the other, so that what is written last is known.
    wait_for_added(roles, exposure, lambda now: now.n_afterburned == 9)
    write_mount(influx, datetime.fromisoformat(str(read_summary(roles, exposure).info["begin"])))
    wait_for_added(roles, exposure, lambda now: IMAGE_MOTION_METRIC in now.metrics)
    summary = read_summary(roles, exposure)
    document = json.loads(
        open_products(str(roles.folder / "data/products")).get(summary_key(summary, kind="summary", extension="json"))
    )
    assert document["metrics"] == summary.metrics
    metrics = summary.metrics
    assert metrics["mount_azimuth_rms_arcsec"] == pytest.approx(AZIMUTH_ARCSEC / np.sqrt(2), rel=0.05)
    assert 0 < metrics["mount_motion_share_percent"] < 100

    refs = wait_for_datasets(repo, "rapid_quicklook_calibrated", 9)
    assert roles.stop("publish0") == 0
    with Butler.from_config(str(repo), collections="SmallCam9/rapid/defaults", instrument="SmallCam9") as butler:
        image = butler.get(refs[0])
        binned = butler.get("rapid_quicklook_binned", refs[0].dataId)[0].data
        fields = butler.get("rapid_quicklook_metrics", refs[0].dataId)
    ny, nx = (side // 8 * 8 for side in image.image.shape)
    means = image.image[:ny, :nx].reshape(ny // 8, 8, nx // 8, 8).mean(axis=(1, 3))
    assert image.header["BUNIT"] == "electron"
    assert (image.variance > 0).mean() > 0.9
    assert np.median(np.abs(means - binned[: ny // 8, : nx // 8])) < 1.0
    assert "keep_calibrated" in fields["provenance"]["afterburner"]["payloads"]
