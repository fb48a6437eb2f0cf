"""`rapid judge` gives the verdicts of `rapid up`, accounts for every file, and leaves nothing behind."""

import contextlib
import csv
import io
import json
import os
import pty
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path

import numpy as np
import pytest
import yaml
from astropy.io import fits

from rapid.cli.camera.new import write_new_camera
from rapid.judging.verdicts import judge_stored_night
from rapid.stores.results.models import CalibState
from rapid.stores.results.store import open_results
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import make_plan
from tests.support.environment import make_clean_environment
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import Installation
from tests.support.small_cameras import make_sky
from tests.support.waiting import wait_until

SHAPE = (300, 400)
HEADER = {
    "INSTRUME": "Kite 16", "TELESCOP": "Newton 300", "XPIXSZ": 9.0, "YPIXSZ": 9.0, "FOCALLEN": 3600.0, "APTDIA": 300.0,
    "FILTER": "r", "OBJECT": "M 31", "EGAIN": 1.0, "RDNOISE": 5.0, "SITELAT": "28 18 00", "SITELONG": "-16 30 36",
}  # fmt: skip
SKY = {"IMAGETYP": "Light Frame", "EXPTIME": 60.0, "OBJCTRA": "00 42 44", "OBJCTDEC": "+41 16 09"}
ARCSEC_PER_PX = 206.265 * 9.0 / 3600.0


def write_raw(path: Path, minute: int, electrons=0.0, **cards) -> Path:
    """Write a raw with a bias level and read noise. Its first 60 columns have a higher level, which only a bias removes."""
    counts = np.random.default_rng(minute).normal(1000.0, 5.0, SHAPE) + electrons
    counts[:, :60] += 30
    begin = f"2026-11-20T{20 + minute // 60}:{minute % 60:02d}:00"
    path.parent.mkdir(parents=True, exist_ok=True)
    fits.writeto(path, counts.round().astype(np.uint16), fits.Header(HEADER | {"DATE-OBS": begin} | cards))
    return path


def write_night(folder: Path) -> list[Path]:
    """Write three biases, darks and flats, four good sky exposures, a blurred one and one without stars, in time order."""
    rng = np.random.default_rng(1)
    paths = [write_raw(folder / f"calib/bias{n}.fits", n, IMAGETYP="Bias Frame", EXPTIME=0.0) for n in range(3)]
    for n in range(3, 6):
        electrons = rng.poisson(1.0, SHAPE)
        paths.append(write_raw(folder / f"calib/dark{n}.fits", n, electrons, IMAGETYP="Dark Frame", EXPTIME=60.0))
    for n in range(7, 10):
        electrons = rng.poisson(20_000.0, SHAPE)
        paths.append(write_raw(folder / f"calib/flat{n}.fits", n, electrons, IMAGETYP="Flat Field", EXPTIME=2.0))
    skies = {f"M 31 #{n}": make_sky(SHAPE, fwhm_px=3.4 + 0.05 * n) for n in range(4)}
    skies |= {"=blurred": make_sky(SHAPE, fwhm_px=9.0), "empty": make_sky(SHAPE, n_stars=0)}
    for n, (name, sky) in enumerate(skies.items()):
        paths.append(write_raw(folder / f"{name}.fits", 70 + 2 * n, sky, **SKY))
    return paths


def run_judge(folder: Path, *arguments: str, variables: dict | None = None, **streams) -> subprocess.CompletedProcess:
    """Run the command in a folder, and check that it leaves no file there or in its temporary folder."""
    temporary = folder.with_name(f"{folder.name}-tmp")
    temporary.mkdir(exist_ok=True)
    environment = make_clean_environment()
    before = sorted(folder.rglob("*"))
    environment |= {"TMPDIR": str(temporary), "TERM": "xterm"} | (variables or {})
    process = run_rapid("judge", "--workers", "1", *arguments, cwd=folder, env=environment, text=False, **streams)
    assert sorted(folder.rglob("*")) == before
    assert not list(temporary.glob("rapid-*"))
    return process


