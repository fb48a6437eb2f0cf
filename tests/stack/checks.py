"""Compare our records, images and results with those of the observatory's own software, and run its pipelines.

Run by `make stack-test`, in an environment of the Science Pipelines. One CCD of LSSTCam, because its tasks are slow.
"""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

import httpx
import numpy as np
import pytest
from astropy.time import Time
from lsst import geom
from lsst.afw.table import SimpleCatalog, SimpleTable
from lsst.daf.butler import Butler, DatasetType

from payloads.astrometry.butler_catalogue import ButlerCatalogue, ButlerCatalogueConfig
from payloads.focus.joint_documents import NOLL_INDICES, REPORT_PRODUCT, JointReport, SiteWavefront
from payloads.isr.payload import Isr, IsrConfig
from payloads.lsst_pipeline.butler_payload import ButlerPipeline, ButlerPipelineConfig
from payloads.plugin import Frame
from payloads.quality.payload import ImageQuality
from rapid.client import RapidClient
from rapid.errors import PayloadError
from rapid.outside.arrival.inspect_raw import inspect_raw
from rapid.publish.messages import OutboxMessage
from rapid.rubin.active_optics.destination import ActiveOpticsDestination
from rapid.rubin.butler.certified_calibs import KINDS, find_certified, read_image
from rapid.rubin.butler.output import OutputDataset, ResultDatasets
from rapid.rubin.butler.raws import IngestResult, RawDatasets, RawToIngest
from rapid.rubin.butler.repository import RepositorySettings, open_repository
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.models import ExposureSummary
from rapid.worker.run import RawInput, make_frame
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import make_plan
from tests.stack import summit
from tests.stack.summit import CAMERA, COLLECTIONS, FIRST, OVERRIDES, QUICK_LOOK, RAWS, butler_command
from tests.support.installation import Installation
from tests.support.paths import ROOT
from tests.support.records import make_summary

PLAN = {
    "camera": "LSSTCam", "day_obs": 20261120, "seed": 5, "detectors": [94], "stars_per_detector": 500,
    "blocks": [{"kind": "science", "n": 4, "physical_filter": "r_57", "seeing_arcsec": 0.8}],
}  # fmt: skip
RECORDS = (
    "instrument", "detector", "physical_filter", "day_obs", "group", "exposure", "visit_system", "visit",
    "visit_definition", "visit_detector_region", "visit_system_membership",
)  # fmt: skip
OUTPUTS = "LSSTCam/runs/quickLook"
WAIT_S = 3000.0


@pytest.fixture(scope="session")
def night(tmp_path_factory) -> Path:
    """A folder with four raws of one CCD, the last two the snaps of a visit, and the truth about their stars."""
    folder = tmp_path_factory.mktemp("night")
    simulator = NightSimulator(make_plan(PLAN), directory_sink(folder), truth_dir=folder / "truth")
    for exposure in simulator.exposures:
        snap = {"group_id": "snaps", "group_index": exposure.seq_num - 2, "group_size": 2}
        assert list(simulator.take(exposure.model_copy(update=snap if exposure.seq_num > 2 else {}))) == [94]
    simulator.close()
    return folder


@pytest.fixture(scope="session")
def raws(night) -> list[str]:
    return sorted(str(path) for path in night.rglob("*.fits"))


@pytest.fixture(scope="session")
def theirs(night, raws) -> str:
    """The summit's repository, with the first raw."""
    stars = json.loads((night / "truth/MC_O_20261120_000001.json").read_text())["by_detector"]["R22_S11"]
    summit.make_repository(str(night / "repo"), raws[0], x=stars["x"], y=stars["y"], flux_e=stars["flux_e"])
    return str(night / "repo")


def records(root: str) -> dict[str, list[dict]]:
    registry = Butler.from_config(root).registry
    entries = {name: registry.queryDimensionRecords(name, instrument="LSSTCam") for name in RECORDS}
    return {name: sorted((entry.toDict() for entry in rows), key=str) for name, rows in entries.items()}


