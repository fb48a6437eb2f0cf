"""Execute the commands of the admin page of RubinTV, the Rubin Observatory's web display, and write their readbacks.

The page sets a ``RUBINTV_CONTROL_`` key. The active head receives a keyspace event, deletes the
key, changes the control state, and writes the *readback*: the new value, or the reason for a refusal, in
``<key>_READBACK``. It does so even if nothing changed, because the page waits for the readback.
"""

import asyncio
import contextlib
from collections.abc import Awaitable

import structlog

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.tasks import cancel, run_until_first_ends
from rapid.coordination.control.models import ControlDocument
from rapid.coordination.control.rules import as_patch
from rapid.coordination.control.store import AsyncControlStore, BetweenPairError
from rapid.errors import ConfigurationError, RapidError, StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.redis_operation import Command, RedisOperation, is_on_cluster
from rapid.job_queue.restart import request_restart
from rapid.rubin.rubintv.admin_protocol import (
    CONTROLS,
    KNOWN_KEYS,
    MAX_VALUE,
    PREFIX,
    READBACK,
    REJECTED_BETWEEN_PAIR,
    RESET_GATHERS,
    RESET_POOLS,
    RubinTVControl,
    format_rejection,
)
from rapid.rubin.rubintv.keyspace import CONFIGURATION_HINT, KeyspaceListener
from rapid.rubin.rubintv.owner import find_owner, register_listener

log = structlog.get_logger()

HEAD_IS_RESET = "RESET"

AUTHOR = "RubinTV"
SOURCE = "rubintv"

PROBE_TIMEOUT_S = 5.0
"""Time within which the first readbacks must cause keyspace events. Otherwise the server does not send any."""

POLL_INTERVAL_S = 60.0


