"""The telescope model for the wavefront fit: pupil mask, intrinsic aberrations, and the effect of Zernikes on the FWHM.

Needs the optional packages batoid (ray tracing) and danish (the mask of the pupil).
"""

import math
from functools import lru_cache
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import yaml
from numpy.typing import NDArray

from payloads.focus import zernike
from payloads.gaussian import SIGMA_TO_FWHM
from rapid.errors import PayloadError

R_OUTER_M = 4.18
R_INNER_M = 2.5498
"""Outer and inner radius of the Rubin pupil, for annular Zernikes."""
FOCAL_LENGTH_M = 10.31
MAX_NOLL_INDEX = 28
"""Highest Noll index of the intrinsic aberrations. Higher terms blur by less than a pixel."""
OPTICS_BY_CAMERA = {
    "LSSTCam": ("LSST_{band}.yaml", "RubinObsc.yaml", "LSSTCamera"),
    "LSSTComCam": ("ComCam_{band}.yaml", "ComCamObsc.yaml", "ComCam"),
}
"""By camera: batoid's prescription, danish's pupil mask, and the name of the camera in the prescription."""
WAVELENGTH_M = {"u": 365e-9, "g": 476e-9, "r": 619e-9, "i": 754e-9, "z": 868e-9, "y": 973e-9}


def _import_packages() -> tuple[Any, Any]:
    try:
        import batoid
        import danish
    except ImportError as error:
        raise PayloadError("the wavefront fit needs the packages batoid and danish") from error
    return batoid, danish


@lru_cache(maxsize=4)
def pupil_mask(camera: str) -> dict[str, Any]:
    """Return the edges of the pupil in danish's format.

    Raises
    ------
    PayloadError
        Raised for a camera without optics, or if danish is not installed.
    """
    _, danish = _import_packages()
    path = Path(danish.datadir) / _get_optics(camera)[1]
    mask: dict[str, Any] = yaml.safe_load(path.read_text(encoding="utf-8"))
    return mask


def _get_optics(camera: str) -> tuple[str, str, str]:
    if camera not in OPTICS_BY_CAMERA:
        raise PayloadError(f"no optics are known for camera {camera}", camera=camera)
    return OPTICS_BY_CAMERA[camera]


@lru_cache(maxsize=8)
def _load_telescope(camera: str, band: str) -> Any:
    batoid, _ = _import_packages()
    if band not in WAVELENGTH_M:
        raise PayloadError(f"no optics are known for band {band}", band=band)
    return batoid.Optic.fromYaml(_get_optics(camera)[0].format(band=band))


def _defocus_telescope(camera: str, band: str, defocus_mm: float, camera_mm: float) -> Any:
    shifted = _load_telescope(camera, band).withGloballyShiftedOptic(
        _get_optics(camera)[2], [0.0, 0.0, camera_mm * 1e-3]
    )
    return shifted.withGloballyShiftedOptic("Detector", [0.0, 0.0, defocus_mm * 1e-3])


class TracedRays(NamedTuple):
    """Where rays meet the surfaces of the telescope, of which the detector is the last.

    Attributes
    ----------
    apertures_m : ndarray of shape (n_surfaces, 2)
        Inner and outer radius of each aperture. Without a hole, the inner one is minus infinity.
    hits_m : ndarray of shape (n_field_angles, n_surfaces, 2, n_rays)
        Positions on each surface; NaN for a ray that misses it.
    """

    names: list[str]
    apertures_m: NDArray[np.float64]
    hits_m: NDArray[np.float64]


def trace_rays(
    camera: str,
    pupil_m: NDArray[np.float64],
    thx_rad: NDArray[np.float64],
    *,
    band: str,
    defocus_mm: float,
    camera_mm: float,
) -> TracedRays:
    """Trace rays from several field angles through the telescope of `intrinsic_zernikes_m`.

    ``pupil_m``, of shape (2, n_rays), has their positions in the entrance pupil.
    """
    batoid, _ = _import_packages()
    telescope = _defocus_telescope(camera, band, defocus_mm, camera_mm)
    beam = {"optic": telescope, "wavelength": WAVELENGTH_M[band], "theta_y": 0.0}
    steps = telescope.traceFull(
        batoid.concatenateRayVectors([batoid.RayVector.fromStop(*pupil_m, theta_x=angle, **beam) for angle in thx_rad])
    )
    apertures_m = [
        (clear.inner, clear.outer) if isinstance(clear, batoid.ObscAnnulus) else (-math.inf, clear.radius)
        for clear in (telescope[name].obscuration.original for name in steps)
    ]
    hits_m = np.array([np.where(step["out"].failed, np.nan, [step["out"].x, step["out"].y]) for step in steps.values()])
    return TracedRays(list(steps), np.array(apertures_m), np.array(np.split(hits_m, len(thx_rad), axis=-1)))


