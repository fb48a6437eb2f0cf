"""Convert telemetry rows of a mount axis to samples of the actual and the demanded (commanded) position."""

from collections.abc import Mapping

import numpy as np
from numpy.typing import NDArray

from payloads.mount.kernels import interpolate_demand
from payloads.mount.metrics import AxisSamples
from rapid.outside.telemetry.models import AxisSeries

TIMEBASE_TOLERANCE = 0.05
"""Relative error of the interval between packed rows above which the summit flags their times (``hasTimebaseErrors``)."""


def axis_fields(axis: AxisSeries) -> list[str]:
    """Return the fields to query for an axis. The first is an actual position, which every usable row has."""
    names = [
        *_array_field_names(axis, axis.actual),
        *_array_field_names(axis, axis.demand),
        axis.actual_time,
        axis.demand_time,
    ]
    return [name for name in dict.fromkeys(names) if name]


def axis_samples(
    axis: AxisSeries, row_time_s: NDArray[np.float64], columns: Mapping[str, NDArray[np.float64]]
) -> AxisSamples:
    """Return the samples of an axis in order of time.

    Parameters
    ----------
    row_time_s : ndarray of shape (n,), float64
        The archive's time of each row.
    columns
        The values of `axis_fields`, each of shape (n,), with NaN where a row lacks the field.
    """
    if not len(row_time_s):
        return AxisSamples(row_time_s, row_time_s, None)
    sample_offsets_s = np.arange(axis.samples_per_row) / axis.rate_hz
    start_s = demand_start_s = row_time_s - sample_offsets_s[-1]
    timebase_error_s = 0.0
    timestamps = columns.get(axis.actual_time)
    if timestamps is not None and np.isfinite(timestamps).any():
        timebase_error_s = _measure_timebase_error(axis, timestamps)
        # The timestamps come from the mount controller's clock, whose time scale is unknown. Only differences are used.
        clock_offset_s = np.nanmedian(timestamps - start_s)
        start_s = demand_start_s = timestamps - clock_offset_s
        demand_timestamps = columns.get(axis.demand_time)
        if demand_timestamps is not None and np.isfinite(demand_timestamps).any():
            demand_start_s = demand_timestamps - clock_offset_s

    if timebase_error_s:
        sample_offsets_s[1:] = np.nan  # Only the first sample of a row has a known time.

    def flatten_samples(
        field: str, row_start_s: NDArray[np.float64]
    ) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        values = np.column_stack([columns[name] for name in _array_field_names(axis, field)]).ravel()
        times_s = (row_start_s[:, None] + sample_offsets_s).ravel()
        is_valid = np.isfinite(values) & np.isfinite(times_s)
        times_s, first_indices = np.unique(times_s[is_valid], return_index=True)
        return times_s, values[is_valid][first_indices]

    time_s, actual_deg = flatten_samples(axis.actual, start_s)
    if not axis.demand or not all(np.isfinite(columns[name]).all() for name in _array_field_names(axis, axis.demand)):
        return AxisSamples(time_s, actual_deg, None, timebase_error_s)
    demand_deg = interpolate_demand(time_s, *flatten_samples(axis.demand, demand_start_s))
    has_demand = np.isfinite(demand_deg)
    return AxisSamples(time_s[has_demand], actual_deg[has_demand], demand_deg[has_demand], timebase_error_s)


def _measure_timebase_error(axis: AxisSeries, timestamps: NDArray[np.float64]) -> float:
    """Return by how much the intervals of packed rows differ from their nominal length [s]. A lost row is no error."""
    intervals = np.diff(np.unique(timestamps[np.isfinite(timestamps)]))
    if axis.samples_per_row == 1 or not len(intervals):
        return 0.0

    nominal_s = axis.samples_per_row / axis.rate_hz
    remainders = np.abs(intervals - nominal_s * np.rint(intervals / nominal_s))
    error_s = float(max(remainders.max(), abs(np.median(intervals) - nominal_s)))
    return error_s if error_s > TIMEBASE_TOLERANCE * nominal_s else 0.0


def _array_field_names(axis: AxisSeries, field: str) -> list[str]:
    """Return the names under which the archive stores the elements of an array field."""
    if not field or axis.samples_per_row == 1:
        return [field]
    return [f"{field}{index}" for index in range(axis.samples_per_row)]
