"""Make templates: resample calibrated images of one band onto sky tiles, and average them with transients clipped."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

import rapid
from payloads.difference.align import AlignedImage, InputImage
from payloads.difference.kernels import BAD, NO_DATA, SATURATED, combine
from payloads.difference.planes import BinnedPlanes, choose_bin_factor, prepare_planes, warp_to_tile
from payloads.difference.store import TemplateStore
from payloads.difference.template_file import Template, block_mean, encode_template
from payloads.difference.tiles import Tile, TileGeometry, make_tile_geometry
from payloads.gaussian import SIGMA_TO_FWHM
from payloads.mask import MASK_PLANES
from payloads.measured import as_finite_float
from payloads.quality.measure import measure_quality
from payloads.quantiles import median
from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.scratch import make_scratch_folder
from rapid.base.text.plurals import pluralize
from rapid.errors import PayloadError

CLIP_SIGMA = 5.0
CLIP_FRACTION = 1.0
"""Fractional deviation from the median that is never clipped. In better seeing a star's core may be twice as bright."""
N_CACHED_IMAGES = 8
"""Number of binned images cached in memory. Each takes 36 MB for an LSSTCam detector."""
STRIP_ROWS = 256
"""Number of rows averaged at a time, which takes 2 MB for each exposure."""


@dataclass(frozen=True)
class TileReport:
    """The outcome for a tile.

    Attributes
    ----------
    version
        None if no template was written.
    is_new
        Whether the template differs from its previous version.
    covered_fraction
        Fraction of the tile's pixels that have data.
    reason
        Reason for a missing template, otherwise empty.
    """

    tile: Tile
    band: str
    exposures: tuple[int, ...]
    version: int | None
    is_new: bool
    covered_fraction: float
    fwhm_arcsec: float | None
    reason: str


def build_templates(
    aligned: Sequence[AlignedImage],
    store: TemplateStore,
    *,
    band: str,
    min_exposures: int = 3,
    max_exposures: int = 20,
) -> Iterator[TileReport]:
    """Make the templates of all tiles that the images of one band overlap, one after the other.

    Parameters
    ----------
    aligned
        Aligned images, from `payloads.difference.align.align_images`.
    min_exposures
        Tiles and pixels with fewer exposures get no template, because it would contain transient sources.
    max_exposures
        Maximum number of exposures for a tile. If there are more, those with the best seeing are used.
        Each needs 45 MB in the system's temporary folder for a tile with pixels of 0.4 arcsec.

    Yields
    ------
    report
        One report for each tile, in order. The same images always give identical files.

    Raises
    ------
    StoreError
        Raised if a template cannot be written.
    """
    by_tile: dict[Tile, list[AlignedImage]] = {}
    for aligned_image in aligned:
        for tile in aligned_image.tiles:
            by_tile.setdefault(tile, []).append(aligned_image)
    cache = _ImageCache()
    for tile in sorted(by_tile):
        by_exposure: dict[int, list[AlignedImage]] = {}
        for aligned_image in sorted(
            by_tile[tile],
            key=lambda aligned_image: (aligned_image.input_image.exposure_id, aligned_image.input_image.detector.id),
        ):
            by_exposure.setdefault(aligned_image.input_image.exposure_id, []).append(aligned_image)
        exposure_groups = sorted(
            by_exposure.values(),
            key=lambda exposure_images: (
                exposure_images[0].input_image.fwhm_arcsec,
                exposure_images[0].input_image.exposure_id,
            ),
        )
        exposure_groups = sorted(
            exposure_groups[:max_exposures], key=lambda exposure_images: exposure_images[0].input_image.exposure_id
        )
        exposures = tuple(exposure_images[0].input_image.exposure_id for exposure_images in exposure_groups)
        empty_report = TileReport(tile, band, exposures, None, False, 0.0, None, "")
        if len(exposure_groups) < min_exposures:
            yield replace(empty_report, reason=f"only {len(exposure_groups)} of {pluralize(min_exposures, 'exposure')}")
            continue
        yield _build_tile(exposure_groups, store, cache, empty_report, min_exposures=min_exposures)


