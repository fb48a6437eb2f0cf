"""The cleanup deletes what has expired or belongs to nothing, and nothing else."""

import json
import os
import shutil
from datetime import UTC, datetime, timedelta

import numpy as np
import pytest
import sqlalchemy as sa
from typer.testing import CliRunner

from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError, StoreError
from rapid.head.services.cleanup import IdleCleanup
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.stores.calibs.store import CalibStore
from rapid.stores.products.naming import detector_key, night_key, summary_key
from rapid.stores.products.store import open_products
from rapid.stores.results import schema
from rapid.stores.results.models import CalibState
from rapid.stores.results.registry import CLEANUP_AUTHOR
from rapid.stores.results.store import open_results
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.forecast import forecast_disks
from rapid.stores.retention.models import FileCategory, RetentionPolicy
from tests.support.paths import ROOT
from tests.support.records import make_result, make_summary

CAMERA = load_camera("LSSTCam")
LATER = (datetime.now(UTC) + timedelta(days=100)).replace(hour=18)
"""A time at which everything that a test has written is old."""
OLD_NIGHT, LAST_NIGHT = (CAMERA.day_obs_at(LATER - timedelta(days=days)) for days in (31, 30))
EVERYTHING = RetentionPolicy({category: 30 for category in FileCategory if category.needs_retention_period})


@pytest.fixture(params=["directory", "bucket"])
def products(request, tmp_path):
    if request.param == "directory":
        return open_products(str(tmp_path / "products"))
    return open_products(request.getfixturevalue("s3_server").make_bucket(f"retention-{os.urandom(6).hex()}"))


@pytest.fixture
def folder(tmp_path):
    return open_products(str(tmp_path / "products"))


def store_exposure(results, products, day_obs, seq_num=1, *, size=10, **changes):
    """Store an exposure with one product of each sort, and return their keys."""
    result, summary = make_result(seq_num, day_obs=day_obs, **changes), make_summary(seq_num, day_obs=day_obs)
    for kind, extension in (("binned", "fits"), ("stars", "json"), ("calibrated", "fits"), ("provenance", "json")):
        result.products[kind] = detector_key(result, kind=kind, extension=extension)
    for kind, extension in (("mosaic", "jpg"), ("mosaic_tiles", "zip"), ("visit_summary", "ecsv")):
        summary.products[kind] = summary_key(summary, kind=kind, extension=extension)
    keys = result.products | summary.products | {"summary": summary_key(summary)}
    keys["movie"] = night_key("LSSTCam", day_obs, run="prompt", kind="movie", extension="mp4")
    for key in keys.values():
        products.put(key, b"x" * size)
    results.put_result(result)
    results.put_summary(summary)
    return keys


def run_cleanup(results, products, tmp_path, policy, now=LATER):
    """Delete everything that a policy allows, and return the keys that were deleted."""
    cleanup = Cleanup(CAMERA, results, products, tmp_path / "calibs", policy)
    return {file.key for batch in cleanup.find_all(now) for file in cleanup.delete(batch, now).deleted.files}


def certify(store, days_ago, *, kind="bias", **changes):
    image = np.full((4, 4), days_ago, np.float32)
    begin = datetime(2026, 1, 31) - timedelta(days=days_ago)  # noqa: DTZ001 - TAI
    return store.certify(kind=kind, camera="LSSTCam", detector=94, image=image, valid_from=begin, **changes)


def use_calibs(**calibs):
    return make_result().provenance.model_copy(
        update={"calibs": {kind: calib.calib_id for kind, calib in calibs.items()}}
    )


def test_each_period_deletes_its_own_files_of_older_nights(results, products, tmp_path):
    old, last = store_exposure(results, products, OLD_NIGHT), store_exposure(results, products, LAST_NIGHT)
    assert run_cleanup(results, products, tmp_path, RetentionPolicy()) == set()
    assert run_cleanup(results, products, tmp_path, RetentionPolicy({FileCategory.STAR_LISTS: 30})) == {old["stars"]}
    pictures = {old[kind] for kind in ("binned", "mosaic", "mosaic_tiles", "movie")}
    assert run_cleanup(results, products, tmp_path, EVERYTHING) == pictures
    assert set(products.list()) == {*last.values(), *old.values()} - pictures - {old["stars"]}
    assert len(results.summaries("LSSTCam")) == 2


