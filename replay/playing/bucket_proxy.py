"""A TCP proxy in front of an S3 server. Closing it simulates an outage of the bucket of raws.

The system uses the address of the proxy, the camera writes to the server directly. While the proxy is closed, it ends
open connections and refuses new ones.
"""

import asyncio
import contextlib
import socket
import threading
import time
from typing import Self
from urllib.parse import urlencode, urlsplit

from rapid.errors import ConfigurationError, StoreError
from rapid.stores.products.s3 import is_s3_uri, parse_store_url
from rapid.stores.products.store import open_products

START_TIMEOUT_S = 30.0
CHUNK_BYTES = 1 << 16


class BucketProxy:
    """Forwards connections to the server of a bucket, unless it is closed; runs within a `with` block.

    Parameters
    ----------
    url
        ``s3://bucket/prefix?endpoint_url=http://host:port``.

    Raises
    ------
    ConfigurationError
        Raised if the URL has no endpoint, or one with HTTPS, because the proxy has no certificate.
    """

    def __init__(self, url: str) -> None:
        self._location = parse_store_url(url)
        server = urlsplit(self._location.endpoint_url or "")
        if server.scheme != "http" or server.hostname is None:
            raise ConfigurationError(
                "raws", f"{url}: only a bucket behind endpoint_url=http://... can be cut off from a system"
            )
        self._host, self._port = server.hostname, server.port or 80
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._run, name="S3 proxy", daemon=True)
        self._ready = threading.Event()
        self._open = threading.Event()
        self._open.set()
        self._closed_until_s = 0.0
        self._writers: set[asyncio.StreamWriter] = set()
        # Bind now rather than in the thread, because the URL is needed for the settings before the proxy starts.
        self._socket = socket.create_server(("127.0.0.1", 0))
        self.n_refused = 0
        """Connections that were refused or ended."""

    @property
    def url(self) -> str:
        """The bucket's URL through the proxy."""
        location = self._location
        endpoint_url = f"http://127.0.0.1:{self._socket.getsockname()[1]}"
        options = {"endpoint_url": endpoint_url, "region": location.region, "profile": location.profile}
        query = urlencode({name: value for name, value in options.items() if value})
        return f"s3://{'/'.join(part for part in (location.bucket, location.path) if part)}?{query}"

    def __enter__(self) -> Self:
        self._thread.start()
        if not self._ready.wait(START_TIMEOUT_S):
            raise StoreError(f"the proxy for {self._host}:{self._port} did not start in {START_TIMEOUT_S:.0f} s")
        return self

    def __exit__(self, *_: object) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(START_TIMEOUT_S)

    def cut(self, for_s: float) -> None:
        """Close the proxy for some time. Any thread may call this, and it never shortens an outage."""
        self._open.clear()
        self._loop.call_soon_threadsafe(self._begin_outage, for_s)

    def wait_until_open(self, timeout_s: float) -> bool:
        """Wait until the proxy accepts connections again; return False after the timeout."""
        return self._open.wait(timeout_s)

    # The methods below run in the proxy's thread.

    def _run(self) -> None:
        asyncio.set_event_loop(self._loop)
        server = self._loop.run_until_complete(asyncio.start_server(self._serve, sock=self._socket))
        self._ready.set()
        try:
            self._loop.run_forever()
        finally:
            server.close()
            self._abort_connections()
            tasks = asyncio.all_tasks(self._loop)
            for task in tasks:
                task.cancel()
            self._loop.run_until_complete(asyncio.gather(*tasks, return_exceptions=True))
            self._loop.close()

    def _begin_outage(self, for_s: float) -> None:
        self._closed_until_s = max(self._closed_until_s, time.monotonic() + for_s)
        self._open.clear()
        self.n_refused += len(self._writers) // 2
        self._abort_connections()
        self._loop.call_later(for_s, self._reopen_if_outage_ended)

    def _reopen_if_outage_ended(self) -> None:
        remaining_s = self._closed_until_s - time.monotonic()
        if remaining_s <= 0:
            self._open.set()
        elif not self._open.is_set():
            self._loop.call_later(remaining_s, self._reopen_if_outage_ended)

    def _abort_connections(self) -> None:
        for writer in self._writers:
            writer.transport.abort()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers = [writer]
        self._writers.add(writer)
        try:
            if not self._open.is_set():
                self.n_refused += 1
                return
            with contextlib.suppress(OSError):
                upstream_reader, upstream_writer = await asyncio.open_connection(self._host, self._port)
                writers.append(upstream_writer)
                self._writers.add(upstream_writer)
                if not self._open.is_set():
                    return
                await asyncio.gather(_forward(reader, upstream_writer), _forward(upstream_reader, writer))
        finally:
            for stream in writers:
                self._writers.discard(stream)
                stream.transport.abort()


async def _forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError):
        while chunk := await reader.read(CHUNK_BYTES):
            writer.write(chunk)
            await writer.drain()
        if writer.can_write_eof():
            writer.write_eof()


def make_bucket_proxy(url: str) -> BucketProxy | None:
    """Return a proxy for a bucket; None for a folder, or for a bucket without plain HTTP.

    Raises
    ------
    ConfigurationError
        Raised if the bucket has raws already, because the system would process them too.
    StoreError
        Raised if the bucket's server does not respond.
    """
    if not url:
        return None
    if not is_s3_uri(url):
        raise ConfigurationError("raws", f"{url} is not a bucket, s3://bucket/prefix?endpoint_url=...")
    existing_key = next(iter(open_products(url).list()), None)
    if existing_key is not None:
        raise ConfigurationError("raws", f"{url} is not empty: {existing_key} is there; use an empty prefix")
    has_plain_http = urlsplit(parse_store_url(url).endpoint_url or "").scheme == "http"
    return BucketProxy(url) if has_plain_http else None