@lru_cache(maxsize=512)
def intrinsic_zernikes_m(
    camera: str, *, band: str, defocus_mm: float, thx_rad: float, thy_rad: float, camera_mm: float = 0.0
) -> tuple[float, ...]:
    """Return the wavefront of the perfect telescope with a displaced detector or camera.

    Parameters
    ----------
    defocus_mm
        Displacement of the detector in the camera, positive beyond focus.
    camera_mm
        Displacement of the whole camera with its lenses, positive beyond focus. It changes Z4 like a displacement of
        the detector, to 1 %. Off the axis, the moved lenses add astigmatism and coma: 0.19 and 0.11 um at 1.4 degrees.
    thx_rad, thy_rad
        Field angle along the camera's axes.

    Returns
    -------
    zernikes : 29 floats, metre
        Annular, Noll index; the first is not used.
    """
    batoid, _ = _import_packages()
    waves = batoid.zernikeTA(
        _defocus_telescope(camera, band, defocus_mm, camera_mm),
        thx_rad,
        thy_rad,
        WAVELENGTH_M[band],
        jmax=MAX_NOLL_INDEX,
        eps=R_INNER_M / R_OUTER_M,
        focal_length=FOCAL_LENGTH_M,
    )
    return tuple(float(value) for value in np.asarray(waves) * WAVELENGTH_M[band])


@lru_cache(maxsize=8)
def z4_um_per_mm(camera: str, band: str) -> float:
    """Return the change of Z4 on the axis per millimetre of detector displacement [um/mm].

    Examples
    --------
    >>> round(z4_um_per_mm("LSSTCam", "r"), 1)
    15.8
    """
    far, near = (
        intrinsic_zernikes_m(camera, band=band, defocus_mm=dz, thx_rad=0.0, thy_rad=0.0)[4] for dz in (0.1, -0.1)
    )
    return (far - near) * 1e6 / 0.2


@lru_cache(maxsize=64)
def fwhm_per_um(j: int) -> float:
    """Return the FWHM that one micrometre of a Zernike adds in quadrature [arcsec/um].

    Examples
    --------
    >>> round(fwhm_per_um(4), 3), round(fwhm_per_um(5), 3)
    (0.751, 0.271)

    Notes
    -----
    2.355 times the rms of the wavefront's slope along one axis over the annular pupil. The mean slope is subtracted,
    because it moves the image and does not blur it.
    """
    coefficients = np.zeros(j + 1)
    coefficients[j] = 1e-6
    # Rings at the Gauss-Legendre nodes of the area, with evenly spaced spokes, integrate these polynomials exactly.
    nodes, weights = np.polynomial.legendre.leggauss(8)
    radii_m = np.sqrt(R_INNER_M**2 + 0.5 * (1.0 + nodes) * (R_OUTER_M**2 - R_INNER_M**2))
    points_m = radii_m * np.exp(2j * math.pi * np.arange(32) / 32)[:, None]
    slopes = np.array(
        zernike.gradient(coefficients, points_m.real, points_m.imag, r_outer=R_OUTER_M, r_inner=R_INNER_M)
    )
    means, mean_squares = (0.5 * (slopes**power).mean(axis=1) @ weights for power in (1, 2))
    rms = math.sqrt(max(float((mean_squares - means**2).mean()), 0.0))
    return SIGMA_TO_FWHM * math.degrees(rms) * 3600.0


def zernikes_to_fwhm(indices: tuple[int, ...], zernikes_um: NDArray[np.float64]) -> float:
    """Return the FWHM that aberrations add to the seeing in quadrature [arcsec]."""
    return math.sqrt(sum((fwhm_per_um(j) * float(z)) ** 2 for j, z in zip(indices, zernikes_um, strict=True)))
