"""With its cache, `rapid judge` measures only what has changed, and gives exactly the results of a first run."""

import asyncio
import csv
import io
import itertools
import os
import stat
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest
from astropy.io import fits

from payloads.verdict.grades import Judgement
from rapid.cli.judge.cameras import sort_by_camera
from rapid.cli.judge.output import describe_exposure
from rapid.definitions.exposure.detector_files import split_uri
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import open_results
from rapid.system.settings import make_settings
from rapid.system.standalone.batches import JobPool
from rapid.system.standalone.cache_folder import CacheFolder
from rapid.system.standalone.judge import judge_exposures
from rapid.system.standalone.observers import ExposureRemarks, ObserverDecisions
from rapid.system.standalone.reporting import ResultCallbacks
from tests.support.environment import JUDGE_CACHE_VARIABLE, make_clean_environment
from tests.support.fork_server import run_rapid
from tests.support.small_cameras import make_sky

HEADER = {"INSTRUME": "Kite", "XPIXSZ": 9.0, "FOCALLEN": 3600.0, "EGAIN": 1.0}
SHAPE, N_BIASES, N_LIGHTS = (300, 300), 5, 4


def write_raw(folder, number, *, fwhm_px=3.5, seed=0, **keys):
    rng, is_bias = np.random.default_rng([number, seed]), number < N_BIASES
    counts = rng.normal(500.0 + (0.0 if is_bias else make_sky(SHAPE, n_stars=30, fwhm_px=fwhm_px)), 5.0, SHAPE)
    kind = {"IMAGETYP": "BIAS", "EXPTIME": 0.0} if is_bias else {"IMAGETYP": "LIGHT", "EXPTIME": 30.0}
    header = fits.Header(HEADER | kind | {"DATE-OBS": f"2026-11-20T22:{number:02d}:00"} | keys)
    fits.writeto(folder / f"{number:02d}.fits", counts.astype(np.uint16), header, overwrite=True)


class Run(NamedTuple):
    """What a run has printed, and the names of the files that it has measured."""

    output: list
    measured: set[str]


class Folder:
    """Raws that are judged again and again, with one cache."""

    def __init__(self, root, monkeypatch):
        self.root, self.raws, self._numbers, self._measured = root, root / "raws", itertools.count(), set()
        self.raws.mkdir()
        for number in range(N_BIASES + N_LIGHTS):
            write_raw(self.raws, number)
        (root / "cache").mkdir()
        self.cache, self._monkeypatch = CacheFolder(root / "cache", budget_bytes=1e9), monkeypatch

        def run_job(pool, batch, detector, run=JobPool.run_job):
            self._measured.add(
                batch.key.pipeline if batch.key.is_build else Path(split_uri(batch.raws[detector])[0]).stem
            )
            return run(pool, batch, detector)

        monkeypatch.setattr(JobPool, "run_job", run_job)

    def judge(self, *, cached=True, observers=None, **settings):
        self._monkeypatch.setenv("RAPID_CAMERA_PATH", "")  # so that the inferred camera is forgotten
        folder, cache, output = self.root / f"run{next(self._numbers)}", self.cache if cached else None, []
        (folder / "stores").mkdir(parents=True)
        (files,), _ = sort_by_camera([self.raws], folder / "cameras", camera=None, cache=cache)

        def add(exposure):
            output.append(describe_exposure(exposure, has_pixel_scale=True))

        callbacks, self._measured = ResultCallbacks(add, output.append, lambda: None, output.append), set()
        options = {"folder": folder / "stores", "n_workers": 1, "cache": cache, "observers": observers}
        asyncio.run(
            judge_exposures(
                files.exposures, make_settings(inherit_from_running_system=False, **settings), callbacks, **options
            )
        )
        return Run(output, self._measured)

    def check(self, **options):
        """Return the files that a run with the cache measures, after comparing it with one without."""
        run = self.judge(**options)
        assert run.output == self.judge(cached=False, **options).output
        return run.measured


