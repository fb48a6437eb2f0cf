"""Read the guide stars of an exposure from the tables of its guiders, and draw movies and plots of them."""

import json
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

import numpy as np
import structlog

from payloads.focal_plane.sky_angles import altaz_axes, find_zenith_direction
from payloads.guider.exposure import GuideStar
from payloads.measured import MeasuredDetector, MeasuredExposure, Products
from rapid.definitions.camera.models import Camera
from rapid.errors import RapidError

if TYPE_CHECKING:
    from payloads.guider.movie import MoviePanel

log = structlog.get_logger()

STAR_TABLE = "guider_star"
COMBINED_MOVIE_PRODUCTS = {"guider_movie": "guider_full_movie", "guider_star_movie": "guider_star_movies"}
"""Maps the movie product of one guider to the product that combines all guiders."""


def read_stars(camera: Camera, results: Sequence[MeasuredDetector], products: Products) -> list[GuideStar]:
    """Return the star of each guider; tables that cannot be read are left out."""
    stars = []
    for result in sorted(results, key=lambda item: item.detector_name):
        detector = camera.by_id.get(result.detector)
        if detector is None or STAR_TABLE not in result.products:
            continue
        try:
            table = json.loads(products.get(result.products[STAR_TABLE]))
            columns = {
                name: np.array(table[name], dtype=np.float64)
                for name in ("time_s", "moved_x_arcsec", "moved_y_arcsec", "flux_adu", "fwhm_arcsec")
            }
        except (RapidError, ValueError, KeyError, TypeError) as error:
            log.warning("guide star left out", key=result.products[STAR_TABLE], error=str(error))
            continue
        stars.append(
            GuideStar(
                name=result.detector_name,
                position_mm=(detector.x_mm, detector.y_mm),
                time_s=columns["time_s"],
                offsets_arcsec=np.column_stack((columns["moved_x_arcsec"], columns["moved_y_arcsec"])),
                flux_adu=columns["flux_adu"],
                fwhm_arcsec=columns["fwhm_arcsec"],
            )
        )
    return stars


def draw_guiding(
    camera: Camera, summary: MeasuredExposure, results: Sequence[MeasuredDetector], products: Products, *, title: str
) -> Iterator[tuple[str, str, Callable[[], bytes]]]:
    """Yield the product name, file extension and rendering function of each plot and movie of an exposure's guiders."""
    # Import lazily, because the gather role needs neither FFmpeg nor matplotlib to make a summary.
    from payloads.guider.movie import tile_movies
    from payloads.guider.plots import StripChartPanel, plot_strips

    for single_kind, combined_kind in COMBINED_MOVIE_PRODUCTS.items():
        with_movie = [
            result for result in results if single_kind in result.products and result.detector in camera.by_id
        ]
        if with_movie:
            tiles = _arrange_tiles(camera, with_movie, single_kind, products)
            yield combined_kind, "mp4", lambda tiles=tiles: tile_movies(tiles)  # type: ignore[misc]  # binds the loop variable
    stars = [star for star in read_stars(camera, results, products) if star.is_detected.any()]
    if not stars or not any(np.isfinite(star.time_s).any() for star in stars):
        return
    zenith = find_zenith_direction(summary.info, camera)
    axes = np.eye(2) if zenith is None else altaz_axes(zenith, camera.parity)
    names = ("x", "y") if zenith is None else ("azimuth", "altitude")
    offsets = [star.offsets_arcsec @ axes.T for star in stars]
    plots = {
        "guider_centroid_plot": [
            StripChartPanel(name, "″", [offset[:, axis] for offset in offsets]) for axis, name in enumerate(names)
        ],
        "guider_flux_plot": [StripChartPanel("fainter than the median", " mag", [star.dimming_mag for star in stars])],
        "guider_psf_plot": [StripChartPanel("FWHM", "″", [star.fwhm_arcsec for star in stars])],
    }
    for kind, strips in plots.items():
        yield kind, "png", lambda strips=strips: plot_strips(stars, strips, title=title)  # type: ignore[misc]  # as above


def _arrange_tiles(
    camera: Camera, results: Sequence[MeasuredDetector], kind: str, products: Products
) -> "list[MoviePanel]":
    """Return the movies in two rows, as the guiders lie in the focal plane: the upper half above the lower one."""
    from payloads.guider.movie import MoviePanel

    tiles = []
    centre_y_mm = float(np.mean([detector.y_mm for detector in camera.detectors]))
    rows: list[list[MeasuredDetector]] = [[], []]
    for result in sorted(results, key=lambda item: camera.by_id[item.detector].x_mm):
        rows[0 if camera.by_id[result.detector].y_mm >= centre_y_mm else 1].append(result)
    for row, row_results in enumerate([row_results for row_results in rows if row_results]):
        for column, result in enumerate(row_results):
            tiles.append(MoviePanel(result.detector_name, row, column, products.get(result.products[kind])))
    return tiles