def test_files_without_a_row_are_kept(results, products, tmp_path):
    keys = store_exposure(results, products, OLD_NIGHT)
    orphans = {
        summary_key(make_summary(1, day_obs=OLD_NIGHT), kind="fwhm_map", extension="png"),
        summary_key(make_summary(1, 2, day_obs=OLD_NIGHT), kind="mosaic", extension="jpg"),
        detector_key(make_result(2, day_obs=OLD_NIGHT), kind="binned", extension="fits"),
    }
    for key in orphans:
        products.put(key, b"x")
    assert run_cleanup(results, products, tmp_path, RetentionPolicy()) == set()
    assert run_cleanup(results, products, tmp_path, EVERYTHING) <= set(keys.values())
    assert orphans <= set(products.list())


def test_files_that_the_results_store_cannot_account_for_are_kept(results, folder, tmp_path):
    """They are of a night or a run that it does not have, or were put there by someone else."""
    store_exposure(results, folder, LAST_NIGHT)
    for key in (
        summary_key(make_summary(day_obs=OLD_NIGHT), kind="mosaic", extension="jpg"),
        summary_key(make_summary(day_obs=LAST_NIGHT, run="other"), kind="mosaic", extension="jpg"),
        summary_key(make_summary(7, day_obs=LAST_NIGHT)),
        f"LSSTCam/{LAST_NIGHT}/000001/prompt/quicklook/notes.txt",
        "LSSTCam/analyses/1/1_plot.png",
    ):
        folder.put(key, b"x")
    assert run_cleanup(results, folder, tmp_path, EVERYTHING) == set()


def test_the_products_of_a_damaged_summary_are_no_orphans(results, folder, tmp_path):
    store_exposure(results, folder, OLD_NIGHT)
    with results.engine.begin() as connection:
        connection.execute(sa.update(schema.exposure_summary).values(document={"version": "damaged"}))
    assert run_cleanup(results, folder, tmp_path, RetentionPolicy()) == set()


def test_a_link_to_raws_is_not_followed(results, folder, tmp_path):
    keys = store_exposure(results, folder, OLD_NIGHT)
    (tmp_path / "raws").mkdir()
    (tmp_path / "raws" / "preview.jpg").write_bytes(b"x")
    (folder.root / keys["mosaic"]).with_name("raws").symlink_to(tmp_path / "raws")
    run_cleanup(results, folder, tmp_path, EVERYTHING)
    assert (tmp_path / "raws" / "preview.jpg").exists()


def test_a_file_that_cannot_be_deleted_fails_alone(results, folder, tmp_path):
    keys = store_exposure(results, folder, OLD_NIGHT)
    cleanup = Cleanup(CAMERA, results, folder, tmp_path / "calibs", RetentionPolicy({FileCategory.PICTURES: 0}))
    (batch,) = cleanup.find_all(LATER)
    folder.delete(keys["mosaic"])
    (folder.root / keys["mosaic"]).mkdir()
    deletion = cleanup.delete(batch, LATER)
    assert len(deletion.deleted.files) == len(batch.files) - 1
    assert [keys["mosaic"] in error for error in deletion.errors] == [True]


def test_only_superseded_calibs_that_nothing_needs_are_deleted(results, folder, tmp_path):
    store = CalibStore(tmp_path / "calibs", results)
    unused, used, parent, withdrawn, valid = (certify(store, days) for days in (9, 8, 7, 1, 2))
    dark = certify(store, 6, kind="dark", provenance=use_calibs(bias=parent))
    results.set_calib_state("LSSTCam", withdrawn.calib_id, CalibState.WITHDRAWN, author="test")
    store_exposure(results, folder, LAST_NIGHT, provenance=use_calibs(bias=used))
    soon = datetime.now(UTC) + timedelta(days=29)
    assert run_cleanup(results, folder, tmp_path, RetentionPolicy()) == set()
    assert run_cleanup(results, folder, tmp_path, EVERYTHING, now=soon) == set()
    assert run_cleanup(results, folder, tmp_path, EVERYTHING) == {unused.path, withdrawn.path}
    assert all(store.load(record).image.shape == (4, 4) for record in (used, parent, valid, dark))
    assert store.choose("LSSTCam", 94, "bias", at=unused.valid_from) is None


