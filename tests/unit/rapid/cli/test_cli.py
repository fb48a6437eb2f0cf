"""The command line, run as a separate process."""

import json
import shutil
from pathlib import Path
from unittest.mock import ANY, Mock

import numpy as np
import pytest
from astropy.io import fits

from rapid.cli.camera.new import write_new_camera
from rapid.cli.up.command import up
from rapid.definitions.camera.store import load_camera
from replay.simulated.night import NightSimulator
from replay.simulated.plan import NightPlan
from tests.support import paths
from tests.support.fork_server import run_rapid
from tests.support.small_cameras import write_small_camera

pytestmark = pytest.mark.slow("runs commands as processes")

SHARED = paths.SHARED / "data"
FIELDS = {
    "exposure", "day_obs", "seq_num", "detector", "detector_name", "image_type", "pipeline", "metrics", "amps", "timings",
    "provenance",
}  # fmt: skip


def rapid(*arguments: str | Path, status: int = 0) -> str:
    process = run_rapid(*arguments)
    assert process.returncode == status, process.stderr
    return process.stdout


def json_lines(text: str) -> list[dict]:
    return [json.loads(line) for line in text.splitlines()]


@pytest.fixture(scope="module")
def raw(tmp_path_factory) -> Path:
    """Return a simulated raw of one detector."""
    plan = NightPlan.model_validate(
        {"camera": "LSSTComCam", "day_obs": 20261120, "seed": 1, "detectors": [4], "stars_per_detector": 150,
         "blocks": [{"kind": "science", "n": 1, "physical_filter": "r_03"}]}
    )  # fmt: skip
    folder = tmp_path_factory.mktemp("raws")
    files: dict[str, bytes] = {}
    simulator = NightSimulator(plan, files.__setitem__)
    list(simulator.take(simulator.exposures[0]))
    simulator.close()
    path = folder / "CC_O_20261120_000001_R22_S11.fits"
    path.write_bytes(next(data for key, data in files.items() if key.endswith(".fits")))
    return path


def test_process_prints_one_object_with_every_field(raw):
    (result,) = json_lines(rapid("process", raw, "--json"))
    assert set(result) >= FIELDS
    assert (result["exposure"], result["detector"], result["detector_name"]) == (2026112000001, 4, "R22_S11")
    assert (result["image_type"], result["pipeline"]) == ("science", "quicklook")
    assert result["metrics"]["psf_fwhm_arcsec"] == pytest.approx(0.85, abs=0.12)
    assert len(result["amps"]) == 16
    assert result["provenance"]["raw_sha256"]


def test_one_bad_raw_does_not_stop_the_others(raw, tmp_path):
    data = raw.read_bytes()
    cases = {
        "truncated.fits": (data[:700_000], "raw_truncated"),
        "empty.fits": (b"", "raw_empty"),
        "text.fits": (b"not a FITS file", "raw_not_fits"),
        "other.fits": (data.replace(b"'ComCam  '", b"'Nobody  '"), "raw_wrong_camera"),
        "damaged.fits": (data[:5_000_000] + b"\xff" * 3000 + data[5_003_000:], "raw_corrupt"),
    }
    for name, (content, _) in cases.items():
        (tmp_path / name).write_bytes(content)
    files = [tmp_path / name for name in cases]
    lines = json_lines(
        rapid("process", *files, raw, tmp_path / "absent.fits", "--json", "--pipeline", "assemble", status=1)
    )
    assert [line["error"]["code"] for line in lines[:5]] == [code for _, code in cases.values()]
    assert lines[5]["pipeline"] == "assemble"
    assert lines[6]["error"]["code"] == "not_found"


