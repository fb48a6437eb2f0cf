"""A sweep without a label, on its way from the verdicts to the metrics, the alerts and the Focus page."""

import contextlib

import numpy as np
import pytest
import sqlalchemy as sa

from payloads.verdict.verdict import Cause, Evidence, Verdict
from rapid.alerts.exposures import AlertExposure
from rapid.coordination.verdicts.focus import read_focus_advice
from rapid.definitions.camera.headers import FocusKey, HeaderKeys
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.translate import translate
from rapid.display.api.focus.assemble import make_focus_night
from rapid.gather.verdict import add_verdict
from rapid.judging.hindsight import read_stored_hindsight
from rapid.stores.products.store import open_products
from rapid.stores.results.due import NightKey
from rapid.stores.results.focus import FocusStore
from rapid.stores.results.store import open_results
from tests.support.settling import settle
from tests.support.verdict.reference import make_summary_and_result

POSITIONS_MM = (1.0, 1.1, 1.2, 1.3, 1.4)


@pytest.mark.slow("judges a series of exposures several times")
@pytest.mark.parametrize("order", [1, -1], ids=["oldest first", "newest first"])
def test_all_exposures_of_a_sweep_are_known_as_such_in_the_end(tmp_path, order):
    night = [make_summary_and_result(n, focus_z_mm=z_mm) for n, z_mm in enumerate(POSITIONS_MM, start=1)]
    products = open_products(str(tmp_path / "products"))
    with contextlib.closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        for summary, result in night[::order]:
            summary.metrics["psf_fwhm_arcsec_median"] = float(np.hypot(1.0, summary.seq_num - 3))
            results.put_result(result)
            add_verdict(summary, results, [result])
            results.put_summary(summary)
            settle(results, products)
        summaries = [results.same_summary(summary) for summary, _ in night]
        sweeps = FocusStore(results, load_camera(summary.camera)).read_night(summary.day_obs).sweeps
    assert all(AlertExposure.from_summary(summary).is_defocused for summary in summaries)
    assert summaries[-1].verdict.advice == "Set the focuser to 1.200 mm."
    assert summaries[-1].metrics["best_focus_mm"] == pytest.approx(1.2)
    (shown,) = make_focus_night(summary.day_obs, summaries, sweeps).sweeps
    assert (shown.best_focus_mm, len(shown.points)) == (pytest.approx(1.2), 5)


@pytest.mark.parametrize(
    ("kind", "variant", "action"),
    [("focus", "unlisted", "stay"), ("focus_drift", "night", "stay"), ("focus", "flatter", "sweep")],
)
def test_the_focuser_is_not_said_to_be_right_while_the_verdict_orders_a_sweep(tmp_path, kind, variant, action):
    cause = Cause(kind=kind, variant=variant, text="Probably defocus", evidence=[Evidence(what="FWHM", value=2.0)])
    cause = cause.model_copy(update={"advice": str(cause.message.action or "")})
    positions_mm = (*POSITIONS_MM, 1.2)
    with contextlib.closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        for seq_num, z_mm in enumerate(positions_mm, start=1):
            summary, result = make_summary_and_result(seq_num, focus_z_mm=z_mm)
            summary.metrics["psf_fwhm_arcsec_median"] = float(np.hypot(1.0, 10 * (z_mm - 1.2)))
            results.put_result(result)
            add_verdict(summary, results, [result])
            if seq_num == len(positions_mm):
                summary.verdict = Verdict(
                    judgement="usable", reason="Probably defocus.", advice=cause.advice, causes=[cause]
                )
            results.put_summary(summary)
        store = FocusStore(results, load_camera(summary.camera))
        advice = read_focus_advice(results, store, store.read_state())
    assert advice.action == action
    assert advice.message.startswith(
        "Leave the focuser" if action == "stay" else "Probably defocus. Run a focus sweep."
    )


def test_hindsight_fits_a_sweep_that_an_earlier_version_has_left_without_best_focus(tmp_path):
    night = [make_summary_and_result(n, focus_z_mm=z_mm) for n, z_mm in enumerate(POSITIONS_MM, start=1)]
    with contextlib.closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        for summary, result in reversed(night):
            summary.metrics["psf_fwhm_arcsec_median"] = float(np.hypot(1.0, summary.seq_num - 3))
            results.put_result(result)
            add_verdict(summary, results, [result])
            results.put_summary(summary)
        with results.engine.begin() as connection:
            connection.execute(sa.text("DELETE FROM night_due"))
        settle(results)
        last = results.same_summary(night[-1][0])
        hindsight = read_stored_hindsight(results, NightKey(last.camera, last.run, last.day_obs))
    assert "best_focus_mm" not in last.metrics
    assert hindsight.revise_one(last).metrics["best_focus_mm"] == pytest.approx(1.2)


@pytest.mark.parametrize(
    ("keys", "file_name", "position_mm"),
    [({}, "m13_f-5200_1.fits", 5.2), ({"FOCUSPOS": 100}, "m13_f-5200_1.fits", 0.1), ({}, "bias_1.fits", None)],
)
def test_the_file_name_gives_the_position_if_the_header_does_not(keys, file_name, position_mm):
    focuser = FocusKey(keys="FOCUSPOS", file_name="_F*{position}_", unit="step")
    headers = HeaderKeys(focus=focuser, number_by="time")
    camera = load_camera("LATISS").model_copy(update={"headers": headers, "translator": "lsst"})
    header = {"DATE-OBS": "2026-11-21T02:00:00", "FOCTEMP": -3.5} | keys
    info = translate(header, camera=camera, file_name=file_name)
    assert (info.focus_z_mm, info.temperature_c) == (pytest.approx(position_mm), -3.5)


@pytest.mark.parametrize("entry", [{"unit": "step"}, {"file_name": "focus_*.fits"}])
def test_a_focuser_without_a_source_of_its_position_is_refused_with_an_example(entry):
    with pytest.raises(ValueError, match=r"focus_\{position\}"):
        FocusKey(**entry)
