"""A night of `rapid up` is recorded, and gives the same results where nothing of its site exists."""

import contextlib
import shutil
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits

from rapid.client import RapidClient
from rapid.errors import ConfigurationError
from rapid.stores.results.store import open_results
from replay.playing.night import replay_night
from replay.playing.recorded_site import describe_unused_requirements
from replay.pytest_plugin import play_night
from replay.recording.file_finder import FileFinder
from replay.recording.files import read_recording
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import TOKEN, open_installation
from tests.support.small_cameras import make_sky
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.slow("two nights through `rapid up`, and replays of the second")

CAMERA = "Backyard"
SHAPE = (240, 300)
SECRET = "hook-7f3k9q2m4x"
ALERTS = f"""\
# The chat is at /{SECRET}.
alerts: [{{name: bright_sky, formula: sky_level_e_median, when: {{min: 1}}, message: Check the dome lights.}}]
receivers: [{{webhook: "http://127.0.0.1:9/{SECRET}"}}]
"""


def write_raws(folder: Path, day: int, minutes: range, image_type: str, light: np.ndarray | float) -> None:
    for minute in minutes:
        header = {
            "INSTRUME": CAMERA, "IMAGETYP": image_type, "DATE-OBS": f"2026-06-{day}T23:{minute:02d}:00", "FILTER": "r",
            "EXPTIME": 0.0 if image_type == "BIAS" else 30.0, "OBJECT": "M 13", "RA": 250.4, "DEC": 36.5, "EGAIN": 1.0,
            "XPIXSZ": 9.0, "FOCALLEN": 2000.0, "AIRMASS": 1.1,
        }  # fmt: skip
        rng = np.random.default_rng([day, minute])
        image = rng.normal(rng.poisson(light, SHAPE) + 1000, 5).clip(0, 65_535).astype(np.uint16)
        fits.PrimaryHDU(image, fits.Header(list(header.items()))).writeto(folder / f"{day}_{minute}.fits")


@pytest.fixture(scope="module")
def recordings(tmp_path_factory) -> Path:
    """Record a cloudy night that has its flats at the end, and its bias and its clear sky from the night before."""
    folder = tmp_path_factory.mktemp("recorded")
    site = open_installation(folder / "site", CAMERA)
    raws = site.folder / "raws"
    stars = make_sky(SHAPE, n_stars=30)
    write_raws(raws, 14, range(3), "BIAS", 0.0)
    write_raws(raws, 14, range(10, 14), "LIGHT", stars)
    write_raws(raws, 15, range(10, 13), "LIGHT", 0.35 * stars + 260)
    write_raws(raws, 15, range(30, 33), "FLAT", 20_000.0)
    (site.folder / "limits.yaml").write_text("requirements: [{require: ellipticity, limit: 0.2}]")
    (site.folder / "alerts.yaml").write_text(ALERTS)
    site.environment |= {"RAPID_BUILD_CALIBS": "true", "RAPID_REQUIREMENTS": str(site.folder / "limits.yaml")}
    assert run_rapid("camera", "new", raws, cwd=site.folder / "cameras").returncode == 0

    with (
        site.running(popen=ForkedProcess),
        contextlib.closing(open_results(str(site.folder / "data/results.sqlite"))) as results,
    ):

        def list_calibrated() -> list[int]:
            return [one.exposure for one in results.summaries(CAMERA) if one.is_sky and "flat" in one.provenance.calibs]

        wait_until(lambda: len(list_calibrated()) == 7)
        with RapidClient(site.environment["RAPID_REDIS_URL"], CAMERA) as client:
            client.request(exposures=np.max(list_calibrated()), reuse=False).wait(np.int64(TIMEOUT_S))

    site.environment["RAPID_ALERTS"] = str(site.folder / "alerts.yaml")
    for name, options in {"night": (), "checksums.zip": ("--pixels", "checksum")}.items():
        arguments = ("--from-results", 20260615, "--raws", raws, "--out", folder / name, *options)
        done = run_rapid("replay", "record", *arguments, env=site.environment)
        assert (done.returncode, done.stderr) == (0, "")
    site.folder.rename(folder / "archive")
    return folder


