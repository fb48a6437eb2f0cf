"""A least-recently-used mapping, for caches whose size must stay bounded."""

from collections import OrderedDict
from collections.abc import Callable
from typing import TypeVar

K = TypeVar("K")
V = TypeVar("V")


class LruCache(OrderedDict[K, V]):
    """A mapping that keeps the ``limit`` entries that were last set or fetched. It is not thread-safe.

    Examples
    --------
    >>> gains = LruCache(2)
    >>> gains.update(C00=1.6, C01=1.7)
    >>> gains.fetch("C00", lambda: 0.0), gains.fetch("C02", lambda: 1.5), list(gains)
    (1.6, 1.5, ['C00', 'C02'])
    """

    def __init__(self, limit: int) -> None:
        super().__init__()
        self._limit = limit

    def __setitem__(self, key: K, value: V) -> None:
        """Set an entry as the newest, and drop the oldest if there are too many."""
        super().__setitem__(key, value)
        self.move_to_end(key)
        if len(self) > self._limit:
            self.popitem(last=False)

    def fetch(self, key: K, make: Callable[[], V]) -> V:
        """Return the value of a key, from ``make`` if it is missing. Its entry becomes the newest."""
        value = self[key] = self[key] if key in self else make()
        return value