def test_a_deleted_calib_cannot_be_certified_but_can_be_built_again(results, folder, tmp_path):
    store = CalibStore(tmp_path / "calibs", results)
    deleted, _ = certify(store, 9), certify(store, 2)
    run_cleanup(results, folder, tmp_path, EVERYTHING)
    with pytest.raises(ConfigurationError, match="deleted"):
        results.set_calib_state("LSSTCam", deleted.calib_id, CalibState.CERTIFIED, author="test")
    rebuilt = certify(store, 9)
    assert (rebuilt.version, rebuilt.state) == (2, CalibState.CERTIFIED)
    assert store.load(rebuilt).image[0, 0] == pytest.approx(9)


def test_a_cleanup_that_stops_between_registry_and_file_is_finished_by_the_next(results, folder, tmp_path):
    store = CalibStore(tmp_path / "calibs", results)
    superseded, _ = certify(store, 9), certify(store, 2)
    results.retire_calib("LSSTCam", superseded.calib_id)
    assert results.calib("LSSTCam", superseded.calib_id).retired_at is not None
    assert run_cleanup(results, folder, tmp_path, EVERYTHING, now=datetime.now(UTC) + timedelta(days=2)) == {
        superseded.path
    }


def test_a_calib_that_someone_withdrew_under_the_name_of_the_cleanup_can_be_certified_again(results, tmp_path):
    calib = certify(CalibStore(tmp_path / "calibs", results), 9)
    results.set_calib_state("LSSTCam", calib.calib_id, CalibState.WITHDRAWN, author=CLEANUP_AUTHOR)
    restored = results.set_calib_state("LSSTCam", calib.calib_id, CalibState.CERTIFIED, author="test")
    assert (restored.state, restored.retired_at) == (CalibState.CERTIFIED, None)


def test_a_calib_that_is_used_after_it_was_listed_is_kept(results, folder, tmp_path):
    store = CalibStore(tmp_path / "calibs", results)
    superseded, _ = certify(store, 9), certify(store, 2)
    cleanup = Cleanup(CAMERA, results, folder, store.root, EVERYTHING)
    (batch,) = cleanup.find_all(LATER)
    results.put_result(make_result(provenance=use_calibs(bias=superseded)))
    assert cleanup.delete(batch, LATER).deleted.files == ()
    assert (store.root / superseded.path).exists()


def test_copies_of_calibs_and_interrupted_writes_are_deleted_by_default(results, folder, tmp_path):
    store = CalibStore(tmp_path / "calibs", results)
    path = store.root / certify(store, 2).path
    for leftover in (path.with_suffix(".image.npy"), path.with_name(".put-1234")):
        leftover.write_bytes(b"x")
    run_cleanup(results, folder, tmp_path, RetentionPolicy())
    assert list(path.parent.iterdir()) == [path]


def test_a_store_that_is_down_is_an_error_and_not_an_empty_night(results, tmp_path):
    store_exposure(results, open_products(str(tmp_path / "products")), OLD_NIGHT)
    night = tmp_path / "products" / "LSSTCam" / str(OLD_NIGHT)
    shutil.rmtree(night)
    night.symlink_to(night)
    with pytest.raises(StoreError, match="cannot list"):
        run_cleanup(results, open_products(str(tmp_path / "products")), tmp_path, EVERYTHING)


