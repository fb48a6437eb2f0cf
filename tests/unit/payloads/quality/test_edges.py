"""Images without stars, without sky or with missing pixels give absent metrics, and never an error or NaN."""

import json

import galsim
import numpy as np
import pytest

from payloads.mask import BAD, EDGE, NO_DATA, SAT
from payloads.quality.background_mesh import clipped_scatter
from payloads.quality.bands import find_band, standardise_fwhm
from payloads.quality.metrics import PSF_METRICS
from payloads.quality.mode import MeasurementMode, choose_mode
from payloads.quality.payload import ImageQuality, QualityConfig
from payloads.quality.sky import detect_sources, measure_sky
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError
from tests.support.quality.quality_images import make_field, make_frame, make_sky

SHAPE = (1100, 1060)
EMPTY_SKY = make_sky(SHAPE)


def run_quality(image, *, mask=None, config=None, **info_fields):
    frame = make_frame(image, mask=mask, **info_fields)
    ImageQuality(config or QualityConfig()).run(frame)
    json.dumps({"m": frame.metrics, "t": frame.tables}, allow_nan=False)
    return frame


def make_uniform_mask(bits):
    return np.full(SHAPE, bits, dtype=np.int32)


@pytest.mark.parametrize(
    ("image", "mask", "note"),
    [
        pytest.param(EMPTY_SKY, None, "no sources detected", id="sky without a source"),
        pytest.param(np.zeros(SHAPE, np.float32), None, "no sources detected", id="all zero"),
        pytest.param(np.full(SHAPE, 7.5, np.float32), None, "no sources detected", id="all the same"),
        pytest.param(EMPTY_SKY, make_uniform_mask(BAD), "no usable pixels", id="all masked"),
        pytest.param(EMPTY_SKY, make_uniform_mask(NO_DATA), "no usable pixels", id="no data at all"),
        pytest.param(
            np.full(SHAPE, 2e5, np.float32), make_uniform_mask(SAT), "no usable pixels: saturated", id="all saturated"
        ),
        pytest.param(np.full(SHAPE, np.nan, np.float32), None, "no usable pixels", id="all NaN"),
        pytest.param(np.zeros((8, 8), np.float32), None, "no sources detected", id="a stamp of eight pixels"),
    ],
)
def test_without_stars_the_metrics_are_absent_and_the_reason_is_given(image, mask, note):
    frame = run_quality(image, mask=mask)
    assert frame.metrics["quality_note"] == note
    assert [frame.metrics[key] for key in PSF_METRICS] == [None] * len(PSF_METRICS)
    assert frame.metrics["star_count_ok"] is False
    assert frame.metrics["n_psf_stars"] == 0
    assert all(column == [] for column in frame.tables["stars"].values())


def test_saturated_and_bad_pixels_are_counted():
    mask = np.zeros(SHAPE, np.int32)
    mask[10:20, 10:20] = SAT
    mask[500, :] = BAD
    metrics = run_quality(EMPTY_SKY, mask=mask).metrics
    assert (metrics["n_saturated_px"], metrics["n_bad_px"]) == (100, 1060)


@pytest.mark.parametrize("n", [1, 2], ids=["one star", "two stars"])
def test_the_stars_that_exist_give_the_psf(n):
    light, *_ = make_field(galsim.Gaussian(fwhm=4.0), n=n, shape=SHAPE)
    frame = run_quality(make_sky(SHAPE, stars=light))
    assert frame.metrics["quality_note"] is None
    assert frame.metrics["psf_fwhm_arcsec"] == pytest.approx(0.8, rel=0.05)
    assert frame.metrics["n_psf_stars"] == n
    assert len(frame.tables["stars"]["x"]) == n


def test_four_faint_stars_are_enough_for_a_fwhm():
    light, *_ = make_field(galsim.Gaussian(fwhm=4.0), n=4, shape=SHAPE, flux=(3.7, 3.8))
    metrics = run_quality(make_sky(SHAPE, stars=light)).metrics
    assert metrics["psf_fwhm_arcsec"] == pytest.approx(0.8, rel=0.15)
    assert metrics["star_count_ok"] is False


