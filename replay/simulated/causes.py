"""Faults that can be injected into a simulated exposure. Each is set in the night's plan and recorded as ground truth.

Directions are those of the focal plane, x to the right and y up.
"""

import math
from operator import not_
from typing import Annotated

from pydantic import Field

from rapid.base.runtime.numbers import clamp
from rapid.definitions.camera.models import Camera, Detector
from rapid.documents import FiniteFrozenModel

DetectorKey = Annotated[int | str, Field(union_mode="left_to_right")]
"""A detector's id, or in a plan also its name."""
Pair = tuple[float, float]
ZERO_PAIR: Pair = (0.0, 0.0)
STRAY_LIGHT_SCALE_DEG = 1.0
"""Distance from the edge of the field over which stray light falls by a factor e."""
FIELD_RADIUS_DEG = 1.75
DOME_GRADIENT_PER_DEG = 0.04
"""Change over the field of the fraction of the beam that the dome blocks. The slit is about 15 m from the mirror."""


class Tail(FiniteFrozenModel):
    """The mount runs away before the shutter closes, which leaves a sharp core with a trail."""

    length_arcsec: Pair = Field(description="Length of the trail along x and y [arcsec].")
    fraction: float = Field(gt=0, le=1, description="Fraction of the light in the trail.")


class HexapodJump(FiniteFrozenModel):
    """The camera hexapod moves once during the exposure, which leaves a second image of each star."""

    shift_arcsec: Pair = Field(description="Offset of the second image along x and y [arcsec].")
    focus_um: float = Field(default=0.0, ge=-500, le=500, description="Defocus of the second image.")
    fraction: float = Field(default=0.5, gt=0, lt=1, description="Fraction of the light in the second image.")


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
    dead_amps: dict[DetectorKey, tuple[str, ...]] = Field(
        default_factory=dict, description="Amplifiers without signal, by detector."
    )
    noisy_amps: dict[DetectorKey, tuple[str, ...]] = Field(
        default_factory=dict, description="Amplifiers with excess noise, by detector."
    )
    jumping_amps: dict[DetectorKey, tuple[str, ...]] = Field(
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
    # These are stored only if they are set.
    tail: Tail | None = Field(default=None, exclude_if=not_)
    hexapod_jump: HexapodJump | None = Field(default=None, exclude_if=not_)
    rotation_deg: float = Field(
        default=0.0, ge=-1, le=1, exclude_if=not_, description="Error of the rotator, which draws arcs about the axis."
    )
    dome_vignetting: float = Field(
        default=0.0, ge=0, le=1, exclude_if=not_, description="Fraction of the beam that the dome blocks on the axis."
    )
    coma_um: Pair = Field(
        default=ZERO_PAIR, exclude_if=lambda coma: not any(coma), description="Coma, which makes the PSF lopsided."
    )
    open_loop: bool = Field(
        default=False, exclude_if=not_, description="The active optics are off; a telescope as built loses its figure."
    )
    light_leak_e_s: float = Field(
        default=0.0, ge=0, exclude_if=not_, description="Even light that passes the closed shutter [electron/px/s]."
    )
    shade: float = Field(
        default=0.0,
        ge=0,
        le=1,
        exclude_if=not_,
        description="Loss of light that grows across each CCD to this fraction.",
    )

    @property
    def moves_stars(self) -> bool:
        """Whether stars are drawn along a path."""
        return bool(self.tail or self.hexapod_jump or self.rotation_deg)

    @property
    def changes_psf(self) -> bool:
        """Whether a fault changes the shape of the PSF."""
        pairs = (*self.focus_tilt_um_per_deg, *self.drift_arcsec, *self.shake_arcsec, *self.coma_um)
        return bool(self.focus_offset_um or self.hexapod_jump or self.mirror_um or any(pairs))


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


def unblocked_fraction_at(causes: InjectedCauses, camera: Camera, detector: Detector) -> float:
    """Return the fraction of the light of stars and sky that passes the dome on its way to a detector."""
    if causes.dome_vignetting in {0.0, 1.0}:
        return 1.0 - causes.dome_vignetting
    y_deg = camera.plate_scale_arcsec_per_mm / 3600.0 * detector.y_mm
    return clamp(1.0 - causes.dome_vignetting - DOME_GRADIENT_PER_DEG * y_deg, 0.0, 1.0)
