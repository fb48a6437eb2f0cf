"""Stand-ins for an outbox and for HTTP servers. They keep what they are given, and open no connection."""

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import urlsplit

from rapid.base.http.http_client import HttpClient, HttpResponse
from rapid.publish.messages import Destination, OutboxMessage
from rapid.publish.outbox import Outbox

STAND_IN_URL = "http://replay.invalid"

_LINE_FIELD = re.compile(r'((?:\\.|[^\\,=])+)=("(?:\\.|[^\\"])*"|[^,]*)')
"""A tag or a field in InfluxDB's line protocol."""

NamedRow = tuple[str, str, Any]
"""The name of a table, the name of a row in it, and that row as JSON."""


class HeldOutbox(Outbox):
    """An outbox that only holds the last message of each key."""

    def __init__(self, destination: Destination) -> None:
        super().__init__(destination)
        self.messages: dict[str, OutboxMessage] = {}

    def enqueue(self, message: OutboxMessage) -> bool:
        """Hold a message."""
        self.messages[message.key] = message
        return True


class StandInServer(HttpClient):
    """A client whose requests all succeed. ``tables`` has the rows that were written, by table and row."""

    def __init__(self) -> None:
        super().__init__()
        self.tables: dict[str, dict[str, Any]] = defaultdict(dict)

    def request(
        self,
        method: str,
        url: str,
        body: bytes | None = None,
        headers: Mapping[str, str] | None = None,
        *,
        base_url: str = "",  # noqa: ARG002 - there are no secrets to hide
    ) -> HttpResponse:
        """Keep the rows of a request's body."""
        if method != "GET" and body:
            is_json = "json" in (headers or {}).get("Content-Type", "")
            rows = _split_json(urlsplit(url).path, json.loads(body)) if is_json else _split_lines(body.decode())
            for table, name, row in rows:
                self.tables[table][name] = row
        return HttpResponse(200, "{}", body=b"{}")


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
            row[name] = json.loads(value.removesuffix("i"), strict=False)
        yield measurement, f"{row.get('detector', '')} {row.get('amp', '')}".strip(), row