def test_another_exposure_of_the_same_second_is_refused_and_a_copy_is_not(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    first, second = write_small_camera(tmp_path, shape=(100, 120))
    fits.setval(second, "DATE-OBS", value=fits.getval(first, "DATE-OBS"))
    copy = shutil.copy(first, tmp_path / "copy.fits")
    camera, _ = write_new_camera([first])
    files = ["--camera", camera.resolve(), first, copy, second]
    result = json_lines(rapid("process", *files, "--json", "--pipeline", "assemble", status=1))
    assert result[0]["exposure"] == result[1]["exposure"]
    assert result[2]["error"]["code"] == "raw_same_begin"
    assert str(first) in result[2]["error"]["message"]


def test_written_images_replace_only_our_own(raw, tmp_path):
    command = ("process", raw, "--json", "--pipeline", "assemble", "--write-images", tmp_path)
    image = Path(json_lines(rapid(*command))[0]["products"]["image"])
    assert "error" not in json_lines(rapid(*command))[0]
    image.write_text("mine")
    assert json_lines(rapid(*command, status=1))[0]["error"]["code"] == "refused"
    assert image.read_text() == "mine"


def test_assembled_image_is_written_as_it_was_read(raw, tmp_path):
    (result,) = json_lines(rapid("process", raw, "--json", "--pipeline", "assemble", "--write-images", tmp_path))
    image = fits.getdata(result["products"]["image"])
    assert image.shape == (4000, 4072)
    amp = load_camera("LSSTComCam").by_id[4].amp_by_name["C10"]
    with fits.open(raw) as hdus:
        segment = hdus["Segment10"].data
    assert np.array_equal(image[amp.trimmed.slices], segment[amp.data.slices][::-1, ::-1].astype(np.float32))


@pytest.mark.shared_data
@pytest.mark.skipif(not SHARED.exists(), reason="the real raws are not part of the project")
def test_the_itl_marker_raw_assembles_to_the_expected_image(tmp_path):
    (result,) = json_lines(
        rapid("process", SHARED / "itl_spot.fits.gz", "--json", "--pipeline", "assemble", "--write-images", tmp_path)
    )
    expected = fits.getdata(SHARED / "itl_expected_assembled.fits.gz")
    assert np.array_equal(fits.getdata(result["products"]["image"]), expected)


@pytest.mark.shared_data
@pytest.mark.skipif(not SHARED.exists(), reason="the real raws are not part of the project")
@pytest.mark.parametrize(
    ("name", "exposure", "detector_name"),
    [
        ("3018092000065-det000.fits", 3018092000065, "RXX_S00"),
        ("3019031900001-R10-S02-det029.fits", 3019031900001, "R10_S02"),
        ("7024032100720-R22-S11-det094.fits.fz", 7024032100720, "R22_S11"),
        ("CC_S_20240404_000780_R22_S01.fits", 7024040400780, "R22_S01"),
    ],
)
def test_real_raws_are_read(name, exposure, detector_name):
    (result,) = json_lines(rapid("process", SHARED / name, "--json"))
    assert (result["exposure"], result["detector_name"]) == (exposure, detector_name)


def test_camera_pipeline_and_config_print_json(tmp_path):
    assert {"LSSTCam", "LSSTComCam", "LATISS"} <= set(json.loads(rapid("camera", "--json")))
    assert len(json.loads(rapid("camera", "lsstcam", "--json"))["detectors"]) == 205
    assert "R22_S11" in rapid("camera", "LSSTComCam")
    rapid("camera", "LSSTComCam", "--plot", tmp_path / "plane.png")
    assert (tmp_path / "plane.png").read_bytes().startswith(b"\x89PNG")
    assert [step["payload"] for step in json.loads(rapid("pipeline", "quicklook", "--json"))["steps"]] == [
        "isr",
        "quality",
    ]
    assert "quicklook" in rapid("pipeline")
    assert any(row["name"] == "RAPID_REDIS_URL" for row in json.loads(rapid("config", "--json")))


@pytest.mark.parametrize("options", [("--raws", ""), ("--raws", "raws", "--data", "")], ids=["raws", "data"])
def test_an_empty_path_does_not_mean_the_current_folder(options):
    rapid("up", "--camera", "LATISS", *options, status=2)


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [({}, ("LATISS", 18601, "redis://127.0.0.1:1/0", False)), ({"port": 0, "redis": ""}, ("LATISS", 0, ANY, True))],
    ids=["all from the environment", "a flag wins"],
)
def test_up_takes_its_settings_from_the_environment(arguments, expected, monkeypatch, tmp_path):
    variables = {"CAMERA": "LATISS", "RAWS": "raws", "PORT": "18601", "REDIS_URL": "redis://127.0.0.1:1/0"}
    for name, value in variables.items():
        monkeypatch.setenv(f"RAPID_{name}", value)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("rapid.cli.up.command.begin_startup", lambda: None)
    monkeypatch.setattr("rapid.system.preparation.check_redis", lambda *_: None)
    started = Mock(side_effect=InterruptedError)
    monkeypatch.setattr("rapid.system.supervisor.Supervisor", started)
    with pytest.raises(InterruptedError):
        up(**arguments)
    settings, embedded = started.call_args.args[0], started.call_args.kwargs["embedded"]
    assert settings.raws == str(tmp_path / "raws")
    assert (settings.camera, settings.port, settings.redis_url, embedded) == expected


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("camera", "NoCam"), "no camera named NoCam"),
        (("pipeline", "nope"), "no pipeline named nope"),
        (("head", "--camera", "LSSTCam"), "raws"),
        (("status", "--redis", "redis://127.0.0.1:1/0"), "Connection refused"),
        (("status", "--redis", "nonsense"), "redis: is not a URL like redis://"),
    ],
)
def test_an_error_is_one_line(arguments, message):
    process = run_rapid(*arguments)
    assert process.returncode == 1
    assert message in process.stderr
    assert "Traceback" not in process.stderr
