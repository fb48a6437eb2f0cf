"""The wavefront step of the gather: how donuts are paired, and where the result is stored."""

import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import numpy as np
import pytest
from PIL import Image

from payloads.focus.exposures import find_focus_side
from payloads.focus.joint import JointReport
from payloads.focus.stamps import DonutFile, FittedDonut, to_fits
from payloads.focus.wavefront import NOLL_INDICES, DonutStamp, bin_stamp
from rapid.definitions.camera.store import load_camera
from rapid.errors import PayloadRetryError
from rapid.gather.plot_messages import PlotTask
from rapid.gather.plot_process import PlotMaker
from rapid.gather.summary_maker import StageSteps, SummaryMaker
from rapid.gather.sweep import add_donut_pair
from rapid.gather.wavefront import WavefrontStep, choose_partner, corner_sites, find_later_partners, pair_sites
from rapid.job_queue.models import BatchKey
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus, ExposureSummary
from rapid.stores.results.store import open_results
from tests.support.focus.wavefront import render
from tests.support.gather.gather_steps import JOB
from tests.support.records import make_result, make_summary
from tests.support.waiting import TIMEOUT_S

LSSTCAM = load_camera("LSSTCam")
TRUTH_UM = np.zeros(len(NOLL_INDICES))
TRUTH_UM[[0, 3, 7]] = 0.2, -0.15, 0.1  # Z4, Z7, Z11


def render_stamp(*, defocus_mm=0.0, camera_mm=0.0, seed=1) -> DonutStamp:
    angle = np.deg2rad(1.1)
    light = render(
        TRUTH_UM * 1e-6, defocus_mm=defocus_mm, camera_mm=camera_mm, thx=angle, thy=angle, fwhm=0.9, flux=3e6
    )
    noisy = light + np.random.default_rng(seed).normal(size=light.shape) * np.sqrt(np.maximum(light, 0) + 500.0)
    return DonutStamp(bin_stamp(noisy, 2), 2000.0, 20e-6, 0.4, defocus_mm, angle, angle, camera_mm)


class DonutStores:
    """Stores with the fitted donuts of some detectors."""

    def __init__(self, folder):
        self.results = open_results(str(folder / "results.sqlite"))
        self.products = open_products(str(folder / "products"))

    def add(self, seq_num: int, name: str, stamp: DonutStamp, **fields) -> None:
        detector = LSSTCAM.by_name[name]
        donut = FittedDonut(stamp, 100.0, 100.0, 0.9, np.zeros(len(NOLL_INDICES)))
        key = f"LSSTCam/20261120/{seq_num:06d}/prompt/wavefront/{name}.wavefront_stamps.fits"
        self.products.put(key, to_fits(DonutFile("LSSTCam", "r", name, (donut,))), content_type="application/fits")
        self.results.put_result(
            make_result(
                seq_num,
                detector.id,
                detector_name=name,
                pipeline="wavefront",
                products={"wavefront_stamps": key},
                **fields,
            )
        )


@pytest.fixture
def night(tmp_path):
    night = DonutStores(tmp_path)
    yield night
    night.results.close()


def make_wavefront_summary(seq_num=1, **changes):
    fields = {"pipeline": "wavefront", "metrics": {"n_wavefronts_median": 1.0}}
    return make_summary(seq_num, **fields | changes)


def make_cwfs_summary(
    seq_num: int, focus_z_mm: float | None, group_id: str | None = "g", physical_filter="r_57", **changes
):
    info = {"focus_z_mm": focus_z_mm, "group_id": group_id, "physical_filter": physical_filter}
    return make_wavefront_summary(seq_num, image_type="cwfs", info=info, **changes)


# Which donuts belong together


def test_the_two_halves_of_a_corner_sensor_form_a_site():
    ids = {name: LSSTCAM.by_name[name].id for name in ("R00_SW0", "R00_SW1", "R44_SW0", "R22_S11")}
    assert LSSTCAM.by_name["R00_SW0"].z_mm == -1.5
    sites = corner_sites("LSSTCam", {number: name for name, number in ids.items()})
    assert sites == {"R00": ("R00_SW0", "R00_SW1")}


def test_detectors_with_donuts_on_both_sides_form_sites_but_corner_halves_do_not():
    half = LSSTCAM.by_name["R00_SW0"].id
    sites = pair_sites("LSSTCam", {94: "a", 95: "b", half: "c"}, {94: "d", 96: "e", half: "f"})
    assert sites == {"R22_S11": ("a", "d")}


