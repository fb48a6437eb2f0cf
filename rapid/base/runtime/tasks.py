"""Run coroutines concurrently without leaking tasks.

Unlike `asyncio.TaskGroup`, these functions cancel endless tasks at the end, and raise the error itself instead of an
exception group, because callers distinguish outages from other errors by class.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Coroutine, Iterator
from typing import Any, TypeVar

T = TypeVar("T")

CANCEL_RETRY_S = 15.0
"""Time after which a cancelled task that still runs is cancelled again [s]. Cleanups must have shorter timeouts."""


@contextlib.contextmanager
def keep_cancellation() -> Iterator[None]:
    """Raise `asyncio.CancelledError` at the end of the block if the current task was cancelled during it.

    Libraries can lose a cancellation. For example, redis-py uses `asyncio.wait_for`, which before Python 3.12 drops one
    that coincides with the result.
    """
    task = asyncio.current_task()
    assert task is not None  # noqa: S101 - every coroutine runs in a task
    n_cancellations = task.cancelling()
    try:
        yield
    except Exception as error:
        if task.cancelling() > n_cancellations:
            raise asyncio.CancelledError from error
        raise
    if task.cancelling() > n_cancellations:
        raise asyncio.CancelledError


async def cancel(*tasks: asyncio.Task[Any] | None) -> None:
    """Cancel tasks and wait until they have ended, with or without an error.

    A task that has lost its cancellation is cancelled again, because the caller would otherwise wait forever.
    """
    started = [task for task in tasks if task is not None]
    loop = asyncio.get_running_loop()
    retry: asyncio.TimerHandle

    def cancel_again() -> None:
        nonlocal retry
        for task in started:
            if task.cancel():
                loop.call_exception_handler(
                    {"message": "A cancelled task still runs, and is cancelled again", "task": task}
                )
        retry = loop.call_later(CANCEL_RETRY_S, cancel_again)

    for task in started:
        task.cancel()
    retry = loop.call_later(CANCEL_RETRY_S, cancel_again)
    try:
        await asyncio.gather(*started, return_exceptions=True)
    finally:
        retry.cancel()


@contextlib.asynccontextmanager
async def background_tasks(*coroutines: Coroutine[Any, Any, Any]) -> AsyncIterator[list[asyncio.Task[Any]]]:
    """Run coroutines as background tasks during a ``with`` block, then cancel them. Their errors are not propagated."""
    tasks = [asyncio.create_task(coroutine) for coroutine in coroutines]
    try:
        yield tasks
    finally:
        await cancel(*tasks)


async def wait_for_first(*tasks: asyncio.Task[Any]) -> None:
    """Wait until one of the tasks has ended, and raise its error if it has one. The others continue."""
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    for task in tasks:
        if task.done() and not task.cancelled():
            task.result()


async def run_until_first_ends(*coroutines: Coroutine[Any, Any, Any]) -> None:
    """Run coroutines until one of them ends; cancel the others, and raise its error if it has one."""
    async with background_tasks(*coroutines) as tasks:
        await wait_for_first(*tasks)


async def run_unless_set(*events: asyncio.Event, work: Coroutine[Any, Any, T]) -> T | None:
    """Return the result of the coroutine ``work``, or cancel it and return None as soon as one of the events is set."""
    async with background_tasks(work, *(event.wait() for event in events)) as tasks:
        await wait_for_first(*tasks)
        result: T | None = tasks[0].result() if tasks[0].done() else None
        return result
