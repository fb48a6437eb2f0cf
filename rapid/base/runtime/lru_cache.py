"""A least-recently-used mapping, for caches whose size must stay bounded."""

from collections.abc import Callable
from typing import TypeVar

from cachetools import LRUCache

K = TypeVar("K")
V = TypeVar("V")


class LruCache(LRUCache[K, V]):
    """A mapping that keeps the entries that were last set or read. It is not thread-safe.

    Examples
    --------
    >>> gains = LruCache(2)
    >>> gains.update(C00=1.6, C01=1.7)
    >>> gains.fetch("C00", lambda: 0.0), gains.fetch("C02", lambda: 1.5), list(gains)
    (1.6, 1.5, ['C00', 'C02'])
    """

    def fetch(self, key: K, make: Callable[[], V]) -> V:
        """Return the value of a key, from ``make`` if it is missing."""
        if key in self:
            return self[key]
        value = self[key] = make()
        return value
