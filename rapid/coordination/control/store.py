"""Read, change and watch the control state (the operators' processing settings) in Redis.

`ControlStore` is blocking, `AsyncControlStore` is for asyncio, and `ControlCommands` has their common methods. Each change
is validated here (`rapid.coordination.control.rules`). A server-side function then stores it only if the version is unchanged
(optimistic locking), so that two users who change the state at the same time do not undo each other's changes.
"""

import json
import time
from collections.abc import Iterable, Mapping
from typing import Any

from pydantic import ValidationError

from rapid.base.text.plain_text import collapse_whitespace
from rapid.coordination.control.models import ControlChange, ControlDocument, ControlState
from rapid.coordination.control.rules import (
    CWFS_PIPELINES_FIELD,
    MAX_NAME,
    MAX_REASON_LENGTH,
    changed_fields,
    patch_state,
    validate_state,
)
from rapid.coordination.control.undo import ID_PREFIX, describe_fields, make_undo_patch
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_fields import using_camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.errors import ConfigurationError, RefusedError, StoreError
from rapid.job_queue import keys
from rapid.job_queue.connection import AsyncConnection, BlockingConnection
from rapid.job_queue.library import call_function, function_name
from rapid.job_queue.models import EventKind
from rapid.job_queue.operation import AsyncClient, BlockingClient, operation
from rapid.job_queue.redis_operation import (
    Command,
    RedisOperation,
    decode_pairs,
    follow_stream,
    read_newest_id,
    to_json,
)
from rapid.stores.changes.models import CannotUndoError, get_receipt

MAX_ATTEMPTS = 50
"""Maximum number of attempts of a change while others are changing the state at the same time."""

MAX_LOG_ENTRIES = 500
"""Number of log entries that Redis keeps. The results store keeps all."""


class VersionChangedError(RefusedError):
    """The control state is not at the version that the change expects."""

    code = "version_changed"


class BetweenPairError(RefusedError):
    """The pipeline of intra-/extra-focal pairs cannot change between the two exposures of a pair."""

    code = "between_pair"


class ControlCommands:
    """The operations on the control state of one camera.

    Parameters
    ----------
    camera, registry
        Camera and pipelines that a state is checked against.
    """

    def __init__(self, camera: Camera, registry: PipelineRegistry) -> None:
        self.camera = camera
        self.registry = registry
        self.prefix = keys.prefix(camera.name)

    def _fcall(self, name: str, *args: Any) -> Command:
        # Declare the written key as well, so that Redis checks the user's permission before the function starts.
        return Command(("FCALL", function_name(name), 2, self.prefix, f"{self.prefix}control_state", *args))

    @operation
    def read(self) -> RedisOperation[ControlDocument]:
        """Return the current control state; the defaults, version 0, if it was never changed.

        Raises
        ------
        StoreError
            Raised if the server does not answer, or has a document that is not a control state.
        """
        keys_and_values = yield Command(("HGETALL", f"{self.prefix}control_state"))
        return _decode_document(keys_and_values)

    @operation
    def change(
        self,
        patch: Mapping[str, Any],
        *,
        by: str,
        door: str,
        reason: str = "",
        expected_version: int | None = None,
        undoes: int | None = None,
    ) -> RedisOperation[ControlDocument]:
        """Change fields from the next exposure on.

        Parameters
        ----------
        patch
            Fields to change, nested as in the document; None sets the default, or deletes an entry of a mapping.
        by, door, reason
            For the audit log: the author, the source (cli, http, display, redis, rubintv or head), and the reason.
        expected_version
            The version that the change was made for; any if None.
        undoes
            For the audit log: the version that it undoes.

        Returns
        -------
        ControlDocument
            The new state; the old one if the patch changes nothing.

        Raises
        ------
        ConfigurationError
            Raised, naming the field, if the state would not be valid. Nothing has changed then.
        VersionChangedError
            Raised if the document is at another version.
        BetweenPairError
            Raised if the pipeline of intra-/extra-focal pairs is changed between the two exposures of a pair.
        """
        if len(reason) > MAX_REASON_LENGTH:
            raise ConfigurationError("reason", f"is longer than {MAX_REASON_LENGTH} characters")
        by, reason = _sanitize(by)[:MAX_NAME], _sanitize(reason)
        state: ControlState | None = None
        for _ in range(MAX_ATTEMPTS):
            document = yield from ControlCommands.read(self)
            if state == document.state and by == document.changed_by:
                return document  # this call has made the change already: its reply was lost and the command retried
            if expected_version not in {None, document.version}:
                break
            try:
                with using_camera(self.camera):
                    state = patch_state(document.state, patch)
                validate_state(state, self.camera, self.registry)
            except ConfigurationError:
                yield call_function("control_refused", self.prefix)
                raise
            changes = changed_fields(document.state.model_dump(mode="json"), state.model_dump(mode="json"))
            if not changes:
                get_receipt().outcome = "Nothing has changed."
                return document
            after = {path: new for path, (_, new) in changes.items()}
            entry = {
                "changed_by": by,
                "door": door,
                "reason": reason,
                "before": {path: old for path, (old, _) in changes.items()},
                "after": after,
            } | ({} if undoes is None else {"undoes": undoes})
            stored_state = state.model_dump(mode="json")
            outcome, version, now_ms = yield self._fcall(
                "control_change",
                document.version,
                to_json(stored_state),
                by,
                reason,
                state.worker_mode.value,
                to_json(entry),
                to_json({"fields": sorted(changes), "by": by, "door": door, "mode": state.worker_mode.value}),
                int(CWFS_PIPELINES_FIELD in changes),
            )
            if outcome == b"between_pair":
                raise BetweenPairError(
                    f"{CWFS_PIPELINES_FIELD}: the second exposure of an intra-/extra-focal pair is due; try again after it",
                    field=CWFS_PIPELINES_FIELD,
                )
            if outcome == b"changed":
                receipt = get_receipt()
                receipt.change_id, receipt.outcome = f"{ID_PREFIX}{version}", describe_fields(after)
                return ControlDocument(version=version, state=state, changed_by=by, changed_ms=now_ms, reason=reason)
        raise VersionChangedError(
            f"the control state has changed: it is at version {document.version}", version=document.version
        )

    @operation
    def undo(self, version: int, *, by: str, door: str, reason: str = "") -> RedisOperation[ControlDocument]:
        """Give the fields of a change their former values. Raises as `change` and `make_undo_patch` do."""
        history = yield from ControlCommands.history(self, MAX_LOG_ENTRIES)
        patch, reason = make_undo_patch(version, history), reason or f"undo of version {version}"
        try:
            document = yield from ControlCommands.change(
                self, patch, by=by, door=door, reason=reason, expected_version=history[0].version, undoes=version
            )
        except ConfigurationError as error:
            raise CannotUndoError(f"This change cannot be undone, because of {error.message}") from error
        get_receipt().outcome = f"Undone. {get_receipt().outcome}"
        return document

    @operation
    def history(self, limit: int = 50) -> RedisOperation[list[ControlChange]]:
        """Return the newest changes, newest first. The server keeps 500, the results store all."""
        entries = yield Command(("LRANGE", f"{self.prefix}control_log", 0, limit - 1))
        return [change for entry in entries if (change := _decode_change(entry)) is not None]

    @operation
    def restore(
        self, expected_version: int, document: ControlDocument, changes: Iterable[ControlChange]
    ) -> RedisOperation[bool]:
        """Restore a document and its log, oldest change first; False if the server has another version."""
        event = {"version": document.version, "fields": [], "by": "head", "door": "head", "restored": True}
        is_restored = yield self._fcall(
            "control_restore",
            expected_version,
            document.version,
            to_json(document.state.model_dump(mode="json")),
            document.changed_by,
            document.reason,
            document.state.worker_mode.value,
            to_json(event),
            *(change.model_dump_json() for change in list(changes)[-MAX_LOG_ENTRIES:]),
        )
        return bool(is_restored)

    @operation
    def wait(self, after_version: int, timeout_s: float) -> RedisOperation[ControlDocument | None]:
        """Wait until the document has another version and return it; None after the timeout."""
        deadline = time.monotonic() + timeout_s
        event_stream = f"{self.prefix}events"
        last_event_id = yield from read_newest_id(event_stream)
        while True:
            document = yield from ControlCommands.read(self)
            if document.version != after_version:
                return document
            kinds: set[bytes] = set()
            while EventKind.CONTROL_CHANGED.value.encode() not in kinds:
                entries = yield from follow_stream(
                    event_stream, last_event_id, timeout_s=deadline - time.monotonic(), limit=500
                )
                if not entries:
                    return None
                last_event_id = entries[-1][0].decode()
                kinds = {fields[1] for _, fields in entries}  # the first field of an event is its kind


