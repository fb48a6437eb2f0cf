"""Execute the operators' commands to the cluster (*orders*): restart workers, and retry or discard failed jobs.

Orders wait in the results store, and each is announced by an event. Every order ends as done or failed, with a
description of its outcome. Orders expire if there is no leader for a while, so that none is executed late.
"""

import asyncio

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.outage import Outage
from rapid.errors import RapidError, StoreError
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.models import Event, EventKind
from rapid.job_queue.restart import order_restart
from rapid.stores.results.orders.models import ClusterOrder, OrderKind, OrderState
from rapid.stores.results.orders.store import ClusterOrderStore

log = structlog.get_logger()

POLL_INTERVAL_S = 20.0
"""Interval at which orders are polled in case an event was lost [s]. An order expires after three intervals."""

SUPPORTED_ORDERS = frozenset({OrderKind.RESTART_WORKERS, OrderKind.RESTART_WORKER, OrderKind.RETRY, OrderKind.DISCARD})
"""The kinds of orders that a head executes. Scaling is left to the supervisor that starts the workers."""


class ClusterOrderRunner(LeaderService):
    """Leader service that executes cluster orders.

    Parameters
    ----------
    poll_interval_s
        Maximum wait for an event before the orders are read anyway [s].
    """

    name = "orders"

    def __init__(self, context: LeaderContext, *, poll_interval_s: float = POLL_INTERVAL_S) -> None:
        super().__init__(context)
        self._store = ClusterOrderStore(context.results.engine)
        self._poll_interval_s = poll_interval_s

    async def run(self) -> None:
        """Execute orders until cancelled."""
        outage = Outage("cluster commands cannot be executed")
        async with self._job_queue.feed.follow(_announces_order) as follower:
            while True:
                async with outage:
                    await self.execute_waiting()
                    await follower.read(self._poll_interval_s)

    async def execute_waiting(self) -> int:
        """Execute the waiting orders and return their number."""
        await asyncio.to_thread(self._store.expire, self._camera.name, now=utc_now())
        waiting_orders = await asyncio.to_thread(self._store.waiting, self._camera.name, SUPPORTED_ORDERS)
        for order in waiting_orders:
            try:
                outcome = await self._execute(order)
                state = OrderState.DONE
            except StoreError:
                raise  # the order keeps waiting until another attempt, or expires
            except RapidError as error:
                outcome, state = error.message, OrderState.FAILED
            log.info("order", kind=order.kind.value, target=order.target, by=order.author, outcome=outcome)
            await self._record_outcome(order, state, outcome)
        return len(waiting_orders)

    async def _execute(self, order: ClusterOrder) -> str:
        job_queue, target = self._job_queue, order.target
        if order.kind is OrderKind.RESTART_WORKERS:
            n_workers = await job_queue.execute(order_restart, target)
            if not n_workers:
                raise RapidError(f"no worker serves {target or 'any pool'}")
            return f"restart requested for {n_workers} worker{'' if n_workers == 1 else 's'}"
        if order.kind is OrderKind.RESTART_WORKER:
            if not await job_queue.execute(order_restart, worker_id=target):
                raise RapidError(f"{target} no longer exists")
            return "restart requested"
        if order.kind is OrderKind.RETRY:
            await job_queue.retry_dead_letter(target)
            return "queued again"
        if not await job_queue.discard_dead_letter(target):
            raise RapidError(f"{target} is no longer a failed job")
        await asyncio.to_thread(self._results.forget_failure, target)
        return "dropped"

    async def _record_outcome(self, order: ClusterOrder, state: OrderState, outcome: str) -> None:
        await asyncio.to_thread(self._store.end, order.id, state, outcome, now=utc_now())
        data = {"order": order.id, "kind": order.kind.value, "state": state.value}
        await self._job_queue.publish(EventKind.CLUSTER_CHANGED, data=data)


def _announces_order(event: Event) -> bool:
    return event.kind is EventKind.CLUSTER_CHANGED and event.data.get("state") == OrderState.WAITING.value
