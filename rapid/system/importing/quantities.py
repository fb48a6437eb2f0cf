"""The quantities that can be imported, the columns in which they are looked for, and how their cells are read.

The name of a quantity includes its unit. Besides those in `QUANTITIES`, every listed metric is one.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime, timedelta, tzinfo
from decimal import Decimal, InvalidOperation
from functools import partial
from itertools import islice
from typing import Any, NamedTuple

from payloads.measured import as_finite_float
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.known_names import suggest_names
from rapid.base.text.site_tables import normalize_column, split_unit
from rapid.definitions.consdb_columns import RENAMED_COLUMNS, ZERO_POINTS_PER_SECOND, load_columns
from rapid.definitions.exposure.header_values import mjd_to_datetime, parse_iso_datetime
from rapid.definitions.exposure.identifier_parsing import parse_day, parse_exposure_name
from rapid.definitions.exposure.times import tai_offset_s
from rapid.definitions.metrics import metric_catalogue, metric_table
from rapid.errors import ConfigurationError
from rapid.system.importing.account import RowAccount
from rapid.system.importing.files import TIME_SCALE, Table
from rapid.system.importing.units import ZONE_OFFSETS_H, find_factor, find_time_scale, spell_unit

Values = dict[str, Any]
"""The values of one row by quantity, without those that are missing."""

NULL_TEXTS = frozenset(
    {"", "null", "none", "nan", "nat", "na", "n/a", "#n/a", "<na>", "-", "--", "\u2013", "\u2014", "\\n"}
)
"""How databases, data frames and people write a missing value, in lower case."""

JULIAN_DATE_AT_MJD_ZERO = 2_400_000.5
TIME_ZERO = datetime(1970, 1, 1)  # noqa: DTZ001 - it is in TAI
"""The values of times are seconds since this moment."""

_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_DAY_FIRST_DATE = re.compile(
    rf"(?P<day>\d\d?)(\.(?P<month>\d\d?)\.|[ -](?P<name>{'|'.join(_MONTHS)})[a-z]*[ -])(?P<year>\d{{4}})",
    re.IGNORECASE | re.ASCII,
)
"""21.11.2026 or 21 Nov 2026."""
_SLASHED_DATE = re.compile(r"(\d\d?)/(\d\d?)/(\d{4})")
"""A date whose day may come first or second."""
_SCALE_AFTER_TIME = re.compile(
    rf"(?<=[\d ])((?:UTC?|GMT)(?: ?[-+] ?[\d:]+)?|TAI|TT|TDB|GPS|{'|'.join(ZONE_OFFSETS_H)})$", re.IGNORECASE
)
_ZONE_AFTER_TIME = re.compile(r":[\d.,]+ ?(Z|[-+]\d\d(:?\d\d)?)$")
_HALF_DAY_TIME = re.compile(r"(\d\d?)(:[\d:.]+)\s?([ap])\.?m\.?$", re.IGNORECASE)
_NAME_WITH_SCALE = re.compile(r"\b(utc?|gmt|tai|[mhb]?jd)\b|^obs start$|^exp midpt$", re.IGNORECASE)
_UNIT_IN_NAME = re.compile(r"[_ ](ms|min|minutes|arcsec|arcmin|px|rad|utc|tai)$", re.IGNORECASE)
_NUMBER_AND_UNIT = re.compile(r"([-+]?(?:\d*\.\d+|\d+,\d\d?|\d+))\s?(\D{1,20})")
_GROUPED_INTEGER = re.compile(r"\d{1,3}([,. ]\d{3}){2,}")


def read_number(cell: object) -> float | None:
    """Return a cell as a number; None if it is not finite."""
    try:
        number = float(cell)  # type: ignore[arg-type]  # any other type is caught
    except (TypeError, ValueError):
        raise ValueError("is not a number") from None
    return as_finite_float(number)


def read_integer(cell: object) -> int:
    """Return a cell as a whole number, unless a spreadsheet has rounded it.

    Examples
    --------
    >>> read_integer("2026021800036.0"), read_integer("2.026021800036E+12")
    (2026021800036, 2026021800036)
    >>> read_integer("2.02602E+12")
    Traceback (most recent call last):
    ValueError: has lost its last digits; save the column as whole numbers
    """
    if isinstance(cell, int):
        return cell
    try:
        number = Decimal(re.sub(r"\D", "", str(cell)) if _GROUPED_INTEGER.fullmatch(str(cell)) else str(cell))
    except InvalidOperation:
        raise ValueError("is not a whole number") from None
    if not number.is_finite() or number.adjusted() > 20 or number != number.to_integral_value():
        raise ValueError("is not a whole number")
    if int(number.as_tuple().exponent) > 0 or (isinstance(cell, float) and abs(cell) > 2**53):
        raise ValueError("has lost its last digits; save the column as whole numbers")
    return int(number)


def read_visit(cell: object) -> int:
    """Return the id of a visit from the id itself or from the exposure's name."""
    if isinstance(cell, str) and (exposure_id := parse_exposure_name(cell)):
        return exposure_id
    return read_integer(cell)


