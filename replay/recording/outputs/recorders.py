"""The parts with which the publish role sends to recorders. The role itself decides what it sends, where and when."""

import contextlib
import json
import zlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import structlog

from rapid.base.text.json_text import encode_json
from rapid.job_queue.models import PROMPT
from rapid.publish.delivery import Delivery, ResultsDestination
from rapid.publish.destinations import RowSink
from rapid.publish.messages import OutboxMessage
from rapid.publish.role import Publisher
from rapid.stores.results.models import CalibRecord, DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.system.adapters import Adapter
from rapid.system.publish_parts import REAL_PARTS, PublishParts
from rapid.system.role_settings import RoleSettings
from replay.recording.models import OutputTable
from replay.recording.outputs.server import Inbox, NamedRow
from replay.recording.outputs.tables import make_table, remove_timing

log = structlog.get_logger()

NEVER_S = 1e8
"""The interval of the role's periodic searches, which would hide that it ignores its events."""


class RecordedDestination(ResultsDestination):
    """Lets a destination build and send its messages, one at a time, and keeps what the last one of each batch has left."""

    def __init__(self, destination: ResultsDestination, inbox: Inbox) -> None:
        self.name = destination.name
        self.run = destination.run
        self.versions: dict[tuple[int, str], int] = {}
        """The version of the summary that it has been given, by exposure and pipeline."""
        self._destination = destination
        self._inbox = inbox
        self._tables: dict[tuple[int, str], list[OutputTable]] = {}

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:
        """Return the destination's message for a prompt summary, after a line that names its batch."""
        if summary.run != PROMPT:
            return None
        batch = summary.exposure, summary.pipeline
        self.versions[batch] = summary.version

        # A plugin may send any field. Without a time in the header, the others send the time of the processing.
        if isinstance(self._destination, _UnsentPlugin) or summary.metadata.begin is None:
            summary = remove_timing(summary)
            timeless: dict[str, Any] = {"timings": {}, "resources": {}, "finished_at": summary.gathered_at}
            results = [result.model_copy(update=timeless) for result in results]

        with self._recording_failure():
            if (body := self._destination.payload(summary, results)) is not None:
                return encode_json(batch) + b"\n" + body
        self._keep(*batch)
        return None

    def calib_payload(self, records: list[CalibRecord]) -> None:
        """Return nothing, because calibs are compared in the store."""

    def send(self, parcel: OutboxMessage, data: bytes) -> None:
        """Let the destination send a message, and keep what has arrived."""
        batch, _, body = data.partition(b"\n")
        with self._recording_failure():
            self._destination.send(parcel, body)
            if isinstance(self._destination, _UnsentPlugin):
                self._inbox.add(self.name, [("message", "", _read_body(body))])
        self._keep(*json.loads(batch))

    def close(self) -> None:
        """Close the destination."""
        self._destination.close()

    def list_tables(self) -> Iterator[OutputTable]:
        """Yield the destination's present state."""
        for _, tables in sorted(self._tables.items()):
            yield from tables

    @contextlib.contextmanager
    def _recording_failure(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            # A recorder is never unavailable, so another attempt would fail too.
            log.exception("a message has failed", destination=self.name)
            self._inbox.add(self.name, [("failure", "", {"error": type(error).__name__})])

    def _keep(self, exposure: int, pipeline: str) -> None:
        tables: dict[str, dict[str, Any]] = {}
        for table, name, row in self._inbox.take(self.name):
            tables.setdefault(f"{table} of {pipeline}", {})[name] = row
        self._tables[exposure, pipeline] = [
            make_table(self.name, name, exposure, rows) for name, rows in tables.items()
        ]


def _read_body(body: bytes) -> Any:
    try:
        return json.loads(body.decode())
    except UnicodeDecodeError:
        return {"checksum": f"{zlib.crc32(body):08x}"}
    except ValueError:
        return {"text": body.decode()}


class _UnsentPlugin(ResultsDestination):
    """A plugin that only builds its messages, because nothing can redirect them."""

    def __init__(self, name: str) -> None:
        self.name = name

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:
        # It is made here, so that one which lacks its site's login does not stop the role.
        with contextlib.closing(REAL_PARTS.make_plugin(self.name)) as plugin:
            return plugin.payload(summary, results) if plugin.run in {"", summary.run} else None

    def send(self, parcel: OutboxMessage, data: bytes) -> None:
        """Send nothing."""


@dataclass
class InboxRecorder:
    """An inbox with its server and a folder, as a `rapid.system.adapters.Recorder`."""

    inbox: Inbox
    url: str
    folder: Path

    def add_rows(self, destination: str, rows: Iterable[NamedRow]) -> None:
        """Keep some rows."""
        self.inbox.add(destination, rows)

    def add_message(self, destination: str, body: bytes) -> None:
        """Keep the body of a message."""
        self.inbox.add(destination, [("message", "", _read_body(body))])


class RecordingParts(PublishParts):
    """Makes the parts of a recorded publish role, and remembers them.

    Attributes
    ----------
    adapters
        The adapters that send to the recorder. Those of the site are never used.
    """

    def __init__(self, inbox: Inbox) -> None:
        self.adapters: dict[str, Adapter] = {}
        self.publisher: Publisher | None = None
        self.sinks: Sequence[RowSink] = ()
        self.destinations: dict[str, RecordedDestination] = {}
        self._inbox = inbox

    def make_publisher(self, *arguments: Any, **options: Any) -> Publisher:
        """Return the main loop."""
        self.sinks = options.get("sinks", ())
        self.publisher = super().make_publisher(*arguments, **options)
        return self.publisher

    def make_adapters(self, settings: RoleSettings) -> dict[str, Adapter]:  # noqa: ARG002 - they have these settings
        """Return the redirected adapters."""
        return self.adapters

    def make_delivery(self, destination: ResultsDestination, results: ResultsStore, **options: Any) -> Delivery:
        """Return a recorded delivery that searches only when an event wakes it."""
        recorded = self.destinations[destination.name] = RecordedDestination(destination, self._inbox)
        return super().make_delivery(recorded, results, look_s=NEVER_S, **options)

    def make_plugin(self, name: str) -> ResultsDestination:
        """Return a plugin that sends nothing."""
        return _UnsentPlugin(name)
