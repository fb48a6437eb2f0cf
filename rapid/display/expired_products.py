"""Leave products that the cleanup has deleted out of the API's responses.

Stored summaries and results never change, so they list their pictures and star lists even after these have expired.
"""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TypeVar

from payloads.night.story import Chapter
from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.times import day_obs_at
from rapid.display.models import ExposureView
from rapid.errors import RapidError
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.retention.products import N_KEY_PARTS, classify_product

Record = TypeVar("Record", ExposureSummary, DetectorResult)

LISTING_TIMEOUT_S = 2.0
"""Timeout for listing products. After it they count as present, so that the numbers do not wait for a slow store."""


async def find_expired(store: ProductsStore, keys: Iterable[str | None]) -> set[str]:
    """Return those keys of pictures and star lists whose files are gone; none if the store does not respond."""
    keys_by_folder: defaultdict[str, set[str]] = defaultdict(set)
    # The running night never expires, so its pages need not wait for the store.
    today = str(day_obs_at(utc_now()))
    for key in filter(None, keys):
        parts = key.split("/")
        if classify_product(key) is not None and len(parts) == N_KEY_PARTS and parts[1] < today:
            keys_by_folder[key.rpartition("/")[0]].add(key)

    def list_missing() -> set[str]:
        return {key for folder, listed in keys_by_folder.items() for key in listed.difference(store.list(f"{folder}/"))}

    try:
        async with asyncio.timeout(LISTING_TIMEOUT_S):
            return await asyncio.to_thread(list_missing) if keys_by_folder else set()
    except (RapidError, OSError, TimeoutError):
        return set()


def without_keys(products: Mapping[str, str], expired: Collection[str]) -> dict[str, str]:
    """Return the keys of products by kind, without the expired ones."""
    return {kind: key for kind, key in products.items() if key not in expired}


def _copy_without(records: Sequence[Record], expired: Collection[str]) -> list[Record]:
    return [record.model_copy(update={"products": without_keys(record.products, expired)}) for record in records]


async def prune_records(store: ProductsStore, records: Sequence[Record]) -> list[Record]:
    """Return copies of summaries or results without their expired products."""
    expired = await find_expired(store, (key for record in records for key in record.products.values()))
    return _copy_without(records, expired)


async def prune_exposure(store: ProductsStore, view: ExposureView) -> ExposureView:
    """Return a copy of an exposure without its expired products, whose kinds it lists in ``expired_products``."""
    expired = await find_expired(store, (key for summary in view.summaries for key in summary.products.values()))
    return view.model_copy(
        update={
            "products": without_keys(view.products, expired),
            "expired_products": [kind for kind, key in view.products.items() if key in expired],
            "summaries": _copy_without(view.summaries, expired),
        }
    )


async def prune_story(store: ProductsStore, story: Sequence[Chapter]) -> list[Chapter]:
    """Return copies of a night's fault periods without their expired pictures."""
    expired = await find_expired(store, (picture.product for chapter in story for picture in chapter.pictures))
    return [
        chapter.model_copy(
            update={"pictures": [picture for picture in chapter.pictures if picture.product not in expired]}
        )
        for chapter in story
    ]