def _read_day(cell: object) -> int:
    try:
        return parse_day(str(cell).removesuffix(".0"))
    except ValueError:
        raise ValueError("is not a day such as 20261120") from None


def _read_time(cell: object, scale: tuple[str, tzinfo]) -> float | None:
    """Return a date or a Julian date in seconds of TAI. A scale or a zone in the cell replaces that of its column."""
    text = str(cell).strip()
    if (match := _SCALE_AFTER_TIME.search(text)) and (own_scale := find_time_scale(match[1])):
        text, scale = text[: match.start()].strip(), own_scale
    elif _ZONE_AFTER_TIME.search(text):
        scale = "UTC", UTC
    if match := _HALF_DAY_TIME.search(text):
        text = f"{text[: match.start()]}{int(match[1]) % 12 + 12 * (match[3] in 'pP'):02d}{match[2]}"
    if match := _DAY_FIRST_DATE.match(text):
        month = match["month"] or _MONTHS.index(match["name"].lower()) + 1
        text = f"{match['year']}-{int(month):02d}-{int(match['day']):02d}{text[match.end() :]}"
    elif match := _SLASHED_DATE.match(text):
        month, day = sorted(map(int, match.group(1, 2)))
        if month < day <= 12:
            raise ValueError("may have the day or the month first; save the dates as 2026-11-21 03:00:00")
        text = f"{match[3]}-{month:02d}-{day:02d}{text[match.end() :]}"
    if ":" in text:
        moment = parse_iso_datetime(text)
    elif re.fullmatch(r"[\d.]+([eE]\+?\d+)?|-?inf", text):
        if (days := read_number(text)) is None:
            return None
        moment = mjd_to_datetime(days - JULIAN_DATE_AT_MJD_ZERO * (days > JULIAN_DATE_AT_MJD_ZERO))
    else:
        moment = None
    if moment is None:
        raise ValueError("is not a time such as 2026-11-21T03:00:00, or a Julian date")
    moment -= scale[1].utcoffset(moment) or timedelta()
    return round((moment - TIME_ZERO).total_seconds() + tai_offset_s(scale[0], moment), 3)


def _read_text(cell: object) -> str:
    return cell.decode(errors="replace") if isinstance(cell, bytes) else str(cell).strip()


def _read_flag(cell: object) -> bool:
    text = str(cell).lower().removesuffix(".0")
    if text not in {"true", "t", "yes", "y", "1", "false", "f", "no", "n", "0"}:
        raise ValueError("is neither true nor false")
    return text in {"true", "t", "yes", "y", "1"}


def _make_range_reader(low: float, high: float) -> Callable[[object], float | None]:
    def read(cell: object) -> float | None:
        if (number := read_number(cell)) is not None and not low <= number <= high:
            raise ValueError(f"is not between {low:g} and {high:g}")
        return number

    return read


def _read_positive(cell: object) -> float | None:
    """Return None for zero or less, which tables have in place of a failed measurement."""
    number = read_number(cell)
    return number if number is not None and number > 0 else None


class Quantity(NamedTuple):
    """How a cell is read, and the other columns that hold the quantity: ConsDB's, and those of Rubin's data releases."""

    read: Callable[..., object]
    columns: tuple[str, ...] = ()


