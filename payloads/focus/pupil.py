"""Sample the illuminated part of the telescope's pupil with rays, and find where they land on a defocused detector.

The rays lie on spokes, at the Gauss-Legendre nodes between the two ends of each spoke's illuminated part. So no ray
straddles an edge. A few rays are traced with batoid at a few field angles, and the others are interpolated. The
telescope is symmetric about its axis, so the star is placed on the x axis, and its rays are rotated afterwards.

Two pupils are known. The telescope *as built* has baffles and a camera body, which danish's mask describes. The *design*,
which simulations use, has only the apertures of batoid's prescription. Their edges differ by a few centimetres. That is
enough to make some of the tertiary astigmatism appear as primary astigmatism, so the fit determines which pupil it sees.
It also places the shadow of the lenses and the filter, which cuts the pupil in the corners of the field. The beam is
so narrow there that a millimetre moves the shadow by several centimetres.
"""

import math
from dataclasses import dataclass
from functools import cache, lru_cache
from typing import Any

import numpy as np
from numpy.polynomial import chebyshev, legendre
from numpy.typing import NDArray

from payloads.focus.optics import TracedRays, pupil_mask, trace_rays
from rapid.errors import PayloadError

Array = NDArray[np.float64]

MIDDLE_RADIUS_M, HALF_WIDTH_M = 3.36, 0.85
"""The ring that is searched for light. It is a little wider than the primary mirror."""
N_TRACED_RINGS, N_TRACED_SPOKES = 8, 25
"""Numbers of traced rays. They resolve aberrations up to the twelfth azimuthal order."""
FIELD_ZONE_RAD, N_TRACED_ANGLES = math.radians(0.5), 5
"""Width of the zones of field angle, and the number of angles in each at which rays are traced."""
N_SEARCH_RINGS = 35
"""Number of points of a spoke between which its edges are interpolated. They are 5 cm apart."""
SPOKES_PER_RING = 12
"""Ratio that spaces the rays about as widely along the outer edge as across the middle of the ring."""
N_STRIP_RINGS = 2
"""Number of rays across the strip between two positions of an edge."""
LENS_NAME_ENDINGS = ("_entrance", "_exit")
"""Endings of the names of the surfaces of lenses and filters, in batoid and in danish."""
LENS_STEP_M = 0.1
"""Unit of the displacement of the lenses' shadow on the pupil."""

_gauss_legendre = cache(legendre.leggauss)
_TRACED_NODES = chebyshev.chebpts1(N_TRACED_RINGS)
_SEARCH_NODES = np.linspace(-1.0, 1.0, N_SEARCH_RINGS)
"""Positions along a spoke, from -1 at the inner limit of the searched ring to 1 at the outer one."""


@dataclass(frozen=True)
class PupilRays:
    """The rays of one star through the perfect telescope.

    Attributes
    ----------
    pupil_m : ndarray of shape (2, n_rays)
        Position in the entrance pupil.
    image_m : ndarray of shape (2, n_rays)
        Position on the detector, relative to the centroid.
    flux_fractions : ndarray of shape (n_rays,)
        Share of each ray in the light of the telescope as built.
    flux_changes : ndarray of shape (n_rays, 2)
        What must be added to these shares for the pupil of the design, and for lenses that are wider by `LENS_STEP_M`.
    """

    pupil_m: Array
    image_m: Array
    flux_fractions: Array
    flux_changes: Array


