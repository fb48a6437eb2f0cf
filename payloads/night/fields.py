"""Sort exposures into the fields of the sky. Matched stars decide, and the headers' coordinates only where none match.

Exposures that overlap well are one field, and so is a chain of them. Dithers thus make one field, and panels one each.
"""

import math
from collections.abc import Sequence
from itertools import combinations

import erfa
import numpy as np
from numpy.typing import NDArray

from payloads.night.season import GradedExposure
from payloads.verdict.features.groups.setup import SAME_FIELD_FRACTION
from rapid.base.runtime.iterables import group_by

Group = list[GradedExposure]


def _link_near(points: NDArray[np.float64], radii: NDArray[np.float64]) -> list[list[int]]:
    """Return the indices of each chain of points that lie within the radius of one another."""
    chains, is_free = [], np.ones(len(points), dtype=np.bool_)
    while is_free.any():
        chain = [int(is_free.argmax())]
        is_free[chain] = False
        for index in chain:  # It grows while it is walked.
            free = np.flatnonzero(is_free)
            near = free[np.linalg.norm(points[free] - points[index], axis=1) <= radii[index]]
            is_free[near] = False
            chain += near.tolist()
        chains.append(sorted(chain))
    return chains


def _group_by_stars(exposures: Sequence[GradedExposure]) -> list[Group]:
    """Return the exposures that show the same stars. One whose stars match no others is a group of its own."""
    groups = [[exposure] for exposure in exposures if exposure.placement is None]
    placed = [(exposure, exposure.placement) for exposure in exposures if exposure.placement]
    for matched in group_by(placed, lambda pair: pair[1].origin).values():
        points = np.array([(placement.x, placement.y) for _, placement in matched])
        chains = _link_near(points, np.full(len(points), SAME_FIELD_FRACTION))
        groups += ([matched[index][0] for index in chain] for chain in chains)
    return sorted(groups, key=lambda group: group[0].exposure_id)


def _find_direction(group: Group) -> NDArray[np.float64] | None:
    """Return the median of the headers' coordinates as a unit vector, so that a stale one does not count."""
    positions = [(one.ra_deg, one.dec_deg) for one in group if one.ra_deg is not None and one.dec_deg is not None]
    return np.median(erfa.s2c(*np.radians(positions).T), axis=0) if positions else None


def _show_other_stars(earlier: Group, later: Group) -> bool:
    """Return whether two groups could have been matched, and their stars have shown them to be different fields."""
    first, second = earlier[0], later[0]
    if first.placement is None or second.placement is None:
        return False
    if (first.physical_filter, first.readout_mode) != (second.physical_filter, second.readout_mode):
        return False
    return first.placement.origin == second.placement.origin or second.placement.is_other_field


def _split_by_stars(groups: Sequence[Group]) -> list[Group]:
    """Return the fields among some groups whose headers do not tell them apart."""
    placed = [group for group in groups if group[0].placement]
    if not any(_show_other_stars(*pair) for pair in combinations(placed, 2)):
        return [[exposure for group in groups for exposure in group]]

    fields: list[list[Group]] = []
    for group in groups:
        fitting = [field for field in fields if not any(_show_other_stars(other, group) for other in field)]
        if fitting:  # The telescope has most probably stayed where it was.
            max(fitting, key=lambda field: field[-1][0].exposure_id).append(group)
        else:
            fields.append([group])
    return [[exposure for group in field for exposure in group] for field in fields]


def number_fields(exposures: Sequence[GradedExposure]) -> dict[int, int]:
    """Return the field of each exposure by its id. Those without coordinates have one only if their stars set them apart."""
    groups = [(group, _find_direction(group)) for group in _group_by_stars(exposures)]
    located = [group for group, direction in groups if direction is not None]
    directions = np.array([direction for _, direction in groups if direction is not None])
    radii = np.array([math.radians(group[0].pointing_tolerance_deg) for group in located])

    fields = []
    for chain in _link_near(directions, radii):
        fields += _split_by_stars([located[index] for index in chain])
    unlocated = (group for group, direction in groups if direction is None)
    for of_target in group_by(unlocated, lambda group: group[0].target).values():
        if len(panels := _split_by_stars(of_target)) > 1:
            fields += panels
    return {exposure.exposure_id: number for number, field in enumerate(fields) for exposure in field}
