"""Accept or refuse each submitted request once, and answer its sender.

Clients submit requests and cancellations as entries of the *inbox*, a Redis stream. The observatory's scripts instead
*push* their requests onto Redis lists.

An accepted request is written to the results store before the answer is sent, so that it cannot be lost. A new leader can
therefore continue it, and can answer a request whose head died between these two steps.
"""

import asyncio
import contextlib
from collections.abc import Callable
from pkgutil import resolve_name

import structlog

from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.requests.checks import check_run, check_spec
from rapid.coordination.requests.commands import PUSHED_ANSWER_TTL_MS, REDIS_RETENTION_MS, InboxEntry
from rapid.coordination.requests.errors import QueueFullError, to_request_fault
from rapid.coordination.requests.exposure_names import read_named_request
from rapid.coordination.requests.models import RequestFault, RequestRecord, RequestSpec, RequestState
from rapid.coordination.requests.reading import MAX_BYTES
from rapid.coordination.requests.request_lists import RequestList, list_spellings, load_request_lists
from rapid.errors import BadRequestError, RapidError, RefusedError, StoreError
from rapid.head.requests.open_requests import ANSWER_KEY_FIELD, OpenRequests
from rapid.head.requests.request_context import RequestContext, require_spec
from rapid.head.requests.request_handler import RequestHandler
from rapid.job_queue.redis_operation import is_on_cluster

log = structlog.get_logger()

PUSHED_LIST_POLL_INTERVAL_S = 5.0
"""Interval at which the scripts' Redis lists are also read under other spellings of the camera's name [s]."""

MAX_DUPLICATE_IDS = 50
"""Maximum number of duplicate submissions of an open request that are updated under their own ids.

Later duplicates must read the answer under the id of the original request.
"""

N_RESTORED_REQUESTS = 200
"""Number of ended requests that are restored after Redis has lost its data."""


def make_request_handler(
    record: RequestRecord, detectors: frozenset[int] | None, context: RequestContext
) -> RequestHandler:
    """Return the object that fulfils a request.

    Raises
    ------
    BadRequestError
        Raised if the record does not contain a valid request.
    """
    kind = require_spec(record).select.kind
    # The class is imported on first use, because it loads numpy and science code that a head otherwise does not need.
    handler_class: Callable[..., RequestHandler] = resolve_name(f"{__package__}.{kind.handler}")
    return handler_class(record, detectors, context) if "detectors" in kind.allows else handler_class(record, context)


