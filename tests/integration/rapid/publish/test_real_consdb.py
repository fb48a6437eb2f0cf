"""The real ConsDB accepts our rows. These tests are skipped without its checkouts (see tests/README.md)."""

import json
import math
from collections.abc import Iterator

import pytest

from payloads.focus.joint_documents import DETECTORS_PRODUCT
from payloads.lsst_pipeline.summary_stats import FIELDS_BY_METRIC
from rapid.definitions.camera.store import load_camera
from rapid.definitions.consdb_columns import RENAMED_COLUMNS
from rapid.definitions.metrics import metric_catalogue
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.rubin.consdb.client import ConsDBClient
from rapid.rubin.consdb.conventions import TASK_STATISTICS_COLUMNS
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.publish.active_optics import make_report
from tests.support.publish.real_consdb import RealConsDB, find_skip_reason, serve_real_consdb
from tests.support.records import make_result, make_summary

pytestmark = pytest.mark.skipif(find_skip_reason() is not None, reason=str(find_skip_reason()))

DAY = 20261120
METRICS = {
    "psf_sigma_px": 1.7, "psf_fwhm_zenith_arcsec": 0.81, "n_psf_stars": 120, "image_median_electron": 880.0,
    "sky_level_e": 500.0, "sky_noise_e": 22.0, "zero_point_mag": 32.0, "psf_area_px2": 45.0,
}  # fmt: skip
MOUNT = {
    "mount_motion_image_degradation_arcsec": 0.05, "mount_azimuth_rms_arcsec": 0.03, "mount_elevation_rms_arcsec": 0.04,
}  # fmt: skip


@pytest.fixture(scope="module")
def consdb(tmp_path_factory) -> Iterator[RealConsDB]:
    with serve_real_consdb(tmp_path_factory.mktemp("consdb") / "log") as server:
        yield server


def send(consdb: RealConsDB, camera: str, seq_num: int, image_type: str = "science", version: int = 1, **changes):
    """Send the results of all detectors of an exposure but the guiders; return the client."""
    client = ConsDBClient(consdb.url, instrument=camera.lower())
    detectors = [detector for detector in load_camera(camera).detectors if detector.purpose.value != "GUIDER"]
    fields = {"camera": camera, "image_type": image_type}
    results = [
        make_result(seq_num, detector.id, detector_name=detector.name, metrics=METRICS | changes, **fields)
        for detector in detectors
    ]
    done = {detector.id: DetectorStatus(state=DetectorState.FINISHED) for detector in detectors}
    info = {"exposure_time_s": 30.0}
    summary = make_summary(seq_num, version, detectors=done, n_finished=len(done), metrics=MOUNT, info=info, **fields)
    client.send(OutboxMessage("x", lambda: None), client.payload(summary, results))
    return client


@pytest.mark.parametrize(
    ("camera", "endings"),
    [("LATISS", [""]), ("LSSTComCam", ["_min", "_median", "_max"]), ("LSSTCam", ["_min", "_median", "_max"])],
)
def test_every_number_is_in_the_columns_of_its_camera_and_the_consistency_check_passes(consdb, camera, endings):
    for seq_num, image_type in enumerate(["science", "flat", "bias", "cwfs"], start=1):
        consdb.register(camera, DAY * 100_000 + seq_num, image_type, range(max(load_camera(camera).by_id) + 1))
        client = send(consdb, camera, seq_num, image_type)
    lacking = {name for note in client.notes for name in note.partition(" no column ")[2].split(", ")}
    assert not {name for name in lacking if name.startswith(("psf_s", "sky", "zero", "seeing", "n_psf", "postisr"))}

    [visit] = [row for row in consdb.rows(camera, "visit1_quicklook") if row["seq_num"] == 1]
    for ending in endings:
        assert visit[f"psf_sigma{ending}"] == pytest.approx(1.7)
        assert visit[f"psf_area{ending}"] == pytest.approx(45.0)
        assert visit[f"n_psf_star{ending}"] == 120
        assert visit[f"zero_point{ending}"] == pytest.approx(32.0 + 2.5 * math.log10(30.0))
    exposure = consdb.rows(camera, "exposure_quicklook")[0]
    assert exposure["mount_motion_image_degradation"] == pytest.approx(0.05)
    assert exposure["mount_jitter_rms"] == pytest.approx(0.05)
    assert consdb.rows(camera, "exposure_flexdata") == []
    if camera != "LSSTComCam":  # the server has no rules for it
        assert consdb.complaints(camera, DAY) == []


