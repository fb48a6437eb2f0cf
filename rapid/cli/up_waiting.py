"""The page that `rapid up` serves until the first raw says which camera it is for."""

import contextlib
import os
import socket
import threading
from collections.abc import Iterator
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from rapid.base.http.http_server import check_port
from rapid.outside.arrival.decide import FileKind, classify_file

PAGE = b"""<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="dark"><link rel="icon" href="data:,"><title>Waiting for the first image</title>
<body style="font: 1.1rem/1.5 system-ui; max-width: 34rem; margin: 20vh auto; padding: 1rem">
<h1>Waiting for the first image</h1>
<p>Rapid Analysis is watching your folder, which has no raw yet. This page changes by itself when the first one arrives.</p>
<script>setInterval(() => fetch(".").then((answer) => answer.ok && location.reload(), () => {}), 2000);</script>
</body></html>
"""


class _Handler(BaseHTTPRequestHandler):
    timeout = 5.0

    def do_GET(self) -> None:
        """Answer with the page. Its status tells scripts, and the page itself, that this is not yet the display."""
        self.send_response(HTTPStatus.SERVICE_UNAVAILABLE)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.end_headers()
        self.wfile.write(PAGE)

    def log_message(self, *_arguments: object) -> None:
        """Log nothing, because the terminal is the observer's."""


@contextlib.contextmanager
def serve_while_empty(raws: Path, host: str, port: int) -> Iterator[int]:
    """Serve the page at the display's address if a folder has no raw. Yield the port that the display must use."""
    if any(classify_file(name) is FileKind.RAW for _, _, names in os.walk(raws) for name in names):
        yield port
        return

    class Server(ThreadingHTTPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        daemon_threads = False  # No thread may remain when the roles are forked.

    check_port("port", host, port)
    with Server((host, port), _Handler) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        print(f"page      http://{f'[{host}]' if ':' in host else host}:{server.server_port}/", flush=True)
        try:
            yield server.server_port
        finally:
            server.shutdown()
            thread.join()
