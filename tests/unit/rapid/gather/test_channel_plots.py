"""The plots of spectra and wavefronts are drawn, and reach their channels in RubinTV."""

import json
from contextlib import closing

import pytest

from rapid.gather.plot_messages import PlotTask
from rapid.gather.plot_process import PlotMaker
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.decide import find_product
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.store import open_results
from tests.support.publish.active_optics import make_report
from tests.support.records import make_result, make_summary

pytestmark = pytest.mark.slow("draws plots with matplotlib")

SPECTRUM = {
    "along_px": [0, 1, 2],
    "flux_e": [5.0, None, 7.0],
    "background_e": [1.0, 1.0, 1.0],
    "noise_e": [2.0, 2.0, 2.0],
}


@pytest.mark.parametrize(
    ("camera", "detector", "pipeline", "channel"),
    [("LATISS", 0, "spectrum", "specexam"), ("LSSTCam", 191, "wavefront", "zernike_predicted_fwhm")],
)
def test_the_channel_gets_its_picture(tmp_path, camera, detector, pipeline, channel):
    products = DirectoryStore(tmp_path / "products")
    products.put("spectrum.json", json.dumps(SPECTRUM).encode())
    products.put("wavefront.json", make_report().model_dump_json().encode())
    own = {"camera": camera, "pipeline": pipeline, "products": {pipeline: f"{pipeline}.json"}}
    summary = make_summary(3, detectors={detector: DetectorStatus(state=DetectorState.FINISHED)}, **own)
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        results.put_result(make_result(3, detector, **own))
        results.put_summary(summary)
        task = PlotTask(camera=camera, exposure=summary.exposure, run=summary.run, pipeline=pipeline, version=1)
        PlotMaker(results, products).run(task)
        drawn = results.latest_summary(camera, summary.exposure, pipeline=pipeline)
    (spec,) = (page.channels[channel] for page in load_catalogue(camera).cameras if channel in page.channels)
    _, key = find_product(spec, drawn)
    assert products.get(key).startswith(b"\x89PNG")
