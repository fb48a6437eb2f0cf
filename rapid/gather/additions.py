"""Store what is added to a summary: its files, and changes after its publication."""

import contextlib
from typing import Any

from rapid.errors import NotFoundError
from rapid.stores.products.naming import summary_key
from rapid.stores.products.store import ProductsStore
from rapid.stores.products.summary_document import put_summary
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

CONTENT_TYPES = {
    "ecsv": "text/plain; charset=utf-8",
    "gz": "application/gzip",
    "jpg": "image/jpeg",
    "json": "application/json",
    "mp4": "video/mp4",
    "npz": "application/octet-stream",
    "png": "image/png",
    "txt": "text/plain; charset=utf-8",
    "yaml": "application/yaml",
    "zip": "application/zip",
}

TRACEBACK_SUFFIX = "_traceback"
"""Follows the name of a focal-plane step that has failed, in the kind of the file with its traceback."""


def add_product(summary: ExposureSummary, products: ProductsStore, kind: str, extension: str, data: bytes) -> None:
    """Store a file of a summary, and enter its key in the summary's ``products``."""
    key = summary_key(summary, kind=kind, extension=extension)
    products.put(key, data, content_type=CONTENT_TYPES[extension])
    summary.products[kind] = key


def copy_products(source: ExposureSummary, summary: ExposureSummary, products: ProductsStore) -> None:
    """Give a summary the files of another version, as far as the cleanup has left them."""
    for kind, key in source.products.items():
        extension = key.rpartition(".")[2]
        if extension not in CONTENT_TYPES or key != summary_key(source, kind=kind, extension=extension):
            summary.products[kind] = key  # It belongs to a plugin, or to no single version.
            continue
        with contextlib.suppress(NotFoundError):
            add_product(summary, products, kind, extension, products.get(key))


def add_to_published(
    summary: ExposureSummary, results: ResultsStore, products: ProductsStore, /, **additions: Any
) -> ExposureSummary | None:
    """Change a summary in both stores. The additions and the result are those of `ResultsStore.add_to_summary`."""
    if (stored := results.add_to_summary(summary, **additions)) is not None:
        put_summary(stored, products, read_stored=results.same_summary)
    return stored
