"""Import the Butler (``lsst.daf.butler``) at its first use: the import takes seconds, and not every site has it."""

from typing import Any

from rapid.errors import ConfigurationError
from rapid.stores.results.engine import limit_postgresql_waits

INSTALL_COMMAND = "pip install '.[butler]'"
MIN_WEEKLY_RELEASE = "w_2025_40"
"""The oldest weekly release of the Science Pipelines that the tests run with."""

_REQUIRED_METHODS = ("query_datasets", "query_dimension_records", "get_many_uris", "collections", "get_dataset_type")


def daf_butler() -> Any:
    """Return the package ``lsst.daf.butler``.

    Raises
    ------
    ConfigurationError
        Raised if it is not installed or too old; the message says what to install.
    """
    try:
        import lsst.daf.butler
    except ImportError as error:
        raise ConfigurationError("butler", f"needs the package lsst-daf-butler ({INSTALL_COMMAND}): {error}") from error
    missing_methods = [name for name in _REQUIRED_METHODS if not hasattr(lsst.daf.butler.Butler, name)]
    if missing_methods or not hasattr(lsst.daf.butler, "FormatterV2"):
        raise ConfigurationError(
            "butler",
            f"the installed lsst-daf-butler is too old: the Science Pipelines {MIN_WEEKLY_RELEASE} or newer are needed",
        )
    limit_postgresql_waits()  # set timeouts globally, because a Butler creates its own SQLAlchemy engine
    return lsst.daf.butler


def close_butler(butler: Any) -> None:
    """Close the connections of a Butler. Versions of 2025 have no ``close``; they close them on garbage collection."""
    getattr(butler, "close", lambda: None)()
