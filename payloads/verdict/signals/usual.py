"""What is usual for an exposure's telescope and filter, tonight and over several nights, and how far it is from that."""

import math
import statistics
from collections.abc import Callable, Sequence
from itertools import chain, islice
from operator import attrgetter
from typing import NamedTuple

import numpy as np

from payloads.verdict.baselines import N_RECENT_NIGHTS, BaselineQuantity, QuantitySpec, summarise_quantity
from payloads.verdict.estimators import (
    BAD_FWHM_RATIO,
    MAX_GOOD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    SMALL_SAMPLE_INFLATION,
    Baseline,
    inflate_scatter,
    measure_scatter,
)
from payloads.verdict.peers import NightTable
from payloads.verdict.requirements import Thresholds
from rapid.definitions.camera.readout import Optics

PRIOR_DECAY = 2.0
"""Number of exposures over which the weight of the prior scatter falls by a factor of e."""
SEEING_INFLATION = 9.0
"""The `SMALL_SAMPLE_INFLATION` of the seeing, which needs more because it varies slowly."""
MAX_NIGHT_WEIGHT = 20
"""Maximum weight of a night, in exposures."""
MIN_ESTABLISHED_NIGHTS = 5
"""Number of earlier nights after which packaged limits and sky levels yield to the usual values."""


class Deviation(NamedTuple):
    """How far a quantity is from its usual value. If either is unknown, the numbers are NaN, and no comparison holds.

    Attributes
    ----------
    error
        The larger of the baseline's scatter and the error of the measurement, which that scatter usually includes.
    is_significant
        Whether the value is significantly above the usual one.
    n
        The number of exposures behind the usual value.
    is_from_series
        Whether those are the recent exposures of the field, instead of the whole night.
    """

    value: float = math.nan
    usual: float = math.nan
    error: float = math.nan
    is_significant: bool = False
    n: int = 0
    is_from_series: bool = False

    @property
    def excess(self) -> float:
        """The value minus the usual value."""
        return self.value - self.usual

    @property
    def sigma(self) -> float:
        """The excess in units of its error."""
        return self.excess / self.error