QUANTITIES = {
    "visit": Quantity(read_visit, ("visit_id", "exposure_id", "obs_id", "exposure_name")),
    "ccdvisit_id": Quantity(read_integer),
    "day_obs": Quantity(_read_day),
    "seq_num": Quantity(read_integer),
    "detector": Quantity(_read_text),
    "camera": Quantity(_read_text, ("instrument",)),
    "begin_tai": Quantity(_read_time, ("obs_start",)),
    "begin_utc": Quantity(_read_time),
    "begin_mjd_tai": Quantity(_read_time, ("obs_start_mjd",)),
    "begin_mjd_utc": Quantity(_read_time),
    "middle_mjd_tai": Quantity(_read_time, ("exp_midpt_mjd",)),
    "middle_tai": Quantity(_read_time, ("exp_midpt",)),
    "exposure_s": Quantity(_make_range_reader(0.0, 86_400.0), ("exp_time", "exposure_time_s", "shut_time")),
    "image_type": Quantity(_read_text, ("img_type",)),
    "band": Quantity(_read_text),
    "physical_filter": Quantity(_read_text, ("filter",)),
    "program": Quantity(_read_text, ("science_program",)),
    "reason": Quantity(_read_text, ("observation_reason",)),
    "target": Quantity(_read_text, ("target_name",)),
    "group_id": Quantity(_read_text),
    "group_index": Quantity(read_integer, ("cur_index",)),
    "group_size": Quantity(read_integer, ("max_index",)),
    "vignetting": Quantity(_read_text, ("vignette_min",)),
    "can_see_sky": Quantity(_read_flag),
    "ra_deg": Quantity(_make_range_reader(-360.0, 360.0), ("s_ra", "ra")),
    "dec_deg": Quantity(_make_range_reader(-90.0, 90.0), ("s_dec", "dec")),
    "azimuth_deg": Quantity(read_number, ("azimuth",)),
    "elevation_deg": Quantity(read_number, ("altitude",)),
    "rotator_angle_deg": Quantity(read_number, ("sky_rotation",)),
    "airmass": Quantity(_read_positive),
    "focus_z_mm": Quantity(read_number, ("focus_z",)),
    "monitor_seeing_arcsec": Quantity(_read_positive, ("dimm_seeing",)),
    "pixel_arcsec": Quantity(_read_positive, ("pixel_scale_median", "pixel_scale")),
    "fwhm_arcsec": Quantity(_read_positive, ("psf_fwhm_arcsec", "psf_fwhm_arcsec_median")),
    "fwhm_px": Quantity(_read_positive, ("fwhm_pix",)),
    "psf_sigma_px": Quantity(_read_positive, ("psf_sigma_median", "psf_sigma")),
    "ellipticity": Quantity(_make_range_reader(0.0, 1.0), ("psf_e", "psf_e_median", "psf_ellipticity_median")),
    "e1": Quantity(_make_range_reader(-1.0, 1.0), ("psf_e1", "psf_e1_median")),
    "e2": Quantity(_make_range_reader(-1.0, 1.0), ("psf_e2", "psf_e2_median")),
    "sky_e": Quantity(read_number, ("sky_level_e", "sky_level_e_median", "sky_bg_median", "sky_bg")),
    "zero_point_mag": Quantity(_make_range_reader(-50.0, 50.0), ("zero_point_mag_median",)),
    "exposure_zero_point_mag": Quantity(_make_range_reader(-50.0, 50.0), ("zero_point_median", "zero_point")),
}
"""A column is also found under the name of its quantity."""

LIKELY_COLUMNS = {
    "begin_utc": (
        *("date_obs", "start", "start_time", "begin", "date_time", "timestamp", "date_utc", "time_utc", "utc", "ut"),
        *("date", "time", "mjd", "mjd_obs", "jd"),
    ),
    "exposure_s": ("exposure", "exposure_time", "exposure_length", "exp", "duration"),
    "fwhm_arcsec": ("fwhm",),
    "target": ("object",),
}
"""What people's logs call a quantity. Such a name is a guess, made only if no other column has it and the cells fit."""
DAY_COLUMNS = ("date", "date_obs", "date_utc", "ut_date", "day")
"""The columns that may have the date for a column with only times of day."""
N_TRIED_ROWS = 20
"""Number of rows on which a guess is tried."""

METRIC_NAMES = {
    "fwhm_arcsec": "psf_fwhm_arcsec",
    "ellipticity": "psf_e",
    "e1": "psf_e1",
    "e2": "psf_e2",
    "sky_e": "sky_level_e",
}
"""The metrics that have a shorter name as a quantity."""

_NOT_MEASURED = {read_visit, read_integer, _read_day, _read_text, _read_flag}
"""The readers of the quantities that have no unit."""

ID_QUANTITIES = frozenset({"visit", "ccdvisit_id", "seq_num"})
IDENTIFYING = (*ID_QUANTITIES, *(name for name in QUANTITIES if name.endswith(("_tai", "_utc"))))
"""A table needs one of these to tell its visits apart."""
_TIMES = frozenset(IDENTIFYING) - ID_QUANTITIES
_EQUIVALENTS = {"begin_utc": _TIMES, "fwhm_arcsec": frozenset({"fwhm_arcsec", "fwhm_px", "psf_sigma_px"})}


