"""The payload ``difference``: subtract templates from an image, and find new, variable and moving sources."""

import io
import math
import os
from pathlib import Path
from typing import Any, ClassVar

import numpy as np
from astropy.io import fits
from numpy.typing import NDArray
from pydantic import Field
from scipy.spatial import cKDTree

from payloads.astrometry.matching import match_points
from payloads.astrometry.projections import Pointing, project
from payloads.difference.detect import DifferenceSources, detect_difference_sources
from payloads.difference.detector_wcs import (
    DetectorWcs,
    find_overlapping_tiles,
    fit_detector_wcs,
    make_detector_wcs_from_pointing,
)
from payloads.difference.kernels import LANCZOS, NO_DATA, warp
from payloads.difference.match import smooth
from payloads.difference.picture import draw_template
from payloads.difference.planes import (
    NODE_STEP_PX,
    choose_bin_factor,
    empty_planes,
    make_interpolation_grid,
    prepare_planes,
    warp_to_detector,
)
from payloads.difference.store import TemplateStore
from payloads.difference.subtract import DifferenceImage, KernelStars, subtract_template
from payloads.difference.template_file import Template
from payloads.difference.tiles import Tile, tiles_around
from payloads.gaussian import SIGMA_TO_FWHM
from payloads.keep.payload import make_header_cards
from payloads.plugin import Frame, Metric, PayloadConfig, ProductFile
from payloads.quality.bands import find_band
from payloads.quality.calibrate import FIELD_RADIUS_DEG
from payloads.quality.photometry import MAG_PER_LN
from payloads.quantiles import median
from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import ConfigurationError, PayloadError, StoreError

TEMPLATES_ENV_VAR = "RAPID_TEMPLATES"
"""Environment variable with the folder of templates, for pipelines without that setting."""
DIFFERENCE_METRICS = (
    "template_fraction",
    "template_n_tiles",
    "template_n_exposures",
    "template_fwhm_arcsec",
    "n_difference_sources",
    "n_difference_negative",
    "n_difference_dipoles",
    "difference_noise_ratio",
    "difference_noise_e",
    "difference_limit_e",
    "difference_zero_point_mag",
    "difference_star_residual",
    "n_difference_stars",
    "difference_offset_arcsec",
    "difference_usable_fraction",
    "difference_note",
)
"""Every result has all these keys, with None for values that could not be measured."""
STORED_BINNING = 8
"""Binning of the stored difference image, in detector pixels; the same as for mosaics."""


class DifferenceConfig(PayloadConfig):
    """Settings of the subtraction and of the search for sources."""

    templates: Path | None = Field(
        default=None,
        description=f"Folder of templates; default: {TEMPLATES_ENV_VAR}. Without either, nothing is subtracted.",
    )
    threshold_sigma: float = Field(default=5.0, ge=3, le=100, description="Minimum significance of a source.")
    min_stars: int = Field(default=8, ge=5, description="Minimum number of stars needed to subtract a template.")
    min_fraction: float = Field(
        default=0.02, ge=0, le=1, description="Minimum fraction of the detector that templates must cover."
    )
    max_offset_arcsec: float = Field(
        default=30.0, gt=0, le=300, description="Maximum offset between the image and the templates."
    )
    n_max_sources: int = Field(default=500, ge=1, description="Maximum number of sources in the table.")
    cache_mb: float = Field(default=1024.0, gt=0, description="Size of each worker's template cache [MB].")


