"""Search one metric of a whole focal plane for changes: kind, origin (camera, detector or amp), date and size."""

from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.quantiles import median
from payloads.trend.change_points import (
    MIN_BASELINE_VALUES,
    MIN_VALUES_FOR_LARGE_STEP,
    Change,
    ChangeShape,
    add_up_bends,
    evaluate_changes,
    find_changes,
    refit_growth_onset,
)
from payloads.trend.decompose import Decomposition, Scale, SeriesComponent, decompose_series, transform_to_scale
from payloads.trend.findings import SAME_TIME_DAYS as SAME_TIME_DAYS
from payloads.trend.findings import DetectedChange, Kind, merge_shared_findings
from rapid.base.runtime.lazy_modules import lazy_module

if TYPE_CHECKING:
    from payloads.trend import kernels
else:
    kernels = lazy_module("payloads.trend.kernels")

MIN_VALUES_FOR_SCATTER = 30
"""Minimum number of values needed to estimate the scatter within a day. An estimate from fewer, such as the first five
biases, can be so small that rounding differences raise alarms.
"""

CONTEXT_DAYS = 15
"""Number of days before and after a day with which its value is compared."""

MIN_EXPOSURES_PER_DAY = 5
"""Minimum number of exposures in a day for an outlier search among them. With fewer, only the daily median is used."""

MIN_FRACTION_OF_MEDIAN_NOISE = 0.3
"""Minimum noise of a series, as a fraction of the median noise of all series at its level. Without it, an amplifier
whose scatter is small by chance would raise false alarms.
"""

MIN_VALUES_FOR_SERIES_NOISE = 60
"""Minimum number of values for trusting a series' scatter when it is below the median scatter of all series."""

DEFAULT_WANDER = 1.5
"""Assumed wander (ratio of slow variation to white noise) of series that are too short to measure it."""

SERIES_WANDER_WEIGHT = 0.8
"""Factor on a series' measured wander before it is compared with the median wander. Below 1, as the estimate is noisy."""

MIN_SHARP_STEP, MIN_SHARP_DRIFT = 5.5, 15.0
"""Sizes of a step and a drift in a short series, in units of the scatter about them, that no wander can explain."""

MIN_POOLED_SERIES, OWN_SCATTER_WEIGHT = 8, 0.6
"""Number of series whose median scatter is reliable, and the factor on a series' own, which may be high by chance."""

ROUNDING_NOISE = 0.3
"""Scatter of a value that is rounded to whole counts."""

DEAD_THRESHOLD = float(np.log(0.1))
"""Threshold for a dead channel on the ``ratio`` scale: less than a tenth of the level remains."""


@dataclass(frozen=True)
class SearchConfig:
    """The detection thresholds for changes."""

    sigma: float = 9.0
    outlier_sigma: float = 10.0
    min_change: float = 0.0
    """Minimum change in the values transformed by `transform_to_scale`. For ``ratio`` it is a fraction of the level."""
    min_noise: float = 0.5
    """Minimum relevant change, in units of the day-to-day scatter."""
    noise_floor: float = 0.0
    """Minimum scatter of the transformed values, such as that of their rounding."""


@dataclass(frozen=True)
class MetricValues:
    """The values of one metric in all channels of a camera over some time.

    Parameters
    ----------
    values : ndarray of shape (n_exposures, n_channels), float
        In order of exposures; NaN if not measured.
    days : ndarray of shape (n_exposures,), int64
        Day of each exposure, as a number with any zero point; never decreasing.
    detectors : ndarray of shape (n_channels,), int64
    """

    values: NDArray[np.floating]
    days: NDArray[np.int64]
    detectors: NDArray[np.int64]