def judge_as_json(folder: Path, *arguments: str, status: int = 0) -> dict[str, dict]:
    process = run_judge(folder, "--json", *arguments)
    assert process.returncode == status, process.stderr.decode() + process.stdout.decode()
    return {row["file"]: row for row in json.loads(process.stdout)}


@dataclass
class JudgedNight:
    folder: Path
    paths: list[Path]
    rows: dict[str, dict]


@pytest.fixture(scope="module")
def night(tmp_path_factory) -> JudgedNight:
    folder = tmp_path_factory.mktemp("night")
    paths = write_night(folder)
    return JudgedNight(folder, paths, judge_as_json(folder, "."))


def test_every_exposure_is_listed_in_time_order_with_its_fwhm_and_calibs(night):
    assert list(night.rows) == [str(path.relative_to(night.folder)) for path in night.paths]
    first = night.rows["M 31 #0.fits"]
    assert (first["grade"], first["calibs"]) == ("good", ["bias", "dark", "flat"])
    assert first["fwhm_px"] == pytest.approx(3.4, rel=0.05)
    assert first["fwhm_arcsec"] == pytest.approx(3.4 * ARCSEC_PER_PX, rel=0.05)
    for name in ("=blurred.fits", "empty.fits"):
        assert night.rows[name]["grade"] == "bad"
        assert night.rows[name]["cause"]


@pytest.mark.slow("starts the whole system, and waits for its calibs")
def test_the_verdicts_equal_those_of_rapid_up_with_hindsight(night, tmp_path):
    camera, verdicts = night.rows["empty.fits"]["camera"], {}
    system = Installation(tmp_path)
    (tmp_path / "cameras").mkdir()
    (tmp_path / "raws").mkdir()
    system.environment |= {"RAPID_CAMERA": camera, "RAPID_BUILD_CALIBS": "true"}
    del system.environment["RAPID_PIPELINE_PATH"]
    run_rapid("camera", "new", *night.paths, cwd=tmp_path / "cameras", env=system.environment).check_returncode()
    with (
        system.running(popen=ForkedProcess),
        contextlib.closing(open_results(str(tmp_path / "data/results.sqlite"))) as results,
    ):
        for path, row in zip(night.paths, night.rows.values(), strict=True):
            Path(shutil.copy(path, tmp_path / "part")).rename(tmp_path / "raws" / path.name)
            pipeline = "quicklook" if row["image_type"] == "science" else row["image_type"]
            read_summary = partial(results.latest_summary, camera, row["exposure_id"], pipeline=pipeline)
            wait_until(read_summary)
            verdicts[row["exposure_id"]] = read_summary().verdict
            if path.stem in {"bias2", "dark5", "flat9"}:
                read_calibs = partial(results.calibs, camera, kind=pipeline)
                wait_until(lambda read=read_calibs: any(calib.state is CalibState.CERTIFIED for calib in read()))
        for day_obs, _ in results.nights(camera):
            verdicts |= {summary.exposure: verdict for summary, verdict in judge_stored_night(results, camera, day_obs)}
    for name, row in night.rows.items():
        assert verdicts[row["exposure_id"]].model_dump(mode="json") == row["verdict"], name


def test_csv_has_the_same_rows_and_no_cell_that_a_spreadsheet_would_run(night):
    rows = list(csv.DictReader(io.StringIO(run_judge(night.folder, ".", "--csv", "--sky-only").stdout.decode())))
    first = rows[0]
    assert datetime.fromisoformat(first["begin"] + "Z") - datetime.fromisoformat(first["begin_utc"]) == timedelta(
        seconds=37
    )
    sky = [row for row in night.rows.values() if row["image_type"] == "science"]
    assert [(row["grade"], row["cause"]) for row in rows] == [(row["grade"], row["cause"]) for row in sky]
    assert rows[-2]["file"] == "'=blurred.fits"


