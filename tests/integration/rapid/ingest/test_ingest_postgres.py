"""A repository whose registry is in PostgreSQL."""

import asyncio
import gc
import warnings

import psycopg
import pytest

from rapid.errors import ConfigurationError
from rapid.rubin.butler.repository import RepositorySettings, open_repository
from rapid.rubin.ingest.butler_writer import ButlerWriter
from tests.support.ingest.repository import CAMERA, RUN, SCIENCE_DETECTOR_NAMES, raws_in, write_raw
from tests.support.postgres import serve_postgres


@pytest.fixture(scope="module")
def database():
    with serve_postgres() as url:
        with psycopg.connect(url, autocommit=True) as connection:
            connection.execute("CREATE DATABASE without")
            connection.execute("CREATE EXTENSION btree_gist")
        yield url.replace("postgresql:", "postgresql+psycopg:")


async def test_raws_go_into_a_repository_in_postgresql_also_by_two_processes_at_once(database, stage) -> None:
    stage.repo = stage.repo.with_name("repo-in-postgres")
    settings = RepositorySettings(str(stage.repo), database=database, schema="rapid_raws")
    await asyncio.to_thread(lambda: open_repository(settings, CAMERA).close())
    writers = [ButlerWriter(CAMERA, lambda: open_repository(settings, CAMERA), run=RUN) for _ in range(2)]
    for number, writer in enumerate(writers):
        await stage.start(f"ingest.{number}", writer=writer)
    for name in SCIENCE_DETECTOR_NAMES[:30]:
        write_raw(stage.raws, 1, name)
    assert len(await stage.wait_for_announced(1, 30)) == 30

    def both_done() -> bool:
        return all(sum(process.ingester.counts.values()) == 30 for process in stage.processes)

    await stage.wait_until(both_done, "both processes have dealt with every raw")
    assert len(raws_in(stage.repo)) == 30
    assert all("set_aside" not in process.ingester.counts for process in stage.processes)


def test_a_database_without_the_extension_is_named(database, tmp_path) -> None:
    settings = RepositorySettings(str(tmp_path / "repo"), database=database.replace("/postgres?", "/without?"))
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # the Butler leaves a connection open that it cannot use
        with pytest.raises(ConfigurationError, match="btree_gist"):
            open_repository(settings, CAMERA)
        gc.collect()
    assert not (tmp_path / "repo/butler.yaml").exists()


def test_a_password_does_not_belong_in_the_repositorys_configuration(tmp_path) -> None:
    settings = RepositorySettings(str(tmp_path / "repo"), database="postgresql+psycopg://rapid:secret@host/db")
    with pytest.raises(ConfigurationError, match="PGPASSWORD") as caught:
        open_repository(settings, CAMERA)
    assert "secret" not in caught.value.message
