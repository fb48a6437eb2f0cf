"""The signals of blur: the usual FWHM, its growth, and the contributions to it that stand out."""

import math
from datetime import datetime
from functools import cached_property
from operator import attrgetter

import numpy as np

from payloads.gaussian import MAD_TO_SIGMA
from payloads.verdict.baselines import BaselineQuantity
from payloads.verdict.contributions import MONITOR_ERROR
from payloads.verdict.estimators import (
    MAX_GOOD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    N_LASTING_EXPOSURES,
    Array,
    Baseline,
    find_best_lasting,
    find_median,
    find_quantile,
    inflate_scatter,
    list_measured,
)
from payloads.verdict.features.blur_budget import GAUSSIAN_KURTOSIS
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.features.groups.stars import BlurBudget
from payloads.verdict.formatting import axis_ratio
from payloads.verdict.peers import NightTable
from payloads.verdict.requirements import Requirement
from payloads.verdict.signals.field import FieldSignals
from payloads.verdict.signals.focus import FocusSignals
from payloads.verdict.signals.usual import Deviation, UsualValues
from payloads.verdict.star_shapes import is_out_of_focus, read_round_kurtosis

ORDINARY_CHANGE_FACTOR, MAX_ORDINARY_CHANGE = 2.5, 0.3
"""Largest ordinary growth of one fitted contribution: relative to the usual sum of all of them, and to the PSF's area."""
MIN_EXPOSURES_FOR_RESIDUALS = 6
"""Number of exposures that show what active optics ordinarily leave. It changes only within minutes."""
MIN_JUMP_SCATTER = 0.125
"""Minimum scatter of the log FWHM about the median of the last exposures: that of a seeing which changes by 10 % each."""
SERIES_ERROR_FRACTION = 0.3
"""Fraction of the kurtosis error that remains between exposures of one field, because they measure the same stars."""
KURTOSIS_SEEING_ERROR = 0.12
"""Change of the kurtosis that the seeing can cause, per unit change of the log FWHM. Its sign depends on the telescope."""
EXTREME_FWHMS = ((6.0, 12.0), (12.0, 6.0))
"""Pairs of a FWHM in arcsec and in pixels. One above both values of a pair is unusual for any telescope."""
N_RECENT_EXPOSURES, SEEING_STEP = 10, 0.15
"""Number of exposures among which one with about this FWHM shows that a blur lasts, and the relative tolerance."""
MIN_TIME_RATIO = 2.0
"""Ratio of two exposure times from which a drift would have made the longer exposure's stars clearly longer."""
MAX_CONSTANT_EXPONENT = 0.3
"""Power of the exposure time below which an elongation counts as constant. A drift has 1, and a random walk 0.5."""
MIN_OVAL_WIDTH_RATIO = 1.2
"""Width of elongated stars along their short axis, relative to the usual one, that is beyond ordinary seeing."""
TYPICAL_FRACTION_OF_LIMIT = 0.75
"""Seeing that is assumed to be usual before any is measured, as a fraction of a limit on the FWHM."""
MAX_USUAL_UNEVEN_LOSS, UNEVEN_LOSS_ERROR = 0.25, 0.067
"""Fraction of the typical star's area that sound optics can add off the axis, and the uncertainty of its growth."""