def test_unchanged_code_gives_the_recorded_results(recordings, tmp_path, monkeypatch):
    played = play_night(tmp_path / "replay", monkeypatch, recording=recordings / "night")
    played.assert_matches()

    night = played.recording
    sky = [summary.verdict for summary in night.summaries if (summary.run, summary.pipeline) == ("prompt", "quicklook")]
    assert [(verdict.grade, verdict.causes[0].partition(".")[0]) for verdict in sky] == [("bad", "clouds")] * 3
    assert [calib.kind for calib in night.inputs.calibs] == ["bias"]
    assert [name.split()[0] for name in night.outcome.calibs] == ["flat"]
    assert {"bright_sky", "bad_exposure"} <= {alert.split()[0] for alert in night.outcome.alerts}
    assert {"alerts", "rubintv", "consdb"} <= {one.destination for one in read_recording(recordings / "night").outputs}
    assert [event.answer["is_complete"] for event in night.events if event.kind == "request"] == [True]


def test_a_head_that_raises_no_alert_fails_the_check(recordings, tmp_path, monkeypatch):
    monkeypatch.setattr("replay.playing.system.ALERT_TIMEOUT_S", 0.0)
    monkeypatch.setattr("rapid.stores.alerts.store.AlertStore.latest", lambda *_, **__: [])
    played = play_night(tmp_path / "replay", monkeypatch, recording=recordings / "night")
    with pytest.raises(AssertionError, match=r"missing.*bad_exposure"):
        played.assert_matches()


def test_other_limits_are_reported_with_pictures_and_can_be_accepted(recordings, tmp_path, monkeypatch, pytestconfig):
    (tmp_path / "limits.yaml").write_text("requirements: [{require: fwhm, limit: 0.2}]")
    night = shutil.copytree(recordings / "night", tmp_path / "night")
    settings = {"requirements": tmp_path / "limits.yaml"}
    played = play_night(tmp_path / "replay", monkeypatch, recording=night, settings=settings, rate=50)
    with pytest.raises(AssertionError, match="other cause"):
        played.assert_matches()
    assert "data:image/jpeg" in (played.folder / "report.html").read_text().partition("<h2>Findings")[0]

    with monkeypatch.context() as accepting:
        accepting.setattr(pytestconfig.option, "rapid_accept", True)
        played.assert_matches()
    played.assert_matches()
    assert len(list(night.glob("files/*"))) == len(list(recordings.glob("night/files/*")))


def test_a_changed_file_of_requirements_is_named(recordings, tmp_path, monkeypatch):
    night = read_recording(recordings / "night")
    monkeypatch.chdir(tmp_path)
    (tmp_path / "rapid.yaml").write_text("requirements: limits.yaml")
    for limit, n_notes in ((0.2, 0), (2.0, 1)):
        (tmp_path / "limits.yaml").write_text(f"requirements: [{{require: ellipticity, limit: {limit}}}]  # Ours.")
        assert len(describe_unused_requirements(night, FileFinder(night))) == n_notes


def test_a_recording_has_no_secret(recordings):
    content = b"".join(path.read_bytes() for path in (recordings / "night").rglob("*") if path.is_file())
    assert b"bright_sky" in content
    assert SECRET.encode() not in content
    assert TOKEN.encode() not in content


def test_missing_files_are_named_before_the_start_and_found_in_an_archive(recordings, tmp_path):
    with pytest.raises(ConfigurationError, match=r"7 missing or changed files.*/bias/.*15_10\.fits"):
        replay_night(read_recording(recordings / "checksums.zip"), tmp_path / "replay")
    assert not (tmp_path / "replay").exists()

    archive = shutil.copytree(recordings / "archive/raws", tmp_path / "archive")
    (archive / "15_10.fits").replace(archive / "15_11.fits")
    night = read_recording(recordings / "checksums.zip", archives=[archive, recordings / "archive/data/calibs"])
    with pytest.raises(ConfigurationError, match=r"1 missing or changed file .*15_11\.fits$"):
        FileFinder(night).check(night.inputs.list_files())