def test_results_are_published_before_the_observatory_ingests_the_raw_and_do_not_stop_it(theirs, raws) -> None:
    repository = open_repository(RepositorySettings(theirs), CAMERA)
    datasets, summary = ResultDatasets(repository), make_summary(2)
    datasets.register(summary, [raws[1]])
    table = json.dumps({"flux": [1.5, None]}).encode()
    datasets.put_exposure(
        summary, [OutputDataset("rapid_stars", ("instrument", "exposure"), "RapidTable", None, ".json", lambda: table)]
    )
    butler_command("ingest-raws", theirs, *raws[1:], "--transfer", "direct")
    butler_command("define-visits", theirs, "LSSTCam")
    code = (
        "import sys; from lsst.daf.butler import Butler\n"
        "butler = Butler.from_config(sys.argv[1], collections='LSSTCam/rapid/defaults')\n"
        "print(butler.get('rapid_stars', instrument='LSSTCam', exposure=2026112000002)['flux'][0], 'rapid' in sys.modules)"
    )
    done = subprocess.run([sys.executable, "-c", code, theirs], capture_output=True, text=True, check=True)
    assert done.stdout.split() == ["1.5", "False"]


def test_a_repository_that_we_make_is_the_one_that_the_observatory_makes(theirs, raws, tmp_path) -> None:
    ours = str(tmp_path / "ours")
    repository = open_repository(RepositorySettings(ours), CAMERA)
    entries = [inspect_raw(uri, CAMERA) for uri in raws]
    files = [RawToIngest(uri, header.info, size) for uri, (header, size) in zip(raws, entries, strict=True)]
    datasets = RawDatasets(repository, run=RAWS)
    assert datasets.ingest(files[:3]) == 3 * [IngestResult.NEW]
    assert datasets.ingest(files) == [*3 * [IngestResult.ALREADY], IngestResult.NEW]
    expected, here = records(theirs), records(ours)
    for name in RECORDS:
        assert here[name] == expected[name], name
    raw = Butler.from_config(ours).get("raw", FIRST, collections=RAWS)
    assert (raw.getWidth(), raw.getHeight()) == (4608, 4096), "all amps with their overscan"
    butler_command("register-instrument", ours, "lsst.obs.lsst.LsstCam")


def frame_of(uri: str) -> Frame:
    return make_frame(RawInput(uri, Path(uri).read_bytes()), camera=CAMERA, calibs=summit.make_planes())[0]


@pytest.fixture(scope="session")
def ours(raws) -> Frame:
    """Our own quick look at the first raw, with the same calibs."""
    frame = frame_of(raws[0])
    Isr(IsrConfig()).run(frame)
    ImageQuality(ImageQuality.Config()).run(frame)
    return frame


def test_our_stars_are_where_the_observatory_places_them(theirs, ours) -> None:
    stars, wcs = ours.tables["stars"], Butler.from_config(theirs).get("raw.wcs", FIRST, collections=RAWS)
    sky = wcs.pixelToSkyArray(np.array(stars["x"]), np.array(stars["y"]), degrees=True)
    assert len(stars["x"]) > 50
    np.testing.assert_allclose((stars["ra_deg"], stars["dec_deg"]), sky, atol=0.02 / 3600, rtol=0)


def test_a_task_that_fails_is_named(theirs, raws) -> None:
    overrides = {"isr": OVERRIDES["isr"] | {"saturatedMaskName": "NO_PLANE"}}
    config = ButlerPipelineConfig(
        repository=theirs, pipeline=f"{QUICK_LOOK}#isr", collections=COLLECTIONS, overrides=overrides
    )
    with pytest.raises(PayloadError, match=r"(?s)the task isr failed: .*NO_PLANE"):
        ButlerPipeline(config).run(frame_of(raws[0]))


def test_the_observatorys_bias_pipeline_is_refused_because_it_combines_exposures(theirs, raws) -> None:
    config = ButlerPipelineConfig(
        repository=theirs, pipeline="$CP_PIPE_DIR/pipelines/LSSTCam/cpBiasBootstrap.yaml", collections=COLLECTIONS
    )
    with pytest.raises(PayloadError, match=r"the task cpBias\w*Combine combines exposures"):
        ButlerPipeline(config).run(frame_of(raws[0]))


def test_the_calibs_that_the_observatory_has_certified_can_be_imported(theirs) -> None:
    butler = Butler.from_config(theirs)
    expected = {kind: plane.image for kind, plane in summit.make_planes().items()} | {"defects": 0.0}
    calibs = find_certified(butler, summit.CALIBS, CAMERA, kinds=KINDS, at=datetime(2026, 11, 21))  # noqa: DTZ001 - TAI
    assert [calib.kind for calib in calibs] == sorted(KINDS)
    for calib in calibs:
        assert np.abs(read_image(butler, calib, CAMERA) - expected[calib.kind]).max() < 1e-3, calib.kind