@pytest.fixture
def folder(tmp_path, monkeypatch):
    return Folder(tmp_path, monkeypatch)


def test_a_repeat_measures_nothing_even_if_the_files_were_touched(folder):
    first = folder.judge()
    assert [row["calibs"] for row in first.output if isinstance(row, dict)][-1] == ["bias"]
    assert folder.judge() == Run(first.output, set())

    for path in folder.raws.iterdir():
        path.touch()
    assert folder.judge() == Run(first.output, set())
    assert len(list(folder.raws.iterdir())) == N_BIASES + N_LIGHTS


@pytest.mark.slow("judges a folder eleven times")
def test_only_added_changed_and_corrected_files_are_measured(folder):
    folder.judge()
    write_raw(folder.raws, 20, fwhm_px=2.5)
    assert folder.check() == {"20"}
    write_raw(folder.raws, 15, fwhm_px=6.0)
    assert folder.check() == {"15"}

    before = (folder.raws / "08.fits").stat()
    write_raw(folder.raws, 8, fwhm_px=7.0)
    os.utime(folder.raws / "08.fits", ns=(before.st_atime_ns, before.st_mtime_ns))
    assert folder.check() == {"08"}

    write_raw(folder.raws, 15, fwhm_px=6.0, EXPTIME=10.0)
    assert folder.check() == {"15"}
    (folder.raws / "20.fits").unlink()
    assert folder.check() == set()


def test_a_changed_calibration_has_its_master_and_the_users_of_that_made_again(folder):
    folder.judge()
    write_raw(folder.raws, N_BIASES - 1, seed=1)
    assert folder.check() == {"04", "build_bias", "05", "06", "07", "08"}


@pytest.mark.parametrize("keys", [{}, {"DATE-OBS": "2026-11-20"}], ids=["with starts", "numbered by their names"])
def test_subsets_and_supersets_share_the_measurements(folder, keys):
    for path in folder.raws.iterdir():
        path.unlink()
    for number in range(10, 14):
        write_raw(folder.raws, number, FILTER="L", **keys)
    folder.judge()
    for name in ("10", "12", "13"):
        (folder.raws / f"{name}.fits").unlink()
        assert folder.judge().measured == set()
    write_raw(folder.raws, 9, FILTER="R", **keys)
    assert folder.check() == {"09"}


def test_other_limits_and_grades_need_no_measurement(folder, tmp_path):
    exposure_id = folder.judge().output[-1]["exposure_id"]
    (tmp_path / "limits.yaml").write_text("requirements: [{require: image_quality, limit: 1.0, reason: A test.}]")
    assert folder.check(requirements=tmp_path / "limits.yaml") == set()

    with open_results(":memory:") as results:
        grade = {
            "verdict": Judgement.BAD,
            "judged": Judgement.GOOD,
            "text": "A satellite.",
            "exposure_id": 2026112000001,
        }
        NightLog(results.engine).write("Other", 20261120, author="Ann", now=datetime(2026, 11, 21, tzinfo=UTC), **grade)
        rows = ExposureRemarks(results.engine).read("Other", {2026112000001: exposure_id})
    graded = folder.judge(observers=ObserverDecisions(rows=rows))
    assert (graded.output[-1]["grade"], graded.output[-1]["cause"]) == ("bad", "Graded Bad by Ann: A satellite.")
    assert graded.measured == set()
    assert folder.judge().output[-1]["grade"] == "good"