def compute_daily_medians(
    values: NDArray[np.float64], days: NDArray[np.int64]
) -> tuple[NDArray[np.float64], NDArray[np.int64]]:
    """Return the median of each day, shape (n_days, n_channels), and the days."""
    unique, first = np.unique(days, return_index=True)
    if len(unique) == len(days):
        return values, unique
    out = np.empty((len(unique), values.shape[1]))
    end_indices = [*first[1:], len(days)]
    for index, (begin, end) in enumerate(zip(first, end_indices, strict=True)):
        out[index] = values[begin] if end - begin == 1 else kernels.column_medians(values[begin:end])
    return out, unique


def search_for_changes(
    metric_values: MetricValues, scale: Scale, config: SearchConfig, *, from_day: int | None = None
) -> list[DetectedChange]:
    """Search for changes.

    Parameters
    ----------
    from_day
        First day of the search for bad exposures; default: all days. Steps and drifts are searched in all days.

    Returns
    -------
    findings
        One for each change, even if many amps share it; the most significant first.
    """
    if not len(metric_values.days) or not metric_values.values.shape[1]:
        return []
    if scale is Scale.COUNT or (scale is Scale.DIFFERENCE and _has_whole_counts(metric_values.values)):
        config = replace(config, noise_floor=max(config.noise_floor, ROUNDING_NOISE))
    values, base = transform_to_scale(metric_values.values, scale)
    by_day, days = compute_daily_medians(values, metric_values.days)
    first_outlier_day = int(days[0]) if from_day is None else from_day
    decomposition = decompose_series(by_day, base, metric_values.detectors, scale)
    findings: list[DetectedChange] = []
    for level in decomposition.components:
        findings += _LevelSearch(level, decomposition, days, scale, config).run(first_outlier_day)
    findings += _find_missing_channels(metric_values, days, decomposition, first_outlier_day)
    findings += _find_outlier_exposures(metric_values, values, base, scale, config, first_outlier_day)
    merged = merge_shared_findings(findings, decomposition)
    return sorted(merged, key=lambda finding: -finding.significance)


def _has_whole_counts(values: NDArray[np.floating]) -> bool:
    """Return whether nearly all values are whole counts, or the halves that a median gives."""
    finite = values[np.isfinite(values) & (values != 0.0)]
    return bool(finite.size) and bool(np.mean(2.0 * finite == np.round(2.0 * finite)) > 0.9)


