"""The kinds of fault: their physics, the meaning of their strengths, and the causes that describe them."""

import cmath
import math
from collections.abc import Callable
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from rapid.definitions.camera.geometry import detector_to_focal_plane, extent_mm
from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import ConfigurationError
from replay.injection.effects import Effects, Kernel, radii
from replay.injection.scene import moffat

OBSCURATION = 0.35
"""Diameter of the hole of a defocused star, relative to its outer diameter."""
SLIGHT_FWHM = 3.0
"""Size of a ring or a jump [FWHM] below which it only makes stars wide or elongated."""


@dataclass(frozen=True)
class Setting:
    """The image to which a fault is added, and the random choices that all detectors of the exposure share.

    Attributes
    ----------
    variance
        The variance of a pixel of the sky [electron^2].
    angle_rad
        The direction of the fault in the focal plane.
    choice
        A number from 0 to 1, for the property of the fault that its strength leaves open.
    """

    camera: Camera
    detector: Detector
    fwhm_px: float
    variance: float
    angle_rad: float
    choice: float

    @property
    def step_px(self) -> complex:
        """One FWHM in the direction of the fault, as column + 1j * row."""
        return cmath.rect(self.fwhm_px, self.angle_rad - 0.5 * math.pi * self.detector.n_quarter)

    @property
    def extent_px(self) -> float:
        """The size of the whole field in the direction of the fault."""
        x_min, x_max, y_min, y_max = extent_mm(self.camera)
        extent = (x_max - x_min) * abs(math.cos(self.angle_rad)) + (y_max - y_min) * abs(math.sin(self.angle_rad))
        return extent / self.detector.pixel_mm

    def positions(self) -> NDArray[np.floating]:
        """Return where each pixel is in the direction of the fault, from 0 at one end of the field to 1 at the other."""
        x_min, x_max, y_min, y_max = extent_mm(self.camera)
        x, y = detector_to_focal_plane(
            self.detector, *np.meshgrid(range(self.detector.width), range(self.detector.height))
        )
        along = (x - 0.5 * (x_min + x_max)) * math.cos(self.angle_rad) + (y - 0.5 * (y_min + y_max)) * math.sin(
            self.angle_rad
        )
        return np.asarray(0.5 + along / self.detector.pixel_mm / self.extent_px, dtype=np.float32)


@dataclass(frozen=True)
class FaultKind:
    """A kind of fault.

    Attributes
    ----------
    usual
        The range from which a strength is drawn if none is given.
    allowed
        The range of valid strengths.
    causes
        The kinds of cause that describe the fault correctly.
    slight_causes
        Further correct causes if the strength is below `SLIGHT_FWHM`.
    """

    strength: str
    usual: tuple[float, float]
    allowed: tuple[float, float]
    effects: Callable[[float, Setting], Effects]
    causes: tuple[str, ...]
    slight_causes: tuple[str, ...] = ()


def _path_kernel(points_px: NDArray[np.complexfloating], weights: NDArray[np.floating]) -> Kernel:
    """Return the kernel of a star that spends the given fractions of the exposure at the given offsets."""
    half = math.ceil(np.abs(points_px).max())
    edges = np.arange(-half - 0.5, half + 1.0)
    counts = np.histogram2d(points_px.imag, points_px.real, bins=(edges, edges), weights=weights)[0]
    return np.asarray(counts / counts.sum())


def _halo(fwhm_px: float) -> Kernel:
    profile = moffat(radii(3.0 * fwhm_px), fwhm_px)
    return np.asarray(profile / profile.sum())


def _defocus(diameter_fwhm: float, setting: Setting) -> Effects:
    radius_px = 0.5 * diameter_fwhm * setting.fwhm_px
    n = 2 * math.ceil(radius_px) + 1
    fine = radii((5 * n - 1) / 2) / 5.0
    ring = cv2.resize(
        ((fine <= radius_px) & (fine >= OBSCURATION * radius_px)) * 1.0, (n, n), interpolation=cv2.INTER_AREA
    )
    return Effects(kernel=np.asarray(ring / ring.sum(), dtype=np.float64))


