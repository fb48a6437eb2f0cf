"""A stack has one field, filter and binning, and every exposure that adds depth without damage."""

import contextlib
import json
import math
import shutil

import pytest
from typer.testing import CliRunner

from payloads.night.stacks import plan_stacks
from payloads.verdict.features.groups.photometry import Placement
from payloads.verdict.grades import Judgement, LimitedQuantity
from payloads.verdict.verdict import Cause, Verdict
from rapid.cli import app
from rapid.cli.file_choice import ChosenFileList
from rapid.cli.stack_folders import name_stacks
from rapid.cli.stack_notes import describe_stacks
from rapid.reports.keepers import graded_exposures
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import open_results
from tests.support.reports.season import FIRST, expose
from tests.support.stores.hindsight import BAD, CAMERA, NOW, run_night
from tests.support.verdict.reference import make_summary_and_result


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    """Three clear exposures; then haze, thick cloud, haze with wide stars, and haze that the observer has rejected."""
    folder = tmp_path_factory.mktemp("data")
    conditions = [(0.0, 1.0)] * 3 + [(0.6, 1.0), (2.2, 1.0), (0.6, 2.6), (0.6, 1.0)]
    with contextlib.closing(open_results(str(folder / "results.sqlite"))) as results:
        for seq_num, (loss_mag, fwhm) in enumerate(conditions, 1):
            expose(results, FIRST, seq_num, "M 13", loss_mag=loss_mag, fwhm_arcsec=fwhm)
        NightLog(results.engine).grade(CAMERA, {FIRST * 100_000 + 7: BAD}, BAD, author="observer", now=NOW)
    return folder


@pytest.fixture(scope="module")
def keeper(data):
    with contextlib.closing(open_results(str(data / "results.sqlite"))) as results:
        exposure = graded_exposures(results, CAMERA, FIRST)[0]
    return exposure.model_copy(update={"physical_filter": "r", "ra_deg": 0.01, "dec_deg": 30.0, "placement": None})


def test_only_a_reject_that_is_merely_fainter_adds_depth(data):
    rejects = json.loads(run_night(data, "keep", "--rejects", "--json").stdout)
    assert [row["adds_depth"] for row in rejects] == [True, False, False, False]


def test_what_an_observers_limit_rejects_adds_no_depth(data, tmp_path, monkeypatch):
    monkeypatch.setattr("rapid.stores.results.observer_limits.OBSERVERS_REASON", "Any wording will do.")
    shutil.copytree(data, tmp_path, dirs_exist_ok=True)
    with contextlib.closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        limits = ObserverLimitStore(results.engine)
        limits.accept(CAMERA, FIRST, LimitedQuantity.TRANSPARENCY, 0.9, author="observer", now=NOW)
    rejects = json.loads(run_night(tmp_path, "keep", "--rejects", "--json").stdout)
    assert [row["adds_depth"] for row in rejects] == [False] * 4


@pytest.mark.parametrize("grade", [Judgement.GOOD, Judgement.USABLE])
def test_a_total_loss_that_an_observer_keeps_is_weighed_by_its_measurements(tmp_path, keeper, grade):
    summary, _ = make_summary_and_result(1)
    cause = Cause(kind="wrong_field", text="Wrong field", cost=1.0, evidence=[{"what": "", "value": 1}])
    with contextlib.closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        results.put_summary(summary.model_copy(update={"verdict": Verdict(judgement=BAD, causes=(cause,))}))
        NightLog(results.engine).grade(CAMERA, {summary.exposure: BAD}, grade, author="observer", now=NOW)
    assert [row["weight"] for row in json.loads(run_night(tmp_path, "keep", "--json").stdout)] == [1.0]

    hazy = keeper.model_copy(update={"exposure_id": 2, "grade": grade, "effective_fraction": 0.0, "transparency": 0.5})
    rejected = hazy.model_copy(update={"exposure_id": 3, "grade": BAD})
    assert list(plan_stacks([keeper, hazy, rejected]).weights.values()) == pytest.approx([1, 0.25, 0], abs=0.01)


def test_the_list_of_rejects_says_which_have_worth(capfd):
    ChosenFileList(null=False).add_exposure(["a.fits"], BAD, "Cloud.", worth=0.33)
    assert "still worth stacking with a weight of 0.33" in capfd.readouterr().err


