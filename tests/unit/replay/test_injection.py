"""Faults that are added to recorded raws: their physics, their true loss, and the command."""

import json
import os
from unittest import mock

import numpy as np
import pytest
from astropy.io import fits
from scipy import ndimage

from payloads.verdict.causes import CauseKind
from rapid.cli.camera.new import infer_camera
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from replay.commands.simulate import simulate
from replay.injection.kinds import FAULT_KINDS, parse_faults
from replay.injection.raw_file import RawFile
from replay.injection.scene import separate
from replay.injection.series import InjectedFault, choose_right_causes
from tests.support.small_cameras import make_sky

SIDE, OVERSCAN, BIAS, SKY, READ_NOISE = 300, 20, 1000.0, 400.0, 10.0
HOT_PIXEL = (7, 5)
MODEL_STARS = make_sky((SIDE, SIDE), n_stars=12) - make_sky((SIDE, SIDE), n_stars=0)
IS_SKY = ~ndimage.maximum_filter(ndimage.uniform_filter(MODEL_STARS, 5) > 40, 41)
IS_SKY[HOT_PIXEL] = False


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    """Return a folder with two raws that have an overscan and a hot pixel, and the file of their camera."""
    folder, rng = tmp_path_factory.mktemp("recorded"), np.random.default_rng(1)
    for index in range(2):
        counts = rng.normal(BIAS, READ_NOISE, (SIDE, SIDE + OVERSCAN))
        counts[:, :SIDE] += make_sky((SIDE, SIDE), n_stars=12, seed=4 + index)
        counts[HOT_PIXEL] += 5000
        header = {
            "INSTRUME": "Injected", "IMAGETYP": "LIGHT", "DATE-OBS": f"2026-11-20T22:1{index}:03", "EXPTIME": 60.0,
            "EGAIN": 1.0, "RDNOISE": READ_NOISE, "DATASEC": f"[1:{SIDE},1:{SIDE}]",
            "BIASSEC": f"[{SIDE + 1}:{SIDE + OVERSCAN},1:{SIDE}]",
        }  # fmt: skip
        hdu = fits.PrimaryHDU(np.rint(counts).astype(np.uint16), fits.Header(list(header.items())))
        hdu.writeto(folder / f"{index}.fits")
    with mock.patch.dict(os.environ):  # Using a camera's file adds its folder to RAPID_CAMERA_PATH.
        yield folder, str(infer_camera([folder], tmp_path_factory.mktemp("camera")).path)


@pytest.fixture(autouse=True)
def _keep_log_settings(monkeypatch):
    monkeypatch.setattr("replay.commands.inject.configure_logs", lambda **_: None)


@pytest.fixture
def inject(recorded, tmp_path):
    """Return a function that adds a fault to the second raw, and returns its counts and its truth."""

    def run(fault, *, seed=0, name="out"):
        simulate(source=recorded[0], camera=recorded[1], out=tmp_path / name, faults=[fault], every=2, seed=seed)
        truth = json.loads((tmp_path / name / "truth.json").read_text())
        return fits.getdata(tmp_path / name / "raws/1.fits").astype(float), truth[1]

    return run


@pytest.fixture(scope="module")
def original(recorded):
    return fits.getdata(recorded[0] / "1.fits").astype(float)


def measure_depth(counts):
    """Return the sum of the squared signal-to-noise ratios of all pixels, which is that of an ideal filter."""
    image = counts[:, :SIDE].copy()
    level, variance = np.median(image[IS_SKY]), np.var(image[IS_SKY])
    image[HOT_PIXEL] = level
    return np.sum((image - level) ** 2 - variance) / variance


@pytest.mark.parametrize(
    "fault",
    ["defocus=3", "seeing=1.6", "drift=4", "jump=5", "dew=0.3", "cloud=0.7", "obstruction=1", "bright_sky=3", "noise=2",
     "banding=1", "cloud=0.3+drift=3"],
)  # fmt: skip
def test_the_true_loss_is_that_of_the_pixels(inject, original, fault):
    counts, truth = inject(fault)
    assert truth["remaining_fraction"] < 0.6
    assert measure_depth(counts) / measure_depth(original) == pytest.approx(truth["remaining_fraction"], rel=0.2)