def test_a_camera_definition_replaces_the_inferred_one(night, tmp_path):
    definition, _ = write_new_camera(night.paths[-3:], tmp_path, name="Mine")
    fields = yaml.safe_load(definition.read_text())
    fields["plate_scale_arcsec_per_mm"] *= 2
    definition.write_text(yaml.safe_dump(fields))
    (row,) = judge_as_json(night.folder, "M 31 #0.fits", "--camera", str(definition)).values()
    assert row["camera"] == "Mine"
    assert row["fwhm_arcsec"] / row["fwhm_px"] == pytest.approx(2 * ARCSEC_PER_PX, rel=0.01)


def test_the_files_worth_keeping_are_printed_exactly(tmp_path):
    folder = tmp_path / "raws"
    write_raw(folder / "two\nlines.fits", 70, make_sky(SHAPE), **SKY)
    write_raw(folder / "été 1.fits", 72, make_sky(SHAPE), **SKY)
    write_raw(folder / "empty.fits", 74, make_sky(SHAPE, n_stars=0), **SKY)
    process = run_judge(folder, ".", "--keep", "--null")
    assert (process.returncode, process.stdout) == (0, "two\nlines.fits\0été 1.fits\0".encode())
    process = run_judge(folder, ".", "--keep")
    assert (process.returncode, process.stdout) == (1, "été 1.fits\n".encode())
    assert b"--null" in process.stderr


def test_the_rejects_are_listed_with_their_reasons_and_one_report_has_every_camera_and_night(night, tmp_path):
    other_night = SKY | {"DATE-OBS": "2026-11-22T22:00:00", "INSTRUME": "Heron 8"}
    other = write_raw(tmp_path / "other.fits", 70, make_sky(SHAPE), **other_night)
    files = ("M 31 #0.fits", "M 31 #1.fits", "empty.fits", str(other))
    process = run_judge(night.folder, *files, "--rejects", "--report", str(tmp_path / "r.html"))
    assert (process.returncode, process.stdout) == (0, b"empty.fits\n")
    messages, page = process.stderr.decode(), (tmp_path / "r.html").read_text(encoding="utf-8")
    assert "empty.fits: Bad. No stars" in messages
    assert "4 sky exposures: 3 Good, 1 Bad; 1 chosen (Bad)" in messages
    for sentence in ("A mixed night: 2 of 3 exposures were Good and 1 Bad", "A good night: its one exposure was Good"):
        assert sentence in messages
        assert sentence in page
    assert "Report of 2 nights" in page
    assert re.findall(r'<img src="data:image/jpeg[^>]* alt="(.*?)"', page)[1:] == ["empty.fits"]


def test_the_seeing_monitor_explains_wide_stars(night, tmp_path):
    readings = [f"2026-11-20T21:{minute}:00,{1.5 if minute < 18 else 4.0}" for minute in range(10, 20, 2)]
    (tmp_path / "dimm.csv").write_text("\n".join(["time,seeing", *readings]))
    variables = {"RAPID_SEEING_MONITOR": str(tmp_path / "dimm.csv")}
    rows = json.loads(run_judge(night.folder, "--json", *map(str, night.paths[-6:-1]), variables=variables).stdout)
    assert rows[-1]["cause"].startswith("Seeing")
    assert not night.rows["=blurred.fits"]["cause"].startswith("Seeing")


def test_a_missing_path_gets_one_message_and_no_table(tmp_path):
    process = run_judge(tmp_path, "nope")
    assert (process.returncode, process.stdout, len(process.stderr.splitlines())) == (1, b"", 1)


def read_screen(descriptor: int) -> bytes:
    """Return all that is written to a terminal until it is closed."""
    shown = b""
    with contextlib.suppress(OSError), open(descriptor, "rb", buffering=0) as screen:
        while chunk := screen.read(4096):
            shown += chunk
    return shown


