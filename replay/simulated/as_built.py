"""The Simonyi Survey Telescope as it was built, whose stars are far less round than those of its design.

The scatters of the static aberrations are those of the wavefront that Rubin measured on the sky in March 2026
(``aos/calibration/miw`` of aaronroodman/rubin-work); their patterns are invented. Nobody has published how the rest
divides among active optics, vibration and air. Those scatters are chosen so that the ellipticities and the spread of the
FWHM are those of Rubin's visits of February and March 2026.
"""

import cmath
import math
from datetime import datetime
from functools import cache
from operator import not_
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from rapid.definitions.camera.geometry import detector_to_focal_plane
from rapid.definitions.camera.models import Detector
from rapid.documents import FiniteFrozenModel
from replay.simulated.causes import FIELD_RADIUS_DEG, ZERO_PAIR, Pair
from replay.simulated.truth import make_rng

Array = NDArray[np.float64]

PREDICTED_ZERO_POINT = 28.36
"""Magnitude of one electron per second in r, as predicted before the telescope was built (SMTN-002)."""
THROUGHPUTS = {"LSSTCam": {"u": 1.04, "g": 1.08, "r": 1.14, "i": 1.12, "z": 1.12, "y": 1.05}}
"""Measured throughput relative to the prediction (obs_lsst, 2026-02-20); 1 for other cameras and bands."""


class Aberration(NamedTuple):
    """A pair of annular Zernikes, or a single one if ``spin`` is 0.

    Attributes
    ----------
    cosine, sine, spin
        Noll indices of the two terms, and their azimuthal order.
    static_um, residual_um
        Scatter of each term over the field, and from one exposure to the next while the active optics are running.
    """

    cosine: int
    sine: int
    spin: int
    static_um: float
    residual_um: float


ABERRATIONS = (
    Aberration(4, 4, 0, 0.045, 0.14),
    Aberration(6, 5, 2, 0.105, 0.30),
    Aberration(8, 7, 1, 0.12, 0.10),
    Aberration(10, 9, 3, 0.044, 0.10),
    Aberration(11, 11, 0, 0.029, 0.03),
    Aberration(12, 13, 2, 0.031, 0.03),
)
FOCUS_GRADIENT_UM_PER_DEG, ASTIGMATISM_GRADIENT_UM_PER_DEG = 0.12, 0.42
"""Scatter of the wavefront's gradients over the field, from tilts and decentres of the hexapods."""
RESIDUAL_CORRELATION_S = 150.0
OPEN_LOOP_FACTOR = 4.0
"""Factor by which the residuals grow without active optics."""
JITTER_ARCSEC, JITTER_SCATTER = 0.10, 0.6
"""Median rms of a vibration along one direction, and the standard deviation of its logarithm."""
MAX_JITTER_TO_SEEING = 0.3
"""Largest vibration that is no fault. It gives an ellipticity of about 0.2; that of 98 % of the real visits is below 0.23."""
AIR_ELLIPTICITY, AIR_SIZE_SCATTER = 0.035, 0.045
"""Scatter over the field of each ellipticity component of the seeing, and of the logarithm of its FWHM."""
EDGE_ELLIPTICITY = 0.06
"""Further scatter at the edge of the field. It falls inwards as the fourth power of the radius."""
MAX_ROTATOR_DEG = 80.0
N_WAVES = 6
STATIC_SEED = 2026

LIGHT_BY_RADIUS_MM = {0: 1.0, 200: 0.986, 280: 0.946, 310: 0.92, 317: 0.88, 325: 0.78, 350: 0.50, 365: 0.19, 375: 0.0}
"""Illumination of LSSTCam relative to its axis, rounded from the model in LSSTDESC/imSim."""
VIGNETTING_STEP_PX = 4
"""Number of rows that share their vignetting, to save time."""


def vignette(light: NDArray[np.float32], detector: Detector) -> None:
    """Dim the light on a CCD in place, by the distance of each pixel from the axis."""
    columns = np.arange(detector.width)
    radii_mm, fractions = zip(*LIGHT_BY_RADIUS_MM.items(), strict=True)
    for first in range(0, detector.height, VIGNETTING_STEP_PX):
        x_mm, y_mm = detector_to_focal_plane(detector, columns, first + (VIGNETTING_STEP_PX - 1) / 2)
        radius_mm = np.sqrt(x_mm**2 + y_mm**2)  # np.hypot takes several times as long.
        light[first : first + VIGNETTING_STEP_PX] *= np.interp(radius_mm, radii_mm, fractions).astype(np.float32)


def _smooth_pattern(seed: tuple[int, ...], x_deg: Array | float, y_deg: Array | float) -> Array:
    """Return a random sum of waves about as long as the field is wide. Its expected variance is 1."""
    rng = make_rng(*seed)
    direction, phase = rng.uniform(0.0, 2 * math.pi, (2, N_WAVES))
    wavenumber = 2 * math.pi / (FIELD_RADIUS_DEG * rng.uniform(1.0, 3.0, N_WAVES))
    distance = np.multiply.outer(x_deg, np.cos(direction)) + np.multiply.outer(y_deg, np.sin(direction))
    return np.asarray(math.sqrt(2.0 / N_WAVES) * np.cos(wavenumber * distance + phase).sum(axis=-1))


@cache
def _measure_static_pattern(noll_index: int) -> tuple[float, float]:
    """Return the mean and the standard deviation over the field of a term's static pattern."""
    x, y = np.meshgrid(*[np.linspace(-FIELD_RADIUS_DEG, FIELD_RADIUS_DEG, 25)] * 2)
    values = _smooth_pattern((STATIC_SEED, noll_index), x, y)[np.hypot(x, y) <= FIELD_RADIUS_DEG]
    return float(values.mean()), float(values.std())


