"""Good biases, darks and flats of any small camera pass, whatever its definition had to guess."""

from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits

from payloads.calib_packing import pack_calib
from payloads.plugin import CalibPlane
from rapid.cli.camera.new import write_new_camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import load_pipeline
from rapid.worker.builds import run_build
from rapid.worker.run import PipelineRunner, RawInput
from rapid.worker.verify import CalibVerifier

pytestmark = pytest.mark.slow("builds and verifies calibs from simulated raws")

GAIN, NOISE_E, OFFSET_ADU, SCAN = 0.35, 8.0, 500, 32
NY, NX = 200, 260


class CertifiedCalibs:
    """The calibs that were certified so far."""

    def __init__(self) -> None:
        self.planes: dict[str, CalibPlane] = {}

    def get(self, kind: str) -> CalibPlane | None:
        return self.planes.get(kind)


def write_raws(
    folder, kind: str, light_e: float, *, scan: tuple[int, int], header_values: dict[str, float]
) -> list[RawInput]:
    rng = np.random.default_rng(5)
    shape = NY + scan[0], NX + scan[1]
    pattern, response = rng.normal(0, 2, shape), 1 + rng.normal(0, 0.01, (NY, NX))
    raws = []
    for number in range(5):
        pixels = OFFSET_ADU + pattern + rng.normal(0, NOISE_E / GAIN, shape) + rng.normal(0, 1)
        pixels[:NY, :NX] += rng.poisson(light_e * response) / GAIN
        keys = {
            "INSTRUME": "Small", "IMAGETYP": kind, "EXPTIME": 0.0 if kind == "bias" else 10.0, "FILTER": "Ha/OIII 7nm",
            "DATE-OBS": f"2026-11-20T17:{len(kind)}{number}:00", "DATASEC": f"[1:{NX},1:{NY}]", **header_values,
        }  # fmt: skip
        path = folder / f"{kind}{number}.fits"
        fits.PrimaryHDU(np.round(pixels).astype(np.uint16), fits.Header(keys)).writeto(path)
        raws.append(RawInput(str(path), path.read_bytes()))
    return raws


@pytest.mark.parametrize(
    "scan",
    [(0, 0), (0, SCAN), (SCAN, 0), (6, 0), (0, 3), (0, 5)],
    ids=["no overscan", "columns", "rows", "few rows", "an edge", "few columns"],
)
@pytest.mark.parametrize("header_values", [{}, {"EGAIN": GAIN, "RDNOISE": NOISE_E}], ids=["guessed gain", "known gain"])
def test_good_calibs_are_certified_and_recover_the_sky_level(tmp_path, monkeypatch, scan, header_values):
    monkeypatch.chdir(tmp_path)
    raws = {
        kind: write_raws(tmp_path, kind, light, scan=scan, header_values=header_values)
        for kind, light in {"bias": 0.0, "dark": 4.0, "flat": 9000.0, "light": 200.0}.items()
    }
    truth = (200.0 - 4.0) / (1.0 if header_values else GAIN)
    assert calibrated_sky(tmp_path, raws) == pytest.approx(truth, rel=0.03)


@pytest.mark.parametrize(("header_gain", "gradient"), [(2 * GAIN, 0.0), (GAIN / 2, 0.0), (GAIN, 0.03)])
def test_twilight_flats_are_certified_despite_a_wrong_gain_or_a_changing_gradient(
    tmp_path, monkeypatch, header_gain, gradient
):
    monkeypatch.chdir(tmp_path)
    raws = {
        kind: write_raws(tmp_path, kind, light, scan=(0, 0), header_values={"EGAIN": header_gain})
        for kind, light in {"bias": 0.0, "dark": 4.0, "flat": 9000.0, "light": 200.0}.items()
    }
    for number, raw in enumerate(raws["flat"]):
        pixels, header = fits.getdata(raw.uri, header=True)
        illumination = 1.0 + gradient * (number - 2) / 2 * np.linspace(-1.0, 1.0, NX)
        pixels = np.round((pixels - float(OFFSET_ADU)) * illumination + OFFSET_ADU).astype(np.uint16)
        fits.writeto(raw.uri, pixels, header, overwrite=True)
        raws["flat"][number] = RawInput(raw.uri, Path(raw.uri).read_bytes())
    assert calibrated_sky(tmp_path, raws) == pytest.approx(196.0 * header_gain / GAIN, rel=0.03)


@pytest.mark.parametrize(("header_gain", "is_guess"), [(GAIN, False), (2 * GAIN, True)])
def test_a_gain_that_the_flats_contradict_counts_as_a_guess(tmp_path, header_gain, is_guess):
    flats = write_raws(tmp_path, "flat", 9000.0, scan=(0, SCAN), header_values={"EGAIN": header_gain})
    path, guesses = write_new_camera([Path(raw.uri) for raw in flats], tmp_path)
    assert load_camera(str(path)).detectors[0].amps[0].is_guess is is_guess
    assert any("the flats give 0.3" in guess for guess in guesses) is is_guess


def test_the_bands_of_a_flickering_lamp_are_not_taken_for_the_noise_of_the_flats(tmp_path):
    flats = write_raws(tmp_path, "flat", 9000.0, scan=(0, SCAN), header_values={})
    for phase, raw in enumerate(flats):
        with fits.open(raw.uri, mode="update") as hdus:
            light = hdus[0].data[:, :NX] - float(OFFSET_ADU)
            hdus[0].data[:, :NX] = OFFSET_ADU + light * (1.0 + 0.1 * np.sin(np.arange(NY) / 5.0 + phase))[:, np.newaxis]
    path, _ = write_new_camera([Path(raw.uri) for raw in flats], tmp_path)
    assert load_camera(str(path)).detectors[0].amps[0].gain == pytest.approx(GAIN, rel=0.1)


