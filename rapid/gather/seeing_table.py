"""Read the times and values in the text of a site's seeing monitor: a table, JSON, or plain lines.

Columns are chosen by their names and converted by their unit. Without column names, the seeing follows the time.
"""

import io
import json
import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone
from itertools import dropwhile

from rapid.base.text.pasted_text import normalize_text
from rapid.base.text.table_cells import MAX_TITLE_LINES, find_row, split_rows
from rapid.definitions.exposure.times import tai_minus_utc

MAX_SEEING_ARCSEC = 20.0
FORMAT_HINT = "write the columns `time` (UTC, ISO 8601) and `seeing` (arcsec), as in 2026-11-21T03:12:05Z,0.83"

TICKS_PER_SECOND = (1e9, 1e6, 1e3, 1.0)
"""Ticks per second of Unix timestamps in ns, µs, ms and s. The size tells the unit: from 2001 on, a time is ≥ 1e9 s."""
_MJD_EPOCH = datetime(1858, 11, 17, tzinfo=UTC)

_DATE_AND_TIME = re.compile(
    r"(\d{4})[-/](\d\d)[-/](\d\d)[T ]+(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)( ?(?:Z|UTC|[+-]\d\d(?::?\d\d)?))?"
)
_NUMBER = re.compile(r"[+-]?(\d+([.,]\d*)?|[.,]\d+)(e[+-]?\d+)?", re.IGNORECASE)
_TIME_NAMES = {"time", "timestamp", "date", "datetime", "utc", "ut", "mjd", "jd", "epoch"}
_ZONE_OFFSET = re.compile(r"(?:UTC?|GMT|[\[(])\s*([-+−])\s*(\d\d?)(?::?([0-5]\d))?(?![\d.])", re.IGNORECASE)
_LOCAL_WORDS = {
    "local",
    "lt",
    "lst",
    "sidereal",
    "civil",
    "chile",
    "chilean",
    "eastern",
    "central",
    "mountain",
    "pacific",
}
_LOCAL_ZONE = re.compile(r"(ak|a[ecw]|nz|[aecmph])[sd]t|[cew]es?t|cls?t|mes?z|(b|i|j|k|sa|s)st|(ar|br|hk|sg)t|msk")
"""Abbreviations of time zones. They are not converted, because some have several meanings."""
_NAMED_ZONE = re.compile(
    r"(?i:America|Europe|Asia|Africa|Australia|Atlantic|Indian)/\w|\b(?!GMT|TDT)[A-Z]{2,4}T\s*[])]|(?i:UTC|GMT)[ _]+[1-9]"
)
"""The name of a region, any other abbreviation in brackets, or an offset that has lost its sign."""
_COMMENT_MARK = re.compile(r"^\s*#+ *")
_SEPARATORS = "\t;|,"
"""The comma comes last, because it may also be the decimal separator."""
_SEEING_NAMES = ("seeing", "fwhm", "dimm", "see")
"""Words in the name of the column with the seeing, in order of preference."""
_STATISTIC_WORDS = {"err", "error", "rms", "std", "stddev", "sigma", "flag", "quality", "min", "max", "n", "count"}
"""Words that mark a column as a statistic or flag of the seeing, such as its error, rather than the seeing itself."""
_ARCSEC_PER_UNIT = {"mas": 1e-3, "milliarcsec": 1e-3, "arcmin": 60.0, "deg": 3600.0, "urad": 0.206265, "rad": 206265.0}
_PIXEL_UNITS = {"px", "pix", "pixel", "pixels"}


@dataclass(frozen=True)
class _Columns:
    """The indices of the time columns and of the seeing column, and the size of the seeing's unit in arcsec."""

    times: Sequence[int]
    seeing: int
    unit_arcsec: float
    zone: timezone = UTC
    is_tai: bool = False

    def parse_row(self, cells: Sequence[str]) -> tuple[datetime | None, float | None]:
        if len(cells) <= max(self.seeing, *self.times):
            return None, None
        parts = [cells[index] for index in self.times]
        # Date and time of day may have a column each.
        texts = (*parts, " ".join(parts[:2]), " ".join(parts[1::-1]))
        timestamp = next(filter(None, (_parse_time(text, self.zone) for text in texts)), None)
        if timestamp is not None and self.is_tai:
            timestamp -= tai_minus_utc(timestamp.replace(tzinfo=None))
        return timestamp, _parse_seeing(cells[self.seeing], self.unit_arcsec)


