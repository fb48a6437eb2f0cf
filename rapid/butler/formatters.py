"""The formatters, under the import path that a repository's ``butler.yaml`` and datastore records name."""

from rapid.outside.butler.formatters import CalibratedFormatter, FileFormatter, RawFormatter, TableFormatter

__all__ = ["CalibratedFormatter", "FileFormatter", "RawFormatter", "TableFormatter"]