@pytest.mark.parametrize(
    ("first", "second", "folders", "note"),
    [
        ({}, {"ra_deg": 359.99}, ["m13/r"], ""),
        ({}, {"ra_deg": None}, ["m13/r"], ""),
        ({}, {"readout_mode": "gain200"}, ["m13/r"], ""),
        ({}, {"dec_deg": 30.1}, ["m13_field1/r", "m13_field2/r"], "different fields"),
        ({}, {"readout_mode": "bin2x2"}, ["m13/r", "m13/r_bin2x2"], "binning"),
        ({}, {"physical_filter": "R"}, ["m13/r", "m13/R"], "filters may differ"),
        ({"physical_filter": "r'"}, {"physical_filter": "r*"}, ["m13/r_", "m13/r__"], "filters may differ"),
        ({"physical_filter": "OIII"}, {"physical_filter": "O-iii"}, ["m13/OIII"], "'OIII' and 'O-iii' count as one"),
        ({"target": "Veil 0 1"}, {"target": "Veil 0 -1"}, ["veil0-1/r", "veil0--1/r"], "different names"),
        ({}, {"is_for_focus": True, "target": "sweep"}, ["m13/r"], "focus sweeps"),
    ],
)
def test_what_is_merged_or_kept_apart_is_named(keeper, first, second, folders, note):
    plan = plan_stacks([keeper.model_copy(update=first), keeper.model_copy(update=second | {"exposure_id": 2})])
    lights = plan.choose_lights()
    names = name_stacks(lights)
    assert list(names.values()) == folders
    assert [note in text for text in describe_stacks(plan, lights, names)] == [True] * bool(note)


def place(keeper, *placements, **fields):
    """Return copies of an exposure with their placements, numbered from 1."""
    changes = ({"exposure_id": n, "placement": one, **fields} for n, one in enumerate(placements, start=1))
    return [keeper.model_copy(update=change) for change in changes]


def list_stacks(exposures):
    return [[exposure.exposure_id for exposure in lights] for lights in plan_stacks(exposures).choose_lights().values()]


@pytest.mark.parametrize("ra_deg", [0.01, None])
def test_panels_with_the_same_coordinates_are_one_stack_each(keeper, ra_deg):
    first, overlapping = Placement(origin=1), Placement(origin=1, x=0.8)
    apart = Placement(origin=3, is_other_field=True)
    exposures = place(keeper, *[first, overlapping, apart] * 2, ra_deg=ra_deg)
    exposures[2] = exposures[2].model_copy(update={"grade": Judgement.USABLE, "cause": "wrong_field"})
    assert list_stacks(exposures) == [[1, 4], [2, 5], [3, 6]]
    assert list_stacks(exposures[:3]) == [[1], [2]]  # A single one is a pointing error.


def test_a_spiral_of_overlapping_exposures_is_one_stack(keeper):
    placements = (Placement(origin=1, x=0.05 * n * math.cos(n / 3), y=0.05 * n * math.sin(n / 3)) for n in range(20))
    assert len(list_stacks(place(keeper, *placements))) == 1


def test_an_exposure_with_stale_coordinates_stays_with_its_stars(keeper):
    exposures = place(keeper, *[Placement(origin=1)] * 3)
    exposures[0] = exposures[0].model_copy(update={"dec_deg": -10.0})
    assert list_stacks(exposures) == [[1, 2, 3]]


def test_a_drift_of_the_reported_position_does_not_split_a_small_field(data, monkeypatch):
    monkeypatch.setattr("payloads.night.season.SAME_FIELD_FRACTION", 1e-6)
    with contextlib.closing(open_results(str(data / "results.sqlite"))) as results:
        exposure = graded_exposures(results, CAMERA, FIRST)[0]
    positions = [{"exposure_id": n, "ra_deg": 10.0, "dec_deg": 30.0 + 7.0 * n / 3600.0} for n in (1, 2)]
    assert len(plan_stacks([exposure.model_copy(update=position) for position in positions]).choose_lights()) == 1


@pytest.mark.parametrize("line", ["night keep --target M13 --target=M92", "judge raws --link a --link b"])
def test_an_option_with_one_value_is_refused_twice(line):
    result = CliRunner().invoke(app, line.split())
    assert (result.exit_code, "give it only once" in result.output) == (2, True)
