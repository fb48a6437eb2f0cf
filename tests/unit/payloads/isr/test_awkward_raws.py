"""Raws with something wrong in them: an amp that delivers nothing, charge left over in the overscan."""

import numpy as np
import pytest

from payloads.isr.colours import equalise_colour_levels
from payloads.isr.payload import Isr, IsrConfig
from payloads.mask import BAD, SAT
from payloads.verdict.features.amplifiers import find_amp_faults
from rapid.definitions.exposure.models import ImageType
from tests.support.pixels.amp_raws import detector, expose, make_raw_frame, raw_bytes

SKY_E = 300.0


def make_sky_counts(det, seed=31):
    rng = np.random.default_rng(seed)
    return expose(det, rng.poisson(SKY_E, (det.height, det.width)).astype(float), rng=rng), rng


def run_isr(det, stack, **info_fields):
    frame = make_raw_frame(raw_bytes(det, stack), **info_fields)
    Isr(IsrConfig()).run(frame)
    return frame


@pytest.mark.parametrize(
    ("level", "noise"), [(100, 1.0), (23_000, 4.0), (0, 0.0)], ids=["no bias level", "no light", "all zero"]
)
def test_a_dead_amp_is_masked_reported_and_omitted_from_statistics(level, noise):
    det = detector()
    stack, rng = make_sky_counts(det)
    whole = run_isr(det, stack)
    amp_index = [amp.name for amp in det.amps].index("C10")
    stack[amp_index] = np.rint(rng.normal(level, noise, stack[amp_index].shape))
    frame = run_isr(det, stack)
    box = det.amp_by_name["C10"].trimmed
    is_bad = (frame.mask & BAD) != 0
    assert is_bad[box.slices].all()
    assert is_bad.sum() == box.width * box.height
    assert abs(frame.image[box.slices].mean() - SKY_E) < 5, "the level of the others stands in for it"
    assert abs(frame.binned - SKY_E).max() < 30
    assert [name for name, row in frame.amps.items() if "dead" in row] == ["C10"]
    assert frame.metrics["n_dead_amps"] == 1
    assert frame.metrics["image_median_electron"] == pytest.approx(whole.metrics["image_median_electron"], abs=1)
    assert frame.metrics["amp_median_scatter"] < 0.02
    assert find_amp_faults({"R22_S11": frame.amps}, usual_noise_e=5.0).dead == ("R22_S11 C10",)
    assert "n_dead_amps" not in whole.metrics


def test_the_dead_region_of_an_amp_is_masked():
    det = detector()
    stack, rng = make_sky_counts(det)
    amp = det.amp_by_name["C10"]
    amp_index = [amplifier.name for amplifier in det.amps].index("C10")
    rows = slice(amp.data.y0, amp.data.y0 + amp.data.height // 2)
    overscan = np.median(stack[amp_index][:, amp.serial_overscan.slices[1]])
    stack[amp_index, rows, amp.data.slices[1]] = np.rint(
        rng.normal(overscan, 4.0, (amp.data.height // 2, amp.data.width))
    )
    frame = run_isr(det, stack)
    is_bad = (frame.mask & BAD) != 0
    half = amp.trimmed.width * amp.trimmed.height / 2
    assert half <= is_bad.sum() <= half + 17 * amp.trimmed.width, "and a block or two at its edge"
    assert is_bad[amp.trimmed.slices].sum() == is_bad.sum()
    assert abs(frame.image[amp.trimmed.slices] - SKY_E).max() < 8 * np.sqrt(SKY_E)
    assert [name for name, row in frame.amps.items() if "partly_dead" in row] == ["C10"]


def test_a_dead_amp_is_not_masked_in_a_calibration_exposure():
    det = detector()
    stack, _ = make_sky_counts(det)
    stack[3] = 100
    frame = run_isr(det, stack, image_type=ImageType.FLAT)
    assert not (frame.mask & BAD).any()


@pytest.mark.parametrize("fading_px", [2.0, 5.0, 15.0])
def test_residual_charge_in_the_overscan_is_not_subtracted_from_its_rows(fading_px):
    det = detector()
    stack, _ = make_sky_counts(det)
    plain = run_isr(det, stack).image
    amp = det.amps[0]
    rows, start = slice(40, 44), amp.serial_overscan.x0
    tail = 400 * np.exp(-np.arange(amp.serial_overscan.width) / fading_px)
    stack[0, rows, start:] += np.rint(tail).astype(np.int32)
    change = run_isr(det, stack).image - plain
    assert abs(change[amp.trimmed.slices].mean(axis=1)).max() < 4.5 * amp.gain


def test_a_level_that_jumps_without_fading_is_a_bias_level():
    det = detector()
    stack, _ = make_sky_counts(det)
    plain = run_isr(det, stack).image
    stack[0, 40:44] += 30
    assert abs(run_isr(det, stack).image - plain).max() < 0.01


@pytest.mark.parametrize("top", [65_535, 262_143])
def test_a_frame_at_the_adc_maximum_is_saturated_not_empty(top):
    det = detector()
    stack, _ = make_sky_counts(det)
    stack[:] = top
    frame = run_isr(det, stack)
    assert (frame.mask & SAT).all()
    assert frame.metrics["n_saturated"] == det.width * det.height
    assert frame.metrics["image_median_electron"] is None
    assert frame.binned.min() > 50_000


def test_colour_filters_leave_no_pattern_in_the_sky():
    rng = np.random.default_rng(4)
    y, x = np.mgrid[:1100, :1300]
    bright = 1.0 - 0.4 * ((x - 650) ** 2 + (y - 550) ** 2) / (650**2 + 550**2)
    filters = np.tile([[0.6, 1.0], [1.0, 0.5]], (550, 650))
    light = 800.0 * bright
    image = rng.poisson(light * filters).astype(np.float32)
    equalise_colour_levels(image)
    for row, column in ((0, 0), (0, 1), (1, 0), (1, 1)):
        rest = image[row::2, column::2] - 0.775 * light[row::2, column::2]
        assert abs(rest.mean()) < 1
        assert rest.std() < 32, "noise of the light alone, at most 28 electron"
