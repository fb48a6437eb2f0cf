"""Whatever an observer does with the raws, a listed or linked file is the exposure that it is said to be.

Each history reuses file names from night to night, and moves, copies, compresses, archives, deletes and links the files
between the commands. A file's OBJECT says which exposure it truly is; the commands never read that key.
"""

import contextlib
import gzip
import hashlib
import json
import os
import random
import shutil
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits
from typer.testing import CliRunner

from payloads.verdict.verdict import Verdict
from rapid.cli import app
from rapid.cli.camera.new import add_missing_rig, write_new_camera
from rapid.cli.stores import Stores
from rapid.coordination.campaign.listings import open_listing
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import NotFoundError, RefusedError
from rapid.outside.arrival import raw_locator
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.link_folders import RECORD_NAME
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore, StoredRawVersion
from rapid.stores.results.store import open_results
from rapid.system.running_system import write_running_settings
from rapid.worker.raw_errors import RawRemovedError
from rapid.worker.run import RawInput, make_frame
from tests.support.records import make_result, make_summary

DUSK = datetime.fromisoformat("2026-06-15T01:00:00")
HEADER = {"INSTRUME": "History", "IMAGETYP": "LIGHT", "EXPTIME": 30.0, "XPIXSZ": 9.0, "FOCALLEN": 2000.0}


def write_raw(path: Path, begin: datetime) -> None:
    pixels = np.random.default_rng(int(f"{begin:%d%H%M}")).integers(500, 600, (64, 64), dtype=np.uint16)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.unlink(missing_ok=True)
    fits.writeto(path, pixels, fits.Header(HEADER | {"DATE-OBS": begin.isoformat(), "OBJECT": f"{begin:%d%H%M}"}))


class Site:
    """The folders of a small observatory, and the truth about its exposures."""

    def __init__(self, folder: Path, camera_file: Path, seed: int) -> None:
        self.root, self.camera_file, self.random = folder / "site", camera_file, random.Random(seed)
        self.archive, self.now = folder / "archive", DUSK
        self.objects: dict[int, str] = {}
        self.grades: dict[int, str] = {}
        for subfolder in (self.archive, self.raws, self.data):
            subfolder.mkdir(parents=True)
        with write_running_settings(self.data, {"camera": "History", "redis_url": "", "raws": str(self.raws)}):
            self.observe()

    raws = property(lambda self: self.root / "raws")
    data = property(lambda self: self.root / "rapid-data")
    keepers = property(lambda self: self.root / "raws" / "keepers")

    def list_files(self, *folders: Path) -> list[Path]:
        paths = (path for folder in folders or (self.raws, self.archive) for path in folder.rglob("*.fits*"))
        return sorted(path for path in paths if not path.is_symlink())

    def new_path(self, name: str, root: Path) -> Path:
        (folder := root / f"folder{self.random.randrange(10**6)}").mkdir()
        return folder / name

    def observe(self) -> None:
        """Write a night's raws under the names of the last night, and store what the head and a worker would."""
        self.now += timedelta(days=1)
        for target, number in [("M13", 1), ("M13", 2), ("M92", 1), ("M92", 2)]:
            self.now += timedelta(minutes=1)
            write_raw(path := self.raws / target / f"light_{number}.fits", self.now)
            self.measure(path)

    def measure(self, path: Path) -> None:
        file = inspect_file(str(path), kind=FileKind.RAW, camera=load_camera(str(self.camera_file)))
        info, grade = file.header.info, self.random.choice(["good", "bad"])
        common = {"camera": "History", "day_obs": info.day_obs}
        result = make_result(info.seq_num, info.detector, begin=info.begin, finished_at=datetime.now(UTC), **common)
        result.provenance.raw, result.provenance.raw_sha256 = str(path), hashlib.sha256(path.read_bytes()).hexdigest()
        metadata = {"begin": info.begin.isoformat(), "file_name": path.name}
        version = StoredRawVersion(path.stat().st_size, str(path.stat().st_mtime_ns), file.fingerprint_text)
        with contextlib.closing(open_results(str(self.data / "results.sqlite"))) as results:
            results.put_result(result)
            results.put_summary(make_summary(info.seq_num, info=metadata, verdict=Verdict(judgement=grade), **common))
            enqueued = EnqueuedRaws(contents={str(info.detector): version})
            EnqueuedRawStore(results.engine).put("History", info.exposure_id, enqueued)
        self.objects[info.exposure_id], self.grades[info.exposure_id] = info.object_name, grade

    def change_files(self) -> None:
        file, other = self.random.choices(self.list_files(), k=2)
        root = self.random.choice([self.raws, self.archive])
        match self.random.choice(["move", "copy", "compress", "delete", "link", "swap", "solve", "restore", "night"]):
            case "move":
                file.rename(self.new_path(file.name, root))
            case "copy":
                shutil.copy(file, self.new_path(file.name, root))
            case "compress" if file.suffix == ".fits":
                file.with_suffix(".fits.gz").write_bytes(gzip.compress(file.read_bytes()))
                file.unlink()
            case "delete" if len(self.list_files()) > 1:
                file.unlink()
            case "link":
                self.new_path(file.name, self.raws).symlink_to(file)
            case "swap" if file.name == other.name:  # the other exposure even gets this one's modification time
                status = file.stat()
                file.write_bytes(other.read_bytes())
                os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))
            case "solve" if file.suffix == ".fits":
                fits.setval(file, "PLTSOLVD", value=True)
            case "restore":  # the original stays where it was
                self.root = shutil.copytree(self.root, self.root.with_name(f"{self.root.name}2"), symlinks=True)
            case "night":
                self.observe()

    def run(self, *arguments):
        """Run a command, and check that it changes nothing of the user's."""

        def describe_files():
            paths = (
                path for path in self.root.parent.rglob("*") if self.data not in path.parents and not path.is_dir()
            )
            own = json.loads(record.read_text()) if (record := self.keepers / RECORD_NAME).exists() else {}
            ours = {record, *(self.keepers / name for name in own)}
            return {path: path.readlink() if path.is_symlink() else path.read_bytes() for path in set(paths) - ours}

        before = describe_files()
        outcome = CliRunner().invoke(
            app, [*map(str, arguments), "--camera", str(self.camera_file), "--data", str(self.data)]
        )
        assert describe_files() == before
        return outcome

    def check_list_and_links(self) -> None:
        night, grade = (
            exposure_id_to_day_obs(self.random.choice(list(self.objects))),
            self.random.choice(["good", "bad"]),
        )
        outcome = self.run(
            "night", "keep", night, "--grade", grade, "--json", "--archive", self.archive, "--link", self.keepers
        )
        rows = json.loads(outcome.stdout)
        chosen = [one for one in self.objects if (exposure_id_to_day_obs(one), self.grades[one]) == (night, grade)]
        assert [row["exposure_id"] for row in rows] == chosen
        present = {fits.getval(file, "OBJECT"): file for file in self.list_files()}
        for row in rows:
            true_object = self.objects[row["exposure_id"]]
            assert [fits.getval(file, "OBJECT") for file in row["files"]] == [true_object] * (not row["missing_files"])
            if true_object in present:
                assert Path(*row["files"]) in self.list_files()
        assert outcome.exit_code == any(row["missing_files"] for row in rows)
        linked = [link.resolve() for link in self.keepers.rglob("*.fits*") if link.name != "mine.fits"]
        assert sorted(linked) == sorted(Path(file).resolve() for row in rows for file in row["files"])
        if not (self.keepers / "mine.fits").is_symlink():
            (self.keepers / "mine.fits").symlink_to(self.list_files()[0])

    def check_name(self) -> None:
        file = self.random.choice(self.list_files())
        (exposure_id,) = (one for one, name in self.objects.items() if name == fits.getval(file, "OBJECT"))
        assert f"is exposure {exposure_id}" in self.run("calib", "affected", "-e", file).stderr


