"""The cleanup deletes our own files when they have expired, and nothing else."""

import errno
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
from rapid.stores.retention.ledger import RecordingStore
from rapid.stores.retention.models import FileCategory, KeepReason, RetentionPolicy
from rapid.stores.retention.stored_sizes import DatabaseSize
from tests.compatibility.archives import unpack
from tests.support.older_results import open_migrated
from tests.support.records import make_result, make_summary

CAMERA = load_camera("LSSTCam")
LATER = (datetime.now(UTC) + timedelta(days=100)).replace(hour=18)
"""A time at which everything that a test has written is old."""
WITH_DETAILS = (FileCategory.DETAILS, FileCategory.PROVENANCE)
OLD_NIGHT, LAST_NIGHT = (CAMERA.day_obs_at(LATER - timedelta(days=days)) for days in (31, 30))
EVERYTHING = RetentionPolicy(
    {category: 30 for category in FileCategory if category.needs_retention_period and category not in WITH_DETAILS}
)


@pytest.fixture(params=["directory", "bucket"])
def products(request, tmp_path):
    if request.param == "directory":
        return open_products(str(tmp_path / "products"))
    return open_products(request.getfixturevalue("s3_server").make_bucket(f"retention-{os.urandom(6).hex()}"))


@pytest.fixture
def folder(tmp_path):
    return open_products(str(tmp_path / "products"))


def store_exposure(results, products, day_obs, seq_num=1, *, size=10, is_recorded=True, **changes):
    """Store an exposure with one product of each sort, and return their keys."""
    result, summary = (
        make_result(seq_num, day_obs=day_obs, **changes),
        make_summary(seq_num, day_obs=day_obs, run=changes.get("run", "prompt")),
    )
    for kind, extension in (("binned", "fits"), ("stars", "json"), ("calibrated", "fits"), ("provenance", "json")):
        result.products[kind] = detector_key(result, kind=kind, extension=extension)
    for kind, extension in (("mosaic", "jpg"), ("mosaic_tiles", "zip"), ("visit_summary", "ecsv")):
        summary.products[kind] = summary_key(summary, kind=kind, extension=extension)
    keys = result.products | summary.products | {"summary": summary_key(summary)}
    keys["movie"] = night_key("LSSTCam", day_obs, run="prompt", kind="movie", extension="mp4")
    writer = RecordingStore(products, results.engine) if is_recorded else products
    for key in keys.values():
        writer.put(key, b"x" * size)
    products.put(keys["summary"], summary.model_dump_json().encode())
    provenance = result.provenance.model_dump(mode="json") | {"products": result.products}
    writer.put(keys["provenance"], json.dumps(provenance).encode())
    results.put_result(result)
    results.put_summary(summary)
    return keys


def run_cleanup(results, products, tmp_path, policy, now=LATER):
    """Delete everything that a policy allows, and return the keys that were deleted."""
    cleanup = Cleanup(CAMERA, results, products, tmp_path / "calibs", policy)
    batches = [batch for survey in cleanup.survey_all(now) for batch in survey.batches]
    return {file.key for batch in batches for file in cleanup.delete(batch, now).deleted.files}


def list_kept(results, products, tmp_path):
    """Return the reason for which each reported file is left alone."""
    surveys = Cleanup(CAMERA, results, products, tmp_path / "calibs", EVERYTHING).survey_all(LATER)
    return {file.key: reason for survey in surveys for reason, files in survey.kept.items() for file in files}


def list_products(products):
    return {key for key in products.list() if "/deletions/" not in key}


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
    assert list_products(products) == {*last.values(), *old.values()} - pictures - {old["stars"]}
    assert len(results.summaries("LSSTCam")) == 2
    provenance = RetentionPolicy({FileCategory.PROVENANCE: 30})
    assert run_cleanup(results, products, tmp_path, provenance) == {old["provenance"]}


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
    assert list_kept(results, products, tmp_path) == dict.fromkeys(orphans, KeepReason.UNKNOWN)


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


