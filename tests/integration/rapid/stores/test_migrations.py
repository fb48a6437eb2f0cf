"""The results store of every release is migrated once, whole, and also if that is interrupted."""

import ast
import json
import multiprocessing
import os
import signal
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import psycopg
import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from alembic.script import ScriptDirectory

from payloads.verdict.features.depth import measure_depth_mmag
from payloads.verdict.features.models import Features
from rapid.coordination.requests.archive import RequestArchive
from rapid.errors import ConfigurationError, StoreError
from rapid.stores.nightlog.models import group_notes
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results import migrations
from rapid.stores.results.damaged_rows import NOTE_METRIC
from rapid.stores.results.engine import migrate_store, needs_migration, take_store_back
from rapid.stores.results.migrations import METADATA, NEWEST_REVISION, progress, recorded_inputs, upgrade
from rapid.stores.results.models import CalibState, ExposureSummary
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import open_results
from tests.compatibility.archives import COMMITS
from tests.support.installation import CAMERA
from tests.support.older_results import (
    VERSION_0_9,
    VERSION_0_10,
    connect_directly,
    dump_tables,
    load_archived_store,
    open_migrated,
)
from tests.support.postgres import empty_database
from tests.support.waiting import TIMEOUT_S


@pytest.fixture
def file(tmp_path) -> str:
    return str(tmp_path / "results.sqlite")


@pytest.fixture
def url(results_url):
    yield results_url
    if results_url.startswith("postgresql"):
        empty_database(results_url, has_tables=False)


def execute(url: str, statement: str) -> list:
    with connect_directly(url).begin() as connection:
        result = connection.execute(sa.text(statement))
        return result.all() if result.returns_rows else []


def test_the_newest_revision_is_alembics_head():
    assert ScriptDirectory(Path(migrations.__file__).parent).get_current_head() == NEWEST_REVISION


@pytest.mark.parametrize("commit", COMMITS)
def test_the_store_of_each_release_gets_the_tables_of_a_new_one(commit, file):
    load_archived_store(file, commit)
    with closing(open_migrated(file)) as results, results.engine.connect() as connection:
        context = MigrationContext.configure(connection, opts={"compare_type": True})
        assert compare_metadata(context, METADATA) == []
        assert context.get_current_revision() == NEWEST_REVISION


@pytest.mark.parametrize("commit", [COMMITS[0], COMMITS[3], VERSION_0_9])
def test_every_record_is_read_afterwards_and_no_result_is_rewritten(commit, url):
    load_archived_store(url, commit)
    documents = "SELECT id, CAST(document AS TEXT) FROM detector_result ORDER BY id"
    before, ((n_requests,),) = execute(url, documents), execute(url, "SELECT count(*) FROM request")
    with closing(open_migrated(url)) as results:
        for (text,) in execute(url, "SELECT CAST(document AS TEXT) FROM exposure_summary"):
            ExposureSummary.model_validate_json(text)
        requests = RequestArchive(results.engine).recent(CAMERA, 100)
        assert len(requests) == n_requests > 0
        assert all(request.spec and not request.outside for request in requests)
        assert len(results.calibs(CAMERA)) == 6
    assert execute(url, documents) == before


def test_an_unconfirmed_calib_is_no_longer_called_rejected(url):
    load_archived_store(url, f"{VERSION_0_9}/unconfirmed_flat")
    ((camera, calib_id),) = execute(url, "SELECT camera, calib_id FROM calib WHERE state = 'rejected'")
    with closing(open_migrated(url)) as results:
        assert results.calibs(camera, state=CalibState.REJECTED) == []
        (calib,) = results.calibs(camera, state=CalibState.UNCONFIRMED)
        assert (calib.calib_id, calib.state, calib.is_sound) == (calib_id, "unconfirmed", True)
        assert [event.state for event in results.calib_events(camera, calib_id)] == ["unconfirmed"]


