"""Wait for a condition. This is the only place where tests poll.

The timeout only turns a hang into a readable failure. It is generous, so that no test depends on the machine's speed.
"""

import asyncio
import inspect
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from typing import TypeVar

TIMEOUT_S = 200.0
BEYOND_TIMEOUT_S = 1.25 * TIMEOUT_S
"""The timeout of a call that something must wake, so that the test fails before the call ends by itself."""
INTERVAL_S = 0.05

T = TypeVar("T")
Description = str | Callable[[], object]


def wait_until(
    condition: Callable[[], T], what: Description = "", *, timeout_s: float = TIMEOUT_S, interval_s: float = INTERVAL_S
) -> T:
    """Call ``condition`` until its result is true, and return that result.

    Parameters
    ----------
    what
        What is awaited, for the failure message. A function is called only on failure, so it can return logs.
    """
    for _ in _attempts(what, timeout_s):
        if result := condition():
            break
        threading.Event().wait(interval_s)
    return result


async def async_wait_until(
    condition: Callable[[], T | Awaitable[T]],
    what: Description = "",
    *,
    timeout_s: float = TIMEOUT_S,
    interval_s: float = INTERVAL_S,
) -> T:
    """Wait like `wait_until`, but let the event loop run. The condition may return an awaitable."""
    for _ in _attempts(what, timeout_s):
        result = condition()
        if result := (await result if inspect.isawaitable(result) else result):
            break
        await asyncio.sleep(interval_s)  # noqa: TID251 - the one place that polls
    return result


def _attempts(what: Description, timeout_s: float) -> Iterator[None]:
    """Yield until the timeout has passed, with one last attempt after it, and then fail."""
    deadline = time.monotonic() + timeout_s
    while time.monotonic() < deadline:
        yield
    yield
    raise AssertionError(f"Timed out after {timeout_s:g} s: {(what() if callable(what) else what) or 'see the caller'}")
