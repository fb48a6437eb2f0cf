"""What the server renders before any script runs, and the night's CSV export."""

import csv
import json
from datetime import UTC, date, datetime
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits
from pydantic import ValidationError

from payloads.verdict.current import CurrentVerdict
from rapid.base.text.plain_text import spreadsheet_safe_cell
from rapid.display.api.night_csv import night_as_csv
from rapid.display.current_headline import show_verdict
from rapid.display.images.detector_routes import read_headers
from rapid.display.live.metric_catalogue import add_derived_metrics, make_dashboard_tiles
from rapid.display.models import ExposureRow, ExposureState
from rapid.display.pages.routes import encode_page_data, format_day, format_tile_value
from rapid.display.settings import Tolerance
from rapid.errors import ConfigurationError
from rapid.stores.nightlog.models import Flag, LogEntry


def make_row(seq_num: int, **changes) -> ExposureRow:
    fields = {
        "exposure_id": 20261120 * 100_000 + seq_num,
        "day_obs": 20261120,
        "seq_num": seq_num,
        "image_type": "science",
        "state": ExposureState.COMPLETE,
        "pipeline": "quicklook",
        "pipelines": ["quicklook"],
        "version": 1,
        "n_finished": 9,
        "n_failed": 0,
        "n_expected": 9,
        "is_provisional": False,
    }
    current = CurrentVerdict(
        exposure_id=fields["exposure_id"],
        grade=None,
        computed_grade=None,
        currency="earlier",
        flag=changes.pop("flag", None),
    )
    fields["current"] = show_verdict(
        current, None, lambda _: ExposureRow.model_fields["headline"].get_default(call_default_factory=True)
    )
    return ExposureRow.model_validate(fields | changes)


def test_data_in_a_page_cannot_end_its_script_element():
    evil = {"object": "</script><script>alert(1)</script>"}
    text = encode_page_data(row=evil)
    assert "<" not in text
    assert json.loads(text) == {"row": evil}


@pytest.mark.parametrize(
    ("metrics", "text"),
    [
        ({"psf_fwhm_arcsec_median": 0.8149}, "0.81"),
        ({"psf_fwhm_arcsec": 0.5}, "0.50"),
        ({"psf_fwhm_arcsec_median": None}, "—"),
        ({}, "—"),
        ({"psf_fwhm_arcsec_median": "bad"}, "—"),
    ],
    ids=["rounded", "second choice", "not measured", "nothing", "a word"],
)
def test_a_tile_is_a_number_or_a_dash(metrics, text):
    tile = next(tile for tile in make_dashboard_tiles({})["sky"] if tile.id == "seeing")
    assert format_tile_value(tile, metrics) == text


def test_a_tolerance_says_who_set_it_and_why():
    band = Tolerance(high=1.2, reason="beyond this the sources blend", set_by="Ann", since="2026-11-01")
    tile = next(tile for tile in make_dashboard_tiles({"seeing": band})["sky"] if tile.id == "seeing")
    assert (tile.high, tile.why, tile.set_by, tile.since) == (1.2, "beyond this the sources blend", "Ann", "2026-11-01")


def test_a_tolerance_for_an_unknown_tile_is_rejected_by_name():
    with pytest.raises(ConfigurationError, match=r"tolerances\.seing.*known: .*seeing"):
        make_dashboard_tiles({"seing": Tolerance(high=1.2, reason="a slip of the pen")})


@pytest.mark.parametrize(
    "band",
    [{"reason": "no limit"}, {"low": 2, "high": 1, "reason": "turned round"}, {"high": 1}, {"high": 1, "reason": ""},
     {"high": float("nan"), "reason": "no number"}, {"high": "much", "reason": "a word"}, {"hihg": 1, "reason": "misspelt"}],
)  # fmt: skip
def test_an_invalid_tolerance_is_rejected(band):
    with pytest.raises(ValidationError):
        Tolerance.model_validate(band)


def test_an_unquoted_yaml_date_is_accepted():
    assert Tolerance.model_validate({"high": 1, "reason": "w", "since": date(2026, 11, 1)}).since == "2026-11-01"


def test_ellipticity_is_the_length_of_its_components():
    assert add_derived_metrics({"psf_e1": 0.03, "psf_e2": -0.04})["psf_e"] == pytest.approx(0.05)


def test_a_day_is_shown_with_dashes():
    assert (format_day(20261120), format_day(None)) == ("2026-11-20", "—")


def test_a_csv_has_a_column_for_every_metric_and_no_formula():
    rows = [make_row(2, metrics={"b": 2.0}), make_row(1, metrics={"a": None}, object_name="=HYPERLINK(1)")]
    header, first, second = night_as_csv(rows).splitlines()
    assert header.endswith(
        "n_expected,n_excluded,n_later,n_excluded_amps,flag,comments,verdict,reason,begin_utc,file_name,grade,override,a,b"
    )
    assert first.startswith("2026112000001,20261120,1,science,,'=HYPERLINK(1)")
    assert second.endswith(",9,0,9,0,0,0,,,not_judged,,,,not_judged,,,2.0")


def test_a_csv_has_the_comments_and_flags_of_observers():
    def make_entry(number, **more):
        when = datetime(2026, 11, 21, 4, number, tzinfo=UTC)
        return LogEntry(id=number, camera="LSSTCam", day_obs=20261120, author="ann", created_at=when, **more)

    log = [
        make_entry(1, exposure_id=2026112000001, text="satellite\ntrail", flag=Flag.QUESTIONABLE),
        make_entry(2, exposure_id=2026112000001, text="=two of them"),
        make_entry(3, text="the wind rises"),  # A comment on the whole night belongs to no row.
    ]
    rows = [make_row(2), make_row(1, flag=Flag.QUESTIONABLE)]
    first, second = csv.DictReader(night_as_csv(rows, iter(log)).splitlines())
    assert (first["flag"], first["comments"]) == ("questionable", "ann: satellite trail | ann: =two of them")
    assert (second["flag"], second["comments"]) == ("", "")


@pytest.mark.parametrize("text", ["=1+1", "+1", "-x", "@x", "\tx"])
def test_cells_a_spreadsheet_would_run_are_quoted(text):
    assert spreadsheet_safe_cell(text) == f"'{text}"


@pytest.mark.parametrize("fragment", ["", "#day=20261120&seq=7", "#seq=37201"])
def test_the_header_dialog_is_titled_with_the_name_of_the_file(tmp_path: Path, fragment: str) -> None:
    fits.writeto(tmp_path / "m31 #2.fits", np.zeros((2, 2), np.uint16))
    assert read_headers(f"{tmp_path}/m31 #2.fits{fragment}").file_name == "m31 #2.fits"
