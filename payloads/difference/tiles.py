"""The grid of templates: tiles of a quarter of a degree with fixed centres, the same for every camera and night.

The sky is divided into zones of declination, counted from the south pole, and each zone into equal tiles of right
ascension, a quarter of a degree long. A tile's image is a tangent-plane projection about its centre, with north up and
east to the left. It is a little larger than the tile, so that positions at an edge can be interpolated from one image
alone.
"""

import math
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

from payloads.astrometry.catalogue import separation_deg
from payloads.astrometry.projections import project, unproject
from rapid.base.runtime.numbers import clamp

TILE_DEG = 0.25
"""Size of a tile. A detector of LSSTCam is 0.22 degrees wide and overlaps four tiles, rarely five or six."""
N_ZONES = 720
MARGIN_PX = 8
"""Margin around a tile [px], a little wider than the interpolation kernel needs."""
N_EDGE_POINTS = 9
"""Points along a tile's edge, used to compute the size of its image."""


class Tile(NamedTuple):
    """A tile: the number of its zone from the south pole, and its number in the zone, eastward from RA 0."""

    zone: int
    number: int

    @property
    def name(self) -> str:
        """The name of the tile in a store.

        Examples
        --------
        >>> Tile(240, 12).name
        'z240_t0012'
        """
        return f"z{self.zone:03d}_t{self.number:04d}"


def count_zone_tiles(zone: int) -> int:
    """Return the number of tiles in a zone.

    Examples
    --------
    >>> count_zone_tiles(360), count_zone_tiles(240), count_zone_tiles(0)
    (1440, 1251, 7)
    """
    nearest_deg = min(abs(zone * TILE_DEG - 90.0), abs((zone + 1) * TILE_DEG - 90.0))
    return math.ceil(360.0 * math.cos(math.radians(nearest_deg)) / TILE_DEG)


def find_tile(ra_deg: float, dec_deg: float) -> Tile:
    """Return the tile of a position.

    Examples
    --------
    >>> find_tile(60.0, -30.0), find_tile(-0.0001, 90.0)
    (Tile(zone=240, number=208), Tile(zone=719, number=6))
    """
    zone = clamp(math.floor((dec_deg + 90.0) / TILE_DEG), 0, N_ZONES - 1)
    n_tiles = count_zone_tiles(zone)
    return Tile(zone, min(math.floor(ra_deg % 360.0 / 360.0 * n_tiles), n_tiles - 1))


def find_tiles(ra_deg: ArrayLike, dec_deg: ArrayLike) -> list[Tile]:
    """Return the tiles of many positions, each once, in order."""
    positions = zip(np.ravel(np.asarray(ra_deg)), np.ravel(np.asarray(dec_deg)), strict=True)
    return sorted(
        {find_tile(float(ra), float(dec)) for ra, dec in positions if math.isfinite(ra) and math.isfinite(dec)}
    )


def tiles_around(ra_deg: float, dec_deg: float, inner_radius_deg: float, outer_radius_deg: float) -> list[Tile]:
    """Return the tiles that overlap an annulus around a position, nearest first; a few neighbours may be included."""
    first_zone = math.floor((dec_deg - outer_radius_deg + 90.0) / TILE_DEG)
    last_zone = math.floor((dec_deg + outer_radius_deg + 90.0) / TILE_DEG)
    candidates: list[tuple[float, Tile]] = []
    for zone in range(max(first_zone, 0), min(last_zone, N_ZONES - 1) + 1):
        n_tiles = count_zone_tiles(zone)
        numbers = np.arange(n_tiles)
        centre_dec = (zone + 0.5) * TILE_DEG - 90.0
        distance_deg = separation_deg(ra_deg, dec_deg, (numbers + 0.5) * 360.0 / n_tiles, np.full(n_tiles, centre_dec))
        near = (distance_deg >= inner_radius_deg - TILE_DEG) & (distance_deg <= outer_radius_deg + TILE_DEG)
        candidates += [(float(distance_deg[number]), Tile(zone, int(number))) for number in numbers[near]]
    return [tile for _, tile in sorted(candidates)]


@dataclass(frozen=True)
class TileGeometry:
    """Converts between pixels of a tile's image and the sky; (0, 0) is the centre of the lower left pixel."""

    ra_deg: float
    dec_deg: float
    scale_arcsec: float
    width: int
    height: int

    def to_px(self, ra_deg: ArrayLike, dec_deg: ArrayLike) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        """Return pixel coordinates of positions, arrays of shape (n,); NaN on the other side of the sky."""
        points = project(ra_deg, dec_deg, centre_ra_deg=self.ra_deg, centre_dec_deg=self.dec_deg)
        return (
            (self.width - 1) / 2 - points[:, 0] / self.scale_arcsec,
            (self.height - 1) / 2 + points[:, 1] / self.scale_arcsec,
        )

    def to_sky(self, x_px: ArrayLike, y_px: ArrayLike) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        """Return right ascension and declination of pixels [deg], arrays of shape (n,)."""
        east = ((self.width - 1) / 2 - np.ravel(np.asarray(x_px, np.float64))) * self.scale_arcsec
        north = (np.ravel(np.asarray(y_px, np.float64)) - (self.height - 1) / 2) * self.scale_arcsec
        return unproject(np.column_stack((east, north)), centre_ra_deg=self.ra_deg, centre_dec_deg=self.dec_deg)

    def cards(self) -> dict[str, Any]:
        """Return the FITS header cards of the tile's WCS."""
        step_deg = self.scale_arcsec / 3600.0
        return {
            "CTYPE1": "RA---TAN",
            "CTYPE2": "DEC--TAN",
            "CUNIT1": "deg",
            "CUNIT2": "deg",
            "CRVAL1": self.ra_deg,
            "CRVAL2": self.dec_deg,
            "CRPIX1": (self.width + 1) / 2,
            "CRPIX2": (self.height + 1) / 2,
            "CD1_1": -step_deg,
            "CD1_2": 0.0,
            "CD2_1": 0.0,
            "CD2_2": step_deg,
            "RADESYS": "ICRS",
        }


def make_tile_geometry(tile: Tile, scale_arcsec: float) -> TileGeometry:
    """Return the geometry of a tile's image, with pixels of a given size."""
    n_tiles = count_zone_tiles(tile.zone)
    west, east = tile.number / n_tiles * 360.0, (tile.number + 1) / n_tiles * 360.0
    south, north = tile.zone * TILE_DEG - 90.0, (tile.zone + 1) * TILE_DEG - 90.0
    ra0, dec0 = (west + east) / 2, (south + north) / 2
    edge_ra, edge_dec = np.linspace(west, east, N_EDGE_POINTS), np.linspace(south, north, N_EDGE_POINTS)
    ra = np.concatenate((edge_ra, edge_ra, np.full(N_EDGE_POINTS, west), np.full(N_EDGE_POINTS, east)))
    dec = np.concatenate((np.full(N_EDGE_POINTS, south), np.full(N_EDGE_POINTS, north), edge_dec, edge_dec))
    half_sizes_px = np.abs(project(ra, dec, centre_ra_deg=ra0, centre_dec_deg=dec0)).max(axis=0) / scale_arcsec
    width, height = (2 * (math.ceil(half) + MARGIN_PX) + 1 for half in half_sizes_px)
    return TileGeometry(ra0, dec0, scale_arcsec, width, height)