class SubtractTemplate:
    """Subtracts templates and finds sources in the difference.

    Must come after `isr` and `quality`, because it needs their image, mask, variance and star table. Writes
    `DIFFERENCE_METRICS`, the table ``difference_sources`` and the file ``difference``, the difference image in blocks
    of 8x8 pixels. A missing template is not a failure: then ``template_fraction`` is 0, and ``difference_note`` has the
    reason.
    """

    name: ClassVar[str] = "difference"
    version: ClassVar[str] = "1"
    Config: ClassVar[type[PayloadConfig]] = DifferenceConfig

    def __init__(self, config: DifferenceConfig) -> None:
        self.config = config
        from_environment = os.environ.get(TEMPLATES_ENV_VAR, "")
        self._directory = config.templates or (Path(from_environment) if from_environment else None)
        self._store: TemplateStore | None = None
        self._preloaded_by_field: dict[tuple[tuple[float, float], frozenset[str]], set[tuple[str, Tile]]] = {}

    def open_store(self) -> TemplateStore | None:
        """Open the templates at the first use and return them; None if no folder is configured.

        Raises
        ------
        ConfigurationError
            Raised if the folder has no templates; the error names the field, and the next call tries again.
        """
        if self._store is None and self._directory is not None:
            self._store = TemplateStore(self._directory, cache_mb=self.config.cache_mb)
        return self._store

    def warm_up(self) -> None:
        """Compile the kernels, or load them from the cache, before the first exposure."""
        image, mask = np.random.default_rng(1).normal(size=(64, 64)).astype(np.float32), np.zeros((64, 64), np.int32)
        planes = prepare_planes(image, np.ones_like(image), mask, factor=2)
        nodes = make_interpolation_grid(planes.image.shape, lambda x, y: (x, y))
        out, variance, quality = empty_planes(planes.image.shape)
        warp(planes.image, planes.variance, 1, planes.quality, *nodes, NODE_STEP_PX, LANCZOS, out, variance, quality)
        smooth(out, 1.0)

    def preload(
        self,
        sky: tuple[float, float],
        bands: frozenset[str],
        *,
        camera: Camera | None = None,
        detector: Detector | None = None,
        angle_deg: float | None = None,
    ) -> None:
        """Read the templates of a field that the scheduler has announced, before it is exposed, until the cache is full.

        Parameters
        ----------
        sky
            Right ascension and declination of the field's centre, ICRS [deg].
        bands
            Possible bands of the exposures.
        camera, detector
            Detector to read templates for; None for the whole field, from its centre outward.
        angle_deg
            Angle of the camera on the sky; None to read the templates for all angles.
        """
        store = self.open_store()
        if store is None:
            return
        tiles = find_tiles_to_preload(
            sky, camera, detector, angle_deg=angle_deg, margin_arcsec=self.config.max_offset_arcsec
        )
        field_keys = self._preloaded_by_field.setdefault((sky, bands), set())
        for band in sorted(bands & set(store.bands())):
            for tile in tiles:
                if (band, tile) not in store.cached_keys and not store.has_room():
                    return
                if store.get(tile, band) is not None:
                    field_keys.add((band, tile))

    def release(self, sky: tuple[float, float], bands: frozenset[str]) -> None:
        """Drop from memory the templates that only this field needs."""
        field_keys = self._preloaded_by_field.pop((sky, bands), set())
        keys_of_other_fields = {key for keys in self._preloaded_by_field.values() for key in keys}
        if self._store is not None:
            self._store.release(field_keys - keys_of_other_fields)

    def run(self, frame: Frame) -> None:
        """Subtract the templates that overlap the frame's image.

        Raises
        ------
        PayloadError
            Raised if the payloads that must come before have not run.
        """
        if frame.image is None or frame.mask is None or frame.variance is None:
            raise PayloadError("difference needs a calibrated image with mask and variance: put it after isr")
        if frame.unit != "electron":
            raise PayloadError(f"difference needs an image in electron, not {frame.unit}: put it after isr")
        if "quality_mode" not in frame.metrics:
            raise PayloadError("difference needs the stars of payload quality: put it after quality")
        metrics: dict[str, Metric] = dict.fromkeys(DIFFERENCE_METRICS)
        metrics["template_fraction"] = 0.0
        try:
            metrics |= self._subtract(frame, *self._find_templates(frame))
        except _NoDifferenceError as error:
            metrics |= {**error.metrics, "difference_note": str(error)}
        frame.metrics.update(metrics)

    def draw(self, frame: Frame, *, out: NDArray[np.float32]) -> None:
        """Draw the templates in the frame's pixels, aligned and scaled to its stars; see `draw_template`.

        Raises
        ------
        PayloadError
            Raised, with the reason, if there is no template for this frame.
        """
        if "quality_mode" not in frame.metrics:
            raise PayloadError("a template is aligned by stars, and this pipeline measures none")
        try:
            detector_wcs, templates, scale_arcsec = self._find_templates(frame)
        except _NoDifferenceError as error:
            raise PayloadError(str(error)) from error
        aligned_wcs, _ = _align_to_templates(detector_wcs, frame, templates, self.config.max_offset_arcsec)
        if aligned_wcs is None:
            raise PayloadError("the stars do not match those of the templates")
        pixel_arcsec = frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm
        bin_factor = choose_bin_factor(pixel_arcsec, scale_arcsec)
        warped = empty_planes((out.shape[0] // bin_factor, out.shape[1] // bin_factor))
        for template in templates:
            warp_to_detector(template, aligned_wcs, bin_factor, warped)
        stars = _list_psf_stars(frame, bin_factor)
        radius_px = 3 * templates[0].fwhm_arcsec / (pixel_arcsec * bin_factor)
        draw_template(
            warped, factor=bin_factor, stars=np.array([stars.x, stars.y, stars.flux]), radius_px=radius_px, out=out
        )

    def _find_templates(self, frame: Frame) -> tuple[DetectorWcs, list[Template], float]:
        """Return the frame's pixel-to-sky transform, the overlapping templates, and their pixel scale [arcsec]."""
        if frame.metrics["quality_mode"] != "photo":
            raise _NoDifferenceError(f"not an image of stars in focus, but of mode {frame.metrics['quality_mode']}")
        try:
            store = self.open_store()
        except ConfigurationError as error:
            raise _NoDifferenceError(error.message) from error
        if store is None:
            raise _NoDifferenceError(f"no folder of templates is configured, by templates or {TEMPLATES_ENV_VAR}")
        band = find_band(frame.info.band, frame.info.physical_filter)
        if band is None:
            raise _NoDifferenceError("the band of the filter is not known")
        try:
            detector_wcs = _fit_frame_wcs(frame)
        except PayloadError as error:
            raise _NoDifferenceError(error.message) from error
        templates = _load_overlapping_templates(store, detector_wcs, band)
        if not templates:
            raise _NoDifferenceError(f"no template of band {band} here")
        return detector_wcs, templates, store.metadata.scale_arcsec

    def _subtract(
        self, frame: Frame, detector_wcs: DetectorWcs, templates: list[Template], scale_arcsec: float
    ) -> dict[str, Metric]:
        image, mask, variance = frame.image, frame.mask, frame.variance
        assert image is not None and mask is not None and variance is not None  # noqa: S101, PT018 - checked by run
        pixel_arcsec = frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm
        bin_factor = choose_bin_factor(pixel_arcsec, scale_arcsec)
        metrics: dict[str, Metric] = {
            "template_n_tiles": len(templates),
            "template_n_exposures": len({exposure for template in templates for exposure in template.exposures}),
            "template_fwhm_arcsec": median([template.fwhm_arcsec for template in templates]),
        }
        aligned_wcs, offset = _align_to_templates(detector_wcs, frame, templates, self.config.max_offset_arcsec)
        if aligned_wcs is None:
            raise _NoDifferenceError("the stars do not match those of the templates", metrics)
        metrics["difference_offset_arcsec"] = offset
        shape = (image.shape[0] // bin_factor, image.shape[1] // bin_factor)
        warped = empty_planes(shape)
        for template in templates:
            warp_to_detector(template, aligned_wcs, bin_factor, warped)
        metrics["template_fraction"] = fraction = float(np.count_nonzero(warped[2] != NO_DATA) / warped[2].size)
        if fraction < max(self.config.min_fraction, 1e-9):
            raise _NoDifferenceError(f"templates cover only {fraction:.1%} of the detector", metrics)
        planes = prepare_planes(image, variance, mask, factor=bin_factor)
        stars = _list_psf_stars(frame, bin_factor)
        fwhm = frame.metrics.get("psf_fwhm_arcsec")
        if not isinstance(fwhm, float) or len(stars.x) < self.config.min_stars:
            raise _NoDifferenceError(f"too few stars to match the template to ({len(stars.x)})", metrics)
        result = subtract_template(
            planes,
            *warped,
            stars,
            guess_sigma_px=fwhm / SIGMA_TO_FWHM / (pixel_arcsec * bin_factor),
            min_stars=self.config.min_stars,
        )
        if isinstance(result, str):
            raise _NoDifferenceError(result, metrics)
        sources, is_complete = detect_difference_sources(
            result.image,
            result.noise,
            result.unusable,
            threshold_sigma=self.config.threshold_sigma,
            sigma_px=result.sigma_px,
            n_max=self.config.n_max_sources,
        )
        zero_point = _compute_zero_point(frame, templates, result)
        frame.tables["difference_sources"] = _make_source_table(
            sources, result, aligned_wcs, bin_factor, zero_point, frame
        )
        frame.files["difference"] = _make_binned_file(frame, result, bin_factor)
        n_used = int(np.count_nonzero(result.fit.used))
        metrics |= {
            "n_difference_sources": len(sources),
            "n_difference_negative": int(np.count_nonzero(sources.height < 0)),
            "n_difference_dipoles": int(np.count_nonzero(sources.is_dipole)),
            "difference_noise_ratio": result.noise_ratio,
            "difference_noise_e": result.sky_noise / result.peak_fraction,
            "difference_limit_e": self.config.threshold_sigma * result.sky_noise / result.peak_fraction,
            "difference_zero_point_mag": zero_point,
            "difference_star_residual": result.star_residual,
            "n_difference_stars": n_used,
            "difference_usable_fraction": 1.0 - float(np.mean(result.unusable)),
            "difference_note": None
            if is_complete
            else f"more than {self.config.n_max_sources} sources: not all are listed",
        }
        return metrics


class _NoDifferenceError(Exception):
    """No difference image can be made. The exception carries the reason and the metrics measured so far."""

    def __init__(self, reason: str, metrics: dict[str, Metric] | None = None) -> None:
        super().__init__(reason)
        self.metrics = metrics or {}


def _fit_frame_wcs(frame: Frame) -> DetectorWcs:
    info = frame.info
    return fit_detector_wcs(
        frame.camera, frame.detector, ra_deg=info.ra_deg, dec_deg=info.dec_deg, stars=frame.tables.get("stars")
    )


def find_tiles_to_preload(
    sky: tuple[float, float],
    camera: Camera | None,
    detector: Detector | None,
    *,
    angle_deg: float | None,
    margin_arcsec: float,
) -> list[Tile]:
    """Return the tiles that an announced exposure will overlap.

    Without a detector, the tiles of the whole field; without an angle, those for all angles of the camera.
    """
    if camera is None or detector is None:
        return tiles_around(*sky, 0.0, FIELD_RADIUS_DEG)
    if angle_deg is not None:
        margin_px = margin_arcsec / (camera.plate_scale_arcsec_per_mm * detector.pixel_mm)
        return find_overlapping_tiles(
            make_detector_wcs_from_pointing(camera, detector, Pointing(*sky, angle_deg, camera.parity)),
            margin_px=margin_px,
        )
    scale_deg = camera.plate_scale_arcsec_per_mm / 3600.0
    centre_distance_deg = math.hypot(detector.x_mm, detector.y_mm) * scale_deg
    half_diagonal_deg = 0.5 * math.hypot(detector.width, detector.height) * detector.pixel_mm * scale_deg
    return tiles_around(
        *sky, max(centre_distance_deg - half_diagonal_deg, 0.0), centre_distance_deg + half_diagonal_deg
    )


def _load_overlapping_templates(store: TemplateStore, detector_wcs: DetectorWcs, band: str) -> list[Template]:
    try:
        stored = [store.get(tile, band) for tile in find_overlapping_tiles(detector_wcs)]
    except StoreError as error:
        raise _NoDifferenceError(error.message) from error
    templates = [template for template in stored if template is not None]
    if templates and all(template.is_mirrored for template in templates):
        raise _NoDifferenceError("the templates here have a mirrored sky: build them again")
    return [template for template in templates if not template.is_mirrored]


def _align_to_templates(
    detector_wcs: DetectorWcs, frame: Frame, templates: list[Template], radius_arcsec: float
) -> tuple[DetectorWcs | None, float | None]:
    """Return the transform aligned to the templates' stars, and the shift of the detector's centre [arcsec]."""
    table = frame.tables["stars"]
    positions = list(zip(table["x"], table["y"], strict=True))
    points = detector_wcs.to_plane(*np.array(positions, np.float64).reshape(-1, 2).T)
    stars = np.concatenate([template.stars for template in templates])
    stars = stars[np.argsort(-stars[:, 2], kind="stable")]
    template_points = project(
        stars[:, 0], stars[:, 1], centre_ra_deg=detector_wcs.centre_ra_deg, centre_dec_deg=detector_wcs.centre_dec_deg
    )
    low, high = points.min(axis=0, initial=np.inf) - radius_arcsec, points.max(axis=0, initial=-np.inf) + radius_arcsec
    template_points = template_points[((template_points >= low) & (template_points <= high)).all(axis=1)]
    match = match_points(points, _drop_duplicates(template_points), radius_arcsec=radius_arcsec)
    if match is None:
        return None, None
    aligned_wcs = detector_wcs.apply_correction(match)
    middle = ((frame.detector.width - 1) / 2, (frame.detector.height - 1) / 2)
    return aligned_wcs, float(np.hypot(*(aligned_wcs.to_plane(*middle) - detector_wcs.to_plane(*middle))[0]))


def _drop_duplicates(points: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return points without duplicates within an arcsecond, because overlapping tiles share stars at their edges."""
    if len(points) < 2:
        return points
    pairs = cKDTree(points).query_pairs(1.0, output_type="ndarray")
    keep = np.ones(len(points), dtype=bool)
    keep[pairs.max(axis=1)] = False
    return points[keep]


def _list_psf_stars(frame: Frame, bin_factor: int) -> KernelStars:
    """Return the PSF stars with their total flux, in pixels of the binned image."""
    table = frame.tables["stars"]
    rows = [
        (x, y, flux, snr)
        for x, y, flux, snr, is_psf in zip(
            table["x"], table["y"], table["flux_e"], table["snr"], table["is_psf_star"], strict=True
        )
        if is_psf and flux is not None and flux > 0
    ]
    x, y, flux, snr = np.array(rows, np.float64).reshape(-1, 4).T
    aperture_loss_mag = frame.metrics.get("aperture_loss_mag")
    aperture_correction = 10.0 ** (0.4 * aperture_loss_mag) if isinstance(aperture_loss_mag, float) else 1.0
    return KernelStars(
        (x - (bin_factor - 1) / 2) / bin_factor,
        (y - (bin_factor - 1) / 2) / bin_factor,
        flux * aperture_correction,
        snr,
    )


def _compute_zero_point(frame: Frame, templates: list[Template], result: DifferenceImage) -> float | None:
    """Return the magnitude of one electron per second, from the templates' zero point; None if they have none."""
    time_s = frame.info.exposure_time_s
    zero_points = [template.zero_point_mag for template in templates if template.zero_point_mag is not None]
    if len(zero_points) < len(templates) or not time_s:
        return None
    return float(np.median(np.array(zero_points, np.float64)) + MAG_PER_LN * math.log(result.fit.scale / time_s))


def _make_source_table(
    sources: DifferenceSources,
    result: DifferenceImage,
    detector_wcs: DetectorWcs,
    bin_factor: int,
    zero_point: float | None,
    frame: Frame,
) -> dict[str, list[Any]]:
    """Return the table of sources, in detector pixels and electrons."""
    x, y = (position * bin_factor + (bin_factor - 1) / 2 for position in (sources.x, sources.y))
    ra, dec = detector_wcs.to_sky(x, y) if len(x) else (x, y)
    flux, error = (value / result.peak_fraction for value in (sources.height, sources.error))
    rate = np.abs(flux) / (frame.info.exposure_time_s or 1.0)
    magnitude = [None if zero_point is None else zero_point - MAG_PER_LN * math.log(value) for value in rate]
    return {
        "ra_deg": ra.tolist(),
        "dec_deg": dec.tolist(),
        "x": x.tolist(),
        "y": y.tolist(),
        "flux_e": flux.tolist(),
        "flux_error_e": error.tolist(),
        "snr": sources.snr.tolist(),
        "mag": magnitude,
        "is_positive": (sources.height > 0).tolist(),
        "is_dipole": sources.is_dipole.tolist(),
        "size_ratio": sources.size_ratio.tolist(),
        "e1": sources.e1.tolist(),
        "e2": sources.e2.tolist(),
    }


def _make_binned_file(frame: Frame, result: DifferenceImage, bin_factor: int) -> ProductFile:
    """Return the binned difference as a FITS file; 0 where no template was subtracted."""
    extra_binning = max(1, STORED_BINNING // bin_factor)
    height, width = (size // extra_binning for size in result.image.shape)
    image = np.where(result.unusable, np.float32(0), result.image)[: height * extra_binning, : width * extra_binning]
    is_usable = ~result.unusable[: height * extra_binning, : width * extra_binning]
    n_usable = is_usable.reshape(height, extra_binning, width, extra_binning).sum(axis=(1, 3))
    binned = image.reshape(height, extra_binning, width, extra_binning).sum(axis=(1, 3), dtype=np.float64) / np.maximum(
        n_usable, 1
    )
    hdu = fits.PrimaryHDU(np.asarray(binned / bin_factor**2, np.float32))
    for key, value in make_header_cards(frame).items():
        hdu.header[key] = value
    hdu.header["BINNING"] = (extra_binning * bin_factor, "[px] side of a block")
    hdu.header["COMMENT"] = "Exposure minus template, mean per detector pixel"
    buffer = io.BytesIO()
    hdu.writeto(buffer)
    return ProductFile(buffer.getvalue(), "fits", "application/fits")
