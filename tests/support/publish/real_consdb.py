"""The real ConsDB server (lsst-dm/consdb, 87b5eeb), unmodified, with lsst/sdm_schemas (bbb8cfd) in a PostgreSQL.

tests/README.md lists the checkouts and the Python that these variables name.
"""

import json
import os
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg

from rapid.definitions.consdb_columns import ccd_id
from rapid.job_queue.valkey import free_port
from tests.support.postgres import serve_postgres
from tests.support.waiting import TIMEOUT_S

CONSDB, SCHEMAS, PYTHON = "CONSDB_CHECKOUT", "SDM_SCHEMAS_CHECKOUT", "CONSDB_PYTHON"
INSTRUMENTS = ("latiss", "lsstcam", "lsstcomcam")
START_S = 600.0


def find_skip_reason() -> str | None:
    """Return the reason why the server cannot run here, or None if it can."""
    for name in (CONSDB, SCHEMAS, PYTHON):
        if not Path(os.environ.get(name, "/nowhere")).exists():
            return f"{name} names nothing: see tests/README.md"
    return None


def insert(connection: psycopg.Connection, table: str, columns: str, rows: list[tuple[Any, ...]]) -> None:
    """Insert rows into a table."""
    places = ", ".join(["%s"] * len(rows[0]))
    with connection.cursor() as cursor:
        cursor.executemany(f"INSERT INTO {table} ({columns}) VALUES ({places})".encode(), rows)  # noqa: S608 - our own words


@dataclass(frozen=True)
class RealConsDB:
    """The addresses of the server and its database."""

    url: str
    database: str

    def register(self, camera: str, exposure: int, image_type: str, detectors: Iterable[int]) -> None:
        """Announce an exposure as the observatory's header service does."""
        schema, day_obs, seq_num = f"cdb_{camera.lower()}", exposure // 100_000, exposure % 100_000
        with psycopg.connect(self.database) as connection:
            fields = (exposure, f"X_O_{day_obs}_{seq_num:06d}", "O", day_obs, seq_num, image_type)
            columns = "exposure_id, exposure_name, controller, day_obs, seq_num, img_type"
            insert(connection, f"{schema}.exposure", columns, [fields])
            columns = "ccdexposure_id, exposure_id, day_obs, seq_num, detector"
            chips = [(ccd_id(camera, exposure, number), exposure, day_obs, seq_num, number) for number in detectors]
            insert(connection, f"{schema}.ccdexposure", columns, chips)

    def rows(self, camera: str, table: str) -> list[dict[str, Any]]:
        """Return the rows of a table, without null values."""
        with psycopg.connect(self.database) as connection:
            cursor = connection.execute(f"SELECT * FROM cdb_{camera.lower()}.{table}".encode())  # noqa: S608 - our own words
            names = [column.name for column in cursor.description or ()]
            return [
                {name: value for name, value in zip(names, row, strict=True) if value is not None} for row in cursor
            ]

    def complaints(self, camera: str, day_obs: int) -> list[str]:
        """Return what the server's own check finds wrong in a night."""
        url = f"{self.url}/table_consistency/{camera.lower()}/{day_obs}"
        with urllib.request.urlopen(url, timeout=TIMEOUT_S) as answer:  # noqa: S310 - our own server
            return [f"{problem['rule']} {problem['seq_num']}: {problem['detail']}" for problem in json.load(answer)]


@contextmanager
def serve_real_consdb(
    log: Path, host: str = "127.0.0.1", renamed: dict[str, str] | None = None
) -> Iterator[RealConsDB]:
    """Run the server on an empty database with the schemas of all instruments, and perhaps renamed columns of CCDs."""
    python = Path(os.environ[PYTHON])
    with serve_postgres() as database:
        engine = database.replace("postgresql://", "postgresql+psycopg2://")

        def create_schema(name: str) -> None:
            schema = Path(os.environ[SCHEMAS]) / "yml" / f"cdb_{name}.yaml"
            # It connects only to a server with a host's name, but prints what it would do.
            words = [python.parent / "felis", "create", "--engine-url", engine, "--dry-run", schema]
            done = subprocess.run(words, check=True, capture_output=True, timeout=300)
            with psycopg.connect(database) as connection:
                connection.execute(f"CREATE SCHEMA cdb_{name};".encode() + done.stdout)

        with ThreadPoolExecutor() as threads:
            list(threads.map(create_schema, INSTRUMENTS))
        with psycopg.connect(database) as connection:
            for old, new in (renamed or {}).items():
                connection.execute(f"ALTER TABLE cdb_lsstcam.ccdvisit1_quicklook RENAME {old} TO {new}".encode())
        port = free_port()
        environment = os.environ | {
            "POSTGRES_URL": engine,
            "PYTHONPATH": str(Path(os.environ[CONSDB]) / "python"),
        }
        words = [str(python), "-m", "uvicorn", "lsst.consdb.pqserver:app", "--host", host, "--port", str(port)]
        with log.open("wb") as output, subprocess.Popen(words, env=environment, stdout=output, stderr=output) as server:
            try:
                wait_until_it_answers(f"http://{host}:{port}/consdb/schema", server, log)
                yield RealConsDB(f"http://{host}:{port}/consdb", database)
            finally:
                server.terminate()


def wait_until_it_answers(url: str, server: "subprocess.Popen[bytes]", log: Path) -> None:
    """Wait until a server answers; fail with its log if it ends."""
    for _ in range(int(START_S / 0.2)):
        try:
            with urllib.request.urlopen(url, timeout=START_S):  # noqa: S310 - our own server
                return
        except urllib.error.URLError:
            try:
                server.wait(0.2)
            except subprocess.TimeoutExpired:
                continue
            raise AssertionError(log.read_text()[-3000:]) from None
    raise AssertionError(f"no answer within {START_S:.0f} s: {log.read_text()[-3000:]}")
