"""Faults that can be injected into a simulated exposure. Each is set in the night's plan and recorded as ground truth.

Directions are those of the focal plane, x to the right and y up.
"""

import math

from pydantic import Field

from rapid.definitions.camera.models import Camera, Detector
from rapid.documents import FiniteFrozenModel

Pair = tuple[float, float]
ZERO_PAIR: Pair = (0.0, 0.0)
STRAY_LIGHT_SCALE_DEG = 1.0
"""Distance from the edge of the field over which stray light falls by a factor e."""
FIELD_RADIUS_DEG = 1.75


class InjectedCauses(FiniteFrozenModel):
    """The injected faults of an exposure, which its verdict should report as causes; none by default."""

    focus_offset_um: float = Field(
        default=0.0, ge=-500, le=500, description="Offset of the camera from best focus [um]."
    )
    focus_tilt_um_per_deg: Pair = Field(default=ZERO_PAIR, description="Gradient of the focus offset over the field.")
    mirror_um: dict[int, float] = Field(
        default_factory=dict,
        description="Figure error of the mirror M1M3 [um], by Noll index of Zernikes on a circle of 4.18 m radius.",
    )
    drift_arcsec: Pair = Field(
        default=ZERO_PAIR, description="Constant motion of the stars during the exposure: a tracking error."
    )
    shake_arcsec: Pair = Field(default=ZERO_PAIR, description="Standard deviation of fast image motion, as from wind.")
    cloud_patchiness: float = Field(
        default=0.0,
        ge=0,
        le=1,
        description="Variation of a cloud's extinction over the field, as a fraction of its mean.",
    )
    stray_light_e_s: float = Field(
        default=0.0, ge=0, description="Light from the right edge of the field [electron/px/s at the edge]."
    )
    wrong_field: bool = Field(
        default=False, description="The telescope points at a different field from that in the header."
    )
    cover_closed: bool = Field(default=False, description="No light from the sky reaches the camera.")
    dead_amps: dict[int, tuple[str, ...]] = Field(
        default_factory=dict, description="Amplifiers without signal, by detector."
    )
    noisy_amps: dict[int, tuple[str, ...]] = Field(
        default_factory=dict, description="Amplifiers with excess noise, by detector."
    )
    jumping_amps: dict[int, tuple[str, ...]] = Field(
        default_factory=dict, description="Amplifiers whose bias level jumps during readout, by detector."
    )
    light_factor: float = Field(
        default=1.0,
        gt=0,
        le=20,
        description="Flux of stars and sky relative to that expected for the header's filter; simulates a wrong filter.",
    )
    noise_factor: float = Field(
        default=8.0, ge=1, description="Read noise of noisy amps, as a multiple of the normal one."
    )

    @property
    def changes_psf(self) -> bool:
        """Whether a fault changes the shape of the PSF."""
        pairs = (*self.focus_tilt_um_per_deg, *self.drift_arcsec, *self.shake_arcsec)
        return bool(self.focus_offset_um or self.mirror_um or any(pairs))


NO_CAUSES = InjectedCauses()


def transparency_at(
    transparency: float, causes: InjectedCauses, camera: Camera, detector: Detector, *, seed: int
) -> float:
    """Return the transparency at a detector. Patchy cloud varies as a sine wave with a period of two field diameters."""
    if not causes.cloud_patchiness or transparency >= 1.0:
        return transparency
    deg_per_mm = camera.plate_scale_arcsec_per_mm / 3600.0
    angle = seed % 360 / 180.0 * math.pi
    position_along_wave = (
        deg_per_mm * (detector.x_mm * math.cos(angle) + detector.y_mm * math.sin(angle)) / FIELD_RADIUS_DEG
    )
    return float(transparency ** (1.0 + causes.cloud_patchiness * math.sin(0.5 * math.pi * position_along_wave)))


def stray_light_at(causes: InjectedCauses, camera: Camera, detector: Detector) -> float:
    """Return the stray light on a detector [electron/px/s]."""
    x_deg = camera.plate_scale_arcsec_per_mm / 3600.0 * detector.x_mm
    return causes.stray_light_e_s * math.exp(-(FIELD_RADIUS_DEG - x_deg) / STRAY_LIGHT_SCALE_DEG)
