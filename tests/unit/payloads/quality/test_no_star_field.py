"""Spectra, arcs, aligned images and exchanged parts, and the faults that must not be taken for them."""

import cv2
import numpy as np
import pytest

from payloads.calib_stats.payload import CalibrationStatistics, CalibrationStatisticsConfig
from payloads.mask import NO_DATA
from payloads.quality.payload import ImageQuality, QualityConfig
from payloads.raw.seams import find_seam, may_have_seam
from rapid.cli.camera.new import infer_camera
from rapid.definitions.exposure.dispersers import is_dispersed
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.models import ImageType
from tests.support.quality.morphology import IMAGE_SIDE_PX, STARS, X, Y, draw_line, hot_pixels
from tests.support.quality.quality_images import make_frame, make_sky
from tests.support.small_cameras import write_small_camera

TRACE = 3000 * np.exp(-0.5 * ((Y - 300 - 0.03 * X) / 4) ** 2 - 0.5 * ((X - 250) / 170) ** 2)
BANDED = TRACE * np.exp(-0.5 * ((Y - 300 - 0.03 * X) / 2.3) ** 2) * (1 + 0.6 * np.cos(X / 10))
ARC = sum(
    draw_line((x, 80), (x + 9, 520), height, 2.0)
    for x, height in zip(range(60, 540, 67), (900, 4000, 3000) * 3, strict=False)
)


@pytest.fixture(scope="module")
def camera(tmp_path_factory):
    folder = tmp_path_factory.mktemp("camera")
    return infer_camera(write_small_camera(folder, n=1, shape=(IMAGE_SIDE_PX,) * 2), folder).camera


def measure(camera, image, **header):
    frame = make_frame(image.astype(np.float32))
    frame.camera, frame.detector, frame.header = camera, camera.detectors[0], header
    ImageQuality(QualityConfig(use_astrometry_net=False)).run(frame)
    return frame


def expose(light):
    return make_sky(light.shape, level=300.0, stars=light, seed=1)


@pytest.mark.parametrize(
    ("header", "expected"),
    [
        ({"IMAGETYP": "comp"}, True),
        ({"OBSTYPE": "ARC"}, True),
        ({"ESO DPR TECH": "SPECTRUM"}, True),
        ({"DISPAXIS": 2}, True),
        ({"GRATING": "blue300lpmm_qn1"}, True),
        ({"GRATNG_N": "1200/5000", "GRISM_N": "open"}, True),
        ({"GRATING": 600}, True),
        ({"GRATPOS": "IN"}, True),
        ({"GRATPOS": "OUT", "GRATID": "Wasatch600"}, False),
        ({"GRATING": "empty_1"}, False),
        ({"GRATING": "NO_GRATING", "DISPAXIS": 1}, False),
        ({"GRISM": "None", "DISPAXIS": 1}, False),
        ({"GRISM": 0}, False),
        ({"GRATNG_N": "mirror", "GRISM_N": "452/3306"}, False),
        ({"DISPAXIS": 0}, False),
        ({"IMAGETYP": "Light Frame", "OBJECT": "Arc"}, False),
    ],
)
def test_a_header_names_a_spectrum(header, expected):
    assert is_dispersed(HeaderValues(header), "r") is expected


def test_the_header_of_an_arc_is_enough(camera):
    assert measure(camera, expose(STARS), IMAGETYP="COMP").metrics["quality_mode"] == "spectrum"


@pytest.mark.parametrize(
    "light",
    [TRACE, TRACE.T, BANDED, ARC, ARC.T],
    ids=["trace", "upright trace", "trace with bands", "arc", "lying arc"],
)
def test_the_pixels_show_a_spectrum(camera, light):
    metrics = measure(camera, expose(light + hot_pixels(100))).metrics
    assert metrics["quality_mode"] == "spectrum"
    assert metrics["sky_level_e"] == pytest.approx(300, rel=0.1)
    assert (metrics["n_psf_stars"], metrics["psf_fwhm_arcsec"]) == (0, None)


