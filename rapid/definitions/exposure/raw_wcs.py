"""Read the WCS in a raw's header: the sky positions of its pixels, and the camera's angle.

It avoids astropy, which is too slow to import for the process that schedules jobs. References: FITS standard 4.0,
section 8; Calabretta & Greisen 2002, A&A 395, 1077; the distortion conventions SIP and TPV of the FITS registry.
"""

import math
import re
from collections.abc import Callable
from itertools import product

from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.camera.sections import parse_section
from rapid.definitions.exposure.equinoxes import Equinox, tilt_pole
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.models import RawWcs

WCS_KEY = re.compile(r"(CTYPE|CRVAL|CRPIX|CDELT|CROTA|CD\d_|PC\d_|CD00\d00|PC00\d00|PV\d_|[AB]_\d_)\d+")
N_NEWTON_STEPS = 8
N_GRID_POINTS = 9
"""Number of sampled pixels along each side of a detector."""
MAX_SCALE_RATIO = 4.0
"""A WCS whose pixels are this much larger or smaller than the camera's is a placeholder, such as CDELT = 1."""
MAX_DISTORTION_DEGREE = 7
"""Highest power in a distortion."""

_PROJECTIONS: dict[str, Callable[[float], float]] = {
    **dict.fromkeys(("TAN", "TPV", "TNX"), math.atan),
    "SIN": math.asin,
    "ARC": float,
    "STG": lambda radius: 2 * math.atan(radius / 2),
    "ZEA": lambda radius: 2 * math.asin(radius / 2),
}
"""For each projection, the function from a radius in its plane to the angle from the reference point [rad]."""
_TPV_POWERS = [
    powers
    for n in range(MAX_DISTORTION_DEGREE + 1)
    for powers in [*((n - j, j, 0) for j in range(n + 1)), *[(0, 0, n)] * (n % 2)]
]
"""For each coefficient PVi_n of TPV, by n: the powers of coordinate i, of the other coordinate, and of the radius."""


def read_wcs(values: HeaderValues, camera: Camera, detector: Detector) -> RawWcs | None:
    """Return the sky positions of a detector's pixels; None without an equatorial WCS that makes sense.

    Parameters
    ----------
    values
        Header of the detector's first image.
    """
    wcs = _HeaderWcs(values, detector)
    if not wcs.is_usable(camera.plate_scale_arcsec_per_mm * detector.pixel_mm):
        return None
    # The origin of the focal plane, in the pixels of this detector.
    origin = -complex(detector.x_mm, detector.y_mm) / 1j**detector.n_quarter / detector.pixel_mm
    right, top = detector.width - 1, detector.height - 1
    grid = [
        (right * i / (N_GRID_POINTS - 1), top * j / (N_GRID_POINTS - 1))
        for i, j in product(range(N_GRID_POINTS), repeat=2)
    ]
    try:
        return RawWcs(
            boresight_deg=wcs.to_sky(origin.real + right / 2, origin.imag + top / 2, apply_distortion=False),
            points=tuple((x, y, *wcs.to_sky(x, y, apply_distortion=True)) for x, y in grid),
        )
    except (ValueError, OverflowError, ZeroDivisionError):  # pixels beyond the edge of the projection
        return None


