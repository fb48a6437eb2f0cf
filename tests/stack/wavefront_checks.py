"""The summit's wavefront pipelines through `rapid up`: the halves of a corner sensor, and an intra/extra pair.

Run by `make stack-test` with checkouts of lsst-ts/ts_wep (9ce400d7), lsst-ts/donut_viz (18ea94d), lsst-ts/ts_mtaos
(a41ea6f) and lsst-sitcom/summit_utils (28643597). That ts_wep needs danish 0.6: ``TS_WEP_PACKAGES`` names a folder with it.
"""

import json
import os
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
import redis
from lsst.daf.butler import Butler

from payloads.focus.joint_documents import DETECTORS_PRODUCT
from rapid.rubin.consdb.conventions import zernikes_from_table
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.decide import find_product
from rapid.stores.results.models import ExposureSummary
from tests.stack import summit
from tests.stack.donut_night import ASTIGMATISM_UM, COMA_X_UM, COMA_Y_UM
from tests.stack.observatory_code import (
    PACKAGES,
    list_package_folders,
    list_plots_of_donut_viz,
    list_python_folders,
    read_as_mtaos,
)
from tests.support.installation import Installation
from tests.support.neighbours import needs
from tests.support.waiting import wait_until

pytestmark = needs(*(f"{name}_CHECKOUT" for name in (*PACKAGES, "MTAOS")), "TS_WEP_PACKAGES")

CORNER, INTRA, EXTRA = 2026112000001, 2026112000002, 2026112000003
CHAIN = "LSSTCam/runs/quickLook"
CORNERS = "$DONUT_VIZ_DIR/pipelines/production/lsstCamRapidAnalysisPipeline_Danish.yaml"
PAIRS = "$DONUT_VIZ_DIR/pipelines/production/lsstCamScienceSensorRapidAnalysisPipeline_Danish.yaml"
# Of the step step1b-visits, plotDonutFitsTask is left out: it asks the observatory's engineering database.
CORNER_PLOTS = ("plotAOSTask", "plotDonutCwfsTask", "plotPairingTask", "plotPsfZernTask")
CORNER_TASKS = (
    "aggregateZernikeTablesTask", "aggregateDonutTablesCwfsTask", "aggregateAOSVisitTableCwfsTask",
    "aggregateDonutStampsTask", *CORNER_PLOTS,
)  # fmt: skip
PAIR_TASKS = ("aggregateZernikeTablesTask", "aggregateDonutTablesGroupTask", "aggregateAOSVisitTableTask")
AOS_CHANNELS = next(page.channels for page in load_catalogue("LSSTCam").cameras if page.name == "lsstcam_aos")
FASTER = {"isr": {"doAmpOffset": False}, "calcZernikesTask": {"donutStampSelector.maxSelect": 3}}
WAIT_S = 3000.0
TOLERANCE_UM = 0.12
"""A wrong sign or a swapped term would be off by 0.2 um or more.

The corner's Z6 is 0.09 um off because ts_wep averages only three pairs of donuts. Its four pairs give -0.29, -0.66, -0.36
and -0.28 um, whose mean is the simulated -0.40 um, and it rejects the second as an outlier. The set point is not the
cause: the intrinsic Z6 that it subtracts is below 0.01 um for each pair, and agrees with its own model of the telescope.
"""


def site_pipelines(repository: str, intrinsic_collection: str) -> dict:
    def pipeline(name: str, file: str, visit_tasks: tuple[str, ...], **more) -> dict:
        config = {
            "repository": repository, "collections": [summit.RAWS, summit.CALIBS, intrinsic_collection],
            "output_chain": CHAIN, "pipeline": f"{file}#step1a-detectors",
            "visit_pipeline": f"{file}#{','.join(visit_tasks)}",
            **more,
        }  # fmt: skip
        steps = [{"payload": "butler_pipeline", "config": config}]
        return {"name": name, "version": "1", "description": "The summit's.", "time_limit_s": WAIT_S, "steps": steps}

    no_upload = {label: {"doRubinTVUpload": False} for label in CORNER_PLOTS}
    return {
        "pipelines": [
            pipeline("wavefront", CORNERS, CORNER_TASKS, visit_overrides=no_upload),
            pipeline("pairs", PAIRS, PAIR_TASKS, overrides=FASTER),
        ],
        "rules": [{"pipeline": "wavefront", "purposes": ["WAVEFRONT"]}, {"pipeline": "pairs", "image_types": ["cwfs"]}],
    }


