"""An exposure among the others of its history, and the groups of those with which it is compared."""

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np

from payloads.verdict.baselines import ExposureHistory, NightBaselines
from payloads.verdict.estimators import N_LASTING_EXPOSURES, Array, find_quantile, inflate_scatter, select_measured
from payloads.verdict.features.groups.setup import SIMILAR_TIME_RATIO, Units
from payloads.verdict.features.models import Features
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.table import ExposureTable, Mask

MAX_RECENT_S = 1800.0
"""Time within which exposures of one field are expected to have the same background, unless the sun or the moon rises."""
EQUAL_TIME_RATIO = 1.05
"""Maximum ratio of two exposure times that count as equal."""
STEP_QUARTILE_SIGMAS = 1.63
"""Upper quartile of the absolute difference of two Gaussian values, in units of their standard deviation."""
CLEARLY_FAINTER_MAG = 0.12
"""Difference of two zero points that shows cloud in one of the exposures."""


class Peers(NamedTuple):
    """The peer groups of an exposure, as masks on the table. A signal combines them with ``&``.

    Attributes
    ----------
    earlier, tonight
        The exposures before this one, and the others of its night. With hindsight, these include later ones.
    same_setup
        The other valid exposures with this filter and readout mode, of this night or of the field's earlier ones.
    same_field
        The exposures that overlap this one well.
    same_system
        The exposures whose fluxes have the same reference.
    similar_length, equal_length
        The exposures that are as long to `SIMILAR_TIME_RATIO`, and to `EQUAL_TIME_RATIO`.
    same_calibs
        The exposures to which the same kinds of calibs were applied.
    undimmed
        The exposures whose stars are not clearly fainter than those of this one, in view of the errors of both.
    repeats
        The night's undimmed exposures with the same setup, field, length and calibs.
    recent
        The earlier repeats within `MAX_RECENT_S`.
    """

    earlier: Mask
    tonight: Mask
    same_setup: Mask
    same_field: Mask
    same_system: Mask
    similar_length: Mask
    equal_length: Mask
    same_calibs: Mask
    undimmed: Mask
    repeats: Mask
    recent: Mask

    @property
    def comparable(self) -> Mask:
        """The night's other exposures with the same setup."""
        return self.tonight & self.same_setup


@cache_by_identity
def _get_converter(night: NightBaselines) -> Callable[[Units], NightBaselines]:
    """Return a night's cached `in_units`. After a new gain, each verdict would otherwise convert hundreds of nights."""
    return lru_cache(maxsize=2)(night.in_units)


class NightTable:
    """The table of an exposure and of its history, in the exposure's units.

    Attributes
    ----------
    index, features
        The exposure's own row, and its measurements as far as they rest on enough light.
    accepted
        The rows that an observer has graded Good against their verdict.
    kind
        What the exposure's series shows; None if that is unknown.
    is_motion_declared
        Whether the telescope follows a moving target, or ``is_any_shape_allowed``.
    is_intact
        The rows whose photometry no damage has biased. Trails are none if the motion is declared.
    earlier_nights, later_nights
        The baselines of the other nights in all filters, oldest first.
    """

    def __init__(self, features: Features, history: ExposureHistory, *, is_any_shape_allowed: bool = False) -> None:
        records = (*history.accepted, *history.same_field, *history.tonight, features)
        by_position = {record.position: record for record in records}
        self.table = ExposureTable(by_position.values(), features.setup.units)
        self.earlier_nights = [_get_converter(night)(features.setup.units) for night in history.nights]
        self.later_nights = [_get_converter(night)(features.setup.units) for night in history.later_nights]
        self.nights_in_setup = [
            night for night in self.earlier_nights if night.configuration == features.setup.configuration
        ]
        self._positions = sorted(by_position)
        self.index, self.accepted = self._positions.index(features.position), self._find_rows(history.accepted)
        self.features, self.has_lost_light = self.table.records[self.index], bool(self.table.has_lost_light[self.index])
        self.kind = self.table.kinds[self.index]
        self.is_motion_declared = is_any_shape_allowed or self.features.setup.is_moving_target
        is_damaged = self.table.is_damaged_apart_from_motion if self.is_motion_declared else self.table.is_damaged
        self.is_intact = is_damaged == 0
        self.peers = self._find_peers(history)

    def own(self, column: Array) -> float:
        """Return the exposure's own value in a column."""
        return float(column[self.index])

    def measure_scatter(self, column: Array, *, maximum: float) -> float:
        """Return how much a column changes between successive exposures of this one's series; 0 for a short series.

        Changes above the ``maximum`` are the weather, and not the noise of a measurement.
        """
        series = self.peers.comparable & self.peers.same_field & self.peers.equal_length
        steps = np.diff(select_measured(column[series]))
        if len(steps) < N_LASTING_EXPOSURES:
            return 0.0
        # The upper quartile of the steps ignores a single event, but not a series in which every third value is off.
        scatter = find_quantile(np.abs(steps), 0.75) / STEP_QUARTILE_SIGMAS
        return min(inflate_scatter(scatter, len(steps)), maximum)

    def _find_rows(self, records: Sequence[Features]) -> Mask:
        positions = {record.position for record in records}
        return np.array([position in positions for position in self._positions])

    def _find_peers(self, history: ExposureHistory) -> Peers:
        table, setup, order = self.table, self.features.setup, np.arange(len(self._positions))
        earlier, tonight = order < self.index, self._find_rows(history.tonight)
        same_setup = (table.configuration == self.own(table.configuration)) & table.is_valid
        same_system = table.share_reference(self.index)
        has_other_filter = (table.system == self.own(table.system)) & ~same_system
        same_setup &= tonight | (self._find_rows(history.same_field) & ~has_other_filter)
        same_field = table.where(lambda other: setup.has_same_pointing(other.setup))
        times_s, time_s = np.nan_to_num(table.exposure_time_s), max(setup.exposure_time_s or 0.0, 0.0)
        longer_s, shorter_s = np.maximum(times_s, time_s), np.minimum(times_s, time_s)
        equal_length = longer_s <= EQUAL_TIME_RATIO * shorter_s
        same_calibs = table.corrections == self.own(table.corrections)
        margin_mag = CLEARLY_FAINTER_MAG + 2.0 * np.hypot(table.dimming_error_mag, self.own(table.dimming_error_mag))
        undimmed = ~(same_system & (table.dimming_mag > self.own(table.dimming_mag) + margin_mag))
        repeats = tonight & same_setup & same_field & equal_length & same_calibs & undimmed
        return Peers(
            earlier=earlier,
            tonight=tonight,
            same_setup=same_setup,
            same_field=same_field,
            same_system=same_system,
            similar_length=longer_s <= SIMILAR_TIME_RATIO * shorter_s,
            equal_length=equal_length,
            same_calibs=same_calibs,
            undimmed=undimmed,
            repeats=repeats,
            recent=repeats & earlier & ~(np.abs(table.begin_s - self.own(table.begin_s)) > MAX_RECENT_S),
        )
