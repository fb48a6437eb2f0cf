"""Trace the tables of `payloads/verdict/data/design_aberrations.yaml` through the telescope's public prescription.

python -m tests.support.traced_design        # writes the file again
"""

import math
from dataclasses import dataclass

import batoid
import galsim
import numpy as np
from numpy.typing import NDArray

from payloads.focus.optics import OPTICS_BY_CAMERA, WAVELENGTH_M
from payloads.verdict.optics import ANGLES, DATA, R_INNER_M, R_OUTER_M

EVEN_TERMS = (4, 6, 8, 10, 11)
"""The Noll indices that an axially symmetric telescope has at a point on the x axis of its field."""
RADII_DEG = {
    "LSSTCam": (0.0, 0.4, 0.8, 1.1, 1.35, 1.55, 1.7, 1.75, 1.8, 1.85, 1.9, 1.95),
    "LSSTComCam": (0.0, 0.15, 0.3, 0.45),
}
STEP_UM = 50.0
FILE_HEADER = """\
# The telescope's own aberrations and its vignetting, traced through the public prescriptions of the package batoid by
# tests/support/traced_design.py. At points on the x axis of the field, with the camera at its best focus:
#   bands         annular Zernikes of the rays' shifts by Noll index [um]; they distinguish the two sides of focus
#   camera_shift  the same for each millimetre by which the camera is beyond focus
#   inner, outer  edges of the light in the pupil [m], in eight directions from 11.25 to 168.75 degrees from the x axis
# Missing cameras are treated as free of aberrations and vignetting.
"""


@dataclass(frozen=True)
class TracedCamera:
    """A camera's telescope, which can be traced at any point of the x axis of its field."""

    camera: str

    def telescope(self, band: str, shift_um: float) -> batoid.Optic:
        """Return the telescope with a shifted camera."""
        file, _, name = OPTICS_BY_CAMERA[self.camera]
        return batoid.Optic.fromYaml(file.format(band=band)).withGloballyShiftedOptic(name, [0, 0, shift_um * 1e-6])

    def trace_rays(
        self, band: str, shift_um: float, radius_deg: float, u: NDArray[np.float64], v: NDArray[np.float64]
    ) -> tuple[NDArray[np.float64], NDArray[np.bool_]]:
        """Return the focal-plane positions of rays [arcsec], x and y in one array, and whether each is unvignetted.

        ``u`` and ``v`` are their pupil coordinates as seen from a detector beyond focus, which reverses both signs.
        """
        optic = self.telescope(band, shift_um)
        rays = batoid.RayVector.fromStop(
            -u,
            -v,
            optic=optic,
            wavelength=WAVELENGTH_M[band],
            theta_x=math.radians(radius_deg),
            theta_y=0.0,
            projection="gnomonic",
        )
        optic.trace(rays)
        return np.concatenate((rays.x, rays.y)) / 10.31 * 206265.0, ~rays.vignetted & ~rays.failed

    def fit_zernikes(self, band: str, shift_um: float, radius_deg: float) -> NDArray[np.float64]:
        """Return the Zernikes whose slopes fit the rays' shifts best [um]."""
        line = np.linspace(-R_OUTER_M, R_OUTER_M, 60)
        u, v = (axis.ravel() for axis in np.meshgrid(line, line))
        inside = (np.hypot(u, v) < R_OUTER_M) & (np.hypot(u, v) > R_INNER_M)
        u, v = u[inside], v[inside]
        columns = [np.repeat([1.0, 0.0], len(u)), np.repeat([0.0, 1.0], len(u))]
        for j in EVEN_TERMS:
            zernike = galsim.zernike.Zernike([0.0] * j + [1e-6], R_outer=R_OUTER_M, R_inner=R_INNER_M)
            columns.append(np.degrees(np.concatenate((zernike.gradX(u, v), zernike.gradY(u, v)))) * 3600.0)
        positions, _ = self.trace_rays(
            band, shift_um, radius_deg, u, v
        )  # of all rays, so that the terms change smoothly
        coefficients: NDArray[np.float64] = np.linalg.lstsq(np.array(columns).T, positions, rcond=None)[0][2:]
        return coefficients

    def best_focus_um(self, band: str) -> float:
        """Return the camera's shift for the least mean blur over the field's area."""
        radii = np.array(RADII_DEG[self.camera])
        radii = np.linspace(0.0, min(float(radii[-1]), 1.75), 6)[1:]
        residual_defocus = np.array([self.fit_zernikes(band, 0.0, radius)[0] for radius in radii])
        slope = (self.fit_zernikes(band, STEP_UM, 0.0)[0] - self.fit_zernikes(band, 0.0, 0.0)[0]) / STEP_UM
        return -float(np.average(residual_defocus, weights=radii)) / float(slope)

    def pupil_edges(self, radius_deg: float) -> tuple[list[float], list[float]]:
        """Return the inner and the outer edge of the light in the directions `ANGLES` [m]."""
        radii_m = np.linspace(2.3, 4.3, 401)
        inner, outer = [], []
        for angle in ANGLES[: len(ANGLES) // 2]:
            _, is_lit = self.trace_rays("r", 0.0, radius_deg, radii_m * math.cos(angle), radii_m * math.sin(angle))
            lit_radii_m = (
                radii_m[is_lit] if is_lit.any() else np.array([R_INNER_M])
            )  # no width, as of an edge that moves in
            inner.append(round(float(lit_radii_m[0]), 2))
            outer.append(round(float(lit_radii_m[-1]), 2))
        return inner, outer


def format_camera_table(camera: str) -> str:
    """Return the camera's part of the file."""
    traced, radii = TracedCamera(camera), RADII_DEG[camera]
    lines = [f"  {camera}:", f"    field_radius_deg: {list(radii)}", "    camera_shift:"]
    steps = (
        np.array([traced.fit_zernikes("r", STEP_UM, r) - traced.fit_zernikes("r", 0.0, r) for r in radii])
        / STEP_UM
        * 1000
    )
    lines += [f"      {j}: {_row(steps[:, index], 2)}" for index, j in enumerate(EVEN_TERMS)]
    pupil_edges = [traced.pupil_edges(radius) for radius in radii]
    for index, name in enumerate(("inner", "outer")):
        lines.append(f"    {name}:")
        lines += [f"      - {edge[index]}" for edge in pupil_edges]
    lines.append("    bands:")
    for band in WAVELENGTH_M:
        best = traced.best_focus_um(band)
        rows = np.array([traced.fit_zernikes(band, best, radius) for radius in radii])
        lines.append(f"      {band}:")
        lines += [f"        {j}: {_row(rows[:, index], 3)}" for index, j in enumerate(EVEN_TERMS)]
    return "\n".join(lines)


def _row(values: NDArray[np.float64], digits: int) -> list[float]:
    return [round(float(value), digits) + 0.0 for value in values]


if __name__ == "__main__":
    DATA.write_text(
        FILE_HEADER + "cameras:\n" + "\n".join(map(format_camera_table, RADII_DEG)) + "\n", encoding="utf-8"
    )
