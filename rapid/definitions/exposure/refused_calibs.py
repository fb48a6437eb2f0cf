"""The metric in which a result lists the calibs that were tried on its image, and made it worse."""

from collections.abc import Mapping

REFUSED_METRIC = "calibs_refused"


def format_refused_calibs(reasons: Mapping[str, str]) -> str:
    """Return the metric's text, from the reason for each calib id."""
    return "; ".join(f"{calib_id}: {reason}" for calib_id, reason in reasons.items())


def read_refused_calibs(metrics: Mapping[str, object]) -> dict[str, str]:
    """Return the reason for each refused calib, by id.

    Examples
    --------
    >>> read_refused_calibs({"calibs_refused": format_refused_calibs({"a": "it adds structure"})}), read_refused_calibs({})
    ({'a': 'it adds structure'}, {})
    """
    entries = (entry.partition(": ") for entry in str(metrics.get(REFUSED_METRIC) or "").split("; "))
    return {calib_id: reason for calib_id, _, reason in entries if calib_id}
