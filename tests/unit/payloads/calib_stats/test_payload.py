"""Statistics of bias, dark and flat exposures of known truth."""

import json

import numpy as np
import pytest

from payloads.calib_stats.kernels import NO_MASK, sum_moments
from payloads.calib_stats.payload import CalibrationStatistics, CalibrationStatisticsConfig, measure_region
from payloads.mask import BAD
from rapid.definitions.camera.models import Box
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError
from tests.support.quality.quality_images import make_frame

CAMERA = "TestCam205"
CCD = load_camera(CAMERA).by_id[94]
SHAPE = (CCD.height, CCD.width)


def run_statistics(image, image_type, *, mask=None, unit="electron", **info_fields):
    frame = make_frame(
        image.astype(np.float32), camera=CAMERA, mask=mask, unit=unit, image_type=image_type, **info_fields
    )
    CalibrationStatistics(CalibrationStatisticsConfig()).run(frame)
    json.dumps({"m": frame.metrics, "a": frame.amps}, allow_nan=False)
    return frame


def make_noise_image(level, sigma, seed=1):
    return np.random.default_rng(seed).normal(level, sigma, SHAPE)


@pytest.mark.parametrize("applied", [[], ["bias"]])
def test_without_overscan_the_zero_level_needs_a_bias(applied):
    image = make_noise_image(400.0, 5.0).astype(np.float32)
    frame = make_frame(image, camera=CAMERA, image_type=ImageType.DARK, exposure_time_s=60.0)
    amps = tuple(amp.model_copy(update={"serial_overscan": None, "parallel_overscan": None}) for amp in CCD.amps)
    frame.detector, frame.applied = CCD.model_copy(update={"amps": amps}), applied
    CalibrationStatistics(CalibrationStatisticsConfig()).run(frame)
    assert (frame.metrics["dark_current_e_per_s"] is None) == (not applied)
    assert frame.metrics["n_hot_px"] == 0


ROWS, COLUMNS = np.mgrid[0 : 1 : SHAPE[0] * 1j, 0 : 1 : SHAPE[1] * 1j]


@pytest.mark.parametrize(
    ("light", "is_patch"),
    [
        (10.0 * (np.abs(ROWS - 0.5) < 0.2) * (COLUMNS > 0.3), True),
        (10.0 * (np.hypot(ROWS - 0.3, COLUMNS - 0.6) < 0.15), True),
        (10.0 * (np.hypot(ROWS - 0.53, COLUMNS - 0.59) < 0.04), True),
        (0.0, False),
        (300.0 * np.exp(-np.hypot(ROWS, COLUMNS) / 0.15), False),
        (50.0 * ROWS - 80.0 * (COLUMNS - 0.5) ** 2, False),
    ],
    ids=["the image of a slit", "a spot", "a small spot", "nothing", "the glow of an amplifier", "a warm middle"],
)
def test_only_a_patch_within_a_dark_counts_as_light(light, is_patch):
    frame = run_statistics(
        make_noise_image(2.0, 5.0) + light, ImageType.DARK, exposure_time_s=60.0, applied_calibs=("bias",)
    )
    assert (frame.metrics["lit_patch_sigma"] > 0.75) == is_patch


@pytest.mark.parametrize("has_overscan", [False, True])
@pytest.mark.parametrize("light", [0.0, 10.0])
def test_the_bias_levels_of_amplifiers_neither_hide_nor_imitate_a_patch(light, has_overscan):
    overscans = {} if has_overscan else {"serial_overscan": None, "parallel_overscan": None}
    boxes = [Box(x0=x, y0=0, width=200, height=400) for x in (0, 200, 400)]
    amps = [amp.model_copy(update=overscans | {"trimmed": box}) for amp, box in zip(CCD.amps, boxes, strict=False)]

    image = np.random.default_rng(1).normal(np.repeat([400, 900, 500], 200), 5, (400, 600)).astype(np.float32)
    image[150:250, 330:470] += light
    frame = make_frame(image, camera=CAMERA, image_type=ImageType.DARK, exposure_time_s=60.0)
    frame.detector = CCD.model_copy(update={"amps": tuple(amps)})
    CalibrationStatistics(CalibrationStatisticsConfig()).run(frame)
    assert (frame.metrics["lit_patch_sigma"] > 0.75) == bool(light)


