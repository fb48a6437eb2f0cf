"""Read the nights that are due for `rapid status`, which must work even if the results store does not respond."""

from rapid.cli.timeouts import call_with_timeout
from rapid.errors import RapidError


def read_due_nights(results_url: str, camera: str) -> dict[int, str | None]:
    """Return the nights whose grades are being renewed, each with the reason if that has failed."""
    try:
        return call_with_timeout(_read, results_url, camera)
    except (RapidError, OSError):  # The line of the alerts reports this.
        return {}


def _read(results_url: str, camera: str) -> dict[int, str | None]:
    from rapid.stores.results.location import is_missing_database

    if is_missing_database(results_url):
        return {}
    from rapid.stores.results.due import DueStore
    from rapid.stores.results.store import open_results

    with open_results(results_url) as results:
        errors = DueStore(results.engine).list_errors(camera, "prompt")
        return {day_obs: errors.get(day_obs) for day_obs in results.due_nights(camera)}
