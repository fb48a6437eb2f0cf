"""Simulate months of calibration metrics with known truth, and load them quickly into the trend store.

Every amplifier has its own level, noise and slow drift. All share some variation (lamp, temperature), and some values
are random outliers. The caller adds the changes that the trend analysis is expected to detect.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date

import numpy as np
import sqlalchemy as sa
from numpy.typing import NDArray
from scipy.signal import lfilter

from payloads.trend.channels import Channels
from payloads.trend.decompose import Scale
from payloads.trend.models import day_obs_of_ordinal
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.exposure.ids import make_exposure_id
from rapid.stores.results.trend_schema import trend_values
from rapid.stores.trends.arrays import pack
from rapid.stores.trends.channels import load_channels, save_channels
from rapid.stores.trends.update import ensure_series, mark_unsearched

ROWS_PER_INSERT = 500
"""Number of arrays written in one statement: 6 MB for LSSTCam."""


@dataclass(frozen=True)
class SimulatedMetric:
    """The normal behaviour of a metric."""

    name: str
    image_type: str
    scale: Scale
    level: float
    spread: float
    """Scatter between amplifiers: a fraction of the level, or in the metric's unit for the scale ``difference``."""

    noise: float
    """Day-to-day scatter, in the same units as ``spread``. Counts have Poisson noise instead."""

    wander: float = 0.3
    """Scatter of the slow drift, as a multiple of the noise; its correlation time is ten days."""

    shared: float = 0.5
    """Scatter of the variation that all amps share, as a multiple of the noise."""

    bad: float = 1e-4
    """Fraction of the values that are outliers, by ten to thirty times the noise."""

    condition: str = ""


def _make_metrics() -> tuple[SimulatedMetric, ...]:
    ratio, difference, count = Scale.RATIO, Scale.DIFFERENCE, Scale.COUNT
    flat, dark = {"image_type": "flat", "condition": "r_57 4 s"}, {"image_type": "dark", "condition": "30 s"}
    base = (
        SimulatedMetric("mean_e", "bias", difference, 0.0, 0.3, 0.05),
        SimulatedMetric("stdev_e", "bias", ratio, 5.5, 0.08, 0.004),
        SimulatedMetric("n_hot_px", scale=count, level=120.0, spread=0.3, noise=0.0, **dark),  # type: ignore[arg-type]
        SimulatedMetric("dark_current_e_per_s", scale=difference, level=0.02, spread=0.005, noise=0.001, **dark),  # type: ignore[arg-type]
        SimulatedMetric("flat_level_e", scale=ratio, level=50_000.0, spread=0.05, noise=0.001, shared=2.0, **flat),  # type: ignore[arg-type]
        SimulatedMetric("flat_scatter", scale=ratio, level=0.006, spread=0.1, noise=0.004, **flat),  # type: ignore[arg-type]
        SimulatedMetric("gain_electron_per_adu", scale=ratio, level=1.5, spread=0.05, noise=0.0008, **flat),  # type: ignore[arg-type]
        SimulatedMetric("read_noise_e", "bias", ratio, 5.5, 0.08, 0.006),
    )
    variants = (
        replace(model, name=f"{model.name}_like_{k:02d}", wander=(0.0, 0.3, 0.6, 1.0)[k % 4], shared=0.5)
        for k, model in enumerate(base * 4)
    )
    return (*base, *variants)


METRICS = _make_metrics()
"""Forty metrics like those of biases, darks and flats."""


def list_channels(camera: Camera, *, rafts: Iterable[str] | None = None) -> Channels:
    """Return the channels of a camera's science and wavefront amplifiers, optionally only those of some rafts."""
    selected_rafts = None if rafts is None else set(rafts)
    channels = Channels()
    for detector in camera.detectors:
        if detector.purpose is not DetectorPurpose.GUIDER and (
            selected_rafts is None or detector.raft in selected_rafts
        ):
            for amp in sorted(amp.name for amp in detector.amps):
                channels.add(detector.id, detector.name, amp)
    return channels


def simulate(
    metric: SimulatedMetric, n_days: int, n_channels: int, rng: np.random.Generator, *, per_day: int = 1
) -> NDArray[np.float64]:
    """Return a metric's values without any change, of shape (n_days * per_day, n_channels), float64.

    Parameters
    ----------
    per_day
        Number of exposures per day. Each has independent noise, but they share the day's slow drift.
    """
    shape = (n_days * per_day, n_channels)
    white_noise = rng.standard_normal(shape)
    correlation = float(np.exp(-0.1))
    slow_drift = lfilter(
        [np.sqrt(1.0 - correlation**2)], [1.0, -correlation], rng.standard_normal((n_days + 50, n_channels)), axis=0
    )
    noise_in_sigma = (
        white_noise
        + metric.wander * np.repeat(slow_drift[50:], per_day, axis=0)
        + metric.shared * rng.standard_normal((len(white_noise), 1))
    )
    n_outliers = rng.poisson(metric.bad * noise_in_sigma.size)
    noise_in_sigma[rng.integers(0, len(noise_in_sigma), n_outliers), rng.integers(0, n_channels, n_outliers)] += (
        rng.choice((-1.0, 1.0), n_outliers) * rng.uniform(10.0, 30.0, n_outliers)
    )
    amp_factor = 1.0 + metric.spread * rng.standard_normal(n_channels).clip(-3.0, 3.0)
    if metric.scale is Scale.COUNT:
        # Assume that 80 % of the hot pixels are hot every day, so that only the other 20 % have Poisson scatter.
        level = metric.level * amp_factor
        steady = 0.8 * level
        return np.maximum(np.round(steady + 0.2 * level + np.sqrt(0.2 * level) * noise_in_sigma), 0.0)
    if metric.scale is Scale.RATIO:
        return metric.level * amp_factor * np.exp(metric.noise * noise_in_sigma)
    return metric.level + (amp_factor - 1.0) + metric.noise * noise_in_sigma


def load_arrays(
    engine: sa.Engine,
    camera: str,
    channels: Channels,
    metrics: Sequence[SimulatedMetric],
    numbers: Callable[[SimulatedMetric], NDArray[np.floating]],
    first: date,
    *,
    seq_num: int = 1,
    pipeline: str | None = None,
) -> int:
    """Write simulated values, one exposure per day, directly into the store's arrays.

    Parameters
    ----------
    numbers
        Returns a metric's values, of shape (n_days, n_channels).
    first
        The first day.

    Returns
    -------
    n_values
        The number of values written.
    """
    with engine.begin() as connection:
        if not len(load_channels(connection, camera)):
            save_channels(connection, camera, channels, n_saved=0)
    n_values = 0
    for metric in metrics:
        values = numbers(metric)
        key = (metric.name, metric.image_type, metric.condition)
        name = pipeline or metric.image_type
        days = [day_obs_of_ordinal(first.toordinal() + i) for i in range(len(values))]
        with engine.begin() as connection:
            series = ensure_series(connection, camera, "prompt", name, [key])[key]
            rows = [
                {
                    "series": series,
                    "exposure": make_exposure_id(day, seq_num),
                    "day_obs": day,
                    "taken_at": None,
                    "packed": pack(day_values),
                }
                for day, day_values in zip(days, values, strict=True)
            ]
            for begin in range(0, len(rows), ROWS_PER_INSERT):
                connection.execute(trend_values.insert(), rows[begin : begin + ROWS_PER_INSERT])
            mark_unsearched(connection, {series}, days[0])
        n_values += values.size
    return n_values
