"""Simulated exposures of the sky, with their true moments and catalogue."""

from datetime import date

import galsim
import numpy as np

from payloads.astrometry.catalogue import write_catalogue
from payloads.astrometry.projections import Pointing, pixels_to_field_angle, unproject
from replay.simulated import kernels
from replay.simulated.render import ZERO_POINT
from replay.simulated.star_image import OVERSAMPLING
from tests.support.truth.observatory import FILTER

ARCSEC_PER_PX = 0.2
SEEN = 0.973
"""Light of a star that an aperture can tell from the sky: the atmosphere's wings reach beyond any."""


def expose(observatory, seeing, *, e1=0.0, e2=0.0, seq_num=1, n_stars=120, **changes):
    exposure = observatory.plan(
        {"kind": "science", "n": 1, "physical_filter": FILTER, "seeing_arcsec": seeing, "exposure_time_s": 150.0},
        stars_per_detector=n_stars, first_seq_num=seq_num,
    )[0]  # fmt: skip
    return exposure.model_copy(update={"e1": e1, "e2": e2, **changes})


def adaptive_truth(stars):
    """Return FWHM [arcsec], e1 and e2 that adaptive moments give for a star without noise."""
    image, centre = np.zeros((121, 121), np.float32), np.array([60.0])
    kernels.add_sampled(image, centre, centre, np.array([1e5]), stars.image, OVERSAMPLING)
    found = galsim.hsm.FindAdaptiveMom(galsim.Image(image.astype(float)))
    return 2.3548 * found.moments_sigma * ARCSEC_PER_PX, found.observed_shape.e1, found.observed_shape.e2


def make_catalogue(observatory, folder, exposure, *, offset_arcsec, system, shift_mag=0.0):
    _, stars = observatory.take(exposure)
    points = Pointing(exposure.ra_deg, exposure.dec_deg, 0.0, observatory.camera.parity).to_plane(
        *pixels_to_field_angle(observatory.camera, observatory.detector, stars.x, stars.y)
    )
    ra, dec = unproject(
        points + np.asarray(offset_arcsec), centre_ra_deg=exposure.ra_deg, centre_dec_deg=exposure.dec_deg
    )
    mag = ZERO_POINT - 2.5 * np.log10(stars.flux_e / exposure.exposure_time_s / exposure.transparency)
    facts = {"name": "truth", "made_on": date(2026, 11, 20), "system": system}
    write_catalogue(folder, ra, dec, {"r": mag + shift_mag}, **facts)
