"""A server on the loopback address that takes the place of every HTTP destination, and keeps what it is sent."""

import contextlib
import json
import re
import threading
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlsplit

from rapid.system.supervisor import LOOPBACK
from replay.stalls import POLL_S

MAX_ROWS = 100_000
"""Number of rows that wait for each destination. The limit matters only if a sender never stops."""

_LINE_FIELD = re.compile(r'((?:[^\\,=]++|\\.)+)=("(?:[^\\"]++|\\.)*"|[^,]*)')
"""A tag or a field in InfluxDB's line protocol."""

_FIELD_DECODER = json.JSONDecoder(strict=False)

NamedRow = tuple[str, str, Any]
"""The name of a table, the name of a row in it, and that row as JSON."""


class Inbox:
    """The rows that have arrived, by destination. It is thread-safe."""

    def __init__(self) -> None:
        self._rows: dict[str, deque[NamedRow]] = {}
        self._lock = threading.Lock()

    def add(self, destination: str, rows: Iterable[NamedRow]) -> None:
        """Keep some rows."""
        with self._lock:
            self._rows.setdefault(destination, deque(maxlen=MAX_ROWS)).extend(rows)

    def take(self, destination: str) -> list[NamedRow]:
        """Remove and return the rows of a destination, in the order of their arrival."""
        with self._lock:
            return list(self._rows.pop(destination, ()))


@contextlib.contextmanager
def serve_inbox(inbox: Inbox) -> Iterator[str]:
    """Yield the URL of a server at which every request succeeds. The first part of a path names the destination."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_GET(self) -> None:
            self.send_response_only(200)
            self.send_header("Content-Length", "2")
            self.end_headers()
            self.wfile.write(b"{}")

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            destination, _, path = urlsplit(self.path).path.strip("/").partition("/")
            if "json" not in self.headers.get_content_type():
                inbox.add(destination, _split_lines(body.decode()))
            elif path != "query":
                inbox.add(destination, _split_json(path, json.loads(body)))
            self.do_GET()

    with ThreadingHTTPServer((LOOPBACK, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(POLL_S,), name="inbox", daemon=True).start()
        try:
            yield f"http://{LOOPBACK}:{server.server_port}"
        finally:
            server.shutdown()


def _split_json(path: str, document: Mapping[str, Any]) -> Iterator[NamedRow]:
    """Yield each record for Kafka's REST proxy. Any other body is one row, named by the numbers that end its path."""
    if "records" not in document:
        table = re.sub(r"(/\d+)+$", "", path)
        yield table.strip("/"), path.removeprefix(table).strip("/"), document.get("values", document)
        return

    for record in document["records"]:
        row = {}
        for name, value in record["value"].items():
            is_avro_union = isinstance(value, dict)
            row[name] = next(iter(value.values())) if is_avro_union else value
        row["timestamp"] = str(row.get("timestamp"))  # A relative tolerance would accept another week.
        yield path.strip("/"), f"{row.get('detector_name')} {row.get('amp')}".strip(), row


def _split_lines(text: str) -> Iterator[NamedRow]:
    """Yield the points in InfluxDB's line protocol."""
    for line in text.splitlines():
        series, rest = re.split(r"(?<!\\) ", line, maxsplit=1)
        measurement, _, tags = series.partition(",")
        fields, _, time_ns = rest.rpartition(" ")

        row: dict[str, Any] = dict(_LINE_FIELD.findall(tags), time=time_ns)
        for name, value in _LINE_FIELD.findall(fields):
            row[name] = _FIELD_DECODER.raw_decode(value)[0]  # This ignores the "i" after an integer.
        yield measurement, f"{row.get('detector', '')} {row.get('amp', '')}".strip(), row