def test_the_forecast_counts_raws_and_products_and_what_retention_frees(results, folder, tmp_path, monkeypatch):
    usage = shutil.disk_usage(tmp_path)._replace(free=100 * 10**9)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    raw = tmp_path / "raw.fits"
    with raw.open("wb") as file:
        file.truncate(10**9)
    provenance = make_result().provenance.model_copy(update={"raw": str(raw)})
    for seq_num in (1, 2, 3):
        keys = store_exposure(results, folder, LAST_NIGHT, seq_num, provenance=provenance)
        os.truncate(folder.root / keys["mosaic"], 10**9)
    forever, limited = (
        forecast_disks(CAMERA, results, folder, tmp_path / "calibs", policy, now=LATER)[0]
        for policy in (RetentionPolicy(), RetentionPolicy({FileCategory.PICTURES: 0}))
    )
    assert forever.bytes_per_night == pytest.approx(6e9, rel=0.01)
    assert (forever.free_bytes, forever.nights_left, limited.nights_left) == (usage.free, 16, 32)


async def test_the_head_cleans_up_only_while_no_exposures_arrive(results, folder, tmp_path):
    old, last = store_exposure(results, folder, OLD_NIGHT), store_exposure(results, folder, LAST_NIGHT)
    results.put_summary(make_summary(2, day_obs=LAST_NIGHT, gathered_at=LATER - timedelta(minutes=10)))
    settings = ServiceSettings(
        make_cleanup=lambda store: Cleanup(CAMERA, store, folder, tmp_path / "calibs", EVERYTHING)
    )
    task = IdleCleanup(LeaderContext(CAMERA, None, results, settings=settings))
    await task.run_once(LATER)
    assert folder.exists(old["mosaic"])
    await task.run_once(LATER + timedelta(hours=1))
    assert (folder.exists(old["mosaic"]), folder.exists(last["mosaic"])) == (False, True)
    await task.run_once(LATER + timedelta(days=1))
    assert not folder.exists(last["mosaic"])


def invoke(data, *options):
    outcome = CliRunner().invoke(app, ["cleanup", "--data", str(data), "--min-age-hours", "0", *options])
    assert outcome.exit_code == 0, outcome.output
    return outcome.stdout


def test_the_command_shows_what_it_would_delete_and_then_deletes_it(folder, tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    keys = store_exposure(results, folder, 20200101, size=1000)
    results.close()
    assert "Add --delete to free 1.0 kB" in invoke(tmp_path, "--keep-star-lists-days", "5")
    assert invoke(tmp_path, "--keep-star-lists-days", "5", "--list") == f"{folder.url(keys['stars'])}\n"
    assert folder.exists(keys["stars"])
    report = json.loads(invoke(tmp_path, "--keep-star-lists-days", "5", "--delete", "--json"))
    assert report["star_lists"] == {"n_files": 1, "size_bytes": 1000, "n_recent": 0, "nights": [20200101]}
    assert set(folder.list()) == set(keys.values()) - {keys["stars"]}


def test_the_command_says_how_long_the_disk_will_last_without_a_running_system(folder, tmp_path, monkeypatch):
    usage = shutil.disk_usage(tmp_path)._replace(free=25 * 10**8)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    results = open_results(str(tmp_path / "results.sqlite"))
    keys = store_exposure(results, folder, 20200101)
    results.close()
    os.truncate(folder.root / keys["mosaic"], 10**9)
    last_line = invoke(tmp_path).splitlines()[-1]
    assert "will last about 2 nights" in last_line
    assert last_line.endswith("Shorten the retention periods, or move raws away.")
    (disk,) = json.loads(invoke(tmp_path, "--keep-pictures-days", "0", "--json"))["disks"]
    assert disk["nights_left"] is None or disk["nights_left"] > 100


@pytest.mark.parametrize("release", ["e761e73", "2e0fdabf", "2dc2454f"])
def test_the_data_of_earlier_releases_has_no_orphans(release, tmp_path, monkeypatch):
    source = ROOT / "tests" / "compatibility" / "data" / release
    data = shutil.copytree(source / "data", tmp_path / "data")
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(source / "cameras"))
    for camera in (data / "products").iterdir():
        report = json.loads(invoke(data, "--camera", camera.name, "--list", "--json"))
        assert report["orphans"]["n_files"] == 0, report["files"]
