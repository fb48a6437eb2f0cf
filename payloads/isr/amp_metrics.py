"""Measure the amps of a calibrated image, and mask those that deliver nothing useful."""

from collections.abc import Collection, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.isr.amp_mask import find_railed, mask_amp, mask_dark_part
from payloads.isr.dead_amps import DEAD_LEVEL_E, find_dead, is_lit
from payloads.isr.inputs import (
    IsrInputs,
    IsrPlanes,
)
from payloads.isr.overscan_noise import scatter_reads
from payloads.isr.statistics import measure_levels, measure_region
from payloads.mask import SAT
from payloads.plugin import Frame, Metric


def measure_amps(frame: Frame, inputs: IsrInputs, planes: IsrPlanes, off: Mapping[str, str]) -> None:
    """Fill the metrics of the frame and its amps, and mask saturated and dead amps. ``off`` has the excluded ones."""
    layout = inputs.layout
    unit = frame.unit.lower()
    box = layout.data
    used = inputs.gain * inputs.photon_gain
    reads = {amp.name: scatter_reads(amp) for amp in frame.detector.amps}
    medians, stdevs, noises = np.full((3, len(layout.names)), np.nan)
    overscans = measure_levels(planes.levels[:, box.y0 : box.y1])
    parallels = quantiles.medians(planes.parallel_levels)
    for place, amp_name in enumerate(layout.names):
        x0, y0 = (int(value) for value in layout.place[place, :2])
        statistics = measure_region(planes.image, planes.mask, (slice(y0, y0 + box.height), slice(x0, x0 + box.width)))
        overscan = overscans[place] if inputs.serial_overscan else None
        noise = float(planes.overscan_noise[place] * used[place] / reads[amp_name])
        row: dict[str, Metric] = {
            "gain_electron_per_adu": float(used[place]),
            "overscan_level_adu": overscan[0] if overscan else None,
            "overscan_row_scatter_adu": overscan[1] if overscan else None,
            "overscan_drift_adu": overscan[2] if overscan else None,
            "read_noise_electron": noise if np.isfinite(noise) else None,
            f"parallel_overscan_{unit}": float(parallels[place]) if inputs.parallel_overscan else None,
            "n_saturated": int(planes.counts[place, 0]),
            "n_suspect": int(planes.counts[place, 1]),
            "n_bad": int(planes.counts[place, 2]),
            f"image_median_{unit}": statistics[0] if statistics else None,
            f"image_mean_{unit}": statistics[1] if statistics else None,
            f"image_stdev_{unit}": statistics[2] if statistics else None,
        }
        if amp_name in off:
            row = {**dict.fromkeys(row), "excluded": off[amp_name]}
        frame.amps.setdefault(amp_name, {}).update(row)
        if amp_name in off:
            continue
        noises[place] = noise
        if statistics:
            medians[place], _, stdevs[place] = statistics
    railed = _mask_railed(frame, inputs, planes, off, medians)
    medians[railed] = stdevs[railed] = noises[railed] = np.nan
    dead = _mask_dead(frame, inputs, planes, noises, medians)
    medians, stdevs, noises = (one[~dead & np.isfinite(one)] for one in (medians, stdevs, noises))
    on = planes.counts[[name not in off for name in layout.names]].sum(axis=0)
    if off:
        frame.metrics["n_excluded_amps"] = len(layout.names) - int(sum(name not in off for name in layout.names))
    frame.metrics.update(
        {
            f"image_median_{unit}": quantiles.median(medians) if len(medians) else None,
            f"image_stdev_{unit}": quantiles.median(stdevs) if len(stdevs) else None,
            "amp_median_scatter": float(np.std(medians) / abs(np.mean(medians)))
            if len(medians) and abs(np.mean(medians)) > 0
            else None,
            "read_noise_median_electron": quantiles.median(noises) if len(noises) else None,
            "read_noise_max_electron": float(np.max(noises)) if len(noises) else None,
            "n_saturated": int(on[0]),
            "n_suspect": int(on[1]),
            "n_bad": int(on[2]),
            "n_calibs": len(frame.calib_ids),
        }
    )


def _mask_railed(
    frame: Frame, inputs: IsrInputs, planes: IsrPlanes, off: Collection[str], medians: NDArray[Any]
) -> NDArray[np.bool_]:
    """Mask the fully saturated amps and return them.

    They are filled with the level of the others, so that they do not look like a source; without others, with their
    saturation level.
    """
    names, unit = inputs.layout.names, frame.unit.lower()
    railed = np.asarray(find_railed(planes, inputs.layout) & np.array([name not in off for name in names]))
    others = medians[~railed & np.isfinite(medians)]
    for place in np.flatnonzero(railed):
        value = quantiles.median(others) if len(others) else inputs.saturation[place] * inputs.gain[place]
        stand_in = float(value) if inputs.interpolate else None
        mask_amp(planes, inputs.layout, int(place), value=stand_in, plane=SAT)
        row = dict.fromkeys((f"image_{what}_{unit}" for what in ("median", "mean", "stdev")), None)
        frame.amps[names[place]].update(row, n_saturated=int(planes.counts[place, 0]))
    return railed


def _mask_dead(
    frame: Frame, inputs: IsrInputs, planes: IsrPlanes, noises: NDArray[Any], medians: NDArray[Any]
) -> NDArray[np.bool_]:
    """Mask the amps without signal, record that, and return them.

    Their metrics stay, because they show the fault. In calibration exposures they are not masked, so that the
    verification finds them.
    """
    layout = inputs.layout
    if frame.info.image_type.is_calibration:
        return np.zeros(len(layout.names), dtype=np.bool_)
    used = inputs.gain * inputs.photon_gain
    known = noises[np.isfinite(noises)]
    usual = quantiles.median(known) if len(known) else np.nan
    if not usual >= quantiles.median(used):
        usual = np.nan  # Noise below one count is measured too badly to find missing noise.
    levels = medians * inputs.photon_gain
    dead = find_dead(noises, levels, usual_noise_e=usual)
    if is_lit(levels):
        for place in np.flatnonzero(~dead & np.isfinite(levels)):
            least = DEAD_LEVEL_E / inputs.photon_gain[place]
            if mask_dark_part(planes, layout, int(place), least=least, is_filled=inputs.interpolate):
                frame.amps[layout.names[place]].update(
                    n_bad=int(planes.counts[place, 2]), partly_dead="a part delivers no signal, and is masked"
                )
    if not dead.any():
        return dead
    lit = medians[~dead & np.isfinite(medians)]
    value = quantiles.median(lit) if len(lit) else 0.0
    for place in np.flatnonzero(dead):
        mask_amp(planes, layout, int(place), value=value if inputs.interpolate else None)
        frame.amps[layout.names[place]].update(
            n_bad=int(planes.counts[place, 2]), dead="it delivers no signal, and is masked"
        )
    frame.metrics["n_dead_amps"] = int(dead.sum())
    frame.applied.append("dead_amps")
    return dead