def test_the_table_has_one_line_per_exposure_and_a_terminal_gets_a_progress_bar(night):
    reader, terminal = pty.openpty()
    with ThreadPoolExecutor(1) as threads:  # a terminal that nobody reads blocks its writer
        screen = threads.submit(read_screen, reader)
        with os.fdopen(terminal, "wb") as stderr:
            process = run_judge(night.folder, "M 31 #0.fits", "empty.fits", stderr=stderr)
        shown = screen.result()
    assert b"Judging" in shown
    assert b"2/2" in shown
    _, good, bad = process.stdout.decode().splitlines()
    assert good.split()[:4] == ["M", "31", "#0.fits", "Good"]
    assert float(good.split()[4].removesuffix("″")) == pytest.approx(3.4 * ARCSEC_PER_PX, rel=0.05)
    assert bad.split()[:3] == ["empty.fits", "Bad", "-"]


def test_each_bad_file_fails_alone_and_each_telescope_has_its_own_scale(tmp_path):
    folder = tmp_path / "raws"
    good = write_raw(folder / "a/good.fits", 70, make_sky(SHAPE), **SKY)
    write_raw(folder / "b/short_focus.fits", 70, make_sky(SHAPE), **SKY, FOCALLEN=1800.0)
    write_raw(folder / "a/other_camera.fit", 70, make_sky(SHAPE), **SKY, INSTRUME="Heron 8", XPIXSZ=3.0, YPIXSZ=3.0)
    shutil.copy2(good, folder / "a/good_copy.fits")
    (folder / "cut.fits").write_bytes(good.read_bytes()[:50_000])
    (folder / "nothing.fits").touch()
    (folder / "text.fits").write_text("not an image\n" * 400)
    (folder / os.fsdecode(b"latin\xe9.fits")).write_bytes(good.read_bytes())
    (folder / "dangling.fits").symlink_to("nowhere")
    (folder / "notes.txt").write_text("ignored")
    os.mkfifo(folder / "pipe.fits")
    fits.BinTableHDU.from_columns([fits.Column("x", "E", array=[1.0])]).writeto(folder / "table.fits")
    rows = judge_as_json(folder, ".", "missing.fits", status=1)
    errors = {name for name, row in rows.items() if row["grade"] == "error" and row["error"]["message"]}
    stems = ("cut", "nothing", "text", "latin\\xe9", "dangling", "pipe", "table", "missing")
    assert errors == {f"{stem}.fits" for stem in stems}
    assert rows["a/good_copy.fits"]["grade"] == "skipped"
    scales = {name: row["fwhm_arcsec"] / row["fwhm_px"] / ARCSEC_PER_PX for name, row in rows.items() if row["verdict"]}
    assert scales == pytest.approx({"a/good.fits": 1, "b/short_focus.fits": 2, "a/other_camera.fit": 1 / 3}, rel=0.01)


CRASHING_PLUGIN = {
    "crashing-1.0.dist-info/METADATA": "Metadata-Version: 2.1\nName: crashing\nVersion: 1.0\n",
    "crashing-1.0.dist-info/entry_points.txt": "[rapid.payloads]\ncrash = crashing:Crash\n",
    "crashing.py": """
import os
from payloads.plugin import PayloadConfig

class Crash:
    name, version, Config = "crash", "1", PayloadConfig

    def __init__(self, config):
        pass

    def run(self, frame):
        if frame.header["OBJECT"] == "crash":
            os._exit(3)
""",
    "pipelines/site.yaml": """
pipelines:
  - name: quicklook
    version: "2"
    description: The quick look, with a step that may end its process.
    steps: [{payload: isr}, {payload: crash}, {payload: quality}]
""",
}


def test_a_file_that_crashes_its_process_fails_alone_and_a_site_s_limits_apply(tmp_path):
    folder, site = tmp_path / "raws", tmp_path / "site"
    limits = {"limits.yaml": "requirements: [{require: image_quality, limit: 0.9, reason: A test., source: here}]"}
    for name, text in (CRASHING_PLUGIN | limits).items():
        (site / name).parent.mkdir(parents=True, exist_ok=True)
        (site / name).write_text(text)
    write_raw(folder / "crash.fits", 70, make_sky(SHAPE), **SKY, OBJECT="crash")
    write_raw(folder / "wide.fits", 72, make_sky(SHAPE), **SKY)
    variables = {"PYTHONPATH": str(site), "RAPID_PIPELINE_PATH": str(site / "pipelines")}
    process = run_judge(folder, ".", "--json", "--requirements", str(site / "limits.yaml"), variables=variables)
    crashed, wide = json.loads(process.stdout)
    assert (process.returncode, crashed["file"], crashed["error"]["code"]) == (1, "crash.fits", "payload_died")
    assert (wide["file"], wide["grade"]) == ("wide.fits", "bad")


