"""Find dead, noisy and unstable amplifiers from the metrics of the payload ``isr``."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np

from payloads.isr.dead_amps import find_dead_amps

NOISY_READ_NOISE_RATIO, NOISY_READ_NOISE_E = 3.0, 15.0
"""Thresholds of a noisy amplifier: its read noise relative to the nominal one, and in electrons. It must exceed both."""
MIN_BIAS_JUMPS, MIN_BIAS_JUMP_ADU = 3, 10.0
"""Thresholds of an unstable bias: the number of jumps, or their size. Such jumps leave steps after overscan subtraction."""
METRICS = ("read_noise_electron", "image_median_electron", "n_bias_shifts", "bias_shift_adu")


@dataclass(frozen=True)
class AmpFaults:
    """Names of the faulty amplifiers, such as ``R22_S11 C00``, and the number that were checked."""

    dead: tuple[str, ...]
    noisy: tuple[str, ...]
    n_amps: int
    jumping: tuple[str, ...] = ()


def find_amp_faults(
    detectors: Mapping[str, Mapping[str, Mapping[str, Any]]],
    *,
    usual_noise_e: float,
    nominal_noise_e: Mapping[str, float] | None = None,
    is_level_known: bool = True,
) -> AmpFaults:
    """Find the faulty amplifiers.

    Parameters
    ----------
    detectors
        Metrics by detector name and amp name: ``read_noise_electron``, ``image_median_electron``, ``n_bias_shifts`` and
        ``bias_shift_adu``.
    usual_noise_e
        Read noise of a typical amplifier [electron].
    nominal_noise_e
        Nominal read noise by amplifier name. An amplifier that is known to be noisy is compared with this value.
    is_level_known
        Whether a level near zero means that there is no signal.
    """
    names = [f"{detector} {name}" for detector, amps in detectors.items() for name in amps]
    if not names:
        return AmpFaults((), (), 0)
    values = [amp.get(metric) for amps in detectors.values() for amp in amps.values() for metric in METRICS]
    noise_e, level_e, n_jumps, jump_adu = np.array(values, dtype=np.float64).reshape(-1, len(METRICS)).T
    dead = find_dead_amps(noise_e, np.where(is_level_known, level_e, np.nan), usual_noise_e=usual_noise_e)
    expected_noise_e = np.maximum([(nominal_noise_e or {}).get(name, 0.0) for name in names], usual_noise_e)
    with np.errstate(invalid="ignore"):
        noisy = ~dead & (noise_e > NOISY_READ_NOISE_RATIO * expected_noise_e) & (noise_e > NOISY_READ_NOISE_E)
        jumping = ~dead & ~noisy & ((n_jumps >= MIN_BIAS_JUMPS) | (np.abs(jump_adu) > MIN_BIAS_JUMP_ADU))
    name_array = np.array(names, dtype=object)
    return AmpFaults(
        dead=tuple(name_array[dead].tolist()),
        noisy=tuple(name_array[noisy].tolist()),
        jumping=tuple(name_array[jumping].tolist()),
        n_amps=len(names),
    )
