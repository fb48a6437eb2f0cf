"""The rules for causes that dim stars: cloud, obstructions, and a wrong filter."""

import math
from dataclasses import replace

from payloads.verdict.causes import CauseKind
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.grades import Factor
from payloads.verdict.models import Evidence
from payloads.verdict.rules.finding import Finding, find_region, make_evidence, rule
from payloads.verdict.signals import BaselineQuantity, Signals

THICK_CLOUD_MAG = 0.4
"""Extinction above which the observer is advised to slew to a clearer field."""
MIN_HALO_RATIO = 0.1
"""Minimum fraction of the lost flux that must appear in new halos around stars for the cause to be dew."""
MIN_CLOUDY_SKY_RATIO = 0.4
"""Background, relative to a clear sky, below which cloud is unlikely. It scatters the airglow, and absorbs little of it."""
MAX_OBSTRUCTED_TRANSPARENCY = 0.85
"""Transparency above which the background is too uncertain to tell an obstruction from cloud."""
MIN_WRONG_FILTER_MAG = 0.4
"""Minimum excess of flux that errors of the zero point and of stellar colours cannot explain."""
MIN_THROUGHPUT_DRIFT_MAG = 0.1


def _find_dimming(signals: Signals, extinction: Estimate | None) -> Finding | None:
    if extinction is None or extinction.value <= extinction.error:
        return None
    remaining = 10.0 ** (-0.8 * extinction.value)
    source = "the catalogue" if signals.light.has_catalogue else "the clearest exposures of this field"
    return Finding(
        "thick" if extinction.value > THICK_CLOUD_MAG else "thin",
        [make_evidence(f"Extinction, from {source}", extinction.value, extinction.error, "mag")],
        {"mag": extinction.value},
        loss=1.0 - remaining,
        loss_error=0.8 * math.log(10.0) * remaining * extinction.error,
        factors=[Factor.TRANSPARENCY],
        size=extinction,
        unit="mag",
    )


def _stands_out(signals: Signals, dimming: Finding) -> bool:
    return dimming.size is not None and signals.thresholds.stands_out(dimming.size)


@rule(CauseKind.CLOUDS)
def find_cloud(signals: Signals) -> Finding | None:
    """Find that stars are fainter than under a clear sky, in all of the field."""
    if signals.light.patchy_range:
        return None
    if signals.light.is_cloud_uneven and (dimming := _find_dimming(signals, signals.light.extinction)):
        return replace(dimming, variant="uneven", factors=[Factor.TRANSPARENCY, Factor.AREA])
    return _find_dimming(signals, signals.light.uniform_extinction)


@rule(CauseKind.PATCHY_CLOUDS)
def find_patchy_cloud(signals: Signals) -> Finding | None:
    """Find an extinction that varies across the field, while the background does not."""
    if (range_mag := signals.light.patchy_range) and (dimming := _find_dimming(signals, signals.light.extinction)):
        return dimming.as_variant("field", low=range_mag[0], high=range_mag[1])
    is_explained = signals.field.unlit_regions or signals.light.is_cloud_uneven
    return None if is_explained else find_region(signals, RegionKind.DIMMED, "region")


@rule(CauseKind.LIGHT_MISSING)
def find_loss_of_light(signals: Signals) -> Finding | None:
    """Find fainter stars with new halos, or with a background that is fainter too. Cloud rarely does either."""
    extinction, psf = signals.light.uniform_extinction, signals.features.psf
    if (state := signals.features.telescope) and state.vignetting:
        evidence = Evidence(what="Vignetting, from the header", value=state.vignetting.value)
        dimming = _find_dimming(signals, signals.light.extinction)
        is_lasting = state.is_vignetted_throughout and "dome" not in signals.setup.header_conflicts
        if dimming and _stands_out(signals, dimming) and (is_lasting or _is_sky_dimmed_too(signals)):
            return dimming.as_variant("vignetted", evidence)
        # The dome often touches the beam for a moment, so the header alone counts only if the loss is not measured.
        if extinction is None and RegionKind.SHADOW not in signals.field.regions:
            return Finding("reported", [evidence])
    if extinction is None or not (dimming := _find_dimming(signals, extinction)) or not _stands_out(signals, dimming):
        return None
    transparency = 10.0 ** (-0.4 * extinction.value)
    if psf and psf.halo and signals.field.is_even:  # An uneven background looks like halos.
        halo = signals.usual.deviation(BaselineQuantity.HALO, error=psf.halo.error)
        if halo.is_significant and halo.excess > MIN_HALO_RATIO * (1.0 / transparency - 1.0):
            return dimming.as_variant(
                "dew", make_evidence("Flux in the halos, relative to the cores", halo.value, halo.error)
            )
    if _is_sky_dimmed_too(signals):
        ratio = signals.light.sky_over_clear_sky
        return dimming.as_variant("obstruction", make_evidence("Background relative to the expected one", ratio))
    return None


