"""A real PgBouncer in transaction mode, Debian's package `pgbouncer`, in front of a PostgreSQL server."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import psycopg
import pytest
import sqlalchemy as sa

from rapid.job_queue.valkey import free_port
from tests.support.waiting import TIMEOUT_S, wait_until

POOL_SIZE = 3
"""The number of server connections. It is below that of the clients, so one client's transactions use several."""


@contextmanager
def serve_pgbouncer(
    postgres_url: str, address: str = "127.0.0.1", parameters: Mapping[str, str] | None = None
) -> Iterator[str]:
    """Run a pooler on an address, and yield the URL by which the server's database is reached through it."""
    program = shutil.which("pgbouncer", path=f"{os.environ.get('PATH', '')}:/usr/sbin")
    if program is None:
        pytest.skip("needs PgBouncer: apt-get install pgbouncer")
    server = sa.make_url(postgres_url)
    socket = str(server.query["host"])
    port = free_port()
    settings = {"pool_mode": "transaction", "default_pool_size": POOL_SIZE, **(parameters or {})}
    with tempfile.TemporaryDirectory(prefix="pgbouncer", ignore_cleanup_errors=True) as name:
        folder = Path(name)
        folder.chmod(0o755)
        config = folder / "pgbouncer.ini"
        config.write_text(
            "[databases]\n"
            f"{server.database} = host={socket} port={server.port or 5432} user={server.username}\n"
            "[pgbouncer]\n"
            f"listen_addr = {address}\nlisten_port = {port}\nunix_socket_dir =\n"
            "auth_type = any\n" + "".join(f"{name} = {value}\n" for name, value in settings.items())
        )
        # PgBouncer refuses to run as root, and only the server's user can enter the folder of its socket.
        user = Path(socket).stat().st_uid if os.geteuid() == 0 else None
        with (folder / "log").open("wb") as log:
            process = subprocess.Popen([program, str(config)], stdout=log, stderr=log, user=user)
        url = f"postgresql://{server.username}@{address}:{port}/{server.database}"
        try:
            wait_until(lambda: _answers(url))
            yield url
        finally:
            process.terminate()
            process.wait(TIMEOUT_S)


def _answers(url: str) -> bool:
    try:
        psycopg.connect(url, connect_timeout=5, prepare_threshold=None).close()
    except psycopg.OperationalError:
        return False
    return True
