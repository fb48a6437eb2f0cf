"""The open requests: collect their events, and publish their progress."""

import asyncio
from collections.abc import Iterator

import structlog

from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.decide import ExposureMetadata, may_belong
from rapid.coordination.requests.models import RequestRecord
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.exposure.models import ExposureInfo
from rapid.head.requests.request_handler import RequestHandler

log = structlog.get_logger()

ANSWER_KEY_FIELD = "answer_key"
"""Field of a request's record that holds the Redis key where the observing script expects the answer."""


class OpenRequests:
    """Open requests, by id.

    Attributes
    ----------
    new_exposures : set of int
        Exposures that were enqueued since the requests were last advanced.
    lock : asyncio.Lock
        Held by each task that changes a request. One task accepts requests, and another processes events.
    wake : asyncio.Event
        Set when a request must be advanced.
    """

    def __init__(self, requests: AsyncRequestQueue, archive: RequestArchive, *, fencing_token: int) -> None:
        self.queue = requests
        self.archive = archive
        self._fencing_token = fencing_token
        self._by_id: dict[str, RequestHandler] = {}
        self._ids_to_advance: set[str] = set()
        self.new_exposures: set[int] = set()
        self.lock = asyncio.Lock()
        self.wake = asyncio.Event()

    def __len__(self) -> int:
        return len(self._by_id)

    def __iter__(self) -> Iterator[RequestHandler]:
        return iter(self._by_id.values())

    def __contains__(self, request_id: object) -> bool:
        return request_id in self._by_id

    def get(self, request_id: str) -> RequestHandler | None:
        """Return a request, None if it is not open."""
        return self._by_id.get(request_id)

    def add(self, handler: RequestHandler) -> None:
        """Add an open request."""
        self._by_id[handler.record.request_id] = handler
        handler.schedule_advance = lambda: self.schedule_advance(handler.record.request_id)

    def notify_exposure_enqueued(self, exposure_id: int) -> None:
        """Note that an exposure, or further raws of it, arrived and was enqueued. Never waits."""
        if self._by_id:
            self.new_exposures.add(exposure_id)
            self.wake.set()

    def requires_all_detectors(self, info: ExposureInfo) -> bool:
        """Return whether an open request needs all detectors of an exposure, so that none may be skipped under load."""
        metadata = ExposureMetadata.from_info(info)
        return any(
            handler.spec.guaranteed
            and may_belong(handler.spec.select, metadata, after=handler.record.after, chosen=handler.record.members)
            for handler in self._by_id.values()
        )

    def schedule_advance(self, *request_ids: str) -> None:
        """Mark requests so that the request server calls their `RequestHandler.advance`."""
        self._ids_to_advance.update(request_ids)
        self.wake.set()

    def pop_scheduled(self) -> set[str]:
        """Return the marked requests and clear their marks."""
        request_ids, self._ids_to_advance = self._ids_to_advance, set()
        return request_ids

    async def publish_progress(self, handler: RequestHandler, now_ms: int) -> None:
        """Publish a request's record if it changed; remove the request if it has ended."""
        old_record = handler.record
        new_record = handler.as_record(now_ms)
        if new_record == old_record:
            return
        handler.record = new_record.model_copy(update={"version": old_record.version + 1})
        await self.publish(handler.record)
        if handler.record.state.is_final:
            self._by_id.pop(old_record.request_id, None)
            log.info("request ended", request_id=old_record.request_id, state=handler.record.state.value)

    async def publish(self, record: RequestRecord) -> None:
        """Write a request's record to Redis as it is, and also to the results store if the request has ended."""
        counter_name = ""
        if record.state.is_final and not record.is_look_up:
            # Write to the results store first: a published end must survive a flush of Redis.
            await asyncio.to_thread(self.archive.put, record)
            counter_name = f"requests_{record.state.value}"
            await self.answer_pushed_request(record)
        await self.queue.put(record, lead_token=self._fencing_token, counter=counter_name)

    async def answer_pushed_request(self, record: RequestRecord) -> None:
        """If the observatory control system (OCS) pushed the request onto a Redis list, write the answer for its script."""
        if record.source == "ocs" and (key := record.outside.get(ANSWER_KEY_FIELD)):
            await self.queue.answer_pushed(key, record)