@pytest.fixture(scope="module")
def system(tmp_path_factory) -> Installation:
    """An installation with the three exposures in its repository."""
    system = Installation(tmp_path_factory.mktemp("site"))
    folder, root = system.folder, Path(__file__).parents[2]
    subprocess.run([root / ".venv/bin/python", "-m", "tests.stack.donut_night", folder / "raws"], check=True, env={})
    raws = [str(path) for path in folder.rglob("*.fits")]
    field_angles_deg = {94: 0.0, 191: -1.19, 192: -1.19}
    butler = summit.ingest_with_calibs(str(folder / "repo"), raws, [summit.CAMERA.by_id[n] for n in field_angles_deg])
    pipelines = site_pipelines(str(folder / "repo"), summit.put_intrinsic_zernikes(butler, field_angles_deg))
    for name in ("pipelines", "cameras"):
        (folder / name).mkdir()
    (folder / "pipelines/site.yaml").write_text(json.dumps(pipelines))
    path = os.pathsep.join([*list_python_folders(), os.environ["PYTHONPATH"]])
    system.environment |= list_package_folders() | {"RAPID_CAMERA": "LSSTCam", "PYTHONPATH": path}
    return system


@pytest.fixture(scope="module")
def display(system) -> Iterator[httpx.Client]:
    """`rapid up` on the three exposures."""
    with system.running("--wavefront-workers", "0") as url, httpx.Client(base_url=url, timeout=WAIT_S) as web:
        yield web


@pytest.fixture(scope="module")
def shadow_display(system, tmp_path_factory) -> Iterator[httpx.Client]:
    """Another installation on the same raws and repository, in shadow mode."""
    shadow = Installation(system.folder)
    shadow.environment = system.environment | {
        "RAPID_SHADOW": "true",
        "RAPID_DATA": str(tmp_path_factory.mktemp("shadow")),
    }
    shadow.environment.pop("RAPID_REDIS_URL", None)
    with shadow.running("--wavefront-workers", "0") as url, httpx.Client(base_url=url, timeout=WAIT_S) as web:
        yield web


def summary_of(display: httpx.Client, exposure: int) -> ExposureSummary:
    """Wait for the last summary of an exposure; earlier ones may be partial."""
    for _ in range(int(WAIT_S)):
        response = display.get(f"api/exposures/{exposure}/versions")
        for summary in map(ExposureSummary.model_validate, response.json() if response.is_success else ()):
            assert not any(status.state.is_without_result for status in summary.detectors.values()), summary.detectors
            if summary.is_complete:
                return summary
        threading.Event().wait(1.0)
    raise AssertionError(f"exposure {exposure} has no complete summary")


def test_the_wavefront_of_a_corner_is_the_simulated_one_under_our_names(display) -> None:
    summary = summary_of(display, CORNER)
    measured_um = [summary.metrics[f"wavefront_z{j}_um"] for j in (4, 6, 7, 8)]
    assert measured_um == pytest.approx([0.0, -ASTIGMATISM_UM, COMA_X_UM, COMA_Y_UM], abs=TOLERANCE_UM)
    assert summary.metrics.get("visit_pipeline_note") is None
    shown = display.get(f"api/exposures/{CORNER}/wavefront").json()
    assert shown["focus_offset_um"] == pytest.approx(0.0, abs=4.0)


