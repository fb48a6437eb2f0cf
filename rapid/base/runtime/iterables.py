"""Group items and drop repeated ones, without changing their order."""

from collections.abc import Callable, Iterable
from typing import TypeVar

K = TypeVar("K")
T = TypeVar("T")


def group_by(items: Iterable[T], key: Callable[[T], K]) -> dict[K, list[T]]:
    """Return the items by their key. Unlike with `itertools.groupby`, the items need not be sorted.

    Examples
    --------
    >>> group_by(["R22_S11", "R01_S00", "R22_S00"], lambda name: name[:3])
    {'R22': ['R22_S11', 'R22_S00'], 'R01': ['R01_S00']}
    """
    groups: dict[K, list[T]] = {}
    for item in items:
        groups.setdefault(key(item), []).append(item)
    return groups


def drop_repeats(items: Iterable[T]) -> list[T]:
    """Return each item once, in the order of first appearance.

    Examples
    --------
    >>> drop_repeats(["r", "g", "r", "i"])
    ['r', 'g', 'i']
    """
    return list(dict.fromkeys(items))
