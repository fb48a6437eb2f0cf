"""Pixels without a sky level are not bad if another program has subtracted it, or if it is too faint to register."""

import numpy as np
import pytest
from astropy.io import fits
from typer.testing import CliRunner

from payloads.isr.payload import Isr, IsrConfig
from payloads.mask import BAD
from payloads.plugin import CalibPlane
from rapid.cli import app
from rapid.definitions.exposure.reader import read_info
from tests.support.pixels.amp_raws import make_raw_frame

HEADER = {"INSTRUME": "Small", "IMAGETYP": "LIGHT", "EXPTIME": 30.0, "DATE-OBS": "2026-11-21T03:00:00", "EGAIN": 1.0}
NOISE_E = 80.0
SHAPE = (600, 800)
Y, X = np.mgrid[: SHAPE[0], : SHAPE[1]]


@pytest.fixture
def run_isr(tmp_path, monkeypatch):
    """Return a function that calibrates an image of a camera whose definition is inferred from that image."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))

    def run(pixels, calibs=None, **cards):
        path = tmp_path / "image.fits"
        fits.writeto(path, pixels, fits.Header(HEADER | cards))
        assert CliRunner().invoke(app, ["camera", "new", "--name", "Small", str(path)]).exit_code == 0
        frame = make_raw_frame(path.read_bytes(), camera="Small", detector_id=0, calibs=calibs)
        frame.info, frame.header = read_info(path.read_bytes(), uri=str(path), camera=frame.camera)[0], HEADER | cards
        Isr(IsrConfig()).run(frame)
        return frame

    return run


@pytest.mark.parametrize("dtype", [np.float32, np.int16])
@pytest.mark.parametrize("level_e", [0.0, -300.0, 100.0])
def test_after_a_subtraction_no_pixel_is_masked_and_the_variance_is_right(run_isr, dtype, level_e):
    frame = run_isr(np.random.default_rng(1).normal(level_e, NOISE_E, SHAPE).astype(dtype))
    assert not (frame.mask & BAD).any()
    assert np.median(frame.variance) == pytest.approx(NOISE_E**2, rel=0.1)


@pytest.mark.parametrize(
    ("is_lit", "is_masked"),
    [(np.hypot(X - 400, Y - 300) < 295, False), (Y < 400, True), ((X > 200) | (Y > 200), True)],
    ids=["the moon", "a readout that ends early", "a box"],
)
def test_an_unlit_region_is_masked_only_if_it_follows_the_readout(run_isr, is_lit, is_masked):
    frame = run_isr(np.random.default_rng(2).poisson(900.0 * is_lit).astype(np.uint16))
    assert np.mean(frame.mask[~is_lit] & BAD != 0) == pytest.approx(float(is_masked), abs=0.01)


@pytest.mark.parametrize(("noise", "galaxy"), [(1.5, 0.0), (21.0, 0.0), (21.0, 200.0)])
def test_a_faint_sky_above_a_pedestal_is_no_missing_data(run_isr, noise, galaxy):
    light = galaxy * np.exp(-np.hypot(X - 400, Y - 300) / 100)
    pixels = np.random.default_rng(4).normal(101.0 + light, noise).round().astype(np.uint16)
    frame = run_isr(pixels, CALSTAT="D", PEDESTAL=-100, RDNOISE=1.0)
    assert np.mean(frame.mask & BAD != 0) < 0.01
    assert frame.metrics["is_sky_level_unknown"]


def test_rows_without_noise_are_missing_even_if_the_sky_was_subtracted(run_isr):
    frame = run_isr(np.where(Y < 400, np.random.default_rng(5).normal(0.0, 20.0, SHAPE), 0.0).astype(np.float32))
    assert (frame.mask[400:] & BAD).all()
    assert not (frame.mask[:380] & BAD).any()


@pytest.mark.parametrize("dtype", [np.float32, np.float64])
@pytest.mark.parametrize(("scale", "cards"), [(1, {}), (65535, {}), (30, {"BUNIT": "ADU/s"})])
def test_fractions_and_rates_become_counts(run_isr, dtype, scale, cards):
    counts = np.random.default_rng(6).normal(900.0, 30.0, SHAPE)
    counts[300, 400] = 80_000.0  # A flat has raised a saturated pixel.
    counts[0, 0] = np.nan
    frame = run_isr((counts / scale).astype(dtype), **cards)
    assert np.median(frame.image) == pytest.approx(900.0, abs=1.0)
    assert frame.metrics.get("assumed_scale", 1) == scale
    assert "is_sky_level_unknown" not in frame.metrics


@pytest.mark.parametrize("drift_adu", [-40.0, 0.0])
def test_a_bias_level_that_has_drifted_below_the_master_masks_no_pixel(run_isr, drift_adu):
    bias = CalibPlane("bias", np.full(SHAPE, 300.0, np.float32), None, {})
    pixels = np.random.default_rng(3).normal(300.0 + drift_adu, 6.0, SHAPE).round().astype(np.uint16)
    frame = run_isr(pixels, {"bias": bias})
    assert np.median(frame.image) == pytest.approx(drift_adu, abs=1.0)
    assert np.mean(frame.mask & BAD != 0) < 1e-4
