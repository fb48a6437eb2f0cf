"""The client's tables: columns, units, missing values and errors."""

import math

import astropy.units as u
import numpy as np
import pytest
from astropy.table import Table

from rapid.client.tables import RapidData, as_frame, make_table
from rapid.errors import ConfigurationError, StoreError

ROWS = [
    {"seq_num": 1, "name": "R22_S11", "psf_fwhm_arcsec_median": 0.8, "begin": "2026-11-21T03:00:00", "ok": True},
    {"seq_num": 2, "name": None, "psf_fwhm_arcsec_median": None, "begin": None, "ok": False},
    {"seq_num": 3, "name": "R22_S12", "psf_fwhm_arcsec_median": 1, "begin": "2026-11-21T03:01:00", "ok": None},
]


@pytest.fixture
def table():
    return make_table(ROWS, first=("seq_num", "name"), units={"psf_fwhm_arcsec": "″"})


def test_leading_columns_come_first_and_the_others_are_sorted(table):
    assert table.colnames == ["seq_num", "name", "begin", "ok", "psf_fwhm_arcsec_median"]


def test_what_was_not_measured_is_masked(table):
    fwhm = table["psf_fwhm_arcsec_median"]
    assert list(fwhm.mask) == [False, True, False]
    assert fwhm.max() == 1.0
    assert list(table["name"].mask) == [False, True, False]
    assert list(table["ok"].mask) == [False, False, True]


def test_a_number_that_is_not_finite_is_masked():
    result = make_table([{"x_px": math.nan}, {"x_px": 2.0}], first=(), units={})
    assert list(result["x_px"].mask) == [True, False]


@pytest.mark.parametrize(
    ("name", "kind", "unit"),
    [
        ("double_distance_arcsec", "f", "arcsec"),
        ("psf_e_median", "f", None),
        ("quality_note", "U", None),
        ("reason", "U", None),
    ],
)
def test_a_column_without_any_value_keeps_its_type_and_unit(name, kind, unit):
    column = make_table([{name: None}, {name: None}], first=(), units={})[name]
    assert (column.dtype.kind, column.unit, list(column.mask)) == (kind, unit, [True, True])


def test_types_follow_the_values(table):
    assert table["seq_num"].dtype == np.int64
    assert table["psf_fwhm_arcsec_median"].dtype == np.float64
    assert table["begin"].dtype == np.dtype("datetime64[us]")
    assert table["ok"].dtype == bool


@pytest.mark.parametrize(
    ("name", "unit"),
    [
        ("psf_fwhm_arcsec_median", u.arcsec),
        ("focus_offset_error_um", u.um),
        ("sky_level_e", u.electron),
        ("gain_electron_per_adu", u.electron / u.adu),
        ("zero_point_mag_scatter", u.mag),
        ("sky_brightness_mag_arcsec2", u.mag / u.arcsec**2),
        ("psf_e", None),
        ("n_stars", None),
    ],
    ids=[
        "of the catalogue",
        "error of a length",
        "electrons",
        "gain",
        "magnitudes",
        "surface brightness",
        "ellipticity",
        "a count",
    ],
)
def test_units_come_from_the_catalogue_or_the_name(name, unit):
    assert make_table([{name: 1.5}], first=(), units={"psf_fwhm_arcsec": "″"})[name].unit == unit


def test_a_table_without_rows_has_its_columns():
    result = make_table([], first=("exposure_id", "seq_num"), units={})
    assert len(result) == 0
    assert result.colnames == ["exposure_id", "seq_num"]


@pytest.mark.slow("loads pandas")
def test_a_frame_keeps_units_and_what_is_missing(table):
    frame = as_frame(table)
    assert frame.attrs["units"] == {"psf_fwhm_arcsec_median": "arcsec"}
    assert list(frame["psf_fwhm_arcsec_median"].isna()) == [False, True, False]


@pytest.mark.parametrize("url", ["display:8080", "ftp://display", "", "http://"])
def test_an_invalid_address_is_refused(url):
    with pytest.raises(ConfigurationError, match="not an address of a display"):
        RapidData(url)


def test_an_unavailable_display_raises_an_error_with_its_address(unused_tcp_port_factory):
    data = RapidData(f"http://127.0.0.1:{unused_tcp_port_factory()}", timeout_s=5.0)
    with pytest.raises(StoreError, match=r"127\.0\.0\.1"):
        data.nights()


@pytest.mark.parametrize("name", ["night.fits", "night.xml"])
def test_a_table_can_be_written_with_its_times_symbols_and_gaps(tmp_path, name):
    rows = [row | {"reason": "1.2″ ± 0.1″", "level_e": 3.0, "n_stars": row["ok"] and 0} for row in ROWS[::2]]
    make_table([*rows, ROWS[1]], first=(), units={"psf_fwhm_arcsec": "″"})[:3].write(tmp_path / name)
    table = Table.read(tmp_path / name)
    assert table["begin"][0] == "2026-11-21T03:00:00.000000"
    assert table["reason"][0] == ('1.2" +/- 0.1"' if "fits" in name else "1.2″ ± 0.1″")
    assert [list(table[key].mask) for key in ("ok", "n_stars")] == [[False, True, False], [False, True, True]]
    assert table["psf_fwhm_arcsec_median"].unit == u.arcsec