class _ImageCache:
    """A cache of the most recently used binned images."""

    def __init__(self) -> None:
        self._planes: LruCache[tuple[int, int], tuple[BinnedPlanes | None, str]] = LruCache(N_CACHED_IMAGES)

    def get(self, input_image: InputImage, scale_arcsec: float) -> tuple[BinnedPlanes | None, str]:
        """Return the binned image, or None and the reason if it cannot be used."""

        def read() -> tuple[BinnedPlanes | None, str]:
            try:
                factor = choose_bin_factor(input_image.pixel_arcsec, scale_arcsec)
                return prepare_planes(*input_image.load(), factor=factor), ""
            except PayloadError as error:
                return None, error.message

        return self._planes.fetch((input_image.exposure_id, input_image.detector.id), read)


def _build_tile(
    exposure_groups: list[list[AlignedImage]],
    store: TemplateStore,
    cache: _ImageCache,
    empty_report: TileReport,
    *,
    min_exposures: int,
) -> TileReport:
    geometry = make_tile_geometry(empty_report.tile, store.metadata.scale_arcsec)
    shape = (geometry.height, geometry.width)
    inputs: list[dict[str, Any]] = []
    with make_scratch_folder("rapid-templates-") as folder:
        values, variances, quality = (
            np.memmap(folder / name, dtype=dtype, mode="w+", shape=(len(exposure_groups), *shape))
            for name, dtype in (("values", np.float32), ("variances", np.float32), ("quality", np.uint8))
        )
        weights = np.zeros(len(exposure_groups))
        for i, exposure_images in enumerate(exposure_groups):
            quality[i] = NO_DATA
            for aligned_image in exposure_images:
                planes, reason = cache.get(aligned_image.input_image, geometry.scale_arcsec)
                if planes is None:
                    inputs.append({**aligned_image.provenance_entry(), "left_out": reason})
                    continue
                scaled = _scale_planes(planes, aligned_image.scale)
                warp_to_tile(scaled, aligned_image.detector_wcs, geometry, (values[i], variances[i], quality[i]))
                weights[i] = weights[i] or 1.0 / scaled.sky_variance
                inputs.append(aligned_image.provenance_entry())
        coadd, variance = np.zeros(shape, np.float32), np.zeros(shape, np.float32)
        coadd_quality, counts = np.full(shape, NO_DATA, np.uint8), np.zeros(shape, np.uint8)
        for row in range(0, shape[0], STRIP_ROWS):
            rows = slice(row, min(row + STRIP_ROWS, shape[0]))
            combine(
                np.ascontiguousarray(values[:, rows]),
                np.ascontiguousarray(variances[:, rows]),
                np.ascontiguousarray(quality[:, rows]),
                weights,
                CLIP_SIGMA,
                CLIP_FRACTION,
                min_exposures,
                coadd[rows],
                variance[rows],
                coadd_quality[rows],
                counts[rows],
            )
        del values, variances, quality
    if not (coadd_quality < BAD).any():
        return replace(empty_report, reason=f"no pixel has {pluralize(min_exposures, 'exposure')}")
    covered_report = replace(empty_report, covered_fraction=float(np.mean(coadd_quality < NO_DATA)))
    return _store_template(
        geometry, (coadd, variance, coadd_quality, counts), exposure_groups, inputs, store, covered_report
    )


def _scale_planes(planes: BinnedPlanes, scale: float) -> BinnedPlanes:
    """Return an image in the templates' unit."""
    factor = np.float32(scale)
    return replace(
        planes,
        image=planes.image * factor,
        variance=planes.variance * factor**2,
        sky_variance=planes.sky_variance * scale**2,
    )