class _HeaderWcs:
    """The WCS keys of a header, for the pixels of the trimmed detector."""

    def __init__(self, values: HeaderValues, detector: Detector) -> None:
        self._values = values
        self._amp = amp = min(detector.amps, key=lambda candidate: candidate.hdu)
        self._ctypes = [values.text(f"CTYPE{axis}") or "" for axis in (1, 2)]
        self._axis_order = -1 if self._ctypes[0].startswith("DEC") else 1
        self._matrix = read_wcs_matrix(values)
        self._ra_deg, self._dec_deg = [values.number(f"CRVAL{axis}") or 0.0 for axis in (1, 2)][:: self._axis_order]
        section = amp.sections.data_section if amp.sections else parse_section(values.text("DATASEC"))
        if section is None or abs(section[1] - section[0]) + 1 != amp.data.width:
            section = (amp.data.x0 + 1, amp.data.x1, amp.data.y0 + 1, amp.data.y1)
        self._first_px = min(section[:2]), min(section[2:])
        is_sip, powers = self._ctypes[0].endswith("-SIP"), list(product(range(MAX_DISTORTION_DEGREE + 1), repeat=2))
        self._sip = [[(a, p, q) for p, q in powers if is_sip and (a := values.number(f"{n}_{p}_{q}"))] for n in "AB"]
        is_tpv = self._ctypes[0][5:] == "TPV" or (
            self._ctypes[0][5:] == "TAN" and values.has("PV1_5")
        )  # as SCAMP writes it
        self._tpv = [self._tpv_terms(axis) for axis in (1, 2)] if is_tpv else None
        self._zpn = [values.number(f"PV2_{n}") or 0.0 for n in range(21)] if self._ctypes[0][5:8] == "ZPN" else None
        self._equinox = Equinox.from_header(values)

    def _tpv_terms(self, axis: int) -> list[tuple[float, int, int, int]]:
        coefficients = (self._values.number(f"PV{axis}_{n}") for n in range(len(_TPV_POWERS)))
        factors = [float(n == 1) if factor is None else factor for n, factor in enumerate(coefficients)]
        return [(factor, *powers) for factor, powers in zip(factors, _TPV_POWERS, strict=True) if factor]

    def is_usable(self, pixel_arcsec: float) -> bool:
        """Whether the WCS is equatorial, has a supported projection, and is not a placeholder."""
        (a, b), (c, d) = self._matrix
        ratio = 3600 * math.sqrt(abs(a * d - b * c)) / pixel_arcsec
        return (
            [kind[:4] for kind in self._ctypes][:: self._axis_order] == ["RA--", "DEC-"]
            and self._ctypes[0][5:8] in {*_PROJECTIONS, "ZPN"}
            and None not in [self._values.number(key) for key in ("CRVAL1", "CRVAL2", "CRPIX1", "CRPIX2")]
            and abs(self._dec_deg) <= 90
            and (self._ra_deg, self._dec_deg) != (0.0, 0.0)
            and 1 / MAX_SCALE_RATIO < ratio < MAX_SCALE_RATIO
        )

    def to_sky(self, x: float, y: float, *, apply_distortion: bool) -> tuple[float, float]:
        """Return the right ascension and declination of a pixel [deg].

        Distortion polynomials are valid only on the detector, so ``apply_distortion`` must be false for points outside it.
        """
        amp, values = self._amp, self._values
        u = self._first_px[0] + (amp.trimmed.x1 - 1 - x if amp.flip_x else x - amp.trimmed.x0)
        v = self._first_px[1] + (amp.trimmed.y1 - 1 - y if amp.flip_y else y - amp.trimmed.y0)
        u, v = u - (values.number("CRPIX1") or 0.0), v - (values.number("CRPIX2") or 0.0)
        if apply_distortion:
            du, dv = (sum(a * u**p * v**q for a, p, q in terms) for terms in self._sip)
            u, v = u + du, v + dv
        intermediate_deg = [u_coefficient * u + v_coefficient * v for u_coefficient, v_coefficient in self._matrix]
        if apply_distortion and self._tpv:
            intermediate_deg = [
                sum(
                    a
                    * intermediate_deg[axis] ** p
                    * intermediate_deg[1 - axis] ** q
                    * math.hypot(*intermediate_deg) ** r
                    for a, p, q, r in terms
                )
                for axis, terms in enumerate(self._tpv)
            ]
        east, north = (math.radians(value) for value in intermediate_deg[:: self._axis_order])
        pole_deg = values.number("LONPOLE")
        if pole_deg is None:
            pole_deg = 0.0 if self._dec_deg == 90.0 else 180.0
        bearing, radius = math.atan2(east, north) + math.radians(pole_deg - 180.0), math.hypot(east, north)
        distance = _zpn_angle(radius, self._zpn) if self._zpn else _PROJECTIONS[self._ctypes[0][5:8]](radius)
        ra, dec = tilt_pole(math.pi - bearing, math.pi / 2 - distance, math.radians(90 - self._dec_deg))
        return self._equinox.to_icrs((math.degrees(ra) + self._ra_deg) % 360.0, math.degrees(dec))


def _zpn_angle(radius: float, coefficients: list[float]) -> float:
    """Return the angle at which the polynomial of the projection ZPN has a radius [rad], by Newton's method."""
    angle = radius
    for _ in range(N_NEWTON_STEPS):
        slope = sum(power * factor * angle ** (power - 1) for power, factor in enumerate(coefficients) if power)
        angle -= (sum(factor * angle**power for power, factor in enumerate(coefficients)) - radius) / slope
    return angle


def angle_from_wcs(values: HeaderValues, detector: Detector, parity: int) -> float | None:
    """Return the position angle of the focal plane's +y, from north through east [deg].

    None without an equatorial WCS, and for one that is a mirror image of the camera's definition.

    Parameters
    ----------
    values
        Header of the detector's first image.
    """
    first_axis = (values.text("CTYPE1") or "")[:3]
    if first_axis not in {"RA-", "DEC"}:
        return None
    east, north = read_wcs_matrix(values)[:: 1 if first_axis == "RA-" else -1]
    amp = min(detector.amps, key=lambda candidate: candidate.hdu)
    sign_x, sign_y = (-1 if is_flipped else 1 for is_flipped in (amp.flip_x, amp.flip_y))
    if (east[0] * north[1] - east[1] * north[0]) * sign_x * sign_y * parity <= 0:
        return None
    angle = math.degrees(math.atan2(sign_y * east[1], sign_y * north[1]))
    return round(angle + 90 * parity * detector.n_quarter, 6) % 360


def read_wcs_matrix(values: HeaderValues) -> list[list[float]]:
    """Return the matrix from pixels to the sky, from the keys CD, or PC with CDELT, or CDELT with CROTA2."""
    axes = (1, 2)
    cd, pc = (
        {(i, j): values.number(f"{name}{i}_{j}", f"{name}00{i}00{j}") for i in axes for j in axes}
        for name in ("CD", "PC")
    )
    if any(cd.values()):
        return [[cd[i, j] or 0.0 for j in axes] for i in axes]
    if any(pc.values()):
        full_pc = {(i, j): float(i == j) if value is None else value for (i, j), value in pc.items()}
        return [[(values.number(f"CDELT{i}") or 1.0) * full_pc[i, j] for j in axes] for i in axes]
    x, y = (values.number(f"CDELT{i}") or 0.0 for i in axes)
    rotation = math.radians(values.number("CROTA2") or 0.0)
    return [[x * math.cos(rotation), -y * math.sin(rotation)], [x * math.sin(rotation), y * math.cos(rotation)]]
