"""The HTTP endpoint for bucket notifications."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from fastapi import APIRouter, Request

from rapid.base.http.access import extract_secret, make_wrong_secret_error
from rapid.base.http.body_limit import read_request_body
from rapid.outside.arrival.bucket import BucketSource, announce_objects
from rapid.outside.arrival.notification import MAX_BODY_BYTES, ObjectCreated, parse_notification
from rapid.outside.arrival.source import MergedSource, list_buckets


def notify_router(
    source: BucketSource | MergedSource,
    forward: Callable[[Sequence[ObjectCreated]], Awaitable[None]] | None = None,
    *,
    secret: str | None = None,
) -> APIRouter:
    """Return a router with one POST route that takes S3 event notifications.

    The route reports success even for invalid records. After an error response the S3 server would queue the
    notification, and once its queue is full it refuses uploads. Only a missing or wrong secret gives an error, 401 or 403.

    Parameters
    ----------
    forward
        Called with the objects of each notification, for another process that may be watching the bucket instead.
    secret
        What senders must present. Without one, a notification only says where to look: the bucket is asked whether the
        object exists, and for its size and version.
    """
    router = APIRouter()

    @router.post("/notify")
    async def notify(request: Request) -> dict[str, int]:
        """Receive a notification and return the number of its records that were used."""
        body = await read_request_body(request, MAX_BODY_BYTES)
        created, receipt = await asyncio.to_thread(
            parse_notification, body, secret=secret, presented_secret=extract_secret(request)
        )
        if secret is None:
            created = [ObjectCreated(event.bucket, event.key) for event in created]

        receipt = announce_objects(list_buckets(source), created, receipt)
        if receipt.n_refused and not receipt.n_taken:
            raise make_wrong_secret_error(request, body)
        if forward is not None and receipt.n_taken:
            await forward(created)
        return {"taken": receipt.n_taken, "ignored": receipt.n_ignored, "bad": receipt.n_bad}

    return router