def test_a_bias_mean_is_within_its_standard_error():
    frame = run_statistics(make_noise_image(0.0, 5.0), ImageType.BIAS)
    assert len(frame.amps) == len(CCD.amps)
    for row in frame.amps.values():
        n_px = CCD.amps[0].trimmed.width * CCD.amps[0].trimmed.height
        assert row["stdev_e"] == pytest.approx(5.0, rel=0.05)
        assert row["standard_error_e"] == pytest.approx(5.0 / np.sqrt(n_px), rel=0.05)
        assert abs(row["bias_mean_pull"]) < 4.5
    assert frame.metrics["bias_stdev_e"] == pytest.approx(5.0, rel=0.02)
    assert frame.metrics["bias_mean_pull_max"] < 4.5


def test_a_bias_offset_far_below_the_noise_shows_in_the_pull():
    frame = run_statistics(make_noise_image(0.5, 5.0), ImageType.BIAS)
    assert frame.metrics["bias_mean_pull_max"] > 5.0


def test_a_dark_gives_current_and_hot_pixels():
    image = make_noise_image(0.6, 5.0)
    rng = np.random.default_rng(2)
    hot = rng.choice(image.size, 40, replace=False)
    image.flat[hot] += 400.0
    metrics = run_statistics(image, ImageType.DARK, dark_time_s=30.0).metrics
    assert metrics["dark_current_e_per_s"] == pytest.approx(0.02, abs=0.005)
    assert metrics["n_hot_px"] == 40
    assert metrics["hot_px_fraction"] == pytest.approx(40 / image.size)


def test_a_dark_without_a_time_has_no_rate():
    metrics = run_statistics(make_noise_image(0.6, 5.0), ImageType.DARK, exposure_time_s=None).metrics
    assert metrics["dark_current_e_per_s"] is None
    assert metrics["n_hot_px"] is None


def test_a_flat_gives_level_and_scatter():
    image = make_noise_image(20000.0, 141.0)
    amp = CCD.amps[0].trimmed
    image[amp.slices] *= 1.02
    frame = run_statistics(image, ImageType.FLAT)
    assert frame.metrics["flat_level_e"] == pytest.approx(20000.0, rel=1e-3)
    assert frame.metrics["flat_scatter"] == pytest.approx(141.0 / 20000.0, rel=0.03)
    expected = 0.02 * np.sqrt(len(CCD.amps) - 1) / len(CCD.amps)
    assert frame.metrics["flat_amp_scatter"] == pytest.approx(expected, rel=0.05)
    assert frame.amps[CCD.amps[0].name]["flat_level_e"] == pytest.approx(20400.0, rel=1e-3)


def test_counts_become_electrons_by_each_amps_nominal_gain():
    frame = run_statistics(make_noise_image(1000.0, 10.0), ImageType.FLAT, unit="ADU")
    for amp in CCD.amps:
        assert frame.amps[amp.name]["mean_e"] == pytest.approx(1000.0 * amp.gain, rel=1e-3)
        assert frame.amps[amp.name]["stdev_e"] == pytest.approx(10.0 * amp.gain, rel=0.05)


def test_one_masked_amp_is_absent_and_the_detector_is_not():
    mask = np.zeros(SHAPE, np.int32)
    mask[CCD.amps[3].trimmed.slices] = BAD
    frame = run_statistics(make_noise_image(0.0, 5.0), ImageType.BIAS, mask=mask)
    assert frame.amps[CCD.amps[3].name]["mean_e"] is None
    assert frame.amps[CCD.amps[3].name]["n_used_px"] == 0
    assert frame.metrics["bias_stdev_e"] == pytest.approx(5.0, rel=0.02)


@pytest.mark.parametrize("kind", [ImageType.BIAS, ImageType.DARK, ImageType.FLAT])
def test_an_all_nan_image_has_no_metrics(kind):
    metrics = run_statistics(np.full(SHAPE, np.nan), kind, dark_time_s=30.0).metrics
    assert set(metrics.values()) == {None}


