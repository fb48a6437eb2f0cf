"""Read the query expressions of Rubin's Butler (its data access library) with which scripts select exposures.

Conditions joined by AND: ``exposure = 2026112000012``, ``visit IN (2026112000012, 2026112000014..2026112000020:2)``,
``detector IN (0..8, 94)``, ``instrument = 'LSSTCam'``, ``day_obs`` with ``seq_num``. Anything else is refused, because a
query that is only half understood would process the wrong images.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from rapid.coordination.requests.selection import MAX_EXPOSURES
from rapid.definitions.camera.names import canonical_name
from rapid.definitions.exposure.ids import MAX_EXPOSURE_ID, make_exposure_id
from rapid.errors import BadRequestError

QUERY_FIELD = "environment.DATA_QUERY"
MAX_QUERY_LENGTH = 20_000

_TOKEN = re.compile(r"\s*(?:(\d+\.\.\d+(?::\d+)?)|(\d+)|('[^']*'|\"[^\"]*\")|([A-Za-z_][\w.]*)|([=(),]))")
_DIMENSION_BY_NAME = {
    **dict.fromkeys(("exposure", "visit", "exposure.id", "visit.id"), "exposure"),
    **dict.fromkeys(("detector", "detector.id"), "detector"),
    "instrument": "instrument",
    **dict.fromkeys(("day_obs", "exposure.day_obs", "visit.day_obs"), "day_obs"),
    **dict.fromkeys(("seq_num", "exposure.seq_num", "visit.seq_num"), "seq_num"),
}


@dataclass(frozen=True)
class DataQuery:
    """Selected exposures and detectors; an empty tuple of detectors means all."""

    exposures: tuple[int, ...]
    detectors: tuple[int, ...] = ()


def read_data_query(text: str, *, instrument: str) -> DataQuery:
    """Read a query.

    Raises
    ------
    BadRequestError
        Raised for anything but conditions on exposure, visit, detector, instrument, day_obs and seq_num joined by AND.

    Examples
    --------
    >>> read_data_query("instrument='LSSTCam' AND exposure IN (2026112000001..2026112000003) AND detector=94", instrument="LSSTCam")
    DataQuery(exposures=(2026112000001, 2026112000002, 2026112000003), detectors=(94,))
    """
    if len(text) > MAX_QUERY_LENGTH:
        raise BadRequestError(QUERY_FIELD, f"is longer than {MAX_QUERY_LENGTH} characters")
    tokens = list(_tokenize(text))
    values_by_dimension: dict[str, list[int]] = {}
    position = 0
    while position < len(tokens):
        position = _read_condition(tokens, position, values_by_dimension, instrument)
        if position < len(tokens):
            if tokens[position][1].upper() != "AND" or position + 1 == len(tokens):
                raise BadRequestError(QUERY_FIELD, f"only AND can join conditions, not {tokens[position][1][:40]!r}")
            position += 1
    if "exposure" in values_by_dimension:
        if "seq_num" in values_by_dimension or "day_obs" in values_by_dimension:
            raise BadRequestError(QUERY_FIELD, "give exposure, or day_obs and seq_num, not both")
        exposures = values_by_dimension["exposure"]
    elif "day_obs" in values_by_dimension and "seq_num" in values_by_dimension:
        exposures = [
            make_exposure_id(day, seq)
            for day in values_by_dimension["day_obs"]
            for seq in values_by_dimension["seq_num"]
        ]
    else:
        raise BadRequestError(QUERY_FIELD, "selects no exposures: exposure, visit, or day_obs and seq_num is needed")
    if len(exposures) > MAX_EXPOSURES:
        raise BadRequestError(QUERY_FIELD, f"{len(exposures)} exposures are too many; {MAX_EXPOSURES} at most")
    return DataQuery(tuple(dict.fromkeys(exposures)), tuple(dict.fromkeys(values_by_dimension.get("detector", ()))))


def _tokenize(text: str) -> Iterator[tuple[str, str]]:
    position = 0
    kinds = ("range", "number", "text", "word", "punctuation")
    while position < len(text.rstrip()):
        match = _TOKEN.match(text, position)
        if match is None:
            raise BadRequestError(QUERY_FIELD, f"cannot be read from {text[position : position + 40].strip()!r} on")
        kind = kinds[(match.lastindex or 1) - 1]
        yield kind, match.group(match.lastindex or 1)
        position = match.end()


def _read_condition(
    tokens: list[tuple[str, str]], position: int, values_by_dimension: dict[str, list[int]], instrument: str
) -> int:
    """Read one condition; return where the next token is."""

    def peek(offset: int) -> tuple[str, str]:
        return tokens[position + offset] if position + offset < len(tokens) else ("end", "")

    kind, word = peek(0)
    name = _DIMENSION_BY_NAME.get(word.lower()) if kind == "word" else None
    if name is None:
        raise BadRequestError(
            QUERY_FIELD, f"cannot have a condition on {word[:40]!r}, only on {', '.join(sorted(_DIMENSION_BY_NAME))}"
        )
    operator = peek(1)[1].upper()
    if name == "instrument":
        value = peek(2)[1].strip("'\"")
        if operator != "=" or canonical_name(value) != canonical_name(instrument):
            raise BadRequestError(QUERY_FIELD, f"instrument must be = {instrument!r}")
        return position + 3
    if name in values_by_dimension:
        raise BadRequestError(QUERY_FIELD, f"{name} is given twice")
    if operator == "=":
        values_by_dimension[name] = _parse_numbers(*peek(2))
        return position + 3
    if operator != "IN" or peek(2)[1] != "(":
        raise BadRequestError(QUERY_FIELD, f"after {word} there must be = or IN (...)")
    values: list[int] = []
    offset = 3
    while True:
        values += _parse_numbers(*peek(offset))
        if len(values) > MAX_EXPOSURES:
            raise BadRequestError(QUERY_FIELD, f"more than {MAX_EXPOSURES} values of {name} are too many")
        punctuation = peek(offset + 1)[1]
        offset += 2
        if punctuation == ")":
            values_by_dimension[name] = values
            return position + offset
        if punctuation != ",":
            raise BadRequestError(QUERY_FIELD, f"the list of {name} has no closing parenthesis")


def _parse_numbers(kind: str, text: str) -> list[int]:
    if kind == "number" and len(text) < 16:
        return [int(text)]
    if kind == "range" and len(text) < 60:
        bounds, _, step_text = text.partition(":")
        first, last = (int(part) for part in bounds.split(".."))
        step = int(step_text or 1)
        if step < 1 or last < first or last > MAX_EXPOSURE_ID or (last - first) // step >= MAX_EXPOSURES:
            raise BadRequestError(QUERY_FIELD, f"{text} is not a range of at most {MAX_EXPOSURES} values")
        return list(range(first, last + 1, step))
    raise BadRequestError(QUERY_FIELD, f"{text[:40]!r} is not a number")
