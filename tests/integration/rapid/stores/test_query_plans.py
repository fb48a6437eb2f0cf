"""The query plans of both databases read only the requested rows, however many nights there are."""

import contextlib
import re
from collections.abc import Iterator

import pytest
import sqlalchemy as sa

from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.trends.store import TrendStore
from tests.support.postgres import serve_postgres
from tests.support.season import NIGHT, QUERIES, fill_season

N_EXPOSURES = 100
TESTED_QUERIES = QUERIES | {
    "exposures of a night": lambda store: store.exposures_of_night("LSSTCam", NIGHT),
    "complete exposures of a night": lambda store: store.complete_batches("LSSTCam", day_obs=NIGHT),
    "whether a night has changed": lambda store: store.night_stamp("LSSTCam", day_obs=NIGHT),
    "versions of a summary": lambda store: store.summary_versions("LSSTCam", NIGHT * 100_000 + 1),
    "newest version": lambda store: store.latest_summary("LSSTCam", NIGHT * 100_000 + 1),
}


@pytest.fixture(scope="module")
def sqlite(tmp_path_factory) -> Iterator[ResultsStore]:
    with contextlib.closing(open_results(str(tmp_path_factory.mktemp("plans") / "results.sqlite"))) as store:
        fill_season(store, n_nights=2, n_exposures=N_EXPOSURES)
        yield store


@pytest.fixture(scope="module")
def postgresql() -> Iterator[ResultsStore]:
    with serve_postgres() as url, contextlib.closing(open_results(url)) as store:
        fill_season(store, n_nights=50, n_exposures=N_EXPOSURES)
        yield store


def explain(store: ResultsStore, ask, explain: str) -> list[str]:
    """Return the steps of all statements of a query."""
    statements = []

    @sa.event.listens_for(store.engine, "before_cursor_execute")
    def record(_connection, _cursor, statement, parameters, _context, _many):
        statements.append((statement, parameters))

    ask(store)
    sa.event.remove(store.engine, "before_cursor_execute", record)
    with store.engine.connect() as connection:
        return [row[-1] for sql, values in statements for row in connection.exec_driver_sql(f"{explain} {sql}", values)]


@pytest.mark.parametrize("asked", TESTED_QUERIES)
def test_sqlite_searches_by_night_exposure_or_position(sqlite, asked):
    plan = explain(sqlite, TESTED_QUERIES[asked], "EXPLAIN QUERY PLAN")
    reads = [step for step in plan if step.startswith(("SEARCH", "SCAN"))]
    assert reads
    if asked == "newest exposures":  # it reads in the order of an index, and stops at its limit
        assert "USE TEMP B-TREE FOR ORDER BY" not in plan
    else:
        # The observers' input of all nights is read, because a field's reference may be of any night.
        observer_input = r"SEARCH (night_log|forgetting|exposure_exclusion|user_change) USING (COVERING )?INDEX"
        assert all(
            re.search(rf"day_obs=|exposure=|rowid=|dec_deg>|target=|{observer_input}", step) for step in reads
        ), plan


@pytest.mark.parametrize("asked", TESTED_QUERIES)
def test_postgresql_reads_no_more_rows_than_a_night_has(postgresql, asked):
    plan = "\n".join(explain(postgresql, TESTED_QUERIES[asked], "EXPLAIN (ANALYZE, COSTS OFF)"))
    assert max(map(int, re.findall(r"(?:rows=|Removed by Filter: )(\d+)", plan))) <= N_EXPOSURES, plan


def test_the_list_of_trends_does_not_read_their_numbers(sqlite):
    plan = explain(sqlite, lambda store: TrendStore(store.engine).metrics("LSSTCam"), "EXPLAIN QUERY PLAN")
    assert ["COVERING INDEX" in step for step in plan if "trend_values" in step] == [True]