def test_a_file_that_cannot_be_deleted_fails_alone(results, folder, tmp_path, monkeypatch):
    keys = store_exposure(results, folder, OLD_NIGHT)
    cleanup = Cleanup(CAMERA, results, folder, tmp_path / "calibs", RetentionPolicy({FileCategory.PICTURES: 0}))
    (batch,) = cleanup.survey_night(OLD_NIGHT, LATER).batches
    unlink = os.unlink

    def refuse_mosaic(name, **options):
        if str(name).endswith("mosaic.v1.jpg"):
            raise PermissionError(errno.EPERM, "Operation not permitted")
        unlink(name, **options)

    monkeypatch.setattr(os, "unlink", refuse_mosaic)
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
    (batch,) = cleanup.survey_calibs(LATER, lacks_rows=False).batches
    results.put_result(make_result(provenance=use_calibs(bias=superseded)))
    assert cleanup.delete(batch, LATER).deleted.files == ()
    assert (store.root / superseded.path).exists()


def test_copies_of_calibs_and_interrupted_writes_are_deleted_by_default(results, folder, tmp_path):
    store = CalibStore(tmp_path / "calibs", results)
    path = store.root / certify(store, 2).path
    own_files = {path.with_name(name) for name in (".put-notes.txt", "mine.image.npy")}
    for file in (path.with_suffix(".image.npy"), path.with_name(".put-0123456789abcdef"), *own_files):
        file.write_bytes(b"x")
    run_cleanup(results, folder, tmp_path, RetentionPolicy())
    assert set(path.parent.iterdir()) == {path, *own_files}


def test_a_night_that_cannot_be_listed_is_an_error_and_fails_alone(results, folder, tmp_path, monkeypatch):
    store_exposure(results, folder, OLD_NIGHT)
    store_exposure(results, folder, 20200101)
    scandir = os.scandir

    def fail_in_one_night(path):
        if "20200101" in str(path):
            raise OSError(errno.EIO, "Input/output error")
        return scandir(path)

    monkeypatch.setattr(os, "scandir", fail_in_one_night)
    failed, good, calibs = Cleanup(CAMERA, results, folder, tmp_path, EVERYTHING).survey_all(LATER)
    assert "cannot list" in failed.errors[0]
    assert (bool(failed.batches), bool(good.batches), calibs.lacks_rows) == (False, True, True)


@pytest.mark.parametrize("n_parts", range(1, 7))
def test_no_link_below_the_root_is_followed(n_parts, tmp_path, folder):
    results = open_results(str(tmp_path / "results.sqlite"))
    keys = store_exposure(results, folder, OLD_NIGHT)
    cleanup = Cleanup(CAMERA, results, folder, tmp_path / "calibs", EVERYTHING)
    earlier_batches = cleanup.survey_night(OLD_NIGHT, LATER).batches
    link = "/".join(keys["mosaic"].split("/")[:n_parts])
    (folder.root / link).rename(tmp_path / "archive")
    (folder.root / link).symlink_to(tmp_path / "archive")
    for batch in earlier_batches:
        cleanup.delete(batch, LATER)
    run_cleanup(results, folder, tmp_path, EVERYTHING)
    assert folder.exists(keys["mosaic"])
    assert list_kept(results, folder, tmp_path) == {link: KeepReason.LINK}


def test_a_file_that_somebody_has_replaced_is_kept_even_after_it_was_listed(results, products, tmp_path):
    keys = store_exposure(results, products, OLD_NIGHT)
    products.put(keys["mosaic"], b"y" * 10)
    cleanup = Cleanup(CAMERA, results, products, tmp_path / "calibs", EVERYTHING)
    batches = cleanup.survey_night(OLD_NIGHT, LATER).batches
    products.put(keys["stars"], b"y" * 10)
    for batch in batches:
        cleanup.delete(batch, LATER)
    assert list_kept(results, products, tmp_path) == dict.fromkeys((keys["mosaic"], keys["stars"]), KeepReason.CHANGED)


def test_files_that_another_installation_has_written_again_with_the_same_bytes_are_its_own(folder, tmp_path):
    first, second = (open_results(str(tmp_path / name)) for name in ("first.sqlite", "second.sqlite"))
    store_exposure(first, folder, OLD_NIGHT)
    keys = store_exposure(second, folder, OLD_NIGHT)
    summary = make_summary(day_obs=OLD_NIGHT, gathered_at=datetime.now(UTC))
    second.put_summary(summary)
    folder.put(keys["summary"], summary.model_dump_json().encode())
    policy = RetentionPolicy({FileCategory.STAR_LISTS: 30})
    assert run_cleanup(first, folder, tmp_path, policy) == set()
    assert run_cleanup(second, folder, tmp_path, policy) == {keys["stars"]}


