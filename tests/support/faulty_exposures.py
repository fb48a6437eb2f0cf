"""Random exposures with up to two injected faults, and their true numbers."""

import math
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from payloads.mount.kernels import axis_motion, mount_motion
from payloads.quality.stars import Stars, measure_moments
from payloads.verdict.models import CauseKind
from payloads.verdict.sky_model import predict_moon_ratio
from rapid.definitions.camera.models import Camera, Detector
from replay.simulated.causes import ZERO_PAIR, InjectedCauses
from replay.simulated.plan import NightPlan, PlannedExposure
from replay.simulated.star_image import OVERSAMPLING, Turbulence
from replay.simulated.traced_stars import render_psf
from tests.support.small_field import small_lsstcam

STARS_PER_DETECTOR = 60
MIN_SHAKE_ARCSEC = 0.02
"""The minimum image motion of a telescope [arcsec]."""
DARK_SKY_E_S = 35.0
DARK_NIGHT_SUN_AND_MOON = {
    "moon_separation_deg": 90.0,
    "moon_illuminated_fraction": 0.3,
    "moon_altitude_deg": -20.0,
    "sun_altitude_deg": -40.0,
}
"""The moon and the sun on a dark night, as the gather computes them."""
GUIDE_STAR_JITTER_ARCSEC = 0.06
"""Standard deviation of a guide star in a telescope that stands still."""
SEEING_MONITOR_RELATIVE_ERROR = 0.08
SIGMA_TO_FWHM = 2.354820045
BLURRING_CAUSES = (CauseKind.FOCUS, CauseKind.TILT, CauseKind.ABERRATIONS, CauseKind.TRACKING, CauseKind.WIND_SHAKE)


@dataclass
class FaultyExposure:
    """An exposure with its injected faults, and the telemetry that accompanies it.

    Attributes
    ----------
    injected
        What is wrong with it.
    monitor_arcsec
        The value of a seeing monitor; None without one.
    mount
        The metrics of the mount's encoders; empty without telemetry.
    guider
        The metrics of the guide stars; empty without guiders.
    sun_and_moon
        The positions of the moon and the sun.
    """

    exposure: PlannedExposure
    injected: tuple[CauseKind, ...]
    monitor_arcsec: float | None = None
    mount: dict[str, float] = field(default_factory=dict)
    guider: dict[str, float] = field(default_factory=dict)
    sun_and_moon: dict[str, float] = field(default_factory=lambda: dict(DARK_NIGHT_SUN_AND_MOON))


def _draw_vector(rng: np.random.Generator, low: float, high: float) -> tuple[float, float]:
    """Return a vector with a random direction and a log-uniform length."""
    length, angle = math.exp(rng.uniform(math.log(low), math.log(high))), rng.uniform(0, 2 * math.pi)
    return length * math.cos(angle), length * math.sin(angle)


def _draw_faulty_amps(rng: np.random.Generator) -> dict[int, tuple[str, ...]]:
    """Return a random fraction of the amplifiers, up to two thirds. They fail by whole CCDs, as with a faulty board."""
    detectors = small_lsstcam().detectors
    n = max(1, round(len(detectors) * rng.uniform(0.02, 0.6)))
    chosen = rng.permutation(len(detectors))[:n]
    return {detectors[index].id: tuple(amp.name for amp in detectors[index].amps) for index in chosen}


def _inject_cause(kind: CauseKind, rng: np.random.Generator, block: dict[str, Any], causes: dict[str, Any]) -> None:
    """Put a cause of random strength into the plan."""
    if kind is CauseKind.FOCUS:
        causes["focus_offset_um"] = float(rng.choice((-1, 1)) * rng.uniform(10, 140))
    elif kind is CauseKind.TILT:
        causes["focus_tilt_um_per_deg"] = _draw_vector(rng, 15, 100)
    elif kind is CauseKind.ABERRATIONS:
        coma = _draw_vector(rng, 0.1, 1.2)
        block["zernikes_um"] = (*coma, float(rng.normal(0, 1.2)))
    elif kind is CauseKind.TRACKING:
        causes["drift_arcsec"] = _draw_vector(rng, 0.3, 3.0)
    elif kind is CauseKind.WIND_SHAKE:
        major = float(math.exp(rng.uniform(math.log(0.08), math.log(0.8))))
        causes["shake_arcsec"] = (major * float(rng.uniform(0, 0.4)), major)
    elif kind is CauseKind.CLOUDS:
        block["transparency"] = float(rng.uniform(0.25, 0.97))
    elif kind is CauseKind.PATCHY_CLOUDS:
        block["transparency"] = float(rng.uniform(0.25, 0.85))
        causes["cloud_patchiness"] = float(rng.uniform(0.4, 1.0))
    elif kind is CauseKind.STRAY_LIGHT:
        causes["stray_light_e_s"] = float(math.exp(rng.uniform(math.log(20), math.log(1500))))
    elif kind is CauseKind.WRONG_FIELD:
        causes["wrong_field"] = True
    elif kind is CauseKind.COVER_CLOSED:
        causes["cover_closed"] = True
    elif kind is CauseKind.DEAD_AMPS:
        causes["dead_amps"] = _draw_faulty_amps(rng)
    elif kind is CauseKind.NOISY_AMPS:
        causes["noisy_amps"] = _draw_faulty_amps(rng)
    elif kind is CauseKind.UNSTABLE_BIAS:
        causes["jumping_amps"] = _draw_faulty_amps(rng)
    elif kind is CauseKind.WRONG_FILTER:
        causes["light_factor"] = float(rng.uniform(1.6, 4.0))
    elif kind is CauseKind.LIGHT_MISSING:
        causes["light_factor"] = float(rng.uniform(0.2, 0.7))
    elif kind in {CauseKind.MOON, CauseKind.TWILIGHT}:
        block["sky_e_s"] = DARK_SKY_E_S * float(math.exp(rng.uniform(math.log(3), math.log(25))))
    elif kind is CauseKind.MISSING_DETECTORS:
        block["missing"] = {0: tuple(_draw_faulty_amps(rng))}