def test_the_stack_reads_our_zernikes_and_their_empty_stamps(theirs, tmp_path) -> None:
    site = SiteWavefront(
        name="R00", thx_deg=-1.19, thy_deg=-1.19, n_pairs=1, zernikes_um=[0.5] * len(NOLL_INDICES), errors_um=[0.01] * len(NOLL_INDICES),
        chi2_per_dof=1.0, blur_arcsec=0.8, aberration_fwhm_arcsec=0.4,
    )  # fmt: skip
    report = JointReport(optics="LSSTCam", band="r", sites=[site], field=None, n_pairs=1, n_pairs_possible=1)
    products = DirectoryStore(tmp_path)
    products.put("wavefront.json", report.model_dump_json().encode())
    summary = make_summary(1, products={REPORT_PRODUCT: "wavefront.json"}, gathered_at=datetime.now(UTC))
    with closing(ActiveOpticsDestination(theirs, "LSSTCam/runs/aos", products)) as destination:
        destination.send(OutboxMessage("wavefront", lambda: None), destination.payload(summary, []))
    butler = Butler.from_config(theirs, collections="LSSTCam/runs/aos", instrument="LSSTCam")
    data_id = {"visit": FIRST["exposure"], "detector": 191}
    assert butler.get("zernikes", data_id)["Z7_deviation"][0].to_value("um") == pytest.approx(0.5)
    assert butler.exists("donutStamps", data_id)
    assert len(butler.get("donutStamps", data_id)) == 0


def test_a_reference_catalogue_that_the_stack_has_written_is_read(tmp_path) -> None:
    schema = SimpleTable.makeMinimalSchema()
    for name, kind in {"r_flux": "D", "epoch": "D", "pm_ra": "Angle", "pm_dec": "Angle", "pm_flag": "Flag"}.items():
        schema.addField(name, kind)
    stars = SimpleCatalog(schema)
    star, position = stars.addNew(), geom.SpherePoint(150.0, -30.0, geom.degrees)
    star.setCoord(position)
    star["r_flux"], star["pm_dec"], star["epoch"] = 3631.0, 0.36 * geom.arcseconds, Time.now().mjd - 3652.5
    Butler.makeRepo(tmp_path)
    butler = Butler.from_config(tmp_path, run="refcats")
    butler.registry.registerDatasetType(DatasetType("stars", ["htm7"], "SimpleCatalog", universe=butler.dimensions))
    butler.put(stars, "stars", htm7=butler.dimensions["htm7"].pixelization.index(position.getVector()))
    place = {"repository": str(tmp_path), "collections": ["refcats"], "dataset_type": "stars"}
    catalogue = ButlerCatalogue(ButlerCatalogueConfig(**place, flux_columns={"r": "r_flux"}))
    found = catalogue.stars_around(150.0, -30.0, 0.1, "r")
    assert (*found.ra_deg, *found.dec_deg) == pytest.approx((150.0, -29.999), abs=1e-6)
    assert found.mag == pytest.approx([22.5], abs=0.001)


def test_the_last_snap_has_the_numbers_of_the_visit_as_for_one_exposure(theirs, raws, ours) -> None:
    butler_command("ingest-raws", theirs, *raws[2:], "--transfer", "direct", "--output-run", "snaps")
    butler_command("define-visits", theirs, "LSSTCam")
    config = ButlerPipelineConfig(
        repository=theirs, pipeline=f"{QUICK_LOOK}#isr,calibrateImage", collections=("snaps", *COLLECTIONS),
        overrides=OVERRIDES,
    )  # fmt: skip
    frame = frame_of(raws[3])
    ButlerPipeline(config).run(frame)
    assert (frame.metrics["lsst_n_quanta"], frame.metrics["lsst_note"]) == (3, None)
    assert frame.metrics["sky_level_e"] == pytest.approx(ours.metrics["sky_level_e"], rel=0.02)
    assert frame.metrics["zero_point_mag"] == pytest.approx(summit.ZERO_POINT_MAG, abs=0.1)


