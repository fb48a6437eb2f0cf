"""Find amps without signal, with too much noise or with a jumping bias level, from the metrics of payload ``isr``."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np

from payloads.isr.dead_amps import find_dead
from payloads.verdict.advice import advise
from payloads.verdict.models import Cause, CauseKind, Evidence, cost_of

NOISY_FACTOR, NOISY_E = 3.0, 15.0
"""Limits of a noisy amp: read noise relative to all amps, and in electrons. Beyond both it is visible with any sky."""
N_JUMPS, JUMP_ADU = 3, 10.0
"""Number and size of bias jumps that leave steps in the image although each row's level is subtracted."""
MAX_NAMED = 3
METRICS = ("read_noise_electron", "image_median_electron", "n_bias_shifts", "bias_shift_adu")


@dataclass(frozen=True)
class AmpFaults:
    """Names of faulty amps, ``R22_S11 C00``, and the number of checked amps."""

    dead: tuple[str, ...]
    noisy: tuple[str, ...]
    n_amps: int
    jumping: tuple[str, ...] = ()

    @property
    def n_bad(self) -> int:
        """Number of unusable amps."""
        return len(self.dead) + len(self.noisy) + len(self.jumping)

    def n_bad_of(self, detector: str) -> int:
        """Return the number of a detector's unusable amps, by its name."""
        return sum(name.startswith(f"{detector} ") for name in (*self.dead, *self.noisy, *self.jumping))


def find_amp_faults(detectors: Mapping[str, Mapping[str, Mapping[str, Any]]], *, usual_noise_e: float) -> AmpFaults:
    """Find dead and noisy amps.

    Parameters
    ----------
    detectors
        Metrics by detector name and amp name: ``read_noise_electron``, ``image_median_electron``, ``n_bias_shifts`` and
        ``bias_shift_adu``.
    usual_noise_e
        Read noise of a normal amp [electron].
    """
    names, rows = [], []
    for detector, amps in detectors.items():
        for name, amp in amps.items():
            names.append(f"{detector} {name}")
            rows.append([amp.get(metric) for metric in METRICS])
    if not rows:
        return AmpFaults((), (), 0)
    noise, level, n_jumps, jump = np.array(rows, dtype=np.float64).T
    dead = find_dead(noise, level, usual_noise_e=usual_noise_e)
    with np.errstate(invalid="ignore"):
        noisy = ~dead & (noise > NOISY_FACTOR * usual_noise_e) & (noise > NOISY_E)
        jumping = ~dead & ~noisy & ((n_jumps >= N_JUMPS) | (np.abs(jump) > JUMP_ADU))
    named = np.array(names)
    return AmpFaults(
        dead=tuple(named[dead].tolist()),
        noisy=tuple(named[noisy].tolist()),
        jumping=tuple(named[jumping].tolist()),
        n_amps=len(rows),
    )


def causes_of_amps(faults: AmpFaults) -> list[Cause]:
    """Return faulty amps as causes, with the fraction of the measured focal plane that each affects."""
    causes = []
    for kind, amps, word in (
        (CauseKind.DEAD_AMPS, faults.dead, "without signal"),
        (CauseKind.NOISY_AMPS, faults.noisy, "with too much noise"),
        (CauseKind.UNSTABLE_BIAS, faults.jumping, "with a jumping bias"),
    ):
        if not amps:
            continue
        more = f" and {len(amps) - MAX_NAMED} more" if len(amps) > MAX_NAMED else ""
        causes.append(
            Cause(
                kind=kind,
                components=amps,
                size=round(len(amps) / faults.n_amps, 4),
                unit="",
                text=f"{len(amps)} amp{'s' if len(amps) > 1 else ''} {word}",
                advice=advise("read_out" if 2 * len(amps) > faults.n_amps else "amps"),
                evidence=(
                    Evidence(what="amps", value=", ".join(amps[:MAX_NAMED]) + more),
                    cost_of(len(amps) / faults.n_amps),
                ),
            )
        )
    return causes
