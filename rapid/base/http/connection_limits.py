"""Close connections that send their request too slowly or do not read their responses. Uvicorn limits neither."""

import asyncio
import contextlib
from typing import Any, ClassVar

import h11
from uvicorn.protocols.http.h11_impl import H11Protocol

REQUEST_TIMEOUT_S = 30.0
"""Timeout for receiving a request's headers and body. It allows the largest request at 1.2 Mbit/s."""

MAX_UNREAD_BYTES = 200 << 20
"""Maximum memory for responses that clients have not read yet, summed over all connections."""


class _ResponseTransport:
    """A proxy of a connection's transport that lets the connection decide how it is closed after a response."""

    def __init__(self, connection: "LimitedConnection") -> None:
        self._transport = connection.transport
        self.close = connection.close_after_response

    def __getattr__(self, name: str) -> Any:
        return getattr(self._transport, name)


class LimitedConnection(H11Protocol):
    """A client connection with a request timeout and a limit on unread responses."""

    _stalled_connections: ClassVar[dict["LimitedConnection", None]] = {}
    """Connections whose clients have not read all that was sent, as an ordered set. The longest stalled one is first."""

    _request_timer: asyncio.TimerHandle | None = None
    _is_discarding_body = False

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]  # as in uvicorn
        """Start the timeout of the first request."""
        super().connection_made(transport)
        self._update_request_timer(is_receiving=True)

    def handle_events(self) -> None:
        """Process the received data. The timeout keeps running until the request is complete."""
        super().handle_events()
        if self.cycle is not None:
            self.cycle.transport = _ResponseTransport(self)  # type: ignore[assignment]  # it forwards all other attributes
        self._update_request_timer(is_receiving=self.conn.their_state in {h11.IDLE, h11.SEND_BODY})

    def close_after_response(self) -> None:
        """Close the connection. If a refused body is still arriving, discard it until uvicorn's keep-alive timeout.

        Closing with unread data resets the connection, and the client would never see why it was refused.
        """
        if self.conn.their_state is h11.SEND_BODY and self.cycle.response_complete:
            self._is_discarding_body = True
            with contextlib.suppress(OSError):
                self.transport.write_eof()
        else:
            self.transport.close()

    def data_received(self, data: bytes) -> None:
        """Process a chunk of a request, unless the request was refused."""
        if not self._is_discarding_body:
            super().data_received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """Forget the connection."""
        super().connection_lost(exc)
        self._update_request_timer(is_receiving=False)
        self._stalled_connections.pop(self, None)

    def pause_writing(self) -> None:
        """Record that the client has stopped reading, and abort stalled connections if they use too much memory."""
        super().pause_writing()
        unread_bytes = sum(
            connection.transport.get_write_buffer_size() for connection in (*self._stalled_connections, self)
        )
        while unread_bytes > MAX_UNREAD_BYTES and self._stalled_connections:
            longest_stalled = next(iter(self._stalled_connections))
            del self._stalled_connections[longest_stalled]
            unread_bytes -= longest_stalled.transport.get_write_buffer_size()
            longest_stalled.transport.abort()
        self._stalled_connections[self] = None

    def resume_writing(self) -> None:
        """Record that the client has caught up."""
        super().resume_writing()
        self._stalled_connections.pop(self, None)

    def _update_request_timer(self, *, is_receiving: bool) -> None:
        if is_receiving and self._request_timer is None:
            self._request_timer = self.loop.call_later(REQUEST_TIMEOUT_S, self._close_with_timeout_response)
        elif not is_receiving and self._request_timer is not None:
            self._request_timer.cancel()
            self._request_timer = None

    def _close_with_timeout_response(self) -> None:
        if self.conn.our_state in {h11.IDLE, h11.SEND_RESPONSE} and not self.transport.is_closing():
            text = f"a request must be sent within {REQUEST_TIMEOUT_S:g} s"
            status_and_headers = f"HTTP/1.1 408 Request Timeout\r\nConnection: close\r\nContent-Length: {len(text)}"
            self.transport.write(f"{status_and_headers}\r\n\r\n{text}".encode())
        self.transport.close()
