"""A reference catalogue on disk: stars in tiles of about one degree, as FITS or ECSV tables.

A directory holds ``catalogue.yaml`` (name, magnitude system, bands, date, source) and the tiles,
``tiles/d{declination zone}_r{tile in the zone}.fits`` or ``.ecsv``: zones of one degree of declination, each divided
into equal tiles of right ascension, each about one degree wide. Columns: ``ra_deg``, ``dec_deg`` (ICRS) and
``mag_{band}``; NaN where a star has no magnitude. Any table tool can write it; `write_catalogue` does.

The magnitude system is either ``AB`` or ``instrument``. The latter gives only relative photometry: its magnitudes were
measured by this instrument on a clear night, as -2.5 log10(electrons per second), and corrected to airmass 1.
"""

import math
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING, Literal
from urllib.parse import quote

import erfa
import numpy as np
import yaml
from numpy.typing import ArrayLike, NDArray
from pydantic import Field

from payloads.astrometry.table_size import check_table_size
from rapid.base.runtime.atomic_files import replacing, write_atomically
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.base.runtime.lru_cache import LruCache
from rapid.base.text.validation_errors import read_model
from rapid.definitions.camera.models import Camera, Parity
from rapid.definitions.exposure.site_fields import Day
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError, StoreError

if TYPE_CHECKING:
    from astropy import table as tables
else:
    tables = lazy_module("astropy.table")  # every worker loads this module, and few have a catalogue

MAX_TILE_BYTES = 256 * 1024**2
"""Maximum size of a tile that a worker reads, which is enough for millions of stars."""

MAX_CACHED_TILES = 64
"""Maximum number of tiles in memory, enough for several fields of nine tiles. A tile takes a few kB to a few MB."""
METADATA_FILE = "catalogue.yaml"
GAIA_BANDS = ("Gaia_G", "Gaia_BP", "Gaia_RP")
LEARNED_SOURCE_PATTERN = re.compile(r"\d+ raws, first ")
"""Matches the provenance text (``source``) of a catalogue that `rapid catalogue learn` built from a camera's exposures."""


class CatalogueMetadata(FrozenModel):
    """Contents of ``catalogue.yaml``."""

    name: str = Field(min_length=1)
    system: Literal["AB", "instrument"]
    bands: tuple[str, ...] = Field(min_length=1)
    made_on: Day
    source: str = ""
    parity: Parity = Field(
        default=1, description="For positions from the headers' pointing: the camera's parity that was assumed."
    )

    def is_mirrored_for(self, camera: Camera) -> bool:
        """Whether `rapid catalogue learn` took the positions from this camera's exposures, with the wrong parity."""
        return LEARNED_SOURCE_PATTERN.match(self.source) is not None and self.parity != camera.parity


@dataclass(frozen=True)
class CatalogueStars:
    """Stars of a catalogue, brightest first; arrays of shape (n,), float64."""

    ra_deg: NDArray[np.float64]
    dec_deg: NDArray[np.float64]
    mag: NDArray[np.float64]

    def __len__(self) -> int:
        return len(self.ra_deg)


def _column_name(band: str) -> str:
    """Return the name of a band's column. FITS allows only ASCII there.

    Examples
    --------
    >>> _column_name("r"), _column_name("Hα 7nm")
    ('mag_r', 'mag_H%CE%B1%207nm')
    """
    return f"mag_{quote(band, safe='')}"


def count_zone_tiles(zone: int) -> int:
    """Return the number of tiles in a zone of declination.

    Examples
    --------
    >>> count_zone_tiles(0), count_zone_tiles(-30), count_zone_tiles(89)
    (360, 315, 7)
    """
    dec_nearest_equator_deg = min(abs(zone), abs(zone + 1))
    return math.ceil(360.0 * math.cos(math.radians(dec_nearest_equator_deg)))


def tile_name(zone: int, tile: int) -> str:
    """Return a tile's file name without extension.

    Examples
    --------
    >>> tile_name(-30, 52)
    'd-30_r052'
    """
    return f"d{zone:+03d}_r{tile:03d}"


