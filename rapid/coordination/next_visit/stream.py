"""Read announcements of upcoming visits from a Redis stream, to which Rubin's fan-out service adds an entry per detector.

The format is that of ``redis_stream_request`` in ``src/main.py`` of lsst-dm/next_visit_fan_out, commit 4add312. No entry
is acknowledged or deleted, so other readers, such as Rubin's Prompt Processing, still find all of them.
"""

import asyncio
from urllib.parse import parse_qs, urlsplit

import structlog
from pydantic import ValidationError

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.base.text.validation_errors import format_first_error
from rapid.coordination.next_visit.announcements import VisitAnnouncements
from rapid.coordination.next_visit.models import LATE_ARRIVAL_MARGIN_S, NextVisit, is_for_camera
from rapid.coordination.next_visit.store import MAX_BYTES
from rapid.errors import ConfigurationError
from rapid.job_queue.connection import AsyncConnection
from rapid.job_queue.redis_operation import decode_pairs, follow_stream

log = structlog.get_logger()

PAGE_SIZE = 100
READ_TIMEOUT_S = 1.0
"""Timeout of one wait for a new entry, and so the maximum delay of a stop."""


class VisitStream:
    """Records the announcements of a stream; skips those of other instruments.

    Parameters
    ----------
    url
        URL of the Redis server, with the name of the stream: ``redis://HOST:6379/0?stream=NAME``.

    Raises
    ------
    ConfigurationError
        Raised if the URL names no stream.
    """

    def __init__(self, url: str, announcements: VisitAnnouncements) -> None:
        parts = urlsplit(url)
        stream_names = parse_qs(parts.query).get("stream", [])
        if len(stream_names) != 1:
            raise ConfigurationError("visit_stream", "must name a stream: redis://HOST:6379/0?stream=NAME")
        self._url = parts._replace(query="").geturl()
        self._stream_name = stream_names[0]
        self._announcements = announcements

    async def run(self, stop: asyncio.Event) -> None:
        """Record announcements until ``stop`` is set, starting with those of the last few minutes."""
        connection = AsyncConnection(self._url, outage_s=0.0)
        connection.closing = stop
        outage = Outage("announced visits cannot be read", stop=stop)
        last_entry_id = f"{round((utc_now().timestamp() - LATE_ARRIVAL_MARGIN_S) * 1000)}-0"
        try:
            while not stop.is_set():
                async with outage:
                    operation = follow_stream(
                        self._stream_name, last_entry_id, timeout_s=READ_TIMEOUT_S, limit=PAGE_SIZE, max_bytes=MAX_BYTES
                    )
                    for entry_id, fields in await connection.run(operation):
                        await self._announce(decode_pairs([field.decode(errors="replace") for field in fields]))
                        last_entry_id = entry_id.decode()
        finally:
            await connection.close()

    async def _announce(self, message: dict[str, str]) -> None:
        if sum(len(name) + len(value) for name, value in message.items()) > MAX_BYTES:
            log.warning("bad announcement in a stream", reason=f"is larger than {MAX_BYTES} bytes")
            return
        if not is_for_camera(self._announcements.camera, message):
            return
        try:
            visit = NextVisit.model_validate(message)
        except ValidationError as error:
            log.warning("bad announcement in a stream", reason=format_first_error(error))
            return
        if not visit.is_over(now_s=utc_now().timestamp()):
            await self._announcements.announce(visit, by=self._stream_name)
