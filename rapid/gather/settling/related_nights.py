"""Find the nights whose features a reader of other nights must wait for."""

import math
from collections.abc import Collection, Sequence
from typing import Any

import erfa
import numpy as np
from numpy.typing import NDArray

from payloads.verdict.baselines import N_RECENT_NIGHTS
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.feature_schema import BaselineSeries
from rapid.stores.results.features import FeatureStore, make_selector
from rapid.stores.results.store import ResultsStore


def find_related_nights(
    results: ResultsStore, nights: Sequence[NightKey], wanted: Collection[NightKey]
) -> list[NightKey]:
    """Return the wanted nights, those that share a field with them, and those with new inputs to their usual values.

    Parameters
    ----------
    nights
        All nights of one run, oldest first.
    """
    camera, run, _ = nights[0]
    wanted_days = {night.day_obs for night in wanted}
    recent_days = set()
    for index, night in enumerate(nights):
        if night in wanted:
            recent_days |= {earlier.day_obs for earlier in nights[:index][-N_RECENT_NIGHTS - 1 :]}

    days = wanted_days | _find_days_of_same_fields(FeatureStore(results.engine), camera, run, wanted_days)
    days |= recent_days & DueStore(results.engine).list_days_with_new_inputs(camera, run)
    return [night for night in nights if night.day_obs in days]


def _find_days_of_same_fields(store: FeatureStore, camera: str, run: str, wanted_days: set[int]) -> set[int]:
    """Return the nights to whose stars those of some nights are tied, or may be once the features are renewed."""
    if not (own := store.list_pointings(camera, run, wanted_days)):
        return set()
    sample = store.get(make_selector(BaselineSeries(camera, run, own[0].pipeline), own[0].day_obs, own[0].exposure))
    # Twice the tolerance covers the corners of the box in which references are searched.
    radius_deg = 2 * sample.setup.pointing_tolerance_deg if sample else 180.0
    min_cosine = math.cos(math.radians(radius_deg))

    systems = {row.system for row in own} - {None}
    targets = {row.target for row in own}
    unplaced_targets = {row.target for row in own if not _has_coordinates(row)}
    directions = np.array([_to_direction(row) for row in own if _has_coordinates(row)]).reshape(-1, 3)

    def is_of_same_field(row: Any) -> bool:
        if row.system in systems:
            return True
        if not _has_coordinates(row):
            return _may_be_among(row.target, targets)
        return _may_be_among(row.target, unplaced_targets) or bool(
            np.any(directions @ _to_direction(row) >= min_cosine)
        )

    days = set(wanted_days)
    for row in store.list_pointings(camera, run):
        if row.day_obs not in days and is_of_same_field(row):
            days.add(row.day_obs)
    return days


def _may_be_among(target: str | None, targets: set[str | None]) -> bool:
    """Return whether a target may be one of some. The name is None in features that an upgrade has yet to renew."""
    if target == "" or not targets:
        return False
    return target is None or not targets.isdisjoint({target, None})


def _has_coordinates(row: Any) -> bool:
    return row.ra_deg is not None and row.dec_deg is not None


def _to_direction(row: Any) -> NDArray[np.float64]:
    return np.asarray(erfa.s2c(math.radians(row.ra_deg), math.radians(row.dec_deg)))
