"""The rules for stars that are missing, or that are not the known ones."""

from payloads.quality.area_grid import MIN_STARS_PER_AREA
from payloads.verdict.causes import CauseKind
from payloads.verdict.estimators import MAX_GOOD_FWHM_RATIO
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.image_kinds import is_lit_like_flat
from payloads.verdict.models import Evidence
from payloads.verdict.rules.finding import Finding, find_region, make_evidence, rule
from payloads.verdict.signals import BaselineQuantity, Signals
from payloads.verdict.star_shapes import MIN_DISPLACED_FRACTION, has_flat_tops, has_trails, measure_displaced_fraction

CLOSED_SKY_RATIO = 0.2
"""Background, relative to a dark sky, below which no sky light arrives."""
MIN_SHAPELESS_SOURCE_RATIO = 0.8
"""Fraction of the usual detections that shows that the stars are there, although none can be measured."""
MIN_OFFSET_ARCSEC, OFFSET_FRACTION, FAR_OFFSET_FRACTION = 30.0, 0.1, 0.3
"""Minimum pointing offset that is reported, absolute and as a fraction of the field, and the fraction that is a failure."""


def _count_stars(signals: Signals, variant: str, **values: object) -> Finding:
    sources, sky = signals.features.sources, signals.features.background
    evidence = [
        Evidence(what="Stars with a measured PSF", value=sources.n_stars if sources else 0),
        Evidence(what="All detections", value=sources.n_sources if sources else 0),
    ]
    evidence += [make_evidence("Background per pixel", sky.level_e, unit="e⁻", digits=1)] if sky else []
    return Finding(variant, evidence, values)


@rule(CauseKind.STARS_MISSING)
def find_missing_stars(signals: Signals) -> Finding | None:
    """Find that known stars are absent from a part of the field, or that too few are left to recognise it."""
    sources, counts = signals.features.sources, signals.counts
    has_only_remains = counts.has_lost_light and not counts.is_starless and signals.light.extinction is None
    # A count also changes with the measurement. It is the last resort, if too few stars match to look for each known one.
    is_compared = signals.light.extinction is not None and sources is not None and sources.n_stars >= MIN_STARS_PER_AREA
    if has_only_remains or (not is_compared and counts.has_lost_most_stars):
        return _count_stars(signals, "field")
    if sources is None or sources.is_recognised or signals.light.extinction or not counts.has_enough_ccds:
        return find_region(signals, RegionKind.STARLESS, "region")
    return _count_stars(signals, "field") if counts.has_too_few_to_recognise else None


@rule(CauseKind.LOOKS_LIKE_FLAT)
def find_flat(signals: Signals) -> Finding | None:
    """Find a bright image in a series of flats, at a pointing where no stars were seen before."""
    features, counts = signals.features, signals.counts
    sky, sources = features.background, features.sources
    if sky is None or sources is None or features.has_certain_stars or counts.n_usual or sources.n_known:
        return None
    is_flat = counts.is_in_series_of_flats and is_lit_like_flat(features)
    is_flat = is_flat and counts.has_enough_ccds and not counts.continues_series
    return _count_stars(signals, "flat", level=sky.level_e) if is_flat else None


@rule(CauseKind.NO_STAR_FIELD)
def find_other_scene(signals: Signals) -> Finding | None:
    """Find misshapen sources that may be no stars, and for which the mount or the focus would otherwise be blamed."""
    features, blur = signals.features, signals.blur
    if features.sources is None or features.spectrum or signals.setup.is_defocused or signals.is_motion_declared:
        return None

    ellipticity = features.psf.ellipticity if features.psf else None
    is_elongated = ellipticity is not None and ellipticity.value > BaselineQuantity.ELLIPTICITY.value.maximum
    is_smeared = has_trails(features) or measure_displaced_fraction(features) >= MIN_DISPLACED_FRACTION
    is_wide = has_flat_tops(features) or blur.is_extreme or blur.ratio > MAX_GOOD_FWHM_RATIO

    # A single round source on an even sky is nearly always a star.
    is_misshapen = is_elongated or is_smeared or (is_wide and signals.counts.has_scenery)
    return _count_stars(signals, "other") if is_misshapen and not signals.counts.is_star_field else None


