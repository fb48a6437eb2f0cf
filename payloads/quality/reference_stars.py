"""Collect measured stars for a reference catalogue in the instrument's own magnitudes."""

from collections.abc import Iterable

import numpy as np
from numpy.typing import NDArray

from payloads.plugin import Frame
from payloads.quality.bands import photometric_band
from payloads.quality.zero_point import load_reference_values
from rapid.definitions.camera.models import Parity


def collect_reference_stars(
    frames: Iterable[Frame],
) -> tuple[NDArray[np.float64], NDArray[np.float64], dict[str, NDArray[np.float64]], int, Parity]:
    """Return the PSF stars of measured frames, for a reference catalogue in the instrument's own magnitude system.

    Parameters
    ----------
    frames
        Frames after payload ``quality``. Those without position, airmass or exposure time are ignored.

    Returns
    -------
    ra_deg, dec_deg : ndarray of shape (n,)
    magnitudes : dict of ndarray of shape (n,)
        Total flux, -2.5 log10 of electron per second, at airmass 1; NaN in the other bands.
    n_frames
        Number of frames with stars.
    parity
        Parity of the camera: whether its images are mirrored.
    """
    reference_values = load_reference_values()
    rows: list[tuple[float, float, float]] = []
    bands: list[str] = []
    n_frames = 0
    parity: Parity = 1
    for frame in frames:
        info, stars = frame.info, frame.tables.get("stars", {})
        band = photometric_band(info.band, info.physical_filter)
        aperture_correction_mag = frame.metrics.get("aperture_loss_mag")
        if info.airmass is None or not info.exposure_time_s or not isinstance(aperture_correction_mag, float):
            continue
        clear_sky_values = reference_values.lookup(info.camera, band, info.day_obs)
        extinction_mag = (clear_sky_values.extinction_mag if clear_sky_values else 0.0) * (info.airmass - 1.0)
        star_measurements = [
            (ra, dec, magnitude - aperture_correction_mag - extinction_mag)
            for ra, dec, magnitude, is_psf in zip(
                stars["ra_deg"], stars["dec_deg"], stars["instrument_mag"], stars["is_psf_star"], strict=True
            )
            if is_psf and ra is not None and magnitude is not None
        ]
        n_frames += bool(star_measurements)
        parity = frame.camera.parity
        rows += star_measurements
        bands += [band] * len(star_measurements)
    ra_deg, dec_deg, total_mag = np.array(rows, dtype=np.float64).reshape(-1, 3).T
    magnitudes = {band: np.where(np.array(bands) == band, total_mag, np.nan) for band in sorted(set(bands))}
    return ra_deg, dec_deg, magnitudes, n_frames, parity
