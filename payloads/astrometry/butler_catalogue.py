"""A reference catalogue in a Butler repository, as the LSST Science Pipelines store it.

It has one FITS table for each pixel of a sky pixelization, with positions in radians and fluxes in nanojansky. The
columns are those of ``convertReferenceCatalog.py`` in lsst/meas_algorithms (commit 4a7591d6).
"""

import math
import time
from concurrent.futures import Future
from datetime import UTC, datetime
from functools import partial
from importlib import import_module
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.astrometry.catalogue import MAX_CACHED_TILES, CatalogueMetadata, CatalogueStars, select_stars
from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.threads import start_in_thread
from rapid.documents import FrozenModel
from rapid.errors import StoreError

AB_MAG_OF_ONE_NJY = 31.4
MJD_ORIGIN = datetime(1858, 11, 17, tzinfo=UTC)

RETRY_AFTER_S = 60.0
"""Pause after a failure to read the repository [s], so that an outage does not delay every exposure."""

READ_TIMEOUT_S = 20.0
"""Time for which a CCD waits for its stars [s], wherever the Butler hangs: in its database, its bucket or a disk."""

RETRY_TIMEOUT_S = 1.0
"""Time for which a CCD waits for its stars during an outage [s]. A read that succeeds later still ends the outage."""


class ButlerCatalogueConfig(FrozenModel):
    """Where a reference catalogue is in a Butler repository."""

    repository: str = Field(min_length=1, description="Root or label of the repository.")
    collections: tuple[str, ...] = Field(min_length=1, description="Collections that are searched, in this order.")
    dataset_type: str = Field(min_length=1, description="Name of the catalogue, such as the_monster_20250219.")
    flux_columns: dict[str, str] = Field(min_length=1, description="Column with the flux in nanojansky, by band.")


class ButlerCatalogue:
    """Reads the tables of a catalogue as they are needed, and keeps the latest ones in memory."""

    def __init__(self, config: ButlerCatalogueConfig) -> None:
        self._config = config
        self.metadata = CatalogueMetadata(
            name=config.dataset_type, system="AB", bands=tuple(config.flux_columns), made_on=datetime.now(UTC).date()
        )
        self._butler: Any = None
        self._tables: LruCache[tuple[int, str], NDArray[np.float64]] = LruCache(MAX_CACHED_TILES)
        self._last_read: Future[list[NDArray[np.float64]]] | None = None
        self._failure, self._retry_at_s = "", -math.inf

    def stars_around(self, ra_deg: float, dec_deg: float, radius_deg: float, band: str) -> CatalogueStars:
        """Return the stars within a circle that have a flux in ``band``, at their present positions.

        Raises
        ------
        StoreError
            Raised if the catalogue cannot be read, or not in time.
        """
        is_outage = self._is_outage()
        is_busy = self._last_read is not None and not self._last_read.done()
        if is_busy or (is_outage and time.monotonic() < self._retry_at_s):
            raise StoreError(self._failure)

        timeout_s = RETRY_TIMEOUT_S if is_outage else READ_TIMEOUT_S
        try:
            import_module("lsst.daf.butler")  # here, because its seconds say nothing about the repository
            self._last_read = start_in_thread(self._read_around, ra_deg, dec_deg, radius_deg, band)
            tables = self._last_read.result(timeout_s)
        except Exception as error:  # the Butler's errors have no common class
            reason = "the repository does not respond" if isinstance(error, TimeoutError) else str(error)
            first_line = reason.partition("\n")[0][:200]
            self._failure = f"catalogue {self.metadata.name} cannot be read: {first_line}"
            self._retry_at_s = time.monotonic() + RETRY_AFTER_S
            raise StoreError(self._failure) from error
        return select_stars(CatalogueStars(*np.hstack(tables)), ra_deg, dec_deg, radius_deg)

    def _is_outage(self) -> bool:
        """Return whether the last read has failed or still hangs. A missing column spoils only one band, and is no outage."""
        if self._last_read is None:
            return False
        return not self._last_read.done() or not isinstance(self._last_read.exception(), LookupError | None)

    def _read_around(self, ra_deg: float, dec_deg: float, radius_deg: float, band: str) -> list[NDArray[np.float64]]:
        from lsst import sphgeom
        from lsst.daf.butler import Butler

        if self._butler is None:
            self._butler = Butler.from_config(self._config.repository, writeable=False)
        (dimension,) = self._butler.get_dataset_type(self._config.dataset_type).dimensions.skypix
        centre = sphgeom.UnitVector3d(sphgeom.LonLat.fromDegrees(ra_deg, dec_deg))
        circle = sphgeom.Circle(centre, sphgeom.Angle.fromDegrees(radius_deg))
        ranges = self._butler.dimensions[dimension].pixelization.envelope(circle)
        pixels = [pixel for first, end in ranges for pixel in range(first, end)]
        return [self._tables.fetch((pixel, band), partial(self._read, {dimension: pixel}, band)) for pixel in pixels]

    def _read(self, data_id: dict[str, int], band: str) -> NDArray[np.float64]:
        """Return the right ascensions, declinations [deg] and AB magnitudes of one pixel, of shape (3, n)."""
        from astropy.io import fits

        ref = self._butler.find_dataset(self._config.dataset_type, data_id, collections=self._config.collections)
        if ref is None:
            return np.zeros((3, 0))
        # The file is read directly, because the dataset's Python class needs the Science Pipelines.
        with self._butler.getURI(ref).as_local() as local:
            table = fits.getdata(local.ospath, 1, memmap=False)
        ra_rad, dec_rad = np.array(table["coord_ra"], np.float64), np.array(table["coord_dec"], np.float64)
        if {"pm_ra", "pm_dec", "epoch"} <= set(table.names):
            years = ((datetime.now(UTC) - MJD_ORIGIN).days - table["epoch"]) / 365.25
            ra_rad += np.nan_to_num(table["pm_ra"] * years) / np.cos(dec_rad)
            dec_rad += np.nan_to_num(table["pm_dec"] * years)
        flux_njy = np.array(table[self._config.flux_columns[band]], np.float64)
        mag = AB_MAG_OF_ONE_NJY - 2.5 * np.log10(np.where(flux_njy > 0, flux_njy, np.nan))
        return np.array([np.degrees(ra_rad), np.degrees(dec_rad), mag])
