"""Bucket notifications over HTTP for the ingest role: single ones, or batches from a Kafka REST proxy.

After a 200 response no accepted file can be lost: it is either queued in Redis, or in a bucket that is scanned regularly.
"""

import asyncio
import json
from collections import Counter
from dataclasses import dataclass
from typing import Any

import structlog
from fastapi import APIRouter, Depends, HTTPException, Request
from pydantic import ValidationError

from rapid.base.http.access import extract_secret, make_wrong_secret_error
from rapid.base.http.body_limit import read_request_body
from rapid.base.text.json_text import describe_json_error, load_json
from rapid.definitions.camera.models import Camera
from rapid.errors import StoreError
from rapid.ingest import store
from rapid.ingest.files import FileRule, find_rule
from rapid.ingest.models import UNPROTECTED_REASON, KafkaRecord
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.bucket import notify_buckets
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.notification import MAX_BODY_BYTES, NotificationReceipt, ObjectCreated, parse_notification
from rapid.outside.arrival.source import RawSource, list_buckets
from rapid.stores.products.s3 import S3Location

log = structlog.get_logger()

BATCH_SIZE_FACTOR = 4
"""Maximum size of a batch, as a multiple of the maximum size of one notification."""
MAX_RECORDS_BYTES = BATCH_SIZE_FACTOR * MAX_BODY_BYTES
MAX_RECORDS = 10_000
"""Maximum number of records in a batch. A REST proxy sends a few hundred."""


@dataclass(frozen=True)
class NotificationSettings:
    """Settings that decide which notifications are accepted.

    Attributes
    ----------
    buckets
        Buckets accepted in notifications, in addition to the watched bucket.
    endpoint_url
        S3 server of those buckets; None for the server that the environment variables name.
    secret
        Required value of a notification's ``opaqueData`` field, which serves as a shared secret.
    """

    buckets: frozenset[str] = frozenset()
    endpoint_url: str | None = None
    rules: tuple[FileRule, ...] = ()
    secret: str | None = None


class NotificationEndpoint:
    """Accepts notifications over HTTP.

    Parameters
    ----------
    source
        The watched source, if any. Notifications of raws in its buckets are passed to it, instead of being queued in Redis.
    """

    def __init__(
        self,
        camera: Camera,
        job_queue: AsyncJobQueue,
        settings: NotificationSettings,
        *,
        source: RawSource | None = None,
    ) -> None:
        self._camera = camera
        self._job_queue = job_queue
        self._settings = settings
        self._watched_buckets = list_buckets(source)
        self.has_secret = bool(settings.secret)

    async def accept(self, body: bytes | str, *, given: str = "") -> NotificationReceipt:
        """Accept one notification. ``given`` is the secret from the request's header, if it has one.

        Raises
        ------
        StoreError
            Raised if Redis does not respond. The sender should try again.
        """
        created_objects, receipt = await asyncio.to_thread(
            parse_notification, body, secret=self._settings.secret, presented_secret=given
        )
        uris = []
        n_watched = 0
        for notification in created_objects:
            if self._is_in_watched_bucket(notification):
                n_watched += 1
            elif (uri := self._make_uri(notification)) is not None:
                uris.append(uri)
        if n_watched:
            await asyncio.to_thread(notify_buckets, self._watched_buckets, body)
        await self._job_queue.execute(store.queue_files, uris)
        n_unrelated = len(created_objects) - n_watched - len(uris)
        return NotificationReceipt(
            receipt.n_taken - n_unrelated, receipt.n_ignored + n_unrelated, receipt.n_bad, receipt.n_refused
        )

    def _is_in_watched_bucket(self, created_object: ObjectCreated) -> bool:
        is_watched = any(bucket.watches(created_object) for bucket in self._watched_buckets)
        return is_watched and not self._has_rule(created_object.key)

    def _has_rule(self, key: str) -> bool:
        return find_rule(key, self._settings.rules, self._camera.name) is not None

    def _make_uri(self, created_object: ObjectCreated) -> str | None:
        """Return the URI of an object to ingest; None if its bucket is not accepted, or it is no raw and matches no rule."""
        watched = {bucket.location.bucket: bucket.location for bucket in self._watched_buckets}
        if created_object.bucket not in self._settings.buckets and created_object.bucket not in watched:
            return None
        is_raw = classify_file(created_object.key, self._camera) is FileKind.RAW
        if "\n" in created_object.key or not (is_raw or self._has_rule(created_object.key)):
            return None
        server = watched.get(created_object.bucket) or next(iter(watched.values()), self._settings)
        endpoint = server.endpoint_url
        return S3Location(created_object.bucket, endpoint_url=endpoint).uri(created_object.key)

    async def accept_batch(self, body: bytes, *, given: str = "") -> NotificationReceipt:
        """Accept a batch of Kafka records with notifications; bad ones are counted and skipped.

        Raises
        ------
        StoreError
            Raised if Redis does not respond.
        ValueError
            Raised if the body is not a batch.
        """
        values = await asyncio.to_thread(lambda: [_extract_notification(record) for record in _parse_records(body)])
        total = Counter(n_bad=values.count(None))
        for value in values:
            if value is not None:
                total.update(vars(await self.accept(value, given=given)))
        return NotificationReceipt(**total)


