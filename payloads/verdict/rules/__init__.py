"""The rules: one function for each row of `payloads.verdict.causes`, which tests the signals for its symptoms.

A rule sees neither the history nor other rules. If two causes look alike, `payloads.verdict.precedence` decides.
"""

from payloads.verdict.rules import background, camera, flux, focus, motion, shape, stars, subsystems
from payloads.verdict.rules.finding import RULES, Finding

__all__ = ["RULES", "Finding", "background", "camera", "flux", "focus", "motion", "shape", "stars", "subsystems"]