class BlurSignals:
    """The width of an exposure's stars.

    Attributes
    ----------
    budget
        The contributions to the FWHM; without those of the optics if a blurred region has misled their fit.
    is_fitted
        Whether the optics were fitted, which needs their design.
    has_limit, limit
        Whether a requirement is set on the FWHM, and its limit on the delivered FWHM; infinite without one.
    """

    def __init__(
        self,
        night: NightTable,
        usual: UsualValues,
        field: FieldSignals,
        focus: FocusSignals,
        requirement: Requirement | None,
    ) -> None:
        self._night = night
        self._usual = usual
        self._focus = focus
        self._psf = night.features.psf
        self._setup = night.features.setup
        self.fwhm = night.own(night.table.fwhm)

        self.has_limit = requirement is not None
        self.limit = math.inf
        if requirement and requirement.limit:
            self.limit = requirement.limit / self._setup.zenith_factor

        self.budget = self._read_budget(field)
        self.is_fitted = self.budget is not None and self.budget.is_fitted

    def _read_budget(self, field: FieldSignals) -> BlurBudget | None:
        budget = self._psf.budget if self._psf else None
        if budget is None or not (budget.is_fit_suspect and RegionKind.BLURRED in field.regions):
            return budget

        misled = ["tilt", "aberrations"]
        if budget.focus_offset is None or not budget.focus_offset.is_from_donuts:
            misled.append("focus")
        return budget.model_copy(update=dict.fromkeys(misled))

    def _read_usual(self, quantity: BaselineQuantity) -> float:
        usual = self._usual.long_term(quantity)
        return math.exp(usual.value) if usual else math.nan

    @cached_property
    def expected_fwhm(self) -> Baseline | None:
        """The usual FWHM, raised for the airmass and the wavelength; for a steady defocus, that of its series."""
        if self._focus.n_steady:
            return Baseline(value=self._focus.steady_fwhm, scatter=0.0, n=self._focus.n_steady)

        delivered = self._usual.long_term(BaselineQuantity.LOG_FWHM)
        if delivered is None or (self._focus.is_declared and is_out_of_focus(self._night.features)):
            return None

        at_this_airmass = self._read_usual(BaselineQuantity.LOG_ZENITH_FWHM) / self._setup.zenith_factor
        value = max(math.exp(delivered.value), at_this_airmass)
        return Baseline(value=value, scatter=value * delivered.scatter, n=delivered.n)

    @property
    def has_usual_size(self) -> bool:
        """Whether the FWHM is close to that of exposures in focus. Some telescopes often have flat-topped stars."""
        usual = self._read_usual(BaselineQuantity.LOG_FWHM)
        if (tonight := self._usual.tonight(BaselineQuantity.LOG_FWHM)) and tonight.n >= N_LASTING_EXPOSURES:
            usual = max(usual, math.exp(tonight.value))  # What most of a series lacks is noise in one of its exposures.
        return self.fwhm < MAX_GOOD_FWHM_RATIO * usual

    @property
    def usual_seeing(self) -> float:
        """The usual FWHM without its diagnosed contributions; infinite without a baseline and a limit."""
        return min(TYPICAL_FRACTION_OF_LIMIT * self.limit, self._read_usual(BaselineQuantity.LOG_REMAINDER))

    @property
    def is_extreme(self) -> bool:
        """Whether the FWHM is unusual for any telescope, and neither a limit nor an earlier night says that it is not."""
        if self._psf is None or self.is_fitted or self.has_limit or self._night.earlier_nights:
            return False
        ratio = min(self.expected_fwhm.value / self.fwhm, 1.0) if self.expected_fwhm else 1.0
        return any(ratio * self.fwhm > arcsec and ratio * self._psf.fwhm_px > px for arcsec, px in EXTREME_FWHMS)

    @cached_property
    def ordinary_change(self) -> float:
        """The fraction of the PSF's area by which a fitted contribution can grow without any fault.

        What active optics and mount leave differs in every exposure, and a fit divides it differently among its terms.
        Each term can therefore take more than their usual sum, although it is mostly too small to be detected.
        """
        if not self.is_fitted:
            return 0.0

        terms = (BaselineQuantity.MOTION, BaselineQuantity.TILT, BaselineQuantity.ABERRATIONS)
        deviations = [self._usual.deviation(term) for term in terms]
        if any(deviation.n < MIN_EXPOSURES_FOR_RESIDUALS for deviation in deviations):
            return MAX_ORDINARY_CHANGE

        usual_sum = sum(max(deviation.usual, 0.0) for deviation in deviations)
        return min(ORDINARY_CHANGE_FACTOR * usual_sum, MAX_ORDINARY_CHANGE)

    def measure_excess(self, quantity: BaselineQuantity, blur: Estimate) -> Estimate | None:
        """Return the fraction of the PSF's area that a contribution has added to the usual one; None if a fit can give it."""
        error = 0.0
        if self.budget and not self.is_fitted:  # A fit has already tested its contributions against their errors.
            error = 2 * self.budget.fraction(blur) * blur.error / max(blur.value, 1e-6)

        deviation = self._usual.deviation(quantity, error=error)
        if not deviation.excess > self.ordinary_change:
            return None
        return Estimate(
            value=deviation.excess / (1.0 - deviation.usual), error=deviation.error / (1.0 - deviation.usual)
        )

    @property
    def uneven_excess(self) -> Estimate | None:
        """The fraction of the PSF's area that an uneven field has taken beyond the night's best period; None without any."""
        losses = self._night.table.uneven_loss
        usual = float(np.fmin(find_best_lasting(losses[self._night.peers.comparable]), MAX_USUAL_UNEVEN_LOSS))
        excess = (self._night.own(losses) - usual) / (1.0 - usual)
        return Estimate(value=excess, error=UNEVEN_LOSS_ERROR) if excess > 0 else None

    def _read_last(self, column: Array, n_exposures: int) -> Array:
        """Return the values of the night's last valid exposures before this one, in any filter."""
        peers = self._night.peers
        return column[peers.tonight & peers.earlier & self._night.table.is_valid][-n_exposures:]

    def is_elongation_persistent(self, *, is_significant: bool) -> bool:
        """Return whether the last two exposures were elongated too, in any filter."""
        motion = self._usual.deviation(BaselineQuantity.MOTION)
        is_notable = is_significant or motion.value > BaselineQuantity.MOTION.value.maximum

        previous = np.nan_to_num(self._read_last(self._night.table.motion_fraction, 2))
        n_elongated = int(np.count_nonzero(previous > motion.usual + motion.excess / 2))
        return is_notable and n_elongated == 2

    @property
    def is_elongation_constant(self) -> bool:
        """Whether the elongation has been the same in short and in long exposures, for as long as it has lasted."""
        if self.is_fitted:
            return False

        table = self._night.table
        own = self._night.own
        elongation = table.fwhm * np.sqrt(table.motion_fraction)
        length_ratios = self._read_last(elongation, N_RECENT_EXPOSURES)[::-1] / own(elongation)
        time_ratios = self._read_last(table.exposure_time_s, N_RECENT_EXPOSURES)[::-1] / own(table.exposure_time_s)

        has_lasted = np.logical_and.accumulate(length_ratios > 0.5)
        lengths = np.append(length_ratios[has_lasted], 1.0)
        times = np.append(time_ratios[has_lasted], 1.0)

        longer, shorter = np.nonzero(times[:, np.newaxis] >= MIN_TIME_RATIO * times)
        exponents = np.log(lengths[longer] / lengths[shorter]) / np.log(times[longer] / times[shorter])
        return abs(find_median(exponents)) < MAX_CONSTANT_EXPONENT

    @property
    def is_wide_and_flat(self) -> bool:
        """Whether the stars have flat tops, and are wide even along their short axis, which a drift leaves as it is."""
        psf = self._psf
        if psf is None or psf.kurtosis is None or psf.ellipticity is None or self.is_fitted:
            return False

        if self._focus.is_steady or self._focus.is_declared:  # All stars of such a series are wide and flat.
            return False

        short_axis = self.fwhm / math.sqrt(axis_ratio(psf.ellipticity.value))
        is_wide = short_axis > MIN_OVAL_WIDTH_RATIO * self._read_usual(BaselineQuantity.LOG_REMAINDER)
        return is_wide and psf.kurtosis.value + psf.kurtosis.error < GAUSSIAN_KURTOSIS

    @property
    def is_lasting_with_active_optics(self) -> bool:
        """Whether recent stars were about as wide, although a hexapod keeps the focus."""
        widest = find_quantile(self._read_last(self._night.table.fwhm, N_RECENT_EXPOSURES), 1.0)
        return self._setup.has_hexapod and widest > (1.0 - SEEING_STEP) * self.fwhm

    @cached_property
    def growth(self) -> Deviation:
        """The growth of the unexplained log FWHM over the night's usual value or the last exposures, whichever is clearer.

        The growth over the night counts as delivered or at the zenith, whichever is less significant. The seeing drifts
        over minutes, so its scatter over a night overstates its change between two exposures.
        """
        if self._psf is None or self.budget is None:
            return Deviation()

        error = self._psf.fwhm_arcsec.error / self.fwhm
        delivered = self._usual.deviation(BaselineQuantity.LOG_REMAINDER, error=error)
        at_zenith = self._usual.deviation(BaselineQuantity.LOG_ZENITH_REMAINDER, error=error)
        over_night = min(delivered, at_zenith, key=attrgetter("sigma"))

        series = np.log(list_measured(self._night.table.remainder[self._night.peers.recent]))
        if self.is_fitted or len(series) < 2:
            return over_night
        return max(over_night, self._measure_jump(series), key=attrgetter("sigma"))

    def _measure_jump(self, series: Array) -> Deviation:
        """Return how the unexplained log FWHM differs from the running median of the series before it."""
        ends = range(1, len(series) + 1)
        running_median = np.array([find_median(series[:end], n_last=MIN_BASELINE_EXPOSURES) for end in ends])
        earlier_jumps = series[1:] - running_median[:-1]
        scatter = max(MAD_TO_SIGMA * find_median(np.abs(earlier_jumps)), MIN_JUMP_SCATTER)

        value = math.log(self._night.own(self._night.table.remainder))
        return self._usual.compare(value, running_median[-1], scatter)._replace(is_from_series=True)

    @property
    def ratio(self) -> float:
        """The FWHM relative to the `expected_fwhm`, which is what is graded."""
        return self.fwhm / self.expected_fwhm.value if self.expected_fwhm else math.nan

    @property
    def added_blur(self) -> float:
        """The blur that the `growth` has added to the FWHM, in quadrature."""
        added_fraction = max(1.0 - math.exp(-2.0 * self.growth.excess), 0.0)
        return self._night.own(self._night.table.remainder) * math.sqrt(added_fraction)

    @property
    def drift_start(self) -> datetime | None:
        """When a slow growth beyond a good FWHM began; None without one. The fit of the optics measures the focus itself."""
        is_wide = self.ratio >= MAX_GOOD_FWHM_RATIO and self.growth.excess >= math.log(MAX_GOOD_FWHM_RATIO) / 2
        if self.is_fitted or not is_wide:
            return None
        return self._focus.find_drift_start(self.fwhm / self.ratio)

    @cached_property
    def is_seeing_confirmed(self) -> bool:
        """Whether a seeing monitor accounts for the unexplained FWHM, or for its growth."""
        monitor = self._setup.monitor_arcsec
        if monitor is None or self.budget is None:
            return False

        usual_monitor = find_median(self._night.table.monitor[self._night.peers.comparable])
        explains_growth = math.log(monitor / usual_monitor) > self.growth.excess / 2
        explains_fwhm = monitor > (1.0 - MONITOR_ERROR) * self.budget.remainder.value
        return explains_growth or explains_fwhm

    @property
    def flattening(self) -> Deviation:
        """The change of the round stars' kurtosis over the night or within the field's series, whichever falls more clearly.

        Exposures of one field have the same stars and the same background, so their kurtosis scatters less.
        """
        kurtosis = read_round_kurtosis(self._psf)
        if kurtosis is None:
            return Deviation()
        over_night = self._usual.deviation(BaselineQuantity.KURTOSIS, error=kurtosis.error)

        table = self._night.table
        rows = self._night.peers.recent & (table.round_kurtosis > 0)
        series = table.round_kurtosis[rows]
        if len(series) < N_LASTING_EXPOSURES:
            return over_night

        usual = find_median(series)
        scatter = inflate_scatter(MAD_TO_SIGMA * find_median(np.abs(series - usual)), len(series))
        scatter = max(scatter, BaselineQuantity.KURTOSIS.value.min_scatter)
        seeing_error = KURTOSIS_SEEING_ERROR * math.log(self.fwhm / find_median(table.fwhm[rows]))
        error = math.hypot(scatter, SERIES_ERROR_FRACTION * kurtosis.error, seeing_error)

        within_series = self._usual.compare(kurtosis.value, usual, error)
        return min(over_night, within_series, key=attrgetter("sigma"))
