"""Wait until raws are in the repository, for scripts that need them there."""

import asyncio

from rapid.base.runtime.numbers import clamp
from rapid.ingest import store
from rapid.job_queue.client import AsyncJobQueue


async def wait_for_ingested(
    job_queue: AsyncJobQueue, exposure_id: int, detectors: frozenset[int] | None = None, *, timeout_s: float
) -> frozenset[int]:
    """Wait for raws of an exposure.

    Parameters
    ----------
    detectors
        The detectors to wait for; None to wait for any one.

    Returns
    -------
    detectors : frozenset of int
        Detectors of the exposure ingested in the last three days; after the timeout some may be missing.
    """
    loop = asyncio.get_running_loop()
    deadline = loop.time() + timeout_s
    # Note the last message id before reading the announced detectors, so that a raw ingested meanwhile cannot be missed.
    last_id = await job_queue.execute(store.last_ingested_id)
    ingested = await job_queue.execute(store.get_announced, exposure_id)
    while True:
        if (ingested if detectors is None else ingested >= detectors) or loop.time() >= deadline:
            return ingested
        wait_s = clamp(deadline - loop.time(), 0.001, store.BLOCK_S)
        messages = await job_queue.execute(store.follow_ingested, last_id, timeout_s=wait_s)
        for last_id, message in messages:  # noqa: B007 - the next read continues after the last id
            if message.exposure_id == exposure_id and message.dataset_type == "raw":
                ingested |= frozenset(message.detectors)
