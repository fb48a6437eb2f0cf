"""A frozen PostgreSQL server, which keeps its connections open but never responds, and a busy one."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
import sqlalchemy as sa

from rapid.errors import StoreError
from rapid.rubin.butler.lazy_import import daf_butler
from rapid.stores.results import schema, silent_server, sql
from rapid.stores.results.migrations import NEWEST_REVISION, upgrade
from rapid.stores.results.store import open_results
from tests.support.older_results import load_archived_store, open_migrated
from tests.support.pgbouncer import serve_pgbouncer
from tests.support.postgres import empty_database, frozen, serve_postgres
from tests.support.records import make_result, make_summary
from tests.support.waiting import TIMEOUT_S, wait_until


@pytest.fixture(scope="module")
def server():
    """Yield the URL of a server of this test's own."""
    with serve_postgres() as url:
        yield url


@pytest.mark.parametrize("through", [contextlib.nullcontext, serve_pgbouncer], ids=["directly", "through PgBouncer"])
def test_statements_on_a_frozen_server_end_and_later_ones_work(server, monkeypatch, through):
    monkeypatch.setattr(silent_server, "SLOW_STATEMENT_S", 0.5)
    monkeypatch.setitem(silent_server.LIBPQ_TIMEOUTS, "connect_timeout", 2)
    monkeypatch.setattr(silent_server, "POOLER_QUEUE_TIMEOUT_S", 2)
    with through(server) as url, contextlib.closing(open_results(url)) as store:
        store.put_summary(make_summary(1))
        with frozen(server), pytest.raises(StoreError):
            store.put_summary(make_summary(2))
        store.put_summary(make_summary(3))
        assert 3 in {summary_read.seq_num for summary_read in store.summaries("LSSTCam")}


def test_a_store_continues_with_the_successor_of_a_frozen_server(server, monkeypatch):
    monkeypatch.setattr(silent_server, "SLOW_STATEMENT_S", 0.5)
    monkeypatch.setitem(silent_server.LIBPQ_TIMEOUTS, "connect_timeout", 2)
    with serve_postgres() as other, contextlib.closing(open_results(other)) as successor:
        both = f"{server}&host={other.partition('host=')[2]}"
        with contextlib.closing(open_results(both)) as store, frozen(server):
            store.put_summary(make_summary(2))
        assert [summary_read.seq_num for summary_read in successor.summaries("LSSTCam")] == [2]


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_the_engine_that_a_butler_makes_has_the_same_limits(server, monkeypatch, driver):
    monkeypatch.setattr(silent_server, "SLOW_STATEMENT_S", 0.2)
    monkeypatch.setitem(silent_server.LIBPQ_TIMEOUTS, "connect_timeout", 2)
    daf_butler()
    engine = sa.create_engine(server.replace("postgresql:", f"postgresql+{driver}:"))
    with engine.connect() as connection:
        assert connection.execute(sa.text("SELECT 7 FROM pg_sleep(1.5)")).scalar() == 7, "a slow statement goes on"
        with frozen(server), pytest.raises(sa.exc.OperationalError):
            connection.execute(sa.text("SELECT 7"))
    engine.dispose()


def test_clients_wait_in_the_queue_of_a_pooler_that_has_no_room_for_a_probe(server, monkeypatch):
    monkeypatch.setattr(silent_server, "SLOW_STATEMENT_S", 0.2)
    monkeypatch.setitem(silent_server.LIBPQ_TIMEOUTS, "connect_timeout", 2)
    with (
        serve_pgbouncer(server, parameters={"default_pool_size": "1", "max_client_conn": "2"}) as url,
        contextlib.closing(open_results(url)) as store,
        ThreadPoolExecutor() as other_client,
    ):
        with store.engine.begin() as connection:
            connection.execute(sa.text("SELECT 1"))
            queued = other_client.submit(store.ping)
            assert connection.scalar(sa.text("SELECT 7 FROM pg_sleep(3)")) == 7
        queued.result()


def test_a_migration_gives_way_during_a_backup_and_succeeds_after_it(server, monkeypatch):
    monkeypatch.setattr(upgrade, "LOCK_PAUSE_S", 0.2)
    load_archived_store(server)
    with ThreadPoolExecutor() as new_roles, psycopg.connect(server, autocommit=True, application_name="psql") as gather:
        gather.execute(f"SET lock_timeout = '{TIMEOUT_S:.0f}s'")
        with psycopg.connect(server, application_name="pg_dump") as backup:
            backup.execute("LOCK TABLE alert IN ACCESS SHARE MODE")  # as pg_dump does
            starts = [new_roles.submit(open_migrated, server) for _ in range(3)]
            waits = wait_until(lambda: gather.execute("SELECT locktype FROM pg_locks WHERE NOT granted").fetchall())
            assert waits == [("relation",)], "the other roles wait without a transaction"
            gather.execute("SELECT count(*) FROM alert")
            assert not any(start.done() for start in starts)

        for start in starts:
            start.result().close()
        assert gather.execute("SELECT * FROM alembic_version").fetchall() == [(NEWEST_REVISION,)]


@pytest.mark.parametrize("deadlock_timeout", ["1s", "2s"])
def test_a_migration_interrupts_an_autovacuum(deadlock_timeout):
    with serve_postgres() as url, psycopg.connect(url, autocommit=True, application_name="psql") as admin:
        load_archived_store(url)
        for setting in ("autovacuum = on", "autovacuum_naptime = 1", f"deadlock_timeout = '{deadlock_timeout}'"):
            admin.execute(f"ALTER SYSTEM SET {setting}")
        admin.execute("SELECT pg_reload_conf()")

        with psycopg.connect(url) as earlier_release:  # The server counts the rows when this session ends.
            earlier_release.execute("""
                ALTER TABLE exposure_features RENAME TO former_features;
                CREATE TABLE exposure_features WITH (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1)
                    AS SELECT former_features.* FROM generate_series(1, 500000) LEFT JOIN former_features ON false;
                DROP TABLE former_features;
                ALTER TABLE exposure_features DROP COLUMN summary_version;
            """)
        vacuums = "SELECT 1 FROM pg_stat_progress_vacuum WHERE relid = 'exposure_features'::regclass"
        wait_until(lambda: admin.execute(vacuums).fetchall())

        open_migrated(url).close()
        admin.execute("SELECT summary_version FROM exposure_features LIMIT 1")


def test_a_frozen_writer_loses_its_locks(server, monkeypatch):
    empty_database(server)
    with contextlib.closing(open_results(server)) as silent, contextlib.closing(open_results(server)) as successor:
        silent.put_result(make_result(5))
        with contextlib.ExitStack() as writing:
            with monkeypatch.context() as impatient:
                impatient.setattr(sql, "IDLE_TRANSACTION_TIMEOUT_S", 3)
                connection = writing.enter_context(silent._begin())
            connection.execute(sa.select(schema.detector_result).with_for_update())
            result = make_result(5, metrics={"sky_level_e": 7.0})
            successor.put_result(result)
            with pytest.raises(StoreError):
                writing.close()
        assert [summary_read.metrics for summary_read in silent.results(result.exposure)] == [{"sky_level_e": 7.0}]
