"""The metrics, movies and plots of guider files, as they reach RubinTV's guider page."""

import json

import numpy as np
import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import load_pipeline
from rapid.gather.guiders import add_guider_metrics
from rapid.gather.plot_messages import PlotTask
from rapid.gather.plot_process import PlotMaker
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.decide import find_product, make_row
from rapid.stores.products.naming import detector_key
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.store import open_results
from rapid.worker.run import PipelineRunner, RawInput
from tests.support.guider import make_guider_raw, make_stamps
from tests.support.records import make_summary

pytestmark = pytest.mark.slow("writes guider files, and encodes a movie")

N_STAMPS = 12
EXPECTED_COLUMNS = {
    "Exposure time", "Image type", "Target", "Number of tracked stars", "Number of tracked stars measurements",
    "Possible measurement fraction", "Guider exposure time", "Az drift (arcsec total)", "Alt drift (arcsec total)",
    "Rotator drift (arcsec total)", "Magnitude drift per exposure", "PSF FWHM drift per exposure",
    "PSF FWHM at start of image sequence", "Az RMS (detrended)", "Alt drift standard deviation",
    "Significance of the PSF drift (sigma)",
}  # fmt: skip
"""The names that RubinTV's guider page shows."""

INFO = {
    "exposure_time_s": 30.0, "object_name": "ddf", "azimuth_deg": 120.0, "elevation_deg": 60.0, "rotator_angle_deg": 10.0
}  # fmt: skip


@pytest.fixture
def guided_exposure(tmp_path):
    """An exposure with the files of three guiders, processed and summarized."""
    results, products = open_results(str(tmp_path / "r.sqlite")), open_products(str(tmp_path / "products"))
    camera, pipeline = load_camera("LSSTCam"), load_pipeline("guider")
    states = {}
    for name in ("R00_SG0", "R04_SG1", "R40_SG0"):
        x = 25 + 0.05 * np.arange(N_STAMPS)
        data = make_guider_raw(make_stamps(x, 50 + 0 * x), detector=name)
        raw = RawInput(uri=f"/raws/MC_O_20261120_000001_{name}_guider.fits", data=data)
        run = PipelineRunner().run(raw, pipeline=pipeline, camera=camera)
        for kind, file in run.frame.files.items():
            run.result.products[kind] = key = detector_key(run.result, kind=kind, extension=file.extension)
            products.put(key, file.data)
        for kind, table in run.frame.tables.items():
            run.result.products[kind] = key = detector_key(run.result, kind=kind, extension="json")
            products.put(key, json.dumps(table, default=float).encode())
        results.put_result(run.result)
        states[run.result.detector] = DetectorStatus(state=DetectorState.FINISHED)
    summary = make_summary(1, pipeline="guider", detectors=states, metrics={}, products={}, info=INFO)
    add_guider_metrics(summary, results, products)
    results.put_summary(summary)
    yield summary, results, products
    results.close()


def test_the_guiders_of_an_exposure_fill_rubintvs_guider_page(guided_exposure):
    summary, results, products = guided_exposure
    task = PlotTask(camera="LSSTCam", exposure=summary.exposure, run=summary.run, pipeline="guider", version=1)
    made = PlotMaker(results, products).run(task)
    summary = results.latest_summary("LSSTCam", summary.exposure, pipeline="guider", run=summary.run)

    catalogue = load_catalogue("LSSTCam")
    camera = next(item for item in catalogue.cameras if item.name == "lsstcam_guider")
    assert set(camera.channels) == {"full_movie", "star_movie", "centroid_alt_az", "flux_trend", "psf_trend"}
    shown = {channel: find_product(spec, summary) for channel, spec in camera.channels.items()}
    assert all(actual is not None and actual[0] in made for actual in shown.values()), shown
    assert products.get(shown["full_movie"][1])[4:8] == b"ftyp"
    row = make_row(catalogue, camera, summary)
    assert row.keys() >= EXPECTED_COLUMNS
    assert (row["Number of tracked stars"], row["Number of tracked stars measurements"]) == (3, 3 * N_STAMPS)
    assert row["Guider exposure time"] == pytest.approx(0.5 * (N_STAMPS - 1), rel=1e-3)


def test_a_summary_without_guiders_is_unchanged(guided_exposure):
    _, results, products = guided_exposure
    summary = make_summary(1, metrics={"a": 1.0})
    add_guider_metrics(summary, results, products)
    assert summary.metrics == {"a": 1.0}