@dataclass
class _LevelSearch:
    level: SeriesComponent
    decomposition: Decomposition
    days: NDArray[np.int64]
    scale: Scale
    config: SearchConfig

    def run(self, first_outlier_day: int) -> list[DetectedChange]:
        cleaned, sigma, wander = kernels.clean_columns(np.ascontiguousarray(self.level.values))
        noise, white_noise = self._estimate_noise(sigma, wander)
        times = self.days.astype(np.float64)
        step, slope = kernels.scan_columns(cleaned, times, MIN_VALUES_FOR_LARGE_STEP, MIN_VALUES_FOR_LARGE_STEP)
        explained = np.maximum(step, slope)
        fit_noise = self._measure_noise_about_fit(cleaned, explained)
        with np.errstate(invalid="ignore"):
            is_candidate = explained > self.config.sigma * noise
            may_be_sharp = explained > self.config.sigma * fit_noise
        findings: list[DetectedChange] = []
        changes_by_column: dict[int, list[Change]] = {}
        for column in np.flatnonzero(is_candidate | may_be_sharp):
            find = partial(find_changes, times, cleaned[:, column], threshold=self.config.sigma)
            min_size = max(self.config.min_change, self.config.min_noise * float(sigma[column]))
            changes = find(noise=float(noise[column]), min_size=min_size)
            if may_be_sharp[column] and len(changes) <= 1:
                scatter = float(fit_noise[column])
                sharp = find(noise=scatter, min_size=max(self.config.min_change, MIN_SHARP_STEP * scatter))
                if len(sharp) == 1 and (sharp[0].slope is None or abs(sharp[0].size) > MIN_SHARP_DRIFT * scatter):
                    changes = sharp
            if self.scale is Scale.COUNT and len(changes) == 1 and changes[0].slope is not None:
                sqrt_counts = cleaned[:, column] + self.level.base[column]
                changes = [refit_growth_onset(times, 0.25 * sqrt_counts**2, changes[0])]
            changes_by_column[int(column)] = changes
            findings += [self._classify_change(int(column), change) for change in add_up_bends(changes, times[-1])]
        return findings + self._find_outlier_days(first_outlier_day, white_noise, changes_by_column)

    def _measure_noise_about_fit(
        self, cleaned: NDArray[np.float64], explained: NDArray[np.float64]
    ) -> NDArray[np.float64]:
        """Return the scatter of each short series about its best step or line; infinite for long ones, whose wander is known.

        It is more precise than the robust scatter of a few differences, and whole counts do not bias it.
        """
        if len(cleaned) >= MIN_VALUES_FOR_SERIES_NOISE:
            return np.full(len(explained), np.inf)
        n = np.isfinite(cleaned).sum(axis=0)
        means = np.nansum(cleaned, axis=0) / np.maximum(n, 1)
        squares = np.maximum(np.nansum((cleaned - means) ** 2, axis=0) - explained**2, 0.0)
        scatter = np.where(n >= MIN_BASELINE_VALUES, np.sqrt(squares / np.maximum(n - 2, 1)), np.inf)
        measured = scatter[np.isfinite(scatter)]
        scatter *= OWN_SCATTER_WEIGHT if len(measured) >= MIN_POOLED_SERIES else 1.0
        scatter = np.maximum(scatter, max(median(measured) if len(measured) else 0.0, self.config.noise_floor))
        return np.where(scatter > 1e-6 * explained, scatter, np.inf)  # Without any scatter, a step may be one count.

    def _estimate_noise(
        self, sigma: NDArray[np.float64], wander: NDArray[np.float64]
    ) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        """Return the noise of each series with and without its wander; infinite if unknown."""
        valid_sigmas = sigma[np.isfinite(sigma) & (sigma > 0.0)]
        pooled_sigma = median(valid_sigmas) if len(valid_sigmas) else 0.0
        n = len(self.level.values)
        floor_fraction = 1.0 if n < MIN_VALUES_FOR_SERIES_NOISE else MIN_FRACTION_OF_MEDIAN_NOISE
        floor = max(floor_fraction * pooled_sigma, self.config.noise_floor)
        if self.scale is Scale.RATIO:  # The equal values of a dead amplifier hide the noise that it had before.
            sigma = np.where(self.level.values[-1] < DEAD_THRESHOLD, np.maximum(sigma, pooled_sigma), sigma)
        # Constant values have no noise; a rounding error must not count as a change.
        rounding_noise = 1e-9 * np.maximum(np.abs(self.level.base), 1.0) if self.scale is not Scale.RATIO else 1e-9
        sigma = np.where(np.isfinite(sigma), np.maximum(np.maximum(sigma, floor), rounding_noise), np.inf)
        valid_wanders = wander[np.isfinite(wander)]
        pooled_wander = median(valid_wanders) if len(valid_wanders) >= MIN_POOLED_SERIES else 1.0
        common_wander = max(pooled_wander, DEFAULT_WANDER) if n < MIN_VALUES_FOR_SERIES_NOISE else pooled_wander
        factor = np.fmax(np.fmax(1.0, common_wander), SERIES_WANDER_WEIGHT * wander)
        return sigma * factor, sigma

    def _classify_change(self, column: int, change: Change) -> DetectedChange:
        kind = Kind.DRIFT if change.shape is ChangeShape.DRIFT else Kind.CHANGE if change.may_be_drift else Kind.STEP
        if (
            self.scale is Scale.RATIO
            and change.shape is ChangeShape.STEP
            and change.before + change.size < DEAD_THRESHOLD
        ):
            kind = Kind.DEAD
        elif self.scale is Scale.COUNT and kind is Kind.DRIFT and change.size > 0.0:
            kind = Kind.GROWTH
        fit = {name: value for name, value in vars(change).items() if name not in {"shape", "may_be_drift", "is_bend"}}
        return self._make_finding(column, kind, **fit)

    def make_outlier(self, row: int, column: int, *, size: float, sigma: float, before: float = 0.0) -> DetectedChange:
        """Return the finding of a single value that deviates by ``size`` from the level ``before``."""
        return self._make_finding(
            int(column),
            Kind.OUTLIER,
            onset=float(self.days[row]),
            onset_error=0.5,
            size=float(size),
            size_error=float(sigma),
            before=float(before),
            significance=float(abs(size) / sigma),
        )

    def _make_finding(self, column: int, kind: Kind, **fields: float | None) -> DetectedChange:
        owner, name = int(self.level.origin_indices[column]), self.level.name
        detector: int | None = None
        if name == "detector":
            detector = int(self.decomposition.detectors[owner])
        elif name == "amp":
            detector = int(self.decomposition.detectors[self.decomposition.detector_indices[owner]])
        base = float(self.level.base[column])
        finding = DetectedChange(
            scope=name,
            kind=kind,
            detector=detector,
            channel=owner if name == "amp" else None,
            base=base,
            **fields,  # type: ignore[arg-type]  # the keywords are fields of Finding
        )
        return replace(finding, before=finding.before + (0.0 if self.scale is Scale.RATIO else base))

    def _find_outlier_days(
        self, first_outlier_day: int, sigma: NDArray[np.float64], changes_by_column: dict[int, list[Change]]
    ) -> list[DetectedChange]:
        """Return days with a value far from those of the days around them."""
        residual = self.level.values
        if changes_by_column:
            residual = residual.copy()
            for column, changes in changes_by_column.items():
                residual[:, column] -= evaluate_changes(changes, self.days.astype(np.float64))
        findings = []
        for row in np.flatnonzero(self.days >= first_outlier_day):
            low, high = max(row - CONTEXT_DAYS, 0), min(row + CONTEXT_DAYS + 1, len(self.days))
            neighbours = np.concatenate([residual[low:row], residual[row + 1 : high]])
            has_context = np.isfinite(neighbours).sum(axis=0) >= MIN_BASELINE_VALUES
            with np.errstate(invalid="ignore"):
                deviations = residual[row] - kernels.column_medians(neighbours)
                size = np.abs(deviations)
                limit = np.maximum(self.config.outlier_sigma * sigma, self.config.min_change)
                # Unless a normal day precedes it, the value may be the end of an earlier level.
                has_normal_predecessor = (np.abs(residual[low:row] - (residual[row] - deviations)) <= limit).any(axis=0)
                is_outlier = has_context & has_normal_predecessor & (size > limit)
            for column in np.flatnonzero(is_outlier).tolist():
                before = residual[row, column] - deviations[column]
                findings.append(
                    self.make_outlier(int(row), column, size=deviations[column], sigma=sigma[column], before=before)
                )
        return findings