def sample_pupil(
    camera: str, *, band: str, defocus_mm: float, camera_mm: float, thx_rad: float, thy_rad: float, n_rings: int
) -> PupilRays:
    """Return ``n_rings`` rays on each spoke. The other arguments are those of `optics.intrinsic_zernikes_m`.

    Raises
    ------
    PayloadError
        Raised if danish or batoid is missing, for a camera or band without optics, or far outside the field.
    """
    n_spokes, field_rad = SPOKES_PER_RING * n_rings, math.hypot(thx_rad, thy_rad)
    zone, position_in_zone = divmod(field_rad / FIELD_ZONE_RAD, 1.0)
    names, apertures_m, coefficients_m = _trace_zone(camera, band, defocus_mm, camera_mm, zone)
    hits_m = np.asarray(chebyshev.chebval(2.0 * position_in_zone - 1.0, coefficients_m))
    clearances_m = _measure_traced_clearances(hits_m[:-1], apertures_m[:-1], n_spokes)
    is_lens = np.array([name.endswith(LENS_NAME_ENDINGS) for name in names[:-1]])
    lenses_m, mirrors_m = clearances_m[is_lens].min(axis=0), clearances_m[~is_lens].min(axis=0)
    built_m = np.minimum(mirrors_m, _measure_mask_clearance(pupil_mask(camera), math.degrees(field_rad), n_spokes))
    edges, design_edges, narrow_edges, wide_edges = (
        _find_edges(np.minimum(others_m, lenses_m + n_steps * LENS_STEP_M))
        for others_m, n_steps in ((built_m, 0.0), (mirrors_m, 0.0), (built_m, -0.5), (built_m, 0.5))
    )
    groups = [
        _place_rays(*edges, n_rings),
        _place_strips(edges, design_edges),
        _place_strips(narrow_edges, wide_edges),
    ]
    nodes, areas = np.concatenate(groups, axis=2)
    total_area = groups[0][1].sum()
    if not (total_area > 0.0 and np.isfinite(hits_m).all()):
        raise PayloadError("no light reaches the position of the donut", thx_rad=thx_rad, thy_rad=thy_rad)

    has_light = areas != 0.0
    group_of_ring = np.repeat(np.arange(len(groups)), [group.shape[2] for group in groups])
    shares = (areas[..., None] / total_area * np.eye(len(groups))[group_of_ring])[has_light]
    landed_m = chebyshev.chebval(nodes, np.moveaxis(_interpolate_spokes(hits_m[-1], n_spokes), -1, 0)[..., None], False)
    cos, sin = (thx_rad / field_rad, thy_rad / field_rad) if field_rad else (1.0, 0.0)
    pupil_m, image_m = np.array([[cos, -sin], [sin, cos]]) @ np.array([_to_pupil(nodes), landed_m])[..., has_light]
    return PupilRays(
        pupil_m=pupil_m,
        image_m=image_m - (image_m @ shares[:, 0])[:, None],
        flux_fractions=shares[:, 0],
        flux_changes=shares[:, 1:],
    )


@lru_cache(maxsize=64)
def _trace_zone(camera: str, band: str, defocus_mm: float, camera_mm: float, zone: float) -> TracedRays:
    """Trace the rays of one zone of field angles. The first axis of the hits has their Chebyshev coefficients."""
    nodes = chebyshev.chebpts1(N_TRACED_ANGLES)
    pupil_m = _to_pupil(np.tile(_TRACED_NODES, (N_TRACED_SPOKES, 1))).reshape(2, -1)
    angles_rad = (zone + 0.5 * (1.0 + nodes)) * FIELD_ZONE_RAD
    traced = trace_rays(camera, pupil_m, angles_rad, band=band, defocus_mm=defocus_mm, camera_mm=camera_mm)
    to_coefficients = np.linalg.inv(chebyshev.chebvander(nodes, N_TRACED_ANGLES - 1))
    return traced._replace(hits_m=np.tensordot(to_coefficients, traced.hits_m, axes=1))


def _to_pupil(nodes: Array) -> Array:
    """Return the coordinates [m] of positions on evenly spaced spokes, of shape (2, n_spokes, n_rings)."""
    angles = np.linspace(0.0, 2.0 * math.pi, len(nodes), endpoint=False)[:, None]
    return np.asarray((MIDDLE_RADIUS_M + HALF_WIDTH_M * nodes) * np.stack([np.cos(angles), np.sin(angles)]))


def _radial_basis(nodes: Array) -> Array:
    return np.asarray(chebyshev.chebvander(nodes, N_TRACED_RINGS - 1))


def _interpolate_spokes(traced: Array, n_spokes: int) -> Array:
    """Return the coefficients of `_radial_basis` on each spoke, for values of the traced rays along the last axis."""
    rings = traced.reshape(*traced.shape[:-1], N_TRACED_SPOKES, N_TRACED_RINGS)
    spectrum = np.fft.rfft(rings @ np.linalg.inv(_radial_basis(_TRACED_NODES)).T, axis=-2, norm="forward")
    return np.fft.irfft(spectrum, n_spokes, axis=-2, norm="forward")


