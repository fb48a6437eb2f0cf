"""Compute the median and scatter of every detector metric over the focal plane."""

import statistics
from collections import defaultdict
from collections.abc import Mapping

from payloads.gaussian import MAD_TO_SIGMA
from payloads.measured import FAILURE_PREFIX, Metric, as_finite_float


def focal_plane_metrics(results: Mapping[int, Mapping[str, Metric]]) -> dict[str, Metric]:
    """Return the median and scatter of every numeric metric over the detectors, and the number of detectors that have it.

    Parameters
    ----------
    results
        Metrics by detector; None and non-finite values are ignored.

    Returns
    -------
    metrics
        ``{name}_median`` and ``{name}_scatter`` (robust, 1.4826 times the median deviation), and
        ``n_detectors_{name}`` if some detectors have no value. If some detectors were only partly processed,
        ``measured_fraction`` is the mean fraction of processed rows over all detectors. The note of a step that has failed
        on most detectors is copied.
    """
    values: defaultdict[str, list[float]] = defaultdict(list)
    failures: defaultdict[str, list[str]] = defaultdict(list)
    for metrics in results.values():
        for name, value in metrics.items():
            if (number := as_finite_float(value)) is not None:
                values[name].append(number)
            elif isinstance(value, str) and value.startswith(FAILURE_PREFIX):
                failures[name].append(value)
    summary: dict[str, Metric] = {name: min(notes) for name, notes in failures.items() if 2 * len(notes) > len(results)}
    for name, samples in sorted(values.items()):
        median = statistics.median(samples)
        summary[f"{name}_median"] = median
        summary[f"{name}_scatter"] = MAD_TO_SIGMA * statistics.median([abs(value - median) for value in samples])
        if len(samples) < len(results):
            summary[f"n_detectors_{name}"] = len(samples)
    for name in ("n_stars", "n_saturated_px"):
        if name in values:
            summary[f"{name}_total"] = int(sum(values[name]))
    if fractions := values.get("measured_fraction"):
        summary["measured_fraction"] = (sum(fractions) + len(results) - len(fractions)) / len(results)
    return summary
