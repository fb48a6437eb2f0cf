"""Repeat a computation only if its inputs have changed."""

from collections.abc import Callable, Hashable
from typing import Any, TypeVar

ResultT = TypeVar("ResultT")


class Memo:
    """The last result of each of many named computations, with its inputs, which nobody may change afterwards.

    Unlike `functools.cache`, it hashes only the name. Inputs that are the same objects are compared at no cost.

    Examples
    --------
    >>> memo = Memo()
    >>> memo.call("order", sorted, [2, 1]) is memo.call("order", sorted, [2, 1])
    True
    """

    def __init__(self) -> None:
        self._entries: dict[Hashable, tuple[tuple[Any, ...], Any]] = {}

    def call(self, name: Hashable, function: Callable[..., ResultT], *inputs: Any) -> ResultT:
        """Return ``function(*inputs)``, which must depend on nothing else."""
        if (entry := self._entries.get(name)) is None or entry[0] != inputs:
            entry = self._entries[name] = inputs, function(*inputs)
        result: ResultT = entry[1]
        return result

    def intern(self, name: Hashable, value: ResultT) -> ResultT:
        """Return the object that was given before under a name if it equals the value, and otherwise the value."""
        known: ResultT = self.call(name, lambda same: same, value)
        return known
