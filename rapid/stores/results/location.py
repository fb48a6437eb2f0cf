"""Tell whether a results store exists, without opening it or importing a database library."""

from pathlib import Path
from urllib.parse import unquote

from rapid.errors import ConfigurationError


def is_missing_database(url: str) -> bool:
    """Return whether a path or a URL names an SQLite file that does not exist. Opening it would create an empty one.

    Examples
    --------
    >>> [is_missing_database(url) for url in ("sqlite:////no/such.sqlite", "sqlite://", "postgresql://host/rapid")]
    [True, False, False]
    """
    scheme, separator, rest = url.partition("://")
    if separator and not scheme.startswith("sqlite"):
        return False
    file = rest.partition("?")[0].partition("/")[2].removeprefix("file:") if separator else url
    return file not in {"", ":memory:"} and not Path(file).exists() and not Path(unquote(file)).exists()


def check_database_exists(url: str) -> None:
    """Raise `ConfigurationError` if `is_missing_database`. Only the roles create a results store."""
    if is_missing_database(url):
        raise ConfigurationError("data", f"there is no results store at {url}; give --data, or RAPID_RESULTS_URL")
