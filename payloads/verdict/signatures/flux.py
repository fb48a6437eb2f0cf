"""The signatures of causes that dim or hide stars: cloud, obstructions, and a wrong field or filter."""

import math
import statistics
from dataclasses import replace

from payloads.verdict.baselines import MIN_BASELINE_EXPOSURES, BaselineQuantity
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.effective_time import measure_effective_time
from payloads.verdict.expected_background import compare_with_clear_exposures, predict_from_exposure
from payloads.verdict.features.models import CATALOGUE_SYSTEM, Estimate, Features, RegionKind
from payloads.verdict.formatting import format_arcsec, format_mag, format_percent
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, find_region, make_evidence, register_signature_test
from payloads.verdict.star_shapes import has_rings

THICK_CLOUD_MAG = 0.4
"""Extinction above which the observer is advised to slew to a clearer field."""
MIN_PATCHY_RANGE_MAG, MIN_PATCHY_RATIO = 0.3, 0.3
"""Minimum range of the extinction across a mosaic, absolute and relative to the median. Vignetting causes less."""
MIN_HALO_RATIO = 0.1
"""Minimum fraction of the lost flux that must appear in new halos around stars for the cause to be dew."""
MIN_CLOUDY_SKY_RATIO = 0.4
"""Background, relative to a clear sky, below which cloud is unlikely. It scatters the airglow, and absorbs little of it."""
MIN_WRONG_FILTER_MAG = 0.4
"""Minimum excess of flux that errors of the zero point and of stellar colours cannot explain."""
MIN_EXPECTED_STARS = 8
"""Number of stars that an exposure must be expected to show before their absence is a fault."""
LOST_STAR_FRACTION, MAX_REMAINING_STARS = 0.4, 12
"""Stars count as missing from an unrecognised field if fewer than this fraction of the expected ones, and fewer than
this number, are found."""
MIN_LOST_STAR_SIGMA = 2.4
"""Minimum number of stars that are missing from a recognised field, in units of the counting error of the expected ones."""
UNMATCHED_STAR_FRACTION = 0.5
"""Stars count as missing from a field that does not match the catalogue if fewer than this fraction of the usual number
are found."""
MIN_RESULT_FRACTION = 1 / 3
"""Minimum fraction of the CCDs that must have a result before missing stars count."""
CLOSED_SKY_RATIO = 0.2
"""Background, relative to a dark sky, below which no sky light arrives."""
FLAT_LEVEL_E, FLAT_SIGNAL_TO_NOISE = 4000.0, 20.0
"""Minimum level of a flat, absolute and relative to the scatter of its pixels."""
MAX_FLAT_DETECTIONS = 30
"""Number of detections per CCD above which an image shows more than the dust and defects of a flat."""
MIN_OFFSET_ARCSEC, OFFSET_FRACTION, FAR_OFFSET_FRACTION = 30.0, 0.1, 0.3
"""Minimum pointing offset that is reported, absolute and as a fraction of the field, and the fraction that is a failure."""


def _find_dimming(comparison: BaselineComparison, extinction: Estimate | None, *evidence: Evidence) -> Finding | None:
    if extinction is None or extinction.value <= extinction.error:
        return None
    transparency = 10.0 ** (-0.4 * extinction.value)
    relative_error = 0.4 * math.log(10.0) * extinction.error
    photometry = comparison.features.photometry
    source = (
        "the catalogue"
        if photometry and photometry.system == CATALOGUE_SYSTEM
        else "the clearest exposures of this field"
    )
    return Finding(
        values={"mag": format_mag(extinction.value)},
        evidence=(make_evidence(f"Extinction, from {source}", extinction.value, extinction.error, "mag"), *evidence),
        loss=1.0 - transparency**2,
        loss_error=2 * transparency**2 * relative_error,
        is_significant=comparison.is_significant(extinction.value, extinction.error),
        size=extinction,
        unit="mag",
    )


def _is_patchy(comparison: BaselineComparison) -> bool:
    extinction, photometry = comparison.extinction, comparison.features.photometry
    if extinction is None or photometry is None or RegionKind.SHADOW in comparison.regions:
        return False
    spread = photometry.range_mag[1] - photometry.range_mag[0]
    is_dimmed = comparison.is_significant(extinction.value, extinction.error)
    return is_dimmed and spread > max(MIN_PATCHY_RANGE_MAG, MIN_PATCHY_RATIO * extinction.value)


