"""Measure the jitter of the mount in any time span.

The span is divided into short time windows. The image motion of each window is measured in the same way as that during
an exposure. Windows with a slew or without telemetry are skipped.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import Annotated

import numpy as np
from matplotlib.figure import Figure
from numpy.typing import NDArray
from pydantic import Field

from payloads.analyses import Report, Span
from payloads.mount.kernels import POLYNOMIAL_DEGREE, tracking_error
from payloads.mount.metrics import IMAGE_MOTION_METRIC, AxisSamples, HexapodSamples, mount_metrics
from rapid.base.text.plurals import pluralize
from rapid.errors import PayloadError

MAX_READ_S = 1200.0
"""Maximum duration of the telemetry that is read at a time [s]."""

SLEW_DEG_PER_S = 0.2
"""Speed above which an axis counts as slewing. Tracking a star 3.5 degrees from the zenith needs a third of this."""


@dataclass(frozen=True)
class _TimeWindow:
    start_s: float
    axes: Mapping[str, AxisSamples]
    hexapods: Mapping[str, HexapodSamples]


def mount_jitter(span: Span, *, window_s: Annotated[float, Field(ge=1, le=MAX_READ_S)] = 30.0) -> Report:
    """Report the image motion of each window, and the tracking errors of the worst window.

    Raises `PayloadError` if the mount was not tracking in any window.
    """
    duration_s = (span.end - span.begin).total_seconds()
    n_windows = max(round(duration_s / window_s), 1)
    window_rows, worst_window, worst_arcsec = [], None, -1.0
    for window in _iter_tracking_windows(span, np.linspace(0.0, duration_s, n_windows + 1)):
        metrics = mount_metrics(window.axes, field_radius_deg=span.field_radius_deg, hexapods=window.hexapods)
        if metrics[IMAGE_MOTION_METRIC] is None:
            continue  # Timebase errors have left too few samples.
        window_rows.append({"time_s": window.start_s, **metrics})
        if (motion_arcsec := float(metrics[IMAGE_MOTION_METRIC] or 0.0)) > worst_arcsec:
            worst_window, worst_arcsec = window, motion_arcsec
    if worst_window is None:
        raise PayloadError("the telemetry has no samples of a tracking mount in this time")

    table = {name: np.array([row.get(name) for row in window_rows], dtype=float) for name in max(window_rows, key=len)}
    numbers = {
        name: np.nanmax(values) if "_peak_" in name else np.sqrt(np.nanmean(values**2))
        for name, values in table.items()
        if name != "time_s" and np.isfinite(values).any()
    }
    tracking_errors = {
        name: tracking_error(axis.time_s, axis.actual_deg, axis.demand_deg) for name, axis in worst_window.axes.items()
    }
    spectra = {
        name: _compute_spectrum(worst_window.axes[name].time_s, error) for name, error in tracking_errors.items()
    }
    worst_axis = max(("azimuth", "elevation"), key=lambda name: tracking_errors[name].std())
    frequency_hz = spectra[worst_axis][0][spectra[worst_axis][1].argmax()]
    n_bad_windows = int((table[IMAGE_MOTION_METRIC] >= span.bad_motion_arcsec).sum())
    text = f"The mount moves the image by {numbers[IMAGE_MOTION_METRIC]:.3f}″ rms, at worst by {worst_arcsec:.3f}″."
    if n_bad_windows:
        text += f" {n_bad_windows} of {pluralize(window_rows, 'window')} {'is' if n_bad_windows == 1 else 'are'} bad; in the worst, {worst_axis} shakes at {frequency_hz:.2f} Hz."
    if len(window_rows) < n_windows:
        text += f" Windows left out for slews or gaps: {n_windows - len(window_rows)}."
    numbers |= {"worst_motion_arcsec": worst_arcsec, "frequency_hz": frequency_hz, "n_windows": len(window_rows)}

    figure = Figure(figsize=(9, 6), layout="constrained")
    panels = figure.subplot_mosaic([["motion", "motion"], ["error", "spectrum"]])
    panels["motion"].plot(
        (table["time_s"] + duration_s / n_windows / 2) / 60, table[IMAGE_MOTION_METRIC], "o", color="k", ms=3
    )
    panels["motion"].axhline(span.bad_motion_arcsec, color="C3", linestyle="--", label="bad")
    panels["motion"].set(xlim=(0, duration_s / 60), ylim=(0, 1.1 * max(worst_arcsec, span.bad_motion_arcsec)))
    panels["motion"].set(xlabel=f"minutes from {span.begin:%Y-%m-%d %H:%M:%S} UTC", ylabel="image motion, rms [″]")
    for name, error in tracking_errors.items():
        panels["error"].plot(worst_window.axes[name].time_s - worst_window.start_s, error, linewidth=0.7)
        panels["spectrum"].plot(*spectra[name], linewidth=1, label=name)
    panels["error"].set(xlabel="seconds of the worst window", ylabel="tracking error [″]")
    panels["spectrum"].set(xlabel="frequency [Hz]", ylabel="amplitude [″]")
    panels["motion"].legend()
    panels["spectrum"].legend()
    return Report(text, numbers, plots={"jitter": figure}, tables={"windows": table})


def _iter_tracking_windows(span: Span, edges_s: NDArray[np.float64]) -> Iterator[_TimeWindow]:
    windows_per_read = max(int(MAX_READ_S / edges_s[1]), 1)
    for first_window in range(0, len(edges_s) - 1, windows_per_read):
        chunk_edges_s = edges_s[first_window : first_window + windows_per_read + 1]
        samples = span.mount(chunk_edges_s[0], chunk_edges_s[-1])
        hexapods = span.hexapods(chunk_edges_s[0], chunk_edges_s[-1])
        for start_s, end_s in pairwise(chunk_edges_s):
            window_samples = {name: axis.between(start_s, end_s) for name, axis in samples.items()}
            axes = {name: axis for name, axis in window_samples.items() if len(axis.time_s) >= POLYNOMIAL_DEGREE + 2}
            if axes.keys() >= {"azimuth", "elevation"} and not any(map(_is_slewing, axes.values())):
                hexapod_shifts = {name: hexapod.between(start_s, end_s) for name, hexapod in hexapods.items()}
                yield _TimeWindow(
                    float(start_s), axes, {name: shift for name, shift in hexapod_shifts.items() if len(shift.time_s)}
                )


def _is_slewing(axis: AxisSamples) -> bool:
    steps_deg = np.abs(np.diff(np.unwrap(axis.actual_deg, period=360.0)))
    return bool((steps_deg > SLEW_DEG_PER_S * np.diff(axis.time_s)).any())


def _compute_spectrum(time_s: NDArray[np.float64], error: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return frequencies [Hz] and amplitudes as two rows."""
    uniform_time_s, step_s = np.linspace(time_s[0], time_s[-1], len(time_s), retstep=True)
    amplitudes = 2.0 * np.abs(np.fft.rfft(np.interp(uniform_time_s, time_s, error))) / len(error)
    return np.array([np.fft.rfftfreq(len(error), step_s), amplitudes])[:, 1:]
