"""Read tables of stars with magnitudes, as surveys and spreadsheets write them."""

import gzip
import math
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from astropy.table import Table
from astropy.units import Unit, UnitBase
from numpy.typing import NDArray

from payloads.astrometry.table_size import check_table_size
from rapid.base.text.site_tables import TableRow, read_table
from rapid.errors import ConfigurationError, NotFoundError

MAX_SPREADSHEET_BYTES = 64 * 1024**2
"""Maximum size of a text table that is parsed as a spreadsheet export. Larger ones are read by astropy, in less memory."""

MAX_FILE_BYTES = 8 * 1024**3
"""Maximum size of a table of any kind, which is enough for a hundred million stars."""

BRIGHTEST_MAG, FAINTEST_MAG = -5.0, 40.0
"""Numbers outside of this range mean that a magnitude was not measured."""

MISSING_MAGNITUDE_TEXTS = frozenset({"", "nan", "na", "n/a", "#n/a", "null", "none", "-", "--", "---"})
"""Texts that stand for a missing magnitude."""

_DEG_PER_UNIT = {
    **dict.fromkeys(("deg", "degree", "degrees"), 1.0),
    **dict.fromkeys(("h", "hour", "hours", "hourangle"), 15.0),
    **dict.fromkeys(("rad", "radians"), math.degrees(1.0)),
    "arcsec": 1 / 3600,
    "mas": 1 / 3.6e6,
}
_MAG_PER_UNIT = {**dict.fromkeys(("mag", "mag(ab)", "abmag", "magnitude"), 1.0), "mmag": 1e-3}
_UNIT_PATTERN = re.compile(r"-|[\[(]?[A-Za-z][A-Za-z:()/ ]*[\])]?")
_TOTAL_ROW_PATTERN = re.compile(r"(grand )?total:?|sum:?|average:?|mean:?", re.IGNORECASE)
_SEPARATOR_LINE_PATTERN = re.compile(r"-{2,}|={2,}")


@dataclass(frozen=True)
class StarTable:
    """Stars of a table; arrays of shape (n,), float64. A magnitude that was not measured is NaN."""

    ra_deg: NDArray[np.float64]
    dec_deg: NDArray[np.float64]
    magnitudes: dict[str, NDArray[np.float64]]


def read_stars(path: Path, *, ra: str, dec: str, magnitudes: Mapping[str, str]) -> StarTable:
    """Return the stars of a table: FITS, VOTable, ECSV, CSV or TSV, gzipped or not. Units of columns are converted.

    Parameters
    ----------
    ra, dec
        Columns of the position [deg].
    magnitudes
        Columns of the magnitudes, by band.

    Raises
    ------
    NotFoundError
        Raised if there is no such file.
    ConfigurationError
        Raised if it cannot be read, lacks a column, or has text in a numeric column.
    """
    if not path.is_file():
        raise NotFoundError("table", path)
    columns = (ra, dec, *magnitudes.values())
    columns_read = _read(path, {ra: False, dec: False} | dict.fromkeys(magnitudes.values(), True))
    missing = [column for column in columns if column not in columns_read.colnames]
    if missing:
        raise ConfigurationError("columns", f"{path} has no {missing[0]}; it has {', '.join(columns_read.colnames)}")

    def values(column: str) -> NDArray[np.float64]:
        factor = _unit_factor(path, column, columns_read[column].unit, is_angle=column in {ra, dec})
        try:
            return factor * np.asarray(np.ma.filled(np.ma.asarray(columns_read[column]).astype(np.float64), np.nan))
        except ValueError as error:
            raise ConfigurationError(column, f"{path}: {error}") from error

    by_band = {band: values(column) for band, column in magnitudes.items()}
    for band_magnitudes in by_band.values():
        # Catalogues write -99, 99.99 or 999 for missing values.
        band_magnitudes[~((band_magnitudes > BRIGHTEST_MAG) & (band_magnitudes < FAINTEST_MAG))] = np.nan
    return StarTable(values(ra), values(dec), by_band)