@register_signature_test(CauseKind.CLOUDS)
def find_cloud(comparison: BaselineComparison) -> Finding | None:
    """Find that stars are fainter than under a clear sky, evenly across the field."""
    finding = _find_dimming(comparison, comparison.uniform_extinction)
    if finding is None or finding.size is None or _is_patchy(comparison):
        return None
    return replace(finding, variant="thick" if finding.size.value > THICK_CLOUD_MAG else "thin")


@register_signature_test(CauseKind.PATCHY_CLOUDS)
def find_patchy_cloud(comparison: BaselineComparison) -> Finding | None:
    """Find an extinction that varies across the field, while the background does not."""
    finding, photometry = _find_dimming(comparison, comparison.extinction), comparison.features.photometry
    if finding is None or finding.size is None or photometry is None or not _is_patchy(comparison):
        return None if _find_shadow_or_cloud(comparison) else find_region(comparison, RegionKind.DIMMED, "region")
    low, high = (max(finding.size.value + offset, 0.0) for offset in photometry.range_mag)
    return replace(finding, variant="field", values={"low": f"{low:.1f}", "high": f"{high:.1f} mag"})


@register_signature_test(CauseKind.LIGHT_MISSING)
def find_loss_of_light(comparison: BaselineComparison) -> Finding | None:
    """Find fainter stars with new halos, or with a background that is fainter too. Cloud rarely does either."""
    extinction, psf = comparison.uniform_extinction, comparison.features.psf
    is_dimmed = extinction is not None and comparison.is_significant(extinction.value, extinction.error)
    if (state := comparison.features.telescope) and state.vignetting:
        evidence = Evidence(what="Vignetting, from the header", value=state.vignetting.value)
        finding = _find_dimming(comparison, comparison.extinction, evidence)
        if finding is not None and finding.is_significant:
            return replace(finding, variant="vignetted")
        # The dome often touches the beam for a moment, so the header alone counts only if the loss is not measured.
        if extinction is None and RegionKind.SHADOW not in comparison.regions:
            return Finding(variant="reported", evidence=(evidence,))
    if extinction is None or not is_dimmed:
        return None
    transparency = 10.0 ** (-0.4 * extinction.value)
    halo = comparison.deviation(BaselineQuantity.HALO, error=psf.halo.error) if psf and psf.halo else None
    has_even_background = comparison.regions.keys() <= {RegionKind.STREAK}  # An uneven background looks like halos.
    if (
        halo
        and has_even_background
        and halo.is_significant
        and halo.excess > MIN_HALO_RATIO * (1.0 / transparency - 1.0)
    ):
        evidence = make_evidence("Flux in the halos, relative to the cores", halo.value, halo.error)
        finding = _find_dimming(comparison, extinction, evidence)
        return finding and replace(finding, variant="dew")
    sky_ratio = _compare_with_clear_sky(comparison)
    if sky_ratio is None or sky_ratio >= max(transparency**0.7, MIN_CLOUDY_SKY_RATIO) or transparency > 0.85:
        return None
    finding = _find_dimming(comparison, extinction, make_evidence("Background relative to the expected one", sky_ratio))
    return finding and replace(finding, variant="obstruction")


def _compare_with_clear_sky(comparison: BaselineComparison) -> float | None:
    """Return the background relative to that of clear exposures, or else to a dark sky and the moon."""
    features, level = comparison.features, comparison.clear_sky_dimming_mag
    if level is None or features.photometry is None:
        return None
    clear = [
        record
        for record in (*comparison.comparable_exposures_tonight, *comparison.history.same_field)
        if record.photometry
        and record.photometry.system == features.photometry.system
        and record.photometry.dimming_mag.value < level.value + 3 * level.scatter
        and comparison.setup.corrections == record.setup.corrections
    ]
    ratio, sky = compare_with_clear_exposures(features, clear), features.background
    if ratio is None and sky and comparison.sky_over_dark_sky is not None:
        return comparison.sky_over_dark_sky / math.sqrt(sky.moon_ratio or 1.0)  # The moon's model may be far too high.
    return ratio


@register_signature_test(CauseKind.DARK_PART)
def find_shadow(comparison: BaselineComparison) -> Finding | None:
    """Find a part of the field in which both stars and background are fainter."""
    region, shadow = comparison.regions.get(RegionKind.SHADOW), comparison.background_shadow
    loss = 1.0 - (1.0 - shadow.deficit) ** 2
    if region is not None:
        finding = find_region(comparison, RegionKind.SHADOW, "centre" if region.is_central else "edge")
        return finding and replace(finding, loss=max(loss, region.loss.value))
    evidence = (make_evidence("Background that is missing", 100 * shadow.deficit, unit="%", digits=1),)
    if shadow.dark_fraction:
        return Finding(
            variant="edge", values={"percent": format_percent(shadow.dark_fraction)}, evidence=evidence, loss=loss
        )
    return Finding(variant="background", evidence=evidence, loss=loss) if loss else _find_shadow_or_cloud(comparison)


