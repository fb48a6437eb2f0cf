"""The metrics in which a result lists the calibs that were tried on its image, each with the outcome."""

from collections.abc import Mapping

REFUSED_METRIC = "calibs_refused"
"""The calibs that made the image worse."""

CONFIRMED_METRIC, CONTRADICTED_METRIC = "calibs_confirmed", "calibs_contradicted"
"""The calibs that awaited the sky, and fit the image better, or less well, than their predecessors."""


def format_refused_calibs(reasons: Mapping[str, str]) -> str:
    """Return the metric's text, from the reason for each calib id."""
    return "; ".join(f"{calib_id}: {reason}" for calib_id, reason in reasons.items())


def read_refused_calibs(metrics: Mapping[str, object], metric: str = REFUSED_METRIC) -> dict[str, str]:
    """Return the reason for each calib in a metric, by id.

    Examples
    --------
    >>> read_refused_calibs({"calibs_refused": format_refused_calibs({"a": "it adds structure"})}), read_refused_calibs({})
    ({'a': 'it adds structure'}, {})
    """
    entries = (entry.partition(": ") for entry in str(metrics.get(metric) or "").split("; "))
    return {calib_id: reason for calib_id, _, reason in entries if calib_id}
