"""The destinations of a replay: a directory, a bucket or a head for the raws, and the job queue for other events.

A target receives keys and bytes. Targets that damage, delay or lose raws wrap another target.
"""

import contextlib
import json
import threading
import time
from collections.abc import Container, Iterator, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Protocol
from urllib.parse import quote_plus

from rapid.base.http.http_client import HttpClient
from rapid.base.text.json_text import encode_json
from rapid.coordination.control.store import ControlStore
from rapid.coordination.next_visit import store as visits
from rapid.coordination.requests.models import RequestRecord, RequestSpec, RequestState
from rapid.coordination.requests.store import RequestQueue
from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError, NotFoundError, StoreError
from rapid.job_queue.client import JobQueue
from rapid.redaction import describe_server, redact_value
from rapid.stores.exclusions.models import ExcludedAlreadyError, ExclusionTarget
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.products.s3 import parse_store_url
from rapid.stores.products.store import open_products
from rapid.stores.results.store import ResultsStore
from replay.recording.events import (
    CancelEvent,
    ControlEvent,
    RecordedExclusion,
    RequestEvent,
    VisitCanceledEvent,
    VisitEvent,
)
from replay.simulated.fits_writer import write_atomically

NOTIFY_TIMEOUT_S = 10.0
REQUEST_READ_TIMEOUT_S, REQUEST_POLL_INTERVAL_S = 60.0, 0.05


class RawTarget(Protocol):
    """Receives raws, and the sidecar files that list an exposure's expected sensors."""

    def put(self, key: str, data: bytes) -> None:
        """Deliver a file under its key below the raw store's root."""
        ...


class DirectoryTarget:
    """A directory that a head watches. Files are written atomically."""

    def __init__(self, root: Path) -> None:
        self._root = root

    def put(self, key: str, data: bytes) -> None:
        """Write a file. The first part of the key, the camera's name, is dropped from the path.

        Raises
        ------
        StoreError
            Raised if the file cannot be written.
        """
        try:
            write_atomically(self._root / key.split("/", 1)[1], data)
        except OSError as error:
            raise StoreError(f"{self._root} is not writable: {error}") from error


class BucketTarget:
    """An S3 bucket. It can notify the head of every new object, as a bucket's server would.

    Parameters
    ----------
    url
        ``s3://bucket/prefix?endpoint_url=...``.
    notify_url
        The head's ``/notify``; none is sent if it is left out, and the head's listing finds the object.
    secret
        Sent as ``opaqueData``.

    Raises
    ------
    ConfigurationError
        Raised, naming the mistake, for a URL that is not valid.
    """

    def __init__(self, url: str, *, notify_url: str = "", secret: str = "") -> None:
        if notify_url and not notify_url.startswith(("http://", "https://")):
            raise ConfigurationError(
                "notify", f"{redact_value(notify_url)!r} is not a URL of a head: http://head:9090/notify"
            )
        self._location = parse_store_url(url)
        self._store = open_products(url)
        self._notify_url = notify_url
        self._secret = secret
        self._sequence = 0

    def put(self, key: str, data: bytes) -> None:
        """Put an object and announce it.

        Raises
        ------
        StoreError
            Raised if the bucket or the head does not answer.
        """
        self._store.put(key, data, content_type="application/fits")
        if self._notify_url:
            self._notify(key, len(data))

    def _notify(self, key: str, size_bytes: int) -> None:
        self._sequence += 1
        path = f"{self._location.path}/{key}" if self._location.path else key
        record: dict[str, Any] = {
            "eventVersion": "2.1",
            "eventName": "ObjectCreated:Put",
            "eventTime": datetime.now(UTC).isoformat(),
            "s3": {
                "bucket": {"name": self._location.bucket},
                "object": {"key": quote_plus(path), "size": size_bytes, "sequencer": f"{self._sequence:016X}"},
            },
        }
        if self._secret:
            record["opaqueData"] = self._secret
        client = HttpClient(connect_s=NOTIFY_TIMEOUT_S, read_s=NOTIFY_TIMEOUT_S)
        body = encode_json({"Records": [record]})
        response = client.post(self._notify_url, body, {"Content-Type": "application/json"})
        if not response.is_ok:
            raise StoreError(
                f"{describe_server(self._notify_url)} did not accept the notification: {response.description}"
            )


