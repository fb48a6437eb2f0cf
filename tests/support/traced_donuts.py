"""Donuts made by tracing photons through batoid's telescope. They share no code with the fit or the simulator."""

import batoid
import galsim
import numpy as np

WAVELENGTH_M = 619e-9
N_PIXELS = 201
PIXEL_M = 10e-6


def nominal_telescope() -> batoid.Optic:
    return batoid.Optic.fromYaml("LSST_r.yaml")


def with_mirror_figure(telescope: batoid.Optic, wavefront_um: dict[int, float]) -> batoid.Optic:
    """Deform the primary mirror so that the wavefront changes by about these annular Zernikes."""
    coefficients = np.zeros(max(wavefront_um) + 1)
    coefficients[list(wavefront_um)] = 0.5e-6 * np.array(list(wavefront_um.values()))
    return telescope.withPerturbedSurface("M1", batoid.Zernike(coefficients, R_outer=4.18, R_inner=2.558))


def wavefront_um(telescope: batoid.Optic, thx: float, thy: float) -> np.ndarray:
    """Return Z0 to Z26 from the optical path differences on the reference sphere."""
    return batoid.zernike(telescope, thx, thy, WAVELENGTH_M, nx=65, jmax=26, eps=0.61) * WAVELENGTH_M * 1e6


def trace_donut(
    telescope: batoid.Optic, thx: float, thy: float, *, defocus_mm: float, fwhm_arcsec: float = 0.8
) -> np.ndarray:
    """Return a noiseless donut of unit flux around its chief ray, indexed ``[y, x]`` along the detector's own axes."""
    telescope = telescope.withLocallyShiftedOptic("Detector", [0.0, 0.0, defocus_mm * 1e-3])
    beam = {"optic": telescope, "wavelength": WAVELENGTH_M, "theta_x": thx, "theta_y": thy}
    # A sunflower spiral fills the pupil evenly, without the noise of random rays or the pattern of a grid.
    radius_m, angle = np.sqrt(np.linspace(2.3**2, 4.2**2, 60_000)), np.arange(60_000) * np.pi * (3 - np.sqrt(5))
    rays = telescope.trace(batoid.RayVector.fromStop(radius_m * np.cos(angle), radius_m * np.sin(angle), **beam))
    chief = telescope.trace(batoid.RayVector.fromStop(0.0, 0.0, **beam))
    passed = ~rays.vignetted & ~rays.failed
    edges = (np.arange(3 * N_PIXELS + 1) / 3 - N_PIXELS / 2) * PIXEL_M
    fine, _, _ = np.histogram2d(rays.y[passed] - chief.y[0], rays.x[passed] - chief.x[0], bins=[edges, edges])
    seeing = galsim.Kolmogorov(fwhm=fwhm_arcsec).drawImage(nx=181, ny=181, scale=0.2 / 3, method="no_pixel").array
    size = (3 * N_PIXELS + 197,) * 2
    blurred = np.fft.irfft2(np.fft.rfft2(fine, size) * np.fft.rfft2(seeing, size), size)[90:, 90:]
    image = blurred[: 3 * N_PIXELS, : 3 * N_PIXELS].reshape(N_PIXELS, 3, N_PIXELS, 3).sum(axis=(1, 3))
    return image / image.sum()