def parse_seeing_values(text: str) -> Iterator[tuple[datetime, float]]:
    r"""Yield the time and seeing [arcsec] of each measurement. Rows without a valid value are left out.

    The time is UTC unless it or its column's name has an offset: ISO 8601, a Julian or modified Julian date, or a Unix timestamp.

    Raises
    ------
    ValueError
        Raised, with the line and the allowed form, if the columns' names do not identify time and seeing, or if no row
        has a time that can be read.

    Examples
    --------
    >>> text = "target,time,seeing [mas]\n17 Tau,2026-11-21T03:12:05Z,830"
    >>> [(str(when), round(seeing, 2)) for when, seeing in parse_seeing_values(text)]
    [('2026-11-21 03:12:05+00:00', 0.83)]
    """
    text = unicodedata.normalize("NFKC", normalize_text(text).replace("″", ""))
    first_bad_line, has_time = None, False
    for line_number, timestamp, seeing in (
        _parse_json_rows(text) if text.lstrip()[:1] in {"[", "{"} else _parse_table_rows(text)
    ):
        has_time = has_time or timestamp is not None
        first_bad_line = first_bad_line or (line_number if timestamp is None else None)
        if timestamp is not None and seeing is not None:
            yield timestamp, seeing
    if first_bad_line is not None and not has_time:
        raise ValueError(f"line {first_bad_line} has no time that can be read; {FORMAT_HINT}")


def _parse_table_rows(text: str) -> Iterator[tuple[int, datetime | None, float | None]]:
    """Yield the line number, time and seeing of each row below the header, or of each line if there is no header."""
    lines = io.StringIO(text, newline="").readlines()
    uncommented = [_COMMENT_MARK.sub("", line) for line in lines[:MAX_TITLE_LINES]]
    lines = ["" if _COMMENT_MARK.match(line) else line for line in lines]
    header = (
        find_row(uncommented, _names_time_and_seeing, _SEPARATORS)
        or find_row(lines[:MAX_TITLE_LINES], _is_header, _SEPARATORS)
        or find_row(map(_join_spaced_cells, uncommented), _names_time_and_seeing, " ")
    )
    if header is None:
        yield from _parse_plain_lines(lines)
        return

    columns = _identify_columns(header.cells, header.line_index + 1)
    if header.separator == " ":
        lines = [" ".join(line.split()) if len(columns.times) > 1 else _join_spaced_cells(line) for line in lines]
    for row in split_rows(lines, header.separator, n_columns=len(header.cells), start=header.line_index + 1):
        cells = [cell.strip() for cell in row.cells]
        if _is_header(cells):  # A monitor that is restarted may write other columns.
            columns = _identify_columns(cells, row.line_index + 1)
        elif any(cells):
            yield row.line_index + 1, *columns.parse_row(cells)


def _parse_plain_lines(lines: Sequence[str]) -> Iterator[tuple[int, datetime | None, float | None]]:
    """Yield the line number, the time and the seeing after it of each line with a number."""

    def has_time(cells: list[str]) -> bool:
        return any(map(_parse_time, cells))

    for line_number, line in enumerate(lines, 1):
        row = find_row([line], lambda cells: has_time(cells[:-1]), _SEPARATORS)
        row = row or find_row([_join_spaced_cells(line)], has_time, " ")
        if row is None:
            if re.search(r"\d", line):
                yield line_number, None, None
            continue

        time_cell, seeing_cell, *rest = *dropwhile(lambda cell: not _parse_time(cell), row.cells), ""
        if seeing_cell and not _NUMBER.fullmatch(seeing_cell) and re.search(r"\d", " ".join(rest)):
            raise ValueError(f"line {line_number}: {seeing_cell[:30]!r} after the time is not a seeing; {FORMAT_HINT}")
        yield line_number, _parse_time(time_cell), _parse_seeing(seeing_cell, 1.0)


def _is_header(cells: Sequence[str]) -> bool:
    """Return whether some cells are the names of columns, one of which is a time."""
    return (
        len(cells) > 1
        and not any(_NUMBER.fullmatch(cell) or _parse_time(cell) for cell in cells)
        and not re.search(r"\d:\d", _ZONE_OFFSET.sub("", " ".join(cells)))
        and any(map(_is_time_name, cells))
    )


def _names_time_and_seeing(cells: Sequence[str]) -> bool:
    return _is_header(cells) and any(word in _SEEING_NAMES for cell in cells for word in _split_words(cell))


def _join_spaced_cells(line: str) -> str:
    """Return a line with one space between its cells, and none within a date and time, or before a unit in brackets."""
    joined = _DATE_AND_TIME.sub(lambda match: match[0].replace(" ", "T", 1).replace(" ", ""), line)
    return " ".join(re.sub(r"\s+(?=[\[(])", "", joined).split())


def _parse_json_rows(text: str) -> Iterator[tuple[int, datetime | None, float | None]]:
    """Yield the line number, time and seeing of each innermost object of a JSON text, whose start may be missing."""
    position, line_number = 0, 1
    for match in re.finditer(r"\{[^{}]*\}", text):
        position, line_number = match.start(), line_number + text.count("\n", position, match.start())
        try:
            record = json.loads(match[0])
        except ValueError:
            continue
        if any(_is_time_name(name) for name in record):
            yield (
                line_number,
                *_identify_columns(list(record), line_number).parse_row([str(value) for value in record.values()]),
            )
        else:
            yield line_number, None, None


