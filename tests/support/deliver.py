"""Run the delivery of results to one destination until nothing is left to do."""

import asyncio
import threading
from contextlib import asynccontextmanager

from rapid.publish.delivery import Delivery
from rapid.stores.results.changes import DeliveryLedger
from tests.support.waiting import TIMEOUT_S


@asynccontextmanager
async def delivering(delivery: Delivery):
    """Run a delivery as the publish role does while it is the leader."""
    stop = asyncio.Event()
    await delivery.begin()  # Items that were given up must be due again before a test waits.
    running, searching = asyncio.create_task(delivery.run(stop)), asyncio.create_task(delivery.catch_up())
    try:
        yield
    finally:
        searching.cancel()
        stop.set()
        await asyncio.wait_for(asyncio.gather(running, searching, return_exceptions=True), TIMEOUT_S)


async def until_delivered(delivery: Delivery, results) -> None:
    """Wait until the ledger shows that every item was delivered or given up."""
    ledger, (destination, camera) = DeliveryLedger(results.engine), delivery.ledger_key
    async with asyncio.timeout(TIMEOUT_S):
        while ledger.due(destination, camera, limit=1, calibs=delivery.has_calibs):
            delivery.search_now()
            await asyncio.to_thread(threading.Event().wait, 0.01)


async def deliver(delivery: Delivery, results) -> None:
    """Send everything that a destination lacks."""
    async with delivering(delivery):
        await until_delivered(delivery, results)
