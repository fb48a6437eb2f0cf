"""Copy the control state (the operators' processing settings) to the results database, and restore it if Redis loses it.

Redis may lose its data during the night. The active head therefore copies every change to the
database. Each newly elected head compares the two copies, and restores the state if Redis has lost it.
"""

import asyncio
import contextlib

import structlog

from rapid.base.runtime.outage import Outage
from rapid.coordination.control.decide import decide_restoration, make_repair_patch, reconstruct_states
from rapid.coordination.control.models import ControlChange, ControlDocument, ControlState
from rapid.coordination.control.store import MAX_LOG_ENTRIES, AsyncControlStore
from rapid.errors import RapidError, StoreError
from rapid.job_queue.data_loss import record_data_loss
from rapid.stores.results.control_log import ControlChangeRecord, ControlLog

log = structlog.get_logger()

CHANGE_TIMEOUT_S = 60.0
"""Timeout of one wait for a change [s]. A change ends the wait at once."""


class ControlBackup:
    """Preserves a camera's control state if Redis is flushed.

    Parameters
    ----------
    changes
        The log of all changes in the results store.
    """

    def __init__(self, store: AsyncControlStore, changes: ControlLog) -> None:
        self._redis_store = store
        self._change_log = changes
        self._stored_version = 0

    async def restore(self) -> ControlDocument:
        """Restore the state if Redis has lost it, and reset fields that are no longer valid.

        Call this after the leader election, before the first jobs are enqueued.

        Raises
        ------
        StoreError
            Raised if Redis or the results store stays unavailable.
        """
        records = await asyncio.to_thread(
            self._change_log.changes, self._redis_store.camera.name, limit=MAX_LOG_ENTRIES
        )
        stored_document, stored_log = _read_newest_document(records), _read_changes(records)
        self._stored_version = stored_document.version
        redis_document: ControlDocument | None = None
        try:
            redis_document = await self._redis_store.read()
        except StoreError as error:
            if error.facts.get("error") != "unreadable":
                raise
            log.error("control state cannot be read", error=error.message)
        redis_log = list(reversed(await self._redis_store.history(MAX_LOG_ENTRIES)))
        restoration = decide_restoration(redis_document, redis_log, stored_document, stored_log)
        if restoration is not None:
            for change, reason in restoration.dropped:
                log.error(
                    "change of the control state cannot be restored",
                    changed_by=change.changed_by,
                    fields=change.after,
                    reason=reason,
                )
            expected_version = redis_document.version if redis_document is not None else -1
            if await self._redis_store.restore(expected_version, restoration.document, restoration.changes):
                log.warning("control state restored", version=restoration.document.version)
                await self._redis_store.connection.run(record_data_loss(self._redis_store.prefix))
        document = await self._repair(await self._redis_store.read())
        await self._store_changes(document)
        return document

    async def run(self) -> None:
        """Write every change into the results store, until cancelled."""
        outage = Outage("cannot back up changes of the control state")
        while True:
            async with outage:
                try:
                    document = await self._redis_store.wait(self._stored_version, CHANGE_TIMEOUT_S)
                except StoreError as error:
                    if error.facts.get("error") != "unreadable":
                        raise
                    document = await self.restore()
                if document is not None and document.version < self._stored_version:
                    await self.restore()
                elif document is not None:
                    await self._store_changes(document)

    async def _repair(self, document: ControlDocument) -> ControlDocument:
        patch, reasons = make_repair_patch(document.state, self._redis_store.camera, self._redis_store.registry)
        if not patch:
            return document
        log.error("control state is no longer valid: resetting fields to their defaults", reasons=reasons)
        try:
            return await self._redis_store.change(patch, by="head", door="head", reason="; ".join(reasons)[:1000])
        except StoreError:
            raise
        except RapidError as error:
            log.error("invalid fields of the control state cannot be reset", error=error.message)
            return document

    async def _store_changes(self, document: ControlDocument) -> None:
        history = await self._redis_store.history(MAX_LOG_ENTRIES)
        changes = [change for change in reversed(history) if self._stored_version < change.version <= document.version]
        states = reconstruct_states(document, changes)
        records = [
            _to_record(self._redis_store.camera.name, change, states[change.version])
            for change in changes
            if change.version in states
        ]
        await asyncio.to_thread(self._change_log.put, records)
        self._stored_version = document.version


def _to_record(camera: str, change: ControlChange, state: ControlState) -> ControlChangeRecord:
    fields = change.model_dump(exclude={"before", "after", "undoes"})
    changed = change.model_dump(include={"before", "after", "undoes"})
    return ControlChangeRecord(camera=camera, change=changed, state=state.model_dump(mode="json"), **fields)


def _read_changes(records: list[ControlChangeRecord]) -> list[ControlChange]:
    """Return changes, oldest first; those that another release wrote and this one cannot read are left out."""
    changes = []
    for record in reversed(records):
        fields = record.model_dump(exclude={"camera", "change", "state"})
        with contextlib.suppress(ValueError):
            changes.append(ControlChange.model_validate({"before": {}, "after": {}, **fields, **record.change}))
    return changes


def _read_newest_document(records: list[ControlChangeRecord]) -> ControlDocument:
    """Return the newest document in the results store; version 0 if it has none that can be read."""
    for record in records:
        with contextlib.suppress(ValueError):
            fields = record.model_dump(exclude={"camera", "door", "change", "state"})
            return ControlDocument(state=ControlState.model_validate(record.state), **fields)
    return ControlDocument()