@pytest.mark.parametrize(
    "colours", [[[1.0, 0.12], [0.12, 0.04]], [[0.05, 1.0], [1.0, 0.5]]], ids=["hydrogen", "oxygen"]
)
def test_a_glowing_colour_sensor_behind_a_narrow_filter_gets_its_calibs(tmp_path, monkeypatch, colours):
    monkeypatch.chdir(tmp_path)
    response = np.tile(colours, (NY // 2, NX // 2))
    glow_e = 300.0 * np.exp(-np.sum(np.indices((NY, NX)) ** 2, axis=0) / 3000.0)
    header_values = {"EGAIN": GAIN, "BAYERPAT": "RGGB"}
    light = {"bias": 0.0, "dark": glow_e, "flat": 3000.0 * response + glow_e, "light": 200.0 * response + glow_e}
    raws = {
        kind: write_raws(tmp_path, kind, light_e, scan=(0, 0), header_values=header_values)
        for kind, light_e in light.items()
    }
    assert calibrated_sky(tmp_path, raws) == pytest.approx(200.0 * np.mean(colours), rel=0.05)


def run_verification_test(test: str, raw: RawInput, kind: str, camera, calibs: CertifiedCalibs) -> str:
    runner = PipelineRunner()
    run = runner.run(raw, pipeline=load_pipeline(kind), camera=camera, calibs=calibs)
    verification = CalibVerifier(runner, lambda _: calibs).verify_exposure(run, load_pipeline(kind))
    return next(test_result.outcome.value for test_result in verification.results() if test_result.test == test)


def test_uniform_dark_current_is_not_reported_as_corner_glow_without_a_dark(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    raw = write_raws(tmp_path, "dark", 8.0, scan=(0, SCAN), header_values={"EGAIN": GAIN, "RDNOISE": NOISE_E})[0]
    camera = load_camera(str(write_new_camera([tmp_path / "dark0.fits"])[0].resolve()))
    assert run_verification_test("AMP_CORNER", raw, "dark", camera, CertifiedCalibs()) == "pass"


def test_a_later_bias_without_overscan_has_the_noise_of_the_first_ones(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    raws = write_raws(tmp_path, "bias", 0.0, scan=(0, 0), header_values={"EGAIN": GAIN, "RDNOISE": NOISE_E})
    camera, calibs = load_camera(str(write_new_camera([tmp_path / "bias0.fits"])[0].resolve())), CertifiedCalibs()
    inputs = [(number, lambda raw=raw: raw) for number, raw in enumerate(raws[:3])]
    runner = PipelineRunner()
    prepared = runner.prepare(raws[2], pipeline=load_pipeline("build_bias"), camera=camera, calibs=calibs)
    run = run_build(runner, prepared, dict(inputs), camera=camera)
    calibs.planes["bias"] = CalibPlane("bias", run.frame.image, run.frame.variance, run.result.amps)
    assert run_verification_test("NOISE", raws[4], "bias", camera, calibs) == "pass"


def calibrated_sky(tmp_path, raws: dict[str, list[RawInput]]) -> float:
    """Build and verify bias, dark and flat, and return the sky of an image with them."""
    calibs, runner = CertifiedCalibs(), PipelineRunner()
    verifier = CalibVerifier(runner, lambda _: calibs)
    path, _ = write_new_camera([tmp_path / "bias0.fits", tmp_path / "light0.fits"])
    camera = load_camera(str(path.resolve()))
    for kind in ("bias", "dark", "flat"):
        inputs = [(number, lambda raw=raw: raw) for number, raw in enumerate(raws[kind])]
        prepared = runner.prepare(raws[kind][-1], pipeline=load_pipeline(f"build_{kind}"), camera=camera, calibs=calibs)
        run = run_build(runner, prepared, dict(inputs), camera=camera)
        master = pack_calib(kind, run.frame.image, run.frame.variance)
        verification = verifier.verify_master(run, kind, master, raws[kind][-1], tuple(range(5)), {})
        assert verification.is_success, (kind, verification.reason)
        table = {
            amp: {key: metric_value for key, metric_value in row.items() if isinstance(metric_value, float)}
            for amp, row in run.result.amps.items()
        }
        calibs.planes[kind] = CalibPlane(kind, run.frame.image, run.frame.variance, table)
        exposure = runner.run(raws[kind][0], pipeline=load_pipeline(kind), camera=camera, calibs=calibs)
        assert verifier.verify_exposure(exposure, load_pipeline(kind)).outcome.is_success
    sky = runner.run(raws["light"][0], pipeline=load_pipeline("quicklook"), camera=camera, calibs=calibs).result.metrics
    return sky["sky_level_e"]


def test_spurious_charge_and_an_erratic_column_do_not_block_the_calibs_of_an_inferred_camera(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    raws = {
        kind: write_raws(tmp_path, kind, light, scan=(0, SCAN), header_values={})
        for kind, light in {"bias": 0.0, "dark": 4.0, "flat": 9000.0, "light": 200.0}.items()
    }
    rng = np.random.default_rng(6)
    for series in raws.values():
        for number, raw in enumerate(series):
            pixels, header = fits.getdata(raw.uri, header=True)
            pixels = pixels.astype(np.float64)
            pixels[:NY, :NX] += rng.normal(0, 0.8 * NOISE_E / GAIN, (NY, NX))
            pixels[:NY, 70] += rng.uniform(0, 3000, NY)
            fits.writeto(raw.uri, np.round(pixels).astype(np.uint16), header, overwrite=True)
            series[number] = RawInput(raw.uri, Path(raw.uri).read_bytes())
    assert calibrated_sky(tmp_path, raws) == pytest.approx(196.0 / GAIN, rel=0.05)
