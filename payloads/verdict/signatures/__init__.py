"""The signatures of causes: one function for each row of `payloads.verdict.causes` that says whether the features show it.

A function looks only at its own evidence. Which cause wins when two look alike is decided by the table.
"""

from payloads.verdict.signatures import background, camera, flux, shape, trends
from payloads.verdict.signatures.finding import DETECTORS, Finding

__all__ = ["DETECTORS", "Finding", "background", "camera", "flux", "shape", "trends"]