def test_damaged_entries_are_made_again(folder):
    first = folder.judge()
    for entry in (folder.root / "cache").iterdir():
        content = bytearray(entry.read_bytes())
        content[len(content) // 2 : len(content) // 2 + 64] = bytes(range(64))
        entry.write_bytes(content)

    assert folder.judge() == first
    assert folder.judge() == Run(first.output, set())


PLUGIN = """
import pathlib
import second_module
from payloads.plugin import PayloadConfig


class Scale:
    name, version = "scale", "1"

    class Config(PayloadConfig):
        tables: str = "tables"

    def __init__(self, config):
        self.config = config

    def run(self, frame):
        factor = second_module.FACTOR * float(pathlib.Path(self.config.tables, "factor").read_text())
        frame.metrics["psf_fwhm_arcsec"] *= factor
"""


@pytest.mark.slow("judges a folder five times, each in a new process")
def test_all_files_of_a_plugin_count_and_its_crash_is_not_kept(folder, tmp_path):
    files = {
        "site/scale-1.dist-info/METADATA": "Metadata-Version: 2.1\nName: scale\nVersion: 1\n",
        "site/scale-1.dist-info/entry_points.txt": "[rapid.payloads]\nscale = scale:Scale\n",
        "site/scale.py": PLUGIN.replace("factor = ", "pathlib.Path('unlocked').read_text()\n        factor = "),
        "site/second_module.py": "FACTOR = 1",
        "tables/factor": "1",
        "pipelines/site.yaml": "pipelines: [{name: quicklook, extends: quicklook, steps: [{payload: scale}]}]",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    environment = make_environment(tmp_path) | {
        "RAPID_PIPELINE_PATH": "pipelines",
        "PYTHONPATH": str(tmp_path / "site"),
    }

    def measure() -> float:
        done = run_rapid("judge", "raws/08.fits", "--csv", cwd=folder.root, env=environment)
        return float(next(csv.DictReader(io.StringIO(done.stdout)))["fwhm_arcsec"])

    crashed = run_rapid("judge", "raws/08.fits", cwd=folder.root, env=environment)
    assert "unlocked" in crashed.stdout + crashed.stderr
    (tmp_path / "unlocked").touch()
    fwhm = measure()
    (tmp_path / "tables/factor").write_text("2")
    assert measure() == pytest.approx(2 * fwhm, rel=0.02)
    (tmp_path / "site/second_module.py").write_text("FACTOR = 1.5")
    assert measure() == pytest.approx(3 * fwhm, rel=0.02)


def test_the_entries_that_were_used_longest_ago_and_old_drafts_make_room(tmp_path):
    for age, name in enumerate("abc"):
        cache = CacheFolder(tmp_path, budget_bytes=2500)
        cache.write(name, {"file": "x" * 1000})
        os.utime(tmp_path / f"{name}.zip", (age, age))
        with cache.read("a"):
            pass
    for name in ("killed.draft", "living.draft"):
        (tmp_path / name).touch()
    os.utime(tmp_path / "killed.draft", (0, 0))

    cache.trim()
    assert sorted(path.name for path in tmp_path.iterdir()) == ["a.zip", "c.zip", "living.draft"]


def make_environment(folder):
    environment = make_clean_environment() | {JUDGE_CACHE_VARIABLE: "100", "XDG_CACHE_HOME": str(folder / "home")}
    environment.setdefault("NUMBA_CACHE_DIR", os.environ["XDG_CACHE_HOME"])  # The kernels are not compiled again.
    return environment


def test_concurrent_commands_share_a_private_cache_that_can_be_switched_off(folder, tmp_path):
    environment = make_environment(tmp_path)

    def judge(*options):
        done = run_rapid("judge", "raws", "--csv", "--workers", "1", *options, cwd=folder.root, env=environment)
        assert done.returncode == 0, done.stderr
        return done.stdout

    expected, cache = judge("--no-cache"), tmp_path / "home" / "rapid-judge"
    assert not cache.exists()
    with ThreadPoolExecutor(2) as threads:
        assert [run.result() for run in [threads.submit(judge) for _ in range(3)]] == [expected] * 3
    assert stat.S_IMODE(cache.stat().st_mode) == 0o700
    assert list(cache.glob("*-*.zip"))
