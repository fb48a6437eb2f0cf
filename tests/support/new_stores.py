"""Create SQLite results stores by copying a migrated one, which takes a millisecond instead of a quarter second."""

import contextlib
import os
import tempfile
import threading
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import sqlalchemy as sa

from rapid.stores.results import engine as opened

_migrate = opened._migrate
_one_at_a_time = threading.Lock()


@contextlib.contextmanager
def copied_stores() -> Iterator[None]:
    """Make this process create new SQLite stores by copying. Its child processes migrate theirs as usual."""
    opened._migrate = copy_or_migrate
    yield
    opened._migrate = _migrate


@cache
def new_store() -> bytes:
    """Return the content of a freshly migrated store."""
    with tempfile.TemporaryDirectory(prefix="rapid-store-") as folder:
        path = Path(folder) / "first.sqlite"
        engine = sa.create_engine(f"sqlite:///{path}")
        sa.event.listen(engine, "connect", opened._configure_sqlite)
        _migrate(engine)
        engine.dispose()
        return path.read_bytes()


def copy_or_migrate(engine: sa.Engine, **options) -> None:
    """Copy the migrated store if the file does not exist yet, and then run the migrations."""
    path = Path(engine.url.database or ":memory:")
    with _one_at_a_time:  # tests open stores in threads, too
        if engine.dialect.name == "sqlite" and path.is_absolute() and not path.exists():
            new = path.with_name(f".{path.name}.{os.getpid()}")
            new.write_bytes(new_store())
            with contextlib.suppress(FileExistsError):  # another process was quicker
                os.link(new, path)
            new.unlink()
    _migrate(engine, **options)
