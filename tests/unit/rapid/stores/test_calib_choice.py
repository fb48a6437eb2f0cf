"""The rule that chooses among the calibs of a small camera, and its reasons."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.calibs.decide import choose_calib
from rapid.stores.calibs.fit import CalibNeed
from rapid.stores.results.models import CalibRecord, CalibState

NOON = datetime.fromisoformat("2026-11-20T12:00:00")
LIGHT = {
    "image_type": "science", "exposure_time_s": 120.0, "physical_filter": "R", "sensor_temperature_c": -10.0,
    "rotator_position_deg": 90.0, "telescope": "Newton", "optics": {"focal_length_mm": 800.0},
}  # fmt: skip


def calib(calib_id: str, *, night: float = 0, record: dict | None = None, **conditions) -> CalibRecord:
    fields = {"conditions": CalibConditions(**{"physical_filter": "R", "dark_time_s": 120.0} | conditions)}
    return CalibRecord(
        calib_id=calib_id, camera="Small", detector=0, kind="any", valid_from=NOON + timedelta(days=night), version=1,
        path=calib_id, sha256=calib_id, created_at=datetime.now(UTC), **fields | (record or {}),
    )  # fmt: skip


def decide(kind: str, *records: CalibRecord, has_bias: bool = True, refused=(), **exposure) -> dict[str, str | None]:
    """Return the code of the reason why each calib is not chosen."""
    at, reasons = NOON + timedelta(hours=15), dict.fromkeys(refused, "it adds structure")
    need = CalibNeed(kind, StoredMetadata(LIGHT | exposure), at, has_bias, reasons)
    choices = choose_calib(sorted(records, key=lambda record: record.valid_from, reverse=True), need)
    return {choice.record.calib_id: choice.reason and choice.reason.code for choice in choices}


@pytest.mark.parametrize(
    ("kind", "best", "other", "code"),
    [
        ("bias", {"night": 1}, {"night": -2}, "age"),
        ("bias", {"night": -1}, {"night": 1}, "age"),
        ("bias", {"night": 0.5}, {"night": 0}, "age"),
        ("bias", {"night": 0}, {"night": 0.75}, "age"),
        ("bias", {"night": -400}, {"readout_mode": "gain200"}, "readout_mode"),
        ("bias", {"night": -1}, {"record": {"state": CalibState.REJECTED}}, "state"),
        ("bias", {"night": -1}, {"record": {"valid_to": NOON + timedelta(hours=1)}}, "validity"),
        ("dark", {"night": -20}, {"dark_time_s": 300.0}, "exposure_time"),
        ("dark", {"night": -200}, {"dark_time_s": 300.0}, "exposure_time"),
        ("dark", {"dark_time_s": 600.0}, {"dark_time_s": 60.0}, "exposure_time"),
        ("dark", {"dark_time_s": 300.0}, {"dark_time_s": 600.0}, "exposure_time"),
        ("dark", {"night": -200}, {"dark_time_s": 2.0}, "exposure_time"),
        ("dark", {"night": -5, "temperature_c": -10.5}, {"temperature_c": -7.0}, "temperature"),
        ("dark", {"night": -200, "dark_time_s": 60.0}, {"temperature_c": 15.0}, "temperature"),
        ("flat", {"night": -3, "rotator_deg": 91.0}, {"rotator_deg": 0.0}, "rotator"),
        ("flat", {"rotator_deg": 0.0, "readout_mode": "gain200"}, {"physical_filter": "G"}, "filter"),
        ("flat", {"night": -90, "optics": {"focal_length_mm": 810}}, {"optics": {"focal_length_mm": 400}}, "telescope"),
        ("flat", {"night": -90, "telescope": "NEWTON"}, {"telescope": "Refractor"}, "telescope"),
        ("flat", {"optics": {"focal_length_mm": 560, "is_solved": True}}, {"physical_filter": "G"}, "filter"),
        ("bias", {"telescope": "Refractor", "optics": {"focal_length_mm": 400}}, {"night": -1}, "age"),
        ("flat", {"night": -9, "row_order": "top-down"}, {"readout_mode": "bin2x2"}, "readout_mode"),
    ],
)
def test_the_calib_that_fits_best_is_chosen(kind, best, other, code):
    assert decide(kind, calib("best", **best), calib("other", **other)) == {"best": None, "other": code}


@pytest.mark.parametrize(
    ("time_s", "image_type", "chosen"),
    [(120.0, "science", "120"), (200.0, "science", "120"), (60.0, "science", "2"), (3.0, "flat", "2")],
)
def test_without_a_bias_no_sky_exposure_gets_a_longer_dark(time_s, image_type, chosen):
    darks = [calib(str(time), dark_time_s=time, includes_bias=True) for time in (2, 120, 300)]
    reasons = decide("dark", *darks, has_bias=False, exposure_time_s=time_s, image_type=image_type)
    assert [calib_id for calib_id, code in reasons.items() if code is None] == [chosen]


def test_a_calib_without_conditions_keeps_its_validity_and_yields_to_a_newer_one():
    old, later = (calib(name, night=night, record={"conditions": None}) for name, night in (("old", -3), ("later", 1)))
    assert decide("bias", old, later) == {"old": None, "later": "validity"}
    assert decide("bias", old, calib("older", night=-4)) == {"old": None, "older": "age"}
    assert decide("bias", old, calib("newer", night=-2)) == {"newer": None, "old": "age"}


def test_two_calibs_are_tried_and_no_more():
    flats = [calib(name, night=-night) for night, name in enumerate("abc")]
    assert decide("flat", *flats, refused="a") == {"b": None, "c": "age", "a": "refused"}
    assert decide("flat", *flats, refused="ab") == {"a": "refused", "b": "refused", "c": "untried"}


@pytest.mark.parametrize("other", [{"night": 1}, {"rotator_deg": 0.0}, {"is_imported": True}])
def test_a_flat_is_verified_only_with_an_earlier_master_that_was_taken_like_it(other):
    assert None not in decide("flat", calib("master", **other), image_type="flat").values()
