"""Read a site's list of the visits that it has rejected."""

import re
from collections.abc import Callable
from pathlib import Path

from rapid.base.text.pasted_text import normalize_text
from rapid.base.text.site_files import read_text
from rapid.definitions.exposure.identifier_parsing import EXPOSURE_NAME, check_exposure_id, parse_exposures
from rapid.definitions.exposure.ids import first_id_of_series
from rapid.errors import ConfigurationError
from rapid.system.importing.files import PARQUET_SUFFIXES, open_table
from rapid.system.importing.quantities import read_visit

ID_COLUMNS = ("exposure", "visit", "visit_id", "exposure_id", "obs_id", "exposure_name")
COMMENT_COLUMNS = ("comment", "reason")
MAX_VISITS = 1_000_000
"""Maximum number of visits in a list. One range may stand for a whole night."""

_NAME = EXPOSURE_NAME.pattern.replace("([A-Z])", "[A-Z]").replace(r"(\d", r"(?:\d")
_ID = rf"{_NAME}|\d{{1,3}}(?:[,.]\d{{3}}){{4}}|\d\.\d+[eE][-+]?\d+|\d{{11,15}}(?:\.0+)?"
_TO = r"(?:[-\u2013\u2014]|\.{2,3}|\u2026|to|through)"
_ENTRY = re.compile(
    rf"""(?:[-*\u2022] )?[\["']*(?P<first>{_ID})(?:\s*{_TO}\s*(?P<last>{_ID})|{_TO}0?(?P<digits>\d{{1,5}})|\s*{_TO}\s*(?P<end>\d{{1,5}})(?=\s*(?:[,;#]|$)))?"""
    r"""["']?(?:(?:[\s,;|&+:\]]|\band\b)+|$|(?=#))""",
    re.ASCII,
)
"""An id, a name or a range, and what separates it from the next. The end of a range may have only its last digits."""
_COMMENT = re.compile(r"#(?!N/A|[A-Z/0]+[!?])")
"""The start of a comment, and not of a spreadsheet's error such as #REF!."""
_HEADER = re.compile(r"\W*(exposure|visit|obs_id)\D*", re.IGNORECASE)


def read_rejected(path: Path, warn: Callable[[str], None]) -> dict[int, str]:
    """Return the comments by exposure id. ``warn`` receives a message for each line that is not fully understood.

    The file is a table with one of `ID_COLUMNS`, or has ids, names and ranges at the start of each line. The lists of
    lsst-dm/excluded_visits are both, and are read line by line, because people edit them by hand.

    Raises
    ------
    ConfigurationError
        Raised, naming the line, for an id that is not valid.
    """
    text = "" if path.suffix.lower() in PARQUET_SUFFIXES else normalize_text(read_text(path))
    lines = {f"line {number}": line.strip() for number, line in enumerate(re.split(r"\r\n?|\n", text), 1)}
    lines = {place: line for place, line in lines.items() if line.strip(",;\t") and not _COMMENT.match(line)}
    if not text.strip() or not (any(map(_ENTRY.match, lines.values())) or all(map(_HEADER.fullmatch, lines.values()))):
        lines = _read_columns(path)
    rejected: dict[int, str] = {}
    for place, line in lines.items():
        exposures, position = list[int](), 0
        try:
            while match := _ENTRY.match(line, position):
                exposures += _read_entry(match)
                position = match.end()
                if len(rejected) + len(exposures) > MAX_VISITS:
                    raise ValueError(f"the list has more than {MAX_VISITS} visits")
        except ValueError as error:
            raise ConfigurationError(str(path), f"{place}: {error}") from None
        comment = line[position:].strip(' ",;#\t')
        rejected |= dict.fromkeys(exposures, comment)
        if not (exposures or _HEADER.fullmatch(line)):
            warn(f"{path}, {place}: is skipped, because it does not start with an id, a name or a range: {line[:40]!r}")
        elif exposures and re.search(
            rf"^({_TO} ?)?\d+\b(?![.:])(\W*$|[,;] ?\d)|^{_TO} ?\d|\d{{11}}|{_NAME}", line[position:].partition("#")[0]
        ):
            warn(f"{path}, {place}: {comment[:40]!r} is read as a comment; if it names visits, write their ids first")
    return rejected


def _read_columns(path: Path) -> dict[str, str]:
    """Return the rows of a table whose ids are not in the first column, as lines that start with them."""
    try:
        table = open_table(path, known_columns=(*ID_COLUMNS, *COMMENT_COLUMNS, "day_obs", "seq_num", "band"))
    except ConfigurationError:
        raise ConfigurationError(
            str(path), "has no line that starts with an exposure id, such as 2026112000012"
        ) from None
    ids, comments = ([name for name in names if name in table.columns][:1] for names in (ID_COLUMNS, COMMENT_COLUMNS))
    if not (ids or {"day_obs", "seq_num"} <= {*table.columns}):
        raise ConfigurationError(str(path), f"has none of the columns {', '.join(ID_COLUMNS)}, or day_obs and seq_num")
    lines = {}
    for place, row in table.read((ids or ["day_obs", "seq_num"]) + comments):
        number = re.sub(r"^\d+", lambda match: match[0].zfill(5), str(row.get("seq_num", "?")))
        entry = row.get(ids[0]) if ids else str(row.get("day_obs")).replace("-", "") + number
        lines[place] = f"{entry or ''} # {(comments and row.get(comments[0])) or ''}"
    return lines


def _read_entry(match: re.Match[str]) -> range:
    first = _read_id(match["first"])
    last = _read_id(match["last"]) if match["last"] else match["digits"] or match["end"] or first
    first, last = parse_exposures(f"{first}-{last}")
    if first_id_of_series(first) != first_id_of_series(last):
        raise ValueError("a range must be within one night")
    return range(first, last + 1)


def _read_id(text: str) -> int:
    try:
        number = read_visit(text)
    except ValueError as error:
        raise ValueError(f"{text[:40]!r} {error}") from None
    return check_exposure_id(number)