def _find_outlier_exposures(
    metric_values: MetricValues,
    values: NDArray[np.float64],
    base: NDArray[np.float64],
    scale: Scale,
    config: SearchConfig,
    first_outlier_day: int,
) -> list[DetectedChange]:
    """Return exposures that differ from the others of their day, for days with enough exposures."""
    unique_days, first, count = np.unique(metric_values.days, return_index=True, return_counts=True)
    full_days = np.flatnonzero(count >= MIN_EXPOSURES_PER_DAY)
    if not len(full_days) or int(unique_days[full_days[-1]]) < first_outlier_day:
        return []
    # Compare with the median of the day; the scatter comes from all such days of the window together.
    rows = np.concatenate([np.arange(first[k], first[k] + count[k]) for k in full_days])
    by_day = (values[first[k] : first[k] + count[k]] for k in full_days)
    deviations = np.concatenate([day_values - kernels.column_medians(day_values) for day_values in by_day])
    if len(rows) < MIN_VALUES_FOR_SCATTER:
        return []
    decomposition = decompose_series(deviations, base, metric_values.detectors, Scale.DIFFERENCE)
    findings: list[DetectedChange] = []
    days = metric_values.days[rows]
    for level in decomposition.components:
        spread = _spread_within_days(level.values, int(count[full_days].min()))
        searcher = _LevelSearch(level, decomposition, days, scale, config)
        _, sigma = searcher._estimate_noise(spread, np.full(len(spread), np.nan))
        with np.errstate(invalid="ignore"):
            size = np.abs(level.values)
            is_outlier = (
                (size > config.outlier_sigma * sigma)
                & (size > config.min_change)
                & (days >= first_outlier_day)[:, None]
            )
        for row, column in zip(*np.nonzero(is_outlier), strict=True):
            finding = searcher.make_outlier(row, column, size=level.values[row, column], sigma=sigma[column])
            findings.append(replace(finding, row=int(rows[row])))
    return findings


