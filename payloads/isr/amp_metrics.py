"""Measure the amplifiers of a calibrated image, and mask those without useful data."""

from collections.abc import Collection, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.isr.amp_mask import find_saturated_amps, mask_amp, mask_unlit_region
from payloads.isr.colours import make_grey
from payloads.isr.dead_amps import DEAD_LEVEL_E, find_dead_amps, is_illuminated
from payloads.isr.inputs import (
    BAD_COUNT_INDEX,
    SAT_COUNT_INDEX,
    SUSPECT_COUNT_INDEX,
    IsrInputs,
    IsrPlanes,
)
from payloads.isr.overscan_noise import noise_bias_factor
from payloads.isr.statistics import measure_levels, measure_region
from payloads.mask import SAT
from payloads.plugin import Frame, Metric

N_VARIANCE_SAMPLES = 31
"""Number of samples of the variance along each axis. It is a prime, so that they avoid the edges of amplifiers."""


def measure_amps(frame: Frame, inputs: IsrInputs, planes: IsrPlanes, excluded_amps: Mapping[str, str]) -> None:
    """Fill in the metrics of the frame and its amplifiers, and mask saturated and dead amplifiers.

    ``excluded_amps`` maps the names of amplifiers that were left out on purpose to the reason.
    """
    layout = inputs.layout
    unit = frame.unit.lower()
    imaging_box = layout.data
    gains = inputs.gain * inputs.electrons_per_unit
    noise_bias_factors = {amp.name: noise_bias_factor(amp) for amp in frame.detector.amps}
    medians, stdevs, read_noises = np.full((3, len(layout.names)), np.nan)
    overscan_statistics = measure_levels(planes.serial_levels[:, imaging_box.y0 : imaging_box.y1])
    parallel_overscan_medians = quantiles.medians(planes.parallel_levels)
    has_colours = frame.has_colour_filters and frame.info.image_type.is_calibration
    grey_image = make_grey(planes.image) if has_colours else planes.image
    for index, amp_name in enumerate(layout.names):
        statistics = measure_region(grey_image, planes.mask, layout.region(index))
        overscan = overscan_statistics[index] if inputs.serial_overscan else None
        noise = float(planes.overscan_noise[index] * gains[index] / noise_bias_factors[amp_name])
        amp_metrics: dict[str, Metric] = {
            "gain_electron_per_adu": float(gains[index]) / (frame.info.n_stacked or 1),  # of a single exposure
            "overscan_level_adu": overscan[0] if overscan else None,
            "overscan_row_scatter_adu": overscan[1] if overscan else None,
            "overscan_drift_adu": overscan[2] if overscan else None,
            "read_noise_electron": noise if np.isfinite(noise) else None,
            f"parallel_overscan_{unit}": float(parallel_overscan_medians[index]) if inputs.parallel_overscan else None,
            "n_saturated": int(planes.flag_counts[index, SAT_COUNT_INDEX]),
            "n_suspect": int(planes.flag_counts[index, SUSPECT_COUNT_INDEX]),
            "n_bad": int(planes.flag_counts[index, BAD_COUNT_INDEX]),
            f"image_median_{unit}": statistics[0] if statistics else None,
            f"image_mean_{unit}": statistics[1] if statistics else None,
            f"image_stdev_{unit}": statistics[2] if statistics else None,
        }
        if amp_name in excluded_amps:
            amp_metrics = {**dict.fromkeys(amp_metrics), "excluded": excluded_amps[amp_name]}
        frame.amps.setdefault(amp_name, {}).update(amp_metrics)
        if amp_name in excluded_amps:
            continue
        read_noises[index] = noise
        if statistics:
            medians[index], _, stdevs[index] = statistics
    is_saturated = _mask_saturated_amps(frame, inputs, planes, excluded_amps, medians)
    medians[is_saturated] = stdevs[is_saturated] = read_noises[is_saturated] = np.nan
    is_dead = _mask_dead_amps(frame, inputs, planes, read_noises, medians)
    medians, stdevs, read_noises = (values[~is_dead & np.isfinite(values)] for values in (medians, stdevs, read_noises))
    total_flag_counts = planes.flag_counts[[name not in excluded_amps for name in layout.names]].sum(axis=0)
    if excluded_amps:
        frame.metrics["n_excluded_amps"] = sum(name in excluded_amps for name in layout.names)
    frame.metrics.update(
        {
            f"image_median_{unit}": quantiles.median_or_none(medians),
            f"image_stdev_{unit}": quantiles.median_or_none(stdevs),
            "amp_median_scatter": float(np.std(medians) / abs(np.mean(medians)))
            if len(medians) and abs(np.mean(medians)) > 0
            else None,
            "read_noise_median_electron": quantiles.median_or_none(read_noises),
            "read_noise_max_electron": float(np.max(read_noises)) if len(read_noises) else None,
            "n_saturated": int(total_flag_counts[SAT_COUNT_INDEX]),
            "n_suspect": int(total_flag_counts[SUSPECT_COUNT_INDEX]),
            "n_bad": int(total_flag_counts[BAD_COUNT_INDEX]),
            "n_calibs": len(frame.calib_ids),
            "variance_floor": float(np.mean(inputs.noise_variance)),
            "variance_level": _measure_variance_level(planes.variance),
        }
    )


