"""Run calls to other systems in threads of their own, so that one that never responds holds up nothing else.

`asyncio.to_thread` and `ThreadPoolExecutor` are not suitable for such calls. Hanging calls fill the few threads that all
callers of the former share, and Python joins the threads of both at exit. This module uses daemon threads, so a hanging
call is abandoned when the process ends.
"""

import asyncio
import contextvars
import threading
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from queue import SimpleQueue
from typing import ParamSpec, TypeVar

P = ParamSpec("P")
T = TypeVar("T")


def _resolve(future: Future[T], call: Callable[[], T]) -> None:
    if not future.set_running_or_notify_cancel():
        return
    try:
        result = call()
    except BaseException as error:  # noqa: BLE001 - any error is raised in the waiting caller
        future.set_exception(error)
    else:
        future.set_result(result)


def start_in_thread(call: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> Future[T]:
    """Start a call in a new thread. The call continues if its caller stops waiting for the future."""
    future: Future[T] = Future()
    call_in_context = partial(contextvars.copy_context().run, call, *args, **kwargs)
    threading.Thread(target=_resolve, args=(future, call_in_context), daemon=True, name="outside-call").start()
    return future


async def in_thread(call: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Run a call in a new thread; return its result or raise its error."""
    return await asyncio.wrap_future(start_in_thread(call, *args, **kwargs))


class SerialThread:
    """One thread that runs calls in their order, for a client that must not be used by several threads."""

    def __init__(self, name: str) -> None:
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._is_shut_down = False
        threading.Thread(target=self._run_calls, daemon=True, name=name).start()

    def _run_calls(self) -> None:
        while (call := self._calls.get()) is not None:
            call()

    def submit(self, call: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        """Queue a call. Raise `RuntimeError` after `shutdown`."""
        if self._is_shut_down:
            raise RuntimeError("the thread has been shut down")
        future: Future[T] = Future()
        self._calls.put(partial(_resolve, future, partial(call, *args, **kwargs)))
        return future

    def call(self, call: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Queue a call and wait for it; return its result or raise its error."""
        return self.submit(call, *args, **kwargs).result()

    def shutdown(self) -> None:
        """Let the thread end after the queued calls, without waiting for that."""
        self._is_shut_down = True
        self._calls.put(None)