@pytest.mark.parametrize("bits", [BAD, SAT, EDGE, NO_DATA], ids=["bad", "saturated", "edge", "no data"])
def test_stars_on_masked_pixels_are_not_measured(bits):
    light, x, y, _ = make_field(galsim.Gaussian(fwhm=4.0), n=36, shape=SHAPE, flux=(4.6, 5.5))
    mask = np.zeros(SHAPE, np.int32)
    for k in range(10):
        mask[round(y[k]), round(x[k])] = bits
    table = run_quality(make_sky(SHAPE, stars=light), mask=mask).tables["stars"]
    for k in range(36):
        is_detected = any(np.hypot(a - x[k], b - y[k]) < 2 for a, b in zip(table["x"], table["y"], strict=True))
        assert is_detected is (k >= 10), k


def test_a_dead_amp_does_not_spoil_the_rest():
    light, *_ = make_field(galsim.Gaussian(fwhm=4.0), shape=SHAPE)
    image = make_sky(SHAPE, stars=light)
    mask = np.zeros(SHAPE, np.int32)
    image[:, :500], mask[:, :500] = 0.0, BAD
    metrics = run_quality(image, mask=mask).metrics
    assert metrics["psf_fwhm_arcsec"] == pytest.approx(0.8, rel=0.01)
    assert metrics["sky_level_e"] == pytest.approx(1000.0, abs=1.5)


def test_the_noise_of_a_noisy_amp_is_not_taken_for_stars():
    light, *_ = make_field(galsim.Gaussian(fwhm=4.0), n=60, flux=(4.5, 5.5))
    image = make_sky(stars=light)
    image[:, 800:] += np.random.default_rng(5).normal(0, 400.0, image[:, 800:].shape).astype(np.float32)
    sky = measure_sky(image, None, factor=1)
    detections = detect_sources(sky)
    assert 42 <= len(detections) <= 64


