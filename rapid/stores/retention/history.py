"""The record of deletions: JSON files in the folder ``CAMERA/deletions`` of the products store.

They are not in the database, because restoring a backup would erase them there.
"""

import secrets
from collections.abc import Iterator
from datetime import datetime

from pydantic import BaseModel, Field, ValidationError

from rapid.errors import NotFoundError
from rapid.stores.products.store import ProductsStore

HISTORY_FOLDER = "deletions"


class DeletionRecord(BaseModel):
    """Files that were deleted together. It is written before the first one is deleted, and again after the last."""

    at: datetime = Field(description="UTC.")
    author: str
    category: str
    retention_days: int | None
    store: str = Field(description="The folder or bucket to which the keys are relative.")
    files: dict[str, int] = Field(description="Size in bytes by key.")
    is_finished: bool = Field(
        default=False, description="False if interrupted; some of the files may then still exist."
    )


class DeletionHistory:
    """The deletions of one camera's products and calibs."""

    def __init__(self, products: ProductsStore, camera: str) -> None:
        self._products, self._folder = products, f"{camera}/{HISTORY_FOLDER}"

    def make_key(self, at: datetime) -> str:
        """Return the key for a new record. Keys sort by time."""
        return f"{self._folder}/{at:%Y%m%d}/{at:%H%M%S}-{secrets.token_hex(6)}.json"

    def put(self, key: str, record: DeletionRecord) -> None:
        """Write a record."""
        self._products.put(key, record.model_dump_json(indent=1).encode(), content_type="application/json")

    def read(self) -> Iterator[DeletionRecord | str]:
        """Yield all records, oldest first, and an error message in place of each one that cannot be read."""
        for key in self._products.list(f"{self._folder}/"):
            try:
                yield DeletionRecord.model_validate_json(self._products.get(key))
            except (ValidationError, NotFoundError):
                yield f"{key} is not a record of deletions"
