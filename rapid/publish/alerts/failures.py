"""Tell the control room about receivers that do not get their alerts, because no alert can say so."""

import asyncio
import contextlib
from collections.abc import Sequence

from rapid.board.dispatch.board import AsyncJobQueue
from rapid.board.dispatch.unavailable_stores import REPORT_TTL_S, report_unavailable_stores
from rapid.errors import StoreError
from rapid.publish.alerts.sender import AlertSender

REPORT_INTERVAL_S = REPORT_TTL_S / 4


async def report_failing_receivers(job_queue: AsyncJobQueue, process: str, senders: Sequence[AlertSender]) -> None:
    """Report them like unavailable stores, which every page and `rapid status` show, until cancelled."""
    reported: dict[str, str] = {}
    while True:
        await asyncio.sleep(REPORT_INTERVAL_S)
        reasons = {sender.title: failure for sender in senders if (failure := sender.failure)}
        if reasons or reported:
            with contextlib.suppress(StoreError):  # an outage of Redis is reported elsewhere
                # The report under the plain name of the process is that of its stores.
                await job_queue.execute(report_unavailable_stores, f"{process}/alerts", reasons)
        reported = reasons
