"""Write lists of names in one line."""

from collections.abc import Iterable, Mapping
from typing import Any


def join_first(names: Iterable[object], limit: int, *, separator: str = ", ") -> str:
    """Return the first names of a list, and the number of the others.

    Examples
    --------
    >>> join_first(["R22_S11", "R22_S12"], 6), join_first(range(9), 6)
    ('R22_S11, R22_S12', '0, 1, 2, 3, 4, 5 and 3 more')
    """
    texts = [str(name) for name in names]
    shown = separator.join(texts[:limit])
    n_omitted = len(texts) - limit
    return f"{shown} and {n_omitted} more" if n_omitted > 0 else shown


def join_reasons(reasons: Mapping[Any, object]) -> str:
    """Return names with their reasons, in one line.

    Examples
    --------
    >>> join_reasons({"head": "no heartbeat", "gather": "stopped"})
    'head: no heartbeat; gather: stopped'
    """
    return "; ".join(f"{name}: {reason}" for name, reason in reasons.items())