class RubinTVCommands:
    """The commands of RubinTV's admin page, for one camera.

    The page's keys name no camera, so only one camera of a Redis database obeys them.

    Parameters
    ----------
    job_queue
        The job queue, whose connection is used for the commands and whose workers are restarted.
    url
        URL of the same server, for the connection that listens for keyspace events.
    """

    def __init__(self, job_queue: AsyncJobQueue, url: str, store: AsyncControlStore) -> None:
        self._connection = job_queue.connection
        self._prefix = job_queue.prefix
        self._url = url
        self._store = store
        self._restart_requested = asyncio.Event()
        self._event_received = asyncio.Event()
        self._owner: str | None = None
        # Otherwise the readback of a change could overwrite that of its command, which has the page's own spelling.
        self._readback_lock = asyncio.Lock()

    async def run(self) -> None:
        """Serve the page until cancelled; return when it orders a restart of the head."""
        with contextlib.suppress(StoreError):  # the listener waits for an unavailable server
            if await self._connection.run(is_on_cluster()):
                log.warning(
                    "RubinTV's commands are ignored: its pages support only a single Redis server, not a cluster"
                )
                await asyncio.Event().wait()
        self._restart_requested.clear()
        self._event_received.clear()
        await run_until_first_ends(
            self._listen(),
            self._write_readbacks_on_change(),
            self._keep_listening(),
            self._restart_requested.wait(),
        )

    # Commands

    async def _listen(self) -> None:
        listener = KeyspaceListener(self._url, f"{PREFIX}*")
        event_check_task: asyncio.Task[None] | None = None
        is_first_connection = True
        try:
            async with contextlib.aclosing(listener.listen()) as set_keys:
                async for set_key in set_keys:
                    if set_key is None:  # the listener has connected
                        await self._log_store_errors(self._write_all_readbacks())
                        for key in KNOWN_KEYS:
                            # A reset that was ordered before this head became the leader is no longer needed.
                            await self._log_store_errors(
                                self._execute_key(key, may_predate_election=is_first_connection)
                            )
                        is_first_connection = False
                        event_check_task = event_check_task or asyncio.create_task(self._check_keyspace_events())
                        continue
                    self._event_received.set()
                    if not set_key.endswith((READBACK, "_STATE")):
                        await self._log_store_errors(self._execute_key(set_key, may_predate_election=False))
        finally:
            await cancel(event_check_task)
            await listener.close()

    async def _log_store_errors(self, work: Awaitable[None]) -> None:
        try:
            await work
        except StoreError as error:
            log.error("cannot execute RubinTV's commands: Redis is unavailable", error=error.message)

    async def _check_keyspace_events(self) -> None:
        try:
            async with asyncio.timeout(PROBE_TIMEOUT_S):
                await self._event_received.wait()
        except TimeoutError:
            if self._owner not in {None, self._store.camera.name}:
                return  # This head has written no readback.
            log.error(
                "commands of RubinTV's admin page will not be received: the server sends no keyspace events",
                how_to=CONFIGURATION_HINT,
            )

    async def _execute_key(self, key: str, *, may_predate_election: bool) -> None:
        """Delete a command's key and execute the command.

        ``may_predate_election`` means that the key may have been set before this head became the leader.
        """
        if not await self._is_owner():
            return
        if key not in KNOWN_KEYS:
            log.warning("unknown command of RubinTV", key=key[:200])
            await self._write_readback(key[:200], format_rejection("unknown control"))
            return
        value, rejection_reason = await self._connection.run(_pop_command(key))
        if rejection_reason:
            await self._answer(key, format_rejection(rejection_reason))
        elif value is not None:
            log.info("command of RubinTV", key=key, value=value)
            async with self._readback_lock:
                readback = await self._execute(key, value.strip(), may_predate_election=may_predate_election)
                try:
                    await self._answer(key, readback)
                finally:
                    if readback == HEAD_IS_RESET:  # This comes last, because the restart cancels this task.
                        self._restart_requested.set()

    async def _execute(self, key: str, value: str, *, may_predate_election: bool) -> str:
        """Execute a command and return its readback."""
        control = CONTROLS.get(key)
        if control is not None:
            return await self._apply(control, value)
        if key in RESET_GATHERS:
            return format_rejection("gathers have no state between exposures, so there is nothing to reset")
        if key in RESET_POOLS:
            n_workers = await self._connection.run(request_restart(self._prefix, RESET_POOLS[key]))
            return f"RESTARTING {n_workers} workers"
        if may_predate_election:
            return "RESET: the head had just started"
        log.warning("head is reset", by=AUTHOR)
        return HEAD_IS_RESET

    async def _apply(self, control: RubinTVControl, text: str) -> str:
        try:
            value = control.parse(text, self._store.camera, self._store.registry)
            await self._store.change(as_patch({control.path: value}), by=AUTHOR, door=SOURCE)
        except BetweenPairError:
            return REJECTED_BETWEEN_PAIR
        except StoreError:
            raise
        except RapidError as error:
            return format_rejection(error.message)
        return control.make_readback(text)

    # Readbacks

    async def _write_readback(self, key: str, value: str) -> None:
        if await self._is_owner():
            await self._answer(key, value)

    async def _answer(self, key: str, value: str) -> None:
        """Write the readback of a command that this head has taken, even if another camera has since become the owner."""
        await self._connection.run(_set_key(f"{key}{READBACK}", value))

    async def _write_all_readbacks(self) -> None:
        """Write all readbacks, after an election and after a restart of the server."""
        document = await self._store.read()
        for key, control in CONTROLS.items():
            await self._renew_readback(key, control, document)

    async def _renew_readback(self, key: str, control: RubinTVControl, document: ControlDocument) -> None:
        async with self._readback_lock:
            await self._write_readback(key, await self._make_readback(key, control, document))

    async def _make_readback(self, key: str, control: RubinTVControl, document: ControlDocument) -> str:
        """Return the readback for a field's value, keeping the existing one if it still means the same."""
        camera, registry = self._store.camera, self._store.registry
        existing = await self._connection.run(_get_key(f"{key}{READBACK}"))
        with contextlib.suppress(ConfigurationError):
            if existing and _get_value(document, control.path) == control.parse(existing, camera, registry):
                return existing
        return control.format(document.state, camera, registry)

    async def _is_owner(self) -> bool:
        """Record that this head listens, and return whether its camera is the one that obeys."""
        camera = self._store.camera.name
        await self._connection.run(register_listener(camera))
        if (owner := await self._connection.run(find_owner())) != self._owner and owner != camera:
            log.warning("RubinTV's commands are left to another camera of this Redis database", camera=owner)
        self._owner = owner
        return owner == camera

    async def _keep_listening(self) -> None:
        while True:
            with contextlib.suppress(StoreError):  # other tasks report the outage
                was_owner = self._owner in {None, self._store.camera.name}
                if await self._is_owner() and not was_owner:
                    await self._write_all_readbacks()
            await asyncio.sleep(POLL_INTERVAL_S)

    async def _write_readbacks_on_change(self) -> None:
        """Write readbacks for changes that were not made by the page."""
        previous: ControlDocument | None = None
        outage = Outage("cannot write RubinTV's readbacks: Redis is unavailable")
        while True:
            async with outage:
                if previous is None:
                    previous = await self._store.read()
                document = await self._store.wait(previous.version, POLL_INTERVAL_S)
                if document is None:
                    continue
                for key, control in CONTROLS.items():
                    if _get_value(document, control.path) != _get_value(previous, control.path):
                        await self._renew_readback(key, control, document)
                previous = document


def _get_value(document: ControlDocument, path: str) -> object:
    value: object = document.state.model_dump(mode="json")
    for part in path.split("."):
        value = value.get(part) if isinstance(value, dict) else None
    return value


def _pop_command(key: str) -> RedisOperation[tuple[str | None, str]]:
    """Delete a key and return its value, or the reason why it is not a command."""
    kind = yield Command(("TYPE", key))
    if kind in {b"none", "none"}:
        return None, ""
    if kind not in {b"string", "string"}:
        yield Command(("DEL", key))
        return None, "a command must be a string"
    length = yield Command(("STRLEN", key))
    if length > MAX_VALUE:
        yield Command(("DEL", key))
        return None, f"longer than {MAX_VALUE} bytes"
    value = yield Command(("GETDEL", key))
    return (None if value is None else value.decode(errors="replace")), ""


def _set_key(key: str, value: str) -> RedisOperation[None]:
    yield Command(("SET", key, value))


def _get_key(key: str) -> RedisOperation[str]:
    value = yield Command(("GET", key))
    return "" if value is None else value.decode(errors="replace")
