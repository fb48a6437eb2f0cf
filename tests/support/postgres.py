"""A real PostgreSQL server for tests: that of Debian or conda-forge, whichever the machine has."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil
import pytest

from rapid.job_queue.valkey import free_port
from rapid.stores.results.migrations import NEWEST_REVISION
from tests.support.waiting import TIMEOUT_S

USER = "postgres" if os.geteuid() == 0 else None
"""The server refuses to run as root."""


def find_programs() -> Path | None:
    """Return the folder with the server's programs, or None. Debian does not put them on the PATH."""
    if found := shutil.which("initdb"):
        return Path(found).resolve().parent
    versions = [path.parent for path in Path("/usr/lib/postgresql").glob("*/bin/initdb")]
    return max(versions, key=lambda path: int(path.parent.name), default=None)


@contextmanager
def serve_postgres(address: str = "") -> Iterator[str]:
    """Run a server and yield the URL of an empty database. With an address, it also serves that address's network."""
    programs = find_programs()
    if programs is None:
        pytest.skip("needs a PostgreSQL server: install Debian's package postgresql")

    def call(program: str, *arguments: str) -> None:
        # Output goes to a file, if anywhere: the server would keep a pipe open.
        command = [str(programs / program), *arguments]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_S, user=USER, cwd="/")

    # The path must be short, because it contains the server's socket.
    with tempfile.TemporaryDirectory(prefix="pg", ignore_cleanup_errors=True) as folder:
        if USER:
            shutil.chown(folder, USER)
            Path(folder).chmod(0o710)  # for roles of the chaos night, which keep only root's group
        data = f"{folder}/d"
        call("initdb", "-D", data, "-A", "trust", "-U", "rapid", "-E", "UTF8", "--no-sync")
        if address:
            Path(data, "pg_hba.conf").write_text("local all all trust\nhost all all all trust\n")
        # The data live for one test session: waiting for the disk would only cost time.
        options = f"-c listen_addresses='{address}' -c unix_socket_directories={folder} -c fsync=off"
        port = free_port()
        options += f" -c port={port}" if address else ""
        call("pg_ctl", "-D", data, "-l", f"{folder}/log", "-o", options, "-w", "-t", "90", "start")
        try:
            yield (
                f"postgresql://rapid@{address}:{port}/postgres"
                if address
                else f"postgresql://rapid@/postgres?host={folder}"
            )
        finally:
            call("pg_ctl", "-D", data, "-m", "immediate", "-w", "-t", "60", "stop")


def server_process(url: str) -> psutil.Process:
    """Return the main process of a server of `serve_postgres`."""
    return psutil.Process(int(Path(url.partition("host=")[2], "d/postmaster.pid").read_text().split()[0]))


@contextmanager
def frozen(url: str) -> Iterator[None]:
    """Freeze a server of `serve_postgres`: it keeps its connections, and answers nothing."""
    server = server_process(url)
    server.suspend()
    processes = [*server.children(), server]
    try:
        for process in processes:
            with suppress(psutil.NoSuchProcess):
                process.suspend()
        yield
    finally:
        for process in processes:
            with suppress(psutil.NoSuchProcess):
                process.resume()


def empty_database(url: str, *, has_tables: bool = False) -> None:
    """Empty a database.

    Parameters
    ----------
    has_tables
        Keep the tables if they are those of the newest migration, because creating them takes half a second.
    """
    import psycopg

    with psycopg.connect(url, autocommit=True) as connection:
        rows = connection.execute("SELECT tablename FROM pg_tables WHERE schemaname = 'public'").fetchall()
        tables = {name for (name,) in rows}
        if has_tables and "alembic_version" in tables:
            version = connection.execute("SELECT version_num FROM alembic_version").fetchone()
            if version == (NEWEST_REVISION,):
                names = tables - {"alembic_version"}
                # Small tables are emptied faster by DELETE than by TRUNCATE, which replaces all their files.
                statements = ["SET LOCAL session_replication_role = replica"]  # Foreign keys are not checked.
                statements += [f'DELETE FROM "{name}"' for name in names]  # noqa: S608 - our own tables
                statements += ["SELECT setval(oid, 1, false) FROM pg_class WHERE relkind = 'S'"]
                connection.execute(";".join(statements).encode())
                return
        # A schema is dropped in milliseconds; a database for each test would be copied file by file.
        connection.execute("DROP SCHEMA public CASCADE")
        connection.execute("CREATE SCHEMA public")
