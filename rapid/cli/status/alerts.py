"""Read the firing alerts for `rapid status`, which must work even if the results store does not respond."""

from datetime import UTC, datetime

from rapid.base.text.plain_text import one_line
from rapid.cli.timeouts import STORE_TIMEOUT_S, call_with_timeout
from rapid.errors import RapidError


def describe_firing_alerts(results_url: str, camera: str) -> list[str] | None:
    """Return a line for each firing or unsolved alert, or for the reason why they cannot be read; None without a results store."""
    try:
        return call_with_timeout(_read_alerts, results_url, camera)
    except TimeoutError:
        return [f"alerts cannot be read: the results store did not respond within {STORE_TIMEOUT_S:g} s"]
    except (RapidError, OSError) as error:
        return [f"alerts cannot be read: {one_line(error)}"]


def _read_alerts(results_url: str, camera: str) -> list[str] | None:
    from rapid.stores.results.location import is_missing_database

    if is_missing_database(results_url):
        return None
    from rapid.reports.handover import read_unsolved
    from rapid.stores.alerts.store import AlertStore
    from rapid.stores.results.registry import find_camera
    from rapid.stores.results.store import open_results

    with open_results(results_url) as results:
        alerts = AlertStore(results.engine).list_firing(camera, now=datetime.now(UTC))
        definition = find_camera(camera)
        unsolved = read_unsolved(results, definition) if definition else []
    lines = [
        one_line(f"unsolved since alert {alert.id} ({alert.problem.severity.value}): {alert.as_shown().problem.text}")
        for alert in unsolved
    ]
    return lines + [
        one_line(
            f"alert {alert.id} ({alert.problem.severity.value}): {alert.as_shown().problem.text}"
            + (f" (acknowledged by {alert.acknowledged_by})" if alert.acknowledged_by else "")
            + (" (recovering)" if alert.problem.is_recovering else "")
            + (" (silenced)" if alert.silence else "")
        )
        for alert in alerts
    ]
