"""`rapid catalogue` makes catalogues from tables and from exposures, and shows them."""

import gzip
import json

import numpy as np
import pytest
from astropy.table import Table
from typer.testing import CliRunner

from payloads.astrometry.star_table import read_stars
from rapid.cli import app
from rapid.errors import ConfigurationError, NotFoundError
from tests.support.truth.observatory import FILTER, make_observatory

RUNNER = CliRunner()


def rapid(*arguments):
    result = RUNNER.invoke(app, [str(argument) for argument in arguments])
    if result.exception is not None and not isinstance(result.exception, SystemExit):
        raise result.exception
    assert result.exit_code == 0, result.output
    return result.output


@pytest.fixture
def table(tmp_path):
    rng = np.random.default_rng(1)
    stars = Table({"RA": 60 + rng.uniform(-0.2, 0.2, 50), "DE": -30 + rng.uniform(-0.2, 0.2, 50)})
    stars["rMag"] = np.ma.array(rng.uniform(16, 20, 50), mask=np.arange(50) == 3)
    path = tmp_path / "stars.ecsv"
    stars.write(path)
    return path


def test_a_table_becomes_a_catalogue_that_shows_its_stars(table, tmp_path):
    assert "50 stars" in rapid(
        "catalogue", "make", table, "--into", tmp_path / "c", "--ra", "RA", "--dec", "DE", "--mag", "r=rMag"
    )
    document = json.loads(rapid("catalogue", "show", tmp_path / "c", "--ra", 60, "--dec", -30, "--radius", 1, "--json"))
    assert (document["name"], document["system"], document["bands"]) == ("stars", "AB", ["r"])
    assert len(document["stars"]) == 49  # one has no magnitude
    assert "49 stars within" in rapid("catalogue", "show", tmp_path / "c", "--ra", 60, "--dec", -30, "--radius", 1)


def test_an_invalid_table_is_reported(table, tmp_path):
    arguments = ["--into", tmp_path / "c", "--ra", "RA", "--dec", "DE"]
    with pytest.raises(ConfigurationError, match="BAND=COLUMN"):
        rapid("catalogue", "make", table, *arguments, "--mag", "rMag")
    with pytest.raises(ConfigurationError, match="has no gMag; it has RA, DE, rMag"):
        rapid("catalogue", "make", table, *arguments, "--mag", "g=gMag")
    with pytest.raises(NotFoundError):
        rapid("catalogue", "make", tmp_path / "none.fits", *arguments, "--mag", "r=rMag")
    table.write_text("no table at all")
    with pytest.raises(ConfigurationError, match="cannot be read"):
        rapid("catalogue", "make", table, *arguments, "--mag", "r=rMag")


@pytest.mark.parametrize(
    ("row", "message"),
    [
        ("about 60,-30,17.5", "ra: .* line 3: 'about 60' is not a number"),
        ("60.1,,17.5", "dec: .* line 3: is missing"),
        ("60.1,-30,17,5", "table: .* line 3: has more cells than there are columns"),
        ("60.1,-30,(17.5)", r"rmag: .* line 3: '\(17.5\)' is not a number"),
    ],
)
def test_a_cell_that_is_not_a_number_is_refused_with_its_line(tmp_path, row, message):
    (tmp_path / "stars.csv").write_text(f"ra,dec,rmag\n60,-30,n/a\n{row}\n")
    with pytest.raises(ConfigurationError, match=message):
        rapid("catalogue", "make", tmp_path / "stars.csv", "--into", tmp_path / "c", "--mag", "r=rmag")


def test_cloud_is_measured_against_a_catalogue_learnt_from_a_clear_exposure(tmp_path, monkeypatch):
    observatory = make_observatory(tmp_path, monkeypatch)
    exposure = observatory.plan(
        {"kind": "science", "n": 1, "physical_filter": FILTER}, stars_per_detector=120, first_seq_num=5
    )[0]
    good, cloudy = tmp_path / f"{exposure.obs_id}_R22_S11.fits.fz", tmp_path / "cloudy.fits.fz"
    good.write_bytes(observatory.take(exposure)[0])
    cloudy.write_bytes(observatory.take(exposure.model_copy(update={"transparency": 0.5}))[0])
    assert "stars in 1 raw," in rapid("catalogue", "learn", good, "--into", tmp_path / "own")
    site = tmp_path / "pipelines"
    site.mkdir()
    (site / "site.yaml").write_text(
        "pipelines:\n  - name: against_own\n    version: '1'\n    description: Quick look with a reference.\n"
        f"    steps:\n      - payload: isr\n      - payload: quality\n        config: {{reference_catalogue: {tmp_path / 'own'}}}\n"
    )
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(site))
    metrics = {}
    for path in (good, cloudy):
        document = json.loads(rapid("process", path, "--pipeline", "against_own", "--json"))
        assert "error" not in document, document
        metrics[path] = document["metrics"]
    assert metrics[good]["transparency"] == pytest.approx(1.0, abs=0.01)
    assert metrics[cloudy]["transparency"] == pytest.approx(0.5, abs=0.02)
    assert metrics[cloudy]["zero_point_system"] == "instrument"
    dark = observatory.plan({"kind": "dark", "n": 1, "exposure_time_s": 5.0}, first_seq_num=9)[0]
    (tmp_path / "dark.fits.fz").write_bytes(observatory.take(dark)[0])
    with pytest.raises(ConfigurationError, match="no raw has stars"):
        rapid("catalogue", "learn", tmp_path / "dark.fits.fz", "--into", tmp_path / "none")


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("vizier.tsv", b"#Title: stars\n\nra\tdec\trmag\ndeg\tdeg\tmag\n-----\t-----\t---\n060.0\t-30.0\t12.5\n"),
        ("hours.csv", b"ra,dec,rmag\nh,deg,mmag\n4,-30,12500\n"),
        ("gaia.csv.gz", gzip.compress(b"ra,dec,rmag\n60,-30,12.5\n", mtime=0)),
    ],
    ids=["VizieR", "other units", "gzipped"],
)
def test_a_downloaded_table_is_read_with_its_units(tmp_path, name, content):
    (tmp_path / name).write_bytes(content)
    stars = read_stars(tmp_path / name, ra="ra", dec="dec", magnitudes={"r": "rmag"})
    assert (*stars.ra_deg, *stars.dec_deg, *stars.magnitudes["r"]) == pytest.approx((60.0, -30.0, 12.5))


def test_a_flux_is_not_taken_for_a_magnitude(tmp_path):
    (tmp_path / "stars.csv").write_text("ra,dec,r\ndeg,deg,mJy\n60,-30,12.5\n")
    with pytest.raises(ConfigurationError, match="its unit is mJy, but it must be one of mag"):
        read_stars(tmp_path / "stars.csv", ra="ra", dec="dec", magnitudes={"r": "r"})