class UsualValues:
    """The baselines that apply to one exposure."""

    def __init__(self, night: NightTable, thresholds: Thresholds) -> None:
        self._night = night
        self._thresholds = thresholds
        self.is_established = len({other.day_obs for other in night.earlier_nights}) >= MIN_ESTABLISHED_NIGHTS

        is_valid = night.peers.tonight & night.table.is_valid
        valid_rows = {key: rows & is_valid for key, rows in night.table.rows_by_configuration.items()}
        self._rows_tonight = {key: rows for key, rows in valid_rows.items() if rows.any()}
        other_nights = (*night.earlier_nights, *night.later_nights)
        self._configurations = {other.configuration for other in other_nights} | self._rows_tonight.keys()

        # Cached bound methods would be a reference cycle, and leave each verdict's table to the garbage collector.
        self._tonight: dict[BaselineQuantity, Baseline | None] = {}
        self._long_term: dict[BaselineQuantity, Baseline | None] = {}
        self._combined: dict[tuple[BaselineQuantity, frozenset[tuple[str, str]]], Baseline | None] = {}

    def deviation(self, quantity: BaselineQuantity, *, error: float = 0.0) -> Deviation:
        """Return how a quantity differs from this night's baseline, or for its first exposures from the long-term one."""
        spec = quantity.value
        tonight = self.tonight(quantity)
        if tonight and tonight.n >= MIN_BASELINE_EXPOSURES:
            baseline: Baseline | None = _blend_with_prior(spec, tonight, tonight.n, spec.prior_scatter)
        else:
            baseline = self.long_term(quantity)
        if baseline is None:
            return Deviation()
        value = self._night.own(spec.read(self._night.table))
        return self.compare(value, baseline.value, max(error, baseline.scatter))._replace(n=baseline.n)

    def compare(self, value: float, usual: float, error: float) -> Deviation:
        """Return how a value differs from a usual one."""
        return Deviation(value, usual, error, self._thresholds.is_significant(value - usual, error))

    def tonight(self, quantity: BaselineQuantity) -> Baseline | None:
        """Return the baseline from this night's other exposures with the same setup; None without measurements."""
        if quantity not in self._tonight:
            self._tonight[quantity] = summarise_quantity(quantity, self._night.table, self._night.peers.comparable)
        return self._tonight[quantity]

    def long_term(self, quantity: BaselineQuantity) -> Baseline | None:
        """Return the baseline from this night and the recent nights together; None without measurements or a prior."""
        if quantity not in self._long_term:
            self._long_term[quantity] = self._learn_long_term(quantity)
        return self._long_term[quantity]

    def _learn_long_term(self, quantity: BaselineQuantity) -> Baseline | None:
        spec = quantity.value
        setup = self._night.features.setup
        own = self._combine_nights(quantity, lambda configuration: configuration == setup.configuration)
        if own is None or own.n < MIN_BASELINE_EXPOSURES:
            return self._learn_from_all_filters(quantity)

        if spec.is_log_fwhm:
            # A filter in which the telescope has never been in focus must not have a usual FWHM of its own.
            in_mode = self._combine_nights(quantity, lambda other: other[1] == setup.readout_mode) or own
            spec = spec._replace(maximum=in_mode.value + math.log(MAX_GOOD_FWHM_RATIO))
        return _blend_with_prior(spec, own, own.n, spec.prior_scatter)

    def _learn_from_all_filters(self, quantity: BaselineQuantity) -> Baseline | None:
        """Return the baseline of all exposures with these optics, or the prior. On other optics, nothing is usual yet."""
        spec = quantity.value
        optics = Optics.from_mode_name(self._night.features.setup.readout_mode)
        pooled = self._combine_nights(quantity, lambda other: Optics.from_mode_name(other[1]) == optics)
        if pooled is None:
            return None if spec.prior is None else Baseline(value=spec.prior, scatter=spec.prior_scatter)

        # Other filters have a different PSF and background, so a baseline from them keeps the full prior scatter.
        prior_scatter = spec.prior_scatter
        if spec.filter_scatter and pooled.n >= MIN_BASELINE_EXPOSURES:
            prior_scatter = spec.filter_scatter
        return _blend_with_prior(spec, pooled, 1, prior_scatter)

    def _combine_nights(
        self, quantity: BaselineQuantity, is_selected: Callable[[tuple[str, str]], bool]
    ) -> Baseline | None:
        selected = frozenset(filter(is_selected, self._configurations))
        if (quantity, selected) not in self._combined:
            self._combined[quantity, selected] = self._combine_selected(quantity, selected)
        return self._combined[quantity, selected]

    def _combine_selected(self, quantity: BaselineQuantity, selected: frozenset[tuple[str, str]]) -> Baseline | None:
        """Return the usual value over this night and the recent ones. Later nights count if they lower the FWHM."""
        nights = self._list_recent_baselines(quantity, selected)
        if not quantity.value.is_log_fwhm:
            return _combine(nights)

        later = [
            baseline
            for night in self._night.later_nights
            if night.configuration in selected and (baseline := night.quantities.get(quantity.name))
        ]
        candidates = (_combine(_drop_blurred(group)) for group in ([nights, nights + later] if later else [nights]))
        return min(filter(None, candidates), key=attrgetter("value"), default=None)

    def _list_recent_baselines(
        self, quantity: BaselineQuantity, selected: frozenset[tuple[str, str]]
    ) -> list[Baseline]:
        """Return the baselines of the recent nights and of this one in some configurations, oldest first."""
        tonight = self.tonight(quantity)
        used_tonight = selected & self._rows_tonight.keys()
        if used_tonight - {self._night.features.setup.configuration}:
            rows = np.logical_or.reduce([self._rows_tonight[key] for key in used_tonight])
            tonight = summarise_quantity(quantity, self._night.table, rows)

        nights = (other for other in reversed(self._night.earlier_nights) if other.configuration in selected)
        earlier = (night.quantities.get(quantity.name) for night in nights)
        newest_first = filter(None, chain([tonight], earlier))
        return list(islice(newest_first, N_RECENT_NIGHTS + 1))[::-1]


def _combine(nights: Sequence[Baseline]) -> Baseline | None:
    """Return the weighted median of some nights. None counts more than `MAX_NIGHT_WEIGHT`."""
    weighted = []
    for night in nights:
        weighted += [night] * min(night.n, MAX_NIGHT_WEIGHT)
    if not weighted:
        return None

    values = [night.value for night in weighted]
    within_nights = math.sqrt(statistics.fmean([night.scatter**2 for night in weighted]))
    scatter = math.hypot(measure_scatter(np.array(values)), within_nights)
    return Baseline(value=statistics.median_low(values), scatter=scatter, n=sum(night.n for night in nights))


def _drop_blurred(nights: Sequence[Baseline]) -> Sequence[Baseline]:
    """Return the log FWHMs without those that are Bad beside the sharpest, while the nights are too few to outvote them."""
    if len(nights) >= MIN_ESTABLISHED_NIGHTS:
        return nights
    sharpest = min((night.value for night in nights if night.n >= MIN_BASELINE_EXPOSURES), default=math.inf)
    return [night for night in nights if night.value <= sharpest + math.log(BAD_FWHM_RATIO)]


def _blend_with_prior(spec: QuantitySpec, measured: Baseline, n_effective: int, prior_scatter: float) -> Baseline:
    """Return a baseline whose scatter moves from the prior to the measured one as exposures accumulate."""
    inflation = SEEING_INFLATION if spec.is_log_fwhm else SMALL_SAMPLE_INFLATION
    measured_scatter = inflate_scatter(measured.scatter, measured.n, inflation)

    prior_weight = math.exp(-(n_effective - 1) / PRIOR_DECAY)
    scatter = math.sqrt(measured_scatter**2 + prior_scatter**2 * prior_weight)
    return Baseline(value=min(measured.value, spec.maximum), scatter=max(scatter, spec.min_scatter), n=measured.n)