class SystemTarget:
    """Sends a running system its control changes, requests, announcements and exclusions, and sets its clock.

    Parameters
    ----------
    results
        The results store, which has the exclusions; without it none are played.
    follows_speed
        Whether the system's clock runs as fast as the night. If not, its timeouts keep their real lengths.
    """

    def __init__(
        self,
        camera: Camera,
        job_queue: JobQueue,
        *,
        control: ControlStore | None = None,
        results: ResultsStore | None = None,
        follows_speed: bool = True,
    ) -> None:
        self._camera = camera
        self._follows_speed = follows_speed
        self._ended: dict[str, RequestRecord] = {}
        self._job_queue = job_queue
        self._control = control
        self._requests = RequestQueue(job_queue.connection, camera.name)
        self._exclusions = ExclusionStore(results.engine) if results is not None else None
        self.tickets: dict[str, str] = {}
        """Ids of the replayed requests, keyed by the ids of the recorded ones."""

    def set_rate(self, rate: float) -> None:
        """Let the system's clock run as fast as the night; 0 stops it."""
        if self._follows_speed:
            self._job_queue.set_clock_rate(rate)

    def change_control(self, event: ControlEvent) -> None:
        """Change the control state."""
        if self._control is None:
            raise ConfigurationError("control", "this target does not accept control changes")
        reason = event.reason or "replay"
        self._control.change(event.change, by=event.by or "replay", door="replay", reason=reason)

    def submit_request(self, event: RequestEvent) -> str:
        """Submit a request and return its new id."""
        spec = RequestSpec.model_validate_json(json.dumps(event.spec))
        replayed_id = self._requests.post(spec, by=event.by, door=event.door or "redis")
        self.tickets[event.request_id] = replayed_id
        if spec.select.next is not None:
            self._wait_until_read(replayed_id)
        return replayed_id

    def _wait_until_read(self, request_id: str) -> None:
        """Wait until the head has read a request, or until `REQUEST_READ_TIMEOUT_S` has passed.

        The *next* exposures are counted from that moment, and a fast replay may otherwise deliver one before it.
        """
        deadline_s = time.monotonic() + REQUEST_READ_TIMEOUT_S
        while time.monotonic() < deadline_s:
            with contextlib.suppress(NotFoundError):
                if self._requests.read(request_id).state is not RequestState.POSTED:
                    return
            threading.Event().wait(REQUEST_POLL_INTERVAL_S)

    def cancel(self, event: CancelEvent) -> None:
        """Cancel a request that was played."""
        replayed_id = self.tickets.get(event.request_id)
        if replayed_id is not None:
            self._requests.cancel(replayed_id, by=event.by)

    def announce(self, event: VisitEvent) -> None:
        """Announce an upcoming visit, with the lifetime that the recorded announcement had."""
        operation = visits.announce(
            self._job_queue.prefix, event.visit, validity_s=event.life_s, now_ms=self._job_queue.now_ms()
        )
        self._job_queue.connection.run(operation)

    def cancel_visit(self, event: VisitCanceledEvent) -> None:
        """Cancel an announcement."""
        self._job_queue.execute(visits.cancel, event.group)

    def exclude(self, event: RecordedExclusion) -> None:
        """Exclude a detector or an amplifier."""
        if self._exclusions is None:
            raise ConfigurationError("exclusions", "this target needs the results store to accept exclusions")
        detector = self._camera.by_name.get(event.detector)
        if detector is None:
            raise ConfigurationError("exclusions", f"{self._camera.name} has no detector {event.detector}")
        target = ExclusionTarget(detector=detector.id, detector_name=detector.name, amp=event.amp or None)
        try:
            self._exclusions.exclude(
                self._camera.name,
                [target],
                reason=event.reason,
                author=event.author or "replay",
                valid_from=event.valid_from,
                valid_to=event.valid_to,
                now=datetime.now(UTC),
            )
        except ExcludedAlreadyError:
            return  # the exclusion remains from an earlier round of the same night

    def find_unfinished(self, answered: Container[str] = ()) -> Iterator[str]:
        """Yield the requests that have not ended.

        One that waits for exposures may never end, and counts only if its recorded id is in ``answered``.
        """
        for recorded_id, record in self.read_open_requests().items():
            if record.state is not RequestState.WAITING or recorded_id in answered:
                yield f"request {recorded_id} is {record.state.value}"

    def read_open_requests(self) -> dict[str, RequestRecord]:
        """Return the replayed requests that have not ended, by their recorded ids."""
        return {name: record for name, record in self.get_replayed_requests().items() if not record.state.is_final}

    def get_replayed_requests(self) -> Mapping[str, RequestRecord]:
        """Return the replayed requests by their recorded ids, without those that have expired from the job queue."""
        records: dict[str, RequestRecord] = {}
        for recorded_id, replayed_id in self.tickets.items():
            with contextlib.suppress(NotFoundError):
                records[recorded_id] = self._ended.get(replayed_id) or self._requests.read(replayed_id)
                if records[recorded_id].state.is_final:
                    self._ended[replayed_id] = records[recorded_id]
        return records