def list_quantities() -> dict[str, Quantity]:
    """Return `QUANTITIES` and the metrics, each with its columns in ConsDB."""
    consdb = load_columns()
    columns = {
        **{f"{column}_median": metric for column, metric in consdb.visit.items()},
        **consdb.detector,
        **{RENAMED_COLUMNS.get(column, column): metric for column, metric in consdb.detector.items()},
        **consdb.whole,
        **consdb.whole_exposure,
    }
    metrics = {
        name: Quantity(read_number, tuple(column for column, metric in columns.items() if metric == name))
        for name in metric_catalogue()
        if "*" not in name and name not in {*METRIC_NAMES.values(), *ZERO_POINTS_PER_SECOND}
    }
    return QUANTITIES | drop_keys(metrics, QUANTITIES)


class ColumnFinder:
    """Finds the quantities among the columns of tables. Case, spaces and underscores do not matter.

    Parameters
    ----------
    named
        The user's choices, as ``QUANTITY=COLUMN``. They take precedence in each table that has the column.

    Raises
    ------
    ConfigurationError
        Raised for an unknown quantity.
    """

    def __init__(self, named: Iterable[str] = ()) -> None:
        self._quantities, self._named, self._used = list_quantities(), dict[str, str](), set[str]()
        short_names = {metric: name for name, metric in METRIC_NAMES.items()}
        for choice in named:
            name, _, column = (part.strip() for part in choice.partition("="))
            name = short_names.get(name, name)
            if not column:
                raise ConfigurationError("column", f"write QUANTITY=COLUMN, such as fwhm_arcsec=Seeing, not {choice!r}")
            if name not in self._quantities:
                raise ConfigurationError("column", f"no quantity {name}{suggest_names(name, self._quantities)}")
            self._named[name] = column

    @property
    def known_columns(self) -> list[str]:
        """All names under which a quantity is looked for."""
        usual = (column for name, quantity in self._quantities.items() for column in (name, *quantity.columns))
        # A table's column takes the spelling of the known one, so "Date (UTC)" would lose its brackets.
        likely = (column for columns in LIKELY_COLUMNS.values() for column in columns if not column.endswith("_utc"))
        return [*usual, *likely, *self._named.values()]

    @property
    def unused_columns(self) -> list[str]:
        """The columns that the user has named, but no table has had so far."""
        return [column for name, column in self._named.items() if name not in self._used]

    def match(self, table: Table, account: RowAccount) -> "RowReader":
        """Return the reader for the rows of a table. A column whose unit does not fit is reported and left out."""
        units = {column: split_unit(column)[1] or table.units.get(column, "").strip("-") for column in table.columns}
        available = {normalize_column(split_unit(column)[0]): column for column in table.columns}
        available |= {
            normalize_column(split_unit(column)[0] + spell_unit(units[column])): column for column in table.columns
        }
        available |= {normalize_column(column): column for column in table.columns}
        chosen = {
            name: available[key]
            for name, column in self._named.items()
            if (key := normalize_column(column)) in available
        }
        self._used |= chosen.keys()
        units |= {
            heading: found[1]
            for heading in chosen.values()
            if not units[heading] and (found := _UNIT_IN_NAME.search(heading))
        }
        day_column = next((available[key] for key in map(normalize_column, DAY_COLUMNS) if key in available), None)
        if day_column and (time_column := chosen.get("begin_utc") or available.get("time")):
            units[time_column] = units[time_column] or units[day_column]
        matches = []
        for name, quantity in self._quantities.items():
            keys = map(normalize_column, (name, *quantity.columns))
            usual = dict.fromkeys(available[key] for key in keys if key in available)
            for column in (
                [chosen[name]] if name in chosen else (heading for heading in usual if heading not in chosen.values())
            ):
                try:
                    matches.append(self._match_unit(column, name, units[column], table, account.warnings))
                except ValueError as error:
                    account.problems.append(f"{table.name}: {column} is left out: its unit, {units[column]}, {error}")
        matches = [
            match._replace(day_column=day_column) if match.quantity in _TIMES and match.column != day_column else match
            for match in matches
        ]
        for name, likely in LIKELY_COLUMNS.items():
            taken = {match.column for match in matches}
            if _EQUIVALENTS.get(name, {name}).isdisjoint(match.quantity for match in matches):
                columns = [available[key] for key in map(normalize_column, likely) if key in available]
                free = {column: units[column] for column in columns if column not in taken}
                matches += self._guess(name, free, day_column, table, account.warnings)
        return RowReader(matches)

    def _guess(
        self, name: str, units: Mapping[str, str], day_column: str | None, table: Table, warnings: list[str]
    ) -> "list[ColumnMatch]":
        """Return the first of some columns in whose first rows the quantity can be read, and report the guess."""
        for column, declared in units.items():
            doubts, day = list[str](), day_column if name in _TIMES and column != day_column else None
            try:
                match = self._match_unit(column, name, declared, table, doubts)
            except ValueError:
                continue
            reader = RowReader([match := match._replace(day_column=day)])
            if any(reader.can_read(cells) for _, cells in islice(table.read(reader.columns), N_TRIED_ROWS)):
                meaning = f"the start{'' if match.has_time_scale else ' in UTC'}" if name in _TIMES else match.quantity
                warnings += [f"{table.name}: {column} is taken for {meaning}; --column corrects that", *doubts]
                return [match]
        return []

    def _match_unit(self, column: str, name: str, declared: str, table: Table, warnings: list[str]) -> "ColumnMatch":
        """Return how a column is read with the unit or the time scale that its table declares."""
        read, has_scale = self._quantities[name].read, False
        if read is _read_time:
            declared = table.units.get(TIME_SCALE, "") if declared in {"", "d", "MJD", "JD"} else declared
            unit, scale = name[-3:].upper(), find_time_scale(declared)
            read, is_understood = partial(_read_time, scale=scale or (unit, UTC)), scale is not None
            has_scale = is_understood or _NAME_WITH_SCALE.search(column.replace("_", " ")) is not None
        elif read in _NOT_MEASURED:
            return ColumnMatch(column, name, read)
        else:
            if declared and name.startswith("fwhm_"):
                name = "fwhm_px" if spell_unit(declared) == "pix" else "fwhm_arcsec"
            unit = metric_table().describe(name).unit or ""
            factor = find_factor(declared or unit, unit)
            is_understood = factor is not None and (spell_unit(declared), unit) != ("adu", "electron")
            read = partial(_read_in_unit, unit=unit, factor=factor or 1.0, read=read)
        if declared and not is_understood:
            warnings.append(
                f"{table.name}: {column} is read as {unit or 'a plain number'}, although it declares {declared[:40]!r}; "
                "if that is wrong, convert the column, or declare a unit such as ms or UTC+2"
            )
        return ColumnMatch(column, name, read, has_scale)