def migrate_until_killed(url: str, n_statements: int) -> None:
    progress.BATCH_ROWS, progress.TRANSACTION_S = 4, 0.0
    remaining = [n_statements]

    @sa.event.listens_for(sa.Engine, "after_cursor_execute")
    def count(_connection, _cursor, statement, *_others) -> None:
        remaining[0] -= not statement.lstrip().startswith(("SELECT", "PRAGMA", "SET", "show", "select"))
        if remaining[0] == 0:
            os.kill(os.getpid(), signal.SIGKILL)

    open_migrated(url).close()


@pytest.mark.slow("It starts a process for each kill.")
@pytest.mark.parametrize("commit", [COMMITS[3], VERSION_0_9])
def test_a_migration_that_is_killed_again_and_again_ends_like_an_undisturbed_one(commit, url):
    load_archived_store(url, commit)
    open_migrated(url).close()
    undisturbed = dump_tables(url)

    load_archived_store(url, commit)
    seen = set()
    for n_statements in range(3, 200, 7):
        process = multiprocessing.get_context("fork").Process(target=migrate_until_killed, args=(url, n_statements))
        process.start()
        process.join(TIMEOUT_S)
        if process.exitcode == 0:
            break
        assert process.exitcode == -signal.SIGKILL
        with connect_directly(url).connect() as connection:
            seen.add(progress.read_progress(connection))
    assert any(state.positions for state in seen), "No kill has met an unfinished revision."
    # PostgreSQL does not give back the ids of a transaction that was rolled back.
    assert dump_tables(url) | {"night_due": []} == undisturbed | {"night_due": []}


def test_roles_that_start_together_all_get_the_migrated_store(url, monkeypatch):
    monkeypatch.setattr(progress, "BATCH_ROWS", 4)
    monkeypatch.setattr(progress, "TRANSACTION_S", 0.0)
    load_archived_store(url, COMMITS[3])
    with ThreadPoolExecutor(4) as roles:
        for results in list(roles.map(open_migrated, [url] * 4)):
            with closing(results):
                assert not any(NOTE_METRIC in summary.metrics for summary in results.summaries(CAMERA))


@pytest.mark.parametrize("damage", ["{not JSON", "[]", '{"verdict": 7, "outside": 1, "admission": 1, "raws": 1}'])
def test_damaged_rows_are_left_alone(damage, file):
    load_archived_store(file, COMMITS[3])
    tables = ("exposure_summary", "request", "calib", "alert", "raw_contents")
    with closing(sqlite3.connect(file)) as connection, connection:
        for table in tables:
            connection.execute(f"UPDATE {table} SET document = ? WHERE rowid = 1", (damage,))  # noqa: S608
    open_migrated(file).close()
    for table in tables:
        assert execute(file, f"SELECT document FROM {table} WHERE rowid = 1") == [(damage,)]  # noqa: S608
    for (text,) in execute(file, "SELECT document FROM exposure_summary WHERE rowid > 1"):
        assert "newer releases" not in json.dumps(ExposureSummary.model_validate_json(text).model_dump(mode="json"))


def test_a_file_is_copied_before_it_is_migrated(file):
    load_archived_store(file)
    Path(file).chmod(0o600)
    before = dump_tables(file)
    open_migrated(file).close()
    copy = Path(f"{file}.0011.backup")
    assert dump_tables(str(copy)) == before != dump_tables(file)
    assert copy.stat().st_mode == Path(file).stat().st_mode


def test_a_file_is_not_migrated_under_a_running_system(file, monkeypatch):
    monkeypatch.setattr(upgrade, "STALL_TIMEOUT_S", 0.5)
    load_archived_store(file)
    with closing(sqlite3.connect(file)) as earlier_role:
        earlier_role.execute("SELECT count(*) FROM alert").fetchall()
        with pytest.raises(StoreError, match="stop the roles of the earlier version"):
            open_migrated(file)
    assert execute(file, "SELECT version_num FROM alembic_version") == [("0011",)]


