"""Leave out what follows from a camera's clock in a night in which that clock has contradicted the sky.

A clock in local time puts the target below the horizon only for a part of the night. In the rest, the airmass looks
plausible but is as wrong, and its correction would hide cloud.
"""

from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.models import Features
from payloads.verdict.identity_cache import cache_by_identity

WRONG_CLOCK_CODE = "time_or_site"
"""The code of the conflict in `ExposureSetup.header_conflicts`."""


def distrust_wrong_clocks(records: list[Features]) -> list[Features]:
    """Return the records, without the airmass, the sun and the moon where only a wrong clock has given them.

    Only a contradiction in an exposure with stars counts. One without may be a test by day.
    """
    nights = {
        (record.day_obs, record.clock_epoch)
        for record in records
        if WRONG_CLOCK_CODE in record.setup.header_conflicts and record.has_certain_stars
    }
    if not nights:
        return records
    return [
        _leave_out_clock(record)
        if record.setup.is_airmass_from_clock and (record.day_obs, record.clock_epoch) in nights
        else record
        for record in records
    ]


@cache_by_identity
def _leave_out_clock(record: Features) -> Features:
    setup = record.setup.model_copy(update={"airmass": None, "is_airmass_from_clock": False, "zenith_factor": 1.0})
    from_clock = dict.fromkeys(("moon_ratio", "moon_altitude_deg", "sun_altitude_deg"))
    background = record.background and record.background.model_copy(update=from_clock)

    if (photometry := record.photometry) is not None:
        dimming = photometry.dimming_mag
        as_measured = Estimate(value=dimming.value + photometry.clear_sky_mag, error=dimming.error)
        photometry = photometry.model_copy(update={"dimming_mag": as_measured, "clear_sky_mag": 0.0})
    return record.model_copy(update={"setup": setup, "background": background, "photometry": photometry})