def _measure_mask_clearance(mask: dict[str, Any], field_deg: float, n_spokes: int) -> Array:
    """Return the distance [m] of the searched points from the nearest edge of danish's mask, negative in the shadow."""
    along_m, across_m = _to_pupil(np.tile(_SEARCH_NODES, (n_spokes, 1)))
    clearance_m = np.full(along_m.shape, HALF_WIDTH_M)
    # The angle of the spider is not known, and the shadows of the lenses are traced, which is more exact.
    parts = [edges for name, edges in mask.items() if not name.endswith(("Spider_3D", *LENS_NAME_ENDINGS))]
    for edge in (edge for edges in parts for edge in edges.values()):
        if edge["thetaMin"] <= field_deg <= edge["thetaMax"]:
            centre_m, radius_m = np.polyval(edge["center"], field_deg), np.polyval(edge["radius"], field_deg)
            inside_m = radius_m - np.sqrt((along_m - centre_m) ** 2 + across_m**2)
            clearance_m = np.minimum(clearance_m, inside_m if edge["clear"] else -inside_m)
    return clearance_m


def _measure_traced_clearances(hits_m: Array, apertures_m: Array, n_spokes: int) -> Array:
    """Return the same distance for the aperture of each traced surface."""
    squared_radii = _interpolate_spokes((hits_m**2).sum(axis=1), n_spokes) @ _radial_basis(_SEARCH_NODES).T
    radii_m = np.sqrt(np.abs(squared_radii), dtype=np.float32)
    inner_m, outer_m = apertures_m.T[..., None, None].astype(np.float32)
    # The beam narrows on its way. Distances on different surfaces can be compared once they are scaled to the pupil.
    scales = 2.0 * (MIDDLE_RADIUS_M + HALF_WIDTH_M) / np.ptp(hits_m[:, 0], axis=1).astype(np.float32)
    return np.asarray(np.minimum(radii_m - inner_m, outer_m - radii_m) * scales[:, None, None])


def _find_edges(clearance: Array) -> tuple[Array, Array]:
    """Return where the light begins and ends on each spoke. On a dark spoke, both are the point nearest to the light."""
    spokes, is_lit = np.arange(len(clearance)), clearance > 0.0
    first, last = is_lit.argmax(axis=1), N_SEARCH_RINGS - 1 - is_lit[:, ::-1].argmax(axis=1)

    def interpolate_edge(lit: NDArray[np.intp], step: int) -> Array:
        dark = np.clip(lit + step, 0, N_SEARCH_RINGS - 1)
        fraction = clearance[spokes, lit] / np.maximum(clearance[spokes, lit] - clearance[spokes, dark], 1e-9)
        edge = _SEARCH_NODES[lit] + fraction * (_SEARCH_NODES[dark] - _SEARCH_NODES[lit])
        return np.where(is_lit.any(axis=1), edge, _SEARCH_NODES[clearance.argmax(axis=1)])

    return interpolate_edge(first, -1), interpolate_edge(last, 1)


def _place_rays(begin: Array, end: Array, n_rings: int) -> Array:
    """Return the positions and areas of rays between two points of each spoke, of shape (2, n_spokes, n_rings).

    The areas are negative where the end lies inside the beginning.
    """
    abscissae, weights = _gauss_legendre(n_rings)
    half_widths = 0.5 * (end - begin)[:, None]
    nodes = begin[:, None] + half_widths * (1.0 + abscissae)
    return np.array([nodes, half_widths * weights * (MIDDLE_RADIUS_M + HALF_WIDTH_M * nodes)])


def _place_strips(old: tuple[Array, Array], new: tuple[Array, Array]) -> Array:
    """Return the rays that turn a pupil with the old inner and outer edges into one with the new edges."""
    return np.concatenate([_place_rays(new[0], old[0], N_STRIP_RINGS), _place_rays(old[1], new[1], N_STRIP_RINGS)], 2)