def _read(path: Path, columns: Mapping[str, bool]) -> Table:
    """Read a table. `columns` maps each column to whether its values may be missing."""
    try:
        suffix = Path(path.name.lower().removesuffix(".gz")).suffix
        is_text = suffix in {".csv", ".tsv", ".txt", ".dat"}
        if is_text and _is_within_size_limit(path, MAX_SPREADSHEET_BYTES) and not _is_ecsv(path):
            rows = read_table(path, columns=columns, field="table", max_bytes=MAX_SPREADSHEET_BYTES)
            overlong_row = next((row for row in rows if row.has_extra_cells), None)
            if overlong_row is not None:
                raise ConfigurationError(
                    "table", f"{path} line {overlong_row.line}: has more cells than there are columns"
                )
            if total_row := next((row for row in rows if _TOTAL_ROW_PATTERN.fullmatch(next(iter(row.values())))), None):
                raise ConfigurationError("table", f"{path} line {total_row.line}: is a total, not a star; delete it")
            units = _find_units_row(rows, columns)
            rows = [
                row
                for row in rows
                if row is not units and not all(_SEPARATOR_LINE_PATTERN.fullmatch(cell) for cell in row.values())
            ]
            if not rows:
                raise ConfigurationError("table", f"{path} has no data rows below the header row")
            table = Table(
                {
                    name: _parse_column(rows, name, path, allow_missing=is_optional)
                    for name, is_optional in columns.items()
                }
            )
            for name, unit in units.items() if units else ():
                if name in columns and unit.strip("-"):
                    table[name].unit = Unit(unit.strip("[]()"), parse_strict="silent")
            return table
        check_table_size(path, MAX_FILE_BYTES)
        if is_text:
            options = {} if _is_ecsv(path) else {"comment": "#", "delimiter": "\t" if suffix == ".tsv" else ","}
            return Table.read(path, format="ascii.csv" if options else "ascii.ecsv", **options)
        return Table.read(path)
    except ConfigurationError:
        raise
    except Exception as error:
        # astropy raises many kinds of errors; for the user the table cannot be read.
        reason = str(error).partition("\n")[0]
        raise ConfigurationError(
            "table", f"{path} cannot be read as FITS, VOTable, ECSV, CSV or TSV: {reason}"
        ) from error


def _is_within_size_limit(path: Path, max_bytes: int) -> bool:
    try:
        check_table_size(path, max_bytes)
    except ValueError:
        return False
    return True


def _is_ecsv(path: Path) -> bool:
    """Return whether a text table has the header of ECSV, as Gaia's ``.csv.gz`` files have."""
    with (gzip.open if path.suffix.lower() == ".gz" else open)(path, "rb") as file:
        return bytes(file.read(7)) == b"# %ECSV"


def _find_units_row(rows: Sequence[TableRow], columns: Mapping[str, bool]) -> TableRow | None:
    """Return the row of units below the names, which VizieR writes; None if the first row is a star."""
    cells = [rows[0][name] for name in columns if name in rows[0]]
    is_units = len(cells) > 1 and all(_UNIT_PATTERN.fullmatch(cell) for cell in cells)
    return rows[0] if is_units else None


def _unit_factor(path: Path, column: str, unit: UnitBase | None, *, is_angle: bool) -> float:
    """Return the factor from a column's unit to degrees or magnitudes; 1 for a column without a unit."""
    factors = _DEG_PER_UNIT if is_angle else _MAG_PER_UNIT
    name = "" if unit is None else str(unit).lower()
    if name and name not in factors:
        raise ConfigurationError(column, f"{path}: its unit is {unit}, but it must be one of {', '.join(factors)}")
    return factors.get(name, 1.0)


def _parse_column(rows: Sequence[TableRow], column: str, path: Path, *, allow_missing: bool) -> list[float]:
    """Return the numbers of a column, with NaN for missing ones."""
    if not any(column in row for row in rows):
        raise ConfigurationError("columns", f"{path} has no {column}; it has {', '.join(rows[0])}")
    numbers = []
    for row in rows:
        text = row.get(column, "")
        try:
            number = math.nan if allow_missing and text.strip().lower() in MISSING_MAGNITUDE_TEXTS else float(text)
            if not (allow_missing or math.isfinite(number)):
                raise ValueError
        except ValueError:
            message = f"{text[:40]!r} is not a number" if text else "is missing"
            message += "" if allow_missing else "; write positions in decimal degrees"
            raise ConfigurationError(column, f"{path} line {row.line}: {message}") from None
        numbers.append(number)
    return numbers
