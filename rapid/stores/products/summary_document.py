"""Write a summary's JSON file in the products store so that it ends up equal to the summary in the results store.

Several processes add to a published summary (plots, an afterburner's metrics, the mount's motion), and each rewrites
``summary.vN.json``. The results store serialises their changes, but an older file could still overwrite a newer one.
"""

from collections.abc import Callable
from typing import Any, TypeVar

from pydantic_core import to_json

from rapid.stores.products.naming import SummaryKeyFields, summary_key
from rapid.stores.products.store import ProductsStore

MAX_WRITES = 5
"""Maximum number of writes. Fewer processes than this add to a summary, so it changes fewer times than this."""


Summary = TypeVar("Summary", bound=SummaryKeyFields)


def put_summary(summary: Summary, products: ProductsStore, *, read_stored: Callable[[Summary], Summary | None]) -> None:
    """Write a summary's JSON file; repeat if the summary has changed in the results store meanwhile.

    Parameters
    ----------
    read_stored
        Reads the same version of the summary from the results store; returns None if it does not exist.

    Notes
    -----
    Each writer compares its document with the store after writing it. The last writer therefore sees all changes, and
    the final document equals the stored summary.
    """
    key = summary_key(summary, kind="summary", extension="json")
    document = _serialise(read_stored(summary) or summary)
    for _ in range(MAX_WRITES):
        products.put(key, document, content_type="application/json")
        stored = read_stored(summary)
        newest = document if stored is None else _serialise(stored)
        if newest == document:
            return
        document = newest


def _serialise(summary: Any) -> bytes:
    return to_json(summary.model_dump(mode="json"), inf_nan_mode="null")
