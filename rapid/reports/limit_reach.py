"""Find the nights whose limit changes if one is set or removed."""

from collections.abc import Iterable, Sequence

from pydantic import Field

from payloads.verdict.grades import LimitedQuantity
from rapid.base.text.plurals import pluralize
from rapid.documents import FrozenModel
from rapid.stores.results.observer_limits import StoredLimit, select_in_force


class LimitReach(FrozenModel):
    """What setting or removing a limit would do."""

    n_changed: dict[int, int] = Field(description="Number of grades that change in each night whose limit changes.")
    other_nights: str = Field(
        description="A sentence on the nights besides the one asked about; empty if there are none."
    )


def list_new_limits(
    before: Sequence[StoredLimit], after: Sequence[StoredLimit], quantity: LimitedQuantity, nights: Iterable[int]
) -> dict[int, float | None]:
    """Return the new value of a limit, or None, for each night in which it differs between two sets of limits."""
    new_limits = {}
    for day_obs in nights:
        old, new = (select_in_force(limits, day_obs).get(quantity) for limits in (before, after))
        if (old and old.value) != (new and new.value):
            new_limits[day_obs] = new.value if new else None
    return new_limits


def describe_reach(n_changed: dict[int, int], day_obs: int) -> LimitReach:
    """Return the reach of a change that is made on the page of one night."""
    others = {night: count for night, count in sorted(n_changed.items()) if night != day_obs}
    period = " to ".join(map(str, dict.fromkeys((min(others, default=0), max(others, default=0)))))
    sentence = (
        f"This also changes the limit of {pluralize(others, 'other night')} ({period}), "
        f"and {pluralize(sum(others.values()), 'grade')} there."
    )
    return LimitReach(n_changed=n_changed, other_nights=sentence if others else "")