def test_the_pictures_of_a_campaign_are_kept_for_the_period_after_they_were_made(results, folder, tmp_path):
    keys = store_exposure(results, folder, 20200101, run="again")
    assert keys["mosaic"] not in run_cleanup(results, folder, tmp_path, EVERYTHING, datetime.now(UTC) + timedelta(29))
    assert keys["mosaic"] in run_cleanup(results, folder, tmp_path, EVERYTHING, datetime.now(UTC) + timedelta(31))


@pytest.mark.parametrize(("code", "is_deleted"), [(errno.ENOSPC, True), (errno.EACCES, False)])
def test_nothing_is_deleted_without_a_record_but_a_full_disk_is_freed(code, is_deleted, folder, tmp_path, monkeypatch):
    results = open_results(str(tmp_path / "results.sqlite"))
    keys, put = store_exposure(results, folder, OLD_NIGHT), folder.put

    def put_once_there_is_room(*arguments, **options):
        if folder.exists(keys["mosaic"]):
            raise StoreError("cannot write", errno=code)
        put(*arguments, **options)

    monkeypatch.setattr(folder, "put", put_once_there_is_room)
    deleted = run_cleanup(results, folder, tmp_path, EVERYTHING)
    history = Cleanup(CAMERA, results, folder, tmp_path, EVERYTHING).history
    assert (keys["mosaic"] in deleted) == is_deleted
    assert {key for record in history.read() for key in record.files} == deleted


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


def test_limits_in_the_settings_get_a_forecast(results, products, tmp_path):
    for day_obs in (OLD_NIGHT, LAST_NIGHT):
        store_exposure(results, products, day_obs, size=10**5)
    database_gb = DatabaseSize(results.engine).measure_bytes() / 1e9
    limits = {"results_limit_gb": 3.1 * database_gb, "products_limit_gb": 0.0074}

    def count_nights(policy):
        forecasts = forecast_disks(CAMERA, results, products, tmp_path / "calibs", policy, now=LATER, **limits)
        return {forecast.setting: forecast.nights_left for forecast in forecasts if forecast.setting}

    # Each night has 0.6 MB of products, of which 0.3 MB are pictures, and half of the database.
    assert count_nights(RetentionPolicy()) == {"results_limit_gb": 4, "products_limit_gb": 10}
    policy = RetentionPolicy({FileCategory.PICTURES: 0, FileCategory.DETAILS: 0})
    assert count_nights(policy) == {"results_limit_gb": 2, "products_limit_gb": 21}


async def test_the_head_cleans_up_only_while_no_exposures_arrive(results, folder, tmp_path):
    old, last = store_exposure(results, folder, OLD_NIGHT), store_exposure(results, folder, LAST_NIGHT)
    results.put_summary(make_summary(2, day_obs=LAST_NIGHT, gathered_at=LATER - timedelta(minutes=10)))
    settings = ServiceSettings(
        make_cleanup=lambda store: Cleanup(CAMERA, store, folder, tmp_path / "calibs", EVERYTHING)
    )
    task = IdleCleanup(LeaderContext(CAMERA, None, results, settings=settings))
    await task.run_once(LATER, elapsed=timedelta(0))
    await task.run_once(LATER + timedelta(hours=1), elapsed=timedelta(hours=1))
    assert folder.exists(old["mosaic"]), "only the system clock says that 30 days have passed since the newest night"
    results.put_summary(make_summary(day_obs=CAMERA.day_obs_at(LATER), gathered_at=LATER + timedelta(minutes=50)))
    await task.run_once(LATER + timedelta(hours=1), elapsed=timedelta(hours=1))
    assert folder.exists(old["mosaic"])
    await task.run_once(LATER + timedelta(hours=2), elapsed=timedelta(hours=2))
    assert (folder.exists(old["mosaic"]), folder.exists(last["mosaic"])) == (False, True)
    await task.run_once(LATER + timedelta(days=1), elapsed=timedelta(days=1))
    assert not folder.exists(last["mosaic"])


