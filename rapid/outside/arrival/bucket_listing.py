"""List the objects of a bucket, newest exposures first, only as far as the caller reads.

S3 lists keys in ascending order, a thousand per request, so the newest raws would come last. To return them first, this
module lists the folders that are named after days one by one, newest first. Before that, it lists the last exposures of
the newest day separately.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Any

from rapid.outside.arrival.newest_first import newest_first, parse_time_key
from rapid.stores.products.s3 import S3Location, client_for

MAX_FOLDER_DEPTH = 3
"""Maximum number of folder levels above the day folders. LSSTCam/20261120/... has one."""

N_NEWEST_EXPOSURES = 5
"""Number of the newest exposures that are listed separately."""

UNDATED_SORT_KEY = 10**15
"""Sort key of a folder without a date in its name. It is listed first, because it may contain the newest raws."""

ALL_DAYS = range(100_000_000)

_DAY_FOLDER = re.compile(r"(?:19|20)\d{6}/$")


@dataclass(frozen=True)
class ListedObject:
    """An object in a bucket.

    Attributes
    ----------
    is_listed
        Whether a listing has returned it. Otherwise a notification has named it.
    is_processed
        Whether it is a raw that has all its results.
    """

    key: str
    size_bytes: int | None = None
    etag: str = ""
    is_listed: bool = False
    is_processed: bool = False


def list_all_objects(
    location: S3Location, *, n_days: int | None = None, days: range = ALL_DAYS
) -> Iterator[ListedObject]:
    """Yield the objects below a location. Some of the newest ones are yielded twice.

    Parameters
    ----------
    n_days
        If given, list only this number of the newest day folders.
    days
        The days, as YYYYMMDD, whose folders may be listed.
    """
    prefixes = [
        candidate
        for candidate in _find_raw_prefixes(location)
        if not (day := _DAY_FOLDER.search(candidate.prefix)) or int(day[0].rstrip("/")) in days
    ]
    yield from _list_newest_exposures(location, prefixes)
    n_days_left = n_days
    for listing_prefix in prefixes:
        if _DAY_FOLDER.search(listing_prefix.prefix) and n_days_left is not None:
            n_days_left -= 1
            if n_days_left < 0:
                continue
        yield from _list_objects(location, listing_prefix)


def list_newest_objects(location: S3Location) -> Iterator[ListedObject]:
    """Yield the objects of the newest exposures with a few requests; nothing if no folder is named after a day."""
    yield from _list_newest_exposures(location, _find_raw_prefixes(location))


@dataclass(frozen=True)
class _ListingPrefix:
    """A prefix to list, with or without the folders below it."""

    prefix: str
    is_recursive: bool = True


def _list_newest_exposures(location: S3Location, prefixes: list[_ListingPrefix]) -> Iterator[ListedObject]:
    newest_day_prefix = next(
        (listing_prefix.prefix for listing_prefix in prefixes if _DAY_FOLDER.search(listing_prefix.prefix)), None
    )
    if newest_day_prefix is not None:
        exposure_folders = sorted(
            _list_folders(location, newest_day_prefix)[0],
            key=lambda folder: parse_time_key(_basename(folder)),
            reverse=True,
        )
        for exposure_folder in exposure_folders[:N_NEWEST_EXPOSURES]:
            yield from _list_objects(location, _ListingPrefix(exposure_folder))


def _find_raw_prefixes(location: S3Location) -> list[_ListingPrefix]:
    """Return the prefixes to list: first those without a day, then the day folders, newest first."""
    prefixes: list[_ListingPrefix] = []
    parents = [location.prefix]
    for _ in range(MAX_FOLDER_DEPTH):
        children: list[str] = []
        for prefix in parents:
            folders, has_objects = _list_folders(location, prefix)
            day_folders = [candidate for candidate in folders if _DAY_FOLDER.search(candidate)]
            if not folders or (not day_folders and any(parse_time_key(_basename(candidate)) for candidate in folders)):
                prefixes.append(_ListingPrefix(prefix))  # this level has raws or folders of exposures
                continue
            if has_objects:
                prefixes.append(_ListingPrefix(prefix, is_recursive=False))
            prefixes += map(_ListingPrefix, day_folders)
            children += [candidate for candidate in folders if candidate not in day_folders]
        parents = children
    prefixes += map(_ListingPrefix, parents)
    return sorted(
        prefixes,
        key=lambda candidate: (parse_time_key(_basename(candidate.prefix)) or UNDATED_SORT_KEY, candidate.prefix),
        reverse=True,
    )


def _list_folders(location: S3Location, prefix: str) -> tuple[list[str], bool]:
    """Return the folders directly below a prefix, and whether it also has objects."""
    folders: list[str] = []
    has_objects = False
    for page in _paginate(location, Prefix=prefix, Delimiter="/"):
        folders += [entry["Prefix"] for entry in page.get("CommonPrefixes", ())]
        has_objects = has_objects or bool(page.get("Contents"))
        if has_objects and not folders:
            break  # a flat bucket: avoid listing it twice
    return folders, has_objects


def list_folder(location: S3Location, folder: PurePosixPath) -> tuple[list[str], dict[str, float]]:
    """Return the names of the folders in a folder, and the times at which its objects were written, by name [s]."""
    pages = list(_paginate(location, Prefix=f"{folder}/".removeprefix("./"), Delimiter="/"))
    objects = (entry for page in pages for entry in page.get("Contents", ()))
    subfolders = [_basename(entry["Prefix"]) for page in pages for entry in page.get("CommonPrefixes", ())]
    return subfolders, {_basename(entry["Key"]): entry["LastModified"].timestamp() for entry in objects}


def _list_objects(location: S3Location, listing_prefix: _ListingPrefix) -> Iterator[ListedObject]:
    """Yield the objects below a prefix, starting with the last page of the listing; newest first within a page."""
    pages = [
        [
            ListedObject(entry["Key"], entry["Size"], entry.get("ETag", "").strip('"'), is_listed=True)
            for entry in page.get("Contents", ())
        ]
        for page in _paginate(
            location, Prefix=listing_prefix.prefix, **({} if listing_prefix.is_recursive else {"Delimiter": "/"})
        )
    ]
    while pages:
        by_key = {listed.key: listed for listed in pages.pop()}
        for key in newest_first(list(by_key)):
            yield by_key[key]


def _paginate(location: S3Location, **parameters: str) -> Iterator[Any]:
    yield from client_for(location).get_paginator("list_objects_v2").paginate(Bucket=location.bucket, **parameters)


def _basename(key: str) -> str:
    """Return the last name of a key or prefix."""
    return key.rstrip("/").rpartition("/")[2]