@pytest.mark.parametrize("kind", [ImageType.BIAS, ImageType.FLAT])
def test_a_constant_image_has_no_scatter_and_does_not_fail(kind):
    frame = run_statistics(np.full(SHAPE, 12.0), kind)
    assert frame.metrics["mean_e"] == 12.0
    assert frame.metrics["stdev_e"] == 0.0


def test_outliers_are_clipped_and_still_show_in_the_extremes():
    image = make_noise_image(100.0, 5.0).astype(np.float32)
    image[5, 5], image[6, 6] = 60000.0, -3000.0
    region_statistics = measure_region(image, None, (0, 0, 60, 60))
    assert region_statistics.mean == pytest.approx(100.0, abs=0.5)
    assert region_statistics.stdev == pytest.approx(5.0, rel=0.1)
    assert (region_statistics.minimum, region_statistics.maximum) == (-3000.0, 60000.0)
    assert (region_statistics.n_good, region_statistics.n_used) == (3600, 3598)


def test_sums_agree_with_numpy():
    rng = np.random.default_rng(5)
    image = rng.normal(100.0, 5.0, (40, 50)).astype(np.float32)
    image[3, 4:9] = np.nan
    mask = np.where(rng.random(image.shape) < 0.1, BAD, 0).astype(np.int32)
    box, low, high = (2, 1, 47, 33), 92.0, 111.0
    for planes in (mask, NO_MASK):
        part = image[1:33, 2:47].astype(np.float64)
        good = (part >= low) & (part <= high) & ((planes[1:33, 2:47] == 0) if len(planes) else True)
        away = part[good] - 100.0
        expected = (len(away), away.sum(), (away**2).sum())
        assert sum_moments(image, planes, BAD, box, low, high, 100.0) == pytest.approx(expected, rel=1e-12)


@pytest.mark.parametrize("clip_sigma", [1.5, 3.0, 5.0])
@pytest.mark.parametrize("distribution", ["normal", "uniform", "exponential", "standard_cauchy"])
def test_clipping_in_one_pass_agrees_with_clipping_all_pixels_again(distribution, clip_sigma):
    rng = np.random.default_rng(8)
    image = (20_000 + 150 * getattr(rng, distribution)(size=(160, 200))).astype(np.float32)
    image[3, 4:9], image[5, 6], image[50:53, 70] = np.nan, np.inf, 90_000
    mask = np.where(rng.random(image.shape) < 0.1, BAD, 0).astype(np.int32)
    is_good = np.isfinite(image) & (mask == 0)
    values, sample = image[is_good].astype(np.float64), image[::8, ::8][is_good[::8, ::8]]
    mean = np.median(sample)
    stdev = 1.4826 * float(np.median(np.abs(sample - mean)))
    for _ in range(3):
        kept = values[np.abs(values - mean) <= clip_sigma * stdev]
        mean, stdev = kept.mean(), kept.std(ddof=1)
    measured = measure_region(image, mask, (0, 0, 200, 160), clip_sigma=clip_sigma)
    assert (measured.mean, measured.stdev) == pytest.approx((mean, stdev), rel=1e-6)
    assert (measured.minimum, measured.maximum) == (values.min(), values.max())
    assert (measured.n_used, measured.n_good) == (len(kept), len(values))


def test_whole_counts_of_a_quiet_amp_keep_their_scatter():
    image = np.where(np.random.default_rng(3).random(SHAPE) < 0.1, 1.0, 0.0).astype(np.float32)
    region_statistics = measure_region(image, None, (0, 0, SHAPE[1], SHAPE[0]))
    assert region_statistics.mean == pytest.approx(0.1, abs=0.01)


def test_statistics_of_an_image_never_assembled_are_a_clear_error():
    frame = make_frame(make_noise_image(0, 1), camera=CAMERA, image_type=ImageType.BIAS)
    frame.image = None
    with pytest.raises(PayloadError, match="isr or assemble"):
        CalibrationStatistics(CalibrationStatisticsConfig()).run(frame)
