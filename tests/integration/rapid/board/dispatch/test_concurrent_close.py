"""A blocking call ends with a result or a `StoreError`, at whichever stage another thread closes its client."""

import itertools
import sys
import threading

from rapid.board.dispatch.board import JobQueue
from rapid.errors import StoreError
from tests.support.waiting import TIMEOUT_S

LOCK_WAIT_S = 0.05
"""How long the call waits for the closing thread, which may need a lock that the call holds."""


def close_during_call(queue: JobQueue, n_functions: int) -> str | None:
    """Close the queue when a call has entered so many functions. Return its outcome, or None if it entered fewer."""
    closer, counter = threading.Thread(target=queue.close), itertools.count()

    def on_event(_frame, event, _argument):
        if event == "call" and next(counter) == n_functions:
            closer.start()
            closer.join(LOCK_WAIT_S)

    sys.setprofile(on_event)
    try:
        queue.last_event_id()
        outcome = "result"
    except StoreError:
        outcome = "error"
    finally:
        sys.setprofile(None)
    if closer.ident is None:
        return None
    closer.join(TIMEOUT_S)
    return outcome


def test_a_client_can_be_closed_at_any_stage_of_a_call(make_board):
    outcomes = set()
    for n_functions in itertools.count():
        queue = make_board()
        queue.last_event_id()
        if (outcome := close_during_call(queue, n_functions)) is None:
            break
        outcomes.add(outcome)
    assert outcomes == {"result", "error"}
