"""Find inputs for templates: results with a stored calibrated image and its stars."""

import io
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Protocol

from astropy.io import fits

from payloads.astrometry.mirrored_tables import correct_positions
from payloads.difference.align import ImagePlanes, InputImage, RejectedImage, extract_psf_stars
from payloads.difference.detector_wcs import fit_detector_wcs
from payloads.isr.colours import make_grey
from payloads.keep.calibrated import read_calibrated
from payloads.mask import MASK_PLANES
from payloads.measured import MeasuredDetector, Products
from payloads.quality.bands import find_band
from rapid.definitions.camera.models import Camera
from rapid.errors import PayloadError, RapidError

IMAGE_NOT_KEPT_REASON = "its calibrated image was not kept: add keep_calibrated to the pipeline's afterburner"
NO_DETECTOR_NAME = "-"


class DetectorResultLike(MeasuredDetector, Protocol):
    """The result of one detector, with its exposure's metadata."""

    exposure: int
    pipeline: str
    physical_filter: str | None
    exposure_time_s: float | None


class ResultsStoreLike(Protocol):
    """A store of results."""

    def results(self, exposure: int, *, camera: str, run: str) -> Iterable[DetectorResultLike]:
        """Return the results of an exposure's detectors in a run."""


@dataclass(frozen=True)
class Inputs:
    """Inputs for templates.

    Attributes
    ----------
    by_band
        The usable images, by band.
    left_out
        The rejected images and exposures, with the reasons.
    """

    by_band: dict[str, list[InputImage]] = field(default_factory=dict)
    left_out: list[RejectedImage] = field(default_factory=list)


def find_inputs(
    results: ResultsStoreLike,
    products: Products,
    camera: Camera,
    exposures: Iterable[int],
    *,
    run: str = "prompt",
    band: str | None = None,
    detectors: frozenset[int] | None = None,
    max_fwhm_arcsec: float | None = None,
) -> Inputs:
    """Find images for templates.

    Parameters
    ----------
    run
        The run whose results are used.
    band, detectors
        The band and the detectors to use; None for all.
    max_fwhm_arcsec
        Images with a larger FWHM are rejected.
    """
    inputs = Inputs()
    for exposure in sorted(set(exposures)):
        results_by_detector: dict[int, list[DetectorResultLike]] = {}
        for result in results.results(exposure, camera=camera.name, run=run):
            if detectors is None or result.detector in detectors:
                results_by_detector.setdefault(result.detector, []).append(result)
        if not results_by_detector:
            inputs.left_out.append(RejectedImage(exposure, NO_DETECTOR_NAME, f"it has no result in run {run}"))
        for detector_id in sorted(results_by_detector):
            result = _choose_result(results_by_detector[detector_id])
            result_band = find_band(None, result.physical_filter)
            if band is not None and result_band != band:
                continue
            try:
                if result_band is None:
                    raise PayloadError(f"the band of filter {result.physical_filter} is not known")
                input_image = _make_input_image(result, products, camera, max_fwhm_arcsec=max_fwhm_arcsec)
            except RapidError as error:
                inputs.left_out.append(RejectedImage(exposure, result.detector_name, error.message))
                continue
            inputs.by_band.setdefault(result_band, []).append(input_image)
    return inputs


def _choose_result(detector_results: list[DetectorResultLike]) -> DetectorResultLike:
    """Return a detector's result that has a stored image, else one that has stars, preferring the quick look."""
    return max(
        detector_results,
        key=lambda row: ("calibrated" in row.products, "stars" in row.products, row.pipeline == "quicklook"),
    )


def _make_input_image(
    result: DetectorResultLike, products: Products, camera: Camera, *, max_fwhm_arcsec: float | None
) -> InputImage:
    metrics = result.metrics
    if metrics.get("quality_mode", "photo") != "photo" or "stars" not in result.products:
        raise PayloadError(f"{result.pipeline} measured no stars in focus")
    if "calibrated" not in result.products:
        raise PayloadError(IMAGE_NOT_KEPT_REASON)
    fwhm = metrics.get("psf_fwhm_arcsec")
    if not isinstance(fwhm, float):
        raise PayloadError("its PSF was not measured")
    if max_fwhm_arcsec is not None and fwhm > max_fwhm_arcsec:
        raise PayloadError(f"FWHM of {fwhm:.2f} arcsec")
    if not result.exposure_time_s:
        raise PayloadError("its exposure time is not known")
    detector = camera.by_id.get(result.detector)
    if detector is None:
        raise PayloadError(f"{camera.name} has no detector {result.detector}")
    table = correct_positions(_read_table(products, result.products["stars"]), camera, detector)
    header = _read_header(products, result.products["calibrated"])
    if "RA" not in header:
        raise PayloadError("its calibrated image has no position on the sky: an older version kept it")
    zero_point, system = metrics.get("zero_point_mag"), metrics.get("zero_point_system")
    aperture_loss_mag = metrics.get("aperture_loss_mag")
    return InputImage(
        exposure_id=result.exposure,
        camera=camera,
        detector=detector,
        exposure_time_s=result.exposure_time_s,
        detector_wcs=fit_detector_wcs(camera, detector, ra_deg=header["RA"], dec_deg=header["DEC"], stars=table),
        stars=extract_psf_stars(
            table, aperture_loss_mag=aperture_loss_mag if isinstance(aperture_loss_mag, float) else None
        ),
        fwhm_arcsec=fwhm,
        load=partial(_load_pixels, products, result.products["calibrated"]),
        zero_point_mag=zero_point if isinstance(zero_point, float) else None,
        zero_point_system=str(system) if isinstance(zero_point, float) else None,
        is_solved=isinstance(metrics.get("n_astrometry_stars"), int),
        product_key=result.products["calibrated"],
    )


def _read_table(products: Products, key: str) -> dict[str, Any]:
    try:
        table = json.loads(products.get(key))
    except ValueError as error:
        raise PayloadError(f"product {key} is not JSON") from error
    if not isinstance(table, dict):
        raise PayloadError(f"product {key} is not a table")
    return table


def _read_header(products: Products, key: str) -> Mapping[str, Any]:
    try:
        with fits.open(io.BytesIO(products.get(key)), memmap=False) as hdus:
            return dict(hdus[0].header)
    except OSError as error:
        raise PayloadError(f"product {key} is not a FITS file") from error


def _load_pixels(products: Products, key: str) -> ImagePlanes:
    try:
        calibrated = read_calibrated(products.get(key))
    except (KeyError, OSError, TypeError, ValueError) as error:
        raise PayloadError(f"product {key} is not a calibrated image: {error}") from error
    if dict(calibrated.mask_planes) != MASK_PLANES:
        raise PayloadError(f"product {key} has mask planes of an older version")
    image = make_grey(calibrated.image) if calibrated.header.get("COLOURS") else calibrated.image
    return image, calibrated.variance, calibrated.mask
