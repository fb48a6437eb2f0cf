"""Send the stored results of a past night to a destination again, without changing the record of deliveries."""

import asyncio
from functools import partial

from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import OutboxMessage
from rapid.publish.outbox import Outbox
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


async def offer_night(
    outbox: Outbox, destination: ResultsDestination, results: ResultsStore, *, camera: str, day_obs: int
) -> list[ExposureSummary]:
    """Queue the newest summaries of a night in the destination's outbox, and return them."""

    def build(summary: ExposureSummary) -> bytes | None:
        return destination.payload(summary, results.results_of(summary))

    summaries = await asyncio.to_thread(results.summaries, camera, day_obs=day_obs, limit=None, run=destination.run)
    for summary in summaries:
        outbox.enqueue(OutboxMessage(f"{summary.exposure} {summary.pipeline} {summary.run}", partial(build, summary)))
    return summaries
