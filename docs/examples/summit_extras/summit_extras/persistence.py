"""Measure the charge that the saturated stars of the previous exposure have left behind."""

import numpy as np
from pydantic import Field

from payloads.mask import SAT
from payloads.plugin import Frame, PayloadConfig


class Persistence:
    """The level of the pixels that were saturated in the previous exposure, above that of the others."""

    name, version = "persistence", "1"

    class Config(PayloadConfig):
        """The settings that a pipeline can change."""

        min_pixels: int = Field(default=20, ge=1, description="Number of saturated pixels that a value needs.")

    def __init__(self, config: Config) -> None:
        self.config = config

    def run(self, frame: Frame) -> dict[str, float | None]:
        """Return the persistence; None for the first exposure of a night, or after one without saturated stars."""
        if not frame.inputs:
            return {"persistence_electron": None}
        previous = frame.inputs[0]()

        is_clean = frame.mask == 0
        was_saturated = (previous.mask & SAT != 0) & is_clean
        if was_saturated.sum() < self.config.min_pixels:
            return {"persistence_electron": None}
        excess = np.median(frame.image[was_saturated]) - np.median(frame.image[is_clean])
        return {"persistence_electron": frame.gain * float(excess)}