@pytest.mark.parametrize(
    "light",
    [
        pytest.param(0 * X, id="cloud"),
        pytest.param(4000 * (abs(X - 200.5) < 1) * Y / 600, id="bad columns"),
        pytest.param(200 + 200 * np.sin((Y + 0.02 * X) / 4), id="banding"),
        pytest.param(draw_line((0, 200), (600, 220), 3000, 2.5), id="a satellite along the rows"),
        pytest.param(draw_line((100, 200), (400, 200), 3000, 2.5), id="one trailed star"),
        pytest.param(
            sum(draw_line((70 * (y % 7), y), (70 * (y % 7) + 200, y), 2000, 2.5) for y in range(40, 600, 45)),
            id="trails",
        ),
        pytest.param(2000.0 * (Y > 350), id="a step"),
        pytest.param(STARS + TRACE, id="stars beside a line"),
    ],
)
def test_faults_are_no_spectra(camera, light):
    assert measure(camera, expose(light)).metrics["quality_mode"] == "photo"


@pytest.mark.parametrize(
    ("angle_deg", "shift", "header"), [(0, (90, 6), {}), (6, (0, 0), {}), (0, (0, -70), {"CALSTAT": "BDF"})]
)
def test_the_margin_of_an_aligned_image_is_masked(camera, angle_deg, shift, header):
    matrix = cv2.getRotationMatrix2D((300, 300), angle_deg, 1.0) + np.column_stack((np.zeros((2, 2)), shift))
    image = cv2.warpAffine(expose(STARS), matrix, STARS.shape, flags=cv2.INTER_NEAREST)
    frame = measure(camera, image, **header)
    assert frame.metrics["margin_fraction"] == pytest.approx(np.mean(image == 0), abs=0.02)
    assert (frame.mask[image == 0] & NO_DATA).all()
    assert frame.metrics["sky_gradient_e"] < 5


@pytest.mark.parametrize(
    "is_empty",
    [Y * 600 + X > 480.5 * 600, X < 100, (X < 300) & (Y < 300), (abs(Y - 300) < 50) | (X < 1)],
    ids=["a readout that stopped", "columns", "a quadrant", "a band"],
)
def test_a_failed_readout_is_no_margin(camera, is_empty):
    assert "margin_fraction" not in measure(camera, expose(STARS) * ~is_empty).metrics


@pytest.mark.parametrize("n_rows", [100, 300, 450])
def test_a_seam_is_found_where_the_edges_meet(n_rows):
    assert find_seam(np.roll(expose(STARS + 0.05 * Y), n_rows, axis=0)) == pytest.approx(n_rows, abs=4)


@pytest.mark.parametrize("max_side_px", [2100, 500], ids=["all pixels binned", "sampled columns binned"])
@pytest.mark.parametrize("axis", [0, 1])
def test_the_preview_rules_out_intact_images_and_no_seam_that_the_search_finds(axis, max_side_px, monkeypatch):
    monkeypatch.setattr("payloads.raw.seams.PREVIEW_SIDES_PX", (400, max_side_px))
    intact = [expose(STARS + slope * (Y, X)[axis]) for slope in np.geomspace(0.002, 0.2, 10)]
    exchanged = [np.roll(image, 100 + 40 * index, axis=axis) for index, image in enumerate(intact)]
    found = [image for image in exchanged if find_seam(np.moveaxis(image, axis, 0))]
    assert 0 < len(found) < len(exchanged)
    assert all(map(may_have_seam, found))
    assert not any(map(may_have_seam, intact))


@pytest.mark.parametrize(
    "light",
    [
        0 * Y,
        0.5 * Y,
        80.0 * (Y > 200),
        80.0 * (abs(Y - 300) < 15),
        80.0 * (abs(Y - 300) < 60),
        draw_line((0, 200), (600, 200), 900),
    ],
    ids=["an even sky", "a gradient", "a bias jump", "a narrow band", "a wide band", "a streak"],
)
def test_other_steps_are_no_seam(light):
    assert find_seam(expose(STARS + light)) is None


