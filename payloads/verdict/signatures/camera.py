"""The signatures of faults of the camera and of its data."""

from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.features.models import Estimate, Features, RegionKind
from payloads.verdict.formatting import format_names, format_percent
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, find_region, make_evidence, register_signature_test

MAX_SATURATED_FRACTION = 0.5
"""Fraction of saturated pixels above which an exposure is overexposed. The brightest stars saturate a thousandth."""
MIN_NOISELESS_FRACTION = 0.9
"""Fraction of the amplifiers without read noise above which the whole readout has failed, not just a readout board."""


@register_signature_test(CauseKind.OVEREXPOSED)
def find_overexposure(comparison: BaselineComparison) -> Finding | None:
    """Find that most pixels, or those of a part of the field, are saturated."""
    saturated = comparison.features.electronics.saturated_fraction
    if saturated <= MAX_SATURATED_FRACTION:
        return find_region(comparison, RegionKind.SATURATED, "region", shows_loss=True)
    evidence = make_evidence("Saturated pixels", 100 * saturated, unit="%", digits=0)
    return Finding(values={"percent": format_percent(saturated)}, evidence=(evidence,))


@register_signature_test(CauseKind.READ_OUT_FAILED)
def find_readout_failure(comparison: BaselineComparison) -> Finding | None:
    """Find raws without signal, a part of the field without it, or the pixels of an earlier exposure."""
    features = comparison.features
    if (noiseless_fraction := features.electronics.silent_fraction) >= MIN_NOISELESS_FRACTION and features.psf is None:
        return Finding(
            evidence=(make_evidence("Amplifiers without read noise", 100 * noiseless_fraction, unit="%", digits=0),)
        )
    if features.electronics.has_swapped_parts:
        return Finding(variant="swapped", evidence=(Evidence(what="Image", value="its parts do not join"),))
    if (fingerprint := _fingerprint(features)) is not None:
        for record in comparison.select_earlier(comparison.comparable_exposures_tonight)[-3:]:
            if _fingerprint(record) == fingerprint:
                evidence = Evidence(what="Exposure with identical measurements", value=str(record.exposure_id))
                return Finding(variant="repeated", evidence=(evidence,))
    return find_region(comparison, RegionKind.EMPTY, "region", shows_loss=True)


def _fingerprint(features: Features) -> tuple[float, ...] | None:
    """Return numbers that are all exactly equal only for the same pixels."""
    sky, psf = features.background, features.psf
    if sky is None or not sky.noise_e or psf is None or psf.ellipticity is None:
        return None
    return sky.level_e, sky.noise_e, psf.fwhm_arcsec.value, psf.ellipticity.value


def _find_faulty_amplifiers(comparison: BaselineComparison, fault: str) -> Finding | None:
    """Find the amplifiers with a fault, the new ones first. Known faults are significant only if their loss is large."""
    names = sorted(comparison.faulty_amplifiers(fault), key=lambda name: name in comparison.known_faulty_amplifiers)
    if not names:
        return None
    fraction = len(names) / comparison.features.electronics.n_amplifiers
    return Finding(
        variant="most" if fraction > 0.5 else "one" if len(names) == 1 else "several",
        values={"n": str(len(names)), "names": format_names(names)},
        evidence=(Evidence(what="Amplifiers", value=format_names(names)),),
        loss=fraction,
        is_significant=names[0] not in comparison.known_faulty_amplifiers or fraction >= comparison.thresholds.min_loss,
        size=Estimate(value=fraction),
        components=tuple(names),
    )


@register_signature_test(CauseKind.DEAD_AMPS)
def find_dead_amplifiers(comparison: BaselineComparison) -> Finding | None:
    """Find amplifiers without signal."""
    return _find_faulty_amplifiers(comparison, "dead")


@register_signature_test(CauseKind.NOISY_AMPS)
def find_noisy_amplifiers(comparison: BaselineComparison) -> Finding | None:
    """Find amplifiers with several times the nominal read noise."""
    return _find_faulty_amplifiers(comparison, "noisy")


@register_signature_test(CauseKind.UNSTABLE_BIAS)
def find_unstable_amplifiers(comparison: BaselineComparison) -> Finding | None:
    """Find amplifiers whose bias level jumps."""
    return _find_faulty_amplifiers(comparison, "unstable")


@register_signature_test(CauseKind.MISSING_DETECTORS)
def find_missing_detectors(comparison: BaselineComparison) -> Finding | None:
    """Find expected CCDs that have no result and will get none."""
    electronics = comparison.features.electronics
    if not electronics.missing:
        return None
    fraction = len(electronics.missing) / electronics.n_expected
    return Finding(
        variant=electronics.missing_reason,
        values={"n": str(len(electronics.missing)), "total": str(electronics.n_expected)},
        evidence=(Evidence(what="CCDs", value=format_names(electronics.missing)),),
        loss=fraction,
        size=Estimate(value=fraction),
        components=electronics.missing,
    )


@register_signature_test(CauseKind.HEADER_CONFLICT)
def find_header_conflict(comparison: BaselineComparison) -> Finding | None:
    """Find contradictions in the header. Each is reported once a night, with the first exposure that has it."""
    conflicts = comparison.setup.header_conflicts
    if not conflicts:
        return None
    reported_codes = {
        code
        for record in comparison.select_earlier(comparison.history.tonight)
        for code in record.setup.header_conflicts
    }
    new_messages = [message for code, message in conflicts.items() if code not in reported_codes]
    return Finding(
        values={"details": " ".join(new_messages or conflicts.values()).rstrip(".")},
        evidence=[Evidence(what="Contradiction", value=message) for message in conflicts.values()],
        is_significant=bool(new_messages),
    )


@register_signature_test(CauseKind.UNFIT_CALIB)
def find_unfit_calib(comparison: BaselineComparison) -> Finding | None:
    """Find a calib that the instrument signature removal has refused, or that leaves the sky negative."""
    if (problem := comparison.setup.calib_problem) is None:
        return None
    return Finding(values={"problem": problem}, evidence=(Evidence(what="Calib", value=problem),))