INJECTABLE_CAUSES = (
    *BLURRING_CAUSES,
    CauseKind.CLOUDS,
    CauseKind.PATCHY_CLOUDS,
    CauseKind.STRAY_LIGHT,
    CauseKind.WRONG_FIELD,
    CauseKind.COVER_CLOSED,
    CauseKind.DEAD_AMPS,
    CauseKind.NOISY_AMPS,
    CauseKind.MISSING_DETECTORS,
    CauseKind.UNSTABLE_BIAS,
    CauseKind.WRONG_FILTER,
    CauseKind.LIGHT_MISSING,
    CauseKind.MOON,
    CauseKind.TWILIGHT,
)
HARD_FAILURES = {CauseKind.WRONG_FIELD, CauseKind.COVER_CLOSED, CauseKind.WRONG_FILTER}
INDISTINGUISHABLE = (
    {CauseKind.CLOUDS, CauseKind.PATCHY_CLOUDS, CauseKind.LIGHT_MISSING},
    {CauseKind.MOON, CauseKind.TWILIGHT, CauseKind.STRAY_LIGHT, CauseKind.LIGHT_MISSING},
)
"""An exposure has at most one cause of each of these sets, because no measurement distinguishes them."""


def draw_faulty_exposure(seed: int) -> FaultyExposure:
    """Return the exposure of a seed."""
    rng = np.random.default_rng([20261120, seed])
    n = int(rng.choice((0, 1, 2), p=(0.25, 0.45, 0.3)))
    kinds = [INJECTABLE_CAUSES[index] for index in rng.permutation(len(INJECTABLE_CAUSES))[:n]]
    if any(kind in HARD_FAILURES for kind in kinds) or any(len(alike & set(kinds)) > 1 for alike in INDISTINGUISHABLE):
        kinds = kinds[:1]
    seeing = float(np.clip(0.72 * math.exp(rng.normal(0, 0.22)), 0.45, 2.0))
    block: dict[str, Any] = {
        "kind": "science",
        "n": 1,
        "physical_filter": "r_57",
        "seeing_arcsec": seeing,
        "sky_e_s": DARK_SKY_E_S,
    }
    causes: dict[str, Any] = {"shake_arcsec": (MIN_SHAKE_ARCSEC, MIN_SHAKE_ARCSEC)}
    for kind in kinds:
        _inject_cause(kind, rng, block, causes)
    if CauseKind.ABERRATIONS in kinds and seed % 4 < 2:  # a bent mirror: trefoil and astigmatism
        causes["mirror_um"] = {j: 0.4 * um for j, um in zip((9, 10, 5), block.pop("zernikes_um"), strict=True)}
    plan = NightPlan.model_validate(
        {
            "camera": "LSSTCam",
            "day_obs": 20261109,
            "seed": 1,
            "air": list(Turbulence)[seed % 2],
            "first_seq_num": 1 + seed % 90_000,
            "stars_per_detector": STARS_PER_DETECTOR,
            "detectors": sorted(small_lsstcam().by_id),
            "blocks": [{**block, "causes": causes}],
        }
    )
    exposure = plan.exposures()[0]
    monitor = (
        exposure.seeing_arcsec * (1 + rng.normal(0, SEEING_MONITOR_RELATIVE_ERROR)) if rng.random() < 0.6 else None
    )
    mount = make_mount_metrics(exposure.causes, rng) if rng.random() < 0.5 else {}
    guider = make_guider_metrics(exposure.causes) if rng.random() < 0.4 else {}
    return FaultyExposure(
        exposure,
        tuple(kinds),
        monitor,
        mount,
        guider,
        _draw_sun_and_moon(kinds, rng, sky_ratio=block["sky_e_s"] / DARK_SKY_E_S),
    )