@pytest.mark.parametrize("length_px", [60, 300])
@pytest.mark.parametrize(("scatter_px", "are_trails"), [(0, False), (200, True)], ids=["an arc", "stars"])
def test_lines_that_begin_and_end_together_are_no_trails(camera, length_px, scatter_px, are_trails):
    starts = 40 + scatter_px * np.array([0.0, 0.9, 0.3, 1.0, 0.6, 0.1])
    lines = (draw_line((70 + 85 * n, y), (73 + 85 * n, y + length_px), 900, 2.0) for n, y in enumerate(starts))
    frame = make_frame(expose(sum(lines)).astype(np.float32))
    frame.camera, frame.detector = camera, camera.detectors[0]
    ImageQuality(QualityConfig(use_astrometry_net=False, mode="photo")).run(frame)
    assert bool(frame.metrics["trail_fraction"]) == are_trails


@pytest.mark.parametrize(("exposure_time_s", "are_trails"), [(2.0, False), (600.0, True)])
def test_lines_across_the_image_are_trails_only_if_the_sky_has_turned_so_far(camera, exposure_time_s, are_trails):
    lines = (draw_line((70 + 85 * n, -20), (73 + 85 * n, 620), 900, 2.0) for n in range(6))
    frame = make_frame(expose(sum(lines)).astype(np.float32), exposure_time_s=exposure_time_s)
    frame.camera, frame.detector = camera, camera.detectors[0]
    ImageQuality(QualityConfig(use_astrometry_net=False, mode="photo")).run(frame)
    assert bool(frame.metrics["trail_fraction"]) == are_trails


@pytest.mark.parametrize(("light", "is_arc"), [(ARC, True), (20_000.0 - 0.05 * (X - 200) ** 2 / 4, False)])
def test_an_arc_is_recognised_although_its_type_is_flat(camera, light, is_arc):
    frame = make_frame(expose(light + np.zeros_like(ARC)).astype(np.float32), image_type=ImageType.FLAT)
    frame.camera, frame.detector = camera, camera.detectors[0]
    CalibrationStatistics(CalibrationStatisticsConfig()).run(frame)
    assert ("shows_spectrum" in frame.metrics) is is_arc


def draw_donut(x, y):
    radius = np.hypot(X - x, Y - y)
    return cv2.GaussianBlur(2000.0 * ((radius > 12) & (radius < 35)), (0, 0), 1.5)


@pytest.mark.parametrize(
    ("light", "is_ring"),
    [
        (draw_donut(300, 2), True),
        (draw_donut(-3, 1), True),
        (draw_line((-5, 70), (70, -5), 2000, 2.0), False),
        (5000 * np.exp(-np.hypot(X, Y) / 20), False),
        (cv2.GaussianBlur(2000.0 * (np.hypot(X - 300, Y) < 35), (0, 0), 1.5), False),
    ],
    ids=["half a donut", "a quarter", "a streak across a corner", "the glow of an amplifier", "the limb of the moon"],
)
def test_only_a_donut_is_a_ring_where_the_edge_cuts_it(camera, light, is_ring):
    assert measure(camera, expose(light)).metrics["n_rings"] == is_ring


@pytest.mark.parametrize("n_streaks", [0, 1])
def test_a_horizon_is_no_streak(camera, n_streaks):
    height = Y - 0.6 * X - 100
    sky = np.where(height > 0, 1500 + 600 * np.exp(-np.abs(height) / 15), 0)
    streak = n_streaks * draw_line((20, 580), (400, 480), 400, 2.0)
    assert measure(camera, expose(cv2.GaussianBlur(sky, (0, 0), 2) + streak + STARS)).metrics["n_streaks"] == n_streaks
