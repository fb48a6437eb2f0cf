"""Put the results store of an earlier release where a test can open it, on either kind of database."""

import shutil
from pathlib import Path

import sqlalchemy as sa

from rapid.stores.results.engine import migrate_store
from rapid.stores.results.store import ResultsStore, open_results
from tests.compatibility.archives import unpack

VERSION_0_9, VERSION_0_10 = "ca0dc442", "3799aab7"


def open_migrated(url: str) -> ResultsStore:
    """Migrate a store and open it, as a role does."""
    migrate_store(url)
    return open_results(url)


def connect_directly(url: str) -> sa.Engine:
    """Return an engine that migrates nothing, and keeps no connection open."""
    url = url.replace("postgresql://", "postgresql+psycopg://") if "://" in url else f"sqlite:///{url}"
    return sa.create_engine(url, poolclass=sa.NullPool)


def load_archived_store(url: str, folder: str = VERSION_0_9) -> None:
    """Replace a database by that in a folder of an archive, such as ``ca0dc442/small``."""
    commit, _, subfolder = folder.partition("/")
    file, target = unpack(commit) / subfolder / "data/results.sqlite", connect_directly(url)
    if target.dialect.name == "sqlite":
        shutil.copyfile(file, target.url.database)
    else:
        _copy_to_postgresql(file, target)


def _copy_to_postgresql(file: Path, target: sa.Engine) -> None:
    metadata = sa.MetaData()

    @sa.event.listens_for(metadata, "column_reflect")
    def choose_type(_inspector, _table, column) -> None:
        generic = column["type"].as_generic()
        column["type"] = sa.BigInteger() if isinstance(generic, sa.Integer) else generic
        if isinstance(generic, sa.JSON):
            column["type"] = sa.JSON(none_as_null=True)

    source = sa.create_engine(f"sqlite:///file:{file}?immutable=1&uri=true", poolclass=sa.NullPool)
    with source.connect() as reader, target.begin() as writer:
        writer.exec_driver_sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        metadata.reflect(reader)
        metadata.create_all(writer)
        for table in metadata.tables.values():
            if rows := reader.execute(table.select()).mappings().all():
                writer.execute(table.insert(), list(map(dict, rows)))
            if rows and table.autoincrement_column is not None:
                key = table.autoincrement_column
                writer.execute(
                    sa.select(sa.func.setval(sa.func.pg_get_serial_sequence(table.name, key.name), sa.func.max(key)))
                )


def dump_tables(url: str) -> dict[str, list[str]]:
    """Return all rows of a database as sorted text, by table."""
    metadata = sa.MetaData()
    with connect_directly(url).connect() as connection:
        metadata.reflect(connection)
        return {name: sorted(map(repr, connection.execute(table.select()))) for name, table in metadata.tables.items()}
