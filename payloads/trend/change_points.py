"""Find the steps and drifts of one series, and date them."""

from dataclasses import dataclass, replace
from enum import StrEnum

import numpy as np
from numpy.typing import NDArray

MIN_BASELINE_VALUES = 8
"""Minimum number of reference values needed to define the baseline and its scatter."""

MIN_VALUES_FOR_FAINT_DRIFT, MIN_VALUES_IN_FAINT_DRIFT = 30, 8
"""Numbers of values in a series, and in a drift, that are needed to tell a faint drift from the usual slow wander."""

SHORT_DRIFT_WEIGHT = 0.7
"""Weight of the evidence for a shorter drift. A step explains about that fraction of it, so both are equally sensitive."""

MIN_VALUES_EACH_SIDE = 3
"""Minimum number of values on either side of a step. One or two deviant values may just be bad exposures."""

MIN_VALUES_FOR_LARGE_STEP = 2
LARGE_STEP_SIGMA = 25.0
"""A step of this many standard deviations needs only `MIN_VALUES_FOR_LARGE_STEP` values on either side."""

N_CONTEXT_VALUES = 7
EDGE_OUTLIER_SIGMA = 6.0
"""Outlier threshold for the first and last values, which are compared with the median of `N_CONTEXT_VALUES`
neighbours.
"""

MIN_VALUES_IN_DRIFT = 3
"""Minimum number of values in a drift."""

MIN_DRIFT_CHI2_GAIN = 6.0
"""Minimum improvement in chi squared for a drift to be preferred to a step, or a step to a drift."""

MAX_CHANGES = 4
"""Maximum number of changes in one series and window. A series with more has no defined level."""


class ChangeShape(StrEnum):
    """The shape of a change."""

    STEP = "step"
    DRIFT = "drift"


@dataclass(frozen=True)
class Change:
    """A change of one series; times are days, sizes in the unit of the series."""

    shape: ChangeShape
    onset: float
    """First day at the new level, or the day on which a drift started."""
    onset_error: float
    """Half the range of onset days that fit the data nearly as well (one standard deviation)."""
    size: float
    """Level after minus before; for a drift, up to the last value."""
    size_error: float
    before: float
    """Level before the change."""
    significance: float
    """Size divided by its error."""
    slope: float | None = None
    """Slope of a drift, per day."""
    may_be_drift: bool = False
    """Whether a drift fits about as well as this step."""
    is_bend: bool = False
    """Whether this drift only changes the rate of an earlier one."""


