"""Execute the operators' commands to the cluster: restart workers, and retry or discard failed jobs.

Commands wait in the results store, and each is announced by an event. Every command ends as done or failed, with a
description of its outcome. Commands expire if there is no leader for a while, so that none is executed late.
"""

import asyncio

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.errors import RapidError, StoreError
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.models import Event, EventKind
from rapid.job_queue.restart import request_restart
from rapid.stores.results.cluster_commands.models import ClusterCommand, CommandKind, CommandState
from rapid.stores.results.cluster_commands.store import ClusterCommandStore

log = structlog.get_logger()

POLL_INTERVAL_S = 20.0
"""Interval at which commands are polled in case an event was lost [s]. A command expires after three intervals."""

SUPPORTED_COMMANDS = frozenset(
    {CommandKind.RESTART_WORKERS, CommandKind.RESTART_WORKER, CommandKind.RETRY, CommandKind.DISCARD}
)
"""The kinds of commands that a head executes. Scaling is left to the supervisor that starts the workers."""


class ClusterCommandRunner(LeaderService):
    """Leader service that executes cluster commands.

    Parameters
    ----------
    poll_interval_s
        Maximum wait for an event before the commands are read anyway [s].
    """

    name = "orders"

    def __init__(self, context: LeaderContext, *, poll_interval_s: float = POLL_INTERVAL_S) -> None:
        super().__init__(context)
        self._store = ClusterCommandStore(context.results.engine)
        self._poll_interval_s = poll_interval_s

    async def run(self) -> None:
        """Execute commands until cancelled."""
        outage = Outage("cluster commands cannot be executed")
        async with self._job_queue.feed.follow(_announces_command) as follower:
            while True:
                async with outage:
                    await self.execute_waiting()
                    await follower.read(self._poll_interval_s)

    async def execute_waiting(self) -> int:
        """Execute the waiting commands and return their number."""
        await asyncio.to_thread(self._store.expire, self._camera.name, now=utc_now())
        waiting_commands = await asyncio.to_thread(self._store.waiting, self._camera.name, SUPPORTED_COMMANDS)
        for command in waiting_commands:
            try:
                outcome = await self._execute(command)
                state = CommandState.DONE
            except StoreError:
                raise  # the command keeps waiting until another attempt, or expires
            except RapidError as error:
                outcome, state = error.message, CommandState.FAILED
            log.info("order", kind=command.kind.value, target=command.target, by=command.author, outcome=outcome)
            await self._record_outcome(command, state, outcome)
        return len(waiting_commands)

    async def _execute(self, command: ClusterCommand) -> str:
        job_queue, target = self._job_queue, command.target
        if command.kind is CommandKind.RESTART_WORKERS:
            n_workers = await job_queue.execute(request_restart, target)
            if not n_workers:
                raise RapidError(f"no worker serves {target or 'any pool'}")
            return f"restart requested for {n_workers} worker{'' if n_workers == 1 else 's'}"
        if command.kind is CommandKind.RESTART_WORKER:
            if not await job_queue.execute(request_restart, worker_id=target):
                raise RapidError(f"{target} no longer exists")
            return "restart requested"
        if command.kind is CommandKind.RETRY:
            await job_queue.retry_dead_letter(target)
            return "queued again"
        if not await job_queue.discard_dead_letter(target):
            raise RapidError(f"{target} is no longer a failed job")
        await asyncio.to_thread(self._results.forget_failure, target)
        return "dropped"

    async def _record_outcome(self, command: ClusterCommand, state: CommandState, outcome: str) -> None:
        await asyncio.to_thread(self._store.end, command.id, state, outcome, now=utc_now())
        data = {"order": command.id, "kind": command.kind.value, "state": state.value}
        await self._job_queue.publish(EventKind.CLUSTER_CHANGED, data=data)


def _announces_command(event: Event) -> bool:
    return event.kind is EventKind.CLUSTER_CHANGED and event.data.get("state") == CommandState.WAITING.value
