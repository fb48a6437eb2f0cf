"""Read the newest measurements for `rapid status`, which must work even if the results store does not respond."""

import contextlib
from dataclasses import dataclass, field

from rapid.cli.timeouts import STORE_TIMEOUT_S, call_in_background
from rapid.errors import RapidError

MAX_SUMMARIES = 500
"""Number of summaries that are read: an hour of exposures at a cadence of 15 s, each with two pipelines."""


@dataclass(frozen=True)
class RecentResults:
    """The FWHM of recent exposures as text, by exposure id, and what changed in the last hour."""

    fwhms: dict[int, str] = field(default_factory=dict)
    last_hour: str | None = None


def read_recent_results(results_url: str, camera: str, day_obs: int) -> RecentResults:
    """Return the recent results of a night. They are empty if the store cannot be read, which the alerts' line reports."""
    try:
        return call_in_background(lambda: _read(results_url, camera, day_obs)).result(STORE_TIMEOUT_S)
    except (RapidError, OSError):
        return RecentResults()


def _read(results_url: str, camera: str, day_obs: int) -> RecentResults:
    from rapid.stores.results.location import is_missing_database

    if is_missing_database(results_url):
        return RecentResults()
    from payloads.last_hour import describe_last_hour, format_fwhm, get_fwhm
    from rapid.definitions.camera.store import load_camera
    from rapid.stores.nightlog.night import grade_night
    from rapid.stores.results.store import open_results

    has_pixel_scale = load_camera(camera).has_pixel_scale
    with contextlib.closing(open_results(results_url)) as results:
        night = grade_night(results, camera, day_obs, results.summaries(camera, day_obs=day_obs, limit=MAX_SUMMARIES))
    last_hour = describe_last_hour(night, has_pixel_scale=has_pixel_scale)
    fwhms = {
        exposure.exposure: format_fwhm(fwhm, has_pixel_scale=has_pixel_scale)
        for exposure in night.sky
        if (fwhm := get_fwhm(exposure)) is not None
    }
    return RecentResults(fwhms, last_hour.text if last_hour else None)
