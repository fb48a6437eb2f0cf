"""Read tables from CSV, ECSV and Parquet files. The format is recognised by the contents."""

import csv
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from rapid.base.text.site_files import read_table, read_text
from rapid.errors import ConfigurationError

MAX_TEXT_BYTES = 1 << 30
"""Maximum size of a CSV or ECSV file, which is read as a whole."""
TABLE_SUFFIXES = (".csv", ".tsv", ".ecsv", ".parquet", ".parq", ".pq")
"""The files that are read in a folder. They may also be gzipped."""
PARQUET_BATCH_ROWS = 8192

Rows = Iterable[tuple[str, Mapping[str, object]]]
"""The cells of each row by column, after its place in the table, such as ``line 12``."""


class Table(NamedTuple):
    """A table with its name for messages. ``read`` returns rows that have at least the columns that it is given."""

    name: str
    columns: Sequence[str]
    read: Callable[[Sequence[str]], Rows]


def list_table_files(paths: Iterable[Path]) -> list[Path]:
    """Return the files, with each folder replaced by the tables in it and below it.

    Raises
    ------
    ConfigurationError
        Raised for a folder without tables.
    """
    files = []
    for path in paths:
        found = [path]
        if path.is_dir():
            visible = (file for file in sorted(path.rglob("[!.]*")) if file.is_file())
            found = [file for file in visible if file.name.lower().removesuffix(".gz").endswith(TABLE_SUFFIXES)]
        if not found:
            raise ConfigurationError(str(path), "has no CSV, ECSV or Parquet file")
        files += found
    return list(dict.fromkeys(files))


def open_table(path: Path, *, known_columns: Collection[str]) -> Table:
    """Return the table in a file. The header of a CSV file is the first line with two of the ``known_columns``.

    Raises
    ------
    ConfigurationError
        Raised if the file cannot be read as a table.
    """
    try:
        with path.open("rb") as file:
            signature = file.read(4)
    except OSError as error:
        raise ConfigurationError(str(path), f"cannot be read: {error.strerror}") from None
    if signature == b"PAR1":
        return _open_parquet(path)
    if signature == b"PK\x03\x04":
        raise ConfigurationError(str(path), "is a workbook or a ZIP archive; save the table as CSV")
    if (text := read_text(path, max_bytes=MAX_TEXT_BYTES)).lstrip().startswith("# %ECSV"):
        return _open_ecsv(path, text)
    return _open_csv(path, known_columns)


def _open_csv(path: Path, known_columns: Collection[str]) -> Table:
    try:
        rows = read_table(path, columns=known_columns, max_bytes=MAX_TEXT_BYTES)
    except ConfigurationError as error:
        if not error.reason.startswith("has no header row"):
            raise
        # The list of all known columns is too long for a message.
        reason = "has no header row with two known columns; name them with --column QUANTITY=COLUMN"
        raise ConfigurationError(str(path), reason) from None
    columns = list(dict.fromkeys(column for row in rows for column in row))
    if row := next((row for row in rows if row.has_extra_cells), None):
        raise ConfigurationError(str(path), f"line {row.line} has more cells than the header row")
    return Table(str(path), columns, lambda _: ((f"line {row.line}", row) for row in rows))


def _open_ecsv(path: Path, text: str) -> Table:
    from astropy.table import Table as AstropyTable
    from astropy.time import Time

    try:
        table = AstropyTable.read([line for line in text.splitlines() if line.strip()], format="ascii.ecsv")
    except (ValueError, TypeError, KeyError, csv.Error) as error:
        raise ConfigurationError(str(path), f"is not valid ECSV: {str(error).partition(chr(10))[0]}") from None

    def read(columns: Sequence[str]) -> Rows:
        cells = [(table[name].isot if isinstance(table[name], Time) else table[name]).tolist() for name in columns]
        rows = (dict(zip(columns, row, strict=True)) for row in zip(*cells, strict=True))
        return ((f"row {number}", row) for number, row in enumerate(rows, 1))

    return Table(str(path), table.colnames, read)


def _open_parquet(path: Path) -> Table:
    try:
        import pyarrow as pa
        from pyarrow import parquet
    except ImportError:
        raise ConfigurationError(str(path), "is a Parquet file, which needs: pip install pyarrow") from None

    def read_rows(columns: Sequence[str]) -> Iterator[Mapping[str, object]]:
        try:
            with parquet.ParquetFile(path) as file:
                for batch in file.iter_batches(PARQUET_BATCH_ROWS, columns=list(columns), use_threads=False):
                    # Python's times have no nanoseconds.
                    fields = [
                        field.with_type(pa.timestamp("us", field.type.tz))
                        if pa.types.is_timestamp(field.type)
                        else field
                        for field in batch.schema
                    ]
                    yield from batch.cast(pa.schema(fields), safe=False).to_pylist()
        except (pa.ArrowException, OSError) as error:
            raise ConfigurationError(str(path), f"is damaged: {error}") from None

    try:
        names = parquet.read_schema(path).names
    except (pa.ArrowException, OSError) as error:
        raise ConfigurationError(str(path), f"is damaged: {error}") from None
    return Table(str(path), names, lambda columns: ((f"row {n}", row) for n, row in enumerate(read_rows(columns), 1)))
