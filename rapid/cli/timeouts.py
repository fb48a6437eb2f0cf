"""Call a function with a timeout, for commands that must finish even if a store does not respond."""

import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

Result = TypeVar("Result")

STORE_TIMEOUT_S = 10.0


def call_in_background(function: Callable[[], Result]) -> Future[Result]:
    """Start a call in the background; wait for it with ``result(STORE_TIMEOUT_S)``.

    It runs in a daemon thread, because a call to an unresponsive disk cannot be interrupted and must not keep the command
    from exiting.
    """
    future: Future[Result] = Future()

    def run() -> None:
        try:
            future.set_result(function())
        except Exception as error:  # noqa: BLE001 - the caller gets it from the future
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future
