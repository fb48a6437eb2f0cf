"""Write the files of LSSTCam's guiders, like ``MC_C_20240918_000013_R00_SG0_guider.fits`` of lsst/obs_lsst.

Their headers have no image type, no start, no exposure time, no group, and no value from the telescope.
"""

import io
from datetime import timedelta

import numpy as np
from astropy.io import fits

from payloads.gaussian import SIGMA_TO_FWHM
from rapid.definitions.camera.models import Camera, Detector
from replay.simulated.plan import PlannedExposure
from replay.simulated.truth import make_rng

N_STAMPS, N_ROWS, N_COLUMNS = 30, 100, 50
PIXEL_ARCSEC = 0.2
BIAS_ADU, NOISE_ADU, STAR_ADU = 12_868.0, 5.0, 2000.0
FIRST_COLUMN_EXCESS_ADU, EXCESS_SCALE_PX = 60.0, 2.6
"""The bias is higher in the first columns of a stamp, and falls off exponentially."""


def make_guider_file(exposure: PlannedExposure, camera: Camera, detector: Detector, *, seed: int) -> bytes:
    """Return the stamps that a guider takes of one steady star during an exposure."""
    primary = fits.PrimaryHDU()
    primary.header.update(INSTRUME=camera.name, IMGTYPE="UNKNOWN", TIMESYS="TAI", SIMULATE=True)
    primary.header.update(OBSID=exposure.obs_id, DAYOBS=str(exposure.day_obs), SEQNUM=exposure.seq_num)
    primary.header.update(RAFTBAY=detector.raft, CCDSLOT=detector.slot, FILTER=exposure.physical_filter)
    primary.header.update(ROISEG="Segment03", ROICOLS=N_COLUMNS, ROIROWS=N_ROWS, N_STAMPS=N_STAMPS)

    y, x = np.indices((N_ROWS, N_COLUMNS))
    bias = BIAS_ADU + FIRST_COLUMN_EXCESS_ADU * np.exp(-x / EXCESS_SCALE_PX)
    sigma_px = exposure.seeing_arcsec / PIXEL_ARCSEC / SIGMA_TO_FWHM
    star = np.exp(-0.5 * (np.hypot(x - N_COLUMNS / 2, y - N_ROWS / 2) / sigma_px) ** 2)
    unblocked = 0.0 if exposure.causes.cover_closed else 1.0 - exposure.causes.dome_vignetting
    star *= STAR_ADU * exposure.transparency * unblocked / star.sum()

    rng = make_rng(seed, exposure.exposure_id, detector.id, 11)
    hdus = fits.HDUList([primary])
    for index in range(N_STAMPS):
        counts = np.rint(rng.normal(bias, NOISE_ADU) + rng.poisson(star)).astype(np.int32)
        stamp = fits.ImageHDU(counts, name="IMAGE", ver=index + 1)
        taken_at = exposure.begin + timedelta(seconds=exposure.exposure_time_s * index / N_STAMPS)
        stamp.header["STMPTIME"] = taken_at.isoformat(timespec="milliseconds")
        hdus.append(stamp)

    buffer = io.BytesIO()
    hdus.writeto(buffer)
    return buffer.getvalue()
