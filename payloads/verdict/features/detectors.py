"""Count the CCDs that have no result, and find the faulty amplifiers of the others."""

import statistics
from collections import Counter
from collections.abc import Sequence

import numpy as np

from payloads.isr.dead_amps import DEAD_NOISE_FRACTION
from payloads.quality.area_grid import Array
from payloads.verdict.features.amplifiers import find_amp_faults
from payloads.verdict.features.groups.electronics import ElectronicsFeatures
from payloads.verdict.features.inputs import DetectorLike, SummaryLike, finite_median, is_sky_level_known, read_column
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.expected_detectors import read_expected_detectors

MAX_SATURATED_FRACTION = 0.5
"""Fraction of saturated pixels above which an exposure is overexposed. The brightest stars saturate a thousandth."""
PENDING_STATES = frozenset({"queued", "running"})
MISSING_REASONS = {
    None: "not_read",
    "waiting": "not_arrived",
    "failed": "not_processed",
    "quarantined": "not_processed",
}
"""Why a detector is missing, by its state. One that was not read out has no state."""


def _read_expected_states(
    summary: SummaryLike, camera: Camera, late_detectors: frozenset[int]
) -> dict[int, str | None]:
    """Return the state of each science CCD that the exposure should have."""
    states = {
        detector_id: "queued" if detector_id in late_detectors - camera.known_dead_ids else status.state
        for detector_id, status in summary.detectors.items()
    }
    expected = read_expected_detectors(camera, summary.control, states)
    return {detector_id: states.get(detector_id) for detector_id in expected}


def count_pending(summary: SummaryLike, camera: Camera, late_detectors: frozenset[int]) -> int:
    """Return the number of science CCDs whose results are still to come."""
    return sum(state in PENDING_STATES for state in _read_expected_states(summary, camera, late_detectors).values())


def measure_electronics(
    summary: SummaryLike,
    camera: Camera,
    rows: Sequence[DetectorLike],
    *,
    late_detectors: frozenset[int],
    has_swapped_parts: bool = False,
) -> ElectronicsFeatures:
    """Return which science CCDs are missing and which amplifiers are faulty.

    ``late_detectors`` are CCDs whose raws may still arrive. They count as pending, not as missing. The
    camera's known faults count as neither missing nor faulty.
    """
    expected = _read_expected_states(summary, camera, late_detectors)
    missing = {
        detector_id: MISSING_REASONS[state]
        for detector_id, state in sorted(expected.items())
        if state in MISSING_REASONS
    }
    usual_noise_e = statistics.median(amp.read_noise for amp in camera.detectors[0].amps)
    read_noises_e = np.array(
        [amp.get("read_noise_electron") for row in rows for amp in row.amps.values()], dtype=np.float64
    )
    read_noises_e = read_noises_e[np.isfinite(read_noises_e)]
    is_read_noise_guessed = any(amp.is_guess for amp in camera.detectors[0].amps)
    if is_read_noise_guessed and len(read_noises_e) and any(row.metrics.get("n_psf_stars") for row in rows):
        # An image with stars was certainly read out. A guessed read noise far above the measured one is therefore wrong,
        # and must not make the amplifiers look dead.
        usual_noise_e = min(usual_noise_e, float(read_noises_e.max()))
    detectors = [camera.by_id[row.detector] for row in rows]
    faults = find_amp_faults(
        {detector.name: row.amps for detector, row in zip(detectors, rows, strict=True)},
        usual_noise_e=usual_noise_e,
        nominal_noise_e={
            f"{detector.name} {amp.name}": amp.read_noise
            for detector in detectors
            for amp in detector.amps
            if amp.read_noise > usual_noise_e
        },
        is_level_known=is_sky_level_known(rows),
    )
    known = list_known_faulty_amps(camera)
    dead, noisy, unstable = (
        tuple(name for name in names if name not in known) for names in (faults.dead, faults.noisy, faults.jumping)
    )
    return ElectronicsFeatures(
        n_expected=len(expected),
        n_results=len(rows),
        n_pending=count_pending(summary, camera, late_detectors),
        n_deferred=sum(state == "superseded" for state in expected.values()),
        has_swapped_parts=has_swapped_parts,
        missing=tuple(sorted(camera.by_id[detector_id].name for detector_id in missing)),
        missing_reason=Counter(missing.values()).most_common(1)[0][0] if missing else "",
        n_unprocessed=sum(getattr(summary.detectors.get(number), "is_software_failure", False) for number in missing),
        n_amplifiers=faults.n_amps,
        is_nominal_guessed=is_read_noise_guessed,
        dead=dead,
        noisy=noisy,
        unstable=unstable,
        silent_fraction=float(np.mean(read_noises_e < DEAD_NOISE_FRACTION * usual_noise_e))
        if len(read_noises_e)
        else 0.0,
        saturated_fraction=finite_median(measure_saturation(rows, camera)) or 0.0,
    )


def list_known_faulty_amps(camera: Camera) -> set[str]:
    """Return the amplifiers that the camera's definition lists as faulty."""
    return {f"{fault.detector} {fault.amp}" for fault in camera.known_faults if fault.amp}


def measure_ignored_fraction(rows: Sequence[DetectorLike], camera: Camera) -> Array:
    """Return the fraction of each detector that is empty on purpose: an aligned frame's margin, and excluded amps."""
    n_amps = np.array([len(camera.by_id[row.detector].amps) or 1 for row in rows])
    excluded_fraction = np.nan_to_num(read_column(rows, "n_excluded_amps")) / n_amps
    return np.asarray(np.nan_to_num(read_column(rows, "margin_fraction")) + excluded_fraction)


def measure_saturation(rows: Sequence[DetectorLike], camera: Camera) -> Array:
    """Return the fraction of each detector's pixels that are saturated."""
    n_saturated = np.nan_to_num(np.fmax(read_column(rows, "n_saturated"), read_column(rows, "n_saturated_px")))
    n_pixels = np.array([camera.by_id[row.detector].width * camera.by_id[row.detector].height for row in rows])
    return np.asarray(n_saturated / n_pixels)