def _measure_variance_level(variance: NDArray[np.float32]) -> float | None:
    """Return the median of a variance plane on a coarse grid; None if it has no finite value there."""
    row_step, column_step = (max(size // N_VARIANCE_SAMPLES, 1) for size in variance.shape)
    sample = variance[::row_step, ::column_step]
    finite = sample[np.isfinite(sample)]
    return quantiles.median_or_none(finite)


def _mask_saturated_amps(
    frame: Frame, inputs: IsrInputs, planes: IsrPlanes, excluded_amps: Collection[str], medians: NDArray[Any]
) -> NDArray[np.bool_]:
    """Mask the fully saturated amplifiers, and return for each amplifier whether it is one of them.

    They are filled with the level of the other amplifiers, so that they do not look like a bright object. If there are no
    others, they are filled with their saturation level.
    """
    names, unit = inputs.layout.names, frame.unit.lower()
    is_saturated = np.asarray(
        find_saturated_amps(planes, inputs.layout) & np.array([name not in excluded_amps for name in names])
    )
    other_medians = medians[~is_saturated & np.isfinite(medians)]
    for index in np.flatnonzero(is_saturated):
        value = quantiles.median(other_medians) if len(other_medians) else inputs.saturation[index] * inputs.gain[index]
        fill_value = float(value) if inputs.interpolate else None
        mask_amp(planes, inputs.layout, int(index), value=fill_value, plane=SAT)
        amp_metrics = dict.fromkeys((f"image_{statistic}_{unit}" for statistic in ("median", "mean", "stdev")), None)
        frame.amps[names[index]].update(amp_metrics, n_saturated=int(planes.flag_counts[index, SAT_COUNT_INDEX]))
    return is_saturated


def _mask_dead_amps(
    frame: Frame, inputs: IsrInputs, planes: IsrPlanes, read_noises: NDArray[Any], medians: NDArray[Any]
) -> NDArray[np.bool_]:
    """Mask the amplifiers without signal, record that in the metrics, and return for each amplifier whether it is dead.

    Their metrics are kept, because they show the fault. In calibration exposures they are not masked, so that the
    verification finds them.
    """
    layout = inputs.layout
    if frame.info.image_type.is_calibration:
        return np.zeros(len(layout.names), dtype=np.bool_)
    gains = inputs.gain * inputs.electrons_per_unit
    valid_noises = read_noises[np.isfinite(read_noises)]
    typical_noise = quantiles.median(valid_noises)
    if not typical_noise >= quantiles.median(gains):
        typical_noise = np.nan  # Below 1 ADU, a dead amp's lack of noise cannot be detected.
    levels = medians * inputs.electrons_per_unit if inputs.is_level_known else np.full_like(medians, np.nan)
    is_dead = find_dead_amps(read_noises, levels, usual_noise_e=typical_noise)
    if is_illuminated(levels) or not inputs.is_level_known:
        for index in np.flatnonzero(~is_dead & np.isfinite(medians)):
            min_level = DEAD_LEVEL_E / inputs.electrons_per_unit[index] if inputs.is_level_known else None
            if mask_unlit_region(planes, layout, int(index), min_level=min_level, fill_pixels=inputs.interpolate):
                frame.amps[layout.names[index]].update(
                    n_bad=int(planes.flag_counts[index, BAD_COUNT_INDEX]),
                    partly_dead="a part delivers no signal, and is masked",
                )
    if not is_dead.any():
        return is_dead
    live_amp_medians = medians[~is_dead & np.isfinite(medians)]
    fill_value = quantiles.median(live_amp_medians) if len(live_amp_medians) else 0.0
    for index in np.flatnonzero(is_dead):
        mask_amp(planes, layout, int(index), value=fill_value if inputs.interpolate else None)
        frame.amps[layout.names[index]].update(
            n_bad=int(planes.flag_counts[index, BAD_COUNT_INDEX]), dead="it delivers no signal, and is masked"
        )
    frame.metrics["n_dead_amps"] = int(is_dead.sum())
    frame.applied.append("dead_amps")
    return is_dead
