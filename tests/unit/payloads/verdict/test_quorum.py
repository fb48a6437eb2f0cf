"""One or two CCDs decide nothing about a mosaic."""

import numpy as np
import pytest

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.quality.area_grid import N_AREAS
from payloads.verdict.features.inputs import PlainDetector
from payloads.verdict.grades import Judgement
from payloads.verdict.judge import judge
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import make_summary
from tests.support.verdict.quorum import CAMERA, FLUXES, ORDINARY, SCIENCE, SHAPES, SKY, STARS

TRAILS = {"trail_fraction": 1.0, "trail_length_arcsec": 12.0, "trail_angle_deg": 90.0, "source_axis_ratio": 6.0}
RINGS = {"ring_fraction": 1.0, "ring_diameter_px": 40.0, "n_rings": 20}
OTHERS = {
    "double_distance_arcsec": 5.0, "displaced_flux_distance_arcsec": 9.0, "pointing_offset_ra_arcsec": 4000.0,
    "pointing_offset_dec_arcsec": 4000.0, "seam_row_px": 100, "sky_crowding": 30.0, "stars_may_be_hits": 1,
}  # fmt: skip
EXPOSURES = {
    "good": ORDINARY,
    "no shapes or fluxes": STARS | SKY,
    "cloud": ORDINARY | {"transparency": 0.4},
    "wide": ORDINARY | {"psf_fwhm_arcsec": 1.9},
    "elongated": ORDINARY | {"psf_e": 0.4, "psf_e1": 0.4},
    "trails": SKY | TRAILS | {"n_psf_stars": 0, "n_sources": 500},
    "rings": ORDINARY | RINGS,
    "starless": SKY | {"n_psf_stars": 0, "n_sources": 0},
}


def judge_rows(rows, **info):
    states = dict.fromkeys(SCIENCE, DetectorStatus(state=DetectorState.QUEUED))
    fields = {
        "metrics": focal_plane_metrics({row.detector: row.metrics for row in rows}),
        "info": {"band": "r", "physical_filter": "r_57", "airmass": 1.0, "exposure_time_s": 30.0} | info,
        "control": {},
        "detectors": states | {row.detector: DetectorStatus(state=DetectorState.FINISHED) for row in rows},
    }
    return judge(make_summary(1).model_copy(update=fields), CAMERA, rows)


def draw_arbitrary_row(detector, rng):
    metrics = {}
    for name, typical in (ORDINARY | TRAILS | RINGS | OTHERS).items():
        is_fraction = name in SHAPES or name.startswith("psf_e")
        value = rng.random() if is_fraction else (typical or 0.1) * 10 ** rng.uniform(-2, 2)
        metrics[name] = rng.choice([value, 0.0, None], p=[0.75, 0.05, 0.2])
    scales = {"sky_e": 1e4, "usable": 1.0, "fwhm_arcsec": 9.0, "light": 3.0}
    areas = {name: rng.uniform(0, scale, N_AREAS).tolist() for name, scale in scales.items() if rng.random() < 0.5}
    return PlainDetector(detector, metrics, areas=areas)


@pytest.mark.slow("judges 189 CCDs four times")
@pytest.mark.parametrize("exposure", EXPOSURES)
@pytest.mark.parametrize("seed", range(2))
def test_any_two_ccds_change_neither_the_grade_nor_the_advice(exposure, seed):
    rng = np.random.default_rng([seed, *exposure.encode()])
    rows = [PlainDetector(detector, dict(EXPOSURES[exposure])) for detector in SCIENCE]
    for group in (SHAPES, FLUXES, STARS.keys() - {"n_psf_stars"}, SKY):
        for index in np.flatnonzero(rng.random(len(rows)) < rng.choice([0.0, 0.3, 0.9, 1.0])):
            rows[index].metrics |= dict.fromkeys(group)
    expected = judge_rows(rows)

    for _ in range(3):
        changed = rows.copy()
        for index in rng.choice(len(rows), 2, replace=False):
            changed[index] = draw_arbitrary_row(SCIENCE[index], rng)
        verdict = judge_rows(changed)
        assert verdict.judgement == expected.judgement, verdict.text
        is_reported = not expected.advice and verdict.advice.endswith("to camera support.")  # for a shifted readout
        assert is_reported or verdict.advice == expected.advice, verdict.text


@pytest.mark.parametrize("n_results", [1, 2, 3, 189])
@pytest.mark.parametrize("symptom", [TRAILS, RINGS], ids=["trails", "rings"])
def test_what_one_ccd_shows_is_a_note_on_it(symptom, n_results):
    rows = [PlainDetector(detector, STARS | SKY) for detector in SCIENCE[:n_results]]
    rows[0].metrics |= symptom
    verdict = judge_rows(rows)
    assert (verdict.judgement, verdict.advice) == (Judgement.GOOD, "")
    assert ("Star shapes on R01_S00" in [entry.what for entry in verdict.not_measured]) is (n_results == 189)


@pytest.mark.parametrize("symptom", [TRAILS, RINGS], ids=["trails", "rings"])
def test_ccds_without_stars_do_not_outvote_a_symptom(symptom):
    rows = [PlainDetector(detector, SKY | {"n_psf_stars": 0, "n_sources": 50}) for detector in SCIENCE]
    for row in rows[::5]:
        row.metrics |= symptom
    assert judge_rows(rows).causes[0].kind.value == ("tracking" if symptom is TRAILS else "focus")


def test_a_heavy_hit_or_two_on_each_ccd_do_not_disprove_a_closed_dome():
    def judge_closed(n_stars):
        rows = [PlainDetector(detector, STARS | SKY | {"n_psf_stars": n_stars}, {}, {}) for detector in SCIENCE]
        return judge_rows(rows, can_see_sky=False)

    assert "a test in a closed dome" in judge_closed(2).reason
    assert "the image shows stars" in judge_closed(150).text