def find_tile(ra_deg: ArrayLike, dec_deg: ArrayLike) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return zone and tile of positions."""
    dec = np.asarray(dec_deg, dtype=np.float64)
    zone = np.clip(np.floor(dec), -90, 89).astype(np.int64)
    n_tiles = np.array([count_zone_tiles(int(z)) for z in np.atleast_1d(zone)]).reshape(zone.shape)
    tile = np.floor(np.mod(np.asarray(ra_deg, dtype=np.float64), 360.0) / 360.0 * n_tiles).astype(np.int64)
    return zone, np.minimum(tile, n_tiles - 1)


def tiles_around(ra_deg: float, dec_deg: float, radius_deg: float) -> Iterator[tuple[int, int]]:
    """Yield zone and tile of all tiles that a circle touches, and perhaps a few neighbours."""
    south_dec_deg, north_dec_deg = max(-90.0, dec_deg - radius_deg), min(89.999999, dec_deg + radius_deg)
    for zone in range(math.floor(south_dec_deg), math.floor(north_dec_deg) + 1):
        n_tiles = count_zone_tiles(zone)
        # The circle is widest at the zone's edge nearest to the pole. If it includes the pole, use all tiles.
        max_dec_deg = min(90.0, abs(dec_deg) + radius_deg)
        if max_dec_deg > 89.0 or radius_deg >= 90.0:
            yield from ((zone, tile) for tile in range(n_tiles))
            continue
        ra_half_width_deg = math.degrees(
            math.asin(min(1.0, math.sin(math.radians(radius_deg)) / math.cos(math.radians(dec_deg))))
        )
        first_tile = math.floor((ra_deg - ra_half_width_deg) / 360 * n_tiles)
        last_tile = math.floor((ra_deg + ra_half_width_deg) / 360 * n_tiles)
        yield from (
            (zone, tile)
            for tile in sorted({t % n_tiles for t in range(first_tile, min(last_tile, first_tile + n_tiles) + 1)})
        )


def separation_deg(
    ra_deg: float, dec_deg: float, other_ra_deg: ArrayLike, other_dec_deg: ArrayLike
) -> NDArray[np.float64]:
    """Return the angular distances from one position to others."""
    other_ra, other_dec = np.radians(np.array([other_ra_deg, other_dec_deg], np.float64))
    return np.asarray(np.degrees(erfa.seps(math.radians(ra_deg), math.radians(dec_deg), other_ra, other_dec)))


def select_stars(stars: CatalogueStars, ra_deg: float, dec_deg: float, radius_deg: float) -> CatalogueStars:
    """Return the stars within a circle that have a magnitude, brightest first."""
    is_selected = np.isfinite(stars.mag) & (separation_deg(ra_deg, dec_deg, stars.ra_deg, stars.dec_deg) <= radius_deg)
    order = np.flatnonzero(is_selected)[np.argsort(stars.mag[is_selected], kind="stable")]
    return CatalogueStars(stars.ra_deg[order], stars.dec_deg[order], stars.mag[order])


class ReferenceCatalogue:
    """An open catalogue directory, which keeps the latest tiles in memory.

    Parameters
    ----------
    directory
        The directory with ``catalogue.yaml``.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, if the directory is not a catalogue.
    """

    def __init__(self, directory: Path) -> None:
        self.directory = Path(directory)
        self.metadata = read_model(self.directory / METADATA_FILE, CatalogueMetadata, field="reference_catalogue")
        self._tiles: LruCache[tuple[int, int], tables.Table | None] = LruCache(MAX_CACHED_TILES)

    def stars_around(self, ra_deg: float, dec_deg: float, radius_deg: float, band: str) -> CatalogueStars:
        """Return the stars within a circle that have a magnitude in ``band``.

        A tile that is not on disk contributes no stars. The next call looks for it again.

        Raises
        ------
        StoreError
            Raised, naming the tile, if one cannot be read.
        """
        ras, decs, mags = [np.zeros(0)], [np.zeros(0)], [np.zeros(0)]
        for zone, tile in tiles_around(ra_deg, dec_deg, radius_deg):
            table = self._tile(zone, tile)
            column_names = () if table is None else table.colnames
            column = next((name for name in (_column_name(band), f"mag_{band}") if name in column_names), None)
            if table is None or column is None:
                continue
            ras.append(np.asarray(table["ra_deg"], dtype=np.float64))
            decs.append(np.asarray(table["dec_deg"], dtype=np.float64))
            mags.append(np.ma.filled(np.ma.asarray(table[column], dtype=np.float64), np.nan))
        stars = CatalogueStars(np.concatenate(ras), np.concatenate(decs), np.concatenate(mags))
        return select_stars(stars, ra_deg, dec_deg, radius_deg)

    def _tile(self, zone: int, tile: int) -> "tables.Table | None":
        table = self._tiles.fetch((zone, tile), lambda: self._read(zone, tile))
        if table is None:
            self._tiles.pop((zone, tile), None)  # a missing tile is not cached, because it may be downloaded later
        return table

    def _read(self, zone: int, tile: int) -> "tables.Table | None":
        for suffix, table_format in ((".fits", "fits"), (".ecsv", "ascii.ecsv")):
            path = self.directory / "tiles" / (tile_name(zone, tile) + suffix)
            if not path.is_file():
                continue
            try:
                check_table_size(path, MAX_TILE_BYTES)
                table = tables.Table.read(path, format=table_format)
            except Exception as error:
                # astropy raises many kinds of errors; all mean that the tile is unreadable.
                reason = str(error).partition("\n")[0]
                raise StoreError(f"catalogue tile {path} cannot be read: {reason}") from error
            if not {"ra_deg", "dec_deg"} <= set(table.colnames):
                raise StoreError(f"catalogue tile {path} has no columns ra_deg and dec_deg")
            return table
        return None


def write_catalogue(
    directory: Path,
    ra_deg: ArrayLike,
    dec_deg: ArrayLike,
    magnitudes: Mapping[str, ArrayLike],
    *,
    name: str,
    system: Literal["AB", "instrument"],
    made_on: date,
    source: str = "",
    parity: Parity = 1,
) -> int:
    """Write a catalogue as FITS tiles into a new or empty directory.

    Parameters
    ----------
    ra_deg, dec_deg : array of shape (n,), ICRS
    magnitudes
        Arrays of shape (n,) by band; NaN where a star has none.
    parity
        Parity of the camera, if the positions were measured on its exposures.

    Returns
    -------
    n_tiles

    Raises
    ------
    ConfigurationError
        Raised if the directory is not empty.
    ValueError
        Raised if lengths differ or a position is invalid.
    """
    ra, dec = np.asarray(ra_deg, dtype=np.float64), np.asarray(dec_deg, dtype=np.float64)
    columns = {band: np.asarray(values, dtype=np.float64) for band, values in magnitudes.items()}
    if any(values.shape != ra.shape for values in (dec, *columns.values())):
        raise ValueError("positions and magnitudes differ in length")
    if not (np.isfinite(ra).all() and (np.abs(dec) <= 90).all()):
        raise ValueError("a right ascension is not finite, or a declination is beyond 90 degrees")
    metadata = CatalogueMetadata(
        name=name, system=system, bands=tuple(columns), made_on=made_on, source=source, parity=parity
    )
    directory = Path(directory)
    if directory.exists() and any(directory.iterdir()):
        raise ConfigurationError("directory", f"{directory} is not empty")
    (directory / "tiles").mkdir(parents=True, exist_ok=True)
    zones, tiles = find_tile(ra, dec)
    # Sort once and take slices, instead of searching all stars for each tile.
    tile_keys = zones * 1000 + tiles
    order = np.argsort(tile_keys, kind="stable")
    rows_by_tile = np.split(order, np.flatnonzero(np.diff(tile_keys[order])) + 1) if len(order) else []
    for rows in rows_by_tile:
        tile_magnitudes = {band: values[rows] for band, values in columns.items()}
        write_tile(directory, int(zones[rows[0]]), int(tiles[rows[0]]), ra[rows], dec[rows], tile_magnitudes)
    write_metadata(directory, metadata)  # last, because a directory without this file is not a catalogue
    return len(rows_by_tile)


def _tile_path(directory: Path, zone: int, tile: int) -> Path:
    return directory / "tiles" / f"{tile_name(zone, tile)}.fits"


def has_tile(directory: Path, zone: int, tile: int) -> bool:
    """Return whether `write_tile` has written a tile."""
    return _tile_path(directory, zone, tile).is_file()


def write_tile(
    directory: Path,
    zone: int,
    tile: int,
    ra_deg: NDArray[np.float64],
    dec_deg: NDArray[np.float64],
    magnitudes: Mapping[str, NDArray[np.float64]],
) -> None:
    """Write one tile atomically."""
    table = tables.Table({"ra_deg": np.mod(ra_deg, 360.0), "dec_deg": dec_deg})
    for band, values in magnitudes.items():
        table[_column_name(band)] = values.astype(np.float32)
    with replacing(_tile_path(directory, zone, tile)) as temporary:
        table.write(temporary, format="fits")


def write_metadata(directory: Path, metadata: CatalogueMetadata) -> None:
    """Write ``catalogue.yaml``."""
    document = metadata.model_dump(mode="json", exclude=None if metadata.parity == -1 else {"parity"})
    write_atomically(directory / METADATA_FILE, yaml.safe_dump(document, sort_keys=False).encode())