async def test_the_head_asks_about_each_night_once_a_day(results, folder, tmp_path):
    """The ledger of a night of LSSTCam has 800,000 rows, and a year has 365 nights."""
    store_exposure(results, folder, OLD_NIGHT)
    results.put_summary(make_summary(day_obs=CAMERA.day_obs_at(LATER), gathered_at=LATER - timedelta(hours=2)))
    settings = ServiceSettings(make_cleanup=lambda store: Cleanup(CAMERA, store, folder, tmp_path, EVERYTHING))
    task, statements = IdleCleanup(LeaderContext(CAMERA, None, results, settings=settings)), []
    sa.event.listen(results.engine, "before_cursor_execute", lambda *arguments: statements.append(arguments[2]))

    reads_ledger = []
    for elapsed in (timedelta(0), timedelta(minutes=15), timedelta(days=1)):
        statements.clear()
        await task.run_once(LATER + elapsed, elapsed=elapsed)
        reads_ledger.append(any("written_file" in statement for statement in statements))
    assert reads_ledger == [True, False, True]


async def test_the_head_pauses_when_the_clock_and_the_dates_of_the_camera_jump_together(folder, tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    keys = store_exposure(results, folder, LAST_NIGHT)
    settings = ServiceSettings(make_cleanup=lambda store: Cleanup(CAMERA, store, folder, tmp_path, EVERYTHING))
    task, wrong_time = IdleCleanup(LeaderContext(CAMERA, None, results, settings=settings)), LATER + timedelta(3650)
    await task.run_once(LATER, elapsed=timedelta(0))
    results.put_summary(make_summary(day_obs=CAMERA.day_obs_at(wrong_time)))
    for days, is_kept in ((0, True), (6, True), (8, False)):
        await task.run_once(wrong_time + timedelta(days), elapsed=timedelta(days, hours=1))
        assert folder.exists(keys["mosaic"]) == is_kept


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
    assert list_products(folder) == set(keys.values()) - {keys["stars"]}


def test_the_command_lists_what_it_has_deleted_and_what_it_leaves_alone(folder, tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    stars = folder.root / store_exposure(results, folder, 20200101)["stars"]
    own_file = stars.with_name(os.fsdecode(b"my\nfigure \xff.png"))
    own_file.touch()
    assert invoke(tmp_path, "--history") == "No deletion is recorded.\n"
    assert invoke(tmp_path, "--keep-star-lists-days", "5", "--null") == f"{stars}\0"
    assert "1 file (0 B, 20200101). The results store does not know" in invoke(tmp_path)
    listing = ["cleanup", "--data", str(tmp_path), "--list-kept"]
    assert CliRunner().invoke(app, [*listing, "--null"]).stdout_bytes == os.fsencode(own_file) + b"\0"
    refused = CliRunner().invoke(app, listing)
    assert (refused.exit_code, refused.stdout) == (1, "")
    invoke(tmp_path, "--keep-star-lists-days", "5", "--delete")
    heading, line = invoke(tmp_path, "--history").splitlines()
    assert heading.endswith("deleted 1 file (10 B): star lists after 5 days")
    assert line == f"  {stars}"


def test_what_a_restore_has_lost_is_recovered_and_expires_only_after_its_adoption(folder, tmp_path):
    lost = open_results(str(tmp_path / "lost.sqlite"))
    calib = certify(CalibStore(tmp_path / "calibs", lost), 2)
    keys = store_exposure(lost, folder, 20200101, provenance=use_calibs(bias=calib))
    folder.put("LSSTCam/20200101/000002/prompt/quicklook/summary.v1.json", b"damaged")
    results, expire = open_results(str(tmp_path / "results.sqlite")), ("--keep-pictures-days", "0", "--delete")
    assert json.loads(invoke(tmp_path, *expire, "--json"))["kept"]["unknown"]["n_files"] == len(keys) + 2
    outcome = CliRunner().invoke(app, ["cleanup", "--data", str(tmp_path), "--recover"])
    assert (outcome.exit_code, outcome.stdout.splitlines()[0]) == (1, "Recovered 1 exposure and 1 calib.")
    assert "000002/prompt/quicklook/summary.v1.json" in outcome.stderr
    assert results.summaries("LSSTCam") == lost.summaries("LSSTCam")
    ((result,), (original,)) = results.results(2020010100001), lost.results(2020010100001)
    assert (result.products, result.provenance) == (original.products, original.provenance)
    results.set_calib_state("LSSTCam", calib.calib_id, CalibState.CERTIFIED, author="test")
    assert CalibStore(tmp_path / "calibs", results).load(results.calib("LSSTCam", calib.calib_id)).image[0, 0] == 2
    assert "Nothing was deleted" in invoke(tmp_path, *expire)
    assert "Adopted 6 files" in invoke(tmp_path, "--adopt")
    assert json.loads(invoke(tmp_path, *expire, "--json"))["pictures"]["n_files"] == 4


@pytest.mark.parametrize("first_place", ["original", "elsewhere", "copy"])
def test_a_copy_of_the_database_deletes_only_in_a_copy_of_the_products(tmp_path, monkeypatch, first_place):
    results = open_results(str(tmp_path / first_place / "results.sqlite"))
    store_exposure(results, open_products(str(tmp_path / first_place / "products")), 20200101)
    results.close()
    (tmp_path / first_place).rename(tmp_path / "original")
    copy, options = shutil.copytree(tmp_path / "original", tmp_path / "copy"), ("--keep-pictures-days", "0", "--json")
    assert json.loads(invoke(copy, *options))["pictures"]["n_files"] == 4
    monkeypatch.setenv("RAPID_PRODUCTS_URL", str(tmp_path / "original" / "products"))
    report = json.loads(invoke(copy, *options))
    assert (report["pictures"]["n_files"], report["kept"]["inherited"]["n_files"]) == (0, 4)
    invoke(copy, "--adopt")
    assert json.loads(invoke(copy, *options))["pictures"]["n_files"] == 4


@pytest.mark.parametrize("prefix", ["", "sqlite:///", "sqlite+pysqlite:///"])
def test_a_mistyped_database_is_refused_and_not_created(prefix, tmp_path):
    settings = {"RAPID_RESULTS_URL": f"{prefix}{tmp_path}/typo/results.sqlite"}
    outcome = CliRunner().invoke(app, ["cleanup", "--delete"], env=settings)
    assert "there is no results store" in f"{outcome.exception} {outcome.output}"
    assert not (tmp_path / "typo").exists()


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


@pytest.mark.parametrize("release", ["e761e73", "2e0fdabf", "2dc2454f", "b122d50d"])
def test_the_products_of_earlier_releases_expire_once_they_are_adopted(release, tmp_path, monkeypatch):
    source = unpack(release)
    data = shutil.copytree(source / "data", tmp_path / "data")
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(source / "cameras"))
    policy = RetentionPolicy({FileCategory.PICTURES: 0})
    for name in (folder.name for folder in (data / "products").iterdir()):
        results, products = open_migrated(str(data / "results.sqlite")), open_products(str(data / "products"))
        cleanup = Cleanup(load_camera(name), results, products, data / "calibs", policy)
        before = list(cleanup.survey_all(LATER + timedelta(days=36500)))
        assert {reason for survey in before for reason in survey.kept} == {KeepReason.UNRECORDED}
        assert {batch.category for survey in before for batch in survey.batches} <= {FileCategory.CACHES}
        invoke(data, "--camera", name, "--adopt")
        assert not any(survey.kept for survey in cleanup.survey_all(LATER + timedelta(days=36500)))


def test_a_lost_database_is_recovered_from_the_products_of_a_real_night(tmp_path, monkeypatch):
    source = unpack("b122d50d")
    data = shutil.copytree(source / "data", tmp_path / "data")
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(source / "cameras"))
    lost = open_results(str((data / "results.sqlite").rename(tmp_path / "lost.sqlite")))
    results = open_results(str(data / "results.sqlite"))
    for name in (folder.name for folder in (data / "products").iterdir()):
        invoke(data, "--camera", name, "--recover")
        assert invoke(data, "--camera", name, "--list-kept") == ""
        for original, recovered in zip(lost.summaries(name), results.summaries(name), strict=True):
            assert (recovered.verdict, recovered.products) == (original.verdict, original.products)
            for first, second in zip(lost.results_of(original), results.results_of(recovered), strict=True):
                assert (first.products, first.provenance.calibs) == (second.products, second.provenance.calibs)