@pytest.fixture
def make_site(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")  # commands register the camera in the environment
    write_raw(tmp_path / "sample.fits", DUSK)
    camera_file = write_new_camera([tmp_path / "sample.fits"], tmp_path)[0]
    return lambda seed: Site(tmp_path / "observatory", camera_file, seed)


@pytest.mark.parametrize("seed", range(int(os.environ.get("TEST_N_HISTORIES", "3"))))
def test_lists_links_and_paths_stay_true_in_any_history(make_site, seed):
    site = make_site(seed)
    for _ in range(8):
        for _ in range(3):
            site.change_files()
        site.check_list_and_links()
        site.check_name()


def test_a_name_of_several_nights_or_folders_is_refused_with_the_candidates(make_site):
    site = make_site(0)
    first, *_ = site.objects
    site.raws.rename(site.root / "gone")
    assert f"is exposure {first}" in site.run("calib", "affected", "-e", "M13/light_1.fits").stderr
    site.observe()
    for name in ("light_1.fits", "M13/light_1.fits", "light_1..light_2"):
        error = site.run("calib", "affected", "-e", name).exception
        assert isinstance(error, RefusedError), name
        assert "fits 2 exposures" in error.message


def test_a_file_does_not_get_the_verdict_of_another_with_its_start(make_site):
    site = make_site(0)
    pixels, header = fits.getdata(site.list_files()[0], header=True)
    fits.writeto(other := site.archive / "other.fits", pixels[::-1], header)
    for command in (["status"], ["calib", "affected", "-e"]):
        assert "is not the raw that was measured" in site.run(*command, other).exception.message


def test_the_user_is_told_of_a_replaced_raw(make_site):
    site = make_site(0)
    site.observe()
    outcome = site.run("night", "keep", exposure_id_to_day_obs(min(site.objects)), "--grade", "good,bad")
    assert (outcome.exit_code, outcome.stdout) == (1, "")
    assert outcome.stderr.count("has been replaced by another file") == 4


@pytest.mark.parametrize("place", ["site", "moved"])
def test_unchanged_raws_are_not_read_again(make_site, monkeypatch, place):
    site = make_site(0)
    site.root = site.root.rename(site.root.with_name(place))
    monkeypatch.setattr(raw_locator, "inspect_file", None)
    assert len(site.run("night", "keep", "--grade", "good,bad").stdout.splitlines()) == 4


def test_a_link_never_replaces_a_file_of_the_user(make_site):
    site = make_site(0)
    site.keepers.mkdir()
    (site.keepers / "M92").write_text("my notes")
    assert isinstance(site.run("night", "keep", "--grade", "good,bad", "--link", site.keepers).exception, RefusedError)
    assert [path.name for path in site.keepers.iterdir()] == ["M92"]


def test_a_worker_refuses_a_file_that_has_become_another_exposure(make_site):
    site = make_site(0)
    site.observe()
    path, camera = site.raws / "M13" / "light_1.fits", load_camera(str(site.camera_file))
    with pytest.raises(RawRemovedError, match="another exposure"):
        make_frame(RawInput(str(path), path.read_bytes(), exposure_id=min(site.objects)), camera=camera)


def test_roles_find_a_raw_that_was_renamed_into_a_folder_of_another_date(make_site):
    site = make_site(0)
    first, second, *_ = site.objects
    (site.raws / "2027-01-05").mkdir()
    moved = (site.raws / "M13" / "light_1.fits").rename(site.raws / "2027-01-05" / "best.fits")
    pixels, header = fits.getdata(replaced := site.raws / "M13" / "light_2.fits", header=True)
    fits.writeto(replaced, pixels[::-1], header, overwrite=True)
    camera = load_camera(str(site.camera_file))
    with contextlib.closing(open_results(str(site.data / "results.sqlite"))) as results:
        listing = open_listing(str(site.raws), camera, results=results)
        night = listing.night(exposure_id_to_day_obs(first))
        assert night[first].raws == listing.exposure(first).raws == {0: str(moved)}
        assert second not in night
        locator = raw_locator.RawLocator.for_role(camera, results, str(site.raws))
        assert locator.read(locator.describe_job(first, "quicklook", 0, str(replaced)))[0] == str(moved)
        with pytest.raises(NotFoundError):
            locator.read(locator.describe_job(second, "quicklook", 0, str(replaced)))
    assert site.run("status", site.raws).stdout.endswith("4 raws: 3 used, 1 merged\n")


def test_a_raw_that_was_renamed_and_edited_is_found_where_the_head_last_saw_it(make_site):
    site = make_site(0)
    exposure_id, original = min(site.objects), site.list_files()[0]
    renamed = original.rename(site.raws / "renamed.fits")
    fits.setval(renamed, "OBSERVER", value="somebody")
    with contextlib.closing(open_results(str(site.data / "results.sqlite"))) as results:
        store = EnqueuedRawStore(results.engine)
        version = replace(store.get("History", exposure_id).contents["0"], uri=str(renamed))
        store.put("History", exposure_id, EnqueuedRaws(contents={"0": version}))
        locator = raw_locator.RawLocator.for_role(load_camera(str(site.camera_file)), results, str(site.raws))
        assert [locator.locate(raw) for raw in locator.list_measured(exposure_id)] == [str(renamed)]


def test_a_copy_with_another_name_and_time_is_found_in_an_archive(make_site):
    site = make_site(0)
    copies = [shutil.copy(raw, site.archive / f"{number}.fits") for number, raw in enumerate(site.list_files())]
    for copy in copies:
        os.utime(copy, (copy.stat().st_mtime + 3600,) * 2)
    shutil.rmtree(site.raws)
    outcome = site.run("night", "keep", "--grade", "good,bad", "--archive", site.archive)
    assert outcome.stdout.split() == list(map(str, copies))


def test_an_exclusion_needs_no_redis_after_the_system_has_stopped(make_site, monkeypatch):
    site = make_site(0)
    monkeypatch.delenv("RAPID_REDIS_URL", raising=False)
    monkeypatch.setattr(Stores, "job_queue", None)
    for arguments in (["exposure", min(site.objects)], ["add", "0"]):
        outcome = site.run("exclude", *arguments, "--reason", "a test")
        assert (outcome.exit_code, outcome.stderr) == (0, "")


def test_a_definition_without_a_rig_gets_that_of_its_raws_once(make_site):
    site = make_site(0)
    fits.setval(raw := site.list_files()[0], "TELESCOP", value="East")
    assert load_camera(str(site.camera_file)).rig.telescopes == ()
    assert [bool(add_missing_rig(site.camera_file, [raw])) for _ in range(2)] == [True, False]
    assert load_camera(str(site.camera_file)).rig.telescopes == ("East",)
