"""Add sky positions and magnitudes to the measured stars, if they match a reference catalogue."""

import math
import os
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from payloads.astrometry.butler_catalogue import ButlerCatalogue, ButlerCatalogueConfig
from payloads.astrometry.catalogue import (
    GAIA_BANDS,
    METADATA_FILE,
    CatalogueMetadata,
    CatalogueStars,
    ReferenceCatalogue,
)
from payloads.astrometry.distortion import Distortion
from payloads.astrometry.matching import MIN_MATCHES, AstrometricSolution, match_at_pointing, solve_astrometry
from payloads.astrometry.mirrored_tables import PLACED_BY_WCS_COLUMN
from payloads.astrometry.plate_solving import PlateSolver, StarsAround, can_be_plate_solved
from payloads.astrometry.projections import (
    CoordinateArray,
    Pointing,
    field_angles,
    fit_affine_to_wcs,
    fit_wcs_distortion,
    unproject,
)
from payloads.astrometry.sky_angle import solve_sky_angle
from payloads.measured import FAILURE_PREFIX
from payloads.plugin import Frame, Metric
from payloads.quality.bands import find_wavelength_nm, photometric_band
from payloads.quality.brightest import list_brightest_stars
from payloads.quality.measure import QualityResult
from payloads.quality.photometry import MAG_PER_LN
from payloads.quality.pointing_metrics import describe_discrepancy, make_astrometry_metrics, make_plate_solver_metrics
from payloads.quality.zero_point import ReferenceValues, ZeroPoint, fit_zero_point
from payloads.quality.zero_point_metrics import make_zero_point_metrics
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.sky_folder import GAIA_FOLDER, SKY_FOLDER_VARIABLE
from rapid.errors import ConfigurationError, StoreError

CALIBRATION_METRICS = (
    "zero_point_mag",
    "zero_point_error_mag",
    "zero_point_system",
    "n_zero_point_stars",
    "transparency",
    "transparency_error",
    "magnitude_limit_5sigma",
    "aperture_loss_mag",
    "pointing_offset_ra_arcsec",
    "pointing_offset_dec_arcsec",
    "pointing_rotation_deg",
    "astrometry_rms_arcsec",
    "n_astrometry_stars",
    "n_catalogue_stars",
    "calibration_note",
)
"""Metrics in every result of a sky image; None if not measured."""

_POINTING_OFFSET_METRICS = ("pointing_offset_ra_arcsec", "pointing_offset_dec_arcsec")


def read_pointing(frame: Frame) -> Pointing | None:
    """Return the camera's pointing from the header; None if it has none."""
    info = frame.info
    if info.ra_deg is None or info.dec_deg is None:
        return None
    return Pointing(info.ra_deg, info.dec_deg, info.rotator_angle_deg or 0.0, frame.camera.parity)


def aperture_loss_mag(quality: QualityResult) -> float:
    """Return the difference between the stars' total and aperture magnitudes; 0 without a profile."""
    enclosed = quality.profile.enclosed_fraction(quality.aperture_px) if quality.profile else 1.0
    return -MAG_PER_LN * math.log(enclosed) if 0.5 < enclosed <= 1.0 else 0.0


FIELD_RADIUS_DEG = 1.8
"""Field radius of the widest camera [deg]: the corners of LSSTCam's science rafts are at 1.75 degrees."""


def _choose_band(metadata: CatalogueMetadata, frame: Frame) -> str | None:
    """Return the catalogue's band for a frame's filter, or None. For Gaia, the nearest band is used."""
    info = frame.info
    names = (info.physical_filter, photometric_band(info.band, info.physical_filter))
    band = next((name for name in names if name in metadata.bands), None)
    if band is not None or metadata.bands != GAIA_BANDS:
        return band
    wavelength_nm = find_wavelength_nm(info.band, info.physical_filter) or 620.0
    return GAIA_BANDS[1 if wavelength_nm < 560.0 else 2 if wavelength_nm > 700.0 else 0]


def _find_brightest(frame: Frame, quality: QualityResult) -> tuple[CoordinateArray, CoordinateArray]:
    """Return the positions of the brightest stars on the detector."""
    x_px, y_px = list_brightest_stars(quality, np.asarray(frame.assembled("quality"), np.float32), frame.mask)
    return x_px, frame.strips.to_detector(y_px) if frame.strips else y_px


