"""Fetch the Gaia DR3 stars of a field from a TAP service, and keep them as tiles of a reference catalogue.

A *zone* is a band of one degree in declination, divided in right ascension into *tiles*. This module is used only if a
site configures the service. The protocol is the synchronous query of IVOA TAP, as the Gaia archive documents it at
https://gea.esac.esa.int/archive-help/commandline/.
"""

import csv
import io
import math
from datetime import date
from pathlib import Path
from urllib.parse import urlencode

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.catalogue import (
    GAIA_BANDS,
    CatalogueMetadata,
    count_zone_tiles,
    find_tile,
    has_tile,
    separation_deg,
    tiles_around,
    write_metadata,
    write_tile,
)
from rapid.base.http.http_client import HttpClient
from rapid.base.text.plain_text import one_line
from rapid.errors import StoreError
from rapid.redaction import describe_server

FAINTEST_G_MAG = 18.0
MAX_STARS = 20_000
"""Maximum number of stars per query, brightest first."""
GAIA_EPOCH_YEAR = 2016.0
READ_TIMEOUT_S = 90.0

AB_MINUS_VEGA_MAG = {"phot_g_mean_mag": 0.1137, "phot_bp_mean_mag": 0.0154, "phot_rp_mean_mag": 0.3561}
"""AB minus Vega magnitude, from the published zero points of Gaia EDR3, in the order of `GAIA_BANDS`."""
COLUMNS = ("ra", "dec", "pmra", "pmdec", *AB_MINUS_VEGA_MAG)


class GaiaCache:
    """A folder of Gaia stars. Each tile is fetched once.

    Parameters
    ----------
    url
        Address of the TAP service, without ``/sync``.
    """

    def __init__(self, folder: Path, url: str) -> None:
        self._folder = folder
        self._url = url.rstrip("/").removesuffix("/sync") + "/sync"
        self._http = HttpClient(read_s=READ_TIMEOUT_S, follows_redirects=True)  # TAP allows a 303 to the result

    def missing_tiles(self, ra_deg: float, dec_deg: float, radius_deg: float) -> list[tuple[int, int]]:
        """Return the zone and number of the tiles of a field that are not fetched yet."""
        return [tile for tile in tiles_around(ra_deg, dec_deg, radius_deg) if not has_tile(self._folder, *tile)]

    def fetch(self, zone: int, tile: int, *, today: date) -> int:
        """Fetch and store one tile, with proper motions applied up to ``today``; return its number of stars.

        Raises
        ------
        StoreError
            Raised if the service fails or the folder cannot be written. Nothing is stored then.
        """
        width_deg = 360.0 / count_zone_tiles(zone)
        ra_deg, dec_deg = (tile + 0.5) * width_deg, zone + 0.5
        radius_deg = 1.01 * float(separation_deg(ra_deg, dec_deg, [tile * width_deg] * 2, [zone, zone + 1]).max())
        stars = self._query(
            f"SELECT TOP {MAX_STARS} {', '.join(COLUMNS)} FROM gaiadr3.gaia_source "  # noqa: S608 - only numbers are inserted
            f"WHERE 1 = CONTAINS(POINT('ICRS', ra, dec), CIRCLE('ICRS', {ra_deg:.5f}, {dec_deg:.5f}, {radius_deg:.5f})) "
            f"AND phot_g_mean_mag < {FAINTEST_G_MAG} ORDER BY phot_g_mean_mag"
        )
        zones, tiles = find_tile(stars[:, 0], stars[:, 1]) if len(stars) else (np.zeros(0), np.zeros(0))
        ra, dec, pm_ra, pm_dec, *vega_magnitudes = stars[(zones == zone) & (tiles == tile)].T
        years_since_epoch = today.year + today.timetuple().tm_yday / 365.25 - GAIA_EPOCH_YEAR
        ra = ra + np.nan_to_num(pm_ra) * years_since_epoch / 3.6e6 / np.cos(np.radians(dec))  # pmra includes cos(dec)
        dec = np.clip(dec + np.nan_to_num(pm_dec) * years_since_epoch / 3.6e6, -90.0, 90.0)
        ab_offsets = AB_MINUS_VEGA_MAG.values()
        magnitudes = {
            band: mag + offset for band, mag, offset in zip(GAIA_BANDS, vega_magnitudes, ab_offsets, strict=True)
        }
        metadata = CatalogueMetadata(
            name="Gaia DR3", system="AB", bands=GAIA_BANDS, made_on=today, source="ESA/Gaia/DPAC"
        )
        try:
            write_tile(self._folder, zone, tile, ra, dec, magnitudes)
            write_metadata(self._folder, metadata)
        except OSError as error:
            raise StoreError(f"Gaia stars cannot be stored in {self._folder}: {error.strerror}") from error
        return len(ra)

    def _query(self, adql: str) -> NDArray[np.float64]:
        """Return the rows of a query, shape (n, len(COLUMNS)), with NaN for empty cells."""
        form = urlencode({"REQUEST": "doQuery", "LANG": "ADQL", "FORMAT": "csv", "QUERY": adql}).encode()
        response = self._http.post(self._url, form, {"Content-Type": "application/x-www-form-urlencoded"})
        rows = csv.DictReader(io.StringIO(response.text))
        try:
            # A failed query may also return status 200 and a VOTable.
            if response.is_ok and set(COLUMNS) <= set(rows.fieldnames or ()):
                table = np.array(
                    [[float(row[name]) if row[name] != "" else math.nan for name in COLUMNS] for row in rows]
                )
                table = table.reshape(-1, len(COLUMNS))
                return np.asarray(table[np.isfinite(table[:, :2]).all(axis=1)])
        except (TypeError, ValueError, csv.Error):
            pass  # a truncated table; reported below
        reason = one_line(response.quote(response.text))
        raise StoreError(f"{describe_server(self._url)} gave no table of stars (status {response.status}): {reason}")
