"""Push requests as the observatory control system does."""

import asyncio

from tests.support.waiting import TIMEOUT_S


async def next_record(stage, n: int = 1):
    """Wait until ``n`` requests are known, and return them, newest first."""
    last = "$" if not (records := await stage.client.recent()) else "0"
    async with asyncio.timeout(TIMEOUT_S):
        while len(records := [*await stage.client.recent(), *await stage.client.recent(refused=True)]) < n:
            events = await stage.job_queue.events(last, timeout_s=1.0)
            last = events[-1].event_id if events else last
    return records


def push_as_the_ocs_does(client, payload: dict[str, str]) -> None:
    """Push values as the OCPS with index 101 does with its configuration: one LPUSH for each."""
    for key, value in payload.items():
        client.lpush(key, value)