def _spread_within_days(deviations: NDArray[np.float64], n_in_day: int) -> NDArray[np.float64]:
    """Return the scatter of each series about the median of its day.

    Parameters
    ----------
    deviations : ndarray of shape (n_exposures, n_series), float64
    n_in_day
        Minimum number of exposures in a day. With few, one of them is the median itself, which biases the scatter low.

    Notes
    -----
    If most values are exactly equal (e.g. a nearly constant count), the median of the deviations is 0. Then their root
    mean square is used, and a different value is significant only if it is as rare as one in a hundred.
    """
    size = np.abs(deviations)
    spread = MAD_TO_SIGMA * (1.0 + 1.0 / n_in_day) * kernels.column_medians(size)
    is_finite = np.isfinite(size)
    rms = np.sqrt(np.where(is_finite, size**2, 0.0).sum(axis=0) / np.maximum(is_finite.sum(axis=0), 1))
    return np.where(spread > 1e-6 * rms, spread, rms)


def _find_missing_channels(
    metric_values: MetricValues, days: NDArray[np.int64], decomposition: Decomposition, first_outlier_day: int
) -> list[DetectedChange]:
    """Return channels that were measured before, but not in the last two days or more, though their detector was."""
    measured, _ = compute_daily_medians(np.where(np.isfinite(metric_values.values), 1.0, 0.0), metric_values.days)
    has_value = measured > 0.0
    if len(days) < MIN_BASELINE_VALUES + MIN_VALUES_FOR_LARGE_STEP or days[-1] < first_outlier_day:
        return []
    sizes = np.bincount(decomposition.detector_indices, minlength=len(decomposition.detectors))
    is_detector_measured = (
        np.stack([np.bincount(decomposition.detector_indices, weights=row, minlength=len(sizes)) for row in has_value])
        >= 0.5 * sizes
    )
    # Shape (n_days, n_channels): days on which the detector has values.
    detector_has_values = is_detector_measured[:, decomposition.detector_indices]
    findings = []
    for channel in np.flatnonzero(
        ~has_value[-1] & detector_has_values[-1] & (sizes[decomposition.detector_indices] >= 2)
    ):
        rows = np.flatnonzero(detector_has_values[:, channel])
        good = np.flatnonzero(has_value[rows, channel])
        if not len(good):
            continue
        last = int(good[-1])
        recent_has_value = has_value[rows[max(last - 9, 0) : last + 1], channel]
        n_missing = len(rows) - last - 1
        if (
            n_missing < MIN_VALUES_FOR_LARGE_STEP
            or len(recent_has_value) < MIN_BASELINE_VALUES
            or recent_has_value.mean() < 0.8
        ):
            continue
        onset = float(days[rows[last + 1]])
        findings.append(
            DetectedChange(
                scope="amp",
                kind=Kind.MISSING,
                detector=int(decomposition.detectors[decomposition.detector_indices[channel]]),
                channel=int(channel),
                onset=onset,
                onset_error=0.5,
                size=0.0,
                size_error=0.0,
                before=0.0,
                significance=float(n_missing),
                base=0.0,
            )
        )
    return findings
