"""Tests of the metrics that combine all guide stars of an exposure, with known telescope and rotator motion."""

import io

import av
import numpy as np
import pytest

from payloads.focal_plane.sky_angles import altaz_axes
from payloads.guider.exposure import GuideStar, exposure_metrics
from payloads.guider.movie import MoviePanel, make_movie, tile_movies
from payloads.guider.payload import GuiderTrend
from payloads.guider.plots import StripChartPanel, plot_strips
from payloads.guider.view import StampView
from payloads.plugin import Frame
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.reader import read_info
from tests.support.guider import make_guider_raw, make_stamps

CAMERA = load_camera("LSSTCam")
GUIDERS = [detector for detector in CAMERA.detectors if "_SG" in detector.name]
SCALE = CAMERA.plate_scale_arcsec_per_mm
N, LENGTH_S = 60, 29.5
AXES = altaz_axes(30.0, 1)


def make_stars(
    *, drift_altaz=(0.0, 0.0), turn_arcsec=0.0, dimming_mag=0.0, noise_arcsec=0.02, lost=0
) -> list[GuideStar]:
    """Return the stars of all guiders under a steady motion. The last `lost` stamps have no star."""
    rng = np.random.default_rng(5)
    time_s = np.linspace(0.0, LENGTH_S, N)
    fraction = time_s / LENGTH_S
    stars = []
    for guider in GUIDERS:
        turned = turn_arcsec / 206_264.806 * SCALE * np.array([-guider.y_mm, guider.x_mm])
        moved = fraction[:, None] * (np.array(drift_altaz) @ AXES + turned) + rng.normal(0, noise_arcsec, (N, 2))
        moved -= np.median(moved, axis=0)
        if lost:
            moved[-lost:] = np.nan
        flux = 1e4 * 10 ** (-0.4 * dimming_mag * fraction) * rng.normal(1, 0.01, N)
        fwhm = 0.8 + 0.1 * fraction + rng.normal(0, 0.01, N)
        stars.append(GuideStar(guider.name, (guider.x_mm, guider.y_mm), time_s, moved, flux, fwhm))
    return stars


def test_a_known_motion_is_decomposed():
    stars = make_stars(drift_altaz=(0.3, -0.2), turn_arcsec=4.0, dimming_mag=0.5)
    metrics = exposure_metrics(stars, axes=AXES, scale_arcsec_per_mm=SCALE)
    assert metrics["guider_az_drift_arcsec"] == pytest.approx(0.3, abs=0.02)
    assert metrics["guider_alt_drift_arcsec"] == pytest.approx(-0.2, abs=0.02)
    assert metrics["guider_rotator_drift_arcsec"] == pytest.approx(4.0, rel=0.1)
    assert metrics["guider_dimming_drift_mag"] == pytest.approx(0.5, rel=0.05)
    assert metrics["guider_psf_drift_arcsec"] == pytest.approx(0.1, rel=0.1)
    assert metrics["guider_psf_start_arcsec"] == pytest.approx(0.8, abs=0.01)
    assert (metrics["guider_n_stars"], metrics["guider_n_measurements"]) == (8, 8 * N)
    assert metrics["guider_length_s"] == LENGTH_S


def test_drift_is_not_reported_as_rotation_nor_rest_as_drift():
    metrics = exposure_metrics(make_stars(drift_altaz=(2.0, 0.0)), axes=AXES, scale_arcsec_per_mm=SCALE)
    assert abs(metrics["guider_rotator_drift_arcsec"]) < 0.5
    assert metrics["guider_az_drift_significance"] > 20
    assert metrics["guider_alt_drift_significance"] < 5


def test_metrics_are_omitted_without_times_pointing_or_stars():
    assert exposure_metrics([], axes=AXES, scale_arcsec_per_mm=SCALE)["guider_n_stars"] == 0
    metrics = exposure_metrics(make_stars(lost=30), axes=None, scale_arcsec_per_mm=SCALE)
    assert metrics["guider_measured_fraction"] == 0.5
    assert not any("_az_" in name for name in metrics)
    assert "guider_psf_drift_arcsec" in metrics


@pytest.mark.parametrize("segment", ["Segment10", "Segment03"])
@pytest.mark.parametrize("guider", ["R00_SG0", "R04_SG0", "R44_SG0", "R40_SG0"])
def test_stamps_and_positions_follow_the_detector_orientation(guider, segment):
    """A star that moves along the focal plane's x does so in every guider, whichever amp reads it."""
    detector = CAMERA.by_name[guider]
    view = StampView.from_header(detector, {"ROISEG": segment})
    amp = next(amp for amp in detector.amps if amp.name == f"C{segment[-2:]}")
    steps = np.linspace(-3.0, 3.0, 7)
    # Convert from focal-plane coordinates to detector pixels, and then to the pixels of the amplifier.
    cos, sin = ((1, 0), (0, 1), (-1, 0), (0, -1))[detector.n_quarter]
    x = (cos * steps) * (-1 if amp.flip_x else 1) + 24.5
    y = (-sin * steps) * (-1 if amp.flip_y else 1) + 49.5
    data = make_guider_raw(make_stamps(x, y), detector=guider, segment=segment)
    info, structure = read_info(data, uri=f"MC_O_20261120_000001_{guider}_guider.fits")
    frame = Frame(raw=data, info=info, header=structure.hdus[0].header, camera=CAMERA, detector=detector)
    GuiderTrend(GuiderTrend.Config(movie=False)).run(frame)
    table = frame.tables["guider_star"]
    np.testing.assert_allclose(table["moved_x_arcsec"], steps * 0.2, atol=0.03)
    np.testing.assert_allclose(table["moved_y_arcsec"], 0.0, atol=0.03)
    stamps = make_stamps(x, y).astype(np.float32)
    last = view.rotate_stamps(stamps)[-1]
    row, column = np.unravel_index(int(np.argmax(last)), last.shape)
    position = view.rotate_positions(np.column_stack((x, y)), stamps.shape[1:])[-1]
    assert np.hypot(column - position[0], row - position[1]) < 2.5


def test_all_movies_play_side_by_side():
    long, short = (make_movie(make_stamps(np.full(n, 25.0), np.full(n, 50.0)).astype(np.float32)) for n in (6, 3))
    movie = tile_movies(
        [MoviePanel("R40_SG0", 0, 0, long), MoviePanel("R44_SG0", 0, 1, short), MoviePanel("R00_SG0", 1, 0, long)]
    )
    with av.open(io.BytesIO(movie)) as opened:
        frames = [frame.to_ndarray(format="gray") for frame in opened.decode(video=0)]
    assert len(frames) == 6
    assert frames[0].shape == (648, 600)
    assert frames[-1][24:324, 300:].max() > 200  # the shorter one has stayed
    assert frames[-1][360:, 300:].max() < 40  # the area without a guider stays dark


def test_a_plot_is_drawn_though_a_star_was_lost():
    stars = make_stars(lost=10)
    strip = StripChartPanel("azimuth", "″", [star.offsets_arcsec[:, 0] for star in stars])
    assert plot_strips(stars, [strip, strip], title="LSSTCam  20261120 000012").startswith(b"\x89PNG")
