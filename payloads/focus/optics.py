"""The telescope model for the wavefront fit: pupil mask, intrinsic aberrations, and the effect of Zernikes on the FWHM.

Needs the optional packages batoid (ray tracing) and danish (donut models).
"""

import math
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np
import yaml
from numpy.typing import NDArray

from payloads.focus import zernike
from payloads.focus.pupil_mesh import join_triangles
from payloads.gaussian import SIGMA_TO_FWHM
from rapid.errors import PayloadError

R_OUTER_M = 4.18
R_INNER_M = 2.5498
"""Outer and inner radius of the Rubin pupil, for annular Zernikes."""
FOCAL_LENGTH_M = 10.31
MAX_NOLL_INDEX = 28
"""Highest Noll index of the intrinsic aberrations. Higher terms blur by less than a pixel."""
N_RINGS = 20
"""Default number of rings of triangles in the pupil model."""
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
    return batoid.Optic.fromYaml(_get_optics(camera)[0].format(band=band))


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
    if band not in WAVELENGTH_M:
        raise PayloadError(f"no optics are known for band {band}", band=band)
    shifted = _load_telescope(camera, band).withGloballyShiftedOptic(
        _get_optics(camera)[2], [0.0, 0.0, camera_mm * 1e-3]
    )
    shifted = shifted.withGloballyShiftedOptic("Detector", [0.0, 0.0, defocus_mm * 1e-3])
    waves = batoid.zernikeTA(
        shifted,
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


@lru_cache(maxsize=1)
def _factory_class() -> Any:
    _, danish = _import_packages()
    if not hasattr(danish, "DonutTriangleFactory"):  # as in the Science Pipelines of 2025
        raise PayloadError("the wavefront fit needs danish 1.1 or newer: pip install '.[wavefront]'")

    class DonutFactory(danish.DonutTriangleFactory):  # type: ignore[misc, name-defined]  # danish has no types
        _mesh_from_triangles = staticmethod(join_triangles)
        # The unobscured mesh is the same at every field angle, and takes as long to build as a donut takes to fit.
        build_annulus_mesh = lru_cache(maxsize=8)(danish.DonutTriangleFactory.build_annulus_mesh)

        def pupil_triangles(self, thx_rad: float, thy_rad: float) -> Any:
            """Return the corners of the illuminated triangles of the pupil in metres, of shape (n, 3, 2)."""
            mesh = self._get_mesh(thx_rad, thy_rad)
            return mesh["vertices"][mesh["triangles"]]

    return DonutFactory


@lru_cache(maxsize=8)
def donut_factory(camera: str, *, pixel_m: float, n_rings: int = N_RINGS) -> Any:
    """Return danish's donut factory for a camera and pixel size.

    This factory works forwards: it maps triangles of the pupil to the focal plane. danish's inverse factory instead
    solves for the pupil point of every pixel. At the corners of the field, the edge of an extra-focal donut folds over,
    so that a pixel has several such points, and fits with the inverse factory are wrong by hundreds of nanometres.
    """
    return _factory_class()(
        R_outer=R_OUTER_M,
        R_inner=R_INNER_M,
        mask_params=pupil_mask(camera),
        focal_length=FOCAL_LENGTH_M,
        pixel_scale=pixel_m,
        nrad=n_rings,
    )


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
    axis_m = np.linspace(-R_OUTER_M, R_OUTER_M, 201)
    u, v = np.meshgrid(axis_m, axis_m)
    inside = (np.hypot(u, v) <= R_OUTER_M) & (np.hypot(u, v) >= R_INNER_M)
    slope_x, slope_y = zernike.gradient(coefficients, u[inside], v[inside], r_outer=R_OUTER_M, r_inner=R_INNER_M)
    rms = math.sqrt((float(slope_x.var()) + float(slope_y.var())) / 2.0)
    return SIGMA_TO_FWHM * math.degrees(rms) * 3600.0


def zernikes_to_fwhm(indices: tuple[int, ...], zernikes_um: NDArray[np.float64]) -> float:
    """Return the FWHM that aberrations add to the seeing in quadrature [arcsec]."""
    return math.sqrt(sum((fwhm_per_um(j) * float(z)) ** 2 for j, z in zip(indices, zernikes_um, strict=True)))