def _make_design_columns(
    times: NDArray[np.float64], shape: ChangeShape, onsets: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Return the design-matrix column of a unit step or ramp for every onset, shape (n_times, n_onsets)."""
    offsets = times[:, None] - onsets[None, :]
    return np.where(offsets >= 0.0, 1.0, 0.0) if shape is ChangeShape.STEP else np.maximum(offsets, 0.0)


def _sum_of_squares_reductions(
    y: NDArray[np.float64], design: NDArray[np.float64], columns: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Return, for each column, how much adding it to the design matrix reduces the residual sum of squares."""
    basis, _ = np.linalg.qr(design)
    residual = y - basis @ (basis.T @ y)
    orthogonal = columns - basis @ (basis.T @ columns)
    squared_norm = np.einsum("ij,ij->j", orthogonal, orthogonal)
    projection = orthogonal.T @ residual
    # Columns within the span of the design explain nothing new.
    is_independent = squared_norm > 1e-9 * np.einsum("ij,ij->j", columns, columns) + 1e-12
    return np.where(is_independent, projection * projection / np.where(is_independent, squared_norm, 1.0), 0.0)


def _list_allowed_onsets(n: int, shape: ChangeShape, step_onsets: list[int], *, is_large: bool) -> NDArray[np.int64]:
    """Return the indices at which a change may start."""
    if shape is ChangeShape.DRIFT:
        return np.arange(0, n - MIN_VALUES_IN_DRIFT)
    min_after = MIN_VALUES_FOR_LARGE_STEP if is_large else MIN_VALUES_EACH_SIDE
    indices = np.arange(min_after, n - min_after + 1)
    allowed = [i for i in indices if all(abs(i - other) >= MIN_VALUES_EACH_SIDE for other in step_onsets)]
    return np.array(allowed, np.int64)


@dataclass
class _ChangeModel:
    """A joint fit of several changes, each given by its shape and the index of its onset."""

    times: NDArray[np.float64]
    y: NDArray[np.float64]
    components: list[tuple[ChangeShape, int]]

    def design(self, excluded_component: int | None = None) -> NDArray[np.float64]:
        columns = [np.ones((len(self.times), 1))]
        for position, (shape, index) in enumerate(self.components):
            if position != excluded_component:
                columns.append(_make_design_columns(self.times, shape, self.times[index : index + 1]))
        return np.hstack(columns)

    def find_best_change(
        self, shape: ChangeShape, excluded_component: int | None = None, *, is_large: bool = False
    ) -> tuple[float, int]:
        """Return the largest reduction of the sum of squares by one more change, and its onset index; or 0 and -1."""
        step_onsets = [
            i
            for position, (kind, i) in enumerate(self.components)
            if kind is ChangeShape.STEP and position != excluded_component
        ]
        indices = _list_allowed_onsets(len(self.times), shape, step_onsets, is_large=is_large)
        if not len(indices):
            return 0.0, -1
        gains = _sum_of_squares_reductions(
            self.y, self.design(excluded_component), _make_design_columns(self.times, shape, self.times[indices])
        )
        best_index = int(np.argmax(gains))
        return float(gains[best_index]), int(indices[best_index])

    def may_be_drift(self, position: int, noise: float) -> bool:
        """Return whether a drift in the place of a step would fit about as well."""
        step_gain = self.find_best_change(ChangeShape.STEP, position, is_large=True)[0]
        return self.find_best_change(ChangeShape.DRIFT, position)[0] > step_gain - MIN_DRIFT_CHI2_GAIN * noise**2

    def refine(self) -> None:
        """Move each onset to its best position, with the others fixed."""
        if len(self.components) < 2:
            return
        for position, (shape, index) in enumerate(self.components):
            is_large = (
                shape is ChangeShape.STEP
                and not MIN_VALUES_EACH_SIDE <= index <= len(self.times) - MIN_VALUES_EACH_SIDE
            )
            gain, best_onset = self.find_best_change(shape, position, is_large=is_large)
            if best_onset >= 0 and gain > 0.0 and best_onset != index:
                self.components[position] = (shape, best_onset)


def find_changes(
    times: NDArray[np.float64], values: NDArray[np.float64], *, noise: float, threshold: float, min_size: float
) -> list[Change]:
    """Find the changes of a series.

    Parameters
    ----------
    times : ndarray of shape (n,), float64
        Days, ascending.
    values : ndarray of shape (n,), float64
        NaN for missing values.
    noise
        Standard deviation of one value, including slow wander if the series has any.
    threshold
        Minimum size of a change, in units of its error.
    min_size
        Minimum size of a relevant change, in the unit of the series.

    Returns
    -------
    changes
        In the order of their onsets.

    Notes
    -----
    This is a least-squares fit. Each iteration tries one more step or broken line at every onset, and adds the best one
    if it exceeds the threshold. Each onset is then refitted with the others fixed. Remove isolated outliers first with
    `payloads.trend.kernels.clean_columns`.
    """
    good = np.isfinite(values) & ~_flag_edge_outliers(values, noise) & ~_flag_edge_outliers(values[::-1], noise)[::-1]
    x, y = times[good], values[good]
    if len(times) < MIN_BASELINE_VALUES + MIN_VALUES_FOR_LARGE_STEP or len(x) < MIN_BASELINE_VALUES or not noise > 0.0:
        return []
    model = _ChangeModel(x, y, [])
    limit = (threshold * noise) ** 2
    while len(model.components) < MAX_CHANGES:
        step_gain, step_index = model.find_best_change(ChangeShape.STEP)
        large_step_gain, large_step_index = model.find_best_change(ChangeShape.STEP, is_large=True)
        if large_step_gain > max(step_gain, (LARGE_STEP_SIGMA * noise) ** 2):
            step_gain, step_index = large_step_gain, large_step_index
        drift_gain, drift_index = model.find_best_change(ChangeShape.DRIFT)
        best = (step_gain, ChangeShape.STEP, step_index)
        if drift_gain > step_gain + MIN_DRIFT_CHI2_GAIN * noise**2:
            is_long = len(x) >= MIN_VALUES_FOR_FAINT_DRIFT and len(x) - drift_index > MIN_VALUES_IN_FAINT_DRIFT
            weight = 1.0 if is_long else SHORT_DRIFT_WEIGHT
            best = (max(weight * drift_gain, step_gain), ChangeShape.DRIFT, drift_index)
        if best[0] < limit:
            break
        model.components.append((best[1], best[2]))
        model.refine()
    return _join_drifts(_fit_changes(model, noise, threshold, min_size), min_size=threshold * noise)


def _join_drifts(changes: list[Change], *, min_size: float) -> list[Change]:
    """Mark the drifts that only bend an earlier one, unless they have undone it."""
    drifts = [change for change in changes if change.slope is not None]
    total = sum(drift.size for drift in drifts)
    if len(drifts) < 2 or total * np.sign(drifts[0].size) < min_size:
        return changes
    return [replace(change, is_bend=change in drifts[1:]) for change in changes]


def _flag_edge_outliers(values: NDArray[np.float64], noise: float) -> NDArray[np.bool_]:
    """Flag outliers among the last values, unless enough of them agree to establish a new level.

    Otherwise the fit would explain an outlier as the end of a drift, or as a step together with its good neighbours.
    """
    is_outlier = np.zeros(len(values), bool)
    finite_indices = np.flatnonzero(np.isfinite(values))
    if len(finite_indices) < N_CONTEXT_VALUES + MIN_VALUES_EACH_SIDE:
        return is_outlier
    newest_indices = finite_indices[-MIN_VALUES_EACH_SIDE:]
    context_indices = finite_indices[-MIN_VALUES_EACH_SIDE - N_CONTEXT_VALUES : -MIN_VALUES_EACH_SIDE]
    context, limit = values[context_indices], EDGE_OUTLIER_SIGMA * noise
    offsets = values[newest_indices] - np.median(context)
    if np.ptp(offsets) < limit or np.all(offsets > limit) or np.all(offsets < -limit):
        return is_outlier

    # A drift continues the context's line, or begins with rises that agree with each other.
    rises = np.diff(values[finite_indices[-MIN_VALUES_EACH_SIDE - 1 :]])
    if np.ptp(rises) < limit:
        return is_outlier
    slope = np.median(np.diff(context) / np.diff(context_indices))
    from_line = values[newest_indices] - slope * newest_indices - np.median(context - slope * context_indices)
    offsets = np.where(np.abs(from_line) < np.abs(offsets), from_line, offsets)

    last_two_offsets = offsets[-MIN_VALUES_FOR_LARGE_STEP:]
    if np.all(np.abs(last_two_offsets) > LARGE_STEP_SIGMA * noise) and (
        np.all(last_two_offsets > 0.0) or np.all(last_two_offsets < 0.0)
    ):
        is_outlier[newest_indices[:-MIN_VALUES_FOR_LARGE_STEP]] = (
            np.abs(offsets[:-MIN_VALUES_FOR_LARGE_STEP]) > EDGE_OUTLIER_SIGMA * noise
        )
        return is_outlier
    is_outlier[newest_indices] = np.abs(offsets) > EDGE_OUTLIER_SIGMA * noise
    return is_outlier


def _fit_changes(model: _ChangeModel, noise: float, threshold: float, min_size: float) -> list[Change]:
    """Fit all changes together, and keep those that are significant and large enough."""
    while model.components:
        design = model.design()
        solution, *_ = np.linalg.lstsq(design, model.y, rcond=None)
        covariance = np.linalg.pinv(design.T @ design) * noise**2
        errors = np.sqrt(np.maximum(np.diag(covariance), 0.0))
        changes = []
        lowest_significance, weakest_position = np.inf, -1
        for position, (shape, index) in enumerate(model.components):
            value, error = float(solution[position + 1]), float(errors[position + 1])
            significance = abs(value) / error if error > 0.0 else 0.0
            duration_days = float(model.times[-1] - model.times[index]) if shape is ChangeShape.DRIFT else 1.0
            changes.append(
                Change(
                    shape=shape,
                    onset=float(model.times[index]),
                    onset_error=_onset_error(model, position, noise),
                    size=value * duration_days,
                    size_error=error * duration_days,
                    before=0.0,
                    significance=significance,
                    slope=value if shape is ChangeShape.DRIFT else None,
                    may_be_drift=shape is ChangeShape.STEP and model.may_be_drift(position, noise),
                )
            )
            if (significance < threshold or abs(changes[-1].size) < min_size) and significance < lowest_significance:
                lowest_significance, weakest_position = significance, position
        if weakest_position < 0:
            return _add_levels_before_changes(changes, float(solution[0]))
        del model.components[weakest_position]
    return []


def _add_levels_before_changes(changes: list[Change], level: float) -> list[Change]:
    out: list[Change] = []
    for change in sorted(changes, key=lambda item: item.onset):
        before = level
        for earlier in out:
            before += earlier.size if earlier.slope is None else earlier.slope * max(change.onset - earlier.onset, 0.0)
        out.append(replace(change, before=before))
    return out


def _onset_error(model: _ChangeModel, position: int, noise: float) -> float:
    shape, index = model.components[position]
    n = len(model.times)
    first, last = (
        (MIN_VALUES_FOR_LARGE_STEP, n - MIN_VALUES_FOR_LARGE_STEP)
        if shape is ChangeShape.STEP
        else (0, n - MIN_VALUES_IN_DRIFT)
    )
    indices = np.arange(min(first, index), max(last, index) + 1)
    gains = _sum_of_squares_reductions(
        model.y, model.design(position), _make_design_columns(model.times, shape, model.times[indices])
    )
    plausible_onsets = model.times[indices[gains >= gains[np.searchsorted(indices, index)] - noise**2]]
    return max(0.5 * float(plausible_onsets.max() - plausible_onsets.min()), 0.5)


def evaluate_changes(changes: list[Change], times: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return the sum of the changes at the given times, shape (n,)."""
    out = np.zeros(len(times))
    for change in changes:
        offsets = times - change.onset
        out += (
            np.where(offsets >= 0.0, change.size, 0.0)
            if change.slope is None
            else change.slope * np.maximum(offsets, 0.0)
        )
    return out


def refit_growth_onset(times: NDArray[np.float64], counts: NDArray[np.float64], change: Change) -> Change:
    """Return the change of a growing count, with its onset refitted to the counts instead of their square roots.

    Changes are searched in the square roots. There a linear growth is curved, which biases the fitted onset by days.
    """
    good = np.isfinite(counts)
    model = _ChangeModel(times[good], counts[good], [])
    gain, index = model.find_best_change(ChangeShape.DRIFT)
    return change if index < 0 or gain <= 0.0 else replace(change, onset=float(model.times[index]))


def add_up_bends(changes: list[Change], last_day: float) -> list[Change]:
    """Return the changes with one drift in the place of a drift and its bends."""
    bends = sum(change.size for change in changes if change.is_bend)

    def add_bends(drift: Change) -> Change:
        return replace(drift, size=drift.size + bends, slope=(drift.size + bends) / (last_day - drift.onset))

    kept = (change for change in changes if not change.is_bend)
    return [add_bends(change) if bends and change.slope is not None else change for change in kept]