def test_a_fast_series_is_judged_frame_by_frame_and_processed_files_are_skipped(tmp_path):
    folder = tmp_path / "raws"
    for number in range(3):
        cards = SKY | {"EXPTIME": 0.2, "DATE-OBS": f"2026-11-20T22:00:00.{3 * number}"}
        raw = write_raw(folder / f"frame{9 + number}.fits", number, make_sky(SHAPE), **cards)
    pixels, header = fits.getdata(raw, header=True)
    fits.writeto(folder / "a_cal.fits", pixels - np.float32(1000), fits.Header(dict(header, CALSTAT="B")))
    write_raw(folder / "stack.fits", 90, make_sky(SHAPE), **SKY, STACKCNT=3)
    rows = judge_as_json(folder, ".")
    assert [name for name, row in rows.items() if row["grade"] == "skipped"] == ["a_cal.fits", "stack.fits"]
    assert [name for name, row in rows.items() if row["verdict"]] == ["frame9.fits", "frame10.fits", "frame11.fits"]


def test_the_files_of_a_mosaic_are_one_exposure_and_a_damaged_one_counts_against_it(tmp_path):
    folder = tmp_path / "raws"
    blocks = [{"kind": "science", "n": 2, "physical_filter": "r_57"}]
    plan = {"camera": "TestCam205", "day_obs": 20261120, "detectors": [93, 94, 95], "stars_per_detector": 40}
    simulator = NightSimulator(make_plan(plan | {"blocks": blocks}), directory_sink(folder))
    with contextlib.closing(simulator):
        for exposure in simulator.exposures:
            list(simulator.take(exposure))
    (damaged,) = folder.rglob("*000002_R22_S11.fits")
    damaged.write_bytes(damaged.read_bytes()[:20_000])
    error, whole, incomplete = judge_as_json(folder, ".", status=1).values()
    assert (error["grade"], Path(error["file"]).name) == ("error", damaged.name)
    assert (whole["n_files"], incomplete["n_files"]) == (3, 2)
    kinds = [{cause["kind"] for cause in row["verdict"]["causes"]} for row in (whole, incomplete)]
    assert ["missing_detectors" in causes for causes in kinds] == [False, True]


@pytest.mark.parametrize(
    ("arguments", "status", "message"),
    [((".",), 1, b"FITS file"), ((".", "--csv", "--json"), 2, b"only one"), ((".", "--camera", "Nope"), 1, b"Nope")],
    ids=["empty folder", "two formats", "unknown camera"],
)
def test_a_mistake_is_named(arguments, status, message, tmp_path):
    (tmp_path / "raws").mkdir()
    no_redis = {"RAPID_REDIS_URL": f"unix://{tmp_path}/none"}  # An unknown camera is looked up in Redis.
    process = run_judge(tmp_path / "raws", *arguments, variables=no_redis)
    assert (process.returncode, process.stdout) == (status, b"")
    assert message in process.stderr


def test_without_a_pixel_scale_the_fwhm_is_given_only_in_pixels(tmp_path):
    path = write_raw(tmp_path / "a.fits", 70, make_sky(SHAPE, fwhm_px=3.4), **SKY)
    fits.delval(path, "FOCALLEN")
    (row,) = judge_as_json(tmp_path, "a.fits").values()
    assert (row["fwhm_arcsec"], row["fwhm_px"]) == (None, pytest.approx(3.4, rel=0.05))