def _sanitize(text: str) -> str:
    """Return text without control characters and incomplete characters, so that every store accepts it."""
    encodable = text.encode(errors="replace").decode()
    return collapse_whitespace("".join(letter if letter.isprintable() else " " for letter in encodable))


def _decode_document(keys_and_values: list[bytes]) -> ControlDocument:
    if not keys_and_values:
        return ControlDocument()
    fields = {name.decode(): value for name, value in decode_pairs(keys_and_values).items()}
    try:
        return ControlDocument(
            version=int(fields["version"]),
            state=ControlState.model_validate_json(fields["state"]),
            changed_by=fields["changed_by"].decode(errors="replace"),
            changed_ms=int(fields["changed_ms"]),
            reason=fields["reason"].decode(errors="replace"),
        )
    except (KeyError, ValueError, ValidationError) as error:
        location = error.errors(include_input=False)[0]["loc"] if isinstance(error, ValidationError) else error
        raise StoreError(f"the control state in Redis cannot be read: {location}", error="unreadable") from error


def _decode_change(entry: bytes) -> ControlChange | None:
    """Return a log entry; None if it is not valid."""
    try:
        return ControlChange.model_validate(json.loads(entry))
    except (ValueError, ValidationError):
        return None


class ControlStore(ControlCommands, BlockingClient):
    """The control state over a blocking connection.

    Parameters
    ----------
    connection
        The connection of a job queue client (`JobQueue`): ``job_queue.connection``.
    camera, registry
        The camera and the pipeline registry that a state is validated against.

    Examples
    --------
    >>> store = ControlStore(job_queue.connection, camera, registry)  # doctest: +SKIP
    >>> store.change({"pattern": "ccd_checkerboard"}, by="ann", door="cli").version  # doctest: +SKIP
    8
    """

    def __init__(self, connection: BlockingConnection, camera: Camera, registry: PipelineRegistry) -> None:
        ControlCommands.__init__(self, camera, registry)
        BlockingClient.__init__(self, connection)


class AsyncControlStore(ControlCommands, AsyncClient):
    """The control state over an asyncio connection: the same methods as `ControlStore`, awaited."""

    def __init__(self, connection: AsyncConnection, camera: Camera, registry: PipelineRegistry) -> None:
        ControlCommands.__init__(self, camera, registry)
        AsyncClient.__init__(self, connection)
