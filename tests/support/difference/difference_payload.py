"""The transients and templates of the tests of image subtraction."""

import numpy as np

from payloads.astrometry.projections import unproject
from tests.support.difference.sky_scene import (
    CENTRE,
    Exposure,
    make_boresight,
    to_pixels,
)

DITHERS = ((0, 0), (8, -5), (-11, 4), (3, 13))
TEMPLATE_INPUTS = [
    Exposure(1 + i, seeing_arcsec=seeing, dither_arcsec=DITHERS[i], angle_deg=angle, transparency=transparency)
    for i, (seeing, angle, transparency) in enumerate(
        ((0.8, 10.0, 1.0), (0.7, 10.0, 0.9), (0.9, 13.0, 1.0), (0.8, 100.0, 0.95))
    )
]
FLUX_E = 6000.0


def make_transients(n_side=5, reach_arcsec=80.0):
    """Return positions and fluxes on a jittered grid."""
    rng = np.random.default_rng(5)
    steps = np.linspace(-reach_arcsec, reach_arcsec, n_side)
    points = np.array([(x, y) for x in steps for y in steps]) + rng.uniform(-4, 4, (n_side**2, 2))
    ra, dec = unproject(points, centre_ra_deg=CENTRE[0], centre_dec_deg=CENTRE[1])
    return [(float(ra_deg), float(dec_deg), FLUX_E) for ra_deg, dec_deg in zip(ra, dec, strict=True)]


def transient_pixels(exposure):
    ra, dec, _ = np.array(exposure.new).T
    return to_pixels(make_boresight(exposure), ra, dec)
