"""Operations on requests in Redis, independent of the connection.

As in `rapid.job_queue.commands`, `RequestQueue` has each operation as a blocking method, and `AsyncRequestQueue` as a
coroutine. Clients add to a stream, the *inbox*, and block on the stream of changes of their request. The active head (the
scheduling process) reads the inbox as a consumer group, so that a newly elected head gets the entries that a dead one had
read but not acknowledged. Nothing polls.

To *post* a request is to add it to the inbox. The stream id of its entry, the *ticket*, becomes the id of the request.
"""

import json
import re
import time
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from pydantic import ValidationError

from rapid.base.runtime.numbers import clamp
from rapid.coordination.requests.errors import QueueFullError
from rapid.coordination.requests.models import (
    REQUEST_ID_PATTERN,
    RequestChange,
    RequestFault,
    RequestRecord,
    RequestSpec,
    RequestState,
)
from rapid.coordination.requests.reading import MAX_BYTES, read_json
from rapid.definitions.camera.names import canonical_name
from rapid.errors import BadRequestError, NotFoundError, StoreError
from rapid.job_queue import keys
from rapid.job_queue.library import function_name
from rapid.job_queue.operation import operation
from rapid.job_queue.redis_operation import MAX_BLOCK_S, Command, RedisOperation, follow_stream, to_json

MAX_INBOX = 1000
"""Maximum number of unread entries in the inbox."""

MAX_POST_BYTES = 2 * MAX_BYTES
"""Maximum number of bytes read of an inbox entry, which covers a request and its accompanying fields."""

PUSHED_ANSWER_TTL_MS = 86_400_000
"""Expiry of the answer to a value that a script pushed to a list (see `collect_pushed`). The script has ended by then."""

REDIS_RETENTION_MS = 7 * 86_400_000
"""Time for which Redis keeps an ended request. The results store keeps it longer."""

REFUSED_TTL_MS = 3_600_000
"""Time for which Redis keeps a refused request. It is short, because a faulty script may repeat one all night."""

MAX_REFUSED_BYTES = 16_384
"""Number of bytes stored of a refused request, which is enough to recognise it."""

CONSUMER_GROUP = "head"
"""The name of the inbox's consumer group."""
CONSUMER_NAME = "leader"
"""The consumer name. All heads share it, so that a new leader takes over the pending entries of the last one."""


@dataclass(frozen=True, slots=True)
class InboxEntry:
    """One entry of the inbox, as received."""

    entry_id: str
    fields: dict[str, bytes]
    is_too_large: bool = False
    """Whether it has more than `MAX_POST_BYTES`, and the rest was not read."""

    def text(self, name: str, limit: int = 200) -> str:
        """Return a short field as text; empty if it is missing."""
        return self.fields.get(name, b"").decode(errors="replace")[:limit]

    @property
    def fault(self) -> RequestFault | None:
        """The reason if the request was refused before it reached the head; None if the head decides."""
        try:
            return RequestFault.model_validate_json(self.fields["fault"]) if "fault" in self.fields else None
        except ValidationError:
            return RequestFault(code="bad_request", message="refused; the stored reason cannot be read")

    @property
    def outside(self) -> dict[str, str]:
        """Values that an adapter for an external protocol, such as UWS, needs for its responses.

        Raises
        ------
        BadRequestError
            Raised if it is not JSON.
        """
        text = self.fields.get("outside")
        document = read_json(text, what="outside") if text else None
        if not isinstance(document, dict):
            return {}
        return {str(name)[:60]: str(value)[:4000] for name, value in list(document.items())[:30]}


