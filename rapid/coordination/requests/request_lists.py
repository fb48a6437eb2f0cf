"""Redis lists to which an observatory's scripts push requests in a form of their own.

A package registers a sequence of `RequestList` in the entry-point group ``rapid.request_lists``. The leading head reads
each list, unless shadow mode withholds the duty ``requests``.
"""

from abc import ABC, abstractmethod

from rapid.base.runtime.plugins import REQUEST_LISTS, load_usable_entries
from rapid.coordination.control.models import ControlState
from rapid.coordination.requests.models import RequestSpec

__all__ = ["RequestList"]

MAX_ANSWERED_VALUE_LENGTH = 4000
"""Maximum length of a pushed value that gets an answer, because the answer's key contains the value."""


class RequestList(ABC):
    """One kind of list. Each pushed value becomes a request."""

    kind: str
    """Its name among all lists, without spaces."""

    @abstractmethod
    def key(self, camera: str) -> str:
        """Return the list's key in Redis."""

    @abstractmethod
    def read(self, value: bytes, control: ControlState) -> RequestSpec:
        """Return the request for a pushed value, under the operators' settings. Raise `BadRequestError` to refuse it."""

    def answer_key(self, camera: str, value: bytes) -> str:
        """Return the key of the list that gets the outcome, because a script knows no request id; empty for no answer."""
        text = value.decode(errors="replace")
        return f"{self.key(camera)}:{text}" if len(text) <= MAX_ANSWERED_VALUE_LENGTH else ""


def load_request_lists() -> dict[str, RequestList]:
    """Return the lists of all installed packages, by kind."""
    return {one.kind: one for lists in load_usable_entries(REQUEST_LISTS).values() for one in lists}


def list_spellings(instrument: str, *, is_on_cluster: bool = False) -> tuple[str, ...]:
    """Return how scripts may spell an instrument, its own name first.

    On a Redis cluster, the name is put in braces as a hash tag. That places the list on the job queue's node, which
    is necessary because a function cannot move entries between nodes.

    Examples
    --------
    >>> list_spellings("LSSTCam"), list_spellings("LATISS")
    (('LSSTCam', 'lsstcam', 'LSSTCAM'), ('LATISS', 'latiss'))
    >>> list_spellings("LSSTCam", is_on_cluster=True)
    ('{LSSTCam}',)
    """
    if is_on_cluster:
        return (f"{{{instrument}}}",)
    return tuple(dict.fromkeys((instrument, instrument.lower(), instrument.upper())))