@rule(CauseKind.COVER_CLOSED)
def find_closed_cover(signals: Signals) -> Finding | None:
    """Find an exposure without stars whose background is far below that of a dark sky, or of the last exposures."""
    state = signals.features.telescope
    if signals.counts.is_starless and signals.setup.is_said_closed and state and state.is_vignetted_throughout:
        return _count_stars(signals, "dome")
    is_dark = signals.counts.is_starless and signals.sky.ratio < CLOSED_SKY_RATIO
    is_camera_working = signals.field.working_fraction >= 0.5  # Dead amplifiers show no sky either.
    is_closed = is_dark and is_camera_working and (signals.counts.are_stars_expected or signals.setup.is_defocused)
    return _count_stars(signals, "dark") if is_closed else None


@rule(CauseKind.NO_STARS)
def find_no_stars(signals: Signals) -> Finding | None:
    """Find an exposure without stars although it must show some."""
    sources, counts, setup = signals.features.sources, signals.counts, signals.setup
    if sources is None or not (counts.is_starless and counts.has_enough_ccds):
        return None
    is_spectrum = signals.features.is_spectrum or signals.features.spectrum is not None
    if (counts.are_stars_expected or is_spectrum) and signals.light.is_hidden_by_cloud:
        return _count_stars(signals, "cloud")
    if is_spectrum and signals.features.spectrum is None:  # Only the series shows it, and it may be of a lamp.
        return _count_stars(signals, "lost_spectrum")
    if is_spectrum and sources.n_sources and not sources.is_blank:
        return Finding("faint_spectrum", [Evidence(what="First order", value="hardly above the noise")])
    if is_spectrum:
        return Finding("spectrum", [Evidence(what="First order", value="not found")])
    if counts.are_stars_expected:
        return _count_stars(signals, "shapeless" if counts.source_ratio >= MIN_SHAPELESS_SOURCE_RATIO else "empty")
    may_be_blank = setup.is_defocused or setup.image_type == "unknown"  # The latter may be a dark.
    return (
        _count_stars(signals, "blank", time=setup.exposure_time_s or 0.0)
        if sources.is_blank and not may_be_blank
        else None
    )


@rule(CauseKind.WRONG_FIELD)
def find_pointing_error(signals: Signals) -> Finding | None:
    """Find stars that are not the known ones, or that are offset by a large fraction of the field."""
    if (sources := signals.features.sources) is None:
        return None
    if signals.features.spectrum and signals.features.spectrum.is_cut_off:
        return Finding("cut_off", [Evidence(what="First order", value="cut off")])
    if sources.is_recognised is False and signals.features.spectrum:
        distance = sources.pointing_offset_arcsec or 0.0
        return Finding(
            "spectrum", [make_evidence("Distance from the target", distance, unit="″")], {"offset": distance}
        )
    if sources.is_recognised is False:
        # Without a catalogue, an unrecognised exposure starts a new photometric system.
        variant = "changed" if signals.features.photometry and not signals.light.has_catalogue else "unknown"
        return Finding(variant, [Evidence(what="Known stars that are not found", value=sources.n_known)])
    offset = sources.pointing_offset_arcsec or 0.0
    if offset < MIN_OFFSET_ARCSEC or (fraction := offset / signals.setup.field_arcsec) < OFFSET_FRACTION:
        return None
    evidence = make_evidence("Offset from the header's coordinates", offset, unit="″", digits=1)
    variant = "far" if fraction > FAR_OFFSET_FRACTION else "offset"
    return Finding(variant, [evidence], {"offset": offset, "fraction": fraction}, loss=fraction, has_free_remedy=True)