def _store_template(
    geometry: TileGeometry,
    planes: tuple[NDArray[np.float32], NDArray[np.float32], NDArray[np.uint8], NDArray[np.uint8]],
    exposure_groups: list[list[AlignedImage]],
    inputs: list[dict[str, Any]],
    store: TemplateStore,
    report: TileReport,
) -> TileReport:
    image, variance, quality, counts = planes
    stars, fwhm = measure_stars(image, quality, geometry)
    if fwhm is None:
        # A tile's corner may contain no star. The template is still useful, so take the FWHM from its inputs.
        stars, fwhm = collect_input_stars(exposure_groups, geometry)
    first = exposure_groups[0][0]
    template = Template(
        tile=report.tile,
        band=report.band,
        version=0,
        geometry=geometry,
        image=image,
        variance=block_mean(variance),
        quality=quality,
        stars=stars,
        zero_point_mag=first.zero_point_mag,
        zero_point_system=first.zero_point_system,
        fwhm_arcsec=fwhm,
        exposures=report.exposures,
        parity=first.input_image.camera.parity,
    )
    provenance = {
        "inputs": inputs,
        "clip_sigma": CLIP_SIGMA,
        "clip_fraction": CLIP_FRACTION,
        "software_version": rapid.__version__,
    }
    version, is_new = store.put(
        report.tile, report.band, encode_template(template, variance=variance, counts=counts, provenance=provenance)
    )
    return replace(report, version=version, is_new=is_new, fwhm_arcsec=fwhm)


def collect_input_stars(
    exposure_groups: list[list[AlignedImage]], geometry: TileGeometry
) -> tuple[NDArray[np.float64], float]:
    """Return the stars of the input exposure with the most stars on the tile, and the median FWHM of all inputs."""
    longest_table = np.zeros((0, 3))
    for exposure_images in exposure_groups:
        rows = [np.zeros((0, 3))]
        for aligned_image in exposure_images:
            x, y, flux = aligned_image.input_image.stars.T
            ra, dec = aligned_image.detector_wcs.to_sky(x, y)
            x_px, y_px = geometry.to_px(ra, dec)
            inside = (x_px >= 0) & (y_px >= 0) & (x_px <= geometry.width - 1) & (y_px <= geometry.height - 1)
            rows.append(np.column_stack((ra, dec, flux * aligned_image.scale))[inside])
        table = np.concatenate(rows)
        longest_table = table if len(table) > len(longest_table) else longest_table
    fwhms_arcsec = [
        aligned_image.input_image.fwhm_arcsec
        for exposure_images in exposure_groups
        for aligned_image in exposure_images
    ]
    return longest_table[np.argsort(-longest_table[:, 2], kind="stable")], median(fwhms_arcsec)


def measure_stars(
    image: NDArray[np.float32], quality: NDArray[np.uint8], geometry: TileGeometry
) -> tuple[NDArray[np.float64], float | None]:
    """Return a template's stars and their FWHM.

    Returns
    -------
    stars : ndarray of shape (n, 3), float64
        Right ascension, declination [deg] and flux, brightest first.
    fwhm_arcsec
        2.355 times the median width of adaptive moments; None with fewer than three similar stars.
    """
    mask_bit_by_quality = np.zeros(4, np.int32)
    mask_bit_by_quality[BAD], mask_bit_by_quality[SATURATED], mask_bit_by_quality[NO_DATA] = (
        1 << MASK_PLANES[name] for name in ("BAD", "SAT", "NO_DATA")
    )
    measured = measure_quality(image, mask_bit_by_quality[quality], pixel_scale_arcsec=geometry.scale_arcsec)
    stars = measured.stars
    if not measured.has_psf:
        return np.zeros((0, 3)), None
    good = np.isfinite(measured.fluxes.flux) & (measured.fluxes.flux > 0)
    ra, dec = geometry.to_sky(stars.x[good], stars.y[good])
    table = np.column_stack((ra, dec, measured.fluxes.flux[good]))
    table = table[np.argsort(-table[:, 2], kind="stable")]
    fwhm = SIGMA_TO_FWHM * median(stars.sigma_px[stars.is_psf]) * geometry.scale_arcsec
    return table, as_finite_float(fwhm)
