"""Donuts with known aberrations."""

import numpy as np

from payloads.focus.donut_model import DonutModel, make_parameters
from payloads.focus.wavefront import DonutStamp, bin_stamp

CORNER = np.deg2rad(1.125)
N_FULL = 183


def render(zernikes_m, *, defocus_mm, thx, thy, fwhm, flux=2e6, camera_mm=0.0):
    """Return a noiseless full-resolution donut of the fit's own optics."""
    place = {"defocus_mm": defocus_mm, "camera_mm": camera_mm, "thx_rad": thx, "thy_rad": thy}
    model = DonutModel("LSSTCam", band="r", size_px=N_FULL, pixel_m=10e-6, **place)
    return model.draw(make_parameters(flux, fwhm / 0.2, 1e6 * zernikes_m))


def simulate(zernikes_m, rng, *, defocus_mm, fwhm, sky=1000.0):
    light = render(zernikes_m, defocus_mm=defocus_mm, thx=CORNER, thy=CORNER, fwhm=fwhm, flux=4e6)
    noisy = light + rng.normal(size=light.shape) * np.sqrt(np.maximum(light, 0) + sky)
    return DonutStamp(bin_stamp(noisy, 2), 4 * sky, 20e-6, 0.4, defocus_mm, CORNER, CORNER)


def rss_nm(fit, zernikes_m):
    return 1e3 * float(np.sqrt(((fit.zernikes_um - 1e6 * zernikes_m) ** 2).sum()))