@pytest.mark.parametrize(
    ("others", "partner"),
    [
        pytest.param([make_cwfs_summary(2, -1.5)], 2, id="the other side, of the group"),
        pytest.param([make_cwfs_summary(2, 1.4)], None, id="the same side"),
        pytest.param([make_cwfs_summary(1, -1.5)], None, id="itself"),
        pytest.param([make_cwfs_summary(2, None)], None, id="focus not known"),
        pytest.param([make_cwfs_summary(2, -1.5, physical_filter="g_6")], None, id="another filter"),
        pytest.param(
            [make_cwfs_summary(2, -1.5, "h"), make_cwfs_summary(9, -1.5)], 9, id="the group goes before the neighbour"
        ),
        pytest.param(
            [make_cwfs_summary(3, -1.5, "h"), make_cwfs_summary(2, -1.5, None)],
            2,
            id="without a group the nearest neighbour",
        ),
        pytest.param([make_cwfs_summary(4, -1.5, "h")], None, id="too far without a group"),
        pytest.param([], None, id="alone"),
    ],
)
def test_a_donut_exposure_is_paired_with_the_other_side_of_focus(others, partner):
    actual = choose_partner(make_cwfs_summary(1, 1.5), others)
    assert (actual.seq_num if actual else None) == partner


def test_the_side_of_focus_is_that_of_the_camera():
    """LATISS moves its secondary mirror, whose axis points the other way."""
    assert [find_focus_side(make_cwfs_summary(1, 1.5, camera=camera)) for camera in ("LSSTCam", "LATISS")] == [
        "extra",
        "intra",
    ]


def test_an_exposure_in_focus_has_no_partner():
    in_focus = make_cwfs_summary(1, 0.0).model_copy(update={"image_type": "acq"})
    assert choose_partner(in_focus, [make_cwfs_summary(2, -1.5)]) is None


# The step


def check_products(summary, night) -> JointReport:
    report = JointReport.model_validate_json(night.products.get(summary.products["wavefront"]))
    assert night.products.get(summary.products["wavefront_donuts"])
    return report


@pytest.mark.slow("fits donuts in a child process")
@pytest.mark.slow("a joint fit in a process of its own")
def test_a_corner_of_a_science_exposure_is_fitted_jointly(night, tmp_path):
    night.add(1, "R00_SW0", render_stamp(defocus_mm=1.5))
    night.add(1, "R00_SW1", render_stamp(defocus_mm=-1.5, seed=2))
    night.add(1, "R04_SW0", render_stamp(defocus_mm=1.5))  # Its other half has no result.
    summary = make_wavefront_summary()
    WavefrontStep()(summary, night.results, night.products)
    json.dumps(summary.metrics, allow_nan=False)
    assert (summary.metrics["wavefront_n_pairs"], summary.metrics["wavefront_n_sites"]) == (1, 1)
    assert summary.metrics["wavefront_z4_um"] == pytest.approx(0.2, abs=0.03)
    assert summary.metrics["wavefront_z7_um"] == pytest.approx(-0.15, abs=0.06)
    # Beyond focus by Z4: 0.2 um of 15.8 um per mm.
    assert summary.metrics["wavefront_focus_offset_um"] == pytest.approx(12.6, abs=2.0)
    assert summary.metrics["wavefront_r00_fwhm_arcsec"] > 0.1
    report = check_products(summary, night)
    assert [site.name for site in report.sites] == ["R00"]
    assert not list(tmp_path.glob("rapid-wavefront*"))
    night.results.put_summary(summary)
    task = PlotTask(**summary.model_dump(include={"camera", "exposure", "run", "pipeline", "version"}))
    plots = PlotMaker(night.results, night.products).run(task)
    for kind, size in {"wavefront_plot": (1440, 660), "wavefront_donuts_plot": (1440, 312)}.items():
        with Image.open(tmp_path / "products" / plots[kind]) as image:
            assert image.size == size


