"""The common interface of the products stores in directories and in buckets."""

from collections.abc import Iterator
from pathlib import Path
from typing import Protocol
from urllib.parse import unquote, urlsplit

from rapid.base.text.plain_text import strip_credentials
from rapid.errors import ConfigurationError
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import StoredFile, summary_key
from rapid.stores.products.s3 import S3Store, is_s3_uri, parse_store_url

__all__ = ["ProductsStore", "open_products", "summary_key"]


class ProductsStore(Protocol):
    """Stores products by key (see `rapid.stores.products.naming`). Threads and processes may share a store."""

    def put(self, key: str, data: bytes, *, content_type: str = "application/octet-stream") -> None:
        """Write a complete product; it replaces an older one with the same key.

        Raises
        ------
        ValueError
            Raised for an unsafe key.
        StoreError
            Raised if the write failed; readers then see no part of the product.
        """
        ...

    def get(self, key: str) -> bytes:
        """Return a product's bytes.

        Raises
        ------
        NotFoundError
            Raised if the product does not exist, or if the key is not valid.
        StoreError
            Raised if the store is unavailable.
        """
        ...

    def exists(self, key: str) -> bool:
        """Whether a product exists."""
        ...

    def list(self, prefix: str = "") -> Iterator[str]:
        """Yield the keys that start with a prefix, in order."""
        ...

    def delete(self, key: str) -> None:
        """Remove a product; no error if it does not exist."""
        ...

    def url(self, key: str) -> str:
        """Return a product's location: ``file:///...`` or ``s3://...``."""
        ...


class ListableStore(ProductsStore, Protocol):
    """A products store that also gives the sizes and ages of its files."""

    def list_files(self, folder: str) -> Iterator[StoredFile]:
        """Yield all files below a folder, whatever their names. A link is yielded as such, and never followed."""
        ...

    def delete_file(self, file: StoredFile) -> bool:
        """Remove a listed file, and return True; False if it has been changed or removed since it was listed."""
        ...


class VerifiableStore(ListableStore, Protocol):
    """A products store in which the cleanup can find all files, and check that they are unchanged."""

    def list_folders(self, folder: str) -> Iterator[str]:
        """Yield the names of the folders in a folder, and of the links in it."""
        ...

    def has_checksum(self, file: StoredFile, algorithm: str, checksum: str) -> bool:
        """Return whether a listed file has a checksum. Raises `NotFoundError` if it no longer exists."""
        ...

    def locate(self, key: str) -> str:
        """Return the path or the URI of a listed file, or of the root for an empty key."""
        ...


def url_to_path(url: str) -> Path:
    """Return the path that a ``file:`` URL or a plain path names.

    Raises
    ------
    ConfigurationError
        Raised for another scheme, or a ``file:`` URL of another host.
    """
    scheme, separator, rest = url.partition("://")
    if not separator and not url.startswith("s3:"):  # A bucket's URL that lacks a slash must not become a folder.
        return Path(url).expanduser()
    if scheme != "file" or rest.partition("/")[0] not in {"", "localhost"}:
        raise ConfigurationError(
            "url", f"{strip_credentials(url)!r} is neither a path nor file:///path nor s3://bucket/prefix"
        )
    return Path(unquote(urlsplit(url).path))


def open_products(url: str) -> VerifiableStore:
    """Open a products store.

    Parameters
    ----------
    url
        ``/path``, ``file:///path``, ``s3://bucket/prefix?endpoint_url=http://...`` or
        ``s3+http://host:port/bucket/prefix``.

    Raises
    ------
    ConfigurationError
        Raised if the URL is none of these.
    """
    if is_s3_uri(url):
        return S3Store(parse_store_url(url))
    return DirectoryStore(url_to_path(url))
