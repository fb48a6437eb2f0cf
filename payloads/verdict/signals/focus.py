"""The signals of the focus: whether a defocus is steady or declared, and what the focuser's positions show."""

import math
from functools import cached_property

import numpy as np

from payloads.focus.advice import Advice, advise
from payloads.focus.learning import learn_focus_model
from payloads.focus.night import NightFocus
from payloads.focus.recognition import Sweep
from payloads.verdict.baselines import BaselineQuantity
from payloads.verdict.estimators import (
    BAD_FWHM_RATIO,
    MAX_GOOD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    find_median,
    fit_trend,
)
from payloads.verdict.focus_points import read_focus_points, read_focuser_unit
from payloads.verdict.peers import Night
from payloads.verdict.requirements import Requirement
from payloads.verdict.star_shapes import is_out_of_focus
from payloads.verdict.table import Mask

MIN_DRIFT_EXPOSURES, MIN_DRIFT_TIME_S = 12, 3600.0
MIN_DRIFT_TO_SCATTER = 5.0
"""Minimum growth in units of the scatter about the trend. It is above 3, because seeing is correlated over time."""


class FocusSignals:
    """The focus of an exposure within its night.

    Attributes
    ----------
    is_declared
        Whether the header, the site's limit on the FWHM or an observer says that stars of this size are intended.
    n_steady, steady_fwhm, steady_ellipticity
        If the target is steadily out of focus and has never been sharp: the number of its other exposures with stars of
        this size, and their medians. Otherwise 0 and NaN.
    """

    def __init__(self, night: Night, fwhm_requirement: Requirement | None) -> None:
        self._night, table, peers, setup = night, night.table, night.peers, night.features.setup
        size, self.unit = night.own(table.star_size), read_focuser_unit(setup)
        is_equal = peers.same_field & (table.is_out_of_focus == 1)
        is_equal &= np.abs(np.log(table.star_size / size)) < math.log(MAX_GOOD_FWHM_RATIO)
        is_allowed = (
            fwhm_requirement and fwhm_requirement.is_declared and not (fwhm_requirement.limit or math.inf) < size / 2
        )
        self.is_declared = bool(setup.is_deliberately_defocused or is_allowed or (night.accepted & is_equal).any())
        is_sharp = peers.same_field & (table.star_size < size / BAD_FWHM_RATIO) & (table.has_doubtful_psf == 0)
        steady = peers.comparable & is_equal
        if (
            not is_out_of_focus(night.features)
            or steady.sum() < MIN_BASELINE_EXPOSURES
            or (peers.comparable & is_sharp).any()
        ):
            steady[:] = False
        self.is_steady, self.n_steady = bool(steady.any()), int(np.count_nonzero(table.fwhm[steady] > 0))
        self.steady_fwhm, self.steady_ellipticity = (
            find_median(table.fwhm[steady]),
            find_median(table.ellipticity[steady]),
        )

    def _read_focus(self, rows: Mask) -> NightFocus:
        rows[self._night.index] = True
        return NightFocus(read_focus_points(self._night.table.select(rows), self._night.features.setup))

    @cached_property
    def _so_far(self) -> NightFocus:
        return self._read_focus(self._night.peers.tonight & self._night.peers.earlier)

    @cached_property
    def sweep(self) -> Sweep | None:
        """The focus sweep to which the exposure belongs. That of a hexapod has its result in the metrics, if it is labelled."""
        setup, peers = self._night.features.setup, self._night.peers
        if setup.focus_position_mm is None or (setup.is_defocused and setup.focuser_unit is None):
            return None
        night = self._read_focus(peers.tonight.copy()) if (peers.tonight & ~peers.earlier).any() else self._so_far
        return night.sweep_by_exposure.get(self._night.features.exposure_id)

    @property
    def advice(self) -> Advice | None:
        """Where the night's exposures say that the focuser should be; None without a focuser, and within a sweep."""
        features = self._night.features
        if (
            features.setup.has_hexapod
            or features.setup.focus_position_mm is None
            or not self._so_far.ends_with(features.exposure_id)
        ):
            return None
        return advise(self._so_far, learn_focus_model([self._so_far]), self.unit)

    def fit_drift(self, *, without_last: bool = False) -> tuple[float, float, float] | None:
        """Return the factor by which the FWHM has grown steadily since the last sweep, its log scatter, and the start [s]."""
        night, table, peers = self._night, self._night.table, self._night.peers
        if not night.own(table.begin_s * table.remainder) > 0:
            return None
        rows = peers.comparable & peers.earlier & (table.begin_s * table.remainder > 0)
        rows[night.index] = not without_last
        # The FWHM of a setting target grows with the airmass, so the growth must show both as delivered and at the zenith.
        columns = [
            quantity.value.read(table)
            for quantity in (BaselineQuantity.LOG_REMAINDER, BaselineQuantity.LOG_ZENITH_REMAINDER)
        ]
        min_growth = math.log(MAX_GOOD_FWHM_RATIO)
        if not rows.any() or any(column[rows][-1] - column[rows].min() < min_growth for column in columns):
            return None  # No fitted growth is larger than that from the lowest value to the last.
        in_sweep = table.where(lambda record: record.exposure_id in self._so_far.sweep_by_exposure)
        sweeps = np.flatnonzero(in_sweep | (peers.tonight & peers.earlier & (table.is_for_focus == 1)))
        rows[: sweeps.max(initial=-1) + 1] = False
        if len(times := table.begin_s[rows]) < MIN_DRIFT_EXPOSURES or times[-1] - times[0] < MIN_DRIFT_TIME_S:
            return None
        growth, scatter = min(fit_trend(times, column[rows]) for column in columns)
        return (
            (math.exp(growth), scatter, times[0]) if growth >= max(min_growth, MIN_DRIFT_TO_SCATTER * scatter) else None
        )