def _find_shadow_or_cloud(comparison: BaselineComparison) -> Finding | None:
    """Find a part of the field that has lost its starlight, where the background is too faint to show a shadow.

    The edge of a cloud crosses a small field within seconds, so a shadow is more likely.
    """
    sky, kinds = comparison.features.background, (RegionKind.DIMMED, RegionKind.STARLESS)
    findings = [finding for kind in kinds if (finding := find_region(comparison, kind, "or_cloud"))]
    if sky is None or (sky.shows_sky and not sky.includes_offset) or not any(item.field_location for item in findings):
        return None
    largest = max(findings, key=lambda finding: finding.loss or 0.0)
    return replace(largest, loss=sum(finding.loss or 0.0 for finding in findings))


@register_signature_test(CauseKind.STARS_MISSING)
def find_missing_stars(comparison: BaselineComparison) -> Finding | None:
    """Find that known stars are absent from a part of the field, or that too few are left to recognise it."""
    sources = comparison.features.sources
    if _has_lost_most_stars(comparison):
        return Finding(variant="field", evidence=_make_star_count_evidence(comparison))
    if (
        sources is None
        or sources.is_recognised
        or comparison.extinction is not None
        or _has_too_few_results(comparison)
    ):
        return find_region(comparison, RegionKind.STARLESS, "region", shows_loss=True)
    n_expected = min(sources.n_known, _count_usual_stars(comparison) or 0)
    has_too_few_stars = n_expected >= MIN_EXPECTED_STARS and sources.n_stars < min(
        MAX_REMAINING_STARS, LOST_STAR_FRACTION * n_expected
    )
    return (
        Finding(variant="field", evidence=_make_star_count_evidence(comparison))
        if has_too_few_stars or _lacks_catalogue_stars(comparison)
        else None
    )


def _has_lost_most_stars(comparison: BaselineComparison) -> bool:
    """Return whether most stars of the field are gone, beyond those that the expected and the excused losses hide."""
    features, sources = comparison.features, comparison.features.sources
    n_most = max((record.sources.n_star_like for record in comparison.identical_exposures if record.sources), default=0)
    if sources is None or sources.n_star_like >= LOST_STAR_FRACTION * n_most * features.electronics.n_results:
        return False  # No prediction is above the highest count.
    counts = {
        record.position: -record.sources.n_star_like
        / record.electronics.n_results
        * min(record.background.noise_e / math.sqrt(expected.variance), 1.0)
        for record in comparison.identical_exposures
        if record.sources
        and record.psf
        and record.background
        and record.background.noise_e
        and record.electronics.n_results
        if (expected := predict_from_exposure(features, record))
    }
    is_same_field = sources.is_recognised or features.setup.ra_deg is not None
    if features.psf is None or not is_same_field or len(counts) < MIN_BASELINE_EXPOSURES:
        return False
    # The number of stars grows roughly with the square root of the effective exposure time.
    n_per_ccd = -comparison.find_best_lasting(counts) * math.sqrt(measure_effective_time(comparison)[1])
    n_expected = n_per_ccd * features.electronics.n_results
    return sources.n_star_like < min(
        LOST_STAR_FRACTION * n_expected, n_expected - MIN_LOST_STAR_SIGMA * math.sqrt(n_expected)
    )


def _lacks_catalogue_stars(comparison: BaselineComparison) -> bool:
    """Return whether the catalogue does not match, and far fewer stars are detected than in exposures that matched it."""
    sources = comparison.features.sources
    fractions = [
        record.sources.n_star_like / record.sources.n_known
        for record in comparison.comparable_exposures_tonight
        if record.photometry
        and record.photometry.system == CATALOGUE_SYSTEM
        and record.sources
        and record.sources.n_known
        if comparison.setup.has_similar_exposure_time(record.setup)
    ]
    if sources is None or comparison.features.photometry is not None or len(fractions) < MIN_BASELINE_EXPOSURES:
        return False
    n_expected = statistics.median(fractions) * sources.n_known
    return n_expected >= 3 * MIN_EXPECTED_STARS and sources.n_star_like < UNMATCHED_STAR_FRACTION * n_expected


