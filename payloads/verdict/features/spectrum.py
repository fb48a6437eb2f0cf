"""Build the features of a slitless spectrum. Its trace stands in for the stars, so that the same rules judge it."""

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from payloads.astrometry.catalogue import separation_deg
from payloads.measured import as_finite_float, get_number
from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.groups.photometry import Photometry
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.groups.spectrum import SpectrumFeatures
from payloads.verdict.features.groups.stars import Psf, SourceFeatures
from payloads.verdict.features.inputs import DetectorLike, ReferenceExposure, SummaryLike
from payloads.verdict.features.models import Features
from payloads.verdict.features.photometry import tie_to_reference
from payloads.verdict.features.psf import MIN_KURTOSIS_PX, STAR_SCATTER, find_smeared_detectors, measure_budget
from payloads.verdict.features.units import find_factors
from payloads.verdict.requirements import Requirements
from payloads.verdict.sky_model import predict_extinction_mag
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType

RATE = "spectrum_rate_e_per_s"
MIN_RELATIVE_ERROR = 0.02
"""Error of a bright trace's rate, width and kurtosis, which change along it."""
MAX_RELATIVE_ERROR = 0.07
"""Error of the rate beyond which a target's first spectrum counts as missing. A row then has a S/N of about 2."""
MAX_ACQUISITION_ERROR_ARCSEC = 30.0
"""Assumed distance by which the spectra of one target differ, after it is acquired again."""
MIN_OTHER_STAR_MAG = 0.25
"""Dimming from which a displaced spectrum is that of another star. Cloud leaves the brightest one where it was."""
MIN_LENGTH_RATIO = 0.7
"""Length, relative to the target's earlier spectrum, below which a displaced one has left the CCD."""


def extract_spectrum_features(
    summary: SummaryLike,
    camera: Camera,
    rows: Sequence[DetectorLike],
    requirements: Requirements,
    *,
    references: Iterable[ReferenceExposure] = (),
    **options: Any,
) -> Features:
    """Return the features of the brightest spectrum. The parameters are those of `extract_features`."""
    features = extract_features(summary, camera, rows, requirements, **options)
    measured = [row for row in rows if RATE in row.metrics]
    if not measured:  # The CCD has failed, or the result is from a release that measured no rate.
        return features

    row = max(measured, key=lambda row: row.metrics[RATE] or 0.0)
    spectrum = _read_spectrum(row.metrics)
    sources = SourceFeatures(n_sources=int(spectrum.is_found), n_stars=int(spectrum.is_found))
    changes = {
        "spectrum": spectrum,
        "sources": sources,
        "psf": None,
        "no_photometry_reason": "the rate of the spectrum could not be measured",
    }
    features = features.model_copy(update=changes)
    if not spectrum.is_found or spectrum.is_saturated or spectrum.is_cut_off:
        return features

    psf = _read_psf(row.metrics, spectrum, features.setup)
    if psf is not None:
        is_smeared = find_smeared_detectors(())
        budget = measure_budget(psf, summary.metrics, (), features.setup, camera, has_trails_or_doubles=is_smeared)
        features = features.model_copy(update={"psf": psf.model_copy(update={"budget": budget})})
    return features.model_copy(update=_compare_with_target(features, spectrum, references))


def _read_spectrum(metrics: Mapping[str, Any]) -> SpectrumFeatures:
    rate = as_finite_float(metrics[RATE]) or 0.0
    error = math.hypot(metrics.get("spectrum_rate_error_e_per_s") or 0.0, MIN_RELATIVE_ERROR * rate)
    return SpectrumFeatures(
        across_px=get_number(metrics, "spectrum_trace_px"),
        along_px=get_number(metrics, "spectrum_zero_order_px"),
        rate_e_s=Estimate(value=rate, error=error) if rate > 0 else None,
        saturated_fraction=get_number(metrics, "spectrum_saturated_fraction") or 0.0,
        length_px=metrics.get("spectrum_length_px") or 0.0,
        is_cut_off=metrics.get("spectrum_margin_px", math.inf) < (metrics.get("spectrum_fwhm_px") or 0.0),
    )


