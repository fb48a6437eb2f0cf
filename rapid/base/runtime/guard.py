"""Call a plugin inside a role, so that it can neither end the role nor hold it up."""

import math
import threading
import time
from collections.abc import Callable, Collection
from concurrent.futures import wait
from typing import ParamSpec, TypeVar

import psutil

from rapid.base.runtime.progress import Stage, StageProgress
from rapid.base.runtime.threads import start_in_thread
from rapid.errors import RapidError, StoreError

P = ParamSpec("P")
T = TypeVar("T")

DEFAULT_TIME_LIMIT_S = 30.0

MAX_TIMEOUTS, PAUSE_S = 2, 60.0
"""After this many timeouts in a row, a plugin is tried only once in this time, so that other work keeps its pace."""

MAX_IDLE_CPU_S = 1.0
"""Processor time that a late call may use between two further calls, and still count as waiting."""

MAX_FAILURE_GAP_S = 900.0
"""Time after its last failure for which a plugin is reported, unless a call succeeds."""


class PluginError(StoreError):
    """A plugin has failed, or has not returned in time."""

    code = "plugin_failed"


class Guard:
    """Makes the calls of one plugin, each in a thread of its own.

    A thread cannot be ended, so a late call is left behind. While one of these keeps computing, the plugin is not called again.

    Parameters
    ----------
    title
        The plugin's kind and name, such as "gather step count_rings".
    plugin
        Its attribute ``time_limit_s`` replaces the default time limit.

    Attributes
    ----------
    progress
        Where a caller can report the plugin's failures.
    """

    def __init__(self, title: str, plugin: object = None) -> None:
        self.title = title
        self.time_limit_s = float(getattr(plugin, "time_limit_s", DEFAULT_TIME_LIMIT_S))
        self.progress = StageProgress(Stage.PLUGINS, title, silence_s=MAX_FAILURE_GAP_S)
        self._n_timeouts = 0
        self._paused_until_s = -math.inf
        self._cpu_s_of_late_threads: dict[int, float] = {}

    def call(self, function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
        """Return the result of a call. Its own `RapidError` or `OSError` is passed on, and all else is a `PluginError`."""
        late_message = f"the {self.title} has not returned within its time limit of {self.time_limit_s:g} s"
        if time.monotonic() < self._paused_until_s:
            raise PluginError(late_message, is_outage=True)
        if self._is_still_computing():
            raise PluginError(
                f"{late_message}, and is still computing; if that lasts, restart its role", is_outage=True
            )

        thread_ids: list[int] = []

        def run() -> T:
            thread_ids.append(threading.get_native_id())
            return function(*args, **kwargs)

        future = start_in_thread(run)
        if not wait([future], timeout=self.time_limit_s).done:
            self._abandon(thread_ids)
            raise PluginError(late_message, is_outage=True)

        self._n_timeouts = 0
        error = future.exception()
        if error is None or isinstance(error, RapidError | OSError):
            return future.result()
        raise PluginError(f"the {self.title} has failed with {type(error).__name__}: {error}") from error

    def _abandon(self, thread_ids: list[int]) -> None:
        self._n_timeouts += 1
        if self._n_timeouts >= MAX_TIMEOUTS:
            self._paused_until_s = time.monotonic() + PAUSE_S
        self._cpu_s_of_late_threads |= _measure_cpu_s(thread_ids)

    def _is_still_computing(self) -> bool:
        """Return whether a late call has used the processor since the last look. One that is blocked does no harm."""
        earlier = self._cpu_s_of_late_threads
        self._cpu_s_of_late_threads = _measure_cpu_s(earlier)
        return any(cpu_s - earlier[thread] > MAX_IDLE_CPU_S for thread, cpu_s in self._cpu_s_of_late_threads.items())


def _measure_cpu_s(thread_ids: Collection[int]) -> dict[int, float]:
    """Return the processor time of those of some threads that still exist."""
    threads = psutil.Process().threads() if thread_ids else []
    return {thread.id: thread.user_time + thread.system_time for thread in threads if thread.id in thread_ids}
