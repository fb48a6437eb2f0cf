"""Let a request on the Redis stream name exposures as commands do: by file name, start time or sequence number."""

import re
from typing import Any

from rapid.coordination.requests.message import read_range
from rapid.coordination.requests.selection import MAX_EXPOSURES
from rapid.errors import BadRequestError, RefusedError
from rapid.stores.results.named_exposures import find_named_exposures
from rapid.stores.results.store import ResultsStore

MAX_NAMES = 100
"""Number of names in a request, each of which needs a search of recent nights."""
_FIRST_ID = 10**12
_FILE_OR_TIME = re.compile(r"\d:\d\d|\.(fit|fts|xisf)", re.IGNORECASE)


def list_names(document: Any) -> dict[int, str]:
    """Return the items of a request's ``select.exposures`` that are no ids, by their index."""
    select = document.get("select") if isinstance(document, dict) else None
    items = select.get("exposures") if isinstance(select, dict) else None
    if not isinstance(items, list) or len(items) > MAX_EXPOSURES:
        return {}
    return {index: str(item)[:1000] for index, item in enumerate(items) if _is_name(item)}


def _is_name(item: Any) -> bool:
    if type(item) not in {int, str}:
        return False
    read = read_range(item)
    first = read["first"] if isinstance(read, dict) else read
    return isinstance(first, str) or 0 <= first < _FIRST_ID


def replace_names(document: Any, results: ResultsStore, camera: str) -> Any:
    """Return a request with ids in the place of names. Text that names nothing is left for the schema to report.

    Raises
    ------
    BadRequestError
        Raised for a name that fits several exposures, for an unknown file or time, and for too many names.
    """
    names, items = list_names(document), []
    if len(names) > MAX_NAMES:
        raise BadRequestError("select.exposures", f"has more than {MAX_NAMES} names; use ids, or a range FIRST..LAST")
    for index, item in enumerate(document["select"]["exposures"]):
        try:
            found = find_named_exposures(results, camera, names[index]) if index in names else []
        except RefusedError as error:
            raise BadRequestError(f"select.exposures.{index}", error.message) from error
        if not found and _FILE_OR_TIME.search(names.get(index, "")):
            raise BadRequestError(f"select.exposures.{index}", f"no processed exposure is called {names[index][:80]!r}")
        items += found or [item]
    return document | {"select": document["select"] | {"exposures": items}}