@pytest.mark.slow("fits donuts in a child process")
@pytest.mark.slow("a joint fit in a process of its own")
@pytest.mark.parametrize("order", [(1, 2), (2, 1)], ids=["in order", "the first half ends last"])
def test_the_wavefront_of_a_pair_is_stored_with_the_later_exposure(night, order):
    made = {}
    for seq_num in order:
        z_mm = -1.5 if seq_num == 1 else 1.5
        night.add(seq_num, "R22_S11", render_stamp(camera_mm=z_mm, seed=seq_num), image_type="cwfs")
        made[seq_num] = make_cwfs_summary(seq_num, z_mm)
        WavefrontStep()(made[seq_num], night.results, night.products)
        night.results.put_summary(made[seq_num])
    first, second = made[1], night.results.same_summary(made[2])
    assert not first.products
    assert find_later_partners(first, night.results) == ([second] if order == (2, 1) else [])
    assert second.metrics["wavefront_partner"] == first.exposure
    assert second.metrics["wavefront_z4_um"] == pytest.approx(0.2, abs=0.03)
    assert check_products(second, night).sites[0].name == "R22_S11"


@pytest.mark.slow("a joint fit in a process of its own")
def test_a_pair_whose_halves_are_gathered_at_the_same_time_gets_its_wavefront(night):
    have_looked = threading.Barrier(2, timeout=TIMEOUT_S)
    pairing_steps = partial(add_donut_pair), WavefrontStep()
    for step in pairing_steps:
        step.combines_pairs = True
    steps = {"steps_of": lambda _: StageSteps(pairing_steps), "steps": (lambda *_: have_looked.wait(),)}

    def gather(seq_num: int, z_mm: float) -> ExposureSummary:
        metrics = {"n_wavefronts": 1, "donut_diameter_px": 130.0}
        night.add(seq_num, "R22_S11", render_stamp(camera_mm=z_mm, seed=seq_num), image_type="cwfs", metrics=metrics)
        half = make_cwfs_summary(seq_num, z_mm)
        job = JOB.model_copy(
            update={
                "batch": BatchKey(exposure_id=half.exposure, pipeline=half.pipeline),
                "image_type": "cwfs",
                "info": half.info,
                "results": {94: metrics},
            }
        )
        maker = SummaryMaker(night.results, night.products, **steps, requirements=None, draws_mosaics=False)
        return maker.make_summary(job)

    with ThreadPoolExecutor() as gathers:
        _, extra = gathers.map(gather, (1, 2), (-1.5, 1.5))
    stored = night.results.same_summary(extra)
    assert stored.metrics["wavefront_z4_um"] == pytest.approx(0.2, abs=0.03)
    assert stored.metrics["focus_offset_um"] == pytest.approx(0.0, abs=1.0)


def test_other_pipelines_and_unfinished_exposures_are_skipped(night):
    quick = make_summary()
    busy = make_wavefront_summary(detectors={191: DetectorStatus(state=DetectorState.RUNNING)})
    for summary in (quick, busy):
        before = summary.model_copy(deep=True)
        WavefrontStep()(summary, None, None)
        assert summary == before


def test_a_failed_fit_leaves_a_note(night, monkeypatch, cold_start):
    night.add(1, "R00_SW0", render_stamp(defocus_mm=1.5))
    night.add(1, "R00_SW1", render_stamp(defocus_mm=-1.5))
    monkeypatch.setattr("sys.executable", "/bin/false")
    summary = make_wavefront_summary()
    WavefrontStep()(summary, night.results, night.products)
    assert "failed" in summary.metrics["wavefront_note"]
    assert "wavefront" not in summary.products


def test_a_stop_kills_the_fit_and_releases_the_gather(night, tmp_path, monkeypatch, cold_start):
    night.add(1, "R00_SW0", render_stamp(defocus_mm=1.5))
    night.add(1, "R00_SW1", render_stamp(defocus_mm=-1.5))
    started, program = tmp_path / "started", tmp_path / "slow"
    os.mkfifo(started)
    program.write_text(f"#!/bin/sh\necho > {started}\nexec tail -f /dev/null\n")
    program.chmod(0o755)
    monkeypatch.setattr("sys.executable", str(program))
    step, failures = WavefrontStep(), []

    def run():
        try:
            step(make_wavefront_summary(), night.results, night.products)
        except PayloadRetryError as error:
            failures.append(error)

    thread = threading.Thread(target=run)
    thread.start()
    assert started.read_text() == "\n"  # The fit is running.
    step.stop()
    thread.join(TIMEOUT_S)
    assert not thread.is_alive()
    assert len(failures) == 1
    with pytest.raises(PayloadRetryError, match="before its wavefront"):
        step(make_wavefront_summary(), night.results, night.products)
