"""Read a site's list of the visits that it has rejected."""

import re
from pathlib import Path

from rapid.base.text.pasted_text import normalize_text
from rapid.base.text.site_files import read_text
from rapid.definitions.exposure.identifier_parsing import check_exposure_id
from rapid.errors import ConfigurationError
from rapid.system.importing.files import open_table
from rapid.system.importing.quantities import read_integer

ID_COLUMNS = ("exposure", "visit", "visit_id", "exposure_id")
COMMENT_COLUMNS = ("comment", "reason")

_ENTRY = re.compile(
    r"""["']?(?P<id>\d{1,3}(?:,\d{3}){4}|\d[\d.]*(?:[eE][-+]?\d+)?)["']?(?:[\s,;|#]+|$)(?P<comment>.*)"""
)
_HEADER = re.compile(r"(exposure|visit)\D*", re.IGNORECASE)
_ONLY_IDS = re.compile(r"(\d{13}[\s,;]*)+")


def read_rejected(path: Path) -> dict[int, str]:
    """Return the comments by exposure id.

    The file is a table with one of `ID_COLUMNS`, or has an id at the start of each line. The lists of
    lsst-dm/excluded_visits are both, and are read line by line, because people edit them by hand.

    Raises
    ------
    ConfigurationError
        Raised, naming the line, for anything that is not an exposure id.
    """
    try:
        return _read_lines(path)
    except ConfigurationError as error:
        try:
            table = open_table(path, known_columns=(*ID_COLUMNS, *COMMENT_COLUMNS, "day_obs", "band"))
        except ConfigurationError:
            raise error from None
        ids, comments = (
            [name for name in names if name in table.columns][:1] for names in (ID_COLUMNS, COMMENT_COLUMNS)
        )
        if not ids:
            raise
    return {
        _read_id(row.get(ids[0]), path, place): str(row.get(comments[0]) or "") if comments else ""
        for place, row in table.read(ids + comments)
    }


def _read_lines(path: Path) -> dict[int, str]:
    rejected: dict[int, str] = {}
    text = normalize_text(read_text(path))
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        if _ONLY_IDS.fullmatch(line):
            rejected |= {_read_id(word, path, f"line {number}"): "" for word in re.findall(r"\d{13}", line)}
        elif match := _ENTRY.fullmatch(line):
            rejected[_read_id(match["id"], path, f"line {number}")] = match["comment"].strip(' ",;\t')
        # A line without an id is a title, a header or a comment.
        elif not line.startswith("#") and re.search(r"\d{12}", line):
            raise ConfigurationError(str(path), f"line {number} does not start with an exposure id")
    is_header_only = _HEADER.fullmatch(text.strip().rpartition("\n")[2])
    if not (rejected or is_header_only):
        raise ConfigurationError(str(path), "has no exposure id, such as 2026112000012")
    return rejected


def _read_id(cell: object, path: Path, place: str) -> int:
    try:
        number = read_integer(cell)
    except ValueError as error:
        raise ConfigurationError(str(path), f"{place}: {str(cell)[:40]!r} {error}") from None
    try:
        return check_exposure_id(number)
    except ValueError as error:
        raise ConfigurationError(str(path), f"{place}: {error}") from None
