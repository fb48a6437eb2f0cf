"""The signals of the focus: whether a defocus is steady or declared, and what the focuser's positions show."""

import math
from datetime import datetime, timedelta
from functools import cached_property
from itertools import takewhile

import numpy as np

from payloads.focus.advice import FocuserAdvice, advise
from payloads.focus.learning import SHARP_RATIO, learn_focus_model
from payloads.focus.night import NightFocus
from payloads.focus.recognition import Sweep
from payloads.verdict.estimators import (
    BAD_FWHM_RATIO,
    MAX_GOOD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    Array,
    find_median,
    measure_jitter,
)
from payloads.verdict.focus_points import may_be_in_sweep, read_focus_points, read_focuser_unit
from payloads.verdict.grades import MAX_USABLE_MISS_FACTOR
from payloads.verdict.peers import NightTable
from payloads.verdict.requirements import Requirement
from payloads.verdict.star_shapes import is_out_of_focus, read_star_size
from payloads.verdict.table import Mask
from rapid.definitions.exposure.target_names import normalise_target

MIN_DRIFT_EXPOSURES, MIN_DRIFT_TIME_S = 6, 1800.0
"""Minimum number of exposures on the way from the usual FWHM to the present one, and minimum duration, of a drift."""
MIN_DRIFT_TO_SCATTER = 7.0
"""Minimum growth in units of the scatter between exposures. It is high, because seeing is correlated over time."""
MAX_SWEEP_AGE = timedelta(hours=1)
"""Time for which the stars at the best focus of a sweep show the seeing."""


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

    def __init__(self, night: NightTable, fwhm_requirement: Requirement | None) -> None:
        self._night = night
        table = night.table
        setup = night.features.setup
        self.unit = read_focuser_unit(setup)
        self._star_size = night.own(table.star_size)

        has_this_size = np.abs(np.log(table.star_size / self._star_size)) < math.log(MAX_GOOD_FWHM_RATIO)
        equally_defocused = has_this_size & (table.is_out_of_focus == 1)
        self.is_declared = (
            setup.is_deliberately_defocused
            or self._is_allowed_by(fwhm_requirement)
            or self._is_accepted(equally_defocused)
        )

        steady = self._find_steady_series(equally_defocused)
        self.is_steady = bool(steady.any())
        self.n_steady = int(np.count_nonzero(table.fwhm[steady] > 0))
        self.steady_fwhm = find_median(table.fwhm[steady])
        self.steady_ellipticity = find_median(table.ellipticity[steady])

    def _is_allowed_by(self, requirement: Requirement | None) -> bool:
        """Return whether a user has lifted the limit on the FWHM, or set it to at least half the size of these stars.

        A limit does not allow a defocus for which it rejects the exposure.
        """
        if requirement is None or not requirement.is_declared:
            return False
        night, limit = self._night, requirement.limit or math.inf
        zenith_fwhm = night.own(night.table.fwhm) * night.features.setup.zenith_factor
        is_rejected = zenith_fwhm > (requirement.bad_limit or MAX_USABLE_MISS_FACTOR * limit)
        is_too_wide = self._star_size / 2 > limit or (is_rejected and is_out_of_focus(night.features))
        return not is_too_wide

    def _find_steady_series(self, equally_defocused: Mask) -> Mask:
        """Return the field's exposures with this defocus; none if they are few, or if the field has been sharp."""
        table = self._night.table
        field = self._night.peers.comparable & self._night.peers.same_field
        series = field & equally_defocused
        sharp = field & (table.star_size < self._star_size / BAD_FWHM_RATIO) & (table.has_doubtful_psf == 0)
        if is_out_of_focus(self._night.features) and series.sum() >= MIN_BASELINE_EXPOSURES and not sharp.any():
            return series
        return np.zeros_like(series)

    def _is_accepted(self, rows: Mask) -> bool:
        """Return whether an observer has graded one of some rows Good that shows this field, or names this target."""
        night = self._night
        accepted = self._night.accepted & rows
        targets = {normalise_target(record.setup.target) for record in night.table.select(accepted)} - {""}
        return bool(night.peers.same_field[accepted].any()) or normalise_target(night.features.setup.target) in targets

    def _read_focus(self, rows: Mask) -> NightFocus:
        rows[self._night.index] = True
        return NightFocus(read_focus_points(self._night.table.select(rows), self._night.features.setup))

    @cached_property
    def _so_far(self) -> NightFocus:
        return self._read_focus(self._night.peers.tonight & self._night.peers.earlier)

    @cached_property
    def sweep(self) -> Sweep | None:
        """The focus sweep to which the exposure belongs. That of a hexapod has its result in the metrics, if it is labelled."""
        setup = self._night.features.setup
        peers = self._night.peers
        if setup.focus_position_mm is None or (setup.is_defocused and setup.focuser_unit is None):
            return None

        earlier = self._night.table.select(peers.tonight & peers.earlier)
        later = self._night.table.select(peers.tonight & ~peers.earlier)
        if not may_be_in_sweep(setup, earlier, later):
            return None

        night = self._read_focus(peers.tonight.copy()) if later else self._so_far
        return night.sweep_by_exposure.get(self._night.features.exposure_id)

    @property
    def advice(self) -> FocuserAdvice | None:
        """Where the night's exposures say that the focuser should be; None without a focuser, and within a sweep."""
        features = self._night.features
        has_focuser = features.setup.focus_position_mm is not None and not features.setup.has_hexapod
        if not has_focuser or not self._so_far.ends_with(features.exposure_id):
            return None
        return advise(self._so_far, learn_focus_model([self._so_far]), self.unit)

    def is_sharp_here_later(self, sharp_fwhm: float) -> bool:
        """Return whether a later exposure had sharp stars before the focuser moved on, which only hindsight can know."""
        night = self._night
        position_mm = night.features.setup.focus_position_mm
        later = night.table.select(night.peers.comparable & ~night.peers.earlier)
        unmoved = takewhile(lambda record: record.setup.focus_position_mm == position_mm, later)
        return any((read_star_size(record) or math.inf) <= SHARP_RATIO * sharp_fwhm for record in unmoved)

    @property
    def is_as_sharp_as_sweep(self) -> bool:
        """Whether a recent sweep has found no sharper stars, so that another one would not help."""
        if not self._so_far.sweeps:
            return False
        sweep = self._so_far.sweeps[-1]
        is_recent = self._so_far.points[-1].is_soon_after(sweep.points[-1], within=MAX_SWEEP_AGE)
        return bool(is_recent and sweep.best and self._star_size <= SHARP_RATIO * (sweep.best_size or 0.0))

    def find_drift_start(self, usual_fwhm: float) -> datetime | None:
        """Return when the FWHM was last usual, if it has grown gradually since, and no sweep has looked for the focus."""
        night = self._night
        table = night.table
        progress = np.log(table.fwhm / usual_fwhm) / math.log(night.own(table.fwhm) / usual_fwhm)
        rows = night.peers.comparable & night.peers.earlier & np.isfinite(progress + table.begin_s)

        usual = np.flatnonzero(rows & (progress < 0.1))
        if len(usual) == 0:
            return None
        start = int(usual[-1])
        rows[:start] = False

        is_slow = night.own(table.begin_s) - table.begin_s[start] >= MIN_DRIFT_TIME_S
        if is_slow and _is_gradual(progress[rows]) and not self._has_swept_since(start):
            return table.records[start].setup.begin
        return None

    def _has_swept_since(self, start: int) -> bool:
        table = self._night.table
        swept = table.where(lambda record: record.exposure_id in self._so_far.sweep_by_exposure)
        swept |= table.is_for_focus == 1
        return bool(swept[start : self._night.index + 1].any())


def _is_gradual(progress: Array) -> bool:
    """Return whether a series rises smoothly from 0, the usual FWHM, towards 1, the present one."""
    n_on_the_way = int(np.count_nonzero((progress > 0.2) & (progress < 0.8)))
    ends_with_jump = find_median(progress, n_last=MIN_BASELINE_EXPOSURES) <= 0.5
    is_smooth = MIN_DRIFT_TO_SCATTER * measure_jitter(progress) <= 1.0
    return n_on_the_way >= MIN_DRIFT_EXPOSURES and is_smooth and not ends_with_jump