def _split_words(name: str) -> list[str]:
    return re.findall(r"[a-z]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower())


def _is_time_name(name: str) -> bool:
    words = set(_split_words(name))
    return bool(words & _TIME_NAMES) and not words & {"exposure", "exp", "integration", "coherence", "start", "stop"}


def _is_local_time(name: str) -> bool:
    """Return whether the name of a column says that its times are local, without giving their offset from UTC."""
    if _ZONE_OFFSET.search(name):
        return False
    words = _split_words(name)
    return bool(_LOCAL_WORDS & set(words) or any(map(_LOCAL_ZONE.fullmatch, words)) or _NAMED_ZONE.search(name))


def _read_zone(name: str) -> timezone:
    """Return the zone that the name of a column gives, as in ``time (UTC-3)``; UTC if it gives none."""
    match = _ZONE_OFFSET.search(name)
    if match is None:
        return UTC
    offset = timedelta(hours=int(match[2]), minutes=int(match[3] or 0))
    return timezone(offset if match[1] == "+" else -offset)


def _identify_columns(names: Sequence[str], line_number: int) -> _Columns:
    time_columns = [index for index, name in enumerate(names) if _is_time_name(name)]
    utc_columns = [index for index in time_columns if not _is_local_time(names[index])]
    local_columns = [index for index in time_columns if index not in utc_columns]
    if local_columns and all(_split_words(names[index]) == ["date"] for index in utc_columns):
        reason = f"the column {names[local_columns[0]][:30]!r} is not in UTC"
        raise ValueError(f"line {line_number}: {reason}; name its offset, as in `time (UTC-3)`, or {FORMAT_HINT}")
    zone = next((zone for index in utc_columns if (zone := _read_zone(names[index])) != UTC), UTC)
    if in_utc := [index for index in utc_columns if _is_named_utc(names[index])] if zone != UTC else []:
        utc_columns, zone = in_utc, UTC
    value_columns = [
        index
        for index, name in enumerate(names)
        if index not in time_columns and not _STATISTIC_WORDS & set(_split_words(name))
    ]
    matches_by_keyword = (
        [index for index in value_columns if word in _split_words(names[index])] for word in _SEEING_NAMES
    )
    candidates = next(filter(None, matches_by_keyword), value_columns if len(names) == len(time_columns) + 1 else [])
    columns_named_seeing = [
        index
        for index in candidates
        if _split_words(names[index])[:1] == ["seeing"] and _is_single_word_name(names[index])
    ]
    if len(columns_named_seeing) != 1 and len(candidates) != 1:
        problem = "several columns could be the seeing" if candidates else "no column is named seeing"
        raise ValueError(f"line {line_number}: {problem} ({', '.join(names)[:120]}); {FORMAT_HINT}")
    (seeing,) = columns_named_seeing if len(columns_named_seeing) == 1 else candidates
    words = _split_words(names[seeing])
    if _PIXEL_UNITS & set(words) or not {*_SEEING_NAMES, "value", "arcsec"} & set(words):
        raise ValueError(
            f"line {line_number}: the column {names[seeing][:30]!r} is not a seeing in arcsec; {FORMAT_HINT}"
        )
    unit_arcsec = next((_ARCSEC_PER_UNIT[word] for word in words if word in _ARCSEC_PER_UNIT), 1.0)
    is_tai = "tai" in _split_words(names[utc_columns[0]])
    return _Columns(utc_columns, seeing, unit_arcsec, zone, is_tai)


def _is_named_utc(name: str) -> bool:
    return _read_zone(name) == UTC and bool({"utc", "ut", "gmt", "mjd", "jd"} & set(_split_words(name)))


def _is_single_word_name(name: str) -> bool:
    """Return whether a column's name is one word, with at most a unit."""
    return set(_split_words(name)[1:]) <= {"arcsec", "arcseconds", *_ARCSEC_PER_UNIT}


def _parse_seeing(cell: str, unit_arcsec: float) -> float | None:
    number = _NUMBER.fullmatch(re.sub(r"\s*(arcsec|\")$", "", cell))
    seeing = float(number[0].replace(",", ".")) * unit_arcsec if number else 0.0
    return seeing if 0.0 < seeing < MAX_SEEING_ARCSEC else None


def _parse_time(text: str, default_zone: timezone = UTC) -> datetime | None:
    """Return the time in a cell in UTC, or None if the cell is not a time."""
    try:
        if match := _DATE_AND_TIME.fullmatch(text):
            zone = (match[5] or "").strip().replace("UTC", "Z")
            time_of_day = match[4] if match[4][1] != ":" else f"0{match[4]}"
            moment = datetime.fromisoformat(f"{match[1]}-{match[2]}-{match[3]}T{time_of_day}{zone}")
            return moment.replace(tzinfo=moment.tzinfo or default_zone).astimezone(UTC)
        if match := re.fullmatch(r"(24)?([5-9]\d{4}[.,]\d+)", text):
            return _MJD_EPOCH + timedelta(days=float(match[2].replace(",", ".")) - (0.5 if match[1] else 0.0))
        if re.fullmatch(r"\d{10,19}(\.\d+)?", text):
            number = float(text)
            return datetime.fromtimestamp(number / next(unit for unit in TICKS_PER_SECOND if number >= unit * 1e9), UTC)
    except (ValueError, OverflowError, OSError, StopIteration):
        pass
    return None
