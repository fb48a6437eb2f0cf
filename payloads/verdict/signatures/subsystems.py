"""The signatures of the rotator, the hexapods and the active optics: which part of the telescope has spoiled the stars."""

import math
from dataclasses import replace

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.effective_time import measure_time_factors
from payloads.verdict.features.models import ActiveOptics, Estimate, TelescopeState
from payloads.verdict.formatting import format_arcsec
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, make_evidence, register_signature_test
from payloads.verdict.star_shapes import has_doubles, has_rings, has_trails

TRAVEL_TO_RMS = 0.4
"""Standard deviation of a position relative to its travel: 0.29 for a drift, and 0.5 for a jump in the middle."""
BLUR_PER_UM = 0.02
"""FWHM that a defocus adds in an f/1.2 beam [arcsec/um]."""
MIN_SUBSYSTEM_LOSS = 0.15
"""Minimum loss that is blamed on a subsystem. Hexapods and rotators always move a little."""


def _confirm_blur(comparison: BaselineComparison, blur_arcsec: float, *evidence: Evidence) -> Finding | None:
    """Return a finding for a blur that the telemetry predicts, as far as the stars show it."""
    features, budget, factors = comparison.features, comparison.budget, measure_time_factors(comparison)
    usual, psf = comparison.expected_fwhm, features.psf
    sharp_arcsec = min(psf.fwhm_arcsec.value if psf else math.inf, usual.value if usual else comparison.fwhm_limit)
    predicted = blur_arcsec**2 / (blur_arcsec**2 + sharp_arcsec**2)
    has_failed = psf is None or has_trails(features) or has_doubles(features) or has_rings(features)
    diagnosed = 1.0 - (budget.undiagnosed_fwhm / budget.total) ** 2 if budget else 0.0
    loss = min(predicted, max(float(has_failed), diagnosed, 1.0 - factors.blur * factors.core))
    if loss < MIN_SUBSYSTEM_LOSS:
        return None
    return Finding(
        variant="telemetry",
        values={"blur": format_arcsec(blur_arcsec)},
        evidence=evidence,
        loss=loss,
        size=Estimate(value=blur_arcsec),
        unit="″",
    )


def _convert_to_blur(rms_arcsec: float) -> float:
    """Return the contribution of a motion along one line to the FWHM."""
    return SIGMA_TO_FWHM * rms_arcsec / math.sqrt(2.0)


@register_signature_test(CauseKind.ROTATOR)
def find_rotator_fault(comparison: BaselineComparison) -> Finding | None:
    """Find arcs about the centre of the field, or a tracking error of the rotator that explains a blur."""
    sources, state = comparison.features.sources, comparison.features.telescope
    if sources and (arcs := sources.arcs):
        return Finding(
            variant="arcs",
            values={"angle": f"{arcs.angle_deg:.2g}°", "length": format_arcsec(arcs.length_arcsec)},
            evidence=(make_evidence("Length of the arcs at the edge of the field", arcs.length_arcsec, unit="″"),),
            loss=arcs.loss,
        )
    if state is None or not (rms := state.rotator_rms_arcsec):
        return None
    return _confirm_blur(
        comparison, _convert_to_blur(rms), make_evidence("Image motion from the rotator", rms, unit="″")
    )


@register_signature_test(CauseKind.HEXAPOD)
def find_hexapod_motion(comparison: BaselineComparison) -> Finding | None:
    """Find that a hexapod has shifted or defocused the image during the exposure."""
    state = comparison.features.telescope or TelescopeState()
    travels = {"camera": state.camera_hexapod_travel_arcsec or 0.0, "M2": state.m2_hexapod_travel_arcsec or 0.0}
    name, focus_um = max(travels, key=travels.__getitem__), state.hexapod_focus_travel_um or 0.0
    shift, defocus = _convert_to_blur(TRAVEL_TO_RMS * travels[name]), BLUR_PER_UM * TRAVEL_TO_RMS * focus_um
    if not shift + defocus:
        return None
    finding = _confirm_blur(
        comparison,
        math.hypot(shift, defocus),
        make_evidence(f"Image motion from the {name} hexapod", travels[name], unit="″"),
        make_evidence("Travel along the optical axis", focus_um, unit="µm", digits=0),
    )
    hexapod = f"the {name} hexapod" if shift > defocus else "a hexapod"
    return finding and replace(finding, values=finding.values | {"hexapod": hexapod})


@register_signature_test(CauseKind.ACTIVE_OPTICS)
def find_open_loop(comparison: BaselineComparison) -> Finding | None:
    """Find a blur from the optics while the loop that would correct it is open."""
    features, budget = comparison.features, comparison.budget
    loop = features.telescope.active_optics if features.telescope else None
    if loop in {None, ActiveOptics.CLOSED} or features.setup.is_defocused or comparison.is_defocus_declared:
        return None
    fitted = sum(budget.fraction(part) for part in (budget.focus, budget.tilt, budget.aberrations)) if budget else 0.0
    loss = min(max(fitted, float(has_rings(features))), 1.0)
    evidence = Evidence(what="Loop of the active optics", value=str(loop))
    return Finding(variant=str(loop), evidence=(evidence,), loss=loss) if loss >= MIN_SUBSYSTEM_LOSS else None
