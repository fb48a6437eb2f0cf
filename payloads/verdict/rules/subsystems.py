"""The rules for the rotator, the hexapods and the active optics: which part of the telescope has spoiled the stars."""

import math
from dataclasses import replace

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.verdict.causes import CauseKind
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.telescope import ActiveOptics
from payloads.verdict.grades import Factor
from payloads.verdict.models import Evidence
from payloads.verdict.rules.blurs import describe_blur
from payloads.verdict.rules.finding import Finding, make_evidence, rule
from payloads.verdict.signals import Signals
from payloads.verdict.star_shapes import has_doubles, has_rings, has_trails

TRAVEL_TO_RMS = 0.4
"""Standard deviation of a position relative to its travel: 0.29 for a drift, and 0.5 for a jump in the middle."""
RMS_TO_BLUR = SIGMA_TO_FWHM / math.sqrt(2.0)
"""Contribution to the FWHM of a motion along one line, relative to its standard deviation."""
BLUR_PER_UM = 0.02
"""FWHM that a defocus adds in an f/1.2 beam [arcsec/um]."""
MIN_SUBSYSTEM_LOSS = 0.15
"""Minimum loss that is blamed on a subsystem. Hexapods and rotators always move a little."""


def _confirm_blur(signals: Signals, blur: float, *evidence: Evidence, **values: object) -> Finding | None:
    """Return a finding for a blur that the telemetry predicts, as far as the stars show it."""
    features, budget, usual = signals.features, signals.blur.budget, signals.blur.expected_fwhm
    sharp = min(usual.value if usual else signals.blur.limit, signals.blur.fwhm)
    has_failed = features.psf is None or has_trails(features) or has_doubles(features) or has_rings(features)
    diagnosed = 1.0 - (budget.undiagnosed_fwhm / budget.total) ** 2 if budget else 0.0
    shown = 1.0 if has_failed else max(diagnosed, 1.0 - signals.factors[Factor.BLUR] * signals.factors[Factor.CORE])
    if (loss := min(blur**2 / (blur**2 + sharp**2), shown)) < MIN_SUBSYSTEM_LOSS:
        return None
    finding = describe_blur("telemetry", loss, *evidence, size=Estimate(value=blur), blur=blur)
    return replace(finding.as_variant("telemetry", **values), factors=[Factor.BLUR, Factor.CORE])


@rule(CauseKind.ROTATOR)
def find_rotator_fault(signals: Signals) -> Finding | None:
    """Find arcs about the centre of the field, or a tracking error of the rotator that explains a blur."""
    sources, state = signals.features.sources, signals.features.telescope
    if sources and (arcs := sources.arcs):
        evidence = make_evidence("Length of the arcs at the edge of the field", arcs.length_arcsec, unit="″")
        return describe_blur("arcs", arcs.loss, evidence, angle=arcs.angle_deg, length=arcs.length_arcsec)
    if state is None or not (rms := state.rotator_rms_arcsec):
        return None
    return _confirm_blur(signals, RMS_TO_BLUR * rms, make_evidence("Image motion from the rotator", rms, unit="″"))


@rule(CauseKind.HEXAPOD)
def find_hexapod_motion(signals: Signals) -> Finding | None:
    """Find that a hexapod has shifted or defocused the image during the exposure."""
    if (state := signals.features.telescope) is None:
        return None
    travels = {"camera": state.camera_hexapod_travel_arcsec or 0.0, "M2": state.m2_hexapod_travel_arcsec or 0.0}
    name, focus_um = max(travels, key=travels.__getitem__), state.hexapod_focus_travel_um or 0.0
    shift, defocus = RMS_TO_BLUR * TRAVEL_TO_RMS * travels[name], BLUR_PER_UM * TRAVEL_TO_RMS * focus_um
    if not shift + defocus:
        return None
    lateral = make_evidence(f"Image motion from the {name} hexapod", travels[name], unit="″")
    axial = make_evidence("Travel along the optical axis", focus_um, unit="µm", digits=0)
    hexapod = f"the {name} hexapod" if shift > defocus else "a hexapod"
    return _confirm_blur(signals, math.hypot(shift, defocus), lateral, axial, hexapod=hexapod)


@rule(CauseKind.ACTIVE_OPTICS)
def find_open_loop(signals: Signals) -> Finding | None:
    """Find a blur from the optics while the loop that would correct it is open."""
    features, budget = signals.features, signals.blur.budget
    loop = features.telescope.active_optics if features.telescope else None
    if loop in {None, ActiveOptics.CLOSED} or features.setup.is_defocused or signals.focus.is_declared:
        return None
    fitted = sum(budget.fraction(part) for part in (budget.focus, budget.tilt, budget.aberrations)) if budget else 0.0
    loss, evidence = 1.0 if has_rings(features) else fitted, Evidence(what="Loop of the active optics", value=str(loop))
    return describe_blur(str(loop), loss, evidence) if loss >= MIN_SUBSYSTEM_LOSS else None
