"""A quick look at strips of a CCD gives the results of the whole image, or asks for it."""

import cv2
import numpy as np
import pytest

from payloads.focal_plane.statistics import focal_plane_metrics
from rapid.definitions.pipeline.store import load_pipeline
from rapid.worker.run import PipelineRunner
from tests.support.changed_pixels import with_detectors
from tests.support.tall_raws import CAMERA, make_raw

pytestmark = pytest.mark.slow("measures tall simulated images")


def run_quick_look(raw, fraction=0.25, *, pipeline="quicklook", needs_all_rows=False, camera=CAMERA, **config):
    chosen = load_pipeline(pipeline).with_config({"isr": {"row_fraction": fraction}, **config})
    return PipelineRunner(needs_all_rows=needs_all_rows).run(raw, pipeline=chosen, camera=camera).frame


def test_metrics_and_star_positions_match_the_whole_image():
    whole, part = run_quick_look(make_raw(), 1.0), run_quick_look(make_raw())
    for name, within in {"psf_fwhm_arcsec": 0.01, "sky_level_e": 0.002, "sky_noise_e": 0.02, "n_sources": 0.25}.items():
        assert part.metrics[name] == pytest.approx(whole.metrics[name], rel=within), name
    ours, theirs = (
        np.column_stack([measured_frame.tables["stars"][axis] for axis in "xy"]) for measured_frame in (part, whole)
    )
    assert np.median(np.linalg.norm(ours[:20, None] - theirs, axis=2).min(axis=1)) < 0.01
    assert np.isin(np.floor(part.areas["star_y"]), part.strips.rows).all()
    assert focal_plane_metrics({1: whole.metrics, 2: part.metrics})["measured_fraction"] == pytest.approx(
        (1 + 0.256) / 2
    )


def add_trailing(stack):
    for amp in stack:
        amp[:2000, 3:59] = cv2.blur(amp[:2000, 3:59].astype(np.float32), (1, 41))


def add_glow(stack):
    stack[:8, :2000, 3:59] += np.linspace(400, 0, 2000, dtype=np.int32)[:, None]


def add_streak(stack):
    cv2.line(stack[2], (6, 100), (55, 400), int(np.median(stack[2, :, 10])) + 2000, 5)


def add_saturation(stack):
    stack[:8, :700, 3:59] = 200_000


def add_bias_shift(stack):
    stack[3, 500:] += 30


@pytest.mark.parametrize(
    ("raw", "why"),
    [
        ({"n_stars": 60}, "few stars"),
        ({"change": add_trailing}, "wide or trailed stars"),
        ({"change": add_streak}, "a streak"),
        ({"change": add_glow}, "an uneven image"),
        ({"change": add_saturation}, "a part of an amp is saturated or empty"),
        ({"change": add_bias_shift}, "bias shifts"),
    ],
)
def test_an_image_that_strips_cannot_judge_is_measured_with_all_rows(raw, why):
    assert run_quick_look(make_raw(**raw)).metrics == run_quick_look(make_raw(**raw), 1.0).metrics | {
        "all_rows_note": why
    }


@pytest.mark.parametrize(
    "use",
    [{"pipeline": "spectrum"}, {"quality": {"mode": "donut"}}, {"needs_all_rows": True}],
    ids=["another payload", "donuts", "the picture"],
)
def test_processing_that_needs_the_whole_image_gets_all_rows(use):
    frame = run_quick_look(make_raw(), **use)
    assert (len(frame.image), frame.metrics.get("measured_fraction")) == (4000, None)


def test_a_ccd_of_a_mosaic_needs_fewer_stars_than_one_alone():
    raw, alone = make_raw(n_stars=300), with_detectors(CAMERA, (94,))
    assert 10 <= run_quick_look(raw).metrics["n_psf_stars"] < 40
    assert run_quick_look(raw).strips is not None
    assert run_quick_look(raw, camera=alone).metrics["all_rows_note"] == "few stars"
