"""The ledger of written files, which is the evidence that this installation wrote a file that can expire.

A writer records the size and checksum of each file that can expire, after it has written it. The cleanup deletes a file
only while it still matches that entry. A writer that is killed in between leaves a file without an entry, which is kept.
"""

import hashlib
import os
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple
from zlib import crc32

import sqlalchemy as sa

from rapid.stores.products.naming import PRODUCT_HASH, is_safe_key
from rapid.stores.products.s3 import is_s3_uri, parse_object_uri
from rapid.stores.products.store import ProductsStore, url_to_path
from rapid.stores.results.file_schema import written_file
from rapid.stores.results.sql import SqlStore
from rapid.stores.retention.products import classify_product, parse_night_folder

_KEY_COLUMNS = ("camera", "day_obs", "path")
N_KEYS_PER_QUERY = 900
"""Number of entries that are read at once. Databases limit the number of a query's parameters."""


class LedgerEntry(NamedTuple):
    """A file as it was written.

    Attributes
    ----------
    is_inherited
        This database may be a copy, whose original still needs the file.
    """

    size_bytes: int
    md5: str
    is_inherited: bool = False

    @classmethod
    def of(cls, data: bytes) -> "LedgerEntry":
        """Return the entry for the contents of a file."""
        return cls(len(data), hashlib.new(PRODUCT_HASH, data, usedforsecurity=False).hexdigest())


def _split_key(key: str) -> dict[str, Any] | None:
    """Return the key columns of a product that can expire; None for any other."""
    camera, _, rest = key.partition("/")
    folder, _, path = rest.partition("/")
    day_obs = parse_night_folder(folder)
    if day_obs is None or classify_product(key) is None:
        return None
    return {"camera": camera, "day_obs": day_obs, "path": path}


class FileLedger(SqlStore):
    """The entries of the files in one products store."""

    def __init__(self, engine: sa.Engine, products: ProductsStore) -> None:
        super().__init__(engine)
        self._products = products

    @cached_property
    def _tags(self) -> dict[str, int]:
        """Hashes of the locations of both stores. They leave out servers, which hosts may know by different names."""
        if self.engine.dialect.name == "postgresql":
            database = str(self._fetch(sa.select(sa.func.current_database()))[0][0])
        else:
            database = str(Path(self.engine.url.database or "").resolve())
        url = self._products.url("any")
        store = "{0.bucket}/{0.path}".format(parse_object_uri(url)) if is_s3_uri(url) else url_to_path(url).resolve()
        return {"database_tag": crc32(os.fsencode(database)), "store_tag": crc32(os.fsencode(store))}

    @cached_property
    def _is_neighbour(self) -> bool | None:
        """Whether this is the database in the data folder that has the products; None if no such folder has one."""
        url = self._products.url("any")
        neighbour = None if is_s3_uri(url) else url_to_path(url).resolve().parent.with_name("results.sqlite")
        if neighbour is None or not neighbour.exists():
            return None
        return neighbour.resolve() == Path(self.engine.url.database or "").resolve()

    def record_contents(self, contents: Mapping[str, bytes]) -> None:
        """Record files that were just written, by key. Products that never expire need no entry and are skipped."""
        self.record({key: LedgerEntry.of(data) for key, data in contents.items() if _split_key(key)})

    def record(self, entries: Mapping[str, LedgerEntry]) -> None:
        """Record entries by key, in one transaction."""
        rows = [
            columns | self._tags | {"size_bytes": entry.size_bytes, "md5": entry.md5}
            for key, entry in sorted(entries.items())  # in one order, so that two writers cannot deadlock
            if (columns := _split_key(key))
        ]
        self._upsert(written_file, rows, _KEY_COLUMNS)

    @cached_property
    def _is_inherited(self) -> sa.ColumnElement[bool]:
        """The condition that an entry is not this database's own.

        An entry is its own if neither store has moved since it was made. After a move, products in a data folder belong
        to the database in that folder, and other products to a database that has stayed in its place.
        """
        is_same_database, is_same_store = (written_file.c[name] == tag for name, tag in self._tags.items())
        is_own_after_move = is_same_database if self._is_neighbour is None else sa.literal(self._is_neighbour)
        return ~sa.or_(is_same_database & is_same_store, ~is_same_store & is_own_after_move)

    def read(self, keys: Iterable[str]) -> dict[str, LedgerEntry]:
        """Return the entries of some files of one night, by key."""
        column = written_file.c
        wanted = filter(None, map(_split_key, filter(is_safe_key, keys)))
        entries = {}
        while chunk := list(islice(wanted, N_KEYS_PER_QUERY)):
            camera, day_obs = chunk[0]["camera"], chunk[0]["day_obs"]
            statement = sa.select(column.path, column.size_bytes, column.md5, self._is_inherited.label("is_inherited"))
            statement = statement.where(column.path.in_(columns["path"] for columns in chunk))
            for row in self._fetch(statement.filter_by(camera=camera, day_obs=day_obs)):
                entries[f"{camera}/{day_obs}/{row.path}"] = LedgerEntry(row.size_bytes, row.md5, bool(row.is_inherited))
        return entries

    def has_inherited(self, camera: str, day_obs: int) -> bool:
        """Return whether a night has an entry that is not this database's own."""
        statement = sa.select(written_file.c.path).filter_by(camera=camera, day_obs=day_obs)
        return bool(self._fetch(statement.where(self._is_inherited).limit(1)))

    def count(self, camera: str, day_obs: int) -> int:
        """Return the number of a night's entries that this database has made itself."""
        column = written_file.c
        is_own = column.database_tag == self._tags["database_tag"]
        statement = sa.select(sa.func.count()).where(column.camera == camera, column.day_obs == day_obs, is_own)
        return self._fetch_count(statement)

    def forget(self, keys: Iterable[str]) -> None:
        """Remove the entries of deleted files. A file that somebody then copies back is not deleted again."""
        if rows := [columns for key in sorted(keys) if (columns := _split_key(key))]:
            is_this_file = (written_file.c[name] == sa.bindparam(name) for name in _KEY_COLUMNS)
            with self._begin("cannot write written_file") as connection:
                connection.execute(written_file.delete().where(*is_this_file), rows)

    def record_stored(self, keys: Collection[str]) -> None:
        """Record files that a child process of this one has just written."""
        self.record_contents({key: self._products.get(key) for key in keys if _split_key(key)})


class RecordingStore:
    """A products store that enters what it writes in the ledger of a results store."""

    def __init__(self, products: ProductsStore, engine: sa.Engine) -> None:
        self._products, self._ledger = products, FileLedger(engine, products)

    def put(self, key: str, data: bytes, *, content_type: str = "application/octet-stream") -> None:
        """Write a product and record it."""
        self._products.put(key, data, content_type=content_type)
        self._ledger.record_contents({key: data})

    def get(self, key: str) -> bytes:
        """Return a product's bytes."""
        return self._products.get(key)

    def exists(self, key: str) -> bool:
        """Whether a product exists."""
        return self._products.exists(key)

    def list(self, prefix: str = "") -> Iterator[str]:
        """Yield the keys that start with a prefix, in order."""
        return self._products.list(prefix)

    def delete(self, key: str) -> None:
        """Remove a product; no error if it does not exist."""
        self._products.delete(key)

    def url(self, key: str) -> str:
        """Return a product's location."""
        return self._products.url(key)