def test_a_field_crowded_beyond_the_buffers_is_still_measured():
    rng = np.random.default_rng(1)
    yy, xx = np.mgrid[: SHAPE[0], : SHAPE[1]]
    # A fine chequerboard of light: every other block of pixels is far above the threshold.
    image = (EMPTY_SKY + 5000.0 * (((yy // 3) + (xx // 3)) % 2) + rng.normal(0, 1, SHAPE)).astype(np.float32)
    run_quality(image, config=QualityConfig(bin_factor=1))


def test_an_image_that_was_never_assembled_is_a_clear_error():
    with pytest.raises(PayloadError, match="isr or assemble"):
        run_quality(None)


def test_an_image_without_a_mask_is_still_measured():
    light, *_ = make_field(galsim.Gaussian(fwhm=4.0), shape=SHAPE)
    frame = make_frame(make_sky(SHAPE, stars=light))
    frame.mask = None
    ImageQuality(QualityConfig()).run(frame)
    assert frame.metrics["psf_fwhm_arcsec"] == pytest.approx(0.8, rel=0.01)


def test_the_image_is_not_modified():
    image = EMPTY_SKY.copy()
    run_quality(image)
    np.testing.assert_array_equal(image, EMPTY_SKY)


@pytest.mark.parametrize(
    ("info_fields", "detector", "mode"),
    [
        pytest.param({}, 94, MeasurementMode.PHOTO, id="science"),
        pytest.param(
            {"image_type": ImageType.FOCUS, "focus_z_mm": 0.1}, 94, MeasurementMode.PHOTO, id="a step of a focus sweep"
        ),
        pytest.param({"image_type": ImageType.BIAS}, 94, MeasurementMode.SKIP, id="bias"),
        pytest.param({"image_type": ImageType.FLAT}, 94, MeasurementMode.SKIP, id="flat"),
        pytest.param({"image_type": ImageType.CWFS}, 94, MeasurementMode.DONUT, id="curvature wavefront sensing"),
        pytest.param({"focus_z_mm": -3.2}, 94, MeasurementMode.PHOTO, id="hexapod far from zero"),
        pytest.param({}, 192, MeasurementMode.DONUT, id="wavefront half in focus"),
        pytest.param({"physical_filter": "empty_1~holo4_003"}, 94, MeasurementMode.SPECTRUM, id="behind a hologram"),
    ],
)
def test_headers_choose_what_is_measured(info_fields, detector, mode):
    frame = make_frame(EMPTY_SKY, detector=detector, **info_fields)
    assert choose_mode(frame.info, frame.detector) is mode


def test_a_calibration_exposure_only_says_that_it_was_skipped():
    assert run_quality(EMPTY_SKY, image_type=ImageType.DARK).metrics == {"quality_mode": "skip"}


def test_a_spectrum_has_sky_metrics_and_no_psf():
    metrics = run_quality(EMPTY_SKY, config=QualityConfig(mode=MeasurementMode.SPECTRUM)).metrics
    assert metrics["sky_level_e"] == pytest.approx(1000.0, abs=1.0)
    assert "psf_fwhm_arcsec" not in metrics


@pytest.mark.parametrize(
    ("band", "physical_filter", "expected"),
    [("g", None, "g"), (None, "y_10", "y"), (None, "SDSSg_65mm", "g"), (None, "empty", None), ("white", None, None)],
)
def test_the_band_is_read_from_either_header(band, physical_filter, expected):
    assert find_band(band, physical_filter) == expected


def test_the_zenith_fwhm_needs_an_airmass_but_no_filter():
    assert standardise_fwhm(0.8, airmass=None, band="r") is None
    assert standardise_fwhm(0.8, airmass=1.2, band=None) == pytest.approx(0.8 * 1.2**-0.6)
    assert standardise_fwhm(0.8, airmass=1.0, band="r") == pytest.approx(0.8 * (618.6 / 500) ** 0.2)


@pytest.mark.parametrize(
    ("name", "nm"),
    [("Bessell R", 640), ("Johnson_V", 550), ("Ic", 790), ("Ha 7nm", 656), ("H-alpha", 656), ("O-III", 501), ("S II", 672),
     ("Sloan g'", 476), ("UV/IR Cut", 500), ("Ha/OIII", 500), ("Lum", 500)],
)  # fmt: skip
def test_usual_filters_get_their_wavelength_and_others_only_the_airmass(name, nm):
    standardised = standardise_fwhm(3.0, airmass=2.0, band=None, physical_filter=name)
    assert standardised == pytest.approx(3.0 * 2.0**-0.6 * (nm / 500) ** 0.2)


def test_clipping_does_not_make_gaussian_noise_smaller():
    values = np.random.default_rng(1).normal(3.0, 2.0, 400_000).astype(np.float32)
    assert clipped_scatter(values) == pytest.approx(2.0, rel=0.005)
    assert clipped_scatter(values[:1]) == 0.0


@pytest.mark.parametrize("level", [300.0, 20_000.0])
def test_stars_are_found_under_a_vignetted_sky_that_no_flat_has_levelled(level):
    stars, x, y, _ = make_field(galsim.Gaussian(sigma=1.7), flux=(4.4, 5.3))
    height, width = stars.shape
    rows, columns = np.mgrid[:height, :width]
    light = 1.0 - 0.4 * (((columns / width) ** 2 + (rows / height) ** 2) / 2.0) ** 1.5
    image = make_sky(stars.shape, level=0.0, stars=(stars + level) * light)
    sky = measure_sky(image, None, factor=4)
    detections = detect_sources(sky)
    distance = np.hypot(detections.x[:, None] - x, detections.y[:, None] - y)
    assert np.count_nonzero(distance.min(axis=0) < 4.0) >= 77
    assert len(detections) <= 81, "and nothing else"
    assert sky.noise == pytest.approx(np.sqrt(np.median(light) * level + 36.0), rel=0.03)