@pytest.fixture(scope="session")
def display(theirs, raws, tmp_path_factory) -> Iterator[httpx.Client]:
    """`rapid up` has processed the first raw, with the summit's quick look in the place of ours."""
    system = Installation(tmp_path_factory.mktemp("site"))
    system.environment["RAPID_CAMERA"] = "LSSTCam"
    config = {
        "repository": theirs, "pipeline": f"{QUICK_LOOK}#step1a-single-visit-detectors", "collections": COLLECTIONS,
        "overrides": OVERRIDES, "image": "post_isr_image", "output_chain": OUTPUTS,
        "visit_pipeline": str(Path(__file__).with_name("visit.yaml")),
    }  # fmt: skip
    pipeline = {"name": "quicklook", "version": "summit", "description": "The summit's.", "time_limit_s": WAIT_S}
    steps = [{"payload": "butler_pipeline", "config": config}]
    for name in ("pipelines", "cameras"):
        (system.folder / name).mkdir()
    (system.folder / "pipelines/site.yaml").write_text(json.dumps({"pipelines": [pipeline | {"steps": steps}]}))
    shutil.copytree(Path(raws[0]).parent, system.folder / "raws")
    with system.running("--wavefront-workers", "0") as url, httpx.Client(base_url=url, timeout=WAIT_S) as web:
        with RapidClient(system.environment["RAPID_REDIS_URL"], "LSSTCam") as client:
            client.request(exposures=FIRST["exposure"], deadline_s=WAIT_S, accept_s=WAIT_S).wait(WAIT_S)
        yield web


@pytest.fixture(scope="session")
def summary(display) -> ExposureSummary:
    versions = display.get(f"api/exposures/{FIRST['exposure']}/versions").json()
    return ExposureSummary.model_validate(next(entry for entry in versions if entry["pipeline"] == "quicklook"))


def test_the_summits_numbers_arrive_under_our_names_and_agree_with_ours(summary, ours) -> None:
    for name in ("psf_fwhm_arcsec", "psf_fwhm_zenith_arcsec", "sky_level_e"):
        assert summary.metrics[f"{name}_median"] == pytest.approx(ours.metrics[name], rel=0.02), name
    assert summary.metrics["zero_point_mag_median"] == pytest.approx(summit.ZERO_POINT_MAG, abs=0.1)
    assert 0.0 < summary.metrics["astrometry_offset_mean_arcsec_median"] < 0.1
    assert summary.metrics["psf_residual_e1_median"] == pytest.approx(0.0, abs=0.02)
    checked = {check.requirement: check.value for check in summary.verdict.checks}
    assert checked["image_quality"] == pytest.approx(ours.metrics["psf_fwhm_zenith_arcsec"], rel=0.02)
    assert checked["transparency"] == pytest.approx(summary.metrics["transparency_median"], rel=0.02)


def test_the_display_has_the_visit_summary_and_the_results_of_analysis_tools(summary, display) -> None:
    assert summary.metrics.get("visit_pipeline_note") is None
    sigma_px = pytest.approx(summary.metrics["psf_sigma_px_median"], rel=1e-4)
    table = display.get(f"products/{summary.products['preliminary_visit_summary']}").json()
    assert (table["id"], table["psfSigma"]) == ([94], [sigma_px])
    assert summary.metrics["initial_summary_stats_metrics_calexpSummaryMetrics_psfSigma"] == sigma_px
    assert display.get(f"products/{summary.products['stars_flux_HistPlot']}").content.startswith(b"\x89PNG")
    assert display.get(f"products/{summary.products['mosaic']}").is_success


@pytest.mark.usefixtures("display")
def test_the_outputs_are_in_runs_of_the_chain_with_the_provenance_of_pipetask(theirs) -> None:
    butler = Butler.from_config(theirs, collections=OUTPUTS)
    runs = butler.collections.get_info(OUTPUTS).children
    assert len(runs) == 2, "one for the detectors and one for the visit"
    assert all("afw" in butler.get("packages", collections=run) for run in runs)
    assert len(butler.get("isr_log", FIRST)) > 0
    header = butler.get("post_isr_image.metadata", FIRST)
    inputs = {str(header[key]) for key in header if key.startswith("LSST BUTLER INPUT") and key.endswith(" ID")}
    assert str(butler.find_dataset("raw", FIRST, collections=RAWS).id) in inputs


@pytest.mark.usefixtures("display")
def test_our_signature_removal_agrees_with_the_image_in_the_repository(theirs, ours) -> None:
    image = Butler.from_config(theirs).get("post_isr_image.image", FIRST, collections=OUTPUTS).array
    difference = image - ours.image
    assert abs(float(np.median(difference))) < 0.1
    # The stack adds uniform noise of half an ADU, to remove the quantisation steps.
    assert float(np.percentile(np.abs(difference), 99)) < 1.5 * max(amp.gain for amp in summit.DETECTOR.amps)


def test_the_benchmark_runs_to_its_end(tmp_path) -> None:
    command = [sys.executable, ROOT / "bench/bench_stack.py", "--json"]
    assert "tasks_s" in subprocess.check_output(command, cwd=tmp_path, text=True, timeout=WAIT_S)
