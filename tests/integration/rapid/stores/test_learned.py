"""Showing what the verdict has learned, and forgetting a field or a night."""

import json
from datetime import UTC, datetime

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.errors import NotFoundError, RefusedError
from rapid.stores.results import learned as learned_module
from rapid.stores.results.learned import LearnedStore
from rapid.stores.results.store import open_results
from rapid.system.running_system import IMPORTED_CAMERAS_FILE
from tests.support.features import make_features
from tests.support.stored_features import M13, VEGA, store_features, store_two_nights

WHO = {"author": "ana", "now": datetime(2026, 11, 22, 12, tzinfo=UTC)}


def open_learned(results):
    return LearnedStore(results.engine, "LATISS")


def test_each_filter_field_and_night_is_listed(results, monkeypatch):
    store_two_nights(results, "LATISS")
    learned = open_learned(results).read()
    blue, red = learned.configurations
    assert (red.physical_filter, red.n_exposures, red.n_nights, red.is_pooled) == ("R", 10, 2, False)
    assert red.fwhm_by_night == pytest.approx({20261120: 2.5, 20261121: 3.0})
    assert (red.fwhm, red.ellipticity, red.clear_dimming_mag) == (pytest.approx(3.0), pytest.approx(0.08), None)
    assert red.faulty_amplifiers == ["S00 C03"]
    assert (blue.n_exposures, blue.is_pooled) == (1, True)
    assert [(field.target, field.reference, field.n_exposures) for field in learned.fields] == [
        ("Vega", VEGA, 1),
        ("M13", M13, 10),
    ]
    assert (learned.fields[1].clear_dimming_mag, learned.fields[1].n_clear) == (pytest.approx(0.0), 4)
    assert [(night.day_obs, night.n_exposures) for night in learned.nights] == [(20261121, 7), (20261120, 4)]
    assert [field.target for field in open_learned(results).read(target="m 13|m1").fields] == ["M13"]
    assert not open_learned(results).read(target="m1").fields
    monkeypatch.setattr(learned_module, "MAX_FIELDS", 1)
    assert (learned.has_more_fields, open_learned(results).read().has_more_fields) == (False, True)


def test_with_a_catalogue_each_filter_has_a_clear_level_and_there_are_no_fields(results):
    store_features(results, "LATISS", [make_features(index, system=0, dimming=0.1) for index in range(4)])
    learned = open_learned(results).read()
    assert (learned.configurations[0].clear_dimming_mag, learned.fields) == (pytest.approx(0.1), [])
    with pytest.raises(NotFoundError):
        open_learned(results).forget_field(str(M13), **WHO)


def test_a_forgotten_night_no_longer_sets_the_usual_values_but_its_later_exposures_do(results):
    store_two_nights(results, "LATISS")
    assert open_learned(results).forget_night(20261120, **WHO).n_exposures == 4
    learned = open_learned(results).read()
    assert (learned.configurations[1].n_nights, learned.configurations[1].faulty_amplifiers) == (1, [])
    assert learned.fields[1].clear_dimming_mag == pytest.approx(0.7)
    with pytest.raises(RefusedError, match="forgotten already"):
        open_learned(results).forget_night(20261120, **WHO)
    open_learned(results).forget_night(20261121, **WHO)
    assert open_learned(results).read().configurations == []
    store_features(results, "LATISS", [make_features(20, night=1, fwhm=2.0)])
    assert [row.fwhm for row in open_learned(results).read().configurations] == [pytest.approx(2.0)]


@pytest.mark.parametrize("field", [" m13", str(M13), str(M13 + 2)])
def test_a_field_is_named_by_its_target_or_by_any_exposure(results, field):
    store_two_nights(results, "LATISS")
    assert open_learned(results).forget_field(field, **WHO).n_exposures == 10
    assert [field.target for field in open_learned(results).read().fields] == ["Vega"]


def test_the_commands_show_forget_and_undo(tmp_path):
    def run(*arguments):
        return CliRunner().invoke(app, ["baselines", *arguments, "--camera", "LATISS", "--data", str(tmp_path)])

    (tmp_path / IMPORTED_CAMERAS_FILE).touch()  # No display runs on such a folder, so no command looks for a Redis.
    results = open_results(str(tmp_path / "results.sqlite"))
    assert "no baselines for LATISS" in run("show").output
    store_two_nights(results, "LATISS")
    results.close()
    before = json.loads(run("show", "--json").output)
    assert "10 exposures in 2 nights" in run("show").output
    for wrong in (["--field", "M31"], ["--field", "9" * 30], ["--field", ""], ["--night", "20261122"], []):
        assert run("forget", *wrong).exit_code != 0
    assert "rapid baselines undo 1" in run("forget", "--field", "M13", "--reason", "stuck wheel").output
    assert "stuck wheel" in run("show").output
    assert run("undo", "1").output == "Restored 10 exposures of the field M13.\n"
    assert json.loads(run("show", "--json").output) | {"forgotten": []} == before
