"""Delays between retries, and waiting with a timeout."""

import asyncio
import contextlib
import itertools
import random
from collections.abc import Iterator

from rapid.base.runtime.numbers import clamp


async def pause(seconds: float) -> None:
    """Sleep for a number of seconds, where no event can end the wait."""
    await asyncio.sleep(seconds)


async def wait_for_event(event: asyncio.Event, timeout_s: float | None) -> None:
    """Wait for an event, but at most ``timeout_s`` seconds if that is given."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            await event.wait()


def backoff_delay(n_failures: int, initial_s: float, max_s: float) -> float:
    """Return the delay after a number of consecutive failures [s]. It doubles up to the maximum.

    Examples
    --------
    >>> [backoff_delay(n_failures, 0.5, 3.0) for n_failures in (1, 2, 3, 4, 10_000)]
    [0.5, 1.0, 2.0, 3.0, 3.0]
    """
    n_doublings = clamp(n_failures - 1, 0, 64)  # a long outage must not overflow the power
    return min(initial_s * 2.0**n_doublings, max_s)


def backoff_delays(initial_s: float, max_s: float) -> Iterator[float]:
    """Yield endless delays in seconds for exponential backoff with jitter.

    The jitter spreads out the retries of many processes after an outage of their server.
    """
    for n_failures in itertools.count(1):
        yield backoff_delay(n_failures, initial_s, max_s) * random.uniform(0.5, 1.0)  # noqa: S311 - not used for security