def _static_pattern(noll_index: int, position_deg: complex) -> float:
    mean, scatter = _measure_static_pattern(noll_index)
    return (float(_smooth_pattern((STATIC_SEED, noll_index), position_deg.real, position_deg.imag)) - mean) / scatter


class AsBuilt(FiniteFrozenModel):
    """The state of the real telescope during one exposure, without any fault. Directions are those of the focal plane."""

    zero_point_mag: float = Field(description="Magnitude of one electron per second, without the offset of the band.")
    rotator_deg: float = Field(default=0.0, description="Angle by which the static aberrations appear turned.")
    residuals_um: dict[int, float] = Field(default={}, description="What the active optics leave, by Noll index.")
    focus_gradient_um_per_deg: Pair = ZERO_PAIR
    astigmatism_gradient_um_per_deg: Pair = ZERO_PAIR
    jitter_arcsec: Pair = Field(default=ZERO_PAIR, description="Direction and rms of a vibration.")
    air_seed: int = 0
    has_real_camera: bool = Field(
        default=False,
        exclude_if=not_,
        description="Whether the light falls off as `LIGHT_BY_RADIUS_MM` says, and the corner sensors see a focus offset. "
        "Recordings without it keep their pixels.",
    )

    def wavefront_um(self, x_deg: float, y_deg: float) -> dict[int, float]:
        """Return the wavefront at a field angle, beyond that of the design, by Noll index."""
        position, turn = complex(x_deg, y_deg), cmath.rect(1.0, math.radians(self.rotator_deg))
        terms: dict[int, float] = {}
        for cosine, sine, spin, static_um, _ in ABERRATIONS:
            static = static_um * complex(*(_static_pattern(j, position / turn) for j in (cosine, sine))) * turn**spin
            terms[sine] = static.imag + self.residuals_um.get(sine, 0.0)
            terms[cosine] = static.real + self.residuals_um.get(cosine, 0.0)
        astigmatism = complex(*self.astigmatism_gradient_um_per_deg) * position
        terms[4] += float(np.dot(self.focus_gradient_um_per_deg, (x_deg, y_deg)))
        terms[5] += astigmatism.imag
        terms[6] += astigmatism.real
        return terms

    def air_at(self, x_deg: float, y_deg: float) -> tuple[float, float, float]:
        """Return the factor on the seeing at a field angle, and the seeing's two components of ellipticity."""
        size, e1, e2 = (float(_smooth_pattern((self.air_seed, stream), x_deg, y_deg)) for stream in range(3))
        scatter = AIR_ELLIPTICITY + EDGE_ELLIPTICITY * min(math.hypot(x_deg, y_deg) / FIELD_RADIUS_DEG, 1.0) ** 4
        return math.exp(AIR_SIZE_SCATTER * size), scatter * e1, scatter * e2


class AsBuiltTelescope:
    """Draws the states of the telescope in a night's successive exposures."""

    def __init__(self, camera: str, *, day_obs: int, seed: int) -> None:
        self._throughputs = THROUGHPUTS.get(camera, {})
        self._rng = make_rng(seed, day_obs, 9)
        self._scatters = {j: term.residual_um for term in ABERRATIONS for j in (term.cosine, term.sine)}
        self._deviates = np.zeros(len(self._scatters) + 4)
        self._time: datetime | None = None

    def at_rest(self, band: str | None) -> AsBuilt:
        """Return the state with the static aberrations alone, for calibrations and measurements of the optics."""
        throughput = self._throughputs.get(band or "", 1.0)
        return AsBuilt(zero_point_mag=PREDICTED_ZERO_POINT + 2.5 * math.log10(throughput), has_real_camera=True)

    def observe(self, band: str | None, time: datetime, *, seeing_arcsec: float, is_loop_open: bool) -> AsBuilt:
        """Return the state during the next science exposure."""
        rng = self._rng
        elapsed_s = math.inf if self._time is None else (time - self._time).total_seconds()
        correlation = math.exp(-elapsed_s / RESIDUAL_CORRELATION_S)
        innovation = math.sqrt(1.0 - correlation**2) * rng.standard_normal(len(self._deviates))
        self._time, self._deviates = time, correlation * self._deviates + innovation
        *terms, focus_x, focus_y, first, second = map(float, self._deviates * (OPEN_LOOP_FACTOR if is_loop_open else 1))
        jitter = min(JITTER_ARCSEC * rng.lognormal(0.0, JITTER_SCATTER), MAX_JITTER_TO_SEEING * seeing_arcsec)
        direction = rng.uniform(0.0, math.pi)
        return AsBuilt(
            zero_point_mag=self.at_rest(band).zero_point_mag,
            has_real_camera=True,
            rotator_deg=rng.uniform(-MAX_ROTATOR_DEG, MAX_ROTATOR_DEG),
            residuals_um={j: um * term for (j, um), term in zip(self._scatters.items(), terms, strict=True)},
            focus_gradient_um_per_deg=(FOCUS_GRADIENT_UM_PER_DEG * focus_x, FOCUS_GRADIENT_UM_PER_DEG * focus_y),
            astigmatism_gradient_um_per_deg=(
                ASTIGMATISM_GRADIENT_UM_PER_DEG * first,
                ASTIGMATISM_GRADIENT_UM_PER_DEG * second,
            ),
            jitter_arcsec=(jitter * math.cos(direction), jitter * math.sin(direction)),
            air_seed=int(rng.integers(1 << 40)),
        )
