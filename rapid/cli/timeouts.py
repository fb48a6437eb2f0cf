"""Call a function with a timeout, for commands that must finish even if a store does not respond."""

import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import ParamSpec, TypeVar

P = ParamSpec("P")
Result = TypeVar("Result")

STORE_TIMEOUT_S = 10.0

_has_abandoned_call = threading.Event()


def call_with_timeout(function: Callable[P, Result], *args: P.args, **kwargs: P.kwargs) -> Result:
    """Return the result of a call, or raise `TimeoutError` after `STORE_TIMEOUT_S` and leave it running."""
    from rapid.base.runtime.threads import start_in_thread

    try:
        return start_in_thread(function, *args, **kwargs).result(STORE_TIMEOUT_S)
    except TimeoutError:
        _has_abandoned_call.set()
        raise


def exit_if_abandoned(status: int) -> None:
    """End the process at once if a call was left running. Python's finalisation aborts if that is in compiled code."""
    if _has_abandoned_call.is_set():
        with suppress(OSError):
            sys.stdout.flush()
        os._exit(status)