@register_signature_test(CauseKind.FADED_STARS)
def find_faded_stars(comparison: BaselineComparison) -> Finding | None:
    """Find that some stars have faded since an earlier exposure of the field, even if they form no region."""
    faded = comparison.features.photometry.faded if comparison.features.photometry else None
    if faded is None:
        return None
    is_on_target = faded.loss.value < (BaselineQuantity.FADED.value.read(comparison.features) or 0.0)
    deviation = comparison.deviation(BaselineQuantity.FADED, error=faded.loss.error)
    if deviation is None or not deviation.is_significant or deviation.excess < 0:
        return None
    return Finding(
        variant="on_target" if is_on_target else "some",
        values={"n": str(faded.n_faded), "total": str(faded.n_compared)},
        evidence=(Evidence(what="Stars that have faded", value=faded.n_faded),),
        loss=deviation.excess,
        loss_error=deviation.error,
    )


def _count_usual_stars(comparison: BaselineComparison) -> float | None:
    """Return the number of stars in this night's better exposures of the same field, filter and depth."""
    setup = comparison.setup
    counts = sorted(
        record.sources.n_stars
        for record in comparison.comparable_exposures_tonight
        if record.sources and setup.has_similar_exposure_time(record.setup) and setup.has_same_pointing(record.setup)
    )
    return counts[3 * len(counts) // 4] if counts else None


def _is_starless(features: Features) -> bool:
    sources = features.sources
    return (
        sources is not None
        and sources.n_stars < max(1.0, features.electronics.n_results / 10)
        and not has_rings(features)
    )


def _has_too_few_results(comparison: BaselineComparison) -> bool:
    electronics = comparison.features.electronics
    return electronics.n_results < MIN_RESULT_FRACTION * (
        electronics.n_results + electronics.n_pending + len(electronics.missing)
    )


def _expects_stars(comparison: BaselineComparison) -> bool:
    """Return whether the exposure must show stars: they are known here, or every recent field of this depth had many."""
    sources, sky, setup = comparison.features.sources, comparison.features.background, comparison.setup
    if setup.is_defocused or sources is None:
        return False
    if sources.n_known >= MIN_EXPECTED_STARS or (_count_usual_stars(comparison) or 0) >= MIN_EXPECTED_STARS / 2:
        return True
    if sky is not None and sky.dark_level_e is not None and sky.dark_level_e > 30.0:
        return True  # The exposure is long enough for a dark sky to register, so stars must too.
    similar = [item for item in comparison.comparable_exposures_tonight if setup.has_similar_exposure_time(item.setup)]
    # However few they are, stars that were found again and again are real.
    n_recognised = sum(
        bool(item.sources and item.sources.is_recognised) and setup.has_same_pointing(item.setup) for item in similar
    )
    counts = [item.sources.n_stars if item.sources else 0 for item in similar]
    return n_recognised >= MIN_BASELINE_EXPOSURES or statistics.median(counts or [0]) >= 3 * MIN_EXPECTED_STARS


def _make_star_count_evidence(comparison: BaselineComparison) -> list[Evidence]:
    sources, sky = comparison.features.sources, comparison.features.background
    evidence = [
        Evidence(what="Stars with a measured PSF", value=sources.n_stars if sources else 0),
        Evidence(what="All detections", value=sources.n_sources if sources else 0),
    ]
    return evidence + ([make_evidence("Background per pixel", sky.level_e, unit="e⁻", digits=1)] if sky else [])


def _continues_series(comparison: BaselineComparison) -> bool:
    """Return whether an earlier exposure of the night had stars, this filter and this length. Flats are timed otherwise."""
    earlier = comparison.select_earlier(comparison.comparable_exposures_tonight)
    return any(
        record.psf and comparison.setup.has_similar_exposure_time(record.setup, max_ratio=1.05) for record in earlier
    )


@register_signature_test(CauseKind.LOOKS_LIKE_FLAT)
def find_flat(comparison: BaselineComparison) -> Finding | None:
    """Find a bright, smooth image without stars, at a pointing where none were seen before."""
    sky, sources = comparison.features.background, comparison.features.sources
    if sky is None or sources is None or sources.n_stars or _count_usual_stars(comparison) or sources.n_known:
        return None
    if max(sources.ring_fraction, sources.trail_fraction, sources.displaced_fraction) > 0 or sky.level_e < FLAT_LEVEL_E:
        return None
    if sky.level_e < FLAT_SIGNAL_TO_NOISE * (sky.noise_e or 0.0) or _has_too_few_results(comparison):
        return None
    has_many_sources = sources.n_sources > MAX_FLAT_DETECTIONS * comparison.features.electronics.n_results
    if has_many_sources or _continues_series(comparison):
        return None
    return Finding(values={"level": f"{sky.level_e:,.0f} e⁻"}, evidence=_make_star_count_evidence(comparison))


@register_signature_test(CauseKind.COVER_CLOSED)
def find_closed_cover(comparison: BaselineComparison) -> Finding | None:
    """Find an exposure without stars whose background is far below that of a dark sky, or of the last exposures."""
    ratio = comparison.sky_ratio
    if not _is_starless(comparison.features) or ratio is None or ratio >= CLOSED_SKY_RATIO:
        return None
    # Dead amplifiers show no sky either.
    is_dark = (_expects_stars(comparison) or comparison.setup.is_defocused) and comparison.working_fraction >= 0.5
    return Finding(evidence=_make_star_count_evidence(comparison)) if is_dark else None


@register_signature_test(CauseKind.NO_STARS)
def find_no_stars(comparison: BaselineComparison) -> Finding | None:
    """Find an exposure without stars although it must show some."""
    sources = comparison.features.sources
    if sources is None or not _is_starless(comparison.features) or _has_too_few_results(comparison):
        return None
    if not _expects_stars(comparison):
        return _find_blank_exposure(comparison) if sources.is_blank else None
    earlier_source_counts = [
        record.sources.n_sources
        for record in comparison.recent_identical_exposures
        if record.sources and record.sources.n_stars
    ]
    has_sources = bool(earlier_source_counts) and sources.n_sources >= 0.8 * statistics.median(earlier_source_counts)
    return Finding(variant="shapeless" if has_sources else "empty", evidence=_make_star_count_evidence(comparison))


def _find_blank_exposure(comparison: BaselineComparison) -> Finding | None:
    """Report a blank exposure of an unknown field, unless it may be a dark or a flat, or is out of focus on purpose."""
    setup, time_s = comparison.setup, comparison.setup.exposure_time_s or 0.0
    if setup.is_defocused or setup.image_type == "unknown" or find_flat(comparison) is not None:
        return None
    return Finding(variant="blank", values={"time": f"{time_s:.0f} s"}, evidence=_make_star_count_evidence(comparison))


@register_signature_test(CauseKind.WRONG_FIELD)
def find_pointing_error(comparison: BaselineComparison) -> Finding | None:
    """Find stars that are not the known ones, or that are offset by a large fraction of the field."""
    sources = comparison.features.sources
    if sources is None:
        return None
    if sources.is_recognised is False:
        # Without a catalogue, an unrecognised exposure starts a new photometric system.
        photometry = comparison.features.photometry
        variant = "changed" if photometry is not None and photometry.system != CATALOGUE_SYSTEM else "unknown"
        evidence = Evidence(what="Known stars that are not found", value=sources.n_known)
        return Finding(variant=variant, evidence=(evidence,))
    offset = sources.pointing_offset_arcsec or 0.0
    fraction = offset / comparison.setup.field_arcsec
    if offset < MIN_OFFSET_ARCSEC or fraction < OFFSET_FRACTION:
        return None
    return Finding(
        variant="far" if fraction > FAR_OFFSET_FRACTION else "offset",
        values={"offset": format_arcsec(offset), "percent": format_percent(fraction)},
        evidence=(make_evidence("Offset from the header's coordinates", offset, unit="″", digits=1),),
        loss=fraction,
    )


@register_signature_test(CauseKind.WRONG_FILTER)
def find_wrong_filter(comparison: BaselineComparison) -> Finding | None:
    """Find more flux than the filter transmits, or exactly the fluxes of the previous filter."""
    photometry, extinction = comparison.features.photometry, comparison.extinction
    if photometry is not None and photometry.same_as_filter is not None:
        return Finding(
            variant="unchanged",
            values={"named": comparison.setup.physical_filter, "seen": photometry.same_as_filter},
            evidence=(Evidence(what="Filter that gave the same fluxes", value=photometry.same_as_filter),),
        )
    if extinction is None or -extinction.value < max(MIN_WRONG_FILTER_MAG, 3 * extinction.error):
        return None
    evidence = make_evidence("Excess of flux", -extinction.value, extinction.error, "mag")
    return Finding(variant="bright", values={"mag": format_mag(-extinction.value)}, evidence=(evidence,))
