"""Report the destinations and the receivers of alerts that do not take what waits for them."""

import asyncio
import math
from collections.abc import Sequence
from contextlib import ExitStack, closing

from rapid.base.runtime.progress import Progress, Stage
from rapid.publish.alerts.sender import AlertSender
from rapid.publish.destinations import RowSink
from rapid.publish.outbox import Outbox

CHECK_INTERVAL_S = 1.0


async def report_failures(senders: Sequence[Outbox | RowSink]) -> None:
    """Keep a record of progress for each sender, until cancelled."""
    with ExitStack() as stack:
        records = [stack.enter_context(closing(Progress(Stage.DELIVERY, silence_s=math.inf))) for _ in senders]
        while True:
            for sender, progress in zip(senders, records, strict=True):
                source, failure = _find_failure(sender)
                if failure:
                    progress.fail(failure, source=source)
                else:
                    progress.succeed()
            await asyncio.sleep(CHECK_INTERVAL_S)


def _find_failure(sender: Outbox | RowSink) -> tuple[str, str | None]:
    if isinstance(sender, AlertSender):
        return sender.title, sender.failure
    status = sender.status
    is_failing = status.n_waiting > 0 and not status.is_up
    return f"destination {status.name}", (status.error or "no response") if is_failing else None