def test_mtaos_gets_an_answer_and_reads_the_table_and_the_donuts_of_ts_wep(system, display) -> None:
    with redis.Redis.from_url(system.environment["RAPID_REDIS_URL"], socket_timeout=WAIT_S + 10) as client:
        client.lpush("LSSTCam-FROM-OCS_CWFS", CORNER)
        key = f"LSSTCam-FROM-OCS_CWFS:{CORNER}"
        answer = json.loads(client.blmove(key, key, int(WAIT_S)))
    assert answer["state"] == "done", answer
    zernikes_um, defocus_um = read_as_mtaos(str(system.folder / "repo"), CHAIN, CORNER)
    assert list(zernikes_um) == [191]
    measured_um = [zernikes_um[191][j] for j in (4, 6, 7, 8)]
    assert measured_um == pytest.approx([0.0, -ASTIGMATISM_UM, COMA_X_UM, COMA_Y_UM], abs=TOLERANCE_UM)
    metrics = summary_of(display, CORNER).metrics
    assert measured_um == pytest.approx([metrics[f"wavefront_z{j}_um"] for j in (4, 6, 7, 8)], abs=0.005)
    assert defocus_um == pytest.approx([0.0], abs=300.0), "beyond 300 um, MTAOS refocuses instead of correcting"


def test_consdb_gets_the_zernikes_and_the_blur_of_ts_wep(system, display) -> None:
    summary = summary_of(display, CORNER)
    columns = zernikes_from_table(display.get(f"products/{summary.products[DETECTORS_PRODUCT]}").json(), summit.CAMERA)
    butler = Butler.from_config(str(system.folder / "repo"), collections=CHAIN)
    average = butler.get("aggregateAOSVisitTableAvg", instrument="LSSTCam", visit=CORNER)
    assert list(columns[191].values()) == pytest.approx(list(average["zk_OCS"][0]), abs=0.005)
    assert 0.4 < summary.metrics["wavefront_donut_blur_arcsec"] < 1.5


def test_rubintvs_channels_name_only_plots_that_donut_viz_declares() -> None:
    theirs = {name for spec in AOS_CHANNELS.values() for name in spec.products if not name.islower()}
    assert len(theirs) >= 6
    assert theirs <= list_plots_of_donut_viz()


@pytest.mark.parametrize(
    ("channel", "product"),
    [
        ("fp_pairing_plot", "pairingPlot"),
        ("fp_donut_gallery", "donutPlot"),
        ("zk_measurement_pyramid", "measuredZernikePyramid"),
        ("zk_residual_pyramid", "residualZernikePyramid"),
        ("psf_zk_panel", "psfFromZernPanel"),
        ("zernike_predicted_fwhm", "wavefront_fwhm_map"),
    ],
)
def test_rubintvs_channel_gets_its_picture(display, channel, product) -> None:
    if product == "wavefront_fwhm_map":  # it is drawn after the summary
        wait_until(lambda: product in summary_of(display, CORNER).products, interval_s=1.0)
    entry, key = find_product(AOS_CHANNELS[channel], summary_of(display, CORNER))
    assert entry == product
    assert display.get(f"products/{key}").content.startswith(b"\x89PNG")


def test_the_second_exposure_of_a_pair_has_its_wavefront(system, display) -> None:
    assert "wavefront_n_pairs" not in summary_of(display, INTRA).metrics
    summary = summary_of(display, EXTRA)
    assert summary.metrics.get("visit_pipeline_note") is None
    measured_um = [summary.metrics[f"wavefront_z{j}_um"] for j in (6, 7, 8)]
    assert measured_um == pytest.approx([-ASTIGMATISM_UM, COMA_X_UM, COMA_Y_UM], abs=TOLERANCE_UM)
    assert display.get(f"products/{summary.products['aggregateAOSVisitTableAvg']}").json()["detector"] == ["R22_S11"]
    zernikes_um, _ = read_as_mtaos(str(system.folder / "repo"), CHAIN, EXTRA)
    assert [zernikes_um[94][j] for j in (6, 7, 8)] == pytest.approx(measured_um, abs=0.005)


@pytest.mark.parametrize("exposure", [CORNER, EXTRA])
def test_shadow_mode_gives_the_same_zernikes_and_plots(display, shadow_display, exposure) -> None:
    live, shadow = summary_of(display, exposure), summary_of(shadow_display, exposure)
    assert shadow.metrics.get("visit_pipeline_note") is None
    for name in (f"wavefront_z{j}_um" for j in range(4, 12)):
        assert shadow.metrics[name] == pytest.approx(live.metrics[name], abs=0.001)
    assert {DETECTORS_PRODUCT, *(name for name in live.products if not name.islower())} <= shadow.products.keys()
