"""List the objects in the bucket that RubinTV reads, and tell which of them need no comparison."""

import re
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime, timedelta

from rapid.errors import NotFoundError
from rapid.publish.messages import checksum
from rapid.stores.products.naming import StoredFile, is_safe_key
from rapid.stores.products.s3 import S3Store
from rapid.stores.products.store import ListableStore

_PICTURE_KEY = re.compile(r".*/\d+/[^/]+\.(jpe?g|png)")

UNCERTAIN_PERIOD = timedelta(minutes=10)
"""Time before the last upload in which a publisher that was stopped or replaced may have left an outdated object."""


def list_objects(store: ListableStore, folder: str) -> dict[str, StoredFile]:
    """Return the objects below a folder by key, with their MD5 checksum as the revision.

    The ETag of encrypted or multipart objects in S3 is not an MD5, so these never match. Nor do the settled pictures of
    exposures in a folder, which have gigabytes and are hardly ever made again.
    """
    objects = {file.key: file for file in store.list_files(folder) if is_safe_key(file.key) and not file.is_link}
    if not isinstance(store, S3Store):
        for key in objects.keys() - filter(_PICTURE_KEY.fullmatch, find_settled_uploads(objects)):
            with suppress(NotFoundError):  # removed meanwhile
                objects[key] = objects[key]._replace(revision=checksum(store.get(key)))
    return objects


def find_settled_uploads(objects: Mapping[str, StoredFile]) -> dict[str, datetime]:
    """Return the times of the uploads that have ended long before the last one, by key."""
    times = {key: file.modified_at for key, file in objects.items()}
    last = max(times.values(), default=None)
    return {key: time for key, time in times.items() if last and last - time > UNCERTAIN_PERIOD}
