"""Choose the gains of an exposure, so that each calib is applied as it was made."""

from collections.abc import Sequence

import numpy as np
from numpy.typing import ArrayLike, NDArray

from payloads import quantiles
from payloads.plugin import APPLIED_GAIN, CalibPlane, Frame
from rapid.definitions.camera.models import Amp

Gains = NDArray[np.float64]
"""The gain of each amplifier [electron/ADU]."""


def read_per_amp(calib: CalibPlane | None, key: str, names: Sequence[str], defaults: ArrayLike) -> NDArray[np.float64]:
    """Return a calib's value for each amp if it is positive, otherwise the amp's default."""
    values = np.array([calib.table.get(name, {}).get(key) if calib else None for name in names], dtype=np.float64)
    return np.where(np.isfinite(values) & (values > 0), values, defaults)


def find_measured_gains(amps: Sequence[Amp], ptc: CalibPlane | None) -> Gains:
    """Return the gains of a photon transfer curve, or else those of the camera's definition."""
    return read_per_amp(ptc, "gain", [amp.name for amp in amps], [amp.gain for amp in amps])


def find_gains_for_flat(amps: Sequence[Amp], flat: CalibPlane, measured: Gains) -> Gains:
    """Return the gains of an exposure that is divided by a flat.

    A flat contains the errors of the gains that it was made with, so any other ratios of gains would leave steps between
    the amplifiers. Their common factor follows the measured gains, unless the flat also evens out the detectors.
    """
    gains = _find_applied_gains(amps, flat, measured)
    return gains if flat.is_from_observatory else gains * quantiles.median(measured / gains)


def find_gain_change(amps: Sequence[Amp], calib: CalibPlane, gains: Gains) -> float:
    """Return the factor that converts the electrons of a bias or dark to those of an exposure with these gains."""
    return quantiles.median(gains / _find_applied_gains(amps, calib, gains))


def list_applied_gains(build: Frame) -> dict[str, dict[str, float]]:
    """Return the gains with which a master's inputs were calibrated, as a table for it."""
    amps = build.detector.amps
    gains = find_measured_gains(amps, build.calibs.get("ptc") if "ptc" in build.calib_ids else None)
    return {
        amp.name: {APPLIED_GAIN: float(gain)}
        for amp, gain in zip(amps, gains, strict=True)
        if amp.name not in build.excluded_amps
    }


def _find_applied_gains(amps: Sequence[Amp], calib: CalibPlane, in_use: Gains) -> Gains:
    """Builds and imports that record no gains had those of the definition. Any other calib is taken to fit those in use."""
    has_known_origin = calib.is_from_observatory or bool(calib.inputs)
    defaults = [amp.gain for amp in amps] if has_known_origin else in_use
    return read_per_amp(calib, APPLIED_GAIN, [amp.name for amp in amps], defaults)