def test_the_wavefront_the_effective_time_and_the_hexapods_have_columns(consdb, products):
    consdb.register("LSSTCam", DAY * 100_000 + 9, "science", range(205))
    products.put("wavefront.json", make_report().model_dump_json().encode())
    client = ConsDBClient(consdb.url, instrument="lsstcam", products=products)
    info = {
        "exposure_time_s": 30.0,
        "band": "r",
        "azimuth_deg": 180.0,
        "elevation_deg": 60.0,
        "rotator_angle_deg": -130.0,
    }
    mount = {name: 0.01 for name in metric_catalogue() if name.startswith("mount_") and "*" not in name}
    optics = {"wavefront_aos_fwhm_arcsec": 0.3, "wavefront_donut_blur_arcsec": 0.8}
    for pipeline, detector, metrics, made in (
        ("quicklook", 94, mount, {}),
        ("wavefront", 191, optics, {"wavefront": "wavefront.json"}),
    ):
        done = {detector: DetectorStatus(state=DetectorState.FINISHED)}
        summary = make_summary(9, pipeline=pipeline, detectors=done, metrics=metrics, info=info, products=made)
        result = make_result(9, detector, metrics=METRICS | {"magnitude_limit_5sigma": 24.52})
        client.send(OutboxMessage("x", lambda: None), client.payload(summary, [result]))
    assert client.notes == []
    (visit,), (exposure,), detectors = (
        [row for row in consdb.rows("LSSTCam", f"{table}_quicklook") if row["seq_num"] == 9]
        for table in ("visit1", "exposure", "ccdvisit1")
    )
    names = ("eff_time_median", "aos_fwhm", "donut_blur_fwhm", "physical_rotator_angle")
    assert [visit[name] for name in names] == pytest.approx([30.0, 0.3, 0.8, 40.0])
    assert sorted(row["detector"] for row in detectors if "z22" in row) == [191, 195, 199, 203]
    assert exposure["mount_jitter_rms_m2_hexapod"] == pytest.approx(0.01)


def test_the_statistics_of_calibrate_image_have_columns_and_the_quick_look_does_not_clear_them(consdb):
    consdb.register("LSSTComCam", DAY * 100_000 + 10, "science", range(9))
    client = send(consdb, "LSSTComCam", 10, **dict.fromkeys(FIELDS_BY_METRIC, 0.25))
    send(consdb, "LSSTComCam", 10, version=2)
    visit, detector = (
        next(row for row in consdb.rows("LSSTComCam", f"{table}_quicklook") if row["seq_num"] == 10)
        for table in ("visit1", "ccdvisit1")
    )
    assert set(TASK_STATISTICS_COLUMNS.values()) == FIELDS_BY_METRIC.keys()
    for column in TASK_STATISTICS_COLUMNS:
        assert (detector.get(column), visit.get(f"{column}_median")) == (0.25, 0.25), (column, client.notes)


def test_lsstcam_has_a_column_for_every_metric_and_for_the_zernikes_of_ts_wep(consdb, products):
    consdb.register("LSSTCam", DAY * 100_000 + 11, "science", range(205))
    table = {"detector": ["R00_SW0", "R44_SW0"], "aberration_fwhm_arcsec": [0.3, 0.4]}
    products.put("detectors.json", json.dumps(table | {f"z{j}": [0.25, 0.75] for j in range(4, 29)}).encode())
    client = ConsDBClient(consdb.url, instrument="lsstcam", products=products)
    metrics = {name: 1 for name in metric_catalogue() if "*" not in name}
    info = {"exposure_time_s": 30.0, "band": "r"}
    summary = make_summary(11, metrics=metrics, info=info, products={DETECTORS_PRODUCT: "detectors.json"})
    client.send(OutboxMessage("x", lambda: None), client.payload(summary, [make_result(11, metrics=metrics)]))
    assert client.notes == []
    (visit,), detectors = (
        [row for row in consdb.rows("LSSTCam", f"{table}_quicklook") if row["seq_num"] == 11]
        for table in ("visit1", "ccdvisit1")
    )
    assert {row["detector"]: row["z28"] for row in detectors if "z4" in row} == {191: 0.25, 203: 0.75}
    assert visit["z28"] == 0.5


def test_an_outdated_number_is_cleared_and_those_of_other_writers_stay(consdb):
    exposure = DAY * 100_000 + 7
    with pytest.raises(DeferredError):
        send(consdb, "LATISS", 7)
    consdb.register("LATISS", exposure, "science", range(1))
    send(consdb, "LATISS", 7)
    send(consdb, "LATISS", 7, version=2, psf_sigma_px=None, n_psf_stars=None, sky_level_e=510.0)
    for table in ("visit1_quicklook", "ccdvisit1_quicklook"):
        [row] = [row for row in consdb.rows("LATISS", table) if row["seq_num"] == 7]
        assert math.isnan(row["psf_sigma"])
        assert (row["n_psf_star"], row["sky_bg"]) == (0, pytest.approx(510.0))
        assert "psf_ixx" not in row


def test_a_server_with_the_renamed_columns_gets_all_of_them(tmp_path):
    shapes = {name: 0.5 for name, metric in metric_catalogue().items() if metric.consdb.detector in RENAMED_COLUMNS}
    with serve_real_consdb(tmp_path / "log", renamed=RENAMED_COLUMNS) as renamed:
        renamed.register("LSSTCam", DAY * 100_000 + 1, "science", range(205))
        assert send(renamed, "LSSTCam", 1, **shapes).notes == []
        row = renamed.rows("LSSTCam", "ccdvisit1_quicklook")[0]
    assert [row[name] for name in RENAMED_COLUMNS.values()] == 7 * [0.5]
