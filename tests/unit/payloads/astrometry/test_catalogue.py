"""A catalogue on disk gives the stars of a circle, whoever wrote it."""

from datetime import date

import numpy as np
import pytest
from astropy.table import Table

from payloads.astrometry.catalogue import (
    ReferenceCatalogue,
    find_tile,
    separation_deg,
    tile_name,
    tiles_around,
    write_catalogue,
)
from rapid.errors import ConfigurationError, StoreError

RNG = np.random.default_rng(1)


def write_test_catalogue(folder, ra, dec, mag, **catalogue_fields):
    return write_catalogue(
        folder, ra, dec, {"r": mag}, **{"name": "test", "system": "AB", "made_on": date(2026, 1, 2), **catalogue_fields}
    )


@pytest.mark.slow("writes a catalogue of many tiles")
@pytest.mark.parametrize(
    ("ra", "dec"),
    [(60.0, -30.0), (0.001, 0.0), (359.99, -0.01), (123.0, 89.7), (10.0, -89.9), (200.0, 60.0), (5.0, -90.0)],
)
def test_a_circle_has_all_its_stars_and_no_others(tmp_path, ra, dec):
    rng = np.random.default_rng(2)
    n = 1500
    # The stars surround the position, including across the poles and across RA = 0.
    z = np.clip(np.sin(np.radians(dec)) + rng.normal(0, 0.02, n), -1, 1)
    decs = np.degrees(np.arcsin(z))
    ras = np.where(np.abs(decs) > 85, rng.uniform(0, 360, n), ra + rng.normal(0, 1.5, n)) % 360
    radii = (0.1, 2.0)
    ras[:100], decs[:100] = ra, np.clip(dec + np.repeat(radii, 50) * rng.uniform(-1, 1, 100), -90, 90)
    mags = rng.uniform(16, 22, n)
    mags[::7] = np.nan
    write_test_catalogue(tmp_path / "c", ras, decs, mags)
    for radius in radii:
        stars_around = ReferenceCatalogue(tmp_path / "c").stars_around(ra, dec, radius, "r")
        inside = (separation_deg(ra, dec, ras, decs) <= radius) & np.isfinite(mags)
        assert len(stars_around) == inside.sum() > 0
        np.testing.assert_allclose(stars_around.mag, np.sort(mags[inside]), atol=1e-5)


def test_every_star_is_in_a_tile_that_its_surroundings_name():
    ra, dec = RNG.uniform(0, 360, 300), np.degrees(np.arcsin(RNG.uniform(-1, 1, 300)))
    for zone, tile, r, d in zip(*find_tile(ra, dec), ra, dec, strict=True):
        assert (int(zone), int(tile)) in set(tiles_around(r, d, 1e-6))


def test_an_ecsv_tile_written_by_hand_serves_as_well(tmp_path):
    zone, tile = (int(v) for v in find_tile(60.0, -30.5))
    (tmp_path / "tiles").mkdir()
    (tmp_path / "catalogue.yaml").write_text("name: by hand\nsystem: AB\nbands: [r, i]\nmade_on: 2026-01-02\n")
    Table({"ra_deg": [60.0, 60.001], "dec_deg": [-30.5, -30.5], "mag_r": [18.0, 17.0]}).write(
        tmp_path / "tiles" / f"{tile_name(zone, tile)}.ecsv"
    )
    stars_around = ReferenceCatalogue(tmp_path).stars_around(60.0, -30.5, 0.1, "r")
    assert stars_around.mag.tolist() == [17.0, 18.0]
    assert len(ReferenceCatalogue(tmp_path).stars_around(60.0, -30.5, 0.1, "i")) == 0
    assert len(ReferenceCatalogue(tmp_path).stars_around(200.0, 30.5, 0.1, "r")) == 0


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (None, "cannot be read"),
        ("name: x\nsystem: Vega\nbands: [r]\nmade_on: 2026-01-02\n", "system"),
        ("name: x\nsystem: AB\nbands: []\nmade_on: 2026-01-02\n", "bands"),
        ("name: x\nsystem: AB\nbands: [r]\nmade_on: 2026-01-02\nextra: 1\n", "extra"),
        ("- a list", "catalogue.yaml"),
        ("a: [", "cannot be read"),
    ],
)
def test_a_folder_that_is_not_a_catalogue_is_refused_with_a_reason(tmp_path, text, message):
    if text is not None:
        (tmp_path / "catalogue.yaml").write_text(text)
    with pytest.raises(ConfigurationError, match=message):
        ReferenceCatalogue(tmp_path)


def test_a_damaged_tile_is_named(tmp_path):
    write_test_catalogue(tmp_path / "c", [60.0], [-30.5], [18.0])
    (tile,) = (tmp_path / "c/tiles").iterdir()
    tile.write_bytes(b"SIMPLE  = nonsense")
    with pytest.raises(StoreError, match=tile.name):
        ReferenceCatalogue(tmp_path / "c").stars_around(60.0, -30.5, 0.1, "r")
    Table({"a": [1]}).write(tile, overwrite=True)
    with pytest.raises(StoreError, match="ra_deg"):
        ReferenceCatalogue(tmp_path / "c").stars_around(60.0, -30.5, 0.1, "r")


def test_a_catalogue_does_not_overwrite_existing_files(tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    with pytest.raises(ConfigurationError, match="not empty"):
        write_test_catalogue(tmp_path, [60.0], [-30.5], [18.0])
    with pytest.raises(ValueError, match="length"):
        write_test_catalogue(tmp_path / "c", [60.0, 61.0], [-30.5], [18.0])
    with pytest.raises(ValueError, match="declination"):
        write_test_catalogue(tmp_path / "c", [60.0], [-91], [18.0])
    assert write_test_catalogue(tmp_path / "c", [], [], []) == 0
