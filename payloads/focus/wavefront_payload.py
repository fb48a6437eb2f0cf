"""The payload ``wavefront``, which fits Zernikes to a detector's donuts. It runs on a dedicated pool of workers."""

import math
from typing import ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.focus.donut import Donut, DonutSettings, donut_columns, donut_metrics, measure_donuts, warm_up_donuts
from payloads.focus.intended_defocus import get_sensor_defocus_mm
from payloads.focus.joint_documents import NOLL_INDICES, STAMPS_PRODUCT
from payloads.focus.model_errors import add_model_errors
from payloads.focus.stamps import DonutFile, FittedDonut, to_fits
from payloads.focus.wavefront import DonutStamp, WavefrontFit, bin_stamp, fit_wavefront, warm_up_fit
from payloads.plugin import Frame, Metric, PayloadConfig, ProductFile
from payloads.quality.bands import find_band
from payloads.quantiles import median, median_or_none, robust_scatter
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle, rotate_to_focal_plane
from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import PayloadError


class WavefrontConfig(PayloadConfig):
    """How to fit wavefronts."""

    n_donuts: int = Field(default=3, ge=1, description="Number of brightest donuts to fit, each alone.")
    bin_factor: int = Field(default=2, ge=1, le=4, description="Binning of the stamps; 1 takes four times as long.")
    optics: str | None = Field(default=None, description="Camera whose optics to use; None: the frame's own.")
    keep_binned: bool = Field(default=False, description="Keep the binned image; normally another pipeline does that.")
    donut: DonutSettings = Field(default=DonutSettings(), description="Settings for finding donuts.")


def cut_donut(
    image: NDArray[np.float32], donut: Donut, *, camera: Camera, detector: Detector, camera_mm: float, bin_factor: int
) -> DonutStamp | None:
    """Cut out a donut for the fit, in the camera's axes.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32, electron
    camera_mm
        FOCUSZ: displacement of the camera, positive beyond focus. For a half of a wavefront sensor, the stamp also
        records the offset of that half from the focal plane.

    Returns
    -------
    stamp
        None if it would extend beyond the image, or has a pixel that is not finite.

    Notes
    -----
    The camera coordinate system (CCS) is the focal plane's (DVCS) with x and y exchanged, hence the transposition.
    """
    half = math.ceil(0.7 * donut.diameter_px) + 2 * bin_factor
    x0, y0 = round(donut.x) - half, round(donut.y) - half
    size = 2 * half + 1
    if x0 < 0 or y0 < 0 or x0 + size > image.shape[1] or y0 + size > image.shape[0]:
        return None
    cutout = image[y0 : y0 + size, x0 : x0 + size].astype(np.float64)
    if not np.isfinite(cutout).all():
        return None
    grid_y, grid_x = np.ogrid[:size, :size]
    background = cutout[
        (grid_x - (donut.x - x0)) ** 2 + (grid_y - (donut.y - y0)) ** 2 > (0.65 * donut.diameter_px) ** 2
    ]
    level = median(background)
    scatter = robust_scatter(background, level)
    rotated = rotate_to_focal_plane(cutout - level, detector).T
    x_mm, y_mm = detector_to_focal_plane(detector, donut.x, donut.y)
    x_deg, y_deg = focal_plane_to_field_angle(camera, x_mm, y_mm)
    return DonutStamp(
        image=bin_stamp(np.ascontiguousarray(rotated), bin_factor),
        sky_variance=max(scatter**2, 1.0) * bin_factor**2,
        pixel_m=detector.pixel_mm * 1e-3 * bin_factor,
        pixel_arcsec=camera.plate_scale_arcsec_per_mm * detector.pixel_mm * bin_factor,
        defocus_mm=get_sensor_defocus_mm(detector),
        camera_mm=camera_mm,
        thx_rad=math.radians(float(y_deg)),
        thy_rad=math.radians(float(x_deg)),
    )


