"""The advice, the metrics and the requests divide exposures into the same sweeps."""

import math
from contextlib import closing
from datetime import timedelta

import pytest

from payloads.focus.exposures import fit_sweep
from rapid.definitions.camera.headers import FocusKey
from rapid.definitions.exposure.focuser_keys import with_focuser_keys
from rapid.errors import PayloadError
from rapid.gather.sweep import add_focus_sweep
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from tests.support.features import DUSK
from tests.support.focus.focuser import BEST, Telescope
from tests.support.records import make_summary

UP = (-240, -160, -80, 0, 80, 160, 240)
SHIFT_UM = 120


def make_sweep(offsets=UP, *, best_um=0, minute=0, **info):
    """Return the position, the FWHM and the header of each exposure of a sweep."""
    return [
        (best_um + offset, math.hypot(1.0, offset / 150), DUSK + timedelta(minutes=minute, seconds=20 * index), info)
        for index, offset in enumerate(offsets)
    ]


def summarise(exposures):
    return [
        make_summary(
            seq_num,
            image_type="focus",
            info={"focus_z_mm": um / 1000, "begin": begin.replace(tzinfo=None).isoformat(), **info},
            metrics={"psf_fwhm_arcsec_median": fwhm},
        )
        for seq_num, (um, fwhm, begin, info) in enumerate(exposures, 1)
    ]


def gather(summaries, folder):
    """Return the metrics of the last exposure."""
    with closing(open_results(":memory:")) as results:
        for summary in summaries:
            add_focus_sweep(summary, results, open_products(str(folder)))
            results.put_summary(summary)
    return summaries[-1].metrics


SECOND = {"best_um": SHIFT_UM, "minute": 3}
TWO_SWEEPS = {
    "repeated at once": make_sweep() + make_sweep(**SECOND),
    "repeated backwards": make_sweep() + make_sweep(UP[::-1], best_um=SHIFT_UM, minute=12),
    "after an aborted one": make_sweep(UP[:4]) + make_sweep(**SECOND),
    "further on after a pause": make_sweep(best_um=-500) + make_sweep(best_um=SHIFT_UM, minute=12),
    "in another filter": make_sweep(best_um=-500, physical_filter="g") + make_sweep(**SECOND, physical_filter="r"),
    "in another field": make_sweep(best_um=-500, object_name="a") + make_sweep(**SECOND, object_name="b"),
    "in another group": make_sweep(best_um=-500, group_id="a") + make_sweep(**SECOND, group_id="b"),
}


@pytest.mark.parametrize("name", TWO_SWEEPS)
def test_the_second_of_two_sweeps_has_a_fit_of_its_own(name, tmp_path):
    summaries = summarise(TWO_SWEEPS[name])
    answer, metrics = fit_sweep(summaries), gather(summaries, tmp_path)
    assert (answer["n_points"], metrics["n_sweep_points"]) == (len(UP), len(UP))
    assert answer["best_focus_mm"] == metrics["best_focus_mm"] == pytest.approx(SHIFT_UM / 1000, abs=1e-3)
    assert "of 2 sweeps" in answer["focus_note"]


ONE_SWEEP = {
    "with a last exposure in focus": make_sweep((*UP, 0)),
    "with a first exposure in focus": make_sweep((0, *UP)),
    "outwards from the middle": make_sweep((0, 80, -80, 160, -160, 240, -240)),
    "extended after a pause": make_sweep(UP[:3]) + make_sweep(UP[3:], minute=12),
    "with a group for each exposure": [make_sweep((offset,), group_id=str(offset))[0] for offset in UP],
}


@pytest.mark.parametrize("name", ONE_SWEEP)
def test_one_sweep_is_not_split(name, tmp_path):
    summaries = summarise(ONE_SWEEP[name])
    assert fit_sweep(summaries)["n_points"] == gather(summaries, tmp_path)["n_sweep_points"] == len(summaries)


def test_a_sweep_of_another_axis_is_refused(tmp_path):
    summaries = summarise([(um / 60, *rest) for um, *rest in make_sweep()])
    with pytest.raises(PayloadError, match="another axis"):
        fit_sweep(summaries)
    metrics = gather(summaries, tmp_path)
    assert ("another axis" in metrics["focus_note"], "best_focus_mm" in metrics) == (True, False)


@pytest.mark.parametrize("image_type", ["science", "focus"])
def test_the_advice_rests_on_the_last_pass(image_type):
    telescope = Telescope().expose(*(BEST + offset for offset in UP), image_type=image_type)
    telescope.counter_offset = -SHIFT_UM
    telescope.expose(*(BEST + offset for offset in UP), image_type=image_type)
    assert telescope.list_sweeps() == [(0, 7), (7, 7)]
    assert telescope.advise().position == pytest.approx(BEST + SHIFT_UM, abs=15)


@pytest.mark.parametrize("jitter", [(0, 1), (1, 0), (0, -1, 1)])
def test_the_jitter_of_the_position_hides_no_sweep(jitter):
    positions = [BEST + offset + error for offset in UP for error in jitter]
    telescope = Telescope().expose(*[BEST] * 5, *positions, *[BEST] * 5)
    assert telescope.list_sweeps() == [(5, len(positions))]


@pytest.mark.parametrize("probe", [{"FOCTEMP": -127}, {"FOCTEMP": 85.0}, {}])
def test_a_second_sensor_does_not_stand_in_for_a_failed_one(probe):
    telescope = Telescope()

    def expose(*offsets, **cards):
        header = with_focuser_keys({"AMBTEMP": telescope.temperature_c - 4, **cards}, FocusKey(keys=("POS",)), "")
        sensor = {"temperature_c": header["AIRTEMP"], "temperature_key": header.get("TEMPKEY")}
        telescope.expose(*(telescope.best + offset for offset in offsets), **sensor)

    for temperature_c in (10.0, 8.0, 6.0):
        telescope.temperature_c = temperature_c
        expose(*UP, 0, 0, 0, 0, FOCTEMP=temperature_c)
    telescope.temperature_c = 4.0
    expose(0, FOCTEMP=4.0)
    expose(0, **probe)
    assert telescope.model.slope is not None
    assert telescope.advise().action == "stay"
