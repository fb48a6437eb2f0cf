"""The value of a plugin's metric is stored as a plain one, or refused with the metric's name."""

import json
from datetime import date, timedelta
from decimal import Decimal
from fractions import Fraction
from types import SimpleNamespace

import astropy.units as u
import numpy as np
import pytest
from astropy.table import Column
from astropy.time import Time
from astropy.utils.masked import Masked

from payloads.plugin import Frame
from rapid.definitions.metric_values import convert_metrics
from rapid.errors import PayloadError
from rapid.worker.run import run_payloads

NOT_MEASURED = [
    np.ma.masked,
    np.ma.median(np.ma.masked_all(3)),
    np.nan,
    -np.inf,
    10**400,
    np.nan * u.arcsec,
    Masked(1.0 * u.arcsec, mask=True),
    Decimal("NaN"),
]


@pytest.mark.parametrize("value", NOT_MEASURED)
def test_a_number_that_was_not_measured_is_none(value):
    assert convert_metrics({"drift_arcsec": value}) == {"drift_arcsec": None}


@pytest.mark.parametrize(
    ("name", "value", "expected"),
    [
        ("ratio", np.float32(0.5), 0.5),
        ("ratio", np.longdouble(0.5), 0.5),
        ("ratio", np.ma.masked_array([0.5])[0], 0.5),
        ("ratio", np.array([[0.5]]), 0.5),
        ("ratio", Fraction(1, 2), 0.5),
        ("ratio", 50 * u.percent, 0.5),
        ("n_bright", (np.arange(5) > 2).sum(), 2),
        ("is_dark", np.bool_(True), True),
        ("ring_note", np.str_("text"), "text"),
        ("seen_note", date(2026, 1, 2), "2026-01-02"),
        ("seen_note", Time("2026-01-02T03:04:05"), "2026-01-02T03:04:05.000"),
        ("drift_arcsec", 0.5 * u.arcmin, 30.0),
        ("drift_arcsec", [0.5] * u.arcmin, 30.0),
        ("drift_arcsec", Column([0.5], unit="arcmin"), 30.0),
        ("drift_arcsec", Masked(0.5 * u.arcmin, mask=False), 30.0),
        ("window_c", 273.15 * u.K, 0.0),
    ],
)
def test_a_single_value_becomes_a_plain_one(name, value, expected):
    assert json.dumps(convert_metrics({name: value})) == json.dumps({name: expected})


@pytest.mark.parametrize(
    ("name", "value", "reason"),
    [
        ("profile_e", np.arange(3.0), "array of 3 values"),
        ("profile_e", np.empty(0), "array of 0 values"),
        ("drift_arcsec", [1, 2] * u.arcsec, "array of 2 values"),
        ("profile_e", [1.0, 2.0], "it is a list"),
        ("profile_e", {"mean": 1.0}, "it is a dict"),
        ("profile_e", np.complex64(1j), "it is a complex"),
        ("profile_e", np.mean, "must be one number"),
        ("wait_s", timedelta(seconds=1), "it is a timedelta"),
        ("drift_arcsec", 2 * u.s, "in s, but the metric is in arcsec"),
        ("drift", 2 * u.arcsec, "in arcsec, but the metric has no unit"),
        (7, 1.0, "name must be text"),
    ],
)
def test_any_other_value_is_refused_with_the_name_of_its_metric(name, value, reason):
    with pytest.raises(PayloadError, match=f"the metric {name} cannot be stored: .*{reason}"):
        convert_metrics({"sky_level_e": 1.0, name: value})


def test_a_dictionary_that_a_payload_returns_is_added_to_the_metrics():
    frame = Frame(raw=None, info=None, header={}, camera=None, detector=None, metrics={"n_stars": 3})
    payload = SimpleNamespace(name="glow", run=lambda _frame: {"glow_e": 2.0})
    run_payloads(frame, [payload], needs_variance=False)
    assert frame.metrics == {"n_stars": 3, "glow_e": 2.0}
