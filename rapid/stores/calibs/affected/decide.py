"""Decide the order in which calibs are rebuilt. The function is pure."""

from collections.abc import Iterable, Mapping


def compute_stages(bad_calibs: Iterable[int], children: Mapping[int, Iterable[int]]) -> dict[int, int]:
    """Return the rebuild stage of each calib: the length of the longest chain of builds from a bad calib to it.

    Parameters
    ----------
    bad_calibs
        The ids of the bad calibs, which have stage 0.
    children
        The calibs that were built with each calib.

    Returns
    -------
    stages
        Stage by calib. A calib of stage 2 needs one of stage 1, which is rebuilt first.

    Notes
    -----
    The longest chain counts, because a calib must wait for all its inputs: a flat depends on a bias both directly and
    through the dark, so it is rebuilt after the dark. Builds use only existing calibs, so the graph has no cycles. The
    search also ends if corrupt data contain a cycle.

    Examples
    --------
    >>> compute_stages([1], {1: [2, 3], 2: [3]})
    {1: 0, 2: 1, 3: 2}
    """
    stages = dict.fromkeys(bad_calibs, 0)
    frontier = list(stages)
    max_stage = len({*children, *(child for descendants in children.values() for child in descendants)}) + 1
    for stage in range(1, max_stage + 1):
        descendants = {child: None for parent in frontier for child in children.get(parent, ())}
        frontier = [child for child in descendants if stages.get(child, -1) < stage and stages.get(child) != 0]
        if not frontier:
            break
        stages.update(dict.fromkeys(frontier, stage))
    return stages
