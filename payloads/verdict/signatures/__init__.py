"""Tests for the signature (the symptoms) of each cause: one function for each row of `payloads.verdict.causes`.

A function tests only the evidence for its cause. If two causes look alike, `payloads.verdict.diagnose` decides.
"""

from payloads.verdict.signatures import background, camera, flux, focus, motion, shape, subsystems, trends
from payloads.verdict.signatures.finding import SIGNATURE_TESTS, Finding

__all__ = [
    "SIGNATURE_TESTS",
    "Finding",
    "background",
    "camera",
    "flux",
    "focus",
    "motion",
    "shape",
    "subsystems",
    "trends",
]
