"""Convert earlier features to the present pixel scale and gain, so that correcting either does not look like a fault."""

import math
import statistics
from collections.abc import Container, Iterable
from typing import TypeVar

from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.record import Estimate, StoredRecord
from payloads.verdict.features.groups.setup import ExposureSetup, Units
from payloads.verdict.features.models import Features
from payloads.verdict.identity_cache import cache_by_identity
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout import GAIN_TOLERANCE, Optics, remove_optics
from rapid.definitions.camera.readout_modes import camera_in_mode

RecordT = TypeVar("RecordT", bound=StoredRecord)

MIN_REPRESENTATIVE_FRACTION = 0.9
"""Fraction of a camera's CCDs whose measured gains can stand for those of all."""


def find_ratio(present: float | None, earlier: float | None) -> float:
    """Return the ratio of two pixel scales or gains; 1 if either is unknown."""
    return present / earlier if present and earlier else 1.0


def find_factors(earlier: Units, present: Units) -> tuple[float, float]:
    """Return the factors that convert earlier angles and charges. Each readout mode has its own gain."""
    gain = earlier.gain if earlier.readout_mode == present.readout_mode else None
    return find_ratio(present.pixel_arcsec, earlier.pixel_arcsec), find_ratio(present.gain, gain)


def find_present_units(setup: ExposureSetup, camera: Camera) -> Units:
    """Return the pixel scale and the gain with which a camera's present definition would measure an exposure.

    A value stays as it was if it did not come from the definition: the scale of other optics, and the gain of another
    readout mode, of a photon transfer curve, or of a header that agrees with the definition.
    """
    units = setup.units
    if not Optics.from_mode_name(setup.readout_mode) or camera.readout.optics is None:
        units = units._replace(pixel_arcsec=camera.pixel_scale_arcsec)
    if units.gain is None or remove_optics(setup.readout_mode) or "ptc" in (setup.corrections or ()):
        return units
    gain = _find_nominal_gain(camera)
    is_unchanged = math.isclose(gain, units.gain, rel_tol=GAIN_TOLERANCE)
    return units if is_unchanged else units._replace(gain=gain)


@cache_by_identity
def _find_nominal_gain(camera: Camera) -> float:
    return _find_median_gain(camera, camera.science_ids)


def _find_median_gain(camera: Camera, detectors: Iterable[int]) -> float:
    return statistics.median(amp.gain for number in detectors for amp in camera.by_id[number].amps)


def refer_gain_to_camera(
    gain: float, camera: Camera, detectors: Iterable[int], *, corrections: Container[str]
) -> float | None:
    """Convert the median gain of some CCDs to that of all, so that another choice of CCDs is not a corrected gain.

    Return None if the definition does not say how they compare, because its gains were not the ones applied.
    """
    processed = camera.science_ids.intersection(detectors)
    if not processed or processed == camera.science_ids:
        return gain

    defined_gain = _find_median_gain(camera, processed)
    if math.isclose(gain, defined_gain, rel_tol=GAIN_TOLERANCE) and "ptc" not in corrections:
        return _find_nominal_gain(camera)

    is_guess = any(amp.is_guess for number in processed for amp in camera.by_id[number].amps)
    is_representative = len(processed) >= MIN_REPRESENTATIVE_FRACTION * len(camera.science_ids)
    if (is_guess or "ptc" in corrections) and not is_representative:
        return None
    return gain * _find_nominal_gain(camera) / defined_gain


def with_gain_of_camera(record: Features, camera: Camera, detectors: Iterable[int]) -> Features:
    """Return an old record, which was measured on ``detectors``, with a gain that refers to all CCDs."""
    setup = record.setup
    if setup.is_gain_of_camera or setup.gain is None:
        return record
    camera = camera_in_mode(camera, setup.readout_mode)
    gain = refer_gain_to_camera(setup.gain, camera, detectors, corrections=setup.corrections or ())
    return record.model_copy(update={"setup": setup.model_copy(update={"gain": gain, "is_gain_of_camera": True})})


def convert_to_camera(record: Features, camera: Camera) -> Features:
    """Return the features as a camera's present definition would give them; the same object if nothing changes."""
    record = convert_features(record, find_present_units(record.setup, camera))
    if record.setup.has_pixel_scale == camera.has_pixel_scale:
        return record
    return record.model_copy(
        update={"setup": record.setup.model_copy(update={"has_pixel_scale": camera.has_pixel_scale})}
    )


def convert_features(record: Features, units: Units) -> Features:
    """Return the features as they would have been measured with another pixel scale and gain."""
    angle, charge = find_factors(record.setup.units, units)
    if angle == charge == 1.0:
        return record
    psf, sky, photometry = record.psf, record.background, record.photometry
    if psf is not None:
        budget = _scale(psf.budget, angle, "total", "remainder", "motion", "focus", "tilt", "aberrations")
        psf = _scale(psf.model_copy(update={"budget": budget}), angle, "fwhm_arcsec", "half_flux_radius_arcsec")
    if sky is not None:
        structure = _scale(sky.structure, charge, "floor_e", "excess_e", "ceiling_e")
        sky = _scale(sky.model_copy(update={"structure": structure}), charge, "level_e", "noise_e")
    # Fluxes relative to an earlier exposure do not depend on the gain, because the stars are compared at equal gains.
    if photometry is not None and photometry.system == CATALOGUE_SYSTEM:
        dimming = Estimate(
            value=photometry.dimming_mag.value - 2.5 * math.log10(charge), error=photometry.dimming_mag.error
        )
        photometry = photometry.model_copy(update={"dimming_mag": dimming})
    sources = record.sources and record.sources.model_copy(
        update={"arcs": _scale(record.sources.arcs, angle, "length_arcsec")}
    )
    lengths = ("ring_diameter", "trail_length", "double_distance", "displaced_distance", "pointing_offset")
    sources = _scale(sources, angle, *(f"{name}_arcsec" for name in lengths))
    setup = _scale(record.setup, angle, "pixel_arcsec", "unbinned_pixel_arcsec", "field_arcsec")
    changes = {"psf": psf, "background": sky, "photometry": photometry, "sources": sources}
    return record.model_copy(update=changes | {"setup": _scale(setup, charge, "gain")})


def _scale(record: RecordT | None, factor: float, *names: str) -> RecordT | None:
    def scale(value: Estimate | float | None) -> Estimate | float | None:
        if isinstance(value, Estimate):
            return Estimate(value=factor * value.value, error=factor * value.error)
        return value and factor * value

    return record and record.model_copy(update={name: scale(getattr(record, name)) for name in names})
