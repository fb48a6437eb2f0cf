"""Convert earlier features to the present pixel scale and gain, so that correcting either does not look like a fault."""

import math
from typing import TypeVar

from payloads.verdict.features.models import CATALOGUE_SYSTEM, Estimate, Features, StoredRecord, Units

RecordT = TypeVar("RecordT", bound=StoredRecord)


def find_ratio(present: float | None, earlier: float | None) -> float:
    """Return the ratio of two pixel scales or gains; 1 if either is unknown."""
    return present / earlier if present and earlier else 1.0


def find_factors(earlier: Units, present: Units) -> tuple[float, float]:
    """Return the factors that convert earlier angles and charges. Each readout mode has its own gain."""
    gain = earlier.gain if earlier.readout_mode == present.readout_mode else None
    return find_ratio(present.pixel_arcsec, earlier.pixel_arcsec), find_ratio(present.gain, gain)


def convert_features(record: Features, units: Units) -> Features:
    """Return the features as they would have been measured with another pixel scale and gain."""
    angle, charge = find_factors(record.setup.units, units)
    if angle == charge == 1.0:
        return record
    psf, sky, photometry = record.psf, record.background, record.photometry
    if psf is not None:
        budget = _scale(psf.budget, angle, "total", "remainder", "motion", "focus", "tilt", "aberrations")
        psf = _scale(psf.model_copy(update={"budget": budget}), angle, "fwhm_arcsec")
    if sky is not None:
        structure = _scale(sky.structure, charge, "floor_e", "excess_e", "ceiling_e")
        sky = _scale(sky.model_copy(update={"structure": structure}), charge, "level_e", "noise_e")
    # Fluxes relative to an earlier exposure do not depend on the gain, because the stars are compared at equal gains.
    if photometry is not None and photometry.system == CATALOGUE_SYSTEM:
        dimming = Estimate(
            value=photometry.dimming_mag.value - 2.5 * math.log10(charge), error=photometry.dimming_mag.error
        )
        photometry = photometry.model_copy(update={"dimming_mag": dimming})
    sources = _scale(record.sources, angle, "ring_diameter_arcsec")
    return record.model_copy(update={"psf": psf, "background": sky, "photometry": photometry, "sources": sources})


def _scale(record: RecordT | None, factor: float, *names: str) -> RecordT | None:
    def scale(value: Estimate | float | None) -> Estimate | float | None:
        if isinstance(value, Estimate):
            return Estimate(value=factor * value.value, error=factor * value.error)
        return value and factor * value

    return record and record.model_copy(update={name: scale(getattr(record, name)) for name in names})
