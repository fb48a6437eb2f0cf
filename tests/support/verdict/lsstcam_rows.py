"""Results of LSSTCam's CCDs with a catalogue, to which tests add faults."""

import numpy as np

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.quality.area_grid import N_AREAS
from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.inputs import PlainDetector
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.judge import judge_features
from payloads.verdict.requirements import load_requirements
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import make_summary
from tests.support.verdict.quorum import CAMERA, ORDINARY, SCIENCE

INFO = {
    "band": "r",
    "physical_filter": "r_57",
    "airmass": 1.0,
    "exposure_time_s": 30.0,
    "ra_deg": 60.0,
    "dec_deg": -30.0,
}


def make_row(detector, rng, *, gain=1.0, light=1.0, stars=1.0, **metrics):
    """Return a result. The gain scales everything, the light both stars and sky, and ``stars`` only the stars."""
    level, noise = 1000.0 * gain * light, gain * np.sqrt(1000.0 * light + 50.0)
    measured = {
        "sky_level_e": level,
        "sky_noise_e": noise,
        "transparency": gain * light * stars,
        "psf_fwhm_arcsec": 0.9,
    }
    measured = {name: value * rng.normal(1, 0.01) for name, value in measured.items()}
    measured |= {f"pointing_offset_{axis}_arcsec": rng.normal(3, 0.1) for axis in ("ra", "dec")}
    amps = {
        amp.name: {"read_noise_electron": 7.0, "image_stdev_electron": noise * rng.normal(1, 0.01)}
        | dict.fromkeys(("image_median_electron", "image_mean_electron"), level * rng.normal(1, 0.01))
        for amp in CAMERA.by_id[detector].amps
    }
    areas = {"usable": [1.0] * N_AREAS, "sky_e": (level * rng.normal(1, 0.005, N_AREAS)).tolist()}
    areas |= dict.fromkeys(("n_expected", "n_found"), [6.0] * N_AREAS)
    return PlainDetector(detector, ORDINARY | measured | metrics, amps, areas)


def make_rows(seed, changes=None):
    """Return the results of all CCDs. ``changes`` has the arguments of `make_row` by the CCD's number."""
    rng = np.random.default_rng(seed)
    return [make_row(detector, rng, **(changes or {}).get(detector, {})) for detector in SCIENCE]


def extract(rows, earlier=()):
    fields = {
        "metrics": focal_plane_metrics({row.detector: row.metrics for row in rows}),
        "info": INFO,
        "control": {},
        "detectors": dict.fromkeys(SCIENCE, DetectorStatus(state=DetectorState.FINISHED)),
    }
    summary = make_summary(len(earlier) + 1).model_copy(update=fields)
    return extract_features(summary, CAMERA, rows, load_requirements(), earlier=earlier, is_provisional=True)


def judge_after(rows, n_earlier):
    """Return the significant causes and the usable area of an exposure, after some healthy ones of its field."""
    earlier = []
    for seed in range(n_earlier):
        earlier.append(extract(make_rows(seed), earlier))
    verdict = judge_features(extract(rows, earlier), ExposureHistory(tonight=earlier), load_requirements(), {})
    area = next(check.value for check in verdict.checks if check.requirement == LimitedQuantity.USABLE)
    return {cause.kind.value: cause for cause in verdict.causes if cause.is_significant}, area