def _read_psf(metrics: Mapping[str, Any], spectrum: SpectrumFeatures, setup: ExposureSetup) -> Psf | None:
    fwhm = get_number(metrics, "psf_fwhm_arcsec")
    if not fwhm:
        return None

    rate = spectrum.rate_e_s
    error = rate.error / rate.value if rate else MIN_RELATIVE_ERROR
    fwhm_px = fwhm / setup.pixel_arcsec
    kurtosis = get_number(metrics, "spectrum_kurtosis")
    ellipticity = get_number(metrics, "spectrum_star_ellipticity")
    return Psf(
        fwhm_arcsec=Estimate(value=fwhm, error=round(error * fwhm, 5)),
        fwhm_px=round(fwhm_px, 3),
        kurtosis=Estimate(value=kurtosis, error=error * kurtosis) if kurtosis and fwhm_px >= MIN_KURTOSIS_PX else None,
        ellipticity=Estimate(value=ellipticity, error=STAR_SCATTER["ellipticity"]) if ellipticity else None,
    )


def _compare_with_target(
    features: Features, spectrum: SpectrumFeatures, references: Iterable[ReferenceExposure]
) -> dict[str, Any]:
    """Return the features that follow from the brightest earlier spectrum of the target, filter and grating."""
    setup = features.setup
    rate = spectrum.rate_e_s
    if rate is None:
        return {}

    candidates = [
        (earlier.rate_e_s.value * find_factors(reference.features.setup.units, setup.units)[1], earlier, reference)
        for reference in references
        if (earlier := reference.features.spectrum) and earlier.rate_e_s and _is_same_target(setup, reference)
    ]
    if not candidates and rate.error > MAX_RELATIVE_ERROR * rate.value:
        return {"psf": None, "sources": SourceFeatures(n_sources=1, n_stars=0)}
    if not candidates:
        return {
            "photometry": Photometry(system=features.exposure_id or -1, dimming_mag=Estimate(value=0.0)),
            "no_photometry_reason": "there is no earlier spectrum of this target with this filter and grating",
        }

    brightest_rate, brightest, reference = max(candidates, key=lambda candidate: candidate[0])
    dimming = Estimate(value=2.5 * math.log10(brightest_rate / rate.value), error=1.086 * rate.error / rate.value)
    offset_arcsec = setup.pixel_arcsec * min(spectrum.measure_distance_px(earlier) for _, earlier, _ in candidates)
    is_displaced = offset_arcsec > MAX_ACQUISITION_ERROR_ARCSEC
    is_unexpected = is_displaced and not _is_move_expected(features, [one.features for *_, one in candidates])
    if is_unexpected and dimming.value > MIN_OTHER_STAR_MAG + _predict_dimming_mag(setup, reference):
        return {
            "sources": SourceFeatures(
                n_sources=1, n_stars=1, is_recognised=False, pointing_offset_arcsec=offset_arcsec
            ),
            "no_photometry_reason": "the spectrum is not that of the target",
        }
    if is_displaced and spectrum.length_px < MIN_LENGTH_RATIO * brightest.length_px:
        return {"spectrum": spectrum.model_copy(update={"is_cut_off": True})}
    return {
        "photometry": tie_to_reference(dimming, reference, setup, features.psf),
        "no_photometry_reason": "it is the clearest spectrum of this target so far",
    }


def _is_move_expected(features: Features, earlier: Sequence[Features]) -> bool:
    """Return whether the headers explain a spectrum's new place. An acquisition shows it where the slew has left it."""
    if features.setup.image_type == ImageType.ACQ or all(one.setup.image_type == ImageType.ACQ for one in earlier):
        return True
    return any(_has_moved_with_pointing(features, one) for one in earlier)


def _has_moved_with_pointing(features: Features, earlier: Features) -> bool:
    setup, other = features.setup, earlier.setup
    if features.spectrum is None or earlier.spectrum is None:
        return False
    if setup.ra_deg is None or setup.dec_deg is None or other.ra_deg is None or other.dec_deg is None:
        return False

    commanded_arcsec = 3600.0 * float(separation_deg(setup.ra_deg, setup.dec_deg, other.ra_deg, other.dec_deg))
    measured_arcsec = setup.pixel_arcsec * features.spectrum.measure_distance_px(earlier.spectrum)
    return abs(measured_arcsec - commanded_arcsec) <= MAX_ACQUISITION_ERROR_ARCSEC


def _predict_dimming_mag(setup: ExposureSetup, reference: ReferenceExposure) -> float:
    """Return the dimming that the change of airmass explains."""
    earlier = reference.features.setup
    if not (setup.airmass and earlier.airmass):
        return 0.0
    return predict_extinction_mag(setup.wavelength_nm) * (setup.airmass - earlier.airmass)


def _is_same_target(setup: ExposureSetup, reference: ReferenceExposure) -> bool:
    """Return whether name and pointing agree. Nothing in the pixels would betray a stale name, or a neighbouring star."""
    other = reference.features.setup
    names = {"".join((name or "").split()).lower() for name in (setup.target, other.target)}
    return len(names) == 1 and setup.has_same_pointing(other)
