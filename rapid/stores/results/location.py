"""Tell whether a results store exists and can be written, without importing SQLAlchemy."""

import contextlib
import os
import shutil
from pathlib import Path
from urllib.parse import unquote

from rapid.errors import ConfigurationError, StoreError


def is_missing_database(url: str) -> bool:
    """Return whether a path or a URL names an SQLite file that does not exist. Opening it would create an empty one.

    Examples
    --------
    >>> [is_missing_database(url) for url in ("sqlite:////no/such.sqlite", "sqlite://", "postgresql://host/rapid")]
    [True, False, False]
    """
    file = _name_file(url)
    return file is not None and not Path(file).exists() and not Path(unquote(file)).exists()


def _name_file(url: str) -> str | None:
    scheme, separator, rest = url.partition("://")
    if separator and not scheme.startswith("sqlite"):
        return None
    file = rest.partition("?")[0].partition("/")[2].removeprefix("file:") if separator else url
    return None if file in {"", ":memory:"} else file


def find_database(url: str) -> Path | None:
    """Return the SQLite file of a path or URL; None if it names no file that exists."""
    name = _name_file(url)
    return Path(name).absolute() if name is not None and Path(name).exists() else None


def find_read_only_database(url: str) -> Path | None:
    """Return the SQLite file of a path or URL if this user cannot write to it; otherwise None."""
    if (file := find_database(url)) is None:
        return None
    is_writable = os.access(file, os.W_OK) and os.access(file.parent, os.W_OK) and "mode=ro" not in url
    return None if is_writable else file


def copy_database(file: Path, folder: Path) -> Path:
    """Copy an SQLite database into a folder, and return the copy; raises `StoreError`."""
    import sqlite3

    copy = folder / file.name
    try:
        if Path(f"{file}-shm").exists():  # Another user's system may be writing.
            with (
                contextlib.closing(sqlite3.connect(f"{file.as_uri()}?mode=ro", uri=True)) as source,
                contextlib.closing(sqlite3.connect(copy)) as target,
            ):
                source.backup(target)
        else:  # SQLite could not open it without creating that file.
            shutil.copyfile(file, copy)
            with contextlib.suppress(FileNotFoundError):
                shutil.copyfile(f"{file}-wal", f"{copy}-wal")
    except (OSError, sqlite3.Error) as error:
        raise StoreError(f"cannot copy the results store {file} to {folder}: {error}") from error
    return copy


def check_database_exists(url: str) -> None:
    """Raise `ConfigurationError` if `is_missing_database`. Only the roles create a results store."""
    if is_missing_database(url):
        raise ConfigurationError("data", f"there is no results store at {url}; give --data, or RAPID_RESULTS_URL")