def _draw_sun_and_moon(kinds: list[CauseKind], rng: np.random.Generator, *, sky_ratio: float) -> dict[str, float]:
    """Return positions of the moon and sun that match the injected causes and explain the brightness of the sky."""
    if CauseKind.TWILIGHT in kinds:
        return DARK_NIGHT_SUN_AND_MOON | {"sun_altitude_deg": float(rng.uniform(-14, -8))}
    if CauseKind.MOON not in kinds:
        return dict(DARK_NIGHT_SUN_AND_MOON)
    moons = [
        DARK_NIGHT_SUN_AND_MOON
        | {
            "moon_altitude_deg": 50.0,
            "moon_illuminated_fraction": float(rng.uniform(0.3, 1.0)),
            "moon_separation_deg": float(rng.uniform(15, 110)),
        }
        for _ in range(40)
    ]

    def mismatch(moon: dict[str, float]) -> float:
        ratio = predict_moon_ratio(
            separation_deg=moon["moon_separation_deg"],
            illuminated_fraction=moon["moon_illuminated_fraction"],
            altitude_deg=moon["moon_altitude_deg"],
            band="r",
        )
        return abs(math.log(ratio / sky_ratio))

    return min(moons, key=mismatch)


def make_guider_metrics(causes: InjectedCauses) -> dict[str, float]:
    """Return the metrics of the guide stars, which show both shake and drift."""
    jitter = [math.hypot(shake, GUIDE_STAR_JITTER_ARCSEC) for shake in causes.shake_arcsec]
    drift_variance = sum(length**2 for length in causes.drift_arcsec) / 12.0
    return {
        "guider_jitter_x_arcsec_median": jitter[0],
        "guider_jitter_y_arcsec_median": jitter[1],
        "guider_motion_fwhm_arcsec_median": SIGMA_TO_FWHM
        * math.sqrt((drift_variance + jitter[0] ** 2 + jitter[1] ** 2) / 2),
    }


def make_mount_metrics(causes: InjectedCauses, rng: np.random.Generator) -> dict[str, float]:
    """Return the metrics of the mount's encoders, which show shake but not drift."""
    time_s = np.arange(0, 30, 0.05)
    elevation_deg = 62.0
    motions = []
    for shake in (causes.shake_arcsec[0] / math.cos(math.radians(elevation_deg)), causes.shake_arcsec[1]):
        oscillation = sum(np.sin(2 * np.pi * f * time_s + rng.uniform(0, 6.3)) for f in rng.uniform(1, 6, 4))
        demand = np.full(len(time_s), elevation_deg)
        motions.append(axis_motion(time_s, demand + shake / 3600 * oscillation / oscillation.std(), demand))
    motion = mount_motion(motions[0], motions[1], None, elevation_deg=elevation_deg)
    return {
        "mount_motion_image_degradation_arcsec": motion.image_rms_arcsec,
        "mount_motion_fwhm_arcsec": motion.fwhm_arcsec,
        "mount_azimuth_rms_arcsec": motions[0].rms_arcsec,
        "mount_elevation_rms_arcsec": motions[1].rms_arcsec,
    }


def true_star(exposure: PlannedExposure, camera: Camera, detector: Detector) -> Stars:
    """Return the moments of a star's image without noise, in the focal plane's axes."""
    size = 48
    oversampled = render_psf(exposure, camera, detector, size_px=size)
    image = np.pad(oversampled.reshape(size, OVERSAMPLING, size, OVERSAMPLING).sum((1, 3)) * np.float32(1e6), size // 2)
    centre = np.array([size - 0.5])
    return measure_moments(
        image, None, centre, centre, half_size_px=size // 2, guess_sigma_px=3.0, level=np.zeros(1), pixel_noise=1.0
    )


def true_shape(exposure: PlannedExposure, *, every: int = 1) -> tuple[float, float]:
    """Return median width [arcsec] and ellipticity over the field, measured on star images without noise."""
    camera = small_lsstcam()
    widths, ellipticities = [], []
    for detector in camera.detectors[::every]:
        star, scale = true_star(exposure, camera, detector), camera.pixel_scale_arcsec
        widths.append(SIGMA_TO_FWHM * float(star.sigma_px[0]) * scale)
        ellipticities.append(math.hypot(float(star.e1[0]), float(star.e2[0])))
    return float(np.median(widths)), float(np.median(ellipticities))


def without_cause(exposure: PlannedExposure, kind: CauseKind) -> PlannedExposure:
    """Return the exposure as it would be without one of the causes that widen images."""
    still = {"shake_arcsec": (MIN_SHAKE_ARCSEC, MIN_SHAKE_ARCSEC)}
    changes = {
        CauseKind.FOCUS: {"focus_offset_um": 0.0},
        CauseKind.TILT: {"focus_tilt_um_per_deg": ZERO_PAIR},
        CauseKind.TRACKING: {"drift_arcsec": ZERO_PAIR},
        CauseKind.WIND_SHAKE: still,
        CauseKind.ABERRATIONS: {"mirror_um": {}},
    }
    if kind is CauseKind.ABERRATIONS:
        exposure = exposure.model_copy(update={"zernikes_um": ()})
    return exposure.model_copy(update={"causes": exposure.causes.model_copy(update=changes[kind])})