class RequestIntake:
    """Accepts, refuses and cancels requests; restores those that an earlier head had accepted.

    Parameters
    ----------
    open_requests
        Collection for accepted requests.
    accepts_jobs
        Whether the jobs of a Universal Worker Service (UWS) are accepted.
    """

    def __init__(
        self, context: RequestContext, open_requests: OpenRequests, *, max_open: int, accepts_jobs: bool
    ) -> None:
        self._context = context
        self._job_queue = context.job_queue
        self._request_queue = open_requests.queue
        self._is_redis_cluster: bool | None = None
        self._archive = open_requests.archive
        self._control = AsyncControlStore(context.job_queue.connection, context.camera, context.registry)
        self._open_requests = open_requests
        self._max_open = max_open
        self._accepts_jobs = accepts_jobs
        self.pushed_lists = load_request_lists()

    async def restore(self) -> None:
        """Restore the requests that Redis has lost, and continue those that have not ended."""
        open_records = await asyncio.to_thread(self._archive.open_records, self._context.camera.name)
        ids_in_redis = set(await self._request_queue.open_ids())
        await self._restore_ended(open_records)
        for archived_record in open_records:
            record = await self._read_or_none(archived_record.request_id)
            if record is not None and record.state.is_final:
                await asyncio.to_thread(self._archive.put, record)  # it ended, but the store missed the last update
                continue
            if record is None or record.spec is None:
                record = archived_record  # lost, or still in the inbox because its head died before answering
            await self._resume(record)
            if archived_record.request_id not in ids_in_redis:
                await self._request_queue.put(record, lead_token=self._context.fencing_token)
        if open_records:
            log.info("requests resumed", n_open=len(self._open_requests))

    async def _restore_ended(self, open_records: list[RequestRecord]) -> None:
        """Restore the recent requests that have ended and that Redis lacks, with the answers for their scripts."""
        camera, now_ms = self._context.camera.name, await self._job_queue.now_ms()
        ended_ids = await asyncio.to_thread(self._archive.list_ended_ids, camera, N_RESTORED_REQUESTS)
        known_ids = set(await self._request_queue.list_accepted_ids())
        lost_ids = [request_id for request_id in reversed(ended_ids) if request_id not in known_ids]
        # A script that has pushed the same value again waits for the new answer.
        awaited_keys = {record.outside.get(ANSWER_KEY_FIELD) for record in open_records}

        for request_id in lost_ids:
            if record := await asyncio.to_thread(self._archive.get, camera, request_id):
                has_expired = now_ms - (record.finished_ms or 0) > PUSHED_ANSWER_TTL_MS
                if not has_expired and record.outside.get(ANSWER_KEY_FIELD) not in awaited_keys:
                    await self._open_requests.answer_pushed_request(record)
                await self._request_queue.put(record, lead_token=self._context.fencing_token)

    async def _read_or_none(self, request_id: str) -> RequestRecord | None:
        with contextlib.suppress(RapidError):
            return await self._request_queue.read(request_id)
        return None

    async def _resume(self, record: RequestRecord) -> None:
        try:
            detectors = await self._validate_spec(record.spec) if record.spec else None
            self._open_requests.add(make_request_handler(record, detectors, self._context))
        except BadRequestError as error:
            # It was valid when accepted, so a pipeline or a named CCD selection was removed since.
            now_ms = await self._job_queue.now_ms()
            changes = {"state": RequestState.FAILED, "error": to_request_fault(error), "finished_ms": now_ms}
            await self._open_requests.publish(record.model_copy(update=changes))

    async def _validate_spec(self, spec: RequestSpec) -> frozenset[int] | None:
        named_patterns = {}
        if isinstance(spec.detectors, str):
            named_patterns = dict((await self._control.read()).state.patterns)
        return await asyncio.to_thread(
            check_spec, spec, self._context.camera, self._context.registry, saved_patterns=named_patterns
        )

    async def watch_inbox(self) -> None:
        """Wait for the next entries of the inbox and handle them."""
        await self._request_queue.open_inbox()
        # First retry the entries that Redis has delivered to this consumer but that are not acknowledged, because a
        # reply of Redis may have been lost with its connection.
        while entries := await self._request_queue.next_posts(again=True):
            await self._handle_entries(entries)
        await self._handle_entries(await self._request_queue.next_posts())

    async def watch_pushed(self, pushed_list: RequestList) -> None:
        """Collect the next requests that scripts push onto one Redis list, under any spelling of the camera's name."""
        if self._is_redis_cluster is None:
            self._is_redis_cluster = await self._job_queue.connection.run(is_on_cluster())
        name = self._context.camera.name
        n_collected, wait_s = 0, PUSHED_LIST_POLL_INTERVAL_S
        for spelling in list_spellings(name, is_on_cluster=self._is_redis_cluster):
            kind = pushed_list.kind if spelling == name else f"{pushed_list.kind} {spelling}"
            n_collected += await self._request_queue.collect_pushed(
                pushed_list.key(spelling), door="ocs", kind=kind, timeout_s=wait_s
            )
            wait_s = 0.0  # other spellings are rare, so read them without blocking
        if n_collected:
            log.info("requests pushed by a script", kind=pushed_list.kind, n=n_collected)

    async def _handle_entries(self, entries: list[InboxEntry]) -> None:
        for entry in entries:
            async with self._open_requests.lock:
                if "cancel" in entry.fields and not entry.is_too_large:
                    await self._cancel(entry)
                else:
                    await self._accept_or_refuse(entry)

    async def _accept_or_refuse(self, entry: InboxEntry) -> None:
        """Accept or refuse the request in one inbox entry."""
        now_ms = await self._job_queue.now_ms()
        # "ocs" is the observatory control system, whose entries have a "value". The field "door" names the client's API.
        source = "ocs" if "value" in entry.fields else entry.text("door", 20) or "redis"
        draft_record = RequestRecord(
            request_id=entry.entry_id,
            camera=self._context.camera.name,
            state=RequestState.REFUSED,
            source=source,
            asked_by=entry.text("by"),
            created_ms=int(entry.entry_id.partition("-")[0]),
            finished_ms=now_ms,
        )
        try:
            if source == "uws" and not self._accepts_jobs:
                draft_record = draft_record.model_copy(update={"outside": entry.outside})
                raise BadRequestError("request", "is not accepted in shadow mode; add `requests` to RAPID_DUTIES")
            if entry.is_too_large:
                raise BadRequestError("request", f"is larger than {MAX_BYTES} bytes")
            if entry.fault is not None:
                await self._refuse(draft_record.model_copy(update={"outside": entry.outside}), entry.fault)
                return
            if "value" in entry.fields:
                kind, _, spelling = entry.text("kind").partition(" ")
                if (pushed_list := self.pushed_lists.get(kind)) is None:
                    raise BadRequestError("kind", f"there is no list {kind[:40]!r}")
                key = pushed_list.answer_key(spelling or self._context.camera.name, entry.fields["value"])
                draft_record = draft_record.model_copy(update={"outside": {ANSWER_KEY_FIELD: key}})
                spec = pushed_list.read(entry.fields["value"], (await self._control.read()).state)
            else:
                draft_record = draft_record.model_copy(update={"outside": entry.outside})
                spec = await self._read_spec(entry.fields.get("request", b""))
            draft_record = draft_record.model_copy(update={"spec": spec})
            if await self._is_duplicate(entry, spec, now_ms):
                return
            await self._accept(draft_record, spec, entry, now_ms)
        except (BadRequestError, QueueFullError) as error:
            await self._refuse(draft_record, to_request_fault(error))
        except (StoreError, RefusedError):
            raise
        except Exception as error:  # refuse this request and continue with the next
            log.exception("request cannot be accepted", request_id=entry.entry_id)
            fault = RequestFault(code="internal_error", message=f"{type(error).__name__}: {error}"[:1000])
            await self._refuse(draft_record, fault)

    async def _read_spec(self, text: bytes) -> RequestSpec:
        return await asyncio.to_thread(read_named_request, text, self._context.results, self._context.camera.name)

    async def _refuse(self, draft_record: RequestRecord, fault: RequestFault) -> None:
        log.warning("request refused", request_id=draft_record.request_id, code=fault.code, reason=fault.message)
        refused = draft_record.model_copy(update={"error": fault})
        await self._open_requests.answer_pushed_request(refused)
        await self._request_queue.put(
            refused,
            lead_token=self._context.fencing_token,
            counter="requests_refused",
            dealt_with=(draft_record.request_id,),
        )

    async def _is_duplicate(self, entry: InboxEntry, spec: RequestSpec, now_ms: int) -> bool:
        """Return whether a submission was accepted before, under its own id or its client key; if so, answer it."""
        name, token = self._context.camera.name, self._context.fencing_token
        archived_record = await asyncio.to_thread(self._archive.get, name, entry.entry_id)
        if archived_record is not None:  # the head died between storing the request and answering
            if not archived_record.state.is_final and entry.entry_id not in self._open_requests:
                await self._resume(archived_record)
                self._open_requests.schedule_advance(entry.entry_id)
            resumed = self._open_requests.get(entry.entry_id)
            current = resumed.record if resumed is not None else archived_record
            await self._request_queue.put(current, lead_token=token, dealt_with=(entry.entry_id,))
            return True
        if spec.client_key is None:
            return False
        original = await asyncio.to_thread(
            lambda: self._archive.by_client_key(name, spec.client_key or "", since_ms=now_ms - REDIS_RETENTION_MS)
        )
        if original is None:
            return False
        if original.spec != spec:
            raise BadRequestError(
                "client_key", f"was used for another request ({original.request_id})", request_id=original.request_id
            )
        handler = self._open_requests.get(original.request_id)
        current = handler.record if handler else original
        if handler is not None and len(current.tickets) < MAX_DUPLICATE_IDS:
            handler.record = current = current.model_copy(update={"tickets": (*current.tickets, entry.entry_id)})
        await self._request_queue.repeat(entry.entry_id, current, lead_token=token)
        log.info("request repeated", request_id=original.request_id, ticket=entry.entry_id)
        return True

    async def _accept(self, draft_record: RequestRecord, spec: RequestSpec, entry: InboxEntry, now_ms: int) -> None:
        if len(self._open_requests) >= self._max_open:
            raise QueueFullError(
                f"{len(self._open_requests)} requests are open, and the limit is {self._max_open}; try later"
            )
        detectors = await self._validate_spec(spec)
        if spec.run is not None:
            earlier_request = await asyncio.to_thread(self._archive.by_run, self._context.camera.name, spec.run)
            check_run(
                spec,
                earlier_request,
                is_open=earlier_request is not None and earlier_request.request_id in self._open_requests,
            )
        record = draft_record.model_copy(
            update={
                "state": RequestState.ACCEPTED,
                "run": spec.run or f"request-{entry.entry_id}",
                "accepted_ms": now_ms,
                "finished_ms": None,
                "deadline_ms": now_ms + round(spec.deadline_s * 1000),
                "after": self._context.finder.newest_exposure_key or 0,
            }
        )
        handler = make_request_handler(record, detectors, self._context)
        await handler.find_exposures(now_ms)
        if not record.is_look_up:
            await asyncio.to_thread(self._archive.put, record.model_copy(update={"members": handler.fixed_members}))
        self._open_requests.add(handler)
        await self._request_queue.put(
            record, lead_token=self._context.fencing_token, counter="requests_accepted", dealt_with=(entry.entry_id,)
        )
        log.info("request accepted", request_id=record.request_id, source=record.source, label=spec.label)
        self._open_requests.schedule_advance(record.request_id)

    async def _cancel(self, entry: InboxEntry) -> None:
        request_id = entry.text("cancel")
        handler = self._open_requests.get(request_id)
        if handler is None:
            record = await self._read_or_none(request_id)  # a duplicate's id resolves to the original request
            handler = self._open_requests.get(record.request_id) if record else None
        if handler is not None:
            author = entry.text("by")
            message = f"cancelled by {author}" if author else "cancelled"
            fault = RequestFault(code="cancelled", message=message)
            await handler.end(RequestState.CANCELLED, fault, reason=f"request {handler.record.request_id} {message}")
            await self._open_requests.publish_progress(handler, await self._job_queue.now_ms())
        else:
            log.warning("no such request to cancel", request_id=request_id[:60])
        await self._request_queue.dealt_with([entry.entry_id])
