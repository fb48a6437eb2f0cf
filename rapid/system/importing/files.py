"""Read tables from CSV, ECSV and Parquet files. The format is recognised by the contents."""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, Protocol

import yaml

from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.site_files import read_text
from rapid.base.text.site_tables import read_table
from rapid.errors import ConfigurationError

MAX_TEXT_BYTES = 1 << 30
"""Maximum size of a CSV or ECSV file, which is read as a whole."""
PARQUET_SUFFIXES = (".parquet", ".parq", ".pq")
TABLE_SUFFIXES = (".csv", ".tsv", ".ecsv", *PARQUET_SUFFIXES)
"""The files that are read in a folder. They may also be gzipped."""
PARQUET_BATCH_ROWS = 8192
TIME_SCALE = "TIMESYS"
"""The entry in the metadata of a table that has the scale of all its times."""

Rows = Iterable[tuple[str, Mapping[str, object]]]
"""The cells of each row by column, after its place in the table, such as ``line 12``."""


class Table(NamedTuple):
    """A table with its name for messages. ``read`` returns rows that have at least the columns that it is given.

    ``units`` has the units and time scales that are declared apart from the names, by column or under `TIME_SCALE`.
    """

    name: str
    columns: Sequence[str]
    read: Callable[[Sequence[str]], Rows]
    units: Mapping[str, str] = {}


class TableService(Protocol):
    """A server with the tables of one camera's past nights. It raises `StoreError` if it gives no usable answer."""

    camera: str

    def list_nights(self, first: int, last: int) -> list[int]:
        """Return the nights with exposures in a range, oldest first."""
        ...

    def open_night(self, day_obs: int) -> Iterator[Table]:
        """Yield the tables of a night."""
        ...


def list_table_files(paths: Iterable[Path], warn: Callable[[str], None]) -> list[Path]:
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
            visible = [file for file in sorted(path.rglob("[!.]*")) if file.is_file()]
            found = [file for file in visible if file.name.lower().removesuffix(".gz").endswith(TABLE_SUFFIXES)]
            if others := sorted({*visible} - {*found}):
                warn(f"{path}: skipped for not being named like a table: {others[0].name}, of {len(others)} in all")
        if not found:
            raise ConfigurationError(str(path), "has no CSV, ECSV or Parquet file")
        files += found
    return drop_repeats(files)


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
    expected_header = "two known columns; name them with --column QUANTITY=COLUMN"
    rows = read_table(path, columns=known_columns, max_bytes=MAX_TEXT_BYTES, expected_header=expected_header)
    columns = drop_repeats(column for row in rows for column in row)
    # A row of data has a number, at least in its id or its time.
    has_units = len(rows) > 1 and not any(re.match(r"[-+.]?\d|\w+_\d{8}_", cell) for cell in rows[0].values())
    units = {name: re.sub(r"^[\[(](.*)[\])]$", r"\1", unit) for name, unit in rows.pop(0).items()} if has_units else {}
    return Table(str(path), columns, lambda _: ((f"line {row.line}", row) for row in rows), units)


def _open_ecsv(path: Path, text: str) -> Table:
    from astropy.table import Table as AstropyTable
    from astropy.time import Time

    lines = {number: line for number, line in enumerate(re.split(r"\r\n?|\n", text), 1) if line.strip()}
    try:
        table = AstropyTable.read(list(lines.values()), format="ascii.ecsv")
    except Exception as error:  # noqa: BLE001 - astropy raises many kinds of errors for a damaged header
        raise ConfigurationError(str(path), f"is not valid ECSV: {str(error).partition(chr(10))[0]}") from None
    numbers = [number for number, line in lines.items() if not line.lstrip().startswith("#")][1:]
    if len(numbers) != len(table):
        number = next((number for number in numbers if lines[number].count('"') % 2), max(lines))
        raise ConfigurationError(str(path), f"line {number} has a quotation mark that it does not close")
    times = {name: column for name, column in table.columns.items() if isinstance(column, Time)}
    units = {name: str(getattr(column, "unit", None) or "") for name, column in table.columns.items()}
    units |= {name: time.scale for name, time in times.items()} | {TIME_SCALE: str(table.meta.get(TIME_SCALE, ""))}

    def read(columns: Sequence[str]) -> Rows:
        plain = (times[name].isot if name in times else getattr(table[name], "value", table[name]) for name in columns)
        rows = (dict(zip(columns, row, strict=True)) for row in zip(*(cells.tolist() for cells in plain), strict=True))
        return ((f"line {number}", row) for number, row in zip(numbers, rows, strict=True))

    return Table(str(path), table.colnames, read, units)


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
        schema = parquet.read_schema(path)
        # Astropy keeps the units in the table's metadata, and other programs in that of each field.
        described = yaml.load((schema.metadata or {}).get(b"table_meta_yaml", "{}"), yaml.BaseLoader)  # noqa: S506 - it makes only texts
        units = {field.name: (field.metadata or {}).get(b"unit", b"").decode() for field in schema}
        units |= {column["name"]: column["unit"] for column in described.get("datatype", ()) if "unit" in column}
    except (pa.ArrowException, OSError, yaml.YAMLError, ValueError) as error:
        raise ConfigurationError(str(path), f"is damaged: {error}") from None
    return Table(
        str(path),
        schema.names,
        lambda columns: ((f"row {n}", row) for n, row in enumerate(read_rows(columns), 1)),
        units,
    )
