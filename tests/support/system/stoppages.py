"""The rules and faults of the tests in which work stops."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import psycopg

from tests.support.postgres import frozen

STOPPAGE_RULES = {"system_down", "stopped_work", "stuck_jobs", "no_gather", "no_worker", "failing_service"}


@contextlib.contextmanager
def with_file(path: Path, text: str) -> Iterator[None]:
    path.write_text(text)
    yield
    path.unlink()


@contextlib.contextmanager
def failing_postgresql(url: str, fault: str) -> Iterator[None]:
    if fault == "hangs":
        with frozen(url):
            yield
        return
    # Sessions that were opened meanwhile stay read-only, like those with a former primary.
    begin, end = {
        "refuses": ("ALTER ROLE rapid NOLOGIN", "ALTER ROLE rapid LOGIN"),
        "read_only": ("ALTER ROLE rapid SET default_transaction_read_only = on", "ALTER ROLE rapid RESET ALL"),
    }[fault]
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute(begin)
        connection.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rapid' AND pid <> pg_backend_pid()"
        )
        yield
        connection.execute(end)
