"""A focus sweep is fitted with the summary, and plotted later from exactly the same points."""

import subprocess
import sys

import pytest

from rapid.definitions.camera.headers import FocusKey, HeaderKeys
from rapid.definitions.camera.store import load_camera
from rapid.display.api.focus.assemble import _best_focus_mm
from rapid.errors import NotFoundError
from rapid.gather.plot_messages import PlotTask
from rapid.gather.plot_process import PlotMaker
from rapid.gather.sweep import SWEEP_POINTS_PRODUCT, SweepPoints, add_focus_sweep
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from tests.support.records import make_summary
from tests.support.waiting import TIMEOUT_S

BEST_MM, Z_MM = 0.03, (-0.05, -0.01, 0.03, 0.07, 0.11)


@pytest.fixture
def stores(tmp_path):
    results, products = open_results(str(tmp_path / "r.sqlite")), open_products(str(tmp_path / "p"))
    yield results, products
    results.close()


def make_sweep_summary(seq_num, **changes):
    z_mm = Z_MM[seq_num - 1]
    return make_summary(
        seq_num,
        image_type="focus",
        info={"group_id": "sweep-1", "focus_z_mm": z_mm},
        metrics={"psf_fwhm_arcsec_median": (0.64 + 40.0 * (z_mm - BEST_MM) ** 2) ** 0.5},
        **changes,
    )


def take_sweep(results, products, n):
    for seq_num in range(1, n + 1):
        summary = make_sweep_summary(seq_num)
        add_focus_sweep(summary, results, products)
        results.put_summary(summary)
    return summary


def test_the_summary_has_the_fit_but_no_plot_yet(stores):
    results, products = stores
    summary = take_sweep(results, products, 5)
    assert summary.metrics["best_focus_mm"] == pytest.approx(BEST_MM, abs=1e-6)
    assert list(summary.products) == [SWEEP_POINTS_PRODUCT]
    kept = SweepPoints.model_validate_json(products.get(summary.products[SWEEP_POINTS_PRODUCT]))
    assert kept.exposures == [2026112000000 + n for n in range(1, 6)]
    assert kept.z_mm == list(Z_MM)


def test_a_sweep_without_a_group_is_fitted_from_consecutive_exposures(stores):
    results, products = stores
    results.put_summary(
        make_summary(1, image_type="focus", info={"focus_z_mm": 5.0}, metrics={"psf_fwhm_arcsec_median": 0.1})
    )
    results.put_summary(make_summary(2, image_type="science"))
    for seq_num in range(1, 6):
        of_sweep = make_sweep_summary(seq_num)
        info = {"focus_z_mm": of_sweep.info["focus_z_mm"]}
        summary = make_summary(seq_num + 2, image_type="focus", info=info, metrics=of_sweep.metrics)
        add_focus_sweep(summary, results, products)
        results.put_summary(summary)
    assert summary.metrics["n_sweep_points"] == 5
    assert summary.metrics["best_focus_mm"] == pytest.approx(BEST_MM, abs=1e-6)


def test_the_plot_shows_the_points_of_its_own_fit(stores, monkeypatch):
    results, products = stores
    take_sweep(results, products, 4)
    late = make_sweep_summary(5)
    add_focus_sweep(late, results, products)
    results.put_summary(late)  # It arrives before the plot of the fourth exposure starts.
    drawn = []
    monkeypatch.setattr(
        "payloads.focus.plot.plot_focus_sweep", lambda z, _fwhm, fit, **_: drawn.append((z, fit)) or b"png"
    )
    task = {"camera": "LSSTCam", "run": "prompt", "pipeline": "quicklook", "version": 1}
    made = PlotMaker(results, products).run(PlotTask(exposure=2026112000004, **task))
    assert products.get(made["focus_sweep"]) == b"png"
    ((z_mm, fit),) = drawn
    assert z_mm == list(Z_MM[:4])
    stored = results.latest_summary("LSSTCam", 2026112000004)
    assert fit.best_focus_mm == stored.metrics["best_focus_mm"]
    assert stored.products["focus_sweep"] == made["focus_sweep"]


def test_a_sweep_with_too_few_points_has_no_fit_and_no_plot(stores):
    results, products = stores
    summary = take_sweep(results, products, 2)
    assert summary.metrics["n_sweep_points"] == 2
    assert summary.metrics["focus_note"] == "2 of at least 3 points measured"
    assert summary.products == {}


def test_a_fit_of_three_points_explains_its_uncertainty(stores):
    for seq_num in (1, 3, 5):
        summary = make_sweep_summary(seq_num)
        add_focus_sweep(summary, *stores)
        stores[0].put_summary(summary)
    assert summary.metrics["best_focus_mm"] == pytest.approx(BEST_MM, abs=1e-6)
    assert summary.metrics["best_focus_error_mm"] > 0.001
    assert "is assumed" in summary.metrics["focus_note"]


def test_a_plot_with_missing_points_raises_an_error_that_names_them(stores):
    results, products = stores
    summary = take_sweep(results, products, 4)
    products.delete(summary.products[SWEEP_POINTS_PRODUCT])
    task = PlotTask(camera="LSSTCam", exposure=summary.exposure, run="prompt", pipeline="quicklook", version=1)
    with pytest.raises(NotFoundError, match="focus_sweep_points"):
        PlotMaker(results, products).run(task)


@pytest.mark.slow("starts a new interpreter")
def test_making_summaries_does_not_import_matplotlib():
    code = "import sys, rapid.gather.role, rapid.gather.wavefront; print('matplotlib' in sys.modules)"
    reported = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, timeout=TIMEOUT_S, check=True
    )
    assert reported.stdout.strip() == "False"


@pytest.mark.parametrize(("size", "in_mm"), [({}, None), ({"step_um": 1.0}, pytest.approx(BEST_MM))])
def test_focuser_steps_are_converted_to_mm_only_if_their_size_is_known(stores, monkeypatch, size, in_mm):
    headers = HeaderKeys(focus=FocusKey(keys="FOCUSPOS", unit="step", **size))
    camera = load_camera("LSSTCam").model_copy(update={"headers": headers})
    monkeypatch.setattr("rapid.gather.sweep.load_camera", lambda _: camera)
    summary = take_sweep(*stores, 5)
    assert (summary.metrics["best_focus_position"], summary.metrics.get("best_focus_mm")) == (pytest.approx(30), in_mm)
    assert SWEEP_POINTS_PRODUCT in summary.products
    assert _best_focus_mm(summary)[0] == pytest.approx(BEST_MM)
