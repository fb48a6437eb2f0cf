"""Add the faults of `mosaic_faults.py` to LSSTCam's 189 results, which are noisy copies of a recorded one.

A fault is described by the measurements that it changes, so this tests the verdict, and not the payloads.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
from season_recording import read_jobs

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.inputs import PlainDetector
from payloads.verdict.judge import judge_features
from payloads.verdict.requirements import load_requirements
from rapid.stores.results.models import DetectorResult, DetectorState, DetectorStatus
from tests.support.ccd_faults import CHANGES, N_FIRST, Field
from tests.support.records import make_summary
from tests.support.verdict.lsstcam_rows import CAMERA, INFO, SCIENCE

VICTIM, PARTNER = 94, 40
NOISE = 0.01
UNMATCHED = {"n_astrometry_stars": 0} | dict.fromkeys(
    ("transparency", "pointing_offset_ra_arcsec", "pointing_offset_dec_arcsec")
)
STARLESS = UNMATCHED | {"n_psf_stars": 0, "n_stars": 0, "psf_fwhm_arcsec": None}


def _ramp(detector: int) -> float:
    return float(np.clip(1.0 + CAMERA.by_id[detector].x_mm / 150.0, 0.2, 1.0))


ARGUMENTS: dict[str, dict[int, dict[str, Any]]] = {
    "dead": {VICTIM: STARLESS | {"gain": 0.0}},
    "only read noise": {VICTIM: STARLESS | {"light": 0.0}},
    "gain x 1.5": {VICTIM: {"gain": 1.5}},
    "gain x 0.7": {VICTIM: {"gain": 0.7}},
    "shifted": {VICTIM: {"pointing_offset_ra_arcsec": 20.0}},
    "swapped": dict.fromkeys((VICTIM, PARTNER), UNMATCHED),
    "sparse CCD": {VICTIM: UNMATCHED | {"n_psf_stars": 3, "n_catalogue_stars": 3}},
    "clouded CCD": {VICTIM: {"stars": 0.3}},
    "edge of a cloud": {detector: {"stars": _ramp(detector)} for detector in SCIENCE},
    "shadow of the dome": {detector: {"light": _ramp(detector)} for detector in SCIENCE},
}
"""The arguments of `change_result` for the CCDs that each change affects."""


def change_result(
    recorded: DetectorResult,
    detector: int,
    rng: np.random.Generator,
    *,
    gain: float = 1.0,
    light: float = 1.0,
    stars: float = 1.0,
    **metrics: float | None,
) -> PlainDetector:
    """Return a noisy copy of a result. The gain scales everything, the light stars and sky, and ``stars`` only these."""
    level = gain * light
    noise = gain * np.sqrt(
        1 - (1 - light) * min(recorded.metrics["sky_level_e"] / recorded.metrics["sky_noise_e"] ** 2, 0.95)
    )
    factors = {"sky_level_e": level, "image_median_electron": level, "image_mean_electron": level}
    factors |= {"sky_noise_e": noise, "image_stdev_electron": noise, "read_noise_electron": gain}
    factors |= {"transparency": level * stars, "psf_fwhm_arcsec": 1.0}

    def scale(values: dict[str, Any]) -> dict[str, Any]:
        return values | {
            name: values[name] * factors[name] * rng.normal(1, NOISE) for name in factors if name in values
        }

    amps = {name: scale(values) for name, values in recorded.amps.items()}
    areas = recorded.areas | {"sky_e": [level * value * rng.normal(1, NOISE / 2) for value in recorded.areas["sky_e"]]}
    return PlainDetector(detector, scale(recorded.metrics) | metrics, amps, areas)


def judge_recorded_night(recording: Path, field: Field) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield the change and the verdict of each exposure of a night."""
    jobs = read_jobs(recording.resolve(), is_science_only=True)
    recorded = next(job.result for job in jobs if job.result.pipeline == "quicklook")
    requirements, rng = load_requirements(), np.random.default_rng(0)
    detectors = dict.fromkeys(SCIENCE, DetectorStatus(state=DetectorState.FINISHED))
    names = ["healthy"] * N_FIRST + [name for change in CHANGES for name in (change, "healthy")]

    earlier, previous = [], {}
    for number, name in enumerate(names):
        changes = ARGUMENTS.get(name, {})
        rows = {detector: change_result(recorded, detector, rng, **changes.get(detector, {})) for detector in SCIENCE}
        if name == "repeated":
            rows[VICTIM] = previous[VICTIM]
        previous = rows

        info = INFO | {"ra_deg": 60.0 + 5.0 * number * (field is Field.CATALOGUED)}
        metrics = focal_plane_metrics({detector: row.metrics for detector, row in rows.items()})
        fields = {"metrics": metrics, "info": info, "control": {}, "detectors": detectors}
        summary = make_summary(number + 1).model_copy(update=fields)
        features = extract_features(summary, CAMERA, list(rows.values()), requirements, earlier=earlier)
        yield name, judge_features(features, ExposureHistory(tonight=earlier), requirements, {}).model_dump(mode="json")
        earlier = [*earlier, features]