@pytest.mark.parametrize("fault", ["defocus=3", "seeing=1.5", "tail=0.5", "cloud=2"])
def test_a_fault_of_the_stars_leaves_noise_hot_pixels_and_overscan(inject, original, fault):
    counts, _ = inject(fault)
    assert np.array_equal(counts[:, SIDE:], original[:, SIDE:])
    assert counts[HOT_PIXEL] == pytest.approx(original[HOT_PIXEL], abs=100)
    for lag in (1, 3):
        scatter, before = (np.median(np.abs(image[lag:, :SIDE] - image[:-lag, :SIDE])) for image in (counts, original))
        assert scatter == pytest.approx(before, abs=1)


def test_an_obstruction_takes_photon_noise_but_no_read_noise(inject):
    sky = inject("obstruction=2.5")[0][:, :SIDE][IS_SKY]
    assert sky.mean() == pytest.approx(BIAS + 0.1 * SKY, abs=2)
    assert sky.var() == pytest.approx(0.1 * SKY + READ_NOISE**2, rel=0.1)


def test_counts_end_at_saturation(inject):
    counts, _ = inject("bright_sky=200")
    assert (counts[:, :SIDE] == 65_535).all()


def test_faults_of_the_readout_move_or_repeat_the_counts(inject, recorded, original):
    counts, truth = inject("split_readout=0.25")
    assert np.array_equal(counts, np.roll(original, SIDE // 4, axis=0))
    assert (truth["remaining_fraction"], truth["right_causes"]) == (0.0, ["read_out_failed"])
    assert np.array_equal(inject("repeated_readout", name="again")[0], fits.getdata(recorded[0] / "0.fits"))


def test_the_seed_decides_the_pixels_and_nothing_else_changes(inject, recorded, tmp_path):
    first, same, other = (
        inject("shadow+satellite", seed=seed, name=name)[0] for name, seed in zip("abc", (1, 1, 2), strict=True)
    )
    assert np.array_equal(first, same)
    assert not np.array_equal(first, other)
    assert (tmp_path / "a/raws/0.fits").read_bytes() == (recorded[0] / "0.fits").read_bytes()
    assert dict(fits.getheader(tmp_path / "a/raws/1.fits")) == dict(fits.getheader(recorded[0] / "1.fits"))


@pytest.mark.slow("It simulates a raw.")
def test_compressed_segments_of_several_amplifiers_are_written_where_they_were_read(tmp_path):
    plan = "{camera: TestCam205, day_obs: 20261120, detectors: [94], blocks: [{kind: science, n: 1, physical_filter: r_57}]}"
    (tmp_path / "plan.yaml").write_text(plan)
    simulate(tmp_path / "plan.yaml", out=tmp_path, threads=1)
    path, camera = min((tmp_path / "raws").rglob("*.fits*")), load_camera("TestCam205")
    raw = RawFile(path, camera)
    assert separate(raw.detectors[0]).fwhm_px
    raw.detectors[0].segments += np.arange(1, len(raw.detectors[0].amps) + 1)[:, None, None]
    path.write_bytes(raw.to_bytes())
    assert np.array_equal(RawFile(path, camera).detectors[0].segments, raw.detectors[0].segments)


def test_only_a_comparable_second_fault_may_lead():
    cloud, drift, satellite = (
        InjectedFault(name=name, strength=5.0, remaining_fraction=fraction)
        for name, fraction in (("cloud", 0.2), ("drift", 0.4), ("satellite", 0.99))
    )
    assert choose_right_causes([satellite, drift, cloud]) == (*drift.causes, *cloud.causes)


def test_every_right_cause_exists():
    assert {cause for kind in FAULT_KINDS.values() for cause in kind.causes + kind.slight_causes} <= set(CauseKind)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("fog", "not one of defocus"),
        ("tail=2", "from 0.01 to 1"),
        ("cloud=0,5", "extinction in mag"),
        ("drift+", "not one of"),
    ],
)
def test_a_wrong_fault_is_refused_with_the_allowed_form(text, message):
    with pytest.raises(ConfigurationError, match=message):
        parse_faults(text)


def test_recorded_raws_are_never_overwritten(recorded):
    with pytest.raises(ConfigurationError, match="must be outside"):
        simulate(source=recorded[0], camera=recorded[1], out=recorded[0])
