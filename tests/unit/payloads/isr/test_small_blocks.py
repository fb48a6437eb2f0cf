"""Means of 4x4 pixels from the calibration pass, against those made from the finished image and its mask."""

import threading
from contextlib import closing

import numpy as np
import pytest

from payloads.isr.payload import Isr, IsrConfig
from payloads.mask import CR, SAT
from payloads.plugin import CalibPlane
from payloads.quality.binning import bin_image
from payloads.quality.sky import UNDETECTABLE_PLANES, measure_sky
from payloads.small_blocks import BLOCK_SIDE_PX
from rapid.definitions.pipeline.store import load_pipeline
from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.night import NightSimulator
from replay.simulated.plan import NightPlan
from tests.support.pixels.amp_raws import DictCalibs, detector, expose, make_raw_frame, raw_bytes
from tests.support.waiting import TIMEOUT_S


def make_frame_with_defects(det, *, dead=None, defects=None):
    """Calibrate sky with saturated pixels, hits of cosmic rays, and perhaps an amp without signal."""
    rng = np.random.default_rng(5)
    sky = rng.poisson(900, (det.height, det.width)).astype(float)
    sky[20:31, 40:43] = 400_000.0
    for _ in range(60):
        sky[rng.integers(det.height), rng.integers(det.width)] += 3000.0
    stack = expose(det, sky, rng=rng)
    if dead is not None:
        stack[dead] = 100
    frame = make_raw_frame(
        raw_bytes(det, stack),
        detector_id=det.id,
        calibs=DictCalibs(defects=CalibPlane("defects", defects)) if defects is not None else None,
    )
    Isr(IsrConfig()).run(frame)
    return frame


@pytest.mark.parametrize("detector_id", [0, 94, 204], ids=["ITL", "E2V", "half-size wavefront"])
@pytest.mark.parametrize("dead", [None, 3], ids=["all amps", "a dead amp"])
def test_blocks_of_the_pass_are_those_of_the_finished_image(detector_id, dead):
    det = detector(detector_id=detector_id)
    bad = np.zeros((det.height, det.width), np.float32)
    bad[:, 17] = bad[12:14, 60:90] = 1
    frame = make_frame_with_defects(det, dead=dead, defects=bad)
    assert ((frame.mask & CR) != 0).any()
    assert ((frame.mask & SAT) != 0).any()
    shape = det.height // BLOCK_SIDE_PX, det.width // BLOCK_SIDE_PX
    expected, quality = np.empty(shape, np.float32), np.empty(shape, np.uint8)
    counts = bin_image(frame.image, frame.mask, UNDETECTABLE_PLANES, SAT, BLOCK_SIDE_PX, expected, quality)
    means, flagged = frame.blocks.means.copy(), frame.blocks.flagged.copy()
    found = bin_image(
        frame.image, frame.mask, UNDETECTABLE_PLANES, SAT, BLOCK_SIDE_PX, means, flagged, is_prebinned=True
    )
    assert found == counts
    np.testing.assert_array_equal(flagged, quality)
    np.testing.assert_allclose(means, expected, rtol=1e-5)


@pytest.mark.parametrize("factor", [1, BLOCK_SIDE_PX])
def test_the_sky_is_the_same_with_known_blocks(factor):
    frame = make_frame_with_defects(detector())
    sky = measure_sky(frame.image, frame.mask, factor=factor)
    known = measure_sky(frame.image, frame.mask, factor=factor, blocks=frame.blocks)
    assert (known.n_bad_px, known.n_saturated_px) == (sky.n_bad_px, sky.n_saturated_px)
    assert (known.level, known.noise) == pytest.approx((sky.level, sky.noise), rel=1e-5)
    other = frame.image + 100
    assert measure_sky(other, frame.mask, factor=factor, blocks=frame.blocks).level > sky.level + 90, "of another image"


class ImageModifyingPayload:
    """A payload that changes the image in place, and records whether the frame had binned pixels."""

    name, version = "spoiler", "1"

    def __init__(self):
        self.had_blocks = []

    def run(self, frame):
        self.had_blocks.append(frame.blocks is not None)
        frame.image += 1


@pytest.fixture(scope="module")
def sky_raw():
    block = {"kind": "science", "n": 1, "physical_filter": "r_57"}
    plan = {"camera": "TestCam205", "day_obs": 20261120, "detectors": [94], "blocks": [block]}
    with closing(NightSimulator(NightPlan.model_validate(plan), lambda _key, _data: None)) as simulator:
        uri, data = next(raw for raw in simulator.raws(simulator.exposures[0]) if not raw[0].endswith(".json"))
    return RawInput(uri=uri, data=data)


def test_only_the_next_payload_gets_the_blocks(sky_raw):
    runner, pipeline, spoiler = PipelineRunner(), load_pipeline("quicklook"), ImageModifyingPayload()
    runner.get_payloads(pipeline)[1:] = [spoiler, spoiler]
    runner.run(sky_raw, pipeline=pipeline)
    assert spoiler.had_blocks == [True, False]


def test_the_results_are_the_same_without_variance_and_checksums(sky_raw):
    pipeline = load_pipeline("quicklook")
    whole = PipelineRunner().run(sky_raw, pipeline=pipeline)
    frugal = PipelineRunner(needs_variance=False, computes_checksums=False).run(sky_raw, pipeline=pipeline)
    assert (frugal.result.metrics, frugal.result.areas) == (whole.result.metrics, whole.result.areas)
    assert (whole.frame.variance > 0).all()
    assert frugal.frame.variance is None
    assert (whole.result.provenance.raw_sha256, frugal.result.provenance.raw_sha256) == (sky_raw.sha256, "")


def test_the_payloads_do_not_wait_for_the_checksum(sky_raw, monkeypatch):
    runner, have_payloads_run = PipelineRunner(), threading.Event()
    monkeypatch.setattr(runner, "compute_checksum", lambda raw: raw.sha256 * have_payloads_run.wait(TIMEOUT_S))
    prepared = runner.prepare(sky_raw, pipeline=load_pipeline("quicklook"), camera=None)
    assert not prepared.checksum.done()

    have_payloads_run.set()
    assert runner.describe(prepared, {}, run_label="prompt").result.provenance.raw_sha256 == sky_raw.sha256