def _read_in_unit(cell: object, *, unit: str, factor: float, read: Callable[[object], object]) -> object:
    """Read a number after converting it to our unit. A unit in the cell replaces that of its column."""
    match = isinstance(cell, str) and not cell[-1].isdigit() and _NUMBER_AND_UNIT.fullmatch(cell)
    if match and (own_factor := find_factor(match[2], unit)):
        cell, factor = match[1].replace(",", "."), own_factor
    number = read_number(cell)
    return None if number is None else read(number * factor)


class ColumnMatch(NamedTuple):
    """A column of a table, with its quantity. One of times may have a stated scale, and its dates in another column."""

    column: str
    quantity: str
    read: Callable[[object], object]
    has_time_scale: bool = False
    day_column: str | None = None


class RowReader:
    """Reads the rows of one table. Of several columns with the same quantity, the first that has a value counts."""

    def __init__(self, matches: Sequence[ColumnMatch]) -> None:
        self._matches = matches
        self.columns = drop_repeats(name for match in matches for name in (match.column, match.day_column) if name)
        self.quantities = {match.quantity for match in matches}
        self.has_time_scale = any(match.has_time_scale for match in matches)

    def can_read(self, row: Mapping[str, object]) -> bool:
        """Return whether a row has a value, and no invalid one."""
        try:
            return bool(self.read(row))
        except ValueError:
            return False

    def read(self, row: Mapping[str, object]) -> Values:
        """Return the values of a row.

        Raises
        ------
        ValueError
            Raised for a cell that is not valid; the message names the column and the value.
        """
        values: Values = {}
        for column, quantity, read, _, day_column in self._matches:
            cell = row.get(column)
            # NaN is the only value that differs from itself.
            if cell is None or quantity in values or cell != cell:
                continue
            if isinstance(cell, str) and cell.strip().lower() in NULL_TEXTS:
                continue
            if day_column and (time_of_day := re.fullmatch(r"(\d\d?)(:.*)", str(cell))):
                cell = f"{row.get(day_column, '')} {time_of_day[1]:0>2}{time_of_day[2]}"
            try:
                if (value := read(cell)) is not None:
                    values[quantity] = value
            except ValueError as error:
                raise ValueError(f"{column}: {str(cell)[:40]!r} {error}") from None
        return values
