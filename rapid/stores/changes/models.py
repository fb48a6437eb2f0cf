"""A change, and the receipt through which a route or a command learns of the one that it has caused."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import datetime

from pydantic import Field

from rapid.documents import FrozenModel
from rapid.errors import RefusedError

CHANGE_ID_PATTERN = r"^(control-)?[0-9]{1,15}$"


class CannotUndoError(RefusedError):
    """A change is undone already, or its former state conflicts with the present one."""

    code = "cannot_undo"


class LaterChangeError(CannotUndoError):
    """A change can only be undone after a later one."""

    code = "later_change"

    def __init__(self, change_id: str, author: str, description: str) -> None:
        super().__init__(f"First undo the later change {change_id} by {author}: {description}", change=change_id)


class Change(FrozenModel):
    """A change that a person has made."""

    id: str = Field(description="A number; for a change of the control state, `control-` and its version.")
    author: str
    created_at: datetime = Field(description="UTC.")
    description: str = Field(description="What it did, as a sentence.")
    undone_by: str | None = None
    undone_at: datetime | None = Field(default=None, description="UTC.")


@dataclass
class Receipt:
    """What a request or a command has changed.

    Attributes
    ----------
    change_id
        The id by which it is undone; empty if there is nothing to undo.
    outcome
        What it did, in sentences; empty if it has made no change.
    """

    change_id: str = ""
    outcome: str = ""

    def add_remark(self, sentence: str) -> None:
        """Append a sentence, unless it is empty."""
        self.outcome = f"{self.outcome} {sentence}".strip()


_receipt: ContextVar[Receipt | None] = ContextVar("receipt", default=None)


@contextmanager
def take_receipt() -> Iterator[Receipt]:
    """Return a receipt that is filled in by the change that is made within the context, also in its threads."""
    receipt = Receipt()
    token = _receipt.set(receipt)
    try:
        yield receipt
    finally:
        _receipt.reset(token)


def get_receipt() -> Receipt:
    """Return the receipt of the present context, or one that nobody reads."""
    return _receipt.get() or Receipt()
