"""A payload that misbehaves on some raws, for nights with faults.

It is the first step of the pipelines that a fault names; `replay.recording.settings_of_night` adds it for one night. It
imitates failures of science code: it raises an error, dies of a signal, never returns, leaks memory, or is slow.
"""

import os
import signal
import threading
from pathlib import Path
from typing import ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.plugin import Frame, PayloadConfig
from rapid.errors import PayloadError
from replay.playing.faults import PayloadFault, draw_random

NAME = "misbehave"
HANG_S = 3600.0
"""Longer than any pipeline's time limit, which ends the payload first."""

_leaked: list[NDArray[np.uint8]] = []
"""Memory that this process has leaked."""


class PlannedFault(PayloadConfig):
    """A payload fault. ``place`` is its index among the night's faults, which seeds its random draws."""

    place: int
    fault: PayloadFault


class Misbehave:
    """Injects the configured faults into the raws that they name."""

    name: ClassVar[str] = NAME
    version: ClassVar[str] = "1"

    class Config(PayloadConfig):
        """The faults to inject. For each raw, only the first matching fault is applied."""

        faults: tuple[PlannedFault, ...]
        seed: int = 1
        folder: str = Field(description="Folder in which all workers count the attempts.")

    def __init__(self, config: "Misbehave.Config") -> None:
        self.config = config

    def run(self, frame: Frame) -> None:
        """Misbehave, or do nothing."""
        exposure, detector = frame.info.exposure_id, frame.detector.name
        for planned in self.config.faults:
            fault = planned.fault
            if not fault.affects_raw(exposure, detector):
                continue
            if draw_random(self.config.seed, planned.place, exposure, detector) >= fault.probability:
                continue
            if fault.times and self._count_attempt(planned.place, exposure, detector) > fault.times:
                continue
            self._inject(fault, exposure, detector)
            return

    def _count_attempt(self, index: int, exposure: int, detector: str) -> int:
        """Count an attempt, and return its number."""
        folder = Path(self.config.folder)
        folder.mkdir(parents=True, exist_ok=True)
        number = 0
        while True:
            number += 1
            try:
                (folder / f"{index}-{exposure}-{detector}-{number}").touch(exist_ok=False)
            except FileExistsError:
                continue  # created by an earlier attempt
            return number

    def _inject(self, fault: PayloadFault, exposure: int, detector: str) -> None:
        match fault.behaviour:
            case "fail":
                raise PayloadError(f"injected fault: the payload fails on {exposure} {detector}")
            case "die":
                os.kill(os.getpid(), signal.SIGKILL)
            case "hang":
                threading.Event().wait(HANG_S)
            case "slow":
                threading.Event().wait(fault.for_s)
            case "leak":
                _leaked.append(
                    np.ones(fault.leak_mb << 20, np.uint8)
                )  # filled with ones, so that the pages are really allocated