class Wavefront:
    """Zernikes of a detector's donuts.

    Writes the metrics ``z4_um`` to ``z26_um``, which are weighted means over the donuts, with their errors
    ``z4_error_um`` and so on. It also writes ``wavefront_fwhm_arcsec`` (what the aberrations add to the seeing),
    ``wavefront_blur_arcsec`` (the seeing), ``wavefront_chi2_per_dof``, ``n_wavefronts``, the metrics of the payload
    ``donut``, the tables ``donuts`` and ``wavefronts``, and the file ``wavefront_stamps`` (`payloads.focus.stamps`).
    """

    name: ClassVar[str] = "wavefront"
    version: ClassVar[str] = "2"
    Config: ClassVar[type[PayloadConfig]] = WavefrontConfig

    def __init__(self, config: WavefrontConfig) -> None:
        self.config = config

    def warm_up(self) -> None:
        """Load the kernels and the optics, before the first image arrives."""
        warm_up_donuts()
        warm_up_fit()

    def run(self, frame: Frame) -> None:
        """Fit the frame's donuts.

        Raises
        ------
        PayloadError
            Raised if any of these is missing: assembled image, known defocus, band, optics of the camera, the packages
            danish and batoid.
        """
        assembled = frame.assembled("wavefront")
        band = find_band(frame.info.band, frame.info.physical_filter)
        if band is None:
            raise PayloadError("the wavefront fit needs the filter", physical_filter=frame.info.physical_filter)
        image = np.ascontiguousarray(assembled if frame.gain == 1.0 else assembled * frame.gain, dtype=np.float32)
        measured = measure_donuts(
            image,
            frame.mask,
            camera=frame.camera,
            detector=frame.detector,
            info=frame.info,
            settings=self.config.donut,
        )
        if measured.commanded_um is None:
            raise PayloadError("the wavefront fit needs to know the side of focus of the image")
        frame.metrics.update(donut_metrics(measured))
        frame.tables["donuts"] = donut_columns(measured)
        optics = self.config.optics or frame.camera.name
        fits: list[tuple[Donut, WavefrontFit]] = []
        fitted_donuts: list[FittedDonut] = []
        for donut in measured.donuts:
            stamp = cut_donut(
                image,
                donut,
                camera=frame.camera,
                detector=frame.detector,
                camera_mm=measured.commanded_um / 1000.0 - get_sensor_defocus_mm(frame.detector),
                bin_factor=self.config.bin_factor,
            )
            if stamp is None:
                continue
            fit = fit_wavefront([stamp], camera=optics, band=band)
            if fit.converged:
                fits.append((donut, fit))
                fitted_donuts.append(FittedDonut(stamp, donut.x, donut.y, fit.fwhm_arcsec[0], fit.zernikes_um))
            if len(fits) == self.config.n_donuts:
                break
        frame.metrics.update(wavefront_metrics([fit for _, fit in fits]))
        frame.tables["wavefronts"] = {
            "x": [donut.x for donut, _ in fits],
            "y": [donut.y for donut, _ in fits],
            **{f"z{j}_um": [float(fit.zernikes_um[k]) for _, fit in fits] for k, j in enumerate(NOLL_INDICES)},
            "fwhm_arcsec": [fit.fwhm_arcsec[0] for _, fit in fits],
            "chi2_per_dof": [fit.chi2_per_dof for _, fit in fits],
        }
        if fitted_donuts:
            donut_file = DonutFile(optics, band, frame.detector.name, tuple(fitted_donuts))
            frame.files[STAMPS_PRODUCT] = ProductFile(to_fits(donut_file), "fits", "application/fits")
        if not self.config.keep_binned:
            frame.binned = None


def mean_wavefront(fits: list[WavefrontFit]) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return the mean of several fits of one wavefront, and its standard errors [um].

    The weights come from the fits' own errors. The error of the mean follows from them or, if larger, from the scatter.
    """
    values = np.array([fit.zernikes_um for fit in fits])
    # If the model is incomplete, chi2 shows by how much its errors are too small.
    inflation = np.array([math.sqrt(max(fit.chi2_per_dof, 1.0)) for fit in fits])
    weights = (np.maximum(np.array([fit.errors_um for fit in fits]), 1e-4) * inflation[:, None]) ** -2.0
    errors = 1.0 / np.sqrt(weights.sum(axis=0))
    if len(fits) > 1:
        errors = np.maximum(errors, values.std(axis=0, ddof=1) / math.sqrt(len(fits)))
    return (values * weights).sum(axis=0) / weights.sum(axis=0), errors


def wavefront_metrics(fits: list[WavefrontFit]) -> dict[str, Metric]:
    """Return the metrics of the mean wavefront of several fits; None without a fit."""
    metrics: dict[str, Metric] = {"n_wavefronts": len(fits)}
    zernikes, errors = mean_wavefront(fits) if fits else (None, None)
    if errors is not None:
        errors = add_model_errors(errors, is_pair=False)
    for k, j in enumerate(NOLL_INDICES):
        metrics[f"z{j}_um"] = None if zernikes is None else float(zernikes[k])
        metrics[f"z{j}_error_um"] = None if errors is None else float(errors[k])
    keys = ("wavefront_fwhm_arcsec", "wavefront_blur_arcsec", "wavefront_chi2_per_dof")
    columns = (
        [fit.aberration_fwhm_arcsec for fit in fits],
        [fit.fwhm_arcsec[0] for fit in fits],
        [fit.chi2_per_dof for fit in fits],
    )
    metrics |= {key: median_or_none(column) for key, column in zip(keys, columns, strict=True)}
    return metrics