def _is_sky_dimmed_too(signals: Signals) -> bool:
    """Return whether the background has faded with the stars, as it does behind an obstruction."""
    if (extinction := signals.light.uniform_extinction) is None:
        return False
    transparency = 10.0 ** (-0.4 * extinction.value)
    # In magnitudes, this is halfway between a cloud, which leaves the sky as it is, and an obstruction.
    max_ratio = max(math.sqrt(transparency), MIN_CLOUDY_SKY_RATIO)
    return bool(transparency <= MAX_OBSTRUCTED_TRANSPARENCY and signals.light.sky_over_clear_sky < max_ratio)


@rule(CauseKind.DARK_PART)
def find_shadow(signals: Signals) -> Finding | None:
    """Find a part of the field in which both stars and background are fainter."""
    deficit, dark_fraction = signals.sky.shadow
    loss = 1.0 - (1.0 - deficit) ** 2
    if finding := find_region(signals, RegionKind.SHADOW, "edge"):
        variant = "centre" if signals.field.regions[RegionKind.SHADOW].is_central else "edge"
        return replace(finding, variant=variant, loss=max(loss, finding.loss or 0.0))
    if signals.light.is_cloud_uneven:
        return None
    if loss or dark_fraction:
        evidence = make_evidence("Background that is missing", 100 * deficit, unit="%", digits=1)
        variant = "edge" if dark_fraction else "background"
        return Finding(variant, [evidence], {"extent": dark_fraction}, loss=loss, factors=[Factor.AREA])
    losses = {kind: signals.field.regions[kind].loss.value for kind in signals.field.unlit_regions}
    if losses and (finding := find_region(signals, max(losses, key=losses.__getitem__), "or_cloud")):
        return replace(finding, loss=sum(losses.values()))
    return None


@rule(CauseKind.FADED_STARS)
def find_faded_stars(signals: Signals) -> Finding | None:
    """Find that some stars have faded since an earlier exposure of the field, even if they form no region."""
    if (faded := signals.features.photometry.faded if signals.features.photometry else None) is None:
        return None
    if signals.focus.sweep is not None:  # Each position puts another part of a tilted field into focus.
        return None
    if not (deviation := signals.usual.deviation(BaselineQuantity.FADED, error=faded.loss.error)).is_significant:
        return None
    variant = "on_target" if faded.loss.value < deviation.value else "some"
    values = {"n": faded.n_faded, "total": faded.n_compared}
    evidence = Evidence(what="Stars that have faded", value=faded.n_faded)
    return Finding(variant, [evidence], values, loss=deviation.excess, loss_error=deviation.error)


@rule(CauseKind.WRONG_FILTER)
def find_wrong_filter(signals: Signals) -> Finding | None:
    """Find more flux than the filter transmits, or exactly the fluxes of the previous filter."""
    photometry, extinction = signals.features.photometry, signals.light.extinction
    if photometry is not None and (seen := photometry.same_as_filter) is not None:
        evidence = Evidence(what="Filter that gave the same fluxes", value=seen)
        return Finding("unchanged", [evidence], {"named": signals.setup.physical_filter, "seen": seen})
    if extinction is None or (excess_mag := -extinction.value) < MIN_WRONG_FILTER_MAG:
        return None
    evidence = make_evidence("Excess of flux", excess_mag, extinction.error, "mag")
    is_real = signals.thresholds.is_significant(excess_mag, extinction.error)
    return Finding("bright", [evidence], {"mag": excess_mag}) if is_real else None


@rule(CauseKind.UNNAMED_FILTER)
def find_unnamed_filter(signals: Signals) -> Finding | None:
    """Find that the stars are steadily fainter than in another night, and no header names a filter."""
    if not (step_mag := signals.light.filter_step_mag):
        return None
    evidence = make_evidence("Steady loss of light, relative to the field's brightest night", step_mag, unit="mag")
    return Finding("steady", [evidence], {"mag": step_mag}, size=Estimate(value=step_mag), unit="mag")


@rule(CauseKind.THROUGHPUT_DRIFT)
def find_throughput_drift(signals: Signals) -> Finding | None:
    """Find that the clear-sky zero point has declined. It is reported once a night for each filter."""
    decline_mag, since = signals.light.throughput_decline or (0.0, None)
    if decline_mag < MIN_THROUGHPUT_DRIFT_MAG:
        return None
    evidence = make_evidence("Decline of the clear-sky zero point", decline_mag, unit="mag")
    return Finding("months", [evidence], {"mag": decline_mag, "since": since})
