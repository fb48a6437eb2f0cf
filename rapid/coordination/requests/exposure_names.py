"""Let a request name exposures as commands do: by file name, start time or sequence number."""

import re
from typing import Any

from rapid.coordination.requests.message import is_exposure_name
from rapid.coordination.requests.models import RequestSpec
from rapid.coordination.requests.reading import read_json, read_spec
from rapid.coordination.requests.selection import MAX_EXPOSURES
from rapid.errors import BadRequestError, RefusedError
from rapid.stores.results.named_exposures import find_named_exposures
from rapid.stores.results.store import ResultsStore

MAX_NAMES = 100
"""Number of names in a request, each of which needs a search of recent nights."""
_FILE_OR_TIME = re.compile(r"\d:\d\d|\.(fit|fts|xisf)", re.IGNORECASE)


def read_named_request(text: bytes, results: ResultsStore, camera: str) -> RequestSpec:
    """Read a request from JSON text, with the ids in the place of the names of exposures.

    Raises
    ------
    BadRequestError
        Raised for a field that is not valid, for a name that fits several exposures, for an unknown file or time, and
        for too many names.
    """
    document = read_json(text)
    if names := _list_names(document):
        document = _replace_names(document, names, results, camera)
    return read_spec(document)


def _list_names(document: Any) -> dict[int, str]:
    """Return the items of a request's ``select.exposures`` that are no ids, by their index."""
    select = document.get("select") if isinstance(document, dict) else None
    items = select.get("exposures") if isinstance(select, dict) else None
    if not isinstance(items, list) or len(items) > MAX_EXPOSURES:
        return {}
    return {index: str(item)[:1000] for index, item in enumerate(items) if is_exposure_name(item)}


def _replace_names(document: Any, names: dict[int, str], results: ResultsStore, camera: str) -> Any:
    """Return a request with ids in the place of names. Text that names nothing is left for the schema to report."""
    items = []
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