def _seeing(factor: float, setting: Setting) -> Effects:
    # The widths of Moffat profiles add with about the power of 5/3, like those of layers of turbulence.
    return Effects(kernel=_halo(setting.fwhm_px * (factor ** (5 / 3) - 1.0) ** (3 / 5)))


def _drift(length_fwhm: float, setting: Setting) -> Effects:
    return Effects(kernel=_path_kernel(np.linspace(-0.5, 0.5, 2001) * length_fwhm * setting.step_px, np.ones(2001)))


def _jump(distance_fwhm: float, setting: Setting) -> Effects:
    second = 0.25 + 0.25 * setting.choice
    return Effects(
        kernel=_path_kernel(np.array([0.0, distance_fwhm * setting.step_px]), np.array([1.0 - second, second]))
    )


def _tail(fraction: float, setting: Setting) -> Effects:
    points = np.linspace(0.0, 8.0 + 32.0 * setting.choice, 2001) * setting.step_px
    return Effects(kernel=_path_kernel(points, np.append(1.0 - fraction, np.full(2000, fraction / 2000))))


def _dew(fraction: float, setting: Setting) -> Effects:
    kernel = fraction * _halo((5.0 + 5.0 * setting.choice) * setting.fwhm_px)
    kernel[len(kernel) // 2, len(kernel) // 2] += 1.0 - fraction
    return Effects(kernel=kernel)


def _cloud(extinction_mag: float, _: Setting) -> Effects:
    return Effects(star_factor=10.0 ** (-0.4 * extinction_mag))


def _obstruction(loss_mag: float, _: Setting) -> Effects:
    return Effects(star_factor=10.0 ** (-0.4 * loss_mag), sky_factor=10.0 ** (-0.4 * loss_mag))


def _shadow(reach: float, setting: Setting) -> Effects:
    depth = 0.7 + 0.26 * setting.choice
    transmission = 1.0 - depth * np.clip(0.5 + (reach - setting.positions()) / 0.15, 0.0, 1.0)
    return Effects(star_factor=transmission, sky_factor=transmission)


def _stray_light(peak: float, setting: Setting) -> Effects:
    return Effects(light_e=peak * setting.variance * np.exp(-setting.positions() / (0.2 + 0.3 * setting.choice)))


def _bright_sky(factor: float, setting: Setting) -> Effects:
    return Effects(light_e=(factor - 1.0) * setting.variance)


def _satellite(peak_sigma: float, setting: Setting) -> Effects:
    distance_px = (setting.positions() - 0.3 - 0.4 * setting.choice) * setting.extent_px
    return Effects(light_e=peak_sigma * math.sqrt(setting.variance) * moffat(distance_px, setting.fwhm_px))


def _noise(factor: float, setting: Setting) -> Effects:
    return Effects(read_variance=(factor**2 - 1.0) * setting.variance)


def _banding(rms_sigma: float, setting: Setting) -> Effects:
    rows, columns = np.ogrid[: setting.detector.height, : setting.detector.width]
    cycles = (rows + math.cos(setting.angle_rad) * 0.02 * columns) / (6.0 + 40.0 * setting.choice)
    return Effects(pickup_e=rms_sigma * math.sqrt(2.0 * setting.variance) * np.sin(2.0 * math.pi * cycles))


# fmt: off
FAULT_KINDS = {
    "defocus": FaultKind("the diameter of the ring in FWHM", (1.2, 8.0), (0.5, 50.0), _defocus, ("focus",), ("blur",)),
    "seeing": FaultKind("the factor of the FWHM", (1.15, 3.5), (1.01, 20.0), _seeing, ("atmosphere", "blur")),
    "drift": FaultKind("the length in FWHM", (1.2, 12.0), (0.1, 100.0), _drift, ("tracking", "motion")),
    "jump": FaultKind("the distance in FWHM", (1.5, 15.0), (0.1, 100.0), _jump, ("double_stars", "tracking"), ("motion",)),
    "tail": FaultKind("the fraction of the light in the tail", (0.15, 0.7), (0.01, 1.0), _tail, ("tracking",)),
    "cloud": FaultKind("the extinction in mag", (0.15, 2.0), (0.01, 20.0), _cloud, ("clouds", "patchy_clouds")),
    "obstruction": FaultKind("the loss of stars and sky in mag", (0.25, 2.5), (0.01, 20.0), _obstruction,
                             ("light_missing", "dark_part")),
    "shadow": FaultKind("the fraction of the field's width", (0.25, 0.85), (0.01, 1.0), _shadow, ("dark_part", "light_missing")),
    "dew": FaultKind("the fraction of the light in the halo", (0.15, 0.7), (0.01, 1.0), _dew, ("light_missing",)),
    "stray_light": FaultKind("the added variance at the edge, relative to that of the sky", (1.5, 40.0), (0.01, 1e4),
                             _stray_light, ("stray_light", "bright_sky")),
    "bright_sky": FaultKind("the factor of the variance", (1.5, 10.0), (1.01, 1e4), _bright_sky, ("bright_sky", "stray_light")),
    "noise": FaultKind("the factor of the noise", (1.2, 5.0), (1.01, 100.0), _noise, ("excess_noise", "noisy_amps")),
    "banding": FaultKind("the rms relative to the noise", (0.6, 5.0), (0.01, 100.0), _banding, ("excess_noise", "unstable_bias")),
    "split_readout": FaultKind("the fraction of the rows that are moved", (0.15, 0.85), (0.01, 0.99),
                               lambda fraction, _: Effects(rolled_fraction=fraction), ("read_out_failed",)),
    "repeated_readout": FaultKind("always 1", (1.0, 1.0), (1.0, 1.0), lambda *_: Effects(is_repeated=True), ("read_out_failed",)),
    "satellite": FaultKind("the peak relative to the noise", (10.0, 100.0), (0.1, 1e4), _satellite, ("streaks",)),
}
# fmt: on


@dataclass(frozen=True)
class Fault:
    """A fault of a kind in `FAULT_KINDS`. If its strength is None, a usual one is drawn for each exposure."""

    name: str
    strength: float | None = None

    @property
    def kind(self) -> FaultKind:
        """The kind of this fault."""
        return FAULT_KINDS[self.name]

    def draw_strength(self, rng: np.random.Generator) -> float:
        """Return the given strength, or one that is uniform in its logarithm."""
        return self.strength or round(math.exp(rng.uniform(*np.log(self.kind.usual))), 3)


def parse_faults(text: str) -> tuple[Fault, ...]:
    """Return the faults of one exposure.

    Raises
    ------
    ConfigurationError
        Raised for an unknown fault or an invalid strength.

    Examples
    --------
    >>> parse_faults("Stray-light + noise=3")
    (Fault(name='stray_light', strength=None), Fault(name='noise', strength=3.0))
    """
    faults = []
    for part in text.split("+"):
        name, has_strength, number = part.partition("=")
        name = "_".join(name.lower().replace("-", " ").split())
        if (kind := FAULT_KINDS.get(name)) is None:
            raise ConfigurationError("fault", f"{name!r} is not one of {', '.join(FAULT_KINDS)}")
        try:
            strength = float(number) if has_strength else None
        except ValueError:
            strength = math.nan
        low, high = kind.allowed
        if strength is not None and not low <= strength <= high:
            raise ConfigurationError(
                "fault", f"the strength of {name} is {kind.strength}, from {low:g} to {high:g}, not {number!r}"
            )
        faults.append(Fault(name, strength))
    return tuple(faults)