def _parse_records(body: bytes) -> list[Any]:
    """Return the records of a batch: a list, or an object with ``records``."""
    try:
        document = load_json(body, scale=BATCH_SIZE_FACTOR)
    except ValueError as error:
        raise ValueError(f"the body {describe_json_error(error)}") from error
    records = document.get("records") if isinstance(document, dict) else document
    if not isinstance(records, list):
        raise ValueError("the body must be a list of records, or an object with records")
    if len(records) > MAX_RECORDS:
        raise ValueError(f"{len(records)} records: a batch has at most {MAX_RECORDS}")
    return records


def _extract_notification(record: Any) -> str | None:
    """Return the notification in a record as text; None if it has none."""
    try:
        value = KafkaRecord.model_validate(record).value
    except ValidationError:
        return None
    return json.dumps(value) if isinstance(value, dict) else value if isinstance(value, str) else None


def ingest_router(endpoint: NotificationEndpoint, *, allows_no_secret: bool = False) -> APIRouter:
    """Return the routes ``POST /notify`` (one notification) and ``POST /records`` (a batch).

    Parameters
    ----------
    allows_no_secret
        Whether an endpoint without a secret takes everybody's notifications. Otherwise it takes none.
    """
    is_open = endpoint.has_secret or allows_no_secret
    router = APIRouter(dependencies=[] if is_open else [Depends(_refuse_notification)])

    @router.post("/notify")
    async def notify(request: Request) -> dict[str, int]:
        """Accept an S3 event notification."""
        return await _handle_request(endpoint.accept, request, MAX_BODY_BYTES)

    @router.post("/records")
    async def records(request: Request) -> dict[str, int]:
        """Accept a batch of records with notifications."""
        return await _handle_request(endpoint.accept_batch, request, MAX_RECORDS_BYTES)

    return router


async def _refuse_notification() -> None:
    log.warning("a notification is refused", reason=UNPROTECTED_REASON)
    raise HTTPException(403, UNPROTECTED_REASON)


async def _handle_request(accept: Any, request: Request, limit: int) -> dict[str, int]:
    try:
        body = await read_request_body(request, limit)
        receipt: NotificationReceipt = await accept(body, given=extract_secret(request))
    except StoreError as error:
        raise HTTPException(503, error.message, headers={"Retry-After": "5"}) from None
    except ValueError as error:
        raise HTTPException(422, str(error)) from None
    if receipt.n_bad or receipt.n_refused:
        log.warning("bad notification records", n_bad=receipt.n_bad, n_refused=receipt.n_refused)
    if receipt.n_refused and not receipt.n_taken:
        raise make_wrong_secret_error(request, body)
    return {"taken": receipt.n_taken, "ignored": receipt.n_ignored, "bad": receipt.n_bad}