def write_undated_night(folder: Path) -> list[Path]:
    """Write the night without dates, under names that count, and with modification times in the opposite order."""
    paths = []
    for number, path in enumerate(write_night(folder), start=1):
        fits.delval(path, "DATE-OBS")
        paths.append(path.rename(folder / f"frame{number}.fits"))
        os.utime(paths[-1], (1.7e9 - 40_000 * number,) * 2)
    return paths


def test_files_without_a_date_are_calibrated_and_judged_in_the_order_of_their_names(night, tmp_path):
    paths = write_undated_night(tmp_path / "raws")
    process = run_judge(tmp_path / "raws", ".", "--json")
    rows = json.loads(process.stdout)
    assert [row["file"] for row in rows] == [path.name for path in paths]
    assert [(row["grade"], row["calibs"]) for row in rows] == [
        (row["grade"], row["calibs"]) for row in night.rows.values()
    ]
    assert {(row["begin"], row["begin_utc"], row["verdict"]["since"]) for row in rows} == {(None, None, None)}
    note, _totals = process.stderr.decode().splitlines()
    assert note.startswith("rapid: frame1.fits and 14 other exposures: The start time is missing")


@pytest.mark.slow("starts the whole system")
def test_rapid_up_gives_files_without_a_date_the_same_verdicts(tmp_path):
    paths = write_undated_night(tmp_path / "files")[-6:]
    rows = judge_as_json(tmp_path / "files", *(path.name for path in paths))
    camera, system = rows[paths[0].name]["camera"], Installation(tmp_path)
    (tmp_path / "cameras").mkdir()
    (tmp_path / "raws").mkdir()
    system.environment |= {"RAPID_CAMERA": camera}
    del system.environment["RAPID_PIPELINE_PATH"]
    run_rapid("camera", "new", *paths, cwd=tmp_path / "cameras", env=system.environment).check_returncode()
    with (
        system.running(popen=ForkedProcess),
        contextlib.closing(open_results(str(tmp_path / "data/results.sqlite"))) as results,
    ):
        for count, path in enumerate(paths, start=1):
            os.utime(shutil.copy(path, tmp_path / "part"), (1.7e9, 1.7e9))
            (tmp_path / "part").rename(tmp_path / "raws" / path.name)
            wait_until(lambda count=count: len({summary.exposure for summary in results.summaries(camera)}) == count)
        ((day_obs, _),) = results.nights(camera)
        verdicts = [verdict.model_dump(mode="json") for _, verdict in judge_stored_night(results, camera, day_obs)]
    no_ids = {"placement": None}  # It names an exposure, and undated files have other ids in a watched folder.
    assert [one | no_ids for one in verdicts] == [rows[path.name]["verdict"] | no_ids for path in paths]


def test_a_rejected_master_is_explained_in_one_note_without_a_log_line(tmp_path):
    rng = np.random.default_rng(2)
    for n in range(3):
        write_raw(tmp_path / f"raws/bias{n}.fits", n, rng.normal(0.0, 20.0, SHAPE), IMAGETYP="Bias Frame", EXPTIME=0.0)
    note, _totals = run_judge(tmp_path / "raws", ".").stderr.decode().splitlines()
    assert note.startswith(
        "rapid: The master bias from 3 exposures (up to bias2.fits) is not applied: Noisy amplifier. The read noise is 4."
    )
    assert "(test READ_NOISE, limit 1.7). Check `read_noise` and `gain`" in note


def test_a_frame_without_a_type_and_without_stars_is_no_reject(tmp_path):
    folder, untyped = tmp_path / "night", SKY | {"IMAGETYP": ""}
    for minute in range(3):
        write_raw(folder / f"{minute}.fits", minute, make_sky(SHAPE), **untyped)
    write_raw(folder / "covered.fits", 3, **untyped)
    process = run_judge(folder, ".", "--rejects")
    assert (process.returncode, process.stdout) == (0, b"")
    assert b"covered.fits is left out (Bad): No stars" in process.stderr
    assert b"It has no image type and no stars" in process.stderr