class RequestCommands:
    """Operations on the requests of one camera."""

    def __init__(self, camera: str) -> None:
        self.camera = canonical_name(camera)
        self.prefix = keys.prefix(camera)
        self.inbox = f"{self.prefix}requests"

    def _fcall(self, name: str, *args: Any) -> Command:
        return Command(("FCALL", function_name(name), 2, self.prefix, self.inbox, *args))

    # Clients ----------------------------------------------------------------

    def _add_to_inbox(self, *fields: Any) -> RedisOperation[str]:
        n_waiting = yield Command(("XLEN", self.inbox))
        if n_waiting >= MAX_INBOX:
            raise QueueFullError(f"{n_waiting} requests are in the inbox and no head has read them; try again later")
        entry_id = yield Command(("XADD", self.inbox, "*", *fields))
        return str(entry_id.decode())

    @operation
    def post(
        self, spec: RequestSpec, *, by: str = "", door: str = "redis", outside: dict[str, str] | None = None
    ) -> RedisOperation[str]:
        """Submit a request to the inbox and return its ticket, the id under which it can be read.

        Parameters
        ----------
        door
            The source of the request, such as ``redis``, ``http`` or ``uws``.
        outside
            Values that an adapter for an external protocol needs for its responses.

        Raises
        ------
        QueueFullError
            Raised if the inbox is full, because no head reads it.
        StoreError
            Raised if the server does not answer.
        """
        extra_fields = ("outside", to_json(outside)) if outside else ()
        return self._add_to_inbox("request", spec.model_dump_json(), "by", by, "door", door, *extra_fields)

    @operation
    def report_refused(
        self,
        body: bytes,
        *,
        by: str,
        door: str,
        fault: RequestFault | None = None,
        outside: dict[str, str] | None = None,
    ) -> RedisOperation[str]:
        """Report a refused request, so that the head counts and lists it; return its ticket.

        Parameters
        ----------
        fault
            The reason for the refusal. If it is None, the head validates the body itself to find the reason.
        outside
            As for `post`.
        """
        extra_fields = [
            *(("fault", fault.model_dump_json()) if fault else ()),
            *(("outside", to_json(outside)) if outside else ()),
        ]
        return self._add_to_inbox(
            "request", body[:MAX_REFUSED_BYTES].decode(errors="replace"), "by", by, "door", door, *extra_fields
        )

    @operation
    def cancel(self, request_id: str, *, by: str = "") -> RedisOperation[str]:
        """Ask for a cancellation; the record shows when the request has ended."""
        return self._add_to_inbox("cancel", request_id, "by", by)

    def _read_record(self, request_id: str) -> RedisOperation[RequestRecord | None]:
        for _ in range(2):
            text = yield Command(("GET", f"{self.prefix}request:{request_id}"))
            if text is None:
                return None
            if b'"repeats"' not in text[:20]:  # otherwise this is a duplicate that points to the original request
                return _decode_record(text)
            request_id = json.loads(text)["repeats"]
        return None

    def _make_record_from_inbox(self, post: InboxEntry) -> RequestRecord:
        """Return the record of an inbox entry that no head has read."""
        created_ms = int(post.entry_id.partition("-")[0])
        try:
            outside = post.outside
        except BadRequestError:
            outside = {}  # the head will refuse the request and say why
        return RequestRecord(
            request_id=post.entry_id,
            camera=self.camera,
            asked_by=post.text("by"),
            state=RequestState.REFUSED if post.fault else RequestState.POSTED,
            error=post.fault,
            outside=outside,
            created_ms=created_ms,
            finished_ms=created_ms if post.fault else None,
        )

    @operation
    def read(self, request_id: str) -> RedisOperation[RequestRecord]:
        """Return the current record of a request. The ticket of a duplicate submission gives the original request.

        Raises
        ------
        NotFoundError
            Raised for an unknown or expired request.
        """
        if (record := (yield from self._read_record(request_id))) is not None:
            return record
        if re.fullmatch(REQUEST_ID_PATTERN, request_id):
            entries = yield Command(("XRANGE", self.inbox, request_id, request_id), max_bytes=MAX_POST_BYTES)
            if entries:
                return self._make_record_from_inbox(_decode_post(*entries[0]))
            # The head may have taken it out of the inbox between the two reads.
            if (record := (yield from self._read_record(request_id))) is not None:
                return record
        raise NotFoundError("request", request_id[:100])

    @operation
    def recent(self, limit: int = 50, *, refused: bool = False) -> RedisOperation[list[RequestRecord]]:
        """Return requests, newest first: the accepted ones, or those that were refused."""
        if refused:
            ids = yield Command(("LRANGE", f"{self.prefix}requests_refused", 0, limit - 1))
        else:
            ids = yield Command(("ZREVRANGE", f"{self.prefix}requests_recent", 0, limit - 1))
        if not ids:
            return []
        texts = yield Command(("MGET", *(f"{self.prefix}request:{item.decode()}" for item in ids)))
        return [_decode_record(text) for text in texts if text is not None]

    @operation
    def changes(
        self, request_id: str, after: str = "0", *, timeout_s: float
    ) -> RedisOperation[list[tuple[str, RequestChange]]]:
        """Return the changes after an entry of a request's log, or wait for the next one; empty after the timeout."""
        log = f"{self.prefix}request_log:{request_id}"
        entries = yield from follow_stream(log, after, timeout_s=timeout_s, limit=500)
        return [
            (entry_id.decode(), RequestChange.model_validate_json(keys_and_values[1]))
            for entry_id, keys_and_values in entries
        ]

    @operation
    def wait(
        self, request_id: str, *, timeout_s: float, after_version: int | None = None
    ) -> RedisOperation[RequestRecord | None]:
        """Return a request once it has ended, or has changed after a version; None after the timeout."""
        deadline = time.monotonic() + timeout_s
        after = "0"
        while True:
            remaining_s = deadline - time.monotonic()
            changes = yield from RequestCommands.changes(self, request_id, after, timeout_s=remaining_s)
            if not changes:
                return None
            after, last_change = changes[-1]
            if last_change.request_id != request_id:  # a duplicate submission: wait for the original request
                request_id, after = last_change.request_id, "0"
                continue
            if last_change.state.is_final or (after_version is not None and last_change.version > after_version):
                return (yield from RequestCommands.read(self, request_id))

    # The leading head ---------------------------------------------------------

    @operation
    def open_inbox(self) -> RedisOperation[None]:
        """Create the consumer group of the inbox if needed; it starts with the first entry."""
        existing = yield Command(("EXISTS", self.inbox))
        groups = (yield Command(("XINFO", "GROUPS", self.inbox))) if existing else []
        if not any(CONSUMER_GROUP.encode() in group for group in groups):
            yield Command(("XGROUP", "CREATE", self.inbox, CONSUMER_GROUP, "0", "MKSTREAM"))

    @operation
    def next_posts(
        self, *, timeout_s: float = 60.0, again: bool = False, limit: int = 50
    ) -> RedisOperation[list[InboxEntry]]:
        """Read entries from the inbox. Wait for new ones or, with ``again``, re-read those that are unacknowledged."""
        deadline = time.monotonic() + timeout_s
        command_start = ("XREADGROUP", "GROUP", CONSUMER_GROUP, CONSUMER_NAME, "COUNT", limit)
        while True:
            if again:
                reply = yield Command((*command_start, "STREAMS", self.inbox, "0"), max_bytes=MAX_POST_BYTES)
            else:
                block_s = clamp(deadline - time.monotonic(), 0.001, MAX_BLOCK_S)
                block_ms = max(round(block_s * 1000), 1)
                args = (*command_start, "BLOCK", block_ms, "STREAMS", self.inbox, ">")
                reply = yield Command(args, block_s=block_s, max_bytes=MAX_POST_BYTES)
            entries = reply[0][1] if reply else []
            if entries or again or time.monotonic() >= deadline:
                # An entry that was trimmed meanwhile has no fields, and is refused.
                return [_decode_post(entry_id, keys_and_values or []) for entry_id, keys_and_values in entries]

    @operation
    def put(
        self, record: RequestRecord, *, lead_token: int, counter: str = "", dealt_with: Iterable[str] = ()
    ) -> RedisOperation[int]:
        """Write a record, notify the waiting clients, and remove entries of the inbox, in one step.

        Parameters
        ----------
        lead_token
            The token that proves that the caller is the active head.
        counter
            The job queue's counter to increment; none if empty.
        dealt_with
            The entries of the inbox to acknowledge and remove.

        Returns
        -------
        now_ms
            The Redis time [ms].

        Raises
        ------
        RefusedError
            Raised if another head is the leader.
        """
        end_state = "refused" if record.state is RequestState.REFUSED else "final" if record.state.is_final else ""
        keep_ms = REDIS_RETENTION_MS if end_state else 2 * REDIS_RETENTION_MS
        now_ms = yield self._fcall(
            "request_put",
            lead_token,
            record.request_id,
            record.model_dump_json(),
            RequestChange.of(record).model_dump_json(),
            REFUSED_TTL_MS if end_state == "refused" or record.is_look_up else keep_ms,
            end_state,
            counter,
            " ".join(record.tickets),
            " ".join(dealt_with),
            *(["unlisted"] if record.is_look_up else []),
        )
        return int(now_ms)

    @operation
    def repeat(self, ticket: str, record: RequestRecord, *, lead_token: int) -> RedisOperation[None]:
        """Link the ticket of a duplicate submission to the original request."""
        answer = record.model_dump_json() if record.state.is_final else ""
        change = RequestChange.of(record).model_dump_json()
        pointer = to_json({"repeats": record.request_id})
        yield self._fcall(
            "request_repeat", lead_token, ticket, record.request_id, pointer, change, 2 * REDIS_RETENTION_MS, answer
        )

    @operation
    def dealt_with(self, entry_ids: Iterable[str]) -> RedisOperation[None]:
        """Acknowledge and remove entries of the inbox that need no record."""
        yield self._fcall("request_done", *entry_ids)

    @operation
    def open_ids(self) -> RedisOperation[list[str]]:
        """Return the ids of the requests that have not ended."""
        ids = yield Command(("SMEMBERS", f"{self.prefix}requests_open"))
        return sorted(item.decode() for item in ids)

    @operation
    def list_accepted_ids(self) -> RedisOperation[list[str]]:
        """Return the ids of the newest accepted requests, whether or not they have ended."""
        ids = yield Command(("ZRANGE", f"{self.prefix}requests_recent", 0, -1))
        return [item.decode() for item in ids]

    @operation
    def collect_pushed(self, list_key: str, *, door: str, kind: str, timeout_s: float = 60.0) -> RedisOperation[int]:
        """Wait for values that a script pushes to a list, and move them into the inbox; return their number."""
        deadline = time.monotonic() + timeout_s
        while True:
            block_s = clamp(deadline - time.monotonic(), 0.001, MAX_BLOCK_S)
            # Moving an item from a list to the same list blocks until there is one, but removes nothing. So nothing is
            # lost if the head dies here.
            args = ("BLMOVE", list_key, list_key, "RIGHT", "RIGHT", f"{block_s:.3f}")
            moved = yield Command(args, block_s=block_s, max_bytes=1)
            if moved is not None:
                command = ("FCALL", function_name("request_take"), 3, self.prefix, self.inbox, list_key, door, kind)
                n_taken = yield Command(command)
                return int(n_taken)
            if time.monotonic() >= deadline:
                return 0

    @operation
    def answer_pushed(self, key: str, record: RequestRecord) -> RedisOperation[None]:
        """Write the outcome of a pushed value to the list on which its script waits, replacing any earlier one."""
        yield Command(("DEL", key))
        yield Command(("RPUSH", key, record.model_dump_json()))
        yield Command(("PEXPIRE", key, PUSHED_ANSWER_TTL_MS))


def _decode_post(entry_id: bytes, keys_and_values: list[bytes]) -> InboxEntry:
    fields = {
        name.decode(errors="replace"): value
        for name, value in zip(keys_and_values[::2], keys_and_values[1::2], strict=False)
    }
    return InboxEntry(entry_id.decode(), fields, is_too_large=sum(map(len, keys_and_values)) > MAX_POST_BYTES)


def _decode_record(text: bytes) -> RequestRecord:
    try:
        return RequestRecord.model_validate_json(text)
    except ValidationError as error:
        location = error.errors(include_input=False)[0]["loc"]
        raise StoreError(f"a request in Redis cannot be read: {location}", error="unreadable") from error
