"""A blocking call survives another thread closing or replacing its client, at whichever stage that happens."""

import itertools
import sys
import threading
from collections.abc import Callable, Iterator
from urllib.parse import urlsplit

from rapid.errors import StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.redis_operation import Command
from tests.support.waiting import TIMEOUT_S, wait_until

LOCK_WAIT_S = 0.05
"""How long the call waits for the other thread, which may need a lock that the call holds."""

REDIRECT_ONCE = "if redis.call('DEL', KEYS[1]) == 1 then return redis.error_reply('MOVED 1 ' .. ARGV[1]) end"


def disturb_call(queue: JobQueue, disturb: Callable[[JobQueue], object], n_functions: int) -> str | None:
    """Run ``disturb`` when a call has entered so many functions. Return its outcome, or None if it entered fewer.

    Any exception other than `StoreError` fails the test.
    """
    thread, counter = threading.Thread(target=disturb, args=(queue,)), itertools.count()

    def on_event(_frame, event, _argument):
        if event == "call" and next(counter) == n_functions:
            thread.start()
            thread.join(LOCK_WAIT_S)

    sys.setprofile(on_event)
    try:
        queue.last_event_id()
        outcome = "result"
    except StoreError:
        outcome = "error"
    finally:
        sys.setprofile(None)
    if thread.ident is None:
        return None
    thread.join(TIMEOUT_S)
    return outcome


def disturb_each_stage(make_job_queue: Callable[[], JobQueue], disturb: Callable[[JobQueue], object]) -> Iterator[str]:
    """Yield the outcome of a call for each stage at which it can be disturbed."""
    for n_functions in itertools.count():
        queue = make_job_queue()
        queue.last_event_id()
        if (outcome := disturb_call(queue, disturb, n_functions)) is None:
            return
        yield outcome


def test_a_client_can_be_closed_at_any_stage_of_a_call(make_job_queue):
    outcomes = set()

    def has_interrupted_a_call() -> bool:
        outcomes.update(disturb_each_stage(make_job_queue, JobQueue.close))
        return "error" in outcomes

    # On a busy machine, the closing thread could be too late at every stage of one round.
    wait_until(has_interrupted_a_call, "closing has interrupted a call")
    assert outcomes == {"result", "error"}


def test_a_call_succeeds_if_another_thread_fails_over_at_any_stage(make_job_queue, valkey):
    def redirect_once(prefix: str):
        yield Command(("SET", f"{prefix}redirect", "1"))
        yield Command(("EVAL", REDIRECT_ONCE, 1, f"{prefix}redirect", urlsplit(valkey.url).netloc.rpartition("@")[2]))

    assert set(disturb_each_stage(make_job_queue, lambda queue: queue.execute(redirect_once))) == {"result"}