class StarCalibrator:
    """Matches stars to a catalogue.

    Parameters
    ----------
    catalogue
        The catalogue's directory, or its place in a Butler. If None, stars get positions from the header and there is no zero point. It is
        opened at its first use, and tried again after each failure, so that it may be added during the night.
    values
        Zero points and extinction coefficients of the instruments under a clear sky.
    max_pointing_error_arcsec
        Maximum error of the header's pointing.
    use_astrometry_net
        Whether ``solve-field`` is called, if it is installed, for small telescopes' images without a match.
    """

    def __init__(
        self,
        catalogue: Path | ButlerCatalogueConfig | None,
        values: ReferenceValues,
        *,
        max_pointing_error_arcsec: float,
        use_astrometry_net: bool = False,
    ) -> None:
        self._sky_folder = Path(folder) if (folder := os.environ.get(SKY_FOLDER_VARIABLE)) else None
        self._configured_directory = catalogue.expanduser() if isinstance(catalogue, Path) else None
        self._solver = PlateSolver(
            self._sky_folder, use_astrometry_net=use_astrometry_net, max_pointing_error_arcsec=max_pointing_error_arcsec
        )
        self._catalogue: ReferenceCatalogue | ButlerCatalogue | None = None
        if isinstance(catalogue, ButlerCatalogueConfig):
            self._catalogue = ButlerCatalogue(catalogue)
        self._reference_values = values
        self._max_pointing_error_arcsec = max_pointing_error_arcsec
        self.solution: AstrometricSolution | None = None
        """Match of the last frame to the catalogue, in the filter's band; None without one."""
        self.zero_point: ZeroPoint | None = None
        """Zero point of the last frame as fitted; None without one."""

    @property
    def _directory(self) -> Path | None:
        """The site's catalogue, or else the cache of Gaia stars once it exists."""
        if self._configured_directory is not None or self._sky_folder is None:
            return self._configured_directory
        return self._sky_folder / GAIA_FOLDER if (self._sky_folder / GAIA_FOLDER / METADATA_FILE).is_file() else None

    def preload(self, sky: tuple[float, float], bands: frozenset[str]) -> None:
        """Read the catalogue's tiles for a field before its first exposure.

        Parameters
        ----------
        sky
            Right ascension and declination of the field's centre, ICRS [deg].
        bands
            Possible bands of the exposure; bands missing in the catalogue are ignored.
        """
        # A Butler is not read ahead, because every worker would download the whole field.
        if self._directory is None or isinstance(self._catalogue, ButlerCatalogue):
            return
        catalogue = self._catalogue = self._catalogue or ReferenceCatalogue(self._directory)
        for band in bands & set(catalogue.metadata.bands):
            catalogue.stars_around(*sky, FIELD_RADIUS_DEG, band)

    def run(
        self, frame: Frame, quality: QualityResult, stars: dict[str, list[Any]], *, gain: float
    ) -> dict[str, Metric]:
        """Add ``ra_deg`` and ``dec_deg`` to the star table; return `CALIBRATION_METRICS`.

        Parameters
        ----------
        stars
            As from `payloads.quality.metrics.star_columns`; gains two columns.
        gain
            Electron per unit of the image.
        """
        metrics: dict[str, Metric] = dict.fromkeys(CALIBRATION_METRICS)
        self.solution = self.zero_point = None
        n = len(stars["x"])
        pointing = read_pointing(frame)
        stars["ra_deg"] = [None] * n
        stars["dec_deg"] = [None] * n
        if n == 0 or not quality.has_psf:
            return metrics
        metrics["aperture_loss_mag"] = aperture_correction_mag = aperture_loss_mag(quality)
        x_px, y_px = np.asarray(stars["x"], np.float64), np.asarray(stars["y"], np.float64)
        wcs = frame.info.wcs
        distortion = fit_wcs_distortion(frame.camera, frame.detector, wcs) if wcs else None
        solution, band = self._solve(frame, quality, pointing, x_px, y_px, distortion, metrics)
        if solution and band and len(solution.match.point_indices) >= MIN_MATCHES:
            self.solution = solution if np.isfinite(solution.catalogue.mag).any() else None
        angles = field_angles(frame.camera, frame.detector, x_px, y_px, distortion)
        if solution is not None:
            ra, dec = solution.ra_deg, solution.dec_deg
            plate_solver_metrics = metrics if "solved_ra_deg" in metrics else {}
            metrics |= make_astrometry_metrics(frame, solution) | {
                name: plate_solver_metrics[name] for name in _POINTING_OFFSET_METRICS if plate_solver_metrics
            }
            if band is not None:
                metrics |= self._photometry_metrics(
                    frame, quality, solution, stars, aperture_correction_mag, band, gain
                )
        elif wcs is not None:
            matrix, offset = fit_affine_to_wcs(frame.camera, frame.detector, wcs)
            points = angles @ matrix.T + offset
            ra, dec = unproject(points, centre_ra_deg=wcs.boresight_deg[0], centre_dec_deg=wcs.boresight_deg[1])
        elif pointing is not None:
            points = pointing.to_plane(*angles.T)
            ra, dec = unproject(points, centre_ra_deg=pointing.ra_deg, centre_dec_deg=pointing.dec_deg)
        else:
            return metrics
        if wcs is not None or "solved_ra_deg" in metrics:
            stars[PLACED_BY_WCS_COLUMN] = [True] * n
        stars["ra_deg"], stars["dec_deg"] = ra.tolist(), dec.tolist()
        return metrics

    def _open_catalogue(self, frame: Frame) -> tuple[ReferenceCatalogue | ButlerCatalogue | None, str | None]:
        """Return the catalogue, or a note on why the configured one cannot be used."""
        if (directory := self._directory) is None:
            return self._catalogue, None
        try:
            catalogue = self._catalogue = self._catalogue or ReferenceCatalogue(directory)
        except ConfigurationError as error:
            return None, error.message
        if catalogue.metadata.is_mirrored_for(frame.camera):
            return None, f"catalogue {catalogue.metadata.name} has a mirrored sky: learn it again"
        return catalogue, None

    def _solve(
        self,
        frame: Frame,
        quality: QualityResult,
        pointing: Pointing | None,
        x_px: CoordinateArray,
        y_px: CoordinateArray,
        distortion: Distortion | None,
        metrics: dict[str, Metric],
    ) -> tuple[AstrometricSolution | None, str | None]:
        """Return the match, and the catalogue's band for the zero point if it has one; add notes and counts to metrics."""
        camera, detector = frame.camera, frame.detector
        catalogue, metrics["calibration_note"] = self._open_catalogue(frame)
        if metrics["calibration_note"]:
            metrics["catalogue_note"] = f"{FAILURE_PREFIX}{metrics['calibration_note']}"
        band = _choose_band(catalogue.metadata, frame) if catalogue else None
        n_stars_per_query: list[int] = []
        stars_around: StarsAround | None = None
        if catalogue is not None:

            def stars_around(ra_deg: float, dec_deg: float, radius_deg: float) -> CatalogueStars:
                # Any band will do for the positions.
                stars = catalogue.stars_around(ra_deg, dec_deg, radius_deg, band or catalogue.metadata.bands[0])
                n_stars_per_query.append(len(stars))
                return stars

        solution = None
        try:
            if pointing is not None and stars_around is not None:
                options: dict[str, Any] = {"radius_arcsec": self._max_pointing_error_arcsec, "distortion": distortion}
                solution = solve_astrometry(camera, detector, pointing, x_px, y_px, stars_around, **options)
            n_in_field = max(n_stars_per_query, default=None)
            if solution is None and pointing is not None and stars_around is not None and has_rubin_headers(camera):
                angles_deg = field_angles(camera, detector, x_px, y_px, distortion)
                solution = self._solve_despite_stale_card(frame, pointing, angles_deg, stars_around, metrics)
                n_in_field = n_stars_per_query[-1] if solution else n_in_field
            if solution is None and can_be_plate_solved(camera):
                find_brightest = partial(_find_brightest, frame, quality)
                solution = self._solver.solve(
                    frame, pointing, x_px, y_px, stars_around, distortion, find_brightest=find_brightest
                )
                metrics |= {} if solution is None else make_plate_solver_metrics(solution, pointing)
        except StoreError as error:
            metrics["calibration_note"] = error.message  # names the bad tile; the PSF is useful without a zero point
            metrics["catalogue_note"] = f"{FAILURE_PREFIX}{error.message}"
            return None, None
        if catalogue is not None:
            name = catalogue.metadata.name
            metrics["n_catalogue_stars"] = (
                n_stars_per_query[-1] if n_stars_per_query and "solved_ra_deg" in metrics else n_in_field
            )
            if solution is None and pointing is None:
                metrics["calibration_note"] = "the header has no pointing"
            elif not any(n_stars_per_query):
                metrics["calibration_note"] = f"catalogue {name} has no stars here"
            elif solution is None:
                metrics["calibration_note"] = f"stars could not be matched to catalogue {name}"
            elif band is None:
                filter_band = photometric_band(frame.info.band, frame.info.physical_filter)
                metrics["calibration_note"] = f"catalogue {name} has no band {filter_band}, so there is no zero point"
        if solution is not None:
            metrics["calibration_note"] = metrics["calibration_note"] or describe_discrepancy(solution, frame)
        return solution, band

    def _solve_despite_stale_card(
        self,
        frame: Frame,
        pointing: Pointing,
        angles_deg: CoordinateArray,
        stars_around: StarsAround,
        metrics: dict[str, Metric],
    ) -> AstrometricSolution | None:
        """Try the header's other positions, and then any angle. Add a note on what was wrong to the metrics."""
        camera, detector = frame.camera, frame.detector
        for ra_deg, dec_deg in frame.info.other_pointings_deg:
            other = replace(pointing, ra_deg=ra_deg, dec_deg=dec_deg)
            radius_arcsec = self._max_pointing_error_arcsec
            if solution := match_at_pointing(
                camera, detector, other, angles_deg, stars_around, radius_arcsec=radius_arcsec
            ):
                metrics["pointing_note"] = (
                    f"RASTART and DECSTART are wrong; the stars are at {ra_deg:.3f}°, {dec_deg:+.3f}°."
                )
                return solution

        if frame.info.rotator_angle_deg is None:
            metrics["sky_angle_note"] = "ROTPA is empty."
        if solution := solve_sky_angle(camera, detector, pointing, angles_deg, stars_around):
            angle_deg = (solution.pointing.angle_deg - solution.match.rotation_deg) % 360.0
            metrics["sky_angle_note"] = f"ROTPA is wrong or empty; the stars give {angle_deg:.0f}°."
        return solution

    def _photometry_metrics(
        self,
        frame: Frame,
        quality: QualityResult,
        solution: AstrometricSolution,
        stars: dict[str, list[Any]],
        loss_mag: float,
        band: str | None,
        gain: float,
    ) -> dict[str, Metric]:
        info, catalogue = frame.info, self._catalogue
        if catalogue is None or not info.exposure_time_s:
            return {}
        star_indices, catalogue_indices = solution.match.point_indices, solution.match.reference_indices
        is_psf = quality.stars.is_psf[star_indices]
        star_indices, catalogue_indices = star_indices[is_psf], catalogue_indices[is_psf]
        magnitude = np.array([np.nan if m is None else m for m in stars["instrument_mag"]], dtype=np.float64)
        flux, error = quality.fluxes.flux[star_indices], quality.fluxes.error[star_indices]
        with np.errstate(divide="ignore", invalid="ignore"):
            error_mag = np.where(flux > 0, MAG_PER_LN * error / flux, np.nan)
        zero_point_fit = fit_zero_point(
            solution.catalogue.mag[catalogue_indices], magnitude[star_indices] - loss_mag, error_mag
        )
        self.zero_point = zero_point_fit
        if zero_point_fit is None:
            return {}
        if band in GAIA_BANDS:  # the band only approximates the filter, so the clear-sky values do not apply
            report = make_zero_point_metrics(zero_point_fit, None, frame, quality, gain=gain, is_relative=False)
            return report | {"zero_point_system": str(band).replace("_", " ")}
        clear_sky_values = self._reference_values.lookup(info.camera, band, info.day_obs)
        is_relative = catalogue.metadata.system == "instrument"
        return make_zero_point_metrics(
            zero_point_fit, clear_sky_values, frame, quality, gain=gain, is_relative=is_relative
        )
