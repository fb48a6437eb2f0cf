"""The options with which the buckets of raws are read. The URI of a raw has none, so every process looks them up here."""

import json
import os
from collections.abc import Iterable

VARIABLE = "_RAPID_BUCKETS_OF_RAWS"
"""The environment variable through which child processes inherit them."""


def remember_buckets(locations: Iterable[str]) -> None:
    """Record the locations of raws that are buckets with options, for this process and its children."""
    if urls := [url for url in locations if url.startswith(("s3:", "s3+")) and "?" in url]:
        os.environ[VARIABLE] = json.dumps(urls)


def list_buckets_with_options() -> list[str]:
    """Return the URLs that `remember_buckets` has recorded."""
    return list(json.loads(os.environ.get(VARIABLE, "[]")))