@pytest.mark.parametrize("commit", COMMITS)
def test_a_read_only_file_opens_and_stays_as_it_is(commit, file):
    load_archived_store(file, commit)
    before = Path(file).read_bytes()
    with closing(open_results(f"sqlite:///file:{file}?mode=ro&uri=true")) as results:
        calib, *_ = results.calibs(CAMERA)
        with pytest.raises(StoreError, match="readonly"):
            results.set_calib_state(CAMERA, calib.calib_id, CalibState.WITHDRAWN, author="ann")
    assert Path(file).read_bytes() == before
    assert not list(Path(file).parent.glob("*.backup"))


def test_a_read_only_server_says_what_to_do(url):
    if not url.startswith("postgresql"):
        pytest.skip("A file is copied instead.")
    load_archived_store(url)
    read_only = sa.make_url(url).update_query_dict({"options": "-c default_transaction_read_only=on"})
    with pytest.raises(ConfigurationError, match="run `rapid migrate`"):
        migrate_store(read_only.render_as_string(hide_password=False))


def test_no_revision_imports_the_tables_or_models_of_today():
    folder = Path(migrations.__file__).parent
    for module in set(folder.rglob("*.py")) - {folder / "__init__.py", folder / "upgrade.py", folder / "downgrade.py"}:
        nodes = list(ast.walk(ast.parse(module.read_text())))
        names = [node.module for node in nodes if isinstance(node, ast.ImportFrom)]
        names += [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
        ours = [name for name in names if name.startswith(("rapid", "payloads"))]
        assert all(name.startswith(f"{migrations.__name__}.") for name in ours), module.name


def test_migrated_features_have_the_depth_of_new_ones(file):
    load_archived_store(file, f"{VERSION_0_9}/small")
    migrate_store(file)
    rows = execute(file, "SELECT depth_mmag, document FROM exposure_features")
    assert len({depth_mmag for depth_mmag, _ in rows}) > 5
    for depth_mmag, document in rows:
        assert depth_mmag == measure_depth_mmag(Features.model_validate_json(document))


def test_a_reader_leaves_an_older_file_as_it_is(file):
    load_archived_store(file)
    before = dump_tables(file)
    with closing(open_results(file)) as results:
        calib, *_ = results.calibs(CAMERA)
        with pytest.raises(ConfigurationError, match="run `rapid migrate`"):
            results.set_calib_state(CAMERA, calib.calib_id, CalibState.WITHDRAWN, author="ann")
    assert dump_tables(file) == before
    assert not list(Path(file).parent.glob("*.backup"))


def test_a_reader_of_an_older_server_or_a_large_file_is_told_what_to_run(url, monkeypatch):
    monkeypatch.setattr("rapid.stores.results.engine.MAX_COPIED_BYTES", 1000)
    load_archived_store(url)
    before = dump_tables(url)
    with pytest.raises(ConfigurationError, match="run `rapid migrate`"):
        open_results(url)
    assert dump_tables(url) == before


@pytest.mark.parametrize(("name", "is_role"), [("", True), ("rapid-0009", True), ("psql", False)])
def test_a_server_is_not_migrated_under_the_roles_of_another_version(name, is_role, url, monkeypatch):
    if not url.startswith("postgresql"):
        pytest.skip("A file is locked instead.")
    monkeypatch.setattr(upgrade, "STALL_TIMEOUT_S", 0.5)
    load_archived_store(url)
    with psycopg.connect(url, application_name=name, autocommit=True) as other:
        if is_role:
            with pytest.raises(StoreError, match=f"process {other.info.backend_pid} .* stop the roles of the earlier"):
                migrate_store(url)
        else:
            migrate_store(url)
    assert execute(url, "SELECT version_num FROM alembic_version") == [("0011" if is_role else NEWEST_REVISION,)]


def test_notes_on_ranges_and_limits_of_0_10_keep_their_meaning(url):
    load_archived_store(url, VERSION_0_10)
    execute(url, "DELETE FROM night_log")
    for number, second in ((1, 0), (2, 20), (3, 40), (4, 59 + 60)):
        values = f"'Cam', 20261120, {2026112000000 + number}, 'ann', '2026-11-21 03:0{second // 60}:{second % 60:02}', 'Dew.'"
        execute(url, f"INSERT INTO night_log (camera, day_obs, exposure, author, created_at, text) VALUES ({values})")  # noqa: S608
    columns = "camera, requirement, reason, author, created_at, value, day_obs, replaced_from, ended_at"
    for limit in ("1, 10, 20, NULL", "2, 20, 30, NULL", "3, 30, NULL, '2026-11-22 00:00:00'", "4, 40, 30, NULL"):
        values = f"'Cam', 'sky', '', 'ann', '2026-11-21 00:00:00', {limit}"
        execute(url, f"INSERT INTO observer_limit ({columns}) VALUES ({values})")  # noqa: S608

    with closing(open_migrated(url)) as results:
        notes = group_notes(NightLog(results.engine).entries("Cam"))
        assert [[entry.seq_num for entry in note.entries] for note in notes] == [[1, 2, 3], [4]]
        limits = ObserverLimitStore(results.engine)
        assert [[one.value for one in limits.list_in_force("Cam", day)] for day in (10, 20, 30, 40)] == [
            [1],
            [2],
            [],
            [],
        ]


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_going_back_restores_every_row_of_0_10(is_interrupted, url, monkeypatch):
    load_archived_store(url, VERSION_0_10)
    before = dump_tables(url)
    migrate_store(url)

    def interrupt(line: str) -> None:
        if line.startswith("undoing revision 0017"):  # The first transaction has ended in that revision.
            raise InterruptedError

    if is_interrupted:
        monkeypatch.setattr(progress, "TRANSACTION_S", 0)
        for resume in (migrate_store, needs_migration):
            with pytest.raises(StoreError):
                take_store_back(url, "0.10.0", report=interrupt)
            assert needs_migration(url)
            resume(url)
    take_store_back(url, "0.10.0", report=print)
    assert dump_tables(url) == before


def test_going_back_removes_the_fields_of_a_verdict_that_0_10_refuses(file):
    load_archived_store(file, VERSION_0_10)
    migrate_store(file)
    with open_results(file) as results:
        for summary in results.summaries(CAMERA):
            results.add_to_summary(summary, timings={"plots_s": 1.0})
    execute(file, "UPDATE exposure_summary SET document = json_set(document, '$.verdict.placement', 1)")
    take_store_back(file, "0.10.0", report=print)
    documents = [document for (document,) in execute(file, "SELECT document FROM exposure_summary")]
    assert any("judgement" in document for document in documents)
    assert not any("placement" in document for document in documents)


def test_going_back_converts_only_the_exposures_that_were_written_since_the_upgrade(url, monkeypatch):
    load_archived_store(url, VERSION_0_10)
    with closing(open_migrated(url)) as results:
        result = results.results_of(results.summaries(CAMERA)[0])[0]
        result.provenance.settings = {"isr": "new"}
        results.put_result(result)

    convert, exposures = recorded_inputs._convert, set()
    monkeypatch.setattr(
        recorded_inputs, "_convert", lambda document, row: exposures.add(document["exposure"]) or convert(document, row)
    )
    take_store_back(url, "0.10.0", report=print)
    assert exposures == {result.exposure}
    with closing(open_migrated(url)) as results:
        assert not any(stored.provenance.settings for stored in results.results(result.exposure))


def test_a_store_does_not_go_back_under_a_role_or_in_a_dry_run(url):
    lines = []
    with closing(open_migrated(url)) as results:
        results.nights(CAMERA)
        with pytest.raises(StoreError, match="stop all roles first"):
            take_store_back(url, "0.10.0", report=print)
    take_store_back(url, "0.10.0", report=lines.append, dry_run=True)
    assert "The results lose the record of their inputs" in lines[-1]
    assert not needs_migration(url)
