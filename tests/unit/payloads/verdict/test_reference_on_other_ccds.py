"""A field is recognised although its two exposures have results of different CCDs."""

from contextlib import closing

import numpy as np
import pytest

from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.inputs import ReferenceExposure
from payloads.verdict.features.reference import StarComparison
from payloads.verdict.requirements import Requirements
from rapid.definitions.camera.store import load_camera
from rapid.judging.verdicts import judge_summary
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary
from tests.support.verdict.reference import make_summary_and_result

CAMERA = load_camera("LSSTCam")
ALL = sorted(CAMERA.science_ids)
N_STARS = 50
INFO = {"exposure_time_s": 30.0, "ra_deg": 60.0, "dec_deg": -30.0, "image_type": "science"}
FEATURES = extract_features(make_summary(1, info=INFO), CAMERA, [], Requirements())
OVERLAPPING = [(ALL[:1], ALL), (ALL[:9], ALL), (ALL, ALL[:9]), (ALL[:99], ALL[90:])]


def make_row(detector, field, loss_mag):
    rng = np.random.default_rng([field, detector])
    x, y = rng.uniform(0, 4000, (2, N_STARS)).tolist()
    mag = (np.sort(rng.uniform(-13.0, -8.0, N_STARS)) + loss_mag).tolist()
    return make_result(1, detector, areas={"star_x": x, "star_y": y, "star_mag": mag, "star_core_mag": mag})


def compare(earlier_ccds, ccds, *, field):
    earlier = [make_row(detector, 1, 0.0) for detector in earlier_ccds]
    reference = ReferenceExposure(FEATURES, earlier, INFO)
    return StarComparison([make_row(detector, field, 0.5) for detector in ccds], INFO, reference, CAMERA)


@pytest.mark.parametrize(("earlier_ccds", "ccds"), OVERLAPPING)
def test_a_few_common_ccds_give_the_extinction(earlier_ccds, ccds):
    assert compare(earlier_ccds, ccds, field=1).measure_dimming().value == pytest.approx(0.5)


@pytest.mark.parametrize(("earlier_ccds", "ccds"), OVERLAPPING)
def test_a_few_common_ccds_show_another_field(earlier_ccds, ccds):
    comparison = compare(earlier_ccds, ccds, field=2)
    assert (comparison.is_matched, comparison.is_conclusive) == (False, True)


def test_without_common_ccds_other_stars_are_no_pointing_error():
    assert not compare(ALL[::2], ALL[1::2], field=1).is_conclusive


def test_a_change_of_the_pattern_blames_neither_the_pointing_nor_the_sky(tmp_path):
    texts = []
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        for seq_num, ccds in enumerate((ALL[:9], ALL, ALL[-9:]), start=1):
            for detector in ccds:
                summary, result = make_summary_and_result(seq_num, field=detector, physical_filter="r_57")
                results.put_result(result.model_copy(update={"camera": CAMERA.name, "detector": detector}))
            summary.camera = CAMERA.name
            summary.detectors = dict.fromkeys(ccds, summary.detectors[0])
            summary.metrics["n_stars_total"] *= len(ccds)
            summary.verdict = judge_summary(summary, results)
            results.put_summary(summary)
            texts.append(summary.verdict.text)
    assert texts == ["Good (cloud not checked).", "Good.", "Good."]


@pytest.mark.parametrize(("earlier_ccds", "loss_mag", "estimate_mag"), [(ALL, 2.5, 2.5), (ALL[1:], 0.0, None)])
def test_ranks_are_compared_only_on_common_ccds(earlier_ccds, loss_mag, estimate_mag):
    row = make_row(ALL[0], 1, loss_mag)
    row.areas = {name: values[:10] for name, values in row.areas.items()}
    reference = ReferenceExposure(FEATURES, [make_row(detector, 1, 0.0) for detector in earlier_ccds], INFO)
    estimate = StarComparison([row], INFO, reference, CAMERA).estimate_dimming_by_rank()
    assert (estimate and estimate.value) == pytest.approx(estimate_mag)
