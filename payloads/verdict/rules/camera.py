"""The rules for faults of the camera and of its data."""

from dataclasses import replace
from statistics import mode

from payloads.verdict.causes import CauseKind
from payloads.verdict.features.detectors import MAX_SATURATED_FRACTION
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.formatting import format_names
from payloads.verdict.grades import Factor
from payloads.verdict.models import Evidence
from payloads.verdict.rules.finding import Finding, find_region, make_percentage, rule
from payloads.verdict.signals import Signals

MIN_DAYLIGHT_SUN_DEG = -12.0
"""Altitude of the sun above which the sky can saturate an exposure."""
MIN_NOISELESS_FRACTION = 0.9
"""Fraction of the amplifiers without read noise above which the whole readout has failed, not just a readout board."""


@rule(CauseKind.OVEREXPOSED)
def find_overexposure(signals: Signals) -> Finding | None:
    """Find that most pixels, or those of a part of the field, are saturated."""
    if (saturated := signals.features.electronics.saturated_fraction) > MAX_SATURATED_FRACTION:
        is_day = signals.sky.sun_altitude_deg > MIN_DAYLIGHT_SUN_DEG
        values = {"fraction": saturated, "altitude": signals.sky.sun_altitude_deg}
        return Finding("daylight" if is_day else "field", [make_percentage("Saturated pixels", saturated)], values)
    if (spectrum := signals.features.spectrum) and spectrum.is_saturated:
        evidence = make_percentage("Saturated rows of the first order", spectrum.saturated_fraction)
        return Finding("spectrum", [evidence], {"fraction": spectrum.saturated_fraction})
    return find_region(signals, RegionKind.SATURATED, "region")


@rule(CauseKind.READ_OUT_FAILED)
def find_readout_failure(signals: Signals) -> Finding | None:
    """Find raws without signal, a part of the field without it, or the pixels of an earlier exposure."""
    electronics = signals.features.electronics
    if electronics.silent_fraction >= MIN_NOISELESS_FRACTION and signals.features.psf is None:
        return Finding("empty", [make_percentage("Amplifiers without read noise", electronics.silent_fraction)])
    if electronics.has_swapped_parts:
        return Finding("swapped", [Evidence(what="Image", value="its parts do not join")])
    if (exposure_id := signals.field.repeated_exposure) is not None:
        return Finding("repeated", [Evidence(what="Exposure with identical measurements", value=str(exposure_id))])
    return find_region(signals, RegionKind.EMPTY, "region")


def _describe_components(variant: str, what: str, names: tuple[str, ...], total: int) -> Finding:
    fraction, values = len(names) / total, {"n": len(names), "total": total, "names": names}
    evidence = Evidence(what=what, value=format_names(names))
    size = Estimate(value=fraction)
    return Finding(variant, [evidence], values, loss=fraction, factors=[Factor.AREA], size=size, components=names)


def _find_faulty_amplifiers(signals: Signals, fault: str) -> Finding | None:
    """Find the amplifiers with a fault, the new ones first. Known faults are significant only if their loss is large."""
    if not (names := signals.field.faulty_amplifiers[fault]):
        return None
    known, total = signals.field.known_faulty_amplifiers, signals.features.electronics.n_amplifiers
    variant = "most" if 2 * len(names) > total else "one" if len(names) == 1 else "several"
    finding = _describe_components(variant, "Amplifiers", tuple(sorted(names, key=known.__contains__)), total)
    return replace(
        finding, is_significant=not known.issuperset(names) or len(names) / total >= signals.thresholds.min_loss
    )


@rule(CauseKind.DEAD_AMPS)
def find_dead_amplifiers(signals: Signals) -> Finding | None:
    """Find amplifiers without signal."""
    return _find_faulty_amplifiers(signals, "dead")


@rule(CauseKind.NOISY_AMPS)
def find_noisy_amplifiers(signals: Signals) -> Finding | None:
    """Find amplifiers with several times the nominal read noise."""
    return _find_faulty_amplifiers(signals, "noisy")


@rule(CauseKind.UNSTABLE_BIAS)
def find_unstable_amplifiers(signals: Signals) -> Finding | None:
    """Find amplifiers whose bias level jumps."""
    return _find_faulty_amplifiers(signals, "unstable")


@rule(CauseKind.CHANGED_GAIN)
def find_changed_gains(signals: Signals) -> Finding | None:
    """Find amplifiers whose signal and noise differ from those of the others by the same factor."""
    return _find_faulty_amplifiers(signals, "off_gain")


@rule(CauseKind.WRONG_PIXELS)
def find_wrong_pixels(signals: Signals) -> Finding | None:
    """Find CCDs that do not show their own part of the sky in this exposure."""
    electronics = signals.features.electronics
    if not (faults := electronics.wrong_pixels):
        return None
    return _describe_components(mode(faults.values()), "CCDs", tuple(sorted(faults)), electronics.n_expected)


@rule(CauseKind.MISSING_DETECTORS)
def find_missing_detectors(signals: Signals) -> Finding | None:
    """Find expected CCDs that have no result and will get none."""
    if not (electronics := signals.features.electronics).missing:
        return None
    return _describe_components(
        electronics.missing_reason or "not_read", "CCDs", electronics.missing, electronics.n_expected
    )


@rule(CauseKind.HEADER_CONFLICT)
def find_header_conflict(signals: Signals) -> Finding | None:
    """Find contradictions in the header. Each is reported once a night, with the first exposure that has it."""
    if not (conflicts := signals.setup.header_conflicts.values()):
        return None
    evidence = [Evidence(what="Contradiction", value=text) for text in conflicts]
    new = signals.field.new_header_conflicts
    return Finding("conflict", evidence, {"details": " ".join(new or conflicts).rstrip(".")}, is_significant=bool(new))


@rule(CauseKind.UNFIT_CALIB)
def find_unfit_calib(signals: Signals) -> Finding | None:
    """Find a calib that the instrument signature removal has refused, or that leaves the sky negative."""
    problem = signals.setup.calib_problem
    return None if problem is None else Finding("some", [Evidence(what="Calib", value=problem)], {"problem": problem})
